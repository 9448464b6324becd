/*
 * inflight.h - counts the records in flight on a link, given that the link acknowledges only bytes.
 */
#ifndef STREAMS_TRANSIT_H
#define STREAMS_TRANSIT_H

#include <stddef.h>
#include <stdint.h>

#define TRANSIT_MARKS 32

/* Zero-initialised is empty and valid. */
struct transit {
	struct transit_mark {
		uint64_t bytes;
		uint64_t records;
	} sent, reached, mark[TRANSIT_MARKS]; /* running totals: overall, at an acknowledged message, after later messages */
	size_t count;
};

/* Accounts for a sent message. outstanding: unacknowledged bytes that were sent before it. */
void transit_send(struct transit *transit, size_t outstanding, size_t bytes, uint64_t records);

/* Returns the number of records in the messages that overlap the last `outstanding` bytes. With more than INFLIGHT_MARKS such
 * messages, the result may be up to twice the true number. */
uint64_t transit_records(const struct transit *transit, size_t outstanding);

#endif
