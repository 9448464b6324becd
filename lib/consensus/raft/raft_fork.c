/* raft_fork.c - see raft_fork.h. */
#include "consensus/raft/raft_fork.h"

#include "core/base/check.h"
#include "consensus/raft/raft_internal.h"

void raft_fork(struct raft *raft, msec now, const struct id *lineage)
{
	ASSERT(raft->stopped && !id_is_zero(lineage));
	for (size_t i = 0; i < raft->peers.count; i++)
		raft_peer_down(raft, now, &raft->peers.slot[i].key, true);
	raft->stopped = false;
	raft->agreed_term = 0;
	raft->hard.lineage = *lineage;
	/* A new term discards the vote and the acknowledgements that belong to the other history. */
	raft_become_follower(raft, raft->hard.term + 1, &(struct member){0});
	raft_election_reset(raft);
}

void raft_fork_force_election(struct raft *raft, msec now, msec until)
{
	raft->now = now;
	if (now >= raft->forced_until)
		raft_election_soon(raft);
	raft->forced_until = until;
}

bool raft_fork_agrees_with_leader(const struct raft *raft)
{
	return raft->role == RAFT_IS_LEADER || raft->agreed_term != 0 ||
		(!member_is_none(&raft->leader) && raft->verified >= raft->commit);
}

void raft_fork_refuse_entries(struct raft *raft, bool refuses)
{
	raft->appends = refuses ? APPENDS_ONLY_COMPARE : APPENDS_EXTEND;
}

void raft_fork_diverge(struct raft *raft, msec now)
{
	raft->now = now;
	if (!raft->stopped)
		raft_stop(raft, RAFT_DIVERGED, OK, raft->commit);
}

uint64_t raft_fork_discards(const struct raft *raft)
{
	return raft->discards;
}

bool raft_fork_is_prefix_of_leader(const struct raft *raft)
{
	return raft->verified > 0 && raft->verified == raft_log_last(&raft->log) &&
		raft_log_term(&raft->log, raft->verified) == raft->hard.term;
}

uint64_t raft_fork_stored_match(const struct raft *raft)
{
	return raft->role == RAFT_IS_LEADER ? raft->durable : raft_match(raft);
}
