/*
 * tag_wait_test.c - TAG=N as a count and as a tag.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/survey/tag_wait.h"

static void each_combination_has_its_outcome(void **unused)
{
	static const struct {
		struct tag_wait count;
		bool is_present, is_absent;
	} cases[] = {
		{{2, .bare = 0, .whole = 0}, false, true},
		{{2, .bare = 1, .whole = 0}, false, true},
		{{2, .bare = 2, .whole = 0}, true, false},
		{{2, .bare = 0, .whole = 1}, true, false},
		{{2, .bare = 1, .whole = 1}, false, false},
		{{2, .bare = 1, .whole = 2}, false, false},
		{{2, .bare = 3, .whole = 1}, true, false},
	};

	(void)unused;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		assert_int_equal(tag_wait_is_present(cases[i].count), cases[i].is_present);
		assert_int_equal(tag_wait_is_absent(cases[i].count), cases[i].is_absent);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_combination_has_its_outcome)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
