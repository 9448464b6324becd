/* The limit of a job with shared runs, and the jitter. Replicas apply both, so the expected numbers must never change. */
#include "core/work/attempt_rule.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void a_shared_run_raises_a_limit_that_exists(void **state)
{
	(void)state;
	assert_int_equal(attempt_limit(5, 3), 8);
	assert_int_equal(attempt_limit(0, 3), 0);
	assert_int_equal(attempt_limit(RETRY_UNLIMITED, 3), RETRY_UNLIMITED);
}

static void jitter_covers_a_quarter_of_the_backoff(void **state)
{
	msec least = MSEC_NEVER, most = 0;

	(void)state;
	for (uint64_t job = 0; job < 10000; job++) {
		least = msec_min(least, attempt_jitter(1000, job, 1));
		most = msec_max(most, attempt_jitter(1000, job, 1));
	}
	assert_int_equal(least, 1000);
	assert_int_equal(most, 1250);
	assert_int_equal(attempt_jitter(60000, 17, 1), 73500);
	assert_int_equal(attempt_jitter(60000, 17, 2), 70906);
	assert_int_equal(attempt_jitter(RETRY_DELAY_MAX, 17, 1), RETRY_DELAY_MAX);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_shared_run_raises_a_limit_that_exists),
		cmocka_unit_test(jitter_covers_a_quarter_of_the_backoff)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
