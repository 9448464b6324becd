/* raw_copy_test.c - which sequences of raw records are one whole input. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "streams/records/raw_copy.h"

static const struct id one = {{1}}, other = {{2}};
/* Lines come first. The raw inputs are at the offsets 2 to 4 and 5 to 7, and the second is complete. */
static const struct form_span two_inputs = {RECORD_FORM_RAW, 2, UINT64_MAX, 5, 8};

static bool add(struct raw_copy *copy, uint64_t first, uint64_t end)
{
	return raw_copy_add(copy, &one, two_inputs, first, end);
}

static void only_its_sender_can_complete_a_copy(void **state)
{
	struct form_span open = two_inputs;
	struct raw_copy copy = {0};

	(void)state;
	open.done = 0;
	assert_false(raw_copy_add(&copy, &one, open, 5, 8));
	raw_copy_update(&copy, &other, two_inputs, 8);
	assert_true(raw_copy_is_unfinished(&copy));
	raw_copy_update(&copy, &one, two_inputs, 8);
	assert_false(raw_copy_is_unfinished(&copy));
}

static void only_the_range_of_a_complete_input_passes(void **state)
{
	(void)state;
	for (uint64_t first = 2; first < 8; first++) {
		for (uint64_t end = first + 1; end <= 8; end++) {
			struct raw_copy copy = {0};
			int flaws = 0;

			for (uint64_t offset = first; offset < end; offset++)
				flaws += add(&copy, offset, offset + 1);
			assert_int_equal(flaws + raw_copy_is_unfinished(&copy), first != 5 || end != 8);
		}
	}
}

static void a_missing_or_repeated_part_is_a_flaw(void **state)
{
	(void)state;
	for (uint64_t first = 5; first < 9; first++) {
		struct raw_copy copy = {0};

		assert_false(add(&copy, 5, 7));
		assert_int_equal(add(&copy, first, first + 1), first != 7);
		assert_int_equal(copy.state, first == 7 ? COPY_OPEN : COPY_LACKS_PART);
	}
}

static void lines_or_another_sender_mix_with_a_copy(void **state)
{
	struct raw_copy copy[3] = {0};

	(void)state;
	assert_false(add(&copy[0], 0, 2) || add(&copy[1], 5, 6) || add(&copy[2], 5, 6));
	assert_false(raw_copy_is_unfinished(&copy[0]));
	assert_true(add(&copy[0], 2, 3));
	assert_true(raw_copy_add(&copy[1], &one, (struct form_span){0}, 6, 7));
	assert_true(raw_copy_add(&copy[2], &other, two_inputs, 6, 7));
	for (size_t i = 0; i < 3; i++)
		assert_int_equal(copy[i].state, COPY_MIXED);
}

static void an_empty_output_lacks_the_input_at_the_end_of_the_stream(void **state)
{
	(void)state;
	for (uint64_t end = 8; end <= 9; end++) {
		struct raw_copy copy = {0};

		raw_copy_update(&copy, &one, two_inputs, end);
		assert_int_equal(raw_copy_is_unfinished(&copy), end == 8);
	}
}

static void a_filter_spoils_any_copy_and_a_command_one_of_several_records(void **state)
{
	struct raw_copy filtered = {.is_filtered = true}, split = {.is_split = true}, batch = split;

	(void)state;
	assert_true(add(&filtered, 5, 6));
	assert_int_equal(filtered.state, COPY_FILTERED);
	assert_false(add(&split, 2, 3) || add(&split, 5, 6));
	assert_true(add(&split, 6, 7));
	assert_int_equal(split.state, COPY_SPLIT);
	assert_true(add(&batch, 5, 7));
}

static void an_explicit_copy_of_records_before_the_known_range_is_unverified(void **state)
{
	(void)state;
	for (enum record_form form = RECORD_FORM_UNKNOWN; form < RECORD_FORM_MIXED; form++) {
		struct raw_copy copy = {.output = form}, split = {.output = form, .is_split = true};
		bool is_explicit = form == RECORD_FORM_RAW || form == RECORD_FORM_WHOLE;

		assert_int_equal(add(&copy, 0, 1), is_explicit);
		assert_int_equal(copy.state == COPY_UNVERIFIED, is_explicit);
		assert_false(add(&split, 0, 1));
	}
}

static void every_output_without_separators_is_judged(void **state)
{
	(void)state;
	for (enum record_form form = RECORD_FORM_UNKNOWN; form < RECORD_FORM_MIXED; form++) {
		struct raw_copy joined = {.output = form}, empty = joined;
		bool is_copy = form == RECORD_FORM_UNKNOWN || form == RECORD_FORM_RAW || form == RECORD_FORM_WHOLE;

		assert_int_equal(add(&joined, 2, 8), is_copy);
		raw_copy_update(&empty, &one, two_inputs, 8);
		assert_int_equal(raw_copy_is_unfinished(&empty), is_copy);
	}
}

static void overlapping_inputs_leave_an_empty_range_and_an_unverified_copy(void **state)
{
	struct raw_copy overlapped = {.output = RECORD_FORM_RAW}, undeclared = overlapped;

	(void)state;
	assert_true(raw_copy_add(&overlapped, &one, (struct form_span){.form = RECORD_FORM_RAW}, 0, 4));
	assert_int_equal(overlapped.state, COPY_UNVERIFIED);
	assert_false(raw_copy_add(&undeclared, &one, (struct form_span){0}, 0, 4));
}

static void a_second_whole_input_mixes_with_the_first(void **state)
{
	const struct form_span whole = {RECORD_FORM_WHOLE, .end = UINT64_MAX};
	struct raw_copy single = {.output = RECORD_FORM_WHOLE}, batch = single, split = single;

	(void)state;
	split.is_split = true;
	assert_false(raw_copy_add(&single, &one, whole, 0, 1));
	assert_false(raw_copy_is_unfinished(&single));
	assert_true(raw_copy_add(&single, &other, whole, 0, 1));
	assert_true(raw_copy_add(&batch, &one, whole, 0, 2));
	assert_int_equal(batch.state, COPY_MIXED);
	assert_false(raw_copy_add(&split, &one, whole, 0, 2));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_its_sender_can_complete_a_copy),
		cmocka_unit_test(only_the_range_of_a_complete_input_passes),
		cmocka_unit_test(a_missing_or_repeated_part_is_a_flaw),
		cmocka_unit_test(lines_or_another_sender_mix_with_a_copy),
		cmocka_unit_test(an_empty_output_lacks_the_input_at_the_end_of_the_stream),
		cmocka_unit_test(a_filter_spoils_any_copy_and_a_command_one_of_several_records),
		cmocka_unit_test(an_explicit_copy_of_records_before_the_known_range_is_unverified),
		cmocka_unit_test(every_output_without_separators_is_judged),
		cmocka_unit_test(overlapping_inputs_leave_an_empty_range_and_an_unverified_copy),
		cmocka_unit_test(a_second_whole_input_mixes_with_the_first),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
