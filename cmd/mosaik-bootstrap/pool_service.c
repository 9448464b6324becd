/* pool_service.c - see pool_service.h. */
#include "cmd/mosaik-bootstrap/pool_service.h"

#include <stdio.h>
#include <string.h>

#include "cmd/mosaik-bootstrap/pool_disk.h"
#include "cmd/mosaik-bootstrap/pool_network.h"
#include "cmd/shared/client/placement_group.h"
#include "cmd/shared/host/participant_data.h"
#include "cmd/shared/kinds/placed_line.h"
#include "cmd/shared/kinds/store_host.h"
#include "cmd/shared/options/notice.h"
#include "consensus/member/group_role.h"
#include "core/base/memory.h"
#include "io/os/disk_wait.h"
#include "mesh/discovery/group_name.h"
#include "node/node_memory.h"

/* All times are in msec. */
#define READ_TIMEOUT 3000
#define PUBLISH_EVERY 5000
#define REVIEW_EVERY 1000 /* of the other daemons, by the leader of the registry */
#define FOUNDING_REPORT_AFTER 10000 /* longer than a bootstrap */

struct pool_service {
	struct pool_options options;
	struct pool_agent agent;
	struct pool_disk disk;
	struct pool_network network;
	struct pool_planner planner;
	struct served_store *registry; /* NULL: the daemon is no member yet */
	uint64_t ticket; /* of the agent's last request */
	msec now; /* of the current turn */
	msec publish_at, founding_check_at;
	msec review_at; /* MSEC_NEVER: it does not lead */
	enum pool_standing standing; /* without regard to room */
	int disk_error; /* the last one */
	struct memory_claim claim; /* for the agent */
	struct pool_fault_tally reported[POOL_FAULTS];
};

static struct node *node_of(const struct pool_service *pool)
{
	return runtime_node(pool->options.session->runtime);
}

