/* search_test.c - the binary search, for every short range and every boundary. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/minmax.h"
#include "core/base/search.h"

static void the_first_false_index_within_the_range_is_found(void **state)
{
	(void)state;
	for (size_t first = 0; first < 8; first++)
		for (size_t end = first; end < 8; end++)
			for (size_t boundary = 0; boundary < 9; boundary++) {
				size_t low = first, high = end;

				SEARCH_FIRST(low, high, middle, middle < boundary);
				assert_int_equal(low, u64_min(u64_max(boundary, first), end));
			}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_first_false_index_within_the_range_is_found)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
