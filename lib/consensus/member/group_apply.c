/*
 * group_apply.c - applies committed entries to the replica, and tells everybody concerned what they did.
 */
#include "consensus/member/group_internal.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/wire/cbor.h"

static void tell_command(struct group *group, const struct state_moment *moment, struct bytes command, uint64_t ticket)
{
	struct group_fact *fact = group_tell(group, GROUP_APPLIED);

	fact->position = moment->position;
	fact->term = moment->term;
	fact->bytes = blob_copy(command);
	fact->ticket = group->options.external ? ticket : 0;
	if (fact->ticket != 0)
		group_ask(group, ticket, &(struct asked){.position = moment->position});
}

/* Tells one fact for each change. `changes` is a sequence of CBOR items. */
static void tell_changes(struct group *group, uint64_t position, struct bytes changes)
{
	while (changes.size > 0) {
		struct group_fact *fact = group_tell(group, GROUP_CHANGED);
		struct cbor in;

		cbor_init(&in, changes);
		cbor_skip(&in);
		ASSERT(in.at > 0);   /* the state wrote it */
		fact->position = position;
		fact->bytes = blob_copy(bytes_of(changes.data, in.at));
		changes = bytes_of(changes.data + in.at, changes.size - in.at);
	}
}

static void tell_commands(struct group *group, const struct log_entry *entry, const struct applied *applied,
	struct bytes changes)
{
	const uint64_t *tickets = handle_tickets(&group->handle, applied);
	uint64_t forwarded = group->options.external ? group_forward_ticket(group, applied) : 0;
	struct state_moment moment = {entry->head.position, entry->head.term};
	struct bytes commands = applied->command.commands, command, change;

	if (!group->options.tell_applied && !group->options.tell_changes && !group->options.external)
		return;
	for (size_t i = 0; session_command_next(&commands, &command); i++) {
		bool is_awaited = tickets != NULL && !handle_was_withheld(&group->handle, i, command);

		moment.position++;
		if (group->options.tell_applied || group->options.external)
			tell_command(group, &moment, command, is_awaited ? tickets[i] : forwarded != 0 ? forwarded + i : 0);
		if (group->options.tell_changes && session_command_next(&changes, &change))
			tell_changes(group, moment.position, change);
	}
}

static void after_commands(struct group *group, const struct log_entry *entry, const struct applied *applied,
	struct bytes changes)
{
	if (!applied->has_commands)
		return;
	if (!applied->refused && applied->verdict == SESSION_NEW) {
		group_memory_applied(group, applied->command.commands);
		group_annex_commit(group, applied);
		tell_commands(group, entry, applied, changes);
		group_forward_applied(group, applied, entry->head.position);
	}
	group_intake_applied(group, applied->command.session);
	handle_applied(&group->handle, group->now, applied, entry->head.position);
}

static void after_checkpoint(struct group *group)
{
	struct id hash;

	if (replica_checkpoint(&group->replica, group->replica.index, &hash))
		group_tally_report(group, TALLY_CHECKPOINT, group->replica.index, &hash);
}

/* Returns false if this replica is gone, because we have a new incarnation now. */
static bool after_entry(struct group *group, const struct log_entry *entry, const struct applied *applied,
	struct bytes changes)
{
	uint32_t life = group->life;
	struct surrender to;

	if (entry->head.kind == ENTRY_COMMANDS)
		after_commands(group, entry, applied, changes);
	else if (entry->head.kind == ENTRY_SESSION_OPEN)
		handle_opened(&group->handle, entry->head.index, blob_bytes(entry->payload));
	if (entry->head.kind == ENTRY_SESSION_OPEN)
		group_spares_opened(group, entry);
	if (entry->head.kind == ENTRY_SESSION_OPEN || entry->head.kind == ENTRY_SESSION_EXPIRE)
		handle_sessions_changed(&group->handle, &group->replica.sessions);
	if (entry->head.kind == ENTRY_SNAPSHOT_MARK)
		group_snapshot_mark(group, entry);
	else if (entry->head.kind == ENTRY_STATE_HASH)
		group_tally_agreed(group, entry);
	else if (entry->head.kind == ENTRY_FOLD)
		group_folded(group, entry);
	else if (entry->head.kind == ENTRY_SESSION_EXPIRE)
		group_read_rival_notice(group, entry);
	if (life == group->life && group->replica.dissolved) {
		to = group->replica.to;
		group_dissolved(group, &to, true);
	}
	if (life != group->life || group->ending.is_archiving)
		return false;
	if (group->replica.settings.index == entry->head.index)
		group_tell(group, GROUP_SETTINGS);
	if (applied->was_frozen_now)
		group_meeting_soon(group);
	if (applied->was_frozen_now && !group->replica.frozen)
		group_resend(group);
	after_checkpoint(group);
	return true;
}

static bool apply_one(struct group *group, const struct log_entry *entry, struct buffer *changes)
{
	struct blob *payload = blob_keep(entry->payload);
	struct log_entry kept = *entry;
	struct applied applied;
	bool goes_on;

	buffer_clear(changes);
	group->log_size += blob_size(payload);
	group->apply_room -= u64_min(group->apply_room, blob_size(payload));
	group_set_time(group);
	replica_apply(&group->replica, &kept, group->options.tell_changes ? changes : NULL, &applied);
	goes_on = after_entry(group, &kept, &applied, buffer_bytes(changes));
	blob_drop(payload);
	return goes_on;
}

/* Each tick applies at least one entry, however many commands it has: otherwise a large one would never have its turn. */
bool group_apply(struct group *group)
{
	uint64_t start = group->replica.index, budget = GROUP_APPLY_MAX;
	struct buffer changes = {0};
	bool goes_on = !group->restoring && !group->halted;

	if (group->ending.is_archiving)
		return false;
	while (goes_on && group->replica.index < raft_commit(group->raft)) {
		const struct log_entry *entry = raft_entry(group->raft, group->replica.index + 1);

		ASSERT(entry != NULL);   /* never compacted before it was applied */
		if (group->apply_room == 0 || (group->replica.index > start && budget <= entry->head.commands)) {
			group->more = true;
			break;
		}
		budget -= budget > entry->head.commands ? entry->head.commands + 1 : budget;
		goes_on = apply_one(group, entry, &changes);
	}
	buffer_fini(&changes);
	if (!goes_on || group->replica.index == start)
		return !goes_on && !group->restoring && !group->halted;
	raft_applied(group->raft, group->replica.index);
	group_compact(group);
	return true;
}
