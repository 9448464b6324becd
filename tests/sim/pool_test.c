/*
 * pool_test.c - clients create, adopt, fill, edit and destroy stores of a few names, while hosts and the registry fail.
 */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "core/base/memory.h"
#include "tests/sim/pool_sim.h"
#include "tests/sim/seed_runner.h"

#define STEP 50 /* msec */
#define FAULT_STEPS 1000
#define CALM_FOR 20000 /* msec */
#define CLIENTS 3
#define CREATED_NAMES 4
#define SERVED_NAMES 2

/* Each seed has a random subset of these. */
enum {
	WITH_WIPES = 1,
	WITH_OLD_REGISTRIES = 2,
	WITH_OLD_DISKS = 4,
	WITH_REMOVALS = 8,
	WITH_SERVE_LINES = 16,
	WITH_SMALL_HOSTS = 32,
	WITH_RECOVERIES = 64,
	WITH_FAILING_REPLICAS = 128,
	WITH_ALL = 255
};

enum {
	CREATED,
	DESTROYED,
	NOT_EMPTY,
	WIPED,
	WIPED_FOUNDERS,
	LOST,
	ROLLED_BACK,
	SPLIT,
	MISSED_DESTROYS,
	DUPLICATES,
	HANDOVERS,
	REPAIRS,
	RECOVERIES,
	KEPT_WRITES,
	ROLLED_BACK_WRITES,
	RESTORED,
	REMOVED,
	ADOPTED,
	GIVEN_UP,
	OVERSIZED,
	SET_ASIDE,
	LEFTOVERS,
	EDITS,
	EDITS_IN_MOVES,
	FORKS,
	ABANDONED_WRITES,
	REDIRECTED,
	UNRECORDED_WRITES,
	LATE_WRITES,
	CONTINUED,
	FAILED_REPLICAS,
	SLOW_OPENS,
	REMOVED_LINES,
	DRAINS,
	REFUSED_DRAINS,
	RELEASED,
	COUNTERS
};

static const char *const counter_name[COUNTERS] = {[CREATED] = "creations",
	[DESTROYED] = "destructions",
	[NOT_EMPTY] = "refused destructions",
	[WIPED] = "wiped hosts",
	[WIPED_FOUNDERS] = "wiped founders",
	[LOST] = "lost registries",
	[ROLLED_BACK] = "rolled-back registries",
	[SPLIT] = "split registries",
	[MISSED_DESTROYS] = "copies that missed a destroy and a re-creation",
	[DUPLICATES] = "names with two generations",
	[HANDOVERS] = "handovers",
	[REPAIRS] = "timed repairs",
	[RECOVERIES] = "recovered stores",
	[KEPT_WRITES] = "writes that were kept",
	[ROLLED_BACK_WRITES] = "writes lost with a rolled-back majority",
	[RESTORED] = "rolled-back hosts",
	[REMOVED] = "hosts that were removed with their copies",
	[ADOPTED] = "adoptions",
	[GIVEN_UP] = "copies that a target gave up",
	[OVERSIZED] = "deleted copies that were too large to open",
	[SET_ASIDE] = "copies with data that a destroy set aside",
	[LEFTOVERS] = "leftover directories that a target set aside",
	[EDITS] = "edits",
	[EDITS_IN_MOVES] = "edits during a move",
	[FORKS] = "forked logs",
	[ABANDONED_WRITES] = "writes that a recovery left behind",
	[REDIRECTED] = "commands refused because of an heir",
	[UNRECORDED_WRITES] = "writes of outdated sole voters with an outdated registry",
	[LATE_WRITES] = "writes of destroyed stores that had no tombstone yet",
	[CONTINUED] = "copies that were kept for writes after a destroy",
	[FAILED_REPLICAS] = "replicas that failed",
	[SLOW_OPENS] = "slow opens",
	[REMOVED_LINES] = "replicas that left with their serve line",
	[DRAINS] = "completed drains",
	[REFUSED_DRAINS] = "refused drains",
	[RELEASED] = "placed copies that a forced drain released"};

struct pool_run {
	struct pool_sim *sim;
	unsigned faults; /* WITH_ bits */
	struct pool_progress client[CLIENTS]; /* verb 0: idle */
	struct sim_pool_disk snapshot[POOL_SIM_HOSTS];
	msec down_until[POOL_SIM_HOSTS]; /* 0: it may start at any time */
	msec restore_at[POOL_SIM_HOSTS]; /* 0: at no particular time */
	msec heir_fails_at[POOL_SIM_HOSTS]; /* likewise */
	size_t entries[POOL_SIM_HOSTS]; /* of the registry, when such a snapshot was taken */
	struct id ended; /* the last key that was wiped, or whose host seemed dead */
	uint64_t *count;
};

