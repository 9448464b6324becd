/* A lease that was granted before the host was suspended must not allow a command afterwards. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "streams/protocol/member_lease.h"

static void a_suspension_voids_earlier_leases_and_no_later_one(void **state)
{
	struct lease_clock clock = {0};

	(void)state;
	lease_clock_update(&clock, 1000, 5000);
	lease_clock_update(&clock, 2000, 6001);
	assert_int_equal(lease_clock_convert(&clock, 2000 + MEMBER_LEASE_VALID), 6000 + MEMBER_LEASE_VALID);
	lease_clock_update(&clock, 2000, 66000);
	assert_true(lease_clock_convert(&clock, 2000 + MEMBER_LEASE_VALID) < 66000);
	assert_int_equal(lease_clock_convert(&clock, 3000 + MEMBER_LEASE_VALID), 67000 + MEMBER_LEASE_VALID);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_suspension_voids_earlier_leases_and_no_later_one)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
