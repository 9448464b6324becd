/*
 * attempt_rule.h - which failed runs count as attempts, and the jitter of a backoff.
 *
 * A job or record has two counts: all its failed runs, and the *shared* ones among them, in which its batch failed. The first
 * drives the halving of batch_rule.h and the backoff. A shared run raises the job's limit by one, so only a run alone uses up
 * an attempt. State machines apply these functions, so their results for a given input must never change.
 */
#ifndef WORK_ATTEMPT_RULE_H
#define WORK_ATTEMPT_RULE_H

#include "core/work/retry_policy.h"

#define SHARED_RUNS_MAX 31 /* a job runs alone long before that; any further shared run counts */

/* As work_failure.status: nothing has failed, and the worker returns the job for `delay`, which is not MSEC_NEVER. */
#define WORK_POSTPONED (-2)

/* Returns the limit of all failed runs. attempts_max: 0 and RETRY_UNLIMITED, which mean none, stay as they are. */
uint64_t attempt_limit(uint64_t attempts_max, uint8_t shared);
/* Returns the backoff plus up to a quarter, but at most RETRY_DELAY_MAX. job: its offset, or a hash of its key. */
msec attempt_jitter(msec backoff, uint64_t job, uint64_t failed_runs);

#endif
