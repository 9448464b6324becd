/*
 * seed_runner.h - the command line of a simulator test: runs a range of seeds, and checks that each rare event occurred.
 */
#ifndef SIM_SEED_RUNNER_H
#define SIM_SEED_RUNNER_H

#include <stddef.h>
#include <stdint.h>

struct seed_runner {
	/* Adds the seed's events to count[]. Returns NULL, or a text that says what failed. */
	const char *(*run)(uint64_t seed, bool is_verbose, uint64_t *count);
	uint64_t seeds;   /* the default; a run of at least as many fails if a counter stays zero */
	const char *const *counter_name;
	size_t counters;
};

/* Accepts --first N, --seeds N, --stop and --verbose. Returns the exit status. */
int seed_runner_main(const struct seed_runner *runner, int argc, char **argv);

/* Returns `seeds`, or an eighth of them with TEST_FEW_SEEDS or under sanitizers, which are about that much slower. */
uint64_t seed_runner_affordable(uint64_t seeds);

#endif
