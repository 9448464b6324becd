/*
 * blob.c - reference-counted payloads.
 *
 * The count is a plain integer: all machines and links of a node live on one thread, and a payload never crosses to
 * another one. The bytes are not zeroed, because their maker fills them and a record can be 16 MiB.
 */
#include "core/base/blob.h"

#include "core/base/check.h"
#include "core/base/memory.h"

#include <stdatomic.h>
#include <string.h>

static atomic_uint_least64_t live_bytes; /* threads that read files create blobs too */

static struct blob *resize(struct blob *blob, size_t capacity)
{
	ASSERT(capacity <= SIZE_MAX - sizeof(struct blob));
	atomic_fetch_add_explicit(&live_bytes, blob ? capacity - blob->capacity : sizeof *blob + capacity, memory_order_relaxed);
	blob = memory_resize(blob, sizeof(struct blob) + capacity);
	blob->capacity = capacity;
	return blob;
}

struct blob *blob_new(size_t headroom, size_t capacity)
{
	struct blob *blob;

	ASSERT(headroom <= UINT32_MAX);
	ASSERT(capacity <= SIZE_MAX - headroom);
	blob = resize(NULL, headroom + capacity);
	blob->references = 1;
	blob->start = (uint32_t)headroom;
	blob->end = headroom;
	return blob;
}

struct blob *blob_copy(struct bytes data)
{
	struct blob *blob = blob_new(0, data.size);

	ASSERT(data.data != NULL || data.size == 0);
	if (data.size > 0)
		memcpy(blob->data, data.data, data.size);
	blob->end = data.size;
	return blob;
}

struct blob *blob_from_buffer(struct buffer *buffer)
{
	struct blob *blob = blob_copy(buffer_bytes(buffer));

	buffer_fini(buffer);
	return blob;
}

struct blob *blob_grow(struct blob *blob, size_t capacity)
{
	/* Any other holder would keep a pointer to the old place. */
	ASSERT(blob->references == 1);
	ASSERT(capacity <= SIZE_MAX - blob->start);
	return blob->start + capacity <= blob->capacity ? blob : resize(blob, blob->start + capacity);
}

struct blob *blob_keep(struct blob *blob)
{
	ASSERT(blob->references > 0);
	ASSERT(blob->references < UINT32_MAX);
	blob->references++;
	return blob;
}

void blob_drop(struct blob *blob)
{
	if (blob == NULL)
		return;
	ASSERT(blob->references > 0);
	ASSERT(blob->start <= blob->end && blob->end <= blob->capacity);
	if (--blob->references > 0)
		return;
	atomic_fetch_sub_explicit(&live_bytes, sizeof *blob + blob->capacity, memory_order_relaxed);
	memory_free(blob);
}

uint64_t blob_live_bytes(void)
{
	return atomic_load_explicit(&live_bytes, memory_order_relaxed);
}
