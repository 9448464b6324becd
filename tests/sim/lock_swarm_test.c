/*
 * lock_swarm_test.c - runs the first seeds of the lock simulation.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "tests/sim/group_swarm.h"
#include "tests/sim/seed_runner.h"

#define SEEDS 40

static void hundreds_of_clients_never_overlap_or_starve(void **unused)
{
	struct group_runs runs = {.first = 1,
		.seeds = seed_runner_affordable(SEEDS),
		.events = 10000,
		.twice_every = 20,
		.state = "locks",
		.workers = 1};

	(void)unused;
	assert_int_equal(group_swarm_run_many(&runs), 0);
}

/* 1175: fencing tokens decreased after a merge without a holder. 1523: the oracle rejected a server that joined a recovered
 * history. 3282: servers with a stale commit index never joined a recovered history. */
static void seeds_that_failed_once(void **unused)
{
	static const struct group_how locks = {.state = "locks"};
	static const uint64_t seeds[] = {1175, 1523, 3282};
	struct group_result result;

	(void)unused;
	for (size_t i = 0; i < sizeof seeds / sizeof seeds[0]; i++) {
		group_seed_run(seeds[i], 20000, &locks, &result);
		assert_false(result.failed);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(hundreds_of_clients_never_overlap_or_starve),
		cmocka_unit_test(seeds_that_failed_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
