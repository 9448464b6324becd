/*
 * absent_readers.h - plain consumers that left a backlog in a journal, and that have no account now.
 *
 * An entry has no time limit. It ends when its consumer returns or its backlog is deleted. The entry of a consumer that cannot
 * return also ends when other readers have acknowledged the backlog.
 */
#ifndef LEDGER_ABSENT_READERS_H
#define LEDGER_ABSENT_READERS_H

#include "streams/ledger/ranges.h"
#include "streams/records/criteria.h"

#define READER_KEY_STOPPED UINT64_MAX /* replaces the key of a consumer that cannot return */

struct absent_reader {
	uint64_t key;
	struct criteria *criteria; /* NULL: no filter */
	struct range backlog;
	struct ranges unserved; /* the part of it that no reader with the same filter, or with none, has acknowledged */
	bool is_awaited; /* the producer stopped first, so its next run waits for the consumer */
};

/* Zero-initialised is empty and valid. */
struct absent_readers {
	struct absent_reader *reader; /* the longest absent first */
	size_t count, capacity;
};

void absent_readers_fini(struct absent_readers *set);
/* criteria: copied. The whole backlog is unserved. The result is valid until the set changes. */
struct absent_reader *absent_readers_add(struct absent_readers *set, uint64_t key, const struct criteria *criteria,
	struct range backlog);
void absent_readers_remove(struct absent_readers *set, size_t index);
/* A reader with this filter has acknowledged `done`. */
void absent_readers_serve(struct absent_readers *set, const struct criteria *criteria, const struct ranges *done);
void absent_readers_expire(struct absent_readers *set, uint64_t first); /* forgets the records before `first` */

/* Each adds records to *out: those that are held for some reader, or the unserved ones among them. */
void absent_readers_held(const struct absent_readers *set, struct ranges *out);
void absent_readers_unserved(const struct absent_readers *set, struct ranges *out);

#endif
