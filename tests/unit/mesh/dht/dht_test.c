/*
 * dht_test.c - items are stored and found despite malicious nodes, dead nodes and packet loss.
 */
#include "mesh/dht/dht.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "mesh/dht/dht_lookup.h"
#include "mesh/dht/dht_vote.h"
#include "tests/sim/dht_world.h"

static void received(void *self, msec now, const struct address *from, struct bytes packet)
{
	dht_received(self, now, from, packet);
}

static void tick(void *self, msec now)
{
	dht_tick(self, now);
}

static msec deadline(const void *self)
{
	return dht_deadline(self);
}

static bool next_packet(void *self, struct dht_packet *out)
{
	return dht_next_packet(self, out);
}

static struct dht *join(struct dht_world *world, uint8_t number)
{
	struct dht *dht = dht_new(&crypto_ed25519, NULL, number);
	struct dht_world_client client = {{.port = 1}, dht, received, tick, deadline, next_packet};

	address_set_ipv4(&client.at, (const uint8_t[4]){198, 51, 100, number});
	dht_world_add(world, &client);
	for (size_t i = 0; i < DHT_WORLD_ROUTERS; i++) {
		const struct address router = dht_world_router(world, i);

		dht_add_router(dht, &router);
	}
	return dht;
}

/* Runs until a lookup or put finishes, and returns its last fact. */
static struct dht_fact finish(struct dht_world *world, struct dht *dht)
{
	struct dht_fact fact;

	for (int i = 0; i < 1000; i++) {
		while (dht_next_fact(dht, &fact))
			if (fact.kind != DHT_FOUND)
				return fact;
		dht_world_run(world, dht_world_now(world) + 100);
	}
	fail_msg("it goes on for ever");
	return fact;
}

static const struct krpc_item *look(struct dht_world *world, struct dht *dht, const struct id *key)
{
	dht_get(dht, dht_world_now(world), 0, key, bytes_of_text("salt"));
	assert_int_equal(finish(world, dht).kind, DHT_LOOKUP_DONE);
	return dht_item(dht, 0);
}

static void check_world(const struct dht_world_options *options)
{
	struct dht_world *world = dht_world_new(options);
	struct dht *writer = join(world, 1), *reader = join(world, 2);
	struct keypair pair = {.seed = {(uint8_t)options->seed}};
	struct krpc_item item;
	struct dht_fact fact;
	size_t packets;

	crypto_ed25519.derive(&pair);
	assert_int_equal(look(world, writer, &pair.public_key)->value.size, 0);
	for (int64_t sequence = 1; sequence < 3; sequence++) {
		item = (struct krpc_item){.sequence = sequence, .value = bytes_of_text(sequence == 1 ? "5:first" : "6:second")};
		dht_put(writer, dht_world_now(world), 0, &pair, &item);
		fact = finish(world, writer);
		assert_int_equal(fact.kind, DHT_STORED);
		assert_in_range(fact.count, 1, DHT_NEAREST);
		packets = dht_world_packets(world);
		assert_true(bytes_equal(look(world, reader, &pair.public_key)->value, item.value));
		assert_in_range(dht_world_packets(world) - packets, 1, DHT_QUERIES_MAX);
		assert_int_equal(look(world, writer, &pair.public_key)->sequence, sequence);
	}
	dht_free(writer);
	dht_free(reader);
	dht_world_free(world);
}

static void stored_item_is_found(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 10; seed++)
		check_world(&(struct dht_world_options){.seed = seed, .nodes = seed == 1 ? 1 : 20 * (size_t)seed});
}

static void stored_item_is_found_despite_dead_nodes_and_loss(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 10; seed++)
		check_world(&(struct dht_world_options){.seed = seed, .nodes = 200, .dead = 30, .loss = 5});
}

