/* store_limits_test.c - the advised values of limits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "consensus/state/store_limits.h"
#include "core/wire/limits.h"

static void a_raised_limit_has_room_for_the_refused_write(void **state)
{
	struct store_info info = {.settings = {.quota = 64 * KIB, .capacity = 100}, .entries = 100, .bytes = 60 * KIB};

	(void)state;
	assert_int_equal(store_limits_raise(&info, SETTING_CAPACITY, 1).capacity, 200);
	assert_int_equal(store_limits_raise(&info, SETTING_CAPACITY, 1).named, SETTING_BIT(SETTING_CAPACITY));
	assert_int_equal(store_limits_raise(&info, SETTING_QUOTA, 0).quota, 128 * KIB);
	assert_int_equal(store_limits_raise(&info, SETTING_QUOTA, MIB).quota, 2 * MIB);
	info.entries = UINT64_MAX - 1;
	assert_true(store_limits_raise(&info, SETTING_CAPACITY, 1).capacity > UINT64_MAX / 2);
	info.settings.quota = 0;
	assert_int_equal(store_limits_raise(&info, SETTING_QUOTA, 1).named, 0);
}

static void a_halved_retention_keeps_its_age_and_is_never_zero(void **state)
{
	struct store_info info = {.settings.keep = {UINT64_MAX, 5000, false}, .bytes = 21 * MIB};

	(void)state;
	assert_int_equal(store_limits_halve_retention(&info, 0).keep.bytes, 10 * MIB);
	assert_int_equal(store_limits_halve_retention(&info, 0).keep.age, 5000);
	assert_int_equal(store_limits_halve_retention(&info, 10 * MIB).named, SETTING_BIT(SETTING_KEEP));
	assert_int_equal(store_limits_halve_retention(&info, 11 * MIB).named, 0);
	info.settings.keep.bytes = MIB;
	assert_int_equal(store_limits_halve_retention(&info, 0).keep.bytes, 512 * KIB);
	info.bytes = 0;
	assert_int_equal(store_limits_halve_retention(&info, 0).keep.bytes, KIB);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_raised_limit_has_room_for_the_refused_write),
		cmocka_unit_test(a_halved_retention_keeps_its_age_and_is_never_zero),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
