/*
 * stream_retention.h - which records a replicated stream deletes. It is the setting `keep`, and part of the stream's state.
 *
 *      [bytes, age]
 *      [bytes, age, true]      with `deletes_finished`; version 0.7 cannot read it
 */
#ifndef STATE_STREAM_RETENTION_H
#define STATE_STREAM_RETENTION_H

#include "core/base/blob.h"
#include "core/base/time.h"

struct cbor;

/* A record is deleted when any of the three applies. */
struct stream_retention {
	uint64_t bytes; /* UINT64_MAX: no limit */
	msec age; /* MSEC_NEVER: no limit */
	bool deletes_finished; /* --keep unfinished; see streams/replica/stream_state_floor.c */
};

#define STREAM_KEEP_ALL ((struct stream_retention){.bytes = UINT64_MAX, .age = MSEC_NEVER})
#define STREAM_KEEP_LEAST ((struct stream_retention){.bytes = 1, .age = 1, .deletes_finished = true})

bool stream_retention_equal(struct stream_retention a, struct stream_retention b);
/* Returns the retention that deletes a record only if both do so for the same reason. */
struct stream_retention stream_retention_longest(struct stream_retention a, struct stream_retention b);
/* Returns `wanted` with each limit of `present` that it does not name. STREAM_KEEP_ALL names them all. */
struct stream_retention stream_retention_complete(struct stream_retention wanted, struct stream_retention present);
bool stream_retention_drops_limit(struct stream_retention wanted, struct stream_retention present); /* one of those */
/* Only the size and the age, for the answers that a client of 0.7 reads too. The settings have all of it. */
struct stream_retention stream_retention_limits(struct stream_retention retention);
uint64_t stream_retention_needs(struct stream_retention retention); /* the capabilities that its encoding needs */

void stream_retention_put(struct buffer *out, struct stream_retention retention); /* as one CBOR item */
struct stream_retention stream_retention_get(struct cbor *in); /* a limit of 0 fails `in` */

#endif
