/*
 * job_report.h - warns of the jobs that a push has evicted from a full queue.
 */
#ifndef CMD_JOB_REPORT_H
#define CMD_JOB_REPORT_H

#include "stores/collections/collection.h"
#include "stores/collections/result.h"

/* result: of any command that pushes or adds jobs. Returns false if jobs may have been evicted that it does not report. */
bool job_report_evictions(const struct collection_shape *shape, const struct result *result);
/* Prints the warning for that case. */
void job_report_unknown_evictions(void);

struct verb_call;
/* Does both for the answer to a verb, if the verb pushes or adds a job. */
void job_report_answer(const struct verb_call *call, struct bytes answer);
/* Warns of each job of a batch that a full queue has refused. */
void job_report_refusals(const struct collection_shape *shape, const struct result *result);

#endif
