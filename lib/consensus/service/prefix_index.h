/*
 * prefix_index.h - an intrusive hash table that finds the entries whose prefix a key begins with.
 *
 * A lookup costs one probe for each byte of the key, up to the longest prefix, however many entries there are. Only a hash of
 * the first PREFIX_INDEX_DEPTH bytes is compared. A lookup therefore misses no entry, but may return some that do not match.
 */
#ifndef SERVICE_PREFIX_INDEX_H
#define SERVICE_PREFIX_INDEX_H

#include "core/base/bytes.h"
#include "core/base/list.h"

#define PREFIX_INDEX_DEPTH 256

struct prefix_entry {
	struct list place; /* list_remove removes the entry from the index */
	uint64_t hash;
};

/* A zero-initialised index is empty. It does not own its entries. */
struct prefix_index {
	struct list *bucket;
	size_t depth; /* of the longest prefix so far */
};

void prefix_index_fini(struct prefix_index *index);

/* The entry must not be in a list. prefix: borrowed, not empty. */
void prefix_index_add(struct prefix_index *index, struct prefix_entry *entry, struct bytes prefix);

/* These move entries from the index to the end of the list `out`. */
void prefix_index_take(struct prefix_index *index, struct bytes key, struct list *out);
void prefix_index_take_all(struct prefix_index *index, struct list *out);

#endif
