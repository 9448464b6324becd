/* disk_budget_test.c - the arithmetic of a store's disk space. group_memory_test.c has admission and several stores. */
#include "consensus/state/disk_budget.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MIB (UINT64_C(1) << 20)
#define SPACE_MAX (UINT64_C(1) << 50)

static uint64_t next_size(uint64_t size)
{
	return size + size / 16 + 1;
}

static void the_largest_snapshot_is_the_last_one_that_fits(void **unused)
{
	(void)unused;
	assert_int_equal(disk_budget_snapshot_max(0), 0);
	assert_int_equal(disk_budget_snapshot_max(disk_budget_need(0) - 1), 0);
	for (uint64_t space = disk_budget_need(0); space < SPACE_MAX; space = next_size(space)) {
		uint64_t most = disk_budget_snapshot_max(space);

		assert_true(disk_budget_need(most) <= space);
		assert_true(disk_budget_need(most + 1) > space);
	}
}

static void a_store_may_fill_nearly_a_third_of_a_large_disk(void **unused)
{
	(void)unused;
	assert_in_range(disk_budget_snapshot_max(3000 * MIB), 990 * MIB, 1000 * MIB);
}

/* Otherwise a full store could not delete anything. */
static void two_snapshots_and_the_log_fit_at_every_admitted_size(void **unused)
{
	(void)unused;
	for (uint64_t space = disk_budget_need(0); space < SPACE_MAX; space = next_size(space))
		for (uint64_t eighths = 0; eighths <= 8; eighths++) {
			uint64_t snapshot = disk_budget_snapshot_max(space) * eighths / 8;

			assert_true(2 * snapshot + 2 * disk_budget_log_max(space, snapshot) <= space);
		}
}

static void a_store_without_space_still_has_a_log_between_its_snapshots(void **unused)
{
	(void)unused;
	assert_true(disk_budget_log_max(0, 0) >= MIB / 2);
	assert_true(disk_budget_log_max(0, 800 * MIB) >= 100 * MIB);
}

static void unlimited_space_limits_nothing(void **unused)
{
	(void)unused;
	assert_true(disk_budget_snapshot_max(UINT64_MAX) > SPACE_MAX);
	assert_true(disk_budget_log_max(UINT64_MAX, SPACE_MAX) > SPACE_MAX);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_largest_snapshot_is_the_last_one_that_fits),
		cmocka_unit_test(a_store_may_fill_nearly_a_third_of_a_large_disk),
		cmocka_unit_test(two_snapshots_and_the_log_fit_at_every_admitted_size),
		cmocka_unit_test(a_store_without_space_still_has_a_log_between_its_snapshots),
		cmocka_unit_test(unlimited_space_limits_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
