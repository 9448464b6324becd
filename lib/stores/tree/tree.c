/*
 * tree.c - a copy-on-write B+-tree with counts.
 *
 *      branch   [ count 3 | least a | * ] [ count 2 | least d | * ]
 *                              |                      |
 *      leaf             [ a ] [ b ] [ c ]      [ d ] [ e ]          each slot: a counted entry
 *
 * A change descends by rank, looking only at the counts, and first makes every node on its way exclusively its own. A
 * node with a second reference is copied, which adds a reference to each of its children (or entries); so a change that
 * descends further finds everything below a shared node shared as well. A snapshot is therefore no more than a second
 * reference to the root. A node with one reference, reached through nodes with one reference, is changed in place.
 *
 * A search in a large tree spends its time waiting for memory, so nodes hold a part of their keys: the 4 bytes that
 * follow the prefix common to all keys of the node. Most comparisons end there and touch no entry. The length of the
 * common prefix is determined when a node is split or two are joined, and shrinks when a key with another beginning is
 * inserted.
 *
 * A full leaf first passes entries to its left sibling, so that trees filled in order (a log, a restored snapshot) have
 * full leaves. Otherwise a full node is split where that helps the next insertion: near the end if the new slot is the last.
 */
#include "stores/tree/tree_internal.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "stores/tree/tree_pool.h"

#include <string.h>

#define SHIFT_MIN 4      /* entries; moving fewer to a sibling would only postpone the split */
#define READ_AHEAD 4     /* entries that a cursor prefetches, */
#define READ_AHEAD_SIZE 256   /* and bytes of each */
#define CACHE_LINE 64

/* --- entries --- */

static struct tree_entry *entry_new(struct tree *tree, struct bytes key, struct bytes value, uint64_t tag)
{
	if (tree->pool == NULL && tree_count(tree) >= TREE_POOL_COUNT_MIN)
		tree->pool = tree_pool_new();
	if (tree->pool != NULL)
		tree_sweep(tree->pool, 1);   /* so that writes cannot outrun tree_defragment */
	return tree_pool_entry(tree->pool, key, value, tag);
}

static struct tree_entry *marked(struct tree_entry *entry, unsigned mark)
{
	entry->mark = mark & 7;
	ASSERT(entry->mark == mark);
	return entry;
}

/* Returns another reference to the entry, or a copy if its counter is full. */
static struct tree_entry *entry_keep(struct tree_entry *entry)
{
	ASSERT(entry->references > 0);
	if (entry->references == TREE_REFERENCES_MAX)
		return tree_pool_copy(NULL, entry);
	entry->references++;
	return entry;
}

/* --- nodes --- */

static struct tree_node *node_new(uint8_t height)
{
	struct tree_node *node;

	ASSERT(height < TREE_DEPTH_MAX);
	node = memory_resize(NULL, height > 0 ? sizeof(struct tree_branch) : sizeof(struct tree_leaf));
	node->references = 1;
	node->used = 0;
	node->height = height;
	node->summed = false;
	node->marks = TREE_ALL_MARKS;
	node->skip = 0;
	node->count = 0;
	if (height == 0) {
		tree_leaf_of(node)->hash = NULL;
		tree_leaf_of(node)->replaced = 0;
		tree_leaf_of(node)->was_summed = false;
	}
	return node;
}

static void node_drop(struct tree_node *node)
{
	if (node == NULL)      /* see tree_forget_before */
		return;
	ASSERT(node->references > 0);
	if (--node->references > 0)
		return;
	for (size_t i = 0; node->height == 0 && i < node->used; i++)
		__builtin_prefetch(tree_leaf_of(node)->entry[i]);
	for (size_t i = 0; i < node->used; i++) {
		if (node->height > 0)
			node_drop(tree_branch_of(node)->child[i]);
		else
			tree_entry_drop(tree_leaf_of(node)->entry[i]);
	}
	if (node->height == 0)
		memory_free(tree_leaf_of(node)->hash);
	memory_free(node);
}

