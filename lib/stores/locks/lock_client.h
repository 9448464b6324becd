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
 *     quorum check (lock_trust.h)  ->  ACQUIRE, until granted  ->  RENEW  ->  RELEASE
 *
 * After each quorum check, a client whose command is not running starts again with ACQUIRE. The caller's clock must keep
 * running while the host is suspended.
 *
 * The quorum check does not limit how long a holder stays in a history, because a client does not repeat it while its server
 * answers.
 */
#ifndef LOCKS_LOCK_CLIENT_H
#define LOCKS_LOCK_CLIENT_H

#include "core/base/time.h"
#include "stores/locks/lock_state.h"
#include "consensus/member/group.h"

#define LOCK_CLIENT_LEASE 10000           /* msec, counted from sending a renewal */
#define LOCK_CLIENT_TRY_WAIT_MAX 10000    /* msec: the longest grace of an expired holder that `is_try` waits for */

struct lock_client_options {
	struct bytes name;   /* of the lock; borrowed */
	struct id owner;     /* random id of this client */
	uint64_t token;      /* lowest fencing token: above all earlier ones of this host, and at least its wall clock */
	msec grace;          /* how long the command may outlive the lease */
	msec lease;          /* replaces LOCK_CLIENT_LEASE; 0: it does not. See lease_span */
	bool is_try;         /* fail instead of queueing */
};

enum lock_phase {
	LOCK_PHASE_WAITING,     /* for the lock, or for the end of an earlier holder's command */
	LOCK_PHASE_RUNNING,     /* the command runs under the lease */
	LOCK_PHASE_LOST,        /* the lease is lost, and the command has not ended yet */
	LOCK_PHASE_RELEASING,
	LOCK_PHASE_OVER         /* no request is left to send */
};

enum lock_check {               /* the quorum check of the current server */
	LOCK_CHECK_DUE,
	LOCK_CHECK_PASSED,
	LOCK_CHECK_FAILED,      /* the client must fail over */
	LOCK_CHECK_ALL_FAILED   /* no untried server is left, so the search restarts */
};

struct lock_client {            /* private, except for the fields marked "readable" */
	struct lock_client_options options;
	enum lock_phase phase;  /* readable */
	enum lock_check check;  /* readable */
	msec began_at;
	bool in_flight;         /* a request awaits its reply */
	msec sent_at;           /* of the last request */
	msec send_at;           /* of the next request */
	msec reply_timeout;     /* for a proposal; longer after a late reply */
	bool may_be_queued;     /* the servers may list us as holder or waiter */
	bool woken;             /* a grant was announced since the last request */
	bool is_ours;           /* readable: the servers list us as the holder */
	bool has_run;           /* the command was started, so all earlier holders' commands have ended */
	struct id offered;      /* the history of the current server */
	struct id history;      /* the one that last confirmed our lease; zero: none */
	uint64_t token;         /* readable: the command's fencing token, once it may run */
	uint64_t stale_token; /* of a grant that a pause interrupted before the command started; 0: none */
	msec lease_until;       /* readable */
	msec run_at;            /* when an expired holder's command has certainly ended */
	msec release_by;        /* MSEC_NEVER: not releasing yet */
};

void lock_client_init(struct lock_client *lock_client, msec now, const struct lock_client_options *options);
/* After lock_client_init: continues as the running holder of options.token, which another process acquired in this history. */
void lock_client_resume(struct lock_client *lock_client, msec now, const struct id *history);

/* ---- actions ---- */

enum lock_client_action {
	LOCK_CLIENT_WAIT,         /* for a reply, or until lock_client_deadline */
	LOCK_CLIENT_GET_STATUS,   /* request the server's group status, then call lock_client_on_status */
	LOCK_CLIENT_PROPOSE,      /* send *proposal, then call lock_client_on_reply */
	LOCK_CLIENT_FAIL_OVER,    /* switch to another server, then call lock_client_failed_over */
	LOCK_CLIENT_REDISCOVER    /* search all servers again, and resubscribe to grants */
};
enum lock_client_action lock_client_next(struct lock_client *lock_client, msec now, struct lock_command *proposal);
msec lock_client_deadline(const struct lock_client *lock_client, msec now);
void lock_client_send_failed(struct lock_client *lock_client);

/* ---- inputs ---- */

void lock_client_connected(struct lock_client *lock_client);   /* to another server; cancels the request in flight */
void lock_client_failed_over(struct lock_client *lock_client, msec now, bool is_another); /* false: no untried server is left */
void lock_client_woken(struct lock_client *lock_client); /* the lock was granted to us */
/* Takes the history of each status. Returns whether it holds our command's lease. */
bool lock_client_on_history(struct lock_client *lock_client, const struct id *history);
/* is_trusted: see lock_trust_accepts. */
void lock_client_on_status(struct lock_client *lock_client, bool is_trusted);

enum lock_client_event {
	LOCK_CLIENT_NO_EVENT,
	LOCK_CLIENT_QUEUED, /* other clients are ahead */
	LOCK_CLIENT_RENEWED, /* the command may run until lease_until */
	LOCK_CLIENT_LOST, /* the lease is lost: the command must stop */
	LOCK_CLIENT_BLOCKED, /* the last holder's command cannot be stopped; an operator must declare it dead */
	LOCK_CLIENT_TOO_EARLY, /* with `is_try`: an earlier holder's command may run too long; call lock_client_end */
	LOCK_CLIENT_REFUSED /* final: the lock is held, its queue is full, or too many locks are in use */
};
/* standing: NULL if the request failed. */
enum lock_client_event lock_client_on_reply(struct lock_client *lock_client, msec now, const struct lock_standing *standing);

/* ---- the command ---- */

/* Returns the remaining lease for a command that starts now, or 0 if none may start. */
msec lock_client_lease(const struct lock_client *lock_client, msec now);
void lock_client_started(struct lock_client *lock_client);
/* The command cannot be killed, so the next holder must wait until it exits. */
void lock_client_cannot_stop(struct lock_client *lock_client);
/* Releases the lock, or leaves the queue. unknown: the command may still run, so the lease is left to expire instead. */
void lock_client_end(struct lock_client *lock_client, msec now, bool unknown);
/* Ends a wait at the user's deadline. Only a server that has been answering gets the usual time to dequeue the client. */
void lock_client_time_out(struct lock_client *lock_client, msec now);
/* Whether the command runs with more than a third of its lease left. A failed renewal then needs no warning. */
bool lock_client_has_ample_lease(const struct lock_client *lock_client, msec now);

#endif
