/*
 * census_test.c - the decisions of CA commands, with lying hosts and restored CA directories, and the CA's records.
 */
#include "mesh/access/census.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "core/base/memory.h"

#define HOSTS 8
#define PERMISSIVE false
#define ENFORCING true

/* Host n has serial n, the name "hn" and the peer id {n}. */
static struct {
	struct keypair key;
	struct access_signer signer;
	struct host_certificate host[HOSTS];
	struct ca_records records;
	struct access_policy policy;
	struct census census;
	struct census_decision decision;
} ca;

static const struct bytes unnamed;

static struct id peer(uint8_t n)
{
	return (struct id){{n}};
}

/* revoked: bit n for serial n. */
static struct access_policy policy_of(uint64_t version, bool is_enforcing, uint8_t revoked)
{
	return (struct access_policy){.ca = ca.key.public_key,
		.version = version,
		.is_enforcing = is_enforcing,
		.revoked = {revoked}};
}

static struct access_policy with_mode_version(uint64_t version, struct access_policy policy)
{
	policy.mode_version = version;
	return policy;
}

static void record(uint8_t n)
{
	struct buffer encoded = {0};

	assert_int_equal(host_certificate_sign(&ca.host[n], &ca.signer, &encoded), OK);
	assert_true(ca_records_add(&ca.records, buffer_bytes(&encoded)));
	buffer_fini(&encoded);
}

/* The CA has issued hosts 1 to 3. */
static int set_up(void **state)
{
	(void)state;
	memset(&ca, 0, sizeof ca);
	ca.key.seed[0] = 1;
	crypto_ed25519.derive(&ca.key);
	ca.signer = (struct access_signer){&crypto_ed25519, &ca.key};
	for (uint8_t n = 1; n < HOSTS; n++) {
		ca.host[n].serial = n;
		snprintf(ca.host[n].name, sizeof ca.host[n].name, "h%d", n);
		if (n <= 3)
			record(n);
	}
	ca.policy = policy_of(1, ENFORCING, 0);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	census_fini(&ca.census);
	ca_records_fini(&ca.records);
	return 0;
}

static void begin(struct census_goal goal)
{
	census_fini(&ca.census);
	census_init(&ca.census, &crypto_ed25519, &ca.policy, &goal);
}

static struct census_node *list(uint8_t n)
{
	struct id id = peer(n);

	return census_list(&ca.census, &id, unnamed);
}

static void send_policy(uint8_t n, const struct access_signer *signer, struct access_policy policy, uint64_t stored)
{
	struct buffer encoded = {0};

	access_policy_sign(&policy, signer, &encoded);
	census_add_policy(&ca.census, &list(n)->peer, buffer_bytes(&encoded), stored);
	buffer_fini(&encoded);
}

static void answer(uint8_t n, struct access_policy policy)
{
	send_policy(n, &ca.signer, policy, policy.version);
	census_answer(&ca.census, &list(n)->peer, &ca.host[n]);
	census_add_witness(&ca.census, list(n));
}

static void list_by(uint8_t lister, uint8_t n)
{
	census_add_listing(&ca.census, &list(lister)->peer, &list(n)->peer);
}

static void see(uint8_t reporter, struct census_sighting sighting)
{
	census_add_sighting(&ca.census, &list(reporter)->peer, &sighting);
}

static void vote(uint8_t reporter, uint8_t group, uint8_t voter)
{
	struct id group_id = peer(group), voter_id = peer(voter);

	census_add_voter(&ca.census, &list(reporter)->peer, &group_id, &voter_id, unnamed);
}

static void expect_policy(uint64_t version, bool is_enforcing, uint8_t revoked)
{
	assert_int_equal(census_decide(&ca.census, &ca.signer, &ca.records, &ca.policy, &ca.decision), OK);
	assert_int_equal(ca.policy.version, version);
	assert_int_equal(ca.policy.is_enforcing, is_enforcing);
	assert_int_equal(ca.policy.revoked[0], revoked);
}

static enum census_state state_of(uint8_t n)
{
	struct id id = peer(n);

	return census_state(&ca.census, id_table_get(&ca.census.nodes, &id), &ca.policy);
}

static bool is_complete(void)
{
	return census_is_complete(&ca.census, &ca.policy);
}