/* Like node_drop, but leaves a last reference to tree_sweep. */
static void retire(struct tree_pool *pool, struct tree_node *node)
{
	if (pool == NULL || node == NULL || node->references > 1) {
		node_drop(node);
		return;
	}
	pool->retired = memory_grow(pool->retired, &pool->retired_capacity, pool->retired_count + 1, sizeof(struct tree_node *));
	pool->retired[pool->retired_count++] = node;
}

void tree_sweep(struct tree_pool *pool, size_t most)
{
	uint64_t used = pool->used;

	for (; most > 0 && pool->retired_count > 0; most--) {
		struct tree_node *node = pool->retired[--pool->retired_count];

		ASSERT(node->references == 1);
		while (node->height > 0 && node->used > 0)
			retire(pool, tree_branch_of(node)->child[--node->used]);
		node_drop(node);
	}
	pool->swept += used - pool->used;
	if (pool->retired_count == 0)
		pool->released_weight = pool->swept = 0;
}

/* Moves slots between nodes of one height, or inside one. The caller updates counts and references. */
static void move_slots(struct tree_node *to, size_t to_at, struct tree_node *from, size_t from_at, size_t n)
{
	ASSERT(to->height == from->height);
	ASSERT(to_at + n <= TREE_FANOUT && from_at + n <= TREE_FANOUT);
	memmove(&to->key_head[to_at], &from->key_head[from_at], n * sizeof(uint32_t));
	if (to->height == 0) {
		memmove(&tree_leaf_of(to)->entry[to_at], &tree_leaf_of(from)->entry[from_at], n * sizeof(void *));
		tree_digest_move(tree_leaf_of(to), to_at, tree_leaf_of(from), from_at, n);
		return;
	}
	memmove(&tree_branch_of(to)->child[to_at], &tree_branch_of(from)->child[from_at], n * sizeof(void *));
	memmove(&tree_branch_of(to)->least[to_at], &tree_branch_of(from)->least[from_at], n * sizeof(void *));
	memmove(&tree_branch_of(to)->count[to_at], &tree_branch_of(from)->count[from_at], n * sizeof(uint64_t));
}

static void open_slot(struct tree_node *node, size_t at)
{
	ASSERT(at <= node->used && node->used < TREE_FANOUT);
	move_slots(node, at + 1, node, at, node->used - at);
	node->used++;
}

static void close_slot(struct tree_node *node, size_t at)
{
	ASSERT(at < node->used);
	move_slots(node, at, node, at + 1, node->used - at - 1);
	node->used--;
}

/* The entry of a slot, or the first one below it. */
static const struct tree_entry *slot_entry(const struct tree_node *node, size_t at)
{
	ASSERT(at < node->used);
	return node->height > 0 ? ((const struct tree_branch *)node)->least[at] : ((const struct tree_leaf *)node)->entry[at];
}

static size_t common_size(struct bytes a, struct bytes b)
{
	size_t most = a.size < b.size ? a.size : b.size, size = 0;

	while (size < most && a.data[size] == b.data[size])
		size++;
	return size;
}

/* Computes the common prefix and all heads. Keys ascend, so what the first and the last key share, all keys share. */
static void find_heads(struct tree_node *node)
{
	struct bytes first = tree_entry_key(slot_entry(node, 0));

	node->skip = (uint32_t)common_size(first, tree_entry_key(slot_entry(node, node->used - 1u)));
	for (size_t i = 0; i < node->used; i++)
		node->key_head[i] = tree_key_head(tree_entry_key(slot_entry(node, i)), node->skip);
}

