/*
 * dht_rendezvous_test.c - members find each other with only the network secret, and outsiders cannot read the records.
 */
#include "mesh/dht/dht_rendezvous.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "core/base/memory.h"
#include "tests/sim/dht_world.h"

#define WALL 1700000000000
#define HOUR 3600000
#define MEMBERS_MAX 12

/* A member and its partition. Dialling a live member merges the two partitions. */
struct member {
	struct dht_rendezvous *rendezvous;
	struct address at;
	struct keypair key;
	struct cluster *cluster;
	bool is_alive, is_reachable;
	bool is_flapping; /* its address keeps changing */
	unsigned changes;
	size_t partition;
	size_t dials;
	bool shares_cache;
};

struct cluster {
	struct dht_world *world;
	struct id network;
	msec wall; /* at the start of the simulation */
	struct member member[MEMBERS_MAX];
	size_t count;
	struct dht_cache cache;
};

static void connect_member(struct member *member, const struct dial *dial)
{
	struct cluster *cluster = member->cluster;

	member->dials++;
	for (size_t i = 0; i < cluster->count; i++) {
		struct member *other = &cluster->member[i];
		size_t theirs = other->partition;

		if (!other->is_alive || !other->is_reachable || !id_equal(&other->key.public_key, &dial->peer) ||
			!address_equal(&other->at, &dial->address[0]))
			continue;
		for (size_t j = 0; j < cluster->count; j++)
			if (cluster->member[j].partition == theirs)
				cluster->member[j].partition = member->partition;
	}
}

static bool is_known(const struct member *member, const struct id *peer)
{
	for (size_t i = 0; i < member->cluster->count; i++) {
		const struct member *other = &member->cluster->member[i];

		if (other->is_alive && other->partition == member->partition && id_equal(&other->key.public_key, peer))
			return true;
	}
	return false;
}

static bool is_alone(const struct member *member)
{
	size_t others = 0;

	for (size_t i = 0; i < member->cluster->count; i++)
		others += member->cluster->member[i].is_alive && member->cluster->member[i].partition == member->partition;
	return others == 1;
}

/* Does what the owner of a rendezvous must do after each event. */
static void settle(struct member *member, msec now)
{
	struct address seen = dht_seen(dht_rendezvous_client(member->rendezvous));
	struct dial own = {.peer = member->key.public_key}, dial;

	if (member->is_reachable && seen.port != 0)
		dial_add(&own, &member->at);
	if (member->is_flapping)
		own.address[0].port = (uint16_t)(member->changes++ % 2 + 1);
	dht_rendezvous_set_own(member->rendezvous, now, &own);
	for (size_t i = 0; i < DHT_RECORDS_MAX; i++) {
		const struct dht_record *record = dht_rendezvous_record(member->rendezvous, i);

		if (record)
			dht_rendezvous_set_member(member->rendezvous, now, i, is_known(member, &record->dial.peer));
	}
	while (dht_rendezvous_next_dial(member->rendezvous, &dial))
		connect_member(member, &dial);
	dht_rendezvous_set_alone(member->rendezvous, now, is_alone(member));
}

static void received(void *self, msec now, const struct address *from, struct bytes packet)
{
	struct member *member = self;

	dht_rendezvous_received(member->rendezvous, now, from, packet);
	settle(member, now);
}

static void tick(void *self, msec now)
{
	struct member *member = self;

	if (member->shares_cache)
		dht_rendezvous_load(member->rendezvous, now, &member->cluster->cache);
	dht_rendezvous_tick(member->rendezvous, now);
	if (member->shares_cache)
		dht_rendezvous_save(member->rendezvous, now, &member->cluster->cache);
	settle(member, now);
}

static msec deadline(const void *self)
{
	return dht_rendezvous_deadline(((const struct member *)self)->rendezvous);
}

static bool next_packet(void *self, struct dht_packet *out)
{
	return dht_next_packet(dht_rendezvous_client(((struct member *)self)->rendezvous), out);
}

static struct cluster *cluster_new(uint64_t seed)
{
	struct cluster *cluster = memory_new(sizeof *cluster);

	cluster->world = dht_world_new(&(struct dht_world_options){.seed = seed, .nodes = 100, .dead = 20, .loss = 2});
	cluster->network = id_hash(bytes_of(&seed, sizeof seed));
	cluster->wall = WALL / DHT_DAY * DHT_DAY + DHT_DAY / 2;
	return cluster;
}

static struct member *add_member(struct cluster *cluster, bool is_reachable)
{
	struct member *member = &cluster->member[cluster->count];
	msec now = dht_world_now(cluster->world);
	struct dht_rendezvous_options options = {.network = cluster->network,
		.crypto = &crypto_ed25519,
		.seed = cluster->count + 1,
		.prefers_cache = !is_reachable};
	struct dht_world_client client = {{.port = 1}, member, received, tick, deadline, next_packet};

