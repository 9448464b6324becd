/*
 * id.c - ids: BLAKE3 digests, written as hex.
 *
 * People name a network or a stream with a word, programs name it with 64 hex digits; both go through id_from_text().
 * The dangerous case lies between the two: an id that lost a digit on its way through a clipboard would hash to a
 * perfectly good id that nobody else has. So a text of about 64 hex digits must have exactly 64.
 */
#include "core/base/id.h"

#include "core/base/check.h"

#include <string.h>

#define DAMAGED_MIN 60   /* hex digits */
#define DAMAGED_MAX 68

_Static_assert(ID_SIZE == BLAKE3_OUT_LEN && ID_SIZE == BLAKE3_KEY_LEN, "an id is a BLAKE3 digest and a BLAKE3 key");

/* Returns the number of hex digits at the front of text. */
static size_t hex_length(const char *text)
{
	return strspn(text, "0123456789abcdefABCDEF");
}

static void format_bytes(const struct id *id, size_t bytes, char *out)
{
	ASSERT(bytes <= ID_SIZE);
	bytes_put_hex(out, bytes_of(id->byte, bytes));
	out[2 * bytes] = '\0';
}

struct id id_hash(struct bytes data)
{
	__attribute__((uninitialized)) struct hash hash;

	hash_init(&hash);
	hash_update(&hash, data);
	return hash_final(&hash);
}

struct id id_derive(const struct id *from, struct bytes tail)
{
	__attribute__((uninitialized)) struct hash hash;

	hash_init(&hash);
	hash_update(&hash, bytes_of(from->byte, ID_SIZE));
	hash_update(&hash, tail);
	return hash_final(&hash);
}

struct id id_keyed(const struct id *key, struct bytes data)
{
	__attribute__((uninitialized)) struct hash hash;

	blake3_hasher_init_keyed(&hash.state, key->byte);
	hash_update(&hash, data);
	return hash_final(&hash);
}

enum error id_from_text(const char *text, struct id *out)
{
	size_t length;

	ASSERT(text != NULL && out != NULL);
	length = strlen(text);
	if (length == 0)
		return ERROR_BAD_TEXT;
	if (id_from_hex(text, out) == OK)
		return OK;
	if (length >= DAMAGED_MIN && length <= DAMAGED_MAX && hex_length(text) == length)
		return ERROR_NEAR_HEX;
	*out = id_hash(bytes_of(text, length));
	return OK;
}

enum error id_from_hex(const char *text, struct id *out)
{
	ASSERT(text != NULL && out != NULL);
	if (hex_length(text) != 2 * ID_SIZE || text[2 * ID_SIZE] != '\0')
		return ERROR_BAD_TEXT;
	return bytes_get_hex(bytes_of(text, 2 * ID_SIZE), out->byte) ? OK : ERROR_BAD_TEXT;
}

void id_format(const struct id *id, char out[ID_TEXT_SIZE])
{
	format_bytes(id, ID_SIZE, out);
}

void id_format_short(const struct id *id, char out[ID_SHORT_SIZE])
{
	format_bytes(id, (ID_SHORT_SIZE - 1) / 2, out);
}

int id_compare(const struct id *a, const struct id *b)
{
	return memcmp(a->byte, b->byte, ID_SIZE);
}

bool id_equal_secret(const struct id *a, const struct id *b)
{
	/* volatile: else the compiler might stop at the first difference, and the time taken would reveal its place. */
	volatile uint8_t difference = 0;

	for (size_t i = 0; i < ID_SIZE; i++)
		difference = (uint8_t)(difference | (a->byte[i] ^ b->byte[i]));
	return difference == 0;
}

void hash_init(struct hash *hash)
{
	blake3_hasher_init(&hash->state);
}

void hash_update(struct hash *hash, struct bytes data)
{
	ASSERT(data.data != NULL || data.size == 0);
	if (data.size > 0)
		blake3_hasher_update(&hash->state, data.data, data.size);
}

struct id hash_final(const struct hash *hash)
{
	struct id id;

	blake3_hasher_finalize(&hash->state, id.byte, ID_SIZE);
	return id;
}
