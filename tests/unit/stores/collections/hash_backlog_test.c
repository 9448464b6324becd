/*
 * hash_backlog_test.c - a large collection hashes its entries before the state hash is requested.
 */
#include "stores/collections/collection_internal.h"

#include "stores/collections/map_wire.h"
#include "stores/collections/sequence.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define ENTRIES 200
#define SIZE 60000

static void assert_mostly_hashed(const struct collection *map)
{
	assert_int_equal(tree_count(&map->tree), ENTRIES);
	assert_in_range(map->tree.backlog, 0, ENTRIES * SIZE / 4);
}

static void applied_and_restored_entries_are_hashed(void **unused)
{
	static const struct collection_shape shape = {.kind = COLLECTION_MAP};
	static const uint8_t value[SIZE];
	struct state map = collection_new(&shape), copy = collection_new(&shape);
	struct buffer encoded = {0}, result = {0};
	uint64_t cursor = 0;

	(void)unused;
	for (uint8_t key = 0; key < ENTRIES; key++) {
		map_put(&encoded, bytes_of(&key, 1), bytes_of(value, SIZE));
		map.ops->apply(map.self, &(struct state_moment){key + 1u, 1}, buffer_bytes(&encoded), &result, NULL);
		buffer_clear(&encoded);
	}
	assert_mostly_hashed(map.self);
	assert_true(collection_items(map.self, ITEMS_OF_SNAPSHOT, &cursor, SIZE_MAX, &encoded));
	for (struct bytes rest = buffer_bytes(&encoded), item; rest.size > 0 && sequence_next(&rest, &item);)
		assert_int_equal(copy.ops->restore(copy.self, item), OK);
	assert_mostly_hashed(copy.self);
	buffer_fini(&encoded);
	buffer_fini(&result);
	map.ops->free(map.self);
	copy.ops->free(copy.self);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(applied_and_restored_entries_are_hashed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
