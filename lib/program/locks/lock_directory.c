/*
 * lock_directory.c - see lock_directory.h.
 */
#include "program/locks/lock_directory.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/os/file.h"

bool lock_directory_path(const char *above, const struct id *peer, char out[STATE_PATH_SIZE])
{
	char id[ID_SHORT_SIZE];

	id_format_short(peer, id);
	return snprintf(out, STATE_PATH_SIZE, "%s/" LOCK_DIRECTORY_PREFIX "%s", above, id) < STATE_PATH_SIZE;
}

int lock_directory_read(const char *directory, struct lock_record *out)
{
	char path[STATE_PATH_SIZE];
	struct buffer content = {0};
	int error;

	if (snprintf(path, sizeof path, "%s/" LOCK_DIRECTORY_RECORD, directory) >= (int)sizeof path)
		return ENAMETOOLONG;
	error = file_read_path(path, LOCK_RECORD_SIZE_MAX, &content);
	if (error == 0 && lock_record_decode(buffer_bytes(&content), out) != OK)
		error = EBADMSG;
	buffer_fini(&content);
	return error;
}

int lock_directory_write(const char *directory, const struct lock_record *record)
{
	struct file_replacement file = {.name = LOCK_DIRECTORY_RECORD,
		.temporary = LOCK_DIRECTORY_RECORD ".new",
		.mode = 0666,
		.is_synced = true};
	struct buffer content = {0};
	int error;

	lock_record_encode(record, &content);
	file.content = buffer_bytes(&content);
	error = file_replace(directory, &file);
	buffer_fini(&content);
	return error;
}

static int stat_mark(const char *directory, char path[STATE_PATH_SIZE], struct stat *out)
{
	*out = (struct stat){0};
	if (snprintf(path, STATE_PATH_SIZE, "%s/" LOCK_DIRECTORY_MARK, directory) >= STATE_PATH_SIZE)
		return ENAMETOOLONG;
	return lstat(path, out) == 0 ? 0 : errno;
}

bool lock_directory_is_marked(const char *directory)
{
	char path[STATE_PATH_SIZE];
	struct stat status;

	return stat_mark(directory, path, &status) != ENOENT;
}

int lock_directory_mark(const char *directory, struct timespec *changed_at)
{
	const struct file_replacement file = {.name = LOCK_DIRECTORY_MARK,
		.temporary = LOCK_DIRECTORY_MARK ".new",
		.mode = 0666,
		.is_synced = true};
	char path[STATE_PATH_SIZE];
	struct stat status;
	int error = file_replace(directory, &file);

	if (error == 0)
		error = stat_mark(directory, path, &status);
	if (error == 0)
		*changed_at = status.st_ctim;
	return error;
}

/* A mark that survives a failure or a power loss costs at most a pause, so the removal is neither checked nor synced. */
void lock_directory_unmark(const char *directory, const struct timespec *changed_at)
{
	char path[STATE_PATH_SIZE];
	struct stat status;

	if (stat_mark(directory, path, &status) == 0 && status.st_ctim.tv_sec == changed_at->tv_sec &&
		status.st_ctim.tv_nsec == changed_at->tv_nsec)
		(void)unlink(path);
}
