/*
 * known_stores_file.h - fills the node's table of known stores (node/known_stores.h), and keeps it on disk,
 * together with the spools that clients have posted (node/holders.h).
 */
#ifndef CMD_KNOWN_STORES_FILE_H
#define CMD_KNOWN_STORES_FILE_H

#include "cmd/shared/session/session.h"

struct known_stores_file {
	struct session *session;
	const char *directory; /* borrowed; empty: the table stays in memory */
	struct async_job *job; /* the write in progress, or NULL */
	uint64_t written;      /* known_stores.changes of the file's content */
	msec retry_at;
};

/* Reads the files. One that is unusable is replaced, with a warning. */
void known_stores_file_open(struct known_stores_file *file, struct session *session, const char *directory);
/* Writes in a thread, and retries a failed write. */
void known_stores_file_turn(struct known_stores_file *file, msec now);
msec known_stores_file_deadline(const struct known_stores_file *file);
void known_stores_file_close(struct known_stores_file *file);

#endif
