/*
 * tree.h - a persistent sequence of entries, each a key and a value, with O(1) snapshots.
 *
 * An entry is found by its rank (its place, from 0) or, if the owner keeps the keys ascending, by its key. The two
 * families do not mix: tree_put, tree_remove and tree_rank are for trees that were only ever changed by key (or whose
 * changes by rank kept the order).
 *
 * A snapshot shares everything with its tree until one of the two changes; then only the path to the change is copied.
 * Every call costs O(log n) unless stated otherwise. Recursion is as deep as the tree, at most TREE_DEPTH_MAX. An entry
 * costs about 26 bytes beside its key and its value, and up to 100 if its leaf caches hashes (tree_digest.c). Keys and
 * values are shorter than 2 GiB.
 */
#ifndef BASE_TREE_H
#define BASE_TREE_H

#include "core/base/id.h"

#include <string.h>

#define TREE_ENTRY_WEIGHT 64 /* bytes that an entry weighs beside its key and value, for hashing and as memory */
#define TREE_DEPTH_MAX 20

struct tree_node;
struct tree_pool;

/* A zero-initialised tree is empty and valid. Copy it only with tree_snapshot. */
struct tree {
	struct tree_node *root;
	struct tree_pool *pool;                  /* shared with its snapshots; NULL while the tree is small */
	uint64_t weight;                         /* cost of hashing all entries, in bytes */
	uint64_t backlog;                        /* estimated cost of hashing the changes; see tree_digest_keep_up */
	uint64_t changed_rank;                   /* of the last change */
	uint64_t unpacked;                       /* entries at the end that tree_repack has yet to copy */
	uint64_t replaced_before;                /* of a snapshot: the pool's replaced_weight when it was taken */
};

#define TREE_LONG 0x3FF /* as short_key_size: `data` begins with the two sizes, 4 bytes each */
#define TREE_LONG_SIZES 8 /* bytes */

/* Reference-counted and immutable; shared by a tree and its snapshots. The header has 6 bytes. */
struct tree_entry {
	uint32_t short_key_size : 10;
	uint32_t short_value_size : 10;
	uint32_t has_tag : 1;
	uint32_t references : 11;
	uint16_t slab_place : 13;                /* see tree_pool.c; 0: it is from malloc */
	uint16_t mark : 3;                       /* see tree_put_marked */
	uint8_t data[];                          /* key, value, and the tag if it has one */
};

static inline size_t tree_entry_long_size(const struct tree_entry *entry, size_t which)
{
	uint32_t size;

	memcpy(&size, entry->data + which * sizeof size, sizeof size);
	return size;
}

static inline struct bytes tree_entry_key(const struct tree_entry *entry)
{
	if (entry->short_key_size == TREE_LONG)
		return (struct bytes){entry->data + TREE_LONG_SIZES, tree_entry_long_size(entry, 0)};
	return (struct bytes){entry->data, entry->short_key_size};
}

static inline struct bytes tree_entry_value(const struct tree_entry *entry)
{
	struct bytes key = tree_entry_key(entry);

	return (struct bytes){key.data + key.size,
		entry->short_key_size == TREE_LONG ? tree_entry_long_size(entry, 1) : entry->short_value_size};
}

static inline size_t tree_entry_size(const struct tree_entry *entry)   /* of its key and value */
{
	return tree_entry_key(entry).size + tree_entry_value(entry).size;
}

/* A tag is a number that the owner attaches to an entry. It counts in the digest. 0 means none, and takes no memory. */
static inline uint64_t tree_entry_tag(const struct tree_entry *entry)
{
	return entry->has_tag ? bytes_get_be64(tree_entry_key(entry).data + tree_entry_size(entry)) : 0;
}

void tree_entry_drop(struct tree_entry *entry);                    /* NULL is fine */

/* Leaves it empty and valid. The last of a tree and its snapshots takes O(n); the others leave that to tree_defragment. */
void tree_fini(struct tree *tree);
void tree_clear(struct tree *tree);                                /* O(1); tree_defragment or tree_fini frees the entries */
/* Like tree_fini, but leaves the entries to tree_defragment or tree_fini of another tree. Neither may be a snapshot. */
void tree_discard(struct tree *tree, struct tree *sweeper);
struct tree tree_snapshot(const struct tree *tree);                /* O(1); released by tree_fini */
uint64_t tree_count(const struct tree *tree);                      /* O(1) */
/*
 * Releases the leaves before `rank` of a snapshot that is read once; rank < count, and it may not fall between calls.
 * Afterwards the tree allows only tree_count, tree_fini, this call, and reading by rank from `rank` on.
 */
