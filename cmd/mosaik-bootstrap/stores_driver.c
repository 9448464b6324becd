/* stores_driver.c - carries out the operations of stores/hosting/replica_life.h on the stores of a daemon. */
#include "cmd/mosaik-bootstrap/stores_internal.h"

#include "cmd/mosaik-bootstrap/supervisor.h"
#include "cmd/mosaik-bootstrap/takeover.h"
#include "consensus/member/group_role.h"
#include "core/base/memory.h"
#include "disk/raftlog/store_census.h"
#include "disk/raftlog/store_judge_pool.h"
#include "node/node_memory.h"
#include "program/host/data_key.h"
#include "program/options/notice.h"

static struct served_store *store_of(const struct replica_life *life)
{
	return life->driver;
}

/* ---- queries ---- */

static uint64_t buffer_room(const struct replica_life *life)
{
	return memory_account_room(node_memory_account(runtime_node(store_of(life)->stores->session->runtime)));
}

static uint64_t state_room(const struct replica_life *life)
{
	return participant_memory_room(store_of(life)->stores->session);
}

static bool has_group(const struct replica_life *life)
{
	return store_of(life)->host.participant.group != NULL;
}

static bool is_empty(const struct replica_life *life)
{
	return store_host_is_empty(&store_of(life)->host);
}

static enum drain_state find_drain_state(const struct replica_life *life, msec now, bool is_forced)
{
	const struct store_host *host = &store_of(life)->host;
	const struct drain_terms terms = {.is_forced = is_forced,
		.is_reader = host->line.preference == PREFER_OBSERVER,
		.is_empty = store_host_is_empty(host)};

	return group_drain_state(host->participant.group, now, &terms);
}

static enum pool_prospect find_prospect(const struct replica_life *life)
{
	const struct stores_setup *setup = store_of(life)->stores->setup;

	return setup->find_prospect(setup->self, generation_of(store_of(life)));
}

static bool is_awaited(const struct replica_life *life)
{
	const struct stores_setup *setup = store_of(life)->stores->setup;

	return setup->is_awaited(setup->self, generation_of(store_of(life)));
}

static bool expects_copies(const struct replica_life *life)
{
	const struct stores_setup *setup = store_of(life)->stores->setup;

	return setup->expects_copies(setup->self);
}

/* ---- opening ---- */

static bool find_other_key(const struct stores *stores)
{
	return data_key_has_other(stores->data, &stores->session->identity.public_key);
}

void stores_begin_batch(struct stores *stores)
{
	size_t queued = 0;

	STORES_EACH (store, stores)
		queued += replica_life_is_queued(&store->life);
	if (queued + stores->replicas.opening <= stores->replicas.opening_max)
		return;
	store_judge_pool_open(STORE_JUDGE_POOL_MAX);
	stores->census = store_census_new(stores->data);
	stores->has_other_key = find_other_key(stores);
}

void stores_end_batch(struct stores *stores)
{
	if (!stores->census)
		return;
	store_judge_pool_close();
	store_census_free(stores->census);
	stores->census = NULL;
}

/* A store's own earlier attempts may have changed the data directory, so the census is valid only for the first. */
static const struct store_census *census_of(const struct served_store *store)
{
	return store->life.retry_at == 0 ? store->stores->census : NULL;
}

static void claim_buffers(struct stores *stores)
{
	memory_claim_set(&stores->buffers, stores->replicas.buffered * LIFE_OPEN_SIZE);
}

static void over(void *self, int status)
{
	struct served_store *store = self;

	stores_wake(store);
	if (store->host.participant.is_name_placed)
		store->open_status = NAME_IS_PLACED;
	replica_life_on_end(&store->life, status == EXIT_YES ? END_LEFT : status == EXIT_IO ? END_DISK_FAILED : END_FAILED);
}

