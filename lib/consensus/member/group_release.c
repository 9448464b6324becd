/*
 * group_release.c - releases the buffers of a group that is idle, or whose process is short of memory.
 *
 * A group is idle if it has applied no command for one whole period, so from 25 to 50 seconds after its last write.
 */
#include "consensus/member/group_internal.h"

#include "consensus/raft/raft_tuning.h"
#include "core/base/minmax.h"

#define IDLE_PERIOD 25000 /* msec */
#define IDLE_SIZE (64u << 10) /* bytes for the log and the history of an idle group, */
#define IDLE_SHARE 10 /* or this fraction of its state */
#define SCRATCH_KEPT (4u << 10) /* bytes of a buffer or an empty queue that are not worth a release */

uint64_t group_release_log_max(const struct group *group)
{
	if (group->release.phase != GROUP_IS_IDLE || group->replica.position != group->release.position)
		return UINT64_MAX;
	return u64_max(IDLE_SIZE, group_memory_state_size(group) / IDLE_SHARE) / 2;
}

static void release_queue(struct queue *queue, size_t item_size)
{
	if (queue_is_empty(queue) && queue->capacity * item_size > SCRATCH_KEPT)
		queue_fini(queue);
}

static void release_buffer(struct buffer *buffer)
{
	if (buffer->capacity > SCRATCH_KEPT)
		buffer_fini(buffer);
}

static void release_scratch(struct group *group)
{
	release_queue(&group->facts, sizeof(struct group_fact));
	release_queue(&group->effects, sizeof(struct group_effect));
	release_queue(&group->handle.outcomes, sizeof(struct handle_outcome));
	release_buffer(&group->replica.result);
	release_buffer(&group->replica.change);
	if (group->query_count == 0) {
		memory_free(group->query);
		group->query = NULL;
		group->query_capacity = 0;
	}
}

uint64_t group_release_scratch_size(const struct group *group)
{
	return group->facts.capacity * sizeof(struct group_fact) + group->effects.capacity * sizeof(struct group_effect) +
		group->handle.outcomes.capacity * sizeof(struct handle_outcome) + group->replica.result.capacity +
		group->replica.change.capacity + group->query_capacity * sizeof *group->query;
}

void group_release_tick(struct group *group)
{
	struct release_watch *release = &group->release;
	bool is_due = group->now >= release->check_at;

	if (is_due) {
		bool is_unchanged = release->phase != GROUP_IS_NEW && group->replica.position == release->position;

		*release = (struct release_watch){is_unchanged ? GROUP_IS_IDLE : GROUP_IS_BUSY, group->replica.position,
			group->now + IDLE_PERIOD};
	}
	group_spares_tick(group);
	uint64_t room = memory_account_room(group->flow.account);
	bool is_idle = is_due && release->phase == GROUP_IS_IDLE;

	if (!is_idle && room > memory_account_pool(group->flow.account) / 2)
		return;
	release_scratch(group);
	if ((is_idle || room == 0) && group_may_compact(group))
		group_compact(group);
	raft_shrink(group->raft);
}
