/*
 * job_table.h - job records by key, with an index by the time at which each next needs the leader.
 *
 *      entries   key        ->  JOB_TABLE_TAG, then three CBOR byte strings: record, priority, value
 *      by_time   time, key  ->  nothing; derived from `entries`
 *
 * The time is 0 for an ending that has no time yet. Otherwise it is next_at of a plan, and ended_at of a done job.
 * The entry of a plan is in the queue, so its priority and value are empty here.
 */
#ifndef OUTCOMES_JOB_TABLE_H
#define OUTCOMES_JOB_TABLE_H

#include "stores/outcomes/job_record.h"
#include "stores/tree/tree.h"

#define JOB_TABLE_TAG 0x40 /* no lease starts with this byte */

struct job_table { /* all zero: empty. The owner may read both trees */
	struct tree entries, by_time;
	uint64_t failures; /* the records with JOB_ENDED_FAILED */
};

struct stored_job { /* borrowed until the table changes */
	struct job_record record;
	struct bytes priority, value;
};

/* Reads a value of `entries`. Returns false if a table cannot hold it. */
bool job_table_decode(struct bytes stored, struct stored_job *out);
bool job_table_get(const struct job_table *table, struct bytes key, struct stored_job *out); /* false: it is absent */
/* The record must be valid, and a plan needs next_at. `job` may borrow from the table, but `key` must not. */
void job_table_put(struct job_table *table, struct bytes key, const struct stored_job *job);
struct tree_entry *job_table_remove(struct job_table *table, struct bytes key); /* the caller drops it; NULL: absent */

msec job_table_first_time(const struct job_table *table); /* MSEC_NEVER: it is empty */
void job_table_first_key(const struct job_table *table, struct buffer *out); /* replaces *out; it must not be empty */

/* Like the functions of tree.h. A snapshot has no index, and can only be read by key or rank. */
struct job_table job_table_snapshot(const struct job_table *table);
void job_table_empty(struct job_table *table, void (*empty_tree)(struct tree *tree));
void job_table_discard(struct job_table *table, struct tree *sweeper);
bool job_table_defragment(struct job_table *table);
void job_table_repack(struct job_table *table);
uint64_t job_table_waste(const struct job_table *table);
void job_table_check(const struct job_table *table);

#endif
