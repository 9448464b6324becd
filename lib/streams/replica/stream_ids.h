/*
 * stream_ids.h - the ids that a replicated stream remembers, in buckets by age. They are part of its state.
 *
 * Ages are measured by a clock of the stream, which STREAM_AGE_IDS advances by the monotonic time that the leader has measured
 * since the last such command. So no wall clock can expire an id early, and time without a leader does not count. Each command
 * seals the ids that have arrived since the last one, and forgets the buckets that were sealed at least a window ago.
 */
#ifndef REPLICATED_STREAM_IDS_H
#define REPLICATED_STREAM_IDS_H

#include "core/base/error.h"
#include "core/base/id.h"
#include "core/base/time.h"
#include "streams/records/record_id_set.h"

#define STREAM_IDS_ADMITTED 4000000 /* with this many, a replica admits no new id */
#define STREAM_IDS_MAX (4u << 20) /* applying enforces this, for commands that were admitted together */

struct id_bucket {
	uint64_t count;
	msec opened, sealed; /* the clock when its first and its last ids were sealed */
};

/* All zero: the stream never had an id. */
struct stream_ids {
	struct record_id_set set;
	struct queue buckets; /* struct id_bucket, oldest first. Any further ids are not sealed yet */
	msec clock;
	struct record_id digest; /* the XOR of the ids */
};

enum stream_ids_match {
	STREAM_IDS_MATCH,
	STREAM_IDS_ARE_KNOWN, /* all of them */
	STREAM_IDS_DIFFER, /* the known ones are not the omitted ones */
	STREAM_IDS_ARE_FULL
};

void stream_ids_fini(struct stream_ids *ids); /* leaves it all zero */
uint64_t stream_ids_memory(const struct stream_ids *ids); /* bytes */
bool stream_ids_has_all(const struct stream_ids *ids, struct bytes list);

/* Writes the mask of the ids that are known, or that the list repeats, to the empty *known. */
void stream_ids_find(struct stream_ids *ids, struct bytes list, struct buffer *known);
/* The same, and with STREAM_IDS_MATCH remembers the others. Any other result changes nothing. */
enum stream_ids_match stream_ids_add(struct stream_ids *ids, struct bytes list, struct bytes omitted, struct buffer *known);

msec stream_ids_period(msec window); /* between two calls of stream_ids_age */
void stream_ids_age(struct stream_ids *ids, msec elapsed, msec window);

/* A snapshot has lists of the ids, oldest first, and then their ages: [clock, [[count, opened, sealed] ...]]. */
void stream_ids_put_ages(const struct stream_ids *ids, struct buffer *out);
MUST_CHECK enum error stream_ids_restore_list(struct stream_ids *ids, struct bytes list);
MUST_CHECK enum error stream_ids_restore_ages(struct stream_ids *ids, struct bytes encoded);

#endif
