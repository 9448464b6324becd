/*
 * lock_remote.c - see lock_remote.h.
 *
 * locks/lock_client.h decides which request to send next, and when CMD may run.
 */
#include "cmd/mosaik-group/lock_remote.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/memory.h"
#include "cmd/member/lock_service.h"
#include "cmd/mosaik-group/lock_server_list.h"
#include "cmd/mosaik-group/lock_quorum.h"
#include "locks/lock_client.h"
#include "keys/key.h"

#define INTRODUCE_AGAIN 30000    /* msec */
#define ROUND_MAX 15000          /* msec; the remote restarts its round when a dial fails, so the round may never end */
#define TELL_AFTER 2000          /* msec before the reason for waiting is printed */

struct kept_lock {
	struct wanted_lock *lock;
	struct locker locker;
	struct remote *remote;
	struct lock_quorum *quorum;
	struct guardian *guardian;   /* NULL: CMD is not running */
	int signal;                  /* received and not yet forwarded */
	int died_of;                 /* a signal that arrived before CMD started; 0: none */
	int status;

	uint64_t asked;              /* of the last request */
	bool disagree;               /* the last server replied, but failed the quorum check or had no leader */
	const char *missing;         /* a named server that is not in its group; NULL: it only lacks a leader */
	bool lacks_quorum;           /* in this search, a member had no leader or did not answer a command */
	bool is_searching;           /* no command has been answered since searching_since */
	msec searching_since;
	msec introduce_at;           /* servers that fail the check may not have discovered each other */
	bool told;     /* about the missing quorum */
	bool told_queue;             /* about clients ahead in the queue */
	bool told_wait;              /* about an earlier holder's command that may still run */
};

static msec now_of(const struct kept_lock *kept)
{
	return remote_now(kept->remote);
}

/* Releases the lock, or leaves the queue. */
static void end(struct kept_lock *kept, int status)
{
	kept->status = status;
	locker_end(&kept->locker, guardian_clock(), false);
}

/* ---- requests ---- */

static void send(struct kept_lock *kept, const struct client_request *request)
{
	kept->asked = remote_send(kept->remote, request);
	if (kept->asked == 0)
		locker_unsent(&kept->locker);
}

static void send_order(struct kept_lock *kept, const struct lock_command *order)
{
	struct buffer encoded = {0};

	lock_command_encode(order, &encoded);
	send(kept, &(struct client_request){.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&encoded)});
	buffer_fini(&encoded);
}

static void follow(struct kept_lock *kept)
{
	const struct id *owner = &kept->locker.options.owner;

	remote_follow(kept->remote, FOLLOW_CHANGES, 0, bytes_of(owner->byte, sizeof owner->byte));
}

#define RECOVER_TEXT "; if most voters are lost for good, see 'recover --locks' in mosaik-group(1)"

static void tell_disagreement(struct kept_lock *kept)
{
	const struct common *common = &kept->lock->common;
	msec waited = now_of(kept) - remote_started(kept->remote);
	bool gives_up = kept->lock->settings->try && !kept->guardian && waited >= TELL_AFTER &&
		waited >= (common->has_wait ? common->wait : 0);
	const char *advice = kept->lacks_quorum ? RECOVER_TEXT : "";
	char reason[512] = "the lock group has no quorum";

	if (kept->missing)
		snprintf(reason, sizeof reason,
			"%smore than half of the named lock servers must be in the lock group, and %s is not",
			kept->lacks_quorum ? "there is no quorum: " : "", kept->missing);
	if (gives_up) {
		report("no-majority", NULL, "the lock cannot be granted: %s%s", reason, advice);
		kept->status = EXIT_UNAVAILABLE;
		locker_end(&kept->locker, guardian_clock(), true);
	} else if (!kept->told && waited >= TELL_AFTER) {
		warn("waiting: %s%s", reason, advice);
		kept->told = true;
	}
}

