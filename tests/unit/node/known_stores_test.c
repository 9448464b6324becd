/*
 * known_stores_test.c - which stores and daemons a node remembers, what it concludes from their absence, and for how long.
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
	observe(&known, catalog, "locks all", 0);
	assert_int_equal(known.changes, 0);
	observe(&known, catalog, "set a str", 0);
	uint64_t changes = known.changes;

	assert_int_not_equal(changes, 0);
	observe(&known, catalog, "set a str", 2 * KNOWN_STORES_SPAN);
	assert_int_equal(known.changes, changes);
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
	known_stores_encode(&known, &catalog->network, 1, &stored);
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

/* A daemon with a data directory and the stream "s". origin: the text of its note, or NULL. */
static void put_origin(struct catalog *catalog, unsigned number, struct version version, const char *origin)
{
	const struct keypair pair = fake_pair(number);
	const struct id group = id_hash(bytes_of_text("stream s")), note = id_derive(&group, bytes_of_text("origin"));
	struct card card = fake_card(number, version.start, version.update);

	card.skills = SKILL_RELAYING | SKILL_DURABLE;
	card_set_host(&card, "web1");
	id_set_add(&card.groups, &group);
	card_set_name(&card, &group, "stream s");
	card_set_name(&card, &note, origin);
	struct entry *entry = entry_sign(&card, &pair, &fake_crypto);

	assert_true(catalog_is_news(catalog_put(catalog, 0, entry)));
	entry_drop(entry);
	card_fini(&card);
}

static void put_daemon(struct catalog *catalog, unsigned number, struct version version)
{
	put_origin(catalog, number, version, NULL);
}

static void expect_fates(struct known_stores *known, struct catalog *catalog, enum report_fate daemon, enum report_fate store)
{
	const struct id peer = fake_pair(1).public_key;

	catalog_set_wall(catalog, 0, 1000);
	known_stores_observe(known, known->scan_at, catalog);
	assert_int_equal(((const struct seen_store *)id_table_get(&known->stores, &peer))->fate, daemon);
	assert_int_equal(find(known, "stream s")->fate, store);
}

static void only_a_goodbye_makes_a_departure_clean(void **state)
{
	struct catalog *catalog = relay_catalog_new();
	const struct id peer = fake_pair(1).public_key;
	struct entry *goodbye = fake_goodbye(1, 1, 3);
	struct known_stores known = {0};

	(void)state;
	put_daemon(catalog, 1, (struct version){1, 2});
	expect_fates(&known, catalog, FATE_PRESENT, FATE_PRESENT);
	put_daemon(catalog, 1, (struct version){1, 3}); /* no scan sees this version alive */
	assert_true(catalog_suspect(catalog, 0, &peer, &(struct version){1, 3}));
	expect_fates(&known, catalog, FATE_VANISHED, FATE_VANISHED);
	assert_true(catalog_is_news(catalog_put(catalog, 0, goodbye)));
	expect_fates(&known, catalog, FATE_LEFT, FATE_LEFT);
	entry_drop(goodbye);
	known_stores_fini(&known);
	relay_catalog_free(catalog);
}

static void a_vanished_store_is_stored_and_never_expires(void **state)
{
	struct catalog *catalog = relay_catalog_new();
	const struct id peer = fake_pair(1).public_key;
	struct known_stores known = {0}, read = {0};
	struct buffer stored = {0};

	(void)state;
	put_daemon(catalog, 1, (struct version){1, 2});
	expect_fates(&known, catalog, FATE_PRESENT, FATE_PRESENT);
	known_stores_encode(&known, &catalog->network, 2, &stored);
	assert_int_equal(known_stores_decode(buffer_bytes(&stored), &catalog->network, &read), OK);
	catalog_forget(catalog, 0, &peer);
	expect_fates(&read, catalog, FATE_VANISHED, FATE_VANISHED);
	catalog->revision++;
	read.scan_at = 2 * KNOWN_STORES_SPAN;
	expect_fates(&read, catalog, FATE_VANISHED, FATE_VANISHED);
	buffer_fini(&stored);
	known_stores_fini(&known);
	known_stores_fini(&read);
	relay_catalog_free(catalog);
}

static void a_dismissal_covers_no_later_absence(void **state)
{
	struct catalog *catalog = relay_catalog_new();
	const struct id peer = fake_pair(1).public_key;
	struct known_stores known = {0};

	(void)state;
	put_daemon(catalog, 1, (struct version){1, 2});
	expect_fates(&known, catalog, FATE_PRESENT, FATE_PRESENT);
	known_stores_dismiss(&known, 1000, &peer, 2); /* it is dead, but still listed */
	catalog->revision++;
	expect_fates(&known, catalog, FATE_DISMISSED, FATE_PRESENT);
	put_daemon(catalog, 1, (struct version){5, 5});
	expect_fates(&known, catalog, FATE_PRESENT, FATE_PRESENT);
	catalog_forget(catalog, 0, &peer);
	known_stores_dismiss(&known, 1000, &peer, 2);
	expect_fates(&known, catalog, FATE_VANISHED, FATE_VANISHED);
	put_daemon(catalog, 2, (struct version){6, 6}); /* the same host with a new key */
	expect_fates(&known, catalog, FATE_DISMISSED, FATE_REPLACED);
	put_daemon(catalog, 1, (struct version){7, 7});
	expect_fates(&known, catalog, FATE_PRESENT, FATE_PRESENT);
	known_stores_fini(&known);
	relay_catalog_free(catalog);
}

