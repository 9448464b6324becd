/*
 * log_queue.h - writes to stderr from a thread, so that a reader that has stopped cannot stop a server.
 *
 * Lines wait in a bounded queue. When it is full, further lines are dropped and counted. The flags of the descriptor are never
 * changed, because other processes share them. A forked child has no thread, and drops the lines that stderr does not accept.
 */
#ifndef OS_LOG_QUEUE_H
#define OS_LOG_QUEUE_H

#include <stddef.h>
#include <stdint.h>

#include "core/base/bytes.h"

#define LOG_QUEUE_MAX (1u << 20)      /* bytes of waiting lines */
#define LOG_QUEUE_RESERVE (1u << 16)  /* further bytes, for errors only */
#define LOG_QUEUE_EXIT_WAIT 3000      /* msec for which an exiting process waits for the reader */

/* Formats the line that reports dropped lines, with its line feed. It may be called from any thread. */
typedef void log_queue_describe(uint64_t dropped, char *out, size_t size);

/* Until this call, every write blocks. Further calls have no effect. */
void log_queue_start(log_queue_describe *describe);
/* Writes the text with one write(2), or queues a copy. Thread-safe. */
void log_queue_write(struct bytes text, bool is_error);
/* Waits for the queue to drain, at most LOG_QUEUE_EXIT_WAIT. exit(3) calls it; call it before any other kind of exit. */
void log_queue_finish(void);

#endif
