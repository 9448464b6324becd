#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "core/base/breaker.h"

static void two_bad_jobs_do_not_open_it(void **state)
{
	struct breaker breaker = {0};

	(void)state;
	for (uint64_t i = 0; i < 10; i++)
		assert_false(breaker_fail(&breaker, 100, i % 2));
	assert_int_equal(breaker_resume_at(&breaker, true), 0);
}

static void the_pause_grows_until_a_success(void **state)
{
	struct breaker breaker = {0};

	(void)state;
	for (uint64_t i = 1; i <= BREAKER_JOBS; i++)
		assert_int_equal(breaker_fail(&breaker, 100, i), i == BREAKER_JOBS);
	assert_int_equal(breaker_resume_at(&breaker, true), 1100);
	assert_int_equal(breaker_resume_at(&breaker, false), 101);
	for (int i = 0; i < 20; i++)
		assert_false(breaker_fail(&breaker, 200, 1));
	assert_int_equal(breaker_resume_at(&breaker, true), 30200);
	assert_int_equal(breaker_resume_at(&breaker, false), 450);
	breaker_succeed(&breaker);
	assert_false(breaker_is_open(&breaker));
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(two_bad_jobs_do_not_open_it),
		cmocka_unit_test(the_pause_grows_until_a_success)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
