/*
 * tree_pool_test.c - large trees: their slabs, and defragmentation between changes and snapshots.
 */
#include "stores/tree/tree_pool.h"

#include "core/base/rng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#ifdef TREE_POOL_POISONS
#include <sanitizer/asan_interface.h>
#endif

#define COUNT (3 * TREE_POOL_COUNT_MIN)
#define STEP 7919 /* coprime to COUNT */
#define LONGEST 1100

/* The value is `size` times the low byte of its size, and the mark is the size modulo 8. */
static void put(struct tree *tree, uint32_t number, size_t size)
{
	uint8_t key[4], value[LONGEST];

	bytes_put_be32(key, number);
	memset(value, (int)(size % 256), size);
	tree_entry_drop(tree_put_marked(tree, bytes_of(key, sizeof key), bytes_of(value, size), (unsigned)(size % 8)));
}

static struct tree_entry *take(struct tree *tree, uint32_t number)
{
	uint8_t key[4];

	bytes_put_be32(key, number);
	return tree_remove(tree, bytes_of(key, sizeof key));
}

static struct tree filled(size_t size)
{
	struct tree tree = {0};

	for (uint32_t i = 0; i < COUNT; i++)
		put(&tree, i, size);
	return tree;
}

/* Returns the number of steps. */
static unsigned defragment(struct tree *tree)
{
	unsigned steps = 0;

	while (tree_defragment(tree))
		assert_in_range(++steps, 1, COUNT / 64);
	return steps;
}

/* size[key]: of its value; 0: the key is absent. */
static void assert_content(const struct tree *tree, const uint16_t *size)
{
	struct tree_cursor cursor = tree_seek(tree, 0);
	uint8_t value[LONGEST];

	tree_check(tree);
	tree_check_order(tree);
	for (uint32_t i = 0; i < COUNT; i++) {
		const struct tree_entry *entry;

		if (size[i] == 0)
			continue;
		entry = tree_next(&cursor);
		assert_non_null(entry);
		memset(value, size[i] % 256, size[i]);
		assert_int_equal(bytes_get_be32(tree_entry_key(entry).data), i);
		assert_true(bytes_equal(tree_entry_value(entry), bytes_of(value, size[i])));
		assert_int_equal(entry->mark, size[i] % 8);
	}
	assert_null(tree_next(&cursor));
}

static void scattered_writes_during_a_snapshot_leave_no_gaps(void **state)
{
	struct tree tree = filled(180), snapshot;
	uint64_t before;

	(void)state;
	for (uint32_t i = 0; i < COUNT; i++)
		put(&tree, i, 181); /* moves the first entries into the pool too */
	assert_int_equal(defragment(&tree), 0);
	before = tree.pool->size;
	snapshot = tree_snapshot(&tree);
	for (uint32_t i = 0; i < COUNT / 2; i++)
		put(&tree, i * STEP % COUNT, 182);
	assert_false(tree_defragment(&tree));
	tree_fini(&snapshot);
	assert_true(tree.pool->size > before * 14 / 10);
	assert_true(defragment(&tree) > 1);
	assert_in_range(tree.pool->size, 1, before * 101 / 100);
	assert_int_equal(defragment(&tree), 0);
	tree_check(&tree);
	tree_fini(&tree);
}

static void scattered_removals_free_their_memory(void **state)
{
	struct tree tree = filled(180);
	uint64_t before = tree.pool->size;
	struct id digest, after;

	(void)state;
	for (uint32_t i = 0; i < COUNT * 3 / 4; i++)
		tree_entry_drop(take(&tree, i * STEP % COUNT));
	digest = tree_digest(&tree);
	defragment(&tree);
	after = tree_digest(&tree);
	assert_in_range(tree.pool->size, 1, before * 27 / 100);
	assert_memory_equal(&digest, &after, sizeof after);
	tree_check(&tree);
	tree_fini(&tree);
}

