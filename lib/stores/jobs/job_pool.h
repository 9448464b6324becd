/*
 * job_pool.h - the decisions of a worker that runs one or more jobs of a pqueue at once, each under a lease.
 *
 * The inputs are answers, changes, exits of commands and the time, by a clock that advances during suspend. The driver sends
 * the requests and runs the commands. Each slot has at most one request in flight, and goes through these states:
 *
 *      FREE -> CLAIMING -> FETCHING -> WAITING -> RUNNING -> ACKNOWLEDGING -> SWEEPING -> RETURNING -> FREE
 *
 * FETCHING reads a job that did not fit the result, or whose claim was not answered. SWEEPING lasts until the command's child
 * processes have ended or were spared, so that no process of an attempt is left when the job returns to the queue.
 * A claim is never sent twice. All other requests are idempotent, and are repeated until they are answered.
 *
 * While its breaker is open, the pool starts one job after each pause, and yields to other workers. A suspect waits until the
 * other slots are free, and keeps them free. See collections/pqueue_workers.h.
 *
 * A batch is a list of slots that run one command, and are swept together. The functions under "commands" take its first slot.
 * Each of its jobs has its own lease. While a batch waits, the pool polls for a pause, and then returns its jobs.
 *
 * At the end of options.idle, an empty claim is followed by a query for its reason. The pool idles unless a job is ready then.
 *
 * With options.exchanges, and once a claim has shown that the queue has pqueue_exchange, the acknowledgements and claims that
 * are due share one request and its ticket. The pool never claims more jobs than it can start after the answer.
 */
#ifndef JOBS_JOB_POOL_H
#define JOBS_JOB_POOL_H

#include "core/base/breaker.h"
#include "core/work/batch_rule.h"
#include "core/work/idle_reason.h"
#include "core/work/retry_policy.h"
#include "stores/collections/collection.h"
#include "stores/collections/lease.h"
#include "stores/collections/lease_client.h"
#include "stores/collections/pqueue_control.h"
#include "stores/collections/result.h"
#include "stores/jobs/ready_jobs.h"

#define JOB_POOL_PATIENCE 5000   /* msec that a stopping pool waits for answers after its last command has ended */
#define JOB_PAUSE_POLL 1000      /* msec between two queries for a pause while a batch waits */
#define JOB_TIMEOUT_STATUS 124   /* of an attempt that has timed out, as in timeout(1) */

enum job_state {
	JOB_FREE,
	JOB_CLAIMING,
	JOB_FETCHING,
	JOB_WAITING,
	JOB_RUNNING,
	JOB_ACKNOWLEDGING,
	JOB_SWEEPING,
	JOB_RETURNING
};

enum job_verdict {
	JOB_DONE,       /* acknowledged */
	JOB_FAILED,     /* the job backs off, or is postponed */
	JOB_UNDONE,     /* the job is not at fault: it returns at once, and the attempt does not count */
	JOB_UNCERTAIN,  /* the command succeeded; an unanswered acknowledgement ended the lease, or it has expired */
	JOB_LOST        /* the command succeeded, but the job had been changed or removed, or its lease had expired */
};

