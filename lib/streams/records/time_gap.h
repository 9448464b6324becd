/* time_gap.h - whether a read that starts at a time misses records that were deleted. */
#ifndef STREAMS_TIME_GAP_H
#define STREAMS_TIME_GAP_H

#include "streams/records/retention_clock.h"

/* found: the offset for a time among the retained records, which start at `first`. */
static inline bool time_gap_is_possible(uint64_t found, uint64_t first)
{
	return found == first && first > 0;
}

/*
 * deleted_until: no deleted record is newer. It is not stored, so it is 0, for unknown, from a restart until the next deletion.
 * Returns the offset of the last deleted record if that may be within the limit, so that the reader sees a gap; else `found`.
 */
static inline uint64_t time_gap_start(uint64_t found, uint64_t first, msec deleted_until, struct age_limit limit)
{
	bool may_be_within = deleted_until == 0 || limit.wall - deleted_until <= limit.age;

	return time_gap_is_possible(found, first) && may_be_within ? first - 1 : found;
}

#endif
