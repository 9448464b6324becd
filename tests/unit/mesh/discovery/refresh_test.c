/*
 * refresh_test.c - compact refreshes and relaxed links of one node.
 */
#include "mesh/discovery/refresh.h"

#include "mesh/discovery/suspicion.h"
#include "solo.h"

enum { FIRST = 1, SECOND = 2, THIRD = 3, FAR = 4, PEERS = 20 }; /* peers; the first three are neighbours */

static link_id link_to(unsigned number)
{
	return 2 * number - 1;
}

static struct entry *entry_of(unsigned number, uint64_t update)
{
	struct keypair pair = fake_pair(number);
	struct card card = fake_card(number, WALL, update);

	return entry_sign(&card, &pair, &fake_crypto);
}

static void start(struct solo *solo)
{
	solo_init(solo, false);
	for (unsigned number = 1; number <= PEERS; number++)
		put(solo, entry_of(number, WALL));
	for (unsigned number = FIRST; number <= THIRD; number++)
		link_up(solo, link_to(number), number);
	tick(solo);
	for (int i = 0; i < 10; i++) {
		solo->now += 100;
		tick(solo);
	}
	drain(solo);
}

static void encode(unsigned number, uint64_t update, uint32_t span, uint8_t out[REFRESH_SIZE])
{
	struct catalog_peer peer = {.entry = entry_of(number, update), .is_refresh = true, .before = span};

	assert_true(refresh_encode(&peer, out));
	entry_drop(peer.entry);
}

static struct counts receive(struct solo *solo, const uint8_t refresh[REFRESH_SIZE])
{
	say(solo, link_to(THIRD),
		&(struct announce_message){.kind = ANNOUNCE_REFRESH,
			.whole = {{1, bytes_of(refresh, REFRESH_SIZE)}},
			.whole_count = 1});
	return drain(solo);
}

static uint64_t update_of(const struct solo *solo, unsigned number)
{
	const struct id peer = fake_pair(number).public_key;

	return catalog_find(&solo->catalog, &peer)->entry->card.version.update;
}

static void expansion_restores_the_signed_bytes(void **state)
{
	static const uint64_t update[] = {1, 23, 24, 256, 65536, UINT32_MAX, UINT64_C(1) << 32}; /* all sizes of a number */
	uint8_t refresh[REFRESH_SIZE];

	(void)state;
	for (size_t i = 1; i < sizeof update / sizeof *update; i++) {
		struct entry *before = entry_of(FAR, update[i - 1]), *after = entry_of(FAR, update[i]);

		encode(FAR, update[i], (uint32_t)(update[i] - update[i - 1]), refresh);
		struct blob *whole = refresh_expand(before, refresh);
		assert_true(bytes_equal(blob_bytes(whole), blob_bytes(after->signed_bytes)));
		blob_drop(whole);
		entry_drop(before);
		entry_drop(after);
	}
}

static void a_refresh_is_forwarded_in_its_compact_form(void **state)
{
	uint8_t refresh[REFRESH_SIZE];
	struct solo solo;

	(void)state;
	start(&solo);
	encode(FAR, WALL + 900, 900, refresh);
	struct counts counts = receive(&solo, refresh);
	assert_int_equal(update_of(&solo, FAR), WALL + 900);
	assert_int_equal(counts.of_kind[ANNOUNCE_REFRESH], 2);
	assert_int_equal(counts.sends, 0);
	solo_fini(&solo);
}

static void a_small_network_sends_compact_refreshes(void **state)
{
	struct solo solo;

	(void)state;
	start(&solo);
	for (unsigned number = FAR + 1; number <= PEERS; number++) {
		const struct id peer = fake_pair(number).public_key;

		catalog_forget(&solo.catalog, solo.now, &peer);
	}
	assert_int_equal(hear(&solo, link_to(SECOND), entry_of(FAR, WALL + 900)), OK);
	struct counts counts = drain(&solo);
	assert_int_equal(counts.of_kind[ANNOUNCE_REFRESH], 2);
	assert_int_equal(counts.sends, 0);
	solo_fini(&solo);
}

