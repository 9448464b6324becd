/*
 * tree_defragment.c - moves the entries of a tree out of sparse slabs, a few leaves at a time. See tree_pool.h.
 */
#include "stores/tree/tree_internal.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "stores/tree/tree_pool.h"

#define SPARE_SIZE (UINT64_C(64) << 10) /* bytes of an empty slab */
#define LARGE_BLOCK 100000 /* bytes; more than any node or slab */

static void move_entries(struct tree_pool *pool, struct tree_leaf *leaf)
{
	for (size_t i = 0; i < leaf->head.used; i++)
		__builtin_prefetch(leaf->entry[i]);
	for (size_t i = 0; i < leaf->head.used; i++)
		leaf->entry[i] = tree_pool_move(pool, leaf->entry[i]);
}

/*
 * Moves the entries from the leaf that holds `rank` to the end of that leaf's parent. Returns the rank after them, relative to
 * the node. The content does not change, so sums and key heads stay valid.
 */
static uint64_t move_below(struct tree_pool *pool, struct tree_node *node, uint64_t rank)
{
	struct tree_branch *branch = tree_branch_of(node);
	uint64_t first = 0;

	ASSERT(rank < node->count);
	if (node->references > 1) /* shared with a snapshot that is older than the pool, so no entry is in a slab */
		return node->count;
	if (node->height == 0) {
		move_entries(pool, tree_leaf_of(node));
		return node->count;
	}
	for (size_t at = 0; at < node->used; first += branch->count[at++]) {
		struct tree_node *child = branch->child[at];

		if (rank >= first + branch->count[at])
			continue;
		rank = first + move_below(pool, child, rank - first);
		branch->least[at] = child->height > 0 ? tree_branch_of(child)->least[0] : tree_leaf_of(child)->entry[0];
		if (node->height > 1)
			break;
	}
	return rank;
}

/* malloc sorts freed blocks at the next large allocation. Without one in each step, a later caller would pay for many steps. */
static void sort_freed_blocks(void)
{
	void *volatile block = memory_resize(NULL, LARGE_BLOCK);

	memory_free(block);
}

uint64_t tree_waste(const struct tree *tree)
{
	const struct tree_pool *pool = tree->pool;

	if (pool == NULL)
		return 0;
	uint64_t unswept = pool->retired_count > 0 ? u64_less(pool->retired_weight + pool->released_weight, pool->swept) : 0;

	return unswept + pool->size - pool->used + pool->spare.count * SPARE_SIZE;
}

bool tree_defragment(struct tree *tree)
{
	struct tree_pool *pool = tree->pool;

	if (pool != NULL && pool->retired_count > 0) {
		tree_sweep(pool, TREE_SWEEP_STEP);
		sort_freed_blocks();
		return true;
	}
	if (pool != NULL && pool->trees == 1)
		pool->retired_weight = 0;
	if (pool != NULL && tree_pool_free_spare(pool))
		return true;
	if (tree->unpacked > 0 && tree_repack_step(tree))
		return true;
	if (pool == NULL || pool->trees > 1 || (!pool->is_in_pass && !tree_pool_begin_pass(pool)))
		return false;
	if (pool->pass_rank < tree_count(tree)) {
		pool->pass_rank = move_below(pool, tree->root, pool->pass_rank);
		return true;
	}
	tree_pool_end_pass(pool);
	return tree_pool_begin_pass(pool);
}
