/*
 * group_role.c - see group_role.h.
 */
#include "consensus/member/group_role.h"

#include "core/base/minmax.h"
#include "consensus/member/group_internal.h"
#include "consensus/raft/raft_tuning.h"
#include "consensus/state/log_state.h"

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
		.is_frozen = group->replica.frozen,
		.is_final = group->replica.is_final};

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

bool group_role_is_current_leader(const struct group *group)
{
	return group_is_operational(group) && group_may_propose(group) && !group_redirects(group) &&
		group->replica.term == raft_term(group->raft);
}

void group_role_finalize(struct group *group, msec now)
{
	ASSERT(group_role_generation(group) != 0); /* older versions would ignore the entry */
	group->now = now;
	group->dirty = true;
	if (group_role_is_current_leader(group) && group->replica.index == raft_last(group->raft))
		group_expire_session(group, REPLICA_FINAL_SESSION, group->replica.position);
}

const struct configuration *group_role_voters(const struct group *group, struct member *self)
{
	*self = group->self;
	return group_role(group).has_entries ? group_latest_configuration(group) : NULL;
}

uint64_t group_role_generation(const struct group *group)
{
	return group->options.adoption != 0 ? group->options.adoption : group->options.terms.generation;
}

void group_role_set_adoption(struct group *group, uint64_t generation)
{
	group->options.adoption = generation;
}

void group_role_set_expect(struct group *group, uint8_t expect)
{
	group->options.expect = expect;
}

bool group_role_rebalance(struct group *group, msec now)
{
	struct group_status status;

	/* Users of a plain group act on its leadership. A new leader starts the timers of leases and TTLs again. */
	if (log_state_is(&group->replica.state) || group->options.always_merges || !group_may_propose(group) ||
		group_due_at(group) != MSEC_NEVER || group->handle.commands > 0)
		return false;
	const struct id *first = raft_transfer_preferred(group->raft, now);

	if (!first)
		return false;
	group_status_unhashed(group, &status);
	if (status.health.level != HEALTH_GOOD || (group->is_busy && group->is_busy(group->busy_owner)))
		return false;
	raft_transfer(group->raft, now, first);
	group->dirty = true;
	return true;
}

void group_role_set_busy_check(struct group *group, bool (*is_busy)(const void *owner), const void *owner)
{
	group->is_busy = is_busy;
	group->busy_owner = owner;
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

bool group_role_skip_settling(struct group *group, msec now)
{
	if (group->genesis.options.is_exact)
		return false;
	group->now = now;
	group->genesis.options.is_exact = true;
	group->dirty = true;
	return true;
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

void group_role_set_zones(struct group *group, struct raft_zones zones)
{
	group->zones = zones;
	raft_zones_set(group->raft, zones);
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
	group->observes = OBSERVES_TO_READ;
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

/* An entry that is not in memory is part of a snapshot that is being loaded. */
static bool is_applied(const struct group *group)
{
	for (uint64_t index = group->replica.index + 1; index <= raft_last(group->raft); index++) {
		const struct log_entry *entry = raft_entry(group->raft, index);

		if (!entry || entry->head.commands > 0)
			return false;
	}
	return true;
}

struct group_copy group_role_copy(const struct group *group)
{
	struct profile histories[GROUP_HISTORIES_MAX];

	return (struct group_copy){.last = raft_last(group->raft),
		.histories = group->lineage.rivals > 0 ? group_histories(group, histories) : 1,
		.is_sole_voter = raft_election_is_sole_voter(group->raft),
		.is_just_recovered = raft_election_is_just_recovered(group->raft),
		.is_applied = is_applied(group)};
}

void group_role_set_floor(struct group *group, size_t voters)
{
	raft_autopilot_set_floor(group->raft, voters);
}

bool group_role_set_sole_voter(struct group *group, msec now, enum raft_sole_voter setting)
{
	if (!raft_election_set_sole_voter(group->raft, now, setting))
		return false;
	group->now = now;
	group->dirty = true;
	return true;
}

bool group_role_tell_owner(struct group *group, const struct id *peer, struct bytes bytes)
{
	ASSERT(bytes.size <= GROUP_COMMAND_MAX);
	if (!group_role_is_connected(group, peer))
		return false;
	group_say(group, peer, LANE_BULK, &(struct group_message){.kind = MESSAGE_OWNER, .lineage = group->id, .bytes = bytes});
	group->dirty = true;
	return true;
}
