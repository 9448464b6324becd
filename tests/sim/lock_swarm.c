/*
 * lock_swarm.c - runs one seed of the lock simulation; see lock_sim.h.
 *
 *     safety     servers and hosts are partitioned, paused, killed and restarted while many clients contend for few locks
 *     heal       all faults end
 *     liveness   every client gets its lock, and grants never stall for longer than the last holder may need
 *     departure  the visitors stop gracefully and one named server is retired; locks are still granted without them
 *
 * Invariants: no command starts while another runs under the same lock, and fencing tokens strictly increase. When the servers
 * lose their disks, commands whose clients could not renew in time are exempt, as the manual states. After `recover`, only
 * commands with a longer grace than the survivor had recorded are exempt.
 */
#include "tests/sim/lock_sim.h"

#include <inttypes.h>
#include <string.h>

#include "core/base/memory.h"

#define SAFETY_MAX 400000000      /* usec */
#define LIVENESS_MAX 3000000000
#define STALL_MAX 20000000        /* usec on top of the grace: an expiry, an election and the margins */
#define RECLAIM_WITHIN 12000000   /* usec without faults after all servers lost their state */
#define JOINED_WITHIN 5000000     /* usec without faults in which servers find the history of a survivor */
#define SETTLED_WITHIN 15000000   /* usec in which the leader adjusts the voters */
#define ROLLBACK_HOSTS_MAX 8
#define RECOVERIES_MAX 4
#define KILLED_MAX 20             /* clients; each killed waiter costs a lease expiry */

enum lock_fault {
	LOCK_FAULT_APART,
	LOCK_FAULT_ISOLATE,
	LOCK_FAULT_MEND,
	LOCK_FAULT_CRASH,
	LOCK_FAULT_POWER_LOSS,
	LOCK_FAULT_RESTART,
	LOCK_FAULT_WIPE,
	LOCK_FAULT_FORGET,
	LOCK_FAULT_STOP_SERVER,
	LOCK_FAULT_CUT_HOSTS,
	LOCK_FAULT_CUT_HOLDER,
	LOCK_FAULT_STOP_HOLDER,
	LOCK_FAULT_LATE_HOLDER,
	LOCK_FAULT_END_HOLDER,
	LOCK_FAULT_STOP_CLIENTS,
	LOCK_FAULT_KILL_HOLDER,
	LOCK_FAULT_KILL_CLIENT,
	LOCK_FAULT_STOP_CLEANLY,
	LOCK_FAULT_ADD_SERVER,
	LOCK_FAULT_RETIRE,
	LOCK_FAULT_RECOVER,
	LOCK_FAULTS
};

static const char *const lock_fault_name[LOCK_FAULTS] = {"all keepers apart", "isolate a keeper", "mend", "crash a keeper",
	"power loss", "restart", "wipe a keeper", "all keepers forget", "stop a keeper", "cut hosts", "cut a holder",
	"stop a holder", "a holder hears late, and no more", "who has his turn gives up", "stop lockers", "kill a holder",
	"kill a locker", "stop a server cleanly", "add a server", "retire a server", "recover"};

struct lock_swarm {
	struct world *world;
	struct lockers *lockers;
	struct group_result *result;
	bool on[LOCK_FAULTS];
	usec fault_mean, destroyed_at;
	size_t killed;
	bool has_rollbacks;
	size_t survivor;                 /* LOCK_NONE, or the recovered server; the others are down and may return */
};

static uint64_t draw(struct lock_swarm *swarm, uint64_t below)
{
	return rng_below(&swarm->world->faults, below);
}

static size_t server_count(const struct lock_swarm *swarm)
{
	return swarm->world->options.places;
}

/* ---- the world of a seed ---- */