static size_t draw(const struct pool_run *run, size_t bound)
{
	return rng_below(&run->sim->rng, bound);
}

static struct sim_pool_host *draw_host(const struct pool_run *run)
{
	return &run->sim->host[draw(run, POOL_SIM_HOSTS)];
}

/* ---- clients ---- */

static struct pool_spec spec_of(size_t name, uint8_t replicas)
{
	struct pool_spec spec = {.kind = "set", .types = "str", .replicas = replicas};

	snprintf(spec.name, sizeof spec.name, "s%zu", name);
	return spec;
}

static void begin_request(const struct pool_run *run, struct pool_progress *client)
{
	static const enum pool_verb verbs[] = {POOL_CREATE, POOL_CREATE, POOL_CREATE, POOL_DESTROY, POOL_DESTROY_FORCED,
		POOL_SCALE, POOL_REBALANCE, POOL_REMOVE_HOST};
	static const uint8_t replicas[CREATED_NAMES + SERVED_NAMES] = {1, 5, 3, 1, 1, 3};
	size_t name = draw(run, CREATED_NAMES + (run->faults & WITH_SERVE_LINES ? SERVED_NAMES : 0));
	struct pool_request *request = &client->request;

	*client = (struct pool_progress){
		.request = {.verb = verbs[draw(run, 8)], .spec = spec_of(name, replicas[name]), .peer = run->ended}};
	if (request->verb == POOL_SCALE)
		request->spec.replicas = (uint8_t)(1 + 2 * draw(run, 3));
	if (request->verb == POOL_CREATE && name >= CREATED_NAMES) {
		request->verb = POOL_ADOPT;
		if (pool_served_start(run->sim, &request->spec) && draw(run, 3) == 0)
			pool_served_retire(run->sim, run->sim->stores - 1);
	}
}

static void count_missed(struct pool_run *run, const struct pool_spec *spec)
{
	for (size_t n = 0; n < run->sim->stores; n++)
		POOL_SIM_EACH_HOST (host, run->sim)
			run->count[MISSED_DESTROYS] += run->sim->store[n].is_destroyed &&
				pool_spec_same_name(spec, &run->sim->store[n].spec) && host->disk.directory[n].incarnation != 0;
}

static void count_edit(struct pool_run *run, size_t n)
{
	struct pool_record record;

	run->count[EDITS]++;
	run->count[EDITS_IN_MOVES] += registry_get(registry_of(&run->sim->host[0].registry), run->sim->store[n].generation,
					      &record) &&
		pool_record_is_moving(&record);
}

static void edit_quota(struct pool_run *run, struct sim_pool_host *host, size_t n)
{
	const struct store_settings edit = {.named = SETTING_BIT(SETTING_QUOTA),
		.quota = SETTING_QUOTA_MIN + ++run->sim->serial};

	if (pool_group_edit(host, n, &edit) != 0)
		count_edit(run, n);
}

/* Returns the verdict with which the client continues. */
static enum pool_verdict edit_replicas(struct pool_run *run, struct pool_request *request)
{
	const struct store_settings edit = {.named = SETTING_BIT(SETTING_REPLICAS), .replicas = request->spec.replicas};
	size_t n = pool_sim_find(run->sim, request->generation);

	request->edit_index = pool_group_edit(draw_host(run), n, &edit);
	if (request->edit_index != 0)
		count_edit(run, n);
	return POOL_AWAITS_MOVES;
}

static void run_client(struct pool_run *run, struct pool_progress *client)
{
	const struct pool_request *request = &client->request;
	struct sim_pool_host *host = draw_host(run);

	if (request->verb == 0 || draw(run, 60) == 0)
		begin_request(run, client);
	enum pool_verdict verdict = pool_sim_request(host, client);

	if (verdict == POOL_NEEDS_EDIT)
		verdict = edit_replicas(run, &client->request);
	if (verdict == POOL_DONE && (request->verb == POOL_DESTROY || request->verb == POOL_DESTROY_FORCED)) {
		size_t n = pool_sim_find(run->sim, request->generation);

		pool_sim_trace(host, "has destroyed", n);
		if (!run->sim->store[n].is_destroyed)
			run->sim->store[n].destroyed_at = run->sim->now;
		run->sim->store[n].is_destroyed = true;
		run->count[DESTROYED]++;
	} else if (verdict == POOL_DONE && request->verb == POOL_CREATE && client->change != PROGRESS_UNSENT) {
		count_missed(run, &request->spec);
		run->count[CREATED]++;
	}
	run->count[ADOPTED] += verdict == POOL_DONE && request->verb == POOL_ADOPT && client->change != PROGRESS_UNSENT;
	run->count[NOT_EMPTY] += verdict == POOL_NOT_EMPTY;
	run->count[DUPLICATES] += verdict == POOL_IS_AMBIGUOUS;
	if (pool_verdict_is_final(verdict))
		client->request.verb = 0;
}

