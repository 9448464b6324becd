/* handle_text.c - see handle_text.h. */
#include "program/verbs/handle_text.h"

#include "core/base/base64.h"
#include "core/base/crypto.h"
#include "core/wire/cbor.h"
#include "stores/collections/lease_expiry.h"

#define FORMAT 1
#define ITEMS 6

static void encode(struct handle_scope scope, const struct api_handle *handle, struct buffer *out)
{
	const uint8_t use[] = {(uint8_t)scope.kind, scope.is_cursor};
	struct hash hash;
	struct id checksum;

	cbor_put_array(out, ITEMS + (handle->length > 0));
	cbor_put_uint(out, FORMAT);
	cbor_put_id(out, &handle->id);
	cbor_put_uint(out, handle->number);
	cbor_put_uint(out, handle->count);
	cbor_put_bytes(out, handle->bytes);
	if (handle->length > 0)
		cbor_put_uint(out, (uint64_t)handle->length);
	hash_init(&hash);
	hash_update(&hash, buffer_bytes(out));
	hash_update(&hash, bytes_of(use, sizeof use));
	hash_update(&hash, bytes_of_text(scope.name));
	checksum = hash_final(&hash);
	cbor_put_uint(out, bytes_get_be32(checksum.byte));
}

static bool decode(struct handle_scope scope, struct bytes encoded, struct api_handle *out)
{
	struct buffer expected = {0};
	struct cbor in;
	bool is_intact;

	size_t items = cbor_init_list(&in, encoded, ITEMS + 1);

	(void)cbor_uint(&in);
	out->id = cbor_id(&in);
	out->number = cbor_uint_up_to(&in, INT64_MAX);
	out->count = cbor_uint_up_to(&in, UINT32_MAX);
	out->bytes = cbor_bytes(&in);
	out->length = items > ITEMS ? (msec)cbor_uint_up_to(&in, LEASE_LENGTH_MAX) : 0;
	(void)cbor_uint(&in);
	if (cbor_end(&in) != OK)
		return false;
	encode(scope, out, &expected);
	is_intact = bytes_equal(encoded, buffer_bytes(&expected));
	buffer_fini(&expected);
	return is_intact;
}

void handle_text_put(struct handle_scope scope, const struct api_handle *handle, struct buffer *out)
{
	struct buffer encoded = {0};

	encode(scope, handle, &encoded);
	base64url_encode(out, buffer_bytes(&encoded));
	buffer_fini(&encoded);
}

bool handle_text_read(struct handle_scope scope, struct bytes text, struct buffer *storage, struct api_handle *out)
{
	uint8_t *decoded = buffer_extend(storage, BASE64URL_DECODED_MAX(text.size));
	size_t size;

	return base64url_decode(text, decoded, &size) && decode(scope, bytes_of(decoded, size), out);
}

struct id handle_text_digest(bool is_key, struct bytes filter, bool has_outcomes)
{
	return id_derive(&(struct id){{is_key, has_outcomes}}, filter);
}
