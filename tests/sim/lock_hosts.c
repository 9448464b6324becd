/*
 * lock_hosts.c - see lock_sim.h.
 *
 * A host executes the actions of lock_client.h as cmd/mosaik-group/lock_remote.c does. A command that ignores SIGTERM is killed
 * after its grace. The oracle checks every command that starts.
 */
#include "tests/sim/lock_sim.h"

#include <inttypes.h>

#include "core/base/memory.h"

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

	id.byte[ID_SIZE - 1] = 1; /* zero is the owner of the servers' own commands */
	return id;
}

/* ---- the oracle ---- */

static void began(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];
	size_t other = lockers->runner[host->lock];
	struct world *world = lockers->world;
	bool is_alone = other == LOCK_NONE || !lockers->host[other].job.is_running || lockers->host[other].lock != host->lock;

	/* The grant is from a lost history, and the new history has since granted a higher token, which fences it off. */
	if (host->is_forgotten && host->lock_client.token < lockers->token[host->lock]) {
		world_say(world, "host %zu runs in a turn that is forgotten, lock %s", number, lock_name[host->lock]);
		return;
	}
	if (!is_alone && !lockers->host[other].job.is_excused)
		world_fail(world, "the command of host %zu begins while that of host %zu runs, lock %s", number, other,
			lock_name[host->lock]);
	if (host->lock_client.token <= lockers->token[host->lock])
		world_fail(world, "the command of host %zu gets token %" PRIu64 " after %" PRIu64, number,
			host->lock_client.token, lockers->token[host->lock]);
	lockers->token[host->lock] = host->lock_client.token;
	lockers->runner[host->lock] = number;
	lockers->got++;
	world->saw[SAW_COMMAND_OF_LOCK]++;
	world_mix(world, host->lock_client.token ^ number);
	world_say(world, "host %zu runs, lock %s, token %" PRIu64, number, lock_name[host->lock], host->lock_client.token);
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
	host->job = (struct lock_job){.is_running = true,
		.is_excused = host->is_forgotten,
		.obeys = rng_below(&lockers->rng, 2) == 0,
		.ends_at = now + (lockers->world->calm ? 1 : 1 + world_exponential(&lockers->rng, lockers->work) / 1000),
		.until = now + lease,
		.grace = host->lock_client.options.grace};
	host->count = host->lock_client.token > host->count ? host->lock_client.token : host->count;
	lock_client_started(&host->lock_client);
	arm_job(lockers, number);
}

void lock_host_job(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];
	struct lock_job *job = &host->job;
	msec now = lock_host_clock(lockers, number);

	if (!job->is_running)
		return;
	if (now >= job->until && !job->is_ended) {
		job->is_ended = true;
		lockers->world->saw[SAW_COMMAND_ENDED]++;
	}
	if (now < job->ends_at && !(job->is_ended && (job->obeys || now >= job->until + job->grace))) {
		arm_job(lockers, number);
		return;
	}
	job->is_running = false;
	world_say(lockers->world, "the command of host %zu is over%s", number, job->is_ended ? ", it had to" : "");
	lockers_push(lockers, lockers->world->now + 1, host->is_up ? LOCK_STEP : LOCK_BEGIN, number);
}

/* ---- the lock client ---- */

static void arm(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];
	msec deadline = lock_client_deadline(&host->lock_client, lock_host_clock(lockers, number));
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
static size_t next_server(struct lockers *lockers, size_t number)
{
	size_t count = lockers->world->options.places, first = rng_below(&lockers->rng, count);

	for (size_t i = 0; i < count; i++) {
		size_t server_id = (first + i) % count;

		if ((lockers->host[number].failed >> server_id & 1) == 0 && lock_link_is_up(lockers, number, server_id))
			return server_id;
	}
	return LOCK_NONE;
}

static bool connect_any(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];
	size_t server_id = next_server(lockers, number);

	if (server_id == LOCK_NONE)
		return false;
	host->server_id = server_id;
	host->server_life = lockers->world->place[server_id].life;
	lock_client_connected(&host->lock_client);
	return true;
}

static void fail_over(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];
	bool is_another;

	if (host->server_id != LOCK_NONE)
		host->failed |= UINT64_C(1) << host->server_id;
	lockers->world->saw[SAW_LOCKER_MOVED]++;
	is_another = next_server(lockers, number) != LOCK_NONE;
	lock_client_failed_over(&host->lock_client, lock_host_clock(lockers, number), is_another);
	if (is_another)
		(void)connect_any(lockers, number);
}

static void delay_reply(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];

	host->has_late_reply = false;
	host->paused_until = lockers->world->now + 1000000 + (usec)rng_below(&lockers->rng, 1400000);
	lockers_push(lockers, host->paused_until + 1000, LOCK_CUT, number);
	lockers->world->saw[SAW_HEARD_LATE]++;
}

static void send_request(struct lockers *lockers, size_t number, const struct lock_command *proposal)
{
	struct lock_host *host = &lockers->host[number];

	if (host->server_id == LOCK_NONE)
		lock_client_send_failed(&host->lock_client);
	else
		lock_link_send(lockers, number, proposal);
	if (host->has_late_reply && host->job.is_running && !lockers->held)
		delay_reply(lockers, number);
}

