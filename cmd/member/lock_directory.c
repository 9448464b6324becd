/*
 * lock_directory.c - see lock_directory.h.
 */
#include "cmd/member/lock_directory.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/memory.h"
#include "store/store_directory.h"

bool lock_directory_path(const char *above, const struct id *peer, char out[STATE_PATH_SIZE])
{
	char id[ID_SHORT_SIZE];

	id_format_short(peer, id);
	return snprintf(out, STATE_PATH_SIZE, "%s/" LOCK_DIRECTORY_PREFIX "%s", above, id) < STATE_PATH_SIZE;
}

static bool record_path(const char *directory, const char *suffix, char out[STATE_PATH_SIZE])
{
	return snprintf(out, STATE_PATH_SIZE, "%s/" LOCK_DIRECTORY_RECORD "%s", directory, suffix) < STATE_PATH_SIZE;
}

int lock_directory_read(const char *directory, struct lock_record *out)
{
	char path[STATE_PATH_SIZE];
	uint8_t *content;
	FILE *file;
	size_t size;
	int error = 0;

	if (!record_path(directory, "", path))
		return ENAMETOOLONG;
	file = fopen(path, "re");
	if (!file)
		return errno;
	content = memory_new(LOCK_RECORD_SIZE_MAX);
	size = fread(content, 1, LOCK_RECORD_SIZE_MAX, file);
	if (ferror(file))
		error = EIO;
	else if (lock_record_decode(bytes_of(content, size), out) != OK)
		error = EBADMSG;
	fclose(file);
	memory_free(content);
	return error;
}

static int write_file(const char *path, struct bytes content)
{
	FILE *file = fopen(path, "we");
	int error = 0;

	if (!file)
		return errno;
	if (fwrite(content.data, 1, content.size, file) != content.size || fflush(file) != 0 || fsync(fileno(file)) != 0)
		error = errno;
	if (fclose(file) != 0 && error == 0)
		error = errno;
	return error;
}

int lock_directory_write(const char *directory, const struct lock_record *record)
{
	char path[STATE_PATH_SIZE], temporary[STATE_PATH_SIZE];
	struct buffer content = {0};
	int error;

	if (!record_path(directory, "", path) || !record_path(directory, ".new", temporary))
		return ENAMETOOLONG;
	lock_record_encode(record, &content);
	error = write_file(temporary, buffer_bytes(&content));
	buffer_fini(&content);
	if (error == 0 && rename(temporary, path) != 0)
		error = errno;
	if (error != 0)
		(void)unlink(temporary);
	return error != 0 ? error : store_directory_sync(directory);
}
