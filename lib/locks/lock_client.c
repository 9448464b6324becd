/*
 * lock_client.c - see lock_client.h.
 */
#include "locks/lock_client.h"

#define RENEW 2000               /* msec between sending two lease renewals */
#define ASK_AGAIN 5000           /* msec between polls while queued; a grant also wakes the client */
#define SOON 500   /* msec before a failed request is retried */
#define ANSWER_WITHIN 2500       /* msec before failing over to another lock server */
#define MARGIN 500
#define RELEASE_WITHIN 2000

void locker_init(struct locker *locker, msec now, const struct locker_options *options)
{
	*locker = (struct locker){.options = *options, .began_at = now, .token = options->token, .release_by = MSEC_NEVER};
}

/* ---- requests ---- */

static enum lock_verb next_verb(const struct locker *locker)
{
	if (locker->release_by != MSEC_NEVER)
		return LOCK_RELEASE;
	if (locker->is_ours)
		return LOCK_RENEW;
	return locker->options.tries ? LOCK_TRY : LOCK_ACQUIRE;
}

/* Lock servers that lost their disks continue counting from our token_min, so it must also exceed the fencing tokens granted
 * while we waited. It therefore advances with the wall clock, which no holder's token outruns. */
static struct lock_command next_order(struct locker *locker, msec now)
{
	uint64_t by_clock = locker->options.token + (uint64_t)(now - locker->began_at);
	struct lock_command order = {.verb = next_verb(locker),
		.name = locker->options.name,
		.owner = locker->options.owner,
		.token_min = locker->is_ours || locker->token > by_clock ? locker->token : by_clock,
		.grace = (uint64_t)locker->options.grace};

	if (order.verb == LOCK_RELEASE)
		order.renewals = !locker->has_run;   /* the next holder inherits any wait, even one we never saw */
	locker->entered = true;
	locker->woken = false;
	return order;
}

enum locker_wish locker_next(struct locker *locker, msec now, struct lock_command *order)
{
	if (now >= locker->release_by)
		locker->is_over = true;
	if (locker->is_over)
		return LOCKER_WAITS;
	if (locker->moves || (locker->asks && now >= locker->asked_at + ANSWER_WITHIN))
		return LOCKER_MOVES;
	if (locker->asks || now < locker->ask_at)
		return LOCKER_WAITS;
	locker->ask_at = now + SOON;   /* in case the send fails */
	if (locker->looks_anew) {
		locker->looks_anew = false;
		return LOCKER_LOOKS_ANEW;
	}
	locker->asks = true;
	locker->asked_at = now;
	if (!locker->agrees)
		return LOCKER_ASKS;
	*order = next_order(locker, now);
	return LOCKER_ORDERS;
}

msec locker_deadline(const struct locker *locker, msec now)
{
	msec at = msec_min(locker->release_by, locker->asks ? locker->asked_at + ANSWER_WITHIN : locker->ask_at);

	if (locker->runs || locker->release_by != MSEC_NEVER || !locker->is_ours || locker->run_at <= now)
		return at;
	return msec_min(at, locker->run_at);
}

void locker_unsent(struct locker *locker)
{
	locker->asks = false;
}

/* ---- choosing a server ---- */

void locker_met(struct locker *locker)
{
	locker->agrees = locker->asks = false;
	locker->ask_at = locker->is_lost ? MSEC_NEVER : 0;
}

void locker_moved(struct locker *locker, msec now, bool is_another)
{
	locker->agrees = locker->asks = locker->moves = false;
	locker->ask_at = (is_another ? now : locker->asked_at) + SOON;   /* no extra delay after a timeout */
	locker->looks_anew = !is_another;
}

void locker_woken(struct locker *locker)
{
	if (locker->is_ours)
		return;
	locker->woken = true;
	locker->ask_at = 0;
}

/* A standby with an empty log joins any other group that it discovers, so it could count towards a majority in both. */
static bool is_in(const struct group_member *member, size_t members, const struct id *peer)
{
	for (size_t i = 0; i < members; i++)
		if (id_equal(&member[i].member.peer, peer) && member[i].preference != PREFER_OBSERVER)
			return member[i].voter || (member[i].up && member[i].match > 0);
	return false;
}

static bool is_repeated(const struct id *named, size_t at)
{
	for (size_t i = 0; i < at && !id_is_zero(&named[at]); i++)
		if (id_equal(&named[i], &named[at]))
			return true;
	return false;
}

bool locker_trusts(const struct id *named, size_t count, const struct group_member *member, size_t members, size_t *missing)
{
	size_t agreed = 0, servers = 0;

	*missing = count;
	for (size_t i = 0; i < count; i++) {
		bool agrees = is_in(member, members, &named[i]);

		if (is_repeated(named, i))
			continue;
		servers++;
		agreed += agrees;
		if (!agrees && *missing == count)
			*missing = i;
	}
	return agreed * 2 > servers || servers == 0;
}

