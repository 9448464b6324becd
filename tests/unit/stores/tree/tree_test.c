/*
 * tree_test.c - the tree against plain arrays: by key, by rank, with snapshots held on the way.
 */
#include "stores/tree/tree.h"
#include "stores/tree/tree_internal.h"

#include "core/base/memory.h"
#include "core/base/rng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define PRIME 0x7FFFFFFFu
#define ROOM 3000

/* The model: a sequence of numbers, which stand for the entries in every tree below. */
struct model {
	uint32_t value[ROOM];
	size_t count;
};

static struct bytes number(uint32_t value, uint8_t out[4])
{
	bytes_put_be32(out, value);
	return bytes_of(out, 4);
}

static uint32_t number_of(struct bytes bytes)
{
	assert_int_equal(bytes.size, 4);
	return bytes_get_be32(bytes.data);
}

static void model_insert(struct model *model, size_t at, uint32_t value)
{
	memmove(model->value + at + 1, model->value + at, (model->count - at) * sizeof(uint32_t));
	model->value[at] = value;
	model->count++;
}

static void model_remove(struct model *model, size_t at)
{
	model->count--;
	memmove(model->value + at, model->value + at + 1, (model->count - at) * sizeof(uint32_t));
}

static void assert_is(const struct tree *tree, const struct model *model)
{
	struct tree_cursor cursor = tree_seek(tree, 0);
	const struct tree_entry *entry;

	tree_check(tree);
	assert_int_equal(tree_count(tree), model->count);
	for (size_t i = 0; i < model->count; i++) {
		entry = tree_next(&cursor);
		assert_non_null(entry);
		assert_int_equal(number_of(tree_entry_value(entry)), model->value[i]);
	}
	assert_null(tree_next(&cursor));
}

/* A tree with the same entries, made in one go from left to right. */
static struct tree rebuilt(const struct tree *tree)
{
	struct tree fresh = {0};
	struct tree_cursor cursor = tree_seek(tree, 0);
	const struct tree_entry *entry;

	while ((entry = tree_next(&cursor)) != NULL)
		tree_insert_at(&fresh, tree_count(&fresh), tree_entry_key(entry), tree_entry_value(entry));
	return fresh;
}

static void assert_digest_is_of_content(const struct tree *tree)
{
	struct tree fresh = rebuilt(tree);
	struct id one = tree_digest(tree), other = tree_digest(&fresh);

	assert_memory_equal(&one, &other, sizeof one);
	tree_check(tree);
	tree_fini(&fresh);
}

static void empty_tree_answers(void **state)
{
	struct tree tree = {0}, snapshot = tree_snapshot(&tree);
	struct tree_cursor cursor = tree_seek(&tree, 0);

	(void)state;
	assert_int_equal(tree_count(&tree), 0);
	assert_null(tree_get(&tree, bytes_of_text("a")));
	assert_null(tree_remove(&tree, bytes_of_text("a")));
	assert_int_equal(tree_rank(&tree, bytes_of_text("a")), 0);
	assert_int_equal(tree_rank_past(&tree, bytes_of_text("")), 0);
	assert_null(tree_next(&cursor));
	tree_check(&tree);
	tree_fini(&tree);
	tree_fini(&snapshot);
}

static void put_get_remove(void **state)
{
	struct tree tree = {0};
	struct tree_entry *old;

	(void)state;
	assert_null(tree_put(&tree, bytes_of_text("b"), bytes_of_text("1")));
	assert_null(tree_put(&tree, bytes_of_text("a"), bytes_of_text("")));
	assert_null(tree_put(&tree, bytes_of_text(""), bytes_of_text("empty key")));
	old = tree_put(&tree, bytes_of_text("b"), bytes_of_text("two"));
	assert_true(bytes_equal(tree_entry_value(old), bytes_of_text("1")));
	tree_entry_drop(old);
	assert_int_equal(tree_count(&tree), 3);
	assert_true(bytes_equal(tree_entry_value(tree_get(&tree, bytes_of_text("b"))), bytes_of_text("two")));
	assert_true(bytes_equal(tree_entry_value(tree_get(&tree, bytes_of_text(""))), bytes_of_text("empty key")));
	assert_null(tree_get(&tree, bytes_of_text("c")));
	tree_check_order(&tree);
	old = tree_remove(&tree, bytes_of_text(""));
	assert_true(bytes_equal(tree_entry_value(old), bytes_of_text("empty key")));
	tree_entry_drop(old);
	assert_null(tree_remove(&tree, bytes_of_text("")));
	assert_int_equal(tree_count(&tree), 2);
	tree_fini(&tree);
}

