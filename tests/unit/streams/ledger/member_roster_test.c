/* The members that a pause waits for. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "streams/ledger/group_mode.h"
#include "streams/ledger/member_roster.h"

static void a_member_is_unknown_from_the_loss_of_its_records_until_it_reports(void **state)
{
	struct member_roster roster = {.entries.count = 0};

	(void)state;
	member_roster_leave(&roster, member_roster_join(&roster, 1, 1), ROSTER_DROPS_IDLE);
	assert_int_equal(roster.entries.count, 0);
	member_roster_leave(&roster, member_roster_join(&roster, 1, 2), ROSTER_DROPS_WITH_RECORDS);
	member_roster_leave(&roster, member_roster_join(&roster, 1, 3), ROSTER_DROPS_IDLE);
	struct roster_entry *entry = member_roster_join(&roster, 1, 4);

	assert_null(member_roster_join(&roster, 1, 5));
	member_roster_forget_lost(&roster);
	assert_int_equal(member_roster_count_unknown(&roster), 1);
	member_roster_report(entry, 1);
	assert_true(member_roster_count_unknown(&roster) == 0 && member_roster_has_carried(&roster));
	member_roster_leave(&roster, entry, ROSTER_DROPS_IDLE);
	assert_int_equal(member_roster_count_unknown(&roster), 1);
	member_roster_leave(&roster, member_roster_join(&roster, 1, 6), ROSTER_PARTS);
	assert_int_equal(roster.entries.count, 0);
	member_roster_fini(&roster);
}

static void a_crash_loop_fills_a_bounded_list_that_only_an_operator_clears(void **state)
{
	struct member_roster roster = {.entries.count = 0};
	const uint64_t crashes = 4 * GROUP_LESSEES_MAX;

	(void)state;
	for (uint64_t key = 1; key <= crashes; key++)
		member_roster_leave(&roster, member_roster_join(&roster, key, key), ROSTER_DROPS_WITH_RECORDS);
	assert_true(roster.entries.count < GROUP_LESSEES_MAX);
	for (uint64_t key = 1; key <= crashes; key++)
		member_roster_leave(&roster, member_roster_join(&roster, key, key), ROSTER_PARTS);
	assert_int_equal(member_roster_count_unknown(&roster), 1);
	member_roster_forget_lost(&roster);
	assert_int_equal(roster.entries.count, 0);
	member_roster_fini(&roster);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_member_is_unknown_from_the_loss_of_its_records_until_it_reports),
		cmocka_unit_test(a_crash_loop_fills_a_bounded_list_that_only_an_operator_clears)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
