/*
 * group_drain.c - see group_drain.h.
 */
#include "groups/group_drain.h"

#include "groups/group_internal.h"
#include "groups/group_role.h"

#define VOTERS_WANTED 3 /* two members have only one voter */
#define LAG_MAX 250     /* log entries, as for the promotion of a standby */

/* Counts of the other members. */
struct successors {
	size_t known;
	size_t eligible;  /* up, able to write, and willing to vote */
	size_t on_disk;   /* of the eligible */
	size_t caught_up; /* of those on disk */
	size_t voting;    /* of those that have caught up */
};

/* A member that fetches a snapshot acknowledges log entries before it has the state. */
static bool lags(const struct group *group, msec now, const struct group_member *member, const struct group_peer *peer)
{
	if (member->condition == CONDITION_LAGGING)
		return true;
	return group_leads(group) &&
		(member->match == 0 || member->match + LAG_MAX < raft_commit(group->raft) || now < peer->asks_until);
}

static struct successors count_successors(const struct group *group, msec now)
{
	struct successors count = {0};
	struct group_member member;

	for (size_t n = 0; group_member_at(group, n, &member); n++) {
		const struct group_peer *peer = id_table_get(&group->peers, &member.member.peer);

		if (id_equal(&member.member.peer, &group->self.peer))
			continue;
		count.known++;
		if (!peer || !member.up || condition_is_disk_fault(member.condition) || member.preference == PREFER_OBSERVER)
			continue;
		count.eligible++;
		count.on_disk += peer->hello.durable;
		if (!peer->hello.durable || lags(group, now, &member, peer))
			continue;
		count.caught_up++;
		count.voting += member.voter;
	}
	return count;
}

static bool has_vote(const struct group *group)
{
	uint64_t commit = raft_commit(group->raft);

	return commit == 0 || group_role(group).is_voter || configuration_has(group_configuration(group, commit), &group->self);
}

static enum drain_state while_moving(const struct group *group)
{
	return group_own_condition(group) == CONDITION_DISK_FULL ? DRAIN_DISK_FULL : DRAIN_MOVING;
}

enum drain_state group_drain_state(const struct group *group, msec now, const struct drain_terms *terms)
{
	struct group_role role = group_role(group);
	struct successors others;

	if (!role.has_entries)
		return DRAIN_DONE;
	if (role.is_frozen || group->conflicts > 0 || group->ending.is_archiving)
		return DRAIN_CONFLICT;
	if (!role.is_online)
		return DRAIN_NO_LEADER;
	if (terms->is_reader)
		return has_vote(group) ? while_moving(group) : DRAIN_DONE;
	others = count_successors(group, now);
	if (others.known == 0 && terms->is_empty)
		return DRAIN_DONE;
	if (others.on_disk == 0)
		return DRAIN_ONLY_COPY;
	if (others.eligible < VOTERS_WANTED && !terms->is_forced)
		return DRAIN_ONE_VOTER;
	if (others.caught_up == 0)
		return DRAIN_CATCHING_UP;
	/* A quorum of the new voters has the entry that removed our vote, and therefore every command before it. */
	return has_vote(group) || others.voting == 0 ? while_moving(group) : DRAIN_DONE;
}

enum preference group_drain_preference(enum drain_state state, enum preference own)
{
	return state == DRAIN_DONE || state == DRAIN_MOVING || state == DRAIN_DISK_FULL ? PREFER_OBSERVER : own;
}

const char *group_drain_text(enum drain_state state)
{
	static const char *const text[] = {[DRAIN_DONE] = "is being left",
		[DRAIN_MOVING] = "has not committed its new voters yet",
		[DRAIN_DISK_FULL] = "cannot store its new voters, because this host's disk is full",
		[DRAIN_CATCHING_UP] = "has no other replica that has caught up yet",
		[DRAIN_NO_LEADER] = "has no leader; start its voters, or see recover",
		[DRAIN_CONFLICT] = "has conflicting histories; see resolve",
		[DRAIN_ONE_VOTER] = "would have one voter, because fewer than 3 other replicas are up; add one, or use --force",
		[DRAIN_ONLY_COPY] = "has no other replica on disk that is up; add one first"};

	return text[state];
}
