/* backoff_test.c - delays grow from the minimum to the maximum. */
#include "core/base/backoff.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void delays_grow_by_the_percentage_up_to_the_maximum(void **state)
{
	const struct backoff backoff = {.min = 500, .max = 3000, .growth_percent = 50};
	const msec expected[] = {500, 750, 1125, 1687, 2530, 3000, 3000};
	msec delay = 0;

	(void)state;
	for (size_t i = 0; i < sizeof expected / sizeof expected[0]; i++) {
		delay = backoff_next(&backoff, delay);
		assert_int_equal(delay, expected[i]);
		assert_int_equal(backoff_after(&backoff, i + 1), expected[i]);
	}
}

static void any_number_of_failures_is_safe(void **state)
{
	const struct backoff backoff = {.min = 1000, .max = 300000, .growth_percent = 100};

	(void)state;
	assert_int_equal(backoff_after(&backoff, 0), 1000);
	assert_int_equal(backoff_after(&backoff, 9), 256000);
	assert_int_equal(backoff_after(&backoff, 10), 300000);
	assert_int_equal(backoff_after(&backoff, UINT64_MAX), 300000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(delays_grow_by_the_percentage_up_to_the_maximum),
		cmocka_unit_test(any_number_of_failures_is_safe),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
