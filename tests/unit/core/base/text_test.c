/* Scanning of text that has a size: empty input, NUL bytes and the limits of numbers. */
#include "core/base/text.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define TEXT(literal) bytes_of(literal, sizeof(literal) - 1)

static void empty_text_may_have_no_data(void **state)
{
	struct bytes none = {0};
	uint64_t number;

	(void)state;
	assert_true(text_is(none, "") && text_starts_with(none, "") && text_ends_with(none, "") && text_skip(&none, ""));
	assert_false(text_has(none, '\0') || text_ends_with(none, "a") || text_skip(&none, "a"));
	assert_false(text_number(none, 9, &number));
	assert_int_equal(text_trim(none, " ").size + text_take(&none, " ").size, 0);
}

static void a_field_takes_one_separator(void **state)
{
	struct bytes rest = TEXT(TEXT_BOM "a,;12b");

	(void)state;
	assert_true(text_skip(&rest, TEXT_BOM));
	assert_true(text_is(text_take(&rest, ",;"), "a"));
	assert_true(text_is(text_take(&rest, ",;"), ""));
	assert_true(text_ends_with(rest, "2b") && !text_ends_with(rest, ";12b") && !text_starts_with(rest, "12bc"));
	assert_true(text_is(text_span(&rest, TEXT_DIGITS), "12"));
	assert_true(text_is(text_take(&rest, ",;"), "b"));
	assert_int_equal(rest.size, 0);
}

static void nul_is_in_no_set(void **state)
{
	struct bytes rest = TEXT("a\0b c");

	(void)state;
	assert_true(text_has(rest, '\0'));
	assert_true(bytes_equal(text_take(&rest, " "), TEXT("a\0b")));
	assert_true(bytes_equal(text_trim(TEXT("\t\0 \0\r\n"), TEXT_SPACE), TEXT("\0 \0")));
}

static void a_number_stays_within_its_limit(void **state)
{
	uint64_t number = 0;

	(void)state;
	assert_true(text_number(TEXT("18446744073709551615"), UINT64_MAX, &number) && number == UINT64_MAX);
	assert_true(text_number(TEXT("003"), 3, &number));
	assert_false(text_number(TEXT("18446744073709551616"), UINT64_MAX, &number) || text_number(TEXT("4"), 3, &number));
	assert_false(text_number(TEXT("1/"), 99, &number) || text_number(TEXT("1:"), 99, &number));
	assert_int_equal(number, 3);
}

static void only_five_escapes_are_valid(void **state)
{
	struct buffer out = {0};

	(void)state;
	assert_true(text_unescape(TEXT("a\\\\\\t\\n\\r\\0"), &out));
	assert_true(bytes_equal(buffer_bytes(&out), TEXT("a\\\t\n\r\0")));
	assert_false(text_unescape(TEXT("\\"), &out) || text_unescape(TEXT("\\x"), &out) || text_unescape(TEXT("\\\0"), &out));
	buffer_fini(&out);
}

static void printable_text_is_utf8_without_controls(void **state)
{
	(void)state;
	assert_true(text_is_printable(TEXT("")) && text_is_printable(TEXT("a \xC2\xA0")));
	assert_false(text_is_printable(TEXT("a\x1B")) || text_is_printable(TEXT("\x7F")));
	assert_false(text_is_printable(TEXT("\xC2\x9B")) || text_is_printable(TEXT("a\xC2")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(empty_text_may_have_no_data),
		cmocka_unit_test(a_field_takes_one_separator),
		cmocka_unit_test(nul_is_in_no_set),
		cmocka_unit_test(a_number_stays_within_its_limit),
		cmocka_unit_test(only_five_escapes_are_valid),
		cmocka_unit_test(printable_text_is_utf8_without_controls),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
