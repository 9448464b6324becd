/* disk_reserve.c - see disk_reserve.h. */
#include "disk/journal/disk_reserve.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include <uv.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "io/os/directory.h"
#include "io/os/file.h"

#define REVIEW_EVERY 500 /* msec */
#define WRITER_PATIENCE 1000 /* msec in which every waiting write is retried */

struct disk_reserve {
	struct disk_reserve *next;
	size_t users;
	dev_t device;
	ino_t inode;
	int fd;
	_Atomic uint64_t size; /* bytes, as last seen or planned */
	msec review_at, release_at, allocate_at; /* the earliest times; only the loop uses them */
};

static uv_mutex_t mutex; /* protects the list and its `users` */
static struct disk_reserve *open_reserves;

static void init_mutex(void)
{
	ASSERT(uv_mutex_init(&mutex) == 0);
}

static void measure(struct disk_reserve *reserve)
{
	struct file_inode inode;

	if (file_inode_at(reserve->fd, "", &inode) == 0)
		reserve->size = (uint64_t)inode.size;
}

static bool has_room(const struct disk_reserve *reserve)
{
	struct statvfs system;

	return fstatvfs(reserve->fd, &system) != 0 || system.f_blocks == 0 ||
		(uint64_t)system.f_bavail * system.f_frsize + reserve->size >= DISK_RESERVE_ROOM;
}

/* Takes the descriptor. */
static struct disk_reserve *find_or_add(int fd, const struct stat *info)
{
	struct disk_reserve *reserve = open_reserves;

	while (reserve && (reserve->device != info->st_dev || reserve->inode != info->st_ino))
		reserve = reserve->next;
	if (reserve) {
		close(fd);
		reserve->users++;
		return reserve;
	}
	reserve = memory_new(sizeof *reserve);
	*reserve = (struct disk_reserve){open_reserves, 1, info->st_dev, info->st_ino, .fd = fd};
	open_reserves = reserve;
	measure(reserve);
	if (info->st_blocks * S_BLKSIZE < info->st_size) /* a copy may be sparse */
		disk_reserve_resize(reserve, 0);
	return reserve;
}

static int open_locked(const char *path, const char *old, struct disk_reserve **out)
{
	struct stat info;

	/* A rename keeps the space even on a full disk. */
	if (access(path, F_OK) == 0 || rename(old, path) != 0)
		(void)unlink(old);
	int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0)
		return errno;
	if (fstat(fd, &info) != 0) {
		int error = errno;

		close(fd);
		return error;
	}
	*out = find_or_add(fd, &info);
	if (!disk_reserve_is_whole(*out) && has_room(*out))
		disk_reserve_resize(*out, DISK_RESERVE_SIZE);
	return 0;
}

int disk_reserve_open(const char *directory, const char *store, struct disk_reserve **out)
{
	static uv_once_t once = UV_ONCE_INIT;
	char path[PATH_MAX], old[PATH_MAX];

	if (directory_join(directory, DISK_RESERVE_NAME, path) != 0 || directory_join(store, DISK_RESERVE_NAME, old) != 0)
		return ENAMETOOLONG;
	uv_once(&once, init_mutex);
	uv_mutex_lock(&mutex);
	int error = open_locked(path, old, out);

	uv_mutex_unlock(&mutex);
	return error;
}

void disk_reserve_close(struct disk_reserve *reserve)
{
	struct disk_reserve **link = &open_reserves;

	if (!reserve)
		return;
	uv_mutex_lock(&mutex);
	if (--reserve->users == 0) {
		while (*link != reserve)
			link = &(*link)->next;
		*link = reserve->next;
		close(reserve->fd);
		memory_free(reserve);
	}
	uv_mutex_unlock(&mutex);
}

void disk_reserve_resize(struct disk_reserve *reserve, uint64_t size)
{
	measure(reserve);
	uint64_t kept = u64_min(reserve->size, size);

	/* A failed allocation may leave a part behind. Some file systems reuse blocks only after a sync. */
	if ((size < DISK_RESERVE_SIZE || posix_fallocate(reserve->fd, 0, (off_t)size) != 0) &&
		ftruncate(reserve->fd, (off_t)kept) == 0)
		(void)fsync(reserve->fd);
	measure(reserve);
}

bool disk_reserve_is_whole(const struct disk_reserve *reserve)
{
	return reserve->size >= DISK_RESERVE_SIZE;
}

/* A journal only starts the shortage. Its records are safe in the Raft log, so further parts are kept for that log. */
static bool must_release(const struct disk_reserve *reserve, msec now, enum disk_shortage shortage)
{
	if (disk_reserve_is_whole(reserve))
		return shortage != DISK_HAS_ROOM;
	return shortage == DISK_LOG_WAITS && reserve->size > 0 && now >= reserve->release_at;
}

bool disk_reserve_plan(struct disk_reserve *reserve, msec now, enum disk_shortage shortage, uint64_t *size)
{
	/* Under a quota, the file system reports room, and an allocation would take back what a write waits for. */
	if (shortage != DISK_HAS_ROOM)
		reserve->allocate_at = now + WRITER_PATIENCE;
	if (must_release(reserve, now, shortage)) {
		reserve->release_at = now + WRITER_PATIENCE;
		reserve->size = *size = u64_less(u64_min(reserve->size, DISK_RESERVE_SIZE), DISK_RESERVE_PART);
		reserve->review_at = now + REVIEW_EVERY;
		return true;
	}
	if (now < reserve->review_at)
		return false;
	bool was_whole = disk_reserve_is_whole(reserve);

	reserve->review_at = now + REVIEW_EVERY;
	measure(reserve); /* another process may have changed it */
	if (was_whole || disk_reserve_is_whole(reserve) || now < reserve->allocate_at || !has_room(reserve))
		return false;
	*size = DISK_RESERVE_SIZE;
	return true;
}

msec disk_reserve_deadline(const struct disk_reserve *reserve)
{
	return disk_reserve_is_whole(reserve) ? MSEC_NEVER : reserve->review_at;
}
