/*
 * archive_file.c - see archive_file.h.
 */
#include "store/archive_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define SUFFIX ".snapshot"
#define COPIES_MAX 10000 /* archives of one history */
#define READ_SIZE (64u << 10)

static bool write_part(void *self, struct bytes part)
{
	const int *fd = self;

	while (part.size > 0) {
		ssize_t size = write(*fd, part.data, part.size);

		if (size < 0 && errno != EINTR)
			return false;
		if (size > 0)
			part = bytes_of(part.data + size, part.size - (size_t)size);
	}
	return true;
}

static int write_synced(int directory, const char *name, const struct group *group)
{
	int fd = openat(directory, name, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
	int error;

	if (fd < 0)
		return errno;
	error = group_archive(group, write_part, &fd) && fsync(fd) == 0 ? 0 : errno;
	if (close(fd) != 0 && error == 0)
		error = errno;
	return error;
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

static int publish(int directory, const char *partial, const char *name)
{
	int error;

	if (renameat(directory, partial, directory, name) != 0)
		return errno;
	if (fsync(directory) == 0)
		return 0;
	error = errno;
	(void)unlinkat(directory, name, 0);
	return error;
}

int archive_file_write(const char *directory, const struct group *group, struct archive_name *out)
{
	int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	char partial[ARCHIVE_NAME_SIZE], group_text[ID_SHORT_SIZE];
	int error;

	if (fd < 0)
		return errno;
	id_format_short(group_id(group), group_text);
	snprintf(partial, sizeof partial, "partial-archive-%s", group_text);
	error = write_synced(fd, partial, group);
	if (error == 0)
		error = choose_name(fd, group, out);
	if (error == 0)
		error = publish(fd, partial, out->text);
	if (error != 0)
		(void)unlinkat(fd, partial, 0);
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
	uint8_t part[READ_SIZE];
	struct stat file;
	ssize_t size;
	int error;

	if (fd < 0)
		return errno;
	/* A device such as /dev/zero would never end. */
	error = fstat(fd, &file) != 0 ? errno : S_ISCHR(file.st_mode) || S_ISBLK(file.st_mode) ? ENOTSUP : 0;
	while (error == 0 && (size = read(fd, part, sizeof part)) != 0) {
		if (size > 0)
			buffer_append(out, bytes_of(part, (size_t)size));
		else if (errno != EINTR)
			error = errno;
	}
	close(fd);
	return error;
}
