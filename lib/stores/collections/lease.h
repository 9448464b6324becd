/*
 * lease.h - leases and TTLs: entries that live as long as a process or for a given time, and jobs that workers run.
 *
 *      map, set   an entry under a lease is removed when the lease ends. An element of a set may have several leases
 *      pqueue     a job under a lease is out of the queue. It finishes, or returns at once or after a backoff; after too
 *                 many attempts it is marked as failed (dead-lettered)
 *
 * A state has no clock. The holder renews its lease. The leader (state_ops.due) releases a lease that was not renewed in time.
 * The release names the last renewal that the leader saw, so a renewal that commits first wins.
 *
 * Changing an entry ends its lease, and the holder's next renewal fails. A claim (lease_claim) is the exception: it is only
 * revoked. It cannot be renewed, but its key stays out of the queue until the worker returns it or it expires, even if the job
 * is removed and pushed again. This covers every command that changes a job, and each of those commands keeps its meaning in
 * every state that an older version can reach.
 *
 * Leases and TTLs that have ended leave no trace in the content,
 * the hash or the snapshots.
 */
#ifndef COLLECTIONS_LEASE_H
#define COLLECTIONS_LEASE_H

#include "core/base/id.h"
#include "core/base/time.h"
#include "core/wire/skill.h"

#define LEASE_DURATION 10500                /* msec until a lease expires without a renewal */
#define LEASE_RENEW_EVERY 3000              /* msec */
#define LEASE_HOST_MAX 64                   /* bytes of the holder's host name, which is only displayed */
#define LEASE_SHARED_MAX 4096               /* leases on one element of a set */
#define LEASE_TTL_MAX (UINT64_C(1) << 53)   /* msec */

enum lease_state {
	LEASE_ACTIVE,
	LEASE_BACKOFF,   /* pqueue: the job returns to the queue after `span` */
	LEASE_FAILED,    /* pqueue: no worker gets the job until it is changed */
	LEASE_QUEUED     /* pqueue: the job is in the queue, and was attempted before */
};

enum lease_form {
	LEASE_SINGLE,                 /* from lease_put or HOLD_TAKE. The other forms are always LEASE_ACTIVE */
	LEASE_CLAIMED,                /* from lease_claim */
	LEASE_REVOKED,                /* a claim on a job that was changed or removed since */
	LEASE_SHARED                  /* from lease_join */
};

struct lease {
	enum lease_state state;
	struct id holder;     /* random, and unique to this lease */
	uint64_t renewals;    /* of a job after a failure: may hold lease_failure_pack instead */
	uint32_t span;        /* msec until it expires without a renewal */
	uint32_t tries;       /* attempts of a job that have started */
	uint32_t tries_max;   /* 0: no limit */
	uint8_t shared; /* the shared runs of work/attempt_rule.h; `tries` and `tries_max` include them */
	struct bytes host;    /* borrowed */
	enum lease_form form;
};

/* How the last attempt of a failed job ended. */
#define LEASE_NO_STATUS (-1)
struct lease_failure {
	msec wall;    /* since 1970; 0: unknown */
	int status;   /* 0 to 255, or LEASE_NO_STATUS */
};
/* A failed job needs no count of renewals, so its failure is stored there. Older versions can then still read backups. */
uint64_t lease_failure_pack(struct lease_failure failure);
struct lease_failure lease_failure_unpack(uint64_t renewals);

/* Commands are answered with a result (result.h). NOTHING: the holder has no lease on this key. */

/* map, set: puts the entry under a lease. A set ignores `value`. MISMATCH: `absent` is set, and the key exists. */
struct lease_put {
	struct bytes key, value;
	struct id holder;
	struct bytes host;
	bool absent;
};
void lease_put(struct buffer *out, const struct lease_put *put);
/* set: adds the element and one more lease on it. is_reacquire: the holder has lost an earlier lease; then the
 * outcome is MISMATCH if the element is present without any lease. FULL: it has LEASE_SHARED_MAX leases. */
void lease_join(struct buffer *out, struct bytes key, const struct id *holder, bool is_reacquire);
void lease_renew(struct buffer *out, struct bytes key, const struct id *holder);
void lease_release(struct buffer *out, struct bytes key, const struct lease *seen); /* leader only */
/* Removes the entry, unless it has other leases, or the finished job. MISMATCH: the claim is revoked; nothing was changed. */
void lease_end(struct buffer *out, struct bytes key, const struct id *holder);

/* map, set: puts an entry that expires after `ttl` msec of the store's time, unless it is written again first. */
void lease_put_ttl(struct buffer *out, struct bytes key, struct bytes value, uint64_t ttl);
/* map, set, a query. DONE; count: msec left, or 0 without a TTL. NOTHING: no such key. */
void lease_get_ttl(struct buffer *out, struct bytes key);
/* Wraps a command of map_wire.h or set_wire.h, and has its result. Each key that the command writes gets this
 * TTL in msec. With LEASE_KEEP_LIFETIME, the key keeps its TTL or lease instead. */
#define LEASE_KEEP_LIFETIME 0
void lease_with_lifetime(struct buffer *out, uint64_t ttl, struct bytes command);
void lease_advance_time(struct buffer *out, uint64_t passed); /* leader only: commits the elapsed msec */

/* pqueue: takes the job with the lowest or highest priority; the lowest key breaks ties. DONE with priority, key and value;
 * count: the attempt's number. NOTHING: no job is queued. */
struct lease_take {
	struct id holder;
	bool highest;
	uint32_t tries_max;
	struct bytes host;
};
/* Makes a claim. Never LARGE: a job that does not fit the result is left out, and
 * lease_get_claimed reads it. last_key: break ties at the highest priority by the highest key, as pqueue_take_max does.
 * With tries_max, a claim that expires without any renewal is no attempt, because its result may never have reached the worker.
 * So the worker must renew it before it starts the job. */
void lease_claim(struct buffer *out, const struct lease_take *take, bool last_key);
/* pqueue, a query: DONE with the job that this holder has claimed. NOTHING: the claim is revoked or has ended. */
void lease_get_claimed(struct buffer *out, const struct id *holder);
/* pqueue: returns the job to the queue after `delay` msec. undone: the attempt does not count. MISMATCH: the claim was revoked.
 * It has ended now, and the changed job, if there is one, is in the queue. If the holder's claim has expired and the job has
 * failed for that reason, `undone` queues it again; the outcome is still NOTHING. */
void lease_requeue(struct buffer *out, struct bytes key, const struct id *holder, uint32_t delay, bool undone);
/* Like lease_requeue for an attempt that counts. If the job fails, it keeps the exit status. */
void lease_fail(struct buffer *out, struct bytes key, const struct id *holder, uint32_t delay, uint8_t status);

/* pqueue, a query: lists the ACTIVE, BACKOFF and delayed jobs, or the FAILED ones. after: the previous page's last key;
 * empty: from the start. DONE with one value, a sequence (sequence.h) with five items per job: priority, key, value, host, and
 * tries as a u64 in stored form. count: 1 if there are more. */
void lease_list(struct buffer *out, bool failed, struct bytes after);
/* Like lease_list, but continues after the empty key. */
void lease_list_after_empty(struct buffer *out, bool failed);
/* Like lease_list for FAILED jobs, with a sixth item: a u64 for lease_failure_unpack. after: NULL for the first page. */
void lease_list_failures(struct buffer *out, const struct bytes *after);

#endif
