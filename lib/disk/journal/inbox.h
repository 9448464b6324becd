/*
 * inbox.h - records and commands that other processes leave for a producer, as files in DIR/ID/inbox (inbox_name.h).
 *
 * Files are published atomically, after a sync. Writers take no lock that a producer holds. Record files are imported in
 * creation order, and so are commands; a command does not wait for earlier records.
 *
 * Before its first record is appended, a file is renamed to include that record's offset. After a crash, the end of the journal
 * therefore shows how much of it was imported. This holds only if nothing else is appended while inbox_is_importing is true.
 *
 * The import sets the time at which a batch was written, so that field holds its enum record_form. Version 0.4 stores a time.
 *
 * The functions of writers block. The producer claims and deletes files in the background (journal_aux.h).
 * Functions that return int return 0 or errno.
 */
#ifndef JOURNAL_INBOX_H
#define JOURNAL_INBOX_H

#include "disk/journal/journal_forms.h"

enum inbox_command_kind { INBOX_REWIND_OLDEST, INBOX_REWIND_END, INBOX_REWIND_OFFSET, INBOX_REWIND_TIME, INBOX_DELETE_GROUP };

struct inbox_command {
	enum inbox_command_kind kind;
	struct id group;
	uint64_t value; /* an offset, or msec since 1970 */
};

/* ---- writers: they create the directories if needed. EACCES also if the inbox belongs to another user ---- */

struct inbox_writer;

MUST_CHECK int inbox_writer_open(const char *directory, const struct id *stream, struct inbox_writer **out);
/* `records` is borrowed; `wall` becomes their timestamp. After a failure, only inbox_writer_close may be called. */
MUST_CHECK int inbox_writer_add(struct inbox_writer *writer, struct blob *records, uint64_t count, msec wall,
	enum record_form form);
/* Syncs the records without publishing them. ENOSPC also if the disk would have no room left to import a batch. */
MUST_CHECK int inbox_writer_sync(struct inbox_writer *writer);
/* Syncs and publishes the records, if there are any. On failure nothing is enqueued. */
MUST_CHECK int inbox_writer_commit(struct inbox_writer *writer);
void inbox_writer_close(struct inbox_writer *writer); /* discards uncommitted records; accepts NULL */

/* A command needs no data block, so this usually works on a full disk. */
MUST_CHECK int inbox_put_command(const char *directory, const struct id *stream, const struct inbox_command *command);
/* Appends the struct inbox_command of each file that no producer has finished, in order. */
MUST_CHECK int inbox_list_commands(const char *directory, const struct id *stream, struct queue *out);

/* ---- the producer ---- */

struct inbox;

/* Opens and scans the inbox; call it before any append. Never returns NULL: see inbox_error. `directory` must outlive it. */
struct inbox *inbox_open(const char *directory, const struct id *stream, struct journal *journal);
void inbox_scan(struct inbox *inbox);                 /* looks for new files, and removes those of killed writers */
bool inbox_is_importing(const struct inbox *inbox);   /* a scanned file is not fully appended */
/*
 * Appends about 1 MiB at most, while the journal has room. Returns the number of records. If that is 0 although a file is being
 * imported, call it again after the journal's next write or the next scan.
 */
uint64_t inbox_import(struct inbox *inbox, msec wall, struct journal_forms *forms);
void inbox_remove_synced(struct inbox *inbox);        /* deletes the files whose records or resulting offsets are synced */
uint64_t inbox_backlog(struct inbox *inbox);          /* scans; returns the number of records that are not appended yet */
/* The caller applies the command and calls journal_put_offsets at once. After a crash, a command may be returned again. */
bool inbox_next_command(struct inbox *inbox, struct inbox_command *out);
/* JOURNAL_DAMAGED with first = UINT64_MAX. The intact batches are imported, and the file is quarantined as `file`. */
bool inbox_next_notice(struct inbox *inbox, struct journal_notice *out);
int inbox_error(const struct inbox *inbox);           /* errno of a fatal error; 0: none */
/* Call it after journal_close. Frees the inbox, and returns the number of records that are only in the inbox. Accepts NULL. */
uint64_t inbox_close(struct inbox *inbox, const struct journal_closed *closed);

#endif
