/*
 * known_stores_test.c - which collections a node remembers, and for how long.
 */
#include "node/known_stores.h"
#include "tests/unit/node/relay_catalog.h"

/* Peer 1 now lists only this group, or none for NULL. The clock advances by `span`. */
static void observe(struct known_stores *known, struct catalog *catalog, const char *listed, msec span)
{
	const struct keypair pair = fake_pair(1);
	struct card card = fake_card(1, 1, catalog->revision + 1);
	struct entry *entry;

	if (listed) {
		struct id group = id_hash(bytes_of_text(listed));

		id_set_add(&card.groups, &group);
		card_set_name(&card, &group, listed);
	}
	entry = entry_sign(&card, &pair, &fake_crypto);
	assert_true(catalog_is_news(catalog_put(catalog, 0, entry)));
	entry_drop(entry);
	card_fini(&card);
	catalog_set_wall(catalog, 0, 1000);
	known_stores_observe(known, known->scan_at + span, catalog);
}

static const struct seen_store *find(const struct known_stores *known, const char *listed)
{
	struct id group = id_hash(bytes_of_text(listed));

	return id_table_get(&known->stores, &group);
}

static void an_absent_collection_is_remembered_until_it_expires(void **state)
{
	struct catalog *catalog = relay_catalog_new();
	struct known_stores known = {0};

	(void)state;
	observe(&known, catalog, "log", 0);
	assert_int_equal(known.changes, 0);
	observe(&known, catalog, "set a str", 0);
	observe(&known, catalog, "set a str", 2 * KNOWN_STORES_SPAN);
	assert_int_equal(known.changes, 1);
	observe(&known, catalog, NULL, 0);
	observe(&known, catalog, NULL, KNOWN_STORES_SPAN - 1000);
	assert_int_not_equal(find(&known, "set a str")->absent_since, 0);
	observe(&known, catalog, NULL, 1000);
	assert_null(find(&known, "set a str"));
	known_stores_fini(&known);
	relay_catalog_free(catalog);
}

static void a_full_table_forgets_the_oldest_and_is_stored_whole(void **state)
{
	struct catalog *catalog = relay_catalog_new();
	struct known_stores known = {0}, read = {0};
	struct buffer stored = {0};
	char listed[32];

	(void)state;
	for (unsigned n = 0; n <= KNOWN_STORES_MAX; n++) {
		snprintf(listed, sizeof listed, "set %u str", n);
		observe(&known, catalog, listed, 1000);
	}
	assert_null(find(&known, "set 0 str"));
	assert_non_null(find(&known, listed));
	known_stores_encode(&known, &catalog->network, &stored);
	assert_int_equal(known_stores_decode(buffer_bytes(&stored), &catalog->self, &read), ERROR_DIFFERENT_NETWORK);
	assert_int_equal(known_stores_decode(bytes_of(stored.data, stored.size - 1), &catalog->network, &read),
		ERROR_MALFORMED);
	assert_int_equal(known_stores_decode(buffer_bytes(&stored), &catalog->network, &read), OK);
	assert_int_equal(read.stores.count, known.stores.count);
	assert_int_equal(find(&read, "set 2000 str")->absent_since, find(&known, "set 2000 str")->absent_since);
	buffer_fini(&stored);
	known_stores_fini(&known);
	known_stores_fini(&read);
	relay_catalog_free(catalog);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_absent_collection_is_remembered_until_it_expires),
		cmocka_unit_test(a_full_table_forgets_the_oldest_and_is_stored_whole),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