/* Call after a key was put into a slot. */
static void set_head(struct tree_node *node, size_t at)
{
	struct bytes key = tree_entry_key(slot_entry(node, at));
	struct bytes other = tree_entry_key(slot_entry(node, at > 0 ? 0 : node->used - 1u));

	if (node->skip > 0 && (key.size < node->skip || other.size < node->skip ||
		memcmp(key.data, other.data, node->skip) != 0))
		find_heads(node);
	else
		node->key_head[at] = tree_key_head(key, node->skip);
}

/* Call after slots of the node have moved. */
static void recount(struct tree_node *node)
{
	node->summed = false;
	node->count = node->used;
	if (node->height == 0)
		return;
	node->count = 0;
	for (size_t i = 0; i < node->used; i++)
		node->count += tree_branch_of(node)->count[i];
}

static void set_child(struct tree_node *node, size_t at, struct tree_node *child)
{
	struct tree_branch *branch = tree_branch_of(node);

	ASSERT(node->height == child->height + 1);
	ASSERT(child->used > 0);
	branch->child[at] = child;
	branch->count[at] = child->count;
	branch->least[at] = slot_entry(child, 0);
}

/* Call after something below the child changed. */
static void refresh_child(struct tree_node *node, size_t at)
{
	const struct tree_entry *before = tree_branch_of(node)->least[at];

	set_child(node, at, tree_branch_of(node)->child[at]);
	if (tree_branch_of(node)->least[at] != before)
		set_head(node, at);
}

static void set_entry(struct tree_node *node, size_t at, struct tree_entry *entry)
{
	tree_leaf_of(node)->entry[at] = entry;
	if (tree_leaf_of(node)->hash != NULL)
		tree_leaf_of(node)->hash[at].lane[0] = TREE_UNHASHED;
}

/*
 * Makes sure that nobody else refers to the node at *place, by copying it if need be. The caller has already done so
 * for the node that contains *place.
 */
static struct tree_node *own(struct tree_node **place)
{
	struct tree_node *shared = *place, *node;

	if (shared->references == 1) {
		shared->marks = TREE_ALL_MARKS;
		return shared;
	}
	node = node_new(shared->height);
	move_slots(node, 0, shared, 0, shared->used);
	if (node->height == 0)
		tree_digest_copy(tree_leaf_of(node), tree_leaf_of(shared));
	node->used = shared->used;
	node->skip = shared->skip;
	node->count = shared->count;
	for (size_t i = 0; i < node->used; i++) {
		if (node->height > 0)
			tree_branch_of(node)->child[i]->references++;
		else
			tree_leaf_of(node)->entry[i] = entry_keep(tree_leaf_of(node)->entry[i]);
	}
	shared->references--;
	*place = node;
	return node;
}

/* Returns the child that holds this rank, or would at its end. Takes the entries before that child off *rank. */
static size_t child_of(const struct tree_node *node, uint64_t *rank)
{
	const struct tree_branch *branch = (const struct tree_branch *)node;
	uint64_t before_last = node->count - branch->count[node->used - 1];
	size_t at = 0;

	if (*rank >= before_last) {      /* a short cut for appending */
		*rank -= before_last;
		return node->used - 1u;
	}
	while (at + 1 < node->used && *rank >= branch->count[at])
		*rank -= branch->count[at++];
	return at;
}

/* --- insertion --- */

/* Splits a full node before an insertion at slot *at. Returns the right part and corrects *at and *node. */
static struct tree_node *split(struct tree_node **node, size_t *at)
{
	struct tree_node *left = *node, *right = node_new(left->height);
	size_t keep = TREE_FANOUT / 2;

	ASSERT(left->used == TREE_FANOUT);
	if (*at == left->used)
		keep = TREE_FANOUT - TREE_FILL_MIN;
	else if (*at == 0)
		keep = TREE_FILL_MIN;
	if (left->height == 0)
		tree_digest_split(tree_leaf_of(right), tree_leaf_of(left));
	move_slots(right, 0, left, keep, TREE_FANOUT - keep);
	right->used = (uint16_t)(TREE_FANOUT - keep);
	left->used = (uint16_t)keep;
	find_heads(left);
	find_heads(right);
	if (*at > keep) {
		*at -= keep;
		*node = right;
	}
	return right;
}