	assert_in_range(cluster->count, 0, MEMBERS_MAX - 1);
	*member = (struct member){.cluster = cluster,
		.is_alive = true,
		.is_reachable = is_reachable,
		.partition = cluster->count};
	address_set_ipv4(&client.at, (const uint8_t[4]){198, 51, 100, (uint8_t)(cluster->count + 1)});
	member->at = client.at;
	member->key.seed[0] = (uint8_t)++cluster->count;
	crypto_ed25519.derive(&member->key);
	member->rendezvous = dht_rendezvous_new(&options, now, cluster->wall + now);
	for (size_t i = 0; i < DHT_WORLD_ROUTERS; i++) {
		const struct address router = dht_world_router(cluster->world, i);

		dht_rendezvous_add_router(member->rendezvous, now, &router);
	}
	dht_world_add(cluster->world, &client);
	return member;
}

static void crash(struct member *member)
{
	member->is_alive = false;
	dht_world_remove(member->cluster->world, member);
	dht_rendezvous_free(member->rendezvous);
	member->rendezvous = NULL;
}

static void leave(struct member *member)
{
	dht_rendezvous_leave(member->rendezvous, dht_world_now(member->cluster->world));
	dht_world_run(member->cluster->world, dht_world_now(member->cluster->world));
	crash(member);
}

static void cluster_free(struct cluster *cluster)
{
	for (size_t i = 0; i < cluster->count; i++)
		if (cluster->member[i].is_alive)
			crash(&cluster->member[i]);
	dht_world_free(cluster->world);
	memory_free(cluster);
}

static void run(struct cluster *cluster, msec span)
{
	dht_world_run(cluster->world, dht_world_now(cluster->world) + span);
}

static void assert_all_together(const struct cluster *cluster)
{
	const struct member *first = NULL;

	for (size_t i = 0; i < cluster->count; i++) {
		const struct member *one = &cluster->member[i];

		if (!one->is_alive)
			continue;
		first = first ? first : one;
		assert_int_equal(one->partition, first->partition);
	}
}

static void ten_simultaneous_starts_converge(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 10; seed++) {
		struct cluster *cluster = cluster_new(seed);

		for (int i = 0; i < 10; i++)
			add_member(cluster, i % 3 != 0);
		run(cluster, 15000);
		assert_all_together(cluster);
		cluster_free(cluster);
	}
}

static void late_joiner_finds_members_around_midnight(void **state)
{
	struct cluster *cluster = cluster_new(3);

	(void)state;
	cluster->wall += DHT_DAY / 2 - HOUR; /* midnight is an hour away */
	for (int i = 0; i < 5; i++)
		add_member(cluster, true);
	for (int i = 0; i < 7; i++) {
		struct member *late;

		run(cluster, HOUR * 2 / 5);
		late = add_member(cluster, false);
		run(cluster, 6000);
		assert_all_together(cluster);
		assert_in_range(late->dials, 1, DHT_DIALS_MAX);
	}
	cluster_free(cluster);
}

static void slot_of_a_dead_member_is_reclaimed(void **state)
{
	struct cluster *cluster = cluster_new(4);

	(void)state;
	for (int i = 0; i < 8; i++)
		add_member(cluster, true);
	run(cluster, HOUR / 2);
	for (int i = 0; i < 4; i++)
		crash(&cluster->member[i]);
	run(cluster, HOUR / 2);
	for (size_t i = 0; i < 3; i++)
		add_member(cluster, false);
	run(cluster, 10000);
	assert_all_together(cluster);
	cluster_free(cluster);
}

static void isolated_member_backs_off(void **state)
{
	struct cluster *cluster = cluster_new(8);
	size_t packets;

	(void)state;
	add_member(cluster, true);
	run(cluster, HOUR);
	packets = dht_world_packets(cluster->world);
	run(cluster, HOUR);
	assert_in_range(dht_world_packets(cluster->world) - packets, 1, 10 * DHT_SLOTS * 40);
	add_member(cluster, false);
	run(cluster, 5000);
	assert_all_together(cluster);
	cluster_free(cluster);
}

static void flapping_address_is_rate_limited(void **state)
{
	struct cluster *cluster = cluster_new(10);

	(void)state;
	add_member(cluster, true)->is_flapping = true;
	run(cluster, HOUR);
	assert_in_range(cluster->member[0].changes, 100, 100000);
	assert_in_range(dht_world_packets(cluster->world), 1, HOUR / 60000 * DHT_SLOTS * 25);
	cluster_free(cluster);
}

