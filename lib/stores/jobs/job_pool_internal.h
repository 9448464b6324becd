/*
 * job_pool_internal.h - what the files of job_pool.h share.
 */
#ifndef JOBS_JOB_POOL_INTERNAL_H
#define JOBS_JOB_POOL_INTERNAL_H

#include "stores/jobs/job_pool.h"

/* Counts the slots in the states from `first` to `last`. */
size_t job_pool_count(const struct job_pool *pool, enum job_state first, enum job_state last);
uint64_t job_pool_claims_left(const struct job_pool *pool); /* by jobs_max */
/* Whether a WAITING job may enter RUNNING. slack: msec by which its renewal may be overdue. */
bool job_pool_may_run(const struct job_pool *pool, msec now, const struct job_slot *slot, msec slack);
void job_pool_run(struct job_pool *pool, msec now, struct job_slot *slot); /* it enters RUNNING */

/* job_pool_batch.c */
uint64_t job_pool_batch_limit(const struct job_pool *pool, const struct job_slot *slot); /* of a job that has just arrived */

#endif
