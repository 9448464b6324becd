/*
 * compression_thread.h - runs the compression jobs of a producer in the thread pool, so that the loop keeps the links busy.
 */
#ifndef PRODUCE_COMPRESSION_THREAD_H
#define PRODUCE_COMPRESSION_THREAD_H

struct producer;
struct runtime;

/* Zero-initialised is idle and valid. */
struct compression_thread {
	struct compression_task *task; /* NULL: idle */
};

/* Returns a finished job to the producer, and starts its next one. Call it after anything that may have sent records. */
void compression_thread_turn(struct compression_thread *thread, struct runtime *runtime, struct producer *producer);
void compression_thread_close(struct compression_thread *thread); /* a running job is freed when it ends */

#endif
