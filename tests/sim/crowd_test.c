/*
 * crowd_test.c - a network whose nodes share too little CPU time recovers from a stall, and still drops dead nodes.
 *
 * `crowd_test NODES STARTS_PER_SECOND CPU_PERCENT` prints the figures of another network instead.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <inttypes.h>
#include <stdlib.h>

#include "mesh/discovery/suspicion.h"
#include "tests/sim/sim.h"

#define STALL 3000
#define STEADY 5000   /* msec for which all catalogs must stay complete */
#define STEP 250
#define DETECTION (ANNOUNCE_ANSWER + SUSPICION_DOUBT + SUSPICION_REFUTE)

struct crowd {
	size_t nodes;
	size_t starts_per_second;
	unsigned cpu_percent;
};

/* The work grows with the square of the size, so this is as tight as 250 nodes on two cores. */
static const struct crowd tight = {.nodes = 125, .starts_per_second = 25, .cpu_percent = 50};

static struct sim *start(const struct crowd *crowd, uint64_t seed)
{
	struct sim_options options = sim_defaults;

	options.seed = seed;
	options.places = crowd->nodes;
	options.cpu_percent = crowd->cpu_percent;
	options.latency_min = options.latency_max = 1;
	options.check_every = 500;
	struct sim *sim = sim_new(&options);
	for (size_t i = 0; i < crowd->nodes; i++) {
		sim_run_until(sim, (msec)(i * 1000 / crowd->starts_per_second));
		sim_start(sim, i, false);
		if (i > 0)
			sim_bootstrap(sim, i, 0);
	}
	return sim;
}

static void stall_half(struct sim *sim)
{
	for (size_t i = 1; i < sim->options.places; i += 2)
		sim_pause(sim, i, STALL);
	sim_run_until(sim, sim->now + STALL);
}

/* Returns the msec until the catalogs were complete and stayed so, or more than `limit`. */
static msec settle(struct sim *sim, msec limit)
{
	msec began = sim->now, since = began;

	while (sim->now < since + STEADY && since - began <= limit) {
		sim_run_until(sim, sim->now + STEP);
		if (!sim_agreed(sim))
			since = sim->now;
	}
	return since - began;
}

static uint64_t drops(const struct sim *sim)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < sim->options.places; i++)
		sum += node_catalog(sim->node[i].node)->events_of[PEER_DEPARTED];
	return sum;
}

static void the_network_recovers_from_a_stall_and_is_fast_again(void **state)
{
	struct sim *sim = start(&tight, 1);

	(void)state;
	assert_in_range(settle(sim, 40000), 0, 40000);
	assert_in_range(drops(sim), 0, 99);
	/* The first stall meets the stretched timers of the start, and the second meets normal ones. */
	for (int round = 0; round < 2; round++) {
		stall_half(sim);
		assert_in_range(settle(sim, 20000), 0, 20000);
		sim_run_until(sim, sim->now + 45000);
	}
	sim->options.cpu_percent = 200;
	sim_run_until(sim, sim->now + ANNOUNCE_CALM_AFTER);
	sim_crash(sim, 7, false);
	assert_in_range(settle(sim, 2500), 0, 2500);
	sim_free(sim);
}

static void a_dead_host_is_dropped_while_the_stalls_continue(void **state)
{
	struct sim *sim = start(&tight, 2);
	msec multiplier = (msec)tight.nodes / ANNOUNCE_SMALL + 1;

	(void)state;
	assert_in_range(settle(sim, 40000), 0, 40000);
	sim_crash(sim, 8, true);
	for (msec limit = sim->now + ANNOUNCE_QUIET + multiplier * DETECTION + STALL; sim->now < limit;) {
		stall_half(sim);
		sim_run_until(sim, sim->now + STALL);
	}
	for (size_t i = 0; i < tight.nodes; i++)
		if (i != 8)
			assert_null(catalog_find(node_catalog(sim->node[i].node), &sim->node[8].identity.public_key));
	sim_free(sim);
}

static void print_figures(const struct crowd *crowd)
{
	struct sim *sim = start(crowd, 1);

	for (int stalls = 0; stalls <= 2; stalls++) {
		msec took = settle(sim, 120000);

		printf("%d stalls: %" PRId64 " ms; so far %" PRIu64 " drops, %" PRIu64 " handshakes, %" PRIu64 " CPU s\n",
			stalls, took, drops(sim), sim->connections, sim->cpu_used / 1000000);
		sim_run_until(sim, sim->now + (stalls == 1 ? 60000 : 0));
		stall_half(sim);
	}
	sim_free(sim);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_network_recovers_from_a_stall_and_is_fast_again),
		cmocka_unit_test(a_dead_host_is_dropped_while_the_stalls_continue),
	};

	if (argc != 4)
		return cmocka_run_group_tests(tests, NULL, NULL);
	print_figures(
		&(struct crowd){strtoul(argv[1], NULL, 10), strtoul(argv[2], NULL, 10), (unsigned)strtoul(argv[3], NULL, 10)});
	return 0;
}
