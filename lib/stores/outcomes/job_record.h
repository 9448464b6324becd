/*
 * job_record.h - what a queue stores about a job beside its entry and its lease: its schedule, and how its last run ended.
 *
 *      record = [at, every, next_at, phase, ending, ended_at, status + 1, attempts, text]
 *
 * A record with `at` or `every` is a *plan*. One without them describes only an ending, such as that of a done job.
 * Times are msec since 1970.
 */
#ifndef OUTCOMES_JOB_RECORD_H
#define OUTCOMES_JOB_RECORD_H

#include "core/base/blob.h"
#include "core/base/time.h"

#define JOB_RESULT_MAX (64u << 10) /* bytes */
#define JOB_RECORD_OVERHEAD 64 /* bytes of an encoded record beside its text, at most */
#define JOB_TIME_MAX INT64_C(9000000000000) /* the year 2255 */
#define JOB_EVERY_MIN 1000 /* msec */
#define JOB_SPAN_MAX ((msec)3650 * 86400000) /* msec of a period, and of the time for which done jobs are kept */
#define JOB_NO_STATUS (-1)

enum plan_phase {
	PLAN_WAITING, /* the job is delayed until next_at */
	PLAN_STARTED, /* it is ready, running, or between two attempts */
	PLAN_OVERDUE /* its running attempt began in an earlier period, so a failure ends the run */
};

enum job_ending { JOB_HAS_NOT_ENDED, JOB_ENDED_DONE, JOB_ENDED_FAILED };

struct job_record { /* all zero: none */
	msec at; /* the earliest start, from which the periods count; 0: none */
	msec every; /* the period; 0: the job does not repeat */
	msec next_at; /* the start of the next run; 0: the queue computes it, or this is no plan */
	enum plan_phase phase;
	enum job_ending ending;
	msec ended_at; /* 0: the leader has yet to commit that time, or it is unknown */
	int status; /* after a failure: 0 to 255, or JOB_NO_STATUS */
	uint32_t attempts;
	struct bytes text; /* the result or the error; borrowed */
};

bool job_record_is_plan(const struct job_record *record);
bool job_record_is_set(const struct job_record *record); /* it is a plan, or has an ending */
/* Whether a queue accepts it: as a plan, or as the record of a done job. It also checks the limits above. */
bool job_record_is_valid(const struct job_record *record);
/* Returns the first start of a repeating job that is later than `now`. */
msec job_record_next_start(const struct job_record *plan, msec now);

void job_record_put(struct buffer *out, const struct job_record *record); /* appends nothing unless it is set */
bool job_record_read(struct bytes encoded, struct job_record *out); /* false: it is malformed */

#endif