/* The server timed out or failed the quorum check. */
static void go_elsewhere(struct kept_lock *kept)
{
	if (!kept->is_searching)
		kept->searching_since = now_of(kept);
	kept->is_searching = true;
	if (kept->locker.agrees) {
		/* A standby can report a leader that has stepped down, so only an answered command proves a quorum. */
		kept->lacks_quorum = true;
		kept->missing = NULL;
	}
	locker_moved(&kept->locker, guardian_clock(), remote_move(kept->remote));
	if (!(kept->disagree && kept->locker.looks_anew) && now_of(kept) - kept->searching_since < ROUND_MAX)
		return;
	if (kept->missing && !kept->guardian && now_of(kept) >= kept->introduce_at) {
		keepers_introduce(&kept->lock->common, &kept->signal);
		kept->introduce_at = now_of(kept) + INTRODUCE_AGAIN;
	}
	tell_disagreement(kept);
}

static void ask(struct kept_lock *kept)
{
	struct lock_command order;
	enum locker_wish wish;

	if (kept->guardian && guardian_cannot_end(kept->guardian))
		locker_cannot_end(&kept->locker);
	while ((wish = locker_next(&kept->locker, guardian_clock(), &order)) != LOCKER_WAITS) {
		if (wish == LOCKER_ASKS) {
			send(kept, &(struct client_request){.kind = REQUEST_STATUS});
		} else if (wish == LOCKER_ORDERS) {
			send_order(kept, &order);
		} else if (wish == LOCKER_MOVES) {
			go_elsewhere(kept);
		} else {
			remote_unfollow(kept->remote);
			follow(kept);
		}
	}
}

/* ---- replies ---- */

static void hear_group(struct kept_lock *kept, const struct client_fact *fact)
{
	struct client_status status;
	bool agrees;

	kept->disagree = fact->reason == OK && client_status_decode(fact->bytes, &status) == OK;
	if (!kept->disagree) {
		locker_hear_group(&kept->locker, false);
		return;
	}
	kept->lacks_quorum |= !status.status.online;
	agrees = lock_quorum_holds(kept->quorum, &status, &kept->missing) && status.status.online;
	if (agrees)
		keepers_remember(&kept->lock->common, kept->lock->are_listed ? &status : NULL);
	client_status_fini(&status);
	locker_hear_group(&kept->locker, agrees);
	locker_hear_version(&kept->locker, !remote_members_have(kept->remote, SKILL_LOCK_SERVERS));
	kept->disagree = !agrees;
}

#define PAUSE_TEXT "the lock servers grant no lock for about %" PRIu64 " s, because holders of an earlier history may still run"
#define WAIT_TEXT "the command of the last holder may still run"

static void too_early(struct kept_lock *kept, const struct lock_standing *standing)
{
	const struct wanted_lock *lock = kept->lock;
	char limit[48] = "";

	if (standing->wait < LOCK_ENDLESS)
		snprintf(limit, sizeof limit, " for up to %" PRIu64 " s", standing->wait / 1000);
	if (standing->is_open || standing->wait >= LOCK_ENDLESS)
		report("busy", NULL, WAIT_TEXT "%s; if it has ended, run 'mosaik-group declare-dead %s%s%s'", limit,
			lock->group, lock->name[0] ? "/" : "", lock->name);
	else
		report("busy", NULL, PAUSE_TEXT, standing->wait / 1000);
	end(kept, EXIT_TEMPORARY);
}

static void tell_wait(struct kept_lock *kept, const struct lock_standing *standing)
{
	if (kept->told_wait || kept->locker.has_run || kept->locker.release_by != MSEC_NEVER ||
		standing->wait <= LOCKER_TRY_WAIT_MAX || standing->wait >= LOCK_ENDLESS)
		return;
	kept->told_wait = !standing->is_open || kept->locker.is_ours;
	if (!standing->is_open)
		warn("waiting: " PAUSE_TEXT, standing->wait / 1000);
	else if (kept->locker.is_ours)
		warn("waiting: " WAIT_TEXT " for up to %" PRIu64 " s%s", standing->wait / 1000,
			kept->lock->settings->try ? "; --try waits, too, because a lock server has an older version" : "");
}

static void refused(struct kept_lock *kept, const struct lock_standing *standing)
{
	const char *taken = kept->lock->settings->try ? "another client holds the lock"
						      : "the maximum number of clients is already waiting for the lock";

	report("busy", NULL, "%s", standing->held ? taken : "the maximum number of locks is in use");
	kept->status = EXIT_TEMPORARY;
}