/* Every third store stays empty until its voters have changed. */
static void use_stores(struct pool_run *run)
{
	struct sim_pool_host *host = draw_host(run);

	for (size_t n = 0; n < run->sim->stores; n++) {
		const struct sim_entry *last = host->disk.directory[n].last;

		if (host->replica[n].is_open && last && (n % 3 != 0 || last->configuration > 1) && draw(run, 10) == 0)
			pool_group_write(host, n,
				run->faults & WITH_SMALL_HOSTS && draw(run, 2) == 0 ? WRITE_LARGE : WRITE_SMALL);
		if (host->replica[n].is_open && draw(run, 30) == 0)
			edit_quota(run, host, n);
		if (pool_served_may_remove_line(host, n) && draw(run, 4) == 0)
			pool_served_remove_line(host, n);
	}
}

/* ---- faults ---- */

static void draw_size(const struct pool_run *run, struct sim_pool_host *host)
{
	pool_sim_set_small(host, run->faults & WITH_SMALL_HOSTS && draw(run, 5) < 2);
	pool_sim_trace(host, pool_sim_is_small(host) ? "is small" : "is large", POOL_SIM_STORES);
}

static void wipe_host(struct pool_run *run, struct sim_pool_host *host)
{
	for (size_t n = 0; n < run->sim->stores; n++)
		run->count[WIPED_FOUNDERS] += host->disk.directory[n].placement.is_founder;
	run->count[WIPED]++;
	run->ended = host->disk.key;
	pool_sim_crash(host);
	pool_sim_wipe(host);
	draw_size(run, host);
}

static void restore_host(struct pool_run *run, struct sim_pool_host *host)
{
	const struct sim_pool_disk *snapshot = &run->snapshot[host - run->sim->host];

	if (!id_equal(&snapshot->key, &host->disk.key))
		return;
	pool_sim_crash(host);
	pool_sim_restore(host, snapshot);
	run->count[RESTORED]++;
}

/* A host with old copies often returns without the registry, alone or with one other daemon. */
static void bring_back(struct pool_run *run, struct sim_pool_host *host)
{
	struct sim_pool_host *const cut[] = {host, draw_host(run)};
	size_t count = run->sim->registry[1].history == 0 && draw(run, 2) == 0 ? 1 + draw(run, 2) : 0;

	for (size_t i = 0; i < count && i < sizeof cut / sizeof cut[0]; i++) {
		cut[i]->side = 1;
		pool_sim_trace(cut[i], "is cut off", POOL_SIM_STORES);
	}
	run->down_until[host - run->sim->host] = 0;
	pool_sim_start(host);
}

static void resume(struct sim_pool_host *host)
{
	enum drain_marker *marker = &host->disk.marker;

	*marker = *marker == MARKER_NONE || *marker == MARKER_REFUSED ? MARKER_NONE : MARKER_RESUME;
}

/* Few requests are accepted amid faults, so some drains begin as if theirs had been accepted a moment ago. */
static void drain_or_resume(const struct pool_run *run, struct sim_pool_host *host)
{
	static const enum drain_marker markers[] = {MARKER_REQUEST, MARKER_REQUEST_FORCED, MARKER_ACTIVE, MARKER_ACTIVE,
		MARKER_ACTIVE_FORCED};

	if (host->disk.marker != MARKER_NONE)
		resume(host);
	else if (draw(run, 3) == 0)
		host->disk.marker = markers[draw(run, sizeof markers / sizeof markers[0])];
}

static void trouble_replicas(const struct pool_run *run, struct sim_pool_host *host)
{
	host->troubled_until = run->sim->now + (msec)draw(run, 4000);
	for (size_t n = 0; n < run->sim->stores; n++)
		if (draw(run, 2) == 0)
			pool_daemon_halt(host, n);
	if (host->is_up && draw(run, 2) == 0)
		pool_daemon_reload(host);
}