/* Inserts an entry or a child at a slot. Returns the part that was split off to the right, or NULL. */
static struct tree_node *put_slot(struct tree_node *node, size_t at, struct tree_entry *entry, struct tree_node *child)
{
	struct tree_node *left = node, *right = NULL;

	if (node->used == TREE_FANOUT)
		right = split(&node, &at);
	open_slot(node, at);
	if (node->height > 0)
		set_child(node, at, child);
	else
		set_entry(node, at, entry);
	set_head(node, at);
	recount(left);
	if (right != NULL)
		recount(right);
	return right;
}

/* Moves the first n slots of a node to the end of its left sibling. The caller updates heads and counts. */
static void shift_left(struct tree_node *left, struct tree_node *right, size_t n)
{
	move_slots(left, left->used, right, 0, n);
	move_slots(right, 0, right, n, right->used - n);
	left->used = (uint16_t)(left->used + n);
	right->used = (uint16_t)(right->used - n);
}

/*
 * Makes room in the full leaf at slot `at` for an insertion at `rank` in it, if its left sibling has room. Only entries
 * before that rank move. Returns their number. This pays only for ascending keys, which arrive near the end of the leaf.
 */
static size_t make_room(struct tree_node *node, size_t at, uint64_t rank)
{
	struct tree_node **child = tree_branch_of(node)->child;
	size_t n;

	if (node->height != 1 || at == 0 || tree_branch_of(node)->count[at] < TREE_FANOUT || rank < TREE_FANOUT - SHIFT_MIN)
		return 0;
	n = TREE_FANOUT - (size_t)tree_branch_of(node)->count[at - 1];
	ASSERT(n <= rank && n <= TREE_FANOUT - TREE_FILL_MIN);
	if (n < SHIFT_MIN)
		return 0;
	shift_left(own(&child[at - 1]), own(&child[at]), n);
	for (size_t i = at - 1; i <= at; i++) {
		find_heads(child[i]);
		recount(child[i]);
		refresh_child(node, i);
	}
	return n;
}

static struct tree_node *insert(struct tree_node **place, uint64_t rank, struct tree_entry *entry)
{
	struct tree_node *node = own(place), *right;
	size_t at;

	ASSERT(rank <= node->count);
	if (node->height == 0)
		return put_slot(node, (size_t)rank, entry, NULL);
	at = child_of(node, &rank);
	rank -= make_room(node, at, rank);
	right = insert(&tree_branch_of(node)->child[at], rank, entry);
	refresh_child(node, at);
	if (right != NULL)
		return put_slot(node, at + 1, NULL, right);
	node->count++;
	node->summed = false;
	return NULL;
}

/* Appends if no node has to be copied or split, as for most entries of a snapshot or an ordered load. */
static bool append_in_place(struct tree_node *root, struct tree_entry *entry)
{
	struct tree_node *leaf = root;

	while (leaf->references == 1 && leaf->height > 0)
		leaf = tree_branch_of(leaf)->child[leaf->used - 1];
	if (leaf->references > 1 || leaf->used == TREE_FANOUT)
		return false;
	for (struct tree_node *node = root; node != leaf; node = tree_branch_of(node)->child[node->used - 1]) {
		tree_branch_of(node)->count[node->used - 1]++;
		node->count++;
		node->summed = false;
		node->marks = TREE_ALL_MARKS;
	}
	leaf->marks = TREE_ALL_MARKS;
	set_entry(leaf, leaf->used++, entry);
	set_head(leaf, leaf->used - 1u);
	recount(leaf);
	return true;
}

