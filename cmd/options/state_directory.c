/*
 * state_directory.c - see state_directory.h.
 */
#include "cmd/options/state_directory.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "os/directory.h"

static bool directory_of(const struct id *name, char out[STATE_PATH_SIZE])
{
	const char *state = getenv("XDG_STATE_HOME");
	const char *home = getenv("HOME");
	char hex[ID_TEXT_SIZE];

	id_format(name, hex);
	if (state && *state)
		return snprintf(out, STATE_PATH_SIZE, "%s/mosaik/%s", state, hex) < STATE_PATH_SIZE;
	return home && *home && snprintf(out, STATE_PATH_SIZE, "%s/.local/state/mosaik/%s", home, hex) < STATE_PATH_SIZE;
}

bool state_directory_of(const struct id *network, char out[STATE_PATH_SIZE])
{
	struct id derived = id_derive(network, bytes_of_text("state"));

	return directory_of(&derived, out);
}

void state_directory_of_service(const struct id *network, char out[STATE_PATH_SIZE])
{
	struct id derived = id_derive(network, bytes_of_text("state"));
	char hex[ID_TEXT_SIZE];

	id_format(&derived, hex);
	snprintf(out, STATE_PATH_SIZE, "/var/lib/mosaik/%s", hex);
}

/* The network id is a credential, and paths appear in messages and backups, so the directory has a derived name. Older versions
 * used the id itself: such a directory is renamed, or used unchanged if the rename fails. */
bool state_path(const struct id *network, const char *name, char out[STATE_PATH_SIZE])
{
	char directory[STATE_PATH_SIZE], legacy[STATE_PATH_SIZE];
	const char *chosen = directory;

	if (!state_directory_of(network, directory) || !directory_of(network, legacy))
		return false;
	if (access(directory, F_OK) != 0 && access(legacy, F_OK) == 0 && rename(legacy, directory) != 0)
		chosen = legacy;
	return snprintf(out, STATE_PATH_SIZE, "%s%s%s", chosen, name ? "/" : "", name ? name : "") < STATE_PATH_SIZE;
}

int state_directory_create(const struct id *network, char out[STATE_PATH_SIZE])
{
	return state_path(network, NULL, out) ? directory_make_in_home(out) : ENOENT;
}

int state_directory_lock(const char *path)
{
	errno = directory_make_all(path);
	int directory = errno == 0 ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1, reason;

	if (directory < 0 || flock(directory, LOCK_EX | LOCK_NB) == 0)
		return directory;
	reason = errno;
	close(directory);
	errno = reason;
	return -1;
}
