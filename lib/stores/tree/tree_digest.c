/*
 * tree_digest.c - a hash of a sequence that does not depend on how it is cut into nodes.
 *
 * Each entry has a hash h of TREE_DIGEST_LANES numbers below the prime p = 2^31 - 1, taken from its BLAKE3 digest. In
 * every lane a sequence of n entries sums to
 *
 *      h[0] R^(n-1) + h[1] R^(n-2) + ... + h[n-1]   (mod p)
 *
 * with one R of high order per lane. The sum of two sequences in a row is sum(left) R^n(right) + sum(right), so a node
 * needs only the sum and R^n of its children, and keeps its own until something below it changes. This cache is the
 * only thing that may change in a node shared with a snapshot.
 *
 * The hashes of a leaf's entries take more memory than the rest of the leaf, so most leaves do not keep them. Replacing
 * entry i adds (new h - old h) R^(n-1-i) to the sum, which needs no other hash. A leaf gets a cache of hashes when it has
 * to be summed a second time: after an insertion, a removal or frequent replacements. A leaf of large entries gets one at once.
 * In a small tree, every replacement counts as frequent: the caches take little memory, and hashing in batches is faster.
 */
#include "stores/tree/tree_internal.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "stores/tree/tree_hash.h"

#include <string.h>

#define PRIME 0x7FFFFFFFu
#define REPLACED_MAX (2 * TREE_FANOUT)   /* between two digests; beyond that, a cache saves most of the hashing */
#define LARGE_LEAF (32u << 10)           /* bytes of keys and values, to which a cache adds at most 3 % */
#define LARGE_ENTRY (LARGE_LEAF / TREE_FANOUT)
#define PATH_ENTRIES 4                   /* summing another leaf and its branches counts as hashing this many entries */

/* One base per lane, each of order p - 1 (a unit test proves it), so that no two places have the same weight. */
static const uint32_t bases[TREE_DIGEST_LANES] = {TREE_DIGEST_BASES};

static uint32_t reduce(uint64_t x)
{
	uint32_t folded = (uint32_t)((x & PRIME) + (x >> 31));

	return folded >= PRIME ? folded - PRIME : folded;
}

/* Returns a b + c. All are below the prime, so the value is below 2^62, which folds to at most 2^32 - 2. */
static uint32_t multiply_add(uint32_t a, uint32_t b, uint32_t c)
{
	return reduce((uint64_t)a * b + c);
}

/* Sets *out[i] to the hash of entry[i], for at most TREE_FANOUT entries. */
static void hash_entries(const struct tree_entry *const *entry, size_t count, struct tree_hash *const *out)
{
	struct id id[TREE_FANOUT];

	ASSERT(count <= TREE_FANOUT);
	tree_hash_entries(entry, count, id);
	for (size_t i = 0; i < count; i++) {
#pragma GCC unroll 8
		for (size_t lane = 0; lane < TREE_DIGEST_LANES; lane++) {
			const uint8_t *at = id[i].byte + 4 * lane;   /* bytes_get_be32, without a call for each lane */

			out[i]->lane[lane] = reduce((uint32_t)at[0] << 24 | (uint32_t)at[1] << 16 | (uint32_t)at[2] << 8 | at[3]);
		}
	}
}

static void add_entry(struct tree_node *restrict node, const struct tree_hash *restrict hash)
{
	for (size_t lane = 0; lane < TREE_DIGEST_LANES; lane++)
		node->sum[lane] = multiply_add(node->sum[lane], bases[lane], hash->lane[lane]);
}

/* Raises the power of a leaf from 1 to R^n, by squaring. */
static void raise_power(struct tree_node *node)
{
	_Static_assert((TREE_FANOUT & (TREE_FANOUT - 1)) == 0, "the fan-out is the highest bit of a count");
	for (unsigned bit = TREE_FANOUT; bit > 0; bit /= 2) {
		for (size_t lane = 0; lane < TREE_DIGEST_LANES; lane++)
			node->power[lane] = multiply_add(node->power[lane], node->power[lane], 0);
		if (!(node->used & bit))
			continue;
		for (size_t lane = 0; lane < TREE_DIGEST_LANES; lane++)
			node->power[lane] = multiply_add(node->power[lane], bases[lane], 0);
	}
}

