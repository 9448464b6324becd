/*
 * jwks.c - see jwks.h. The members of a key are defined in RFC 7518 section 6 and RFC 8037 section 2.
 */
#include "io/keys/jwks.h"

#include <string.h>

#include "core/base/base64.h"
#include "core/base/memory.h"
#include "core/wire/json.h"
#include "core/wire/json_scan.h"

#define DIGITS_MAX 4096 /* of a number in base64url */

enum jwk_result { JWK_USABLE, JWK_SKIPPED, JWK_INVALID };

struct jwk_number {
	uint8_t byte[BASE64URL_DECODED_MAX(DIGITS_MAX)];
	size_t size;
};

static bool has(const struct json_object *jwk, const char *name, const char *text)
{
	return json_is_text(json_find(jwk, name), bytes_of_text(text));
}

static bool allows(const struct json_object *jwk, const char *name, const char *text)
{
	return !json_find(jwk, name) || has(jwk, name, text);
}

static bool read_number(const struct json_object *jwk, const char *name, struct jwk_number *out)
{
	const struct json_value *value = json_find(jwk, name);
	struct bytes digits;

	if (!value || value->kind != JSON_STRING || value->text.size > DIGITS_MAX)
		return false;
	/* Some issuers add padding, although the RFC forbids it. */
	digits = value->text;
	while (digits.size > 0 && digits.data[digits.size - 1] == '=')
		digits.size--;
	return base64url_decode(digits, out->byte, &out->size);
}

static bool read_coordinate(const struct json_object *jwk, const char *name, uint8_t out[ID_SIZE])
{
	struct jwk_number number;

	if (!read_number(jwk, name, &number) || number.size != ID_SIZE)
		return false;
	memcpy(out, number.byte, ID_SIZE);
	return true;
}

static enum jwk_result read_rsa(const struct json_object *jwk, struct public_key *out)
{
	struct jwk_number n, e;

	if (!read_number(jwk, "n", &n) || !read_number(jwk, "e", &e))
		return JWK_INVALID;
	out->kind = PUBLIC_KEY_RSA;
	return rsa_key_init(&out->rsa, bytes_of(n.byte, n.size), bytes_of(e.byte, e.size)) ? JWK_USABLE : JWK_SKIPPED;
}

static enum jwk_result read_p256(const struct json_object *jwk, struct public_key *out)
{
	if (!read_coordinate(jwk, "x", out->p256.byte) || !read_coordinate(jwk, "y", out->p256.byte + ID_SIZE))
		return JWK_INVALID;
	out->kind = PUBLIC_KEY_P256;
	return p256_is_point(&out->p256) ? JWK_USABLE : JWK_INVALID;
}

static enum jwk_result read_ed25519(const struct json_object *jwk, struct public_key *out)
{
	out->kind = PUBLIC_KEY_ED25519;
	return read_coordinate(jwk, "x", out->ed25519.byte) && crypto_key_is_usable(&out->ed25519) ? JWK_USABLE : JWK_INVALID;
}

/* Modifies `text`. */
static enum jwk_result read_key(uint8_t *text, size_t size, struct public_key *out)
{
	const struct json_value *operations;
	struct json_object jwk;

	if (!json_read(text, size, &jwk) || !json_find(&jwk, "kty"))
		return JWK_INVALID;
	operations = json_find(&jwk, "key_ops");
	if (!allows(&jwk, "use", "sig") || (operations && !json_array_has(operations, bytes_of_text("verify"))))
		return JWK_SKIPPED;
	if (has(&jwk, "kty", "RSA") && allows(&jwk, "alg", "RS256"))
		return read_rsa(&jwk, out);
	if (has(&jwk, "kty", "EC") && has(&jwk, "crv", "P-256") && allows(&jwk, "alg", "ES256"))
		return read_p256(&jwk, out);
	if (has(&jwk, "kty", "OKP") && has(&jwk, "crv", "Ed25519") &&
		(allows(&jwk, "alg", "EdDSA") || has(&jwk, "alg", "Ed25519")))
		return read_ed25519(&jwk, out);
	return JWK_SKIPPED;
}

/* Modifies `text`. *offset: where the key starts that caused the error. */
static enum error read_set(uint8_t *text, size_t size, struct key_list *out, size_t *offset)
{
	struct json_object set;
	const struct json_value *keys = json_read(text, size, &set) ? json_find(&set, "keys") : NULL;
	size_t invalid = 0;

	if (!keys || keys->kind != JSON_ARRAY)
		return ERROR_BAD_TEXT;
	for (struct bytes rest = keys->text, item; json_next_element(&rest, &item);) {
		struct public_key key = {0};

		*offset = (size_t)(item.data - text);
		switch (read_key(text + *offset, item.size, &key)) {
		case JWK_INVALID:
			invalid = invalid > 0 ? invalid : *offset;
			break;
		case JWK_SKIPPED:
			break;
		case JWK_USABLE:
			if (out->count == KEY_LIST_MAX)
				return ERROR_FULL;
			out->key[out->count++] = key;
		}
	}
	*offset = invalid;
	return out->count == 0 && invalid > 0 ? ERROR_BAD_TEXT : OK;
}

enum error jwks_parse(struct bytes text, struct key_list *out, size_t *line)
{
	uint8_t *copy = memory_copy(text.data, text.size);
	size_t offset = 0;
	enum error error = text.size > 0 ? read_set(copy, text.size, out, &offset) : OK;

	memory_free(copy);
	*line = 0;
	if (error == OK)
		return out->count > 0 ? OK : ERROR_BAD_TEXT;
	*line = 1;
	for (size_t i = 0; i < offset; i++)
		*line += text.data[i] == '\n';
	return error;
}
