/*
 * framing_long_test.c - records over the maximum that are skipped or cut: what is behind them still comes, however the
 * input is cut, and in bounded memory.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#include "tests/unit/program/formats/records.h"

#define MAXIMUM 10

struct row {
	enum framing framing;
	struct bytes text;
	const char *skipped;      /* what comes out, a record a line; LF at the end of each */
	const char *cut;
};

#define ROW(framing, literal, ...) {framing, {(const uint8_t *)(literal), sizeof(literal) - 1}, __VA_ARGS__}

static const struct row rows[] = {
	ROW(FRAMING_LINES, "first\n0123456789abc\n0123456789\nlast", "first\n0123456789\nlast\n",
		"first\n0123456789\n0123456789\nlast\n"),
	ROW(FRAMING_LINES, "0123456789a", "", "0123456789\n"),
	ROW(FRAMING_LINES, "0123456789a\n\nb\n", "\nb\n", "0123456789\n\nb\n"),
	/* No character is cut: two, three and four bytes across the end; one that ends there stays. */
	ROW(FRAMING_LINES, "012345678\xC3\xA9\n", "", "012345678\n"),
	ROW(FRAMING_LINES, "01234567\xE2\x82\xAC\n", "", "01234567\n"),
	ROW(FRAMING_LINES, "0123456\xF0\x9F\x98\x80\n", "", "0123456\n"),
	ROW(FRAMING_LINES, "01234567\xC3\xA9z\n", "", "01234567\xC3\xA9\n"),
	ROW(FRAMING_LINES, "\xF0\x9F\x98\x80\xF0\x9F\x98\x80\xF0\x9F\x98\x80\n", "", "\xF0\x9F\x98\x80\xF0\x9F\x98\x80\n"),
	/* What is no UTF-8 is cut at the maximum. */
	ROW(FRAMING_LINES, "0123456789\x80\x80\x80\n", "", "0123456789\n"),
	ROW(FRAMING_LINES, "012345678\x80\x80\x80\n", "", "012345678\x80\n"),
	ROW(FRAMING_NULL, "a\0" "0123456789abc\0b", "a\nb\n", "a\n0123456789\nb\n"),
	ROW(FRAMING_U32, "\0\0\0\1a\0\0\0\x0C" "0123456789ab\0\0\0\1b", "a\nb\n", "a\n0123456789\nb\n"),
	ROW(FRAMING_CBOR, "\x41" "a\x4C" "0123456789ab\x41" "b", "a\nb\n", "a\n0123456789\nb\n"),
	ROW(FRAMING_WHOLE, "0123456789\nabc\n", "", "0123456789\n"),
	ROW(FRAMING_JSON, "{\"data\":\"a\"}\n{\"data\":\"012345678\\u00e9\"}\n{\"data\":\"b\"}\n", "a\nb\n", "a\n012345678\nb\n"),
};

static void check(const struct row *row, enum long_action action, size_t piece)
{
	struct record_reader *reader = record_reader_new(row->framing, MAXIMUM);
	const char *expected = action == LONG_SKIP ? row->skipped : row->cut;
	struct list_of list = {.count = 0};
	struct buffer lines = {0};
	struct long_records found;

	record_reader_on_long(reader, action);
	assert_int_equal(read_all(reader, row->text, piece, &list), OK);
	for (size_t i = 0; i < list.count; i++) {
		buffer_append(&lines, list_get(&list, i));
		buffer_append(&lines, TEXT("\n"));
	}
	assert_true(bytes_equal(buffer_bytes(&lines), bytes_of_text(expected)));
	found = record_reader_long(reader);
	assert_int_equal(found.skipped, action == LONG_SKIP);
	assert_int_equal(found.cut, action == LONG_CUT);
	assert_non_null(strstr(record_reader_where(reader), "is over the maximum of 10"));
	record_reader_free(reader);
	buffer_fini(&lines);
	list_fini(&list);
}

static void test_what_is_behind_comes(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
		for (size_t piece = 0; piece <= rows[i].text.size; piece++) {
			check(&rows[i], LONG_SKIP, piece);
			check(&rows[i], LONG_CUT, piece);
		}
	}
}

