/*
 * balance.c - lets a few groups at a time return their leadership to their first voter (group_role_rebalance).
 */
#include "consensus/member/group_role.h"
#include "consensus/service/groups_internal.h"

#define MOVE_TIME_MAX 5000 /* msec after which a move no longer holds back the next one */

static bool is_under_way(const struct groups *groups, const struct leader_move *move, msec now)
{
	const struct group *group = now < move->until ? groups_find(groups, &move->group) : NULL;

	return group && (group_leads(group) || !group_role(group).is_online);
}

void balance_tick(struct hosted *hosted, msec now)
{
	struct groups *groups = hosted->groups;

	if (!group_leads(hosted->group) || groups->refuses_clients)
		return;
	for (struct leader_move *move = groups->move; move < groups->move + LEADER_MOVES_MAX; move++) {
		if (is_under_way(groups, move, now))
			continue;
		if (group_role_rebalance(hosted->group, now))
			*move = (struct leader_move){hosted->id, now + MOVE_TIME_MAX};
		return;
	}
}
