/*
 * group_role.c - see group_role.h.
 */
#include "consensus/member/group_role.h"

#include "core/base/minmax.h"
#include "consensus/member/group_internal.h"
#include "consensus/raft/raft_tuning.h"

#define REPLAY_ELECTIONS 4
#define BLOCKED_AFTER 2000 /* msec; the renewal of a job has 5 s, which must also cover the failover */

struct group_role group_role(const struct group *group)
{
	struct group_role role = {.lineage = *raft_lineage(group->raft),
		.position = group->replica.position,
		.preference = group->options.preference,
		.has_entries = group_has_lineage(group) && raft_last(group->raft) > 0,
		.is_online = group->online,
		.is_storing = raft_durable(group->raft) < group->replica.index,
		.is_frozen = group->replica.frozen};

	role.is_voter = role.has_entries && configuration_has(group_configuration(group, raft_last(group->raft)), &group->self);
	return role;
}

void group_role_prefer(struct group *group, msec now, enum preference preference)
{
	group->now = now;
	group->options.preference = group->genesis.options.self.preference = preference;
	raft_set_preference(group->raft, now, preference);
	group->hello_version++;
	group->dirty = true;
}

bool group_role_is_vetoed(const struct group *group)
{
	return genesis_is_vetoed(&group->genesis);
}

void group_role_veto_bootstrap(struct group *group, msec now, bool vetoes)
{
	group->now = group->genesis.started_at = group->genesis.changed_at = now;
	group->genesis.options.self.expect = vetoes ? GENESIS_EXPECT_VETO : group->options.expect;
	group->hello_version++;
	group->dirty = true;
}

void group_role_set_bootstrap(struct group *group, msec now, enum bootstrap_mode mode)
{
	group->genesis.is_unrequested = mode == BOOTSTRAP_UNREQUESTED;
	if (group->options.join_only == (mode == BOOTSTRAP_NEVER))
		return;
	group->now = group->genesis.started_at = group->genesis.changed_at = now;
	group->options.join_only = group->genesis.options.self.join_only = mode == BOOTSTRAP_NEVER;
	group->hello_version++;
	group->dirty = true;
}

void group_role_start(struct group *group, msec now)
{
	if (group_has_lineage(group))
		group->now = group->genesis.started_at = now;
}

bool group_role_awaits_replay(const struct group *group)
{
	const struct raft_timing *timing = &group->options.terms.timing;
	msec patience = timing->election_timeout + timing->election_jitter;

	if (group->replica.index >= u64_min(group->health.last_at_start, raft_last(group->raft)))
		return false;
	if (group->replica.index < raft_commit(group->raft))
		return true;
	if (group->online || group->storing.count > group->storing.first) /* a commit is likely, but a disk may be full */
		patience *= REPLAY_ELECTIONS;
	return group->now - group->genesis.started_at < patience;
}

bool group_role_is_connected(const struct group *group, const struct id *peer)
{
	const struct group_peer *found = group_peer_find(group, peer);

	return found && found->up;
}

void group_role_set_reluctance(struct group *group, unsigned factor)
{
	group->reluctance = factor;
	raft_election_set_reluctance(group->raft, factor);
}

void group_role_limit_reluctant(struct group *group)
{
	group->reluctant_voters = RELUCTANT_VOTERS_ONE;
	raft_autopilot_limit_reluctant(group->raft, group->reluctant_voters);
}

bool group_role_begin_unit(struct group *group, size_t count, size_t size)
{
	return handle_begin_unit(&group->handle, count, size);
}

void group_role_refuse_commands(struct group *group, bool refuses)
{
	group->options.observers_read = refuses;
}

void group_role_refuse_unsent(struct group *group)
{
	handle_refuse(&group->handle, MSEC_NEVER, ERROR_NOT_ALLOWED);
	group->dirty = true;
}

void group_role_withdraw(struct group *group, uint64_t ticket)
{
	handle_void(&group->handle, ticket);
}

bool group_role_is_blocked(const struct group *group)
{
	msec since = msec_min(raft_persisting_since(group->raft), group->needs_snapshot ? group->lagging_since : MSEC_NEVER);

	return group->online && !group->leads && (since <= group->now - BLOCKED_AFTER || group_health_is_overdue(group));
}

bool group_role_is_founder(const struct group *group)
{
	struct group_role role = group_role(group);
	const struct log_entry *entry = role.has_entries ? raft_entry(group->raft, 1) : NULL;
	struct configuration first;

	if (!entry)
		return role.is_voter;
	if (configuration_decode(blob_bytes(entry->payload), &first) != OK || !configuration_has(&first, &group->self))
		return false;
	for (size_t i = 0; i < first.incoming.count; i++) {
		const struct group_peer *peer = group_peer_find(group, &first.incoming.member[i].peer);

		if (peer && peer->up && peer->hello.preference == PREFER_NORMAL)
			return false;
	}
	return true;
}

bool group_role_needs_disk_state(const struct group *group)
{
	return raft_autopilot_is_probing(group->raft);
}