/* Records count from 1, and those that were left out count too. */
static void test_the_place_is_told(void **state)
{
	struct record_reader *reader = record_reader_new(FRAMING_LINES, 3);
	struct list_of list = {.count = 0};

	(void)state;
	record_reader_on_long(reader, LONG_SKIP);
	feed(reader, TEXT("a\nlong\nb\nlonger\n"));
	assert_int_equal(drain(reader, &list), OK);
	assert_int_equal(list.count, 2);
	assert_int_equal(record_reader_long(reader).skipped, 2);
	assert_string_equal(record_reader_where(reader), "record 4, byte 9: a record of 6 bytes is over the maximum of 3");
	record_reader_free(reader);
	list_fini(&list);
}

/* A line of 64 MiB: no room for a read is ever much larger than the maximum. */
static void test_larger_than_memory(void **state)
{
	static const enum long_action actions[] = {LONG_SKIP, LONG_CUT};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct record_reader *reader = record_reader_new(FRAMING_LINES, 100000);
		struct list_of list = {.count = 0};
		size_t room, fed = 0;

		record_reader_on_long(reader, actions[i]);
		while (fed < 64u * 1024 * 1024) {
			uint8_t *space = record_reader_space(reader, &room);

			assert_true(room <= 1024 * 1024);
			memset(space, 'x', room);
			record_reader_filled(reader, room);
			fed += room;
			assert_int_equal(drain(reader, &list), OK);
			assert_true(record_reader_is_empty(reader) || fed <= 1024 * 1024);
		}
		feed(reader, TEXT("\nnext\n"));
		assert_int_equal(drain(reader, &list), OK);
		assert_int_equal(list.count, actions[i] == LONG_CUT ? 2 : 1);
		assert_true(bytes_equal(list_get(&list, list.count - 1), TEXT("next")));
		record_reader_free(reader);
		list_fini(&list);
	}
}

/* A JSON text that is too long to be read cannot be cut, and is left out, wherever it stands. */
static void test_a_json_text_that_is_too_long(void **state)
{
	static const struct {
		const char *front, *back;
		size_t others;
	} places[] = {
		{"{\"data\":\"a\"}\n{\"data\":\"", "\"}\n{\"data\":\"b\"}\n", 2},
		{"{\"data\":\"", "\"}\n{\"data\":\"b\"}\n", 1},
		{"{\"data\":\"", "\"}", 0},
		{"{\n\"data\":\"", "\"\n}\n{\n\"data\":\"b\"\n}\n", 1},
		{"[{\"data\":\"a\"},\n{\"data\":\"", "\"}, {\"data\":\"b\"}]", 2},
		{"[{\"data\":\"a\"},{\"data\":\"", "\"}]", 1},
	};
	static const size_t sizes[] = {65600, 70000, 200000}, pieces[] = {0, 1000, 4096, 65536};

	(void)state;
	for (size_t i = 0; i < sizeof places / sizeof places[0] * 12; i++) {
		struct record_reader *reader = record_reader_new(FRAMING_JSON, MAXIMUM);
		struct list_of list = {.count = 0};
		struct buffer text = {0};
		size_t size = sizes[i % 3];

		buffer_append(&text, bytes_of_text(places[i / 12].front));
		memset(buffer_extend(&text, size), 'x', size);
		buffer_append(&text, bytes_of_text(places[i / 12].back));
		record_reader_on_long(reader, LONG_CUT);
		assert_int_equal(read_all(reader, buffer_bytes(&text), pieces[i % 4], &list), OK);
		assert_int_equal(list.count, places[i / 12].others);
		assert_int_equal(record_reader_long(reader).skipped, 1);
		record_reader_free(reader);
		list_fini(&list);
		buffer_fini(&text);
	}
}

/* A length that is promised and not kept is an error all the same. */
static void test_the_end_inside_a_long_record(void **state)
{
	static const enum long_action actions[] = {LONG_SKIP, LONG_CUT};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		for (size_t size = 4; size < 16; size++) {
			struct record_reader *reader = record_reader_new(FRAMING_U32, MAXIMUM);
			struct list_of list = {.count = 0};

			record_reader_on_long(reader, actions[i]);
			assert_int_equal(read_all(reader, bytes_of("\0\0\0\x0C" "0123456789ab", size), 0, &list), ERROR_MALFORMED);
			assert_int_equal(drain(reader, &list), ERROR_MALFORMED);
			assert_int_equal(strncmp(record_reader_where(reader), "record 1, ", 10), 0);
			record_reader_free(reader);
			list_fini(&list);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_what_is_behind_comes),
		cmocka_unit_test(test_the_place_is_told),
		cmocka_unit_test(test_larger_than_memory),
		cmocka_unit_test(test_a_json_text_that_is_too_long),
		cmocka_unit_test(test_the_end_inside_a_long_record),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
