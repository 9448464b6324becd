/*
 * succession.h - the records that consecutive plain consumers of a producer have acknowledged.
 *
 * A sole plain consumer starts at the first unfinished record. Its predecessors may have acknowledged later records: they
 * started after a group's backlog, for example. It skips those.
 *
 * Only consumers that use the default start offset count, and only those with the most recent filter. So a consumer with
 * --from, or with another filter, never causes a gap in the output of the next one.
 */
#ifndef LEDGER_SUCCESSION_H
#define LEDGER_SUCCESSION_H

#include "streams/records/criteria.h"
#include "streams/ledger/ranges.h"

/* Zero-initialised is empty and valid. */
struct succession {
	struct criteria *criteria; /* NULL: no filter */
	struct ranges done;        /* acknowledged by consumers that are gone */
	uint64_t successor;        /* the key of the last consumer that had records to skip */
	struct ranges skips;       /* `done` as it was when that consumer started */
};

void succession_fini(struct succession *succession);
struct succession succession_copy(const struct succession *succession); /* the caller owns the result */

/* Adds the range that a departed consumer acknowledged. criteria: copied. */
void succession_add(struct succession *succession, const struct criteria *criteria, struct range done);
/* A sole consumer starts. It skips what is done in `before`, which is the succession itself or an earlier copy of it. */
void succession_begin(struct succession *succession, const struct succession *before, uint64_t key,
	const struct criteria *criteria);
/* Returns the next records from `offset` on that the consumer skips; {UINT64_MAX, UINT64_MAX} if there are none. */
struct range succession_next_skip(const struct succession *succession, uint64_t key, uint64_t offset);
void succession_expire(struct succession *succession, uint64_t first); /* forgets the records before `first` */

#endif
