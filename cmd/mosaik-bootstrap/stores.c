/*
 * stores.c - see stores.h.
 */
#include "cmd/mosaik-bootstrap/stores_internal.h"

#include <stdio.h>

#include "cmd/mosaik-bootstrap/supervisor.h"
#include "cmd/mosaik-bootstrap/takeover.h"
#include "consensus/member/group_memory.h"
#include "consensus/member/group_role.h"
#include "consensus/member/group_settings.h"
#include "core/base/memory.h"
#include "disk/raftlog/store_judge_pool.h"
#include "io/os/needs.h"
#include "node/node_memory.h"
#include "program/host/data_label.h"
#include "program/host/participant_handover.h"
#include "program/options/setting_text.h"

#define OBSTACLE_SIZE (ADVICE_SIZE + 80)
#define REPLAY_STALL_MAX 10000 /* msec; see stores_are_replaying */
#define ACTIVE_FOR 200 /* msec after a fact; a write that finds the disk full causes no further fact */

struct stores *stores_new(struct session *session, const char *data, struct key_watch *key, struct stores_setup *setup)
{
	struct stores *stores = memory_new(sizeof *stores);

	*stores = (struct stores){.session = session, .data = data, .key = key, .setup = setup, .stop_at = MSEC_NEVER};
	life_host_init(&stores->replicas, &stores_driver, STORE_JUDGE_POOL_MAX);
	store_schedule_init(&stores->schedule);
	memory_claim_init(&stores->buffers, node_memory_account(runtime_node(session->runtime)), CLAIM_READS,
		&session->identity.public_key);
	return stores;
}

void stores_wake(struct served_store *store)
{
	store_schedule_wake(&store->stores->schedule, &store->scheduled);
}

void stores_apply(struct stores *stores)
{
	msec now = runtime_now(stores->session->runtime);
	size_t count = 0;

	STORES_EACH (store, stores) {
		count++;
		stores_wake(store);
		stores_set_conflict_fault(store);
		stores_warn_of_ignored_line(store);
		replica_life_on_reload(&store->life, now);
		if (store->life.phase == LIFE_SERVED || replica_life_is_untried(&store->life))
			stores_set_fault(store);
		if (store->life.is_configured && store->differs && !store->corrected.kind)
			stores_warn_of_new_options(store);
		store->differs = false;
	}
	needs_stores(count);
	if (count > 0)
		stores_list_configured(stores);
	stores_end_batch(stores);
	stores_begin_batch(stores);
	stores_turn(stores, now);
}

/* ---- the node ---- */

static bool take_fact(struct served_store *store, msec now, const struct node_fact *fact)
{
	struct group_fact event;

	if (store->takeover && takeover_on_fact(store->takeover, fact))
		return true;
	if (!is_open(store) || !store_host_fact(&store->host, now, fact, &event))
		return false;
	supervisor_on_fact(store->machine, now, &event);
	blob_drop(event.bytes);
	store->active_until = now + ACTIVE_FOR;
	stores_wake(store);
	return true;
}

bool stores_on_fact(struct stores *stores, msec now, const struct node_fact *fact)
{
	if (!stores || stores->session->leaving)
		return false;
	if (fact->kind == NODE_GROUP || fact->kind == NODE_GROUP_PERSIST || fact->kind == NODE_GROUP_NAME) {
		struct scheduled_store *found = store_schedule_find(&stores->schedule, &fact->group);

		return found && take_fact(LIST_OF(found, struct served_store, scheduled), now, fact);
	}
	/* Most other facts are about consumers, whose streams are awake. */
	LIST_EACH_OF (struct served_store, store, scheduled.place, &stores->schedule.awake)
		if (take_fact(store, now, fact))
			return true;
	STORES_EACH (store, stores)
		if (!list_is_linked(&store->scheduled.place) && take_fact(store, now, fact))
			return true;
	return false;
}

/* Runs whatever is open. */
static void run_store(struct served_store *store, msec now)
{
	if (store->life.is_configured && stores_group(store))
		group_memory_set_binding(stores_group(store),
			store->life.source == SOURCE_MOVING ? BINDS_AS_VOTER : BINDS_ALWAYS);
	if (supervisor_turn(store->machine, now))
		stores_set_fault(store);
	if (is_open(store))
		store_host_turn(&store->host, now);
	stores_review_fault(store);
	if (is_open(store) && store->host.participant.is_online)
		replica_life_on_online(&store->life);
}

bool stores_discard(struct served_store *store, msec now)
{
	if (!replica_life_discard(&store->life, now))
		return false;
	stores_remove(store);
	return true;
}

static msec store_deadline(const struct served_store *store)
{
	msec due = msec_min(supervisor_deadline(store->machine), stream_member_deadline(store->host.stream));

	if (store->takeover)
		due = msec_min(due, takeover_deadline(store->takeover));
	if (is_open(store))
		due = msec_min(due, participant_deadline(&store->host.participant));
	return msec_min(due, replica_life_deadline(&store->life));
}

/* Whether only its group and its deadlines can give the store work. Threads, pipes and other stores do not wake it. */
static bool may_sleep(const struct served_store *store, msec now)
{
	const struct participant *participant = &store->host.participant;

	return replica_life_is_steady(&store->life) && !store->machine && now >= store->active_until &&
		!participant->history.job && stream_member_is_idle(store->host.stream);
}

