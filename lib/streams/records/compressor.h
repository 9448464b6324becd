/*
 * compressor.h - compresses the batches of one producer, one at a time, and keeps the latest results for all its subscribers.
 *
 *      compressor_request ---> compressor_take_job ---> compression_job_run, in any thread ---> compressor_finish
 */
#ifndef RECORDS_COMPRESSOR_H
#define RECORDS_COMPRESSOR_H

#include "core/base/blob.h"
#include "core/base/queue.h"
#include "core/wire/limits.h"

#define COMPRESSOR_RESULTS_MAX 128
#define COMPRESSOR_BYTES_MAX ((size_t)4 * MIB) /* of all results */

/* A message, and the batch in it. */
struct batch_message {
	struct blob *message;
	uint64_t first, count; /* count is 0 if the message has no batch, or must not be replaced */
	struct bytes records; /* part of `message` */
};

struct compression_job {
	struct batch_message plain; /* its message is kept */
	struct buffer compressed; /* the result, as in compression.h; empty: it would save too little */
};

struct compression_result {
	uint64_t first, count;
	struct blob *message; /* NULL: it would save too little */
};

/* Zero-initialised is idle and valid. */
struct compressor {
	enum { COMPRESSOR_IDLE, COMPRESSOR_REQUESTED, COMPRESSOR_RUNNING } state;
	struct batch_message requested; /* in that state; its message is kept */
	struct queue results; /* struct compression_result, the oldest first */
	size_t bytes;
};

void compressor_fini(struct compressor *compressor); /* a job that was taken stays valid */
/* The result is valid until the next compressor_finish. NULL: there is none for exactly these records. */
const struct compression_result *compressor_find(const struct compressor *compressor, const struct batch_message *batch);
void compressor_request(struct compressor *compressor, const struct batch_message *batch); /* ignored unless it is idle */
struct compression_job *compressor_take_job(struct compressor *compressor); /* the caller frees it; NULL: there is none */
void compressor_finish(struct compressor *compressor, struct compression_result result); /* takes the message */

void compression_job_run(struct compression_job *job); /* the only function here that another thread may call */
void compression_job_free(struct compression_job *job);

#endif