static void ranks_of_keys_and_prefixes(void **state)
{
	struct tree tree = {0};
	char key[16];

	(void)state;
	for (unsigned i = 0; i < 1000; i++) {      /* k000 .. k999 */
		snprintf(key, sizeof key, "k%03u", i * 7 % 1000);
		assert_null(tree_put(&tree, bytes_of_text(key), bytes_of_text("")));
	}
	for (unsigned i = 0; i < 1000; i++) {
		snprintf(key, sizeof key, "k%03u", i);
		assert_int_equal(tree_rank(&tree, bytes_of_text(key)), i);
		assert_int_equal(tree_rank_past(&tree, bytes_of_text(key)), i + 1);
		snprintf(key, sizeof key, "k%03u+", i);
		assert_int_equal(tree_rank(&tree, bytes_of_text(key)), i + 1);
		assert_int_equal(tree_rank_past(&tree, bytes_of_text(key)), i + 1);
	}
	assert_int_equal(tree_rank(&tree, bytes_of_text("k4")), 400);
	assert_int_equal(tree_rank_past(&tree, bytes_of_text("k4")), 500);
	assert_int_equal(tree_rank_past(&tree, bytes_of_text("k99")), 1000);
	assert_int_equal(tree_rank_past(&tree, bytes_of_text("k")), 1000);
	assert_int_equal(tree_rank_past(&tree, bytes_of_text("")), 1000);
	assert_int_equal(tree_rank_past(&tree, bytes_of_text("a")), 0);
	assert_int_equal(tree_rank(&tree, bytes_of_text("z")), 1000);
	tree_fini(&tree);
}

/* Position of the first value that is not smaller. */
static size_t model_rank(const struct model *model, uint32_t value)
{
	size_t at = 0;

	while (at < model->count && model->value[at] < value)
		at++;
	return at;
}

/* Keys of a number, in the order of numbers. */
#define KEY_MAX 80
typedef struct bytes key_function(uint32_t value, uint8_t out[KEY_MAX]);

static struct bytes short_key(uint32_t value, uint8_t out[KEY_MAX])
{
	return number(value, out);
}

/* Eight digits to the base of 3, nine bytes each, without zeroes at the end: keys begin alike, and with each other. */
static struct bytes long_key(uint32_t value, uint8_t out[KEY_MAX])
{
	size_t size = 72;

	for (size_t at = 72; at > 0; at -= 9, value /= 3) {
		memcpy(out + at - 9, "--------0", 9);
		out[at - 1] = (uint8_t)('0' + value % 3);
	}
	while (size > 0 && out[size - 1] == '0')
		size -= 9;
	return bytes_of(out, size);
}

static size_t model_rank_past(const struct model *model, struct bytes prefix, key_function *key_of)
{
	uint8_t text[KEY_MAX];
	size_t count = 0;

	for (size_t i = 0; i < model->count; i++) {
		struct bytes key = key_of(model->value[i], text);

		if (key.size > prefix.size)
			key.size = prefix.size;
		count += bytes_compare(key, prefix) <= 0;
	}
	return count;
}

