/*
 * directory_move.c - see directory_move.h.
 */
#include "io/os/directory_move.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/os/directory.h"

#define COPY_SIZE (1 << 24)

/* Some file systems cannot sync a directory. */
static int unless_unsupported(int error)
{
	return error == EINVAL ? 0 : error;
}

static int copy_file(const char *from, const char *to)
{
	int in = open(from, O_RDONLY | O_CLOEXEC | O_NOFOLLOW), out, error;
	ssize_t size = -1;

	if (in < 0)
		return errno;
	out = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	while (out >= 0 && (size = sendfile(out, in, NULL, COPY_SIZE)) > 0)
		continue;
	error = size == 0 && fsync(out) == 0 ? 0 : errno;
	if (out >= 0)
		close(out);
	close(in);
	return error;
}

static int copy_entry(const FTSENT *entry, const char *to)
{
	switch (entry->fts_info) {
	case FTS_D:
		return mkdir(to, 0700) == 0 ? 0 : errno;
	case FTS_DP:
		return unless_unsupported(directory_sync(to));
	case FTS_F:
		return copy_file(entry->fts_path, to);
	default:
		return entry->fts_errno != 0 ? entry->fts_errno : EINVAL;
	}
}

static FTS *open_tree(const char *path, int flags)
{
	char root[PATH_MAX];
	char *roots[] = {root, NULL};

	snprintf(root, sizeof root, "%s", path);
	return fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR | flags, NULL);
}

static int copy_tree(const char *from, const char *to)
{
	FTS *tree = open_tree(from, FTS_COMFOLLOW);
	char path[PATH_MAX];
	const FTSENT *entry;
	int error = 0;

	if (!tree)
		return errno;
	while (error == 0 && (entry = fts_read(tree)) != NULL) {
		int size = snprintf(path, sizeof path, "%s%s", to, entry->fts_path + strlen(from));

		error = size < (int)sizeof path ? copy_entry(entry, path) : ENAMETOOLONG;
	}
	if (error == 0)
		error = errno;   /* fts_read sets it to 0 at the end */
	fts_close(tree);
	return error;
}

void directory_remove(const char *path)
{
	FTS *tree = open_tree(path, 0);
	const FTSENT *entry;

	if (!tree)
		return;
	while ((entry = fts_read(tree)) != NULL)
		if (entry->fts_info != FTS_D)
			(void)remove(entry->fts_path);
	fts_close(tree);
}

int64_t directory_written_at(const char *path)
{
	FTS *tree = open_tree(path, FTS_COMFOLLOW);
	const FTSENT *entry;
	int64_t latest = 0;

	if (!tree)
		return 0;
	while ((entry = fts_read(tree)) != NULL) {
		const struct timespec *at = entry->fts_info == FTS_F ? &entry->fts_statp->st_mtim : &(struct timespec){0};
		int64_t written_at = (int64_t)at->tv_sec * 1000 + at->tv_nsec / 1000000;

		latest = written_at > latest ? written_at : latest;
	}
	fts_close(tree);
	return latest;
}

static int move_by_copy(const char *from, const char *to)
{
	char temporary[PATH_MAX];
	int error;

	if (snprintf(temporary, sizeof temporary, "%s.moving", to) >= (int)sizeof temporary)
		return ENAMETOOLONG;
	directory_remove(temporary);
	error = copy_tree(from, temporary);
	if (error == 0 && rename(temporary, to) != 0)
		error = errno;
	if (error != 0)
		directory_remove(temporary);
	else if (unless_unsupported(directory_sync_parent(to)) == 0)
		directory_remove(from);
	return error;
}

int directory_move(const char *from, const char *to)
{
	if (rename(from, to) != 0)
		return errno == EXDEV ? move_by_copy(from, to) : errno;
	(void)directory_sync_parent(to);
	return 0;
}
