/*
 * lock_hosts.c - see lock_sim.h.
 *
 * A host executes the actions of lock_client.h as cmd/mosaik-group/lock_remote.c does. A command that ignores SIGTERM is killed
 * after its grace. The oracle checks every command that starts.
 */
#include "tests/sim/lock_sim.h"

#include <inttypes.h>

#include "base/memory.h"

static const char *const lock_name[LOCKS_MAX] = {"a", "b", "c"};

/* ---- clocks ---- */

msec lock_host_clock(const struct lockers *lockers, size_t number)
{
	const struct lock_host *host = &lockers->host[number];
	usec now = lockers->world->now;

	return host->skew + (now + now / 1000 * host->pace / 1000) / 1000;
}

/* Returns the world time at which the host's clock shows `at`. It may be slightly early; the caller then rearms. */
static usec when(const struct lockers *lockers, size_t number, msec at)
{
	msec left = at - lock_host_clock(lockers, number);

	return lockers->world->now + (left < 1 ? 1000 : left < 10000000 ? left * 1000 : 10000000000);
}

static uint64_t wall(const struct lockers *lockers, size_t number)
{
	return (uint64_t)(1000000000 + lockers->host[number].wall_skew + lockers->world->now / 1000);
}

struct id lock_host_owner(size_t number, uint32_t life)
{
	struct id id = {{(uint8_t)number, (uint8_t)(number >> 8), (uint8_t)life, (uint8_t)(life >> 8), (uint8_t)(life >> 16)}};

	return id;
}

/* ---- the oracle ---- */

static void began(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];
	size_t other = lockers->runner[host->lock];
	struct world *world = lockers->world;
	bool is_alone = other == LOCK_NOBODY || !lockers->host[other].job.runs || lockers->host[other].lock != host->lock;

	/* The grant is from a lost history, and the new history has since granted a higher token, which fences it off. */
	if (host->is_forgotten && host->locker.token < lockers->token[host->lock]) {
		world_say(world, "host %zu runs in a turn that is forgotten, lock %s", number, lock_name[host->lock]);
		return;
	}
	if (!is_alone && !lockers->host[other].job.is_excused)
		world_fail(world, "the command of host %zu begins while that of host %zu runs, lock %s", number, other,
			lock_name[host->lock]);
	if (host->locker.token <= lockers->token[host->lock])
		world_fail(world, "the command of host %zu gets token %" PRIu64 " after %" PRIu64, number, host->locker.token,
			lockers->token[host->lock]);
	lockers->token[host->lock] = host->locker.token;
	lockers->runner[host->lock] = number;
	lockers->got++;
	world->saw[SAW_COMMAND_OF_LOCK]++;
	world_mix(world, host->locker.token ^ number);
	world_say(world, "host %zu runs, lock %s, token %" PRIu64, number, lock_name[host->lock], host->locker.token);
}

/* ---- the command and its guardian ---- */

static void arm_job(struct lockers *lockers, size_t number)
{
	const struct lock_job *job = &lockers->host[number].job;
	msec at = job->is_ended ? job->until + job->grace : job->until;

	lockers_push(lockers, when(lockers, number, msec_min(at, job->ends_at)), LOCK_JOB, number);
}

static void run_job(struct lockers *lockers, size_t number, msec lease)
{
	struct lock_host *host = &lockers->host[number];
	msec now = lock_host_clock(lockers, number);

	began(lockers, number);
	host->job = (struct lock_job){.runs = true,
		.is_excused = host->is_forgotten,
		.obeys = rng_below(&lockers->rng, 2) == 0,
		.ends_at = now + (lockers->world->calm ? 1 : 1 + world_exponential(&lockers->rng, lockers->work) / 1000),
		.until = now + lease,
		.grace = host->locker.options.grace};
	host->count = host->locker.token > host->count ? host->locker.token : host->count;
	locker_runs(&host->locker);
	arm_job(lockers, number);
}

