/*
 * group_drain.c - see group_drain.h.
 *
 * A probe is a request for a chunk of snapshot 0, which never exists. Members of every version answer it with CHUNK_GONE and
 * repeat the chunk number, in which we send the time.
 */
#include "consensus/member/group_drain.h"

#include "consensus/member/group_internal.h"
#include "consensus/member/group_role.h"

#define VOTERS_WANTED 3    /* two members have only one voter */
#define LAG_MAX 250        /* log entries, as for the promotion of a standby */
#define ANSWER_TTL 2000    /* msec for which an answered probe counts */
#define SHRUNK_PAUSE 60000 /* msec before another attempt, if the leader found no successor */

/* Counts of the other members. */
struct successors {
	size_t known;
	size_t eligible;   /* up, able to write, and willing to vote */
	size_t on_disk;    /* of the eligible, as are the next two */
	size_t unanswered;
	size_t caught_up;
	size_t unverified; /* caught up, as far as they know */
	size_t copies;     /* caught up and on disk */
	size_t sound;      /* voters that have caught up and have no fault */
	size_t confirmed;  /* of the sound voters: those that have answered since the last change of voters */
	size_t confirmed_copies;
};

/* ---- probes ---- */

static const struct configuration *committed(const struct group *group)
{
	return group_configuration(group, raft_commit(group->raft));
}

static bool has_vote(const struct group *group)
{
	return raft_commit(group->raft) == 0 || group_role(group).is_voter || configuration_has(committed(group), &group->self);
}

void group_drain_probe(struct group *group, msec now, msec began_at)
{
	struct group_message probe = {.kind = MESSAGE_CHUNK_ASK,
		.lineage = *raft_lineage(group->raft),
		.number = (uint64_t)now};
	struct drain_watch *drain = &group->drain;

	if (!group_role(group).has_entries || raft_commit(group->raft) == 0 || group->halted || group->left)
		return;
	group->now = now;
	if (drain->began_at != began_at)
		*drain = (struct drain_watch){.began_at = began_at};
	if (!voters_equal(&drain->voters, &committed(group)->incoming)) {
		if (drain->voters.count >= VOTERS_WANTED && committed(group)->incoming.count < VOTERS_WANTED)
			drain->shrunk_at = now;
		drain->voters = committed(group)->incoming;
		drain->moved_at = now;
	}
	TABLE_EACH (const struct group_peer, peer, &group->peers)
		if (peer->in_raft)
			group_say(group, &peer->id, LANE_CONTROL, &probe);
	if (group->annex.ops)
		group->annex.ops->verify(group->annex.self, (uint64_t)began_at);
}

bool group_drain_receive(const struct group *group, struct group_peer *peer, const struct group_message *message)
{
	if (message->kind != MESSAGE_CHUNK_GONE || message->index != 0)
		return false;
	if (message->number <= (uint64_t)group->now)
		peer->probed_at = msec_max(peer->probed_at, (msec)message->number);
	return true;
}

static bool has_answered(const struct group *group, msec now, const struct group_peer *peer)
{
	return group->drain.began_at != 0 && peer->probed_at >= group->drain.began_at && now - peer->probed_at < ANSWER_TTL;
}

/* ---- the decision ---- */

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
		count.unanswered += !has_answered(group, now, peer);
		if (lags(group, now, &member, peer))
			continue;
		count.caught_up++;
		count.unverified += group->annex.ops && !group->annex.ops->is_verified(group->annex.self, &peer->id);
		count.copies += peer->hello.durable;
		if (!configuration_has(committed(group), &member.member) || member.condition != CONDITION_OK)
			continue;
		count.sound++;
		count.confirmed += peer->probed_at >= group->drain.moved_at;
		count.confirmed_copies += peer->probed_at >= group->drain.moved_at && peer->hello.durable;
	}
	return count;
}

static enum drain_state while_moving(const struct group *group)
{
	return group_own_condition(group) == CONDITION_DISK_FULL ? DRAIN_DISK_FULL : DRAIN_MOVING;
}

/* The leader may be unable to use a standby that answers us. We then take the vote back, and do not try again at once. */
static bool has_too_few_voters(const struct group *group, msec now, size_t wanted)
{
	return committed(group)->incoming.count < wanted ||
		(wanted > 1 && has_vote(group) && group->drain.shrunk_at != 0 && now - group->drain.shrunk_at < SHRUNK_PAUSE);
}

/* A quorum of the new voters has the entry that removed our vote, and therefore every command before it. */
static enum drain_state after_moving(const struct group *group, const struct successors *others, bool is_forced)
{
	const struct voters *voters = &committed(group)->incoming;
	size_t needed = is_forced ? voters_majority(voters) : voters->count;

	if (configuration_is_joint(committed(group)) || !voters_equal(voters, &group->drain.voters) ||
		!voters_equal(voters, &group_latest_configuration(group)->incoming))
		return while_moving(group);
	if (others->sound < needed)
		return DRAIN_WEAK_VOTERS;
	return others->confirmed >= needed && others->confirmed_copies > 0 ? DRAIN_DONE : while_moving(group);
}

enum drain_state group_drain_state(const struct group *group, msec now, const struct drain_terms *terms)
{
	struct group_role role = group_role(group);
	size_t wanted = terms->voters > 0 ? terms->voters : VOTERS_WANTED;
	struct successors others;

	if (!role.has_entries)
		return DRAIN_DONE;
	if (role.is_frozen || group->conflicts > 0 || group->ending.is_archiving)
		return DRAIN_CONFLICT;
	if (!role.is_online || raft_commit(group->raft) == 0)
		return DRAIN_NO_LEADER;
	if (terms->is_reader)
		return has_vote(group) ? while_moving(group) : DRAIN_DONE;
	others = count_successors(group, now);
	if (others.known == 0 && terms->is_empty)
		return DRAIN_DONE;
	if (others.on_disk == 0)
		return DRAIN_ONLY_COPY;
	if (others.eligible < wanted && !terms->is_forced)
		return DRAIN_ONE_VOTER;
	if (others.unanswered > 0)
		return DRAIN_UNANSWERED;
	if (others.copies == 0 || (others.caught_up < wanted && !terms->is_forced))
		return DRAIN_CATCHING_UP;
	if (has_too_few_voters(group, now, wanted) && !terms->is_forced)
		return DRAIN_WEAK_VOTERS;
	if (others.unverified > 0)
		return DRAIN_VERIFYING;
	return has_vote(group) ? while_moving(group) : after_moving(group, &others, terms->is_forced);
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
		[DRAIN_CATCHING_UP] = "has too few other replicas that have caught up",
		[DRAIN_VERIFYING] = "waits until the other replicas have verified their records",
		[DRAIN_UNANSWERED] = "has a replica that does not answer this host; see members",
		[DRAIN_WEAK_VOTERS] = "would have fewer than 3 voters, or a voter that is not up; see members",
		[DRAIN_NO_LEADER] = "has no leader; start its voters and try again, or if they are lost, see recover",
		[DRAIN_CONFLICT] = "has conflicting histories; see resolve",
		[DRAIN_ONE_VOTER] = "would have one voter, because fewer than 3 other replicas are up; add one, or use --force",
		[DRAIN_ONLY_COPY] = "has no other replica on disk that is up; add one first"};

	return text[state];
}
