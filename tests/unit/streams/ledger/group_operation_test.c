/* group_operation_test.c - the encodings of operations, their receipts, and the edits of a stored checkpoint. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "streams/ledger/group_operation.h"

static const uint8_t three_and_five[16] = {[7] = 3, [15] = 5};

static enum error round_trip(struct group_operation operation)
{
	struct buffer encoded = {0}, again = {0};

	group_operation_encode(&operation, &encoded);
	enum error error = group_operation_decode(buffer_bytes(&encoded), &operation);

	group_operation_encode(&operation, &again);
	assert_true(bytes_equal(buffer_bytes(&encoded), buffer_bytes(&again)));
	buffer_fini(&encoded);
	buffer_fini(&again);
	return error;
}

static void only_valid_operations_are_decoded(void **state)
{
	static const uint8_t descending[16] = {[7] = 5, [15] = 3};
	const struct group_operation invalid[] = {{.kind = 0}, {.kind = OPERATION_END_LEASES + 1},
		{OPERATION_RETRY, .offsets = bytes_of(descending, 16)}, {OPERATION_RETRY, .offsets = bytes_of(descending, 9)},
		{OPERATION_EDIT, .retry.attempts = UINT32_MAX}, {OPERATION_EDIT, .retry.backoff = {2, 1}},
		{OPERATION_EDIT, .retry.backoff = {0, 1}}, {OPERATION_EDIT, .flags = OPERATION_FLAGS + 1},
		{OPERATION_EDIT, .target = bytes_of_text("a\nb")}};

	(void)state;
	assert_int_equal(round_trip((struct group_operation){OPERATION_EDIT, {{9}}, 1, 2, true, bytes_of(three_and_five, 16),
				 {RETRY_UNLIMITED, {3, 4}}, OPERATION_FLAGS, bytes_of_text("out")}),
		OK);
	for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++)
		assert_int_equal(round_trip(invalid[i]), ERROR_MALFORMED);
}

static void an_empty_list_selects_nothing(void **state)
{
	const struct group_operation listed = {.offsets = bytes_of(three_and_five, 16)};

	(void)state;
	for (uint64_t offset = 0; offset < 7; offset++) {
		assert_int_equal(group_operation_selects(&listed, offset), offset == 3 || offset == 5);
		assert_false(group_operation_selects(&(struct group_operation){.is_for_all = false}, offset));
		assert_true(group_operation_selects(&(struct group_operation){.is_for_all = true}, offset));
	}
}

static void sorting_removes_duplicates(void **state)
{
	static const uint8_t unsorted[32] = {[7] = 5, [15] = 3, [23] = 5, [31] = 3};
	struct buffer offsets = {0};

	(void)state;
	group_operation_sort_offsets(&offsets);
	buffer_append(&offsets, bytes_of(unsorted, sizeof unsorted));
	group_operation_sort_offsets(&offsets);
	assert_true(bytes_equal(buffer_bytes(&offsets), bytes_of(three_and_five, 16)));
	buffer_fini(&offsets);
}

static void a_copy_gets_its_result_or_is_refused_but_is_never_new(void **state)
{
	struct buffer receipts = {0};
	struct group_result found;

	(void)state;
	for (uint64_t count = 0; count < 2 * GROUP_RECEIPTS_MAX; count++) {
		assert_int_equal(group_receipts_count(buffer_bytes(&receipts)), count);
		assert_false(group_receipts_find(buffer_bytes(&receipts), UINT64_MAX - count, count, &found));
		group_receipts_add(&receipts, UINT64_MAX - count, &(struct group_result){.records = count, .lost = UINT64_MAX});
		assert_true(receipts.size <= CHECKPOINT_RECEIPTS_MAX);
		for (uint64_t old = 0; old <= count; old++) {
			bool is_kept = count - old < GROUP_RECEIPTS_MAX;

			assert_true(group_receipts_find(buffer_bytes(&receipts), UINT64_MAX - old, old, &found));
			assert_int_equal(found.verdict, is_kept ? OPERATION_DONE : OPERATION_OUTDATED);
			assert_int_equal(found.records, is_kept ? old : 0);
			assert_int_equal(group_result_error(&found, true), is_kept ? OK : ERROR_INDETERMINATE);
			assert_int_equal(group_result_error(&found, false), OK);
		}
	}
	buffer_fini(&receipts);
	/* The group was deleted and created again. */
	assert_true(group_receipts_find(bytes_of(NULL, 0), 7, 1, &found) && found.verdict == OPERATION_OUTDATED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(only_valid_operations_are_decoded),
		cmocka_unit_test(an_empty_list_selects_nothing), cmocka_unit_test(sorting_removes_duplicates),
		cmocka_unit_test(a_copy_gets_its_result_or_is_refused_but_is_never_new)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
