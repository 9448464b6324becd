/*
 * inbox_census.h - counts the records of an inbox for its reports (node/holders.h).
 *
 * The label `enqueued` has a random number, from which the holder's id derives, and the copy_stamp_of the inbox.
 * A copied or recreated inbox gets a new id, so that it cannot overwrite the figures of the original. All functions block.
 */
#ifndef JOURNAL_INBOX_CENSUS_H
#define JOURNAL_INBOX_CENSUS_H

#include "core/base/time.h"
#include "disk/journal/journal_label.h"

struct inbox_census {
	uint64_t records;
	msec oldest_age;
	msec taken_at; /* msec since 1970 */
	uint64_t stamp; /* identifies the directory, in the census of its producer; 0: it was not opened */
	bool had_damaged_id; /* so this census has chosen a new one */
	int error; /* errno; if it is not 0, the figures are unknown */
};

/* Returns false if a producer runs, or after an error. Otherwise an inbox with records has an id.
 * A damaged id is added to the stored losses of the spool. */
bool inbox_census_take(const struct journal_label *label, struct inbox_census *out);
/* For the producer: the same count. If all records are younger than `age_min` msec, they count as none. ENOENT: no inbox. */
struct inbox_census inbox_census_take_own(const struct journal_label *label, msec age_min);
/* The same, but it does not write the id. EAGAIN: inbox_census_take_own must do that first. */
struct inbox_census inbox_census_peek_own(const struct journal_label *label, msec age_min);
struct id inbox_census_id(const struct journal_label *label); /* zero: no census was taken */
int inbox_census_open_id(const struct journal_label *label); /* for locking; the caller closes it. -1: see errno */

#endif
