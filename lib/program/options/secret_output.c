/*
 * secret_output.c - see secret_output.h.
 */
#include "program/options/secret_output.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "program/options/exit.h"
#include "program/options/options.h"
#include "program/options/printed.h"
#include "io/os/file.h"

static bool is_exposed(struct stat *about)
{
	return fstat(STDOUT_FILENO, about) == 0 && S_ISREG(about->st_mode) && (about->st_mode & 0077) != 0;
}

void secret_output_protect(enum secret_use use)
{
	struct stat about;

	if (is_exposed(&about) && (use == SECRET_FILE || about.st_size == 0) && fchmod(STDOUT_FILENO, 0600) != 0)
		warn("other users can read the secret in the output file, and its mode cannot be changed: %s", strerror(errno));
	else if (is_exposed(&about)) /* some file systems ignore fchmod */
		warn("other users can read the secret in the output file, which has mode %04o", about.st_mode & 0777);
}

int secret_output_print(struct bytes secret, enum secret_use use)
{
	secret_output_protect(use);
	int error = file_write(STDOUT_FILENO, secret);
	return error == 0 ? printed_whole(EXIT_YES) : printed_not(error);
}
