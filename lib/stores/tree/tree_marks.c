/*
 * tree_marks.c - finds the entries that have certain marks, without visiting the others each time.
 *
 * A node has the set of marks that may occur below it. A change resets it to all marks on its path. A search that visits a
 * whole node without a match removes its marks from the set, once for each change. Like the sums of tree_digest.c, the
 * set is a cache, and may change in a node that a snapshot shares.
 */
#include "stores/tree/tree_internal.h"

enum tree_end { FROM_FIRST, FROM_LAST };

/* Returns the distance of the nearest such entry from that end of the node, at least `from`, or the node's count. */
static uint64_t find_marked(struct tree_node *node, unsigned marks, enum tree_end end, uint64_t from)
{
	uint64_t passed = 0;

	if (!(node->marks & marks))
		return node->count;
	for (size_t i = 0; i < node->used; i++) {
		size_t at = end == FROM_FIRST ? i : node->used - 1u - i;
		uint64_t count = node->height > 0 ? tree_branch_of(node)->count[at] : 1, inside = count;

		if (from < passed + count && node->height > 0)
			inside = find_marked(tree_branch_of(node)->child[at], marks, end, from > passed ? from - passed : 0);
		else if (from < passed + count && (TREE_MARK(tree_leaf_of(node)->entry[at]->mark) & marks))
			inside = 0;
		if (inside < count)
			return passed + inside;
		passed += count;
	}
	if (from == 0)
		node->marks &= (uint8_t)~marks;
	return node->count;
}

const struct tree_entry *tree_next_marked(struct tree_cursor *cursor, unsigned marks)
{
	const struct tree_entry *entry = tree_next(cursor);

	if (entry == NULL || (TREE_MARK(entry->mark) & marks))
		return entry;
	cursor->rank = find_marked(cursor->tree->root, marks, FROM_FIRST, cursor->rank - 1);
	return tree_next(cursor);
}

const struct tree_entry *tree_last_marked(const struct tree *tree, unsigned marks)
{
	uint64_t count = tree_count(tree), distance = count > 0 ? find_marked(tree->root, marks, FROM_LAST, 0) : 0;

	return distance < count ? tree_at(tree, count - 1 - distance) : NULL;
}