static void add_child(struct tree_node *restrict node, const struct tree_node *restrict child)
{
	ASSERT(child->summed);
	for (size_t lane = 0; lane < TREE_DIGEST_LANES; lane++) {
		node->sum[lane] = multiply_add(node->sum[lane], child->power[lane], child->sum[lane]);
		node->power[lane] = multiply_add(node->power[lane], child->power[lane], 0);
	}
}

static uint64_t weight_of(const struct tree_entry *entry)
{
	return entry != NULL ? (uint64_t)TREE_ENTRY_WEIGHT + tree_entry_size(entry) : 0;
}

static void add_cache(struct tree_leaf *leaf)
{
	ASSERT(leaf->hash == NULL);
	leaf->hash = memory_resize(NULL, TREE_FANOUT * sizeof *leaf->hash);
	for (size_t i = 0; i < TREE_FANOUT; i++)
		leaf->hash[i].lane[0] = TREE_UNHASHED;
}

void tree_digest_copy(struct tree_leaf *to, struct tree_leaf *from)
{
	to->hash = from->hash;
	from->hash = NULL;
	to->replaced = from->replaced;
	to->was_summed = from->was_summed;
	to->head.summed = from->head.summed;
	if (!from->head.summed)
		return;
	memcpy(to->head.sum, from->head.sum, sizeof to->head.sum);
	memcpy(to->head.power, from->head.power, sizeof to->head.power);
}

void tree_digest_move(struct tree_leaf *to, size_t to_at, const struct tree_leaf *from, size_t from_at, size_t n)
{
	if (to->hash != NULL && from->hash != NULL)
		memmove(&to->hash[to_at], &from->hash[from_at], n * sizeof(struct tree_hash));
	for (size_t i = 0; to->hash != NULL && from->hash == NULL && i < n; i++)
		to->hash[to_at + i].lane[0] = TREE_UNHASHED;
}

void tree_digest_replace(struct tree_leaf *leaf, size_t at, const struct tree_entry *entry)
{
	struct tree_node *node = &leaf->head;
	struct tree_hash before, after;
	uint32_t change[TREE_DIGEST_LANES];

	ASSERT(node->references == 1 && at < node->used);
	if (!node->summed || leaf->hash != NULL || leaf->replaced == REPLACED_MAX || tree_entry_value(entry).size > LARGE_ENTRY) {
		node->summed = false;
		return;
	}
	leaf->replaced++;
	hash_entries((const struct tree_entry *[]){leaf->entry[at], entry}, 2, (struct tree_hash *[]){&before, &after});
	for (size_t lane = 0; lane < TREE_DIGEST_LANES; lane++)
		change[lane] = reduce((uint64_t)after.lane[lane] + PRIME - before.lane[lane]);
	for (size_t i = at + 1; i < node->used; i++) {
		for (size_t lane = 0; lane < TREE_DIGEST_LANES; lane++)
			change[lane] = multiply_add(change[lane], bases[lane], 0);
	}
	for (size_t lane = 0; lane < TREE_DIGEST_LANES; lane++)
		node->sum[lane] = reduce((uint64_t)node->sum[lane] + change[lane]);
}

static bool is_large(const struct tree_leaf *leaf)
{
	uint64_t size = 0;

	for (size_t i = 0; i < leaf->head.used; i++)
		size += tree_entry_size(leaf->entry[i]);
	return size >= LARGE_LEAF;
}

/* A run of insertions would pass the cache on to every new leaf, although those do not change again. */
void tree_digest_split(struct tree_leaf *to, const struct tree_leaf *from)
{
	if (from->hash != NULL && (from->head.summed || is_large(from)))
		add_cache(to);
}