/* Returns how many servers the hosts name. */
static size_t draw_servers(struct rng *shape, struct world_options *options)
{
	static const uint8_t sizes[] = {1, 3, 3, 3, 3, 3, 5};
	bool durable = group_chance(shape, 85), has_visitors = group_chance(shape, 40);
	size_t named = has_visitors && group_chance(shape, 40) ? 1 : sizes[rng_below(shape, sizeof sizes)];

	options->places = named + (has_visitors ? 2 + rng_below(shape, 3) : 0);
	/* Servers that do not name each other bootstrap alone. */
	options->expect = group_chance(shape, 30) ? 1 : (uint8_t)((named - 1) / 2 + 1);
	for (size_t i = 0; i < options->places; i++)
		options->durable[i] = durable;
	options->terms = (struct group_terms){.timing = raft_timing_lan, .voters_cap = 5, .voters_min = 3, .copies_min = 1};
	options->latency_min = 100;
	options->latency_mean = 200 + (usec)rng_below(shape, 10000);
	options->idle = 2000000 + (usec)rng_below(shape, 8000000);
	options->disk_mean = 100 + (usec)rng_below(shape, 5000);
	options->compact_entries = group_chance(shape, 50) ? 20 + (uint32_t)rng_below(shape, 200) : 0;
	options->keys = 3;
	options->state = "cells";
	options->lockers = true;
	return named;
}

static void draw_clients(struct rng *shape, struct lock_swarm *swarm)
{
	struct lockers *lockers;
	bool clocks = !swarm->on[LOCK_FAULT_FORGET] && !swarm->on[LOCK_FAULT_RECOVER];   /* tokens need exact clocks then */

	lockers = lockers_new(swarm->world, 2 + rng_below(shape, group_chance(shape, 30) ? LOCK_HOSTS_MAX - 2 : 30));
	lockers->locks = 1 + rng_below(shape, LOCKS_MAX);
	lockers->latency = 200 + (usec)rng_below(shape, group_chance(shape, 20) ? 400000 : 20000);
	lockers->think = 1000 + (usec)rng_below(shape, 3000000);
	lockers->work = 1000 + (usec)rng_below(shape, group_chance(shape, 50) ? 20000000 : 500000);
	lockers->grace_max = 1 + (msec)rng_below(shape, group_chance(shape, 30) ? 30000 : 2000);
	for (size_t i = 0; i < lockers->hosts; i++) {
		lockers->host[i].skew = (msec)rng_below(shape, 1000000000);
		lockers->host[i].pace = clocks ? (int64_t)rng_below(shape, 1001) - 500 : 0;
		lockers->host[i].wall_skew = clocks ? (msec)rng_below(shape, 7200000) - 3600000 : 0;
	}
	swarm->lockers = swarm->world->lockers = lockers;
}

/* Returns the number of servers. The manual promises nothing for a sole server or a replaced voter. */
static size_t limit_to_covered_rollbacks(struct lock_swarm *swarm, struct world_options *options)
{
	options->places = options->places == 5 ? 5 : 3;
	options->expect = (uint8_t)options->places;
	for (size_t i = 0; i < options->places; i++)
		options->durable[i] = true;
	swarm->on[LOCK_FAULT_WIPE] = swarm->on[LOCK_FAULT_FORGET] = false;
	swarm->on[LOCK_FAULT_RETIRE] = swarm->on[LOCK_FAULT_RECOVER] = false;
	return options->places;
}

static void open_world(struct lock_swarm *swarm, uint64_t seed, const struct group_how *how)
{
	struct world_options options = {.seed = seed, .log = how->log, .messages = how->log && how->messages};
	struct rng shape;
	size_t named;

	rng_init(&shape, seed ^ 0x10c2);
	named = draw_servers(&shape, &options);
	for (int i = 0; i < LOCK_FAULTS; i++)
		swarm->on[i] = group_chance(&shape, 50);
	swarm->on[LOCK_FAULT_MEND] = swarm->on[LOCK_FAULT_RESTART] = true;
	swarm->on[LOCK_FAULT_FORGET] = group_chance(&shape, 30);
	swarm->on[LOCK_FAULT_RECOVER] = group_chance(&shape, 35);
	swarm->fault_mean = 300000 + (usec)rng_below(&shape, 6000000);
	if (swarm->has_rollbacks)
		named = limit_to_covered_rollbacks(swarm, &options);
	swarm->world = world_new(&options);
	for (size_t i = 0; i < options.places; i++)
		swarm->world->place[i].rate = 999500 + rng_below(&shape, 1001);
	draw_clients(&shape, swarm);
	swarm->lockers->named = named;
	/* Visitors name the first server. The others name each other unless they bootstrap alone. */
	for (size_t i = 0; i < options.places; i++)
		swarm->lockers->server[i].names = i >= named || options.expect == 1
			? i >= named
			: ((UINT64_C(1) << named) - 1) & ~(UINT64_C(1) << i);
}

