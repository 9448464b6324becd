/*
 * calm_test.c - a network in which nothing changes sends little, and still notices every failure.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "mesh/discovery/suspicion.h"
#include "tests/sim/sim_spread.h"

#define NODES 40
#define CALM_WITHIN 120000
#define HOPS 300 /* msec for a flood */
/* Msec from the failure of a silent host until all nodes have dropped it. */
#define NOTICED_WITHIN (ANNOUNCE_QUIET + ANNOUNCE_QUIET_SPOKE + ANNOUNCE_ANSWER + SUSPICION_DOUBT + SUSPICION_REFUTE + HOPS)
#define SECOND_ROUND (ANNOUNCE_ANSWER + SUSPICION_DOUBT + HOPS) /* for a node whose tree neighbours failed too */

static bool is_calm(const struct sim *sim)
{
	for (size_t i = 0; i < sim->options.places; i++)
		if (sim->node[i].node && !node_is_calm(sim->node[i].node))
			return false;
	return true;
}

/* Ends at a random point between two pings. */
static void calm_down(struct sim *sim)
{
	msec limit = sim->now + CALM_WITHIN;

	while (!is_calm(sim) && sim->now < limit)
		sim_run_until(sim, sim->now + 1000);
	assert_true(is_calm(sim));
	sim_run_until(sim, sim->now + 2000 + (msec)rng_below(&sim->faults, ANNOUNCE_QUIET));
}

static struct sim *joined_world(uint64_t seed, size_t nodes)
{
	struct sim_options options = sim_defaults;

	options.seed = seed;
	options.places = nodes;
	options.latency_min = 1;
	options.latency_max = 10;
	options.check_every = 50;
	struct sim *sim = sim_new(&options);
	spread_grow(sim, 0);
	sim_run_until(sim, 10000);
	return sim;
}

static struct sim *calm_world(uint64_t seed, size_t nodes)
{
	struct sim *sim = joined_world(seed, nodes);

	calm_down(sim);
	return sim;
}

static void assert_agreed_within(struct sim *sim, msec span)
{
	assert_true(sim_run_until_agreed(sim, sim->now + span, 50));
}

static uint64_t messages(const struct sim *sim)
{
	return sim->count.messages[PROTOCOL_ANNOUNCE] + sim->count.messages[PROTOCOL_CATALOG_SYNC];
}

static uint64_t bytes(const struct sim *sim)
{
	return sim->count.bytes[PROTOCOL_ANNOUNCE] + sim->count.bytes[PROTOCOL_CATALOG_SYNC];
}

static void idle_nodes_send_little_and_never_expire(void **state)
{
	struct sim *sim = calm_world(1, 100);
	uint64_t sent = messages(sim), size = bytes(sim), node_seconds = 100 * CATALOG_PURGE_AFTER / 1000;

	(void)state;
	sim_run_until(sim, sim->now + CATALOG_PURGE_AFTER);
	assert_in_range(messages(sim) - sent, 1, 2 * node_seconds);
	assert_in_range(bytes(sim) - size, 1, 90 * node_seconds);
	assert_true(is_calm(sim) && sim_agreed(sim));
	for (size_t i = 0; i < 100; i++) {
		const struct catalog *catalog = node_catalog(sim->node[i].node);
		const struct catalog_peer *peer;

		assert_int_equal(catalog->events_of[PEER_DEPARTED] + catalog->entries_refused, 0);
		for (size_t at = 0; (peer = catalog_next(catalog, &at)) != NULL;)
			assert_in_range(sim->now - peer->heard_at, 0, ANNOUNCE_INTERVAL_MAX + ANNOUNCE_JITTER_MAX);
	}
	sim_free(sim);
}