static void leaving_withdraws_the_record(void **state)
{
	struct cluster *cluster = cluster_new(7);
	struct member *late;

	(void)state;
	dht_world_free(cluster->world); /* no loss, because a withdrawal is sent only once */
	cluster->world = dht_world_new(&(struct dht_world_options){.seed = 7, .nodes = 100, .dead = 20});
	add_member(cluster, true);
	run(cluster, 20000);
	assert_true(dht_rendezvous_state(cluster->member[0].rendezvous).is_listed);
	add_member(cluster, false);
	run(cluster, HOUR * 2 / 3); /* the tokens of the last read have expired */
	leave(&cluster->member[0]);
	late = add_member(cluster, true);
	run(cluster, 20000);
	assert_int_equal(late->dials, 0);
	assert_true(dht_rendezvous_state(late->rendezvous).is_listed);
	cluster_free(cluster);
}

static void becoming_unreachable_withdraws_the_record(void **state)
{
	struct cluster *cluster = cluster_new(9);
	struct member *late;

	(void)state;
	add_member(cluster, true);
	run(cluster, 20000);
	cluster->member[0].is_reachable = false;
	run(cluster, 3 * 60000);
	assert_false(dht_rendezvous_state(cluster->member[0].rendezvous).is_listed);
	late = add_member(cluster, true);
	run(cluster, 3 * 60000);
	assert_int_equal(late->dials, 0);
	assert_all_together(cluster);
	cluster_free(cluster);
}

static void unreachable_member_writes_no_record(void **state)
{
	struct cluster *cluster = cluster_new(5);
	struct member *one = add_member(cluster, false), *other = add_member(cluster, false);

	(void)state;
	run(cluster, 60000);
	assert_int_equal(one->dials + other->dials, 0);
	assert_false(dht_rendezvous_state(one->rendezvous).is_listed);
	assert_in_range(dht_rendezvous_state(one->rendezvous).answers, 1, 1000);
	add_member(cluster, true);
	run(cluster, 90000);
	assert_all_together(cluster);
	cluster_free(cluster);
}

static void connected_members_read_hourly(void **state)
{
	struct cluster *cluster = cluster_new(6);
	size_t packets;

	(void)state;
	for (int i = 0; i < 10; i++)
		add_member(cluster, true);
	run(cluster, HOUR / 2);
	packets = dht_world_packets(cluster->world);
	run(cluster, 4 * HOUR);
	assert_in_range((dht_world_packets(cluster->world) - packets) / 10, 1, 5 * DHT_SLOTS * 40);
	cluster_free(cluster);
}

static void every_record_is_dialled(void **state)
{
	struct cluster *cluster = cluster_new(11);
	struct member *late;

	(void)state;
	for (int i = 0; i < DHT_SLOTS; i++) {
		add_member(cluster, true);
		run(cluster, HOUR / 10);
	}
	for (int i = 0; i < DHT_SLOTS; i++)
		crash(&cluster->member[i]);
	late = add_member(cluster, false);
	while (dht_rendezvous_state(late->rendezvous).read == 0)
		run(cluster, 100);
	assert_int_equal(late->dials, DHT_SLOTS);
	cluster_free(cluster);
}

/* Runs a short command on the host that has the cache. Returns how many peers it dialled. */
static size_t run_command(struct cluster *cluster, msec span)
{
	struct member *command = add_member(cluster, false);

	command->shares_cache = true;
	run(cluster, span);
	dht_rendezvous_save(command->rendezvous, dht_world_now(cluster->world), &cluster->cache);
	crash(command);
	cluster->count--;
	return command->dials;
}

static void short_commands_use_cached_records(void **state)
{
	struct cluster *cluster = cluster_new(12);
	size_t packets;

	(void)state;
	add_member(cluster, true);
	run(cluster, HOUR / 4);
	assert_int_equal(run_command(cluster, 5000), 1);
	packets = dht_world_packets(cluster->world);
	for (int i = 0; i < 20; i++)
		assert_int_equal(run_command(cluster, 100), 1);
	assert_int_equal(dht_world_packets(cluster->world), packets);

	leave(&cluster->member[0]);
	run_command(cluster, 8000);
	assert_int_equal(cluster->cache.record_count, 0);
	cluster_free(cluster);
}

/* No record exists, so every command wants to read. Near midnight, a read has twice as many lookups. */
static void commands_of_a_host_stay_below_the_rate_limit(void **state)
{
	(void)state;
	for (int is_midnight = 0; is_midnight < 2; is_midnight++) {
		struct cluster *cluster = cluster_new(13);

		dht_world_free(cluster->world);
		cluster->world = dht_world_new(&(struct dht_world_options){.seed = 1, .nodes = 4});
		cluster->wall += is_midnight ? DHT_DAY / 2 : 0;
		for (int i = 0; i < 60; i++)
			run_command(cluster, 500);
		assert_in_range(dht_world_peak(cluster->world), 20, 45);
		cluster_free(cluster);
	}
}

