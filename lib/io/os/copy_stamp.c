/*
 * copy_stamp.c - see copy_stamp.h.
 */
#include "io/os/copy_stamp.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/stat.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "core/base/checksum.h"
#include "io/os/file.h"

#define TEXT_SIZE 64

/* Inode numbers are reused at once, so the creation time is added where the file system has one. */
static bool describe(int fd, char out[TEXT_SIZE])
{
	struct statx status;

	if (syscall(SYS_statx, fd, "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME, &status) != 0) /* musl has no statx() */
		return false;
	if ((status.stx_mask & STATX_BTIME) == 0)
		status.stx_btime = (struct statx_timestamp){0};
	snprintf(out, TEXT_SIZE, "%llu %lld.%09u\n", (unsigned long long)status.stx_ino, (long long)status.stx_btime.tv_sec,
		status.stx_btime.tv_nsec);
	return true;
}

uint64_t copy_stamp_of(int fd)
{
	char text[TEXT_SIZE] = "";

	(void)describe(fd, text);
	struct checksum sum = checksum_of(bytes_of_text(text));

	return bytes_get_be64(sum.byte) | 1;
}

static int write_stamp(int fd, const void *context)
{
	char text[TEXT_SIZE];

	(void)context;
	return describe(fd, text) && dprintf(fd, "%s", text) >= 0 && fsync(fd) == 0 ? 0 : errno;
}

int copy_stamp_write(const char *directory)
{
	const struct file_replacement file = {.name = "stamp", .temporary = "stamp.new", .mode = 0600, .prepare = write_stamp};

	return file_replace(directory, &file);
}

bool copy_stamp_is_copy(const char *directory)
{
	char path[PATH_MAX], actual[TEXT_SIZE], stored[TEXT_SIZE] = "";
	int fd = snprintf(path, sizeof path, "%s/stamp", directory) < PATH_MAX ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	bool is_copy;

	if (fd < 0)
		return false;
	is_copy = describe(fd, actual) && read(fd, stored, sizeof stored - 1) >= 0 && strcmp(stored, actual) != 0;
	close(fd);
	return is_copy;
}
