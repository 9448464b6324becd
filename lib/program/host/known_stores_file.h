/*
 * known_stores_file.h - fills the node's table of known stores (node/known_stores.h), and keeps it on disk,
 * together with the spools that clients have posted (node/holders.h).
 */
#ifndef CMD_KNOWN_STORES_FILE_H
#define CMD_KNOWN_STORES_FILE_H

#include "program/session/session.h"

struct known_stores;

struct known_stores_file {
	struct session *session;
	const char *directory; /* borrowed; empty: the table stays in memory */
	struct async_job *job; /* the write in progress, or NULL */
	uint64_t written;      /* node_known_changes of the file's content */
	msec retry_at;
	enum { KNOWN_FILE_RUNNING, KNOWN_FILE_LISTENING, KNOWN_FILE_FLUSHING, KNOWN_FILE_STOPPED } phase;
	msec phase_ends_at;
};

/* Reads the files. One that is unusable is replaced, and reported as a loss. */
void known_stores_file_open(struct known_stores_file *file, struct session *session, const char *directory);
/* Adds the stored table to `out`, without a node. Adds nothing if the file is missing or unusable. Blocks. */
void known_stores_file_peek(const char *directory, const struct id *network, struct known_stores *out);
/* Writes in a thread, and retries a failed write. */
void known_stores_file_turn(struct known_stores_file *file, msec now);
/*
 * Replaces known_stores_file_turn once the node is stopping. Waits briefly for producers that stop at the same time, and
 * stores their last figures. Returns whether the node may leave.
 */
bool known_stores_file_stop(struct known_stores_file *file, msec now);
msec known_stores_file_deadline(const struct known_stores_file *file, bool is_stopping);
void known_stores_file_close(struct known_stores_file *file);

#endif
