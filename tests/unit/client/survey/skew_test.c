/*
 * skew_test.c - the age of an entry is not taken for clock skew.
 */
#include "client/survey/skew.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

static void verdicts(void **state)
{
	static const struct {
		struct skew_evidence evidence;
		size_t peers;
		msec expected;
	} rows[] = {
		{{-9000, 0, false}, 3, 0},
		{{11000, 0, false}, 3, 11000},
		{{-13000, 0, false}, 3, 0},
		{{-13000, -40, true}, 3, 0},
		{{-30000, -15000, true}, 3, -15000},
		{{-13000, -3600000, true}, 3, 0}, /* the clock was corrected after the start */
		{{-100000, 0, false}, 3, -100000},
		{{-100000, 0, true}, 1000, 0},
		{{-200000, 0, false}, 1000, -200000},
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		if (skew_judge(&rows[i].evidence, rows[i].peers) != rows[i].expected)
			fail_msg("row %zu", i);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(verdicts)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
