/*
 * document_test.c - JSON values keep their numbers, have one order of members, and equal those of earlier releases.
 */
#include "stores/values/document.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static struct bytes T(const char *text)
{
	return bytes_of_text(text);
}

static void assert_bytes(const struct buffer *have, const char *want)
{
	if (!bytes_equal(buffer_bytes(have), T(want)))
		print_error("have '%.*s', want '%s'\n", (int)have->size, (const char *)have->data, want);
	assert_true(bytes_equal(buffer_bytes(have), T(want)));
}

static void assert_read(enum document_numbers numbers, const char *text, const char *want)
{
	struct document_fault fault = {0};
	struct buffer out = {0};

	if (!document_read(T(text), numbers, &out, &fault))
		print_error("'%s': %s\n", text, fault.what);
	assert_bytes(&out, want);
	buffer_fini(&out);
}

static void numbers_stay_as_they_were_given(void **state)
{
	static const char *const numbers[] = {"19.99", "1.50", "0.1", "1e3", "1E+05", "-0", "-0.0", "17",
		"18446744073709551616", "123456789012345678901234567890", "3.14159265358979323846264338327950288",
		"1e999", "5e-324"};

	(void)state;
	for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
		assert_read(DOCUMENT_AS_GIVEN, numbers[i], numbers[i]);
	assert_read(DOCUMENT_AS_GIVEN, " {\"b\" : [1.50,\r\n2],\t\"a\":19.90} ", "{\"a\":19.90,\"b\":[1.50,2]}");
}

/* As the library that wrote them until now did, in the release of Debian 12. */
static void the_one_form_of_numbers_is_that_of_earlier_releases(void **state)
{
	static const char *const rows[][2] = {{"19.99", "19.989999999999998"}, {"1.50", "1.5"},
		{"0.1", "0.10000000000000001"}, {"1e3", "1000.0"}, {"1E+05", "100000.0"}, {"1e22", "1e22"},
		{"-1.5e-7", "-1.4999999999999999e-7"}, {"-0", "0"}, {"-0.0", "-0.0"}, {"17", "17"},
		{"123456789012345680.0", "1.2345678901234568e17"}, {"5e-324", "4.9406564584124654e-324"},
		{"1e999", "1e999"}, {"123456789012345678901234567890", "123456789012345678901234567890"}};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
		assert_read(DOCUMENT_ONE_FORM, rows[i][0], rows[i][1]);
		assert_true(document_same(T(rows[i][0]), T(rows[i][1])));
	}
	assert_read(DOCUMENT_ONE_FORM, "\"19.99\"", "\"19.99\"");
	assert_false(document_same(T("1"), T("1.0")));
	assert_false(document_same(T("\"1.5\""), T("\"1.50\"")));
	assert_true(document_same(T("{\"a\":[1.5]}"), T("{\"a\":[1.50]}")));
}

static void one_form_is_printed_as_people_write_it(void **state)
{
	struct buffer out = {0};

	(void)state;
	document_print(T("{\"1.4999999999999999\":[19.989999999999998,1000.0,-1.4999999999999999e-7,17,-0.0],\"b\":0."
			 "10000000000000001}"),
		&out);
	assert_bytes(&out, "{\"1.4999999999999999\":[19.99,1000.0,-1.5e-7,17,-0.0],\"b\":0.1}");
	buffer_fini(&out);
}

