/*
 * pool_gossip.h - what a daemon learns about destroyed stores from the other daemons, without a quorum of the registry.
 *
 * Each daemon publishes a digest of its tombstones, and the note "destroyed" (pool_note.h). A daemon that sees a new digest
 * sends that member of the registry an empty message (group_role.h), which it answers with its tombstones (tombstones_encode).
 * The note has only a part of each generation, so it closes a copy, and never deletes it.
 */
#ifndef POOL_POOL_GOSSIP_H
#define POOL_POOL_GOSSIP_H

#include "core/base/table.h"
#include "stores/pool/tombstones.h"

#define POOL_GOSSIP_EVERY 500 /* msec from one request to the next */
#define POOL_GOSSIP_MERGED_MAX 256 /* digests; a set that is forgotten is only requested again */

/* Zero-initialised: for a daemon without tombstones. The values of the tables only differ from NULL. */
struct pool_gossip {
	uint64_t digest; /* of our tombstones */
	struct number_table merged; /* the digests of sets that would not change ours */
	struct number_table announced; /* the first bytes of generations */
};

void pool_gossip_fini(struct pool_gossip *gossip);
void pool_gossip_on_change(struct pool_gossip *gossip, const struct tombstones *own);
void pool_gossip_on_merged(struct pool_gossip *gossip, const struct tombstones *other);
bool pool_gossip_wants(const struct pool_gossip *gossip, uint64_t digest); /* of another daemon; 0: it has none */

/* notes: the texts of all connected daemons. Returns whether they name other stores than the last ones. */
bool pool_gossip_set_notes(struct pool_gossip *gossip, const char *const *notes, size_t count);
bool pool_gossip_is_announced(const struct pool_gossip *gossip, uint64_t generation);

#endif
