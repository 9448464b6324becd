/* stamp.c - see stamp.h. */
#include "wire/stamp.h"

#include <string.h>

#include "base/check.h"

struct stamp stamp_keep(const struct stamp *stamp)
{
	if (stamp->origin != NULL)
		blob_keep(stamp->origin);
	return *stamp;
}

void stamp_drop(struct stamp *stamp)
{
	blob_drop(stamp->origin);
	*stamp = (struct stamp){.origin = NULL};
}

bool stamp_equal(const struct stamp *a, const struct stamp *b)
{
	if (a->produced != b->produced || a->again != b->again)
		return false;
	if (a->origin == NULL || b->origin == NULL)
		return a->origin == b->origin;
	return bytes_equal(blob_bytes(a->origin), blob_bytes(b->origin));
}

struct blob *stamp_origin_new(const struct id *peer, const char *host)
{
	size_t size = host != NULL ? strlen(host) : 0;
	struct blob *origin = blob_new(0, ID_SIZE + size);

	ASSERT(size <= ENTRY_HOST_MAX);
	memcpy(origin->data, peer->byte, ID_SIZE);
	if (size > 0)
		memcpy(origin->data + ID_SIZE, host, size);
	origin->end = ID_SIZE + size;
	return origin;
}

bool stamp_origin_is_valid(struct bytes origin)
{
	struct bytes host;

	if (origin.size < ID_SIZE || origin.size > STAMP_ORIGIN_MAX)
		return origin.size == 0;
	host = bytes_of(origin.data + ID_SIZE, origin.size - ID_SIZE);
	if (!bytes_are_utf8(host))
		return false;
	/* C2 80 to C2 9F are the C1 control characters. */
	for (size_t i = 0; i < host.size; i++)
		if (host.data[i] < 0x20 || host.data[i] == 0x7F || (host.data[i] == 0xC2 && host.data[i + 1] < 0xA0))
			return false;
	return true;
}

void stamp_origin_read(const struct blob *origin, struct id *peer, char host[ENTRY_HOST_MAX + 1])
{
	struct bytes bytes = blob_bytes(origin);

	ASSERT(bytes.size >= ID_SIZE && bytes.size <= STAMP_ORIGIN_MAX);
	memcpy(peer->byte, bytes.data, ID_SIZE);
	memcpy(host, bytes.data + ID_SIZE, bytes.size - ID_SIZE);
	host[bytes.size - ID_SIZE] = '\0';
}
