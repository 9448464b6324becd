/*
 * journal_scan.h - reads the batches of a segment (journal_segment.h) of either format, and skips damage.
 *
 * A caller finds the next header, optionally loads the records, and skips the batch. Records between the cursor and the header
 * that was found are damaged. All functions block. Several scans may run while a writer appends after `file.size`.
 */
#ifndef JOURNAL_JOURNAL_SCAN_H
#define JOURNAL_JOURNAL_SCAN_H

#include "disk/journal/journal_segment.h"
#include "streams/records/retention_clock.h"

#define JOURNAL_SCAN_WINDOW 16384 /* bytes that are read ahead */

struct journal_cursor {
	uint64_t position; /* in the file */
	uint64_t sequence; /* of the batch that is expected there */
};

struct journal_scan {
	struct journal_file file;   /* the caller may lower `size` */
	uint64_t end;               /* exclusive upper bound on offsets; the caller may lower it */
	struct journal_cursor at;   /* the caller may restore an earlier value */
	int format;
	bool has_bad_header;        /* of the file */
	int error;                  /* errno of the last failed read; bytes that cannot be read count as damaged */
	struct buffer scratch;
	uint64_t window_position;
	size_t window_size;
	uint8_t window[JOURNAL_SCAN_WINDOW];
};

/* Returns 0 or errno. EINVAL: the file has the intact header of another segment. ENOTSUP: it has a newer format. */
MUST_CHECK int journal_scan_open(struct journal_scan *scan, int directory, const char *name, const struct id *stream,
	uint64_t first);
void journal_scan_close(struct journal_scan *scan);

/* Finds the first valid batch header at or after the cursor, which stays where it is. false: there is none. */
bool journal_scan_find(struct journal_scan *scan, struct journal_head *out);
/* Reads head->size bytes of records into `out`; NULL: only checks them. false: they are damaged. */
bool journal_scan_load(struct journal_scan *scan, const struct journal_head *head, uint8_t *out);
void journal_scan_skip(struct journal_scan *scan, const struct journal_head *head); /* moves the cursor past the batch */

/* Skips the batches that end by the offset `first` or are older than the limit. */
void journal_scan_skip_older(struct journal_scan *scan, uint64_t first, const struct retention_clock *clock,
	struct age_limit limit);

#endif
