/*
 * tunnel_watch_test.c - when the command of a tunnel counts as stalled.
 */
#include "io/locate/tunnel_watch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define START 1000000

static struct tunnel_watch probed_three_times(void)
{
	struct tunnel_watch watch = {0};

	tunnel_watch_sent(&watch, START);
	for (msec after = 2500; after <= 7500; after += 2500) {
		tunnel_watch_sent(&watch, START + after - 1);
		assert_int_equal(tunnel_watch_check(&watch, START + after - 1), TUNNEL_WAIT);
		assert_int_equal(tunnel_watch_check(&watch, START + after), TUNNEL_PROBE);
	}
	return watch;
}

static void unanswered_probes_restart_after_ten_seconds(void **state)
{
	struct tunnel_watch watch = probed_three_times();

	(void)state;
	assert_int_equal(tunnel_watch_check(&watch, START + 9999), TUNNEL_WAIT);
	assert_int_equal(tunnel_watch_check(&watch, START + 10000), TUNNEL_RESTART);
}

static void an_idle_tunnel_is_not_probed(void **state)
{
	(void)state;
	assert_int_equal(tunnel_watch_check(&(struct tunnel_watch){0}, START), TUNNEL_WAIT);
}

static void our_own_stall_restarts_nothing(void **state)
{
	struct tunnel_watch early = {0}, late = probed_three_times();

	(void)state;
	tunnel_watch_sent(&early, START);
	assert_int_equal(tunnel_watch_check(&early, START + 30000), TUNNEL_PROBE);
	assert_int_equal(tunnel_watch_check(&early, early.due), TUNNEL_PROBE);
	assert_int_equal(tunnel_watch_check(&late, START + 30000), TUNNEL_PROBE);
	assert_int_equal(tunnel_watch_check(&late, late.due + 1000), TUNNEL_RESTART);
}

static void peers_get_time_to_return_only_after_a_restart(void **state)
{
	struct tunnel_outage outage = {0};

	(void)state;
	tunnel_outage_end(&outage, START);
	assert_int_equal(outage.recovers_until, 0);
	tunnel_outage_begin(&outage, START + 1000);
	assert_int_equal(outage.recovers_until, START + 61000);
	tunnel_outage_end(&outage, START + 2000);
	assert_int_equal(outage.recovers_until, START + 12000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(unanswered_probes_restart_after_ten_seconds),
		cmocka_unit_test(an_idle_tunnel_is_not_probed),
		cmocka_unit_test(our_own_stall_restarts_nothing),
		cmocka_unit_test(peers_get_time_to_return_only_after_a_restart),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