/* ---- server faults ---- */

static void isolate(struct lock_swarm *swarm, size_t server_id)
{
	for (size_t other = 0; other < server_count(swarm); other++) {
		net_cut(swarm->world, server_id, other, true);
		net_cut(swarm->world, other, server_id, true);
	}
}

/* Until the histories have merged, a majority may depend on one server's state. Wiped, that server could form a second one. */
static bool have_one_history(const struct lock_swarm *swarm)
{
	size_t seen = SIZE_MAX;

	for (size_t i = 0; i < server_count(swarm); i++) {
		size_t history = swarm->world->place[i].shadow.history;

		if (history != SIZE_MAX && seen != SIZE_MAX && history != seen)
			return false;
		seen = history != SIZE_MAX ? history : seen;
	}
	return true;
}

/* Returns whether this server may lose its state now. The others need time to detect the previous loss. */
static bool may_destroy(const struct lock_swarm *swarm, size_t server_id)
{
	const struct world *world = swarm->world;

	/* Wiping the only named server wipes all named servers, which forget_all handles. */
	if (swarm->survivor != LOCK_NONE || (server_id == 0 && swarm->lockers->named == 1))
		return false;
	return world->now > swarm->destroyed_at + world->options.idle + 3000000 && have_one_history(swarm) &&
		world_may_destroy(world, server_id);
}

static void crash(struct lock_swarm *swarm, size_t server_id, bool wipes)
{
	struct world *world = swarm->world;
	bool destroys = wipes || !world->options.durable[server_id] || !world->place[server_id].disk.has_hard;

	if (!world->place[server_id].group || (destroys && !may_destroy(swarm, server_id)))
		return;
	if (destroys)
		swarm->destroyed_at = world->now;
	world_crash(world, server_id, draw(swarm, 2) == 0);
	if (wipes)
		lock_servers_wipe(swarm->lockers, server_id);
}

static void start(struct lock_swarm *swarm, size_t server_id)
{
	bool is_lost = swarm->survivor != LOCK_NONE && server_id != swarm->survivor;

	if (!swarm->world->failed && !swarm->world->place[server_id].group && !is_lost)
		world_start(swarm->world, server_id);
}

static void start_all(struct lock_swarm *swarm)
{
	for (size_t i = 0; i < server_count(swarm); i++)
		start(swarm, i);
}

static void power_loss(struct lock_swarm *swarm)
{
	for (size_t i = 0; i < server_count(swarm); i++)
		if (!swarm->world->options.durable[i] || !swarm->world->place[i].disk.has_hard)
			return;
	for (size_t i = 0; i < server_count(swarm); i++)
		world_crash(swarm->world, i, true);
	swarm->world->saw[SAW_POWER_LOSS]++;
	if (draw(swarm, 2) == 0)
		start_all(swarm);
}

/* A holder that can reach the servers reclaims its lock in time, unless another fault occurs. */
static void forget_all(struct lock_swarm *swarm)
{
	struct world *world = swarm->world;
	bool is_all = draw(swarm, 2) == 0;

	for (size_t i = 0; i < server_count(swarm); i++) {
		world_crash(world, i, true);
		lock_servers_wipe(swarm->lockers, i);
		world->place[i].paused_until = 0;
	}
	swarm->survivor = LOCK_NONE;
	net_heal(world);
	for (size_t i = 0; i < swarm->lockers->hosts; i++) {
		struct lock_host *host = &swarm->lockers->host[i];

		if (!is_all) {
			host->cut = 0;
			host->has_late_reply = false;
		}
		host->job.is_excused = is_all || !host->is_up || host->job.is_ended || host->paused_until > world->now;
		host->is_forgotten = host->job.is_excused && host->lock_client.is_ours;
	}
	world->saw[SAW_KEEPERS_FORGOT]++;
	swarm->destroyed_at = world->now;
	swarm->lockers->quiet_until = is_all ? 0 : world->now + RECLAIM_WITHIN;
	start_all(swarm);
}

