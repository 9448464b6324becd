/*
 * backlog.h - the records of a producer that a reader may still need: what was sent, in order, until everybody took it, or longer.
 *
 *      [ block | block | ... | block ]      from: number of the first record that is kept; end: of the one behind the last
 *
 * A block is a batch as it was sent, shared with the links that send it, or many small ones copied together, so that a record
 * of a few bytes does not cost a message's memory.
 */
#ifndef STREAMS_BACKLOG_H
#define STREAMS_BACKLOG_H

#include "base/blob.h"
#include "base/queue.h"
#include "base/time.h"
#include "records/record_cursor.h"

/* Zero-initialised is empty and valid. */
struct backlog {
	struct queue blocks;           /* struct backlog_block, oldest first */
	uint64_t from;
	uint64_t end;                  /* from == end: empty */
	size_t bytes;                  /* of memory, roughly */
	uint64_t dropped;              /* the same of what is gone */
	uint64_t added;                /* bytes of all records so far */
	struct queue marks;            /* struct backlog_mark: when records were written; see backlog_date */
	struct queue stamps;           /* struct stamp_span, ascending */
};

void backlog_fini(struct backlog *backlog);

/*
 * Adds a batch: a BATCH message (stream_wire_batch), which is kept, whose last `size` bytes are its `count` records. They follow
 * those that are there, or the backlog is empty.
 */
struct backlog_batch {
	struct blob *message;
	size_t size;
	uint64_t sequence;
	uint64_t count;
};
void backlog_add(struct backlog *backlog, const struct backlog_batch *batch, const struct stamp *stamp);

/* The first record that is there; `next` if there is none. */
static inline uint64_t backlog_first(const struct backlog *backlog, uint64_t next)
{
	return backlog->from < backlog->end ? backlog->from : next;
}

/* Drops what lies before `sequence`, but for the last `keep` bytes of all; a block that reaches beyond it stays. */
void backlog_trim(struct backlog *backlog, uint64_t sequence, size_t keep);
void backlog_drop_oldest(struct backlog *backlog);     /* a block; there is one */

uint64_t backlog_oldest_end(const struct backlog *backlog); /* the offset after that block */

/* The records from `sequence` to the end of their block; the caller releases them. from <= sequence < end. */
struct excerpt backlog_excerpt(const struct backlog *backlog, uint64_t sequence);

size_t backlog_bytes_from(const struct backlog *backlog, uint64_t sequence);      /* of memory, with the whole block */
uint64_t backlog_record_bytes_from(const struct backlog *backlog, uint64_t sequence); /* of records; estimated within a block */

/* The next record is written now. Whoever wants to find records by their time says so for each batch. */
void backlog_date(struct backlog *backlog, msec now, uint64_t next);
/* The first record written at `since` or later, or one of the second before; `next` if there is none. */
uint64_t backlog_since(const struct backlog *backlog, msec since, uint64_t next);
/* When a record was written, up to a second early. For a record that is no longer here: the oldest time known, or `now`. */
msec backlog_written_at(const struct backlog *backlog, msec now, uint64_t sequence);

void backlog_check(const struct backlog *backlog);

#endif
