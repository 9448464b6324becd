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
void job_slot_enter(struct job_slot *slot, enum job_state state);
/* Makes a free slot CLAIMING. Returns the arguments of its claim. */
struct lease_take job_pool_begin_claim(struct job_pool *pool, msec now, struct job_slot *slot);
msec job_pool_next_claim_at(const struct job_pool *pool); /* if it has room for a job */
void job_pool_on_result(struct job_pool *pool, msec now, struct job_slot *slot, const struct result *result);
/* A request for jobs has left none that could be claimed. withheld: the ready jobs of a paused queue. */
void job_pool_on_empty(struct job_pool *pool, msec now, uint64_t withheld);

/* job_pool_exchange.c */
size_t job_pool_room(const struct job_pool *pool); /* the jobs that the next request may claim */
bool job_pool_exchanges(const struct job_pool *pool); /* whether that request is an exchange */
bool job_pool_joins_exchange(const struct job_pool *pool, const struct job_slot *slot); /* with its acknowledgement */
/* first: the free slot from which on jobs are claimed; NULL: none are. */
void job_pool_put_exchange(struct job_pool *pool, msec now, struct job_slot *first, struct buffer *out);
/* Returns false, and changes nothing, if the result is malformed. */
bool job_pool_on_exchange(struct job_pool *pool, msec now, uint64_t ticket, const struct result *result);

/* job_pool_batch.c */
uint64_t job_pool_batch_limit(const struct job_pool *pool, const struct job_slot *slot); /* of a job that has just arrived */

#endif