static void unusable_refreshes_change_nothing(void **state)
{
	uint8_t refresh[REFRESH_SIZE];
	struct announce_message message = {.kind = ANNOUNCE_REFRESH,
		.whole = {{1, {refresh, REFRESH_SIZE - 1}}},
		.whole_count = 1};
	struct solo solo;

	(void)state;
	start(&solo);
	encode(FAR, WALL + 900, 400, refresh); /* we missed a version */
	assert_int_equal(receive(&solo, refresh).of_kind[ANNOUNCE_WANT], 1);
	encode(PEERS + 1, WALL + 900, 900, refresh);
	assert_int_equal(receive(&solo, refresh).sends, 0);
	assert_int_equal(solo.catalog.entries_refused, 0);

	encode(FAR, WALL + 900, 900, refresh);
	refresh[REFRESH_SIZE - sizeof(struct signature)] ^= 1;
	assert_int_equal(receive(&solo, refresh).sends, 0);
	assert_int_equal(solo.catalog.entries_refused, 1);
	assert_int_equal(update_of(&solo, FAR), WALL);

	struct blob *truncated = announce_wire_put(&message);
	assert_int_equal(announce_wire_get(blob_bytes(truncated), &message), ERROR_MALFORMED);
	blob_drop(truncated);
	solo_fini(&solo);
}

/* The sender cannot know that our previous version differs from its own, for example in a key of a newer release. */
static void a_refresh_that_does_not_verify_is_fetched_whole(void **state)
{
	uint8_t refresh[REFRESH_SIZE];
	struct solo solo;

	(void)state;
	start(&solo);
	encode(FAR, WALL + 900, 900, refresh);
	refresh[REFRESH_SIZE - sizeof(struct signature)] ^= 1;
	for (unsigned i = 0; i < 2 * ANNOUNCE_BAD_MAX; i++)
		assert_int_equal(receive(&solo, refresh).of_kind[ANNOUNCE_WANT], 1);
	assert_int_equal(update_of(&solo, FAR), WALL);
	solo_fini(&solo);
}

/* Runs for `span` msec, in which the neighbours acknowledge everything. Returns the messages of one kind on one link. */
static unsigned run(struct solo *solo, msec span, link_id link, enum announce_kind kind)
{
	struct announce_message message;
	struct announce_fact fact;
	struct effect effect;
	unsigned count = 0;

	for (msec end = solo->now + span; solo->now < end; solo->now += 50) {
		tick(solo);
		facts(solo, &fact);
		while (outbox_next(&solo->out, &effect)) {
			if (effect.kind == EFFECT_SEND) {
				assert_int_equal(announce_wire_get(blob_bytes(effect.payload), &message), OK);
				count += effect.link == link && message.kind == kind;
				announce_ops.sent(solo->announce, effect.link, blob_size(effect.payload), &solo->out);
			}
			effect_drop(&effect);
		}
	}
	return count;
}

static void prune(struct solo *solo, unsigned number)
{
	say(solo, link_to(number), &(struct announce_message){.kind = ANNOUNCE_PRUNE});
	solo->now += 500;
}

static void a_link_is_relaxed_only_while_both_ends_offer_it(void **state)
{
	struct solo solo;

	(void)state;
	start(&solo);
	prune(&solo, FIRST);
	prune(&solo, SECOND);
	assert_int_equal(run(&solo, ANNOUNCE_CALM_AFTER + 1000, link_to(SECOND), ANNOUNCE_RELAX), 1);
	assert_true(announce_is_calm(solo.announce));
	assert_in_range(run(&solo, 10000, link_to(FIRST), ANNOUNCE_PING), 6, 8);
	for (unsigned number = FIRST; number <= THIRD; number += 2)
		say(&solo, link_to(number), &(struct announce_message){.kind = ANNOUNCE_RELAX, .flag = true});
	assert_int_equal(run(&solo, ANNOUNCE_QUIET_RELAXED + 1000, link_to(FIRST), ANNOUNCE_PING), 1);
	assert_in_range(run(&solo, 10000, link_to(THIRD), ANNOUNCE_PING), 6, 8); /* it is in the tree */
	say(&solo, link_to(THIRD), &(struct announce_message){.kind = ANNOUNCE_PROBE, .id.peer = solo.pair.public_key});
	assert_int_equal(run(&solo, 50, link_to(FIRST), ANNOUNCE_RELAX), 1);
	assert_in_range(run(&solo, 10000, link_to(FIRST), ANNOUNCE_PING), 6, 8);
	solo_fini(&solo);
}