static void step_by_key(struct tree *tree, struct model *model, uint32_t value, key_function *key_of, bool put)
{
	uint8_t text[4], key_text[KEY_MAX];
	struct bytes key = key_of(value, key_text);
	size_t at = model_rank(model, value);
	bool there = at < model->count && model->value[at] == value;
	struct tree_entry *old;

	assert_int_equal(tree_rank(tree, key), at);
	if (value % 8 == 0)
		assert_int_equal(tree_rank_past(tree, key), model_rank_past(model, key, key_of));
	assert_true((tree_get(tree, key) != NULL) == there);
	old = put ? tree_put(tree, key, number(value, text)) : tree_remove(tree, key);
	assert_true((old != NULL) == there);
	tree_entry_drop(old);
	if (put && !there)
		model_insert(model, at, value);
	else if (!put && there)
		model_remove(model, at);
}

#define HELD 4

struct held {
	struct tree tree[HELD];
	struct model model[HELD];
};

/* Lets go of one old snapshot and takes one of now, after a look at whether the old one is what it was. */
static void renew(struct held *held, size_t which, const struct tree *tree, const struct model *model)
{
	assert_is(&held->tree[which], &held->model[which]);
	assert_digest_is_of_content(&held->tree[which]);
	tree_fini(&held->tree[which]);
	held->tree[which] = tree_snapshot(tree);
	held->model[which] = *model;
}

static void release(struct held *held)
{
	for (size_t i = 0; i < HELD; i++) {
		assert_is(&held->tree[i], &held->model[i]);
		tree_fini(&held->tree[i]);
	}
	memory_free(held);
}

/* Phases of growth and of decline, so that nodes split, even out and merge at every height. */
static void run_by_key(uint64_t seeds, key_function *key_of)
{
	for (uint64_t seed = 1; seed <= seeds; seed++) {
		struct model *model = memory_new(sizeof *model);
		struct held *held = memory_new(sizeof *held);
		struct tree tree = {0};
		struct rng rng;

		rng_init(&rng, seed);
		for (unsigned i = 0; i < 12000; i++) {
			uint64_t puts = i / 3000 % 2 == 0 ? 8 : 2;
			uint32_t value = (uint32_t)rng_below(&rng, seed % 2 ? 2900 : 300);

			step_by_key(&tree, model, value, key_of, rng_below(&rng, 10) < puts);
			if (rng_below(&rng, 97) == 0)
				renew(held, rng_below(&rng, HELD), &tree, model);
			if (i % 500 == 0) {
				assert_is(&tree, model);
				tree_check_order(&tree);
				assert_digest_is_of_content(&tree);
			}
		}
		assert_is(&tree, model);
		release(held);
		tree_fini(&tree);
		memory_free(model);
	}
}

static void random_steps_by_key_with_snapshots(void **state)
{
	(void)state;
	run_by_key(4, short_key);
}

static void random_steps_with_keys_that_begin_alike(void **state)
{
	(void)state;
	run_by_key(4, long_key);
}

static void step_by_rank(struct tree *tree, struct model *model, struct rng *rng, uint64_t inserts)
{
	uint8_t text[4];
	uint32_t value = (uint32_t)rng_next(rng);
	uint64_t choice = rng_below(rng, 10);
	size_t at = (size_t)rng_below(rng, model->count + 1), other;

	if (rng_below(rng, 4) == 0)                     /* the ends are special: see split() */
		at = rng_below(rng, 2) == 0 ? 0 : model->count;
	if (choice < inserts && model->count < ROOM) {
		tree_insert_at(tree, at, bytes_of(NULL, 0), number(value, text));
		model_insert(model, at, value);
		return;
	}
	if (at == model->count)
		return;
	other = (size_t)rng_below(rng, model->count);
	if (choice < 8) {
		struct tree_entry *old = tree_remove_at(tree, at);

		assert_int_equal(number_of(tree_entry_value(old)), model->value[at]);
		tree_entry_drop(old);
		model_remove(model, at);
	} else {
		uint32_t kept = model->value[at];

		tree_swap_at(tree, at, other);
		model->value[at] = model->value[other];
		model->value[other] = kept;
	}
}

