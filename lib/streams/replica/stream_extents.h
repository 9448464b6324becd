/*
 * stream_extents.h - a coarse index of the sizes and ages of a stream's retained records, from which retention is decided.
 *
 * Retention deletes whole extents. An extent covers about 1/64 of the retention, or of the stream while that is smaller.
 */
#ifndef REPLICATED_STREAM_EXTENTS_H
#define REPLICATED_STREAM_EXTENTS_H

#include "streams/replica/stream_command.h"

#define STREAM_EXTENTS_MAX 2048
#define STREAM_BATCH_OVERHEAD 58 /* bytes of a batch header in a journal */

struct stream_extent {
	uint64_t end; /* it starts at the end of its predecessor */
	uint64_t bytes;
	msec since, until; /* when its first and its newest batch were written */
};

/* Zero-initialised is an empty stream. The caller may read the fields. */
struct stream_extents {
	uint64_t first, next;
	uint64_t bytes;
	msec deleted_until; /* see time_gap.h; not replicated */
	size_t count, capacity;
	struct stream_extent *extent;
};

void stream_extents_fini(struct stream_extents *extents);

/* Returns the date for a batch that is admitted at `wall`. That is `wall`, unless the oldest extent has a future date. */
msec stream_extents_date(const struct stream_extents *extents, struct stream_retention retention, msec wall);
void stream_extents_append(struct stream_extents *extents, const struct stream_batch *batch, struct stream_retention retention);
void stream_extents_trim(struct stream_extents *extents, uint64_t first); /* first: at most `next` */
/* Returns the first offset that the retention keeps at this time. */
uint64_t stream_extents_retained(const struct stream_extents *extents, struct stream_retention retention, msec wall);
/* Corrects times after `wall` for the records before the offset `end`. A wrong clock would otherwise block their expiry. */
void stream_extents_limit_times(struct stream_extents *extents, uint64_t end, msec wall);

void stream_extents_put(struct buffer *out, const struct stream_extents *extents); /* as one CBOR item */
void stream_extents_get(struct cbor *in, struct stream_extents *out); /* *out needs its fini, even if `in` fails */

#endif
