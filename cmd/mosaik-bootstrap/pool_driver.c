/* pool_driver.c - carries out the operations of the pool's agent (stores/pool/pool_agent.h) on the stores of a daemon. */
#include "cmd/mosaik-bootstrap/pool_service_internal.h"

#include "program/client/placement_group.h"
#include "program/kinds/placed_line.h"
#include "program/kinds/store_host.h"
#include "program/options/notice.h"
#include "consensus/member/group_memory.h"
#include "consensus/member/group_role.h"
#include "consensus/member/group_settings.h"
#include "core/wire/placed_id.h"

#define READ_TIMEOUT 3000 /* msec */

static void update_replica(void *self, void *replica, const struct pool_placement *placement)
{
	const struct pool_service *pool = self;
	const struct pool_record *record = &placement->record;
	size_t own = pool_record_find(record, &pool->agent.self.peer);

	if (record->phase != POOL_FOUNDING)
		stores_set_founded(replica, pool->now, record->spec.replicas,
			own < record->hosts &&
				(record->host[own].state == POOL_HOST_JOINING || record->host[own].state == POOL_HOST_LEAVING));
}

/* The retention is part of a stream's state, so that of a line does not matter. */
static void warn_of_other_options(const struct pool_service *pool, const struct pool_spec *adopted)
{
	const struct served_store *store = stores_find_served(pool->options.stores, adopted->kind, adopted->name);

	if (!store)
		return;
	struct pool_spec own = placed_line_spec(&stores_host(store)->line);

	own.keep_bytes = adopted->keep_bytes;
	own.keep_age = adopted->keep_age;
	own.deletes_finished = adopted->deletes_finished;
	const char *option = pool_spec_difference(&own, adopted);

	if (option)
		warn("%s '%s' was adopted with the setting '%s' of another host's serve line, "
		     "which applies here after a restart",
			adopted->kind, adopted->name, option);
}

static void *open_replica(void *self, const struct pool_placement *placement)
{
	struct pool_service *pool = self;
	struct store_line line = placed_line_new(&placement->record);

	line.join_only = !placement->is_founder;
	if (placement->record.is_adopted)
		warn_of_other_options(pool, &placement->record.spec);
	struct served_store *store = stores_add(pool->options.stores, pool->now, &line);

	update_replica(pool, store, placement);
	return store;
}

/* Each turn inspects every replica, and only a leader needs the retention, for which the state must describe itself. */
static struct pool_log inspect_log(const struct group *group, bool leads)
{
	struct pool_log log = {.settings = group_settings_logged(group)->values, .is_editable = true};

	if (leads || group_role_generation(group) == 0) { /* a store that is not placed yet hides its placement */
		const struct store_info info = group_settings_info(group);

		log.settings = store_settings_select(&info.settings, log.settings.named | SETTING_BIT(SETTING_KEEP));
		log.is_editable = info.is_editable;
	}
	log.index = group_settings_index(group, &log.changed_index);
	return log;
}

static struct replica_status glance_at_replica(void *self, void *replica)
{
	const struct group *group = stores_group(replica);
	struct replica_status status = {.fitness = stores_fitness(replica)};

	(void)self;
	if (group) {
		status.leads = group_role_is_current_leader(group);
		status.rival = group_role_has_heir(group) ? RIVAL_IS_HEIR : RIVAL_NONE;
		status.last = group_role_copy(group).last;
		status.size = (struct pool_size){group_disk(group)->used, group_memory_state_size(group)};
	}
	return status;
}

static struct replica_status inspect_replica(void *self, void *replica)
{
	const struct group *group = stores_group(replica);
	struct replica_status status = glance_at_replica(self, replica);

	status.has_line = stores_has_ignored_line(replica);
	if (!group) {
		status.has_no_vote = stores_was_closed_without_vote(replica);
		status.departure = stores_departure(replica);
		return status;
	}
	const struct group_role role = group_role(group);
	enum readiness readiness = group_role_readiness(group);
	const struct group_copy copy = group_role_copy(group);
	bool is_unused = store_host_may_be_destroyed(stores_host(replica));

	status.has_history = role.has_entries;
	status.is_unused = status.leads && is_unused;
	status.content = role.is_final || (is_unused && copy.is_applied) ? CONTENT_IS_VOID : CONTENT_MAY_BE_DATA;
	status.history = role.lineage;
	status.is_sole_voter = copy.is_sole_voter;
	status.is_just_recovered = copy.is_just_recovered;
	if (status.rival == RIVAL_NONE && copy.histories > 1)
		status.rival = RIVAL_CONFLICTS;
	status.is_final = role.is_final;
	status.log = inspect_log(group, status.leads);
	status.has_no_vote = !role.is_voter;
	if (role.is_online)
		status.progress = readiness == READINESS_READY || readiness == READINESS_AWAITS_VOTE ? REPLICA_IS_COMPLETE
												     : REPLICA_CATCHES_UP;
	return status;
}

static enum pool_membership find_member(void *self, void *replica, const struct id *peer)
{
	const struct group *group = stores_group(replica);
	enum pool_membership found = MEMBER_IS_GONE;
	struct group_member member;

