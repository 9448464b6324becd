/*
 * state_directory.c - see state_directory.h.
 */
#include "program/options/state_directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/os/directory.h"

/* Whether the nearest existing directory on this path belongs to another user than root. */
static bool is_foreign(const char *path)
{
	char parent[STATE_PATH_SIZE], *slash;
	struct stat about = {0};

	snprintf(parent, sizeof parent, "%s", path);
	while (stat(parent, &about) != 0 && (slash = strrchr(parent, '/')) != NULL)
		*slash = '\0';
	return about.st_uid != 0;
}

static bool has_files_of_root(const char *path)
{
	DIR *listing = opendir(path);
	const struct dirent *entry;
	bool is_found = false;
	char file[PATH_MAX];
	struct stat about;

	while (listing && !is_found && (entry = readdir(listing)) != NULL)
		is_found = strcmp(entry->d_name, "..") != 0 && directory_join(path, entry->d_name, file) == 0 &&
			lstat(file, &about) == 0 && about.st_uid == 0;
	if (listing)
		closedir(listing);
	return is_found;
}

enum state_use { STATE_OWN, STATE_OF_ANY_USER };

/* sudo -E keeps the variables of another user. Root ignores them, unless an earlier version has stored root's data there. */
static bool directory_for(enum state_use use, const struct id *name, char out[STATE_PATH_SIZE])
{
	const char *const base[] = {getenv("XDG_STATE_HOME"), getenv("HOME")};
	const char *const below[] = {"mosaik", ".local/state/mosaik"};
	bool has_ignored = false;
	char hex[ID_TEXT_SIZE];

	id_format(name, hex);
	for (size_t i = 0; i < 2; i++) {
		if (!base[i] || !*base[i])
			continue;
		if (snprintf(out, STATE_PATH_SIZE, "%s/%s/%s", base[i], below[i], hex) >= STATE_PATH_SIZE)
			return false;
		if (use == STATE_OF_ANY_USER || geteuid() != 0 || !is_foreign(base[i]) || has_files_of_root(out))
			return true;
		has_ignored = true;
	}
	const struct passwd *root = has_ignored ? getpwuid(0) : NULL;

	return root && snprintf(out, STATE_PATH_SIZE, "%s/%s/%s", root->pw_dir, below[1], hex) < STATE_PATH_SIZE;
}

struct id state_directory_id(const struct id *network)
{
	return id_derive(network, bytes_of_text("state"));
}

bool state_directory_of(const struct id *network, char out[STATE_PATH_SIZE])
{
	struct id derived = state_directory_id(network);

	return directory_for(STATE_OWN, &derived, out);
}

bool state_directory_find(const struct id *network, char out[STATE_PATH_SIZE])
{
	struct id derived = state_directory_id(network);

	if (state_path(network, NULL, out) && access(out, F_OK) == 0)
		return true;
	return (directory_for(STATE_OF_ANY_USER, &derived, out) && access(out, F_OK) == 0) || state_path(network, NULL, out);
}

void state_directory_of_service(const struct id *network, char out[STATE_PATH_SIZE])
{
	struct id derived = state_directory_id(network);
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

	if (!state_directory_of(network, directory) || !directory_for(STATE_OWN, network, legacy))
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
