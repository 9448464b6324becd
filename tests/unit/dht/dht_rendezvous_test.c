/*
 * dht_rendezvous_test.c - members find each other with only the network secret, and outsiders cannot read the records.
 */
#include "dht/dht_rendezvous.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "base/memory.h"
#include "tests/sim/dht_world.h"

#define WALL 1700000000000
#define HOUR 3600000
#define MEMBERS_MAX 12

/* A member and its partition. Dialling a live member merges the two partitions. */
struct member {
	struct dht_board *board;
	struct address at;
	struct keypair key;
	struct town *town;
	bool is_here, is_reachable;
	bool is_restless; /* its address keeps changing */
	unsigned changes;
	size_t part;
	size_t dials;
};

struct town {
	struct dht_world *world;
	struct id network;
	msec wall; /* at the start of the simulation */
	struct member member[MEMBERS_MAX];
	size_t count;
};

static void meet(struct member *member, const struct dial *dial)
{
	struct town *town = member->town;

	member->dials++;
	for (size_t i = 0; i < town->count; i++) {
		struct member *other = &town->member[i];
		size_t theirs = other->part;

		if (!other->is_here || !other->is_reachable || !id_equal(&other->key.public_key, &dial->peer) ||
			!address_equal(&other->at, &dial->address[0]))
			continue;
		for (size_t j = 0; j < town->count; j++)
			if (town->member[j].part == theirs)
				town->member[j].part = member->part;
	}
}

static bool is_known(const struct member *member, const struct id *peer)
{
	for (size_t i = 0; i < member->town->count; i++) {
		const struct member *other = &member->town->member[i];

		if (other->is_here && other->part == member->part && id_equal(&other->key.public_key, peer))
			return true;
	}
	return false;
}

static bool is_alone(const struct member *member)
{
	size_t others = 0;

	for (size_t i = 0; i < member->town->count; i++)
		others += member->town->member[i].is_here && member->town->member[i].part == member->part;
	return others == 1;
}

/* Does what the owner of a rendezvous must do after each event. */
static void settle(struct member *member, msec now)
{
	struct address seen = dht_board_seen(member->board);
	struct dial own = {.peer = member->key.public_key}, dial;

	if (member->is_reachable && seen.port != 0)
		dial_add(&own, &member->at);
	if (member->is_restless)
		own.address[0].port = (uint16_t)(member->changes++ % 2 + 1);
	dht_board_set_own(member->board, now, &own);
	for (size_t i = 0; i < DHT_BOARD_NOTES_MAX; i++) {
		const struct dht_note *note = dht_board_note(member->board, i);

		if (note)
			dht_board_judge(member->board, now, i, is_known(member, &note->who.peer));
	}
	while (dht_board_next_dial(member->board, &dial))
		meet(member, &dial);
	dht_board_set_alone(member->board, now, is_alone(member));
}

static void received(void *self, msec now, const struct address *from, struct bytes packet)
{
	struct member *member = self;

	dht_board_received(member->board, now, from, packet);
	settle(member, now);
}

static void tick(void *self, msec now)
{
	struct member *member = self;

	dht_board_tick(member->board, now);
	settle(member, now);
}

static msec deadline(const void *self)
{
	return dht_board_deadline(((const struct member *)self)->board);
}

static bool next_packet(void *self, struct dht_packet *out)
{
	return dht_board_next_packet(((struct member *)self)->board, out);
}

static struct town *found(uint64_t seed)
{
	struct town *town = memory_new(sizeof *town);

	town->world = dht_world_new(&(struct dht_world_options){.seed = seed, .nodes = 100, .dead = 20, .loss = 2});
	town->network = id_hash(bytes_of(&seed, sizeof seed));
	town->wall = WALL / DHT_DAY * DHT_DAY + DHT_DAY / 2;
	return town;
}

static struct member *arrive(struct town *town, bool is_reachable)
{
	struct member *member = &town->member[town->count];
	msec now = dht_world_now(town->world);
	struct dht_board_options options = {.network = town->network, .crypto = &crypto_ed25519, .seed = town->count + 1};
	struct dht_world_client client = {{.port = 1}, member, received, tick, deadline, next_packet};

