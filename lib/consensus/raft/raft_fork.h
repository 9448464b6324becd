/*
 * raft_fork.h - how a log continues after a leader has contradicted its committed entries.
 *
 * That happens when a voter is restored from an old copy and helps to elect a leader that lacks those entries.
 */
#ifndef RAFT_RAFT_FORK_H
#define RAFT_RAFT_FORK_H

#include "consensus/raft/raft.h"

/* After RAFT_DIVERGED: continues in another history, with the same log, voters and incarnation. All peers count as down. */
void raft_fork(struct raft *raft, msec now, const struct id *lineage);

/*
 * Until the instant `until`, a member needs no quorum to be elected, but the votes of all connected members except observers.
 * The winner becomes the only voter. This gives up the guarantees of Raft, so only an operator may request it.
 */
void raft_fork_force_election(struct raft *raft, msec now, msec until);

/*
 * Whether our committed entries are known to be in the leader's log. That knowledge outlasts an election if no member has
 * connected meanwhile, because a restored member has to connect again.
 */
bool raft_fork_agrees_with_leader(const struct raft *raft);

/* While this is set, appends are compared with the log, but do not make it longer. */
void raft_fork_refuse_entries(struct raft *raft, bool refuses);

/* The owner has found that the leader's data contradicts our committed entries. RAFT_DIVERGED follows. */
void raft_fork_diverge(struct raft *raft, msec now);

/* Increases whenever entries are truncated, or replaced by a snapshot that could not be compared with them. */
uint64_t raft_fork_discards(const struct raft *raft);
/*
 * Follower: whether the whole log is known to match the leader's, and ends in the current term. A matching entry of this term
 * is not enough: after a rollback, another leader may have had the same term.
 */
bool raft_fork_is_prefix_of_leader(const struct raft *raft);
/* The index up to which the log is durable, and known to match that of the current term's leader. */
uint64_t raft_fork_stored_match(const struct raft *raft);

#endif
