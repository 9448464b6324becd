/* numbering_test.c - the numbers of JSON records, and the part of a faulty batch that may be published. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/text.h"
#include "core/wire/cbor.h"
#include "streams/records/numbering.h"

static void expect(const char *field, struct bytes lines, enum numbering_fault fault, uint64_t last)
{
	struct numbering numbering = {.field = bytes_of_text(field)};
	struct buffer records = {0};

	while (lines.size > 0)
		cbor_put_bytes(&records, text_take(&lines, "\n"));
	assert_int_equal(numbering_check(&numbering, buffer_bytes(&records)).last, last);
	assert_int_equal(numbering.fault, fault);
	buffer_fini(&records);
}

static void numbers_are_exact_or_refused(void **unused)
{
	static const struct {
		const char *lines;
		enum numbering_fault fault;
		uint64_t last;
	} rows[] = {
		{"{\"id\":9223372036854775806}\n{\"id\":9223372036854775807}", NUMBERING_OK, INT64_MAX},
		{TEXT_BOM " { \"a\": {\"id\": 9}, \"id\" : \"7\" }\r", NUMBERING_OK, 7},
		{"{\"id\":9223372036854775808}", NUMBERING_NO_NUMBER, 0},
		{"{\"id\":0}", NUMBERING_NO_NUMBER, 0},
		{"{\"id\":-1}", NUMBERING_NO_NUMBER, 0},
		{"{\"id\":1.5}", NUMBERING_NO_NUMBER, 0},
		{"{\"id\":1e3}", NUMBERING_NO_NUMBER, 0},
		{"{\"id\":null}", NUMBERING_NO_NUMBER, 0},
		{"{\"id\":1}\n{\"ID\":2}\n{\"id\":3}", NUMBERING_NO_FIELD, 1},
		{"{\"id\":1}\n \r\n", NUMBERING_BLANK, 1},
		{"[{\"id\":1}]", NUMBERING_NO_OBJECT, 0},
		{"{\"id\":1}{\"id\":2}", NUMBERING_NO_OBJECT, 0},
		{"{\"id\":1}\n{\"id\":5}\n{\"id\":3}", NUMBERING_NOT_RISING, 1},
		{"{\"id\":2}\n{\"id\":2}", NUMBERING_NOT_RISING, 0},
	};

	(void)unused;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		expect("id", bytes_of_text(rows[i].lines), rows[i].fault, rows[i].last);
}

static void no_part_of_a_record_has_a_number(void **unused)
{
	struct bytes record = bytes_of_text("{\"row\":{\"id\":123},\"text\":\"\\\"}\",\"list\":[{}]}");

	(void)unused;
	expect("row.id", record, NUMBERING_OK, 123);
	while (--record.size > 0)
		expect("row.id", record, NUMBERING_NO_OBJECT, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(numbers_are_exact_or_refused),
		cmocka_unit_test(no_part_of_a_record_has_a_number)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
