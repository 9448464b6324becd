/*
 * journal_positions.h - the file `positions`: a write-ahead log of how far the input was read.
 *
 *      file    "mosaik positions 1\n", entries
 *      entry   size of the changes [4], snapshot [1], run number [8], end [8], changes, checksum of all that [16]
 *
 * An entry is synced before the records that it describes, and counts only if its run stored every record before the offset
 * `end`. The sync of a batch therefore commits both. No entry depends on a segment, so segments can be deleted. The changes are
 * opaque here; a snapshot replaces all earlier entries. Functions that take a directory block, and return 0 or errno.
 */
#ifndef JOURNAL_JOURNAL_POSITIONS_H
#define JOURNAL_JOURNAL_POSITIONS_H

#include "disk/journal/journal.h"

#define JOURNAL_POSITIONS_NAME "positions"

/* What the journal has stored. */
struct positions_limit {
	uint64_t next;
	const struct journal_run *run;
	size_t runs;
};

struct positions_found {
	struct buffer changes; /* of the entries that count, from the last snapshot on; the caller frees it */
	size_t first, end; /* the bytes of the file that hold those entries */
	size_t unreadable; /* bytes after `end` that are torn or damaged */
	bool exists; /* set by journal_positions_recover */
};

void journal_positions_encode(const struct journal_positions *entry, uint64_t run, struct buffer *out); /* appends */
/* Always sets *out. ENOTSUP: a newer format. */
MUST_CHECK int journal_positions_decode(struct bytes file, struct positions_limit limit, struct positions_found *out);

/* Reads the file, if there is one, and truncates it after the entries that count. Always sets *out. */
MUST_CHECK int journal_positions_recover(int directory, struct positions_limit limit, struct positions_found *out);
/* Appends and syncs all entries, or none. is_first: no entry is stored yet. ENOENT: the file was deleted or emptied. */
MUST_CHECK int journal_positions_append(int directory, struct bytes entries, bool is_first);
/* Removes the entries before the last snapshot whose records are below the offset `synced`. */
MUST_CHECK int journal_positions_compact(int directory, uint64_t synced);

#endif
