/*
 * group_expiry.c - the leader proposes the state machine's timed commands, such as the expiry of a lease (state.h).
 */
#include "consensus/member/group_internal.h"

static bool runs_expiry(const struct group *group)
{
	return group->replica.state.ops->due != NULL && group->leads && group->online && !group->restoring && !group->redirects;
}

void group_due(struct group *group)
{
	const struct state *state = &group->replica.state;
	struct buffer command = {0}, prepared = {0};

	if (runs_expiry(group))
		while (handle_has_room(&group->handle) && state->ops->due(state->self, group->now, &command)) {
			struct bytes due = buffer_bytes(&command);

			if (group_prepare(group, &due, &prepared) == OK)
				handle_propose(&group->handle, group->now, GROUP_DUE_TICKET, due);
			buffer_clear(&command);
			group->dirty = true;
		}
	buffer_fini(&command);
	buffer_fini(&prepared);
}

void group_set_time(const struct group *group)
{
	const struct state *state = &group->replica.state;

	if (state->ops->set_time != NULL)
		state->ops->set_time(state->self, group->now);
}

msec group_due_at(const struct group *group)
{
	return runs_expiry(group) ? group->replica.state.ops->due_at(group->replica.state.self) : MSEC_NEVER;
}
