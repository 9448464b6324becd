/*
 * access_test.c - host files, limits and admission with real signatures. tests/sim/access_test.c covers the order of policies.
 */
#include "mesh/access/access.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct id network = {{1}}, binding = {{2}};

static struct keypair key_of(uint8_t number)
{
	struct keypair key = {.seed = {number}};

	crypto_ed25519.derive(&key);
	return key;
}

static struct buffer sign_policy(uint8_t ca, struct access_policy *policy)
{
	struct keypair key = key_of(ca);
	struct buffer out = {0};

	policy->network = network;
	access_policy_sign(policy, &(struct access_signer){&crypto_ed25519, &key}, &out);
	return out;
}

/* Appends a part whose policy is enforcing. */
static void issue(struct buffer *text, uint8_t ca, uint8_t serial)
{
	struct keypair ca_key = key_of(ca), key = key_of(100 + serial);
	struct host_certificate certificate = {.network = network,
		.key = key.public_key,
		.serial = serial,
		.name = "web1",
		.permission_count = 2,
		.permission = {bytes_of_text("audit:map/*"), bytes_of_text("read:map/conf")}};
	struct buffer encoded = {0}, policy = sign_policy(ca, &(struct access_policy){.version = 1, .is_enforcing = true});

	assert_int_equal(host_certificate_sign(&certificate, &(struct access_signer){&crypto_ed25519, &ca_key}, &encoded), OK);
	host_file_put(text, &key, buffer_bytes(&encoded), buffer_bytes(&policy));
	buffer_fini(&encoded);
	buffer_fini(&policy);
}

static struct access *open_text(struct buffer *text)
{
	struct host_file file = {0};
	struct host_file_problem problem;
	struct access *access = NULL;

	assert_int_equal(host_file_parse(&crypto_ed25519, buffer_bytes(text), &file, &problem), OK);
	assert_int_equal(access_new(&(struct access_options){&crypto_ed25519, binding, &file, NULL}, &access),
		ERROR_DIFFERENT_NETWORK);
	assert_int_equal(access_new(&(struct access_options){&crypto_ed25519, network, &file, NULL}, &access), OK);
	host_file_fini(&file);
	buffer_fini(text);
	return access;
}

static struct access *open_host(uint8_t ca, uint8_t serial)
{
	struct buffer text = {0};

	issue(&text, ca, serial);
	return open_text(&text);
}

static const char *problem_of(struct bytes text)
{
	struct host_file file = {0};
	struct host_file_problem problem;
	enum error error = host_file_parse(NULL, text, &file, &problem);

	assert_int_equal(error == OK, problem.text == NULL);
	host_file_fini(&file);
	return problem.text;
}

static enum error admit(struct access *at, const struct access *peer, struct access_peer *out)
{
	struct buffer credentials = {0};

	access_present(peer, &binding, &credentials);
	enum error error = access_admit(at, &binding, buffer_bytes(&credentials), out);
	buffer_fini(&credentials);
	return error;
}

static void a_certificate_carries_its_known_permissions(void **state)
{
	struct access *a = open_host(1, 1), *b = open_host(1, 2), *foreign = open_host(2, 1);
	struct access_peer peer;

	(void)state;
	assert_int_equal(admit(a, b, &peer), OK);
	assert_int_equal(peer.certificate->serial, 2);
	assert_int_equal(peer.certificate->permission_count, 1);
	assert_true(host_may(peer.certificate, ACCESS_READ, &(struct access_target){"map", "conf"}));
	assert_false(host_may(peer.certificate, ACCESS_WRITE, &(struct access_target){"map", "conf"}));
	assert_int_equal(admit(a, foreign, &peer), ERROR_PEER_UNCERTIFIED);
	assert_int_equal(admit(NULL, foreign, &peer), OK);
	assert_null(peer.certificate);
	access_free(a);
	access_free(b);
	access_free(foreign);
}

static void a_process_of_the_same_host_needs_a_fresh_signature(void **state)
{
	struct access *node = open_host(1, 1), *client = open_host(1, 1);
	struct buffer credentials = {0};
	struct access_peer peer;

	(void)state;
	access_present(client, &binding, &credentials);
	assert_int_equal(access_admit(node, &binding, buffer_bytes(&credentials), &peer), OK);
	assert_int_equal(access_admit(node, &(struct id){{3}}, buffer_bytes(&credentials), &peer), ERROR_BAD_CERTIFICATE);
	credentials.data[credentials.size - 1] ^= 1;
	assert_int_equal(access_admit(node, &binding, buffer_bytes(&credentials), &peer), ERROR_BAD_CERTIFICATE);
	buffer_fini(&credentials);
	access_free(node);
	access_free(client);
}

/* A changed policy may be ignored as old or foreign, but the certificate and the signature must be exact. */
static void changed_credentials_never_grant_more(void **state)
{
	struct access *a = open_host(1, 1), *b = open_host(1, 2);
	struct buffer credentials = {0};
	struct access_peer peer;
	size_t admitted = 0;

	(void)state;
	access_present(b, &binding, &credentials);
	size_t policy_end = credentials.size - 2 - sizeof(struct signature);
	for (size_t i = 0; i < credentials.size; i++) {
		credentials.data[i] ^= 4;
		if (access_admit(a, &binding, buffer_bytes(&credentials), &peer) == OK) {
			assert_in_range(i, policy_end - access_encoded_policy(b, 0).size, policy_end - 1);
			assert_int_equal(peer.certificate->serial, 2);
			admitted++;
		}
		credentials.data[i] ^= 4;
	}
	assert_true(admitted > 0);
	assert_int_equal(access_current_policy(a, 0)->version, 1);
	buffer_fini(&credentials);
	access_free(a);
	access_free(b);
}

