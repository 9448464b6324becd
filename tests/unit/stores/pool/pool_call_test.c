/* pool_call_test.c - the steps of a request to the registry, and `create` on an existing store. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "stores/pool/pool_call.h"
#include "stores/pool/pool_settings.h"

static const struct store_settings founded = {SETTING_BIT(SETTING_REPLICAS) | SETTING_BIT(SETTING_CAPACITY), .replicas = 3,
	.capacity = 10};
static struct pool_answer answer;

static void answer_with(struct pool_call *call, msec now, enum pool_verdict verdict, enum pool_phase phase)
{
	answer.verdict = verdict;
	answer.records = 1;
	answer.record[0] = (struct pool_record){.spec = pool_settings_to_spec("pqueue", "jobs", &founded), .phase = phase};
	pool_call_on_answer(call, now, &answer);
}

static void a_call_proposes_polls_and_ends_at_its_deadline(void **state)
{
	struct pool_call call = {.progress.request.verb = POOL_CREATE, .until = 5000};

	(void)state;
	answer_with(&call, 0, POOL_NEEDS_CHANGE, POOL_FOUNDING);
	assert_true(call.step == POOL_CALL_PROPOSES && call.resume_at == 0);
	pool_call_on_result(&call, 0, ERROR_TIMEOUT, bytes_of(NULL, 0));
	while (call.step == POOL_CALL_QUERIES) {
		msec now = call.resume_at;

		answer_with(&call, now, POOL_AWAITS_FOUNDERS, POOL_FOUNDING);
		assert_in_range(call.resume_at - now, now < call.until, POOL_CALL_PAUSE_MAX);
	}
	assert_true(call.step == POOL_CALL_IS_OVER && call.verdict == POOL_AWAITS_FOUNDERS && call.resume_at == call.until);
}

static void only_a_named_setting_that_cannot_be_edited_is_judged_by_the_record(void **state)
{
	struct pool_call call = {.progress.request.verb = POOL_CREATE, .until = MSEC_NEVER};

	(void)state;
	answer_with(&call, 0, POOL_DIFFERS, POOL_FOUNDING);
	assert_int_equal(call.verdict, POOL_AWAITS_FOUNDERS);
	answer_with(&call, 0, POOL_DIFFERS, POOL_LIVE);
	assert_true(call.verdict == POOL_DONE && !pool_call_needs_settings(&call));
	store_settings_set_number(&call.progress.compared, SETTING_CAPACITY, 20);
	answer_with(&call, 0, POOL_DIFFERS, POOL_LIVE);
	assert_true(call.verdict == POOL_DONE && pool_call_needs_settings(&call));
	store_settings_set_number(&call.progress.compared, SETTING_TIMING, STORE_TIMING_WAN);
	answer_with(&call, 0, POOL_DIFFERS, POOL_LIVE);
	assert_int_equal(call.verdict, POOL_DIFFERS);
}

static void the_store_overrides_its_record_except_for_the_placement_during_an_upgrade(void **state)
{
	const struct pool_record record = {.spec = pool_settings_to_spec("pqueue", "jobs", &founded)};
	struct store_info info = {.settings = {founded.named, .replicas = 5, .capacity = 20}};

	(void)state;
	assert_int_equal(pool_call_present(&record, NULL).capacity, 10);
	assert_int_equal(pool_call_present(&record, &info).capacity, 20);
	assert_int_equal(pool_call_present(&record, &info).replicas, 3);
	info.is_editable = true;
	assert_int_equal(pool_call_present(&record, &info).replicas, 5);
}

static void an_edit_ends_when_a_later_one_changes_the_replicas(void **state)
{
	struct pool_call call = {.until = MSEC_NEVER,
		.progress.request = {.verb = POOL_SCALE, .spec.replicas = 5, .edit_index = 7}};

	(void)state;
	answer_with(&call, 0, POOL_AWAITS_MOVES, POOL_LIVE); /* the record is older than the edit */
	assert_int_equal(call.step, POOL_CALL_QUERIES);
	answer.record[0].index = 8;
	answer.record[0].spec.replicas = 5; /* a later edit of another setting */
	pool_call_on_answer(&call, 0, &answer);
	assert_int_equal(call.step, POOL_CALL_QUERIES);
	answer.record[0].index = 7; /* the client may have read the index of the later edit */
	answer.record[0].spec.replicas = 3;
	answer.verdict = POOL_DONE;
	pool_call_on_answer(&call, 0, &answer);
	assert_true(call.step == POOL_CALL_IS_OVER && call.verdict == POOL_IS_SUPERSEDED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_call_proposes_polls_and_ends_at_its_deadline),
		cmocka_unit_test(only_a_named_setting_that_cannot_be_edited_is_judged_by_the_record),
		cmocka_unit_test(the_store_overrides_its_record_except_for_the_placement_during_an_upgrade),
		cmocka_unit_test(an_edit_ends_when_a_later_one_changes_the_replicas),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