struct job_slot {      /* the driver may read every field */
	enum job_state state;
	struct id holder;
	struct lease_client timing;
	struct buffer part[PARTS];   /* from WAITING on; in stored form */
	uint64_t attempt;            /* from 1 */
	uint64_t version;            /* of the claim's answer, which is the fencing token; 0: the claim was not answered */
	msec timeout_at;             /* from RUNNING on; MSEC_NEVER: the attempt has no limit */
	uint32_t attempts_max;       /* from WAITING on: the limit in force; 0: none */
	uint32_t backoff; /* from WAITING on: the queue's msec after a failure; 0: it has only the commands of 0.7 */
	struct work_failure failure; /* to report with JOB_FAILED; its text is in `error` */
	struct buffer error;
	struct buffer result; /* to store with the acknowledgement; empty: none */
	enum job_verdict verdict; /* from SWEEPING on */
	enum pqueue_settlement settlement; /* with JOB_FAILED; PQUEUE_FAILS if the queue lacks the one that applies */
	enum outcome outcome; /* of the last answer. MISMATCH: the lease held, but the job was changed or removed */
	uint64_t answer_version; /* of the store at the last answer */
	uint64_t ticket; /* of the request in flight; 0: none */
	msec send_at; /* when the request of this state is due */
	uint64_t claim; /* the number of its claim in this pool */
	msec claimed_at; /* from WAITING on: when the job arrived */
	uint64_t batch_limit; /* from WAITING on; see batch_record */
	struct job_slot *next; /* from RUNNING to SWEEPING: the next job of its batch; NULL: none */
	bool is_follower; /* another slot is the first of its batch */
	bool is_suspect; /* from WAITING on: it was running beside other jobs when a worker died */
	bool was_repeated; /* an earlier copy of the request may have been applied */
	enum {
		JOB_SENT_ALONE,
		JOB_SENT_IN_EXCHANGE,
		JOB_SENT_PAUSE_CHECK,
		JOB_SENT_IDLE_CHECK
	} form; /* of the request in flight */
};

struct job_pool_options {
	struct collection_shape shape;
	size_t slots; /* with batches: the commands that run at once, times batch.size */
	size_t spare; /* of those, the ones that only let a claim share a request with the acknowledgement that makes room */
	bool exchanges;
	struct batch_options batch;
	uint64_t jobs_max; /* the pool drains after it has started this many; 0: no limit */
	msec timeout; /* of each attempt; 0 or MSEC_NEVER: none */
	msec idle; /* the pool drains when the queue has had no job for it this long; 0: never */
	struct lease_take take; /* `holder` is a random seed; `host` is borrowed */
	bool last_key; /* see lease_claim */
	bool rejects; /* it must not run a job that it could not reject */
};

struct job_pool { /* the driver may read every field */
	struct job_pool_options options;
	struct job_slot *slot;
	struct ready_jobs ready;
	bool was_empty; /* the queue was empty, and the pause after the next change has not begun */
	bool is_governed; /* the queue has the commands of pqueue_control.h */
	bool member_has_0_9; /* the driver sets this: the member that gets the next request has SKILL_V0_9 */
	bool asks_reason; /* options.idle has ended, and the first slot sends the query */
	enum idle_reason reason; /* with JOB_POOL_IDLED */
	msec claim_at;
	msec idle_at; /* when options.idle ends; MSEC_NEVER: it is not running */
	msec unused_at; /* the same, but it also runs while requests are unanswered */
	struct breaker breaker;
	uint64_t claims, started;
	size_t window; /* claims to send at once. Each job adds one; 0: the last claim has found none */
	size_t burst; /* of those, the ones that are still to be sent */
	bool has_waited; /* a pause may have begun while the next batch waited, so it starts only after a query */
	msec check_at; /* when that query is due; MSEC_NEVER: the batch is not ready for it */
	msec poll_at; /* when that query is due although the batch is not ready; MSEC_NEVER: no batch waits */
	msec batch_at; /* when batch.wait ends for the next batch; MSEC_NEVER: it is not running */
	enum { JOB_POOL_WORKING, JOB_POOL_DRAINING, JOB_POOL_ABORTING, JOB_POOL_IDLED } phase;
	msec aborted_at, give_up_at;
	enum error
		fault; /* why it drains: ERROR_MALFORMED for an invalid answer, ERROR_OLDER_MEMBER for options.rejects; or OK */
};

void job_pool_init(struct job_pool *pool, const struct job_pool_options *options);
void job_pool_fini(struct job_pool *pool);

/* ---- requests ---- */

enum job_request { JOB_REQUEST_NONE, JOB_REQUEST_COMMAND, JOB_REQUEST_QUERY };
/* Appends the slot's due request, if any. It claims jobs only if the slot is then CLAIMING. Call job_pool_sent next. */
enum job_request job_pool_request(struct job_pool *pool, msec now, struct job_slot *slot, struct buffer *out);
void job_pool_sent(struct job_pool *pool, msec now, struct job_slot *slot, uint64_t ticket); /* ticket 0: it was not sent */