/* Random faults rarely restore a snapshot from just before a move, so this drains the host in between. */
static void begin_outdating(struct pool_run *run, struct sim_pool_host *host)
{
	size_t at = (size_t)(host - run->sim->host);

	pool_sim_copy_disk(&run->snapshot[at], &host->disk);
	pool_sim_trace(host, "is copied and drained", POOL_SIM_STORES);
	host->disk.marker = MARKER_ACTIVE;
	run->entries[at] = run->sim->registry[0].count;
	run->restore_at[at] = run->sim->now + 2000 + (msec)draw(run, 8000);
}

/* A client tries to destroy a store that seems to be empty on this host, while its real leader is down. */
static void destroy_if_empty(struct pool_run *run, const struct sim_pool_host *host)
{
	for (size_t n = 0; n < run->sim->stores; n++) {
		const struct sim_entry *last = host->disk.directory[n].last;
		struct sim_pool_host *leader = pool_group_trunk_leader(run->sim, n);

		if (!last || last->voters != 1 || last->writes != 0 || !leader)
			continue;
		run->client[0] = (struct pool_progress){.request = {.verb = POOL_DESTROY, .spec = run->sim->store[n].spec}};
		pool_sim_crash(leader);
	}
}

/* Sometimes the registry is recovered from the same snapshot. */
static void end_outdating(struct pool_run *run, struct sim_pool_host *host)
{
	size_t at = (size_t)(host - run->sim->host);

	run->restore_at[at] = 0;
	resume(host);
	restore_host(run, host);
	destroy_if_empty(run, host);
	if (run->faults & WITH_OLD_REGISTRIES && draw(run, 2) == 0) {
		pool_sim_trace(host, "rolls back the registry", POOL_SIM_STORES);
		pool_sim_rewind_registry(run->sim, 0, run->entries[at]);
		run->count[ROLLED_BACK]++;
	}
	bring_back(run, host);
}

/* The operator takes the host for dead, but it returns with its disk. */
static void remove_host(struct pool_run *run, struct sim_pool_host *host)
{
	struct pool_progress client = {.request = {.verb = POOL_REMOVE_HOST, .peer = host->disk.key}};

	pool_sim_crash(host);
	run->ended = host->disk.key;
	run->down_until[host - run->sim->host] = run->sim->now + (msec)draw(run, 15000);
	run->count[REMOVED] += pool_sim_request(draw_host(run), &client) == POOL_NEEDS_CHANGE;
}

static void partition(struct pool_run *run, struct sim_pool_host *host)
{
	struct pool_sim *sim = run->sim;

	if (sim->registry[1].history != 0)
		return;
	host->side = 1;
	pool_sim_trace(host, "is cut off", POOL_SIM_STORES);
	if (!(run->faults & WITH_OLD_REGISTRIES) || draw(run, 4) != 0)
		return;
	pool_sim_rewind_registry(sim, 1, 0);
	pool_sim_trace(host, "splits the registry", POOL_SIM_STORES);
	run->count[SPLIT]++;
}

/* The operator takes the other hosts for dead. Sometimes the sides then change, so that only the heir has the registry. */
static void recover_cut_off(struct pool_run *run, struct sim_pool_host *host)
{
	struct pool_sim *sim = run->sim;
	size_t n = sim->stores > 0 ? draw(run, sim->stores) : 0;

	if (!host->is_up || host->side == 0 || !pool_group_is_member(host, n) ||
		host->disk.directory[n].placement.record.generation == 0 || !host->disk.directory[n].last ||
		host->replica[n].leader || sim->store[n].recovery)
		return;
	pool_group_recover(host, n);
	if (sim->registry[1].history != 0 || draw(run, 2) == 0)
		return;
	POOL_SIM_EACH_HOST (each, sim)
		each->side = each != host && each->disk.directory[n].last;
	pool_sim_trace(host, "has the registry, and the old hosts are cut off from", n);
	run->heir_fails_at[host - sim->host] = sim->now + 3000 + (msec)draw(run, 2000);
}

static void heal(const struct pool_run *run)
{
	size_t kept = run->sim->registry[1].history != 0 ? draw(run, 2) : 0;

	pool_sim_trace(run->sim->host, kept == 0 ? "heals" : "heals with the other registry", POOL_SIM_STORES);
	pool_sim_heal(run->sim, kept);
}

/* The old hosts return while the recovered one is down, so only the registry can stop them. */
static void fail_heir(struct pool_run *run, struct sim_pool_host *host)
{
	size_t at = (size_t)(host - run->sim->host);

	run->heir_fails_at[at] = 0;
	run->down_until[at] = run->sim->now + 5000;
	pool_sim_crash(host);
	heal(run);
}

