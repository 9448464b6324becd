/*
 * policy_census_test.c - which reported policies are behind, conflict or are not stored.
 */
#include "client/survey/policy_census.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct reported {
	uint8_t ca;
	uint64_t version, stored;
	uint8_t revoked; /* the first byte of the bitmap */
	bool is_forged;
};

/* The peer's id is its index plus one. Each item goes through its encoding. */
static struct policy_census census_of(const struct reported *node, size_t count)
{
	struct policy_census census = {0};

	for (size_t i = 0; i < count; i++) {
		const struct access_policy policy = {.version = node[i].version, .revoked = {node[i].revoked}};
		struct keypair key = {.seed = {node[i].ca}};
		struct buffer encoded = {0}, items = {0};
		struct report_message message;
		struct report_item item;

		crypto_ed25519.derive(&key);
		access_policy_sign(&policy, &(struct access_signer){&crypto_ed25519, &key}, &encoded);
		encoded.data[encoded.size - 1] ^= node[i].is_forged;
		report_put_item(&items,
			&(struct report_item){.kind = REPORT_ACCESS,
				.access = {.certificate.ca = key.public_key,
					.certificate.name = bytes_of_text("web1"),
					.policy = buffer_bytes(&encoded),
					.stored_version = node[i].stored}});
		struct blob *tell = report_encode_tell(REPORT_COMPLETE, 1, buffer_bytes(&items));
		assert_int_equal(report_decode(blob_bytes(tell), &message), OK);
		assert_true(report_next_item(&message, &item));
		policy_census_add(&census, &(struct id){{(uint8_t)(i + 1)}}, &item);
		blob_drop(tell);
		buffer_fini(&encoded);
		buffer_fini(&items);
	}
	return census;
}

static void expect(const struct policy_census *census, size_t *at, uint8_t peer, int kind)
{
	struct policy_finding finding;

	assert_true(policy_census_next(census, at, &finding));
	assert_int_equal(finding.peer.byte[0], peer);
	assert_int_equal(finding.kind, kind);
}

static void each_node_is_compared_with_the_newest_policy_of_its_ca(void **state)
{
	const struct reported nodes[] = {{1, 2, 2, 2, false}, {1, 3, 3, 6, false}, {1, 3, 2, 6, false}, {1, 2, 2, 8, false},
		{1, 3, 3, 2, false}, {2, 1, 1, 0, false}};
	struct policy_census census = census_of(nodes, sizeof nodes / sizeof *nodes);
	size_t at = 0;

	(void)state;
	expect(&census, &at, 1, POLICY_BEHIND);
	expect(&census, &at, 3, POLICY_UNSTORED);
	expect(&census, &at, 4, POLICY_CONFLICTS);
	expect(&census, &at, 5, POLICY_CONFLICTS);
	assert_false(policy_census_next(&census, &at, &(struct policy_finding){0}));
	assert_int_equal(census.newest.count, 2);
	policy_census_fini(&census);
}

static void a_forged_policy_makes_no_node_look_behind(void **state)
{
	const struct reported nodes[] = {{1, 2, 2, 2, false}, {1, 9, 9, 2, true}};
	struct policy_census census = census_of(nodes, sizeof nodes / sizeof *nodes);

	(void)state;
	assert_int_equal(census.count, 1);
	assert_false(policy_census_next(&census, &(size_t){0}, &(struct policy_finding){0}));
	policy_census_fini(&census);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_node_is_compared_with_the_newest_policy_of_its_ca),
		cmocka_unit_test(a_forged_policy_makes_no_node_look_behind),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