struct job_answer {
	uint64_t ticket, version;
	enum error reason; /* ERROR_TIMEOUT, ERROR_INDETERMINATE: the outcome is unknown. Other errors: no effect */
	struct bytes result; /* borrowed */
	bool was_repeated; /* the driver has sent the request more than once */
};
void job_pool_on_answer(struct job_pool *pool, msec now, const struct job_answer *answer);
/* The requests in flight will not be answered, except the claims up to the ticket `resent`. Changes may have been missed. */
void job_pool_on_failover(struct job_pool *pool, msec now, uint64_t resent);
/* change: see collections/change.h; empty: a reset. */
void job_pool_on_change(struct job_pool *pool, struct bytes change);

/* ---- commands ---- */

/* Returns true if the slot has entered RUNNING. The driver starts the command. */
bool job_pool_start(struct job_pool *pool, msec now, struct job_slot *slot);
/* The same for any slot, and the only way to start a batch. Call it until it returns NULL, before the requests are sent. */
struct job_slot *job_pool_start_next(struct job_pool *pool, msec now);
size_t job_batch_count(const struct job_slot *first);
/* Returns whether the slot is the first of a batch whose jobs are all in SWEEPING. *is_done: each has JOB_DONE. */
bool job_batch_is_sweeping(const struct job_slot *first, bool *is_done);
/* Returns when the slot's command must get SIGTERM. SIGKILL must follow within LEASE_CLIENT_GRACE. */
msec job_pool_stop_at(const struct job_pool *pool, const struct job_slot *slot);
/* Returns whether that time has come, and is the timeout of the attempt. */
bool job_pool_has_timed_out(const struct job_pool *pool, msec now, const struct job_slot *slot);

enum job_exit {
	JOB_EXIT_SUCCESS,
	JOB_EXIT_FAILURE,
	JOB_EXIT_TIMEOUT, /* it was stopped at its timeout. That is a failure, whatever its status */
	JOB_EXIT_LEASE_OVER, /* it failed, or was not started, because of that deadline */
	JOB_EXIT_NO_READER, /* it failed after the reader of its output had exited; the pool drains */
	JOB_EXIT_NOT_STARTED /* the pool pauses before its next claim */
};
/* The bytes that the result of the slot's job may have. */
size_t job_result_max(const struct job_slot *slot);
/* Before JOB_EXIT_SUCCESS of a job that ran alone. The result is copied. One that is not empty needs SKILL_V0_9. */
void job_set_result(struct job_slot *slot, struct bytes result);
/* failure: borrowed, and read only with JOB_EXIT_FAILURE. A queue with the commands of 0.7 takes only its status. */
void job_pool_on_exit(struct job_pool *pool, msec now, struct job_slot *slot, enum job_exit how,
	const struct work_failure *failure);
/* In SWEEPING: the command's child processes have ended or, with JOB_DONE, were spared. */
void job_pool_on_swept(struct job_slot *slot);
bool job_is_repeat(const struct job_slot *slot); /* an earlier attempt has failed, or its worker has died */
/* With JOB_FAILED: returns what the queue will decide, unless its backoff was edited since the claim. */
struct retry_decision job_decide(const struct job_slot *slot);
/* Returns the msec that the commands of 0.7 name as the backoff after this attempt. */
uint32_t job_backoff(uint64_t attempt);

/* ---- stopping ---- */

void job_pool_drain(struct job_pool *pool); /* starts no more jobs */
void job_pool_abort(struct job_pool *pool, msec now); /* also: the commands must stop now, and their failures do not count */
/* The queue is unreachable. If no command has run for options.idle, stops the pool and returns true. */
bool job_pool_on_outage(struct job_pool *pool, msec now);
bool job_pool_is_at_rest(const struct job_pool *pool); /* it has no job and no request */
/* Returns whether a stopping pool has finished, or has waited JOB_POOL_PATIENCE. Then no command runs. */
bool job_pool_is_over(struct job_pool *pool, msec now);
msec job_pool_deadline(const struct job_pool *pool);

#endif
