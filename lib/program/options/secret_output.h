/*
 * secret_output.h - prints secrets. The shell creates an output file with the user's umask, which usually lets others read it.
 */
#ifndef CMD_SECRET_OUTPUT_H
#define CMD_SECRET_OUTPUT_H

#include "core/base/bytes.h"

enum secret_use {
	SECRET_FILE, /* the whole file is a credential, even if the secret is appended */
	SECRET_AMONG_TEXT /* a file that already has content may be shared on purpose, and keeps its mode */
};

/* If stdout is a regular file that other users can access, restricts it to its owner or prints a warning. */
void secret_output_protect(enum secret_use use);
/* Protects stdout, and writes the secret without stdio, which would keep a copy. Returns an exit status as `printed` does. */
int secret_output_print(struct bytes secret, enum secret_use use);

#endif
