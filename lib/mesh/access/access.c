/*
 * access.c - adopts policies and admits peers.
 */
#include "mesh/access/access.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/wire/cbor.h"

#define PROOF_PREFIX "mosaik host proof 1"
#define PROOF_SIZE (sizeof PROOF_PREFIX + ID_SIZE)
#define BUCKETS 64

/* A certificate whose signature was checked. It is kept until access_free, so links can point to it. */
struct verified {
	struct verified *next;
	struct buffer encoded;
	struct host_certificate certificate;
};

struct trusted_ca {
	struct id key;
	struct keypair host_key;
	const struct verified *own;
	struct access_policy policy;
	struct buffer encoded_policy;         /* empty until the first is adopted */
	struct host_certificate command;      /* represents every temporary certificate, because each command has a new one */
	struct verified *bucket[BUCKETS];     /* by serial number; only the CA can add to them */
};

struct access {
	const struct crypto *crypto;
	struct id network;
	struct trusted_ca ca[ACCESS_CAS_MAX];
	size_t ca_count;
	uint64_t generation;
	bool is_observer;
};

/* One item of the credentials; borrowed from them. */
struct credential {
	struct bytes certificate, policy, signature;
};

static struct trusted_ca *find_ca(struct access *access, const struct id *network, const struct id *key)
{
	for (size_t i = 0; i < access->ca_count; i++)
		if (id_equal(&access->ca[i].key, key) && id_equal(&access->network, network))
			return &access->ca[i];
	return NULL;
}

static const struct verified *remember(struct trusted_ca *ca, struct bytes encoded)
{
	struct verified *verified = memory_new(sizeof *verified);

	buffer_append(&verified->encoded, encoded);
	enum error error = host_certificate_decode(buffer_bytes(&verified->encoded), &verified->certificate);
	ASSERT(error == OK);
	struct verified **bucket = &ca->bucket[verified->certificate.serial % BUCKETS];
	verified->next = *bucket;
	*bucket = verified;
	return verified;
}

static enum access_adoption adopt(struct access *access, struct bytes encoded, bool is_verified)
{
	struct access_policy policy;

	if (access_policy_decode(encoded, &policy) != OK)
		return ADOPTION_INVALID;
	struct trusted_ca *ca = find_ca(access, &policy.network, &policy.ca);
	if (!ca)
		return ADOPTION_FOREIGN;
	enum access_order order = ca->encoded_policy.size == 0 ? ACCESS_NEWER : access_policy_order(&policy, &ca->policy);
	if (order == ACCESS_SAME || order == ACCESS_OLDER)
		return ADOPTION_NOT_NEWER;
	if (!is_verified && !access_policy_verify(access->crypto, &ca->key, encoded))
		return ADOPTION_INVALID;
	if (order == ACCESS_CONFLICTING)
		return ADOPTION_CONFLICT;
	ca->policy = policy;
	buffer_assign(&ca->encoded_policy, encoded);
	access->generation++;
	return ADOPTION_DONE;
}

enum access_adoption access_adopt(struct access *access, struct bytes policy)
{
	return adopt(access, policy, false);
}

static void adopt_file(struct access *access, const struct host_file *file)
{
	for (size_t i = 0; file && i < file->policy_count; i++)
		(void)adopt(access, buffer_bytes(&file->policy[i]), true);
}

static void trust(struct access *access, const struct id *key, const struct keypair *host_key, struct bytes certificate)
{
	struct trusted_ca *ca = &access->ca[access->ca_count++];

	ca->key = *key;
	ca->host_key = *host_key;
	ca->own = remember(ca, certificate);
	ca->command = (struct host_certificate){.network = access->network, .ca = *key, .serial = HOST_SERIAL_CA, .name = "ca"};
}

enum error access_new(const struct access_options *options, struct access **out)
{
	const struct host_file *file = options->host;
	struct access *access = memory_new(sizeof *access);
	bool is_ours = true;

	ASSERT(file->part_count > 0);
	access->crypto = options->crypto;
	access->network = options->network;
	for (size_t i = 0; i < file->part_count; i++) {
		struct bytes encoded = buffer_bytes(&file->part[i].certificate);
		struct host_certificate certificate;
		enum error error = host_certificate_decode(encoded, &certificate);

		ASSERT(error == OK);
		is_ours &= id_equal(&certificate.network, &options->network);
		trust(access, &certificate.ca, &file->part[i].key, encoded);
	}
	adopt_file(access, options->stored);
	adopt_file(access, file);
	for (size_t i = 0; i < access->ca_count; i++)
		is_ours &= access->ca[i].encoded_policy.size > 0;
	if (!is_ours) {
		access_free(access);
		return ERROR_DIFFERENT_NETWORK;
	}
	*out = access;
	return OK;
}