static void removals_during_a_pass_cause_another(void **state)
{
	struct tree tree = filled(180);
	uint64_t before = tree.pool->size;

	(void)state;
	for (uint32_t i = 0; i < COUNT * 9 / 10; i++) {
		tree_entry_drop(take(&tree, i * STEP % COUNT));
		if (i == COUNT / 10)
			assert_true(tree_defragment(&tree));
	}
	defragment(&tree);
	assert_in_range(tree.pool->size, 1, before * 12 / 100);
	assert_int_equal(defragment(&tree), 0);
	tree_check(&tree);
	tree_fini(&tree);
}

static void a_removed_entry_outlives_its_tree(void **state)
{
	struct tree tree = filled(5);
	struct tree_entry *entry = take(&tree, COUNT - 1);

	(void)state;
	assert_int_not_equal(entry->slab_place, 0);
	tree_fini(&tree);
	assert_true(bytes_equal(tree_entry_value(entry), bytes_of("\5\5\5\5\5", 5)));
	tree_entry_drop(entry);
}

static void changes_and_snapshots_may_interrupt_a_pass(void **state)
{
	static uint16_t size[COUNT], frozen[COUNT];
	struct tree tree = filled(100), snapshot = {0};
	unsigned steps = 0;
	struct rng rng;

	(void)state;
	rng_init(&rng, 1);
	for (uint32_t i = 0; i < COUNT; i++)
		size[i] = 100;
	for (unsigned round = 0; round < 400; round++) {
		for (int i = 0; i < 500; i++) {
			uint32_t key = (uint32_t)rng_below(&rng, COUNT);

			size[key] = (uint16_t)(i % 3 == 0 ? 0
					: i % 50 == 1     ? rng_below(&rng, LONGEST)
							  : 100 + round / 100 * 40);
			if (size[key] > 0)
				put(&tree, key, size[key]);
			else
				tree_entry_drop(take(&tree, key));
		}
		if (round % 50 == 20) {
			snapshot = tree_snapshot(&tree);
			memcpy(frozen, size, sizeof frozen);
		} else if (round % 50 == 35) {
			assert_content(&snapshot, frozen);
			tree_fini(&snapshot);
		}
		steps += tree_defragment(&tree);
	}
	assert_true(steps > 100);
	assert_content(&tree, size);
	tree_fini(&tree);
}

/* Such a snapshot shares nodes and entries with the tree, but the pool does not count it. */
static void a_snapshot_may_be_older_than_the_pool(void **state)
{
	static uint16_t size[COUNT], frozen[COUNT];
	struct tree tree = {0}, snapshot = {0};
	uint64_t before;

	(void)state;
	for (uint32_t i = 0; i < COUNT; i++) {
		if (i == TREE_POOL_COUNT_MIN - 100) {
			snapshot = tree_snapshot(&tree);
			memcpy(frozen, size, sizeof frozen);
		}
		put(&tree, i, size[i] = 100);
	}
	assert_null(snapshot.pool);
	for (uint32_t i = TREE_POOL_COUNT_MIN / 2; i < COUNT; i += 2) {
		tree_entry_drop(take(&tree, i));
		size[i] = 0;
	}
	before = tree.pool->size;
	defragment(&tree);
	assert_in_range(tree.pool->size, 1, before * 55 / 100);
	assert_content(&tree, size);
	assert_content(&snapshot, frozen);
	tree_fini(&snapshot);
	tree_fini(&tree);
}

#ifdef TREE_POOL_POISONS
static void the_address_sanitizer_sees_the_bounds_of_entries(void **state)
{
	struct tree tree = filled(5);
	struct tree_entry *entry = take(&tree, COUNT - 1);
	const uint8_t *end = entry->data + tree_entry_size(entry);

	(void)state;
	assert_false(__asan_address_is_poisoned(end - 1));
	assert_true(__asan_address_is_poisoned(end));
	tree_entry_drop(entry);
	assert_true(__asan_address_is_poisoned(entry));
	assert_true(__asan_address_is_poisoned(end - 1));
	tree_fini(&tree);
}
#endif