static void run_actions(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];
	struct lock_command proposal;
	enum lock_client_action action;

	while ((action = lock_client_next(&host->lock_client, lock_host_clock(lockers, number), &proposal)) !=
		LOCK_CLIENT_WAIT) {
		if (action == LOCK_CLIENT_FAIL_OVER) {
			fail_over(lockers, number);
		} else if (action == LOCK_CLIENT_REDISCOVER) {
			host->failed = 0;
			host->server_id = LOCK_NONE;
			(void)connect_any(lockers, number);
		} else {
			send_request(lockers, number, action == LOCK_CLIENT_PROPOSE ? &proposal : NULL);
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
	if ((host->lock_client.phase == LOCK_PHASE_RUNNING || host->lock_client.phase == LOCK_PHASE_LOST) &&
		!host->job.is_running)
		lock_client_end(&host->lock_client, now, false);
	if (host->server_id == LOCK_NONE) {
		host->failed = 0;
		(void)connect_any(lockers, number);
	}
	lease = lock_client_lease(&host->lock_client, now);
	if (lease > 0)
		run_job(lockers, number, lease);
	run_actions(lockers, number);
	if (host->lock_client.phase == LOCK_PHASE_OVER)
		finish(lockers, number);
	else
		arm(lockers, number);
}

void lock_host_begin(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];

	if (host->is_up || host->job.is_running || lockers->held)
		return;
	host->is_up = true;
	host->is_forgotten = false;
	host->lock = rng_below(&lockers->rng, lockers->locks);
	host->server_id = LOCK_NONE;
	host->count = host->count + 1 > wall(lockers, number) ? host->count + 1 : wall(lockers, number);
	lock_client_init(&host->lock_client, lock_host_clock(lockers, number),
		&(struct lock_client_options){.name = bytes_of_text(lock_name[host->lock]),
			.owner = lock_host_owner(number, host->life),
			.token = host->count,
			.grace = (msec)rng_below(&lockers->rng, (uint64_t)lockers->grace_max),
			.is_try = rng_below(&lockers->rng, 10) == 0});
	lockers->wanted++;
	lock_host_step(lockers, number);
}

void lock_host_woken(struct lockers *lockers, size_t number)
{
	if (!lockers->host[number].is_up)
		return;
	lock_client_woken(&lockers->host[number].lock_client);
	lock_host_step(lockers, number);
}

void lock_host_on_reply(struct lockers *lockers, const struct lock_message *message)
{
	struct lock_host *host = &lockers->host[message->host];
	msec now = lock_host_clock(lockers, message->host);
	enum lock_client_event event = LOCK_CLIENT_NO_EVENT;

	if (!host->is_up || host->life != message->life || host->request_id != message->request_id ||
		!host->lock_client.in_flight)
		return;
	if (!message->is_proposal)
		lock_client_on_status(&host->lock_client,
			lock_trust_accepts(lock_client_on_history(&host->lock_client, &message->history)
					? message->for_holder
					: message->for_waiter));
	else
		event = lock_client_on_reply(&host->lock_client, now, message->is_known ? &message->standing : NULL);
	if (event == LOCK_CLIENT_TOO_EARLY)
		lock_client_end(&host->lock_client, now, false);
	else if (event == LOCK_CLIENT_RENEWED && !host->job.is_ended)
		host->job.until = host->lock_client.lease_until;
	else if (host->lock_client.phase == LOCK_PHASE_LOST && host->job.is_running && !host->job.is_ended)
		host->job.until = now;
	host->is_forgotten = host->is_forgotten && host->lock_client.is_ours;
	if (host->job.is_running)
		arm_job(lockers, message->host);
	lock_host_step(lockers, message->host);
}

void lock_host_give_up(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];

	if (!host->is_up || host->job.is_running || host->paused_until > lockers->world->now)
		return;
	lockers->world->saw[SAW_LOCKER_GAVE_UP]++;
	lock_client_end(&host->lock_client, lock_host_clock(lockers, number), false);
	lock_host_step(lockers, number);
}

void lock_host_kill(struct lockers *lockers, size_t number)
{
	struct lock_host *host = &lockers->host[number];

	if (!host->is_up)
		return;
	world_say(lockers->world, "the locker of host %zu is killed", number);
	lockers->world->saw[host->job.is_running ? SAW_HOLDER_KILLED : SAW_WAITER_KILLED]++;
	host->paused_until = 0;
	finish(lockers, number);
	if (!host->job.is_running || host->job.is_ended)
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
		lockers->runner[i] = LOCK_NONE;
	return lockers;
}

void lockers_free(struct lockers *lockers)
{
	if (!lockers)
		return;
	for (size_t i = 0; i < GROUP_PLACES_MAX; i++) {
		lock_servers_life_ended(lockers, i);
		buffer_fini(&lockers->server[i].record);
		buffer_fini(&lockers->server[i].saved_record);
		disk_fini(&lockers->server[i].saved_disk);
	}
	memory_free(lockers->message);
	memory_free(lockers);
}