static void random_steps_by_rank_with_snapshots(void **state)
{
	(void)state;
	for (uint64_t seed = 11; seed <= 14; seed++) {
		struct model *model = memory_new(sizeof *model);
		struct held *held = memory_new(sizeof *held);
		struct tree tree = {0};
		struct rng rng;

		rng_init(&rng, seed);
		for (unsigned i = 0; i < 12000; i++) {
			step_by_rank(&tree, model, &rng, i / 2000 % 2 == 0 ? 6 : 2);
			if (rng_below(&rng, 97) == 0)
				renew(held, rng_below(&rng, HELD), &tree, model);
			if (i % 500 == 0) {
				assert_is(&tree, model);
				assert_digest_is_of_content(&tree);
			}
		}
		assert_is(&tree, model);
		release(held);
		tree_fini(&tree);
		memory_free(model);
	}
}

static void filled_in_order_and_emptied_from_either_end(void **state)
{
	struct tree tree = {0};
	uint8_t text[4];

	(void)state;
	for (uint32_t i = 0; i < 20000; i++)
		tree_insert_at(&tree, i, bytes_of(NULL, 0), number(20000 + i, text));
	for (uint32_t i = 0; i < 20000; i++)
		tree_insert_at(&tree, 0, bytes_of(NULL, 0), number(19999 - i, text));
	tree_check(&tree);
	for (uint32_t i = 0; i < 40000; i += 97)
		assert_int_equal(number_of(tree_entry_value(tree_at(&tree, i))), i);
	for (uint32_t i = 0; i < 20000; i++) {
		struct tree_entry *first = tree_remove_at(&tree, 0);
		struct tree_entry *last = tree_remove_at(&tree, tree_count(&tree) - 1);

		assert_int_equal(number_of(tree_entry_value(first)), i);
		assert_int_equal(number_of(tree_entry_value(last)), 39999 - i);
		tree_entry_drop(first);
		tree_entry_drop(last);
		if (i % 1000 == 0)
			tree_check(&tree);
	}
	assert_int_equal(tree_count(&tree), 0);
	assert_null(tree.root);
}

static size_t leaves_of(struct tree_node *node)
{
	size_t count = node->height == 0;

	for (size_t i = 0; node->height > 0 && i < node->used; i++)
		count += leaves_of(tree_branch_of(node)->child[i]);
	return count;
}

static void ascending_keys_fill_their_leaves(void **state)
{
	(void)state;
	for (uint32_t greater = 0; greater <= 3; greater += 3) { /* keys that were there before */
		struct tree tree = {0};
		uint8_t text[4];

		for (uint32_t i = 0; i < greater; i++)
			assert_null(tree_put(&tree, number(UINT32_MAX - i, text), bytes_of(NULL, 0)));
		for (uint32_t i = 0; i < 300 * TREE_FANOUT; i++)
			assert_null(tree_put(&tree, number(i, text), bytes_of(NULL, 0)));
		tree_check(&tree);
		tree_check_order(&tree);
		assert_in_range(leaves_of(tree.root), 300, 315);
		tree_fini(&tree);
	}
}

static size_t caches_of(struct tree_node *node)
{
	size_t count = node->height == 0 && tree_leaf_of(node)->hash != NULL;

	for (size_t i = 0; node->height > 0 && i < node->used; i++)
		count += caches_of(tree_branch_of(node)->child[i]);
	return count;
}

static void put_number(struct tree *tree, uint32_t key, uint32_t value)
{
	uint8_t key_text[4], value_text[4];

	tree_entry_drop(tree_put(tree, number(key, key_text), number(value, value_text)));
}

