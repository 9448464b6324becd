/*
 * outcome_wire.h - the commands and queries of a queue for done jobs, results and schedules. All need SKILL_V0_9.
 *
 * A queue with the setting `keep-done` moves a finished job to a separate table. No command for that carries a time: the leader
 * dates new endings, expires old ones and begins periods with outcome_sweep, by the clocks of a quorum.
 * Answers are results (collections/result.h).
 */
#ifndef OUTCOMES_OUTCOME_WIRE_H
#define OUTCOMES_OUTCOME_WIRE_H

#include "core/base/id.h"
#include "stores/outcomes/job_record.h"

#define OUTCOME_SWEEP_JOBS 512 /* that one sweep handles at most; fewer if they are large */

/* They continue the numbers of collections/collection_internal.h. */
enum outcome_op { OUTCOME_OP_PUSH = 96, OUTCOME_OP_FINISH, OUTCOME_OP_SWEEP, OUTCOME_OP_BEGIN_RESTORE };
enum outcome_query { OUTCOME_QUERY_JOB = 24, OUTCOME_QUERY_DONE };

void outcome_add_record(struct buffer *records, const struct job_record *record); /* valid, or not set */
/*
 * Wraps pqueue_push_with or pqueue_add, and has its result. Each job gets the next of the records, and the last one repeats.
 * The job of an equal schedule counts as skipped. RANGE: a job is done, but the queue keeps none; nothing was stored.
 * now: msec since 1970. A client passes 0, and the member that accepts the command replaces it.
 */
void outcome_push(struct buffer *out, msec now, struct bytes records, struct bytes push);

struct job_finish {
	struct bytes key;
	struct id holder;
	struct bytes result;
	bool must_keep; /* a queue that keeps no results answers RANGE, and the lease continues */
};

/* Returns the bytes that the result of a job may have. job_size: of its priority, key and value. */
size_t outcome_result_max(size_t job_size);
/* Like lease_end, with a result. LARGE: it exceeds outcome_result_max, and the lease continues. */
void outcome_finish(struct buffer *out, const struct job_finish *finish);
/* Leader only. The bounds are on the present time, in msec since 1970. count: the records that it has handled. */
void outcome_sweep(struct buffer *out, msec earliest, msec latest);

/*
 * A query for a job in any state. DONE with two values: a sequence of its parts, and its record. For a failed attempt of a job
 * that does not repeat, the record describes that failure. The count is for pqueue_status_read.
 * With DONE and with NOTHING, `revision` is the queue's `keep-done` in msec.
 */
void outcome_get_job(struct buffer *out, struct bytes key);
/* Like lease_list for the done jobs, whose records export_with_states adds. after: NULL for the first page. */
void outcome_list_done(struct buffer *out, const struct bytes *after);

#endif
