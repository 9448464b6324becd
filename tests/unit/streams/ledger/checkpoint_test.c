/*
 * checkpoint_test.c - a consumer group's lost records, and the format of version 0.8.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/wire/skill.h"
#include "core/work/attempt_rule.h"
#include "streams/ledger/checkpoint.h"
#include "streams/ledger/member_hosts.h"
#include "streams/records/criteria.h"
#include "streams/replica/stream_command.h"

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
		checkpoint_encode(&checkpoint, &stored);
		assert_int_equal(checkpoint_decode(buffer_bytes(&stored), &read), OK);
		assert_int_equal(checkpoint_summarize(&read, first, 12).lost, before.lost);
		checkpoint_records_fini(&checkpoint.records);
		checkpoint_records_fini(&read.records);
		buffer_fini(&stored);
	}
}

static uint64_t needs_of(const struct group_checkpoint *checkpoint)
{
	struct buffer stored = {0};

	checkpoint_encode(checkpoint, &stored);
	uint64_t needs = checkpoint_needs(buffer_bytes(&stored));

	buffer_fini(&stored);
	return needs;
}

static void only_the_new_fields_need_the_end_of_the_upgrade(void **state)
{
	struct group_checkpoint checkpoint = sample();
	struct buffer errors = {0};

	(void)state;
	assert_int_equal(needs_of(&(struct group_checkpoint){.mode.retry.attempts = RETRY_UNLIMITED}), SKILL_GATE);
	assert_true(needs_of(&(struct group_checkpoint){.mode.retry.backoff = {1, 1}}) & SKILL_V0_8);
	assert_true(needs_of(&(struct group_checkpoint){.is_on_hold = true}) & SKILL_V0_8);
	failure_texts_set(&errors, 4, (struct failure_cause){.text = bytes_of_text("of a record that is retried")});
	checkpoint.errors = buffer_bytes(&errors);
	assert_int_equal(needs_of(&checkpoint), 0);
	failure_texts_set(&errors, 6, (struct failure_cause){.text = bytes_of_text("of a failed record")});
	checkpoint.errors = buffer_bytes(&errors);
	assert_true(needs_of(&checkpoint) & SKILL_V0_8);
	checkpoint.errors = bytes_of(NULL, 0);
	checkpoint.records.record[1].state = CHECKPOINT_WAITING;
	assert_int_equal(needs_of(&checkpoint) & (SKILL_V0_8 | SKILL_V0_9), SKILL_V0_8);
	checkpoint.records.record[1].shared = 1;
	assert_true(needs_of(&checkpoint) & SKILL_V0_9);
	assert_true(needs_of(&(struct group_checkpoint){.hosts = bytes_of_text("any")}) & SKILL_V0_9);
	checkpoint_records_fini(&checkpoint.records);
	buffer_fini(&errors);
}

/* Never change these bytes. */
static void format_3_is_read_and_written_unchanged(void **state)
{
	static const char stored[] = "\x8e\x03\x61g\x40\x08\x09\x00\x01\x00"
				     "\x55\x02\x03\x00\x05\x18\x41\x02\x01\x05\x1b\x00\x00\x01\x8b\xcf\xe5\x68\x00\x01\x01\x03"
				     "\x82\x83\x00\x40\x14\x40\x82\x19\x03\xe8\x19\xea\x60\xf5"
				     "\x4c\x00\x00\x00\x00\x00\x00\x00\x02\x00\x02no\x40";
	struct group_checkpoint read;
	struct buffer again = {0};

	(void)state;
	assert_int_equal(checkpoint_decode(bytes_of(stored, sizeof stored - 1), &read), OK);
	assert_true(read.is_on_hold && read.mode.retry.attempts == 20 && read.mode.retry.backoff.last == 60000);
	assert_true(bytes_equal(failure_texts_get(read.errors, 2).text, bytes_of_text("no")));
	assert_int_equal(read.records.record[2].due, 1700000000000);
	struct checkpoint_summary summary = checkpoint_summarize(&read, 0, 8);

	assert_true(summary.failed == 1 && summary.waiting == 2 && summary.backlog == 2 && summary.offset == 4);
	checkpoint_encode(&read, &again);
	assert_true(bytes_equal(buffer_bytes(&again), bytes_of(stored, sizeof stored - 1)));
	checkpoint_records_fini(&read.records);
	buffer_fini(&again);
}

/* Never change these bytes. Record 2 has failed for good, and record 4 waits for its next attempt. */
static void the_causes_of_failures_are_read_and_written_unchanged(void **state)
{
	static const char stored[] = "\x8f\x04\x61g\x40\x08\x09\x00\x01\x00"
				     "\x55\x02\x03\x00\x05\x18\x41\x02\x01\x05\x1b\x00\x00\x01\x8b\xcf\xe5\x68\x00\x01\x01\x03"
				     "\x82\x83\x00\x40\x14\x40\x82\x19\x03\xe8\x19\xea\x60\xf5\x58\x2c"
				     "\x00\x00\x00\x00\x00\x00\x00\x02\x80\x02\x00\x00\x00\x00\x00\x00\x00\x00\x07\x02h1no"
				     "\x00\x00\x00\x00\x00\x00\x00\x04\x80\x00\x01\x00\x00\x00\x00\x00\x00\x00\x09\x00"
				     "\x40\x40";
	struct group_checkpoint read;
	struct buffer again = {0};

	(void)state;
	assert_int_equal(checkpoint_decode(bytes_of(stored, sizeof stored - 1), &read), OK);
	struct failure_cause failed = failure_texts_get(read.errors, 2), delayed = failure_texts_get(read.errors, 4);

	assert_true(bytes_equal(failed.text, bytes_of_text("no")) && bytes_equal(failed.host, bytes_of_text("h1")));
	assert_true(failed.time == 7 && !failed.is_retried && delayed.time == 9 && delayed.is_retried);
	checkpoint_encode(&read, &again);
	assert_true(bytes_equal(buffer_bytes(&again), bytes_of(stored, sizeof stored - 1)));
	assert_true(checkpoint_needs(buffer_bytes(&again)) & SKILL_V0_9);
	for (size_t size = 25; size < read.errors.size; size++)
		assert_false(failure_texts_are_valid(bytes_of(read.errors.data, size)));
	checkpoint_records_fini(&read.records);
	buffer_fini(&again);
}