static void damaged_or_foreign_cache_is_ignored(void **state)
{
	const struct id scope = {{1}}, other = {{2}};
	struct dht_cache cache = {.spent_until = WALL, .contact_count = 1, .record_count = 1}, read;
	struct buffer data = {0};

	(void)state;
	address_set_ipv4(&cache.contact[0].address, (const uint8_t[4]){198, 18, 0, 1});
	cache.record[0] = (struct dht_record){.written = WALL, .dial = {.peer = other, .count = 1, .address = {{.port = 7}}}};
	dht_cache_encode(&cache, &scope, &data);
	assert_true(dht_cache_decode(buffer_bytes(&data), &scope, &read));
	assert_true(read.spent_until == WALL && read.contact_count == 1 && read.record_count == 1);
	assert_true(address_equal(&read.contact[0].address, &cache.contact[0].address));
	assert_true(id_equal(&read.record[0].dial.peer, &other) && dial_equal(&read.record[0].dial, &cache.record[0].dial));
	assert_false(dht_cache_decode(buffer_bytes(&data), &other, &read));
	for (size_t i = 0; i < data.size; i++) {
		assert_false(dht_cache_decode(bytes_of(data.data, i), &scope, &read));
		data.data[i] ^= 1;
		assert_false(dht_cache_decode(buffer_bytes(&data), &scope, &read));
		data.data[i] ^= 1;
	}
	buffer_fini(&data);
}

static void record_is_sealed_per_network_and_day(void **state)
{
	const struct id ours = id_hash(bytes_of_text("ours")), other = id_hash(bytes_of_text("other"));
	const uint8_t nonce[DHT_RECORD_NONCE_SIZE] = {7};
	struct dht_record record = {.written = WALL}, opened;
	struct keypair peer = {.seed = {1}}, key[3];
	uint8_t sealed[DHT_RECORD_SIZE];

	(void)state;
	crypto_ed25519.derive(&peer);
	record.dial.peer = peer.public_key;
	for (uint8_t i = 1; i <= 6; i++) {
		struct address address = {.port = i};

		address_set_ipv4(&address, (const uint8_t[4]){198, 51, 100, i});
		dial_add(&record.dial, &address);
	}
	dht_record_seal(&ours, 5, nonce, &record, sealed);
	assert_true(dht_record_open(&ours, 5, bytes_of(sealed, sizeof sealed), &opened));
	assert_int_equal(opened.written, WALL);
	assert_true(id_equal(&opened.dial.peer, &record.dial.peer));
	record.dial.count = DHT_RECORD_ADDRESSES_MAX;
	assert_true(dial_equal(&opened.dial, &record.dial));
	assert_false(dht_record_open(&ours, 6, bytes_of(sealed, sizeof sealed), &opened));
	assert_false(dht_record_open(&other, 5, bytes_of(sealed, sizeof sealed), &opened));
	for (size_t i = 0; i < sizeof sealed; i++) {
		assert_false(dht_record_open(&ours, 5, bytes_of(sealed, i), &opened));
		sealed[i] ^= 1;
		assert_false(dht_record_open(&ours, 5, bytes_of(sealed, sizeof sealed), &opened));
		sealed[i] ^= 1;
	}
	dht_record_key(&crypto_ed25519, &ours, 5, &key[0]);
	dht_record_key(&crypto_ed25519, &ours, 6, &key[1]);
	dht_record_key(&crypto_ed25519, &other, 5, &key[2]);
	assert_false(id_equal(&key[0].public_key, &key[1].public_key) || id_equal(&key[0].public_key, &key[2].public_key));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(ten_simultaneous_starts_converge),
		cmocka_unit_test(late_joiner_finds_members_around_midnight),
		cmocka_unit_test(slot_of_a_dead_member_is_reclaimed),
		cmocka_unit_test(isolated_member_backs_off),
		cmocka_unit_test(flapping_address_is_rate_limited),
		cmocka_unit_test(leaving_withdraws_the_record),
		cmocka_unit_test(becoming_unreachable_withdraws_the_record),
		cmocka_unit_test(unreachable_member_writes_no_record),
		cmocka_unit_test(connected_members_read_hourly),
		cmocka_unit_test(every_record_is_dialled),
		cmocka_unit_test(short_commands_use_cached_records),
		cmocka_unit_test(commands_of_a_host_stay_below_the_rate_limit),
		cmocka_unit_test(damaged_or_foreign_cache_is_ignored),
		cmocka_unit_test(record_is_sealed_per_network_and_day),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
