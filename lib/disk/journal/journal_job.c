/*
 * journal_job.c - one round of the writer thread: the last segment's header, the offsets file, deletions, positions, batches.
 *
 * The offsets file is written before segments are deleted, so that a missing segment always means damage. If the disk has no
 * room for it, an empty marker file records the deletion instead. Deletions precede batches, because they make room.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "disk/journal/journal_internal.h"
#include "io/os/file.h"

bool journal_job_is_full(int error)
{
	return error == ENOSPC || error == EDQUOT;
}

void journal_job_marker_name(uint64_t first, char out[JOURNAL_MARKER_SIZE])
{
	snprintf(out, JOURNAL_MARKER_SIZE, "%020llu" JOURNAL_MARKER, (unsigned long long)first);
}

/* Opens the last segment, and gives it a synced header if it has none. Without room for that, the empty file remains. */
static int prepare_tail(struct journal_job *job)
{
	struct journal_file *tail = &job->tail;
	char name[JOURNAL_NAME_SIZE];
	int error;

	if (tail->fd < 0) {
		journal_segment_name(tail->first, name);
		tail->fd = openat(job->directory, name, O_RDWR | O_CLOEXEC | (tail->size == 0 ? O_CREAT : 0), 0600);
		if (tail->fd < 0)
			return errno;
	}
	if (tail->size > 0)
		return 0;
	error = journal_segment_begin(tail);
	if (fsync(tail->fd) != 0 || fsync(job->directory) != 0) {
		error = errno;
		tail->size = 0;
	}
	return error;
}

static void remove_marker(struct journal_job *job)
{
	char name[JOURNAL_MARKER_SIZE];

	if (job->marker == 0)
		return;
	journal_job_marker_name(job->marker, name);
	(void)unlinkat(job->directory, name, 0);
	job->marker = 0;
}

static void put_marker(struct journal_job *job)
{
	char name[JOURNAL_MARKER_SIZE];
	int fd;

	if (job->marker == job->first)
		return;
	journal_job_marker_name(job->first, name);
	fd = openat(job->directory, name, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return;
	close(fd);
	(void)fsync(job->directory);
	remove_marker(job);
	job->marker = job->first;
}

static void delete_segments(struct journal_job *job)
{
	char name[JOURNAL_NAME_SIZE];
	uint64_t first;

	while (queue_take(&job->to_delete, &first, sizeof first)) {
		if (job->offsets_error != 0)
			put_marker(job);                   /* if no inode is free, this succeeds after the first deletion */
		journal_segment_name(first, name);
		(void)unlinkat(job->directory, name, 0);   /* after a failure, the next start deletes it */
	}
	if (job->offsets_error != 0) {
		put_marker(job);
		(void)fsync(job->directory); /* some file systems reuse blocks only after a commit */
	}
}

static void write_offsets(struct journal_job *job)
{
	job->offsets_error = journal_offsets_write(job->directory, buffer_bytes(&job->offsets), &job->offsets_successes);
	job->offsets_capacity = journal_offsets_capacity(job->directory);
	if (job->offsets_error == 0)
		remove_marker(job);
}

/* The next start would not find records in a segment that was deleted or renamed. */
static int sync_tail(const struct journal_job *job)
{
	char name[JOURNAL_NAME_SIZE];

	journal_segment_name(job->tail.first, name);
	return fdatasync(job->tail.fd) == 0 ? file_check_name(job->tail.fd, job->directory, name) : errno;
}

/* Syncs as many whole batches as fit. The rest is truncated, so that a later sync cannot make it look stored. */
static int write_batches(struct journal_job *job)
{
	struct journal_file *tail = &job->tail;
	uint64_t before = tail->size;
	int error = journal_segment_append(tail, job->batches.item, job->batches.count, &job->written);

	if (error != 0 && ftruncate(tail->fd, (off_t)tail->size) != 0)
		error = errno;
	int sync_error = job->written > 0 ? sync_tail(job) : 0;
	if (sync_error == 0)
		return error;
	job->written = 0;
	tail->size = before;
	if (ftruncate(tail->fd, (off_t)before) != 0)
		return errno;
	(void)fdatasync(tail->fd);
	return sync_error;
}

static int write_positions(struct journal_job *job)
{
	int error = journal_positions_append(job->directory, buffer_bytes(&job->positions), !job->has_positions);

	if (error != 0)
		return error;
	job->has_positions = true;
	job->positions_written = job->positions.size;
	if (job->compact_below != UINT64_MAX)
		error = journal_positions_compact(job->directory, job->compact_below);
	return journal_job_is_full(error) ? 0 : error; /* the next snapshot causes another attempt */
}

static int write_input(struct journal_job *job)
{
	int error = job->positions.size > 0 ? write_positions(job) : 0;

	return error != 0 || queue_is_empty(&job->batches) ? error : write_batches(job);
}

void journal_job_run(struct journal_job *job)
{
	/* The new segment comes first: older versions refuse it before any change, and it preserves the next offset. */
	int tail_error = prepare_tail(job);

	job->written = job->positions_written = 0;
	job->offsets_error = 0;
	job->input_error = sync_set_run(&job->inputs); /* even on a full disk, whose space a deleted input would hold */
	if (job->offsets.size > 0)
		write_offsets(job);
	if (!queue_is_empty(&job->to_delete) && (job->offsets_error == 0 || journal_job_is_full(job->offsets_error))) {
		delete_segments(job);
		if (job->offsets_error != 0)
			write_offsets(job);
		if (journal_job_is_full(tail_error))
			tail_error = prepare_tail(job);
	}
	if (queue_is_empty(&job->batches) && job->positions.size == 0)
		job->batches_error = journal_job_is_full(tail_error) ? 0 : tail_error;
	else if (tail_error != 0)
		job->batches_error = tail_error;
	else if (job->needs_offsets && job->offsets_error != 0)
		job->batches_error = job->offsets_error;
	else
		job->batches_error = write_input(job);
}
