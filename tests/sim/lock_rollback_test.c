/*
 * lock_rollback_test.c - runs the lock simulation with servers whose disks are rolled back; see lock_swarm.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/sim/lock_sim.h"
#include "tests/sim/seed_runner.h"

enum { ROLLBACKS, PAUSES, COMMANDS, COUNTERS };

static const char *run(uint64_t seed, bool is_verbose, uint64_t *count)
{
	static struct group_result result;

	lock_swarm_run_rollbacks(seed, &(struct group_how){.log = is_verbose ? stdout : NULL}, &result);
	count[ROLLBACKS] += result.saw[SAW_BACKUP_RESTORED];
	count[PAUSES] += result.saw[SAW_LOCKS_PAUSED];
	count[COMMANDS] += result.acknowledged;
	return result.failed ? result.why : NULL;
}

static const char *const counter_name[COUNTERS] = {"rollbacks", "pauses", "commands"};
static const struct seed_runner runner = {run, 80, counter_name, COUNTERS};
static char *program;

static void no_rollback_makes_two_holders(void **unused)
{
	(void)unused;
	assert_int_equal(seed_runner_main(&runner, 1, &program), 0);
}

/* The pause never ended, because the leader had kept its session from a log that it had discarded. */
static void a_server_that_was_contradicted_can_end_a_pause(void **unused)
{
	uint64_t count[COUNTERS] = {0};

	(void)unused;
	assert_null(run(2441, false, count));
	assert_null(run(2912, false, count));
}

static void a_command_does_not_start_with_a_token_from_before_the_pause(void **unused)
{
	uint64_t count[COUNTERS] = {0};

	(void)unused;
	assert_null(run(3582, false, count));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(no_rollback_makes_two_holders),
		cmocka_unit_test(a_server_that_was_contradicted_can_end_a_pause),
		cmocka_unit_test(a_command_does_not_start_with_a_token_from_before_the_pause)};

	program = argv[0];
	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
