/*
 * backup_stream.h - saves and restores the section of a replicated stream, one page at a time and without I/O.
 *
 * The content is the items of the state (replica/stream_state.h), then items of type 3, each with a page of records. If
 * retention overtakes the backup, the pages jump forward, and only those after the last jump count.
 */
#ifndef BACKUP_BACKUP_STREAM_H
#define BACKUP_BACKUP_STREAM_H

#include "client/backup/backup_restore.h"
#include "client/backup/backup_save.h"
#include "streams/replica/stream_state.h"

#define BACKUP_STREAM_PAGE 3

/* ---- reading ---- */

struct saved_stream {
	struct bytes items, pages; /* parts of the content */
	struct range records;
	struct backup_pager *pager; /* may be NULL */
	struct form_span forms; /* zero: unknown */
	struct range finished; /* see backup_groups_restore */
};

/* Checks every item and record. The caller frees *state. ERROR_MALFORMED. */
MUST_CHECK enum error backup_stream_read(const struct backup_store *store, struct saved_stream *out, struct state *state);
/* content: backup_stream_read has accepted it. */
struct stream_retention backup_stream_retention(struct bytes content);

/* ---- saving ---- */

/* After a phase from STREAM_SAVE_MALFORMED on, the section is unfinished, and the writer abandons it. */
enum stream_save_phase {
	STREAM_SAVE_ITEMS,
	STREAM_SAVE_RECORDS,
	STREAM_SAVE_CHECK, /* reads the first offset and the run, after a deletion and at the end */
	STREAM_SAVE_LOSSES, /* reads the items again, if a work queue has overtaken the backup; see backup_groups.h */
	STREAM_SAVE_DONE,
	STREAM_SAVE_MALFORMED,
	STREAM_SAVE_UNSTABLE, /* it had to start again too often */
	STREAM_SAVE_RESTORING, /* the stream is incomplete, because it is being restored */
	STREAM_SAVE_LOST /* no replica has the record at unsaved.first */
};

struct stream_save {
	struct backup_save *section; /* set by the caller; its offset counts items. The rest starts as zero */
	enum stream_save_phase phase;
	struct range unsaved;
	uint64_t run;
	uint64_t first; /* the oldest offset of the items that are being read */
	size_t groups_with_losses; /* among the saved items; STREAM_SAVE_LOSSES counts down */
	bool was_overtaken;
};

/* The next query, until STREAM_SAVE_DONE. ITEMS is a snapshot read. RECORDS can be local, at the section's version. */
struct stream_query backup_stream_ask(const struct stream_save *save);
/* wall: msec since 1970. Returns false, and changes nothing, if the reply is a failure that the caller must handle. */
bool backup_stream_answer(struct stream_save *save, uint64_t wall, const struct restore_reply *reply);

/* ---- restoring ---- */

enum stream_restore_step { STREAM_RESTORE_CONTINUES, STREAM_RESTORE_DONE, STREAM_RESTORE_NOT_EMPTY, STREAM_RESTORE_FAILED };

struct stream_restore {
	struct buffer command; /* to propose; it is safe to repeat */
	enum stream_command_kind kind; /* of that command */
	struct saved_stream unsent;
	struct bytes page; /* the unsent part of the present one */
	struct id backup;
};

/* The free bytes that a replica needs for a section of this size. used: includes its reserve and an earlier attempt. */
uint64_t backup_stream_restore_space(uint64_t size, uint64_t reserve, uint64_t used);

struct restore_forecast {
	uint64_t bytes; /* that the target will store, as its retention counts them */
	uint64_t deleted; /* records that the retention will delete at once */
};

/* Reads every record. compresses: as in struct stream_restore. wall: msec since 1970. */
struct restore_forecast backup_stream_forecast(const struct saved_stream *saved, struct stream_retention retention, msec wall);
/* saved: borrowed. backup: identifies it, so that a second attempt continues where the first one stopped. */
void backup_stream_restore_init(struct stream_restore *restore, const struct saved_stream *saved, const struct id *backup);
void backup_stream_restore_fini(struct stream_restore *restore);
enum stream_restore_step backup_stream_restore_result(struct stream_restore *restore, struct bytes encoded);
/* If the stream cannot take STREAM_RESTORE_FORMS, this replaces that command by the next one. */
void backup_stream_restore_omit_forms(struct stream_restore *restore);

#endif
