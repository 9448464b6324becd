/*
 * job_pool_world.h - the state of the simulation in job_pool_test.c: the queue, its workers, and the model that checks them.
 */
#ifndef SIM_JOB_POOL_WORLD_H
#define SIM_JOB_POOL_WORLD_H

#include "consensus/state/store_settings.h"
#include "core/base/rng.h"
#include "stores/collections/pqueue_control.h"
#include "stores/jobs/job_pool.h"

#define WORKERS_MAX 4
#define PARALLEL_MAX 4
#define SLOTS_MAX 8
#define JOBS 8
#define MESSAGES_MAX 1024
#define FAULTS_UNTIL 120000 /* msec */

enum counter {
	COMPLETED,
	DEAD_LETTERED,
	FETCHED,
	STOPPED,
	LOST,
	FAILOVERS,
	CRASHES,
	EXITS,
	TIMEOUTS,
	SKIPPED,
	SUSPECTS,
	BACKOFFS,
	REJECTIONS,
	PAUSES,
	EDITS,
	HASTENED,
	RESTORES,
	BATCHED,
	EXCHANGED,
	CLAIMED_MORE,
	SETTLED,
	SHARED_RUNS,
	POSTPONED,
	IDLED_WITH_WORK,
	IDLED_WITHOUT_WORK,
	COUNTERS
};

struct queued_job {
	uint64_t revision;    /* the number of pushes, which is also in the value */
	uint64_t succeeded;   /* the last revision whose command has succeeded */
	uint64_t token;       /* of the last attempt */
	msec not_before;      /* the end of its committed backoff */
	msec postponed_until;
	uint8_t shared; /* its committed failures in a batch, which raise its limit */
	bool is_stored;       /* it was pushed, and not acknowledged since */
	bool has_failed;
	bool has_error;       /* with has_failed */
};

struct job_attempt {   /* a command, its child processes and its guardian */
	enum { ATTEMPT_GONE, ATTEMPT_RUNNING, ATTEMPT_CHILDREN_LEFT } phase;
	uint8_t job;
	uint64_t revision, token;
	msec began_at, ends_at, stop_at;
	enum job_exit how;
	struct work_failure failure;
	bool was_acknowledged;
	const struct job_attempt *first;   /* of its batch, which has the processes; NULL: this one */
	bool has_bad_job;
};

struct pool_worker {
	struct job_pool pool;
	struct job_attempt attempt[SLOTS_MAX];
	bool is_up, is_woken;
	bool work_waited; /* when the queue last told it a reason */
	uint64_t link;   /* 0: disconnected */
	msec paused_until, cut_until, slow_until;
	msec last_arrival;   /* keeps the messages of the link in order */
};

struct pool_caller { /* of the gateway */
	enum { CALLER_CLAIMS, CALLER_CLAIMS_MORE, CALLER_SETTLES } step;
	struct id holder;
	uint32_t span, limit; /* of its leases in msec, and of their attempts without shared runs */
	size_t count, jobs; /* that it has requested, and that it has */
	struct job_attempt attempt[PARALLEL_MAX];
	uint64_t tries[PARALLEL_MAX];
	uint32_t run_limit[PARALLEL_MAX];
	enum pqueue_settlement settlement; /* the last one */
	struct work_failure failure;
};

enum pool_message_kind { POOL_COMMAND, POOL_QUERY, POOL_ANSWER, POOL_CHANGE };

/* What a request means for the model. */
struct pool_intent {
	enum { INTENT_OTHER, INTENT_CLAIM, INTENT_EXCHANGE, INTENT_FAILURE, INTENT_REASON } kind;
	uint32_t limit;   /* of a claim: the worker's own; of a failure: the one in force */
	uint8_t job;
	uint64_t attempt;
	struct work_failure failure;   /* only the size of its error counts */
	enum pqueue_settlement settlement; /* of a failure */
};

struct pool_message {
	enum pool_message_kind kind;
	struct pool_worker *worker;
	uint64_t link;
	msec arrives_at;
	struct pool_intent intent;
	struct job_answer answer;
	struct buffer bytes;
};

/* The phases of a run. Only the first has random faults. */
enum pool_phase { PHASE_FAULTS, PHASE_FATAL_JOB, PHASE_BAD_JOB, PHASE_BROKEN_WORKER, PHASE_DELAY };

struct pool_world {
	enum pool_phase phase;
	uint64_t fatal_revision;   /* of job 0; it kills its worker, or in PHASE_BAD_JOB fails its batch */
	msec due_at;               /* of job 0 in PHASE_DELAY */
	struct rng rng;
	msec now, leaderless_until;
	msec upgraded_at;          /* the members have only the commands of 0.7 before */
	msec latest_at;            /* and only those of 0.8 before this */
	struct store_settings edited;
	bool is_on_hold;
	struct state queue;
	uint64_t position, last_id;
	struct queued_job job[JOBS];
	struct pool_worker worker[WORKERS_MAX];
	struct pool_caller caller;
	struct pool_message message[MESSAGES_MAX];
	size_t workers, messages;
	uint64_t *count;
	bool is_verbose;
	const char *failure;
};

static inline void require(struct pool_world *world, bool holds, const char *failure)
{
	if (!holds && !world->failure)
		world->failure = failure;
}

static inline bool has_fault(struct pool_world *world, uint64_t one_in)
{
	return world->now < FAULTS_UNTIL && rng_below(&world->rng, one_in) == 0;
}

static inline bool is_latest(const struct pool_world *world)
{
	return world->now >= world->latest_at;
}

/* job_pool_world.c: the model */
void job_world_begin_attempt(struct pool_world *world, uint8_t job, uint64_t token);
void job_world_commit_failure(struct pool_world *world, const struct pool_intent *intent);

/* job_pool_caller.c */
void job_caller_stop_expired(struct pool_world *world); /* in each step */
bool job_caller_request(struct pool_world *world, struct buffer *out); /* true: apply it, and pass on the result */
void job_caller_on_result(struct pool_world *world, uint64_t token, const struct result *result);

#endif
