/* pool_votes.h - decides when a replaced daemon loses its vote in the registry or in the lock group. */
#ifndef POOL_POOL_VOTES_H
#define POOL_POOL_VOTES_H

#include "core/base/id.h"

#define POOL_VOTERS_KEPT 3

/* A count of the voters of one group. Zero-initialised: none. */
struct pool_votes {
	size_t up, reluctant; /* the second are among the first */
	size_t reluctant_standbys;
	struct id replaced; /* the last one that was counted as VOTER_IS_REPLACED */
};

enum pool_voter {
	VOTER_IS_UP,
	VOTER_IS_RELUCTANT, /* it is up, and has PREFER_RELUCTANT, as a lock server that no other one names */
	VOTER_IS_RELUCTANT_STANDBY, /* likewise, but it has no vote yet; it has caught up */
	VOTER_IS_DOWN,
	VOTER_IS_REPLACED /* it is down, and a daemon announces its id */
};

void pool_votes_count(struct pool_votes *votes, const struct id *peer, enum pool_voter voter);
/*
 * Returns the voter that the leader declares dead, or NULL. Three members that are up always remain to vote. A standby normally
 * takes the vote by itself, but a second reluctant one only afterwards (raft_autopilot_limit_reluctant), so that one counts.
 */
const struct id *pool_votes_to_retire(const struct pool_votes *votes);

#endif
