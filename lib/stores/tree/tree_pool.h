/*
 * tree_pool.h - a slab allocator for the short entries of a large tree and its snapshots.
 *
 * While a snapshot holds replaced entries, their successors need new memory. Releasing the snapshot then leaves gaps between
 * live entries, which malloc cannot return to the kernel. A pool knows which slabs are sparse, so they can be emptied.
 */
#ifndef TREE_TREE_POOL_H
#define TREE_TREE_POOL_H

#include "core/base/heap.h"
#include "stores/tree/tree.h"

#define TREE_POOL_COUNT_MIN 16384 /* entries; a smaller tree has no pool */

/* AddressSanitizer sees a slab as one allocation, so the bytes outside of its entries are poisoned by hand. */
#if defined(__SANITIZE_ADDRESS__)
#define TREE_POOL_POISONS
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define TREE_POOL_POISONS
#endif
#endif

struct tree_pool {
	uint32_t trees;          /* references; a snapshot that is older than the pool holds none */
	uint64_t size;           /* bytes of all slots */
	uint64_t used;           /* bytes of the slots that hold an entry */
	uint64_t unused_least;   /* the least that size - used has been since the last pass */
	uint64_t used_at_begin;  /* of the last pass */
	uint64_t pass_rank;      /* where the defragmentation pass continues */
	bool is_in_pass;
	struct tree_class *class;
	/* A stack of references that no tree needs any more. Dropping all at once would block for O(n); see tree_sweep. */
	struct tree_node **retired;
	size_t retired_count, retired_capacity;
	uint64_t retired_weight; /* bytes of cleared trees; 0 once they and their snapshots are freed */
	uint64_t replaced_weight; /* bytes of all entries that were ever replaced while a snapshot held them */
	uint64_t released_weight; /* bytes that ended snapshots may have held alone, until the sweep ends */
	uint64_t swept; /* bytes of those two weights that the current sweep has turned into unused slots */
	struct heap spare; /* the slabs that became empty while nodes were retired, by address */
};

struct tree_pool *tree_pool_new(void);
/* Removes a reference. The pool is freed after its last tree and its last entry. NULL is fine. */
void tree_pool_drop(struct tree_pool *pool);
bool tree_pool_free_spare(struct tree_pool *pool); /* frees a few spare slabs; returns false if there was none */

/* Returns an entry with one reference, for tree_entry_drop. Without a pool, or if it is long, it comes from malloc. */
struct tree_entry *tree_pool_entry(struct tree_pool *pool, struct bytes key, struct bytes value, uint64_t tag);
struct tree_entry *tree_pool_copy(struct tree_pool *pool, const struct tree_entry *entry); /* likewise */

/* If enough memory is unused, selects the slabs to be emptied and begins a pass. Returns whether it did. */
bool tree_pool_begin_pass(struct tree_pool *pool);
/* Returns the entry, or replaces it with a copy if its slab is to be emptied. An entry in a slab must have one reference. */
struct tree_entry *tree_pool_move(struct tree_pool *pool, struct tree_entry *entry);
void tree_pool_end_pass(struct tree_pool *pool);

#endif
