/*
 * directory.c - see directory.h.
 */
#include "io/os/directory.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

int directory_join(const char *directory, const char *name, char out[PATH_MAX])
{
	size_t head = strlen(directory), tail = strlen(name);

	if (head + 1 + tail >= PATH_MAX)
		return ENAMETOOLONG;
	memcpy(out, directory, head + 1);
	out[head] = '/';
	memcpy(out + head + 1, name, tail + 1);
	return 0;
}

int directory_make(const char *path)
{
	return mkdir(path, 0700) == 0 || errno == EEXIST ? 0 : errno;
}

int directory_make_all(const char *path)
{
	char part[PATH_MAX];

	if (snprintf(part, sizeof part, "%s/", path) >= (int)sizeof part)
		return ENAMETOOLONG;
	for (char *slash = strchr(part + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
		*slash = '\0';
		if (mkdir(part, 0700) == 0)
			(void)directory_sync_parent(part);
		else if (errno != EEXIST)
			return errno;
		*slash = '/';
	}
	return 0;
}

int directory_make_in_home(const char *path)
{
	char parent[PATH_MAX], *slash;
	struct stat about = {0};

	snprintf(parent, sizeof parent, "%s", path);
	while (geteuid() == 0 && stat(parent, &about) != 0 && (slash = strrchr(parent, '/')) != NULL)
		*slash = '\0';
	if (about.st_uid != 0) {
		(void)setfsgid(about.st_gid);
		(void)setfsuid(about.st_uid);
		(void)directory_make_all(path);
		(void)setfsuid(0);
		(void)setfsgid(getegid());
	}
	return directory_make_all(path);
}

int directory_sync(const char *path)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), error;

	if (fd < 0)
		return errno;
	error = fsync(fd) == 0 ? 0 : errno;
	close(fd);
	return error;
}

int directory_sync_parent(const char *path)
{
	char parent[PATH_MAX];

	return snprintf(parent, sizeof parent, "%s/..", path) < (int)sizeof parent ? directory_sync(parent) : ENAMETOOLONG;
}
