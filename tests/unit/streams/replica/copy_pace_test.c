/* copy_pace_test.c - the rate of a limited copy. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "streams/replica/copy_pace.h"

#define SPAN 10000 /* msec */

/* Returns the MB/s of a copy whose records have one byte. */
static uint64_t rate_of(msec round_trip)
{
	struct copy_pace pace = {0};
	uint64_t copied = 0;

	for (msec now = 0; now < SPAN; now += copy_pace_end_page(&pace, now)) {
		copied += copy_pace_begin_page(&pace, now, copied, UINT64_MAX);
		now += round_trip;
	}
	return copied / SPAN / 1000;
}

static void the_rate_is_limited_on_any_link(void **unused)
{
	(void)unused;
	assert_in_range(rate_of(0), 60, 66);
	assert_in_range(rate_of(2), 40, 44);
	assert_in_range(rate_of(100), 14, 16);
}

static void later_records_have_no_limit(void **unused)
{
	struct copy_pace pace = {0};

	(void)unused;
	assert_int_equal(copy_pace_begin_page(&pace, 0, 0, 100), COPY_PACE_PAGE);
	assert_int_equal(copy_pace_begin_page(&pace, 1, 99, 500), COPY_PACE_PAGE);
	assert_int_equal(copy_pace_begin_page(&pace, 2, 100, 500), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_rate_is_limited_on_any_link),
		cmocka_unit_test(later_records_have_no_limit),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