	(void)self;
	for (size_t n = 0; group && group_member_at(group, n, &member); n++) {
		if (!id_equal(&member.member.peer, peer))
			continue;
		if (member.up)
			return member.condition == CONDITION_OK && member.preference != PREFER_OBSERVER ? MEMBER_IS_SOUND
													: MEMBER_IS_IMPAIRED;
		if (member.voter)
			found = MEMBER_IS_SILENT_VOTER;
	}
	return found;
}

static void hand_over(void *self, void *replica, uint8_t voters)
{
	stores_hand_over(replica, ((struct pool_service *)self)->now, voters);
}

static void dismiss_voter(void *self, void *replica, const struct id *peer)
{
	group_declare_dead(stores_group(replica), ((struct pool_service *)self)->now, peer);
	stores_wake(replica);
}

static void set_sole_voter(void *self, void *replica, enum raft_sole_voter setting)
{
	struct group *group = stores_group(replica);

	if (group && group_role_set_sole_voter(group, ((struct pool_service *)self)->now, setting))
		stores_wake(replica);
}

static void set_heir(void *self, void *replica, const struct heir *heir)
{
	struct group *group = stores_group(replica);

	if (group && group_role_set_heir(group, ((struct pool_service *)self)->now, heir))
		stores_wake(replica);
}

static void set_floor(void *self, void *replica, uint8_t voters)
{
	(void)self;
	if (stores_group(replica))
		group_role_set_floor(stores_group(replica), voters);
}

static void finalize_replica(void *self, void *replica)
{
	group_role_finalize(stores_group(replica), ((struct pool_service *)self)->now);
	stores_wake(replica);
}

static void add_settings(void *self, void *replica, const struct store_settings *settings)
{
	group_settings_add(stores_group(replica), ((struct pool_service *)self)->now, settings);
	stores_wake(replica);
}

static bool close_replica(void *self, void *replica, struct pool_voters *voters)
{
	const struct group *group = stores_group(replica);
	struct member member;

	if (group)
		*voters = pool_voters_of(group_role_voters(group, &member), &member);
	return stores_discard(replica, ((struct pool_service *)self)->now);
}

static void store_placement(void *self, const struct pool_placement *placement)
{
	pool_disk_store(&((struct pool_service *)self)->disk, placement);
}

static void store_empty(void *self, const struct pool_placement *placement)
{
	struct pool_service *pool = self;
	struct id group = placement_group(&placement->record, pool->options.session->common);

	if (stores_has_line(pool->options.stores, &group))
		pool_disk_store(&pool->disk, placement);
	else
		pool_disk_store_empty(&pool->disk, placement);
}

static void erase_copy(void *self, const struct pool_record *record, enum pool_erasure erasure)
{
	struct pool_service *pool = self;
	struct id group = placement_group(record, pool->options.session->common);

	stores_set_adopted(pool->options.stores, &group, false);
	if (erasure == ERASE_MOVED && number_table_get(&pool->agent.refused, record->generation))
		warn("deleting the new copy of %s '%s', because this host lacks the disk or memory for it", record->spec.kind,
			record->spec.name);
	else
		notice("deleting %s '%s', which was %s", record->spec.kind, record->spec.name,
			erasure == ERASE_MOVED ? "moved to another host" : "destroyed");
	pool_disk_erase(&pool->disk, record, erasure);
}

static void remember(void *self, const struct pool_memory *memory)
{
	pool_disk_remember(&((struct pool_service *)self)->disk, memory);
}

static void read_registry(void *self)
{
	struct pool_service *pool = self;
	const struct group_query query = {.ticket = ++pool->ticket,
		.level = QUERY_STRONG,
		.deadline = pool->now + READ_TIMEOUT};

	group_query(stores_group(pool->registry), pool->now, &query);
	stores_wake(pool->registry);
}

static void propose(void *self, struct bytes changes)
{
	struct pool_service *pool = self;

	group_propose(stores_group(pool->registry), pool->now, ++pool->ticket, changes);
	stores_wake(pool->registry);
}

static enum pool_presence find_peer(void *self, const struct id *peer)
{
	const struct pool_service *pool = self;

	return pool_network_presence(&pool->network, stores_group(pool->registry), peer);
}

static void announce_destroyed(void *self, uint64_t generation, const struct pool_record *record)
{
	struct pool_service *pool = self;
	struct id group = {{0}};

	placed_id_set_generation(&group, generation);
	pool_network_announce_gone(&pool->network, &group);
	if (!record || !record->is_adopted)
		return;
	group = placement_group(record, pool->options.session->common);
	pool_network_announce_gone(&pool->network, &group);
}

static void announce_replaced(void *self, const struct id *peer)
{
	pool_network_announce_gone(&((struct pool_service *)self)->network, peer);
}

const struct pool_driver_ops pool_driver = {.open = open_replica,
	.update = update_replica,
	.inspect = inspect_replica,
	.glance = glance_at_replica,
	.membership = find_member,
	.set_sole_voter = set_sole_voter,
	.set_heir = set_heir,
	.set_floor = set_floor,
	.finalize = finalize_replica,
	.add_settings = add_settings,
	.hand_over = hand_over,
	.dismiss = dismiss_voter,
	.close = close_replica,
	.store = store_placement,
	.store_empty = store_empty,
	.erase = erase_copy,
	.remember = remember,
	.read = read_registry,
	.propose = propose,
	.presence = find_peer,
	.announce_destroyed = announce_destroyed,
	.announce_replaced = announce_replaced};
