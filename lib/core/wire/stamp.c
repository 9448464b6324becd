/* stamp.c - see stamp.h. */
#include "core/wire/stamp.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/text.h"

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
	if (a->produced != b->produced || a->again != b->again || a->stored != b->stored)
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

static bool is_name(struct bytes host)
{
	return host.size <= ENTRY_HOST_MAX && text_is_printable(host);
}

bool stamp_origin_is_valid(struct bytes origin)
{
	struct bytes claim = stamp_origin_claim(origin), source = stamp_origin_source(origin);

	if (origin.size < ID_SIZE)
		return origin.size == 0;
	return is_name(bytes_of(claim.data + ID_SIZE, claim.size - ID_SIZE)) &&
		(claim.size == origin.size || (source.size > 0 && is_name(source)));
}

void stamp_origin_read(const struct blob *origin, struct id *peer, char host[ENTRY_HOST_MAX + 1])
{
	struct bytes bytes = stamp_origin_claim(blob_bytes(origin));

	ASSERT(bytes.size >= ID_SIZE && bytes.size <= ID_SIZE + ENTRY_HOST_MAX);
	memcpy(peer->byte, bytes.data, ID_SIZE);
	memcpy(host, bytes.data + ID_SIZE, bytes.size - ID_SIZE);
	host[bytes.size - ID_SIZE] = '\0';
}

struct bytes stamp_origin_claim(struct bytes origin)
{
	const uint8_t *end = origin.size > ID_SIZE ? memchr(origin.data + ID_SIZE, 0, origin.size - ID_SIZE) : NULL;

	return end ? bytes_of(origin.data, (size_t)(end - origin.data)) : origin;
}

struct bytes stamp_origin_source(struct bytes origin)
{
	size_t start = stamp_origin_claim(origin).size + 1;

	return start < origin.size ? bytes_of(origin.data + start, origin.size - start) : bytes_of_text("");
}

struct blob *stamp_origin_with_source(struct blob *origin, struct bytes source)
{
	struct bytes claim = stamp_origin_claim(blob_bytes(origin));
	uint8_t joined[STAMP_ORIGIN_MAX] = {0};

	ASSERT(claim.size <= ID_SIZE + ENTRY_HOST_MAX && source.size <= ENTRY_HOST_MAX);
	if (bytes_equal(stamp_origin_source(blob_bytes(origin)), source))
		return blob_keep(origin);
	if (source.size == 0)
		return blob_copy(claim);
	memcpy(joined, claim.data, claim.size);
	memcpy(joined + claim.size + 1, source.data, source.size);
	return blob_copy(bytes_of(joined, claim.size + 1 + source.size));
}