static void only_leaves_that_are_summed_again_cache_hashes(void **state)
{
	struct tree tree = {0};
	uint8_t text[4];

	(void)state;
	for (uint32_t round = 0; round < 5; round++) {
		struct tree snapshot = round % 2 ? tree_snapshot(&tree) : (struct tree){0};

		for (uint32_t i = 0; i < TREE_DIGEST_CACHED_MAX + 100; i++)
			put_number(&tree, i, i * round);
		assert_digest_is_of_content(&tree);
		assert_digest_is_of_content(&snapshot);
		assert_int_equal(caches_of(tree.root), 0);
		tree_fini(&snapshot);
	}
	for (uint32_t i = 0; i < 1000; i++)
		put_number(&tree, 7, i);
	assert_digest_is_of_content(&tree);
	assert_int_equal(caches_of(tree.root), 1);
	tree_entry_drop(tree_remove(&tree, number(1000, text)));
	assert_digest_is_of_content(&tree);
	assert_int_equal(caches_of(tree.root), 2);
	tree_fini(&tree);
}

static void a_small_tree_caches_the_hashes_of_a_leaf_after_one_replacement(void **state)
{
	struct tree tree = {0};

	(void)state;
	for (uint32_t i = 0; i < 2000; i++)
		put_number(&tree, i, 0);
	assert_digest_is_of_content(&tree);
	put_number(&tree, 7, 1);
	assert_digest_is_of_content(&tree);
	assert_int_equal(caches_of(tree.root), 1);
	tree_fini(&tree);
}

/* Replacements update the hash differently on each side of the limit. */
static void random_changes_across_the_cache_limit_keep_the_digest(void **state)
{
	enum { KEYS = TREE_DIGEST_CACHED_MAX + 20 };
	struct tree tree = {0};
	struct rng rng;
	uint8_t text[4];

	(void)state;
	rng_init(&rng, 1);
	for (uint32_t i = 0; i < KEYS; i++)
		put_number(&tree, 2 * i, 0);
	for (uint32_t round = 0; round < 12; round++) {
		struct tree snapshot = round % 3 ? tree_snapshot(&tree) : (struct tree){0};
		uint64_t target = round % 2 ? KEYS : TREE_DIGEST_CACHED_MAX - 20;

		while (tree_count(&tree) != target) {
			uint32_t key = (uint32_t)rng_below(&rng, 2 * KEYS);
			struct tree_entry *old = tree_count(&tree) > target ? tree_remove(&tree, number(key, text)) : NULL;

			if (old)
				tree_entry_drop(old);
			else
				put_number(&tree, tree_count(&tree) > target ? key & ~1u : key, round);
		}
		assert_digest_is_of_content(&tree);
		assert_digest_is_of_content(&snapshot);
		tree_fini(&snapshot);
	}
	tree_fini(&tree);
}

static uint64_t unsummed_of(struct tree_node *node)
{
	uint64_t count = node->height == 0 && !node->summed ? node->count : 0;

	for (size_t i = 0; node->height > 0 && i < node->used; i++)
		count += unsummed_of(tree_branch_of(node)->child[i]);
	return count;
}

static void put_long(struct tree *tree, uint32_t key)
{
	uint8_t text[4], value[500] = {0};

	tree_entry_drop(tree_put(tree, number(key, text), bytes_of(value, sizeof value)));
}

static void a_large_tree_leaves_little_to_its_next_digest(void **state)
{
	enum { COUNT = 40000, STEP = 7919 };
	struct tree tree = {0}, lazy = {0};
	struct id one, other;
	uint8_t text[4];

	(void)state;
	for (uint32_t i = 0; i < COUNT; i++) {
		put_long(&tree, 2 * i);
		put_long(&lazy, 2 * i);
		tree_digest_keep_up(&tree);
	}
	assert_in_range(unsummed_of(tree.root), 0, TREE_DIGEST_BACKLOG_MAX / 500);
	assert_in_range(caches_of(tree.root), 0, leaves_of(tree.root) / 50);
	for (uint32_t i = 0; i < 4000; i++) { /* scattered insertions, then their removal */
		uint32_t key = 2 * (i % 2000 * STEP % COUNT) + 1;

		if (i < 2000)
			put_long(&tree, key);
		else
			tree_entry_drop(tree_remove(&tree, number(key, text)));
		tree_digest_keep_up(&tree);
		if (i % 100 == 0)
			assert_in_range(unsummed_of(tree.root), 0, 800 * TREE_FANOUT);
	}
	tree_check(&tree);
	assert_int_equal(tree.weight, lazy.weight);
	one = tree_digest(&tree);
	other = tree_digest(&lazy);
	assert_memory_equal(&one, &other, sizeof one);
	tree_fini(&tree);
	tree_fini(&lazy);
}

