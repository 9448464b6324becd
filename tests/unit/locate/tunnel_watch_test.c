/*
 * tunnel_watch_test.c - when the command of a tunnel counts as stalled.
 */
#include "locate/tunnel_watch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define START 1000000

/* QUIC's retransmissions on a fast path. */
static struct tunnel_watch retransmit(void)
{
	struct tunnel_watch watch = {0};

	for (msec after = 0; after < TUNNEL_WATCH_SILENCE; after = 2 * after + 30)
		(void)tunnel_watch_sent(&watch, START + after);
	return watch;
}

static void unanswered_retransmissions_stall_after_ten_seconds(void **state)
{
	struct tunnel_watch watch = retransmit();

	(void)state;
	assert_int_equal(watch.due, START + 10000);
	assert_false(tunnel_watch_has_stalled(&watch, START + 9999));
	assert_true(tunnel_watch_has_stalled(&watch, START + 10000));
}

static void packets_that_need_no_answer_prove_nothing(void **state)
{
	static const msec sent_after[] = {0, 1, 2, 5000, 30000, 60000, 60100};
	struct tunnel_watch watch = {0};

	(void)state;
	for (size_t i = 0; i < sizeof sent_after / sizeof sent_after[0]; i++)
		assert_false(tunnel_watch_sent(&watch, START + sent_after[i]));
	assert_false(tunnel_watch_has_stalled(&watch, START + 100000));
}

static void a_late_check_waits_once_for_the_pipe(void **state)
{
	struct tunnel_watch watch = retransmit();

	(void)state;
	assert_false(tunnel_watch_has_stalled(&watch, START + 30000));
	assert_true(watch.due > START + 30000);
	assert_true(tunnel_watch_has_stalled(&watch, watch.due + 1000));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(unanswered_retransmissions_stall_after_ten_seconds),
		cmocka_unit_test(packets_that_need_no_answer_prove_nothing),
		cmocka_unit_test(a_late_check_waits_once_for_the_pipe),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
