/*
 * store_directory.c - see store_directory.h.
 */
#include "disk/raftlog/store_directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <lmdb.h>

#include "io/os/directory.h"

#define NAMES_MAX 1000   /* directories set aside with the same stem */
#define LOCK_PAUSE 10    /* msec between two attempts to lock a directory */
#define LOCK_TRIES 100   /* at most: 1 s in all */

int store_directory_sync_parent(const char *path)
{
	int error = directory_sync_parent(path);

	/* The parent of a mount point may be on a file system that cannot sync. */
	return error == EACCES || error == EINVAL || error == EROFS ? 0 : error;
}

void store_directory_stem(const char *reason, const struct id *group, char out[ID_TEXT_SIZE])
{
	char text[ID_TEXT_SIZE];

	id_format(group, text);
	snprintf(out, ID_TEXT_SIZE, "%s-%.10s", reason, text);
}

int store_directory_create(const char *parent, const struct id *id, char path[STORE_PATH_MAX])
{
	char name[ID_TEXT_SIZE];
	int error = directory_make(parent);

	id_format(id, name);
	if (error == 0 && snprintf(path, STORE_PATH_MAX, "%s/%s", parent, name) >= STORE_PATH_MAX)
		error = ENAMETOOLONG;
	if (error == 0)
		error = directory_make(path);
	return error == 0 ? directory_sync(parent) : error;
}

/* flock(2) fails in several ways where a file system has none, like NFS without its lock service. */
static int lock_error(int error)
{
	if (error == EWOULDBLOCK)
		return EBUSY;
	return error == EOPNOTSUPP || error == ENOSYS || error == EINVAL ? ENOLCK : error;
}

int store_directory_lock(const char *path, int *out)
{
	const struct timespec pause = {.tv_nsec = LOCK_PAUSE * 1000000L};
	char name[STORE_PATH_MAX + 8];
	int fd;

	snprintf(name, sizeof name, "%s/lock", path);
	fd = open(name, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return errno;
	for (int left = LOCK_TRIES; flock(fd, LOCK_EX | LOCK_NB) != 0; left--) {
		int error = errno;

		if (error != EWOULDBLOCK || left <= 1) {
			close(fd);
			return lock_error(error);
		}
		nanosleep(&pause, NULL);
	}
	*out = fd;
	return 0;
}

void store_directory_unlock(int lock)
{
	(void)flock(lock, LOCK_UN);
	close(lock);
}

int store_directory_set_aside(const char *directory, const char *path, const char *stem, char out[STORE_PATH_MAX])
{
	struct stat there;

	for (int n = 1; n < NAMES_MAX; n++) {
		if (snprintf(out, STORE_PATH_MAX, "%s/%s-%d", directory, stem, n) >= STORE_PATH_MAX)
			return ENAMETOOLONG;
		if (lstat(out, &there) == 0)
			continue;
		if (rename(path, out) != 0)
			return errno;
		return directory_sync(directory);
	}
	return EEXIST;
}

bool store_directory_find_aside(const char *directory, const char *stem, char out[STORE_PATH_MAX])
{
	DIR *folder = opendir(directory);
	int error = folder ? 0 : errno;
	size_t size = strlen(stem);
	struct dirent *entry;
	int newest = 0;

	while (folder && (entry = readdir(folder)) != NULL) {
		int number;
		char rest;

		if (strncmp(entry->d_name, stem, size) != 0 || sscanf(entry->d_name + size, "-%d%c", &number, &rest) != 1 || number <= newest)
			continue;
		newest = number;
		snprintf(out, STORE_PATH_MAX, "%s/%s", directory, entry->d_name);
	}
	if (folder)
		closedir(folder);
	errno = error;
	return newest > 0;
}

enum store_trouble store_trouble_of(int error)
{
	static const struct {
		int error;
		enum store_trouble trouble;
	} row[] = {{0, STORE_NO_TROUBLE}, {EBUSY, STORE_IN_USE}, {MDB_VERSION_MISMATCH, STORE_NEWER}, {ECANCELED, STORE_KILLED},
		{ENOLCK, STORE_NO_LOCKS}, {ENODEV, STORE_NO_MAPS}, {ELIBBAD, STORE_WRONG_LMDB}};

	/* LMDB's own errors are negative and mean nothing to a user: something that it read or wrote was not as it should be. */
	errno = error >= 0 ? error : EIO;
	for (size_t i = 0; i < sizeof row / sizeof row[0]; i++)
		if (row[i].error == error)
			return row[i].trouble;
	return STORE_FAILED;
}
