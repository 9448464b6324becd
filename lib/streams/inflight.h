/*
 * inflight.h - how many records are on their way over a link, which acknowledges bytes.
 */
#ifndef STREAMS_TRANSIT_H
#define STREAMS_TRANSIT_H

#include <stddef.h>
#include <stdint.h>

#define TRANSIT_MARKS 32

/* Starts as all zeros. */
struct transit {
	struct transit_mark {
		uint64_t bytes;
		uint64_t records;
	} sent, reached, mark[TRANSIT_MARKS]; /* totals: of all messages, of some that have arrived, and where later ones end */
	size_t count;
};

/* A message is sent. outstanding: bytes sent before it that are not acknowledged. */
void transit_send(struct transit *transit, size_t outstanding, size_t bytes, uint64_t records);

/*
 * Returns how many records the messages have of which any byte is among the last `outstanding` ones. If there are more than
 * TRANSIT_MARKS such messages, it may be up to twice as many.
 */
uint64_t transit_records(const struct transit *transit, size_t outstanding);

#endif
