/*
 * group_intake.c - which proposals a leader takes into the log.
 *
 * A session's entries are sent again whenever their handle is in doubt. Most of them are in the log already. A second
 * copy would do no harm, but it would cost an entry and leave a gap in the users' positions. So the leader takes an
 * entry only if it is the next one of its session: the next after what this term has appended but not yet applied, or
 * else after what the replica has carried out.
 *
 * An entry that was applied need not have been carried out: after a FREEZE entries have no effect, and must come again.
 * All this holds only when the entries that earlier terms left in the log have been applied, so the leader waits for that.
 */
#include "consensus/member/group_internal.h"

#include "consensus/member/group_audit.h"
#include "core/base/check.h"
#include "core/base/memory.h"

struct appended {
	uint64_t sequence;
	uint64_t index;
};

void group_intake_fini(struct group *group)
{
	number_table_free_all(&group->appended);
}

void group_intake_leads(struct group *group)
{
	group_intake_fini(group);
	group->lead_index = raft_last(group->raft);
}

void group_intake_applied(struct group *group, uint64_t session)
{
	const struct appended *appended = number_table_get(&group->appended, session);

	if (appended != NULL && appended->index <= group->replica.index)
		memory_free(number_table_remove(&group->appended, session));
}

/* The latest sequence number of a session that was carried out or still may be. */
static uint64_t newest(const struct group *group, uint64_t session)
{
	const struct appended *appended = number_table_get(&group->appended, session);

	if (appended != NULL && appended->index > group->replica.index)
		return appended->sequence;
	return sessions_last(&group->replica.sessions, session);
}

static void note(struct group *group, const struct session_command *command)
{
	struct appended *appended = number_table_get(&group->appended, command->session);

	if (appended == NULL) {
		appended = memory_new(sizeof *appended);
		number_table_put(&group->appended, command->session, appended);
	}
	appended->sequence = command->sequence;
	appended->index = raft_last(group->raft);
}

static enum intake append(struct group *group, const struct sending *sending)
{
	struct proposal proposal = {sending->kind, sending->commands, sending->payload};
	uint64_t size = blob_size(sending->payload), index;

	if (raft_propose(group->raft, group->now, &proposal, &index) != OK)
		return INTAKE_LATER;
	group_flow_appended(group, size);
	return INTAKE_TAKEN;
}

static bool is_open(const struct group *group)
{
	return group_is_operational(group) && !group->replica.frozen && !group->replica.dissolved && !group->restoring
		&& group->replica.index >= group->lead_index && !group->annex.status.refuses_entries && group_audit_is_cleared(group);
}

/* A session that the replica does not have will not come. Its handle learns that when its own replica gets there. */
static enum intake take_commands(struct group *group, const struct sending *sending,
	const struct session_command *command)
{
	uint64_t last = newest(group, command->session);
	enum intake intake;

	if (command->sequence <= last || command->sequence > last + 1
		|| sessions_used(&group->replica.sessions, command->session) == 0) {
		blob_drop(sending->payload);
		return command->sequence <= last ? INTAKE_TAKEN : INTAKE_LATER;
	}
	if (!group_flow_may_write(group, blob_size(sending->payload))) {
		blob_drop(sending->payload);
		return INTAKE_LATER;
	}
	group_require_entry(group, sending->kind, blob_bytes(sending->payload));
	intake = append(group, sending);
	if (intake == INTAKE_TAKEN)
		note(group, command);
	return intake;
}

enum intake group_intake(struct group *group, const struct sending *sending)
{
	struct session_command command;
	enum error error;

	if (!is_open(group)) {
		blob_drop(sending->payload);
		return INTAKE_LATER;
	}
	if (sending->kind != ENTRY_COMMANDS)
		return append(group, sending);
	error = session_command_decode(blob_bytes(sending->payload), &command);
	ASSERT(error == OK);   /* it was checked before */
	return take_commands(group, sending, &command);
}
