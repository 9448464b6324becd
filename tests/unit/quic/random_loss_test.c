/*
 * random_loss_test.c - which paths make a sender restart its congestion control.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "quic/random_loss.h"

static const struct random_loss_rtt no_queue = {50, 55};

/* Sends a packet and an acknowledgement every `gap` msec, for 13 seconds. */
static unsigned restarts(msec gap, unsigned loss_percent, struct random_loss_rtt rtt)
{
	struct random_loss loss = {0};
	unsigned count = 0, packets = 0;

	for (msec now = 0; now < 13000; now += gap) {
		random_loss_sent(&loss, now, 1400, packets++ % 100 < loss_percent ? 0 : 1360);
		random_loss_sent(&loss, now, 40, 0);
		count += random_loss_check(&loss, now, rtt);
	}
	return count;
}

static void random_loss_restarts_after_every_second_sample(void **state)
{
	(void)state;
	assert_int_equal(restarts(1, 3, no_queue), 6);
	assert_int_equal(restarts(1, 3, (struct random_loss_rtt){150, 160}), 2);
	assert_int_equal(restarts(10, 3, no_queue), 3);
}

static void low_loss_or_few_packets_cause_no_restart(void **state)
{
	(void)state;
	assert_int_equal(restarts(1, 0, no_queue), 0);
	assert_int_equal(restarts(1, 1, no_queue), 0);
	assert_int_equal(restarts(100, 3, no_queue), 0);
}

static void congestion_causes_no_restart(void **state)
{
	(void)state;
	assert_int_equal(restarts(1, 3, (struct random_loss_rtt){50, 95}), 0);
	assert_int_equal(restarts(1, 30, no_queue), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(random_loss_restarts_after_every_second_sample),
		cmocka_unit_test(low_loss_or_few_packets_cause_no_restart),
		cmocka_unit_test(congestion_causes_no_restart),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