static void retries_never_displace_the_cause_of_a_failed_record(void **state)
{
	struct buffer errors = {0};

	(void)state;
	failure_texts_set(&errors, 0, (struct failure_cause){.time = 1});
	for (uint64_t n = 1; n <= 2 * FAILURE_TEXTS_MAX; n++)
		failure_texts_set(&errors, n, (struct failure_cause){.time = 2, .is_retried = true});
	assert_int_equal(failure_texts_get(buffer_bytes(&errors), 2 * FAILURE_TEXTS_MAX).time, 2);
	for (uint64_t n = 1; n < FAILURE_TEXTS_MAX; n++)
		failure_texts_set(&errors, n, (struct failure_cause){.time = 3});
	failure_texts_set(&errors, UINT32_MAX, (struct failure_cause){.time = 4, .is_retried = true});
	assert_int_equal(failure_texts_get(buffer_bytes(&errors), UINT32_MAX).time, 0);
	assert_int_equal(failure_texts_get(buffer_bytes(&errors), 0).time, 1);
	assert_true(failure_texts_are_valid(buffer_bytes(&errors)));
	buffer_fini(&errors);
}

/* Never change these bytes. The group is rewound from offset 8 to 2, and has lost one earlier record. */
static void a_rewind_is_read_and_written_unchanged(void **state)
{
	static const char stored[] = "\x8a\x02\x61g\x40\x02\x08\x00\x01\x00"
				     "\x46\x00\x01\x01\x06\x00\x00"
				     "\x82\x83\x01\x40\x00\x40";
	struct group_checkpoint read;
	struct buffer again = {0};

	(void)state;
	assert_int_equal(checkpoint_decode(bytes_of(stored, sizeof stored - 1), &read), OK);
	assert_true(read.cursor == 2 && read.rewound_from == 8);
	assert_int_equal(checkpoint_summarize(&read, 8, 12).lost, 1);
	assert_int_equal(checkpoint_summarize(&read, 10, 12).lost, 3);
	checkpoint_encode(&read, &again);
	assert_true(bytes_equal(buffer_bytes(&again), bytes_of(stored, sizeof stored - 1)));
	buffer_fini(&again);
}

static void the_largest_checkpoint_fits_a_command_and_keeps_the_newest_errors(void **state)
{
	static const uint8_t filler[CRITERIA_SIZE_MAX + CHECKPOINT_RECEIPTS_MAX + GROUP_LESSEES_MAX * 8 + MEMBER_HOSTS_MAX];
	struct group_checkpoint checkpoint = {.cursor = INT64_MAX,
		.criteria = bytes_of(filler, CRITERIA_SIZE_MAX),
		.lessees = bytes_of(filler, GROUP_LESSEES_MAX * 8),
		.hosts = bytes_of(filler, MEMBER_HOSTS_MAX),
		.receipts = bytes_of(filler, CHECKPOINT_RECEIPTS_MAX)};
	struct buffer errors = {0}, stored = {0};
	const uint64_t last = CHECKPOINT_RECORDS_MAX;

	(void)state;
	for (uint64_t n = 1; n <= last; n++)
		checkpoint_records_add(&checkpoint.records,
			(struct checkpoint_record){n << 40, {UINT64_MAX}, UINT32_MAX, UINT8_MAX, CHECKPOINT_FAILED,
				SHARED_RUNS_MAX});
	for (uint64_t n = last - FAILURE_TEXTS_MAX; n <= last; n++)
		failure_texts_set(&errors, n << 40,
			(struct failure_cause){bytes_of(filler, WORK_ERROR_MAX + 1), 1, bytes_of(filler, ENTRY_HOST_MAX),
				false});
	checkpoint.errors = buffer_bytes(&errors);
	assert_true(failure_texts_are_valid(checkpoint.errors));
	assert_int_equal(failure_texts_get(checkpoint.errors, (last - FAILURE_TEXTS_MAX) << 40).text.size, 0);
	assert_int_equal(failure_texts_get(checkpoint.errors, (last - FAILURE_TEXTS_MAX + 1) << 40).text.size, WORK_ERROR_MAX);
	checkpoint_encode(&checkpoint, &stored);
	assert_in_range(stored.size, 1, STREAM_CHECKPOINT_MAX - KIB);
	failure_texts_set(&errors, last << 40, (struct failure_cause){.text = bytes_of(NULL, 0)});
	assert_int_equal(failure_texts_get(buffer_bytes(&errors), last << 40).text.size, 0);
	checkpoint_records_fini(&checkpoint.records);
	buffer_fini(&errors);
	buffer_fini(&stored);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_unfinished_record_is_counted_once_wherever_the_stream_begins),
		cmocka_unit_test(only_the_new_fields_need_the_end_of_the_upgrade),
		cmocka_unit_test(the_causes_of_failures_are_read_and_written_unchanged),
		cmocka_unit_test(retries_never_displace_the_cause_of_a_failed_record),
		cmocka_unit_test(a_rewind_is_read_and_written_unchanged),
		cmocka_unit_test(format_3_is_read_and_written_unchanged),
		cmocka_unit_test(the_largest_checkpoint_fits_a_command_and_keeps_the_newest_errors),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
