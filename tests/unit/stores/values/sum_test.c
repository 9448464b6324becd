/* sum_test.c - the sums of `incr`. Logs depend on them, so add rows, but never change one. */
#include "stores/values/sum.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct {
	enum type type;
	const char *before, *by, *sum; /* NULL: none */
} cases[] = {
	{TYPE_STR, NULL, "1", "1"},
	{TYPE_STR, "007", "+3", "10"},
	{TYPE_STR, "", "1", NULL},
	{TYPE_STR, "1\n", "1", NULL},
	{TYPE_STR, "1.5", "1", NULL},
	{TYPE_STR, "1", "", NULL},
	{TYPE_BYTES, "1", "-3", "-2"},
	{TYPE_BYTES, "9223372036854775807", "1", NULL},
	{TYPE_U64, NULL, "-1", NULL},
	{TYPE_U64, "1", "1.5", NULL},
	{TYPE_U64, "18446744073709551614", "1", "18446744073709551615"},
	{TYPE_U64, "18446744073709551615", "1", NULL},
	{TYPE_U64, "0", "9223372036854775808", NULL},
	{TYPE_I64, "-9223372036854775807", "-1", "-9223372036854775808"},
	{TYPE_I64, "-9223372036854775808", "-1", NULL},
	{TYPE_F64, "0.1", "0.2", "0.30000000000000004"},
	{TYPE_F64, "1e308", "1e308", "inf"},
	{TYPE_F64, "inf", "-inf", NULL},
	{TYPE_JSON, "9007199254740993", "2", "9007199254740995"},
	{TYPE_JSON, "9223372036854775807", "1", NULL},
	{TYPE_JSON, "10000000000000000001", "1", "1e+19"},
	{TYPE_JSON, NULL, "0.1", "0.10000000000000001"},
	{TYPE_JSON, "1.50", "1", "2.5"},
	{TYPE_JSON, "1e308", "1e308", NULL},
	{TYPE_JSON, "\"1\"", "1", NULL},
	{TYPE_BOOL, NULL, "1", NULL},
};

static void sums_stay_as_they_are(void **unused)
{
	(void)unused;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct buffer stored = {0}, sum = {0}, text = {0};

		if (cases[i].before)
			assert_int_equal(type_from_text(cases[i].type, bytes_of_text(cases[i].before), &stored), OK);
		struct bytes before = buffer_bytes(&stored);
		bool has_sum = sum_add(cases[i].type, cases[i].before ? &before : NULL, bytes_of_text(cases[i].by), &sum);

		if (has_sum)
			type_print(cases[i].type, buffer_bytes(&sum), &text);
		buffer_append(&text, bytes_of("", 1));
		assert_string_equal((const char *)text.data, cases[i].sum ? cases[i].sum : "");
		assert_int_equal(sum.size > 0, cases[i].sum != NULL);
		buffer_fini(&stored);
		buffer_fini(&sum);
		buffer_fini(&text);
	}
}

static void only_large_json_integers_that_add_as_doubles_are_rounded(void **unused)
{
	static const struct {
		const char *before, *by;
		bool rounds;
	} terms[] = {
		{"9223372036854775808", "1", true},
		{"-9223372036854775809", "1", true},
		{"1", "+9223372036854775808", true},
		{"9007199254740992", "1.0", true},
		{"0.5", "-9007199254740992", true},
		{"9007199254740991", "0.5", false},
		{"9223372036854775806", "1", false},
		{"1e19", "1", true},
		{"1", "-1e19", true},
		{"10000000000000000000.5", "1", true},
		{"1e15", "1", false},
		{"1e19", "1e19", false},
		{"0", "1e19", false},
	};

	(void)unused;
	for (size_t i = 0; i < sizeof terms / sizeof terms[0]; i++) {
		struct bytes before = bytes_of_text(terms[i].before);

		assert_int_equal(sum_rounds_integer(TYPE_JSON, &before, bytes_of_text(terms[i].by)), terms[i].rounds);
	}
	assert_true(sum_rounds_integer(TYPE_JSON, NULL, bytes_of_text("10000000000000000001")));
	assert_false(sum_rounds_integer(TYPE_F64, NULL, bytes_of_text("10000000000000000001")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(sums_stay_as_they_are),
		cmocka_unit_test(only_large_json_integers_that_add_as_doubles_are_rounded)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
