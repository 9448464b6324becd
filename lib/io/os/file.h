/*
 * file.h - complete reads and writes, and atomic replacement of a file. All functions block, and return 0 or errno.
 */
#ifndef OS_FILE_H
#define OS_FILE_H

#include <sys/types.h>

#include "core/base/bytes.h"

/* Appends the rest of the file to `out`. EFBIG: it has more than `most` bytes. After an error, `out` is as before. */
int file_read(int fd, size_t most, struct buffer *out);
int file_read_path(const char *path, size_t most, struct buffer *out);
/* Appends the next `size` bytes, or fewer at the end of the file. Up to 1 MiB, the buffer grows only once. */
int file_read_part(int fd, size_t size, struct buffer *out);
int file_read_at(int fd, uint64_t offset, size_t size, struct buffer *out); /* the same; leaves the position of `fd` */
int file_write(int fd, struct bytes data);

struct file_inode {
	ino_t number;
	off_t size; /* bytes */
	nlink_t links;
};

/* Describes `path` relative to the directory `fd`, or `fd` itself if `path` is "". Unlike stat(), it does not request the
 * timestamps. After such a request, Linux 6.13 and later update them on the next write, which makes its sync slower. */
int file_inode_at(int fd, const char *path, struct file_inode *out);
/* ENOENT if `path`, relative to `directory`, is no longer a name of the open file. */
int file_check_name(int fd, int directory, const char *path);

struct file_replacement {
	const char *name, *temporary; /* relative to the directory */
	mode_t mode;
	bool is_synced; /* sync the content before the rename, and the directory after it */
	struct bytes content;
	int (*prepare)(int fd, const void *context); /* optional; called before `content` is written; returns 0 or errno */
	const void *context;
};

/* Writes the temporary file and renames it. On failure it is removed; the old file stays unless only the last sync failed. */
int file_replace(const char *directory, const struct file_replacement *file);
int file_replace_at(int directory, const struct file_replacement *file); /* AT_FDCWD only without is_synced */

#endif
