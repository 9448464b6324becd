/* Sets of offsets, compared with a bit mask under random operations. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/rng.h"
#include "streams/ledger/ranges.h"

#define OFFSETS 60

static uint64_t mask_of(uint64_t first, uint64_t end)
{
	return first < end ? (UINT64_C(1) << end) - (UINT64_C(1) << first) : 0;
}

static void assert_same(const struct ranges *set, uint64_t mask)
{
	uint64_t found = 0;

	ranges_check(set);
	for (size_t i = 0; i < set->count; i++)
		found |= mask_of(set->range[i].first, set->range[i].end);
	assert_true(found == mask);
	assert_int_equal(ranges_size(set), __builtin_popcountll(mask));
	assert_int_equal(ranges_lowest(set, 99), mask != 0 ? __builtin_ctzll(mask) : 99);
	for (uint64_t offset = 0; offset < OFFSETS; offset++)
		assert_int_equal(ranges_skip(set, offset), offset + (uint64_t)__builtin_ctzll(~(mask >> offset)));
}

static void operations_match_a_bit_mask(void **state)
{
	struct ranges set[2] = {{.range = NULL}, {.range = NULL}};
	uint64_t mask[2] = {0, 0};
	struct rng rng;

	(void)state;
	rng_init(&rng, 1);
	for (int step = 0; step < 20000; step++) {
		uint64_t i = rng_below(&rng, 2), what = rng_below(&rng, 20);
		uint64_t first = 1 + rng_below(&rng, OFFSETS - 8), end = first + rng_below(&rng, 8) - 1;

		if (what < 11) {
			ranges_add(&set[i], first, end);
			mask[i] |= mask_of(first, end);
		} else if (what < 18) {
			ranges_remove(&set[i], first, end);
			mask[i] &= ~mask_of(first, end);
		} else if (what == 18) {
			ranges_unite(&set[i], &set[1 - i]);
			mask[i] |= mask[1 - i];
		} else {
			ranges_subtract(&set[i], &set[1 - i]);
			mask[i] &= ~mask[1 - i];
		}
		assert_same(&set[i], mask[i]);
		uint64_t rest = (mask[i] & ~mask[1 - i]) >> first;

		assert_int_equal(ranges_first_except(&set[i], &set[1 - i], first),
			rest != 0 ? first + (uint64_t)__builtin_ctzll(rest) : UINT64_MAX);
	}
	ranges_fini(&set[0]);
	ranges_fini(&set[1]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(operations_match_a_bit_mask),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
