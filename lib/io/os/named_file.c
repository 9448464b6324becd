/* named_file.c - see named_file.h. */
#include "io/os/named_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "io/os/file.h"

#define OPEN_FLAGS (O_WRONLY | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC)
#define OPEN_TRIES 20
#define OPEN_PAUSE 10 /* msec */

static bool current_path(int fd, char out[PATH_MAX])
{
	char link[sizeof "/proc/self/fd/-2147483648"];

	snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
	ssize_t size = readlink(link, out, PATH_MAX - 1);
	out[size > 0 ? size : 0] = '\0';
	return out[0] == '/';
}

/* As all.log.1 or all.1.log for all.log. */
static bool has_rotated_name(const struct named_file *file)
{
	char path[PATH_MAX];

	if (!current_path(file->fd, path))
		return false;
	const char *before = strrchr(file->path, '/'), *after = strrchr(path, '/');
	if (strncmp(before, after, strlen(before)) == 0)
		return strspn(after + strlen(before), ".-_") > 0;
	size_t stem = strrchr(before, '.') ? (size_t)(strrchr(before, '.') - before) : strlen(before);
	return strncmp(before, after, stem) == 0 && strspn(after + stem, ".-_") == 1 &&
		strspn(after + stem + 1, "0123456789") > 0;
}

/* logrotate creates the new file just after the rename, and reports an error if it exists. */
static int open_successor(const char *path, mode_t mode)
{
	for (int i = 0; i < OPEN_TRIES; i++) {
		int fd = open(path, OPEN_FLAGS);

		if (fd >= 0)
			return fd;
		(void)poll(NULL, 0, OPEN_PAUSE);
	}
	return open(path, OPEN_FLAGS | O_CREAT, mode);
}

/* Returns 0 or errno. */
static int reopen(struct named_file *file, enum output_sync sync)
{
	struct stat about;

	if (fstat(file->fd, &about) != 0)
		return errno;
	int error = sync == OUTPUT_SYNC_OFF ? stdio_sync(file->fd) : 0;
	if (error != 0)
		return error;
	int fd = open_successor(file->path, about.st_mode & 0666);
	if (fd < 0)
		return errno;
	if (fstat(fd, &about) != 0 || !S_ISREG(about.st_mode))
		error = EEXIST;
	else if (dup2(fd, file->fd) < 0)
		error = errno;
	else
		file->inode = about.st_ino;
	close(fd);
	return error;
}

void named_file_init(struct named_file *file, int fd, bool may_reopen)
{
	char path[PATH_MAX];
	struct stat own, named;

	*file = (struct named_file){.fd = fd, .may_reopen = may_reopen};
	if (fstat(fd, &own) == 0 && S_ISREG(own.st_mode) && current_path(fd, path) && stat(path, &named) == 0 &&
		own.st_ino == named.st_ino) {
		file->path = memory_copy_text(path);
		file->inode = own.st_ino;
	}
}

void named_file_fini(struct named_file *file)
{
	memory_free(file->path);
	file->path = NULL;
}

enum named_file_status named_file_follow(struct named_file *file, enum output_sync sync)
{
	struct file_inode inode;
	bool exists = file->path && file_inode_at(AT_FDCWD, file->path, &inode) == 0;

	if (!file->path || (exists && inode.number == file->inode))
		return NAMED_FILE_OK;
	if (file->may_reopen && ((exists && (fcntl(file->fd, F_GETFL) & O_APPEND)) || has_rotated_name(file))) {
		if (sync == OUTPUT_SYNC_RUNNING)
			return NAMED_FILE_BUSY;
		errno = reopen(file, sync);
		return errno == 0 ? NAMED_FILE_OK : NAMED_FILE_FAILED;
	}
	if (file->is_reported || (file_inode_at(file->fd, "", &inode) == 0 && inode.links == 0))
		return NAMED_FILE_OK;
	file->is_reported = true;
	return NAMED_FILE_RENAMED;
}

bool named_file_is_torn(const struct named_file *file, uint8_t terminator)
{
	bool appends = file->path && (fcntl(file->fd, F_GETFL) & O_APPEND);
	int fd = appends ? open(file->path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC) : -1;
	uint8_t last;

	if (fd < 0)
		return false;
	off_t size = lseek(fd, 0, SEEK_END);
	bool is_torn = size > 0 && pread(fd, &last, 1, size - 1) == 1 && last != terminator;
	/* Another process may be in the middle of a write. On XFS the read waits for its end, and elsewhere SEEK_HOLE does. */
	(void)lseek(fd, size - 1, SEEK_HOLE);
	is_torn = is_torn && lseek(fd, 0, SEEK_END) == size;
	close(fd);
	return is_torn;
}
