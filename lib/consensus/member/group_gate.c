/*
 * group_gate.c - see group_gate.h. group_capabilities.c enforces the gate.
 */
#include "consensus/member/group_gate.h"

#include "consensus/member/group_internal.h"
#include "consensus/lineage/lineage_id.h"
#include "core/base/minmax.h"
#include "core/wire/level.h"

unsigned group_gate_open_level(const struct group *group)
{
	return level_needed(group->required);
}

static unsigned level_in_network(const struct group *group, unsigned network_level)
{
	return (unsigned)u64_max(group_gate_open_level(group),
		u64_min(lineage_id_level(raft_lineage(group->raft)), network_level));
}

unsigned group_gate_level(const struct group *group)
{
	return level_in_network(group, level_latest());
}

enum gate_state group_gate(const struct group *group, unsigned level)
{
	if (level <= group_gate_open_level(group))
		return GATE_OPEN;
	if (level <= group_gate_level(group))
		return GATE_ON_USE;
	return configuration_has(group_latest_configuration(group), &group->self) ? GATE_CLOSED : GATE_UNKNOWN;
}

uint64_t group_gate_admits(const struct group *group)
{
	return level_capabilities(level_in_network(group, group->network_level));
}

unsigned group_gate_network_level(const struct group *group)
{
	return group->network_level;
}

void group_gate_review_genesis(struct group *group)
{
	unsigned level = group->network_level;

	for (size_t i = 0; i < group->capabilities.count; i++)
		while (!group_peer_has(group, &group->capabilities.slot[i].key, level_markers(level)))
			level--;
	group->genesis.level = level;
}

void group_gate_set_network_level(struct group *group, unsigned level)
{
	group->network_level = level;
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

static bool are_all_upgraded(const struct group *group, unsigned level)
{
	const struct configuration *latest = group_latest_configuration(group);

	for (size_t i = 0; i < group->peers.count; i++)
		if (!group_peer_has(group, &group->peers.slot[i].key, level_markers(level)))
			return false;
	return are_connected(group, &latest->incoming) && are_connected(group, &latest->outgoing);
}

enum error group_gate_open(struct group *group, msec now, unsigned level)
{
	group->now = now;
	if (group->replica.level >= level)
		return OK;
	if (!group_is_operational(group) || !group_may_propose(group))
		return ERROR_NOT_LEADER;
	if (!are_all_upgraded(group, level))
		return ERROR_OLDER_MEMBER;
	group_require(group, level_markers(level));
	group_expire_session(group, REPLICA_GATE_SESSION, level - 1);
	group->dirty = true;
	return ERROR_BUSY;
}
