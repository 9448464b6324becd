/*
 * key_list.c - see key_list.h.
 */
#include "io/keys/key_list.h"

#include "core/base/crypto.h"
#include "core/base/encoding.h"
#include "core/base/text.h"
#include "io/keys/jwks.h"

#include <string.h>

#define DIGITS (ID_TEXT_SIZE - 1)

/* Takes the first line off *rest, and returns it without its comment and outer blanks. */
static struct bytes next_line(struct bytes *rest)
{
	struct bytes line = text_take(rest, "\n");

	return text_trim(text_take(&line, "#"), TEXT_SPACE);
}

static bool read_number(const uint8_t *digits, uint8_t out[ID_SIZE])
{
	char text[ID_TEXT_SIZE] = "";
	struct id number;

	memcpy(text, digits, DIGITS);
	if (id_from_hex(text, &number) != OK)
		return false;
	memcpy(out, number.byte, ID_SIZE);
	return true;
}

static bool read_digits(struct bytes line, struct public_key *out)
{
	if (line.size == DIGITS) {
		out->kind = PUBLIC_KEY_ED25519;
		return read_number(line.data, out->ed25519.byte) && crypto_key_is_usable(&out->ed25519);
	}
	out->kind = PUBLIC_KEY_P256;
	return line.size == 2 + 2 * DIGITS && text_starts_with(line, "04") && read_number(line.data + 2, out->p256.byte) &&
		read_number(line.data + 2 + DIGITS, out->p256.byte + ID_SIZE) && p256_is_point(&out->p256);
}

/* Takes the rest of the block that starts with `first` off *rest, and adds its lines to *number. */
static bool read_pem(struct bytes first, struct bytes *rest, size_t *number, struct public_key *out)
{
	while (rest->size > 0) {
		struct bytes line = next_line(rest);

		++*number;
		if (bytes_equal(line, bytes_of_text("-----END PUBLIC KEY-----")))
			return public_key_parse(bytes_of(first.data, (size_t)(line.data + line.size - first.data)), out) == OK;
	}
	return false;
}

static enum error read_keys(struct bytes rest, struct key_list *out, size_t *start)
{
	for (size_t number = 1; rest.size > 0; number++) {
		struct bytes line = next_line(&rest);
		struct public_key *key = out->key + out->count;

		if (line.size == 0)
			continue;
		*start = number;
		if (out->count == KEY_LIST_MAX)
			return ERROR_FULL;
		if (text_starts_with(line, "-----BEGIN ") ? !read_pem(line, &rest, &number, key) : !read_digits(line, key))
			return ERROR_BAD_TEXT;
		out->count++;
	}
	return out->count > 0 ? OK : ERROR_BAD_TEXT;
}

static bool is_json(struct bytes rest)
{
	struct bytes line = {0};

	while (rest.size > 0 && line.size == 0)
		line = next_line(&rest);
	return text_starts_with(line, "{");
}

enum error key_list_parse(struct bytes text, struct key_list *out, size_t *line)
{
	struct key_list list = {.count = 0};
	struct buffer plain = {0};
	enum error error;

	*line = 0;
	if (encoding_decode(text, &plain, NULL) != OK) {
		buffer_fini(&plain);
		return ERROR_BAD_TEXT;
	}
	for (size_t i = 0; i + 1 < plain.size; i++) /* a CR alone also ends a line, or a comment would swallow the next key */
		if (plain.data[i] == '\r' && plain.data[i + 1] != '\n')
			plain.data[i] = '\n';
	text = buffer_bytes(&plain);
	error = is_json(text) ? jwks_parse(text, &list, line) : read_keys(text, &list, line);
	buffer_fini(&plain);
	if (error == OK)
		*out = list;
	return error;
}
