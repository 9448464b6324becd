/*
 * bytes.c - byte strings, growable buffers, big-endian numbers and UTF-8.
 *
 * Calling memcpy or memcmp with NULL is undefined even for size 0, and an empty run may have NULL data, so every call
 * below first checks the size.
 */
#include "core/base/bytes.h"

#include "core/base/check.h"
#include "core/base/memory.h"

#include <string.h>

#define BUFFER_FIRST 256   /* bytes: most messages are written without moving */

struct bytes bytes_of_text(const char *text)
{
	ASSERT(text != NULL);
	return bytes_of(text, strlen(text));
}

bool bytes_equal(struct bytes a, struct bytes b)
{
	return a.size == b.size && (a.size == 0 || memcmp(a.data, b.data, a.size) == 0);
}

int bytes_compare(struct bytes a, struct bytes b)
{
	size_t common = a.size < b.size ? a.size : b.size;
	int order = common > 0 ? memcmp(a.data, b.data, common) : 0;

	if (order != 0)
		return order;
	return (a.size > b.size) - (a.size < b.size);
}

void buffer_fini(struct buffer *buffer)
{
	ASSERT(buffer->size <= buffer->capacity);
	memory_free(buffer->data);
	*buffer = (struct buffer){0};
}

void buffer_fini_secret(struct buffer *buffer)
{
	memory_wipe(buffer->data, buffer->size);
	buffer_fini(buffer);
}

void buffer_clear(struct buffer *buffer)
{
	buffer->size = 0;
}

/* Not inlined, so that callers save no registers when the buffer has room. */
__attribute__((noinline)) static uint8_t *grow_and_extend(struct buffer *buffer, size_t size)
{
	ASSERT(size <= SIZE_MAX - buffer->size);
	if (!buffer->data)
		buffer->data = memory_grow(NULL, &buffer->capacity, size > BUFFER_FIRST ? size : BUFFER_FIRST, 1);
	else
		buffer->data = memory_grow(buffer->data, &buffer->capacity, buffer->size + size, 1);
	buffer->size += size;
	return buffer->data + buffer->size - size;
}

static inline uint8_t *extend(struct buffer *buffer, size_t size)
{
	if (!buffer->data || size > buffer->capacity - buffer->size)
		return grow_and_extend(buffer, size);
	buffer->size += size;
	return buffer->data + buffer->size - size;
}

void buffer_append(struct buffer *buffer, struct bytes tail)
{
	uint8_t *at = extend(buffer, tail.size);

	ASSERT(tail.data != NULL || tail.size == 0);
	if (tail.size > 0)
		memcpy(at, tail.data, tail.size);
}

void buffer_assign(struct buffer *buffer, struct bytes content)
{
	buffer_clear(buffer);
	buffer_append(buffer, content);
}

uint8_t *buffer_extend(struct buffer *buffer, size_t size)
{
	return extend(buffer, size);
}

void buffer_drop_front(struct buffer *buffer, size_t size)
{
	ASSERT(size <= buffer->size);
	buffer->size -= size;
	if (size > 0 && buffer->size > 0)
		memmove(buffer->data, buffer->data + size, buffer->size);
}

void bytes_put_hex(char *out, struct bytes data)
{
	static const char digits[] = "0123456789abcdef";

	for (size_t i = 0; i < data.size; i++) {
		out[2 * i] = digits[data.data[i] >> 4];
		out[2 * i + 1] = digits[data.data[i] & 15];
	}
}

/* Returns -1 if c is not a hex digit. We do not use isxdigit and strtol because they depend on the locale. */
static int hex_value(uint8_t c)
{
	/* Each value plus 1. The CPU would mispredict comparisons, because the digits of an id are random. */
	static const uint8_t values[256] = {['0'] = 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, ['a'] = 11, 12, 13, 14, 15, 16,
		['A'] = 11, 12, 13, 14, 15, 16};

	return values[c] - 1;
}

bool bytes_get_hex(struct bytes text, uint8_t *out)
{
	ASSERT(text.size % 2 == 0);
	for (size_t i = 0; i < text.size; i += 2) {
		int high = hex_value(text.data[i]), low = hex_value(text.data[i + 1]);

		if (high < 0 || low < 0)
			return false;
		out[i / 2] = (uint8_t)(high << 4 | low);
	}
	return true;
}

void bytes_put_be16(uint8_t *at, uint16_t value)
{
	at[0] = (uint8_t)(value >> 8);
	at[1] = (uint8_t)value;
}

