/*
 * json_scan_test.c - the end of a value is found wherever the text is cut, and members and elements are listed as written.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/text.h"
#include "core/wire/json_scan.h"

/* Checks the first stop that is not caused by a cut, for text that arrives in two pieces. */
static void expect(const char *text, enum json_stop wanted, size_t position)
{
	struct bytes whole = bytes_of_text(text);

	for (size_t cut = 0; cut <= whole.size; cut++) {
		struct json_scan scan = {whole.data, whole.data + cut};
		struct json_skip skip = {0};
		enum json_stop stop = json_skip(&scan, &skip);

		scan.end = whole.data + whole.size;
		if (stop == JSON_STOP_MORE)
			stop = json_skip(&scan, &skip);
		assert_int_equal(stop, wanted);
		assert_int_equal(scan.at - whole.data, position);
	}
}

static void a_value_ends_outside_strings_and_brackets(void **unused)
{
	(void)unused;
	expect("-1.5e3,", JSON_STOP_END, 6);
	expect("true}", JSON_STOP_END, 4);
	expect("\"]\\\"\\\\\"x", JSON_STOP_END, 7);
	expect("\"\\ud83d\"", JSON_STOP_END, 8);
	expect("{\"a\":[\"}\",\n{}]}]", JSON_STOP_END, 15);
	expect("]", JSON_STOP_END, 0);
}

static void other_stops_name_their_cause(void **unused)
{
	(void)unused;
	expect("", JSON_STOP_MORE, 0);
	expect("17", JSON_STOP_MORE, 2);
	expect("[[1]", JSON_STOP_MORE, 4);
	expect("\"a\\u00", JSON_STOP_MORE, 2);
	expect("[\"a\nb\"]", JSON_STOP_LINE_FEED, 4);
	expect("\"C:\\dir\"", JSON_STOP_BAD_ESCAPE, 4);
	expect("\"\\u00\"", JSON_STOP_BAD_ESCAPE, 2);
}

static void items_are_listed_as_written(void **unused)
{
	struct bytes object = bytes_of_text(" { \"a\\\"\" : [ 1 , \"\\x,\" ] , \"\":{} }"), name, array, item;

	(void)unused;
	assert_false(json_next_element(&object, &item));
	assert_true(json_next_member(&object, &name, &array) && text_is(name, "a\\\""));
	assert_false(json_next_member(&array, &name, &item));
	assert_true(json_next_element(&array, &item) && text_is(item, "1"));
	assert_true(json_next_element(&array, &item) && text_is(item, "\"\\x,\""));
	assert_false(json_next_element(&array, &item));
	assert_true(json_next_member(&object, &name, &item) && name.size == 0 && text_is(item, "{}"));
	assert_false(json_next_member(&object, &name, &item));
	assert_false(json_next_element(&(struct bytes){(const uint8_t *)"[ ]", 3}, &item));
	assert_false(json_next_member(&(struct bytes){(const uint8_t *)"{\"a\":}", 6}, &name, &item));
}

static void a_plain_prefix_ends_at_the_first_byte_that_needs_an_escape(void **state)
{
	uint8_t text[19];

	(void)state;
	for (unsigned byte = 0; byte <= UINT8_MAX; byte++) {
		for (size_t at = 0; at < sizeof text; at++) {
			bool is_plain = byte >= ' ' && byte != '"' && byte != '\\';

			memset(text, at % 2 == 0 ? ' ' : 0xFF, sizeof text);
			text[at] = (uint8_t)byte;
			assert_int_equal(json_plain_size(bytes_of(text, sizeof text)), is_plain ? sizeof text : at);
			assert_int_equal(json_plain_size(bytes_of(text, at)), at);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_value_ends_outside_strings_and_brackets),
		cmocka_unit_test(other_stops_name_their_cause),
		cmocka_unit_test(items_are_listed_as_written),
		cmocka_unit_test(a_plain_prefix_ends_at_the_first_byte_that_needs_an_escape),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
