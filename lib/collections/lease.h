/*
 * lease.h - leases and TTLs: entries that live as long as a process or for a given time, and jobs that workers run.
 *
 *      map, set      an entry under a lease is removed when the lease ends. An element of a set may have several leases
 *      pqueue        a job under a lease is out of the queue. It finishes, or returns at once or after a delay; after too many
 *                    attempts it is marked as failed
 *
 * A state has no clock. The holder renews its lease. The leader (state_ops.due) releases a lease that was not renewed in time. The
 * release names the last renewal that the leader saw, so a renewal that commits first wins.
 *
 * Changing an entry ends its lease, and the holder's next renewal fails. A claim (hold_claim) is the exception: it is only
 * revoked. It cannot be renewed, but its key stays out of the queue until the worker returns it or it expires, even if the job
 * is removed and pushed again. So the rule holds for every command that changes a job, and no such command has changed its
 * meaning for any state that an older version can reach.
 *
 * Every member needs SKILL_HOLDING, and SKILL_JOBS where a command says so. Leases and TTLs that have ended leave no trace in
 * the content, the hash or the snapshots.
 */
#ifndef COLLECTIONS_HOLD_H
#define COLLECTIONS_HOLD_H

#include "base/id.h"
#include "wire/skill.h"

#define HOLD_SPAN 10500              /* msec that a hold lasts without a renewal */
#define HOLD_RENEW_EVERY 3000        /* msec */
#define HOLD_WHO_MAX 64              /* bytes that say who holds, for people */
#define HOLD_SHARED_MAX 4096         /* leases on one element of a set */
#define HOLD_TTL_MAX (UINT64_C(1) << 53)     /* msec */

enum hold_state {
	HOLD_KEPT,
	HOLD_RESTING,                /* pqueue: the item comes back when its span is over */
	HOLD_FAILED,                 /* pqueue: nobody gets the item, until somebody changes it */
	HOLD_FREE		    /* pqueue: the item is in the queue, and was tried before */
};

enum hold_form {
	HOLD_SINGLE,                 /* of hold_put or hold_take. The other forms occur only in the state HOLD_KEPT */
	HOLD_CLAIMED,                /* of hold_claim */
	HOLD_REVOKED,                /* a claim on a job that was changed or removed since */
	HOLD_SHARED                  /* of hold_join */
};

struct hold {
	enum hold_state state;
	struct id holder;            /* a random number, another one for every hold */
	uint64_t renewals;
	uint32_t span;               /* msec without a renewal until it is over */
	uint32_t tries;              /* of an item, that have begun */
	uint32_t tries_max;          /* 0: no bound */
	struct bytes who;            /* borrowed */
	enum hold_form form;
};

/* Commands: answers are results (result.h). NOTHING: the holder does not hold this key (any more). */

/* map, set: puts the entry and holds it. value: ignored by a set. MISMATCH: absent was wanted, and it is there. */
struct hold_put {
	struct bytes key, value;
	struct id holder;
	struct bytes who;
	bool absent;
};
void hold_put(struct buffer *out, const struct hold_put *put);
/*
 * set, with SKILL_JOBS: adds the element and a lease on it, beside the leases that it has. returns: the holder has lost an earlier
 * lease; then the outcome is MISMATCH if the element is present without any lease. FULL: it has HOLD_SHARED_MAX leases.
 */
void hold_join(struct buffer *out, struct bytes key, const struct id *holder, bool returns);
void hold_renew(struct buffer *out, struct bytes key, const struct id *holder);
void hold_release(struct buffer *out, struct bytes key, const struct hold *seen);    /* for the leader */
/* Removes the entry, unless it has other leases, or the finished job. MISMATCH: the claim is revoked; nothing was changed. */
void hold_end(struct buffer *out, struct bytes key, const struct id *holder);

/* map, set: puts an entry that goes when so many msec have passed for the store, unless it is put anew before. */
void hold_put_for(struct buffer *out, struct bytes key, struct bytes value, uint64_t ttl);
/*
 * With SKILL_JOBS: wraps a command of map_wire.h or set_wire.h, and has its result. Each key that the command writes gets this
 * TTL in msec. With HOLD_KEEP_LIFETIME, the key keeps its TTL or lease instead.
 */
#define HOLD_KEEP_LIFETIME 0
void hold_with_lifetime(struct buffer *out, uint64_t ttl, struct bytes command);
void hold_pass(struct buffer *out, uint64_t passed);         /* for the leader: so many msec have passed */

/*
 * pqueue: takes the lowest item, or the highest; of equal priority, the one with the lowest key. DONE with priority, key and value;
 * count: which try this is. NOTHING: no item is free. LARGE: as pqueue_take_min.
 */
struct hold_take {
	struct id holder;
	bool highest;
	uint32_t tries_max;
	struct bytes who;
};
void hold_take(struct buffer *out, const struct hold_take *take);
/*
 * The same as a claim, with SKILL_JOBS. It is never LARGE: a job that does not fit the result is left out of it, and hold_claimed
 * reads it. last_key: of the jobs with the highest priority, take the one with the highest key, as pqueue_take_max does.
 */
void hold_claim(struct buffer *out, const struct hold_take *take, bool last_key);
/* pqueue, a query: DONE with the job that this holder has claimed. NOTHING: the claim is revoked or has ended. */
void hold_claimed(struct buffer *out, const struct id *holder);
/*
 * pqueue: returns the job to the queue after `rest` msec. undone: the attempt does not count. MISMATCH: the claim was revoked. It
 * has ended now, and the changed job, if there is one, is in the queue.
 */
void hold_back(struct buffer *out, struct bytes key, const struct id *holder, uint32_t rest, bool undone);

/*
 * pqueue, a query: items that are KEPT or RESTING, or FAILED. after: the key of the last one seen; empty: from the start. DONE with
 * one value, a sequence (sequence.h) with five items each: priority, key, value, who, and tries as a u64 in stored form. count: 1 if
 * there are more.
 */
void hold_list(struct buffer *out, bool failed, struct bytes after);
/* The same after the empty key, with SKILL_JOBS. */
void hold_list_after_empty(struct buffer *out, bool failed);

#endif
