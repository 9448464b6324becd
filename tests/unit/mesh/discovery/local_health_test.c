/*
 * local_health_test.c - the signs that raise the multiplier, its limit, and its decay.
 */
#include "mesh/discovery/local_health.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

#define NOW 60000 /* msec, long after the network has grown */

static struct local_health after_delay(size_t nodes, msec delay)
{
	struct local_health health = {0};

	local_health_advance(&health, 0, nodes);
	local_health_advance(&health, NOW, nodes);
	local_health_note_delay(&health, NOW, delay);
	return health;
}

static void the_limit_grows_with_the_network(void **state)
{
	static const unsigned limit[][2] = {{0, 1}, {12, 1}, {13, 2}, {100, 9}, {10000, LOCAL_HEALTH_MULTIPLIER_MAX}};

	(void)state;
	for (size_t i = 0; i < sizeof limit / sizeof limit[0]; i++) {
		struct local_health health = after_delay(limit[i][0], 3600000);

		assert_int_equal(local_health_multiplier(&health), limit[i][1]);
	}
}

static void false_alarms_growth_and_many_suspicions_count_but_routine_does_not(void **state)
{
	struct local_health health = after_delay(1000, LOCAL_HEALTH_LATE - 1);

	(void)state;
	local_health_advance(&health, NOW, 1001);
	local_health_note_suspicions(&health, NOW, 11);
	assert_int_equal(local_health_multiplier(&health), 1);
	local_health_note_false_alarm(&health, NOW);
	assert_int_equal(local_health_multiplier(&health), 2);
	local_health_note_suspicions(&health, NOW, 120);
	assert_int_equal(local_health_multiplier(&health), 11);
	local_health_advance(&health, NOW, 1020);
	assert_int_equal(local_health_multiplier(&health), 16);
	assert_false(local_health_is_overloaded(&health, NOW));
}

static void the_highest_multiplier_decays_within_30_seconds(void **state)
{
	struct local_health health = after_delay(1000, 3000);

	(void)state;
	local_health_advance(&health, NOW + 9000, 1000);
	assert_true(local_health_is_overloaded(&health, NOW + 9000));
	assert_int_equal(local_health_multiplier(&health), LOCAL_HEALTH_MULTIPLIER_MAX);
	local_health_advance(&health, NOW + 30000, 1000);
	assert_false(local_health_is_overloaded(&health, NOW + 30000));
	assert_int_equal(local_health_multiplier(&health), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_limit_grows_with_the_network),
		cmocka_unit_test(false_alarms_growth_and_many_suspicions_count_but_routine_does_not),
		cmocka_unit_test(the_highest_multiplier_decays_within_30_seconds),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
