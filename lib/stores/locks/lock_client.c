/*
 * lock_client.c - see lock_client.h.
 */
#include "stores/locks/lock_client.h"

#include "stores/collections/lease_expiry.h"

#define RENEW_EVERY 2000     /* msec between sending two lease renewals */
#define POLL_EVERY 5000      /* msec between polls at the back of a long queue; a grant also wakes the client */
#define POLL_NEXT_EVERY 1000 /* the same for the next holder, whose server may die before it sends the grant */
#define HANDOVER_MIN 10      /* msec; about the shortest time for which a client holds the lock */
#define RETRY_DELAY 500      /* msec before a failed request is retried */
#define REPLY_TIMEOUT 2500   /* msec before failing over to another lock server */
#define SLOW_REPLY_TIMEOUT 4500 /* the same in a slow group; two replies must fit into one lease */
#define MARGIN 500
#define RELEASE_TIMEOUT 2000
#define RELEASE_LATE_TIMEOUT 250   /* msec after the user's deadline */
#define RELEASE_HELD_TIMEOUT 7000   /* msec; enough to fail over twice, which spares the next holder the lease */

static msec lease_of(const struct lock_client *lock_client)
{
	return lock_client->options.lease > 0 ? lock_client->options.lease : LOCK_CLIENT_LEASE;
}

void lock_client_init(struct lock_client *lock_client, msec now, const struct lock_client_options *options)
{
	*lock_client = (struct lock_client){.options = *options,
		.began_at = now,
		.token = options->token,
		.reply_timeout = REPLY_TIMEOUT,
		.release_by = MSEC_NEVER};
}

void lock_client_resume(struct lock_client *lock_client, msec now, const struct id *history)
{
	lock_client_started(lock_client);
	lock_client->is_ours = lock_client->may_be_queued = true;
	lock_client->history = *history;
	lock_client->lease_until = now + lease_of(lock_client); /* an upper bound, which only limits the time for a release */
}

/* ---- requests ---- */

static enum lock_verb next_verb(const struct lock_client *lock_client)
{
	if (lock_client->phase == LOCK_PHASE_RELEASING)
		return LOCK_RELEASE;
	if (lock_client->is_ours)
		return LOCK_RENEW;
	return lock_client->options.is_try ? LOCK_TRY : LOCK_ACQUIRE;
}

/* Lock servers that lost their disks continue counting from our token_min, so it must also exceed the fencing tokens granted
 * while we waited. It therefore advances with the wall clock, which no holder's token outruns. */
static struct lock_command next_proposal(struct lock_client *lock_client, msec now)
{
	uint64_t by_clock = lock_client->options.token + (uint64_t)(now - lock_client->began_at);
	struct lock_command proposal = {.verb = next_verb(lock_client),
		.name = lock_client->options.name,
		.owner = lock_client->options.owner,
		.token_min = lock_client->is_ours || lock_client->token > by_clock ? lock_client->token : by_clock,
		.grace = (uint64_t)lock_client->options.grace};

	if (proposal.verb == LOCK_RENEW && lock_client->options.lease > 0)
		proposal.span = lease_span(lock_client->options.lease);
	if (proposal.verb == LOCK_RELEASE)
		proposal.renewals = !lock_client->has_run;   /* the next holder inherits any wait, even one we never saw */
	lock_client->may_be_queued = true;
	lock_client->woken = false;
	return proposal;
}

/* The quorum check needs no disk, so it still detects a frozen server quickly. */
static msec reply_due_at(const struct lock_client *lock_client)
{
	return lock_client->sent_at + (lock_client->check == LOCK_CHECK_PASSED ? lock_client->reply_timeout : REPLY_TIMEOUT);
}

/* If the quorum has a slow disk, every server replies late, and failing over would discard each reply. `is_try` fails early. */
static void adapt_timeout(struct lock_client *lock_client, msec now)
{
	bool may_wait = lock_client->has_run || !lock_client->options.is_try;
	bool is_late = now - lock_client->sent_at >= REPLY_TIMEOUT / 2;

	lock_client->reply_timeout = may_wait && is_late ? SLOW_REPLY_TIMEOUT : REPLY_TIMEOUT;
}

enum lock_client_action lock_client_next(struct lock_client *lock_client, msec now, struct lock_command *proposal)
{
	if (now >= lock_client->release_by)
		lock_client->phase = LOCK_PHASE_OVER;
	if (lock_client->phase == LOCK_PHASE_OVER)
		return LOCK_CLIENT_WAIT;
	if (lock_client->check == LOCK_CHECK_FAILED || (lock_client->in_flight && now >= reply_due_at(lock_client)))
		return LOCK_CLIENT_FAIL_OVER;
	if (lock_client->in_flight || now < lock_client->send_at)
		return LOCK_CLIENT_WAIT;
	lock_client->send_at = now + RETRY_DELAY;   /* in case the send fails */
	if (lock_client->check == LOCK_CHECK_ALL_FAILED) {
		lock_client->check = LOCK_CHECK_DUE;
		return LOCK_CLIENT_REDISCOVER;
	}
	if (lock_client->phase == LOCK_PHASE_WAITING && now >= lock_client->sent_at + LOCK_CLIENT_LEASE)
		lock_client->is_ours = false; /* a whole pause may have passed: see drop_stale_grant */
	lock_client->in_flight = true;
	lock_client->sent_at = now;
	if (lock_client->check == LOCK_CHECK_DUE)
		return LOCK_CLIENT_GET_STATUS;
	*proposal = next_proposal(lock_client, now);
	return LOCK_CLIENT_PROPOSE;
}