static void pause_server(struct lock_swarm *swarm, size_t server_id)
{
	struct place *member = &swarm->world->place[server_id];
	usec until = swarm->world->now + 50000 + (usec)draw(swarm, 15000000);

	member->paused_until = until > member->paused_until ? until : member->paused_until;
	swarm->world->saw[SAW_PAUSE]++;
}

/* ---- operators ---- */

static void stop_cleanly(struct lock_swarm *swarm, size_t server_id, bool retires)
{
	const struct world *world = swarm->world;

	if (world->options.durable[server_id] && world->place[server_id].disk.has_hard)
		lock_servers_stop(swarm->lockers, server_id, retires);
}

static void add_server(struct lock_swarm *swarm, size_t server_id)
{
	if (server_id >= swarm->lockers->named && draw(swarm, 4) == 0)
		swarm->lockers->server[0].names |= UINT64_C(1) << server_id;
	start(swarm, server_id);
}

/* The manual requires the other servers to reach the survivor. Otherwise they would form a second trusted history. */
static void start_after_recovery(struct lock_swarm *swarm)
{
	struct world *world = swarm->world;
	size_t survivor = swarm->survivor;

	if (world->place[survivor].leaving)
		world_crash(world, survivor, false);
	net_heal(world);
	world->place[survivor].paused_until = 0;
	start(swarm, survivor);
	swarm->survivor = LOCK_NONE;
	swarm->destroyed_at = world->now;
	swarm->lockers->quiet_until = world->now + JOINED_WITHIN;
	start_all(swarm);
}

static void excuse_longer_graces(struct lock_swarm *swarm, msec known)
{
	for (size_t i = 0; i < swarm->lockers->hosts; i++) {
		struct lock_host *host = &swarm->lockers->host[i];

		host->job.is_excused |= host->job.grace > known;
		host->is_forgotten |= host->lock_client.is_ours && host->lock_client.options.grace > known;
	}
}

/* The other servers are replaced with empty disks, or they stay down for now and later return with their old history. */
static void recover(struct lock_swarm *swarm)
{
	struct world *world = swarm->world;
	size_t survivor = draw(swarm, swarm->lockers->named);
	bool may_return = draw(swarm, 2) == 0;

	if (swarm->survivor != LOCK_NONE) {
		start_after_recovery(swarm);
		return;
	}
	if (!world->options.durable[survivor] || !world->place[survivor].disk.has_hard || !have_one_history(swarm) ||
		world->saw[SAW_LOCKS_RECOVERED] == RECOVERIES_MAX)
		return;
	for (size_t i = 0; i < server_count(swarm); i++) {
		world_crash(world, i, true);
		if (i != survivor && !may_return)
			lock_servers_wipe(swarm->lockers, i);
	}
	excuse_longer_graces(swarm, lock_servers_recover(swarm->lockers, survivor));
	swarm->survivor = survivor;
	if (may_return)
		start(swarm, survivor);
	else
		start_after_recovery(swarm);
}

/* ---- host faults ---- */

/* Returns a host that holds a lock, or LOCK_NONE. is_running: include hosts whose command has started. */
static size_t holder(struct lock_swarm *swarm, bool is_running)
{
	const struct lockers *lockers = swarm->lockers;
	size_t first = draw(swarm, lockers->hosts);

	for (size_t i = 0; i < lockers->hosts; i++) {
		size_t number = (first + i) % lockers->hosts;

		if (lockers->host[number].is_up && lockers->host[number].lock_client.is_ours &&
			(is_running || !lockers->host[number].job.is_running))
			return number;
	}
	return LOCK_NONE;
}

