/*
 * inflight.h - counts the records in flight on a link, given that the link acknowledges only bytes.
 */
#ifndef STREAMS_INFLIGHT_H
#define STREAMS_INFLIGHT_H

#include <stddef.h>
#include <stdint.h>

#define INFLIGHT_MARKS 32

/* Zero-initialised is empty and valid. */
struct inflight {
	struct inflight_mark {
		uint64_t bytes;
		uint64_t records;
	} sent, acked, mark[INFLIGHT_MARKS]; /* running totals: overall, at an acknowledged message, after later messages */
	size_t count;
};

/* Accounts for a sent message. outstanding: unacknowledged bytes that were sent before it. */
void inflight_send(struct inflight *inflight, size_t outstanding, size_t bytes, uint64_t records);

/* Returns the number of records in the messages that overlap the last `outstanding` bytes. With more than INFLIGHT_MARKS such
 * messages, the result may be up to twice the true number. */
uint64_t inflight_records(const struct inflight *inflight, size_t outstanding);

#endif
