/*
 * lock_quorum_test.c - when a lock client forgets a remembered server, although the catalog still lists it.
 */
#include "program/locks/lock_quorum.h"

#include "program/locks/lock_service.h"
#include "tests/unit/mesh/discovery/fake.h"

#define SERVERS 3

/* history: NULL if the server has none yet. */
static void list_server(struct catalog *catalog, unsigned number, const char *history)
{
	struct keypair pair = fake_pair(number);
	struct card card = fake_card(number, 1, 1);
	struct id group = fake_id("locks"), note = id_derive(&card.peer, bytes_of_text("lock server: history"));

	id_set_add(&card.groups, &group);
	card_set_name(&card, &group, LOCK_GROUP_KIND " " LOCK_GROUP_NAME);
	if (history) {
		struct id lineage = fake_id(history);
		char text[ID_SHORT_SIZE];

		id_format_short(&lineage, text);
		card_set_name(&card, &note, text);
	}
	struct entry *entry = entry_sign(&card, &pair, &fake_crypto);

	catalog_put(catalog, 1, entry);
	entry_drop(entry);
	card_fini(&card);
}

/* The history "ours" has the first `members` servers. The catalog lists the last server with `history`. */
static bool has_retired(size_t members, const char *history)
{
	struct id network = fake_network(), self = fake_pair(0).public_key;
	char token[SERVERS][LOCAL_TOKEN_SIZE], *named[SERVERS], missing[LOCK_QUORUM_MISSING_SIZE];
	struct group_member member[SERVERS];
	struct client_status status = {{.lineage = fake_id("ours"), .online = true}, fake_pair(1).public_key, members, member};
	struct common common = {.peers = {.text = named, .count = SERVERS}};
	struct catalog catalog;

	catalog_init(&catalog, &network, &self, &fake_crypto, NULL);
	for (unsigned i = 0; i < SERVERS; i++) {
		struct dial dial = {.peer = fake_pair(i + 1).public_key, .count = 1};

		assert_int_equal(address_parse("127.0.0.1:1", &dial.address[0]), OK);
		local_format_token(&dial, token[i]);
		named[i] = token[i];
		member[i] = (struct group_member){.member.peer = dial.peer, .voter = true, .up = true};
		list_server(&catalog, i + 1, i + 1 < SERVERS ? "ours" : history);
	}
	struct lock_quorum *quorum = lock_quorum_open(NULL, &catalog, &common, LOCK_KEYS_LEARNED);

	assert_int_equal(lock_quorum_judge(quorum, &status, false, missing), LOCK_TRUSTED);
	assert_int_equal(lock_quorum_counted(quorum).count, SERVERS);
	bool result = lock_quorum_has_retired(quorum, &status);

	lock_quorum_close(quorum);
	catalog_fini(&catalog);
	return result;
}

static void a_server_is_forgotten_as_soon_as_it_has_left_the_group(void **unused)
{
	(void)unused;
	assert_false(has_retired(SERVERS, "ours"));
	assert_true(has_retired(SERVERS - 1, "ours"));
}

static void a_server_that_may_grant_locks_in_another_history_still_counts(void **unused)
{
	(void)unused;
	assert_false(has_retired(SERVERS - 1, "other"));
	assert_false(has_retired(SERVERS - 1, NULL));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_server_is_forgotten_as_soon_as_it_has_left_the_group),
		cmocka_unit_test(a_server_that_may_grant_locks_in_another_history_still_counts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
