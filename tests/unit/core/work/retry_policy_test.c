/* retry_policy_test.c - the decision after a failed attempt. */
#include "core/work/retry_policy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static const struct retry_policy policy = {6, {30000, 200000}};

static void the_delay_doubles_until_the_attempts_are_used_up(void **state)
{
	const msec expected[] = {30000, 60000, 120000, 200000, 200000};

	(void)state;
	for (uint64_t used = 1; used < policy.attempts; used++) {
		struct retry_decision decision = retry_decide(&policy, used, &WORK_FAILURE(1));

		assert_int_equal(decision.verdict, RETRY_LATER);
		assert_int_equal(decision.delay, expected[used - 1]);
	}
	assert_int_equal(retry_decide(&policy, 6, &WORK_FAILURE(1)).verdict, RETRY_GIVE_UP);
	assert_int_equal(retry_decide(&policy, 7, &WORK_FAILURE(1)).verdict, RETRY_GIVE_UP);
	assert_int_equal(retry_decide(&retry_policy_of_queues, UINT32_MAX, &WORK_FAILURE(1)).delay, 300000);
}

static void a_rejection_uses_up_all_attempts(void **state)
{
	const struct work_failure rejection = {.is_rejected = true, .delay = 5};

	(void)state;
	assert_int_equal(retry_decide(&retry_policy_of_queues, 1, &rejection).verdict, RETRY_GIVE_UP);
}

static void a_requested_delay_replaces_the_backoff_but_adds_no_attempt(void **state)
{
	(void)state;
	assert_int_equal(retry_decide(&policy, 1, &(struct work_failure){.delay = 0}).delay, 0);
	assert_int_equal(retry_decide(&policy, 1, &(struct work_failure){.delay = 900000}).delay, 900000);
	assert_int_equal(retry_decide(&policy, 1, &(struct work_failure){.delay = MSEC_NEVER - 1}).delay, RETRY_DELAY_MAX);
	assert_int_equal(retry_decide(&policy, 6, &(struct work_failure){.delay = 1}).verdict, RETRY_GIVE_UP);
}

static void only_unset_parts_come_from_the_general_policy(void **state)
{
	struct retry_policy merged = retry_policy_merge((struct retry_policy){.attempts = RETRY_UNLIMITED}, policy);

	(void)state;
	assert_true(merged.attempts == RETRY_UNLIMITED && backoff_range_equal(merged.backoff, policy.backoff));
	merged = retry_policy_merge((struct retry_policy){.backoff = {7, 7}}, policy);
	assert_true(merged.attempts == 6 && backoff_range_equal(merged.backoff, (struct backoff_range){7, 7}));
}

static void a_range_is_positive_ascending_and_bounded(void **state)
{
	(void)state;
	assert_true(backoff_range_is_valid((struct backoff_range){1, RETRY_DELAY_MAX}));
	assert_false(backoff_range_is_valid((struct backoff_range){0, 1}));
	assert_false(backoff_range_is_valid((struct backoff_range){2, 1}));
	assert_false(backoff_range_is_valid((struct backoff_range){1, RETRY_DELAY_MAX + 1}));
}

static void an_error_is_cut_between_characters(void **state)
{
	uint8_t text[WORK_ERROR_MAX + 8];

	(void)state;
	memset(text, 'a', sizeof text);
	assert_int_equal(work_error_cut(bytes_of(text, 3)).size, 3);
	assert_int_equal(work_error_cut(bytes_of(text, sizeof text)).size, WORK_ERROR_MAX);
	memcpy(text + WORK_ERROR_MAX - 2, (uint8_t[]){0xe2, 0x82, 0xac}, 3);
	assert_int_equal(work_error_cut(bytes_of(text, sizeof text)).size, WORK_ERROR_MAX - 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_delay_doubles_until_the_attempts_are_used_up),
		cmocka_unit_test(a_rejection_uses_up_all_attempts),
		cmocka_unit_test(a_requested_delay_replaces_the_backoff_but_adds_no_attempt),
		cmocka_unit_test(only_unset_parts_come_from_the_general_policy),
		cmocka_unit_test(a_range_is_positive_ascending_and_bounded),
		cmocka_unit_test(an_error_is_cut_between_characters),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
