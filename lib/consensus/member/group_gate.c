/*
 * group_gate.c - see group_gate.h. group_capabilities.c enforces the gate.
 */
#include "consensus/member/group_gate.h"

#include "consensus/member/group_audit.h"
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
	uint64_t on_use = u64_min(lineage_id_level(raft_lineage(group->raft)), network_level);

	return (unsigned)u64_max(level_previous(), u64_max(group_gate_open_level(group), on_use));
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
	return SKILLS_OF_0_8 | level_markers(level_in_network(group, group->network_level));
}

unsigned group_gate_network_level(const struct group *group)
{
	return group->network_level;
}

void group_gate_review_genesis(struct group *group)
{
	group->genesis.level = group->network_level;
	for (size_t i = 0; i < group->capabilities.count; i++)
		if (!group_peer_has(group, &group->capabilities.slot[i].key, level_markers(level_latest())))
			group->genesis.level = level_previous();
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

static bool are_all_upgraded(const struct group *group)
{
	const struct configuration *latest = group_latest_configuration(group);

	for (size_t i = 0; i < group->peers.count; i++)
		if (!group_peer_has(group, &group->peers.slot[i].key, level_markers(level_latest())))
			return false;
	return are_connected(group, &latest->incoming) && are_connected(group, &latest->outgoing);
}

static void append_level(struct group *group, unsigned level)
{
	group_require(group, level_markers(level));
	group_expire_session(group, REPLICA_GATE_SESSION, level - 1);
}

enum error group_gate_open(struct group *group, msec now, unsigned level)
{
	group->now = now;
	if (group->replica.level >= level)
		return OK;
	if (!group_is_operational(group) || !group_may_propose(group))
		return ERROR_NOT_LEADER;
	if (level == level_latest() && !are_all_upgraded(group))
		return ERROR_OLDER_MEMBER;
	append_level(group, level);
	group->dirty = true;
	return ERROR_BUSY;
}

bool group_gate_turn(struct group *group)
{
	uint64_t last = raft_last(group->raft);

	if (group->replica.level >= level_previous() || !group_is_operational(group) || !group_may_propose(group) ||
		!group_audit_is_cleared(group))
		return false;
	/* The entry is in the log unless it was truncated, which shows when all is applied. */
	if (group_gate_open_level(group) >= level_previous() && group->replica.index < last)
		return false;
	append_level(group, level_previous());
	return raft_last(group->raft) > last;
}
