/*
 * checkpoint_test.c - the count of a consumer group's lost records.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "streams/ledger/checkpoint.h"

/* Records 2 and 6 have failed, record 4 is open, and the cursor is at 8. */
static struct group_checkpoint sample(void)
{
	struct group_checkpoint checkpoint = {.cursor = 8, .lost = 100};

	for (uint64_t offset = 2; offset < 8; offset += 2)
		checkpoint_records_add(&checkpoint.records,
			(struct checkpoint_record){offset, .state = offset == 4 ? CHECKPOINT_OPEN : CHECKPOINT_FAILED});
	return checkpoint;
}

static void every_unfinished_record_is_counted_once_wherever_the_stream_begins(void **state)
{
	(void)state;
	for (uint64_t first = 0; first <= 12; first++) {
		struct group_checkpoint checkpoint = sample(), read;
		struct checkpoint_summary before = checkpoint_summarize(&checkpoint, first, 12);
		struct buffer stored = {0};

		assert_int_equal(before.lost + before.failed + before.backlog, 100 + 3 + 4);
		checkpoint_expire(&checkpoint, first);
		checkpoint_rewind(&checkpoint, 12, 1);
		checkpoint_encode(&checkpoint, &stored);
		assert_int_equal(checkpoint_decode(buffer_bytes(&stored), &read), OK);
		assert_int_equal(checkpoint_summarize(&read, first, 12).lost, before.lost);
		checkpoint_records_fini(&checkpoint.records);
		checkpoint_records_fini(&read.records);
		buffer_fini(&stored);
	}
}

static void a_dismissal_removes_only_failed_records(void **state)
{
	struct group_checkpoint checkpoint = sample();

	(void)state;
	assert_int_equal(checkpoint_dismiss(&checkpoint, 4, 5), 0);
	assert_int_equal(checkpoint_dismiss(&checkpoint, 6, 7), 1);
	assert_int_equal(checkpoint_dismiss(&checkpoint, 0, UINT64_MAX), 1);
	assert_true(checkpoint.records.count == 1 && checkpoint.records.record[0].offset == 4);
	checkpoint_records_fini(&checkpoint.records);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_unfinished_record_is_counted_once_wherever_the_stream_begins),
		cmocka_unit_test(a_dismissal_removes_only_failed_records),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
