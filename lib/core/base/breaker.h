/*
 * breaker.h - a circuit breaker that slows down a worker whose jobs keep failing.
 *
 * It opens when several different jobs fail in a row, so one bad job never opens it. One success closes it. While it is open,
 * the worker should run one job at a time, with a pause that doubles after each failure.
 */
#ifndef BASE_BREAKER_H
#define BASE_BREAKER_H

#include <stdint.h>

#include "core/base/time.h"

#define BREAKER_JOBS 3 /* different jobs that must fail in a row */

/* Zero-initialised is closed. */
struct breaker {
	uint64_t job[BREAKER_JOBS];
	uint32_t failures;
	msec failed_at;
};

/* job: any number that identifies it. Returns true if this failure has opened the breaker. */
bool breaker_fail(struct breaker *breaker, msec now, uint64_t job);
void breaker_succeed(struct breaker *breaker);
bool breaker_is_open(const struct breaker *breaker);
/*
 * When the worker may start its next job; 0 if the breaker is closed. If another worker can run the jobs, the pause grows from
 * 1 to 30 seconds. Otherwise it grows from 1 to 250 milliseconds, so that a series of bad jobs still ends.
 */
msec breaker_resume_at(const struct breaker *breaker, bool has_other_worker);
/*
 * With an open breaker, a worker leaves retries to a healthy one, which may be busy for long. From this time on, it tries one
 * retry itself, to learn whether it has recovered. That must not be a job's last attempt. MSEC_NEVER: the breaker is closed.
 */
msec breaker_probe_at(const struct breaker *breaker);

#endif
