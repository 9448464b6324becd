/*
 * journal.h - the segmented on-disk log of a stream, and its consumer offsets. The directory DIR/ID is locked while it is open:
 *
 *      lock
 *      places                     the offsets file: runs, retention, segments, synced end, consumer offsets (journal_offsets.h)
 *      places.spare               preallocated space for the next version of `places`
 *      positions                  how far the input was read (journal_positions.h); exists only if it is used
 *      clock                      see journal_clock.h; exists only after a step of the clock
 *      filters                    see journal_filters.h; exists only if it is used
 *      clean                      empty; exists only after a clean shutdown
 *      00000000000000000000       segments (journal_segment.h), each named by the offset of its first record
 *      00000000000000093812
 *      00000000000000093812.first empty; earlier records were deleted while the disk had no room for `places`
 *      stream.STREAM              see journal_label.h
 *      inbox/                     see inbox.h
 *
 * A thread writes and syncs batches; those that arrive meanwhile share the next sync (group commit). No record may be sent
 * before journal_next_stored returned it, because its offset could be reused after a power failure. The synced end is
 * checkpointed in `places` within a second. Recovery truncates only after that end; other unreadable records are reported as
 * damage.
 *
 * On a full disk, batches wait until there is room, while reading and deletion continue. Any other write error is fatal.
 */
#ifndef JOURNAL_JOURNAL_H
#define JOURNAL_JOURNAL_H

#include "client/publish/spool_journal.h"
#include "core/base/queue.h"
#include "disk/journal/journal_segment.h"
#include "disk/raftlog/store.h"
#include "streams/records/retention_clock.h"

struct journal;

/* {0, MSEC_NEVER} retains nothing (a spool), {UINT64_MAX, MSEC_NEVER} everything, {UINT64_MAX, age} records up to that age. */
struct journal_retention {
	uint64_t bytes; /* a soft limit, because segments are deleted whole */
	msec age;
};

struct journal_options {
	const char *directory;     /* created if it is missing; shared by streams; must outlive the journal */
	struct id stream;          /* identifies the stream and its network */
	struct uv_loop_s *loop;    /* wakes up when something was stored or read. NULL: see journal_attach */
	bool replaces_retention;   /* false: the stored retention applies, or none if none is stored */
	struct journal_retention retention;
	uint64_t needed_max;       /* bytes that may be retained for consumers that need them: see journal_trim */
};

/* One start of the producer. Its records are those from `first` up to the next run. */
struct journal_run {
	uint64_t number; /* the high half counts starts; the low half is random */
	uint64_t first;
};

/* The state after recovery. `run` is borrowed until journal_close, `offsets` until the first journal_put_offsets. */
struct journal_found {
	uint64_t first, next;                 /* stored offsets, including damaged ones: first <= n < next */
	const struct journal_run *run;        /* the last one is this start */
	size_t runs;
	struct bytes offsets;                 /* as given to journal_put_offsets; empty: none */
	bool was_clean;                       /* the journal is new, or the last journal_close stored everything */
	struct journal_retention retention;   /* the one that applies now */
	bool has_lost_offsets; /* see JOURNAL_OFFSETS_LOST */
};

/* Blocks. Succeeds on a full disk if the directory exists. Sets errno on failure; EINVAL: a file belongs to another stream. */
MUST_CHECK enum store_trouble journal_open(const struct journal_options *options, struct journal **out,
	struct journal_found *found);

/*
 * A journal without a loop starts no background work, so any one thread may use it, and call its blocking functions.
 * journal_detach calls `done` on the loop when the running work has ended; the journal must not be used until then.
 * It does not support the unordered requests of journal_aux.h.
 */
void journal_attach(struct journal *journal, struct uv_loop_s *loop);
void journal_detach(struct journal *journal, void (*done)(void *self), void *self);

/* ---- writing ---- */

bool journal_has_room(const struct journal *journal);      /* for another batch */
/* Takes ownership of `records`, and its own reference to `stamp`. */
void journal_append(struct journal *journal, struct blob *records, uint64_t count, msec wall, const struct stamp *stamp);
/* Returns the next synced batch, with its blob as it was appended. The caller drops `records` and `stamp`. false: none now. */
bool journal_next_stored(struct journal *journal, struct journal_batch *out);
uint64_t journal_written(const struct journal *journal);   /* offset of the next record to be appended */
uint64_t journal_synced(const struct journal *journal);    /* offset after the last synced record */
bool journal_is_idle(const struct journal *journal);       /* every batch was synced and returned */
bool journal_is_full(const struct journal *journal);       /* batches or offsets are waiting for disk space */
bool journal_is_at_rest(const struct journal *journal);    /* no read or write is unfinished, and no part waits */
bool journal_lacks_files(const struct journal *journal); /* checks its directory and its oldest segment */
struct spool_writes journal_writes(const struct journal *journal);
void journal_drop_batches(struct queue *batches); /* struct journal_batch; frees the queue too */
int journal_error(const struct journal *journal);          /* errno of a fatal error; 0: none */

/* Replaces the consumer offsets, which are opaque to the journal. They are stored within one or two syncs. */
void journal_put_offsets(struct journal *journal, struct bytes offsets);
/* The bytes of consumer offsets that can be stored on a full disk. 0: no space is preallocated for them. */
size_t journal_offsets_reserved(const struct journal *journal);
/* Each journal_put_offsets increments the version, from 0 in each run. These return the latest and the last synced one. */
uint64_t journal_offsets_version(const struct journal *journal);
uint64_t journal_offsets_synced(const struct journal *journal);
bool journal_offsets_are_blocked(const struct journal *journal); /* the last attempt to store them did not fit on the disk */

