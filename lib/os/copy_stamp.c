/*
 * copy_stamp.c - see copy_stamp.h.
 */
#include "os/copy_stamp.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define TEXT_SIZE 64

static bool stamp_path(const char *directory, const char *suffix, char out[PATH_MAX])
{
	return snprintf(out, PATH_MAX, "%s/stamp%s", directory, suffix) < PATH_MAX;
}

/* Inode numbers are reused at once, so the creation time is added where the file system has one. */
static bool describe(int fd, char out[TEXT_SIZE])
{
	struct statx status;

	if (statx(fd, "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME, &status) != 0)
		return false;
	if ((status.stx_mask & STATX_BTIME) == 0)
		status.stx_btime = (struct statx_timestamp){0};
	snprintf(out, TEXT_SIZE, "%llu %lld.%09u\n", (unsigned long long)status.stx_ino, (long long)status.stx_btime.tv_sec,
		status.stx_btime.tv_nsec);
	return true;
}

int copy_stamp_write(const char *directory)
{
	char path[PATH_MAX], temporary[PATH_MAX], text[TEXT_SIZE];
	int fd, error = 0;

	if (!stamp_path(directory, "", path) || !stamp_path(directory, ".new", temporary))
		return ENAMETOOLONG;
	fd = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd < 0)
		return errno;
	if (!describe(fd, text) || dprintf(fd, "%s", text) < 0 || fsync(fd) != 0 || rename(temporary, path) != 0) {
		error = errno;
		(void)unlink(temporary);
	}
	close(fd);
	return error;
}

bool copy_stamp_is_copy(const char *directory)
{
	char path[PATH_MAX], actual[TEXT_SIZE], stored[TEXT_SIZE] = "";
	int fd = stamp_path(directory, "", path) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	bool is_copy;

	if (fd < 0)
		return false;
	is_copy = describe(fd, actual) && read(fd, stored, sizeof stored - 1) >= 0 && strcmp(stored, actual) != 0;
	close(fd);
	return is_copy;
}
