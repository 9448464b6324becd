/*
 * group_shrink.c - see group_shrink.h.
 */
#include "consensus/member/group_shrink.h"

#include "consensus/member/group_internal.h"
#include "core/wire/cbor.h"

void group_shrink_allow(struct group *group, bool is_allowed)
{
	group->memory.can_shrink = is_allowed;
}

bool group_shrink_admit(struct group *group, uint32_t count, size_t size)
{
	struct memory_watch *memory = &group->memory;

	if (!memory->can_shrink || count > 1 || size > SHRINK_COMMAND_MAX + CBOR_HEAD_MAX || group->now < memory->shrink_at)
		return false;
	memory->shrink_at = group->now + SHRINK_EVERY;
	return true;
}

uint64_t group_shrink_snapshot_max(const struct group *group)
{
	return group_memory_use(group).state + group_memory_room(group);
}