struct access *access_new_for_ca(const struct access_signer *ca, const struct keypair *key, struct bytes policy)
{
	struct host_certificate certificate = {.key = key->public_key, .serial = HOST_SERIAL_CA, .name = "ca"};
	struct access *access = memory_new(sizeof *access);
	struct access_policy decoded;
	struct buffer encoded = {0};
	enum error error = access_policy_decode(policy, &decoded);

	ASSERT(error == OK);
	access->crypto = ca->crypto;
	access->network = certificate.network = decoded.network;
	error = host_certificate_sign(&certificate, ca, &encoded);
	ASSERT(error == OK);
	trust(access, &ca->key->public_key, key, buffer_bytes(&encoded));
	buffer_fini(&encoded);
	enum access_adoption adoption = access_adopt(access, policy);
	ASSERT(adoption == ADOPTION_DONE);
	return access;
}

void access_observe(struct access *access)
{
	ASSERT(access->ca_count == 1);
	access->is_observer = true;
}

bool access_is_observer(const struct access *access)
{
	return access && access->is_observer;
}

void access_free(struct access *access)
{
	if (!access)
		return;
	for (size_t i = 0; i < access->ca_count; i++) {
		struct trusted_ca *ca = &access->ca[i];

		for (size_t b = 0; b < BUCKETS; b++) {
			while (ca->bucket[b]) {
				struct verified *verified = ca->bucket[b];

				ca->bucket[b] = verified->next;
				buffer_fini(&verified->encoded);
				memory_free(verified);
			}
		}
		buffer_fini(&ca->encoded_policy);
		memory_wipe(&ca->host_key, sizeof ca->host_key);
	}
	memory_free(access);
}

size_t access_ca_count(const struct access *access)
{
	return access->ca_count;
}

const struct host_certificate *access_own_certificate(const struct access *access, size_t ca)
{
	ASSERT(ca < access->ca_count);
	return &access->ca[ca].own->certificate;
}

const struct access_policy *access_current_policy(const struct access *access, size_t ca)
{
	ASSERT(ca < access->ca_count);
	return &access->ca[ca].policy;
}

struct bytes access_encoded_policy(const struct access *access, size_t ca)
{
	ASSERT(ca < access->ca_count);
	return buffer_bytes(&access->ca[ca].encoded_policy);
}

uint64_t access_generation(const struct access *access)
{
	return access->generation;
}

bool access_is_enforcing(const struct access *access)
{
	for (size_t i = 0; access && i < access->ca_count; i++)
		if (access->ca[i].policy.is_enforcing)
			return true;
	return false;
}

/* Chooses the certificate that admits a peer. A new CA is appended to the host file, so the last one is preferred. */
static enum error decide(const struct access *access, const struct access_peer *peer, const struct host_certificate **chosen)
{
	bool is_revoked = false;

	*chosen = access->is_observer ? peer->presented[0] : NULL;
	if (access->is_observer)
		return OK;
	for (size_t i = access->ca_count; i-- > 0;) {
		if (!peer->presented[i])
			continue;
		if (!access_policy_revokes(&access->ca[i].policy, peer->presented[i]->serial)) {
			*chosen = peer->presented[i];
			return OK;
		}
		is_revoked = true;
	}
	if (is_revoked)
		return ERROR_PEER_REVOKED;
	return access_is_enforcing(access) ? ERROR_PEER_UNCERTIFIED : OK;
}

static const struct host_certificate *valid_own_certificate(const struct access *access)
{
	struct access_peer self = {0};

	for (size_t i = 0; i < access->ca_count; i++)
		self.presented[i] = access_own_certificate(access, i);
	(void)decide(access, &self, &self.certificate);
	return self.certificate;
}

bool access_is_revoked(const struct access *access)
{
	return access && !valid_own_certificate(access);
}

const struct host_certificate *access_self(const struct access *access)
{
	if (!access)
		return NULL;
	const struct host_certificate *valid = valid_own_certificate(access);
	return valid ? valid : access_own_certificate(access, access->ca_count - 1);
}

bool access_may(const struct access *access, enum access_verb verb, const struct access_target *target)
{
	for (size_t i = 0; access && i < access->ca_count; i++) {
		const struct host_certificate *own = access_own_certificate(access, i);

		if (!access_policy_revokes(&access->ca[i].policy, own->serial) && host_may(own, verb, target))
			return true;
	}
	return !access;
}

static struct bytes proof_of(const struct id *binding, uint8_t out[PROOF_SIZE])
{
	memcpy(out, PROOF_PREFIX, sizeof PROOF_PREFIX);
	memcpy(out + sizeof PROOF_PREFIX, binding->byte, ID_SIZE);
	return bytes_of(out, PROOF_SIZE);
}

