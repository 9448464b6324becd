/*
 * stream_mark.h - the mark of a named publisher: the highest of its numbers (records/numbering.h) that a stream has stored.
 *
 * The mark of a stage (ledger/stage_wire.h) has the next offset of its source as the number, and a run of that source.
 */
#ifndef REPLICATED_STREAM_MARK_H
#define REPLICATED_STREAM_MARK_H

#include "core/base/error.h"
#include "core/base/id.h"
#include "streams/records/numbering.h"

#define STREAM_MARKS_MAX 1024
#define STREAM_MARK_NAME_MAX 128 /* bytes */
#define STREAM_MARKS_ARE_FULL "has its maximum of %d marks; delete an unused one with 'mosaik-stream reset-mark'"

struct cbor;

struct stream_mark {
	struct bytes name; /* borrowed */
	uint64_t number; /* 0: the publisher has no mark */
	uint64_t run; /* 0: it is a publisher's, or an operator has set it */
	uint64_t checksum; /* with a run: of the source's record before the number (stage/stage_input.h); 0: none */
	uint64_t first_run; /* with a run: of the source, which keeps it through a restore under any name; 0: unknown */
};

/* Differs between two marks with one number whose stages have read different records. */
static inline uint64_t stream_mark_history(struct stream_mark mark)
{
	return mark.run ^ mark.checksum;
}

static inline bool stream_mark_has_value_of(struct stream_mark mark, struct stream_mark other)
{
	return mark.number == other.number && stream_mark_history(mark) == stream_mark_history(other);
}

/* The answer to STREAM_QUERY_MARKS, which is the CBOR array [next, bytes]. */
struct stream_marks {
	uint64_t next; /* the stream's next offset */
	struct bytes rest; /* marks, each in a CBOR byte string; borrowed */
};

bool stream_mark_is_name(struct bytes name); /* for clients; a replica checks only the size */
/* GROUP@SOURCE, in `room`. If that is too long, its end is replaced by a hash. */
struct bytes stream_mark_name_of_stage(struct bytes source, struct bytes group, char room[STREAM_MARK_NAME_MAX]);
struct bytes stream_mark_source_of(struct bytes name, struct bytes group); /* what follows GROUP@; empty: it starts otherwise */
struct id stream_mark_key(struct bytes name);

/* As CBOR [name, number, run, checksum, first run], without final zeros after the number. A run needs SKILL_V0_9. */
void stream_mark_put(struct buffer *out, struct stream_mark mark);
struct stream_mark stream_mark_get(struct cbor *in);
MUST_CHECK enum error stream_mark_decode(struct bytes encoded, struct stream_mark *out); /* needs a name and a number */

void stream_marks_encode(struct stream_marks marks, struct buffer *out); /* appends */
MUST_CHECK enum error stream_marks_decode(struct bytes encoded, struct stream_marks *out);
struct stream_mark stream_marks_take(struct stream_marks *marks); /* after the last one, the number is 0 */

#endif
