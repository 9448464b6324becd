/*
 * group_turn.c - what follows from an input.
 *
 * Every part looks at the state of the others and does what is due. A turn ends when no part had anything to do.
 * Requests such as group_propose only note what is wanted and set `dirty`. The turn comes when the owner reads effects
 * or facts, so everything that is proposed or read in one go shares an entry or a round of heartbeats.
 */
#include "consensus/member/group_internal.h"

#include "consensus/member/group_gate.h"
#include "consensus/raft/raft_wire.h"

#define ROUNDS_MAX 64

bool group_has_lineage(const struct group *group)
{
	return !id_is_zero(raft_lineage(group->raft));
}

bool group_is_operational(const struct group *group)
{
	return !group->halted && !group->ending.is_archiving && raft_is_operational(group->raft);
}

const struct configuration *group_configuration(const struct group *group, uint64_t index)
{
	uint64_t written;

	return raft_configuration(group->raft, index, &written);
}

const struct configuration *group_latest_configuration(const struct group *group)
{
	static const struct configuration none;

	return raft_last(group->raft) > 0 ? group_configuration(group, raft_last(group->raft)) : &none;
}

bool group_is_voter(const struct group *group, const struct id *peer)
{
	const struct configuration *latest = group_latest_configuration(group);

	return configuration_has_peer(latest, peer);
}

/* ---- outputs of raft ---- */

static void leader_changed(struct group *group, const struct raft_output *output)
{
	struct group_fact *fact;

	group_resend(group);
	group->step_index = 0;
	if (id_equal(&group->leader, &output->to.peer) && group->leader_term == output->term)
		return;
	group_health_soon(group);
	group->leader = output->to.peer;
	group->leader_term = output->term;
	fact = group_tell(group, GROUP_LEADER);
	fact->peer = output->to.peer;
	fact->term = output->term;
}

static void configured(struct group *group)
{
	const struct configuration *committed = group_configuration(group, raft_commit(group->raft));

	group->note_dead_at = group->now + GROUP_NOTE_DEAD;
	group_health_soon(group);
	if (configuration_is_joint(committed) || voters_equal(&committed->incoming, &group->voters.incoming))
		return;
	group->voters = *committed;
	group_tell(group, GROUP_VOTERS);
}

static void take_output(struct group *group, struct raft_output *output)
{
	switch (output->kind) {
	case RAFT_SEND:
		if (output->message == RAFT_HEARTBEAT || output->message == RAFT_HEARTBEAT_REPLY)
			group_send_periodic(group, &output->to.peer, TOPIC_HEARTBEAT, output->payload);
		else
			group_send(group, &output->to.peer, output->lane, output->payload);
		break;
	case RAFT_PERSIST:
		group_store(group, output->persist, output->persist->token);
		break;
	case RAFT_COMMITTED:
		break;   /* group_apply looks at the commit index itself */
	case RAFT_READABLE:
		group_query_readable(group, output->ticket, output->index);
		break;
	case RAFT_READ_FAILED:
		group_query_failed(group, output->ticket);
		break;
	case RAFT_LEADER:
		leader_changed(group, output);
		break;
	case RAFT_CONFIGURED:
		configured(group);
		break;
	case RAFT_NEEDS_SNAPSHOT:
		group_snapshot_needed(group, output->index);
		break;
	case RAFT_REMOVED:
		group_removed(group);
		break;
	case RAFT_REGRESSED:
		/* An old copy is archived too: it was never compared with the leader's log. */
		group_end(group, &(struct ending){.next = *raft_lineage(group->raft), .is_diverged = true});
		break;
	case RAFT_DIVERGED:
		group_fork(group);
		break;
	case RAFT_HALTED:
		group_halt(group, output->reason);
		break;
	}
}

static bool take_outputs(struct group *group)
{
	struct raft_output output;
	bool moved = false;

	while (!group->ending.is_archiving && raft_next(group->raft, &output)) {
		take_output(group, &output);
		moved = true;
	}
	return moved;
}

/* ---- proposals ---- */

bool group_may_propose(const struct group *group)
{
	return group->online && !group->replica.frozen && !group->replica.dissolved && !group->halted;
}

static void hand_to_leader(struct group *group, const struct sending *sending)
{
	struct group_message message = {.kind = MESSAGE_PROPOSE, .lineage = *raft_lineage(group->raft),
		.what = sending->kind, .number = sending->commands, .bytes = blob_bytes(sending->payload)};

	group_say(group, &group->leader, LANE_APPEND, &message);
	blob_drop(sending->payload);
}

void group_resend(struct group *group)
{
	handle_again(&group->handle);
	group_forward_again(group);
}

void group_resend_at(struct group *group, msec at)
{
	handle_again_at(&group->handle, at);
	if (group_forward_deadline(group) != MSEC_NEVER)
		group->forwarding.again_at = msec_min(group->forwarding.again_at, at);
}

bool group_submit(struct group *group, const struct sending *sending)
{
	if (!group_is_operational(group)) {
		hand_to_leader(group, sending);
	} else if (group_intake(group, sending) != INTAKE_TAKEN) {
		group_resend_at(group, group->now + group->options.terms.timing.heartbeat / 8 + 1);
		return false;
	}
	return true;
}