static void cut_hosts(struct lock_swarm *swarm)
{
	uint64_t cut = draw(swarm, 2) == 0 ? UINT64_MAX : draw(swarm, UINT64_C(1) << server_count(swarm));

	for (size_t i = draw(swarm, 4); i < swarm->lockers->hosts; i += 1 + draw(swarm, 4))
		swarm->lockers->host[i].cut = cut;
}

static void pause_client(struct lock_swarm *swarm, size_t number)
{
	struct lock_host *host = &swarm->lockers->host[number];
	usec until = swarm->world->now + 1000 + (usec)draw(swarm, draw(swarm, 2) == 0 ? 15000000 : 3000000);

	host->paused_until = until > host->paused_until ? until : host->paused_until;
	swarm->world->saw[SAW_LOCKER_STOPPED]++;
}

static void kill_client(struct lock_swarm *swarm, size_t number)
{
	if (swarm->killed >= KILLED_MAX)
		return;
	swarm->killed += swarm->lockers->host[number].is_up;
	lock_host_kill(swarm->lockers, number);
}

static void inflict_on_holder(struct lock_swarm *swarm, enum lock_fault fault)
{
	size_t number = holder(swarm, fault != LOCK_FAULT_END_HOLDER);

	if (number == LOCK_NONE)
		return;
	if (fault == LOCK_FAULT_END_HOLDER)
		lock_host_give_up(swarm->lockers, number);
	else if (fault == LOCK_FAULT_LATE_HOLDER)
		swarm->lockers->host[number].has_late_reply = true;
	else if (fault == LOCK_FAULT_CUT_HOLDER)
		swarm->lockers->host[number].cut = UINT64_MAX;
	else if (fault == LOCK_FAULT_STOP_HOLDER)
		pause_client(swarm, number);
	else
		kill_client(swarm, number);
}

/* ---- all faults ---- */

static void mend(struct lock_swarm *swarm)
{
	net_heal(swarm->world);
	for (size_t i = 0; i < swarm->lockers->hosts; i++)
		swarm->lockers->host[i].cut = 0;
}

static void operate(struct lock_swarm *swarm, enum lock_fault fault, size_t server_id)
{
	if (fault == LOCK_FAULT_ADD_SERVER)
		add_server(swarm, server_id);
	else if (fault == LOCK_FAULT_RECOVER)
		recover(swarm);
	else
		stop_cleanly(swarm, server_id, fault == LOCK_FAULT_RETIRE);
}

static void inflict_on(struct lock_swarm *swarm, enum lock_fault fault, size_t server_id)
{
	switch (fault) {
	case LOCK_FAULT_APART:
		for (size_t i = 0; i < server_count(swarm); i++)
			isolate(swarm, i);
		break;
	case LOCK_FAULT_ISOLATE:
		isolate(swarm, server_id);
		break;
	case LOCK_FAULT_MEND:
		mend(swarm);
		break;
	case LOCK_FAULT_CRASH:
	case LOCK_FAULT_WIPE:
		crash(swarm, server_id, fault == LOCK_FAULT_WIPE);
		break;
	case LOCK_FAULT_POWER_LOSS:
		power_loss(swarm);
		break;
	case LOCK_FAULT_RESTART:
		start(swarm, server_id);
		break;
	case LOCK_FAULT_FORGET:
		if (draw(swarm, 3) == 0)
			forget_all(swarm);
		break;
	case LOCK_FAULT_STOP_SERVER:
		pause_server(swarm, server_id);
		break;
	case LOCK_FAULT_CUT_HOSTS:
		cut_hosts(swarm);
		break;
	case LOCK_FAULT_STOP_CLIENTS:
		for (size_t i = draw(swarm, 20); i < swarm->lockers->hosts; i += 1 + draw(swarm, 20))
			pause_client(swarm, i);
		break;
	case LOCK_FAULT_KILL_CLIENT:
		kill_client(swarm, draw(swarm, swarm->lockers->hosts));
		break;
	case LOCK_FAULT_CUT_HOLDER:
	case LOCK_FAULT_STOP_HOLDER:
	case LOCK_FAULT_LATE_HOLDER:
	case LOCK_FAULT_END_HOLDER:
	case LOCK_FAULT_KILL_HOLDER:
		inflict_on_holder(swarm, fault);
		break;
	case LOCK_FAULT_STOP_CLEANLY:
	case LOCK_FAULT_ADD_SERVER:
	case LOCK_FAULT_RETIRE:
	case LOCK_FAULT_RECOVER:
		operate(swarm, fault, server_id);
		break;
	case LOCK_FAULTS:
		break;
	}
}

