/*
 * blob.h - an immutable, reference-counted payload: one copy in memory, however many links send it.
 *
 * The maker may write to a blob while it holds the only reference. Once the blob is handed to anybody else, it is
 * read-only. The visible bytes are data[start .. end). A maker may leave headroom before `start` so that a lower layer
 * can put its header in front without a copy.
 */
#ifndef BASE_BLOB_H
#define BASE_BLOB_H

#include "core/base/bytes.h"

struct blob {
	uint32_t references;
	uint32_t start;    /* first visible byte */
	size_t end;        /* one past the last visible byte */
	size_t capacity;   /* start <= end <= capacity */
	uint8_t data[];
};

struct blob *blob_new(size_t headroom, size_t capacity);   /* empty: start = end = headroom, with room for capacity bytes */
struct blob *blob_copy(struct bytes data);
struct blob *blob_from_buffer(struct buffer *buffer);      /* copies the content, then calls buffer_fini */
struct blob *blob_grow(struct blob *blob, size_t capacity);   /* makes room for capacity bytes after start; may move the blob */
struct blob *blob_keep(struct blob *blob);                 /* adds a reference; returns blob */
void blob_drop(struct blob *blob);                         /* drops a reference and frees with the last; NULL is fine */
uint64_t blob_live_bytes(void);                            /* allocated by all blobs of the process */

static inline struct bytes blob_bytes(const struct blob *blob)
{
	return (struct bytes){blob->data + blob->start, blob->end - blob->start};
}

static inline size_t blob_size(const struct blob *blob)
{
	return blob->end - blob->start;
}

#endif
