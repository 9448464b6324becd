/*
 * spool_holders.h - decides what a producer reports about its spool, its inbox and its follower of files (node/holders.h),
 * and applies the dismissals that it receives. Counts are stored before they are reported.
 */
#ifndef PUBLISHER_SPOOL_HOLDERS_H
#define PUBLISHER_SPOOL_HOLDERS_H

#include "client/publish/spool_losses.h"
#include "client/publish/write_watch.h"
#include "node/holders.h"

/* The owner sets the first block, whose pointers and texts are borrowed, and zeroes the rest. */
struct spool_holders {
	struct holder_table *table;
	struct spool *spool;
	struct spool_losses *losses; /* open; NULL: there is no disk, so only the final counts are reported */
	struct id stream, spool_id;
	struct bytes name, label; /* see report_backlog */
	bool has_follower;

	struct id follower_id, inbox_id;
	uint64_t first_inbox; /* the first stamp of this run */
	uint64_t long_records; /* those of spool_observation that are counted */
	uint64_t awaited_offsets; /* spool_journal_state.offsets_put after the last dismissal */
	struct write_watch journal, dead_letters; /* they may be on different disks */
	msec due;
};

/* See report_backlog. */
struct holder_figures {
	uint64_t records, bytes;
	msec oldest_age;
	enum backlog_stall stall;
	struct bytes detail; /* borrowed */
};

struct spool_observation {
	msec wall;
	enum report_fate fate; /* FATE_LEFT in the last one */
	struct holder_figures spool, follower, inbox;
	struct spool_writes dead_letters;
	bool lacks_files;
	uint64_t long_records; /* skipped or cut in this run, apart from the lines of followed files */
	enum { SPOOL_INBOX_MISSING, SPOOL_INBOX_COUNTED, SPOOL_INBOX_UNREADABLE } inbox_state;
	struct id inbox_id; /* zero: it has none yet, or is missing */
	uint64_t inbox_stamp; /* identifies the directory; 0: it was not opened */
};

/*
 * For a key that outlives the spool: adds the time of the spool's first start to `spool_id`. Returns that time in msec since
 * 1970, or 0 if it cannot be stored. Call it before spool_holders_open.
 */
uint64_t spool_holders_add_origin(struct spool_holders *holders, msec wall);
/* These two need a disk. has_lost_groups: the offsets of a plain producer were damaged or missing. */
void spool_holders_open(struct spool_holders *holders, msec wall, bool has_lost_groups);
void spool_holders_update(struct spool_holders *holders, msec now, const struct spool_observation *seen);
void spool_holders_update_inbox(struct spool_holders *holders, const struct spool_observation *seen); /* a part of that */
msec spool_holders_deadline(const struct spool_holders *holders); /* of the next update */
/* Returns a row without an id and figures. */
struct report_backlog spool_holders_row(const struct spool_holders *holders, enum backlog_kind kind, enum report_fate fate);
/* After the last update. Sets ending.has_disk itself. Returns whether the disk has lost or failed records, or gaps. */
bool spool_holders_end(struct spool_holders *holders, msec now, msec wall, struct holder_ending ending);

#endif