	assert_in_range(town->count, 0, MEMBERS_MAX - 1);
	*member = (struct member){.town = town, .is_here = true, .is_reachable = is_reachable, .part = town->count};
	address_set_ipv4(&client.at, (const uint8_t[4]){198, 51, 100, (uint8_t)(town->count + 1)});
	member->at = client.at;
	member->key.seed[0] = (uint8_t)++town->count;
	crypto_ed25519.derive(&member->key);
	member->board = dht_board_new(&options, now, town->wall + now);
	for (size_t i = 0; i < DHT_WORLD_ROUTERS; i++) {
		const struct address router = dht_world_router(town->world, i);

		dht_board_add_router(member->board, now, &router);
	}
	dht_world_add(town->world, &client);
	return member;
}

static void crash(struct member *member)
{
	member->is_here = false;
	dht_world_remove(member->town->world, member);
	dht_board_free(member->board);
	member->board = NULL;
}

static void leave(struct member *member)
{
	dht_board_leave(member->board, dht_world_now(member->town->world));
	dht_world_run(member->town->world, dht_world_now(member->town->world));
	crash(member);
}

static void dissolve(struct town *town)
{
	for (size_t i = 0; i < town->count; i++)
		if (town->member[i].is_here)
			crash(&town->member[i]);
	dht_world_free(town->world);
	memory_free(town);
}

static void run(struct town *town, msec span)
{
	dht_world_run(town->world, dht_world_now(town->world) + span);
}

static void assert_all_together(const struct town *town)
{
	const struct member *first = NULL;

	for (size_t i = 0; i < town->count; i++) {
		const struct member *one = &town->member[i];

		if (!one->is_here)
			continue;
		first = first ? first : one;
		assert_int_equal(one->part, first->part);
	}
}

static void ten_that_start_together_meet(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 10; seed++) {
		struct town *town = found(seed);

		for (int i = 0; i < 10; i++)
			arrive(town, i % 3 != 0);
		run(town, 15000);
		assert_all_together(town);
		dissolve(town);
	}
}

static void a_late_one_finds_them_at_once_at_any_hour(void **state)
{
	struct town *town = found(3);

	(void)state;
	town->wall += DHT_DAY / 2 - HOUR; /* midnight is an hour away */
	for (int i = 0; i < 5; i++)
		arrive(town, true);
	for (int i = 0; i < 7; i++) {
		struct member *late;

		run(town, HOUR * 2 / 5);
		late = arrive(town, false);
		run(town, 6000);
		assert_all_together(town);
		assert_in_range(late->dials, 1, DHT_BOARD_DIALS);
	}
	dissolve(town);
}

static void who_is_gone_gives_its_place_to_another(void **state)
{
	struct town *town = found(4);

	(void)state;
	for (int i = 0; i < 8; i++)
		arrive(town, true);
	run(town, HOUR / 2);
	for (int i = 0; i < 4; i++)
		crash(&town->member[i]);
	run(town, HOUR / 2);
	for (size_t i = 0; i < 3; i++)
		arrive(town, false);
	run(town, 10000);
	assert_all_together(town);
	dissolve(town);
}

static void who_is_alone_asks_less_and_less(void **state)
{
	struct town *town = found(8);
	size_t packets;

	(void)state;
	arrive(town, true);
	run(town, HOUR);
	packets = dht_world_packets(town->world);
	run(town, HOUR);
	assert_in_range(dht_world_packets(town->world) - packets, 1, 10 * DHT_BOARD_PLACES * 40);
	arrive(town, false);
	run(town, 5000);
	assert_all_together(town);
	dissolve(town);
}

static void who_is_seen_here_and_there_does_not_ask_all_the_time(void **state)
{
	struct town *town = found(10);

	(void)state;
	arrive(town, true)->is_restless = true;
	run(town, HOUR);
	assert_in_range(town->member[0].changes, 100, 100000);
	assert_in_range(dht_world_packets(town->world), 1, HOUR / 60000 * DHT_BOARD_PLACES * 25);
	dissolve(town);
}

static void who_leaves_takes_its_note_back(void **state)
{
	struct town *town = found(7);
	struct member *late;

	(void)state;
	arrive(town, true);
	run(town, 20000);
	assert_true(dht_board_state(town->member[0].board).is_listed);
	leave(&town->member[0]);
	late = arrive(town, true);
	run(town, 20000);
	assert_int_equal(late->dials, 0);
	assert_true(dht_board_state(late->board).is_listed);
	dissolve(town);
}

