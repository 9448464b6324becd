/*
 * overload_test.c - how one node treats its neighbours while it, or its contact, lacks CPU time.
 */
#include "mesh/discovery/announce_internal.h"
#include "solo.h"

#define NODES 500
#define STALL 1500 /* msec; gives the highest multiplier */

static link_id link_of(unsigned neighbour)
{
	return 2 * (link_id)neighbour - 1;
}

static void stall(struct solo *solo)
{
	solo->now = msec_max(solo->now, announce_ops.deadline(solo->announce)) + STALL;
	tick(solo);
	assert_true(announce_is_overloaded(solo->announce));
	drain(solo);
}

/* The view is full, and neighbour 1 is the oldest. */
static void start_overloaded(struct solo *solo)
{
	solo_init(solo, false);
	tick(solo);
	for (unsigned i = 1; i < NODES; i++)
		put(solo, fake_entry(i, WALL, WALL));
	for (unsigned i = 1; i <= ANNOUNCE_NEIGHBOURS_MAX; i++) {
		solo->now++;
		link_up(solo, link_of(i), i);
	}
	solo->now += 3 * (msec)STALL;
	announce_set_wall(solo->announce, solo->now, WALL);
	drain(solo);
}

static void a_join_starts_no_walks_and_spares_the_oldest_links(void **state)
{
	struct solo solo;

	(void)state;
	start_overloaded(&solo);
	link_up(&solo, link_of(20), 20);
	say(&solo, link_of(20), &(struct announce_message){.kind = ANNOUNCE_JOIN});
	struct counts counts = drain(&solo);
	assert_int_equal(counts.of_kind[ANNOUNCE_FORWARD_JOIN], 0);
	assert_int_equal(counts.closes, 1);
	assert_int_equal(counts.closed, link_of(4));
	solo_fini(&solo);
}

static void news_goes_to_lazy_branches_too_in_rare_bundles(void **state)
{
	struct solo solo;

	(void)state;
	start_overloaded(&solo);
	say(&solo, link_of(2), &(struct announce_message){.kind = ANNOUNCE_PRUNE});
	assert_int_equal(hear(&solo, link_of(1), fake_entry(NODES, WALL, WALL)), OK);
	assert_int_equal(drain(&solo).sends, ANNOUNCE_NEIGHBOURS_MAX - 1);
	solo.now += 1000;
	assert_int_equal(hear(&solo, link_of(1), fake_entry(NODES + 1, WALL, WALL)), OK);
	assert_int_equal(drain(&solo).sends, 0);
	solo_fini(&solo);
}

static void a_refutation_travels_although_it_is_old(void **state)
{
	const struct announce_message suspicion = {.kind = ANNOUNCE_SUSPECT,
		.id = {.peer = fake_pair(100).public_key, .version = {WALL, WALL}}};
	struct entry *refutation = fake_entry(100, WALL, WALL + 1);
	struct solo solo;

	(void)state;
	start_overloaded(&solo);
	announce_set_wall(solo.announce, solo.now, WALL + 2 * (msec)ANNOUNCE_DRIFT_MAX);
	say(&solo, link_of(1), &suspicion);
	assert_int_equal(catalog_put(&solo.catalog, solo.now, refutation), CATALOG_UPDATED);
	(void)announce_spread_from(solo.announce, NULL, refutation, &solo.out);
	assert_int_equal(drain(&solo).of_kind[ANNOUNCE_REFRESH], ANNOUNCE_NEIGHBOURS_MAX);
	say(&solo, link_of(2), &suspicion);
	assert_int_equal(drain(&solo).sent_to, link_of(2));
	entry_drop(refutation);
	solo_fini(&solo);
}

static void a_silent_neighbour_is_dropped_in_about_a_minute(void **state)
{
	const struct id silent = fake_pair(1).public_key;
	struct solo solo;

	(void)state;
	start_overloaded(&solo);
	while (solo.now < 100000 && catalog_find(&solo.catalog, &silent) != NULL) {
		stall(&solo);
		for (unsigned i = 2; i <= ANNOUNCE_NEIGHBOURS_MAX; i++)
			say(&solo, link_of(i), &(struct announce_message){.kind = ANNOUNCE_PING});
		for (; solo.now + 1 < announce_ops.deadline(solo.announce); solo.now++)
			announce_set_wall(solo.announce, solo.now, WALL);
	}
	assert_in_range(solo.now, 50000, 70000);
	solo_fini(&solo);
}

static void a_joining_node_waits_longer_for_its_contact(void **state)
{
	const struct dial contact = {.peer = fake_pair(1).public_key};
	struct solo solo;

	(void)state;
	solo_init(&solo, false);
	announce_set_joining(solo.announce, true);
	announce_add_bootstrap(solo.announce, solo.now, &contact);
	tick(&solo);
	put(&solo, fake_entry(1, WALL, WALL));
	link_up(&solo, drain(&solo).connected, 1);
	for (; solo.now < 20000 && announce_count(solo.announce).doubts == 0; solo.now += 10)
		tick(&solo);
	assert_in_range(solo.now, ANNOUNCE_ANSWER_JOINING, ANNOUNCE_ANSWER_JOINING + 3000);
	solo_fini(&solo);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_join_starts_no_walks_and_spares_the_oldest_links),
		cmocka_unit_test(news_goes_to_lazy_branches_too_in_rare_bundles),
		cmocka_unit_test(a_refutation_travels_although_it_is_old),
		cmocka_unit_test(a_silent_neighbour_is_dropped_in_about_a_minute),
		cmocka_unit_test(a_joining_node_waits_longer_for_its_contact),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
