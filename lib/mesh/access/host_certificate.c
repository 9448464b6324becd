/*
 * host_certificate.c - encodes and decodes host certificates.
 */
#include "mesh/access/host_certificate.h"

#include <string.h>

#include "core/base/check.h"
#include "core/wire/cbor.h"

#define PREFIX "mosaik host certificate 1"
#define ITEMS 6

bool host_name_is_valid(struct bytes name)
{
	for (size_t i = 0; i < name.size; i++) {
		uint8_t c = name.data[i];
		bool is_alphanumeric = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');

		if (!is_alphanumeric && (i == 0 || (c != '.' && c != '_' && c != '-')))
			return false;
	}
	return name.size > 0 && name.size <= HOST_NAME_LENGTH_MAX;
}

enum error host_certificate_sign(const struct host_certificate *certificate, const struct access_signer *signer,
	struct buffer *out)
{
	struct buffer body = {0};
	size_t start = out->size;

	ASSERT(certificate->serial <= HOST_SERIAL_MAX && certificate->permission_count <= HOST_PERMISSIONS_MAX);
	ASSERT(host_name_is_valid(bytes_of_text(certificate->name)));
	cbor_put_array(&body, ITEMS);
	cbor_put_id(&body, &certificate->network);
	cbor_put_id(&body, &signer->key->public_key);
	cbor_put_uint(&body, certificate->serial);
	cbor_put_id(&body, &certificate->key);
	cbor_put_text(&body, bytes_of_text(certificate->name));
	cbor_put_array(&body, certificate->permission_count);
	for (size_t i = 0; i < certificate->permission_count; i++)
		cbor_put_text(&body, certificate->permission[i]);
	signed_object_put(out, signer, PREFIX, buffer_bytes(&body));
	buffer_fini(&body);
	if (out->size - start <= HOST_CERTIFICATE_MAX)
		return OK;
	out->size = start;
	return ERROR_FULL;
}

/* A later version may know more permissions. They grant nothing here, so they are left out. */
static void read_permissions(struct cbor *in, struct host_certificate *out)
{
	size_t count = cbor_array(in, out->serial == HOST_SERIAL_CA ? 0 : HOST_PERMISSIONS_MAX);

	out->permission_count = 0;
	for (size_t i = 0; i < count; i++) {
		struct bytes permission = cbor_text(in);

		if (permission_is_known(permission))
			out->permission[out->permission_count++] = permission;
	}
}

enum error host_certificate_decode(struct bytes encoded, struct host_certificate *out)
{
	struct signed_object object;
	struct cbor in;

	if (encoded.size > HOST_CERTIFICATE_MAX || signed_object_decode(encoded, &object) != OK)
		return ERROR_MALFORMED;
	cbor_init_array(&in, object.body, ITEMS);
	out->network = cbor_id(&in);
	out->ca = cbor_id(&in);
	out->serial = (uint32_t)cbor_uint_up_to(&in, HOST_SERIAL_MAX);
	out->key = cbor_id(&in);
	struct bytes name = cbor_text(&in);
	read_permissions(&in, out);
	if (cbor_end(&in) != OK || !host_name_is_valid(name))
		return ERROR_MALFORMED;
	memcpy(out->name, name.data, name.size);
	out->name[name.size] = '\0';
	return OK;
}

bool host_certificate_verify(const struct crypto *crypto, const struct id *ca, struct bytes encoded)
{
	return signed_object_verify(crypto, ca, PREFIX, encoded);
}

bool host_may(const struct host_certificate *certificate, enum access_verb verb, const struct access_target *target)
{
	/* The registry lists little more than the catalog, and a host must reach it to create a store that it may serve. */
	if (!certificate || (verb == ACCESS_READ && strcmp(target->kind, "pool") == 0))
		return true;
	for (size_t i = 0; i < certificate->permission_count; i++)
		if (permission_grants(certificate->permission[i], verb, target))
			return true;
	return false;
}
