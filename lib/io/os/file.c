/*
 * file.c - see file.h.
 */
#include "io/os/file.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/stat.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"

#define READ_SIZE (1u << 20)

/* offset: -1 for the position of the descriptor. */
static int read_from(int fd, off_t offset, size_t most, struct buffer *out)
{
	const size_t first = out->size;

	while (most > 0) {
		/* The read that finds the end of a small file must not grow the buffer, which would copy all of it. */
		size_t start = out->size, spare = start > first ? out->capacity - start : 0;
		size_t room = u64_min(most, spare > 0 ? u64_min(spare, READ_SIZE) : READ_SIZE);
		uint8_t *into = buffer_extend(out, room);
		ssize_t got = offset < 0 ? read(fd, into, room) : pread(fd, into, room, offset + (off_t)(start - first));

		out->size = start + (got > 0 ? (size_t)got : 0);
		most -= out->size - start;
		if (got == 0)
			break;
		if (got < 0 && errno != EINTR)
			return errno;
	}
	return 0;
}

int file_read(int fd, size_t most, struct buffer *out)
{
	const size_t start = out->size;
	int error = read_from(fd, -1, most < SIZE_MAX ? most + 1 : most, out);

	if (error == 0 && out->size - start > most)
		error = EFBIG;
	if (error != 0 && out->size > start) {
		memory_wipe(out->data + start, out->size - start); /* it may be a secret, which the caller cannot wipe */
		out->size = start;
	}
	return error;
}

int file_read_path(const char *path, size_t most, struct buffer *out)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC), error;

	if (fd < 0)
		return errno;
	error = file_read(fd, most, out);
	close(fd);
	return error;
}

int file_read_part(int fd, size_t size, struct buffer *out)
{
	return read_from(fd, -1, size, out);
}

int file_read_at(int fd, uint64_t offset, size_t size, struct buffer *out)
{
	return offset > INT64_MAX ? EINVAL : read_from(fd, (off_t)offset, size, out);
}

int file_write(int fd, struct bytes data)
{
	while (data.size > 0) {
		ssize_t written = write(fd, data.data, data.size);

		if (written < 0 && errno == EINTR)
			continue;
		if (written <= 0)
			return written < 0 ? errno : ENOSPC;
		data = bytes_of(data.data + written, data.size - (size_t)written);
	}
	return 0;
}

int file_replace(const char *directory, const struct file_replacement *file)
{
	int fd = open(directory, (file->is_synced ? O_RDONLY : O_PATH) | O_DIRECTORY | O_CLOEXEC), error;

	if (fd < 0)
		return errno;
	error = file_replace_at(fd, file);
	close(fd);
	return error;
}

int file_replace_at(int directory, const struct file_replacement *file)
{
	int fd = openat(directory, file->temporary, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, file->mode), error;

	if (fd < 0)
		return errno;
	error = file->prepare ? file->prepare(fd, file->context) : 0;
	if (error == 0)
		error = file_write(fd, file->content);
	if (error == 0 && file->is_synced && fsync(fd) != 0)
		error = errno;
	if (close(fd) != 0 && error == 0)
		error = errno;
	if (error == 0 && renameat(directory, file->temporary, directory, file->name) != 0)
		error = errno;
	if (error != 0) {
		(void)unlinkat(directory, file->temporary, 0);
		return error;
	}
	return file->is_synced && fsync(directory) != 0 ? errno : 0;
}

int file_inode_at(int fd, const char *path, struct file_inode *out)
{
	const unsigned wanted = STATX_INO | STATX_SIZE | STATX_NLINK;
	struct statx extended;
	struct stat plain;

	if (syscall(SYS_statx, fd, path, AT_EMPTY_PATH, wanted, &extended) == 0 && (extended.stx_mask & wanted) == wanted)
		*out = (struct file_inode){.number = extended.stx_ino,
			.size = (off_t)extended.stx_size,
			.links = extended.stx_nlink};
	else if (fstatat(fd, path, &plain, AT_EMPTY_PATH) == 0) /* some containers forbid statx */
		*out = (struct file_inode){.number = plain.st_ino, .size = plain.st_size, .links = plain.st_nlink};
	else
		return errno;
	return 0;
}

int file_check_name(int fd, int directory, const char *path)
{
	struct file_inode opened = {0}, named = {0};
	int error = file_inode_at(fd, "", &opened);

	if (error == 0)
		error = file_inode_at(directory, path, &named);
	return error == 0 && opened.number != named.number ? ENOENT : error;
}
