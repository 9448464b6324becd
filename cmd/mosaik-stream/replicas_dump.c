/* replicas_dump.c - `dump`: prints the records of an archived journal. */
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cmd/mosaik-stream/replicas.h"
#include "program/options/exit.h"
#include "program/options/printed.h"
#include "core/base/text.h"
#include "disk/journal/journal_walk.h"
#include "streams/records/records.h"
#include "streams/replica/stream_batch.h"

struct archive_dump {
	enum framing framing;
	uint64_t from;
	uint64_t next; /* the offset that should follow; UINT64_MAX: any */
	struct buffer plain, framed;
	int status;
};

/* An archive has one subdirectory, which is named after the stream's group. Exits if there is none. */
static struct id group_of_archive(const char *path)
{
	DIR *list = opendir(path);
	const struct dirent *entry;
	struct id group = {{0}};

	if (!list)
		fail(EXIT_IO, "archive", NULL, "cannot read '%s': %s", path, strerror(errno));
	do
		entry = readdir(list);
	while (entry && id_from_hex(entry->d_name, &group) != OK);
	closedir(list);
	if (!entry)
		fail(EXIT_DATA, "archive", NULL, "'%s' is not the archive of a stream", path);
	return group;
}

static void print_batch(void *self, const struct journal_head *head, struct bytes records)
{
	struct archive_dump *dump = self;
	struct stream_batch batch = {.count = head->count, .records = records};
	struct bytes record;

	if (head->sequence + head->count <= dump->from || ferror(stdout))
		return;
	if (head->sequence > dump->next) {
		report("gap", NULL, "the archive lacks offsets %" PRIu64 " to %" PRIu64, dump->next, head->sequence - 1);
		dump->status = EXIT_DATA;
	}
	if (!stream_batch_decompress(&batch, &dump->plain) || !records_check(batch.records, batch.count, SIZE_MAX))
		fail(EXIT_DATA, "archive", NULL, "the batch at offset %" PRIu64 " is malformed", head->sequence);
	for (dump->next = head->sequence; records_next(&batch.records, &record); dump->next++) {
		buffer_clear(&dump->framed);
		if (dump->next >= dump->from &&
			record_frame(dump->framing, record, &(struct record_origin){0}, &dump->framed) != OK)
			fail(EXIT_DATA, "framing", NULL, "the record at offset %" PRIu64 " contains a NUL byte; use -F u32",
				dump->next);
		printed_put(stdout, buffer_bytes(&dump->framed));
	}
}

int replicas_dump(const struct stream_invocation *invocation)
{
	const struct stream_settings *settings = invocation->settings;
	uint64_t from = 0;

	if (settings->from && !text_number(bytes_of_text(settings->from), UINT64_MAX, &from))
		usage_error("--from: '%s' is not an offset", settings->from);
	struct archive_dump dump = {settings->common.framing, from, .next = from > 0 ? from : UINT64_MAX};

	if (!settings->archive)
		usage_error("dump needs --archive DIR; mosaik-consume reads a running stream");
	if (settings->common.json)
		usage_error("dump has no JSON output; use -F u32 for binary records");
	int error = journal_walk(
		&(struct journal_walk){settings->archive, group_of_archive(settings->archive), print_batch, .self = &dump});

	buffer_fini(&dump.plain);
	buffer_fini(&dump.framed);
	if (error != 0) {
		report("archive", NULL, "cannot read all of '%s': %s", settings->archive,
			error == EBADMSG ? "it is damaged" : strerror(error));
		dump.status = error == EBADMSG ? EXIT_DATA : EXIT_IO;
	} else if (dump.next == UINT64_MAX || dump.next == dump.from) {
		dump.status = EXIT_NO;
	}
	return printed(dump.status);
}
