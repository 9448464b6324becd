/*
 * cursor_check.h - checks that a source still has the record before a cursor (records/resume_cursor.h).
 *
 * A peeking consumer reads that record, so the source needs no support for cursors, and nothing is acknowledged. It has no
 * filter, and stops at the present end of the stream, so that a missing record is noticed at once.
 */
#ifndef NODE_CURSOR_CHECK_H
#define NODE_CURSOR_CHECK_H

#include "streams/records/resume_cursor.h"
#include "streams/protocol/streams.h"

enum cursor_verdict {
	CURSOR_UNDECIDED,
	CURSOR_MATCHES,
	CURSOR_REMOVED, /* the stream ends before the record */
	CURSOR_CHANGED,
	/* With the rest, no check was made. */
	CURSOR_NOT_RETAINED,
	CURSOR_OVERSIZED /* the record exceeds record_max */
};

/* Returns the options of the checking consumer, which borrow from those of the reader. */
struct consumer_options cursor_check_options(const struct consumer_options *reader, struct resume_cursor cursor);
/* For each fact of that consumer, until there is a verdict. The fact is borrowed. */
enum cursor_verdict cursor_check_judge(struct resume_cursor cursor, const struct streams_fact *fact);

#endif
