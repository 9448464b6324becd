/*
 * peer_table.h - the peers of a catalog in the order of their ids. The id is not stored, because the peer's entry has it. A
 * lookup searches an array of the first bits of all ids, and looks at one entry at the end. Peers lie in blocks that never
 * move, so a pointer to one is good until it is removed. The order costs 8 bytes a peer, and inserting moves little. The table
 * does not own the entries. Zero-initialised is empty and valid.
 */
#ifndef DISCOVERY_PEER_TABLE_H
#define DISCOVERY_PEER_TABLE_H

#include "core/base/id.h"

struct catalog_peer;

struct entry;

struct peer_table {
	uint32_t *prefix;              /* prefix[0 .. count), ascending: the first 32 bits of the ids */
	uint32_t *place;               /* place[0 .. count): where in the blocks the peer is */
	size_t count;
	size_t capacity;
	struct catalog_peer **block;   /* block[0 .. block_count) */
	size_t block_count;
	uint32_t used;                 /* places that were ever taken */
	uint32_t vacant;               /* the place that was given back last, plus 1; 0: none */
};

void peer_table_fini(struct peer_table *table);
struct catalog_peer *peer_table_get(const struct peer_table *table, const struct id *id);   /* NULL: absent */
struct catalog_peer *peer_table_at(const struct peer_table *table, size_t at);
const struct id *peer_table_id(const struct peer_table *table, size_t at);
struct catalog_peer *peer_table_add(struct peer_table *table, struct entry *entry);   /* its peer is not there yet; the rest is zero */
struct entry *peer_table_remove(struct peer_table *table, const struct id *id);   /* returns the entry it had; NULL: absent */
size_t peer_table_lower(const struct peer_table *table, const struct id *id);   /* the first place whose id is >= id */

#endif
