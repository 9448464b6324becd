/*
 * archive_load.c - see archive_load.h.
 */
#include "program/host/archive_load.h"

#include <string.h>

#include "program/options/exit.h"
#include "program/options/options.h"
#include "consensus/state/archive.h"
#include "disk/raftlog/archive_file.h"
#include "core/base/text.h"

static _Noreturn void refuse_kind(const struct archive_request *request, struct bytes signature)
{
	struct bytes kind = text_span(&signature, "abcdefghijklmnopqrstuvwxyz");

	if (text_starts_with(kind, "log"))
		fail(EXIT_DATA, "archive", NULL, "'%s' is the archive of a group, not of a %s; read it with mosaik-group",
			request->path, request->kind);
	fail(EXIT_DATA, "archive", NULL, "'%s' is the archive of a %.*s, not of a %s", request->path, (int)kind.size,
		(const char *)kind.data, request->kind);
}

static _Noreturn void refuse_damaged(const struct archive_request *request)
{
	fail(EXIT_DATA, "damaged", NULL, "the archive '%s' is truncated or damaged; other members of that history have copies",
		request->path);
}

void archive_load(const struct archive_request *request, struct replica *out)
{
	struct buffer file = {0};
	struct archive archive;
	struct state state;
	int reason = archive_file_read(request->path, &file);
	enum error error;

	if (reason != 0)
		fail(EXIT_IO, "archive", NULL, "cannot read '%s': %s", request->path, strerror(reason));
	error = archive_open(buffer_bytes(&file), &archive);
	if (error == ERROR_BAD_SIGNATURE)
		refuse_damaged(request);
	if (error != OK)
		fail(EXIT_DATA, "archive", NULL, "'%s' is not an archive; status lists the archives of a store", request->path);
	if (!request->state(request->self, archive.signature, &state))
		refuse_kind(request, archive.signature);
	replica_init(out, &state);
	if (archive_restore(&archive, out) != OK)
		refuse_damaged(request);
	if (!archive.is_verified)
		warn("'%s' was written by an older version: it has no checksum, and may lack the latest writes", request->path);
	buffer_fini(&file);
}
