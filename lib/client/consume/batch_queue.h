/*
 * batch_queue.h - `--batch`: the records that wait for a command. The oldest ones form the next batch (work/batch_rule.h).
 */
#ifndef CONSUME_BATCH_QUEUE_H
#define CONSUME_BATCH_QUEUE_H

#include "core/base/machine.h"
#include "core/base/queue.h"
#include "core/work/batch_rule.h"

struct batched {
	link_id link;
	uint64_t offset;
	bool is_redelivered;
	msec arrived_at;
	struct batch_record rule;
	const char *refusal; /* static text: why the framing cannot hold it; NULL: it can */
	struct blob *framed;
};

struct batch_queue { /* starts zeroed */
	struct queue records; /* struct batched */
	struct work_batch next;
};

void batch_queue_fini(struct batch_queue *queue);
size_t batch_queue_count(const struct batch_queue *queue);
void batch_queue_put(struct batch_queue *queue, const struct batched *record); /* takes `framed` */
/* Returns when the next batch starts; MSEC_NEVER: the queue is empty. */
msec batch_queue_start_at(const struct batch_queue *queue, const struct batch_options *options);
/* Moves the records of the next batch to `out`, a queue of struct batched. The caller drops each `framed`. */
void batch_queue_take(struct batch_queue *queue, struct queue *out);

#endif
