/*
 * journal_offsets.h - the offsets file, named `places`: the consumer offsets and all other metadata of a journal.
 *
 *      "mosaik places 2\n", [stream, [number, first, ...], offsets, [bytes, age], clock, next, segments], checksum [16]
 *      clock      [boot id, uptime, wall, skew, grace]
 *      segments   a byte string; for each segment: first [8], size [8], since [8], until [8], big-endian
 *
 * Format 1 is only read: "mosaik places 1\n", [stream, [number, first, ...], offsets], checksum [16].
 *
 * A new version is written into `places.spare`, and then the two names are exchanged. Both files have preallocated space, so
 * this works on a full disk unless the content grows a lot. Only the sectors that differ from the spare are written, so a new
 * consumer group costs the header and the end of the file.
 *
 * Functions that take a directory block, and return 0 or errno.
 */
#ifndef JOURNAL_JOURNAL_OFFSETS_H
#define JOURNAL_JOURNAL_OFFSETS_H

#include "disk/journal/journal.h"
#include "disk/journal/journal_clock.h"

#define JOURNAL_OFFSETS_NAME "places"
#define JOURNAL_RUNS_MAX 1024 /* only the last ones are stored */

/* A segment holds the offsets from `first` up to the next segment, or up to the synced end. */
struct journal_segment {
	uint64_t first;
	uint64_t size;     /* synced bytes */
	msec since, until; /* when its first and its newest batch were written; MSEC_NEVER and 0 if it has none */
	uint64_t before;   /* not stored: the bytes of all earlier segments of this run, including deleted ones */
	bool was_reported; /* not stored: its header is damaged, and that was reported */
};

/* A zero-initialised value is empty. */
struct journal_offsets {
	struct journal_run run[JOURNAL_RUNS_MAX];
	size_t runs;
	struct buffer offsets; /* the consumer offsets; opaque here */
	struct journal_retention retention;
	struct journal_clock clock;
	uint64_t next;         /* the synced end */
	struct queue segments; /* struct journal_segment, ascending; empty in format 1 */
};

void journal_offsets_fini(struct journal_offsets *offsets);

void journal_offsets_encode(const struct journal_offsets *offsets, const struct id *stream, struct buffer *out);
/* *out must be empty, and is empty after a failure. EBADMSG: damaged. EINVAL: another stream's. ENOTSUP: a newer format. */
MUST_CHECK int journal_offsets_decode(struct bytes file, const struct id *stream, struct journal_offsets *out);

MUST_CHECK int journal_offsets_read(int directory, const struct id *stream, struct journal_offsets *out); /* also ENOENT */
/* Atomic and synced. *successes counts the consecutive successful calls for this directory; the caller starts it at 0. */
MUST_CHECK int journal_offsets_write(int directory, struct bytes file, uint64_t *successes);
/* Replaces the stream id. Leaves a file unchanged that is damaged or has another id. ENOTSUP: it has a newer format. */
MUST_CHECK int journal_offsets_rekey(int directory, const struct id *from, const struct id *to);
/* The size in bytes up to which versions can be written without free space. 0: the files have no preallocated space. */
size_t journal_offsets_capacity(int directory);

#endif