/* Replicas of different versions compare digests. This one was computed by version 0.2. */
static void digest_is_that_of_earlier_versions(void **state)
{
	struct tree tree = {0};
	char text[ID_TEXT_SIZE];
	struct id digest;
	uint8_t key[4];
	struct rng rng;

	(void)state;
	rng_init(&rng, 1);
	for (uint32_t i = 1; i <= 20000; i++) {
		uint32_t at = (uint32_t)rng_below(&rng, 3000);

		if (i % 50 == 0)
			tree_entry_drop(tree_remove(&tree, number(at, key)));
		else
			put_number(&tree, at, i);
		if (i % 100 == 0)
			digest = tree_digest(&tree);
	}
	id_format(&digest, text);
	assert_string_equal(text, "b7e849eba03de7db370a35f4196ed5eba453dfc65cd5712421fc99c508255d24");
	tree_fini(&tree);
}

static void a_snapshot_releases_what_was_read_while_its_tree_changes(void **state)
{
	enum { COUNT = 5000, STEP = 37 };
	struct tree tree = {0}, snapshot;
	const struct tree_entry *first;

	(void)state;
	for (uint32_t i = 0; i < COUNT; i++)
		put_number(&tree, i, i);
	snapshot = tree_snapshot(&tree);
	put_number(&tree, 1, 1); /* now each of the two has its own first leaf */
	first = tree_at(&tree, 0);
	assert_int_equal(first->references, 2);
	for (uint32_t i = 0; i < COUNT; i++) {
		if (i % STEP == 0)
			tree_forget_before(&snapshot, i);
		assert_int_equal(number_of(tree_entry_value(tree_at(&snapshot, i))), i);
		put_number(&tree, 1 + i * 7919 % (2 * COUNT), 0);
	}
	assert_int_equal(first->references, 1);
	assert_int_equal(tree_count(&snapshot), COUNT);
	tree_fini(&snapshot);
	tree_check_order(&tree);
	assert_digest_is_of_content(&tree);
	tree_fini(&tree);
}

/* The model has the mark of each key, or NO_MARK for an absent key. */
enum { MARKED_KEYS = 2500, NO_MARK = 8 };

static void assert_finds_marks(const struct tree *tree, const uint8_t *mark, unsigned marks, uint32_t from)
{
	uint8_t text[4];
	struct tree_cursor cursor = tree_seek(tree, tree_rank(tree, number(from, text)));
	const struct tree_entry *last = NULL;

	for (uint32_t i = 0; i < MARKED_KEYS; i++) {
		if (!(TREE_MARK(mark[i]) & marks))
			continue;
		last = tree_get(tree, number(i, text));
		if (i >= from)
			assert_ptr_equal(tree_next_marked(&cursor, marks), last);
	}
	assert_null(tree_next_marked(&cursor, marks));
	assert_ptr_equal(tree_last_marked(tree, marks), last);
	tree_check(tree);
}

