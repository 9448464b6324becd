/*
 * stores.c - see stores.h.
 */
#include "cmd/mosaik-bootstrap/stores_internal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>

#include "core/base/backoff.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "program/host/configured_stores.h"
#include "program/host/data_key.h"
#include "program/host/data_label.h"
#include "program/host/participant_faults.h"
#include "program/host/participant_handover.h"
#include "cmd/mosaik-bootstrap/serve_line.h"
#include "cmd/mosaik-bootstrap/supervisor.h"
#include "cmd/mosaik-bootstrap/takeover.h"
#include "program/options/notice.h"
#include "program/options/setting_text.h"
#include "consensus/member/group_memory.h"
#include "consensus/member/group_role.h"
#include "consensus/member/group_settings.h"
#include "io/os/needs.h"
#include "node/node_memory.h"
#include "disk/raftlog/store_census.h"
#include "disk/raftlog/store_judge_pool.h"

#define OBSTACLE_SIZE (ADVICE_SIZE + 80)
#define OPENING_MAX STORE_JUDGE_POOL_MAX /* stores that are opened concurrently */
#define REPLAY_STALL_MAX 10000           /* msec; see stores_are_replaying */
#define OPEN_SIZE (UINT64_C(8) << 20)    /* bytes of buffers for each */
#define ROOM_CHECK_EVERY 10000           /* msec; for a store that did not fit */
#define ACTIVE_FOR 200                   /* msec after a fact; a write that finds the disk full causes no further fact */

#define NAME_IS_PLACED (-1) /* in place of an exit status */
#define SLOW_OPEN ", and is large or waits for its disk"

static const struct backoff open_backoff = {.min = 1000, .max = 300000, .growth_percent = 100};

struct stores *stores_new(struct session *session, const char *data, struct key_watch *key, struct stores_setup *setup)
{
	struct stores *stores = memory_new(sizeof *stores);

	*stores = (struct stores){.session = session, .data = data, .key = key, .setup = setup, .stop_at = MSEC_NEVER};
	store_schedule_init(&stores->schedule);
	memory_claim_init(&stores->buffers, node_memory_account(runtime_node(session->runtime)), CLAIM_READS,
		&session->identity.public_key);
	return stores;
}

/* ---- one store ---- */

/* Whether a drain keeps the store from being opened. */
static bool stays_closed(const struct served_store *store)
{
	return store->is_drained || store->handover.is_done || store->stores->drain == DRAIN_COMPLETE;
}

/* A store's own earlier attempts may have changed the data directory, so the census is valid only for the first. */
static bool is_untried(const struct served_store *store)
{
	return store->phase == STORE_CLOSED && store->retry_at == 0;
}

/* A store that waits for its first attempt is treated like one that is being opened. */
static bool is_queued(const struct served_store *store)
{
	return is_untried(store) && !stays_closed(store);
}

void stores_wake(struct served_store *store)
{
	store_schedule_wake(&store->stores->schedule, &store->scheduled);
}

static void over(void *self, int status)
{
	struct served_store *store = self;

	stores_wake(store);
	store->must_join |= status == EXIT_IO;
	if (store->host.participant.is_name_placed)
		store->open_status = NAME_IS_PLACED;
	store->phase = status == EXIT_YES ? STORE_OVER : STORE_HALTED;   /* the error was already printed */
}