static void disturb_registry(struct pool_run *run)
{
	size_t count = run->sim->registry[0].count;
	bool is_lost = count == 0 || draw(run, 2) == 0;

	pool_sim_trace(run->sim->host, is_lost ? "loses the registry" : "rolls back the registry", POOL_SIM_STORES);
	pool_sim_rewind_registry(run->sim, 0, is_lost ? 0 : draw(run, count));
	run->count[is_lost ? LOST : ROLLED_BACK]++;
}

/* Returns true in so many of 600 steps, if the seed has these faults. */
static bool strikes(const struct pool_run *run, unsigned faults, size_t steps)
{
	return (run->faults & faults) == faults && draw(run, 600) < steps;
}

static void inject_fault(struct pool_run *run)
{
	struct sim_pool_host *host = draw_host(run);
	size_t at = (size_t)(host - run->sim->host);

	if (run->restore_at[at] != 0 && run->sim->now >= run->restore_at[at])
		end_outdating(run, host);
	else if (run->heir_fails_at[at] != 0 && run->sim->now >= run->heir_fails_at[at])
		fail_heir(run, host);
	else if (run->down_until[at] != 0 && run->sim->now >= run->down_until[at])
		bring_back(run, host);
	else if (strikes(run, WITH_OLD_DISKS, 4) && run->restore_at[at] == 0)
		begin_outdating(run, host);
	else if (strikes(run, 0, 6))
		pool_sim_crash(host);
	else if (strikes(run, WITH_WIPES, 2))
		wipe_host(run, host);
	else if (strikes(run, 0, 4))
		partition(run, host);
	else if (strikes(run, 0, 4))
		heal(run);
	else if (strikes(run, WITH_OLD_REGISTRIES, 2))
		disturb_registry(run);
	else if (strikes(run, WITH_OLD_DISKS, 4) && run->restore_at[at] == 0)
		pool_sim_copy_disk(&run->snapshot[at], &host->disk);
	else if (strikes(run, WITH_OLD_DISKS, 2))
		restore_host(run, host);
	else if (strikes(run, WITH_REMOVALS, 2))
		remove_host(run, host);
	else if (strikes(run, WITH_RECOVERIES, 100))
		recover_cut_off(run, host);
	else if (strikes(run, 0, 5))
		host->is_disk_full = draw(run, 5) == 0;
	else if (strikes(run, 0, 14))
		drain_or_resume(run, host);
	else if (strikes(run, WITH_FAILING_REPLICAS, 8))
		trouble_replicas(run, host);
	else if (strikes(run, 0, 60) && run->sim->now >= run->down_until[at])
		pool_sim_start(host);
}

/* ---- the end ---- */

static bool is_busy(struct pool_sim *sim)
{
	POOL_SIM_EACH_HOST (host, sim)
		if (host->is_up &&
			(host->tasks > 0 || pool_daemon_is_busy(host) || host->applied < sim->registry[0].count ||
				pool_agent_deadline(&host->agent) < sim->now + 1000))
			return true;
	return sim->now < sim->changed_at + 1000;
}

/* Time passes in longer steps while nothing happens. */
static void stay_calm(struct pool_sim *sim)
{
	for (msec until = sim->now + CALM_FOR; sim->now < until;)
		pool_sim_advance(sim, is_busy(sim) || sim->now % 1000 != 0 ? STEP : 1000);
}

/* While such a host leads, no daemon with a placement can answer a `destroy`, so `adopt` does not end either. */
static bool has_unlisted_line(const struct sim_pool_host *host, size_t n)
{
	struct pool_record record;

	return registry_get(registry_of(&host->registry), host->sim->store[n].generation, &record) &&
		pool_record_find(&record, &host->disk.key) == record.hosts;
}

/* The operator completes the adoptions that have begun, and removes the lines that their records do not need. */
static void finish_adoptions(struct pool_sim *sim)
{
	for (size_t n = 0; n < sim->stores; n++) {
		pool_served_retire(sim, n);
		POOL_SIM_EACH_HOST (host, sim) {
			struct pool_progress client = {.request = {.verb = POOL_ADOPT, .spec = sim->store[n].spec}};

			if (!host->has_line[n])
				continue;
			enum pool_verdict verdict = pool_sim_request(host, &client);

			if (verdict == POOL_DONE || pool_served_may_remove_line(host, n) ||
				(verdict == POOL_AWAITS_CHECK && has_unlisted_line(host, n)))
				pool_served_remove_line(host, n);
		}
	}
}

