/*
 * batch_rule.h - which records share one run of a command, for the jobs of a queue and the records of a consumer group.
 *
 * Each failed run halves the next batch of its records, and a record's last attempt runs alone. So a record can only fail for
 * good in a run of its own. attempt_rule.h decides which runs count.
 *
 * A worker adds its records in order, until one is refused. That record begins the next batch.
 */
#ifndef WORK_BATCH_RULE_H
#define WORK_BATCH_RULE_H

#include "core/base/table.h"
#include "core/work/retry_policy.h"

#define BATCH_BYTES_MAX (16u << 20) /* of a batch with more than one record */
#define BATCH_HELD_MAX 4096 /* records in all batches of one worker */

struct batch_options {
	uint64_t size; /* records; 0: the worker runs no batches */
	msec wait; /* from the arrival of the first record until a batch starts although it is not full */
	struct bytes delimiter; /* the byte that ends each record of the input; empty: the framing has none */
};

struct batch_record {
	uint64_t limit; /* from batch_limit; 1 for a suspect, or if batch_would_split */
	size_t size; /* bytes */
	bool has_key;
	uint64_t key; /* a hash of its order key */
};

struct work_batch { /* starts zeroed; the caller may read `count` and `is_full` */
	uint64_t count;
	bool is_full; /* it takes no further record */
	uint64_t limit;
	size_t size;
	struct number_table keys;
};

/*
 * Returns how many records the batch of a record's next attempt may have, from 1 to `size`. attempts_used: its failed runs.
 * attempts_max: from attempt_limit; 0 or RETRY_UNLIMITED: none.
 */
uint64_t batch_limit(uint64_t size, uint64_t attempts_used, uint64_t attempts_max);

/* Returns whether the record has the delimiter before its last byte. It must then fail alone, without a run. */
bool batch_would_split(const struct batch_options *options, struct bytes record);

/* Returns false if the record cannot join; the batch is then full. An empty batch takes any record. */
bool batch_join(struct work_batch *batch, const struct batch_record *record);
void batch_fini(struct work_batch *batch); /* it is then empty, and can be used again */
/* Returns when the batch starts; 0: now. first_at: when its first record arrived. */
msec batch_start_at(const struct work_batch *batch, const struct batch_options *options, msec first_at);

/* Returns the failure of each of the `count` records of a failed run. The worker's breaker counts the run once. */
struct work_failure batch_failure(struct work_failure failure, uint64_t count);

#endif
