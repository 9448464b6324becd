/*
 * acks.h - acknowledges the records that have been processed.
 *
 * Records are processed in the order in which they are delivered to stdout or to commands, whichever producer sent them.
 * Progress is therefore one number, the amount: bytes of output, or commands. A pending ack maps an amount to an offset.
 */
#ifndef CONSUME_RECEIPTS_H
#define CONSUME_RECEIPTS_H

#include "base/queue.h"
#include "cmd/mosaik-consume/readings.h"
#include "cmd/mosaik-consume/output_batch.h"

struct receipts {
	struct queue marks; /* struct ack_mark, in delivery order */
	uint64_t given;     /* total amount */
	uint64_t told;      /* amount that was processed at the last acks_send */
	msec due;           /* of the next acks_send; MSEC_NEVER: everything is acknowledged */
	msec pause;         /* between two calls; it grows while there is no progress */
	msec pause_min;
};

struct receipt {
	link_id link;
	uint64_t next;         /* position on the link after these records */
	uint64_t amount;       /* of these records */
	struct written *batch; /* owned; NULL: there is only one record */
};

/* is_urgent: the producer sends nothing more until records are acknowledged. */
struct receipts receipts_new(bool is_urgent);
void receipts_free(struct receipts *receipts);

void receipts_add(struct receipts *receipts, msec now, const struct receipt *receipt);
/* The subscription resumes on another link. */
void receipts_move(struct receipts *receipts, link_id from, link_id to);
bool receipts_are_due(const struct receipts *receipts, msec now);

struct receipts_to {
	struct readings *readings;
	struct node *node;
};
/* Sends the acks whose records are processed. left: the amount that was delivered and is not processed yet. */
void receipts_tell(struct receipts *receipts, msec now, const struct receipts_to *to, uint64_t left);

/* The parts of one record on both sides of an amount; both are 0 at a boundary between records. */
struct split_record {
	uint64_t head;
	uint64_t tail;
};
struct split_record receipts_split(const struct receipts *receipts, uint64_t left);
/* Cancels the last `amount` that was delivered; it will never be processed. Nothing may be added afterwards. */
void receipts_withdraw(struct receipts *receipts, uint64_t amount);

/* Stores the final position of each link in `readings`, exact to the record. Of the amount delivered, `left` is not processed
 * and `unseen` has not reached stdout or a command. */
void receipts_conclude(const struct receipts *receipts, struct readings *readings, uint64_t left, uint64_t unseen);

#endif
