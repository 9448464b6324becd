/*
 * tree_hash_test.c - the parallel hash of entries against the BLAKE3 library.
 */
#include "stores/tree/tree_hash.h"

#include "core/base/rng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define LONGEST 1100 /* bytes of a key and its value; more than one chunk of BLAKE3 */
#define BATCH_MAX 20

static void append_random(struct tree *tree, struct rng *rng, size_t size)
{
	uint8_t data[LONGEST] = {0};
	size_t key_size = rng_below(rng, size + 1);

	for (size_t i = 0; i < size; i++)
		data[i] = (uint8_t)rng_next(rng);
	tree_insert_at(tree, tree_count(tree), bytes_of(data, key_size), bytes_of(data + key_size, size - key_size));
}

static void assert_digests_match(const struct tree *tree)
{
	const struct tree_entry *entry[BATCH_MAX] = {0};
	struct id digest[BATCH_MAX];
	size_t count = tree_count(tree);

	for (size_t i = 0; i < count; i++)
		entry[i] = tree_at(tree, i);
	tree_hash_entries(entry, count, digest);
	for (size_t i = 0; i < count; i++) {
		uint8_t message[8 + LONGEST];
		size_t size = tree_entry_size(entry[i]);
		struct id expected;

		bytes_put_be32(message, (uint32_t)tree_entry_key(entry[i]).size);
		bytes_put_be32(message + 4, (uint32_t)tree_entry_value(entry[i]).size);
		memcpy(message + 8, tree_entry_key(entry[i]).data, size);
		expected = id_hash(bytes_of(message, 8 + size));
		assert_memory_equal(&digest[i], &expected, sizeof expected);
	}
}

static void every_size_has_the_digest_of_the_library(void **state)
{
	struct rng rng;

	(void)state;
	rng_init(&rng, 1);
	for (size_t size = 0; size <= LONGEST; size++) {
		struct tree tree = {0};

		for (int i = 0; i < 8; i++)
			append_random(&tree, &rng, size);
		assert_digests_match(&tree);
		tree_fini(&tree);
	}
}

static void batches_may_have_any_count_and_mixed_sizes(void **state)
{
	struct rng rng;

	(void)state;
	rng_init(&rng, 2);
	for (size_t round = 0; round < 500; round++) {
		struct tree tree = {0};

		for (size_t i = 0; i < round % (BATCH_MAX + 1); i++)
			append_random(&tree, &rng, rng_below(&rng, LONGEST + 1));
		assert_digests_match(&tree);
		tree_fini(&tree);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_size_has_the_digest_of_the_library),
		cmocka_unit_test(batches_may_have_any_count_and_mixed_sizes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
