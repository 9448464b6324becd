/*
 * input.h - a backup file, verified. It is mapped, unless it is small and comes from a pipe.
 */
#ifndef BACKUP_INPUT_H
#define BACKUP_INPUT_H

#include "client/backup/backup_file.h"

struct backup_input {
	struct buffer file;
	struct backup_pager mapping; /* in place of `file`, unless it is empty */
	struct backup backup;   /* borrows from one of them */
};

/* Reads a file, or stdin for "-". Verifies the checksums and every item. If that fails, prints an error and exits. */
void backup_input_open(const char *path, struct backup_input *out);
void backup_input_close(struct backup_input *input);

#endif