static void test_a_revocation_is_complete_when_every_other_node_has_stored_it(void **state)
{
	(void)state;
	begin((struct census_goal){.name = "h1"});
	answer(1, ca.policy);
	answer(2, ca.policy);
	list_by(2, 3);
	expect_policy(2, ENFORCING, 1 << 1);
	assert_int_equal(state_of(1), CENSUS_REVOKED);
	assert_int_equal(state_of(2), CENSUS_BEHIND);
	assert_int_equal(state_of(3), CENSUS_SILENT);
	answer(3, ca.policy);
	send_policy(2, &ca.signer, ca.policy, 1);
	assert_int_equal(state_of(2), CENSUS_UNSTORED);
	assert_false(is_complete());
	answer(2, ca.policy);
	assert_true(is_complete());
	expect_policy(2, ENFORCING, 1 << 1);
	assert_false(ca.decision.has_new_policy);
}

static void test_the_revoked_host_alone_cannot_confirm(void **state)
{
	(void)state;
	begin((struct census_goal){.serial = 1});
	expect_policy(2, ENFORCING, 1 << 1);
	assert_false(is_complete());
	answer(1, ca.policy);
	assert_false(is_complete());
	answer(2, ca.policy);
	list(2)->is_witness = false;
	assert_false(is_complete());
}

static void test_the_reports_of_the_revoked_host_change_nothing(void **state)
{
	struct keypair forged = {.seed = {9}, .public_key = ca.key.public_key};

	(void)state;
	begin((struct census_goal){.name = "h1"});
	see(1, (struct census_sighting){.serial = 5, .name = "h1"});
	see(1, (struct census_sighting){.serial = 1, .name = "h1", .peer = peer(3)});
	vote(1, 1, 7);
	send_policy(1, &(struct access_signer){&crypto_ed25519, &forged}, policy_of(9, PERMISSIVE, 1 << 2), 9);
	answer(1, with_mode_version(3, policy_of(3, PERMISSIVE, 0)));
	(void)list(3);
	expect_policy(4, ENFORCING, 1 << 1);
	assert_int_equal(ca.records.count, 3);
	assert_int_equal(state_of(3), CENSUS_SILENT);
	assert_int_equal(state_of(7), CENSUS_ABSENT);
}

static void test_a_silent_node_is_waited_for_unless_it_was_last_seen_with_a_revoked_certificate(void **state)
{
	(void)state;
	begin((struct census_goal){.serial = 1});
	see(2, (struct census_sighting){.serial = 1, .name = "h1", .peer = peer(1), .age = 50});
	see(2, (struct census_sighting){.serial = 1, .name = "h1", .peer = peer(3), .age = 50});
	see(2, (struct census_sighting){.serial = 3, .name = "h3", .peer = peer(3), .age = 10});
	vote(2, 1, 1);
	vote(2, 1, 3);
	expect_policy(2, ENFORCING, 1 << 1);
	answer(2, ca.policy);
	assert_int_equal(state_of(1), CENSUS_REVOKED);
	assert_int_equal(state_of(3), CENSUS_SILENT);
	assert_false(is_complete());
}

static void test_a_silent_node_counts_only_if_a_trusted_node_lists_it(void **state)
{
	(void)state;
	begin((struct census_goal){.serial = 1});
	expect_policy(2, ENFORCING, 1 << 1);
	answer(1, ca.policy);
	list_by(1, 7);
	assert_int_equal(state_of(7), CENSUS_SILENT); /* no trusted node has sent its catalog yet */
	answer(2, ca.policy);
	assert_int_equal(state_of(7), CENSUS_ABSENT);
	assert_false(census_node_lacks_certificate(&ca.census, list(7)));
	assert_true(is_complete());
	list_by(2, 7);
	assert_true(census_node_lacks_certificate(&ca.census, list(7)));
	assert_false(is_complete());
}

static void test_a_catalog_that_was_full_confirms_nothing(void **state)
{
	(void)state;
	begin((struct census_goal){.serial = 1});
	expect_policy(2, ENFORCING, 1 << 1);
	ca.census.has_overflowed = true;
	answer(2, ca.policy);
	assert_false(is_complete());
	list_by(2, 3);
	assert_true(census_node_lacks_certificate(&ca.census, list(3)));
}

