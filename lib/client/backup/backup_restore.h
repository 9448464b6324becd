/*
 * backup_restore.h - the client's side of restoring one store (collections/staging.h), without I/O.
 *
 *      backup_restore_init(&restore, store, &id);
 *      while (restore.step != RESTORE_STEP_FINISHED)
 *              propose restore.command, call backup_restore_reply, and wait until the time that it returns
 *
 * A command that fails for a temporary reason, such as an election, is sent again.
 */
#ifndef BACKUP_BACKUP_RESTORE_H
#define BACKUP_BACKUP_RESTORE_H

#include "client/backup/backup_file.h"
#include "stores/collections/staging.h"

#define BACKUP_RESTORE_PATIENCE 20000 /* msec from a command's first failure until the client gives up */

enum restore_step { RESTORE_STEP_BEGIN, RESTORE_STEP_PART, RESTORE_STEP_COMMIT, RESTORE_STEP_END, RESTORE_STEP_FINISHED };

enum restore_effect {
	RESTORE_UNCHANGED,
	RESTORE_UNKNOWN, /* a COMMIT was sent, and its outcome is not known */
	RESTORE_REPLACED
};

struct backup_restore {
	enum restore_step step;
	struct buffer command;
	enum restore_effect effect;
	struct bytes unsent; /* the end of the content that is in no command yet */
	uint64_t version; /* REPLACED: a version of the store that includes the restore */

	/* Why it finished without REPLACED: an error, or else a verdict with its count. */
	enum error error;
	enum staging_verdict verdict;
	uint64_t count;

	/* Private. */
	enum collection_kind kind;
	struct backup_pager *pager;
	struct staging_upload upload;
	msec give_up_at; /* MSEC_NEVER: the command has not failed yet */
};

struct restore_reply {
	enum error reason; /* as in CLIENT_RESULT (service/client.h), or ERROR_CANCELLED */
	struct bytes result;
	uint64_t position;
	bool was_repeated; /* the command was sent more than once for this reply */
};

/* The free bytes that a replica needs to restore `size` bytes of content, if its files now have `used` bytes. */
uint64_t backup_restore_space(uint64_t size, uint64_t used);

/* Whether the content has done jobs or schedules, which only replicas with SKILL_V0_9 may get. */
bool backup_restore_has_records(const struct backup_store *store);
/* store->content must outlive the restore. id: random. */
void backup_restore_init(struct backup_restore *restore, const struct backup_store *store, const struct id *id);
/* Call it before the first reply, if the members have SKILL_V0_9. A store with entries then gives STAGING_NOT_EMPTY. */
void backup_restore_keep_entries(struct backup_restore *restore);
void backup_restore_fini(struct backup_restore *restore);
/* Returns when to send restore->command. */
msec backup_restore_reply(struct backup_restore *restore, msec now, const struct restore_reply *reply);
/* Before COMMIT is sent: replaces the next command by the one that discards the upload. */
void backup_restore_cancel(struct backup_restore *restore);

#endif
