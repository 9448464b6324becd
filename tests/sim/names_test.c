/*
 * names_test.c - nodes that know only one host name, which has the addresses of all of them, form one network.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/sim/sim.h"

#define PLACES_MAX 60
#define SEEDS 5

static struct sim *world_of(uint64_t seed, size_t places)
{
	struct sim_options options = sim_defaults;

	options.seed = seed;
	options.places = places;
	options.check_every = 1;
	return sim_new(&options);
}

/* The name has the addresses of `count` places from `first` on, in an order that changes with time. */
static void resolve(struct sim *sim, size_t place, size_t first, size_t count)
{
	struct address address[PLACES_MAX];

	for (size_t i = 0; i < count; i++)
		address[i] = sim_address(first + (i + (size_t)sim->now / 1000) % count);
	node_resolved(sim->node[place].node, sim->now, 0, address, count);
	sim_turn(sim, &sim->node[place]);
}

static void resolve_everywhere(struct sim *sim)
{
	for (size_t i = 0; i < sim->options.places; i++)
		if (sim->node[i].node)
			resolve(sim, i, 0, sim->options.places);
}

static void nodes_that_reach_themselves_first_meet(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct sim *sim = world_of(seed, 4);

		for (size_t i = 0; i < 4; i++) {
			sim_start(sim, i, false);
			sim_bootstrap(sim, i, i);
		}
		resolve_everywhere(sim);
		assert_true(sim_run_until_agreed(sim, 2000, 100));
		sim_free(sim);
	}
}

/* With 2 nodes in each half, these are two pairs. With 12, every node already has enough neighbours. */
static void separate_halves_merge_at_the_next_lookup(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		size_t half = seed == 1 ? 12 : 2, wrong;
		struct sim *sim = world_of(seed, 2 * half);

		for (size_t i = 0; i < 2 * half; i++)
			sim_start(sim, i, false);
		for (size_t i = 0; i < 2 * half; i++) {
			sim_bootstrap(sim, i, i ^ 1);
			resolve(sim, i, i / half * half, half);
		}
		sim_run_until(sim, 10000);
		assert_int_equal(sim_missing(sim, &sim->node[0], &wrong), half);
		resolve(sim, 0, 0, 2 * half);
		assert_true(sim_run_until_agreed(sim, 15000, 100));
		sim_free(sim);
	}
}

static void only_addresses_without_a_member_are_dialled(void **state)
{
	struct sim *sim = world_of(1, 3);
	uint64_t dials;

	(void)state;
	for (size_t i = 0; i < 3; i++) {
		sim_start(sim, i, false);
		sim_bootstrap(sim, i, 0);
	}
	resolve_everywhere(sim);
	sim_run_until(sim, 10000);
	dials = sim->count.dials;
	resolve_everywhere(sim);
	assert_int_equal(sim->count.dials, dials);

	/* Another node takes over an address, and knows no peer. */
	sim_depart(sim, 2);
	sim_run_until(sim, 20000);
	sim_start(sim, 2, false);
	resolve(sim, 1, 0, 3);
	assert_true(sim_run_until_agreed(sim, 22000, 100));
	sim_free(sim);
}

static void a_live_node_is_found_among_many_dead_addresses(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct sim *sim = world_of(seed, PLACES_MAX);
		uint64_t dials;

		sim_start(sim, 0, false);
		sim_start(sim, PLACES_MAX - 1, false);
		sim_bootstrap(sim, 0, 1);
		sim_run_until(sim, 1);
		dials = sim->count.dials;
		resolve(sim, 0, 0, PLACES_MAX);
		assert_int_equal(sim->count.dials - dials, 16);
		while (!sim_run_until_agreed(sim, sim->now + 3000, 500)) {
			assert_in_range(sim->now, 0, 90000);
			resolve(sim, 0, 0, PLACES_MAX);
		}
		sim_free(sim);
	}
}

static void own_answer_settles_only_a_name_without_other_addresses(void **state)
{
	struct sim *sim = world_of(1, 2);

	(void)state;
	sim_start(sim, 0, false);
	sim_bootstrap(sim, 0, 0);
	resolve(sim, 0, 0, 1);
	sim_run_until(sim, 3000);
	assert_false(node_misses_bootstrap(sim->node[0].node, 0));
	resolve(sim, 0, 0, 2);
	sim_run_until(sim, 6000);
	assert_true(node_misses_bootstrap(sim->node[0].node, 0));
	sim_start(sim, 1, false);
	assert_true(sim_run_until_agreed(sim, 15000, 100));
	assert_false(node_misses_bootstrap(sim->node[0].node, 0));
	sim_free(sim);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(nodes_that_reach_themselves_first_meet),
		cmocka_unit_test(separate_halves_merge_at_the_next_lookup),
		cmocka_unit_test(only_addresses_without_a_member_are_dialled),
		cmocka_unit_test(a_live_node_is_found_among_many_dead_addresses),
		cmocka_unit_test(own_answer_settles_only_a_name_without_other_addresses),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
