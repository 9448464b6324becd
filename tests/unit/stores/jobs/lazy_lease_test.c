/*
 * lazy_lease_test.c - how often the guardian of a persistent command gets an order.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "stores/jobs/lazy_lease.h"

#define SPAN 8000

static void short_jobs_share_their_orders(void **state)
{
	struct lazy_lease lease = {0};
	unsigned orders = 0;
	msec last = 0;

	(void)state;
	for (msec now = 1; now <= 1000; now++) {
		msec wanted = now % 2 == 1 ? now + SPAN : MSEC_NEVER, until = lazy_lease_update(&lease, now, wanted);

		assert_true(until <= wanted && until > now + LAZY_LEASE_MARGIN);
		orders += until != last;
		last = until;
	}
	assert_in_range(orders, 1, 2 * 1000 / LAZY_LEASE_DELAY);
	assert_int_equal(lazy_lease_update(&lease, lazy_lease_deadline(&lease), MSEC_NEVER), MSEC_NEVER);
	assert_int_equal(lazy_lease_deadline(&lease), MSEC_NEVER);
}

static void a_near_end_moves_at_once(void **state)
{
	struct lazy_lease lease = {0};

	(void)state;
	assert_int_equal(lazy_lease_update(&lease, 1, SPAN), SPAN);
	assert_int_equal(lazy_lease_update(&lease, 2, 50), 50);
	assert_int_equal(lazy_lease_update(&lease, 3, MSEC_NEVER), MSEC_NEVER);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(short_jobs_share_their_orders),
		cmocka_unit_test(a_near_end_moves_at_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
