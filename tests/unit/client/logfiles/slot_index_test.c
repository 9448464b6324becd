/* Tests of the hash index from keys to slots. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/logfiles/slot_index.h"

static void slots_are_found_once_and_in_ascending_order(void **state)
{
	static const size_t added[] = {7, 3, 9, 3, 0};
	const uint64_t key = slot_index_text_key("app.log");
	struct slot_index index = {0};

	(void)state;
	assert_int_equal(slot_index_next(&index, key, 0), SIZE_MAX);
	slot_index_reset(&index, 0);
	for (size_t i = 0; i < sizeof added / sizeof added[0]; i++)
		slot_index_add(&index, key, added[i]);
	assert_int_equal(slot_index_next(&index, key, 0), 0);
	assert_int_equal(slot_index_next(&index, key, 1), 3);
	assert_int_equal(slot_index_next(&index, key, 4), 7);
	assert_int_equal(slot_index_next(&index, key, 8), 9);
	assert_int_equal(slot_index_next(&index, key, 10), SIZE_MAX);
	slot_index_reset(&index, 100);
	assert_int_equal(slot_index_next(&index, key, 0), SIZE_MAX);
	slot_index_fini(&index);
}

static void a_lookup_yields_few_candidates_among_many_keys(void **state)
{
	enum { KEYS = 10000 };
	struct slot_index index = {0};
	size_t candidates = 0, found = 0;

	(void)state;
	slot_index_reset(&index, KEYS);
	for (size_t slot = 0; slot < KEYS; slot++)
		slot_index_add(&index, slot_index_key(bytes_of(&slot, sizeof slot)), slot);
	for (size_t slot = 0; slot < KEYS; slot++) {
		const uint64_t key = slot_index_key(bytes_of(&slot, sizeof slot));

		for (size_t at = 0; (at = slot_index_next(&index, key, at)) != SIZE_MAX; at++) {
			candidates++;
			found += at == slot;
		}
	}
	assert_int_equal(found, KEYS);
	assert_true(candidates < (size_t)3 * KEYS);
	slot_index_fini(&index);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(slots_are_found_once_and_in_ascending_order),
		cmocka_unit_test(a_lookup_yields_few_candidates_among_many_keys),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
