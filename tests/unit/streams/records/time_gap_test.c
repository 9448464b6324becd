/* The start of a read by time, after a deletion. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "streams/records/time_gap.h"
#include "streams/replica/stream_extents.h"

static const struct age_limit since_900 = {.wall = 1000, .age = 100};

static void only_a_deleted_record_that_may_be_within_the_limit_is_a_gap(void **state)
{
	(void)state;
	assert_int_equal(time_gap_start(5, 5, 900, since_900), 4);
	assert_int_equal(time_gap_start(5, 5, 0, since_900), 4);
	assert_int_equal(time_gap_start(5, 5, 899, since_900), 5);
	assert_int_equal(time_gap_start(6, 5, 0, since_900), 6);
	assert_int_equal(time_gap_start(0, 0, 0, since_900), 0);
}

static void a_trim_dates_the_deleted_records_by_their_last_extent(void **state)
{
	struct stream_extents extents = {0};

	(void)state;
	for (msec written = 100; written <= 300; written += 100)
		stream_extents_append(&extents, &(struct stream_batch){.count = 2, .written = written},
			(struct stream_retention){.bytes = UINT64_MAX, .age = MSEC_NEVER});
	stream_extents_trim(&extents, 0);
	assert_int_equal(extents.deleted_until, 0);
	stream_extents_trim(&extents, 2);
	assert_int_equal(extents.deleted_until, 100);
	stream_extents_trim(&extents, 5);
	assert_int_equal(extents.deleted_until, 300);
	stream_extents_fini(&extents);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_deleted_record_that_may_be_within_the_limit_is_a_gap),
		cmocka_unit_test(a_trim_dates_the_deleted_records_by_their_last_extent),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
