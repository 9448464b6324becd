/*
 * group_overflow.c - see group_overflow.h.
 */
#include "consensus/member/group_overflow.h"

#include "consensus/member/group_internal.h"
#include "consensus/state/log_state.h"
#include "core/base/minmax.h"

/* The overhead of a log is mostly a base that is still arriving. That of other states is about to be freed. */
static uint64_t content_size(const struct group *group)
{
	const struct state *state = &group->replica.state;

	if (log_state_is(state))
		return state_memory(state);
	return state->ops->size ? state->ops->size(state->self) : 0;
}

void group_overflow_review(struct group *group)
{
	struct memory_watch *memory = &group->memory;
	uint64_t size = content_size(group);

	if (memory->overflow == OVERFLOW_HALTED)
		return;
	if (size <= u64_max(memory->accepted, memory->share.ceiling) || memory->overflow == OVERFLOW_LOADING ||
		group->options.always_merges || (group->leads && !group->restoring) || group->ending.is_archiving)
		memory->accepted = size;
	memory->overflow = group_overflow_is_loading(group) ? OVERFLOW_LOADING : OVERFLOW_WATCHED;
}

uint64_t group_overflow(const struct group *group)
{
	return u64_less(content_size(group), group->memory.accepted);
}

bool group_overflow_is_loading(const struct group *group)
{
	return !group->restoring && group->replica.index < group->health.last_at_start;
}

bool group_overflow_is_fetching(const struct group *group)
{
	return group->restoring;
}

bool group_overflow_halt(struct group *group)
{
	if (group->halted)
		return false;
	group->memory.overflow = OVERFLOW_HALTED;
	group_halt(group, ERROR_NO_CAPACITY);
	return true;
}
