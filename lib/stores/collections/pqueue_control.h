/*
 * pqueue_control.h - the retry policy of a pqueue, its pause, and the errors of its jobs. All need SKILL_V0_8.
 *
 * Workers send the same claim and the same plain failure to every version. After the upgrade, the member that accepts one wraps
 * it in pqueue_governed, which changes it like this:
 *
 *      a claim     A tries_max of 0 selects the queue's limit, and PQUEUE_UNLIMITED selects none. The result has the terms.
 *                  During a pause, the count of NOTHING is that of the ready jobs.
 *      a failure   The queue ignores the worker's delay, and computes one. It is kept in `due`, as for a push with a delay.
 *
 * The pause, the errors and the count of finished jobs are in snapshots and in the hash, but not in backups. A restore keeps
 * the pause and the count of its target.
 */
#ifndef COLLECTIONS_PQUEUE_CONTROL_H
#define COLLECTIONS_PQUEUE_CONTROL_H

#include "core/base/id.h"
#include "core/work/idle_reason.h"
#include "core/work/retry_policy.h"
#include "stores/collections/collection.h"
#include "stores/collections/lease.h"
#include "stores/collections/result.h"

#define PQUEUE_UNLIMITED UINT32_MAX /* as lease_take.tries_max */

/* ---- attempts ---- */

/* Wraps a stamped claim or failure, and has its result. fallback: applies where the settings in the log are unset. */
void pqueue_governed(struct buffer *out, const struct retry_policy *fallback, struct bytes command);
/* The same, and a backoff gets the jitter of work/attempt_rule.h. Needs SKILL_V0_9. */
void pqueue_jittered(struct buffer *out, const struct retry_policy *fallback, struct bytes command);

/* What follows if the attempt of a claim fails. */
struct pqueue_terms {
	uint32_t attempts_max; /* 0: no limit */
	uint32_t backoff; /* msec; positive, and without jitter */
};

/* Reads them from the result of lease_claim or lease_get_claimed. false: the queue lacks the commands of this file. */
bool pqueue_terms_read(const struct result *result, struct pqueue_terms *out);

/* Like lease_fail, with a rejection, a delay or an error text. The text is cut, and is left out if the key leaves no room. */
void pqueue_fail_with(struct buffer *out, struct bytes key, const struct id *holder, const struct work_failure *failure);
/*
 * Queues those of the jobs that wait for their next attempt, with their attempts, and leaves all others alone.
 * keys: a sequence. count: jobs that were queued.
 */
void pqueue_retry_now(struct buffer *out, struct bytes keys);
/* Ends the leases on these keys without an attempt, also those of removed jobs. count: their number. Needs SKILL_V0_9. */
void pqueue_end_leases(struct buffer *out, struct bytes keys);

/* ---- several jobs in one command ---- */

struct pqueue_more {
	struct bytes key; /* of a job that the holder has claimed */
	struct id holder;
	bool highest;
	uint64_t count; /* the size of the batch, including that job; at most BATCH_HELD_MAX */
	uint32_t span; /* msec, as for pqueue_renew_for */
};

/*
 * Renews a claim, and claims the next jobs for the same holder, as far as batch_rule.h allows and they fit the result. Their
 * attempts count as started. DONE with one value, for pqueue_claimed_next. NOTHING: the claim is revoked or has ended.
 */
void pqueue_claim_more(struct buffer *out, const struct pqueue_more *more);

struct pqueue_claimed {
	struct bytes part[PARTS]; /* borrowed, and unchecked */
	uint64_t attempt, token;
};

bool pqueue_claimed_next(struct bytes *rest, struct pqueue_claimed *out); /* false: at the end, or the rest is malformed */

enum pqueue_settlement {
	PQUEUE_RENEWS,
	PQUEUE_ACKNOWLEDGES,
	PQUEUE_FAILS,
	PQUEUE_RELEASES,
	/* These need SKILL_V0_9. */
	PQUEUE_FAILS_IN_BATCH, /* a shared run (work/attempt_rule.h), unless it was the job's last attempt */
	PQUEUE_POSTPONES, /* releases the job, which is delayed by failure.delay */
	PQUEUE_EXTENDS /* renews the lease, and raises its span to failure.delay */
};

