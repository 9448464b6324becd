/*
 * bytes.h - a borrowed run of bytes, a growable one, big-endian numbers and hex digits.
 */
#ifndef BASE_BYTES_H
#define BASE_BYTES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/base/check.h"

/* Borrowed: valid for the call it is passed to, unless the receiver says otherwise. data may be NULL if size is 0. */
struct bytes {
	const uint8_t *data;
	size_t size;
};

static inline struct bytes bytes_of(const void *data, size_t size)
{
	ASSERT(data != NULL || size == 0);
	return (struct bytes){data, size};
}

struct bytes bytes_of_text(const char *text);         /* without the NUL */
bool bytes_equal(struct bytes a, struct bytes b);
int bytes_compare(struct bytes a, struct bytes b);    /* as memcmp; a prefix sorts first */

/* A byte array that grows at its end. A zero-initialised buffer is empty and valid; buffer_fini releases it. */
struct buffer {
	uint8_t *data;
	size_t size;
	size_t capacity;
};

void buffer_fini(struct buffer *buffer);              /* leaves it empty and valid */
void buffer_fini_secret(struct buffer *buffer);       /* wipes the content first */
void buffer_clear(struct buffer *buffer);             /* size 0, memory kept */
void buffer_append(struct buffer *buffer, struct bytes tail);
void buffer_assign(struct buffer *buffer, struct bytes content);   /* content must not point into the buffer */
uint8_t *buffer_extend(struct buffer *buffer, size_t size);   /* adds size bytes, not zeroed; valid until the buffer grows */
void buffer_drop_front(struct buffer *buffer, size_t size);

static inline struct bytes buffer_bytes(const struct buffer *buffer)
{
	return (struct bytes){buffer->data, buffer->size};
}

void bytes_put_be16(uint8_t *at, uint16_t value);
uint16_t bytes_get_be16(const uint8_t *at);
void bytes_put_be32(uint8_t *at, uint32_t value);
uint32_t bytes_get_be32(const uint8_t *at);
void bytes_put_be64(uint8_t *at, uint64_t value);
uint64_t bytes_get_be64(const uint8_t *at);

void bytes_put_hex(char *out, struct bytes data);     /* writes 2 * data.size lower-case digits, and no NUL */
bool bytes_get_hex(struct bytes text, uint8_t *out);  /* writes text.size / 2 bytes; accepts both cases; text.size is even */

bool bytes_are_utf8(struct bytes text);               /* RFC 3629: no surrogates, no overlong forms */
size_t bytes_put_utf8(uint32_t code, uint8_t out[4]);   /* returns how many bytes the character takes */

/* Copies the bytes to `at`, and points them there. Returns the end of the copy. */
uint8_t *bytes_move_to(struct bytes *bytes, uint8_t *at);

#endif
