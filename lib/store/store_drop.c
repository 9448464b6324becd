/*
 * store_drop.c - see store_drop.h.
 */
#include "store/store_drop.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "os/directory_move.h"
#include "store/store_directory.h"

#define STEM "dropped"

int store_drop_find(const char *directory, const struct store_label *name,
	void (*each)(void *self, const struct id *group, const struct store_label *label), void *self)
{
	DIR *listing = opendir(directory);
	const struct dirent *entry;
	char path[STORE_PATH_MAX];
	struct store_label label;
	struct id group;

	if (!listing)
		return errno;
	while ((entry = readdir(listing)) != NULL)
		if (id_from_hex(entry->d_name, &group) == OK &&
			snprintf(path, sizeof path, "%s/%s", directory, entry->d_name) < (int)sizeof path &&
			store_label_read(path, &label) && store_label_same_name(&label, name))
			each(self, &group, &label);
	closedir(listing);
	return 0;
}

static int remove_renamed(const char *directory, const char *stem)
{
	char path[STORE_PATH_MAX];

	while (store_directory_find_aside(directory, stem, path)) {
		directory_remove(path);
		if (access(path, F_OK) == 0)
			return rmdir(path) == 0 ? 0 : errno;
	}
	return 0;
}

int store_drop(const char *directory, const struct id *group)
{
	char id[ID_TEXT_SIZE], stem[ID_TEXT_SIZE], path[STORE_PATH_MAX], renamed[STORE_PATH_MAX];
	int lock, error;

	id_format(group, id);
	store_directory_stem(STEM, group, stem);
	if (snprintf(path, sizeof path, "%s/%s", directory, id) >= (int)sizeof path)
		return ENAMETOOLONG;
	error = remove_renamed(directory, stem);
	if (error == 0)
		error = store_directory_lock(path, &lock);
	if (error != 0)
		return error;
	error = store_directory_set_aside(directory, path, stem, renamed);
	store_directory_unlock(lock);
	return error != 0 ? error : remove_renamed(directory, stem);
}
