/* journal_walk.h - reads a journal that is not open, without changing it. */
#ifndef JOURNAL_JOURNAL_WALK_H
#define JOURNAL_JOURNAL_WALK_H

#include "disk/journal/journal_segment.h"

struct journal_walk {
	const char *directory; /* these two are as in journal_options */
	struct id stream;
	void (*on_batch)(void *self, const struct journal_head *head, struct bytes records); /* borrows both */
	void *self;
	uint64_t first; /* batches that end before this offset are skipped */
};

/*
 * Visits every intact batch in the order of the offsets. Blocks. Returns 0, or the errno of the first failure, after which
 * it continues. EBADMSG: a segment has damaged bytes. A missing segment shows only as a gap in the offsets.
 */
int journal_walk(const struct journal_walk *walk);

#endif