static void insert_entry(struct tree *tree, uint64_t rank, struct tree_entry *entry)
{
	struct tree_node *right, *root;

	if (tree->root == NULL)
		tree->root = node_new(0);
	tree_digest_note(tree, rank, NULL, entry);
	if (rank == tree->root->count && append_in_place(tree->root, entry))
		return;
	right = insert(&tree->root, rank, entry);
	if (right == NULL)
		return;
	root = node_new((uint8_t)(tree->root->height + 1));
	root->used = 2;
	set_child(root, 0, tree->root);
	set_child(root, 1, right);
	find_heads(root);
	recount(root);
	tree->root = root;
}

/* --- removal and replacement --- */

/* Merges the children at slots `at` and `at` + 1 if they fit into one node, else makes them equally full. */
static void join(struct tree_node *node, size_t at)
{
	struct tree_branch *branch = tree_branch_of(node);
	struct tree_node *left = own(&branch->child[at]), *right = own(&branch->child[at + 1]);
	size_t both = (size_t)left->used + right->used;

	if (both <= TREE_FANOUT) {
		move_slots(left, left->used, right, 0, right->used);
		left->used = (uint16_t)both;
		right->used = 0;
		node_drop(right);
		close_slot(node, at + 1);
	} else if (left->used < right->used) {
		shift_left(left, right, both / 2 - left->used);
	} else {
		size_t n = left->used - both / 2;

		move_slots(right, n, right, 0, right->used);
		move_slots(right, 0, left, left->used - n, n);
		left->used = (uint16_t)(left->used - n);
		right->used = (uint16_t)(right->used + n);
	}
	find_heads(left);
	recount(left);
	refresh_child(node, at);
	if (both > TREE_FANOUT) {
		find_heads(right);
		recount(right);
		refresh_child(node, at + 1);
	}
}

static struct tree_entry *take(struct tree_node **place, uint64_t rank)
{
	struct tree_node *node = own(place), *child;
	struct tree_entry *entry;
	size_t at;

	ASSERT(rank < node->count);
	at = node->height > 0 ? child_of(node, &rank) : 0;
	node->count--;
	node->summed = false;
	if (node->height == 0) {
		entry = tree_leaf_of(node)->entry[rank];
		close_slot(node, (size_t)rank);
		return entry;
	}
	entry = take(&tree_branch_of(node)->child[at], rank);
	child = tree_branch_of(node)->child[at];
	refresh_child(node, at);
	if (child->used < TREE_FILL_MIN)
		join(node, at > 0 ? at - 1 : at);
	return entry;
}

static void note_replaced(struct tree_pool *pool, const struct tree_entry *entry)
{
	if (pool != NULL && pool->trees > 1 && entry->references > 1)
		pool->replaced_weight += (uint64_t)TREE_ENTRY_WEIGHT + tree_entry_size(entry);
}

/* Returns the old entry. */
static struct tree_entry *replace(struct tree *tree, uint64_t rank, struct tree_entry *entry)
{
	struct tree_node **place = &tree->root, *path[TREE_DEPTH_MAX], *node;
	size_t slot[TREE_DEPTH_MAX], depth = 0;
	struct tree_entry *old;

	for (node = own(place); node->height > 0; node = own(place)) {
		path[depth] = node;
		slot[depth] = child_of(node, &rank);
		node->summed = false;
		place = &tree_branch_of(node)->child[slot[depth++]];
	}
	old = tree_leaf_of(node)->entry[rank];
	tree_digest_note(tree, rank, old, entry);
	note_replaced(tree->pool, old);
	if (tree_count(tree) <= TREE_DIGEST_CACHED_MAX)
		node->summed = false;
	tree_digest_replace(tree_leaf_of(node), (size_t)rank, entry);
	set_entry(node, (size_t)rank, entry);
	if (!bytes_equal(tree_entry_key(old), tree_entry_key(entry)))
		set_head(node, (size_t)rank);
	while (depth-- > 0)
		refresh_child(path[depth], slot[depth]);
	return old;
}

/* --- search --- */