void stores_turn(struct stores *stores, msec now)
{
	if (!stores)
		return;
	store_schedule_begin_turn(&stores->schedule, now, runtime_node(stores->session->runtime));
	LIST_EACH_OF_SAFE (struct served_store, store, scheduled.place, &stores->schedule.awake) {
		if (!replica_life_turn(&store->life, now)) {
			stores_remove(store);
			continue;
		}
		run_store(store, now);
		if (may_sleep(store, now))
			store_schedule_sleep(&stores->schedule, now, &store->scheduled, store_deadline(store));
	}
	if (stores->replicas.opening == 0)
		stores_end_batch(stores);
	if (!stores->has_checked_labels && stores->replicas.drain == DRAIN_OFF && stores_are_tried(stores)) {
		stores->has_checked_labels = true;
		data_label_warn_missing(stores->data);
	}
}

bool stores_stop(struct stores *stores, msec now)
{
	struct node *node = stores ? runtime_node(stores->session->runtime) : NULL;
	bool is_done = true;

	if (!stores || now >= stores->stop_at)
		return true;
	if (stores->stop_at == MSEC_NEVER) {
		stores->stop_at = now + HANDOVER_MAX;
		node_refuse_clients(node, now);
	}
	STORES_EACH (store, stores) {
		if (!stores_group(store))
			continue;
		stores_wake(store);
		is_done &= participant_handover_turn(&store->host.participant, now);
		participant_turn(&store->host.participant, now);
	}
	return is_done && node_has_answered(node);
}

void stores_drain(struct stores *stores, enum drain_mode mode)
{
	if (!stores || mode == stores->replicas.drain)
		return;
	life_host_set_drain(&stores->replicas, mode);
	STORES_EACH (store, stores)
		stores_wake(store);
}

/* Returns `out`. With fewer replicas, a store can spare this host. Not even --force leaves an only copy. */
static const char *describe_no_target(const struct served_store *store, char out[OBSTACLE_SIZE])
{
	const struct group *group = stores_group(store);
	struct member self;
	const struct configuration *voters = group ? group_role_voters(group, &self) : NULL;
	const size_t count = voters ? voters->incoming.count : 1;
	const struct store_settings fewer = {SETTING_BIT(SETTING_REPLICAS), .replicas = count > 3 ? 3 : 1};
	const struct store_settings anywhere = {.named = SETTING_BIT(SETTING_ON)};
	char command[ADVICE_SIZE];

	if (count > 1)
		snprintf(out, OBSTACLE_SIZE, "fits on no other host of the pool; add one, run %s, or use --force",
			setting_text_edit_command(store->host.line.kind, store->host.line.name, &fewer, command));
	else if (group && replica_life_is_placed(&store->life) && group_settings_info(group).settings.tag[0])
		snprintf(out, OBSTACLE_SIZE, "fits on no other host of the pool; add one with the tag of its --on, or run %s",
			setting_text_edit_command(store->host.line.kind, store->host.line.name, &anywhere, command));
	else
		snprintf(out, OBSTACLE_SIZE, "fits on no other host of the pool, and this is its only copy; add a host");
	return out;
}

void stores_survey(const struct stores *stores, msec now, struct drain_survey *survey)
{
	char no_target[OBSTACLE_SIZE];

	if (!stores)
		return;
	STORES_EACH (store, stores) {
		const struct life_label label = {store->host.line.kind, store->host.line.name,
			describe_no_target(store, no_target),
			stores_group(store) && participant_faults_lacks_ticket(&store->host.participant)};

		stores_wake(store);
		replica_life_survey(&store->life, now, &label, survey);
	}
}

msec stores_deadline(const struct stores *stores)
{
	if (!stores)
		return MSEC_NEVER;
	msec due = msec_min(stores->stop_at, store_schedule_deadline(&stores->schedule));

	LIST_EACH_OF (const struct served_store, store, scheduled.place, &stores->schedule.awake)
		due = msec_min(due, store_deadline(store));
	return due;
}

bool stores_are_tried(const struct stores *stores)
{
	return !stores || life_host_has_tried(&stores->replicas);
}

bool stores_are_replaying(struct stores *stores, msec now)
{
	bool is_replaying = false;

	if (!stores)
		return false;
	STORES_EACH (store, stores) {
		const struct group *group = stores_group(store);

		if (!group || supervisor_is_down(store->machine) || !group_role_awaits_replay(group))
			continue;
		if (group_role(group).position != store->replayed)
			store->replayed_at = now;
		store->replayed = group_role(group).position;
		is_replaying |= now - store->replayed_at < REPLAY_STALL_MAX;
	}
	return is_replaying;
}

void stores_stats(struct stores *stores)
{
	if (!stores)
		return;
	STORES_EACH (store, stores)
		if (is_open(store))
			participant_stats(&store->host.participant);
}

void stores_close(struct stores *stores)
{
	if (!stores)
		return;
	LIST_EACH_OF_SAFE (struct served_store, store, life.place, &stores->replicas.lives) {
		takeover_free(store->takeover);
		supervisor_free(store->machine);
		store->host.participant.group = NULL;         /* the node has already left the network and all its groups */
		if (store->host.participant.session)
			participant_close(&store->host.participant);
		stores_free(store);
	}
	stores_end_batch(stores);
	store_schedule_fini(&stores->schedule);
	id_set_fini(&stores->lines);
	id_set_fini(&stores->adopted);
	memory_claim_fini(&stores->buffers);
	memory_free(stores);
}

uint8_t stores_largest_expect(const struct stores *stores)
{
	uint8_t largest = stores->setup->expect;

	STORES_EACH (store, stores)
		if (store->life.source == SOURCE_LINE && store->host.line.expect > largest)
			largest = (uint8_t)store->host.line.expect;
	return largest;
}
