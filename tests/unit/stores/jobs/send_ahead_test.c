/* How many records a persistent command may have, for commands of different speeds. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "stores/jobs/send_ahead.h"

#define MOST 32
#define PERIOD ((msec)SEND_AHEAD_PERIOD)

static void a_new_command_gets_one_record(void **state)
{
	struct send_ahead pace = {0};

	(void)state;
	assert_int_equal(send_ahead_limit(&pace, 0, MOST), 1);
	assert_int_equal(send_ahead_limit(&pace, 123456, MOST), 1);
}

static void the_limit_grows_with_each_record_up_to_the_maximum(void **state)
{
	struct send_ahead pace = {0};

	(void)state;
	for (uint64_t finished = 1; finished <= 100; finished++) {
		send_ahead_count(&pace, 5000);
		assert_int_equal(send_ahead_limit(&pace, 5000, MOST), finished < MOST ? finished : MOST);
		assert_int_equal(send_ahead_limit(&pace, 5000, 1), 1);
	}
}

static void a_pause_or_one_slow_record_resets_the_limit(void **state)
{
	struct send_ahead pace = {0};

	(void)state;
	for (int i = 0; i < 1000; i++)
		send_ahead_count(&pace, 10 * PERIOD);
	assert_int_equal(send_ahead_limit(&pace, 12 * PERIOD - 1, MOST), MOST);
	assert_int_equal(send_ahead_limit(&pace, 12 * PERIOD, MOST), 1);
	send_ahead_count(&pace, 12 * PERIOD);
	assert_int_equal(send_ahead_limit(&pace, 12 * PERIOD, MOST), 1);
}

/* So the records behind the running one take less than a period, and a slow command has none. */
static void a_steady_command_gets_the_work_of_one_period(void **state)
{
	(void)state;
	for (msec each = 1; each <= 30 * PERIOD; each++) {
		struct send_ahead pace = {0};

		for (msec now = each; now <= 300 * each; now += each) {
			send_ahead_count(&pace, now);
			msec limit = (msec)send_ahead_limit(&pace, now, UINT64_MAX);

			assert_true((limit - 1) * each < PERIOD);
			assert_true(now < 2 * PERIOD || limit >= PERIOD / each);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_new_command_gets_one_record),
		cmocka_unit_test(the_limit_grows_with_each_record_up_to_the_maximum),
		cmocka_unit_test(a_pause_or_one_slow_record_resets_the_limit),
		cmocka_unit_test(a_steady_command_gets_the_work_of_one_period),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