void tree_forget_before(struct tree *tree, uint64_t rank);
/*
 * Frees some of the nodes that tree_fini and tree_clear have left. After that, moves up to 1024 entries to free the memory
 * between them, unless little would be freed or a snapshot exists. Returns true if it should be called again.
 * Invalidates borrowed entries and cursors, like a change.
 */
bool tree_defragment(struct tree *tree);
void tree_repack(struct tree *tree);                               /* makes tree_defragment also copy the entries outside slabs */
uint64_t tree_waste(const struct tree *tree);                      /* estimated bytes that tree_defragment may free; O(1) */

/* By key. The entry is borrowed until the tree changes; NULL: absent. */
const struct tree_entry *tree_get(const struct tree *tree, struct bytes key);
/* These return the entry that was there before, which the caller must drop, or NULL. */
MUST_CHECK struct tree_entry *tree_put(struct tree *tree, struct bytes key, struct bytes value);
MUST_CHECK struct tree_entry *tree_remove(struct tree *tree, struct bytes key);
MUST_CHECK struct tree_entry *tree_put_tagged(struct tree *tree, struct bytes key, struct bytes value, uint64_t tag);
uint64_t tree_rank(const struct tree *tree, struct bytes key);     /* how many keys are smaller */
/*
 * How many keys are smaller than `prefix` or begin with it. Keys that begin with it have the ranks from tree_rank up to
 * this one, excluded.
 */
uint64_t tree_rank_past(const struct tree *tree, struct bytes prefix);

/* By rank: rank < count, for an insertion rank <= count. The caller must drop what is removed. */
const struct tree_entry *tree_at(const struct tree *tree, uint64_t rank);   /* borrowed until the tree changes */
void tree_insert_at(struct tree *tree, uint64_t rank, struct bytes key, struct bytes value);
void tree_append_tagged(struct tree *tree, struct bytes key, struct bytes value, uint64_t tag);
MUST_CHECK struct tree_entry *tree_remove_at(struct tree *tree, uint64_t rank);
void tree_swap_at(struct tree *tree, uint64_t a, uint64_t b);

/* Walks in either direction; a step is O(1) on average. Changing the tree invalidates the cursor. */
struct tree_cursor {
	const struct tree *tree;
	uint64_t rank;                           /* of the entry that tree_next returns next */
	const struct tree_node *leaf;            /* holds ranks from `first` on; NULL: none yet */
	uint64_t first;
};
struct tree_cursor tree_seek(const struct tree *tree, uint64_t rank);       /* rank <= count */
const struct tree_entry *tree_next(struct tree_cursor *cursor);             /* NULL: at the end */

/*
 * A mark is a class from 0 to 7 by which the owner finds entries, in amortised O(log n). It does not count in the digest.
 * Other calls give an entry the mark 0. `marks` is a set of TREE_MARK bits. Both searches return NULL if there is no such entry.
 */
#define TREE_MARK(mark) (1u << (mark))
#define TREE_ALL_MARKS 0xFFu
MUST_CHECK struct tree_entry *tree_put_marked(struct tree *tree, struct bytes key, struct bytes value, unsigned mark);
void tree_append_marked(struct tree *tree, struct bytes key, struct bytes value, unsigned mark);
const struct tree_entry *tree_next_marked(struct tree_cursor *cursor, unsigned marks);
const struct tree_entry *tree_last_marked(const struct tree *tree, unsigned marks);

/*
 * Returns a digest of the sequence of entries. Equal sequences have equal digests, however they came about. Parts that
 * have not changed since the last call (on this tree or on one that shares them) are not hashed again. The digest tells
 * honest replicas apart (2^-240), but anyone who can choose entries can make two trees with the same digest.
 */
struct id tree_digest(const struct tree *tree);
/* Hashes the recent changes if there are many. Call it after changes, so that the cost of tree_digest stays bounded. */
void tree_digest_keep_up(struct tree *tree);

void tree_check(const struct tree *tree);        /* asserts every invariant but the order of keys; O(n) */
void tree_check_order(const struct tree *tree);  /* asserts that keys ascend */

#endif
