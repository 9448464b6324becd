/*
 * progress.h - the progress line of a long operation, which is redrawn on stderr twice a second.
 *
 *      1234 records, 5.2 MiB, 3.1 MiB/s, 2 consumers, 40%, 0:03 left
 *      5.2 MiB, 3.1 MiB/s
 *      3 stores moved, 1.5/min
 *
 * It is drawn only in the foreground, and only while nothing else prints on that terminal: no data, no output of the end of a
 * pipe or of another job, no statistics and no log. The functions that draw it are cheap until `due`.
 */
#ifndef CMD_PROGRESS_H
#define CMD_PROGRESS_H

#include <stddef.h>
#include <stdint.h>

#include "core/base/time.h"

struct common;

struct progress {
	msec due; /* MSEC_NEVER: the line is never drawn */
	uint64_t total; /* set by the owner, in the unit of the amount; 0: unknown */
	uint64_t earlier; /* set by the owner: the amount of its finished parts, which is added to each amount */

	/* Private. */
	msec began, last;
	uint64_t last_amount;
	int64_t input_start; /* the offset of stdin if that measures the progress; otherwise -1 */
};

struct progress_now {
	uint64_t records;
	uint64_t bytes;
	size_t peers;
	const char *peers_are; /* "consumers"; NULL: no peers are shown */
};

msec progress_clock(void); /* for an owner without an event loop; it is comparable with runtime_now */

/* data_fd: the source or the destination of the data; -1: none. */
struct progress progress_begin(const struct common *common, int data_fd, msec now);
/* For an operation that reads stdin. If that is a regular file, the rest of it is the total. */
struct progress progress_begin_input(const struct common *common, msec now);
struct progress progress_none(void);

void progress_show(struct progress *progress, msec now, const struct progress_now *is);
void progress_show_bytes(struct progress *progress, msec now, uint64_t bytes);
void progress_show_count(struct progress *progress, msec now, uint64_t count, const char *unit); /* unit: "stores moved" */
void progress_end(struct progress *progress); /* erases the line */

#endif
