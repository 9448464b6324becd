/*
 * group_outcome_test.c - which failures hide their cause behind an unknown outcome.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/group/group_outcome.h"

static void only_safe_writes_keep_the_status_of_their_cause(void **state)
{
	(void)state;
	for (enum outcome_cause cause = CAUSE_NONE; cause < OUTCOME_CAUSES; cause++) {
		assert_true(group_outcome_is_indeterminate(OUTCOME_UNKNOWN, cause, 0));
		assert_false(group_outcome_is_indeterminate(OUTCOME_NOT_APPLIED, cause, 0));
	}
	assert_false(group_outcome_is_indeterminate(OUTCOME_UNKNOWN, CAUSE_NO_ANSWER, WRITES_IDEMPOTENT));
	assert_true(group_outcome_is_indeterminate(OUTCOME_UNKNOWN, CAUSE_DENIED, WRITES_IDEMPOTENT));
	assert_true(group_outcome_is_indeterminate(OUTCOME_UNKNOWN, CAUSE_TICKET, WRITES_IDEMPOTENT));
	assert_false(group_outcome_is_indeterminate(OUTCOME_UNKNOWN, CAUSE_DENIED, WRITES_EXPIRE));
	assert_true(group_outcome_is_indeterminate(OUTCOME_UNKNOWN, CAUSE_NO_ANSWER, WRITES_EXPIRE));
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(only_safe_writes_keep_the_status_of_their_cause)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
