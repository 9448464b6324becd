/*
 * csv_test.c - CSV fields, and entries that are read from them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "program/values/values_csv.h"
#include "program/formats/csv.h"

static const struct collection_shape texts = {.kind = COLLECTION_MAP, .type = {[PART_KEY] = TYPE_STR, [PART_VALUE] = TYPE_STR}};
static const struct collection_shape counts = {.kind = COLLECTION_MAP,
	.type = {[PART_KEY] = TYPE_STR, [PART_VALUE] = TYPE_U64}};

/* expected: each field followed by '|', and then '!' if the record is broken. */
static void expect_fields(const char *record, const char *expected)
{
	struct csv_fields fields = {.rest = bytes_of_text(record), .separator = ','};
	struct buffer text = {0}, all = {0};

	while (csv_next_field(&fields, &text)) {
		buffer_append(&all, buffer_bytes(&text));
		buffer_append(&all, bytes_of_text("|"));
	}
	buffer_append(&all, fields.is_broken ? bytes_of("!", 2) : bytes_of("", 1));
	assert_string_equal((const char *)all.data, expected);
	buffer_fini(&text);
	buffer_fini(&all);
}

static void fields_are_unquoted(void **state)
{
	(void)state;
	expect_fields("", "|");
	expect_fields("a,,b,", "a||b||");
	expect_fields("\"a,b\",\"\",\"say \"\"x\"\"\"", "a,b||say \"x\"|");
	expect_fields("12\" pipe,C:\\temp;x", "12\" pipe|C:\\temp;x|");
	expect_fields("a,\"b\r\nc\"", "a|b\r\nc|");
	expect_fields("a,\"b\" c,d", "a|!");
	expect_fields("a,\"b", "a|!");
}

static bool is_open(const char *record)
{
	return csv_is_open(&(struct csv_scan){0}, bytes_of_text(record), "\t");
}

static void only_a_quote_at_the_start_of_a_field_opens_it(void **state)
{
	(void)state;
	assert_true(is_open("a\t\"b"));
	assert_true(is_open("\"a\"\""));
	assert_false(is_open("a\t\"b\""));
	assert_false(is_open("a\t5\""));
	assert_false(is_open("\"a\" b\tc"));
}

static void an_extended_record_is_not_scanned_again(void **state)
{
	struct csv_scan scan = {0};

	(void)state;
	assert_true(csv_is_open(&scan, bytes_of_text("a,\"b"), ","));
	assert_true(csv_is_open(&scan, bytes_of_text("????\nc"), ","));
	assert_false(csv_is_open(&scan, bytes_of_text("??????\nd\""), ","));
}

static char detect(const struct collection_shape *shape, const char *row)
{
	char problem[VALUES_PROBLEM_SIZE] = "";
	char separator = values_csv_detect(shape, bytes_of_text(row), problem);

	assert_true(separator != '\0' || problem[0] != '\0');
	return separator;
}

static void the_separator_is_detected_only_if_it_is_unambiguous(void **state)
{
	(void)state;
	assert_int_equal(detect(&texts, "a,b"), ',');
	assert_int_equal(detect(&texts, "a;b;;"), ';');
	assert_int_equal(detect(&texts, "a,\"b;c\""), ',');
	assert_int_equal(detect(&texts, "a;b,c,d"), ';');
	assert_int_equal(detect(&texts, "id;Value;Key"), ';');
	assert_int_equal(detect(&counts, "a,b;5"), ';');
	assert_int_equal(detect(&texts, "a;b,c"), '\0');
	assert_int_equal(detect(&counts, "a;1,5"), '\0');
	assert_int_equal(detect(&texts, "a,b,c"), '\0');
}

static void a_header_that_names_the_parts_selects_the_columns(void **state)
{
	struct values_csv csv = values_csv_new(&texts, ',');
	struct buffer part[PARTS] = {{0}};
	char problem[VALUES_PROBLEM_SIZE];

	(void)state;
	assert_false(values_csv_use_header(&csv, bytes_of_text("key,key,value")));
	assert_false(values_csv_use_header(&csv, bytes_of_text("name,value")));
	assert_true(values_csv_use_header(&csv, bytes_of_text("\"Value\",note, KEY")));
	assert_int_equal(values_csv_read(&csv, bytes_of_text("v,n,k"), part, problem), OK);
	assert_true(bytes_equal(buffer_bytes(&part[PART_KEY]), bytes_of_text("k")));
	assert_true(bytes_equal(buffer_bytes(&part[PART_VALUE]), bytes_of_text("v")));
	assert_int_equal(values_csv_read(&csv, bytes_of_text("v,n"), part, problem), ERROR_MALFORMED);
	assert_int_equal(values_csv_read(&csv, bytes_of_text("v,n,k,more"), part, problem), ERROR_MALFORMED);
	for (size_t i = 0; i < PARTS; i++)
		buffer_fini(&part[i]);
}

static void a_row_of_quoted_empty_fields_is_empty(void **state)
{
	struct values_csv csv = values_csv_new(&texts, ',');

	(void)state;
	assert_true(values_csv_is_empty(&csv, bytes_of_text(" , ")));
	assert_true(values_csv_is_empty(&csv, bytes_of_text("\"\",\"\"")));
	assert_false(values_csv_is_empty(&csv, bytes_of_text("\"\",\" \"")));
	assert_false(values_csv_is_empty(&csv, bytes_of_text("\"\",v")));
	assert_false(values_csv_is_empty(&csv, bytes_of_text("\"\",\"")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(fields_are_unquoted),
		cmocka_unit_test(only_a_quote_at_the_start_of_a_field_opens_it),
		cmocka_unit_test(an_extended_record_is_not_scanned_again),
		cmocka_unit_test(the_separator_is_detected_only_if_it_is_unambiguous),
		cmocka_unit_test(a_header_that_names_the_parts_selects_the_columns),
		cmocka_unit_test(a_row_of_quoted_empty_fields_is_empty),
	};

	return cmocka_run_group_tests_name("csv", tests, NULL, NULL);
}