/* past: compare only as much of the entry's key as the prefix `key` is long. */
static int compare(const struct tree_entry *entry, struct bytes key, bool past)
{
	struct bytes have = tree_entry_key(entry);

	if (past && have.size > key.size)
		have.size = key.size;
	return bytes_compare(have, key);
}

/* Narrows the slots to compare with a key: all before *low are smaller, all from *high on are greater. */
static void narrow(const struct tree_node *node, struct bytes key, size_t *low, size_t *high)
{
	const struct tree_entry *sample;
	uint32_t head = tree_key_head(key, node->skip);
	uint32_t from = 0, to = 0;

	*low = 0;
	*high = node->used;
	/* Unlike a binary search, a scan loads its cache lines in parallel and mispredicts no comparison. */
	for (uint32_t i = 0; i < TREE_FANOUT; i++) { /* with a constant count, the compiler uses vector instructions */
		from += (i < node->used) & (node->key_head[i] < head);
		to += (i < node->used) & (node->key_head[i] <= head);
	}
	/* Every entry has the node's prefix. Prefer the entry that the caller compares next, which saves a cache miss. */
	sample = slot_entry(node, from < to ? from : 0);
	if (key.size < node->skip || (node->skip > 0 && memcmp(tree_entry_key(sample).data, key.data, node->skip) != 0))
		return;
	*low = from;
	*high = to;
}

/*
 * Returns how many slots come before a key: those whose keys are smaller, or equal if `equal_too`. Sets *equal to the
 * entry with that key if it was among those compared. past: see compare.
 */
