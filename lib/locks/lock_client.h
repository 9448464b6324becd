/*
 * lock_client.h - the client of a distributed lock (lock_state.h): which request to send next, and when a command may run.
 *
 * The lock is a lease. Times are only compared on a single host's clock:
 *
 *     holder     sends a renewal at s. Once it is applied, the command may run until s + LOCK_CLIENT_LEASE, and is killed
 *                by s + LOCK_CLIENT_LEASE + grace
 *     leader     applies that renewal at some t >= s, and does not expire the holder before t + LOCK_EXPIRY (lock_clock.h)
 *     successor  waits for the holder's grace plus a margin before it runs anything
 *
 * One request is in flight at a time. Every reply carries the lock's full state, so a lost request is simply retried:
 *
 *     quorum check (lock_client_trusts)  ->  ACQUIRE, until granted  ->  RENEW  ->  RELEASE
 *
 * After each quorum check, a client whose command is not running starts again with ACQUIRE. The caller's clock must keep
 * running while the host is suspended.
 */
#ifndef COLLECTIONS_LOCKER_H
#define COLLECTIONS_LOCKER_H

#include "base/time.h"
#include "locks/lock_state.h"
#include "groups/group.h"

#define LOCKER_LEASE 10000           /* msec, counted from sending a renewal */
#define LOCKER_TRY_WAIT_MAX 10000    /* msec: the longest grace of an expired holder that `is_try` waits for */

struct locker_options {
	struct bytes name;               /* of the lock; borrowed */
	struct id owner;                 /* random id of this client */
	uint64_t token;                  /* lowest fencing token: above all earlier ones of this host, and at least its wall clock */
	msec grace;        /* how long the command may outlive the lease */
	bool tries;        /* fail instead of queueing */
};

struct locker {     /* private, except for the fields marked "readable" */
	struct locker_options options;
	msec began_at;
	bool asks;         /* a request awaits its reply */
	msec asked_at;                   /* of the last request */
	msec ask_at;       /* of the next request */
	bool agrees;       /* the current server passed the quorum check */
	bool looks_anew;                 /* readable: every server has failed, so the search restarts */
	bool moves;
	bool entered;                    /* the servers may list us as holder or waiter */
	bool has_old_server;             /* a lock server has an older version, which never clears a wait */
	bool woken;        /* a grant was announced since the last request */
	bool is_ours;
	bool runs;         /* the command */
	bool has_run;                    /* the command was started, so all earlier holders' commands have ended */
	bool is_lost;                    /* the lease was lost while the command ran */
	uint64_t token;                  /* readable: the command's fencing token, once it may run */
	msec lease_until;                /* readable */
	msec run_at;       /* when an expired holder's command has certainly ended */
	msec release_by;                 /* MSEC_NEVER: not releasing yet */
	bool is_over;                    /* readable: no request is left to send */
};

void locker_init(struct locker *locker, msec now, const struct locker_options *options);

/* ---- actions ---- */

enum locker_wish {
	LOCKER_WAITS,                    /* for a reply, or until lock_client_deadline */
	LOCKER_ASKS,       /* request the server's group status, then call lock_client_on_status */
	LOCKER_ORDERS,                   /* send *proposal, then call lock_client_on_reply */
	LOCKER_MOVES,                    /* switch to another server, then call lock_client_failed_over */
	LOCKER_LOOKS_ANEW                /* search all servers again, and resubscribe to grants */
};
enum locker_wish locker_next(struct locker *locker, msec now, struct lock_command *order);
msec locker_deadline(const struct locker *locker, msec now);
void locker_unsent(struct locker *locker);

/* ---- inputs ---- */

void locker_met(struct locker *locker);              /* to another server; cancels the request in flight */
void locker_moved(struct locker *locker, msec now, bool is_another);   /* false: no untried server is left */
void locker_woken(struct locker *locker);            /* the lock was granted to us */
/* The quorum check: returns whether more than half of the named lock servers are among the members. named: their ids; zero if
 * unknown. *missing: index of the first that is not, or `count`. A standby counts once it has log entries, which only it and
 * the leader can report. An observer does not count (lock_server.h). A duplicate id counts once. */
bool locker_trusts(const struct id *named, size_t count, const struct group_member *member, size_t members, size_t *missing);
void locker_hear_group(struct locker *locker, bool agrees);   /* the quorum check passed, and there is a leader */
/* Older lock servers clear a wait only after a client has sat it out. With them, a client with `is_try` must wait too. */
void locker_hear_version(struct locker *locker, bool has_old_server);

enum locker_news {
	LOCKER_NO_NEWS,
	LOCKER_QUEUED,                   /* other clients are ahead */
	LOCKER_RENEWED,                  /* the command may run until lease_until */
	LOCKER_LOST,       /* the lease is lost: the command must stop */
	LOCKER_WAITS_FOR_EVER, /* the last holder's command cannot be stopped; an operator must declare it dead */
	LOCKER_TOO_EARLY, /* with `is_try`: an earlier holder's command may run too long; call lock_client_end */
	LOCKER_REFUSED /* final: the lock is held, its queue is full, or too many locks are in use */
};
/* standing: NULL if the request failed. */
enum locker_news locker_hear(struct locker *locker, msec now, const struct lock_standing *standing);

/* ---- the command ---- */

/* Returns the remaining lease for a command that starts now, or 0 if none may start. */
msec locker_lease(const struct locker *locker, msec now);
void locker_runs(struct locker *locker);
void locker_cannot_end(struct locker *locker); /* The command cannot be killed, so the next holder must wait until it exits. */
/* Releases the lock, or leaves the queue. unknown: the command may still run, so the lease is left to expire instead. */
void locker_end(struct locker *locker, msec now, bool unknown);

#endif
