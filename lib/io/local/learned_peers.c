/*
 * learned_peers.c - see learned_peers.h.
 */
#include "io/local/learned_peers.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/text.h"
#include "io/local/local.h"
#include "io/os/file.h"

#define FILE_SIZE_MAX (LEARNED_PEERS_MAX * LOCAL_TOKEN_SIZE)
#define KNOWN_MIN 2 /* a quorum of three voters */

static const struct dial *find(const struct learned_peers *peers, const struct id *peer)
{
	for (size_t i = 0; i < peers->count; i++)
		if (id_equal(&peers->peer[i].peer, peer))
			return &peers->peer[i];
	return NULL;
}

static bool is_superseded(const struct dial *entry, const struct dial *members, size_t count)
{
	for (size_t n = 0; n < count; n++)
		for (size_t i = 0; i < members[n].count; i++)
			for (size_t j = 0; j < entry->count; j++)
				if (address_equal(&members[n].address[i], &entry->address[j]))
					return true;
	return false;
}

bool learned_peers_update(struct learned_peers *peers, const struct dial *members, size_t count)
{
	struct learned_peers next = {};

	for (size_t n = 0; n < count && next.count < LEARNED_PEERS_MAX; n++) {
		const struct dial *known = find(peers, &members[n].peer);

		if (members[n].count > 0)
			next.peer[next.count++] = members[n];
		else if (known && !is_superseded(known, members, count))
			next.peer[next.count++] = *known;
	}
	for (size_t i = 0; i < peers->count && next.count < KNOWN_MIN; i++)
		if (!find(&next, &peers->peer[i].peer) && !is_superseded(&peers->peer[i], members, count))
			next.peer[next.count++] = peers->peer[i];
	bool has_changed = next.count != peers->count;

	for (size_t i = 0; i < next.count; i++) {
		const struct dial *known = find(peers, &next.peer[i].peer);

		has_changed |= !known || !dial_equal(known, &next.peer[i]);
	}
	*peers = next;
	return has_changed;
}

void learned_peers_read(const char *path, struct learned_peers *out)
{
	struct buffer text = {};
	char token[LOCAL_TOKEN_SIZE];

	out->count = 0;
	(void)file_read_path(path, FILE_SIZE_MAX, &text);
	for (struct bytes rest = buffer_bytes(&text); rest.size > 0 && out->count < LEARNED_PEERS_MAX;) {
		const struct bytes line = text_take(&rest, "\n");
		struct dial dial;

		snprintf(token, sizeof token, "%.*s", (int)line.size, (const char *)line.data);
		if (local_parse_token(token, &dial) == OK && !id_is_zero(&dial.peer) && !find(out, &dial.peer))
			out->peer[out->count++] = dial;
	}
	buffer_fini(&text);
}

/* The commands of the service's group read the file, whatever the daemon's umask is. */
static int share_with_group(int fd, const void *context)
{
	(void)context;
	return fchmod(fd, 0640) == 0 ? 0 : errno;
}

int learned_peers_write(const char *path, const struct learned_peers *peers)
{
	const char *slash = strrchr(path, '/');
	char copy[PATH_MAX], temporary[sizeof ".learned-peers.2147483647"], token[LOCAL_TOKEN_SIZE];
	struct buffer text = {};

	if (snprintf(copy, sizeof copy, "%s", path) >= (int)sizeof copy)
		return ENAMETOOLONG;
	snprintf(temporary, sizeof temporary, ".learned-peers.%u", (unsigned)getpid()); /* daemons may share the file */
	for (size_t i = 0; i < peers->count; i++) {
		local_format_token(&peers->peer[i], token);
		buffer_append(&text, bytes_of_text(token));
		buffer_append(&text, bytes_of_text("\n"));
	}
	int error = file_replace(dirname(copy),
		&(struct file_replacement){.name = slash ? slash + 1 : path,
			.temporary = temporary,
			.mode = 0600,
			.is_synced = true,
			.content = buffer_bytes(&text),
			.prepare = share_with_group});

	buffer_fini(&text);
	return error;
}