static void a_stall_does_not_end_a_probe(void **state)
{
	struct solo solo;

	(void)state;
	start(&solo);
	solo.now += 2500;
	link_down(&solo, link_to(FIRST), ERROR_REFUSED);
	/* In a network of this size, the stall doubles the wait. */
	assert_int_equal(run(&solo, SUSPICION_DOUBT + 100, link_to(THIRD), ANNOUNCE_SUSPECT), 0);
	assert_int_equal(run(&solo, SUSPICION_DOUBT, link_to(THIRD), ANNOUNCE_SUSPECT), 1);
	solo_fini(&solo);
}

/* Ends the link to FIRST at WALL + 1000, and waits until FIRST is suspected. */
static void lose_neighbour(struct solo *solo)
{
	start(solo);
	link_down(solo, link_to(FIRST), ERROR_REFUSED);
	assert_int_equal(run(solo, SUSPICION_DOUBT + 100, link_to(THIRD), ANNOUNCE_SUSPECT), 1);
}

/* Delivers an entry of FIRST through THIRD. Returns whether FIRST is still listed after another probe and suspicion. */
static bool survives(struct solo *solo, uint64_t update)
{
	const struct id peer = fake_pair(FIRST).public_key;

	assert_int_equal(hear(solo, link_to(THIRD), entry_of(FIRST, update)), OK);
	run(solo, SUSPICION_DOUBT + SUSPICION_REFUTE + 200, link_to(THIRD), ANNOUNCE_SUSPECT);
	return catalog_find(&solo->catalog, &peer) != NULL;
}

static void a_late_entry_does_not_keep_a_crashed_peer_listed(void **state)
{
	struct solo solo;

	(void)state;
	lose_neighbour(&solo);
	assert_false(survives(&solo, WALL + 900));
	solo_fini(&solo);
}

static void a_silent_neighbour_is_probed_again_after_a_late_entry(void **state)
{
	struct solo solo;

	(void)state;
	start(&solo);
	while (announce_count(solo.announce).doubts == 0) {
		solo.now += 50;
		assert_in_range(solo.now, 0, 5000);
		for (unsigned number = SECOND; number <= THIRD; number++)
			say(&solo, link_to(number), &(struct announce_message){.kind = ANNOUNCE_PING});
		tick(&solo);
	}
	assert_int_equal(hear(&solo, link_to(THIRD), entry_of(FIRST, WALL + 1)), OK);
	assert_int_equal(announce_count(solo.announce).doubts, 2);
	drain(&solo);
	solo_fini(&solo);
}

static void a_network_that_expiry_made_small_is_not_calm(void **state)
{
	struct solo solo;

	(void)state;
	start(&solo);
	run(&solo, ANNOUNCE_CALM_AFTER + 1000, link_to(FIRST), ANNOUNCE_PING);
	assert_true(announce_is_calm(solo.announce));
	for (unsigned number = ANNOUNCE_SMALL; number <= PEERS; number++) {
		const struct id peer = fake_pair(number).public_key;

		catalog_forget(&solo.catalog, solo.now, &peer);
	}
	for (int i = 0; i < 2; i++) {
		run(&solo, 50, link_to(FIRST), ANNOUNCE_PING);
		assert_false(announce_is_calm(solo.announce));
	}
	solo_fini(&solo);
}

static void a_refutation_ends_the_suspicion(void **state)
{
	struct solo solo;

	(void)state;
	lose_neighbour(&solo);
	assert_true(survives(&solo, WALL + 1450));
	solo_fini(&solo);

	/* With a slow clock, every refutation looks late. */
	lose_neighbour(&solo);
	assert_int_equal(hear(&solo, link_to(THIRD), entry_of(FIRST, WALL + 1)), OK);
	assert_true(survives(&solo, WALL + 2));
	solo_fini(&solo);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(expansion_restores_the_signed_bytes),
		cmocka_unit_test(a_refresh_is_forwarded_in_its_compact_form),
		cmocka_unit_test(a_small_network_sends_compact_refreshes),
		cmocka_unit_test(unusable_refreshes_change_nothing),
		cmocka_unit_test(a_link_is_relaxed_only_while_both_ends_offer_it),
		cmocka_unit_test(a_stall_does_not_end_a_probe),
		cmocka_unit_test(a_refresh_that_does_not_verify_is_fetched_whole),
		cmocka_unit_test(a_late_entry_does_not_keep_a_crashed_peer_listed),
		cmocka_unit_test(a_silent_neighbour_is_probed_again_after_a_late_entry),
		cmocka_unit_test(a_network_that_expiry_made_small_is_not_calm),
		cmocka_unit_test(a_refutation_ends_the_suspicion),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