static void only_later_data_after_a_restart_replaces_a_store(void **state)
{
	static const struct {
		uint64_t start;
		const char *origin;
		enum report_fate fate;
	} steps[] = {{1, "m1", FATE_PRESENT}, {2, "d2", FATE_PRESENT}, {2, "d3", FATE_PRESENT}, {3, NULL, FATE_PRESENT},
		{3, "d4", FATE_REPLACED}, {4, NULL, FATE_REPLACED}, {5, "d3", FATE_PRESENT}, {6, "d2", FATE_PRESENT},
		{7, "m5", FATE_REPLACED}};
	struct catalog *catalog = relay_catalog_new();
	struct known_stores known = {0};

	(void)state;
	for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
		put_origin(catalog, 1, (struct version){steps[i].start, 10 + i}, steps[i].origin);
		expect_fates(&known, catalog, FATE_PRESENT, steps[i].fate);
	}
	known_stores_fini(&known);
	relay_catalog_free(catalog);
}

static void reload(struct known_stores *known, const struct catalog *catalog)
{
	struct buffer stored = {0};

	known_stores_encode(known, &catalog->network, 2, &stored);
	known_stores_fini(known);
	assert_int_equal(known_stores_decode(buffer_bytes(&stored), &catalog->network, known), OK);
	buffer_fini(&stored);
}

static void a_sole_voter_that_starts_below_its_commit_index_was_rolled_back(void **state)
{
	static const struct {
		uint64_t since, first, reached;
		enum report_fate fate;
	} steps[] = {{1, 1, 5, FATE_PRESENT}, {2, 5, 9, FATE_PRESENT}, {1, 1, 5, FATE_PRESENT}, /* a late post */
		{3, 6, 7, FATE_REPLACED}, {4, 9, 9, FATE_PRESENT}, /* the newer copy */
		{5, 6, 20, FATE_REPLACED}, {6, 21, 21, FATE_REPLACED}}; /* the older copy has grown */
	struct catalog *catalog = relay_catalog_new();
	struct known_stores known = {0};

	(void)state;
	put_daemon(catalog, 1, (struct version){1, 2});
	expect_fates(&known, catalog, FATE_PRESENT, FATE_PRESENT);
	for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
		known_stores_merge_replica(&known, 1000,
			&(struct report_replica){id_hash(bytes_of_text("stream s")),
				.sole = {{{1}}, steps[i].since, steps[i].first, steps[i].reached}});
		reload(&known, catalog);
		expect_fates(&known, catalog, FATE_PRESENT, steps[i].fate);
	}
	known_stores_fini(&known);
	relay_catalog_free(catalog);
}

static void a_goodbye_hides_no_failure_of_its_run(void **state)
{
	struct catalog *catalog = relay_catalog_new();
	struct known_stores known = {0};

	(void)state;
	for (uint64_t run = 1; run <= 3; run++) { /* it fails before the goodbye, after it, and not at all */
		const struct report_replica failure = {id_hash(bytes_of_text("stream s")), run, .phase = REPLICA_HAS_FAILED};
		struct entry *goodbye = fake_goodbye(1, run, run);

		put_daemon(catalog, 1, (struct version){run, run});
		expect_fates(&known, catalog, FATE_PRESENT, FATE_PRESENT);
		if (run == 1)
			known_stores_merge_replica(&known, 1000, &failure);
		assert_true(catalog_is_news(catalog_put(catalog, 0, goodbye)));
		known_stores_observe(&known, known.scan_at, catalog);
		if (run == 2)
			known_stores_merge_replica(&known, 1000, &failure);
		reload(&known, catalog);
		expect_fates(&known, catalog, FATE_LEFT, run < 3 ? FATE_VANISHED : FATE_LEFT);
		entry_drop(goodbye);
	}
	known_stores_fini(&known);
	relay_catalog_free(catalog);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_sole_voter_that_starts_below_its_commit_index_was_rolled_back),
		cmocka_unit_test(a_goodbye_hides_no_failure_of_its_run),
		cmocka_unit_test(only_later_data_after_a_restart_replaces_a_store),
		cmocka_unit_test(an_absent_collection_is_remembered_until_it_expires),
		cmocka_unit_test(only_a_goodbye_makes_a_departure_clean),
		cmocka_unit_test(a_vanished_store_is_stored_and_never_expires),
		cmocka_unit_test(a_dismissal_covers_no_later_absence),
		cmocka_unit_test(a_full_table_forgets_the_oldest_and_is_stored_whole),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
