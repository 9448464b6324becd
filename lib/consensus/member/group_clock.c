/*
 * group_clock.c - bounds on the wall time that a minority of wrong clocks cannot move, for states that need them.
 *
 * A CLOCK message accompanies each HEALTH message. With the clocks of all voters, both bounds are their median. A member that
 * is no voter receives only the leader's messages, and uses the leader's upper bound.
 */
#include "consensus/member/group_internal.h"

#define WALL_MAX (UINT64_C(1) << 53)

static struct state_group bounds_of(const struct group *group)
{
	const struct voters *voters = &group_latest_configuration(group)->incoming;
	const struct group_peer *leader = group_peer_find(group, &group->leader);
	size_t count = 0, quorum = raft_pair_survivor(group->raft, voters) ? 1 : voters->count / 2u + 1;
	msec sorted[VOTERS_MAX], agreed = leader != NULL ? leader->health.latest_ahead : 0;

	for (size_t i = 0; i < voters->count; i++) {
		const struct group_peer *peer = group_peer_find(group, &voters->member[i].peer);
		msec ahead = peer != NULL && peer->health.is_watched ? peer->health.wall_ahead : 0;
		size_t at;

		if (id_equal(&voters->member[i].peer, &group->self.peer))
			ahead = group->options.wall_ahead;
		if (ahead == 0)
			continue;
		for (at = count++; at > 0 && sorted[at - 1] > ahead; at--)
			sorted[at] = sorted[at - 1];
		sorted[at] = ahead;
	}
	if (count == 0 || count < quorum)
		return (struct state_group){.earliest_ahead = agreed, .latest_ahead = agreed};
	return (struct state_group){.earliest_ahead = msec_min(sorted[count - quorum], sorted[quorum - 1]),
		.latest_ahead = sorted[quorum - 1]};
}

void group_clock_update(const struct group *group)
{
	const struct state *state = &group->replica.state;
	struct state_group view;

	if (state->ops->set_group == NULL)
		return;
	view = bounds_of(group);
	view.capabilities = group_capabilities(group);
	view.own_settings = group->options.own_settings;
	group_set_time(group);
	state->ops->set_group(state->self, &view);
}

static uint64_t wall_of(const struct group *group, msec ahead)
{
	return ahead != 0 ? (uint64_t)msec_max(group->now + ahead, 0) : 0;
}

static msec ahead_of(const struct group *group, uint64_t wall)
{
	return wall != 0 && wall <= WALL_MAX ? (msec)wall - group->now : 0;
}

void group_clock_send(struct group *group, const struct id *peer)
{
	if (group->replica.state.ops->set_group == NULL)
		return;
	group_send_periodic(group, peer, TOPIC_CLOCK,
		group_wire_encode(&(struct group_message){.kind = MESSAGE_CLOCK,
			.lineage = *raft_lineage(group->raft),
			.index = wall_of(group, bounds_of(group).latest_ahead),
			.number = wall_of(group, group->options.wall_ahead)}));
}

enum error group_clock_receive(struct group *group, struct group_peer *peer, const struct group_message *message)
{
	peer->health.wall_ahead = ahead_of(group, message->number);
	peer->health.latest_ahead = ahead_of(group, message->index);
	group_clock_update(group);
	return OK;
}
