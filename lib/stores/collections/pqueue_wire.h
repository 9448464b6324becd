/*
 * pqueue_wire.h - builders for the commands and queries of a pqueue, ready to be proposed or asked.
 *
 * Each function appends one command or query to a buffer. Answers are results (result.h). Keys and values are
 * in their stored form (type.h).
 *
 * An entry is returned as three values: priority, key, value. Entries are ordered by priority, those of equal priority
 * by key. When a queue with a capacity is full, a new key evicts the lowest entry; if the new entry would itself be the
 * lowest, it is refused (FULL). An entry whose key is in the queue already is never refused and evicts nothing.
 * Above a capacity that was lowered, every new key is refused.
 */
#ifndef COLLECTIONS_PQUEUE_WIRE_H
#define COLLECTIONS_PQUEUE_WIRE_H

#include "core/base/bytes.h"

struct pqueue_entry {
	struct bytes priority;
	struct bytes key;
	struct bytes value;
};

/* Commands. The result has the entry that was replaced (count 0) or evicted (count 1), if any. */
void pqueue_push(struct buffer *out, const struct pqueue_entry *entry);
/* entries: a sequence (sequence.h) with three items per entry, pushed one by one. count: entries that were not refused. */
void pqueue_push_many(struct buffer *out, struct bytes entries);

/* The part of a job that is not its entry. All zero: a new job that is ready. */
struct pqueue_job_state {
	uint32_t attempts;               /* that have been used up */
	uint64_t delay;                  /* msec of the store's time until it is ready; at most LEASE_TTL_MAX; 0 if is_failed */
	bool is_failed;
};
/* Appends a job to the argument of pqueue_push_jobs. */
void pqueue_job_put(struct buffer *jobs, const struct pqueue_entry *entry, const struct pqueue_job_state *state);
/*
 * Like pqueue_push_many, but sets the state of each job. A job that replaces a claimed one
 * (lease.h) gets only its delay, because the claim must end first. Changing a job's priority or value keeps the delay.
 */
void pqueue_push_jobs(struct buffer *out, struct bytes jobs);
/*
 * Queues those of the jobs that are marked as failed, with no attempts counted, and leaves all others alone. keys: a sequence.
 * count: jobs that were queued.
 */
void pqueue_retry(struct buffer *out, struct bytes keys);

/* DONE with the entry as it was before, or NOTHING: there is no such key. */
void pqueue_set_priority(struct buffer *out, struct bytes key, struct bytes priority);
void pqueue_set_value(struct buffer *out, struct bytes key, struct bytes value);
void pqueue_remove_many(struct buffer *out, struct bytes keys);  /* count: keys that were present */

struct pqueue_swap {
	struct bytes key;
	struct bytes expected;           /* value */
	bool has_replacement;            /* else: the entry is removed */
	struct bytes replacement;
};
/* Keeps the priority. DONE, or MISMATCH with the present value, if any. */
void pqueue_cas(struct buffer *out, const struct pqueue_swap *swap);

enum pqueue_bound { PQUEUE_UNBOUNDED, PQUEUE_INCLUDED, PQUEUE_EXCLUDED };
struct pqueue_range {
	enum pqueue_bound from, to;
	struct bytes low, high;          /* priorities; ignored where unbounded */
};
void pqueue_remove_range(struct buffer *out, const struct pqueue_range *range);   /* count: entries removed */
/* DONE with the entry; count: entries left. NOTHING: the queue is empty. LARGE: the entry does not fit a result, and stays. */
void pqueue_take_min(struct buffer *out);
void pqueue_take_max(struct buffer *out);
void pqueue_clear(struct buffer *out);                           /* count: entries removed */

/* Queries: DONE with the entry, or NOTHING. */
void pqueue_get(struct buffer *out, struct bytes key);
void pqueue_min(struct buffer *out);
void pqueue_max(struct buffer *out);
void pqueue_len(struct buffer *out);                             /* count */

struct pqueue_list {
	bool descending;
	bool resumes;                    /* starts after the entry with this priority and key */
	struct bytes after_priority;
	struct bytes after_key;
	uint64_t limit;                  /* of entries; 0: as many as an answer holds */
};
/* DONE with one value: a sequence (sequence.h) with three items per entry. count: 1 if there are more entries. */
void pqueue_list(struct buffer *out, const struct pqueue_list *list);

#endif
