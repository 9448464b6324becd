/* pool_service.c - see pool_service.h. */
#include "cmd/mosaik-bootstrap/pool_service_internal.h"

#include <stdio.h>
#include <string.h>

#include "cmd/mosaik-bootstrap/pool_readiness.h"
#include "program/client/placement_group.h"
#include "program/host/participant_data.h"
#include "program/kinds/store_host.h"
#include "program/options/notice.h"
#include "consensus/member/group_role.h"
#include "core/base/memory.h"
#include "core/wire/advice.h"
#include "io/os/disk_wait.h"
#include "mesh/discovery/group_name.h"

/* All times are in msec. */
#define PUBLISH_EVERY 5000
#define REVIEW_EVERY 1000 /* of the other daemons, by the leader of the registry */
#define REPORT_EVERY 1000
#define REPORT_SOON 50 /* after a turn of the agent, and while a copy arrives */
#define ROLLOUT_EVERY 100 /* while the daemon is new */
#define FOUNDING_REPORT_AFTER 10000 /* longer than a bootstrap */

static struct node *node_of(const struct pool_service *pool)
{
	return runtime_node(pool->options.session->runtime);
}

/* ---- callbacks ---- */

static void on_disk(void *self, uint64_t generation, int error)
{
	struct pool_service *pool = self;
	struct runtime *runtime = pool->options.session->runtime;

	if (error != 0)
		pool->disk_error = error;
	pool_agent_on_disk(&pool->agent, runtime_now(runtime), generation, error == 0);
	pool_archives_on_disk(&pool->archives, runtime_now(runtime));
	runtime_again(runtime);
}

static void on_opened(void *self, uint64_t generation)
{
	struct pool_service *pool = self;
	msec now = runtime_now(pool->options.session->runtime);
	const struct pool_copy *copy = number_table_get(&pool->agent.copies, generation);

	if (copy && stores_group(copy->replica))
		(void)group_role_set_sole_voter(stores_group(copy->replica), now, SOLE_VOTER_WAITS);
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
	const struct pool_service *pool = self;

	pool_network_find_served(&pool->network, spec, out);
	out->unconfirmed = pool_agent_find_unconfirmed(&pool->agent, spec);
}

static enum pool_prospect find_prospect(void *self, uint64_t generation)
{
	const struct pool_service *pool = self;
	const struct group *group = stores_group(pool->registry);

	return group ? pool_retirement_prospect(registry_of(group_state(group)), generation, &pool->agent.self.peer)
		     : PROSPECT_NO_RECORD;
}

static bool is_awaited(void *self, uint64_t generation)
{
	const struct pool_service *pool = self;
	const struct group *group = stores_group(pool->registry);

	return group && pool_retirement_is_awaited(registry_of(group_state(group)), generation, &pool->agent.self.peer);
}

static bool expects_copies(void *self)
{
	return pool_agent_expects_copies(&((const struct pool_service *)self)->agent);
}

/* ---- faults ---- */

static const char *const fault_texts[POOL_FAULTS] = {
	[POOL_FAULT_STRAY] = "has a copy here that the pool's registry does not list; nothing deletes it. "
			     "See 'A stray copy' in mosaik-pool(7)",
	[POOL_FAULT_DISK] = "cannot be stored or deleted here: ",
	[POOL_FAULT_OUTDATED] = "has an outdated copy here; start its other hosts. Only if they are lost, recover it; "
				"see 'An outdated copy' in mosaik-pool(7)",
	[POOL_FAULT_UNCHECKED] = "waits for the pool's registry; start the other daemons. If they are lost, stop this one, "
				 "and run 'mosaik group recover --pool --data DIR --from-survivors'",
	[POOL_FAULT_RECOVERED] = "is not served here, because it was recovered elsewhere; "
				 "see 'Lost hosts return' in mosaik-recovery(7)",
	[POOL_FAULT_ANNOUNCED] = "is not served here, because another daemon reports it as destroyed; start the daemons "
				 "that are down, so that the pool can delete it",
	[POOL_FAULT_UNCONFIRMED] = "is not served here: it may have been destroyed while this host was down. "
				   "See 'A stray copy' in mosaik-pool(7). To keep it, run ",
	[POOL_FAULT_FOUNDING] =
		"is still being created, because one of its hosts failed; start that host, or destroy the store "
		"with --force",
	[POOL_FAULT_DESTROYING] = "is still being destroyed, because too few of its hosts are up; start them, or run ",
	[POOL_FAULT_DUPLICATE] = "was created twice; 'mosaik catalog stores' lists both, and 'destroy --id' deletes one",
	[POOL_FAULT_BAD_RECORD] = "have a record that this version cannot read",
	[POOL_FAULT_NO_HOST] = "needs another host, and none fits; see 'Moves' in mosaik-pool(7)",
	[POOL_FAULT_PAUSED] = "is not repaired, because a third of the pool is down; start those hosts, or run ",
};

