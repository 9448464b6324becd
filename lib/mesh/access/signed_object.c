/*
 * signed_object.c - encodes, decodes and verifies signed objects.
 */
#include "mesh/access/signed_object.h"

#include "core/wire/cbor.h"

static struct buffer signed_bytes(const char *prefix, struct bytes body)
{
	struct buffer message = {0};

	buffer_append(&message, bytes_of(prefix, strlen(prefix) + 1));
	buffer_append(&message, body);
	return message;
}

void signed_object_put(struct buffer *out, const struct access_signer *signer, const char *prefix, struct bytes body)
{
	struct buffer message = signed_bytes(prefix, body);
	struct signature signature;

	signer->crypto->sign(signer->key, buffer_bytes(&message), &signature);
	buffer_fini(&message);
	cbor_put_array(out, 2);
	cbor_put_bytes(out, body);
	cbor_put_bytes(out, bytes_of(signature.byte, sizeof signature.byte));
}

enum error signed_object_decode(struct bytes encoded, struct signed_object *out)
{
	struct cbor in;

	cbor_init_array(&in, encoded, 2);
	out->body = cbor_bytes(&in);
	struct bytes signature = cbor_bytes(&in);
	if (cbor_end(&in) != OK || signature.size != sizeof out->signature.byte)
		return ERROR_MALFORMED;
	memcpy(out->signature.byte, signature.data, signature.size);
	return OK;
}

bool signed_object_verify(const struct crypto *crypto, const struct id *key, const char *prefix, struct bytes encoded)
{
	struct signed_object object;

	if (signed_object_decode(encoded, &object) != OK)
		return false;
	struct buffer message = signed_bytes(prefix, object.body);
	bool is_valid = crypto->verify(key, buffer_bytes(&message), &object.signature);
	buffer_fini(&message);
	return is_valid;
}
