/*
 * follower_internal.h - the state that the parts of the follower share.
 *
 *      follower.c           the table of files, and events
 *      follower_backlog.c   counts the unread lines, and reports lasting problems
 *      follower_lookup.c    indexes of the table and of the listing
 *      follower_content.c   compares files with positions and with each other
 *      follower_scan.c      matches the table with the directories
 *      follower_rotation.c  decides where a new file starts, and when an old one is given up
 *      follower_moved.c     finds generations in other directories and under other names
 *      follower_distant.c   searches whole directory trees for them after a stop
 *      follower_archive.c   decides which gzip files are read
 *      follower_namesake.c  recognises other logs whose names look rotated
 *      follower_repeat.c    recognises backups and unpacked archives
 *      follower_missed.c    warns of lines that no position accounts for
 *      follower_read.c      reads batches, and moves the positions
 *      follower_lines.c     turns text into records
 *      follower_stored.c    the stored form of the table
 */
#ifndef FOLLOW_FOLLOWER_INTERNAL_H
#define FOLLOW_FOLLOWER_INTERNAL_H

#include "core/base/checksum.h"
#include "client/logfiles/follower.h"
#include "client/logfiles/text_set.h"

#define FOLLOWER_SAMPLE FOLLOWER_READ_MIN /* bytes that are compared at each end of the part that was read */
#define FOLLOWER_WINDOW ((size_t)64 * 1024) /* bytes in one read */
#define FOLLOWER_SEARCH 200 /* msec until a second scan confirms that a file is gone; a listing can miss a renamed file */
#define FOLLOWER_ON_EVENT 1 /* as scan_at: due, but only for an event. 0: due for something that a scan or read has found */
#define FOLLOWER_CREATE_WITHIN 1000000000 /* nanoseconds from the rename of a log to the creation of the next one */

struct file_position {
	uint64_t start; /* bytes of NUL before the first line */
	uint64_t offset; /* of the next line */
	uint64_t modified; /* the file's time when the offset was reached */
	struct checksum tail; /* of the sample before `offset` */
	size_t head_size;
	uint8_t head[FOLLOWER_SAMPLE]; /* the bytes from `start` on; not a checksum, because a copy may be shorter */
};

enum followed_state {
	FOLLOWED_NEW, /* open, without a position */
	FOLLOWED_COPY, /* the same, and so far it only repeats another file */
	FOLLOWED_OPEN,
	FOLLOWED_MISSING, /* closed; sought by its inode and by its content */
	FOLLOWED_TRUNCATED, /* closed; its inode has other content now, so only a copy is sought */
	FOLLOWED_GONE, /* no longer sought, but recognised if it returns; with inode 0, only by its content */
	FOLLOWED_DROPPED /* freed at the end of the scan */
};

/* Ascending by the claim that a name gives a file. */
enum name_role { NAME_NONE, NAME_OTHER, NAME_ROTATED, NAME_MATCHED };

/* AMBIGUOUS: a pattern matches app.N.log, and app.log is excluded. DERIVED: the same for app-DATE.log. */
enum path_match { MATCH_NO, MATCH_DERIVED, MATCH_AMBIGUOUS, MATCH_YES };

enum followed_packing {
	PACKING_NONE,
	PACKING_OLD, /* a gzip file that is read only if it takes over a position */
	PACKING_NEW /* one that is newer than every known generation */
};

/* Whether a file in an unknown directory belongs to the log whose rotated name it has. */
enum origin_evidence { EVIDENCE_NONE, EVIDENCE_WEAK }; /* EVIDENCE_WEAK: only the name and time fit, in another directory */