static const char *why_unusable(const struct stores *stores, int status)
{
	const uint64_t room_min = 64u << 10;   /* bytes; enough for an empty store */
	struct statvfs disk;
	bool is_full = stores->data && statvfs(stores->data, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize < room_min;

	if (status == NAME_IS_PLACED)
		return "the pool has placed a store of that name";
	if (status == EXIT_REFUSED)
		return "the host certificate does not allow it";
	if (status == EXIT_SYSTEM)
		return "the daemon lacks file descriptors, processes or memory";
	if (status == EXIT_CONFIG)
		return "its data has other options, another owner or a newer version";
	return is_full ? "its data cannot be used, and its disk is full" : "its data cannot be used";
}

static bool lacks_expect(const struct served_store *store)
{
	return store->stores->setup->requires_expect &&
		serve_line_lacks_expect(&store->host.line, store->stores->setup->expect);
}

static bool awaits_expect(const struct served_store *store)
{
	return store->phase == STORE_SERVED && store->host.participant.group && lacks_expect(store) &&
		!group_role(store->host.participant.group).has_entries;
}

static bool awaits_keep(const struct served_store *store)
{
	return store->phase == STORE_SERVED && store->host.participant.group && store->host.line.has_ambiguous_keep &&
		!group_role(store->host.participant.group).has_entries;
}

/* No client depends on a copy that the pool is creating or moving. */
static bool opens_routinely(const struct served_store *store)
{
	return (store->source == SOURCE_FOUNDING || store->source == SOURCE_MOVING) &&
		(store->phase != STORE_OPENING || store->slow_at != MSEC_NEVER);
}

/* Sets or clears the store's fault in the node's health report. */
static void set_trouble(struct served_store *store)
{
	char text[ENTRY_NAME_MAX + 1] = "", shortage[ENTRY_NAME_MAX / 2];

	participant_memory_describe(&store->shortage, shortage, sizeof shortage);
	if (store->shortage.phase != SHORTAGE_NONE)
		snprintf(text, sizeof text, "%s '%.80s' is not served: %s", store->host.line.kind, store->host.line.name,
			shortage);
	else if (store->phase == STORE_CLOSED && store->backoff > 0)
		snprintf(text, sizeof text, "%s '%s' is not served: %s", store->host.line.kind, store->host.line.name,
			why_unusable(store->stores, store->open_status));
	else if ((is_queued(store) || store->phase == STORE_OPENING) && !opens_routinely(store))
		snprintf(text, sizeof text, "%s '%s' is not served: it is being opened%s", store->host.line.kind,
			store->host.line.name, store->phase == STORE_OPENING && store->slow_at == MSEC_NEVER ? SLOW_OPEN : "");
	else if (store->phase == STORE_TAKEN_OVER)
		snprintf(text, sizeof text, "%s '%s' is not served: another key owns its data, and no leader was found",
			store->host.line.kind, store->host.line.name);
	else if (supervisor_is_down(store->machine))
		snprintf(text, sizeof text, "%s '%s' has no running state machine", store->host.line.kind,
			store->host.line.name);
	else if (store->removal.phase == REMOVAL_BLOCKED)
		snprintf(text, sizeof text, "%s '%s' has no serve line, and is served only until the daemon restarts",
			store->host.line.kind, store->host.line.name);
	else if (awaits_keep(store))
		snprintf(text, sizeof text, "stream '%.80s' is not created: " SERVE_LINE_AMBIGUOUS_KEEP, store->host.line.name);
	else if (awaits_expect(store))
		snprintf(text, sizeof text, "%s '%s' only joins existing replicas, because of require-expect",
			store->host.line.kind, store->host.line.name);
	bool is_unserved = (store->phase == STORE_CLOSED && store->backoff > 0) || is_queued(store) ||
		store->phase == STORE_OPENING || store->phase == STORE_TAKEN_OVER || store->phase == STORE_TOO_LARGE ||
		awaits_keep(store);

	store->fault = is_unserved ? FAULT_NOT_SERVED : awaits_expect(store) ? FAULT_NO_EXPECT : FAULT_OTHER;
	node_set_fault(runtime_node(store->stores->session->runtime), store->host.line.listed,
		(struct node_fault){store->fault, store->host.line.kind, store->host.line.name, text[0] ? text : NULL});
}

static void log_removal(const struct served_store *store)
{
	notice("leaving %s '%s', because the configuration no longer has it", store->host.line.kind, store->host.line.name);
}

static void warn_still_served(const struct served_store *store)
{
	bool is_last = store->removal.drain == DRAIN_ONLY_COPY;

	warn("%s '%s' is still served: %s%s. Restore its serve line, or see 'Delete a store' in mosaik-operations(7)",
		store->host.line.kind, store->host.line.name, is_last ? "no other member has its data on disk" : "it ",
		is_last ? "" : group_drain_text(store->removal.drain));
}

/* Advances the removal of a store that is no longer configured. One that is being opened leaves afterwards. */
static void remove_store(struct served_store *store, msec now)
{
	enum removal_phase before = store->removal.phase;

	if (is_queued(store))
		return;
	if (store->phase == STORE_CLOSED || store->phase == STORE_TAKEN_OVER || store->phase == STORE_TOO_LARGE) {
		log_removal(store);
		store->phase = STORE_OVER;
	}
	if (store->phase != STORE_SERVED || !store->host.participant.group)
		return;
	group_removal_turn(&store->removal, now, store->host.participant.group, store->host.line.preference,
		store_host_is_unused(&store->host));
	if (store->removal.phase == before)
		return;
	set_trouble(store);
	if (store->removal.phase == REMOVAL_BLOCKED)
		warn_still_served(store);
	if (store->removal.phase == REMOVAL_NO_QUORUM)
		warn("%s '%s' has no quorum, so it is closed without a handover: its copy in '%s' may be the last one",
			store->host.line.kind, store->host.line.name, store->stores->data);
	if (store->removal.phase == REMOVAL_DONE || store->removal.phase == REMOVAL_NO_QUORUM) {
		log_removal(store);
		store->phase = STORE_LEAVING;
		participant_leave(&store->host.participant, now, EXIT_YES);
	}
}

static enum drain_state drain_state_of(const struct served_store *store, msec now, bool is_forced)
{
	const struct drain_terms terms = {.is_forced = is_forced,
		.is_reader = store->host.line.preference == PREFER_OBSERVER,
		.is_empty = store_host_is_empty(&store->host)};

	return group_drain_state(store->host.participant.group, now, &terms);
}

static bool is_placed(const struct served_store *store)
{
	return store->source == SOURCE_PLACED || store->source == SOURCE_MOVING;
}

static enum pool_prospect prospect_of(const struct served_store *store)
{
	return store->stores->setup->find_prospect(store->stores->setup->self, generation_of(store));
}

/* A forced drain leaves a placed store by itself only if the pool cannot move it. */
static bool is_left_to_pool(const struct served_store *store, bool is_forced)
{
	return is_placed(store) && (!is_forced || prospect_of(store) == PROSPECT_MOVES);
}

static bool hands_over(const struct served_store *store, bool is_forced)
{
	return store->handover.voters > 0 && (!is_forced || is_left_to_pool(store, is_forced));
}

static bool is_awaited(const struct served_store *store)
{
	return is_placed(store) && store->stores->setup->is_awaited(store->stores->setup->self, generation_of(store));
}

/* A placed store leaves when the pool moves it. The registry must stay until then, or until it has recorded the release. */
static bool awaits_moves(const struct served_store *store, bool is_forced)
{
	if (store->source != SOURCE_REGISTRY)
		return is_left_to_pool(store, is_forced);
	for (const struct served_store *other = store->stores->first; other; other = other->next)
		if ((!other->is_drained && is_left_to_pool(other, is_forced)) || is_awaited(other))
			return true;
	return false;
}

/* Advances a drain, or undoes a drain or removal that was cancelled. */
static void drain_store(struct served_store *store, msec now)
{
	struct group *group = store->host.participant.group;
	enum preference preference = store->host.line.preference;

	if (store->phase != STORE_SERVED || !group)
		return;
	group_memory_set_binding(group, store->source == SOURCE_MOVING ? BINDS_AS_VOTER : BINDS_ALWAYS);
	if (hands_over(store, store->stores->drain == DRAIN_FORCED)) {
		group_handover_turn(&store->handover, now, group);
		if (store->handover.is_done) {
			store->phase = STORE_LEAVING;
			participant_leave(&store->host.participant, now, EXIT_YES);
		}
		return;
	}
	if (store->stores->drain != DRAIN_OFF && !awaits_moves(store, store->stores->drain == DRAIN_FORCED)) {
		enum drain_state state = drain_state_of(store, now, store->stores->drain == DRAIN_FORCED);

		if (state == DRAIN_DONE) {
			store->is_drained = true;
			store->must_join |= !store_host_is_empty(&store->host);
			store->phase = STORE_LEAVING;
			participant_leave(&store->host.participant, now, EXIT_YES);
			return;
		}
		preference = group_drain_preference(state, preference);
	}
	if (preference != group_role(group).preference)
		group_role_prefer(group, now, preference);
}

static void opened(void *self, int status);

static struct participant_options options_of(struct served_store *store)
{
	struct participant_options options = store_host_options(&store->host);

	options.data = store->stores->data;
	options.join_only |= store->must_join || lacks_expect(store);
	if (options.expect == 0)
		options.expect = store->stores->setup->expect;
	options.on_other_secret = store->stores->setup->requires_expect ? OTHER_SECRET_REFUSES : OTHER_SECRET_WARNS;
	options.shortage = &store->shortage;
	options.over = over;
	options.opened = opened;
	return options;
}

static void wait_for_memory(struct served_store *store, msec now)
{
	bool retries = store->shortage.phase == SHORTAGE_LOAD && !store->opens_alone && store->stores->first->next;

	store->opens_alone = retries;
	store->must_join |= store->shortage.phase != SHORTAGE_NEW;
	store->phase = retries ? STORE_CLOSED : STORE_TOO_LARGE;
	store->backoff = open_backoff.min;
	store->retry_at = retries ? now : now + ROOM_CHECK_EVERY;
	set_trouble(store);
}

/* Each retry needs more room than the last attempt had, so there is no loop. */
static void check_room(struct served_store *store, msec now)
{
	uint64_t lacked = u64_max(store->shortage.needed, store->shortage.room);

	if (participant_memory_room(store->stores->session) > lacked + lacked / 8)
		store->phase = STORE_CLOSED;
	else
		store->retry_at = now + ROOM_CHECK_EVERY;
}

/* Data on disk always opens. So each retry of a store that grew could add to it, until it takes the whole limit. */
static void retry_at_reload(struct served_store *store, msec now)
{
	if (store->shortage.phase == SHORTAGE_GROWTH &&
		store->shortage.needed > participant_memory_room(store->stores->session) + MEMORY_HEADROOM / 4)
		return;
	store->phase = STORE_CLOSED;
	store->retry_at = now;
}

static void retry_later(struct served_store *store, msec now)
{
	if (store->shortage.phase != SHORTAGE_NONE) {
		wait_for_memory(store, now);
		return;
	}
	store->phase = STORE_CLOSED;
	store->backoff = backoff_next(&open_backoff, store->backoff);
	store->retry_at = now + store->backoff;
	set_trouble(store);
	warn("%s '%s' is not served: retrying in %lld s; other stores are not affected", store->host.line.kind,
		store->host.line.name, (long long)store->backoff / 1000);
}

static bool find_other_key(const struct stores *stores)
{
	return data_key_has_other(stores->data, &stores->session->identity.public_key);
}

/* Stores that must queue to be opened share the work that grows with their number: directory searches and forks. */
static void begin_batch(struct stores *stores)
{
	size_t queued = 0;

	for (const struct served_store *store = stores->first; store; store = store->next)
		queued += is_queued(store);
	if (queued + stores->opening <= OPENING_MAX)
		return;
	store_judge_pool_open(OPENING_MAX);
	stores->census = store_census_new(stores->data);
	stores->has_other_key = find_other_key(stores);
}

static void end_batch(struct stores *stores)
{
	if (!stores->census)
		return;
	store_judge_pool_close();
	store_census_free(stores->census);
	stores->census = NULL;
}

static bool begin_takeover(struct served_store *store)
{
	struct participant_options options = options_of(store);
	struct session *session = store->stores->session;
	struct id group;

	if (!store->is_configured || !store_line_group(&store->host.line, session->common, &group))
		return false;
	if (takeover_must_wait(session, &options)) {
		retry_later(store, runtime_now(session->runtime));
		return true;
	}
	store->takeover = takeover_new(session, &options);
	if (!store->takeover)
		return false;
	store->phase = STORE_TAKEN_OVER;
	set_trouble(store);
	return true;
}

static void end_takeover(struct served_store *store)
{
	takeover_free(store->takeover);
	store->takeover = NULL;
}

static void warn_of_new_options(const struct served_store *store)
{
	warn("%s '%s' keeps its current options: the new ones apply after a restart, but a change of -T, --capacity, --lan, "
	     "--sm-id, -k or --require-ticket needs a migration; see 'Change the options of a store' in mosaik-operations(7)%s",
		store->host.line.kind, store->host.line.name,
		store_settings_of_kind(store->host.line.kind) != 0 ? ", which shows how 'edit' changes a limit at once" : "");
}

/* The operator may believe that the store runs as the configuration says. */
static void set_conflict_fault(const struct served_store *store)
{
	char about[ENTRY_NAME_MAX + 16], text[ENTRY_NAME_MAX + 96];
	bool has_fault = store->is_configured && store->conflict && is_open(store);

	snprintf(about, sizeof about, "rules %s", store->host.line.listed);
	snprintf(text, sizeof text, "%s '%s' %s", store->host.line.kind, store->host.line.name,
		has_fault ? store->conflict : "");
	node_set_fault(runtime_node(store->stores->session->runtime), about,
		(struct node_fault){FAULT_OTHER, store->host.line.kind, store->host.line.name, has_fault ? text : NULL});
}

/* The data directory may not exist before the first store has been opened. */
static void list_configured(const struct stores *stores)
{
	struct id_set groups = {0};
	struct id group;

	for (struct served_store *store = stores->first; store; store = store->next)
		if (store->is_configured && store->source == SOURCE_LINE &&
			store_line_group(store->corrected.kind ? &store->corrected : &store->host.line, stores->session->common,
				&group))
			id_set_add(&groups, &group);
	int error = configured_stores_write(stores->data, &stores->setup->list_fd, stores->setup->config, &groups);
	if (error != 0 && error != ENOENT)
		warn("cannot list the configured stores in '%s': %s; drop may not refuse them", stores->data, strerror(error));
	id_set_fini(&groups);
}

/* An open that hangs must not keep the other stores closed. */
static void release_buffers(struct served_store *store)
{
	if (store->slow_at != MSEC_NEVER)
		memory_claim_set(&store->stores->buffers, store->stores->buffers.bytes - OPEN_SIZE);
	store->slow_at = MSEC_NEVER;
}

static void opened(void *self, int status)
{
	struct served_store *store = self;
	msec now = runtime_now(store->stores->session->runtime);

	store->stores->opening--;
	release_buffers(store);
	store->open_status = status;
	if (status != EXIT_YES) {
		retry_later(store, now);
		return;
	}
	if (store->corrected.kind)
		warn_of_new_options(store);
	store_line_fini(&store->corrected);
	store->phase = STORE_SERVED;
	if (store->host.line.adoption != 0) /* it may have been taken over while it was being opened */
		participant_adopt(&store->host.participant, now, store->host.line.adoption);
	store_schedule_set_group(&store->stores->schedule, &store->scheduled, &store->host.participant.id);
	store->opens_alone = false;
	store->replayed_at = now;
	if (store->source == SOURCE_LINE && (store->stores->setup->list_fd < 0 || store->backoff > 0))
		list_configured(store->stores);
	if (store->source != SOURCE_LINE)
		store->stores->setup->on_opened(store->stores->setup->self, generation_of(store));
	if (awaits_expect(store))
		warn("%s '%s' only joins existing replicas, because of require-expect; to create it, add --expect N to its "
		     "serve line and restart the daemon",
			store->host.line.kind, store->host.line.name);
	store->machine = supervisor_new(&store->host.participant, &store->host.line);
	set_trouble(store);
	set_conflict_fault(store);
	if (store->backoff > 0)
		warn("%s '%s' is served again", store->host.line.kind, store->host.line.name);
}

static void open_store(struct served_store *store)
{
	struct participant_options options = options_of(store);
	struct stores *stores = store->stores;
	const struct store_census *census;
	int status;

	store->shortage = (struct memory_shortage){0};
	if (is_untried(store) && !stores->census)
		begin_batch(stores);
	census = is_untried(store) ? stores->census : NULL;
	if ((census ? stores->has_other_key : find_other_key(stores)) && begin_takeover(store))
		return;
	key_watch_check(stores->key);   /* no data may be stored without its key */
	store->phase = STORE_OPENING;
	store->slow_at = runtime_now(stores->session->runtime) + HEALTH_PATIENCE;
	if (store->backoff == 0)
		set_trouble(store);
	stores->opening++;
	memory_claim_set(&stores->buffers, stores->buffers.bytes + OPEN_SIZE);
	status = participant_try(&store->host.participant, stores->session, &options, census);
	if (status != EXIT_YES)
		opened(store, status);
}

/* Each open needs a thread, buffers, and a child process while the data is verified. */
static bool may_open(const struct served_store *store)
{
	const struct stores *stores = store->stores;

	if (stores->opening >= OPENING_MAX)
		return false;
	return stores->buffers.bytes == 0 ||
		(!store->opens_alone &&
			memory_account_room(node_memory_account(runtime_node(stores->session->runtime))) >= OPEN_SIZE);
}

void stores_apply(struct stores *stores)
{
	msec now = runtime_now(stores->session->runtime);
	size_t count = 0;

	for (struct served_store *store = stores->first; store; store = store->next) {
		count++;
		stores_wake(store);
		set_conflict_fault(store);
		stores_warn_of_ignored_line(store);
		store->removal = (struct group_removal){0};
		if (store->phase == STORE_SERVED || is_untried(store))
			set_trouble(store);
		if (store->is_configured && store->differs && !store->corrected.kind)
			warn_of_new_options(store);
		store->differs = false;
		if (store->phase == STORE_TOO_LARGE && store->is_configured)
			retry_at_reload(store, now);
	}
	needs_stores(count);
	if (count > 0)
		list_configured(stores);
	end_batch(stores);
	begin_batch(stores);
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
	for (struct served_store *store = stores->first; store; store = store->next)
		if (!list_is_linked(&store->scheduled.place) && take_fact(store, now, fact))
			return true;
	return false;
}

/* The old options may be the reason why the store is not open. */
static void correct_line(struct served_store *store, msec now)
{
	end_takeover(store);
	participant_faults_clear_io_error(store->stores->session, store->host.line.listed);
	node_set_trouble(runtime_node(store->stores->session->runtime), store->host.line.listed, NULL);
	store_line_fini(&store->host.line);
	store->host.line = store->corrected;
	store->corrected = (struct store_line){0};
	store->conflict = NULL;
	store->phase = STORE_CLOSED;
	store->retry_at = now;
	set_trouble(store);
}

static void store_turn(struct served_store *store, msec now)
{
	if (store->phase == STORE_TOO_LARGE && store->corrected.kind)
		store->phase = STORE_CLOSED;
	if (store->phase == STORE_TOO_LARGE && now >= store->retry_at)
		check_room(store, now);
	if (store->corrected.kind && !is_queued(store) && (store->phase == STORE_CLOSED || store->phase == STORE_TAKEN_OVER))
		correct_line(store, now);
	if (store->phase == STORE_CLOSED && !stays_closed(store) && now >= store->retry_at && may_open(store))
		open_store(store);
	if (store->phase == STORE_OPENING && now >= store->slow_at) {
		release_buffers(store);
		set_trouble(store);
		notice("%s '%s' is still being opened" SLOW_OPEN, store->host.line.kind, store->host.line.name);
	}
	if (store->phase == STORE_TAKEN_OVER && takeover_turn(store->takeover, now)) {
		store->must_join = takeover_had_history(store->takeover);
		end_takeover(store);
		store->phase = STORE_CLOSED;
	}
	if (store->is_configured)
		drain_store(store, now);
	if (supervisor_turn(store->machine, now))
		set_trouble(store);
	if (is_open(store))
		store_host_turn(&store->host, now);
	if ((store->fault == FAULT_NO_EXPECT && !awaits_expect(store)) ||
		(store->fault == FAULT_NOT_SERVED && store->phase == STORE_SERVED && !awaits_keep(store)))
		set_trouble(store);
	if (is_open(store) && store->host.participant.is_online)
		store->backoff = 0;
}

static void close_machine(struct served_store *store)
{
	bool was_down = supervisor_is_down(store->machine);

	supervisor_free(store->machine);
	store->machine = NULL;
	if (was_down)
		set_trouble(store);
}

static void free_store(struct served_store *store)
{
	store_schedule_remove(&store->stores->schedule, &store->scheduled);
	store_line_fini(&store->host.line);
	store_line_fini(&store->corrected);
	memory_free(store);
}

/* For STORE_OVER and STORE_HALTED. Returns false if the store is no longer configured, and was freed. */
static bool close_store(struct served_store *store, msec now)
{
	struct stores *stores = store->stores;
	struct served_store **slot = &stores->first;
	bool has_failed = store->phase == STORE_HALTED;

	end_takeover(store);
	close_machine(store);
	if (store->host.participant.session)
		participant_close(&store->host.participant);
	store_schedule_set_group(&stores->schedule, &store->scheduled, NULL);
	store->host.participant = (struct participant){0};
	store->phase = STORE_CLOSED;
	store->retry_at = now + open_backoff.min;
	if (store->is_configured) {
		if (has_failed)
			retry_later(store, now);
		return true;
	}
	participant_faults_clear_io_error(stores->session, store->host.line.listed);
	node_set_trouble(runtime_node(stores->session->runtime), store->host.line.listed, NULL);
	while (*slot != store)
		slot = &(*slot)->next;
	*slot = store->next;
	free_store(store);
	return false;
}

bool stores_discard(struct served_store *store, msec now)
{
	if (store->phase == STORE_OPENING)
		return false;
	store->is_configured = false;
	store->phase = STORE_OVER;
	return !close_store(store, now);
}

static msec store_deadline(const struct served_store *store)
{
	msec due = msec_min(supervisor_deadline(store->machine), stream_member_deadline(store->host.stream));

	if ((store->phase == STORE_CLOSED && !stays_closed(store) && may_open(store)) || store->phase == STORE_TOO_LARGE)
		return msec_min(due, store->retry_at);
	if (store->phase == STORE_OPENING)
		return msec_min(due, store->slow_at);
	if (store->phase == STORE_TAKEN_OVER)
		return msec_min(due, takeover_deadline(store->takeover));
	if (store->phase == STORE_SERVED && store->host.participant.group && !store->is_configured)
		return msec_min(due, store->removal.due);
	if (stores_group(store) && hands_over(store, store->stores->drain == DRAIN_FORCED))
		due = msec_min(due, store->handover.due);
	return msec_min(due, participant_deadline(&store->host.participant));
}

/* Whether only its group and its deadlines can give the store work. Threads, pipes and other stores do not wake it. */
static bool may_sleep(const struct served_store *store, msec now)
{
	const struct participant *participant = &store->host.participant;

	return store->phase == STORE_SERVED && store->is_configured && store->stores->drain == DRAIN_OFF && !store->machine &&
		now >= store->active_until && !participant->history.job && stream_member_is_idle(store->host.stream);
}

void stores_turn(struct stores *stores, msec now)
{
	if (!stores)
		return;
	store_schedule_begin_turn(&stores->schedule, now, runtime_node(stores->session->runtime));
	LIST_EACH_OF_SAFE (struct served_store, store, scheduled.place, &stores->schedule.awake) {
		if (!store->is_configured)
			remove_store(store, now);
		if ((store->phase == STORE_OVER || store->phase == STORE_HALTED) && !close_store(store, now))
			continue;
		store_turn(store, now);
		if (may_sleep(store, now))
			store_schedule_sleep(&stores->schedule, now, &store->scheduled, store_deadline(store));
	}
	if (stores->opening == 0)
		end_batch(stores);
	if (!stores->has_checked_labels && stores->drain == DRAIN_OFF && stores_are_tried(stores)) {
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
	for (struct served_store *store = stores->first; store; store = store->next) {
		if (store->phase != STORE_SERVED || !store->host.participant.group)
			continue;
		stores_wake(store);
		is_done &= participant_handover_turn(&store->host.participant, now);
		participant_turn(&store->host.participant, now);
	}
	return is_done && node_has_answered(node);
}

void stores_drain(struct stores *stores, enum drain_mode mode)
{
	if (!stores || mode == stores->drain)
		return;
	stores->drain = mode;
	for (struct served_store *store = stores->first; store; store = store->next) {
		stores_wake(store);
		if (mode == DRAIN_OFF)
			store->is_drained = false;
		if (is_untried(store))
			set_trouble(store);
	}
}

/* Returns `out`. With fewer replicas, a store can spare this host. Not even --force leaves an only copy. */
static const char *describe_no_target(const struct served_store *store, char out[OBSTACLE_SIZE])
{
	const struct group *group = store->host.participant.group;
	struct member self;
	const struct configuration *voters = group ? group_role_voters(group, &self) : NULL;
	const size_t count = voters ? voters->incoming.count : 1;
	const struct store_settings fewer = {SETTING_BIT(SETTING_REPLICAS), .replicas = count > 3 ? 3 : 1};
	const struct store_settings anywhere = {.named = SETTING_BIT(SETTING_ON)};
	char command[ADVICE_SIZE];

	if (count > 1)
		snprintf(out, OBSTACLE_SIZE, "fits on no other host of the pool; add one, run %s, or use --force",
			setting_text_edit_command(store->host.line.kind, store->host.line.name, &fewer, command));
	else if (group && is_placed(store) && group_settings_info(group).settings.tag[0])
		snprintf(out, OBSTACLE_SIZE, "fits on no other host of the pool; add one with the tag of its --on, or run %s",
			setting_text_edit_command(store->host.line.kind, store->host.line.name, &anywhere, command));
	else
		snprintf(out, OBSTACLE_SIZE, "fits on no other host of the pool, and this is its only copy; add a host");
	return out;
}

static void survey_served(const struct served_store *store, msec now, struct drain_survey *survey)
{
	char no_target[OBSTACLE_SIZE];
	const char *const obstacles[] = {
		[PROSPECT_NO_RECORD] = "has no record in the pool's registry; try again, or use --force",
		[PROSPECT_HAS_LINES] =
			"cannot move while a host has a serve line for it; remove those lines, and reload the daemons",
		[PROSPECT_NO_TARGET] = describe_no_target(store, no_target)};
	enum drain_state state = drain_state_of(store, now, survey->is_forced);

	if (state != DRAIN_DONE && state != DRAIN_CONFLICT && participant_faults_lacks_ticket(&store->host.participant))
		drain_survey_add_no_ticket(survey, store->host.line.kind, store->host.line.name);
	else if (is_left_to_pool(store, survey->is_forced) && state != DRAIN_NO_LEADER && state != DRAIN_CONFLICT)
		drain_survey_add_move(survey, store->host.line.kind, store->host.line.name, obstacles[prospect_of(store)]);
	else if (state == DRAIN_ONLY_COPY && is_placed(store) && prospect_of(store) == PROSPECT_NO_TARGET)
		drain_survey_add_move(survey, store->host.line.kind, store->host.line.name, no_target);
	else if (state != DRAIN_MOVING || !awaits_moves(store, survey->is_forced)) /* the registry leaves after the stores */
		drain_survey_add(survey, store->host.line.kind, store->host.line.name, state);
}

void stores_survey(const struct stores *stores, msec now, struct drain_survey *survey)
{
	for (struct served_store *store = stores ? stores->first : NULL; store; store = store->next) {
		const struct store_line *line = &store->host.line;

		stores_wake(store);
		if (store->phase == STORE_SERVED && store->host.participant.group) {
			if (store->is_configured && !hands_over(store, survey->is_forced)) /* others probe themselves */
				group_drain_probe(store->host.participant.group, now, survey->began_at);
			survey_served(store, now, survey);
		} else if (store->handover.is_done) {
			drain_survey_add(survey, line->kind, line->name, DRAIN_DONE);
		} else if (!store->is_drained) {
			drain_survey_add_closed(survey, line->kind, line->name);
		} else if (store->phase != STORE_CLOSED || is_awaited(store)) {
			drain_survey_add(survey, line->kind, line->name, DRAIN_DONE);
		}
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
	for (const struct served_store *store = stores ? stores->first : NULL; store; store = store->next)
		if (store->phase == STORE_OPENING ||
			(store->phase == STORE_CLOSED && store->backoff == 0 && !stays_closed(store)))
			return false;
	return true;
}

bool stores_are_replaying(struct stores *stores, msec now)
{
	bool is_replaying = false;

	for (struct served_store *store = stores ? stores->first : NULL; store; store = store->next) {
		const struct group *group = store->phase == STORE_SERVED ? store->host.participant.group : NULL;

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
	for (struct served_store *store = stores ? stores->first : NULL; store; store = store->next)
		if (is_open(store))
			participant_stats(&store->host.participant);
}

void stores_close(struct stores *stores)
{
	if (!stores)
		return;
	for (struct served_store *store = stores->first, *next; store; store = next) {
		next = store->next;
		end_takeover(store);
		supervisor_free(store->machine);
		store->host.participant.group = NULL;         /* the node has already left the network and all its groups */
		if (store->host.participant.session)
			participant_close(&store->host.participant);
		free_store(store);
	}
	end_batch(stores);
	store_schedule_fini(&stores->schedule);
	id_set_fini(&stores->lines);
	id_set_fini(&stores->adopted);
	memory_claim_fini(&stores->buffers);
	memory_free(stores);
}

uint8_t stores_largest_expect(const struct stores *stores)
{
	uint8_t largest = stores->setup->expect;

	for (const struct served_store *store = stores->first; store; store = store->next)
		if (store->source == SOURCE_LINE && store->host.line.expect > largest)
			largest = (uint8_t)store->host.line.expect;
	return largest;
}