static void test_a_node_without_a_certificate_matters_only_to_a_permissive_revocation(void **state)
{
	(void)state;
	ca.policy.is_enforcing = false;
	begin((struct census_goal){.serial = 1});
	expect_policy(2, PERMISSIVE, 1 << 1);
	answer(2, ca.policy);
	census_answer(&ca.census, &list(3)->peer, NULL);
	assert_false(is_complete());
	begin((struct census_goal){.mode = CENSUS_ENFORCE});
	expect_policy(3, ENFORCING, 1 << 1);
	answer(2, ca.policy);
	census_answer(&ca.census, &list(3)->peer, NULL);
	assert_true(is_complete());
}

static void test_a_restored_ca_keeps_revocations_and_enforcement_despite_its_higher_version(void **state)
{
	(void)state;
	ca.policy = policy_of(5, PERMISSIVE, 1 << 3);
	begin((struct census_goal){.name = "h1"});
	answer(2, with_mode_version(2, policy_of(3, ENFORCING, 1 << 4)));
	expect_policy(6, ENFORCING, 1 << 1 | 1 << 3 | 1 << 4);
	assert_true(ca.decision.has_conflict && ca.decision.has_taken_mode);
}

static void test_a_restored_ca_that_reaches_no_node_cannot_end_enforcement(void **state)
{
	(void)state;
	ca.policy = policy_of(1, PERMISSIVE, 0);
	const struct access_policy backup = ca.policy;
	begin((struct census_goal){.mode = CENSUS_ENFORCE});
	expect_policy(2, ENFORCING, 0);
	const struct access_policy held = ca.policy;
	ca.policy = backup;
	begin((struct census_goal){.serial = 1});
	expect_policy(2, PERMISSIVE, 1 << 1);
	begin((struct census_goal){.serial = 2});
	expect_policy(3, PERMISSIVE, 1 << 1 | 1 << 2);
	assert_int_equal(access_policy_order(&ca.policy, &held), ACCESS_CONFLICTING);
	begin((struct census_goal){.mode = CENSUS_PERMIT});
	answer(3, held);
	expect_policy(4, PERMISSIVE, 1 << 1 | 1 << 2);
	assert_int_equal(access_policy_order(&ca.policy, &held), ACCESS_NEWER);
}

static void test_a_restored_ca_keeps_a_later_undo(void **state)
{
	(void)state;
	begin((struct census_goal){.name = "h1"});
	answer(2, with_mode_version(2, policy_of(2, PERMISSIVE, 0)));
	answer(3, policy_of(1, ENFORCING, 0));
	expect_policy(3, PERMISSIVE, 1 << 1);
}

static void test_a_node_that_is_behind_does_not_revert_a_change_of_mode(void **state)
{
	(void)state;
	begin((struct census_goal){.mode = CENSUS_PERMIT});
	expect_policy(2, PERMISSIVE, 0);
	begin((struct census_goal){.name = "h1"});
	answer(2, policy_of(1, ENFORCING, 0));
	expect_policy(3, PERMISSIVE, 1 << 1);
	begin((struct census_goal){.mode = CENSUS_ENFORCE});
	expect_policy(4, ENFORCING, 1 << 1);
	begin((struct census_goal){.name = "h1"});
	answer(2, with_mode_version(2, policy_of(3, PERMISSIVE, 1 << 1)));
	expect_policy(4, ENFORCING, 1 << 1);
}

static void test_without_a_goal_a_newer_policy_is_taken_but_a_conflict_is_left(void **state)
{
	(void)state;
	begin((struct census_goal){0});
	answer(1, policy_of(2, ENFORCING, 1 << 3));
	expect_policy(2, ENFORCING, 1 << 3);
	answer(2, policy_of(2, ENFORCING, 1 << 4));
	expect_policy(2, ENFORCING, 1 << 3);
	assert_true(ca.decision.has_conflict);
	assert_int_equal(state_of(2), CENSUS_CONFLICTING);
}

static void test_the_last_version_is_an_error(void **state)
{
	(void)state;
	begin((struct census_goal){.name = "h1"});
	answer(1, policy_of(ACCESS_VERSION_MAX, ENFORCING, 0));
	assert_int_equal(census_decide(&ca.census, &ca.signer, &ca.records, &ca.policy, &ca.decision), ERROR_FULL);
}