static void add_entries(struct tree_leaf *leaf)
{
	struct tree_hash uncached[TREE_FANOUT], *hash, *missing[TREE_FANOUT];
	const struct tree_entry *entry[TREE_FANOUT];
	size_t count = 0;

	if (leaf->hash == NULL && (leaf->was_summed || is_large(leaf)))
		add_cache(leaf);
	leaf->was_summed = true;
	hash = leaf->hash != NULL ? leaf->hash : uncached;
	for (size_t i = 0; i < leaf->head.used; i++) {
		if (leaf->hash != NULL && hash[i].lane[0] != TREE_UNHASHED)
			continue;
		entry[count] = leaf->entry[i];
		missing[count++] = &hash[i];
	}
	if (count > 0)
		hash_entries(entry, count, missing);
	for (size_t i = 0; i < leaf->head.used; i++)
		add_entry(&leaf->head, &hash[i]);
	raise_power(&leaf->head);
}

/* Requests the cache or the entries of a leaf that has to be summed, so that the loads overlap. */
static inline __attribute__((always_inline)) void prefetch_leaf(const struct tree_leaf *leaf)
{
	for (size_t i = 0; !leaf->head.summed && i < leaf->head.used; i++)
		__builtin_prefetch(leaf->hash != NULL ? (const void *)&leaf->hash[i] : leaf->entry[i]);
}

static void sum_up(struct tree_node *node)
{
	if (node->height == 0)
		tree_leaf_of(node)->replaced = 0;
	if (node->summed)
		return;
	for (size_t lane = 0; lane < TREE_DIGEST_LANES; lane++) {
		node->sum[lane] = 0;
		node->power[lane] = 1;
	}
	if (node->height == 0)
		add_entries(tree_leaf_of(node));
	for (size_t i = 0; node->height > 0 && i < node->used; i++) {
		__builtin_prefetch(tree_branch_of(node)->child[i]);
		__builtin_prefetch(&tree_branch_of(node)->child[i]->power[TREE_DIGEST_LANES - 1]);
	}
	for (size_t i = 0; node->height > 0 && i < node->used; i++) {
		if (node->height == 1 && i + 1 < node->used)
			prefetch_leaf(tree_leaf_of(tree_branch_of(node)->child[i + 1]));
		sum_up(tree_branch_of(node)->child[i]);
		add_child(node, tree_branch_of(node)->child[i]);
	}
	node->summed = true;
}

void tree_digest_note(struct tree *tree, uint64_t rank, const struct tree_entry *removed, const struct tree_entry *added)
{
	tree->weight = tree->weight + weight_of(added) - weight_of(removed);
	tree->backlog += u64_max(weight_of(added), TREE_ENTRY_WEIGHT);
	if (rank > tree->changed_rank + 1 || rank + 1 < tree->changed_rank)
		tree->backlog += PATH_ENTRIES * u64_min(tree->weight / (tree_count(tree) + 1), LARGE_ENTRY);
	tree->changed_rank = rank;
}

void tree_digest_keep_up(struct tree *tree)
{
	if (tree->weight <= TREE_DIGEST_LAZY_MAX || tree->backlog < TREE_DIGEST_BACKLOG_MAX)
		return;
	sum_up(tree->root);
	tree->backlog = 0;
}

struct id tree_digest(const struct tree *tree)
{
	uint8_t text[8 + 4 * TREE_DIGEST_LANES] = {0};

	if (tree->root == NULL)
		return id_hash(bytes_of(text, sizeof text));
	sum_up(tree->root);
	bytes_put_be64(text, tree->root->count);
	for (size_t lane = 0; lane < TREE_DIGEST_LANES; lane++)
		bytes_put_be32(text + 8 + 4 * lane, tree->root->sum[lane]);
	return id_hash(bytes_of(text, sizeof text));
}