/* ---- positions in the input ---- */

struct journal_positions {
	struct bytes changes; /* opaque; borrowed */
	bool is_snapshot; /* they replace all earlier changes */
	uint64_t end; /* the next start recovers them only if it has every record before this offset */
	struct sync_set *inputs; /* files that are synced before the changes; emptied. NULL: none */
};

/* Call it before the last record below `end` is appended; the changes are then stored atomically with that record. */
void journal_put_positions(struct journal *journal, const struct journal_positions *positions);
/* The changes that earlier runs stored, concatenated from the last snapshot on. Borrowed until journal_put_positions. */
struct bytes journal_recovered_positions(const struct journal *journal);
bool journal_has_lost_positions(const struct journal *journal); /* their file existed at the start, without a valid entry */
bool journal_is_storing_positions(const struct journal *journal); /* some are unsynced, and the disk accepts writes */
int journal_input_error(const struct journal *journal); /* errno of the last failed sync of `inputs`, which is not fatal */
void journal_sync(struct journal *journal); /* blocks until everything is stored, as far as it fits */

/* ---- deleting ---- */

struct journal_needs {
	uint64_t needed;   /* records from this offset on are never deleted */
	uint64_t wanted;   /* from here to `needed`: deleted only beyond 1 GiB, or one segment at a time on a full disk */
	bool is_full;      /* the caller has paused its input for lack of space; this counts as a full disk */
};

/*
 * Deletes segments beyond the retention, as far as `needs` allows. Returns the first remaining offset. *is_over: more than
 * needed_max remains because it is needed. Call it every second, more often while the disk is full, and before closing.
 * records/retention_clock.h has the rules for steps of `wall`.
 */
uint64_t journal_trim(struct journal *journal, struct journal_needs needs, msec now, msec wall, bool *is_over);

/* For an owner that observes the retention clock itself. *pause: the time that has certainly passed since it was put. */
struct retention_clock journal_get_clock(const struct journal *journal, msec *pause);
/* Call it after each observation. It stores the clock as retention_clock_take_change requires. */
void journal_put_clock(struct journal *journal, msec now, struct retention_clock *clock);

/* ---- reading ---- */

#define JOURNAL_PART_MAX (1024u * 1024) /* plain bytes, unless a single batch is larger */

struct journal_bounds {
	uint32_t count, size; /* records and bytes of one batch */
	msec wall;
};

struct journal_part {
	struct blob *records;   /* one reference, with headroom. NULL: `count` records are damaged or were deleted */
	uint64_t sequence, count;
	struct queue stamps;    /* struct stamp_span, ascending, the first at `sequence`; empty without records */
	struct queue batches;   /* struct journal_bounds, in order */
};

/* Requests the synced record at this offset and some that follow it. Answers come in the order of the requests. */
void journal_read(struct journal *journal, uint64_t sequence);
/*
 * Returns the next answer, which the caller owns. With records, it may begin before the requested offset. Without, it begins at
 * that offset; its count is 0 if the offset is not synced yet. false: none now.
 */
bool journal_next_part(struct journal *journal, struct journal_part *out);
void journal_part_fini(struct journal_part *part); /* the caller may have taken `records` and set it to NULL */

/*
 * Returns the first offset from `first` on that is within the limit, or a slightly earlier one; else the synced end. Blocks.
 * STREAM_OFFSET_UNKNOWN: an intact segment could not be opened. As in a read, that is a fatal error.
 */
uint64_t journal_offset_at(struct journal *journal, uint64_t first, struct age_limit limit);
uint64_t journal_start_at(struct journal *journal, struct age_limit limit); /* the same for a reader; see time_gap.h */

struct journal_extent {
	uint64_t bytes; /* stored from the record on, approximately */
	msec wall; /* when the record was written, approximately; 0: there is no such record */
};

/* Does no I/O. An offset that was deleted counts as the first one that remains. */
struct journal_extent journal_measure(const struct journal *journal, uint64_t sequence);

/* Appends the stored consumer offsets to *offsets; takes no lock. Returns 0 or errno: ENOENT, EBADMSG (damaged), ENOTSUP. */
int journal_peek_offsets(const char *directory, const struct id *stream, struct buffer *offsets);

/* ---- notices ---- */

enum journal_notice_kind {
	JOURNAL_TAIL_CUT, /* `bytes` after the last recorded sync were truncated from `file`; the next offset is `first` */
	JOURNAL_DAMAGED, /* `count` records from `first` on are unreadable; sent once per run. count 0: the file header */
	JOURNAL_OFFSETS_LOST, /* `file` is damaged or missing; all records are retained until the retention is replaced */
	JOURNAL_POSITIONS_CUT, /* `bytes` at the end of `file` were torn or damaged, and were truncated */
	JOURNAL_CLOCK_JUMPED /* forward by `count` msec; expiry ignores that for an hour */
};

struct journal_notice {
	enum journal_notice_kind kind;
	char file[STORE_PATH_MAX];
	uint64_t first, count, bytes;
	int error; /* errno if a file of the inbox cannot be opened; 0 otherwise */
};

bool journal_next_notice(struct journal *journal, struct journal_notice *out);

/* ---- closing ---- */

struct journal_closed {
	int error; /* errno if something was not stored; ENOSPC or EDQUOT: it did not fit */
	uint64_t next; /* offset after the last synced record */
	bool has_offsets; /* the latest consumer offsets were stored */
};

/* Blocks until pending batches (as far as they fit), deletions and offsets are stored. The memory and the lock are released
 * when the loop runs again, if there is one. Returns {0, 0, true} for NULL. */
struct journal_closed journal_close(struct journal *journal);

#endif