static void a_ca_command_is_admitted_after_every_host_was_revoked(void **state)
{
	struct keypair ca = key_of(1), key = key_of(99);
	struct access_policy policy = {.version = 2, .is_enforcing = true};
	struct access_peer peer;

	(void)state;
	for (uint32_t serial = 1; serial <= HOST_SERIAL_MAX; serial++)
		access_policy_revoke(&policy, serial);
	struct buffer encoded = sign_policy(1, &policy);
	assert_true(encoded.size <= ACCESS_POLICY_MAX);
	struct access *command = access_new_for_ca(&(struct access_signer){&crypto_ed25519, &ca}, &key, buffer_bytes(&encoded));
	struct access *a = open_host(1, 1);
	assert_int_equal(admit(a, command, &peer), OK);
	assert_true(access_is_revoked(a));
	assert_false(access_is_revoked(command));
	assert_false(host_may(peer.certificate, ACCESS_READ, &(struct access_target){"map", "conf"}));
	buffer_fini(&encoded);
	access_free(command);
	access_free(a);
}

static void an_oversized_certificate_is_not_signed(void **state)
{
	struct keypair ca = key_of(1);
	struct host_certificate certificate = {.serial = 1, .name = "a", .permission_count = HOST_PERMISSIONS_MAX};
	struct buffer out = {0};

	(void)state;
	for (size_t i = 0; i < HOST_PERMISSIONS_MAX; i++)
		certificate.permission[i] = bytes_of_text("read:map/a-name-that-is-too-long-for-so-many");
	assert_int_equal(host_certificate_sign(&certificate, &(struct access_signer){&crypto_ed25519, &ca}, &out), ERROR_FULL);
	assert_int_equal(out.size, 0);
	buffer_fini(&out);
}

static void files_from_windows_can_be_appended(void **state)
{
	struct buffer file[3] = {{0}}, text = {0};
	struct buffer policy = sign_policy(1, &(struct access_policy){.version = 7, .mode_version = 7});

	(void)state;
	issue(&file[0], 1, 1);
	issue(&file[1], 2, 1);
	host_file_put_policy(&file[2], buffer_bytes(&policy));
	for (size_t f = 0; f < 3; f++) {
		buffer_append(&text, bytes_of_text("\xEF\xBB\xBF"));
		for (size_t i = 0; i + 1 < file[f].size; i++)   /* without the final newline */
			buffer_append(&text, file[f].data[i] == '\n' ? bytes_of_text(" \r\n") : bytes_of(&file[f].data[i], 1));
		buffer_fini(&file[f]);
	}
	struct access *access = open_text(&text);
	assert_int_equal(access_ca_count(access), 2);
	assert_int_equal(access_current_policy(access, 0)->version, 7);
	assert_true(access_is_enforcing(access));   /* under the second CA */
	access_free(access);
	buffer_fini(&policy);
}

static void a_damaged_or_truncated_host_file_is_refused(void **state)
{
	struct buffer text = {0};

	(void)state;
	issue(&text, 1, 1);
	size_t first = (size_t)((uint8_t *)memchr(text.data, '\n', text.size) - text.data) + 1;
	for (size_t i = first; i + 1 < text.size; i++) {
		if (i > first)
			assert_non_null(problem_of(bytes_of(text.data, i)));
		text.data[i] ^= 1;
		assert_non_null(problem_of(buffer_bytes(&text)));
		text.data[i] ^= 1;
	}
	size_t one_part = text.size;
	issue(&text, 1, 2);
	assert_non_null(strstr(problem_of(buffer_bytes(&text)), "same CA"));
	text.size = one_part;
	issue(&text, 2, 1);
	issue(&text, 3, 1);
	assert_non_null(strstr(problem_of(buffer_bytes(&text)), "at most two"));
	buffer_fini(&text);
}

static void the_full_check_refuses_a_wrong_signature_behind_a_valid_checksum(void **state)
{
	struct buffer text = {0}, policy = sign_policy(1, &(struct access_policy){.version = 1});
	struct host_file file = {0};
	struct host_file_problem problem;

	(void)state;
	policy.data[policy.size - 1] ^= 1;
	host_file_put_policy(&text, buffer_bytes(&policy));
	assert_null(problem_of(buffer_bytes(&text)));
	assert_int_equal(host_file_parse(&crypto_ed25519, buffer_bytes(&text), &file, &problem), ERROR_BAD_TEXT);
	host_file_fini(&file);
	buffer_fini(&policy);
	buffer_fini(&text);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_certificate_carries_its_known_permissions),
		cmocka_unit_test(a_process_of_the_same_host_needs_a_fresh_signature),
		cmocka_unit_test(changed_credentials_never_grant_more),
		cmocka_unit_test(a_ca_command_is_admitted_after_every_host_was_revoked),
		cmocka_unit_test(an_oversized_certificate_is_not_signed),
		cmocka_unit_test(files_from_windows_can_be_appended),
		cmocka_unit_test(a_damaged_or_truncated_host_file_is_refused),
		cmocka_unit_test(the_full_check_refuses_a_wrong_signature_behind_a_valid_checksum),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
