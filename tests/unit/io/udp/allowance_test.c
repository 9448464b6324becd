/*
 * allowance_test.c - what was spent comes back, in time.
 */
#include "io/udp/allowance.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define NOW 1000
#define MOST 5
#define PACE 10
#define DEBT 100

static const struct allowance_rule rule = {.most = MOST, .pace = PACE, .debt_max = DEBT};

static void spend(struct allowances *allowances, uint64_t key, unsigned count)
{
	while (count-- > 0)
		allowances_spend(allowances, key, NOW);
}

static void it_is_spent_and_comes_back(void **state)
{
	struct allowances allowances;

	(void)state;
	allowances_init(&allowances, &rule, 2);
	assert_false(allowances_are_spent(&allowances, 1, NOW));
	spend(&allowances, 1, MOST - 1);
	assert_false(allowances_are_spent(&allowances, 1, NOW));
	spend(&allowances, 1, 1);
	assert_true(allowances_are_spent(&allowances, 1, NOW));
	assert_false(allowances_are_spent(&allowances, 2, NOW));
	assert_true(allowances_are_spent(&allowances, 1, NOW + PACE - 1));
	assert_false(allowances_are_spent(&allowances, 1, NOW + PACE));
	allowances_spend(&allowances, 1, NOW + PACE);
	assert_true(allowances_are_spent(&allowances, 1, NOW + PACE));
	allowances_restore(&allowances, 1);
	assert_false(allowances_are_spent(&allowances, 1, NOW));
	allowances_restore(&allowances, 1);
	allowances_fini(&allowances);
}

static void debts_are_limited(void **state)
{
	struct allowances allowances;

	(void)state;
	allowances_init(&allowances, &rule, 2);
	spend(&allowances, 1, 1000);
	assert_true(allowances_are_spent(&allowances, 1, NOW + PACE + DEBT - 1));
	assert_false(allowances_are_spent(&allowances, 1, NOW + PACE + DEBT));
	allowances_fini(&allowances);
}

/* Whoever has spent least is forgotten for others. */
static void memory_is_bounded(void **state)
{
	struct allowances allowances;

	(void)state;
	allowances_init(&allowances, &rule, 3);
	spend(&allowances, 1, MOST);
	for (uint64_t other = 2; other < 100; other++)
		spend(&allowances, other, 1);
	assert_int_equal(allowances.count, 3);
	assert_true(allowances_are_spent(&allowances, 1, NOW));
	allowances_spend(&allowances, 100, NOW + 2 * PACE);   /* the others have everything back */
	assert_int_equal(allowances.count, 3);
	assert_true(allowances_are_spent(&allowances, 1, NOW));
	allowances_fini(&allowances);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(it_is_spent_and_comes_back),
		cmocka_unit_test(debts_are_limited),
		cmocka_unit_test(memory_is_bounded),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