static size_t count_before(const struct tree_node *node, struct bytes key, bool past, bool equal_too,
	const struct tree_entry **equal)
{
	size_t low = 0, high = node->used;

	if (!past)
		narrow(node, key, &low, &high);
	while (low < high) {
		size_t middle = (low + high) / 2;
		const struct tree_entry *entry = slot_entry(node, middle);
		int order = compare(entry, key, past);

		if (order == 0)
			*equal = entry;
		if (order < 0 || (order == 0 && equal_too))
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* Returns the rank of a key: the number of entries before it. *entry: the entry with that key, or NULL. */
static uint64_t find(const struct tree *tree, struct bytes key, bool past, const struct tree_entry **entry)
{
	const struct tree_node *node = tree->root;
	uint64_t rank = 0;

	*entry = NULL;
	if (node == NULL)
		return 0;
	while (node->height > 0) {      /* the last child whose first key is not greater, else the first */
		const struct tree_branch *branch = (const struct tree_branch *)node;
		size_t at = count_before(node, key, past, true, entry);

		for (size_t i = 0; i + 1 < at; i++)
			rank += branch->count[i];
		node = branch->child[at > 0 ? at - 1 : 0];
	}
	return rank + count_before(node, key, past, past, entry);
}

/* --- the whole --- */

void tree_fini(struct tree *tree)
{
	struct tree_pool *pool = tree->pool;

	retire(pool, tree->root);
	if (pool != NULL) {
		/* Snapshots can share replaced entries, and then the last of them frees those. */
		uint64_t replaced = pool->replaced_weight - tree->replaced_before;

		pool->released_weight = u64_min(u64_max(pool->released_weight, replaced), pool->released_weight + tree->weight);
		pool->swept = 0; /* the new weight may lack what was swept */
		tree_sweep(pool, pool->trees > 1 ? TREE_SWEEP_STEP : SIZE_MAX);
	}
	tree_pool_drop(tree->pool);
	*tree = (struct tree){0};
}

/* In bytes. Half-full leaves with their hashes take more than the weight. */
static uint64_t memory_of(const struct tree *tree)
{
	return tree->weight + tree_count(tree) * (TREE_ENTRY_WEIGHT / 2);
}

/* The tree keeps its pool if there are nodes to sweep, or if a snapshot will leave some. */
void tree_clear(struct tree *tree)
{
	struct tree_pool *pool = tree->pool;

	if (pool != NULL)
		pool->retired_weight += memory_of(tree);
	retire(pool, tree->root);
	*tree = (struct tree){.pool = pool};
	if (pool == NULL)
		return;
	tree_sweep(pool, 1);
	if (pool->retired_count == 0 && pool->trees == 1)
		tree_fini(tree);
}

void tree_discard(struct tree *tree, struct tree *sweeper)
{
	struct tree_pool *pool = tree->pool;

	if (pool != NULL) {
		ASSERT(pool != sweeper->pool);
		if (sweeper->pool == NULL)
			sweeper->pool = tree_pool_new();
		sweeper->pool->retired_weight += memory_of(tree) + pool->retired_weight + pool->released_weight;
		retire(sweeper->pool, tree->root);
		tree->root = NULL;
		while (pool->retired_count > 0)
			retire(sweeper->pool, pool->retired[--pool->retired_count]);
	}
	tree_fini(tree);
}

struct tree tree_snapshot(const struct tree *tree)
{
	if (tree->root != NULL) {
		ASSERT(tree->root->references < UINT32_MAX);
		tree->root->references++;
	}
	struct tree snapshot = *tree;

	if (tree->pool != NULL) {
		tree->pool->trees++;
		snapshot.replaced_before = tree->pool->replaced_weight;
	}
	return snapshot;
}

/* Counts stay as they are, so ranks do too. A node with a NULL child is this tree's own, and is never shared again. */
void tree_forget_before(struct tree *tree, uint64_t rank)
{
	ASSERT(rank < tree_count(tree));
	for (struct tree_node **place = &tree->root; (*place)->height > 0;) {
		struct tree_branch *branch = tree_branch_of(own(place));
		size_t at = child_of(&branch->head, &rank);

		for (size_t i = 0; i < at; i++) {
			node_drop(branch->child[i]);
			branch->child[i] = NULL;
		}
		place = &branch->child[at];
	}
}

uint64_t tree_count(const struct tree *tree)
{
	return tree->root != NULL ? tree->root->count : 0;
}

const struct tree_entry *tree_get(const struct tree *tree, struct bytes key)
{
	const struct tree_entry *entry;

	find(tree, key, false, &entry);
	return entry;
}

static struct tree_entry *put_entry(struct tree *tree, struct tree_entry *entry)
{
	const struct tree_entry *old;
	uint64_t rank = find(tree, tree_entry_key(entry), false, &old);

	if (old != NULL)
		return replace(tree, rank, entry);
	insert_entry(tree, rank, entry);
	return NULL;
}

struct tree_entry *tree_put(struct tree *tree, struct bytes key, struct bytes value)
{
	return tree_put_tagged(tree, key, value, 0);
}

struct tree_entry *tree_put_tagged(struct tree *tree, struct bytes key, struct bytes value, uint64_t tag)
{
	return put_entry(tree, entry_new(tree, key, value, tag));
}

struct tree_entry *tree_put_marked(struct tree *tree, struct bytes key, struct bytes value, unsigned mark)
{
	return put_entry(tree, marked(entry_new(tree, key, value, 0), mark));
}

void tree_append_marked(struct tree *tree, struct bytes key, struct bytes value, unsigned mark)
{
	insert_entry(tree, tree_count(tree), marked(entry_new(tree, key, value, 0), mark));
}

struct tree_entry *tree_remove(struct tree *tree, struct bytes key)
{
	const struct tree_entry *entry;
	uint64_t rank = find(tree, key, false, &entry);

	return entry != NULL ? tree_remove_at(tree, rank) : NULL;
}

uint64_t tree_rank(const struct tree *tree, struct bytes key)
{
	const struct tree_entry *entry;

	return find(tree, key, false, &entry);
}

uint64_t tree_rank_past(const struct tree *tree, struct bytes prefix)
{
	const struct tree_entry *entry;

	return find(tree, prefix, true, &entry);
}

/* Returns the leaf that holds this rank, and the rank of its first entry in *first. */
static const struct tree_node *leaf_at(const struct tree *tree, uint64_t rank, uint64_t *first)
{
	const struct tree_node *node = tree->root;
	uint64_t inside = rank;

	ASSERT(rank < tree_count(tree));
	if (rank + 1 == node->count) {      /* a short cut for appending */
		while (node->height > 0)
			node = ((const struct tree_branch *)node)->child[node->used - 1];
		inside = node->used - 1u;
	}
	while (node->height > 0)
		node = ((const struct tree_branch *)node)->child[child_of(node, &inside)];
	*first = rank - inside;
	return node;
}

const struct tree_entry *tree_at(const struct tree *tree, uint64_t rank)
{
	uint64_t first;
	const struct tree_node *leaf = leaf_at(tree, rank, &first);

	return ((const struct tree_leaf *)leaf)->entry[rank - first];
}

void tree_insert_at(struct tree *tree, uint64_t rank, struct bytes key, struct bytes value)
{
	ASSERT(rank <= tree_count(tree));
	insert_entry(tree, rank, entry_new(tree, key, value, 0));
}

void tree_append_tagged(struct tree *tree, struct bytes key, struct bytes value, uint64_t tag)
{
	insert_entry(tree, tree_count(tree), entry_new(tree, key, value, tag));
}

struct tree_entry *tree_remove_at(struct tree *tree, uint64_t rank)
{
	struct tree_entry *entry;
	struct tree_node *root;

	ASSERT(rank < tree_count(tree));
	entry = take(&tree->root, rank);
	tree_digest_note(tree, rank, entry, NULL);
	note_replaced(tree->pool, entry);
	root = tree->root;
	if (root->used == 0) {
		tree_clear(tree);
	} else if (root->height > 0 && root->used == 1) {
		tree->root = tree_branch_of(root)->child[0];
		root->used = 0;
		node_drop(root);
	}
	return entry;
}

void tree_swap_at(struct tree *tree, uint64_t a, uint64_t b)
{
	uint64_t first;
	const struct tree_node *leaf = leaf_at(tree, a, &first);
	struct tree_entry *one = entry_keep(((const struct tree_leaf *)leaf)->entry[a - first]), *other;

	leaf = leaf_at(tree, b, &first);
	other = entry_keep(((const struct tree_leaf *)leaf)->entry[b - first]);
	tree_entry_drop(replace(tree, a, other));
	tree_entry_drop(replace(tree, b, one));
}

/* --- walking --- */

struct tree_cursor tree_seek(const struct tree *tree, uint64_t rank)
{
	ASSERT(rank <= tree_count(tree));
	return (struct tree_cursor){.tree = tree, .rank = rank};
}

static const struct tree_entry *entry_at(struct tree_cursor *cursor, uint64_t rank)
{
	const struct tree_leaf *leaf = (const struct tree_leaf *)cursor->leaf;
	uint64_t ahead = rank + READ_AHEAD;

	if (leaf == NULL || rank < cursor->first || rank - cursor->first >= leaf->head.used) {
		cursor->leaf = leaf_at(cursor->tree, rank, &cursor->first);
		leaf = (const struct tree_leaf *)cursor->leaf;
		ahead = rank;
	}
	/* Entries that were inserted in random order are scattered in memory. */
	for (; ahead <= rank + READ_AHEAD && ahead - cursor->first < leaf->head.used; ahead++) {
		for (size_t at = 0; at < READ_AHEAD_SIZE; at += CACHE_LINE)
			__builtin_prefetch((const char *)leaf->entry[ahead - cursor->first] + at);
	}
	return leaf->entry[rank - cursor->first];
}

const struct tree_entry *tree_next(struct tree_cursor *cursor)
{
	return cursor->rank < tree_count(cursor->tree) ? entry_at(cursor, cursor->rank++) : NULL;
}