static void slow_responses_are_accepted(void **state)
{
	static const msec delay[][2] = {{1200, 1200}, {4000, 0}, {0, 4000}, {6000, 6000}, {14000, 14000}};

	(void)state;
	for (size_t i = 0; i < sizeof delay / sizeof *delay; i++)
		check_world(&(struct dht_world_options){.seed = i + 1,
			.nodes = 8,
			.delay = delay[i][0],
			.router_delay = delay[i][1]});
}

static void concurrent_lookups_query_each_router_once(void **state)
{
	struct dht_world *world = dht_world_new(&(struct dht_world_options){.seed = 1, .nodes = 100});
	struct dht *dht = join(world, 1);

	(void)state;
	for (int round = 0; round < 2; round++) {
		for (uint8_t i = 0; i < 4; i++)
			dht_get(dht, dht_world_now(world), i, &(struct id){{i}}, bytes_of_text("salt"));
		for (int i = 0; i < 4; i++)
			assert_in_range(finish(world, dht).count, DHT_NEAREST, DHT_QUERIES_MAX);
		assert_int_equal(dht_world_router_queries(world), DHT_WORLD_ROUTERS);
	}
	dht_free(dht);
	dht_world_free(world);
}

static struct address host(uint8_t number, uint16_t port)
{
	struct address address = {.port = port};

	address_set_ipv4(&address, (const uint8_t[4]){203, 0, 113, number});
	return address;
}

static void dead_contacts_delay_the_routers_by_one_timeout(void **state)
{
	struct dht_world *world = dht_world_new(&(struct dht_world_options){.seed = 1, .nodes = 20});
	struct dht *dht = join(world, 1);

	(void)state;
	for (uint8_t i = 0; i < DHT_CONTACTS_MAX; i++)
		dht_add_contact(dht, &(struct krpc_node){.id = {{(uint8_t)(8 * i)}}, .address = host(i, 1)});
	dht_get(dht, 0, 0, &(struct id){{1}}, bytes_of_text("salt"));
	dht_world_run(world, DHT_TIMEOUT_MIN + 100);
	assert_int_equal(dht_world_router_queries(world), DHT_WORLD_ROUTERS);
	assert_in_range(finish(world, dht).count, DHT_NEAREST, DHT_QUERIES_MAX);
	dht_free(dht);
	dht_world_free(world);
}

/* Returns the last byte of the elected address. The ports always differ. */
static uint8_t cast(struct dht_vote *vote, uint8_t voter, uint8_t seen)
{
	static uint16_t port;
	const struct address from = host(voter, ++port), ours = host(seen, port);

	dht_vote_cast(vote, &from, &ours);
	return vote->elected.ip[15];
}

static void our_address_changes_only_by_a_majority_of_hosts(void **state)
{
	struct dht_vote vote = {.count = 0};

	(void)state;
	assert_int_equal(cast(&vote, 1, 200), 200);
	assert_int_equal(cast(&vote, 2, 100), 200);
	assert_int_equal(cast(&vote, 3, 100), 100);
	for (int i = 0; i < 50; i++)
		assert_int_equal(cast(&vote, 1, 200), 100);
	for (uint8_t i = 4; i < 40; i++)
		assert_int_equal(cast(&vote, i, 100), 100);
	for (uint8_t i = 1; i <= DHT_VOTERS_MAX; i++)
		assert_int_equal(cast(&vote, i, 101), 2 * i > DHT_VOTERS_MAX ? 101 : 100);
}

/* Malicious nodes refer to ten hosts. Each is queried once per lookup, under whatever ids it appears. */
static void false_referrals_cause_bounded_traffic(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 10; seed++) {
		struct dht_world *world = dht_world_new(&(struct dht_world_options){.seed = seed, .nodes = 200, .lying = 50});
		struct dht *dht = join(world, 1);

		for (uint8_t i = 0; i < 5; i++)
			look(world, dht, &(struct id){{i}});
		assert_in_range(dht_world_stray(world), 1, 5 * 10);
		assert_in_range(dht_world_packets(world), 1, 5 * DHT_QUERIES_MAX);
		dht_free(dht);
		dht_world_free(world);
	}
}

