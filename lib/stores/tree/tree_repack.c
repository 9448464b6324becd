/*
 * tree_repack.c - copies the entries that are in no slab, so that the gaps between them merge into whole pages.
 *
 * malloc puts each copy into the smallest gap that fits, and each freed entry joins two gaps. A step frees its entries only at
 * its end, because malloc would otherwise reuse them at once.
 */
#include "core/base/queue.h"
#include "stores/tree/tree_internal.h"
#include "stores/tree/tree_pool.h"

/* In bytes. */
#define STEP_SIZE (256u << 10)
#define MOVED_MAX (32u << 10) /* a larger entry shares few of its pages with a gap */
#define VISIT_COST 64 /* of an entry, whether it moves or not */

struct repack_step {
	struct tree_pool *pool;
	struct queue old; /* struct tree_entry * */
	size_t size;
};

static void copy_entries(struct repack_step *step, struct tree_leaf *leaf)
{
	for (size_t i = 0; i < leaf->head.used; i++) {
		struct tree_entry *entry = leaf->entry[i];
		size_t size = tree_entry_size(entry);

		step->size += VISIT_COST;
		if (entry->slab_place != 0 || entry->references > 1 || size > MOVED_MAX)
			continue;
		leaf->entry[i] = tree_pool_copy(step->pool, entry);
		*(struct tree_entry **)queue_put(&step->old, sizeof(struct tree_entry *)) = entry;
		step->size += size;
	}
}

/* Continues at the leaf that holds `rank`. Returns the next rank, relative to the node. It stops at a node of a snapshot. */
static uint64_t copy_below(struct repack_step *step, struct tree_node *node, uint64_t rank)
{
	uint64_t first = 0;

	if (node->references > 1 || step->size >= STEP_SIZE)
		return rank;
	if (node->height == 0) {
		copy_entries(step, tree_leaf_of(node));
		return node->count;
	}
	struct tree_branch *branch = tree_branch_of(node);

	for (size_t at = 0; at < node->used && rank >= first; first += branch->count[at++]) {
		struct tree_node *child = branch->child[at];

		if (rank >= first + branch->count[at])
			continue;
		rank = first + copy_below(step, child, rank - first);
		branch->least[at] = child->height > 0 ? tree_branch_of(child)->least[0] : tree_leaf_of(child)->entry[0];
	}
	return rank;
}

void tree_repack(struct tree *tree)
{
	tree->unpacked = tree_count(tree);
}

bool tree_repack_step(struct tree *tree)
{
	struct repack_step step = {.pool = tree->pool};
	uint64_t count = tree_count(tree);
	struct tree_entry *old;

	if (tree->unpacked > count)
		tree->unpacked = count;
	if (tree->unpacked == 0)
		return false;
	tree->unpacked = count - copy_below(&step, tree->root, count - tree->unpacked);
	while (queue_take(&step.old, (void *)&old, sizeof(struct tree_entry *)))
		tree_entry_drop(old);
	queue_fini(&step.old);
	return step.size > 0;
}