static void who_turns_out_to_be_hidden_takes_its_note_back(void **state)
{
	struct town *town = found(9);
	struct member *late;

	(void)state;
	arrive(town, true);
	run(town, 20000);
	town->member[0].is_reachable = false;
	run(town, 3 * 60000);
	assert_false(dht_board_state(town->member[0].board).is_listed);
	late = arrive(town, true);
	run(town, 3 * 60000);
	assert_int_equal(late->dials, 0);
	assert_all_together(town);
	dissolve(town);
}

static void who_cannot_be_reached_writes_nothing(void **state)
{
	struct town *town = found(5);
	struct member *one = arrive(town, false), *other = arrive(town, false);

	(void)state;
	run(town, 60000);
	assert_int_equal(one->dials + other->dials, 0);
	assert_false(dht_board_state(one->board).is_listed);
	assert_in_range(dht_board_state(one->board).answers, 1, 1000);
	arrive(town, true);
	run(town, 90000);
	assert_all_together(town);
	dissolve(town);
}

static void in_company_the_board_is_read_once_an_hour(void **state)
{
	struct town *town = found(6);
	size_t packets;

	(void)state;
	for (int i = 0; i < 10; i++)
		arrive(town, true);
	run(town, HOUR / 2);
	packets = dht_world_packets(town->world);
	run(town, 4 * HOUR);
	assert_in_range((dht_world_packets(town->world) - packets) / 10, 1, 5 * DHT_BOARD_PLACES * 40);
	dissolve(town);
}

static void a_note_is_sealed_for_members_of_its_day(void **state)
{
	const struct id ours = id_hash(bytes_of_text("ours")), other = id_hash(bytes_of_text("other"));
	const uint8_t nonce[DHT_NOTE_NONCE_SIZE] = {7};
	struct dht_note note = {.written = WALL}, opened;
	struct keypair peer = {.seed = {1}}, key[3];
	uint8_t sealed[DHT_NOTE_SIZE];

	(void)state;
	crypto_ed25519.derive(&peer);
	note.who.peer = peer.public_key;
	for (uint8_t i = 1; i <= 6; i++) {
		struct address address = {.port = i};

		address_set_ipv4(&address, (const uint8_t[4]){198, 51, 100, i});
		dial_add(&note.who, &address);
	}
	dht_note_seal(&ours, 5, nonce, &note, sealed);
	assert_true(dht_note_open(&ours, 5, bytes_of(sealed, sizeof sealed), &opened));
	assert_int_equal(opened.written, WALL);
	assert_true(id_equal(&opened.who.peer, &note.who.peer));
	note.who.count = DHT_NOTE_ADDRESSES_MAX;
	assert_true(dial_equal(&opened.who, &note.who));
	assert_false(dht_note_open(&ours, 6, bytes_of(sealed, sizeof sealed), &opened));
	assert_false(dht_note_open(&other, 5, bytes_of(sealed, sizeof sealed), &opened));
	for (size_t i = 0; i < sizeof sealed; i++) {
		assert_false(dht_note_open(&ours, 5, bytes_of(sealed, i), &opened));
		sealed[i] ^= 1;
		assert_false(dht_note_open(&ours, 5, bytes_of(sealed, sizeof sealed), &opened));
		sealed[i] ^= 1;
	}
	dht_note_key(&crypto_ed25519, &ours, 5, &key[0]);
	dht_note_key(&crypto_ed25519, &ours, 6, &key[1]);
	dht_note_key(&crypto_ed25519, &other, 5, &key[2]);
	assert_false(id_equal(&key[0].public_key, &key[1].public_key) || id_equal(&key[0].public_key, &key[2].public_key));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(ten_that_start_together_meet),
		cmocka_unit_test(a_late_one_finds_them_at_once_at_any_hour),
		cmocka_unit_test(who_is_gone_gives_its_place_to_another),
		cmocka_unit_test(who_is_alone_asks_less_and_less),
		cmocka_unit_test(who_is_seen_here_and_there_does_not_ask_all_the_time),
		cmocka_unit_test(who_leaves_takes_its_note_back),
		cmocka_unit_test(who_turns_out_to_be_hidden_takes_its_note_back),
		cmocka_unit_test(who_cannot_be_reached_writes_nothing),
		cmocka_unit_test(in_company_the_board_is_read_once_an_hour),
		cmocka_unit_test(a_note_is_sealed_for_members_of_its_day),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