msec lock_client_deadline(const struct lock_client *lock_client, msec now)
{
	msec at = msec_min(lock_client->release_by, lock_client->in_flight ? reply_due_at(lock_client) : lock_client->send_at);

	if (lock_client->phase != LOCK_PHASE_WAITING || !lock_client->is_ours || lock_client->run_at <= now)
		return at;
	return msec_min(at, lock_client->run_at);
}

void lock_client_send_failed(struct lock_client *lock_client)
{
	lock_client->in_flight = false;
}

/* ---- choosing a server ---- */

void lock_client_connected(struct lock_client *lock_client)
{
	if (lock_client->check == LOCK_CHECK_PASSED)
		lock_client->check = LOCK_CHECK_DUE;
	lock_client->in_flight = false;
	lock_client->send_at = lock_client->phase == LOCK_PHASE_LOST ? MSEC_NEVER : 0;
}

void lock_client_failed_over(struct lock_client *lock_client, msec now, bool is_another)
{
	if (lock_client->check == LOCK_CHECK_PASSED)
		adapt_timeout(lock_client, now);
	lock_client->in_flight = false;
	lock_client->send_at = (is_another ? now : lock_client->sent_at) + RETRY_DELAY;   /* no extra delay after a timeout */
	lock_client->check = is_another ? LOCK_CHECK_DUE : LOCK_CHECK_ALL_FAILED;
}

void lock_client_woken(struct lock_client *lock_client)
{
	if (lock_client->is_ours || lock_client->phase == LOCK_PHASE_LOST)
		return;
	lock_client->woken = true;
	lock_client->send_at = 0;
}

void lock_client_on_status(struct lock_client *lock_client, bool is_trusted)
{
	lock_client->in_flight = false;
	lock_client->check = is_trusted ? LOCK_CHECK_PASSED : LOCK_CHECK_FAILED;
	lock_client->send_at = 0;
	/* This may be a new history, where a renewal could take the lock ahead of a holder whose command is running. */
	lock_client->is_ours = lock_client->is_ours && lock_client->phase == LOCK_PHASE_RUNNING;
}

bool lock_client_on_history(struct lock_client *lock_client, const struct id *history)
{
	lock_client->offered = *history;
	return lock_client->has_run && !id_is_zero(history) && id_equal(history, &lock_client->history);
}

/* ---- replies ---- */

static bool is_too_early(const struct lock_client *lock_client, const struct lock_standing *standing)
{
	return lock_client->options.is_try && lock_client->phase != LOCK_PHASE_RUNNING &&
		standing->wait > LOCK_CLIENT_TRY_WAIT_MAX;
}

/* wait: msec for which the command of an expired holder may still run. */
static enum lock_client_event wait_for_work(struct lock_client *lock_client, msec now, uint64_t wait)
{
	bool ends = wait < LOCK_ENDLESS;

	lock_client->run_at = ends ? now + (msec)wait + MARGIN : MSEC_NEVER;
	return ends ? LOCK_CLIENT_NO_EVENT : LOCK_CLIENT_BLOCKED;
}

/* The log may have lost higher tokens before a pause. A command that has not started therefore lets its grant expire. */
static bool drop_stale_grant(struct lock_client *lock_client, const struct lock_standing *standing)
{
	if (lock_client->phase != LOCK_PHASE_WAITING)
		return false;
	if (!standing->is_open && standing->wait > 0)
		lock_client->stale_token = standing->token;
	if (lock_client->stale_token == 0 || standing->token != lock_client->stale_token)
		return false;
	lock_client->is_ours = false;
	return true;
}

/* Only a renewal starts the lease: the leader's expiry timer for the grant may have started long ago. */
static enum lock_client_event held(struct lock_client *lock_client, msec now, const struct lock_standing *standing)
{
	if (drop_stale_grant(lock_client, standing))
		return LOCK_CLIENT_NO_EVENT;
	lock_client->history = lock_client->offered;
	if (standing->token != lock_client->token)
		lock_client->run_at = 0;   /* a new grant: time waited under the previous one does not count */
	lock_client->token = standing->token;
	if (!lock_client->is_ours) {
		lock_client->is_ours = true;
		lock_client->lease_until = 0;
		lock_client->send_at = 0;
		return LOCK_CLIENT_NO_EVENT;
	}
	lock_client->lease_until = lock_client->sent_at + lease_of(lock_client);
	lock_client->send_at = lock_client->sent_at + msec_min(RENEW_EVERY, lease_of(lock_client) / 3);
	if (lock_client->phase == LOCK_PHASE_RUNNING)
		return LOCK_CLIENT_RENEWED;
	if (!standing->is_open) {
		lock_client->lease_until = lock_client->run_at = 0;   /* a holder of another history may still run */
		return LOCK_CLIENT_NO_EVENT;
	}
	if (standing->wait == 0)
		lock_client->run_at = 0;
	else if (lock_client->run_at == 0)
		return wait_for_work(lock_client, now, standing->wait);
	return LOCK_CLIENT_NO_EVENT;
}