static void searches_by_mark_follow_changes_and_snapshots(void **state)
{
	static uint8_t mark[MARKED_KEYS], frozen[MARKED_KEYS];
	struct tree tree = {0}, snapshot = {0};
	uint8_t text[4];
	struct rng rng;

	(void)state;
	rng_init(&rng, 1);
	memset(mark, NO_MARK, sizeof mark);
	memset(frozen, NO_MARK, sizeof frozen);
	for (uint32_t i = 0; i < 16000; i++) {
		uint32_t key = i < MARKED_KEYS ? i : (uint32_t)rng_below(&rng, MARKED_KEYS);
		bool removes = rng_below(&rng, 10) < (i / 6000 == 1 ? 9 : 1);

		mark[key] = (uint8_t)(removes ? NO_MARK : rng_below(&rng, 50) == 0 ? rng_below(&rng, NO_MARK) : 0);
		tree_entry_drop(removes ? tree_remove(&tree, number(key, text))
					: tree_put_marked(&tree, number(key, text), bytes_of(NULL, 0), mark[key]));
		if (i % 10 == 0)
			assert_finds_marks(&tree, mark, (unsigned)rng_below(&rng, 128) * 2, key);
		if (i % 500 != 0)
			continue;
		assert_finds_marks(&snapshot, frozen, TREE_MARK(i / 500 % NO_MARK), 0);
		assert_digest_is_of_content(&tree);
		tree_fini(&snapshot);
		snapshot = tree_snapshot(&tree);
		memcpy(frozen, mark, sizeof frozen);
	}
	tree_fini(&snapshot);
	tree_fini(&tree);
}

static size_t leaves_to_search(struct tree_node *node, unsigned marks)
{
	size_t count = node->height == 0 && (node->marks & marks);

	for (size_t i = 0; node->height > 0 && (node->marks & marks) && i < node->used; i++)
		count += leaves_to_search(tree_branch_of(node)->child[i], marks);
	return count;
}

static void a_second_search_by_mark_visits_only_the_changed_leaves(void **state)
{
	struct tree tree = {0};

	(void)state;
	for (uint32_t i = 0; i < 10000; i++)
		put_number(&tree, i, 0);
	struct tree_cursor cursor = tree_seek(&tree, 0);

	assert_null(tree_next_marked(&cursor, TREE_MARK(1)));
	assert_int_equal(leaves_to_search(tree.root, TREE_MARK(1)), 0);
	put_number(&tree, 5000, 1);
	assert_int_equal(leaves_to_search(tree.root, TREE_MARK(1)), 1);
	tree_fini(&tree);
}

static void more_snapshots_than_an_entry_can_count_keep_their_content(void **state)
{
	enum { COUNT = 100, SNAPSHOTS = 2 * TREE_REFERENCES_MAX + 10 };
	static struct tree snapshot[SNAPSHOTS];
	struct tree tree = {0};

	(void)state;
	for (uint32_t i = 0; i < COUNT; i++)
		put_number(&tree, i, i);
	for (uint32_t i = 0; i < SNAPSHOTS; i++) {
		put_number(&tree, 1, i);
		tree_swap_at(&tree, 2, 2);
		tree_check(&tree);
		snapshot[i] = tree_snapshot(&tree);
	}
	for (uint32_t i = 0; i < SNAPSHOTS; i++) {
		for (uint32_t key = 0; key < 4; key++)
			assert_int_equal(number_of(tree_entry_value(tree_at(&snapshot[i], key))), key == 1 ? i : key);
		tree_check(&snapshot[i]);
		tree_fini(&snapshot[i]);
	}
	tree_check_order(&tree);
	assert_digest_is_of_content(&tree);
	assert_int_equal(tree_at(&tree, 0)->references, 1);
	tree_fini(&tree);
}

static void sizes_and_tags_survive_on_both_sides_of_the_short_form(void **state)
{
	static const size_t sizes[] = {0, 1, TREE_LONG - 1, TREE_LONG, TREE_LONG + 1, 2 * TREE_LONG + 2};
	uint8_t data[3 * TREE_LONG];

	(void)state;
	for (size_t i = 0; i < sizeof data; i++)
		data[i] = (uint8_t)(i % 251);
	for (size_t i = 0; i < 6 * 6; i++) {
		struct bytes key = bytes_of(data, sizes[i / 6]), value = bytes_of(data + 7, sizes[i % 6]);
		struct tree tree = {0};

		assert_null(tree_put_tagged(&tree, key, value, i << 40));
		assert_true(bytes_equal(tree_entry_value(tree_get(&tree, key)), value));
		assert_int_equal(tree_entry_tag(tree_get(&tree, key)), i << 40);
		tree_fini(&tree);
	}
}

