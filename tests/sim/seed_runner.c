/*
 * seed_runner.c - parses the options of a simulator test, and runs its seeds.
 */
#include "tests/sim/seed_runner.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/memory.h"

int seed_runner_main(const struct seed_runner *runner, int argc, char **argv)
{
	uint64_t first = 1, seeds = runner->seeds, failures = 0;
	bool stops = false, is_verbose = false;

	for (int i = 1; i < argc; i++) {
		if (strcmp(argv[i], "--stop") == 0) {
			stops = true;
		} else if (strcmp(argv[i], "--verbose") == 0) {
			is_verbose = true;
		} else if (i + 1 < argc && strcmp(argv[i], "--first") == 0) {
			first = strtoull(argv[++i], NULL, 10);
		} else if (i + 1 < argc && strcmp(argv[i], "--seeds") == 0) {
			seeds = strtoull(argv[++i], NULL, 10);
		} else {
			fprintf(stderr, "usage: %s [--first N] [--seeds N] [--stop] [--verbose]\n", argv[0]);
			return 2;
		}
	}
	uint64_t *count = memory_new(runner->counters * sizeof *count);
	for (uint64_t seed = first; seed < first + seeds && !(stops && failures > 0); seed++) {
		const char *failure = runner->run(seed, is_verbose, count);

		if (failure)
			printf("FAILED seed %" PRIu64 ": %s; replay: %s --first %" PRIu64 " --seeds 1 --verbose\n", seed,
				failure, argv[0], seed);
		failures += failure != NULL;
	}
	for (size_t i = 0; i < runner->counters; i++) {
		bool is_missing = count[i] == 0 && seeds >= runner->seeds && failures == 0;

		printf("%s%s: %" PRIu64 "\n", is_missing ? "FAILED, never occurred: " : "", runner->counter_name[i], count[i]);
		failures += is_missing;
	}
	memory_free(count);
	return failures > 0;
}

uint64_t seed_runner_affordable(uint64_t seeds)
{
	const char *sanitizers = getenv("SANITIZED");

	return (sanitizers && *sanitizers) || getenv("TEST_FEW_SEEDS") ? (seeds + 7) / 8 : seeds;
}
