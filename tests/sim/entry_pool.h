/*
 * entry_pool.h - entries that many nodes of one process share: the same signed bytes are decoded and verified once. Entries
 * are immutable and reference-counted, so no node can tell. A node alone needs no pool; a simulator of thousands of nodes
 * could not hold their catalogs without one.
 */
#ifndef SIM_ENTRY_POOL_H
#define SIM_ENTRY_POOL_H

#include "mesh/discovery/catalog.h"

struct entry_pool;

struct entry_pool *entry_pool_new(void);
void entry_pool_free(struct entry_pool *pool);   /* NULL is fine; entries that others keep live on */
struct entry_cache *entry_pool_cache(struct entry_pool *pool);   /* for node_options; it lives as long as the pool */

/* The entry with these signed bytes, borrowed from the pool. NULL: not there, or there is no pool. */
struct entry *entry_pool_find(const struct entry_pool *pool, struct bytes signed_bytes);
/* Kept, until nobody but the pool keeps it. pool may be NULL. */
void entry_pool_add(struct entry_pool *pool, struct entry *entry);

#endif
