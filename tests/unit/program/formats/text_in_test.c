/*
 * text_in_test.c - text as Windows, spreadsheets and editors save it comes out as that of the clean file, however it is
 * cut into pieces.
 */
#include "program/formats/text_in.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define RECORD_MAX 64

/* The records, each in angle brackets, and then the line and the words of a problem, if there is one. */
static void read_all(enum text_form form, struct bytes input, size_t piece, struct buffer *out)
{
	struct text_in *text = text_in_new(form, RECORD_MAX);
	enum text_status status = TEXT_WAIT;
	struct bytes record;
	char line[24];

	buffer_clear(out);
	while (status != TEXT_END && status != TEXT_BAD) {
		size_t size = input.size < piece ? input.size : piece;

		if (size > 0)
			text_in_put(text, bytes_of(input.data, size));
		else
			text_in_end(text);
		input = bytes_of(input.data + size, input.size - size);
		while ((status = text_in_next(text, &record)) == TEXT_RECORD) {
			buffer_append(out, bytes_of_text("<"));
			buffer_append(out, record);
			buffer_append(out, bytes_of_text(">"));
		}
		assert_true(status != TEXT_END || size == 0);
	}
	if (status == TEXT_BAD) {
		snprintf(line, sizeof line, "%llu: ", (unsigned long long)text_in_line(text));
		buffer_append(out, bytes_of_text(line));
		buffer_append(out, bytes_of_text(text_in_problem(text)));
	}
	text_in_free(text);
}

static void assert_read(enum text_form form, struct bytes input, const char *want)
{
	struct buffer out = {0};

	for (size_t piece = 1; piece <= input.size + 1; piece++) {
		read_all(form, input, piece, &out);
		if (!bytes_equal(buffer_bytes(&out), bytes_of_text(want)))
			print_error("in pieces of %zu: have '%.*s', want '%s'\n", piece, (int)out.size,
				(const char *)out.data, want);
		assert_true(bytes_equal(buffer_bytes(&out), bytes_of_text(want)));
	}
	buffer_fini(&out);
}

#define LINES(input, want) assert_read(TEXT_LINES, bytes_of(input, sizeof(input) - 1), want)
#define JSON(input, want) assert_read(TEXT_JSON, bytes_of(input, sizeof(input) - 1), want)

static void clean_lines_stay_as_they_are(void **state)
{
	(void)state;
	LINES("", "");
	LINES("\n", "<>");
	LINES("a", "<a>");
	LINES("a\n\nb \n", "<a><><b >");
	LINES("a\rb\n\tc\r\r\n", "<a\rb><\tc\r>");
	LINES("a\rb", "<a\rb>");
	LINES("\xC3\xA4\n\xFF\xFE\n", "<\xC3\xA4><\xFF\xFE>");
	LINES("a\n\xEF\xBB\xBF", "<a><\xEF\xBB\xBF>");
}

static void marks_and_line_ends_of_others_go(void **state)
{
	(void)state;
	LINES("\xEF\xBB\xBF", "");
	LINES("\xEF\xBB\xBF"
	      "a\tb\r\nc\r\n",
		"<a\tb><c>");
	LINES("a\r\nb\nc\r", "<a><b><c>");
	LINES("a\rb\r\rc\r", "<a><b><><c>");
	LINES("\xEF\xBB", "<\xEF\xBB>");
}

static void utf16_becomes_utf8(void **state)
{
	(void)state;
	LINES("\xFF\xFE"
	      "a\0\xE4\0\r\0\n\0\xAC\x20\n\0",
		"<a\xC3\xA4><\xE2\x82\xAC>");
	LINES("\xFE\xFF\0a\0\n\xD8\x3D\xDE\x00", "<a><\xF0\x9F\x98\x80>");
	LINES("\xFE\xFF\0a\0\n\xDE\x00\0b",
		"<a>2: the text is not in the encoding that its byte-order mark names; save it as UTF-8");
	LINES("\xFE\xFF\0a\0\n\xD8\x3D\0b",
		"<a>2: the text is not in the encoding that its byte-order mark names; save it as UTF-8");
	LINES("\xFF\xFE"
	      "a\0\n",
		"1: the text ends inside a character; save it as UTF-8");
	LINES("\xFF\xFEx\0\n\0\0\0\n\0", "<x>2: the text contains a NUL character after its conversion; save it as UTF-8");
	LINES("\xFF\xFE\0\0x\0\0\0\n\0\0\0\0\xF6\1\0", "<x><\xF0\x9F\x98\x80>");
	LINES("\0\0\xFE\xFF\0\0\0x", "<x>");
	JSON("\xFF\xFE{\0}\0\r\0\n\0", "<{}>");
}

static void json_in_every_layout(void **state)
{
	(void)state;
	JSON(" \r\n", "");
	JSON("{\"a\":1}\n\n{\"b\":\"}\\\"\"}", "<{\"a\":1}><{\"b\":\"}\\\"\"}>");
	JSON("{\"a\":1}\r\n{b}\r\n", "<{\"a\":1}><{b}>");
	JSON("{\"a\":1} x\n{}\n", "<{\"a\":1} x><{}>");
	JSON("{\"a\":1}{}\n", "<{\"a\":1}><{}>");
	JSON("{\n \"a\": [1,\n 2]\n}\n{}", "<{\n \"a\": [1,\n 2]\n}><{}>");
	JSON("[]\n", "");
	JSON("[ 1, \"a,]\\\\\" ,{\"b\":[2]}\n,\ntrue]\r\n", "<1><\"a,]\\\\\"><{\"b\":[2]}><true>");
	JSON("word\n", "<word>");
	JSON("{}{},]\n", "<{}><{}><,><]>");
}

