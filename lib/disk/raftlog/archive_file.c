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

#include "core/base/memory.h"
#include "disk/raftlog/store.h"
#include "io/os/file.h"
#include "io/os/thread_pool.h"

#define SUFFIX ".snapshot"
#define COPIES_MAX 10000 /* archives of one history */

struct archive_job {
	struct archive_job_options options; /* done is NULL once the job is abandoned */
	struct thread_pool_task task;

	/* The thread owns these. */
	char *directory;
	char group[ID_SHORT_SIZE], history[ID_SHORT_SIZE];
	struct buffer content;
	struct archive_name name;
	int error;
};

/* The store's lock keeps other processes from choosing the same name. */
static int choose_name(int directory, struct archive_job *job)
{
	char number[16] = "";
	struct stat there;

	for (int copy = 2; copy < COPIES_MAX; copy++) {
		snprintf(job->name.text, sizeof job->name.text, "archive-%s-%s%s" SUFFIX, job->group, job->history, number);
		if (fstatat(directory, job->name.text, &there, AT_SYMLINK_NOFOLLOW) != 0)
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

static int write_and_verify(int directory, struct archive_job *job)
{
	char partial[ARCHIVE_NAME_SIZE];
	const struct file_replacement file = {job->name.text, partial, 0600, true, .content = buffer_bytes(&job->content)};
	int error = choose_name(directory, job);

	if (error != 0)
		return error;
	snprintf(partial, sizeof partial, "partial-archive-%s", job->group);
	error = file_replace_at(directory, &file);
	buffer_fini(&job->content); /* the check needs as much memory */
	if (error == 0)
		error = read_back(directory, job->name.text);
	if (error != 0)
		(void)unlinkat(directory, job->name.text, 0); /* its name may not be durable, or its content may be wrong */
	return error;
}

static void run_job(void *self)
{
	struct archive_job *job = self;
	int directory = open(job->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	job->error = directory < 0 ? errno : write_and_verify(directory, job);
	if (directory >= 0)
		close(directory);
}

static void end_job(void *self)
{
	struct archive_job *job = self;

	store_drop(job->options.store);
	if (job->options.done)
		job->options.done(job->options.self, job->error, &job->name);
	buffer_fini(&job->content);
	memory_free(job->directory);
	memory_free(job);
}

static bool append_part(void *content, struct bytes part)
{
	buffer_append(content, part);
	return true;
}

struct archive_job *archive_file_start(const struct archive_job_options *options, const struct group *group)
{
	struct archive_job *job = memory_new(sizeof *job);

	*job = (struct archive_job){*options, .directory = memory_copy_text(options->directory)};
	id_format_short(group_id(group), job->group);
	id_format_short(raft_lineage(group_raft(group)), job->history);
	(void)group_archive(group, append_part, &job->content);
	store_keep_locked(options->store);
	thread_pool_submit(options->loop, &job->task, run_job, end_job, job);
	return job;
}

void archive_file_abandon(struct archive_job *job)
{
	if (job)
		job->options.done = NULL;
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
