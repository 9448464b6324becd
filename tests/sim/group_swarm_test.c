/* group_swarm_test.c - the first seeds of the swarm of groups, and that a seed repeats itself. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "tests/sim/group_swarm.h"
#include "tests/sim/seed_runner.h"

#define SEEDS 300
#define EVENTS 10000

static void hundreds_of_faulty_groups_lose_nothing(void **unused)
{
	struct group_runs runs = {.first = 1, .seeds = seed_runner_affordable(SEEDS), .events = EVENTS,
		.twice_every = 100, .workers = 1};

	(void)unused;
	assert_int_equal(group_swarm_run_many(&runs), 0);
}

static void a_seed_repeats_itself_and_another_does_not(void **unused)
{
	static const struct group_how silent;
	struct group_result one, again, other;

	(void)unused;
	group_swarm_run(5, EVENTS, &silent, &one);
	group_swarm_run(5, EVENTS, &silent, &again);
	group_swarm_run(6, EVENTS, &silent, &other);
	assert_int_equal(one.hash, again.hash);
	assert_int_equal(one.events, again.events);
	assert_int_not_equal(one.hash, other.hash);
}

/*
 * A fetch that stood still refused what was offered next, because its content was the same: but chunks are asked for by the
 * index of the snapshot, and that had changed. The third is a mistake of the oracle's: of a history that had given way to a
 * second, a member that had not heard of it met a third. In the fourth a leader without a state made itself the only voter.
 * In the fifth a learner went on following a leader that had fallen silent, and then left for another history. In
 * the sixth the swarm destroyed a standby that a lone voter was about to take for its second copy.
 *
 * 522: a command that was withheld from an older leader was acknowledged. 565: `recover` left a gap in the log. 1011: the
 * oracle took a read of a frozen history for a write. 2798: a command that was accepted early excluded an older voter.
 */
static void seeds_that_failed_once(void **unused)
{
	static const struct group_how silent;
	static const uint64_t seeds[] = {500767, 502360, 855159, 848146, 1587, 4960, 522, 565, 1011, 2798};
	struct group_result result;

	(void)unused;
	for (size_t i = 0; i < sizeof seeds / sizeof seeds[0]; i++) {
		group_swarm_run(seeds[i], 2 * EVENTS, &silent, &result);
		assert_false(result.failed);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(hundreds_of_faulty_groups_lose_nothing),
		cmocka_unit_test(a_seed_repeats_itself_and_another_does_not),
		cmocka_unit_test(seeds_that_failed_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
