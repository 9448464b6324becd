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

static bool folder_of(const struct id *name, char out[STATE_PATH_SIZE])
{
	const char *state = getenv("XDG_STATE_HOME");
	const char *home = getenv("HOME");
	char hex[ID_TEXT_SIZE];

	id_format(name, hex);
	if (state && *state)
		return snprintf(out, STATE_PATH_SIZE, "%s/mosaik/%s", state, hex) < STATE_PATH_SIZE;
	return home && *home && snprintf(out, STATE_PATH_SIZE, "%s/.local/state/mosaik/%s", home, hex) < STATE_PATH_SIZE;
}

/* The network id is a credential, and paths appear in messages and backups, so the directory has a derived name. Older versions
 * used the id itself: such a directory is renamed, or used unchanged if the rename fails. */
bool state_path(const struct id *network, const char *name, char out[STATE_PATH_SIZE])
{
	struct id derived = id_derive(network, bytes_of_text("state"));
	char folder[STATE_PATH_SIZE], earlier[STATE_PATH_SIZE];
	const char *chosen = folder;

	if (!folder_of(&derived, folder) || !folder_of(network, earlier))
		return false;
	if (access(folder, F_OK) != 0 && access(earlier, F_OK) == 0 && rename(earlier, folder) != 0)
		chosen = earlier;
	return snprintf(out, STATE_PATH_SIZE, "%s%s%s", chosen, name ? "/" : "", name ? name : "") < STATE_PATH_SIZE;
}

/* A parent that cannot be opened or synced still holds the new directory, so that is no error. */
static void sync_parent(const char *path)
{
	char parent[STATE_PATH_SIZE + 4];
	int fd;

	snprintf(parent, sizeof parent, "%s/..", path);
	fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return;
	(void)fsync(fd);
	close(fd);
}

bool state_folder_make(const char *path)
{
	char part[STATE_PATH_SIZE];

	errno = ENAMETOOLONG;
	if (snprintf(part, sizeof part, "%s/", path) >= (int)sizeof part)
		return false;
	for (char *slash = strchr(part + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
		*slash = '\0';
		if (mkdir(part, 0700) == 0)
			sync_parent(part);
		else if (errno != EEXIST)
			return false;
		*slash = '/';
	}
	return true;
}

int state_folder_take(const char *path)
{
	int folder = state_folder_make(path) ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1, reason;

	if (folder < 0 || flock(folder, LOCK_EX | LOCK_NB) == 0)
		return folder;
	reason = errno;
	close(folder);
	errno = reason;
	return -1;
}