void lock_host_job(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];
	struct lock_job *job = &host->job;
	msec now = lock_host_clock(lockers, number);

	if (!job->runs)
		return;
	if (now >= job->until && !job->is_ended) {
		job->is_ended = true;
		lockers->world->saw[SAW_COMMAND_ENDED]++;
	}
	if (now < job->ends_at && !(job->is_ended && (job->obeys || now >= job->until + job->grace))) {
		arm_job(lockers, number);
		return;
	}
	job->runs = false;
	world_say(lockers->world, "the command of host %zu is over%s", number, job->is_ended ? ", it had to" : "");
	lockers_push(lockers, lockers->world->now + 1, host->is_up ? LOCK_STEP : LOCK_BEGIN, number);
}

/* ---- the lock client ---- */

static void arm(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];
	msec deadline = locker_deadline(&host->locker, lock_host_clock(lockers, number));
	usec at;

	if (deadline == MSEC_NEVER)
		return;
	at = when(lockers, number, deadline);
	if (at >= host->step_at && host->step_at > lockers->world->now)
		return;
	host->step_at = at;
	lockers_push(lockers, at, LOCK_STEP, number);
}

/* Returns a reachable server that has not failed for this host, or LOCK_NONE. */
static size_t next_keeper(struct lockers *lockers, size_t number)
{
	size_t count = lockers->world->options.places, first = rng_below(&lockers->rng, count);

	for (size_t i = 0; i < count; i++) {
		size_t keeper = (first + i) % count;

		if ((lockers->host[number].failed >> keeper & 1) == 0 && lock_keeper_reached(lockers, number, keeper))
			return keeper;
	}
	return LOCK_NOBODY;
}

static bool meet(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];
	size_t keeper = next_keeper(lockers, number);

	if (keeper == LOCK_NOBODY)
		return false;
	host->keeper = keeper;
	host->keeper_life = lockers->world->place[keeper].life;
	locker_met(&host->locker);
	return true;
}

static void go_elsewhere(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];
	bool is_another;

	if (host->keeper != LOCK_NOBODY)
		host->failed |= UINT64_C(1) << host->keeper;
	lockers->world->saw[SAW_LOCKER_MOVED]++;
	is_another = next_keeper(lockers, number) != LOCK_NOBODY;
	locker_moved(&host->locker, lock_host_clock(lockers, number), is_another);
	if (is_another)
		(void)meet(lockers, number);
}

static void hear_late(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];

	host->hears_late = false;
	host->paused_until = lockers->world->now + 1000000 + (usec)rng_below(&lockers->rng, 1400000);
	lockers_push(lockers, host->paused_until + 1000, LOCK_CUT, number);
	lockers->world->saw[SAW_HEARD_LATE]++;
}

static void ask(struct lockers *lockers, size_t number, const struct lock_command *order)
{
	struct lock_host *host = &lockers->host[number];

	if (host->keeper == LOCK_NOBODY)
		locker_unsent(&host->locker);
	else
		lock_keeper_ask(lockers, number, order);
	if (host->hears_late && host->job.runs && !lockers->held)
		hear_late(lockers, number);
}

static void fulfil(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];
	struct lock_command order;
	enum locker_wish wish;

	while ((wish = locker_next(&host->locker, lock_host_clock(lockers, number), &order)) != LOCKER_WAITS) {
		if (wish == LOCKER_MOVES) {
			go_elsewhere(lockers, number);
		} else if (wish == LOCKER_LOOKS_ANEW) {
			host->failed = 0;
			host->keeper = LOCK_NOBODY;
			(void)meet(lockers, number);
		} else {
			ask(lockers, number, wish == LOCKER_ORDERS ? &order : NULL);
		}
	}
}

static void finish(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];

	host->is_up = false;
	host->life++;
	lockers_push(lockers, lockers->world->now + 1 + world_exponential(&lockers->rng, lockers->think), LOCK_BEGIN, number);
}

void lock_host_step(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];
	msec now = lock_host_clock(lockers, number), lease;

	if (!host->is_up)
		return;
	if (host->locker.runs && !host->job.runs)
		locker_end(&host->locker, now, false);
	if (host->keeper == LOCK_NOBODY) {
		host->failed = 0;
		(void)meet(lockers, number);
	}
	lease = locker_lease(&host->locker, now);
	if (lease > 0)
		run_job(lockers, number, lease);
	fulfil(lockers, number);
	if (host->locker.is_over)
		finish(lockers, number);
	else
		arm(lockers, number);
}