static void inflict(struct lock_swarm *swarm)
{
	enum lock_fault fault = (enum lock_fault)draw(swarm, LOCK_FAULTS);
	size_t server_id = draw(swarm, server_count(swarm));

	if (draw(swarm, 3) == 0)
		fault = draw(swarm, 2) == 0 ? LOCK_FAULT_MEND : LOCK_FAULT_RESTART;
	if (!swarm->on[fault] || swarm->world->now < swarm->lockers->quiet_until)
		return;
	world_say(swarm->world, "%s (%zu)", lock_fault_name[fault], server_id);
	swarm->result->faults++;
	inflict_on(swarm, fault, server_id);
}

/* ---- the phases ---- */

/* world_run_until returns early at opportunities for a fault, which this simulation ignores. */
static void run_until(struct lock_swarm *swarm, usec until, uint64_t events)
{
	struct world *world = swarm->world;

	while (!world->failed && world->now < until && world->events < events)
		world_run_until(world, until, events);
}

static void safety(struct lock_swarm *swarm, uint64_t events)
{
	struct world *world = swarm->world;

	if (world->options.expect == 1 && draw(swarm, 2) == 0)
		inflict_on(swarm, draw(swarm, 2) == 0 ? LOCK_FAULT_APART : LOCK_FAULT_ISOLATE,
			draw(swarm, server_count(swarm)));
	for (size_t i = 0; i < server_count(swarm); i++)
		if (i < swarm->lockers->named || draw(swarm, 3) != 0)
			start(swarm, i);
	for (size_t i = 0; i < swarm->lockers->hosts; i++)
		lockers_push(swarm->lockers, world->now + world_exponential(&world->work, swarm->lockers->think), LOCK_BEGIN,
			i);
	while (!world->failed && world->now < SAFETY_MAX && world->events < events) {
		run_until(swarm, world->now + 1000 + world_exponential(&world->faults, swarm->fault_mean), events);
		if (!world->failed)
			inflict(swarm);
	}
}

static void heal(struct lock_swarm *swarm)
{
	struct world *world = swarm->world;

	world_say(world, "heal");
	world->calm = swarm->lockers->held = true;
	mend(swarm);
	if (swarm->survivor != LOCK_NONE)
		start_after_recovery(swarm);
	for (size_t i = 0; i < server_count(swarm); i++)
		if (world->place[i].leaving)
			run_until(swarm, swarm->lockers->server[i].exit_at + 1, UINT64_MAX);
	start_all(swarm);
	for (size_t i = 0; i < server_count(swarm); i++)
		run_until(swarm, world->place[i].paused_until, UINT64_MAX);
	for (size_t i = 0; i < swarm->lockers->hosts; i++)
		run_until(swarm, swarm->lockers->host[i].paused_until, UINT64_MAX);
}

static bool any_job_runs(const struct lock_swarm *swarm)
{
	for (size_t i = 0; i < swarm->lockers->hosts; i++)
		if (swarm->lockers->host[i].job.is_running)
			return true;
	return false;
}

/* Returns a host whose client is still running, or LOCK_NONE. */
static size_t waiting(const struct lock_swarm *swarm)
{
	for (size_t i = 0; i < swarm->lockers->hosts; i++)
		if (swarm->lockers->host[i].is_up)
			return i;
	return LOCK_NONE;
}