static struct id digest_of(const char *const *values, size_t count)
{
	struct tree tree = {0};
	struct id digest;

	for (size_t i = 0; i < count; i++)
		tree_insert_at(&tree, i, bytes_of(NULL, 0), bytes_of_text(values[i]));
	digest = tree_digest(&tree);
	tree_fini(&tree);
	return digest;
}

static void digest_tells_order_count_and_borders_apart(void **state)
{
	const char *const sequences[][3] = {{"a", "b", "c"}, {"b", "a", "c"}, {"a", "c", "b"}, {"ab", "c", ""}, {"", "ab", "c"}};
	struct id digest[8];
	struct tree tree = {0};
	size_t count = 0;

	(void)state;
	for (size_t i = 0; i < 5; i++)
		digest[count++] = digest_of(sequences[i], 3);
	digest[count++] = digest_of(sequences[0], 2);
	digest[count++] = tree_digest(&tree);
	tree_insert_at(&tree, 0, bytes_of_text("a"), bytes_of_text("b"));
	digest[count++] = tree_digest(&tree);
	for (size_t i = 0; i < count; i++) {
		for (size_t j = 0; j < i; j++)
			assert_false(id_equal(&digest[i], &digest[j]));
	}
	tree_fini(&tree);
}

static uint32_t power(uint64_t base, uint32_t exponent)
{
	uint64_t result = 1;

	for (; exponent > 0; exponent >>= 1, base = base * base % PRIME) {
		if (exponent & 1)
			result = result * base % PRIME;
	}
	return (uint32_t)result;
}

/* p - 1 = 2 3^2 7 11 31 151 331: a base has full order when no (p - 1) / q takes it to one. */
static void bases_of_the_digest_have_full_order(void **state)
{
	static const uint32_t bases[] = {TREE_DIGEST_BASES}, factors[] = {2, 3, 7, 11, 31, 151, 331};

	(void)state;
	assert_int_equal(sizeof bases / sizeof bases[0], TREE_DIGEST_LANES);
	for (size_t i = 0; i < TREE_DIGEST_LANES; i++) {
		assert_int_equal(power(bases[i], PRIME - 1), 1);
		for (size_t j = 0; j < sizeof factors / sizeof factors[0]; j++)
			assert_int_not_equal(power(bases[i], (PRIME - 1) / factors[j]), 1);
		for (size_t j = 0; j < i; j++)
			assert_int_not_equal(bases[i], bases[j]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(empty_tree_answers),
		cmocka_unit_test(put_get_remove),
		cmocka_unit_test(ranks_of_keys_and_prefixes),
		cmocka_unit_test(random_steps_by_key_with_snapshots),
		cmocka_unit_test(random_steps_with_keys_that_begin_alike),
		cmocka_unit_test(random_steps_by_rank_with_snapshots),
		cmocka_unit_test(filled_in_order_and_emptied_from_either_end),
		cmocka_unit_test(ascending_keys_fill_their_leaves),
		cmocka_unit_test(a_snapshot_releases_what_was_read_while_its_tree_changes),
		cmocka_unit_test(only_leaves_that_are_summed_again_cache_hashes),
		cmocka_unit_test(a_small_tree_caches_the_hashes_of_a_leaf_after_one_replacement),
		cmocka_unit_test(random_changes_across_the_cache_limit_keep_the_digest),
		cmocka_unit_test(a_large_tree_leaves_little_to_its_next_digest),
		cmocka_unit_test(digest_is_that_of_earlier_versions),
		cmocka_unit_test(searches_by_mark_follow_changes_and_snapshots),
		cmocka_unit_test(a_second_search_by_mark_visits_only_the_changed_leaves),
		cmocka_unit_test(more_snapshots_than_an_entry_can_count_keep_their_content),
		cmocka_unit_test(sizes_and_tags_survive_on_both_sides_of_the_short_form),
		cmocka_unit_test(digest_tells_order_count_and_borders_apart),
		cmocka_unit_test(bases_of_the_digest_have_full_order),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
