/*
 * raft_zones.h - spreads the votes of a group with more members than voters, so that no zone holds a majority.
 */
#ifndef RAFT_RAFT_ZONES_H
#define RAFT_RAFT_ZONES_H

#include "consensus/raft/raft.h"

/* Zero-initialised: no zone is known. */
struct raft_zones {
	uint64_t (*zone_of)(const void *owner, const struct id *peer); /* any number that names its zone; 0: unknown */
	const void *owner;
};

void raft_zones_set(struct raft *raft, struct raft_zones zones);
/* Returns the most voters that the group should have: 3 if they survive the loss of any zone, and more would not. */
size_t raft_zones_cap(const struct raft *raft);
size_t raft_zones_count(const struct raft *raft, const struct voters *voters, const struct member *member); /* in its zone */
/*
 * For a leader whose voters are all up: exchanges one of them for a standby, or drops two, if that spreads them better.
 * The leader stays. Returns the new number of voters, which are not sorted.
 */
size_t raft_zones_spread(const struct raft *raft, struct member *voter, size_t count, const struct member *standby,
	size_t standbys);

#endif