void locker_hear_group(struct locker *locker, bool agrees)
{
	locker->asks = false;
	locker->agrees = agrees;
	locker->moves = !agrees;
	locker->ask_at = 0;
	/* This may be a new history, where a renewal could take the lock ahead of a holder whose command is running. */
	locker->is_ours = locker->is_ours && locker->runs;
}

void locker_hear_version(struct locker *locker, bool has_old_server)
{
	locker->has_old_server = has_old_server;
}

/* ---- replies ---- */

static bool is_too_early(const struct locker *locker, const struct lock_standing *standing)
{
	if (!locker->options.tries || locker->runs || standing->wait <= LOCKER_TRY_WAIT_MAX)
		return false;
	return !locker->has_old_server || standing->wait >= LOCK_ENDLESS;
}

/* wait: msec for which the command of an expired holder may still run. */
static enum locker_news wait_for_work(struct locker *locker, msec now, uint64_t wait)
{
	bool ends = wait < LOCK_ENDLESS;

	locker->run_at = ends ? now + (msec)wait + MARGIN : MSEC_NEVER;
	return ends ? LOCKER_NO_NEWS : LOCKER_WAITS_FOR_EVER;
}

/* Only a renewal starts the lease: the leader's expiry timer for the grant may have started long ago. */
static enum locker_news held(struct locker *locker, msec now, const struct lock_standing *standing)
{
	if (standing->token != locker->token)
		locker->run_at = 0;   /* a new grant: time waited under the previous one does not count */
	locker->token = standing->token;
	if (!locker->is_ours) {
		locker->is_ours = true;
		locker->lease_until = 0;
		locker->ask_at = 0;
		return LOCKER_NO_NEWS;
	}
	locker->lease_until = locker->asked_at + LOCKER_LEASE;
	locker->ask_at = locker->asked_at + RENEW;
	if (locker->runs)
		return LOCKER_RENEWED;
	if (!standing->is_open) {
		locker->lease_until = locker->run_at = 0;   /* a holder of another history may still run */
		return LOCKER_NO_NEWS;
	}
	if (standing->wait == 0)
		locker->run_at = 0;
	else if (locker->run_at == 0)
		return wait_for_work(locker, now, standing->wait);
	return LOCKER_NO_NEWS;
}

static enum locker_news lost(struct locker *locker)
{
	locker->is_ours = false;
	if (!locker->runs)
		return LOCKER_NO_NEWS;   /* expired before the command started: queue again */
	locker->is_lost = true;
	locker->entered = false;         /* nothing to release */
	locker->ask_at = MSEC_NEVER;
	return LOCKER_LOST;
}

static enum locker_news queued(struct locker *locker, msec now)
{
	locker->ask_at = locker->woken ? 0 : now + ASK_AGAIN;
	return LOCKER_QUEUED;
}

static enum locker_news refused(struct locker *locker, const struct lock_standing *standing)
{
	if (!standing->is_open)
		return LOCKER_NO_NEWS;   /* not open yet: running holders reclaim their locks first */
	locker->is_over = true;
	return LOCKER_REFUSED;
}

enum locker_news locker_hear(struct locker *locker, msec now, const struct lock_standing *standing)
{
	locker->asks = false;
	locker->ask_at = now + SOON;
	if (!standing) {
		locker->agrees = false;
		return LOCKER_NO_NEWS;
	}
	if (locker->release_by != MSEC_NEVER) {
		locker->is_over = true;
		return LOCKER_NO_NEWS;
	}
	if (standing->held && id_equal(&standing->holder, &locker->options.owner))
		return is_too_early(locker, standing) ? LOCKER_TOO_EARLY : held(locker, now, standing);
	if (!standing->is_open && is_too_early(locker, standing))
		return LOCKER_TOO_EARLY;
	if (locker->is_ours)
		return lost(locker);
	return standing->queued ? queued(locker, now) : refused(locker, standing);
}

/* ---- the command ---- */

msec locker_lease(const struct locker *locker, msec now)
{
	bool may_run = locker->is_ours && !locker->runs && locker->release_by == MSEC_NEVER && now >= locker->run_at;

	return may_run ? msec_max(locker->lease_until - now, 0) : 0;
}

void locker_runs(struct locker *locker)
{
	locker->runs = locker->has_run = true;
}

void locker_cannot_end(struct locker *locker)
{
	locker->options.grace = MSEC_NEVER;
}

void locker_end(struct locker *locker, msec now, bool unknown)
{
	locker->runs = false;
	locker->release_by = now + RELEASE_WITHIN;
	locker->ask_at = 0;
	locker->asks = false;            /* ignore the reply to the request in flight */
	locker->is_over = unknown || !locker->entered;
}