static void json_that_is_none_is_named_with_its_line(void **state)
{
	(void)state;
	JSON("[1,]", "<1>1: there is an extra comma in the JSON array");
	JSON("[1\n,,2]", "<1>2: there is an extra comma in the JSON array");
	JSON("[1 2]", "<1>1: there is no comma between two elements of the JSON array");
	JSON("[1]\n2", "<1>2: unexpected text follows the JSON array");
	JSON("[1,\n", "<1>2: the JSON array is not closed");
	JSON("{\n\"a\":1", "1: the JSON value that begins here is incomplete");
	JSON("{\"a\n\":1}", "1: a JSON string is not closed on its line");
}

static void too_long_is_said_at_once(void **state)
{
	char input[RECORD_MAX + 3];

	(void)state;
	memset(input, 'x', sizeof input);
	input[0] = '\n';
	assert_read(TEXT_LINES, bytes_of(input, sizeof input), "<>2: the record that begins here is longer than the maximum");
	input[0] = '{';
	assert_read(TEXT_JSON, bytes_of(input, sizeof input), "1: the record that begins here is longer than the maximum");
}

static struct text_in *text_of(const char *input)
{
	struct text_in *text = text_in_new(TEXT_LINES, RECORD_MAX);

	text_in_put(text, bytes_of_text(input));
	text_in_end(text);
	return text;
}

static void assert_next(struct text_in *text, const char *want, uint64_t line)
{
	struct bytes record;

	assert_int_equal(text_in_next(text, &record), TEXT_RECORD);
	assert_true(bytes_equal(record, bytes_of_text(want)));
	assert_int_equal(text_in_line(text), line);
}

static void the_first_record_may_be_read_again(void **state)
{
	struct text_in *text = text_of("[\n1,\n2]\n");
	struct bytes all;

	(void)state;
	assert_next(text, "[", 1);
	text_in_again(text, TEXT_LINES);
	assert_int_equal(text_in_peek(text, &all), TEXT_RECORD);
	assert_true(bytes_equal(all, bytes_of_text("[\n1,\n2]\n")));
	text_in_again(text, TEXT_JSON);
	assert_next(text, "1", 2);
	assert_next(text, "2", 3);
	assert_int_equal(text_in_next(text, &all), TEXT_END);
	text_in_free(text);
}

static void a_long_line_may_be_read_again_as_json(void **state)
{
	struct text_in *text = text_in_new(TEXT_LINE_STARTS, 4);
	struct bytes start;

	(void)state;
	text_in_put(text, bytes_of_text("\n[1,22,33"));
	assert_next(text, "", 1);
	assert_next(text, "[1,22", 2);
	text_in_again(text, TEXT_LINES);
	assert_int_equal(text_in_peek(text, &start), TEXT_RECORD);
	assert_true(bytes_equal(start, bytes_of_text("[1,22")));
	text_in_again(text, TEXT_JSON);
	assert_next(text, "1", 2);
	assert_next(text, "22", 2);
	assert_int_equal(text_in_next(text, &start), TEXT_WAIT);
	text_in_put(text, bytes_of_text("3]"));
	assert_next(text, "333", 2);
	text_in_free(text);
}

static void lines_are_joined(void **state)
{
	struct text_in *text = text_of("a\r\n\"b\nc\nd\"\r\ne\r\n\"f");
	struct bytes record;

	(void)state;
	assert_next(text, "a", 1);
	assert_true(text_in_is_foreign(text));
	assert_next(text, "\"b", 2);
	text_in_join(text);
	assert_next(text, "\"b\nc", 2);
	text_in_join(text);
	assert_next(text, "\"b\nc\nd\"", 2);
	assert_next(text, "e", 5);
	assert_next(text, "\"f", 6);
	text_in_join(text);
	assert_int_equal(text_in_next(text, &record), TEXT_BAD);
	assert_int_equal(text_in_line(text), 6);
	assert_string_equal(text_in_problem(text), "a quote opens a field and is never closed");
	text_in_free(text);
}

static void the_end_of_the_first_record_names_the_dialect(void **state)
{
	struct text_in *text = text_of("\"a\nb\"\r\nc\n");

	(void)state;
	assert_next(text, "\"a", 1);
	assert_false(text_in_is_foreign(text));
	text_in_join(text);
	assert_next(text, "\"a\nb\"", 1);
	assert_true(text_in_is_foreign(text));
	text_in_free(text);
	text = text_of("a\nb\r\n");
	assert_next(text, "a", 1);
	assert_next(text, "b", 2);
	assert_false(text_in_is_foreign(text));
	text_in_free(text);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(clean_lines_stay_as_they_are),
		cmocka_unit_test(marks_and_line_ends_of_others_go),
		cmocka_unit_test(utf16_becomes_utf8),
		cmocka_unit_test(json_in_every_layout),
		cmocka_unit_test(json_that_is_none_is_named_with_its_line),
		cmocka_unit_test(too_long_is_said_at_once),
		cmocka_unit_test(the_first_record_may_be_read_again),
		cmocka_unit_test(a_long_line_may_be_read_again_as_json),
		cmocka_unit_test(lines_are_joined),
		cmocka_unit_test(the_end_of_the_first_record_names_the_dialect),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
