/*
 * log.h - one line per event, written to a sink that the caller provides.
 *
 * There is no global logger, because a thousand simulated nodes log at once. A line is
 *     <seconds.millis> <node> <protocol>: <event> key=value ...
 * Trace lines are deterministic: tests compare them with expected text.
 */
#ifndef BASE_LOG_H
#define BASE_LOG_H

#include <stdbool.h>
#include <stddef.h>

#include "core/base/id.h"
#include "core/base/time.h"

enum log_level { LOG_ERROR, LOG_WARN, LOG_INFO, LOG_DEBUG, LOG_TRACE };

struct log {
	enum log_level level;                 /* more detailed lines are not written */
	char node[ID_SHORT_SIZE];             /* short peer id of the node that logs */
	/* NULL: silent. The line has no line feed and no other control character; at most 1023 bytes. */
	void (*write)(void *context, enum log_level level, const char *line, size_t size);
	void *context;
};

bool log_wants(const struct log *log, enum log_level level);   /* log may be NULL */

__attribute__((format(printf, 5, 6)))
void log_event(const struct log *log, enum log_level level, msec now, const char *protocol, const char *format, ...);

#endif
