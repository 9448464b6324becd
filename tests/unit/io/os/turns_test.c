/*
 * turns_test.c - a turn excludes other threads, but not forever.
 */
#include "io/os/turns.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void an_overdue_turn_stops_no_other_thread(void **state)
{
	(void)state;
	assert_true(turn_take(TURN_COPY));
	assert_false(turn_take(TURN_COPY));
	assert_true(turn_take(TURN_SPARSE));
	turn_end(TURN_SPARSE);
	turn_end(TURN_COPY);
	assert_true(turn_take(TURN_COPY));
	turn_end(TURN_COPY);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(an_overdue_turn_stops_no_other_thread)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