static void liveness(struct lock_swarm *swarm)
{
	struct lockers *lockers = swarm->lockers;
	struct world *world = swarm->world;
	usec healed = world->now, pause = 0;

	lockers->granted_at = healed;
	while (!world->failed && waiting(swarm) != LOCK_NONE) {
		run_until(swarm, world->now + 500000, UINT64_MAX);
		if (lockers->has_paused)
			pause = lock_clock_pause((uint64_t)msec_max(lockers->grace_max, LOCK_GRACE_DEFAULT)) * 1000;
		if (any_job_runs(swarm))
			lockers->granted_at = world->now;
		if (world->now > lockers->granted_at + STALL_MAX + pause + 2 * lockers->grace_max * 1000)
			world_fail(world, "liveness: host %zu waits, and nobody got a lock for %" PRId64 " s", waiting(swarm),
				(world->now - lockers->granted_at) / 1000000);
		if (world->now > healed + LIVENESS_MAX)
			world_fail(world, "liveness: host %zu waits for ever", waiting(swarm));
	}
}

static void stop_and_wait(struct lock_swarm *swarm, size_t server_id, bool retires)
{
	world_say(swarm->world, "%s %zu for good", retires ? "retire" : "stop", server_id);
	lock_servers_stop(swarm->lockers, server_id, retires);
	run_until(swarm, swarm->world->now + LOCK_SERVER_LEAVE_MAX * 1000 + 1, UINT64_MAX);
}

static void departure(struct lock_swarm *swarm)
{
	struct lockers *lockers = swarm->lockers;
	struct world *world = swarm->world;
	bool retires = lockers->named >= 3 && swarm->on[LOCK_FAULT_RETIRE];

	if (world->failed || (server_count(swarm) == lockers->named && !retires))
		return;
	run_until(swarm, world->now + SETTLED_WITHIN, UINT64_MAX);
	for (size_t i = lockers->named; i < server_count(swarm) && !world->failed; i++)
		if (!lockers->server[i].machine.record.is_founder && (lockers->server[0].names >> i & 1) == 0)
			stop_and_wait(swarm, i, false);
	if (retires && !world->failed)
		stop_and_wait(swarm, draw(swarm, lockers->named), true);
	lockers->held = false;
	lock_host_begin(lockers, 0);
	lock_host_begin(lockers, 1);
	lockers->held = true;
	liveness(swarm);
}

static void close_world(struct lock_swarm *swarm, struct group_result *out)
{
	out->failed = swarm->world->failed;
	memcpy(out->why, swarm->world->failure, sizeof out->why);
	out->hash = swarm->world->hash;
	out->events = swarm->world->events;
	out->simulated = swarm->world->now;
	out->operations = swarm->lockers->wanted;
	out->acknowledged = swarm->lockers->got;
	memcpy(out->saw, swarm->world->saw, sizeof out->saw);
	world_free(swarm->world);
}

void lock_swarm_run(uint64_t seed, uint64_t events, const struct group_how *how, struct group_result *out)
{
	struct lock_swarm swarm = {.result = out, .survivor = LOCK_NONE};
	usec healed;

	*out = (struct group_result){.state = "locks"};
	open_world(&swarm, seed, how);
	safety(&swarm, events);
	heal(&swarm);
	healed = swarm.world->now;
	liveness(&swarm);
	out->settled_after = swarm.world->now - healed;
	departure(&swarm);
	close_world(&swarm, out);
}

/* ---- rollbacks ---- */

static void run_with_faults(struct lock_swarm *swarm, usec span_max)
{
	struct world *world = swarm->world;
	usec until = world->now + (usec)draw(swarm, (uint64_t)span_max), at;

	while (!world->failed && (at = world->now + 1000 + world_exponential(&world->faults, swarm->fault_mean)) < until) {
		run_until(swarm, at, UINT64_MAX);
		inflict(swarm);
	}
	run_until(swarm, until, UINT64_MAX);
}

static void take_away(struct lock_swarm *swarm, size_t server_id)
{
	uint64_t way = draw(swarm, 3);

	world_say(swarm->world, "take %zu away", server_id);
	if (way == 0)
		stop_cleanly(swarm, server_id, false);
	else if (way == 1)
		crash(swarm, server_id, false);
	else
		isolate(swarm, server_id);
}

