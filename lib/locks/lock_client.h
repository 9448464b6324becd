/*
 * lock_client.h - whoever wants a lock of the keepers (lock_state.h): what to ask next, and when a command may run.
 *
 * Time is only ever compared on one machine's clock:
 *
 *     holder     sends a renewal at s; it is applied; its command may run until s + LOCKER_LEASE, and is killed at the latest
 *                at s + LOCKER_LEASE + grace
 *     leader     sees that renewal applied at some t >= s, and expires the holder not before t + LOCK_EXPIRY (lock_clock.h)
 *     successor  waits the holder's grace, and some more, before it runs anything
 *
 * One question is under way at a time. Each answer says how the lock stands, so a lost one is simply asked again:
 *
 *     do enough keepers agree?  ->  ACQUIRE, until it is ours  ->  RENEW  ->  RELEASE
 *
 * Whenever keepers are asked anew whether they agree, a locker whose command does not run begins with ACQUIRE again.
 * The clock of the owner goes on while its machine sleeps.
 */
#ifndef COLLECTIONS_LOCKER_H
#define COLLECTIONS_LOCKER_H

#include "base/time.h"
#include "locks/lock_state.h"
#include "groups/group.h"

#define LOCKER_LEASE 10000           /* msec from the sending of a renewal on */
#define LOCKER_TRY_WAIT_MAX 10000    /* msec: the longest grace of an expired holder that a locker with `tries` waits for */

struct locker_options {
	struct bytes name;               /* of the lock; borrowed */
	struct id owner;                 /* a random number of ours */
	uint64_t token;                  /* above all others of this host, and at least its wall clock */
	msec grace;        /* from the end of our right to that of our command */
	bool tries;        /* it is now or never */
};

struct locker {     /* for its own functions, but for what is said to be read */
	struct locker_options options;
	msec began_at;
	bool asks;         /* a question is under way, */
	msec asked_at;                   /* since then */
	msec ask_at;       /* the next one */
	bool agrees;       /* the member that is asked is with more than half of the keepers */
	bool looks_anew;                 /* read: nobody agrees, and all are asked again */
	bool moves;
	bool entered;                    /* the keepers may know us */
	bool has_old_server;             /* a lock server has an older version, which never clears a wait */
	bool woken;        /* since the last question: our turn has come */
	bool is_ours;
	bool runs;         /* our command */
	bool has_run;                    /* it was begun, so the work of all before us is over */
	bool is_lost;                    /* while it ran */
	uint64_t token;                  /* read: of our command, once it may run */
	msec lease_until;                /* read */
	msec run_at;       /* when the work of an expired holder is over */
	msec release_by;                 /* MSEC_NEVER: we want the lock still */
	bool is_over;                    /* read: nothing is left to be asked */
};

void locker_init(struct locker *locker, msec now, const struct locker_options *options);

/* ---- what to ask ---- */

enum locker_wish {
	LOCKER_WAITS,                    /* for an answer, or until locker_deadline */
	LOCKER_ASKS,       /* the member for its group: locker_hear_group */
	LOCKER_ORDERS,                   /* it to carry out *order: locker_hear */
	LOCKER_MOVES,                    /* to ask another member from now on: locker_moved */
	LOCKER_LOOKS_ANEW                /* to look for all members once more, and to follow its turn there */
};
enum locker_wish locker_next(struct locker *locker, msec now, struct lock_command *order);
msec locker_deadline(const struct locker *locker, msec now);
void locker_unsent(struct locker *locker);           /* the question could not be sent */

/* ---- what was heard ---- */

void locker_met(struct locker *locker);              /* another member is up: what was asked before is void */
void locker_moved(struct locker *locker, msec now, bool is_another);   /* false: none is left that was not asked */
void locker_woken(struct locker *locker);            /* the lock has a new holder: us */
/*
 * Whether more than half of the keepers that are named are in a group. named: their ids; zero: one that nobody knows. *missing: the
 * first that is not in it, or `count`. A standby counts once it has entries, which only it and the leader can tell.
 * An observer does not count (lock_server.h). An id that is named twice counts once.
 */
bool locker_trusts(const struct id *named, size_t count, const struct group_member *member, size_t members, size_t *missing);
void locker_hear_group(struct locker *locker, bool agrees);   /* it is trusted, and has a leader */
/* Older lock servers keep a wait until a locker has waited for it. With them, a locker with `tries` has to wait, too. */
void locker_hear_version(struct locker *locker, bool has_old_server);

enum locker_news {
	LOCKER_NO_NEWS,
	LOCKER_QUEUED,                   /* others are before us */
	LOCKER_RENEWED,                  /* our command may go on until lease_until */
	LOCKER_LOST,       /* our command must end: the lock is not ours any more */
	LOCKER_WAITS_FOR_EVER, /* the work of the last holder cannot be ended; an operator may say that it is over */
	LOCKER_TOO_EARLY, /* with `tries`: the work of an earlier holder may run for too long; call locker_end */
	LOCKER_REFUSED /* somebody has the lock, or too many wait, or too many locks are in use: it is over */
};
/* standing: NULL if the member could not say. */
enum locker_news locker_hear(struct locker *locker, msec now, const struct lock_standing *standing);

/* ---- the command ---- */

/* For how long a command may run from now on, until it is renewed; 0: not now. */
msec locker_lease(const struct locker *locker, msec now);
void locker_runs(struct locker *locker);
void locker_cannot_end(struct locker *locker); /* what runs: whoever comes next has to wait until it has ended by itself */
/* What we ran, or wanted to run, is over, and the lock is given back. unknown: nobody knows whether it is, so it must be expired. */
void locker_end(struct locker *locker, msec now, bool unknown);

#endif
