/*
 * fuzz_credentials.c - the credentials in a hello, certificates, policies and permissions. Every signature passes, so that the
 * fuzzer gets past them. The corpus is signed by the CA with the seed 1, for the network 1.
 */
#include "mesh/access/access.h"
#include "core/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct access *open_access(void)
{
	struct keypair ca = {.seed = {1}};
	const struct access_signer signer = {&crypto_ed25519_second_hand, &ca};
	struct buffer policy = {0};

	signer.crypto->derive(&ca);
	access_policy_sign(&(struct access_policy){.network = {{1}}, .version = 1}, &signer, &policy);
	struct access *access = access_new_for_ca(&signer, &ca, buffer_bytes(&policy));
	buffer_fini(&policy);
	return access;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct access_target target = {"map", "conf"};
	struct access *access = open_access();
	struct bytes input = bytes_of(data, size);
	struct host_certificate certificate;
	struct access_peer peer;

	if (access_admit(access, &(struct id){{2}}, input, &peer) == OK) {
		ASSERT(access_review(access, &peer) == OK);
		ASSERT(peer.certificate || !access_is_enforcing(access));
		ASSERT(host_may(peer.certificate, ACCESS_READ, &target) || !host_may(peer.certificate, ACCESS_SERVE, &target));
	}
	if (access_adopt(access, input) == ADOPTION_DONE)
		ASSERT(access_adopt(access, input) == ADOPTION_NOT_NEWER && !access_is_revoked(access));
	if (host_certificate_decode(input, &certificate) == OK)
		ASSERT(certificate.serial != HOST_SERIAL_CA || !host_may(&certificate, ACCESS_READ, &target));
	if (permission_grants(input, ACCESS_WRITE, &target))
		ASSERT(permission_is_known(input) && permission_grants(input, ACCESS_READ, &target));
	access_free(access);
	return 0;
}
