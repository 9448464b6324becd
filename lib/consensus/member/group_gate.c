/*
 * group_gate.c - see group_gate.h. group_capabilities.c enforces the gate.
 */
#include "consensus/member/group_gate.h"

#include "consensus/member/group_internal.h"
#include "consensus/member/lineage_id.h"
#include "core/wire/skill.h"

static bool is_open(const struct group *group)
{
	return (group->required & SKILL_GATE) != 0;
}

enum gate_state group_gate(const struct group *group)
{
	if (is_open(group))
		return GATE_OPEN;
	if (lineage_id_is_ungated(raft_lineage(group->raft)))
		return GATE_ON_USE;
	return configuration_has(group_latest_configuration(group), &group->self) ? GATE_CLOSED : GATE_UNKNOWN;
}

bool group_gate_admits(const struct group *group)
{
	return is_open(group) || (lineage_id_is_ungated(raft_lineage(group->raft)) && !group_gate_is_upgrading(group));
}

bool group_gate_is_upgrading(const struct group *group)
{
	return group->network != NETWORK_SETTLED;
}

void group_gate_review_genesis(struct group *group)
{
	bool is_ungated = !group_gate_is_upgrading(group);

	for (size_t i = 0; is_ungated && i < group->capabilities.count; i++)
		is_ungated = group_peer_has(group, &group->capabilities.slot[i].key, SKILL_GATE);
	group->genesis.is_ungated = is_ungated;
}

void group_gate_set_upgrading(struct group *group, bool is_upgrading)
{
	group->network = is_upgrading ? NETWORK_UPGRADING : NETWORK_SETTLED;
	group_gate_review_genesis(group);
}

/* The recorded capabilities of a voter that is down prove nothing, because it may be in the middle of a downgrade. */
static bool are_connected(const struct group *group, const struct voters *voters)
{
	for (size_t i = 0; i < voters->count; i++) {
		const struct group_peer *peer = group_peer_find(group, &voters->member[i].peer);

		if (!id_equal(&voters->member[i].peer, &group->self.peer) && !(peer && peer->up))
			return false;
	}
	return true;
}

static bool are_all_upgraded(const struct group *group)
{
	const struct configuration *latest = group_latest_configuration(group);

	for (size_t i = 0; i < group->peers.count; i++)
		if (!group_peer_has(group, &group->peers.slot[i].key, SKILL_GATE))
			return false;
	return are_connected(group, &latest->incoming) && are_connected(group, &latest->outgoing);
}

enum error group_gate_open(struct group *group, msec now)
{
	group->now = now;
	if (group->replica.is_gate_open)
		return OK;
	if (!group_is_operational(group) || !group_may_propose(group))
		return ERROR_NOT_LEADER;
	if (!are_all_upgraded(group))
		return ERROR_OLDER_MEMBER;
	group_require(group, SKILL_GATE);
	group_expire_session(group, REPLICA_GATE_SESSION, 0);
	group->dirty = true;
	return ERROR_BUSY;
}