struct followed {
	uint64_t id; /* ascending with the age of the content; 0: not stored */
	size_t index; /* in follower->file */
	enum followed_state state;
	enum name_role role; /* of `path`, in the last scan */
	enum followed_packing packing;
	char *path; /* its last known name */
	char *origin; /* its name before any rotation */
	int handle; /* -1: closed */
	struct file_facts facts; /* the device is not stored, because its number can change with a reboot */
	struct file_position position;
	uint64_t searched; /* no line feed is between the position and this offset */
	uint64_t end; /* where the last read without a result began; beyond the position only after a hole */
	uint64_t archived; /* at offset 0: the time of its newest compressed form */
	uint64_t scanned_time; /* its time in the listing that found it, and then that of its position at the last scan */
	uint64_t settled_time; /* its time, if that did not change from before the last scan until its listing; otherwise 0 */
	uint64_t begun; /* a time at which it already had its first line */
	uint64_t namesake_size; /* if it grows to this size, it is a log of its own; 0: never */
	uint64_t listed_scan; /* the last scan that found its name */
	uint64_t rotation_scan; /* the scan that found it renamed from its origin */
	uint64_t review_scan; /* the scan after follower_note_move */
	struct {
		uint64_t size, modified;
	} unread; /* the oldest known state of the file that has unread lines */
	msec changed_at; /* when it last grew, or changed its name or state; MSEC_NEVER: at the next scan */
	bool has_unread_copy; /* at the last scan; the position may then be too short to reveal the truncation */
	bool has_archive; /* it appeared beside an older compressed file of its name, so it may be half unpacked */
	bool is_ready; /* a read may find something */
	bool is_finished; /* it was read to its end after its rotation, so its deletion is no loss */
};

struct follower {
	struct follower_options options;
	struct followed **file;
	size_t files, capacity;
	struct slot_index lookup, name_lookup; /* of `file`, and of the names of the current scan */
	struct slot_index unplaced_lookup; /* of the files without a position, while a scan places them */
	uint64_t *may_be_ready; /* a bit for each index of `file`; it is set at least while the file is ready */
	size_t cursor, lag_cursor; /* indexes at which the next read and the next follower_backlog start */
	uint64_t last_id;
	struct queue known; /* char *: the patterns of this run and earlier ones whose old files were skipped */
	struct queue problems; /* struct follower_problem */
	struct slot_index problem_lookup;
	uint64_t scans;
	msec scan_at, scan_not_before, routine_scan_at;
	msec scan_pause; /* after the last scan */
	bool was_paused; /* this scan is later than the routine one was due */
	char *failed_path; /* of the line that caused FOLLOWER_FAILED */
	bool has_input;
	int error; /* errno of a failed read since follower_check_error */
	struct buffer window, sample;
	struct buffer changes, taken;
	size_t snapshot_size, changes_size; /* bytes of the last snapshot, and of what was stored after it */
};

struct scanned_name {
	struct listed_file listed;
	enum name_role role;
	char *origin; /* the matching path of which this is a rotated form; NULL: none */
	enum origin_evidence evidence; /* EVIDENCE_WEAK: it is reported instead of read */
	bool is_taken;
	bool is_skipped; /* an archive whose time must be stored, so that no later scan reads it */
};

struct directory_scan {
	struct follower *follower;
	msec now;
	struct scanned_name *name; /* by inode, and the best name of each file first */
	size_t names, capacity;
	uint64_t last_id; /* before this scan */
	size_t known; /* patterns, before this scan */
	uint64_t newest_known; /* the last result of follower_newest_known */
	struct queue reviewed; /* struct followed *: those whose review_scan this is, oldest first; for the last checks */
	bool is_stale; /* a name has changed since the listing */
	bool has_judged_archive;
};

