/*
 * input.h - a backup file, mapped or read into memory, and verified.
 */
#ifndef BACKUP_INPUT_H
#define BACKUP_INPUT_H

#include "client/backup/backup_file.h"

struct backup_input {
	struct buffer file;
	void *mapping; /* of a regular file, in place of `file`; NULL: none */
	size_t mapped;
	struct backup backup;   /* borrows from one of them */
};

/* Reads a file, or stdin for "-". Verifies the checksums and every item. If that fails, prints an error and exits. */
void backup_input_open(const char *path, struct backup_input *out);
void backup_input_close(struct backup_input *input);

#endif
