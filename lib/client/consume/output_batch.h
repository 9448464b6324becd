/*
 * output_batch.h - a batch that was queued for stdout. It is kept until it is acknowledged, so that a stop can find the record
 * that contains a given byte of the output. Nothing is computed for each record before then.
 */
#ifndef CONSUME_OUTPUT_BATCH_H
#define CONSUME_OUTPUT_BATCH_H

#include "core/base/blob.h"

/* How the driver frames the records of one batch. Only the driver interprets it. */
struct batch_format {
	unsigned framing;
	void *metadata; /* released with memory_free; may be NULL */
};

/* Returns the bytes of output for a record. */
typedef size_t framed_size_of(const struct batch_format *format, struct bytes record, uint64_t offset);

struct output_batch {
	struct batch_format format; /* owned */
	framed_size_of *framed_size;
	struct blob *message; /* owned */
	struct bytes records, picked; /* inside message, as in struct streams_fact */
	uint64_t first; /* the offset to which `picked` refers */
	uint64_t position; /* before the first record; see readings.h */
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