static void hear_standing(struct kept_lock *kept, const struct client_fact *fact)
{
	const struct wanted_lock *lock = kept->lock;
	const char *slash = lock->name[0] ? "/" : "";
	struct lock_standing standing = {.held = false};
	bool is_known = fact->reason == OK && lock_standing_decode(fact->bytes, &standing) == OK;

	if (is_known)
		kept->is_searching = kept->lacks_quorum = false;
	switch (locker_hear(&kept->locker, guardian_clock(), is_known ? &standing : NULL)) {
	case LOCKER_NO_NEWS:
		tell_wait(kept, &standing);
		break;
	case LOCKER_TOO_EARLY:
		too_early(kept, &standing);
		break;
	case LOCKER_QUEUED:
		if (!kept->told_queue && lock->common.verbose > 0)
			warn("waiting for the lock: %" PRIu64 " ahead in the queue", standing.ahead);
		kept->told_queue = true;
		break;
	case LOCKER_RENEWED:
		guardian_renew(kept->guardian, kept->locker.lease_until);
		break;
	case LOCKER_LOST:
		report("lost", NULL, "the lock '%s%s%s' was lost", lock->group, slash, lock->name);
		kept->status = EXIT_LOST;
		guardian_renew(kept->guardian, 0);
		break;
	case LOCKER_WAITS_FOR_EVER:
		warn("the command of the last holder may still run, and cannot be stopped from here; if it has ended, run 'mosaik-group declare-dead %s%s%s'",
			lock->group, slash, lock->name);
		break;
	case LOCKER_REFUSED:
		refused(kept, &standing);
		break;
	}
}

static void hear(struct kept_lock *kept, const struct client_fact *fact)
{
	bool asked_group = !kept->locker.agrees;

	if (fact->kind == CLIENT_UP) {
		locker_met(&kept->locker);
	} else if (fact->kind == CLIENT_EVENT) {
		locker_woken(&kept->locker);
	} else if (fact->kind == CLIENT_RESULT && kept->locker.asks && fact->ticket == kept->asked) {
		if (asked_group)
			hear_group(kept, fact);
		else
			hear_standing(kept, fact);
	}
}

/* ---- the command ---- */

static void run_command(struct kept_lock *kept)
{
	char token[24];
	uint64_t above;
	msec now = guardian_clock();
	struct guardian_options options = {.argv = kept->lock->argv,
		.lease_until = now + locker_lease(&kept->locker, now),
		.grace = kept->lock->settings->grace,
		.token = token,
		.host_lock = &kept->lock->here};

	if (options.lease_until == now)
		return;
	snprintf(token, sizeof token, "%" PRIu64, kept->locker.token);
	if (local_count_on(&kept->lock->common.network, kept->locker.token, &above) != OK)
		above = 0;           /* harmless: the lock servers also track the token */
	if (guardian_start(runtime_loop(remote_runtime(kept->remote)), &options, &kept->guardian) == OK) {
		locker_runs(&kept->locker);
		return;
	}
	report("command", NULL, "cannot run '%s': %s", kept->lock->argv[0], strerror(errno));
	end(kept, EXIT_WRAPPER);
}

static void watch_command(struct kept_lock *kept)
{
	struct guardian_end last;

	if (!guardian_has_ended(kept->guardian, &last))
		return;
	guardian_free(kept->guardian);
	kept->guardian = NULL;
	if (last.lease_was_over && kept->status != EXIT_LOST)
		report("lost", NULL, "the lock was lost: '%s' was stopped", kept->lock->argv[0]);
	lock_tell_others(&last, kept->lock->argv[0]);
	kept->status = last.lease_was_over || kept->status == EXIT_LOST ? EXIT_LOST : last.status;
	locker_end(&kept->locker, guardian_clock(), last.unknown);
}

static void heed_signal(struct kept_lock *kept)
{
	int number = kept->signal;

	kept->signal = 0;
	if (number == 0)
		return;
	if (kept->guardian) {
		guardian_signal(kept->guardian, number);
		return;
	}
	kept->died_of = number;
	end(kept, 128 + number);
}

/* ---- main loop ---- */

