/*
 * sim_pack.h - a message on its way, without the parts that all nodes share: entries in their pool and ids of nodes
 * are replaced by references. In its first seconds, a world of thousands of nodes needs much of its memory for
 * messages under way: lists of entries, and lists of ids of entries that a node knows or wants.
 */
#ifndef TESTS_SIM_SIM_PACK_H
#define TESTS_SIM_SIM_PACK_H

#include "core/base/blob.h"
#include "tests/sim/entry_pool.h"

/* Numbers ids in the order in which they were added. All zeros is valid and empty. */
struct sim_ids {
	struct id *id;
	size_t count, capacity;
	uint32_t *slot;        /* number + 1; 0: vacant */
	size_t size;           /* a power of two */
};

void sim_ids_add(struct sim_ids *ids, const struct id *id);
void sim_ids_fini(struct sim_ids *ids);

struct sim_pack;

/* Returns NULL if packing is not worth it; keep the blob then. */
struct sim_pack *sim_pack_new(const struct entry_pool *pool, const struct sim_ids *ids, const struct blob *message);
struct blob *sim_pack_open(const struct sim_ids *ids, struct sim_pack *pack);   /* returns the same bytes, and frees the pack */
void sim_pack_free(struct sim_pack *pack);                                      /* NULL is fine */
size_t sim_pack_size(const struct sim_pack *pack);                              /* bytes of memory */

#endif
