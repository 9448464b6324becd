/*
 * output_batch.h - a batch that was queued for stdout. It is kept until it is acknowledged, so that a stop can find the record
 * that contains a given byte of the output. Nothing is computed for each record before then.
 */
#ifndef CONSUME_OUTPUT_BATCH_H
#define CONSUME_OUTPUT_BATCH_H

#include "cmd/mosaik-consume/provenance.h"

struct output_batch {
	enum framing framing;
	struct blob *message;          /* owned */
	struct bytes records;          /* inside message */
	struct bytes picked;           /* inside message; see struct record_origin */
	struct provenance *provenance; /* owned; NULL unless the framing is json */
	uint64_t position;             /* before the first record: an offset, or for a group member a count */
};

/* A point between two records. */
struct boundary {
	uint64_t bytes;    /* of output since the start of the batch */
	uint64_t position; /* of the next record */
	uint64_t records;  /* since the start of the batch */
};

/* The record boundaries around a byte of the output. They are equal if that byte is at a boundary. */
struct boundaries {
	struct boundary before;
	struct boundary after;
};

/* bytes: of output since the start of the batch. */
struct boundaries output_batch_locate(const struct output_batch *batch, uint64_t bytes);
void output_batch_free(struct output_batch *batch); /* accepts NULL */

#endif
