/*
 * json_put_test.c - the exact bytes of the JSON writer.
 */
#include "program/formats/json_put.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void commas_separate_values_but_not_lines(void **state)
{
	struct buffer out = {0};

	(void)state;
	json_put_open(&out, NULL, '{');
	json_put_text(&out, "a", "\"\n{");
	json_put_text(&out, "b", NULL);
	json_put_open(&out, "c", '[');
	json_put_number(&out, NULL, 0);
	json_put_open(&out, NULL, '{');
	json_put_close(&out, "}");
	json_put_raw(&out, NULL, bytes_of(NULL, 0));
	json_put_close(&out, "]}\n");
	json_put_number(&out, NULL, UINT64_MAX);
	buffer_append(&out, bytes_of("", 1));
	assert_string_equal((const char *)out.data, "{\"a\":\"\\\"\\n{\",\"b\":null,\"c\":[0,{},null]}\n18446744073709551615");
	buffer_fini(&out);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(commas_separate_values_but_not_lines)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
