/*
 * archive_file.c - see archive_file.h.
 */
#include "disk/raftlog/archive_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/os/file.h"

#define SUFFIX ".snapshot"
#define COPIES_MAX 10000 /* archives of one history */

static bool write_part(void *fd, struct bytes part)
{
	errno = file_write(*(const int *)fd, part);
	return errno == 0;
}

static int write_archive(int fd, const void *group)
{
	return group_archive(group, write_part, &fd) ? 0 : errno;
}

/* The store's lock keeps other processes from choosing the same name. */
static int choose_name(int directory, const struct group *group, struct archive_name *out)
{
	char group_text[ID_SHORT_SIZE], history[ID_SHORT_SIZE], number[16] = "";
	struct stat there;

	id_format_short(group_id(group), group_text);
	id_format_short(raft_lineage(group_raft(group)), history);
	for (int copy = 2; copy < COPIES_MAX; copy++) {
		snprintf(out->text, sizeof out->text, "archive-%s-%s%s" SUFFIX, group_text, history, number);
		if (fstatat(directory, out->text, &there, AT_SYMLINK_NOFOLLOW) != 0)
			return errno == ENOENT ? 0 : errno;
		snprintf(number, sizeof number, "-%d", copy);
	}
	return EEXIST;
}

/* The cached pages are dropped first, so that the check reads the disk. */
static int read_back(int directory, const char *name)
{
	int fd = openat(directory, name, O_RDONLY | O_CLOEXEC);
	struct archive archive;

	if (fd < 0)
		return errno;
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	struct buffer content = {0};
	int error = file_read(fd, SIZE_MAX, &content);

	if (error == 0 && (archive_open(buffer_bytes(&content), &archive) != OK || !archive.is_verified))
		error = EIO;
	buffer_fini(&content);
	close(fd);
	return error;
}

int archive_file_write(const char *directory, const struct group *group, struct archive_name *out)
{
	int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	char partial[ARCHIVE_NAME_SIZE], group_text[ID_SHORT_SIZE];
	const struct file_replacement file = {.name = out->text,
		.temporary = partial,
		.mode = 0600,
		.is_synced = true,
		.prepare = write_archive,
		.context = group};
	int error;

	if (fd < 0)
		return errno;
	id_format_short(group_id(group), group_text);
	snprintf(partial, sizeof partial, "partial-archive-%s", group_text);
	error = choose_name(fd, group, out);
	if (error == 0) {
		error = file_replace_at(fd, &file);
		if (error == 0)
			error = read_back(fd, out->text);
		if (error != 0)
			(void)unlinkat(fd, out->text, 0); /* its name may not be durable, or its content may be wrong */
	}
	close(fd);
	return error;
}

static bool is_archive(const char *name, const char *prefix)
{
	size_t size = strlen(name);

	return size < ARCHIVE_NAME_SIZE && strncmp(name, prefix, strlen(prefix)) == 0 &&
		strcmp(name + size - strlen(SUFFIX), SUFFIX) == 0;
}

static int compare_names(const void *a, const void *b)
{
	return strcmp(a, b);
}

size_t archive_file_list(const char *directory, const struct id *group, struct archive_name *out, size_t most)
{
	char prefix[ARCHIVE_NAME_SIZE], group_text[ID_SHORT_SIZE];
	DIR *listing = opendir(directory);
	const struct dirent *entry;
	size_t count = 0;

	if (listing == NULL)
		return 0;
	id_format_short(group, group_text);
	snprintf(prefix, sizeof prefix, "archive-%s-", group_text);
	while (count < most && (entry = readdir(listing)) != NULL)
		if (is_archive(entry->d_name, prefix))
			memcpy(out[count++].text, entry->d_name, strlen(entry->d_name) + 1);
	closedir(listing);
	qsort(out, count, sizeof *out, compare_names);
	return count;
}

int archive_file_read(const char *path, struct buffer *out)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct stat file;
	int error;

	if (fd < 0)
		return errno;
	/* A device such as /dev/zero would never end. */
	error = fstat(fd, &file) != 0 ? errno : S_ISCHR(file.st_mode) || S_ISBLK(file.st_mode) ? ENOTSUP : 0;
	if (error == 0)
		error = file_read(fd, SIZE_MAX, out);
	close(fd);
	return error;
}
