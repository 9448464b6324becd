/* raw_copy_test.c - which sequences of raw records are one whole input. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "streams/records/raw_copy.h"

static const struct id one = {{1}}, other = {{2}};

static bool add(struct raw_copy *copy, struct id origin, uint64_t first, uint64_t end)
{
	return raw_copy_add(copy, &(struct raw_part){one, origin, 5, first, end});
}

static void only_the_end_marker_of_its_sender_completes_a_copy(void **state)
{
	struct raw_copy copy = {0};

	(void)state;
	assert_false(add(&copy, one, 5, 7));
	assert_false(add(&copy, one, 7, 8));
	raw_copy_end(&copy, &other);
	assert_int_equal(copy.state, COPY_OPEN);
	raw_copy_end(&copy, &one);
	assert_int_equal(copy.state, COPY_ENDED);
	assert_false(raw_copy_add(&copy, &(struct raw_part){one, one, 10, 10, 11})); /* a later input */
	assert_int_equal(copy.state, COPY_OPEN);
}

static void a_missing_or_repeated_part_is_a_flaw(void **state)
{
	struct raw_copy late = {0};

	(void)state;
	assert_true(add(&late, one, 6, 7));
	assert_int_equal(late.state, COPY_LACKS_PART);
	for (uint64_t first = 5; first < 9; first++) {
		struct raw_copy copy = {0};

		assert_false(add(&copy, one, 5, 7));
		assert_int_equal(add(&copy, one, first, first + 1), first != 7);
	}
}

static void the_first_flaw_is_reported_once_and_stays(void **state)
{
	struct raw_copy copy = {0};

	(void)state;
	assert_false(add(&copy, one, 5, 6));
	assert_true(add(&copy, other, 6, 7));
	assert_false(add(&copy, one, 9, 10));
	raw_copy_end(&copy, &one);
	assert_int_equal(copy.state, COPY_MIXED);
}

static void a_filter_spoils_any_copy_and_a_command_one_of_several_records(void **state)
{
	struct raw_copy filtered = {.is_filtered = true}, split = {.is_split = true}, batch = split;

	(void)state;
	assert_true(add(&filtered, one, 5, 6));
	assert_int_equal(filtered.state, COPY_FILTERED);
	assert_false(add(&split, one, 5, 6));
	assert_true(add(&split, one, 6, 7));
	assert_int_equal(split.state, COPY_SPLIT);
	assert_true(add(&batch, one, 5, 7));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_end_marker_of_its_sender_completes_a_copy),
		cmocka_unit_test(a_missing_or_repeated_part_is_a_flaw),
		cmocka_unit_test(the_first_flaw_is_reported_once_and_stays),
		cmocka_unit_test(a_filter_spoils_any_copy_and_a_command_one_of_several_records),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
