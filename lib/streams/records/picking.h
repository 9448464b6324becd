/*
 * picking.h - the records of a batch that somebody wants: as bits, and as a records part of their own.
 */
#ifndef STREAMS_PICKING_H
#define STREAMS_PICKING_H

#include "streams/records/criteria.h"

/* Zero-initialised is empty and valid. Its memory is reused from batch to batch. */
struct picking {
	struct buffer bits;        /* one for each record of the batch; bit i, the lowest first: record i is wanted */
	struct buffer records;     /* the wanted records, encoded as they were */
	uint64_t count;
};

void picking_fini(struct picking *picking);

/* Picks the records that match. records: the records part of a batch with `span` records. */
void picking_by_criteria(struct picking *picking, const struct criteria *criteria, struct bytes records, uint64_t span);

/* Picks the records whose bit is not set in `taken`, which has a bit for each. */
void picking_the_rest(struct picking *picking, struct bytes taken, struct bytes records, uint64_t span);

static inline bool picking_bit(struct bytes bits, uint64_t n)
{
	return n / 8 < bits.size && (bits.data[n / 8] >> n % 8 & 1) != 0;
}

#endif
