/*
 * reply_timer_test.c - the timeout for a state machine's reply adapts to the replies so far.
 */
#include "consensus/state/reply_timer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void each_reply_restarts_the_full_timeout(void **state)
{
	struct reply_timer timer = {.pattern = REPLIES_ALWAYS};

	(void)state;
	assert_int_equal(reply_timer_deadline(&timer, 1000), 3000);
	reply_timer_on_reply(&timer, 2500, 1, 1000);
	assert_int_equal(reply_timer_deadline(&timer, 1000), 4500);
	assert_int_equal(reply_timer_deadline(&timer, 9000), 11000);
}

static void only_the_first_omitted_reply_costs_the_full_timeout(void **state)
{
	struct reply_timer timer = {.pattern = REPLIES_ALWAYS};
	msec now = 1010;

	(void)state;
	reply_timer_on_reply(&timer, now, 1, 1000);
	for (uint64_t position = 2; position <= 11; position++) {
		now = reply_timer_deadline(&timer, now);
		reply_timer_on_timeout(&timer, position);
	}
	assert_int_equal(now, 1010 + 2000 + 9 * (250 + 8 * 10));
}

static void a_skipped_reply_shortens_the_timeout(void **state)
{
	struct reply_timer timer = {.pattern = REPLIES_ALWAYS};

	(void)state;
	reply_timer_on_skip(&timer);
	reply_timer_on_reply(&timer, 1020, 2, 1000);
	assert_int_equal(reply_timer_deadline(&timer, 5000), 5000 + 250 + 8 * 20);
}

static void a_late_reply_restores_the_full_timeout(void **state)
{
	struct reply_timer timer = {.pattern = REPLIES_ALWAYS};

	(void)state;
	reply_timer_on_reply(&timer, 1000, 1, 1000);
	reply_timer_on_timeout(&timer, 2);
	assert_int_equal(reply_timer_deadline(&timer, 5000), 5250);
	reply_timer_on_reply(&timer, 4000, 2, 4000);
	assert_int_equal(reply_timer_deadline(&timer, 5000), 7000);
}

static void a_silent_state_machine_is_not_awaited_until_it_replies(void **state)
{
	struct reply_timer timer = {.pattern = REPLIES_ALWAYS};

	(void)state;
	reply_timer_on_timeout(&timer, 1);
	assert_int_equal(reply_timer_deadline(&timer, 5000), 5000);
	reply_timer_on_reply(&timer, 6000, 1, 6000);
	assert_int_equal(reply_timer_deadline(&timer, 7000), 7250);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_reply_restarts_the_full_timeout),
		cmocka_unit_test(only_the_first_omitted_reply_costs_the_full_timeout),
		cmocka_unit_test(a_skipped_reply_shortens_the_timeout),
		cmocka_unit_test(a_late_reply_restores_the_full_timeout),
		cmocka_unit_test(a_silent_state_machine_is_not_awaited_until_it_replies),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
