/*
 * trail_test.c - which admissions and refusals are logged.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "mesh/access/trail.h"

static const struct host_certificate web1 = {.serial = 1}, web2 = {.serial = 2};

static void each_certificate_address_and_outcome_is_logged_once_a_day(void **state)
{
	struct address from = {.ip = {1}, .port = 1};
	struct trail trail = {0};

	(void)state;
	assert_int_equal(trail_add(&trail, 0, &web1, &from, OK), TRAIL_LOG);
	assert_int_equal(trail_add(&trail, 0, &web2, &from, OK), TRAIL_LOG);
	assert_int_equal(trail_add(&trail, 0, &web1, &from, ERROR_PEER_REVOKED), TRAIL_LOG);
	from.port++;
	assert_int_equal(trail_add(&trail, TRAIL_DAY - 1, &web1, &from, OK), TRAIL_SKIP);
	assert_int_equal(trail_add(&trail, TRAIL_DAY, &web1, &from, OK), TRAIL_LOG);
	trail_fini(&trail);
}

static void a_flood_hides_no_other_host(void **state)
{
	struct address from = {0};
	struct trail trail = {0};

	(void)state;
	for (uint32_t i = 1; i <= TRAIL_ADDRESSES_MAX; i++) {
		assert_int_equal(trail_add(&trail, 0, NULL, &from, OK), i < TRAIL_ADDRESSES_MAX ? TRAIL_LOG : TRAIL_LOG_LAST);
		bytes_put_be32(from.ip, i);
	}
	assert_int_equal(trail_add(&trail, 0, NULL, &from, OK), TRAIL_SKIP);
	assert_int_equal(trail_add(&trail, 0, &web1, &from, OK), TRAIL_LOG);
	trail_fini(&trail);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_certificate_address_and_outcome_is_logged_once_a_day),
		cmocka_unit_test(a_flood_hides_no_other_host),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