/* A store without a leader is recovered from its best copy. If it has none, or is a stuck creation, it is destroyed. */
static void rescue_store(struct pool_sim *sim, size_t n)
{
	const struct sim_store *store = &sim->store[n];
	struct pool_progress client = {
		.request = {.verb = POOL_DESTROY_FORCED, .spec = store->spec, .generation = store->generation}};

	if (store->origin == ORIGIN_RETIRED || pool_group_trunk_leader(sim, n))
		return;
	POOL_SIM_EACH_HOST (host, sim)
		if (store->head && pool_group_is_member(host, n) && host->disk.directory[n].last == store->head) {
			pool_group_recover(host, n);
			stay_calm(sim); /* the other stores of that host have restarted too */
			return;
		}
	pool_oracle_check_writes(sim, n);
	(void)pool_sim_request(sim->host, &client);
}

static void check_store(struct pool_sim *sim, size_t n)
{
	const struct registry *registry = registry_of(&sim->host[0].registry);
	const struct sim_store *store = &sim->store[n];
	bool has_tombstone = false, is_led = pool_group_trunk_leader(sim, n) != NULL, is_sound = true;
	size_t copies = 0, complete = 0;
	struct pool_record record;

	POOL_SIM_EACH_HOST (host, sim) {
		const struct sim_directory *directory = &host->disk.directory[n];
		const struct pool_copy *copy = number_table_get(&host->agent.copies, store->generation);

		is_sound &= !copy || (copy->phase == COPY_OPEN && host->replica[n].is_open);
		has_tombstone |= tombstones_have(&host->agent.memory.tombstones, store->generation);
		copies += directory->placement.record.generation != 0;
		complete += directory->last == store->head && pool_log_has_voter(store->head, directory->incarnation);
	}
	bool has_record = registry_get(registry, store->generation, &record);

	if (has_tombstone)
		is_sound = copies == 0 && !has_record && tombstones_have(&registry->tombstones, store->generation);
	else if (is_led || has_record)
		is_sound &= is_led && has_record && record.phase == POOL_LIVE && complete == record.spec.replicas &&
			copies == complete && !pool_record_is_moving(&record) &&
			record.spec.replicas == store->head->settings.replicas &&
			record.spec.quota == store->head->settings.quota;
	POOL_SIM_EACH_HOST (host, sim)
		if (!is_sound && host->disk.directory[n].incarnation != 0)
			pool_sim_trace(host, "has an unfinished copy", n);
	pool_sim_require(sim, is_sound,
		has_tombstone ? "a store with a tombstone has a copy or a record"
			      : "a live store lacks its record, its settings or a replica, or is still moving");
	pool_oracle_check_writes(sim, n);
}

/* A store may lack a replica for want of room, but no copy may still be on its way. */
static void enlarge_hosts(struct pool_sim *sim)
{
	const struct registry *registry = registry_of(&sim->host[0].registry);
	struct pool_record record;
	size_t small = 0;

	POOL_SIM_EACH_HOST (host, sim)
		small += pool_sim_is_small(host);
	if (small == 0)
		return;
	stay_calm(sim);
	for (size_t at = 0; at < registry_count(registry) && registry_at(registry, at, &record); at++) {
		size_t n = pool_sim_find(sim, record.generation);
		bool is_stuck = pool_group_trunk_leader(sim, n) && pool_record_count(&record, POOL_HOST_JOINING) > 0;

		if (is_stuck)
			pool_sim_trace(sim->host, "finds a stuck move", n);
		pool_sim_require(sim, !is_stuck, "a move has neither ended nor been cancelled");
	}
	POOL_SIM_EACH_HOST (host, sim) {
		if (!pool_sim_is_small(host))
			continue;
		pool_sim_crash(host);
		pool_sim_set_small(host, false);
		pool_sim_start(host);
	}
}

