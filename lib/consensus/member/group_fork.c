/*
 * group_fork.c - a member whose committed entries a leader contradicts keeps its files, and continues them as another history.
 *
 * The two histories then conflict (lineage.h) until an operator discards one. The fork has the voters of its parent, so it
 * has a leader only if a quorum of them was contradicted.
 */
#include "consensus/member/group_internal.h"
#include "consensus/lineage/lineage_id.h"
#include "consensus/raft/raft_fork.h"

/*
 * Members that are contradicted under the same voters derive the same id, so that they can form a quorum. The members of a
 * discarded fork get new incarnations, so a later fork has another id.
 */
static struct id fork_id(const struct group *group)
{
	const struct configuration *latest = group_latest_configuration(group);
	struct buffer voters = {0};

	configuration_encode(latest, &voters);
	if (!configuration_has(latest, &group->self))
		buffer_append(&voters, bytes_of(&group->self.incarnation, sizeof group->self.incarnation));
	struct id random = id_derive(raft_lineage(group->raft), buffer_bytes(&voters));

	buffer_fini(&voters);
	return lineage_id_contradicted(&random, raft_lineage(group->raft));
}

static bool has_commands(const struct group *group)
{
	const struct log_entry *last = raft_entry(group->raft, raft_last(group->raft));

	return group->replica.position > 0 || (last && last->head.position + last->head.commands > 0);
}

void group_fork(struct group *group)
{
	/* A member that is fetching a snapshot cannot serve a fork, and the leases of the lock group are transient. */
	if (group->lineage.always_merges || group->restoring || !has_commands(group)) {
		handle_reborn(&group->handle, false); /* the leader's log may lack entries of our session */
		group_end(group, &(struct ending){.next = *raft_lineage(group->raft), .is_diverged = true});
		return;
	}
	struct id lineage = fork_id(group);

	group_tell_outcomes(group);
	group_silence(group);
	group_peers_forget(group);
	group_fold_fini(group);
	group_spares_clear(group);
	handle_reborn(&group->handle, false); /* the other history may have committed the commands in flight */
	group->needs_snapshot = false;
	raft_fork(group->raft, group->now, &lineage);
	group->replica.lineage = lineage;
	group->hello_version++;
	group_forward_skipped(group);
	group_meeting_restart(group);
	group_note_rival(group);
	group_peers_to_raft(group);
	group_meeting_soon(group);
	struct group_fact *fact = group_tell(group, GROUP_CONFLICT);

	fact->reason = ERROR_STALE;
	fact->lineage = lineage;
}

struct attendance {
	size_t present; /* connected, and in our history */
	size_t absent; /* not connected, so they may be in our history */
};

static struct attendance count_voters(const struct group *group, const struct voters *voters)
{
	struct attendance count = {0};

	for (size_t i = 0; i < voters->count; i++) {
		const struct member *voter = &voters->member[i];
		const struct group_peer *peer = group_peer_find(group, &voter->peer);

		if (id_equal(&voter->peer, &group->self.peer))
			count.present += voter->incarnation == group->self.incarnation;
		else if (!peer || !peer->up)
			count.absent++;
		else
			count.present += peer->in_raft && voter->incarnation == peer->hello.incarnation;
	}
	return count;
}

static bool lacks_quorum(const struct group *group, const struct voters *voters)
{
	return voters->count > 0 && count_voters(group, voters).present < voters_majority(voters);
}

/* The absent voters must not be able to elect a second leader. */
static bool may_force_election(const struct group *group)
{
	const struct configuration *latest = group_latest_configuration(group);

	return (lacks_quorum(group, &latest->incoming) || lacks_quorum(group, &latest->outgoing)) &&
		count_voters(group, &latest->incoming).absent < voters_majority(&latest->incoming);
}

bool group_fork_elect(struct group *group, const struct id *discarded)
{
	const struct id *ours = raft_lineage(group->raft);
	bool is_related = !id_equal(ours, discarded) && lineage_rival(&group->lineage, discarded) &&
		lineage_id_is_related(ours, discarded);

	if (!is_related || group->restoring || group->ending.is_archiving || group->options.preference == PREFER_OBSERVER ||
		!may_force_election(group))
		return false;
	raft_fork_force_election(group->raft, group->now, group->now + LINEAGE_STATEMENT_TTL);
	return true;
}