static void strings_and_members_have_one_form(void **state)
{
	(void)state;
	assert_read(DOCUMENT_AS_GIVEN, "\"\\u00e9\\/\\u0001\\u001F\\n\\\"\\\\\\ud83d\\ude00\\u0000\"",
		"\"\xC3\xA9/\\u0001\\u001F\\n\\\"\\\\\xF0\x9F\x98\x80\\u0000\"");
	assert_read(DOCUMENT_AS_GIVEN, "{\"b\":{\"y\":1,\"x\":2},\"a\\\"\":3,\"a\":{\"c\":{\"e\":4,\"d\":5}},\"\":{}}",
		"{\"\":{},\"a\":{\"c\":{\"d\":5,\"e\":4}},\"a\\\"\":3,\"b\":{\"x\":2,\"y\":1}}");
	assert_read(DOCUMENT_AS_GIVEN, "{\"keya\":1,\"key\":{\"b\":2,\"a\":3}}", "{\"key\":{\"a\":3,\"b\":2},\"keya\":1}");
	assert_read(DOCUMENT_AS_GIVEN, "[ ]", "[]");
	assert_read(DOCUMENT_AS_GIVEN, "[[],[[ ],{}],null , true,false]", "[[],[[],{}],null,true,false]");
}

static void assert_refused(struct bytes text, const char *what, size_t at)
{
	struct document_fault fault = {0};
	struct buffer out = {0};

	buffer_append(&out, T("x"));
	assert_false(document_read(text, DOCUMENT_AS_GIVEN, &out, &fault));
	assert_string_equal(fault.what, what);
	assert_int_equal(fault.at, at);
	assert_bytes(&out, "x");
	buffer_fini(&out);
}

static void what_is_no_json_is_refused_with_its_reason(void **state)
{
	(void)state;
	assert_refused(T(""), "there is no JSON value", 0);
	assert_refused(T("nul"), "there is no JSON value", 0);
	assert_refused(T("01"), "unexpected text follows the JSON value", 1);
	assert_refused(T("1 2"), "unexpected text follows the JSON value", 2);
	assert_refused(T("1."), "a number has no digits after its decimal point", 2);
	assert_refused(T("1e+"), "a number has no digits in its exponent", 3);
	assert_refused(T("\"a\nb\""), "a string has a control character that is not escaped", 2);
	assert_refused(T("\"a"), "a string has no closing quote", 2);
	assert_refused(T("\"\\x\""), "a string has an invalid escape", 3);
	assert_refused(T("\"\\ud83d\""), "a string has an invalid escape", 7);
	assert_refused(T("{a:1}"), "a member of an object has no name in quotes", 1);
	assert_refused(T("{\"a\" 1}"), "a colon is missing after a member name", 5);
	assert_refused(T("{\"a\":1,\"b\":2,\"\\u0061\":3}"), "an object has two members with the same name", 24);
	assert_refused(T("[1,2"), "expected ',' or ']' in an array", 4);
	assert_refused(T("{\"a\":1"), "expected ',' or '}' in an object", 6);
	assert_refused(T("[1,]"), "there is no JSON value", 3);
	assert_refused(T("\"\xFF\""), "the text is not UTF-8", 0);
}

static void nesting_has_an_end(void **state)
{
	static char text[2 * (DOCUMENT_DEPTH_MAX + 1) + 1];
	struct document_fault fault = {0};
	struct buffer out = {0};

	(void)state;
	memset(text, '[', DOCUMENT_DEPTH_MAX);
	memset(text + DOCUMENT_DEPTH_MAX, ']', DOCUMENT_DEPTH_MAX);
	assert_true(document_read(T(text), DOCUMENT_AS_GIVEN, &out, &fault));
	assert_bytes(&out, text);
	buffer_fini(&out);
	memset(text, '[', DOCUMENT_DEPTH_MAX + 1);
	assert_refused(T(text), "arrays and objects are nested more than 2048 deep", DOCUMENT_DEPTH_MAX);
}

static void members_and_strings_are_found(void **state)
{
	struct bytes object = T("{\"a\":{\"key\":1},\"b\\\"\":\"}\",\"key\":[1,{\"x\":\"]\"}],\"z\":\"\\n\\u0000\"}"),
		     value;
	struct buffer out = {0};

	(void)state;
	assert_true(document_member(object, "key", &value));
	assert_true(bytes_equal(value, T("[1,{\"x\":\"]\"}]")));
	assert_false(document_member(object, "x", &value));
	assert_false(document_member(T("[]"), "x", &value));
	assert_false(document_member(T("{}"), "x", &value));
	assert_true(document_member(object, "z", &value));
	assert_true(document_text(value, &out));
	assert_true(bytes_equal(buffer_bytes(&out), bytes_of("\n\0", 2)));
	assert_false(document_text(T("17"), &out));
	buffer_fini(&out);
}

