/*
 * backup_save.h - copies one store into a section of a backup, from the answers to export_items (collections/export.h).
 *
 * A snapshot belongs to one link, so after a failover the section is abandoned, and
 * begins again from a new snapshot.
 */
#ifndef BACKUP_BACKUP_SAVE_H
#define BACKUP_BACKUP_SAVE_H

#include "client/backup/backup_file.h"
#include "core/wire/skill.h"

#define BACKUP_SAVE_TRIES 5   /* snapshots of one store */

struct backup_save {
	/* Filled in by the caller. */
	struct backup_writer *writer;
	struct backup_store store;   /* shape, name, id and key */

	uint64_t offset;             /* bytes of content in the present section */
	unsigned failures;
};

/* After MALFORMED or UNSTABLE the section is unfinished, and the writer abandons it. */
enum backup_save_step { BACKUP_SAVE_MORE, BACKUP_SAVE_DONE, BACKUP_SAVE_MALFORMED, BACKUP_SAVE_UNSTABLE };

/* Appends the next query. Returns true if it must begin a new snapshot. */
bool backup_save_ask(const struct backup_save *save, struct buffer *query);
/* Passes the answer to the writer. wall: msec since 1970. version: the answer's position. */
enum backup_save_step backup_save_answer(struct backup_save *save, uint64_t wall, uint64_t version, struct bytes answer);

enum backup_loss {
	BACKUP_LOSS_NONE,
	BACKUP_LOSS_MISSING,
	BACKUP_LOSS_OTHER_HISTORY,
	BACKUP_LOSS_ROLLED_BACK,
	BACKUP_LOSS_EARLIER_VERSION
};

/* Returns why the backup `next` is no substitute for a store of an earlier backup. Only the headers are compared. */
enum backup_loss backup_save_loss(const struct backup_store *earlier, const struct backup *next);

#endif
