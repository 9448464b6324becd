/*
 * pqueue_intake.h - conditional pushes, jobs with generated keys, and the report of what they have stored and evicted.
 *
 * A member that accepts a plain push for a queue with a capacity wraps it in pqueue_push_with, so that its client gets a
 * report too.
 *
 * The outcome is DONE if any job was stored. Otherwise it is MISMATCH if PQUEUE_ABSENT_OR_EQUAL refused any, FULL if the
 * capacity refused any, or else NOTHING.
 */
#ifndef COLLECTIONS_PQUEUE_INTAKE_H
#define COLLECTIONS_PQUEUE_INTAKE_H

#include "stores/collections/result.h"

#define PQUEUE_NAMED_MAX 500      /* jobs that a report names; any queue may have been given a capacity */
#define PQUEUE_NAME_SIZE_MAX 128  /* bytes; a report has only the start of a longer key */

enum pqueue_condition {
	PQUEUE_IF_ABSENT = 1,   /* skip a job whose key is in the queue, in any state */
	PQUEUE_NO_EVICT = 2,    /* a full queue refuses every new key */
	/* Refuse a job whose key is in the queue with another value, as pqueue_cas compares them. Needs SKILL_V0_8. */
	PQUEUE_ABSENT_OR_EQUAL = 4
};

/* Wraps pqueue_push, pqueue_push_many or pqueue_push_jobs. conditions: a set of enum pqueue_condition. */
void pqueue_push_with(struct buffer *out, unsigned conditions, struct bytes push);

struct pqueue_addition {
	unsigned conditions;   /* any but PQUEUE_ABSENT_OR_EQUAL */
	struct bytes priority;
	uint64_t delay;        /* as in struct pqueue_job_state */
	struct bytes values;   /* a sequence (sequence.h) */
};
/*
 * Adds a job for each value, until the queue refuses one. Their keys are consecutive serial numbers (pqueue_stamp.h) that no
 * job in the queue has. TYPE: also if the keys have the type bool.
 */
void pqueue_add(struct buffer *out, const struct pqueue_addition *addition);

/* In a result: the count `stored`, and the values `names` and [skipped, evicted, first_serial], then `differing` unless 0. */
struct pqueue_report {
	uint64_t stored, skipped, evicted;   /* jobs */
	uint64_t differing;                  /* jobs that PQUEUE_ABSENT_OR_EQUAL refused */
	uint64_t first_serial;               /* of pqueue_add */
	struct bytes names;                  /* a sequence of the evicted keys, then a batch's refused ones; borrowed */
};
/* Returns false and leaves *out unchanged if the result has no report. */
bool pqueue_report_read(const struct result *result, struct pqueue_report *out);

#endif