static void elements_come_one_after_the_other(void **state)
{
	struct bytes rest = T("[{\"a\":[1,2]},\",]\",3]"), element;

	(void)state;
	assert_true(document_element(&rest, &element));
	assert_true(bytes_equal(element, T("{\"a\":[1,2]}")));
	assert_true(document_element(&rest, &element));
	assert_true(bytes_equal(element, T("\",]\"")));
	assert_true(document_element(&rest, &element));
	assert_true(bytes_equal(element, T("3")));
	assert_false(document_element(&rest, &element));
	rest = T("[]");
	assert_false(document_element(&rest, &element));
	rest = T("17");
	assert_false(document_element(&rest, &element));
}

/* Appends a value, once with its members in descending order and once sorted. */
static void put_nested(unsigned depth, uint32_t *seed, struct buffer *given, struct buffer *sorted)
{
	struct buffer value[3][2] = {{{0}}};

	*seed = *seed * 1103515245 + 12345;
	if (depth == 0 || (*seed >> 16) % 8 == 0) {
		size_t digits = 1 + (*seed >> 20) % 400;

		memset(buffer_extend(given, digits), '1' + (int)(digits % 9), digits);
		buffer_append(sorted, bytes_of(given->data + given->size - digits, digits));
		return;
	}
	bool is_array = (*seed >> 16) % 8 == 1, keeps_order = (*seed >> 16) % 8 <= 2;

	for (size_t i = 0; i < 3; i++) {
		const char name[] = {'"', (char)('a' + i), '"', ':', '\0'};

		buffer_append(&value[i][0], T(is_array ? "" : name));
		buffer_append(&value[i][1], T(is_array ? "" : name));
		put_nested(depth - 1, seed, &value[i][0], &value[i][1]);
	}
	for (size_t i = 0; i < 3; i++) {
		buffer_append(given, T(i > 0 ? "," : is_array ? "[" : "{"));
		buffer_append(sorted, T(i > 0 ? "," : is_array ? "[" : "{"));
		buffer_append(given, buffer_bytes(&value[keeps_order ? i : 2 - i][0]));
		buffer_append(sorted, buffer_bytes(&value[i][1]));
	}
	buffer_append(given, T(is_array ? "]" : "}"));
	buffer_append(sorted, T(is_array ? "]" : "}"));
	for (size_t i = 0; i < 6; i++)
		buffer_fini(&value[i / 2][i % 2]);
}

static void nested_objects_of_any_size_are_sorted(void **state)
{
	(void)state;
	for (uint32_t first = 0; first < 300; first++) {
		struct buffer given = {0}, sorted = {0}, out = {0};
		struct document_fault fault;
		uint32_t seed = first;

		buffer_append(&out, T("before"));
		buffer_append(&sorted, T("before"));
		put_nested(first % 6, &seed, &given, &sorted);
		assert_true(document_read(buffer_bytes(&given), DOCUMENT_AS_GIVEN, &out, &fault));
		assert_true(bytes_equal(buffer_bytes(&out), buffer_bytes(&sorted)));
		buffer_fini(&given);
		buffer_fini(&sorted);
		buffer_fini(&out);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(numbers_stay_as_they_were_given),
		cmocka_unit_test(the_one_form_of_numbers_is_that_of_earlier_releases),
		cmocka_unit_test(one_form_is_printed_as_people_write_it),
		cmocka_unit_test(strings_and_members_have_one_form),
		cmocka_unit_test(what_is_no_json_is_refused_with_its_reason),
		cmocka_unit_test(nesting_has_an_end),
		cmocka_unit_test(nested_objects_of_any_size_are_sorted),
		cmocka_unit_test(members_and_strings_are_found),
		cmocka_unit_test(elements_come_one_after_the_other),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
