/*
 * rewind.h - what moving a consumer group would do. The command that requests the move checks the stored ledger, and the
 * producer checks again before it applies the move. An offset of 0 means the oldest record, and UINT64_MAX the end.
 */
#ifndef STREAMS_REWIND_H
#define STREAMS_REWIND_H

#include "streams/ledger/ranges.h"
#include "streams/protocol/producer.h"

struct rewind_effect {
	bool is_unknown; /* there is no such group */
	bool is_past_end; /* the move must be refused */
	uint64_t skipped; /* unfinished records that the group would never get; with a filter, an upper bound */
};

/* A deletion skips nothing. end: offset after the last record, even an unsynced one. */
struct rewind_effect rewind_check(const struct producer *producer, uint64_t end, const struct group_change *change);
/* offsets: from producer_encode_offsets. retained: the records in the journal. Returns the effect of the last of
 * `count` changes; the others wait in the inbox. */
struct rewind_effect rewind_check_stored(struct bytes offsets, struct range retained, const struct group_change *change,
	size_t count);

#endif