static void a_cleared_tree_and_its_snapshot_are_freed_in_steps(void **state)
{
	(void)state;
	for (int has_snapshot = 0; has_snapshot < 2; has_snapshot++) {
		struct tree tree = filled(5), snapshot = has_snapshot ? tree_snapshot(&tree) : (struct tree){0};
		uint64_t before = tree.pool->used;

		tree_clear(&tree);
		assert_int_equal(tree_count(&tree), 0);
		tree_check(&snapshot);
		tree_fini(&snapshot);
		assert_in_range(tree.pool->used, before / 2, before);
		put(&tree, 1, LONGEST);
		assert_true(defragment(&tree) > 1);
		assert_int_equal(tree.pool->size, 0);
		assert_int_equal(tree_count(&tree), 1);
		tree_fini(&tree);
	}
}

static void a_sweep_keeps_its_empty_slabs_for_reuse_until_it_ends(void **state)
{
	struct tree tree = filled(100);
	uint64_t size = tree.pool->size;

	(void)state;
	tree_clear(&tree);
	while (tree.pool->retired_count > 0)
		assert_true(tree_defragment(&tree));
	size_t spare = tree.pool->spare.count;

	assert_true(spare > size / 65536 / 2);
	put(&tree, 1, 5);
	assert_int_equal(tree.pool->spare.count, spare - 1);
	assert_true(defragment(&tree) > 0);
	assert_int_equal(tree.pool->spare.count, 0);
	tree_check(&tree);
	tree_fini(&tree);
}

static void another_tree_frees_a_discarded_tree_and_spares_its_snapshot(void **state)
{
	struct tree tree = filled(5), snapshot = tree_snapshot(&tree), sweeper = {0};
	uint64_t before = tree.pool->used;

	(void)state;
	for (uint32_t i = 0; i < COUNT; i += 2)
		put(&tree, i, 6);
	put(&sweeper, 1, 5);
	tree_discard(&tree, &sweeper);
	assert_int_equal(tree_count(&tree), 0);
	assert_true(snapshot.pool->used > before + before / 2);
	assert_true(defragment(&sweeper) > 1);
	assert_int_equal(snapshot.pool->used, before);
	assert_int_equal(tree_count(&sweeper), 1);
	tree_check(&snapshot);
	tree_fini(&snapshot);
	tree_fini(&sweeper);
}

static void a_repack_waits_for_a_snapshot_and_then_moves_every_long_entry(void **state)
{
	static uint16_t size[COUNT];
	static uintptr_t before[COUNT];
	struct tree tree = {0};

	(void)state;
	for (uint32_t i = 0; i < COUNT; i += 8)
		put(&tree, i, size[i] = LONGEST);
	struct tree snapshot = tree_snapshot(&tree);

	for (uint64_t rank = 0; rank < tree_count(&tree); rank++)
		before[rank] = (uintptr_t)tree_at(&tree, rank);
	tree_repack(&tree);
	assert_int_equal(defragment(&tree), 0);
	assert_content(&snapshot, size);
	tree_fini(&snapshot);
	assert_true(defragment(&tree) > 10);
	for (uint64_t rank = 0; rank < tree_count(&tree); rank++)
		assert_int_not_equal(before[rank], (uintptr_t)tree_at(&tree, rank));
	assert_content(&tree, size);
	assert_int_equal(defragment(&tree), 0);
	tree_fini(&tree);
}

static void the_long_entries_of_an_ended_snapshot_count_until_they_are_swept(void **state)
{
	struct tree tree = filled(LONGEST);
	struct tree snapshot = tree_snapshot(&tree);

	(void)state;
	for (uint32_t i = 0; i < COUNT; i += 2)
		tree_entry_drop(take(&tree, i));
	assert_true(tree_waste(&tree) < (uint64_t)COUNT / 8 * LONGEST);
	tree_fini(&snapshot);
	assert_in_range(tree_waste(&tree), (uint64_t)COUNT / 2 * LONGEST, (uint64_t)COUNT * LONGEST);
	(void)defragment(&tree);
	assert_true(tree_waste(&tree) < (uint64_t)COUNT / 8 * LONGEST);
	tree_fini(&tree);
}

