/*
 * replica_files.h - the operations on the files that replica_journal.h lists. One thread at a time may call them.
 */
#ifndef JOURNAL_REPLICA_FILES_H
#define JOURNAL_REPLICA_FILES_H

#include <limits.h>

#include "disk/journal/disk_reserve.h"
#include "disk/journal/journal.h"

struct replica_files {
	char directory[PATH_MAX]; /* DIR */
	char path[PATH_MAX]; /* DIR/ID/journal */
	char extract[PATH_MAX]; /* DIR/ID/extract */
	struct journal_options options;
	struct journal *journal; /* opened without a loop */
	uint64_t owner;
	int error; /* errno of a fatal error outside the journal; 0: none */
	struct disk_reserve *reserve; /* shared; the loop may use it during a step */
};

/* See stream_disk_ops. */
enum replica_step_kind {
	STEP_SET_OWNER,
	STEP_APPEND,
	STEP_READ,
	/* These block, and need a journal that is detached from the loop. */
	STEP_SET_END,
	STEP_ARCHIVE,
	STEP_ARCHIVE_FROM,
	STEP_PATCH,
	STEP_RESIZE_RESERVE,
	STEP_CLOSE
};

#define STEP_FIRST_BLOCKING STEP_SET_END

struct replica_step {
	enum replica_step_kind kind;
	uint64_t number; /* the owner, an offset, or the size of the reserve */
	size_t size; /* of a read, in bytes */
	bool wants_plain; /* of a read */
	struct journal_batch batch; /* of an append; owned */
	struct queue patch; /* struct journal_batch; owned */
};

/* Blocks. Sets errno on failure; nothing is open then. */
MUST_CHECK enum store_trouble replica_files_open(struct replica_files *files, const char *directory, const struct id *group);
/* Consumes the step. Returns false only if the disk has no room for STEP_ARCHIVE_FROM, or after a fatal error. */
bool replica_files_run(struct replica_files *files, struct replica_step *step);
int replica_files_error(const struct replica_files *files); /* errno of a fatal error; 0: none */

#endif
