/*
 * write_pipeline_test.c - the retry decision and the ranges of a write pipeline, for given results.
 */
#include "client/group/write_pipeline.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "consensus/service/unit.h"

/* Sends `count` writes. Write N has the input N and the ticket N. */
static void start(struct write_pipeline *pipeline, enum pipeline_mode mode, uint64_t count)
{
	struct client_request request;

	write_pipeline_init(pipeline, mode);
	for (uint64_t i = 1; i <= count; i++)
		write_pipeline_add(pipeline, i, i, 1, bytes_of(&i, sizeof i));
	for (uint64_t i = 1; i <= count; i++) {
		assert_false(write_pipeline_wants_input(pipeline));
		assert_non_null(write_pipeline_next(pipeline, &request));
		assert_true(bytes_equal(request.bytes, bytes_of(&i, sizeof i)));
		assert_int_equal(request.is_chained, mode == PIPELINE_CHAIN);
		assert_int_equal(request.unit, mode == PIPELINE_UNIT ? unit_position(i, count) : 0);
		write_pipeline_sent(pipeline, i);
	}
	assert_true(write_pipeline_wants_input(pipeline));
}

static void only_a_refused_suffix_can_be_retried(void **state)
{
	static const struct {
		enum pipeline_mode mode;
		enum error first, second, reason;
		bool can_retry;
	} cases[] = {
		{PIPELINE_CHAIN, OK, ERROR_BUSY, ERROR_BUSY, true},
		{PIPELINE_CHAIN, ERROR_NOT_LEADER, ERROR_BUSY, ERROR_NOT_LEADER, true},
		{PIPELINE_CHAIN, ERROR_BUSY, OK, ERROR_BUSY, false},
		{PIPELINE_CHAIN, ERROR_BUSY, ERROR_INDETERMINATE, ERROR_INDETERMINATE, false},
		{PIPELINE_CHAIN, ERROR_TIMEOUT, ERROR_BUSY, ERROR_TIMEOUT, false},
		{PIPELINE_CHAIN, ERROR_BUSY, ERROR_BAD_TEXT, ERROR_BUSY, false},
		{PIPELINE_UNIT, ERROR_BUSY, ERROR_BUSY, ERROR_BUSY, true},
		{PIPELINE_UNIT, OK, ERROR_BUSY, ERROR_BUSY, false},
	};
	struct write_pipeline pipeline;

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		start(&pipeline, cases[i].mode, 2);
		write_pipeline_on_result(&pipeline, 1, cases[i].first);
		assert_false(write_pipeline_is_stopped(&pipeline));
		write_pipeline_on_result(&pipeline, 2, cases[i].second);
		assert_true(write_pipeline_is_stopped(&pipeline));
		assert_int_equal(pipeline.reason, cases[i].reason);
		assert_int_equal(write_pipeline_can_retry(&pipeline), cases[i].can_retry);
		write_pipeline_fini(&pipeline);
	}
}

static void nothing_is_sent_between_a_failure_and_the_retry(void **state)
{
	struct write_pipeline pipeline;
	struct client_request request;

	(void)state;
	start(&pipeline, PIPELINE_CHAIN, 2);
	write_pipeline_on_result(&pipeline, 2, ERROR_NOT_LEADER);
	assert_false(write_pipeline_wants_input(&pipeline));
	write_pipeline_add(&pipeline, 3, 3, 1, bytes_of(NULL, 0));
	assert_null(write_pipeline_next(&pipeline, &request));
	write_pipeline_on_result(&pipeline, 1, OK);
	write_pipeline_rewind(&pipeline);
	for (uint64_t i = 2; i <= 3; i++) {
		assert_int_equal(write_pipeline_next(&pipeline, &request)->range.first, i);
		write_pipeline_sent(&pipeline, 10 + i);
		write_pipeline_on_result(&pipeline, 10 + i, OK);
	}
	assert_true(write_pipeline_is_empty(&pipeline));
	assert_int_equal(write_pipeline_last(&pipeline, WRITE_STORED), 3);
	assert_int_equal(write_pipeline_last(&pipeline, WRITE_UNKNOWN), 0);
	write_pipeline_fini(&pipeline);
}

static void ranges_join_writes_with_the_same_outcome(void **state)
{
	static const enum error results[] = {OK, OK, ERROR_BUSY, OK, ERROR_INDETERMINATE};
	static const struct write_range expected[] = {{1, 2, WRITE_STORED}, {3, 3, WRITE_REFUSED}, {4, 4, WRITE_STORED},
		{5, 6, WRITE_UNKNOWN}, {8, 20, WRITE_REFUSED}};
	struct write_pipeline pipeline;
	struct queue ranges = {0};
	struct write_range range = {0};

	(void)state;
	start(&pipeline, PIPELINE_CHAIN, 6);
	write_pipeline_add(&pipeline, 8, 20, 13, bytes_of_text("not sent"));
	for (uint64_t ticket = 5; ticket > 0; ticket--)
		write_pipeline_on_result(&pipeline, ticket, results[ticket - 1]);
	write_pipeline_ranges(&pipeline, &ranges);
	for (size_t i = 0; i < sizeof expected / sizeof expected[0]; i++) {
		assert_true(queue_take(&ranges, &range, sizeof range));
		assert_int_equal(range.first, expected[i].first);
		assert_int_equal(range.last, expected[i].last);
		assert_int_equal(range.outcome, expected[i].outcome);
	}
	assert_true(queue_is_empty(&ranges));
	assert_int_equal(write_pipeline_last(&pipeline, WRITE_STORED), 4);
	assert_int_equal(write_pipeline_last(&pipeline, WRITE_UNKNOWN), 6);
	queue_fini(&ranges);
	write_pipeline_fini(&pipeline);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_refused_suffix_can_be_retried),
		cmocka_unit_test(nothing_is_sent_between_a_failure_and_the_retry),
		cmocka_unit_test(ranges_join_writes_with_the_same_outcome),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
