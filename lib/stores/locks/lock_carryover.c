/*
 * lock_carryover.c - see lock_carryover.h.
 */
#include "stores/locks/lock_carryover.h"

#include "core/base/check.h"
#include "stores/locks/lock_state.h"
#include "consensus/member/group_role.h"
#include "consensus/state/session.h"
#include "core/wire/cbor.h"

void lock_carryover_fini(struct lock_carryover *carryover)
{
	buffer_fini(&carryover->endless);
	*carryover = (struct lock_carryover){0};
}

static void add_endless(struct lock_carryover *carryover, struct bytes name)
{
	struct bytes rest = buffer_bytes(&carryover->endless), known;
	size_t count = 0;

	for (; cbor_bytes_next(&rest, &known); count++)
		if (bytes_equal(known, name))
			return;
	if (count < LOCK_QUEUE_MAX)
		cbor_put_bytes(&carryover->endless, name);
}

void lock_carryover_add(struct lock_carryover *carryover, struct bytes name, uint64_t grace)
{
	carryover->has_holder = true;
	if (grace >= LOCK_ENDLESS)
		add_endless(carryover, name);
	else if (grace > carryover->grace)
		carryover->grace = grace;
}

void lock_carryover_merge(struct lock_carryover *carryover, const struct lock_carryover *other)
{
	struct bytes rest = buffer_bytes(&other->endless), name;

	carryover->has_holder |= other->has_holder;
	carryover->token = other->token > carryover->token ? other->token : carryover->token;
	carryover->grace = other->grace > carryover->grace ? other->grace : carryover->grace;
	while (cbor_bytes_next(&rest, &name))
		add_endless(carryover, name);
}

/* ---- reading a member's log ---- */

static struct state copy_of(const struct state *state)
{
	struct state copy = lock_state_new();
	void *frozen = state->ops->freeze(state->self);
	struct buffer items = {0};
	struct bytes rest, item;
	uint64_t cursor = 0;

	(void)state->ops->items(frozen, &cursor, SIZE_MAX, &items);
	state->ops->thaw(frozen);
	for (rest = buffer_bytes(&items); cbor_bytes_next(&rest, &item);) {
		enum error error = copy.ops->restore(copy.self, item);

		ASSERT(error == OK);
	}
	buffer_fini(&items);
	return copy;
}

/* Sessions are ignored. A command that is in the log twice is applied twice, which at worst adds a waiter. */
static void replay(struct state *state, const struct log_entry *entry, bool is_applied, struct lock_carryover *past)
{
	struct state_moment moment = {.position = entry->head.position, .term = entry->head.term};
	struct session_command batch;
	struct lock_command command;
	struct buffer result = {0};
	struct bytes encoded;

	if (entry->head.kind != ENTRY_COMMANDS || session_command_decode(blob_bytes(entry->payload), &batch) != OK)
		return;
	while (session_command_next(&batch.commands, &encoded)) {
		moment.position++;
		if (!is_applied)
			state->ops->apply(state->self, &moment, encoded, &result, NULL);
		if (past && lock_command_decode(encoded, &command) == OK && command.grace < LOCK_ENDLESS)
			lock_carryover_add(past, command.name, command.grace);
	}
	buffer_fini(&result);
}

uint64_t lock_carryover_read(struct lock_carryover *carryover, const struct group *group, bool with_past)
{
	const struct raft *raft = group_raft(group);
	struct state state = copy_of(group_state(group));
	uint64_t applied = group_role(group).position, position = applied;

	for (uint64_t index = raft_first(raft); index <= raft_last(raft); index++) {
		const struct log_entry *entry = raft_entry(raft, index);

		if (!entry)
			continue;
		replay(&state, entry, entry->head.position < applied, with_past ? carryover : NULL);
		position = entry->head.position + entry->head.commands;
	}
	lock_state_legacy(&state, carryover);
	state.ops->free(state.self);
	return position;
}