static void opened(void *self, int status)
{
	struct served_store *store = self;
	msec now = runtime_now(store->stores->session->runtime);

	store->open_status = status;
	replica_life_on_open(&store->life, now, status == EXIT_YES);
	if (status != EXIT_YES)
		return;
	claim_buffers(store->stores);
	if (store->corrected.kind)
		stores_warn_of_new_options(store);
	store_line_fini(&store->corrected);
	if (store->host.line.adoption != 0) /* it may have been taken over while it was being opened */
		participant_adopt(&store->host.participant, now, store->host.line.adoption);
	store_schedule_set_group(&store->stores->schedule, &store->scheduled, &store->host.participant.id);
	store->replayed_at = now;
	if (store->life.source == SOURCE_LINE && (store->stores->setup->list_fd < 0 || store->life.backoff > 0))
		stores_list_configured(store->stores);
	if (store->life.source != SOURCE_LINE)
		store->stores->setup->on_opened(store->stores->setup->self, generation_of(store));
	if (stores_awaits_expect(store))
		warn("%s '%s' only joins existing replicas, because of require-expect; to create it, add --expect N to its "
		     "serve line and restart the daemon",
			store->host.line.kind, store->host.line.name);
	store->machine = supervisor_new(&store->host.participant, &store->host.line);
	stores_set_fault(store);
	stores_set_conflict_fault(store);
	if (store->life.backoff > 0)
		warn("%s '%s' is served again", store->host.line.kind, store->host.line.name);
}

static struct participant_options options_of(struct served_store *store)
{
	struct participant_options options = store_host_options(&store->host);

	options.data = store->stores->data;
	options.join_only |= store->life.must_join || stores_lacks_expect(store);
	if (options.expect == 0)
		options.expect = store->stores->setup->expect;
	options.on_other_secret = store->stores->setup->requires_expect ? OTHER_SECRET_REFUSES : OTHER_SECRET_WARNS;
	options.shortage = &store->life.shortage;
	options.over = over;
	options.opened = opened;
	return options;
}

static enum life_owner find_owner(struct replica_life *life)
{
	struct served_store *store = store_of(life);
	struct stores *stores = store->stores;
	const struct participant_options options = options_of(store);
	struct id group;

	if (replica_life_is_untried(life) && !stores->census)
		stores_begin_batch(stores);
	if (!(census_of(store) ? stores->has_other_key : find_other_key(stores)) || !life->is_configured ||
		!store_line_group(&store->host.line, stores->session->common, &group))
		return OWNER_IS_SELF;
	if (takeover_must_wait(stores->session, &options))
		return OWNER_IS_RUNNING;
	store->takeover = takeover_new(stores->session, &options);
	return store->takeover ? OWNER_IS_OTHER : OWNER_IS_SELF;
}

static void end_takeover(struct served_store *store)
{
	takeover_free(store->takeover);
	store->takeover = NULL;
}

static enum life_takeover advance_takeover(struct replica_life *life, msec now)
{
	struct served_store *store = store_of(life);

	if (!takeover_turn(store->takeover, now))
		return TAKEOVER_WAITS;
	bool had_history = takeover_had_history(store->takeover);

	end_takeover(store);
	return had_history ? TAKEOVER_FOUND_HISTORY : TAKEOVER_FOUND_NOTHING;
}

static void clear_faults(const struct served_store *store)
{
	participant_faults_clear_io_error(store->stores->session, store->host.line.listed);
	node_set_trouble(runtime_node(store->stores->session->runtime), store->host.line.listed, NULL);
}

static void correct_line(struct replica_life *life)
{
	struct served_store *store = store_of(life);

	end_takeover(store);
	clear_faults(store);
	store_line_fini(&store->host.line);
	store->host.line = store->corrected;
	store->corrected = (struct store_line){0};
	store->conflict = NULL;
}

static bool open_store(struct replica_life *life)
{
	struct served_store *store = store_of(life);
	const struct participant_options options = options_of(store);

	key_watch_check(store->stores->key); /* no data may be stored without its key */
	claim_buffers(store->stores);
	int status = participant_try(&store->host.participant, store->stores->session, &options, census_of(store));

	if (status != EXIT_YES)
		store->open_status = status;
	return status == EXIT_YES;
}

