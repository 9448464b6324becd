/*
 * group_capabilities.c - keeps members of different versions from diverging.
 *
 * A replica that does not know a command ignores it and differs from the others afterwards. Two rules prevent that:
 *
 *   1. The first command that needs a capability is accepted only if every member has the capability. Voters that are
 *      down count too, so that the group does not lose its quorum by rule 2.
 *   2. From then on the capability is required. A peer that lacks it is excluded: Raft does not see it, so it receives no
 *      entry, and it is not offered a snapshot.
 *
 * Rule 2 alone gives safety. Each member enforces it for its own log and state, so it needs no agreement.
 * Every peer has the capabilities of the previous release, even if its card has not arrived.
 */
#include "consensus/member/group_internal.h"

#include "core/base/memory.h"
#include "core/wire/level.h"

#define SPARE_RECORDS 64 /* records of former peers that are kept before the table is pruned */

static uint64_t recorded(const struct group *group, const struct id *peer, uint64_t otherwise)
{
	const uint64_t *skills = id_table_get(&group->capabilities, peer);

	return skills != NULL ? *skills : otherwise;
}

static void prune(struct group *group)
{
	for (size_t i = group->capabilities.count; i-- > 0;) {
		struct id peer = group->capabilities.slot[i].key;

		if (group_peer_find(group, &peer) == NULL && !group_is_voter(group, &peer))
			memory_free(id_table_remove(&group->capabilities, &peer));
	}
}

void group_peer_capabilities(struct group *group, msec now, const struct id *peer, uint64_t skills)
{
	uint64_t *record = id_table_get(&group->capabilities, peer);

	skills |= SKILLS_OF_0_8;
	if (id_equal(peer, &group->self.peer) || (record != NULL && *record == skills))
		return;
	if (record == NULL) {
		if (group->capabilities.count > group->peers.count + SPARE_RECORDS)
			prune(group);
		record = memory_new(sizeof *record);
		id_table_put(&group->capabilities, peer, record);
	}
	*record = skills;
	group->now = now;
	group->dirty = true;
	group_gate_review_genesis(group);
	group_peers_to_raft(group);
	group_meeting_soon(group);
}

uint64_t group_annex_peer_capabilities(const struct group *group, const struct id *peer)
{
	return recorded(group, peer, 0);
}

static uint64_t shared_by(const struct group *group, const struct voters *voters)
{
	uint64_t skills = UINT64_MAX;

	for (size_t i = 0; i < voters->count; i++)
		if (!id_equal(&voters->member[i].peer, &group->self.peer))
			skills &= recorded(group, &voters->member[i].peer, SKILLS_OF_0_8);
	return skills;
}

uint64_t group_capabilities(const struct group *group)
{
	const struct configuration *latest = group_latest_configuration(group);
	uint64_t skills = shared_by(group, &latest->incoming) & shared_by(group, &latest->outgoing);

	for (size_t i = 0; i < group->peers.count; i++)
		skills &= recorded(group, &group->peers.slot[i].key, UINT64_MAX);
	skills &= group_gate_admits(group);
	return skills | group->required;
}

bool group_peer_has(const struct group *group, const struct id *peer, uint64_t skills)
{
	return (skills & ~recorded(group, peer, SKILLS_OF_0_8)) == 0;
}

bool group_excludes(const struct group *group, const struct id *peer)
{
	return (group->required & ~recorded(group, peer, UINT64_MAX)) != 0;
}

bool group_accepts(const struct group *group, struct bytes command)
{
	uint64_t needs = replica_needs(&group->replica, command) & ~group->required;

	return needs == 0 || (needs & ~group_capabilities(group)) == 0;
}

static uint64_t entry_needs(const struct group *group, enum entry_kind kind, struct bytes payload)
{
	struct session_command batch;
	struct bytes command;
	uint64_t needs = 0;

	if (kind == ENTRY_SESSION_EXPIRE)
		return level_markers(expiry_level(payload));
	if (kind == ENTRY_SETTINGS)
		return SKILL_V0_8;
	if (kind != ENTRY_COMMANDS || group->replica.state.ops->needs == NULL || session_command_decode(payload, &batch) != OK)
		return 0;
	while (session_command_next(&batch.commands, &command))
		needs |= replica_needs(&group->replica, command);
	return needs;
}

void group_require(struct group *group, uint64_t skills)
{
	unsigned level = level_needed(skills);

	if (level <= level_needed(group->required))
		return;
	if (level == level_latest())
		group_tell(group, GROUP_GATE_OPENED);
	group->required = level_markers(level);
	group_peers_to_raft(group);
}

void group_require_entry(struct group *group, enum entry_kind kind, struct bytes payload)
{
	group_require(group, entry_needs(group, kind, payload));
}

void group_require_content(struct group *group)
{
	group_require(group, level_markers(group->replica.level));
}

/* A command may have been accepted before this member knew the others, so rule 1 is checked again when it is sent. */
static uint64_t sendable(const struct group *group)
{
	uint64_t of_leader = group_is_operational(group) ? UINT64_MAX : recorded(group, &group->leader, SKILLS_OF_0_8);

	return (group->required | group_capabilities(group)) & of_leader;
}

bool group_can_send(const struct group *group, struct bytes command)
{
	return (replica_needs(&group->replica, command) & ~sendable(group)) == 0;
}

bool group_can_send_entry(const struct group *group, struct bytes payload)
{
	uint64_t needs = entry_needs(group, ENTRY_COMMANDS, payload);

	return needs == 0 || (needs & ~sendable(group)) == 0;
}

static bool is_unsendable(const void *context, struct bytes command)
{
	return !group_can_send(context, command);
}

bool group_withholds(struct group *group, const struct sending *sending)
{
	if (sending->kind != ENTRY_COMMANDS || group_can_send_entry(group, blob_bytes(sending->payload)))
		return false;
	handle_withhold(&group->handle, is_unsendable, group);
	handle_again(&group->handle);
	return true;
}

void group_capabilities_fini(struct group *group)
{
	id_table_free_all(&group->capabilities);
}