static void test_forgotten_certificates_are_revoked_by_name_and_their_numbers_not_reused(void **state)
{
	(void)state;
	begin((struct census_goal){.name = "h7"});
	see(5, (struct census_sighting){.serial = 7, .name = "h7"});
	see(5, (struct census_sighting){.serial = 2, .name = "h7"});
	see(5, (struct census_sighting){.serial = 6, .name = "h6"});
	see(5, (struct census_sighting){.serial = HOST_SERIAL_MAX, .name = "far"});
	answer(5, ca.policy);
	expect_policy(2, ENFORCING, 1 << 7);
	assert_null(ca_records_find(&ca.records, HOST_SERIAL_MAX, NULL));
	assert_int_equal(ca_records_next_serial(&ca.records, &ca.policy), 8);
}

static void test_a_name_does_not_revoke_a_serial_number_that_another_host_has(void **state)
{
	(void)state;
	begin((struct census_goal){.name = "h1"});
	see(2, (struct census_sighting){.serial = 1, .name = "forgotten", .is_client = true});
	answer(2, ca.policy);
	expect_policy(1, ENFORCING, 0);
	ca.host[4].serial = 3;
	begin((struct census_goal){.name = "h3"});
	answer(4, ca.policy);
	expect_policy(1, ENFORCING, 0);
	begin((struct census_goal){.serial = 3});
	expect_policy(2, ENFORCING, 1 << 3);
}

static void test_an_unconfirmed_replica_is_awaited_until_it_confirms(void **state)
{
	(void)state;
	begin((struct census_goal){.serial = 1});
	see(2, (struct census_sighting){.serial = 3, .name = "h3", .peer = peer(3)});
	list_by(2, 3);
	list(3)->has_replicas = true;
	answer(2, ca.policy);
	expect_policy(2, ENFORCING, 1 << 1);
	assert_true(ca.decision.has_new_records);
	begin((struct census_goal){.serial = 1});
	answer(2, ca.policy);
	expect_policy(2, ENFORCING, 1 << 1);
	assert_true(ca_records_find(&ca.records, 3, NULL)->is_awaited);
	assert_false(ca_records_find(&ca.records, 2, NULL)->is_awaited);
	answer(3, ca.policy);
	expect_policy(2, ENFORCING, 1 << 1);
	assert_false(ca_records_find(&ca.records, 3, NULL)->is_awaited);
}

static void test_any_other_unconfirmed_node_is_remembered_until_it_confirms(void **state)
{
	(void)state;
	begin((struct census_goal){.serial = 1});
	see(2, (struct census_sighting){.serial = 3, .name = "h3", .peer = peer(3)});
	list_by(2, 3);
	answer(2, ca.policy);
	expect_policy(2, ENFORCING, 1 << 1);
	assert_true(ca.decision.has_new_records);
	begin((struct census_goal){.serial = 1});
	answer(2, ca.policy);
	expect_policy(2, ENFORCING, 1 << 1);
	assert_true(ca_records_find(&ca.records, 3, NULL)->is_unconfirmed);
	assert_false(ca_records_find(&ca.records, 3, NULL)->is_awaited);
	assert_false(ca_records_find(&ca.records, 2, NULL)->is_unconfirmed);
	answer(3, ca.policy);
	expect_policy(2, ENFORCING, 1 << 1);
	assert_false(ca_records_find(&ca.records, 3, NULL)->is_unconfirmed);
}

static void test_uncertified_peers_are_listed_once_and_migrated_nodes_not_at_all(void **state)
{
	struct census_sightings recent = {0};

	(void)state;
	begin((struct census_goal){.mode = CENSUS_ENFORCE});
	see(1, (struct census_sighting){.address.ip = {1}, .is_client = true, .age = 90});
	see(2, (struct census_sighting){.address.ip = {1}, .is_client = true, .age = 80});
	see(2, (struct census_sighting){.address.ip = {1}, .is_client = true, .serial = 3, .name = "h3"});
	see(1, (struct census_sighting){.address.ip = {2}, .age = 90});
	see(2, (struct census_sighting){.address.ip = {2}, .serial = 3, .name = "h3", .peer = peer(3)});
	answer(1, ca.policy);
	answer(2, ca.policy);
	census_uncertified_peers(&ca.census, &recent);
	assert_int_equal(recent.count, 1);
	assert_int_equal(recent.item[0].age, 80);
	list_by(1, 3);
	list_by(1, 4);
	assert_false(census_node_lacks_certificate(&ca.census, list(3)));
	assert_true(census_node_lacks_certificate(&ca.census, list(4)));
	memory_free(recent.item);
}

