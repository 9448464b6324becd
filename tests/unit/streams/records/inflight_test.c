/* inflight_test.c - counting the records in unacknowledged bytes. */
#include "streams/records/inflight.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void a_message_is_in_flight_until_its_last_byte_is_acknowledged(void **state)
{
	struct inflight inflight = {.count = 0};

	(void)state;
	assert_int_equal(inflight_records(&inflight, 0), 0);
	inflight_send(&inflight, 0, 10, 0); /* a message without records */
	inflight_send(&inflight, 10, 100, 7);
	inflight_send(&inflight, 110, 50, 3);
	inflight_send(&inflight, 160, 5, 0);
	assert_int_equal(inflight_records(&inflight, 165), 10);
	assert_int_equal(inflight_records(&inflight, 56), 10);
	assert_int_equal(inflight_records(&inflight, 55), 3);
	assert_int_equal(inflight_records(&inflight, 6), 3);
	assert_int_equal(inflight_records(&inflight, 5), 0);
}

/* The count is never too small, at most twice the true number, and exact with few messages in flight. */
static void many_messages_are_counted_roughly(void **state)
{
	(void)state;
	for (size_t window = 1; window <= 5000; window = window * 3 / 2 + 1) {
		struct inflight inflight = {.count = 0};
		size_t outstanding = 0;

		for (int i = 0; i < 10000; i++) {
			uint64_t records;

			inflight_send(&inflight, outstanding, 10, 2);
			outstanding = outstanding + 10 > 10 * window ? 10 * window : outstanding + 10;
			records = inflight_records(&inflight, outstanding);
			assert_true(records >= outstanding / 5);
			assert_true(records <= outstanding / 5 + (window <= INFLIGHT_MARKS / 2 ? 0 : outstanding / 5));
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_message_is_in_flight_until_its_last_byte_is_acknowledged),
		cmocka_unit_test(many_messages_are_counted_roughly),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
