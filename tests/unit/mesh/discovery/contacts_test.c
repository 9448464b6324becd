/*
 * contacts_test.c - when an announce machine dials its bootstrap peers.
 */
#include "solo.h"

/* Checks the backoff between dials of a bootstrap peer that never responds. */
static void bootstrap_dials_back_off_and_never_end(void **state)
{
	struct solo solo;
	struct dial dial = {.count = 1, .address = {{.port = 1}}};
	struct announce_fact fact = {0};
	msec expected = ANNOUNCE_RETRY_MIN;

	(void)state;
	solo_init(&solo, false);
	tick(&solo);
	announce_add_bootstrap(solo.announce, solo.now, &dial);
	for (unsigned i = 0; i < 20; i++) {
		struct counts counts;
		msec started = solo.now;

		tick(&solo);
		counts = drain(&solo);
		assert_int_equal(counts.connects, 1);
		assert_int_equal(counts.dial.address[0].port, 1);
		facts(&solo, &fact);
		link_down(&solo, counts.connected, ERROR_REFUSED);
		assert_int_equal(facts(&solo, &fact), 1);
		assert_true(fact.kind == ANNOUNCE_NEIGHBOUR_DOWN && fact.bootstrap && fact.reason == ERROR_REFUSED);
		while (announce_ops.deadline(solo.announce) - started < expected / 2 - 1) {
			solo.now = announce_ops.deadline(solo.announce);   /* our own announcement comes first */
			tick(&solo);
			assert_int_equal(drain(&solo).connects, 0);
		}
		solo.now = started + expected * 3 / 2 + 1;
		expected = msec_min(expected * 3 / 2, ANNOUNCE_ALONE_MAX);
	}
	assert_int_equal(expected, ANNOUNCE_ALONE_MAX);
	/* A link that stays up resets the backoff. */
	tick(&solo);
	link_up(&solo, drain(&solo).connected, 1);
	solo.now += ANNOUNCE_STEADY;
	link_down(&solo, 2 * 21, ERROR_IDLE);
	solo.now += ANNOUNCE_RETRY_MIN * 3 / 2 + 1;
	tick(&solo);
	assert_int_equal(drain(&solo).connects, 1);
	solo_fini(&solo);
}

/* The peer's name resolves to a new address. A pending dial to the old address is cancelled without a fact. */
static void a_moved_bootstrap_peer_is_dialled_at_its_new_address(void **state)
{
	struct solo solo;
	struct dial old = {.count = 1, .address = {{.port = 1}}}, new = {.count = 1, .address = {{.port = 2}}};
	struct announce_fact fact = {0};
	struct counts counts;
	size_t number;

	(void)state;
	solo_init(&solo, false);
	(void)announce_add_bootstrap(solo.announce, solo.now, &(struct dial){.peer = fake_pair(7).public_key});
	number = announce_add_bootstrap(solo.announce, solo.now, &old);
	assert_int_equal(number, 1);
	tick(&solo);
	counts = drain(&solo);
	assert_int_equal(counts.connects, 2);
	assert_true(announce_misses_bootstrap(solo.announce, number));
	facts(&solo, &fact);
	announce_move_bootstrap(solo.announce, solo.now, number, &new, &solo.out);
	assert_int_equal(drain(&solo).closes, 1);
	link_down(&solo, counts.connected, ERROR_CANCELLED);
	assert_int_equal(facts(&solo, &fact), 0);
	solo.now += ANNOUNCE_RETRY_MIN * 3 / 2 + 1;
	tick(&solo);
	counts = drain(&solo);
	assert_int_equal(counts.connects, 1);
	assert_int_equal(counts.dial.address[0].port, 2);
	link_up(&solo, counts.connected, 1);
	assert_false(announce_misses_bootstrap(solo.announce, number));
	/* While it is a neighbour, its link is left alone. */
	drain(&solo);
	announce_move_bootstrap(solo.announce, solo.now, number, &old, &solo.out);
	assert_int_equal(drain(&solo).closes, 0);
	solo_fini(&solo);
}

/* A full peer refuses only after the link is up. If that reset the backoff, we would redial four times a second. */
static void a_short_lived_link_does_not_reset_the_backoff(void **state)
{
	struct solo solo;
	struct dial dial = {.count = 1, .address = {{.port = 1}}};
	unsigned dials = 0;

	(void)state;
	solo_init(&solo, false);
	announce_add_bootstrap(solo.announce, solo.now, &dial);
	for (msec until = solo.now + 60000; solo.now < until; solo.now += 10) {
		struct counts counts;

		tick(&solo);
		counts = drain(&solo);
		if (counts.connects == 0)
			continue;
		dials++;
		link_up(&solo, counts.connected, 1);
		link_down(&solo, counts.connected, ERROR_NO_CAPACITY);
		drain(&solo);
	}
	assert_in_range(dials, 6, 16);
	solo_fini(&solo);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(bootstrap_dials_back_off_and_never_end),
		cmocka_unit_test(a_moved_bootstrap_peer_is_dialled_at_its_new_address),
		cmocka_unit_test(a_short_lived_link_does_not_reset_the_backoff),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