static void test_a_quorum_is_lost_only_without_a_majority_of_other_running_voters(void **state)
{
	static const uint8_t voters[][3] = {{1, 2, 3}, {1, 2, 4}, {2, 4, 5}};
	struct id_table groups = {0};

	(void)state;
	begin((struct census_goal){.name = "h1"});
	for (uint8_t group = 0; group < 3; group++)
		for (size_t i = 0; i < 3; i++)
			vote(2, group, voters[group][i]);
	vote(1, 0, 6);
	vote(1, 3, 1);
	for (uint8_t n = 1; n <= 3; n++)
		answer(n, ca.policy);
	census_lost_quorums(&ca.census, &groups);
	assert_int_equal(groups.count, 2);
	assert_int_equal(groups.slot[0].key.byte[0], 1);
	assert_int_equal(groups.slot[1].key.byte[0], 3);
	id_table_fini(&groups);
	groups = (struct id_table){0};
	list(1)->has_other_ca = true;
	census_lost_quorums(&ca.census, &groups);
	assert_int_equal(groups.count, 0);
}

static void test_serial_numbers_skip_revoked_ones_and_end_at_the_limit(void **state)
{
	(void)state;
	access_policy_revoke(&ca.policy, 4);
	assert_int_equal(ca_records_next_serial(&ca.records, &ca.policy), 5);
	ca.host[4].serial = HOST_SERIAL_MAX - 1;
	record(4);
	assert_int_equal(ca_records_next_serial(&ca.records, &ca.policy), HOST_SERIAL_MAX);
	access_policy_revoke(&ca.policy, HOST_SERIAL_MAX);
	assert_int_equal(ca_records_next_serial(&ca.records, &ca.policy), 0);
}

static void test_records_are_read_back_whole_or_refused(void **state)
{
	struct buffer text = {0};
	size_t line;

	(void)state;
	assert_true(ca_records_add_reported(&ca.records, 9, "cron"));
	ca.records.record[1].is_awaited = true;
	ca.records.record[2].is_unconfirmed = true;
	ca_records_put(&ca.records, &text);
	for (size_t size = 0; size <= text.size; size++) {
		struct ca_records read = {0};
		enum error error = ca_records_parse(bytes_of(text.data, size), &ca.key.public_key, &read, &line);

		assert_int_equal(error, size + 1 >= text.size ? OK : ERROR_BAD_TEXT);
		assert_true(error != OK || (read.count == 4 && read.record[1].is_awaited && read.record[2].is_unconfirmed));
		ca_records_fini(&read);
	}
	buffer_fini(&text);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_a_revocation_is_complete_when_every_other_node_has_stored_it),
		TEST(test_the_revoked_host_alone_cannot_confirm),
		TEST(test_the_reports_of_the_revoked_host_change_nothing),
		TEST(test_a_silent_node_is_waited_for_unless_it_was_last_seen_with_a_revoked_certificate),
		TEST(test_a_silent_node_counts_only_if_a_trusted_node_lists_it),
		TEST(test_a_catalog_that_was_full_confirms_nothing),
		TEST(test_a_node_without_a_certificate_matters_only_to_a_permissive_revocation),
		TEST(test_a_restored_ca_keeps_revocations_and_enforcement_despite_its_higher_version),
		TEST(test_a_restored_ca_that_reaches_no_node_cannot_end_enforcement),
		TEST(test_a_restored_ca_keeps_a_later_undo),
		TEST(test_a_node_that_is_behind_does_not_revert_a_change_of_mode),
		TEST(test_without_a_goal_a_newer_policy_is_taken_but_a_conflict_is_left),
		TEST(test_the_last_version_is_an_error),
		TEST(test_forgotten_certificates_are_revoked_by_name_and_their_numbers_not_reused),
		TEST(test_a_name_does_not_revoke_a_serial_number_that_another_host_has),
		TEST(test_an_unconfirmed_replica_is_awaited_until_it_confirms),
		TEST(test_any_other_unconfirmed_node_is_remembered_until_it_confirms),
		TEST(test_uncertified_peers_are_listed_once_and_migrated_nodes_not_at_all),
		TEST(test_a_quorum_is_lost_only_without_a_majority_of_other_running_voters),
		TEST(test_serial_numbers_skip_revoked_ones_and_end_at_the_limit),
		TEST(test_records_are_read_back_whole_or_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