static void lookup_ends_without_reachable_nodes(void **state)
{
	struct dht *dht = dht_new(&crypto_ed25519, NULL, 1);
	struct address nobody = {.port = 1};
	struct dht_packet packet, first;
	struct dht_fact fact;
	size_t packets = 0;
	msec now = 0;

	(void)state;
	dht_get(dht, 0, 0, &(struct id){{1}}, bytes_of_text(""));
	assert_true(dht_next_fact(dht, &fact) && fact.kind == DHT_LOOKUP_DONE && fact.count == 0);
	address_set_ipv4(&nobody, (const uint8_t[4]){198, 18, 0, 1});
	dht_add_router(dht, &nobody);
	dht_get(dht, 0, 0, &(struct id){{1}}, bytes_of_text(""));
	assert_true(dht_next_packet(dht, &first));
	for (int i = 0; i < 20 && !dht_next_fact(dht, &fact); i++) {
		now = dht_deadline(dht);
		dht_tick(dht, now);
		for (; dht_next_packet(dht, &packet); packets++) /* repetitions keep the transaction id */
			assert_memory_equal(packet.data, first.data, first.size);
	}
	assert_int_equal(packets, 3);
	assert_int_equal(now, DHT_RESPONSE_WAIT);
	assert_true(fact.kind == DHT_LOOKUP_DONE && fact.count == 0);
	assert_int_equal(dht_deadline(dht), MSEC_NEVER);
	dht_free(dht);
}

/* A public node must not refer us to private addresses, and one host must not appear under several ids. */
static void referrals_are_filtered(void **state)
{
	static struct dht_lookup lookup;
	static const struct {
		uint8_t ip[4], by[4];
		size_t count;
	} row[] = {
		{{8, 8, 8, 8}, {9, 9, 9, 9}, 1},
		{{10, 0, 0, 1}, {9, 9, 9, 9}, 0},
		{{127, 0, 0, 1}, {9, 9, 9, 9}, 0},
		{{192, 168, 1, 1}, {9, 9, 9, 9}, 0},
		{{172, 16, 0, 1}, {9, 9, 9, 9}, 0},
		{{172, 32, 0, 1}, {9, 9, 9, 9}, 1},
		{{169, 254, 0, 1}, {9, 9, 9, 9}, 0},
		{{100, 64, 0, 1}, {9, 9, 9, 9}, 0},
		{{10, 0, 0, 1}, {10, 0, 0, 2}, 1},
		{{127, 0, 0, 1}, {127, 0, 0, 2}, 1},
		{{224, 0, 0, 251}, {127, 0, 0, 2}, 0},
		{{255, 255, 255, 255}, {10, 0, 0, 2}, 0},
		{{0, 0, 0, 0}, {10, 0, 0, 2}, 0},
	};

	(void)state;
	for (size_t i = 0; i < sizeof row / sizeof *row; i++) {
		struct krpc_node node = {.address = {.port = 1}};
		struct address by = {.port = 1};

		address_set_ipv4(&node.address, row[i].ip);
		address_set_ipv4(&by, row[i].by);
		dht_lookup_begin(&lookup, 0, &(struct krpc_id){{0}});
		dht_lookup_add_referral(&lookup, &node, &by);
		node.address.port = 2;
		node.id.byte[0] = 1;
		dht_lookup_add_referral(&lookup, &node, &by);
		assert_int_equal(lookup.count, row[i].count);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(stored_item_is_found),
		cmocka_unit_test(stored_item_is_found_despite_dead_nodes_and_loss),
		cmocka_unit_test(slow_responses_are_accepted),
		cmocka_unit_test(concurrent_lookups_query_each_router_once),
		cmocka_unit_test(dead_contacts_delay_the_routers_by_one_timeout),
		cmocka_unit_test(our_address_changes_only_by_a_majority_of_hosts),
		cmocka_unit_test(false_referrals_cause_bounded_traffic),
		cmocka_unit_test(lookup_ends_without_reachable_nodes),
		cmocka_unit_test(referrals_are_filtered),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
