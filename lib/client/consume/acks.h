/*
 * acks.h - acknowledges the records that have been processed.
 *
 * Records are processed in the order in which they are delivered to stdout or to commands, whichever producer sent them.
 * Progress is therefore one number, the amount: bytes of output, or commands. A pending ack maps an amount to an offset.
 */
#ifndef CONSUME_ACKS_H
#define CONSUME_ACKS_H

#include "core/base/queue.h"
#include "client/consume/readings.h"
#include "client/consume/output_batch.h"

struct acks {
	struct queue marks;   /* struct ack_mark, in delivery order */
	uint64_t delivered;   /* total amount */
	uint64_t drained;     /* total of ack.drained */
	uint64_t processed;   /* amount that was processed at the last acks_send */
	uint64_t checked;     /* the same at the last acks_send that looked inside a batch */
	msec due;             /* of the next acks_send; MSEC_NEVER: everything is acknowledged */
	msec backoff;         /* between two calls; it grows while there is no progress */
	msec backoff_min;
};

struct ack {
	link_id link;
	uint64_t next;                /* position on the link after these records */
	uint64_t amount;              /* of these records */
	uint64_t drained;             /* their number if the summary at the exit counts them, or 0 */
	struct output_batch *batch;   /* owned; NULL: there is only one record */
};

/* is_urgent: the producer sends nothing more until records are acknowledged. */
struct acks acks_new(bool is_urgent);
void acks_free(struct acks *acks);

void acks_add(struct acks *acks, msec now, const struct ack *ack);
/* The subscription resumes on another link. */
void acks_move(struct acks *acks, link_id from, link_id to);
bool acks_are_due(const struct acks *acks, msec now);

struct acks_target {
	struct readings *readings;
	struct node *node;
};
/* Sends the acks whose records are processed. left: the amount that was delivered and is not processed yet. */
void acks_send(struct acks *acks, msec now, const struct acks_target *to, uint64_t left);

/* The parts of one record on both sides of an amount; both are 0 at a boundary between records. */
struct split_record {
	uint64_t head;
	uint64_t tail;
};
struct split_record acks_split(const struct acks *acks, uint64_t left);
/* Cancels the last `amount` that was delivered; it will never be processed. Nothing may be added afterwards. */
void acks_withdraw(struct acks *acks, uint64_t amount);

/* Stores the final position of each link in `readings`, exact to the record. Of the amount delivered, `left` is not processed
 * and `unseen` has not reached stdout or a command. Returns the number of drained records that are acknowledged. */
uint64_t acks_conclude(const struct acks *acks, struct readings *readings, uint64_t left, uint64_t unseen);

#endif