void lock_host_begin(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];

	if (host->is_up || host->job.runs || lockers->held)
		return;
	host->is_up = true;
	host->is_forgotten = false;
	host->lock = rng_below(&lockers->rng, lockers->locks);
	host->keeper = LOCK_NOBODY;
	host->count = host->count + 1 > wall(lockers, number) ? host->count + 1 : wall(lockers, number);
	locker_init(&host->locker, lock_host_clock(lockers, number),
		&(struct locker_options){.name = bytes_of_text(lock_name[host->lock]),
			.owner = lock_host_owner(number, host->life),
			.token = host->count,
			.grace = (msec)rng_below(&lockers->rng, (uint64_t)lockers->grace_max),
			.tries = rng_below(&lockers->rng, 10) == 0});
	lockers->wanted++;
	lock_host_step(lockers, number);
}

void lock_host_woken(struct lockers *lockers, size_t number)
{
	if (!lockers->host[number].is_up)
		return;
	locker_woken(&lockers->host[number].locker);
	lock_host_step(lockers, number);
}

void lock_host_hear(struct lockers *lockers, const struct lock_letter *letter)
{
	struct lock_host *host = &lockers->host[letter->host];
	msec now = lock_host_clock(lockers, letter->host);
	enum locker_news news = LOCKER_NO_NEWS;

	if (!host->is_up || host->life != letter->life || host->question != letter->question || !host->locker.asks)
		return;
	if (!letter->is_order)
		locker_hear_group(&host->locker, letter->agrees);
	else
		news = locker_hear(&host->locker, now, letter->is_known ? &letter->standing : NULL);
	locker_hear_version(&host->locker, lockers->world->has_older);
	if (news == LOCKER_TOO_EARLY)
		locker_end(&host->locker, now, false);
	else if (news == LOCKER_RENEWED && !host->job.is_ended)
		host->job.until = host->locker.lease_until;
	else if (host->locker.is_lost && host->job.runs && !host->job.is_ended)
		host->job.until = now;
	host->is_forgotten = host->is_forgotten && host->locker.is_ours;
	if (host->job.runs)
		arm_job(lockers, letter->host);
	lock_host_step(lockers, letter->host);
}

void lock_host_give_up(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];

	if (!host->is_up || host->job.runs || host->paused_until > lockers->world->now)
		return;
	lockers->world->saw[SAW_LOCKER_GAVE_UP]++;
	locker_end(&host->locker, lock_host_clock(lockers, number), false);
	lock_host_step(lockers, number);
}

void lock_host_kill(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];

	if (!host->is_up)
		return;
	world_say(lockers->world, "the locker of host %zu is killed", number);
	lockers->world->saw[host->job.runs ? SAW_HOLDER_KILLED : SAW_WAITER_KILLED]++;
	host->paused_until = 0;
	finish(lockers, number);
	if (!host->job.runs || host->job.is_ended)
		return;
	host->job.until = lock_host_clock(lockers, number);
	lock_host_job(lockers, number);
}

/* ---- lifetime ---- */

struct lockers *lockers_new(struct world *world, size_t hosts)
{
	struct lockers *lockers = memory_new(sizeof *lockers);

	lockers->world = world;
	lockers->hosts = hosts;
	rng_init(&lockers->rng, world->options.seed * 5 + 6);
	for (size_t i = 0; i < LOCKS_MAX; i++)
		lockers->runner[i] = LOCK_NOBODY;
	return lockers;
}

void lockers_free(struct lockers *lockers)
{
	if (!lockers)
		return;
	for (size_t i = 0; i < GROUP_PLACES_MAX; i++) {
		lock_servers_life_ended(lockers, i);
		buffer_fini(&lockers->server[i].record);
	}
	memory_free(lockers->letter);
	memory_free(lockers);
}