static void entries_that_two_snapshots_share_count_when_the_second_ends(void **state)
{
	struct tree tree = filled(LONGEST);
	struct tree first = tree_snapshot(&tree), second = tree_snapshot(&tree);

	(void)state;
	for (uint32_t i = 0; i < COUNT; i += 2)
		tree_entry_drop(take(&tree, i));
	struct tree later = tree_snapshot(&tree);

	tree_fini(&first);
	tree_fini(&second);
	assert_in_range(tree_waste(&tree), (uint64_t)COUNT / 2 * LONGEST, (uint64_t)COUNT * LONGEST);
	(void)defragment(&tree);
	tree_entry_drop(take(&tree, 1));
	tree_fini(&later);
	assert_true(tree_waste(&tree) < (uint64_t)COUNT / 8 * LONGEST);
	tree_fini(&tree);
}

static void a_discarded_tree_passes_on_the_weight_of_its_ended_snapshots(void **state)
{
	struct tree tree = filled(LONGEST), sweeper = {0};
	struct tree snapshot = tree_snapshot(&tree);

	(void)state;
	for (uint32_t i = 1; i < COUNT; i++)
		tree_entry_drop(take(&tree, i));
	tree_fini(&snapshot);
	tree_discard(&tree, &sweeper);
	assert_true(tree_waste(&sweeper) >= (uint64_t)(COUNT - 1) * LONGEST);
	(void)defragment(&sweeper);
	assert_true(tree_waste(&sweeper) < (uint64_t)COUNT / 8 * LONGEST);
	tree_fini(&sweeper);
}

static void unused_slots_and_the_entries_of_an_ended_snapshot_both_count(void **state)
{
	struct tree tree = filled(200);

	(void)state;
	for (uint32_t i = 0; i < COUNT; i += 2)
		tree_entry_drop(take(&tree, i));
	struct tree snapshot = tree_snapshot(&tree);

	for (uint32_t i = 3; i < COUNT; i += 2)
		tree_entry_drop(take(&tree, i));
	tree_fini(&snapshot);
	assert_true(tree.pool->retired_count > 0);
	while (tree.pool->retired_count > 0) {
		assert_in_range(tree_waste(&tree), tree.pool->size - tree.weight, (uint64_t)COUNT * 400);
		assert_true(tree_defragment(&tree));
	}
	tree_fini(&tree);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_sweep_keeps_its_empty_slabs_for_reuse_until_it_ends),
		cmocka_unit_test(another_tree_frees_a_discarded_tree_and_spares_its_snapshot),
		cmocka_unit_test(a_cleared_tree_and_its_snapshot_are_freed_in_steps),
		cmocka_unit_test(scattered_writes_during_a_snapshot_leave_no_gaps),
		cmocka_unit_test(scattered_removals_free_their_memory),
		cmocka_unit_test(removals_during_a_pass_cause_another),
		cmocka_unit_test(a_removed_entry_outlives_its_tree),
		cmocka_unit_test(changes_and_snapshots_may_interrupt_a_pass),
		cmocka_unit_test(a_snapshot_may_be_older_than_the_pool),
		cmocka_unit_test(a_repack_waits_for_a_snapshot_and_then_moves_every_long_entry),
		cmocka_unit_test(the_long_entries_of_an_ended_snapshot_count_until_they_are_swept),
		cmocka_unit_test(entries_that_two_snapshots_share_count_when_the_second_ends),
		cmocka_unit_test(a_discarded_tree_passes_on_the_weight_of_its_ended_snapshots),
		cmocka_unit_test(unused_slots_and_the_entries_of_an_ended_snapshot_both_count),
#ifdef TREE_POOL_POISONS
		cmocka_unit_test(the_address_sanitizer_sees_the_bounds_of_entries),
#endif
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
