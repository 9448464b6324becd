/*
 * store_file_compact.c - gives disk back: LMDB uses the pages of what was deleted again, but never shortens its file.
 *
 *     data.mdb            in use                     in use                        gone
 *     data.mdb.compact                  copied, with a tail of its own, synced  -> renamed to data.mdb
 *
 * A copy that a crash left behind counts for nothing, and is removed at the next start.
 */
#include "store/store_file_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "os/directory.h"
#include "store/store_directory.h"

#define ROOM_LEFT ((uint64_t)16 << 20)   /* bytes that stay free on the disk for others */

static bool has_room(const char *directory, uint64_t size)
{
	struct statvfs disk;

	return statvfs(directory, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize >= size + ROOM_LEFT;
}

/* Transactions are counted anew in the copy, so it needs another tail. Writing that syncs the whole copy. */
static int finish_copy(const char *path, const struct id *group, const struct id *peer)
{
	enum store_read read = STORE_READ_DAMAGED;
	struct store_file copy;
	int error = store_file_open_at(path, &copy);

	if (error != 0)
		return error;
	error = store_file_write_tail(&copy);
	if (error == 0)
		error = store_file_read(&copy, group, peer, NULL, &read);
	store_file_close(&copy);
	return error == 0 && read != STORE_READ_WHOLE ? MDB_CORRUPTED : error;
}

static int copy_to(const struct store_file *file, const char *path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	int error;

	if (fd < 0)
		return errno;
	error = mdb_env_copyfd2(file->env, fd, MDB_CP_COMPACT);
	return close(fd) != 0 && error == 0 ? errno : error;
}

int store_file_compact(struct store_file *file, const struct id *group, const struct id *peer)
{
	char now[PATH_MAX], copy[PATH_MAX];
	struct store_file compact;
	struct store_size size;
	int error;

	if (snprintf(copy, sizeof copy, "%s/" STORE_COPY, file->directory) >= (int)sizeof copy || store_file_size(file, &size) != 0 ||
		!has_room(file->directory, size.used))
		return 0;
	error = store_file_settle(file);   /* transactions are counted anew: what follows one of the old file would follow another */
	if (error != 0 && error != ENOSPC)
		store_file_close(file);
	if (error != 0 || !file->env)
		return error == ENOSPC ? 0 : error;
	snprintf(now, sizeof now, "%s/" STORE_DATA, file->directory);
	if (copy_to(file, copy) != 0 || finish_copy(copy, group, peer) != 0 || rename(copy, now) != 0) {
		(void)unlink(copy);
		return 0;
	}
	/* Nothing may be written to the new file, and answered, before its name is on the disk. */
	error = directory_sync(file->directory);
	if (error == 0)
		error = store_file_open(file->directory, &compact);
	store_file_close(file);
	if (error == 0)
		*file = compact;
	return error;
}