/* Returns the end of the fault's text, which may be in `out`. */
static const char *fault_detail(const struct pool_service *pool, enum pool_fault fault, char out[ADVICE_SIZE])
{
	const struct pool_fault_tally *tally = &pool->agent.fault[fault];

	if (fault == POOL_FAULT_UNCONFIRMED)
		return advice_command(out, "mosaik %s adopt %s", tally->first.kind, tally->first.name);
	if (fault == POOL_FAULT_DESTROYING || fault == POOL_FAULT_PAUSED)
		return advice_command(out, "mosaik node remove %s", tally->absent[0] ? tally->absent : "HOST");
	return fault == POOL_FAULT_DISK ? strerror(pool->disk_error) : "";
}

static void report_fault(struct pool_service *pool, enum pool_fault fault)
{
	const struct pool_fault_tally *tally = &pool->agent.fault[fault];
	const struct pool_spec *spec = &tally->first;
	char about[sizeof "pool 99"], more[sizeof " (and 18446744073709551615 more)"] = "", text[2 * ENTRY_NAME_MAX];
	char detail[ADVICE_SIZE];

	if (tally->count == pool->reported[fault].count && pool_spec_same_name(spec, &pool->reported[fault].first) &&
		strcmp(tally->absent, pool->reported[fault].absent) == 0)
		return;
	snprintf(about, sizeof about, "pool %u", (unsigned)fault % 100);
	if (tally->count > 1)
		snprintf(more, sizeof more, " (and %zu more)", tally->count - 1);
	if (spec->kind[0])
		snprintf(text, sizeof text, "%s '%.60s'%s %s%s", spec->kind, spec->name, more, fault_texts[fault],
			fault_detail(pool, fault, detail));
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
		return "no store can be created until this daemon joins a pool; only if no host has one, "
		       "add 'expect N' and restart it";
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

/* A successor first takes over the stores of its host name, which a repair would move elsewhere. */
static bool requests_repair(const struct pool_service *pool)
{
	return pool_rollout_requests_repair(&pool->rollout) && pool->agent.first_read_at != MSEC_NEVER &&
		pool->agent.unsettled == 0;
}

static void publish(struct pool_service *pool, msec now)
{
	enum pool_standing standing = pool->standing;

	/* The planner exchanges a target that is full. */
	if (standing == STANDING_OPEN && pool->agent.refusals > 0)
		standing = STANDING_FULL;
	pool->network.note.incoming = pool->agent.incoming;
	pool->network.note.tombstones = pool->agent.gossip.digest;
	pool->network.note.requests_repair = requests_repair(pool);
	pool_network_publish(&pool->network, now, standing);
}

/* A copy can fill a disk quickly, and no event tells that. */
static void publish_reports(struct pool_service *pool, msec now)
{
	bool was_exhausted = pool_room_is_exhausted(&pool->room);

	pool->room = pool_network_measure(&pool->network);
	if (pool_room_is_exhausted(&pool->room) != was_exhausted)
		pool_agent_wake(&pool->agent, now);
	pool_agent_report(&pool->agent, now, pool_room_for_copies(&pool->room));
	pool_bulletin_publish(&pool->network.bulletin, now, node_of(pool), &pool->agent);
	pool->report_at = now + (pool->agent.incoming + pool->agent.new_copies > 0 ? REPORT_SOON : REPORT_EVERY);
}

static void review_rollout(struct pool_service *pool, msec now, const struct group *registry)
{
	const struct pool_agent *agent = &pool->agent;
	const enum rollout_verdict before = pool->rollout.verdict;

	if (!registry || !pool_agent_is_new(agent)) {
		pool->rollout_at = MSEC_NEVER;
	} else if (pool->rollout_at == MSEC_NEVER || now >= pool->rollout_at || agent->access == REGISTRY_FRESH) {
		pool->rollout_at = now + ROLLOUT_EVERY + (msec)agent->records;
		pool_readiness_review(&pool->rollout, now, &pool->network, registry);
	}
	if (pool->rollout.verdict != before)
		pool_agent_wake(&pool->agent, now);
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
	pool_agent_attach(&pool->agent, &pool_driver, pool);
	size_t count = tombstones_count(&pool->agent.memory.tombstones);

	for (size_t n = count > POOL_NOTE_IDS_MAX ? count - POOL_NOTE_IDS_MAX : 0; n < count; n++)
		pool_driver.announce_destroyed(pool, tombstones_at(&pool->agent.memory.tombstones, n).generation, NULL);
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
		.archives = {options->session, options->data, &pool->agent},
		.network = {.options = &pool->options, .note.run = self.run},
		.peers = {.agent = &pool->agent},
		.planner = {look, pool, find_served},
		.now = runtime_now(options->session->runtime)};
	list_init(&pool->disk.jobs);
	pool_rollout_init(&pool->rollout);
	memory_claim_init(&pool->claim, node_memory_account(node_of(pool)), CLAIM_TABLES, &self.peer);
	snprintf(pool->network.note.zone, sizeof pool->network.note.zone, "%s", options->zone ? options->zone : "");
	(void)store_line_group(&line, options->session->common, &pool->network.registry);
	store_line_fini(&line);
	options->setup->on_opened = on_opened;
	options->setup->find_prospect = find_prospect;
	options->setup->is_awaited = is_awaited;
	options->setup->expects_copies = expects_copies;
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
	pool_rollout_fini(&pool->rollout);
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
		if (event->kind == GROUP_ONLINE || event->kind == GROUP_LEADER || event->kind == GROUP_VOTERS ||
			event->kind == GROUP_SETTINGS || event->kind == GROUP_GATE_OPENED || event->kind == GROUP_CONFLICT)
			pool_agent_wake(&pool->agent, now);
	} else if (event->kind == GROUP_MESSAGE) {
		pool_peers_on_message(&pool->peers, now, pool->registry, event);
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

	if (group) {
		registry_set_capabilities(group_state(group), group_capabilities(group));
		pool_archives_turn(&pool->archives, now, registry_of(group_state(group)));
	}
	if (now >= pool->report_at && drain == DRAIN_FORCED) /* no event tells that the drain has released a copy */
		pool_agent_wake(&pool->agent, now);
	if (now >= pool->report_at)
		publish_reports(pool, now);
	review_rollout(pool, now, group);
	pool_peers_turn(&pool->peers, now, node_catalog(node_of(pool)), pool->registry);
	const struct agent_view view = {.registry = group ? registry_of(group_state(group)) : NULL,
		.leads = group && group_leads(group),
		.repair_after = pool->options.repair_after,
		.rollout = pool->rollout.verdict,
		.wall = runtime_wall(pool->options.session->runtime),
		.lacks_room = pool_room_is_exhausted(&pool->room)};

	if (!view.leads) {
		pool->review_at = MSEC_NEVER;
	} else if (pool->review_at == MSEC_NEVER || now >= pool->review_at) {
		pool->review_at = now + REVIEW_EVERY;
		if (pool_network_has_changed(&pool->network, group))
			pool_agent_wake(&pool->agent, now);
	}
	if (now >= pool_agent_deadline(&pool->agent))
		pool->report_at = msec_min(pool->report_at, now + REPORT_SOON + (msec)pool->agent.copies.count / 2);
	pool_agent_turn(&pool->agent, now, &view);
	if (pool->agent.incoming != pool->network.note.incoming || pool->agent.gossip.digest != pool->network.note.tombstones ||
		requests_repair(pool) != pool->network.note.requests_repair)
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
	return msec_min(msec_min(pool_agent_deadline(&pool->agent), msec_min(pool->review_at, pool->report_at)),
		msec_min(msec_min(pool->publish_at, pool->founding_check_at),
			msec_min(pool->rollout_at, pool->peers.review_at)));
}

struct served_store *pool_service_registry(const struct pool_service *pool)
{
	return pool ? pool->registry : NULL;
}

bool pool_service_has_opened(const struct pool_service *pool)
{
	return !pool || pool_agent_has_opened(&pool->agent);
}

bool pool_service_is_ready(const struct pool_service *pool, struct buffer *reasons)
{
	if (!pool || pool_agent_is_settled(&pool->agent))
		return true;
	if (pool->agent.first_read_at == MSEC_NEVER)
		buffer_append(reasons, bytes_of_text("the registry of the pool has not been read yet\n"));
	else if (pool->agent.unsettled > 0)
		buffer_append(reasons, bytes_of_text("the node is taking over the placed stores of its host\n"));
	else
		pool_readiness_explain(&pool->rollout, reasons);
	return false;
}
