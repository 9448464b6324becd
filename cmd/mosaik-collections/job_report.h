/*
 * job_report.h - the messages about jobs that a queue has refused or evicted.
 */
#ifndef CMD_JOB_REPORT_H
#define CMD_JOB_REPORT_H

#include "program/verbs/verbs.h"
#include "program/client/remote.h"

/* Warns of each job that was evicted. result: of any command that pushes or adds jobs. */
void job_report_evictions(const struct collection_shape *shape, const struct result *result);
/* The same for the last answer to a verb, if the verb pushes or adds a job. */
void job_report_answer(const struct verb_call *call, struct bytes answer);
/* Warns of each job of a batch that the queue has refused, if the result names it. */
void job_report_refusals(const struct collection_shape *shape, const struct result *result);
/* Explains why a verb that pushes or adds a job has ended with EXIT_NO. Returns the word of the error. */
const char *job_report_refusal(const struct verb_call *call, char text[VALUES_PROBLEM_SIZE]);

/* Reports that the queue lacks --keep-done, with the edit that adds it. Returns the exit status. */
int job_report_keeps_none(const struct remote *remote, const char *consequence);

#endif
