/* form_relay_test.c - the inputs that a collector passes on. */
#include "streams/records/form_relay.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct id one = {{1}}, other = {{2}};
static const struct form_span file = {RECORD_FORM_RAW, .first = 10, .end = UINT64_MAX, .start = 10, .done = 20};

static void an_input_in_sequence_is_complete_at_its_end(void **unused)
{
	struct form_relay relay = {0};
	struct relayed_form first = form_relay_add(&relay, &one, file, 10, 15);

	(void)unused;
	assert_true(first.form == RECORD_FORM_RAW && first.start == 0);
	assert_false(form_relay_is_complete(&relay, &one, file));
	assert_int_equal(form_relay_add(&relay, &one, file, 15, 20).start, FORM_RELAY_CONTINUES);
	assert_true(form_relay_is_complete(&relay, &one, file));
	assert_false(form_relay_is_complete(&relay, &other, file));
}

static void a_gap_a_repetition_or_another_sender_leaves_fragments(void **unused)
{
	for (uint64_t first = 14; first <= 16; first++) {
		struct form_relay relay = {0};

		(void)form_relay_add(&relay, &one, file, 10, 15);
		if (first == 15)
			assert_int_equal(form_relay_add(&relay, &other, (struct form_span){0}, 0, 15).form,
				RECORD_FORM_UNKNOWN);
		assert_int_equal(form_relay_add(&relay, &one, file, first, 20).start, 0);
		assert_false(form_relay_is_complete(&relay, &one, file));
	}
	(void)unused;
}

static void an_input_can_start_inside_a_batch(void **unused)
{
	struct form_span second = file;
	struct form_relay relay = {0};

	(void)unused;
	second.start = 13;
	assert_int_equal(form_relay_add(&relay, &one, second, 10, 20).start, 3);
	assert_true(form_relay_is_complete(&relay, &one, second));
	assert_int_equal(form_relay_add(&relay, &one, second, 5, 15).form, RECORD_FORM_UNKNOWN);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(an_input_in_sequence_is_complete_at_its_end),
		cmocka_unit_test(a_gap_a_repetition_or_another_sender_leaves_fragments),
		cmocka_unit_test(an_input_can_start_inside_a_batch)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