void access_present(const struct access *access, const struct id *binding, struct buffer *out)
{
	uint8_t proof[PROOF_SIZE];
	size_t start = out->size;

	cbor_put_array(out, access->ca_count);
	for (size_t i = 0; i < access->ca_count; i++) {
		const struct trusted_ca *ca = &access->ca[i];
		struct signature signature;

		access->crypto->sign(&ca->host_key, proof_of(binding, proof), &signature);
		cbor_put_array(out, 3);
		cbor_put_bytes(out, buffer_bytes(&ca->own->encoded));
		cbor_put_bytes(out, buffer_bytes(&ca->encoded_policy));
		cbor_put_bytes(out, bytes_of(signature.byte, sizeof signature.byte));
	}
	ASSERT(out->size - start <= ACCESS_CREDENTIALS_MAX);
}

static enum error decode_credentials(struct bytes credentials, struct credential item[ACCESS_CAS_MAX], size_t *count)
{
	struct cbor in;

	*count = 0;
	if (credentials.size == 0)
		return OK;
	*count = cbor_init_list(&in, credentials, ACCESS_CAS_MAX);
	for (size_t i = 0; i < *count; i++) {
		cbor_array_of(&in, 3);
		item[i].certificate = cbor_bytes(&in);
		item[i].policy = cbor_bytes(&in);
		item[i].signature = cbor_bytes(&in);
		if (item[i].signature.size != sizeof(struct signature))
			cbor_fail(&in);
	}
	return cbor_end(&in);
}

/* Returns the lasting copy of a certificate, or NULL if the CA did not sign it. */
static const struct host_certificate *verify(const struct access *access, struct trusted_ca *ca, uint32_t serial,
	struct bytes encoded)
{
	for (const struct verified *known = ca->bucket[serial % BUCKETS]; known; known = known->next)
		if (bytes_equal(buffer_bytes(&known->encoded), encoded))
			return &known->certificate;
	if (!host_certificate_verify(access->crypto, &ca->key, encoded))
		return NULL;
	return serial == HOST_SERIAL_CA ? &ca->command : &remember(ca, encoded)->certificate;
}

/* Processes of one host share a key. Signing is deterministic and takes a third of the time of a verification. */
static bool is_own_signature(const struct access *access, const struct trusted_ca *ca, const struct id *key, struct bytes proof,
	const struct signature *signature)
{
	struct signature own;

	if (!id_equal(key, &ca->host_key.public_key))
		return false;
	access->crypto->sign(&ca->host_key, proof, &own);
	struct id ours = id_hash(bytes_of(own.byte, sizeof own.byte));
	struct id theirs = id_hash(bytes_of(signature->byte, sizeof signature->byte));
	memory_wipe(&own, sizeof own);
	return id_equal_secret(&ours, &theirs);
}

/* Returns false if the item is forged. A certificate of an unknown CA counts as none. */
static bool check_credential(struct access *access, const struct id *binding, const struct credential *item,
	struct access_peer *peer)
{
	struct host_certificate certificate;
	struct signature signature;
	uint8_t proof[PROOF_SIZE];

	if (host_certificate_decode(item->certificate, &certificate) != OK)
		return false;
	struct trusted_ca *ca = find_ca(access, &certificate.network, &certificate.ca);
	if (!ca)
		return true;
	const struct host_certificate **presented = &peer->presented[ca - access->ca];
	const struct host_certificate *verified = verify(access, ca, certificate.serial, item->certificate);
	memcpy(signature.byte, item->signature.data, sizeof signature.byte);
	struct bytes message = proof_of(binding, proof);
	if (*presented || !verified)
		return false;
	if (!is_own_signature(access, ca, &certificate.key, message, &signature) &&
		!access->crypto->verify(&certificate.key, message, &signature))
		return false;
	*presented = verified;
	return true;
}

enum error access_admit(struct access *access, const struct id *binding, struct bytes credentials, struct access_peer *out)
{
	struct credential item[ACCESS_CAS_MAX];
	size_t count;

	*out = (struct access_peer){0};
	if (!access)
		return OK;
	if (decode_credentials(credentials, item, &count) != OK)
		return ERROR_BAD_CERTIFICATE;
	for (size_t i = 0; i < count; i++)
		if (access_adopt(access, item[i].policy) == ADOPTION_INVALID)
			return ERROR_BAD_CERTIFICATE;
	for (size_t i = 0; i < count; i++)
		if (!check_credential(access, binding, &item[i], out))
			return ERROR_BAD_CERTIFICATE;
	return decide(access, out, &out->certificate);
}

enum error access_review(const struct access *access, const struct access_peer *peer)
{
	const struct host_certificate *chosen;

	if (!access)
		return OK;
	enum error error = decide(access, peer, &chosen);
	return error == OK && chosen != peer->certificate ? ERROR_STALE : error;
}