/* follower.c */
bool follower_excludes_path(const struct follower_options *options, const char *path); /* by an exclusion with a slash */
bool follower_is_own_log(const struct follower *follower, const char *path, const char *origin); /* although it looks rotated */
bool follower_is_foreign(const struct follower *follower, const char *path); /* such a log is excluded; or its rotated file */
enum path_match follower_match(const struct follower *follower, const char *path);
bool follower_wants(const struct follower *follower, const char *path); /* a pattern of this run matches it */
/* The wanted path of which this is a rotated form, or NULL. Of several, a followed one is preferred. The caller frees it. */
char *follower_origin_of(const struct follower *follower, const char *path);
/* The file has turned up under an unexpected name. The next scan looks for later generations there. */
void follower_note_move(struct follower *follower, struct followed *file);
struct followed *follower_add(struct follower *follower); /* new and closed, without names */
void follower_close(struct follower *follower, msec now, struct followed *file, enum followed_state state); /* stores that */
void follower_sweep(struct follower *follower); /* frees dropped files */
void follower_set_name(char **name, const char *text);
bool follower_is_rotated(const struct followed *file); /* or deleted */
bool follower_is_sought(const struct followed *file);
const char *follower_real_path(const struct listed_file *listed);
/* Whether the file has not changed for `span`. If not, a scan follows when that time is over. */
bool follower_has_waited(struct follower *follower, msec now, const struct followed *file, msec span);
void follower_scan_by(struct follower *follower, msec when);
/* Returns true if a read has failed. The file is then closed, and a later scan opens it again. */
bool follower_check_error(struct follower *follower, msec now, struct followed *file);

/* follower_backlog.c */
/* Reports the condition once for as long as every scan finds it. */
void follower_note_problem(struct follower *follower, msec now, struct follower_notice notice);
void follower_forget_problems(struct follower *follower, uint64_t scan); /* those that only earlier scans found */

/* follower_lookup.c: an iteration starts and ends with NULL, and has the order of the table or of the listing. */
void follower_index(struct follower *follower, const struct followed *file); /* after its numbers have changed */
void follower_index_all(struct follower *follower); /* after the table has grown or changed its order */
void follower_set_path(struct follower *follower, struct followed *file, const char *path);
void follower_set_origin(struct follower *follower, struct followed *file, const char *origin);
/* The files of a log, or all if `log` is NULL. */
struct followed *follower_next(const struct follower *follower, const char *log, const struct followed *after);
struct followed *follower_next_at(const struct follower *follower, const char *path, const struct followed *after);
/* The files that had this id, inode or handle when they were last indexed, and possibly others. */
struct followed *follower_next_by_number(const struct follower *follower, uint64_t number, const struct followed *after);
bool follower_is_of_log(const struct followed *file, const char *log); /* its origin is `log`, or a rotated form beside it */
struct followed *follower_next_of_log(const struct follower *follower, const char *log, const struct followed *after);
void follower_set_ready(struct follower *follower, struct followed *file);
struct followed *follower_next_ready(struct follower *follower, size_t from); /* at or after that index */

/* Each list of keys selects the files that its comment names, and possibly others. The caller frees it with queue_fini. */
struct queue follower_related_keys(const char *path); /* their path or origin is that path, or one from which it derives */
struct queue follower_local_keys(const char *path, const char *neighbour); /* only those in the directory of `neighbour` */
struct queue follower_base_keys(const char *path); /* their path or origin has the same file name */
struct queue follower_log_keys(const char *log); /* as follower_is_of_log */
struct queue follower_backup_keys(const char *path); /* that path is their origin, or a backup of it */
struct followed *follower_next_related(const struct follower *follower, const struct queue *keys, const struct followed *after);

void follower_index_unplaced(struct follower *follower); /* valid until the table changes its order */
/* For follower_next_unplaced: their path is that of `log`, or `other`; or it may be a rotated form of `log`. */
struct queue follower_successor_keys(const char *log, const char *other);
struct followed *follower_next_unplaced(const struct follower *follower, const struct queue *keys,
	const struct followed *after);

/* Adds the slot under each file name from which `path` may derive. Its key is the sum of that name's and of `scope`. */
void follower_index_sources(struct slot_index *index, uint64_t scope, const char *path, size_t slot);
void follower_index_name(const struct directory_scan *scan, const struct scanned_name *name); /* after its origin has changed */
void follower_index_names(const struct directory_scan *scan); /* after the listing has changed */
/* The names that are `path`, have it as their origin, or are its compressed forms; and possibly others. */
const struct scanned_name *follower_next_name(const struct directory_scan *scan, const char *path,
	const struct scanned_name *after);