/* ---- leaving and closing ---- */

static void probe(struct replica_life *life, msec now, msec began_at)
{
	group_drain_probe(store_of(life)->host.participant.group, now, began_at);
}

static void yield_vote(struct replica_life *life, msec now, bool yields)
{
	const struct store_host *host = &store_of(life)->host;
	const enum preference preference = yields ? PREFER_OBSERVER : host->line.preference;

	if (preference != group_role(host->participant.group).preference)
		group_role_prefer(host->participant.group, now, preference);
}

static void advance_handover(struct replica_life *life, msec now)
{
	group_handover_turn(&life->handover, now, store_of(life)->host.participant.group);
}

static void advance_removal(struct replica_life *life, msec now)
{
	const struct store_host *host = &store_of(life)->host;

	group_removal_turn(&life->removal, now, host->participant.group, host->line.preference, store_host_is_unused(host));
}

static void leave(struct replica_life *life, msec now)
{
	participant_leave(&store_of(life)->host.participant, now, EXIT_YES);
}

static void close_store(struct replica_life *life)
{
	struct served_store *store = store_of(life);
	bool was_down = supervisor_is_down(store->machine);

	end_takeover(store);
	supervisor_free(store->machine);
	store->machine = NULL;
	if (was_down)
		stores_set_fault(store);
	if (store->host.participant.session)
		participant_close(&store->host.participant);
	store_schedule_set_group(&store->stores->schedule, &store->scheduled, NULL);
	store->host.participant = (struct participant){0};
}

void stores_free(struct served_store *store)
{
	store_schedule_remove(&store->stores->schedule, &store->scheduled);
	store_line_fini(&store->host.line);
	store_line_fini(&store->corrected);
	memory_free(store);
}

void stores_remove(struct served_store *store)
{
	clear_faults(store);
	stores_free(store);
}

/* ---- the log ---- */

static void warn_still_served(const struct served_store *store)
{
	bool is_last = store->life.removal.drain == DRAIN_ONLY_COPY;

	warn("%s '%s' is still served: %s%s. Restore its serve line, or see 'Delete a store' in mosaik-operations(7)",
		store->host.line.kind, store->host.line.name, is_last ? "no other member has its data on disk" : "it ",
		is_last ? "" : group_drain_text(store->life.removal.drain));
}

static void report_news(struct replica_life *life, enum life_news news)
{
	struct served_store *store = store_of(life);
	const char *kind = store->host.line.kind, *name = store->host.line.name;

	claim_buffers(store->stores);
	stores_set_fault(store);
	switch (news) {
	case NEWS_CHANGED:
		break;
	case NEWS_RETRIES:
		warn("%s '%s' is not served: retrying in %lld s; other stores are not affected", kind, name,
			(long long)life->backoff / 1000);
		break;
	case NEWS_SLOW:
		notice("%s '%s' is still being opened" SLOW_OPEN, kind, name);
		break;
	case NEWS_BLOCKED:
		warn_still_served(store);
		break;
	case NEWS_NO_QUORUM:
		warn("%s '%s' has no quorum, so it is closed without a handover: its copy in '%s' may be the last one", kind,
			name, store->stores->data);
		break;
	case NEWS_REMOVED:
		notice("leaving %s '%s', because the configuration no longer has it", kind, name);
		break;
	}
}

const struct life_ops stores_driver = {.buffer_room = buffer_room,
	.state_room = state_room,
	.has_group = has_group,
	.is_empty = is_empty,
	.drain_state = find_drain_state,
	.prospect = find_prospect,
	.is_awaited = is_awaited,
	.expects_copies = expects_copies,
	.find_owner = find_owner,
	.advance_takeover = advance_takeover,
	.correct = correct_line,
	.open = open_store,
	.probe = probe,
	.yield = yield_vote,
	.advance_handover = advance_handover,
	.advance_removal = advance_removal,
	.leave = leave,
	.close = close_store,
	.report = report_news};
