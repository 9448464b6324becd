/*
 * access_policy.c - encodes, decodes, orders and merges policies.
 */
#include "mesh/access/access_policy.h"

#include "core/base/check.h"
#include "core/wire/cbor.h"

#define PREFIX "mosaik access policy 1"
#define ITEMS 6

void access_policy_sign(const struct access_policy *policy, const struct access_signer *signer, struct buffer *out)
{
	struct buffer body = {0};
	size_t size = ACCESS_BITMAP_SIZE;

	ASSERT(policy->version <= ACCESS_VERSION_MAX && policy->mode_version <= policy->version);
	while (size > 0 && policy->revoked[size - 1] == 0)
		size--;
	cbor_put_array(&body, ITEMS);
	cbor_put_id(&body, &policy->network);
	cbor_put_id(&body, &signer->key->public_key);
	cbor_put_uint(&body, policy->version);
	cbor_put_uint(&body, policy->mode_version);
	cbor_put_bool(&body, policy->is_enforcing);
	cbor_put_bytes(&body, bytes_of(policy->revoked, size));
	signed_object_put(out, signer, PREFIX, buffer_bytes(&body));
	buffer_fini(&body);
}

enum error access_policy_decode(struct bytes encoded, struct access_policy *out)
{
	struct signed_object object;
	struct cbor in;

	if (signed_object_decode(encoded, &object) != OK)
		return ERROR_MALFORMED;
	cbor_init_array(&in, object.body, ITEMS);
	out->network = cbor_id(&in);
	out->ca = cbor_id(&in);
	out->version = cbor_uint_up_to(&in, ACCESS_VERSION_MAX);
	out->mode_version = cbor_uint_up_to(&in, out->version);
	out->is_enforcing = cbor_bool(&in);
	struct bytes bitmap = cbor_bytes(&in);
	if (cbor_end(&in) != OK || bitmap.size > ACCESS_BITMAP_SIZE || (bitmap.size > 0 && bitmap.data[bitmap.size - 1] == 0))
		return ERROR_MALFORMED;
	memset(out->revoked, 0, sizeof out->revoked);
	if (bitmap.size > 0)
		memcpy(out->revoked, bitmap.data, bitmap.size);
	return access_policy_revokes(out, HOST_SERIAL_CA) ? ERROR_MALFORMED : OK;
}

bool access_policy_verify(const struct crypto *crypto, const struct id *ca, struct bytes encoded)
{
	return signed_object_verify(crypto, ca, PREFIX, encoded);
}

bool access_policy_revokes(const struct access_policy *policy, uint32_t serial)
{
	ASSERT(serial <= HOST_SERIAL_MAX);
	return (policy->revoked[serial / 8] >> (serial % 8)) & 1;
}

void access_policy_revoke(struct access_policy *policy, uint32_t serial)
{
	ASSERT(serial != HOST_SERIAL_CA && serial <= HOST_SERIAL_MAX);
	policy->revoked[serial / 8] |= (uint8_t)(1 << (serial % 8));
}

static bool keeps_revocations(const struct access_policy *policy, const struct access_policy *of)
{
	uint8_t missing = 0;

	for (size_t i = 0; i < ACCESS_BITMAP_SIZE; i++)
		missing |= of->revoked[i] & (uint8_t)~policy->revoked[i];
	return missing == 0;
}

bool access_policy_has_later_mode(const struct access_policy *policy, const struct access_policy *other)
{
	if (policy->mode_version != other->mode_version)
		return policy->mode_version > other->mode_version;
	return policy->is_enforcing && !other->is_enforcing;
}

static bool includes(const struct access_policy *policy, const struct access_policy *other)
{
	return keeps_revocations(policy, other) && !access_policy_has_later_mode(other, policy);
}

enum access_order access_policy_order(const struct access_policy *offered, const struct access_policy *held)
{
	if (offered->version > held->version)
		return includes(offered, held) ? ACCESS_NEWER : ACCESS_CONFLICTING;
	if (offered->version < held->version)
		return includes(held, offered) ? ACCESS_OLDER : ACCESS_CONFLICTING;
	return includes(offered, held) && includes(held, offered) ? ACCESS_SAME : ACCESS_CONFLICTING;
}

void access_policy_merge(struct access_policy *policy, const struct access_policy *other)
{
	for (size_t i = 0; i < ACCESS_BITMAP_SIZE; i++)
		policy->revoked[i] |= other->revoked[i];
	if (other->version > policy->version)
		policy->version = other->version;
	if (access_policy_has_later_mode(other, policy)) {
		policy->mode_version = other->mode_version;
		policy->is_enforcing = other->is_enforcing;
	}
}