/* The names whose origin is `log`. */
const struct scanned_name *follower_next_rotated(const struct directory_scan *scan, const char *log,
	const struct scanned_name *after);
const struct file_facts *follower_facts_at(const struct directory_scan *scan, const char *log); /* NULL: it is missing */

/* follower_content.c: a failed read sets follower->error, and returns no bytes. */
struct bytes follower_load(struct follower *follower, int handle, uint64_t offset, size_t size); /* into the window */
void follower_set_birth(struct follower *follower, struct followed *file, uint64_t born); /* stores a change */
void follower_describe(struct follower *follower, msec now, struct followed *file);
uint64_t follower_skip_zeros(struct follower *follower, int handle, uint64_t offset); /* returns where they end */
uint64_t follower_find_start(struct follower *follower, int handle);
/* Moves a position forward. `data` begins at its old offset. false: the file no longer has that content. */
bool follower_advance(struct follower *follower, int handle, struct bytes data, uint64_t offset, struct file_position *at);
struct file_position follower_position_at(struct follower *follower, const struct followed *file, uint64_t offset);
struct file_position follower_end_of(struct follower *follower, const struct followed *file);
struct file_position follower_after_last_line(struct follower *follower, const struct followed *file);
bool follower_continues(struct follower *follower, int handle, const struct file_position *position);
bool follower_path_continues(struct follower *follower, const char *path, const struct file_position *position);
bool follower_is_short_copy(struct follower *follower, const struct followed *copy, const struct file_position *position);
bool follower_shares_head(struct follower *follower, const struct followed *file, const struct file_position *position);
bool follower_is_prefix(struct follower *follower, const struct followed *part, const struct followed *whole);
bool follower_is_noise(struct follower *follower, int handle); /* compressed, encrypted or shredded */

/* follower_moved.c */
char *follower_parent_directory(const char *path); /* of the file's directory, with a slash; the caller frees it */
bool follower_is_positioned(const struct follower *follower, const struct file_facts *facts); /* some of it was read */
void follower_list(const struct follower *follower, struct queue *out); /* also the directories that logs were rotated into */
void follower_adopt_names(struct directory_scan *scan); /* gives later generations of moved files the role NAME_ROTATED */
void follower_adopt_olddirs(const struct directory_scan *scan); /* the same for moves that this scan has found */
void follower_search(const struct directory_scan *scan, struct queue *out); /* appends struct scanned_name */
/* Whether a file was created after `moved`, and before the file that now has the name of that log. */
bool follower_lies_between(const struct directory_scan *scan, const struct followed *moved, const struct file_facts *facts);

/* follower_distant.c */
size_t follower_count_since(const struct directory_scan *scan, const char *log, uint64_t time); /* listed rotated files */
void follower_search_distant(const struct directory_scan *scan, struct queue *out); /* appends struct scanned_name */

/* follower_archive.c */
bool follower_is_beside_generation(const struct follower *follower, const struct followed *file); /* a placed one of its log */
/* The last time that a position of this `time` accounts for. An unread log may reappear in an archive with exactly its time. */
uint64_t follower_covered_until(const struct followed *file, uint64_t time);
uint64_t follower_newest_known(const struct directory_scan *scan); /* the same as the next, of all logs */
uint64_t follower_known_until(const struct directory_scan *scan, const char *log); /* as of the last scan */
/* Returns PACKING_NONE if the gzip file need not be opened, and then sets is_taken unless its lines may be missed. */
enum followed_packing follower_judge_archive(struct directory_scan *scan, struct scanned_name *name);
void follower_place_archives(const struct directory_scan *scan); /* leaves only unknown generations unplaced */

/* follower_lines.c */
struct line_split {
	const struct followed *file;
	struct bytes text;
	uint64_t most; /* records */
	bool is_final; /* no line after the text is joined to it */
};