/* ---- the driver of the agent ---- */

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
	const char *option = pool_spec_difference(&own, adopted);

	if (option)
		warn("%s '%s' was adopted with the --%s of another host's serve line, which applies here after a restart",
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

static struct replica_status inspect_replica(void *self, void *replica)
{
	const struct group *group = stores_group(replica);

	(void)self;
	if (!group)
		return (struct replica_status){.is_too_large = stores_is_too_large(replica),
			.has_line = stores_has_ignored_line(replica),
			.departure = stores_departure(replica)};
	const struct group_role role = group_role(group);
	bool leads = group_role_is_current_leader(group);
	enum readiness readiness = group_role_readiness(group);

	return (struct replica_status){.has_history = role.has_entries,
		.leads = leads,
		.is_unused = leads && store_host_may_be_destroyed(stores_host(replica)),
		.is_final = role.is_final,
		.has_line = stores_has_ignored_line(replica),
		.is_complete = role.is_online && (readiness == READINESS_READY || readiness == READINESS_AWAITS_VOTE)};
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

static void finalize_replica(void *self, void *replica)
{
	group_role_finalize(stores_group(replica), ((struct pool_service *)self)->now);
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

static void erase_copy(void *self, const struct pool_record *record, enum pool_erasure erasure)
{
	struct pool_service *pool = self;
	struct id group = placement_group(record, pool->options.session->common);

	stores_set_adopted(pool->options.stores, &group, false);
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

	bytes_put_be64(group.byte, generation);
	if (record && record->is_adopted)
		group = placement_group(record, pool->options.session->common);
	pool_network_announce_gone(&pool->network, &group);
}

static void announce_replaced(void *self, const struct id *peer)
{
	pool_network_announce_gone(&((struct pool_service *)self)->network, peer);
}

static const struct pool_driver_ops driver = {.open = open_replica,
	.update = update_replica,
	.inspect = inspect_replica,
	.membership = find_member,
	.finalize = finalize_replica,
	.hand_over = hand_over,
	.dismiss = dismiss_voter,
	.close = close_replica,
	.store = store_placement,
	.erase = erase_copy,
	.remember = remember,
	.read = read_registry,
	.propose = propose,
	.presence = find_peer,
	.announce_destroyed = announce_destroyed,
	.announce_replaced = announce_replaced};

static void on_disk(void *self, uint64_t generation, int error)
{
	struct pool_service *pool = self;
	struct runtime *runtime = pool->options.session->runtime;

	if (error != 0)
		pool->disk_error = error;
	pool_agent_on_disk(&pool->agent, runtime_now(runtime), generation, error == 0);
	runtime_again(runtime);
}

static void on_opened(void *self, uint64_t generation)
{
	struct pool_service *pool = self;
	msec now = runtime_now(pool->options.session->runtime);

	if (generation == 0) {
		registry_set_planner(group_state(stores_group(pool->registry)), &pool->planner);
		pool->founding_check_at = now;
	}
	pool_agent_on_reopened(&pool->agent, now, generation);
}

static void look(void *self, const struct pool_spec *spec, enum pool_purpose purpose, struct pool_view *out)
{
	struct pool_service *pool = self;

	pool_network_look(&pool->network, stores_host(pool->registry)->participant.group, spec, purpose, out);
}

static void find_served(void *self, const struct pool_spec *spec, struct pool_served *out)
{
	pool_network_find_served(&((struct pool_service *)self)->network, spec, out);
}

static const char *move_obstacle(void *self, uint64_t generation)
{
	const struct pool_service *pool = self;
	const struct group *group = stores_group(pool->registry);
	struct pool_record record;

	if (!group || !registry_get(registry_of(group_state(group)), generation, &record))
		return "has no record in the pool's registry; try again, or use --force";
	if (pool_record_has_line(&record, LINE_IGNORED))
		return "cannot move while a host has a serve line for it; remove those lines, and reload the daemons";
	return move_can_spare(registry_of(group_state(group)), &record, &pool->agent.self.peer)
		? NULL
		: "fits on no other host of the pool; add one, lower its replicas, or use --force";
}

/* ---- faults ---- */

static const char *const fault_texts[POOL_FAULTS] = {
	[POOL_FAULT_STRAY] = "has a copy here that the pool's registry does not list; nothing deletes it. "
			     "See 'A stray copy' in mosaik-pool(7)",
	[POOL_FAULT_DISK] = "cannot be stored or deleted here: ",
	[POOL_FAULT_FOUNDING] =
		"is still being created, because one of its hosts failed; start that host, or destroy the store "
		"with --force",
	[POOL_FAULT_DESTROYING] = "is still being destroyed, because too few of its hosts are up; start them, or run "
				  "'mosaik node remove'",
	[POOL_FAULT_DUPLICATE] = "was created twice; 'mosaik catalog stores' lists both, and 'destroy --id' deletes one",
	[POOL_FAULT_BAD_RECORD] = "have a record that this version cannot read",
	[POOL_FAULT_NO_HOST] = "needs another host, and none fits; see 'Moves' in mosaik-pool(7)",
	[POOL_FAULT_PAUSED] =
		"is not repaired, because a third of the pool is down; start those hosts, or run 'mosaik node remove'",
};

static void report_fault(struct pool_service *pool, enum pool_fault fault)
{
	const struct pool_fault_tally *tally = &pool->agent.fault[fault];
	const struct pool_spec *spec = &tally->first;
	char about[sizeof "pool 99"], more[sizeof " (and 18446744073709551615 more)"] = "", text[2 * ENTRY_NAME_MAX];

	if (tally->count == pool->reported[fault].count && pool_spec_same_name(spec, &pool->reported[fault].first))
		return;
	snprintf(about, sizeof about, "pool %u", (unsigned)fault % 100);
	if (tally->count > 1)
		snprintf(more, sizeof more, " (and %zu more)", tally->count - 1);
	if (spec->kind[0])
		snprintf(text, sizeof text, "%s '%.60s'%s %s%s", spec->kind, spec->name, more, fault_texts[fault],
			fault == POOL_FAULT_DISK ? strerror(pool->disk_error) : "");
	else if (fault == POOL_FAULT_DISK)
		snprintf(text, sizeof text, "cannot write the file 'pool': %s", strerror(pool->disk_error));
	else
		snprintf(text, sizeof text, "%zu placed stores %s", tally->count, fault_texts[fault]);
	if (tally->count > pool->reported[fault].count)
		warn("%s", text);
	node_set_trouble(node_of(pool), about, tally->count > 0 ? text : NULL);
	pool->reported[fault] = *tally;
}

/* ---- the registry ---- */

static struct store_line registry_line(void)
{
	struct store_line line = store_line_new(&(struct store_identity){.kind = REGISTRY_KIND, .name = REGISTRY_NAME});

	line.join_only = true; /* until check_founding allows a bootstrap */
	return line;
}

static void join_registry(struct pool_service *pool)
{
	struct store_line line = registry_line();

	pool->registry = stores_add(pool->options.stores, pool->now, &line);
}

static const char *founding_obstacle(enum founding_verdict verdict)
{
	switch (verdict) {
	case FOUNDING_CLEAR:
		break;
	case FOUNDING_AWAITS_REQUEST:
		return "no store can be created until this daemon joins a pool; to start one, add 'expect N' and restart it";
	case FOUNDING_AWAITS_PEER:
		return "no store can be created until all peers of this daemon have answered";
	case FOUNDING_AWAITS_SERVER:
		return "no store can be created until this daemon reaches a member of the pool";
	case FOUNDING_AWAITS_NODES:
		return "no store can be created until as many daemons with a pool are up as --expect names";
	case FOUNDING_AWAITS_DISCOVERY:
		return "no store can be created until this daemon discovers another host, or names itself as a peer";
	}
	return NULL;
}

static void check_founding(struct pool_service *pool, msec now)
{
	struct group *group = stores_group(pool->registry);
	enum founding_verdict verdict = FOUNDING_CLEAR;

	if (!group || !group_role(group).has_entries)
		verdict = pool_network_judge(&pool->network, group);
	if (!pool->registry && stores_are_tried(pool->options.stores) &&
		(pool_network_lists_registry(&pool->network) || verdict != FOUNDING_AWAITS_PEER))
		join_registry(pool);
	if (group) {
		group_role_set_bootstrap(group, now, verdict == FOUNDING_CLEAR ? BOOTSTRAP_REQUESTED : BOOTSTRAP_NEVER);
		stores_wake(pool->registry);
	}
	bool is_reported = now >= pool->agent.started_at + FOUNDING_REPORT_AFTER && pool->standing == STANDING_OPEN;

	node_set_trouble(node_of(pool), "pool bootstrap", is_reported ? founding_obstacle(verdict) : NULL);
	pool->founding_check_at = group && group_role(group).has_entries ? MSEC_NEVER : now + LOCK_FOUNDING_CHECK_EVERY;
}

static void review_voters(struct pool_service *pool, msec now)
{
	struct group *const groups[] = {stores_group(pool->registry), lock_service_member(pool->options.locks)};

	for (size_t i = 0; i < sizeof groups / sizeof groups[0]; i++) {
		if (groups[i])
			group_role_set_zones(groups[i], pool_network_zones(&pool->network));
		pool_network_retire_replaced(&pool->network, now, groups[i]);
	}
	if (groups[0])
		stores_wake(pool->registry);
}

static enum pool_standing standing_of(enum drain_mode drain)
{
	return drain != DRAIN_OFF ? STANDING_DRAINED : STANDING_OPEN;
}

static void publish(struct pool_service *pool, msec now)
{
	enum pool_standing standing = pool->standing;

	if (standing == STANDING_OPEN && now < pool->agent.tight_until)
		standing = pool->agent.too_large > 0 ? STANDING_FULL : STANDING_TIGHT;
	pool->network.note.incoming = pool->agent.incoming;
	pool_network_publish(&pool->network, now, standing);
}

/* ---- the daemon ---- */

static struct pool_self find_self(const struct session *session)
{
	struct pool_self self = {.peer = session->identity.public_key, .run = participant_random()};
	char room[ENTRY_HOST_MAX + 1];
	const char *name = session_host_name(session->common, room);

	if (name)
		snprintf(self.name, sizeof self.name, "%s", name);
	else
		id_format_short(&self.peer, self.name);
	return self;
}

static void read_disk(struct pool_service *pool, const struct pool_self *self)
{
	const struct participant_options registry = {.data = pool->options.data, .kind = REGISTRY_KIND};
	struct pool_memory memory;

	disk_wait_begin(pool->options.data, warn);
	pool_disk_read_memory(&pool->disk, &memory);
	pool_agent_init(&pool->agent, pool->now, self, &memory);
	pool_agent_attach(&pool->agent, &driver, pool);
	size_t count = tombstones_count(&pool->agent.memory.tombstones);

	for (size_t n = count > POOL_NOTE_IDS_MAX ? count - POOL_NOTE_IDS_MAX : 0; n < count; n++)
		announce_destroyed(pool, tombstones_at(&pool->agent.memory.tombstones, n).generation, NULL);
	pool_disk_read_copies(&pool->disk, &pool->agent);
	TABLE_EACH (const struct pool_copy, copy, &pool->agent.copies) {
		struct id group = placement_group(&copy->placement.record, pool->options.session->common);

		stores_set_adopted(pool->options.stores, &group, copy->placement.record.is_adopted);
	}
	if (participant_has_data(&registry, &pool->network.registry))
		join_registry(pool);
	disk_wait_end();
}

struct pool_service *pool_service_open(const struct pool_options *options)
{
	struct pool_service *pool = memory_new(sizeof *pool);
	const struct pool_self self = find_self(options->session);
	struct store_line line = registry_line();

	*pool = (struct pool_service){.options = *options,
		.disk = {options->session, options->data, on_disk, pool},
		.network = {.options = &pool->options, .note.run = self.run},
		.planner = {look, pool, find_served},
		.now = runtime_now(options->session->runtime)};
	list_init(&pool->disk.jobs);
	memory_claim_init(&pool->claim, node_memory_account(node_of(pool)), CLAIM_TABLES, &self.peer);
	snprintf(pool->network.note.zone, sizeof pool->network.note.zone, "%s", options->zone ? options->zone : "");
	(void)store_line_group(&line, options->session->common, &pool->network.registry);
	store_line_fini(&line);
	options->setup->on_opened = on_opened;
	options->setup->move_obstacle = move_obstacle;
	options->setup->self = pool;
	read_disk(pool, &self);
	return pool;
}

void pool_service_close(struct pool_service *pool)
{
	if (!pool)
		return;
	pool_disk_close(&pool->disk);
	pool_network_fini(&pool->network);
	pool_agent_fini(&pool->agent);
	memory_claim_fini(&pool->claim);
	memory_free(pool);
}

void pool_service_on_fact(struct pool_service *pool, msec now, const struct node_fact *fact)
{
	if (!pool || fact->kind != NODE_GROUP)
		return;
	const struct group_fact *event = &fact->group_fact;

	if (!id_equal(&fact->group, &pool->network.registry)) {
		if (event->kind == GROUP_ONLINE || event->kind == GROUP_LEADER || event->kind == GROUP_VOTERS)
			pool_agent_wake(&pool->agent, now);
	} else if (event->kind == GROUP_ANSWER && event->ticket == pool->ticket) {
		pool_agent_on_read(&pool->agent, now, event->reason == OK);
	} else if (event->kind == GROUP_RESULT && event->ticket == pool->ticket) {
		pool_agent_on_result(&pool->agent, now, event->reason == OK);
	} else if (event->kind != GROUP_ROOM) {
		pool_agent_wake(&pool->agent, now);
		if (event->kind != GROUP_APPLIED)
			pool->founding_check_at = now;
	}
}

void pool_service_on_reload(struct pool_service *pool)
{
	if (pool)
		pool_agent_wake(&pool->agent, pool->now);
}

void pool_service_turn(struct pool_service *pool, msec now, enum drain_mode drain)
{
	if (!pool)
		return;
	pool->now = now;
	if (now >= pool->founding_check_at && drain == DRAIN_OFF)
		check_founding(pool, now);
	else if (now >= pool->founding_check_at)
		pool->founding_check_at = now + PUBLISH_EVERY;
	if (now >= pool->publish_at || standing_of(drain) != pool->standing) {
		pool->standing = standing_of(drain);
		publish(pool, now);
		pool_network_review_announced(&pool->network, &pool->agent.memory.tombstones);
		review_voters(pool, now);
		pool->publish_at = now + PUBLISH_EVERY;
	}
	const struct group *group = stores_group(pool->registry);
	const struct agent_view view = {.registry = group ? registry_of(group_state(group)) : NULL,
		.leads = group && group_leads(group),
		.repair_after = pool->options.repair_after,
		.wall = runtime_wall(pool->options.session->runtime),
		.lacks_memory = pool->agent.incoming > 0 && pool_network_lacks_memory(&pool->network)};

	if (!view.leads) {
		pool->review_at = MSEC_NEVER;
	} else if (pool->review_at == MSEC_NEVER || now >= pool->review_at) {
		pool->review_at = now + REVIEW_EVERY;
		if (pool_network_has_changed(&pool->network, group))
			pool_agent_wake(&pool->agent, now);
	}
	pool_agent_turn(&pool->agent, now, &view);
	if (pool->agent.incoming != pool->network.note.incoming)
		publish(pool, now);
	memory_claim_set(&pool->claim, pool_agent_memory(&pool->agent));
	pool_network_flush(&pool->network, now);
	for (enum pool_fault fault = 0; fault < POOL_FAULTS; fault++)
		report_fault(pool, fault);
}

msec pool_service_deadline(const struct pool_service *pool)
{
	if (!pool)
		return MSEC_NEVER;
	return msec_min(msec_min(pool_agent_deadline(&pool->agent), pool->review_at),
		msec_min(pool->publish_at, pool->founding_check_at));
}

bool pool_service_has_opened(const struct pool_service *pool)
{
	return !pool || pool_agent_has_opened(&pool->agent);
}

const char *pool_service_obstacle(const struct pool_service *pool)
{
	if (!pool || pool_agent_is_settled(&pool->agent))
		return NULL;
	return pool->agent.first_read_at == MSEC_NEVER ? "the registry of the pool has not been read yet\n"
						       : "the node is taking over the placed stores of its host\n";
}