/* Converts guardian time to loop time. The loop's clock stops during suspend, so the offset is recomputed each time. */
static msec on_loop(const struct kept_lock *kept, msec at)
{
	return at == MSEC_NEVER ? MSEC_NEVER : now_of(kept) + at - guardian_clock();
}

static msec due(const struct kept_lock *kept)
{
	msec at = on_loop(kept, locker_deadline(&kept->locker, guardian_clock()));
	bool waits = !kept->guardian && kept->locker.release_by == MSEC_NEVER;

	return waits ? msec_min(at, on_loop(kept, kept->lock->deadline)) : at;
}

static void step(struct kept_lock *kept)
{
	heed_signal(kept);
	if (kept->guardian) {
		watch_command(kept);
	} else if (kept->locker.release_by == MSEC_NEVER && guardian_clock() >= kept->lock->deadline) {
		report("deadline", NULL, "the lock was not acquired within the timeout");
		end(kept, EXIT_DEADLINE);
	} else {
		run_command(kept);
	}
	ask(kept);
}

static struct remote *find_keeper(const struct wanted_lock *lock, bool waits)
{
	return remote_find(&(struct remote_wanted){.common = &lock->common,
		.kind = KEEPER_KIND,
		.name = KEEPER_NAME,
		.missing = "no lock server can be reached: run mosaik-bootstrap on a fixed port",
		.named_by = lock->settings->common.peers.count == 0 ? lock->remembered : NULL,
		.waits = waits,
		.stays = true});
}

static void open_kept(struct kept_lock *kept)
{
	struct keypair pair;

	key_random(&pair);
	locker_init(&kept->locker, guardian_clock(),
		&(struct locker_options){.name = bytes_of(kept->lock->id.byte, sizeof kept->lock->id.byte),
			.owner = pair.public_key,
			.token = lock_count_on(kept->lock),
			.grace = kept->lock->settings->grace,
			.tries = kept->lock->settings->try});
	memory_wipe(&pair, sizeof pair);
	kept->remote = find_keeper(kept->lock, !kept->lock->settings->try);
	remote_deadline(kept->remote, MSEC_NEVER);
	remote_heed(kept->remote, &kept->signal);
	kept->quorum = lock_quorum_open(kept->remote, &kept->lock->common);
	follow(kept);
}

int lock_run_kept(struct wanted_lock *lock)
{
	struct kept_lock kept = {.lock = lock};
	struct client_fact fact;

	if (lock->deadline != MSEC_NEVER)
		lock->common.timeout = msec_max(lock->deadline - guardian_clock(), 1);
	open_kept(&kept);
	do {
		while (remote_take(kept.remote, &fact))
			hear(&kept, &fact);
		step(&kept);
	} while (!kept.locker.is_over && remote_wait(kept.remote, true, due(&kept)));
	lock_quorum_close(kept.quorum);
	kept.status = remote_free(kept.remote, kept.status);
	local_lock_release(&lock->here);
	if (kept.died_of != 0)
		runtime_die_of(kept.died_of);
	return kept.status;
}

int lock_free(const struct wanted_lock *lock)
{
	struct lock_command freeing = {.verb = LOCK_FREE, .name = bytes_of(lock->id.byte, sizeof lock->id.byte)};
	struct remote *remote = find_keeper(lock, false);
	struct lock_standing standing = {.wait = 0};
	struct buffer query = {0}, order = {0};
	struct client_fact answer;
	enum error error;

	lock_query_encode(freeing.name, &freeing.owner, &query);
	lock_command_encode(&freeing, &order);
	error = remote_ask(remote,
		&(struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG, .bytes = buffer_bytes(&query)}, &answer);
	if (error == OK)
		error = lock_standing_decode(answer.bytes, &standing);
	if (error == OK && standing.wait > 0)
		error = remote_ask(remote, &(struct client_request){.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&order)},
			&answer);
	if (error == OK && !standing.is_open && standing.wait > 0)
		warn("the lock servers are paused, and declare-dead does not end the pause");
	buffer_fini(&query);
	buffer_fini(&order);
	return remote_free(remote, error != OK ? remote_outcome(remote, error) : standing.wait > 0 ? EXIT_YES : EXIT_NO);
}