static void idle_gossip_of_a_small_network_ignores_the_size_of_entries(void **state)
{
	char tag[64];

	(void)state;
	for (size_t nodes = 3; nodes <= ANNOUNCE_SMALL; nodes += 3) {
		struct sim *sim = joined_world(nodes, nodes);

		for (size_t i = 0; i < nodes; i++) {
			for (unsigned number = 0; number < 300; number++) {
				snprintf(tag, sizeof tag, "as large as a store %u", number);
				node_add_tag(sim->node[i].node, sim->now, tag);
			}
			sim_turn(sim, &sim->node[i]);
		}
		sim_run_until(sim, sim->now + CALM_WITHIN);
		uint64_t size = bytes(sim);
		sim_run_until(sim, sim->now + CATALOG_PURGE_AFTER);
		assert_in_range(bytes(sim) - size, 1, 250 * nodes * CATALOG_PURGE_AFTER / 1000);
		assert_true(sim_agreed(sim));
		sim_free(sim);
	}
}

static void a_crash_is_noticed_within_one_ping_interval(void **state)
{
	struct sim *sim = calm_world(2, NODES);

	(void)state;
	for (size_t i = 0; i < NODES / 2; i++) {
		sim_crash(sim, 2 * i + 1, i % 2 == 0);
		assert_agreed_within(sim, NOTICED_WITHIN);
		calm_down(sim);
	}
	sim_free(sim);
}

static void a_host_with_many_nodes_is_noticed(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 5; seed++) {
		struct sim *sim = calm_world(seed, NODES);

		for (size_t i = NODES - NODES / 4; i < NODES; i++)
			sim_crash(sim, i, true);
		assert_agreed_within(sim, NOTICED_WITHIN + SECOND_ROUND);
		sim_free(sim);
	}
}

static void a_short_pause_drops_no_node(void **state)
{
	struct sim *sim = calm_world(3, NODES);

	(void)state;
	for (size_t i = 0; i < 10; i++) {
		sim_pause(sim, i, 1200);
		sim_run_until(sim, sim->now + NOTICED_WITHIN);
		calm_down(sim);
	}
	for (size_t i = 0; i < NODES; i++)
		assert_int_equal(node_catalog(sim->node[i].node)->events_of[PEER_DEPARTED], 0);
	sim_free(sim);
}

static void a_partition_is_noticed_and_heals(void **state)
{
	struct sim *sim = calm_world(4, NODES);

	(void)state;
	for (size_t a = 0; a < NODES; a++)
		for (size_t b = 0; b < NODES; b++)
			sim_cut(sim, a, b, a % 2 != b % 2);
	sim_run_until(sim, sim->now + 60000);
	for (size_t i = 0; i < NODES; i++)
		assert_int_equal(node_catalog(sim->node[i].node)->live, NODES / 2);
	calm_down(sim);
	sim_heal(sim);
	assert_agreed_within(sim, 12000);
	sim_free(sim);
}

static void a_change_is_not_delayed(void **state)
{
	struct sim *sim = calm_world(5, NODES);
	struct spread spread;

	(void)state;
	spread_change(sim, 0, &spread);
	assert_in_range(spread.took, 1, HOPS);
	sim_free(sim);
}

/* Only anti-entropy carries the entry of this node, so its neighbours must not slow down for long. */
static void a_node_with_a_skewed_clock_stays_listed(void **state)
{
	struct sim *sim = calm_world(6, NODES);

	(void)state;
	sim->node[7].skew = 60000;
	sim_run_until(sim, sim->now + CATALOG_PURGE_AFTER + ANNOUNCE_INTERVAL_MAX);
	for (size_t i = 0; i < NODES; i++)
		assert_int_equal(node_catalog(sim->node[i].node)->events_of[PEER_DEPARTED], 0);
	sim_free(sim);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(idle_nodes_send_little_and_never_expire),
		cmocka_unit_test(idle_gossip_of_a_small_network_ignores_the_size_of_entries),
		cmocka_unit_test(a_crash_is_noticed_within_one_ping_interval),
		cmocka_unit_test(a_host_with_many_nodes_is_noticed),
		cmocka_unit_test(a_short_pause_drops_no_node),
		cmocka_unit_test(a_partition_is_noticed_and_heals),
		cmocka_unit_test(a_change_is_not_delayed),
		cmocka_unit_test(a_node_with_a_skewed_clock_stays_listed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
