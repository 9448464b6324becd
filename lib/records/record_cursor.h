/*
 * record_cursor.h - a read position in consecutive records and their stamps: one backlog block, or one batch read from disk.
 *
 * A cursor holds a reference to its records, so it stays valid when the backlog drops them.
 */
#ifndef STREAMS_EXCERPT_H
#define STREAMS_EXCERPT_H

#include "base/queue.h"
#include "wire/stamp.h"

/* Zero-initialised is empty and valid. */
struct excerpt {
	struct blob *message; /* holds `rest` */
	uint64_t first;       /* if `message` is a BATCH: the offset at which it begins; else UINT64_MAX */
	struct bytes rest;    /* the encoded records from `offset` on */
	uint64_t offset;
	uint64_t end;
	struct queue stamps; /* struct stamp_span, ascending; none: the records have no stamp */
};

void excerpt_fini(struct excerpt *excerpt); /* leaves it empty and valid */

static inline bool excerpt_is_empty(const struct excerpt *excerpt)
{
	return excerpt->offset == excerpt->end;
}

/* Copies the spans (struct stamp_span, ascending) that apply to the cursor's records. */
void excerpt_add_stamps(struct excerpt *excerpt, const struct queue *spans);
/* Returns a second cursor over the same records, at `offset`, which must be one of them. */
struct excerpt excerpt_share(const struct excerpt *excerpt, uint64_t offset);

/* The stamp of the next record, borrowed until the cursor changes. *end: the offset at which the stamp stops applying. */
const struct stamp *excerpt_stamp(struct excerpt *excerpt, uint64_t *end);
/* Returns the next record, which must exist. *encoded: the record with its header. Both are borrowed from the cursor. */
struct bytes excerpt_peek(const struct excerpt *excerpt, struct bytes *encoded);
/* Advances by `count` records and returns them encoded, borrowed from the cursor. */
struct bytes excerpt_advance(struct excerpt *excerpt, uint64_t count);

#endif
