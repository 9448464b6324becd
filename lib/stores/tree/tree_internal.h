/*
 * tree_internal.h - nodes, for tree.c, tree_digest.c and tree_check.c.
 */
#ifndef BASE_TREE_INTERNAL_H
#define BASE_TREE_INTERNAL_H

#include "stores/tree/tree.h"

#include <string.h>

#define TREE_FANOUT 32
#define TREE_FILL_MIN (TREE_FANOUT / 4)      /* of every node but the root */

#define TREE_REFERENCES_MAX 0x7FF            /* of an entry; each is a leaf of another snapshot */

#define TREE_DIGEST_LANES 8
#define TREE_UNHASHED UINT32_MAX             /* no lane of a hash is that large */
#define TREE_DIGEST_CACHED_MAX (1u << 15)    /* entries; up to this size, a replacement gives a leaf a cache of hashes */
#define TREE_DIGEST_LAZY_MAX (8u << 20)      /* a tree up to this weight is hashed only on demand */
#define TREE_DIGEST_BACKLOG_MAX (1u << 20)   /* a heavier tree is hashed at this backlog */
#define TREE_SWEEP_STEP 16                   /* retired nodes that are freed in one call */

/* The bases of tree_digest.c, each of order 2^31 - 2 modulo 2^31 - 1. */
#define TREE_DIGEST_BASES \
	0x1AF68340, 0x555184AF, 0x7F2943A5, 0x2515975A, 0x5B14C6F3, 0x275281A6, 0x7E0426EB, 0x45EF7F94

/* Common head of leaves and branches. A node with more than one reference is read-only, and so is everything below it. */
struct tree_node {
	uint32_t references;
	uint16_t used;                       /* slots; at least TREE_FILL_MIN, in a root 1 (leaf) or 2 (branch) */
	uint8_t height;                      /* 0: a leaf */
	bool summed;                         /* sum and power belong to the present entries */
	uint32_t skip;                       /* length of the prefix that all keys of its slots share */
	uint8_t marks;                       /* those that entries below may have; see tree_marks.c */
	uint64_t count;                      /* entries in the node and below */
	uint32_t sum[TREE_DIGEST_LANES];     /* see tree_digest.c */
	uint32_t power[TREE_DIGEST_LANES];
	uint32_t key_head[TREE_FANOUT];      /* of each slot's (first) key, the 4 bytes after the prefix, zero-padded */
};

/* The hash of an entry, computed on demand. A leaf may cache it: see tree_digest.c. */
struct tree_hash {
	uint32_t lane[TREE_DIGEST_LANES];    /* lane[0] is TREE_UNHASHED until it is computed */
};

struct tree_leaf {
	struct tree_node head;
	struct tree_entry *entry[TREE_FANOUT];
	struct tree_hash *hash;              /* [TREE_FANOUT], owned; NULL: hashes are not cached */
	uint8_t replaced;                    /* entries that tree_digest_replace has handled since the last digest */
	bool was_summed;                     /* at any time */
};

/* A branch keeps the count and first entry of each child, so that a search need not touch the other children. */
struct tree_branch {
	struct tree_node head;
	uint64_t count[TREE_FANOUT];
	const struct tree_entry *least[TREE_FANOUT];   /* first entry below; the child's reference keeps it alive */
	struct tree_node *child[TREE_FANOUT];
};

/* Frees up to `most` retired nodes of a pool. */
void tree_sweep(struct tree_pool *pool, size_t most);
bool tree_repack_step(struct tree *tree);   /* false: it has ended, or waits for a snapshot to be released */

/* Prepares a new leaf to take the last slots of another, before they are moved. */
void tree_digest_split(struct tree_leaf *to, const struct tree_leaf *from);
/* Prepares a new leaf to be the copy of another, whose cache it takes. Call it after the slots were copied. */
void tree_digest_copy(struct tree_leaf *to, struct tree_leaf *from);
/* Moves the cached hashes of n slots, if `to` has a cache. */
void tree_digest_move(struct tree_leaf *to, size_t to_at, const struct tree_leaf *from, size_t from_at, size_t n);
/* Call before the entry of a slot is replaced. Corrects the sum of the leaf, or marks it as not summed. */
void tree_digest_replace(struct tree_leaf *leaf, size_t at, const struct tree_entry *entry);
/* Accounts for a change at a rank. Either entry may be NULL. */
void tree_digest_note(struct tree *tree, uint64_t rank, const struct tree_entry *removed, const struct tree_entry *added);

/* Returns the 4 bytes of a key after the first `skip`, as a number that sorts like them. */
static inline uint32_t tree_key_head(struct bytes key, size_t skip)
{
	uint32_t head = 0;

	if (key.size >= skip + sizeof head) {
		const uint8_t *at = key.data + skip;

		return (uint32_t)at[0] << 24 | (uint32_t)at[1] << 16 | (uint32_t)at[2] << 8 | at[3];
	}
	for (size_t i = skip; i < key.size; i++)
		head |= (uint32_t)key.data[i] << (24 - 8 * (i - skip));
	return head;
}

static inline struct tree_leaf *tree_leaf_of(struct tree_node *node)
{
	return (struct tree_leaf *)node;
}

static inline struct tree_branch *tree_branch_of(struct tree_node *node)
{
	return (struct tree_branch *)node;
}

#endif