static bool send_proposals(struct group *group)
{
	struct sending sending;
	bool moved = false;

	if (group->annex.status.holds_proposals)
		return false;
	while (group_may_propose(group) && !group_memory_delays(group, group->handle.size)
		&& group_flow_may_propose(group, handle_next_size(&group->handle)) && handle_next(&group->handle, group->now, &sending)) {
		moved = true;
		if (group_withholds(group, &sending))
			blob_drop(sending.payload);
		else if (!group_submit(group, &sending))
			break;   /* the proposals after this one would leave a gap */
	}
	return group_forward_send(group) || moved;
}

static void tell_outcome(struct group *group, const struct handle_outcome *outcome)
{
	struct group_fact *fact;
	enum error reason = outcome->reason;

	if (outcome->ticket == GROUP_DUE_TICKET) {
		blob_drop(outcome->result);
		return;
	}
	if (group->options.external && reason == OK) {
		blob_drop(outcome->result);
		if (number_table_get(&group->asked, outcome->ticket) != NULL)
			return;   /* the owner was told of the command, and answers */
		reason = ERROR_INDETERMINATE;   /* a snapshot skipped it: carried out, but nobody here saw the result */
	}
	fact = group_tell(group, GROUP_RESULT);
	fact->ticket = outcome->ticket;
	fact->reason = reason;
	fact->position = outcome->position;
	fact->lineage = *raft_lineage(group->raft);
	fact->bytes = reason == OK ? outcome->result : NULL;
	group_move_token(group, fact);
}

void group_tell_outcomes(struct group *group)
{
	struct handle_outcome outcome;

	while (handle_next_outcome(&group->handle, &outcome))
		tell_outcome(group, &outcome);
	if (handle_told_room(&group->handle))
		group_tell(group, GROUP_ROOM);
}

/* ---- whether work can proceed ---- */

static bool is_online(const struct group *group)
{
	if (group->halted || group->left || group->ending.is_archiving || !group_has_lineage(group) || id_is_zero(&group->leader))
		return false;
	return !id_equal(&group->leader, &group->self.peer) || raft_is_operational(group->raft);
}

static bool note_online(struct group *group)
{
	bool leads = raft_role(group->raft) == RAFT_IS_LEADER;
	bool online = is_online(group);
	bool moved = leads != group->leads || online != group->online;

	if (online != group->online || leads != group->leads || group->leader_term != group->lead_term)
		group_intake_leads(group);
	if ((leads != group->leads || (leads && group->leader_term != group->lead_term)) && group->replica.state.ops->idle != NULL) {
		/* Whoever leads now counts time for itself: what we made of it would count twice. */
		handle_void(&group->handle, GROUP_DUE_TICKET);
		group->replica.state.ops->idle(group->replica.state.self);
	}
	if (leads != group->leads)
		group->mark_index = 0;   /* a mark that we proposed in another term may be lost */
	group->lead_term = group->leader_term;
	if (leads != group->leads && leads)
		group->tally[TALLY_CHECKPOINT] = group->tally[TALLY_ROOT] = (struct tally){0};
	group->leads = leads;
	if (online != group->online)
		group_tell(group, online ? GROUP_ONLINE : GROUP_OFFLINE);
	if (group->online && !online)
		group->offline_since = group->now;
	group->online = online;
	return moved;
}

/* The others have to know when our arbiter has moved: a pair asks one at the same place. */
static void note_arbiter(struct group *group)
{
	uint64_t place = group->options.arbiter ? group->options.arbiter->place : 0;

	group->hello_version += place != group->arbiter;
	group->arbiter = place;
}

static void turn(struct group *group, bool applies)
{
	bool moved = true;

	note_arbiter(group);
	group->dirty = false;
	group->more = false;
	/* Whoever has much to catch up with lets the others have their turn in between. */
	for (int round = 0; moved && !group->more && round < ROUNDS_MAX; round++) {
		moved = take_outputs(group);
		moved = (applies && group_apply(group)) || moved;
		moved = note_online(group) || moved;
		moved = group_audit_turn(group) || moved;
		moved = group_gate_turn(group) || moved;
		moved = send_proposals(group) || moved;
		group_tell_outcomes(group);
		moved = group_queries_turn(group) || moved;
		if (group->ending.is_archiving)
			break;
		moved = group_snapshots_turn(group) || moved;
		moved = group_fold_turn(group) || moved;
		moved = group_rival_turn(group) || moved;
		moved = group_life_turn(group) || moved;
	}
	group_memory_turn(group);
	group_flow_end_turn(group);
	group->more = group->more || (moved && (!group->ending.is_archiving || group->online));
}

void group_turn(struct group *group)
{
	turn(group, true);
}

void group_turn_appended(struct group *group)
{
	/* A follower that kept acknowledging entries faster than it applies them would run out of memory. */
	bool lags = raft_commit(group->raft) > group->replica.index + GROUP_APPLY_LAG;

	if (lags)
		group->apply_room = RAFT_APPEND_MAX;
	turn(group, lags);
	group->more = group->more || (group->replica.index < raft_commit(group->raft) && !group->ending.is_archiving);
}
