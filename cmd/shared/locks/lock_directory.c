/*
 * lock_directory.c - see lock_directory.h.
 */
#include "cmd/shared/locks/lock_directory.h"

#include <errno.h>
#include <stdio.h>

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
