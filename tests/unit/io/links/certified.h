/*
 * certified.h - CAs, policies and hosts for tests of access control. The same names always give the same bytes.
 */
#ifndef TESTS_CERTIFIED_H
#define TESTS_CERTIFIED_H

#include "core/base/check.h"
#include "io/links/peer_access.h"

#include <stdio.h>
#include <string.h>

struct test_ca {
	struct keypair key;
	struct access_policy policy;
	struct buffer encoded; /* the policy, as signed last */
};

static inline struct keypair keypair_named(const char *name)
{
	const struct id seed = id_hash(bytes_of_text(name));
	struct keypair key;

	memcpy(key.seed, seed.byte, SEED_SIZE);
	crypto_ed25519.derive(&key);
	return key;
}

/* Signs ca->policy as the next version. The result is valid until the next call. */
static inline struct bytes ca_publish(struct test_ca *ca)
{
	struct access_policy last;

	ca->policy.version++;
	if (ca->encoded.size == 0 || access_policy_decode(buffer_bytes(&ca->encoded), &last) != OK ||
		last.is_enforcing != ca->policy.is_enforcing)
		ca->policy.mode_version = ca->policy.version;
	buffer_clear(&ca->encoded);
	access_policy_sign(&ca->policy, &(struct access_signer){&crypto_ed25519, &ca->key}, &ca->encoded);
	return buffer_bytes(&ca->encoded);
}

static inline struct bytes ca_revoke(struct test_ca *ca, uint32_t serial)
{
	access_policy_revoke(&ca->policy, serial);
	return ca_publish(ca);
}

static inline void ca_init(struct test_ca *ca, const char *name, bool is_enforcing)
{
	*ca = (struct test_ca){.key = keypair_named(name)};
	ca->policy.network = id_hash(bytes_of_text("public id"));
	ca->policy.is_enforcing = is_enforcing;
	(void)ca_publish(ca);
}

static inline void ca_fini(struct test_ca *ca)
{
	buffer_fini(&ca->encoded);
}

static inline void ca_issue(const struct test_ca *ca, uint32_t serial, struct buffer *host_file)
{
	struct host_certificate certificate = {.network = ca->policy.network, .serial = serial, .permission_count = 1};
	struct buffer encoded = {0};

	(void)snprintf(certificate.name, sizeof certificate.name, "host%u", serial);
	const struct keypair key = keypair_named(certificate.name);
	certificate.key = key.public_key;
	certificate.permission[0] = bytes_of_text("all");
	enum error error = host_certificate_sign(&certificate, &(struct access_signer){&crypto_ed25519, &ca->key}, &encoded);
	ASSERT(error == OK);
	host_file_put(host_file, &key, buffer_bytes(&encoded), buffer_bytes(&ca->encoded));
	buffer_fini(&encoded);
}

/* A host with this serial number under one CA, or under two if `second` is not NULL. The caller frees it. */
static inline struct access *host_of(const struct test_ca *first, const struct test_ca *second, uint32_t serial)
{
	struct host_file file = {.part_count = 0};
	const struct access_options options = {.crypto = &crypto_ed25519, .network = first->policy.network, .host = &file};
	struct host_file_problem problem;
	struct buffer text = {0};
	struct access *access = NULL;

	ca_issue(first, serial, &text);
	if (second)
		ca_issue(second, serial, &text);
	enum error error = host_file_parse(&crypto_ed25519, buffer_bytes(&text), &file, &problem);
	if (error == OK)
		error = access_new(&options, &access);
	ASSERT(error == OK);
	host_file_fini(&file);
	buffer_fini(&text);
	return access;
}

static inline uint64_t policy_version(const struct access *access, size_t ca)
{
	return access_current_policy(access, ca)->version;
}

#endif