static void end_faults(struct pool_sim *sim)
{
	pool_sim_trace(sim->host, "ends the faults", POOL_SIM_STORES);
	pool_sim_heal(sim, 0);
	POOL_SIM_EACH_HOST (host, sim) {
		host->is_disk_full = false;
		host->troubled_until = 0;
		resume(host);
		pool_sim_start(host);
	}
	finish_adoptions(sim);
	stay_calm(sim);
	enlarge_hosts(sim);
	stay_calm(sim);
	pool_sim_advance(sim, POOL_REFUSED_FOR);
	stay_calm(sim);
	finish_adoptions(sim);
	for (size_t n = 0; n < sim->stores; n++)
		pool_oracle_check_quorum(sim, n);
	for (size_t n = 0; n < sim->stores; n++)
		rescue_store(sim, n);
	for (size_t round = 0; round < 3; round++) {
		finish_adoptions(sim);
		stay_calm(sim);
	}
	for (size_t n = 0; n < sim->stores; n++)
		check_store(sim, n);
	POOL_SIM_EACH_HOST (host, sim)
		pool_sim_require(sim, pool_agent_is_settled(&host->agent) && host->tasks == 0 && pool_daemon_has_registry(host),
			"a daemon has not come to rest");
}

static bool has_stray_copy(const struct sim_pool_host *host)
{
	for (size_t n = 0; n < host->sim->stores; n++)
		if (host->disk.directory[n].placement.record.generation != 0 &&
			!registry_has(registry_of(&host->registry), host->sim->store[n].generation))
			return true;
	return false;
}

/* In a sound pool, a drain ends even if its daemon restarts. */
static void drain_host(const struct pool_run *run)
{
	struct pool_sim *sim = run->sim;
	struct sim_pool_host *host = draw_host(run);
	const enum drain_marker *marker = &host->disk.marker;
	const msec restart_at = sim->now + 2000 + STEP * (msec)draw(run, 60), until = sim->now + 10 * CALM_FOR;

	host->disk.marker = draw(run, 2) == 0 ? MARKER_REQUEST : MARKER_REQUEST_FORCED;
	while (sim->now < until && *marker != MARKER_DONE && *marker != MARKER_REFUSED) {
		if (sim->now == restart_at && host->replicas.drain != DRAIN_OFF) {
			pool_sim_crash(host);
			pool_sim_start(host);
		}
		pool_sim_advance(sim, STEP);
	}
	pool_sim_require(sim, *marker == MARKER_DONE || (*marker == MARKER_REFUSED && has_stray_copy(host)),
		"a sound pool has not drained a host");
	for (size_t n = 0; n < sim->stores && *marker == MARKER_DONE; n++) {
		const struct sim_directory *directory = &host->disk.directory[n];

		pool_sim_require(sim,
			directory->placement.record.generation == 0 || !directory->last || directory->last->writes == 0 ||
				!pool_log_has_voter(sim->store[n].head, directory->incarnation),
			"a drained host has a vote");
	}
	resume(host);
	stay_calm(sim);
}

static void pass_time(struct pool_sim *sim, msec span)
{
	for (msec until = sim->now + span; sim->now < until;)
		pool_sim_advance(sim, STEP);
}

/* Returns a live store with three voters, two of which are in `pair`; or sim->stores. */
static size_t find_triple(struct pool_sim *sim, struct sim_pool_host *pair[2])
{
	for (size_t n = 0; n < sim->stores; n++) {
		size_t count = 0;

		if (!pool_group_trunk_leader(sim, n) || sim->store[n].head->voters != 3)
			continue;
		POOL_SIM_EACH_HOST (host, sim)
			if (host->replica[n].is_open)
				pair[count++ % 2] = host;
		return n;
	}
	return sim->stores;
}

/* One host misses a forced destroy, and another is rolled back. Both write to the store, and mostly stop before they learn. */
static void revive_store(struct pool_run *run)
{
	struct pool_sim *sim = run->sim;
	struct sim_pool_host *pair[2] = {};
	const size_t n = find_triple(sim, pair);

	if (n == sim->stores)
		return;
	struct pool_progress client = {
		.request = {.verb = POOL_DESTROY_FORCED, .spec = sim->store[n].spec, .generation = sim->store[n].generation}};

	pool_sim_copy_disk(&run->snapshot[pair[1] - sim->host], &pair[1]->disk);
	pool_sim_crash(pair[0]);
	for (size_t step = 0; step < 40 && pool_sim_request(pair[1], &client) != POOL_DONE; step++)
		pool_sim_advance(sim, STEP);
	sim->store[n].is_destroyed = tombstones_have(&registry_of(&pair[1]->registry)->tombstones, sim->store[n].generation);
	restore_host(run, pair[1]);
	for (size_t i = 0; i < 2; i++) {
		pair[i]->side = 1;
		pool_sim_start(pair[i]);
	}
	pass_time(sim, 6000);
	pool_group_write(pair[0], n, WRITE_SMALL);
	for (size_t i = 0; i < 2; i++)
		if (draw(run, 4) != 0)
			pool_sim_crash(pair[i]);
	pool_sim_heal(sim, 0);
	for (size_t i = 0; i < 2; i++)
		pool_sim_start(pair[i]);
	stay_calm(sim);
}