void pqueue_lease_put(struct buffer *leases, struct bytes key, const struct id *holder); /* for pqueue_settle */
/*
 * Renews or ends up to BATCH_HELD_MAX leases; the failure is for those that fail. It ends a revoked claim too, unless it
 * renews. DONE with one value, which has a byte for each lease: 1 if it held, and otherwise 0. count: those that held.
 */
void pqueue_settle(struct buffer *out, enum pqueue_settlement settlement, struct bytes leases,
	const struct work_failure *failure);

/*
 * The cycle of a worker in one command: lease_end for each lease (pqueue_lease_put) and then, if all of them held, up to
 * `count` times lease_claim. Both numbers are at most BATCH_HELD_MAX. Each claim advances the holder (pqueue_advance_holder).
 * The claims stop when the result is full. A suspect, or a job that is left out of the result, is only claimed alone.
 * An attempt counts as started at once, except a job's last one, which needs a renewal.
 *
 * DONE, or NOTHING during a pause. count: the ready jobs that are left. The first value has the enum outcome of each
 * lease_end as a byte, and the second is for pqueue_exchanged_next.
 */
void pqueue_exchange(struct buffer *out, struct bytes leases, const struct lease_take *take, uint64_t count);
/* Reads the fencing token and the result of the next claim. false: at the end, or the rest is malformed. */
bool pqueue_exchanged_next(struct bytes *rest, uint64_t *token, struct result *out);

/* ---- the pause ---- */

#define PQUEUE_PAUSE_POLL 100 /* msec between two pqueue_get_pause, because the start of a backoff is no change */

/*
 * During a pause, claims and takes find no job. NOTHING: the queue was in that state already. To wake waiting workers, the
 * end of a pause reports a ready job as put.
 */
void pqueue_pause(struct buffer *out);
void pqueue_resume(struct buffer *out);
/* A query. count: the leases of running jobs, including revoked ones. DONE: the queue is paused. NOTHING: it is not. */
void pqueue_get_pause(struct buffer *out);

/* ---- the state of jobs ---- */

enum pqueue_phase { PQUEUE_IS_READY, PQUEUE_IS_RUNNING, PQUEUE_IS_DELAYED, PQUEUE_HAS_FAILED, PQUEUE_IS_DONE, PQUEUE_PHASES };

struct pqueue_status {
	enum pqueue_phase phase;
	msec ready_at; /* of a delayed job, since 1970; 0: unknown */
};

/* A query like pqueue_get, whose result also has the status. It also finds a done job. */
void pqueue_get_status(struct buffer *out, struct bytes key);
bool pqueue_status_read(const struct result *result, struct pqueue_status *out); /* false: it is malformed */
/* A query like lease_list_failures, with a seventh item: the error text of the last attempt, which may be empty. */
void pqueue_list_errors(struct buffer *out, const struct bytes *after);
/* The same for the delayed jobs, with an eighth item: pqueue_status.ready_at as a u64. */
void pqueue_list_delayed(struct buffer *out, const struct bytes *after);

/* A query, which version 0.8 refuses with ERROR_MALFORMED. IDLE_WITHHELD: a claim would get a job. */
void pqueue_get_idle_reason(struct buffer *out);
enum idle_reason pqueue_idle_reason_read(struct bytes answer); /* IDLE_UNKNOWN if it is malformed */

/* The taken jobs are the running and the delayed ones. */
enum pqueue_selection { PQUEUE_TAKEN_JOBS, PQUEUE_RUNNING_JOBS, PQUEUE_DELAYED_JOBS, PQUEUE_FAILED_JOBS, PQUEUE_DONE_JOBS };

/* A query. DONE with one value: the number of these jobs as a u64. */
void pqueue_count(struct buffer *out, enum pqueue_selection selection);

#endif