uint16_t bytes_get_be16(const uint8_t *at)
{
	return (uint16_t)(at[0] << 8 | at[1]);
}

void bytes_put_be32(uint8_t *at, uint32_t value)
{
	at[0] = (uint8_t)(value >> 24);
	at[1] = (uint8_t)(value >> 16);
	at[2] = (uint8_t)(value >> 8);
	at[3] = (uint8_t)value;
}

uint32_t bytes_get_be32(const uint8_t *at)
{
	return (uint32_t)at[0] << 24 | (uint32_t)at[1] << 16 | (uint32_t)at[2] << 8 | at[3];
}

void bytes_put_be64(uint8_t *at, uint64_t value)
{
	bytes_put_be32(at, (uint32_t)(value >> 32));
	bytes_put_be32(at + 4, (uint32_t)value);
}

uint64_t bytes_get_be64(const uint8_t *at)
{
	return (uint64_t)bytes_get_be32(at) << 32 | bytes_get_be32(at + 4);
}

/*
 * Returns the length of the well-formed sequence at the front of text, 0 if there is none. By RFC 3629 section 4 only
 * the second byte has a range that depends on the first one. That range excludes overlong forms (E0, F0), surrogates
 * (ED) and everything beyond U+10FFFF (F4).
 */
static size_t utf8_sequence(struct bytes text)
{
	uint8_t first = text.data[0];
	uint8_t low = 0x80, high = 0xBF;
	size_t size;

	if (first < 0x80)
		return 1;
	if (first < 0xC2 || first > 0xF4)
		return 0;
	size = first < 0xE0 ? 2 : first < 0xF0 ? 3 : 4;
	if (text.size < size)
		return 0;
	if (first == 0xE0)
		low = 0xA0;
	else if (first == 0xED)
		high = 0x9F;
	else if (first == 0xF0)
		low = 0x90;
	else if (first == 0xF4)
		high = 0x8F;
	if (text.data[1] < low || text.data[1] > high)
		return 0;
	for (size_t i = 2; i < size; i++) {
		if ((text.data[i] & 0xC0) != 0x80)
			return 0;
	}
	return size;
}

/* Looks at eight bytes at once. */
static bool begins_with_ascii(struct bytes text)
{
	uint64_t word;

	if (text.size < sizeof word)
		return false;
	memcpy(&word, text.data, sizeof word);
	return (word & UINT64_C(0x8080808080808080)) == 0;
}

/* Most texts are ASCII. The last word may overlap the one before it. */
static bool is_long_ascii(struct bytes text)
{
	uint64_t word, all;

	if (text.size < sizeof word)
		return false;
	memcpy(&all, text.data + text.size - sizeof all, sizeof all);
	for (size_t at = 0; at + sizeof word < text.size; at += sizeof word) {
		memcpy(&word, text.data + at, sizeof word);
		all |= word;
	}
	return (all & UINT64_C(0x8080808080808080)) == 0;
}

bool bytes_are_utf8(struct bytes text)
{
	if (is_long_ascii(text))
		return true;
	while (text.size > 0) {
		size_t size = begins_with_ascii(text) ? sizeof(uint64_t) : utf8_sequence(text);

		if (size == 0)
			return false;
		text.data += size;
		text.size -= size;
	}
	return true;
}

size_t bytes_put_utf8(uint32_t code, uint8_t out[4])
{
	if (code < 0x80) {
		out[0] = (uint8_t)code;
		return 1;
	}
	if (code < 0x800) {
		out[0] = (uint8_t)(0xC0 | code >> 6);
		out[1] = (uint8_t)(0x80 | (code & 0x3F));
		return 2;
	}
	if (code < 0x10000) {
		out[0] = (uint8_t)(0xE0 | code >> 12);
		out[1] = (uint8_t)(0x80 | (code >> 6 & 0x3F));
		out[2] = (uint8_t)(0x80 | (code & 0x3F));
		return 3;
	}
	out[0] = (uint8_t)(0xF0 | code >> 18);
	out[1] = (uint8_t)(0x80 | (code >> 12 & 0x3F));
	out[2] = (uint8_t)(0x80 | (code >> 6 & 0x3F));
	out[3] = (uint8_t)(0x80 | (code & 0x3F));
	return 4;
}

uint8_t *bytes_move_to(struct bytes *bytes, uint8_t *at)
{
	if (bytes->size > 0)
		memcpy(at, bytes->data, bytes->size);
	bytes->data = at;
	return at + bytes->size;
}
