/*
 * archive_file.c - see archive_file.h.
 *
 * The loop encodes one part of the archive, and a thread writes it. They take turns, so only that part is in memory.
 */
#include "disk/raftlog/archive_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "consensus/state/snapshot.h"
#include "core/base/memory.h"
#include "disk/raftlog/store.h"
#include "io/os/file.h"
#include "io/os/thread_pool.h"

#define SUFFIX ".snapshot"
#define COPIES_MAX 10000 /* archives of one history */
#define PART_SIZE ((size_t)1 << 20) /* bytes */

struct archive_job {
	struct archive_job_options options; /* done is NULL once the job is abandoned */
	struct thread_pool_task task;
	struct archive_writer *writer; /* NULL: `part` is the last one */

	/* The thread owns these while the task runs. */
	char *directory;
	char group[ID_SHORT_SIZE], history[ID_SHORT_SIZE];
	char partial[ARCHIVE_NAME_SIZE]; /* the name of the file until it is complete */
	int directory_fd, fd; /* -1: not open */
	struct buffer part;
	struct hash written;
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

static int create_partial(struct archive_job *job)
{
	job->directory_fd = open(job->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (job->directory_fd >= 0)
		job->fd = openat(job->directory_fd, job->partial, O_RDWR | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
	return job->fd < 0 ? errno : 0;
}

/* The cached pages are dropped first, so that the check reads the disk. */
static int sync_and_verify(struct archive_job *job)
{
	struct hash hash;

	if (fsync(job->fd) != 0 || lseek(job->fd, 0, SEEK_SET) != 0)
		return errno;
	(void)posix_fadvise(job->fd, 0, 0, POSIX_FADV_DONTNEED);
	hash_init(&hash);
	do {
		buffer_clear(&job->part);
		int error = file_read_part(job->fd, PART_SIZE, &job->part);

		if (error != 0)
			return error;
		hash_update(&hash, buffer_bytes(&job->part));
	} while (job->part.size > 0);
	struct id found = hash_final(&hash), expected = hash_final(&job->written);

	return id_equal(&found, &expected) ? 0 : EIO;
}

static int complete_file(struct archive_job *job)
{
	int directory = job->directory_fd, error = sync_and_verify(job);

	if (error == 0)
		error = choose_name(directory, job);
	if (error != 0)
		return error;
	if (renameat(directory, job->partial, directory, job->name.text) == 0 && fsync(directory) == 0)
		return 0;
	error = errno;
	(void)unlinkat(directory, job->name.text, 0); /* its name may not be durable */
	return error;
}

static bool has_ended(const struct archive_job *job)
{
	return job->error != 0 || !job->writer;
}

static void write_part(void *self)
{
	struct archive_job *job = self;

	hash_update(&job->written, buffer_bytes(&job->part));
	if (job->fd < 0)
		job->error = create_partial(job);
	if (job->error == 0)
		job->error = file_write(job->fd, buffer_bytes(&job->part));
	if (job->error == 0 && !job->writer)
		job->error = complete_file(job);
	if (!has_ended(job) || job->directory_fd < 0)
		return;
	if (job->error != 0)
		(void)unlinkat(job->directory_fd, job->partial, 0);
	if (job->fd >= 0)
		close(job->fd);
	close(job->directory_fd);
}

static void end_job(struct archive_job *job)
{
	archive_writer_free(job->writer);
	store_drop(job->options.store);
	if (job->options.done)
		job->options.done(job->options.self, job->error, &job->name);
	buffer_fini(&job->part);
	memory_free(job->directory);
	memory_free(job);
}

static void continue_job(void *self);

static void submit_part(struct archive_job *job)
{
	buffer_clear(&job->part);
	while (job->writer && job->part.size < PART_SIZE) {
		if (!archive_writer_next(job->writer, &job->part)) {
			archive_writer_free(job->writer);
			job->writer = NULL;
		}
	}
	thread_pool_submit(job->options.loop, &job->task, write_part, continue_job, job);
}

static void continue_job(void *self)
{
	if (has_ended(self))
		end_job(self);
	else
		submit_part(self);
}

struct archive_job *archive_file_start(const struct archive_job_options *options, const struct group *group)
{
	struct archive_job *job = memory_new(sizeof *job);

	*job = (struct archive_job){*options, .writer = group_archive(group), .directory = memory_copy_text(options->directory),
		.directory_fd = -1, .fd = -1};
	id_format_short(group_id(group), job->group);
	id_format_short(raft_lineage(group_raft(group)), job->history);
	snprintf(job->partial, sizeof job->partial, "partial-archive-%s", job->group);
	hash_init(&job->written);
	store_keep_locked(options->store);
	submit_part(job);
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
		error = file_read_part(fd, SNAPSHOT_CHUNK_SIZE, out);
	if (error == 0 && archive_open(buffer_bytes(out), &(struct archive){0}) != ERROR_MALFORMED)
		error = file_read(fd, SIZE_MAX, out);
	close(fd);
	return error;
}