size_t follower_line_max(const struct follower *follower, const struct followed *file); /* bytes, without the name */
struct bytes follower_before_hole(struct bytes text);
bool follower_is_utf16(struct bytes head);
struct follower_batch follower_one_record(const struct follower *follower, const struct followed *file, struct bytes line);
/* Returns the bytes that were used. It stops at a line that is incomplete or too long. *out must be empty. */
size_t follower_split(const struct follower *follower, struct line_split split, struct follower_batch *out);

/* follower_namesake.c */
bool follower_is_younger_than_log(const struct follower *follower, const struct followed *file); /* so it was not renamed */
void follower_check_namesake(struct follower *follower, msec now, struct followed *file); /* just placed by its name */
void follower_check_reopened(struct follower *follower, msec now, struct followed *file); /* under its stored name */
/* Makes the file a log of its own. Unless a pattern matches it, it is closed and reported. */
void follower_separate(struct follower *follower, msec now, struct followed *file);
bool follower_is_separated(const struct followed *file); /* and closed */

/* follower_repeat.c */
bool follower_is_set_aside(const struct followed *file); /* by an editor, which then writes the log again */
/* Whether an unplaced file is a backup of known lines, or a log that an editor is still writing. */
bool follower_only_repeats(struct follower *follower, msec now, const struct followed *file);
/* Moves *start past the lines of a new rotated file that are known. false: a later scan decides. */
bool follower_skip_repeated(struct follower *follower, msec now, const struct followed *file, struct file_position *start);

/* follower_missed.c */
void follower_notify(const struct follower *follower, enum follower_notice_kind kind, const char *path);
void follower_check_name(const struct follower *follower, const struct followed *file); /* that was just placed */
/* Returns the other stored file of the log that has the highest id under `below`, or NULL. */
const struct followed *follower_other_generation(const struct follower *follower, const struct followed *file, uint64_t below);
void follower_check_gap(const struct directory_scan *scan, const struct followed *file); /* after the files are placed */
void follower_check_archive(const struct directory_scan *scan, const struct listed_file *archive, const char *origin);
void follower_check_rewrite(const struct follower *follower, const struct followed *old); /* no file continues `old` */
void follower_check_unproven(const struct directory_scan *scan, const struct scanned_name *name);
struct queue follower_list_reviewed(const struct follower *follower); /* for scan->reviewed; the caller frees it */
void follower_check_unmatched(const struct directory_scan *scan, const struct listed_file *listed);
void follower_check_unanchored(const struct directory_scan *scan, const struct listed_file *listed);
void follower_check_respelled(const struct directory_scan *scan, const struct listed_file *listed);
void follower_check_unread(const struct directory_scan *scan, struct followed *file); /* after all archives of a scan */

/* follower_scan.c */
size_t follower_scan(struct follower *follower, msec now); /* returns the number of files that it examined */
uint64_t follower_newest_archive(const struct directory_scan *scan, const char *log); /* its time; 0: none */
/* Returns the best name of the file, or NULL. */
struct scanned_name *follower_find_name(const struct directory_scan *scan, const struct file_facts *facts);

/* follower_rotation.c */
bool follower_is_unplaced(const struct followed *file);
bool follower_is_in_transit(const struct followed *file);
void follower_place(struct follower *follower, struct followed *file, uint64_t id, const struct file_position *position);
void follower_give_up(struct follower *follower, msec now, struct followed *file); /* warns unless it is finished */
void follower_place_new(const struct directory_scan *scan);
void follower_retire_old(struct follower *follower, msec now);

/* follower_stored.c */
bool follower_restore(struct follower *follower, struct bytes stored);
void follower_store_file(struct follower *follower, const struct followed *file);
void follower_store_offset(struct follower *follower, const struct followed *file);
void follower_store_pattern(struct follower *follower, const char *pattern); /* unless it is known */

#endif