static enum lock_client_event lost(struct lock_client *lock_client)
{
	lock_client->is_ours = false;
	if (lock_client->phase == LOCK_PHASE_WAITING)
		return LOCK_CLIENT_NO_EVENT;   /* expired before the command started: queue again */
	lock_client->phase = LOCK_PHASE_LOST;
	lock_client->may_be_queued = false;    /* nothing to release */
	lock_client->send_at = MSEC_NEVER;
	return LOCK_CLIENT_LOST;
}

/* Only a poll detects a dead server. The interval grows no faster than the time that the clients ahead need, so a waiter at
 * any position delays its own handover no longer than the next holder would. */
static msec poll_interval(uint64_t ahead)
{
	uint64_t waiters = ahead > 1 ? ahead - 1 : 0;

	return waiters < (POLL_EVERY - POLL_NEXT_EVERY) / HANDOVER_MIN ? POLL_NEXT_EVERY + (msec)waiters * HANDOVER_MIN
								       : POLL_EVERY;
}

static enum lock_client_event queued(struct lock_client *lock_client, msec now, uint64_t ahead)
{
	lock_client->send_at = lock_client->woken ? 0 : now + poll_interval(ahead);
	return LOCK_CLIENT_QUEUED;
}

static enum lock_client_event refused(struct lock_client *lock_client, const struct lock_standing *standing)
{
	if (!standing->is_open)
		return LOCK_CLIENT_NO_EVENT;   /* not open yet: running holders reclaim their locks first */
	lock_client->phase = LOCK_PHASE_OVER;
	return LOCK_CLIENT_REFUSED;
}

enum lock_client_event lock_client_on_reply(struct lock_client *lock_client, msec now, const struct lock_standing *standing)
{
	lock_client->in_flight = false;
	lock_client->send_at = now + RETRY_DELAY;
	if (!standing) {
		lock_client->check = LOCK_CHECK_DUE;
		return LOCK_CLIENT_NO_EVENT;
	}
	adapt_timeout(lock_client, now);
	if (lock_client->phase == LOCK_PHASE_RELEASING) {
		lock_client->phase = LOCK_PHASE_OVER;
		return LOCK_CLIENT_NO_EVENT;
	}
	if (standing->held && id_equal(&standing->holder, &lock_client->options.owner))
		return is_too_early(lock_client, standing) ? LOCK_CLIENT_TOO_EARLY : held(lock_client, now, standing);
	if (!standing->is_open && is_too_early(lock_client, standing))
		return LOCK_CLIENT_TOO_EARLY;
	if (lock_client->is_ours)
		return lost(lock_client);
	return standing->queued ? queued(lock_client, now, standing->ahead) : refused(lock_client, standing);
}

/* ---- the command ---- */

msec lock_client_lease(const struct lock_client *lock_client, msec now)
{
	bool may_run = lock_client->is_ours && lock_client->phase == LOCK_PHASE_WAITING && now >= lock_client->run_at;

	return may_run ? msec_max(lock_client->lease_until - now, 0) : 0;
}

bool lock_client_has_ample_lease(const struct lock_client *lock_client, msec now)
{
	return lock_client->phase == LOCK_PHASE_RUNNING && lock_client->lease_until - now > lease_of(lock_client) / 3;
}

void lock_client_started(struct lock_client *lock_client)
{
	lock_client->phase = LOCK_PHASE_RUNNING;
	lock_client->has_run = true;
}

void lock_client_cannot_stop(struct lock_client *lock_client)
{
	lock_client->options.grace = MSEC_NEVER;
}

/* A second call, as after a signal, only shortens the time. */
static msec release_deadline(const struct lock_client *lock_client, msec now)
{
	if (lock_client->phase != LOCK_PHASE_RUNNING)
		return msec_min(lock_client->release_by, now + RELEASE_TIMEOUT);
	return msec_max(now + RELEASE_TIMEOUT, msec_min(now + RELEASE_HELD_TIMEOUT, lock_client->lease_until));
}

void lock_client_end(struct lock_client *lock_client, msec now, bool unknown)
{
	lock_client->release_by = release_deadline(lock_client, now);
	lock_client->send_at = 0;
	lock_client->in_flight = false;            /* ignore the reply to the request in flight */
	lock_client->phase = unknown || !lock_client->may_be_queued ? LOCK_PHASE_OVER : LOCK_PHASE_RELEASING;
}

void lock_client_time_out(struct lock_client *lock_client, msec now)
{
	bool is_failing = lock_client->check != LOCK_CHECK_PASSED ||
		(lock_client->in_flight && now - lock_client->sent_at >= RETRY_DELAY);

	lock_client_end(lock_client, now, false);
	if (is_failing)
		lock_client->release_by = now + RELEASE_LATE_TIMEOUT;
}
