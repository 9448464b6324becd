/*
 * api_handle.c - see api_handle.h.
 */
#include "cmd/mosaik-gateway/api_handle.h"

#include <string.h>

#include "core/base/base64.h"
#include "cmd/shared/formats/json_put.h"
#include "core/wire/cbor.h"
#include "stores/collections/lease_expiry.h"

#define FORMAT 1
#define ITEMS 6

static void encode(const struct api_request *request, const struct api_handle *handle, struct buffer *out)
{
	const uint8_t use[] = {(uint8_t)request->kind, request->action == API_DO_WATCH};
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
	hash_update(&hash, bytes_of_text(request->name));
	checksum = hash_final(&hash);
	cbor_put_uint(out, bytes_get_be32(checksum.byte));
}

void api_handle_put(const struct api_request *request, const struct api_handle *handle, struct buffer *out)
{
	struct buffer encoded = {0};

	encode(request, handle, &encoded);
	json_put_name(out, request->action == API_DO_WATCH ? "cursor" : "lease");
	buffer_append(out, bytes_of_text("\""));
	base64url_encode(out, buffer_bytes(&encoded));
	buffer_append(out, bytes_of_text("\""));
	buffer_fini(&encoded);
}

static bool decode(const struct api_request *request, struct bytes encoded, struct api_handle *out)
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
	if (cbor_end(&in) != OK || (request->kind == API_LOCK && out->bytes.size != ID_SIZE))
		return false;
	encode(request, out, &expected);
	is_intact = bytes_equal(encoded, buffer_bytes(&expected));
	buffer_fini(&expected);
	return is_intact;
}

bool api_handle_read(const struct api_request *request, struct buffer *storage, struct api_handle *out, struct api_error *error)
{
	const struct api_value *value = &request->member[request->action == API_DO_WATCH ? API_CURSOR : API_LEASE];
	struct bytes text = bytes_of(value->json.data + 1, value->json.size - 2);
	uint8_t *decoded = buffer_extend(storage, BASE64URL_DECODED_MAX(text.size));
	size_t size;

	return (base64url_decode(text, decoded, &size) && decode(request, bytes_of(decoded, size), out)) ||
		api_fail(error, 400, "operand", "the %s is damaged, or does not belong to '%s'", value->name, request->name);
}