/* A third of the pool fails, and one of those hosts returns. */
static void lose_hosts(struct pool_run *run)
{
	struct pool_sim *sim = run->sim;
	const struct registry *registry = registry_of(&sim->host[0].registry);
	struct sim_pool_host *dead = &sim->host[POOL_SIM_HOSTS - 1];
	size_t entries = sim->registry[0].count;
	struct pool_record record;

	sim->tally.heir_leaders = 0; /* the new leader of a recovered store writes its record */
	for (size_t n = 0; n < registry_count(registry); n++)
		run->count[REPAIRS] += registry_at(registry, n, &record) && record.spec.replicas > 1 &&
			pool_record_find(&record, &dead->disk.key) < record.hosts;
	pool_sim_crash(dead);
	pool_sim_crash(dead - 1);
	stay_calm(sim);
	pool_sim_require(sim, sim->registry[0].count <= entries + sim->tally.heir_leaders,
		"a repair has begun while a third of the pool was absent");
	pool_sim_start(dead - 1);
	stay_calm(sim);
	for (size_t n = 0; n < registry_count(registry); n++)
		pool_sim_require(sim,
			registry_at(registry, n, &record) && !pool_record_is_moving(&record) &&
				(record.spec.replicas == 1 || pool_record_find(&record, &dead->disk.key) == record.hosts),
			"a dead host was not replaced");
}

static void count_tally(uint64_t *count, const struct sim_pool_tally *tally)
{
	count[HANDOVERS] += tally->handovers;
	count[RECOVERIES] += tally->recoveries;
	count[GIVEN_UP] += tally->given_up;
	count[OVERSIZED] += tally->oversized;
	count[SET_ASIDE] += tally->set_aside;
	count[LEFTOVERS] += tally->leftovers;
	count[FORKS] += tally->forks;
	count[KEPT_WRITES] += tally->writes[EXCUSE_NONE];
	count[ROLLED_BACK_WRITES] += tally->writes[EXCUSE_ROLLED_BACK];
	count[ABANDONED_WRITES] += tally->writes[EXCUSE_RECOVERED];
	count[REDIRECTED] += tally->redirected;
	count[UNRECORDED_WRITES] += tally->writes[EXCUSE_UNRECORDED];
	count[LATE_WRITES] += tally->late_writes;
	count[CONTINUED] += tally->continued;
	count[FAILED_REPLICAS] += tally->failed_replicas;
	count[SLOW_OPENS] += tally->slow_opens;
	count[REMOVED_LINES] += tally->removed_lines;
	count[DRAINS] += tally->drains;
	count[REFUSED_DRAINS] += tally->refused_drains;
	count[RELEASED] += tally->released;
}

static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct pool_run *run = memory_new(sizeof *run);
	struct pool_sim *sim = run->sim = pool_sim_new(seed);

	run->count = count;
	run->faults = (unsigned)rng_next(&sim->rng) & WITH_ALL;
	sim->is_verbose = is_verbose;

	POOL_SIM_EACH_HOST (host, sim)
		draw_size(run, host);
	for (size_t step = 0; step < FAULT_STEPS && !sim->failure; step++) {
		inject_fault(run);
		if (draw(run, 2) == 0)
			run_client(run, &run->client[draw(run, CLIENTS)]);
		use_stores(run);
		pool_sim_advance(sim, STEP);
	}
	if (!sim->failure)
		end_faults(sim);
	if (!sim->failure && draw(run, 4) == 0)
		drain_host(run);
	if (!sim->failure && run->faults & WITH_OLD_DISKS && draw(run, 4) == 0)
		revive_store(run);
	if (!sim->failure)
		lose_hosts(run);
	count_tally(count, &sim->tally);
	const char *failure = sim->failure;

	pool_sim_free(sim);
	for (size_t i = 0; i < POOL_SIM_HOSTS; i++)
		buffer_fini(&run->snapshot[i].memory);
	memory_free(run);
	return failure;
}

static const struct seed_runner runner = {run_seed, 2000, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "pool_test", option[] = "--seeds", seeds[sizeof "18446744073709551615"];
	char *argv[] = {name, option, seeds, NULL};

	(void)state;
	snprintf(seeds, sizeof seeds, "%" PRIu64, seed_runner_affordable(400));
	assert_int_equal(seed_runner_main(&runner, 3, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
