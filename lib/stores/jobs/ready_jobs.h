/*
 * ready_jobs.h - when a worker that has found its queue empty claims again.
 *
 * An empty claim is a log entry too, and every idle worker receives each change. So a worker counts the jobs that were put and
 * not removed since its last claim, and claims only while that count is positive. A worker that keeps losing jobs to others
 * first waits for a random backoff, in which it usually receives the removal. The last winner does not wait.
 */
#ifndef JOBS_READY_JOBS_H
#define JOBS_READY_JOBS_H

#include "core/base/bytes.h"
#include "core/base/time.h"

#define READY_JOBS_BACKOFF_MAX 256 /* msec */

struct ready_jobs {
	bool has_changed; /* a job may have become ready since the last claim was sent */
	uint64_t most; /* an upper bound of the ready jobs, if that claim has left none; UINT64_MAX: unknown */
	uint64_t misses; /* empty claims in a row */
};

void ready_jobs_assume(struct ready_jobs *self); /* jobs may be ready, whatever changes follow. Also the initial state */
void ready_jobs_on_claim(struct ready_jobs *self); /* it is being sent */
/* The claim has left no job that could be claimed. withheld: the ready jobs of a paused queue. */
void ready_jobs_on_empty(struct ready_jobs *self, uint64_t withheld);
void ready_jobs_on_change(struct ready_jobs *self, struct bytes change); /* see collections/change.h; empty: a reset */
bool ready_jobs_may_exist(const struct ready_jobs *self);
msec ready_jobs_backoff(const struct ready_jobs *self, uint64_t random); /* from a change until the claim */

#endif
