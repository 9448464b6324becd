/* record_form_test.c - which pairs of input and output framing change the bytes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/wire/cbor.h"
#include "streams/records/record_form.h"

static enum form_verdict judge(enum record_form sent, enum record_form output, const char *record)
{
	struct buffer records = {0};

	cbor_put_bytes(&records, bytes_of_text(record));
	enum form_verdict verdict = record_form_judge(sent, output, buffer_bytes(&records));
	buffer_fini(&records);
	return verdict;
}

static void no_separator_is_added_to_a_raw_stream_silently(void **state)
{
	(void)state;
	assert_int_equal(judge(RECORD_FORM_RAW, RECORD_FORM_UNKNOWN, "a"), FORM_NEEDS_RAW);
	assert_int_equal(judge(RECORD_FORM_RAW, RECORD_FORM_LINES, "a"), FORM_ADDS_SEPARATORS);
	assert_int_equal(judge(RECORD_FORM_RAW, RECORD_FORM_NULL, "a"), FORM_ADDS_SEPARATORS);
	assert_int_equal(judge(RECORD_FORM_RAW, RECORD_FORM_RAW, "a"), FORM_MATCHES);
	assert_int_equal(judge(RECORD_FORM_RAW, RECORD_FORM_DELIMITED, "a"), FORM_MATCHES);
}

static void a_raw_output_reports_the_separators_that_it_drops(void **state)
{
	(void)state;
	assert_int_equal(judge(RECORD_FORM_LINES, RECORD_FORM_RAW, "a"), FORM_DROPS_LINE_FEEDS);
	assert_int_equal(judge(RECORD_FORM_NULL, RECORD_FORM_RAW, "a"), FORM_DROPS_NULS);
	assert_int_equal(judge(RECORD_FORM_DELIMITED, RECORD_FORM_RAW, "a"), FORM_MATCHES);
}

static void the_default_output_reports_records_that_are_not_lines(void **state)
{
	static const enum record_form sent[] = {RECORD_FORM_UNKNOWN, RECORD_FORM_NULL, RECORD_FORM_DELIMITED};

	(void)state;
	for (size_t i = 0; i < sizeof sent / sizeof sent[0]; i++) {
		assert_int_equal(judge(sent[i], RECORD_FORM_UNKNOWN, "a"), FORM_MATCHES);
		assert_int_equal(judge(sent[i], RECORD_FORM_UNKNOWN, "a\nb"), FORM_MAY_ADD_LINE_FEEDS);
		assert_int_equal(judge(sent[i], RECORD_FORM_LINES, "a\nb"), FORM_MATCHES);
		assert_int_equal(judge(sent[i], RECORD_FORM_NULL, "a\nb"), FORM_MATCHES);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_separator_is_added_to_a_raw_stream_silently),
		cmocka_unit_test(a_raw_output_reports_the_separators_that_it_drops),
		cmocka_unit_test(the_default_output_reports_records_that_are_not_lines),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
