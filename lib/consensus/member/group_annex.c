/* group_annex.c - see group_annex.h. */
#include "consensus/member/group_annex.h"

#include "consensus/member/group_internal.h"
#include "consensus/raft/raft_fork.h"

void group_annex_attach(struct group *group, const struct annex_ops *ops, void *self)
{
	ASSERT(group->options.durable && group->replica.index == group->compacted_index);
	group->annex = (struct group_annex){.ops = ops, .self = self};
}

bool group_annex_exists(const struct group *group)
{
	return group->annex.ops != NULL;
}

void group_annex_set_status(struct group *group, msec now, const struct annex_status *status)
{
	struct group_annex *annex = &group->annex;

	if ((annex->status.synced < annex->awaited && status->synced != annex->status.synced) ||
		status->holds_proposals != annex->status.holds_proposals) {
		group->now = now;
		group->dirty = true;
	}
	/*
	 * A fetched snapshot is kept only while the annex advances. After a restart, the leader may have an older snapshot,
	 * and need our acknowledgement before it can commit and serve the later data again.
	 */
	if (sync_is_done(&group->sync) && status->synced > annex->status.synced)
		group->progress_at = now + 2 * SYNC_TIMEOUT;
	if (group->ending.is_archiving && status->is_archivable && !annex->status.is_archivable) {
		group->ending.retry_span = 0;
		group->ending.retry_at = now;
	}
	annex->status = *status;
	group_flow_count_writes(group);
}

static struct blob *wrap(const struct group *group, struct bytes message)
{
	return group_wire_encode(
		&(struct group_message){.kind = MESSAGE_ANNEX, .lineage = *raft_lineage(group->raft), .bytes = message});
}

void group_annex_send(struct group *group, const struct id *peer, enum raft_lane lane, struct bytes message)
{
	if (group_has_lineage(group))
		group_send(group, peer, lane, wrap(group, message));
}

void group_annex_send_status(struct group *group, const struct id *peer, struct bytes message)
{
	if (group_has_lineage(group))
		group_send_periodic(group, peer, TOPIC_ANNEX, wrap(group, message));
}

struct annex_view group_annex_view(const struct group *group)
{
	const struct replica *replica = &group->replica;
	bool leads = group_leads(group) && !group->restoring && !group->redirects && replica->term == raft_term(group->raft);
	uint64_t term = raft_term(group->raft);
	bool is_compared = term > 0 && group->compared_term == term;
	bool is_verified = is_compared || (!group->restoring && raft_fork_agrees_with_leader(group->raft));
	bool is_lagging = group->needs_snapshot && group->lagging_term == term && replica->index == raft_commit(group->raft);
	bool can_compare = group->online && !group->leads && (group->restoring || is_lagging);

	return (struct annex_view){.self = group->self,
		.voters = group->sync.active ? &group->sync.meta.configuration : group_latest_configuration(group),
		.leader = group->leader,
		.lead_term = leads ? replica->term : 0,
		.state_term = group->sync.active ? group->sync.meta.term : replica->term,
		.needs_snapshot = group->needs_snapshot,
		.is_restoring = group->restoring,
		.is_unverified = !is_verified || group->ending.is_archiving,
		.compare_term = can_compare && !is_compared ? term : 0};
}

void group_annex_compared(struct group *group, msec now, bool agrees)
{
	group->now = group->ask_at = now;
	group->dirty = true;
	if (agrees)
		group->compared_term = raft_term(group->raft);
	else
		raft_fork_diverge(group->raft, now);
}

bool group_annex_next_peer(const struct group *group, size_t *cursor, struct member *out)
{
	while (*cursor < group->peers.count) {
		const struct group_peer *peer = group->peers.slot[(*cursor)++].value;

		if (peer->in_raft) {
			*out = (struct member){peer->id, peer->hello.incarnation};
			return true;
		}
	}
	return false;
}

void group_annex_transfer(struct group *group, msec now, const struct id *to)
{
	group->now = now;
	raft_transfer(group->raft, now, to);
	group->dirty = true;
}

/* ---- for the other parts of the group ---- */

void group_annex_commit(struct group *group, const struct applied *applied)
{
	struct bytes commands = applied->command.commands, results = applied->results, command, result;

	while (group->annex.ops && session_command_next(&commands, &command) && session_command_next(&results, &result))
		group->annex.ops->on_commit(group->annex.self, command, result);
}

uint64_t group_annex_await(struct group *group)
{
	struct group_annex *annex = &group->annex;

	if (annex->ops)
		annex->awaited = annex->ops->on_snapshot(annex->self);
	return annex->awaited;
}

void group_annex_reset(struct group *group)
{
	if (!group->annex.ops)
		return;
	group->annex.status = (struct annex_status){.refuses_entries = true};
	group->annex.ops->on_reset(group->annex.self);
}

bool group_annex_is_cutting(const struct group *group)
{
	return group->annex.ops && group->annex.ops->is_cutting(group->annex.self);
}

enum error group_annex_receive(struct group *group, const struct group_peer *peer, const struct group_message *message)
{
	if (!group->annex.ops)
		return ERROR_MALFORMED;
	if (!peer->in_raft || !id_equal(&message->lineage, raft_lineage(group->raft)))
		return OK;
	return group->annex.ops->on_message(group->annex.self, group->now, &peer->id, message->bytes);
}
