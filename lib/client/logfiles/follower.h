/*
 * follower.h - reads the lines of growing files exactly once, across log rotation and restarts. It does no I/O of its own.
 *
 * A position belongs to content, not to a name or an inode: it has the first bytes of the file and a checksum of the last bytes
 * that were read. Both are checked after every read. An inode alone would mistake a reused or truncated file for the old one,
 * and a fingerprint alone would confuse files that are short or have the same header.
 *
 *      renamed                 the file is found by its inode, and is read to its end before its successor
 *      copied and truncated    the copy is ignored while the original has the same content, and then takes over the position
 *      rotated several times   an unknown file with a rotated name (rotated_name.h) is read from its start, unless it was
 *                              already there when the pattern was first used
 *      moved elsewhere         later files that take the same way belong to the log too (follower_moved.c)
 *      compressed with gzip    the archive takes over the position, or is read from its start (follower_archive.c)
 *
 * A file is synced before its position is stored. Otherwise a power cut could shorten it, which would look like a truncation.
 * No line is buffered between calls, so the owner can stop at any time.
 */
#ifndef FOLLOW_FOLLOWER_H
#define FOLLOW_FOLLOWER_H

#include "core/base/blob.h"
#include "core/base/error.h"
#include "core/base/time.h"
#include "client/logfiles/file_system.h"

#define FOLLOWER_QUIET 5000 /* msec without growth, after which a rotated file's last line needs no line feed */
#define FOLLOWER_JOIN_QUIET 1000 /* msec without growth, after which no further line is joined to a record */
#define FOLLOWER_SCAN_EVERY 10000 /* msec; events miss a switched link, a new mount and writes through mmap(2) */
#define FOLLOWER_HOLE 256 /* so many NUL bytes in a row end a line, and are skipped */
#define FOLLOWER_NAMED_MIN 8192 /* the least line_max with `adds_names` */
#define FOLLOWER_READ_MIN 1024 /* bytes */
#define FOLLOWER_LAG_FILES 100 /* that one follower_backlog examines; it estimates the others from their last known size */

enum follower_notice_kind {
	FOLLOWER_NO_MATCH, /* `path` is a pattern */
	FOLLOWER_UNREADABLE,
	FOLLOWER_COMPRESSED, /* the file is not read */
	FOLLOWER_VANISHED, /* anything after `offset` was not read */
	FOLLOWER_TRUNCATED, /* the same, and no copy was found */
	FOLLOWER_LONG_LINE, /* at `offset` */
	FOLLOWER_UNMATCHED, /* the file seems to be a rotated log, but its name or directory is unknown, so it is not read */
	FOLLOWER_UNANCHORED, /* a log without a position or a known rotation was written during a stop; no sign of a loss */
	FOLLOWER_UNVERIFIED, /* a rotation during a stop or pause would have left no trace */
	FOLLOWER_UTF16, /* the file is still split at each byte 10 */
	FOLLOWER_REWRITTEN, /* a file with other content has replaced the log, and is read from its start */
	FOLLOWER_ORPHANED, /* a deleted file still has a writer; only this run can read it */
	FOLLOWER_UNTERMINATED, /* the last line has long been waiting for its line feed */
	FOLLOWER_DAMAGED, /* an archive is read only up to `offset` */
	FOLLOWER_READ_BY_NAME, /* no pattern matches the file, and neither its inode nor its content is known */
	FOLLOWER_SKIPPED_BY_NAME /* a pattern matches the file, and no exclusion does */
};

struct follower_notice {
	enum follower_notice_kind kind;
	const char *path; /* borrowed */
	uint64_t offset; /* bytes */
	int error; /* errno of FOLLOWER_UNREADABLE */
	bool is_lasting; /* it describes a state, so every start reports it again */
};

enum follower_long { FOLLOWER_LONG_FAIL, FOLLOWER_LONG_SKIP, FOLLOWER_LONG_CUT };

/* Pointers are borrowed until follower_free. */
struct follower_options {
	const struct file_system_ops *ops;
	void *files;
	void (*notify)(void *listener, const struct follower_notice *notice);
	void *listener;
	const char *const *pattern; /* absolute paths, with the wildcards of glob(7) */
	size_t patterns;
	size_t line_max; /* bytes of a record */
	enum follower_long on_long;
	size_t headroom; /* bytes in front of each batch */
	bool has_lost_positions; /* the patterns may have been used before, so no rotated file is skipped */
	bool starts_at_end; /* skip the lines that exist when a pattern is first used */
	bool adds_names; /* each record starts with the path of its log and a tab */
	const char *const
		*exclusion; /* patterns of logs or directories to ignore; one without a slash applies to the file name */
	size_t exclusions;
	bool (*joins)(void *listener, struct bytes line); /* whether the line continues a record; NULL: none does */
};

bool follower_matches(const char *const *pattern, size_t count, const char *path);

struct follower;

/* stored: the results of follower_take_changes, concatenated from the last snapshot on. NULL: they are malformed. */
struct follower *follower_new(const struct follower_options *options, struct bytes stored);
void follower_free(struct follower *follower); /* closes the files; reports orphaned ones as vanished */

void follower_on_write(struct follower *follower, int handle);
void follower_on_rename(struct follower *follower); /* a file was created, renamed or deleted, or events were lost */

/* Looks for new, rotated and deleted files if that is due. Call it even while nothing may be read. */
void follower_turn(struct follower *follower, msec now);
void follower_end_turn(struct follower *follower, msec now); /* after a scan that took time: its pause starts only now */
msec follower_deadline(const struct follower *follower);
bool follower_has_input(const struct follower *follower); /* false: follower_read would return FOLLOWER_IDLE */

/* Whether lines may have been lost for good. */
bool follower_notice_is_gap(enum follower_long on_long, const struct follower_notice *notice);

struct follower_backlog {
	uint64_t bytes; /* unread in the open files */
	uint64_t lines; /* the same; estimated if a file has more than 16 KiB of them */
	uint64_t written_by; /* nanoseconds since 1970, at which the oldest of them existed; UINT64_MAX: there is none */
	struct follower_notice problem; /* FOLLOWER_LONG_LINE, UNREADABLE or NO_MATCH, while that lasts; path NULL: none */
};

struct follower_backlog follower_backlog(struct follower *follower); /* borrowed until the next turn or read */

struct follower_limit {
	uint64_t lines; /* at least 1 */
	size_t bytes; /* at least FOLLOWER_READ_MIN; a single line may exceed it */
};

struct follower_batch {
	struct blob *records; /* as in records/records.h; the caller owns it. NULL: none */
	uint64_t count;
};

enum follower_status {
	FOLLOWER_IDLE,
	FOLLOWER_BUSY, /* call it again; there may be a batch */
	FOLLOWER_FAILED /* at a line over line_max, with FOLLOWER_LONG_FAIL */
};

MUST_CHECK enum follower_status follower_read(struct follower *follower, msec now, struct follower_limit limit,
	struct follower_batch *out);

/*
 * Returns the changes of positions since the last call, borrowed until the next one; empty: none. Call it after each turn and
 * each read, and store the result atomically with that read's batch. *is_snapshot: it replaces all earlier results.
 */
struct bytes follower_take_changes(struct follower *follower, bool *is_snapshot);

#endif
