/*
 * input.h - a backup file, verified. It is mapped, unless it is small and comes from a pipe.
 */
#ifndef BACKUP_INPUT_H
#define BACKUP_INPUT_H

#include "client/backup/backup_match.h"

struct backup_input {
	const char *name; /* for messages */
	struct buffer file;
	struct backup_pager mapping; /* in place of `file`, unless it is empty */
	bool is_shared; /* the mapping is of the user's file, which another process may write */
	struct backup backup;   /* borrows from one of them */
};

/* Reads a file, or stdin for "-". Verifies the checksums and every item. If that fails, prints an error and exits. */
void backup_input_open(const char *path, struct backup_input *out);
/*
 * Moves the content of the requested stores to a private copy, and verifies it there, so that a later write to the file cannot
 * change it. The content of the other stores must not be read afterwards. If that fails, prints an error and exits.
 */
void backup_input_detach(struct backup_input *input, const struct backup_request *request);
void backup_input_close(struct backup_input *input);

#endif