/* Going round from the victim, the first half of the other servers misses some grants, and the second half witnesses them. */
static void roll_back_behind_witnesses(struct lock_swarm *swarm, size_t victim)
{
	size_t count = server_count(swarm);

	for (size_t i = 1; i <= count / 2; i++)
		take_away(swarm, (victim + i) % count);
	run_with_faults(swarm, 15000000);
	net_heal(swarm->world);
	for (size_t i = count / 2 + 1; i < count; i++)
		take_away(swarm, (victim + i) % count);
	inflict_on_holder(swarm, LOCK_FAULT_CUT_HOLDER);
	lock_servers_roll_back(swarm->lockers, victim);
	if (draw(swarm, 4) == 0) { /* a clean restart must not hide the rollback */
		start(swarm, victim);
		stop_cleanly(swarm, victim, false);
		run_until(swarm, swarm->world->now + 1000, UINT64_MAX);
	}
	for (size_t i = 0; i <= count / 2; i++)
		start(swarm, (victim + i) % count);
}

static void rollback_round(struct lock_swarm *swarm)
{
	struct world *world = swarm->world;
	size_t victim = draw(swarm, server_count(swarm));

	mend(swarm);
	start_all(swarm);
	if (world->failed)
		return;
	lock_servers_save(swarm->lockers, victim);
	if (draw(swarm, 4) == 0) {
		run_with_faults(swarm, 20000000);
		lock_servers_roll_back(swarm->lockers, victim);
		start(swarm, victim);
	} else {
		roll_back_behind_witnesses(swarm, victim);
	}
	if (draw(swarm, 3) == 0) { /* the witnesses return during the audit, which may lose its leader */
		run_with_faults(swarm, 3000000);
		net_heal(world);
		start_all(swarm);
		run_with_faults(swarm, 1000000);
		if (world_leader(world) < server_count(swarm))
			take_away(swarm, world_leader(world));
	}
	run_with_faults(swarm, 30000000);
}

/* A voter whose committed entries a leader contradicts becomes a new member. If most do, only `recover` helps. */
static bool has_lost_quorum(const struct lock_swarm *swarm)
{
	const struct world *world = swarm->world;

	for (size_t i = 0; i < server_count(swarm); i++) {
		const struct raft *raft = group_raft(world->place[i].group);
		uint64_t written;

		if (raft_last(raft) > 0 &&
			!world_survives(world, raft_configuration(raft, raft_last(raft), &written), LOCK_NONE))
			return true;
	}
	return false;
}

void lock_swarm_run_rollbacks(uint64_t seed, const struct group_how *how, struct group_result *out)
{
	struct lock_swarm swarm = {.result = out, .survivor = LOCK_NONE, .has_rollbacks = true};

	*out = (struct group_result){.state = "locks"};
	open_world(&swarm, seed, how);
	struct lockers *lockers = swarm.lockers;

	lockers->hosts = 2 + draw(&swarm, ROLLBACK_HOSTS_MAX - 1);
	lockers->grace_max = msec_min(lockers->grace_max, LOCK_GRACE_DEFAULT + 1);
	start_all(&swarm);
	run_until(&swarm, SETTLED_WITHIN, UINT64_MAX);
	for (size_t i = 0; i < lockers->hosts; i++) {
		lockers->host[i].wall_skew %= 5000; /* the manual requires clocks within 10 s of each other */
		lockers_push(lockers, swarm.world->now + (usec)draw(&swarm, 8000000), LOCK_BEGIN, i);
	}
	run_with_faults(&swarm, 4000000);
	for (uint64_t rounds = 1 + draw(&swarm, 2); rounds > 0; rounds--)
		rollback_round(&swarm);
	heal(&swarm);
	run_until(&swarm, swarm.world->now + SETTLED_WITHIN, UINT64_MAX);
	if (!swarm.world->failed && has_lost_quorum(&swarm)) {
		recover(&swarm);
		heal(&swarm);
	}
	liveness(&swarm);
	close_world(&swarm, out);
}
