/* Tests of the set of strings. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>

#include "client/logfiles/text_set.h"

static void each_text_is_kept_once_and_in_order_while_the_set_grows(void **state)
{
	struct text_set set = {0};
	char text[32];

	(void)state;
	assert_int_equal(text_set_find(&set, "/log/0/"), SIZE_MAX);
	for (size_t i = 0; i < 2000; i++) {
		snprintf(text, sizeof text, "/log/%zu/", i % 1000);
		assert_int_equal(text_set_add(&set, memory_copy_text(text)), i < 1000);
		assert_int_equal(text_set_find(&set, text), i % 1000);
		assert_string_equal(set.text[i % 1000], text);
	}
	assert_int_equal(set.count, 1000);
	text_set_fini(&set);
	assert_int_equal(text_set_find(&set, text), SIZE_MAX);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_text_is_kept_once_and_in_order_while_the_set_grows)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
