/*
 * drain_marker.c - see drain_marker.h.
 */
#include "program/host/drain_marker.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/os/file.h"

#define REASONS "drain.reasons"
#define REASONS_MAX (1u << 20) /* bytes */

static const char *const names[MARKERS] = {[MARKER_REQUEST] = "drain.request",
	[MARKER_REQUEST_FORCED] = "drain.request-forced",
	[MARKER_ACTIVE] = "drain.active",
	[MARKER_ACTIVE_FORCED] = "drain.active-forced",
	[MARKER_DONE] = "drain.done",
	[MARKER_REFUSED] = "drain.refused",
	[MARKER_RESUME] = "drain.resume"};

int drain_marker_read(int directory, enum drain_marker *out)
{
	struct stat status;

	for (enum drain_marker marker = MARKER_REQUEST; marker < MARKERS; marker++) {
		if (fstatat(directory, names[marker], &status, AT_SYMLINK_NOFOLLOW) == 0) {
			*out = marker;
			return 0;
		}
		if (errno != ENOENT)
			return errno;
	}
	*out = MARKER_NONE;
	return 0;
}

static int create(int directory, const char *name)
{
	int fd = openat(directory, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	return fd < 0 ? -1 : close(fd);
}

/* A start discards a request and ignores a refusal, and a resume is stored when the daemon has removed the marker. */
static bool must_be_synced(enum drain_marker from, enum drain_marker to)
{
	enum drain_marker marker = to == MARKER_NONE ? from : to;

	return marker != MARKER_REQUEST && marker != MARKER_REQUEST_FORCED && marker != MARKER_REFUSED && to != MARKER_RESUME;
}

int drain_marker_move(int directory, enum drain_marker from, enum drain_marker to)
{
	int result;

	if (from == MARKER_NONE)
		result = create(directory, names[to]);
	else if (to == MARKER_NONE)
		result = unlinkat(directory, names[from], 0);
	else
		result = renameat(directory, names[from], directory, names[to]);
	return result == 0 && (!must_be_synced(from, to) || fsync(directory) == 0 || errno == EINVAL) ? 0 : errno;
}

static DIR *open_list(int parent, const char *name)
{
	int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *list = fd < 0 ? NULL : fdopendir(fd);

	if (!list && fd >= 0)
		close(fd);
	return list;
}

static bool is_written_after(int directory, const char *below, const char *store, time_t time)
{
	static const char *const files[] = {"data.mdb", "recent.log", "wal"};
	char path[3 * (NAME_MAX + 1)];
	struct stat status;

	for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
		snprintf(path, sizeof path, "%s/%s/%s", below, store, files[i]);
		if (fstatat(directory, path, &status, 0) == 0 && status.st_mtime > time)
			return true;
	}
	return false;
}

static bool has_store_written_after(int parent, const char *name, time_t time)
{
	DIR *list = open_list(parent, name);
	bool found = false;

	if (!list)
		return false;
	for (const struct dirent *entry; !found && (entry = readdir(list));)
		found = strlen(entry->d_name) == ID_TEXT_SIZE - 1 && is_written_after(parent, name, entry->d_name, time);
	closedir(list);
	return found;
}

/* Stores are in the directory itself, or one level below: in stores/ and locks-NODE/. The rename has set the marker's ctime. */
bool drain_marker_is_outdated(int directory)
{
	struct stat marker;
	bool found = false;
	DIR *list;

	if (fstatat(directory, names[MARKER_DONE], &marker, AT_SYMLINK_NOFOLLOW) != 0)
		return false;
	list = open_list(directory, ".");
	if (!list)
		return true;
	for (const struct dirent *entry; !found && (entry = readdir(list));)
		found = strcmp(entry->d_name, "..") != 0 && has_store_written_after(directory, entry->d_name, marker.st_ctime);
	closedir(list);
	return found;
}

void drain_marker_write_reasons(int directory, struct bytes text)
{
	const struct file_replacement file = {.name = REASONS, .temporary = "." REASONS, .mode = 0640, .content = text};

	if (text.size == 0 || file_replace_at(directory, &file) != 0)
		(void)unlinkat(directory, REASONS, 0);
}

void drain_marker_read_reasons(int directory, struct buffer *out)
{
	int fd = openat(directory, REASONS, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);

	if (fd < 0)
		return;
	(void)file_read(fd, REASONS_MAX, out);
	close(fd);
}

#define OFFSETS_END ((off_t)1 << 25) /* keys/duplicate.c locks bytes beyond this */

/* Each daemon holds a read lock on one byte of the directory, at an offset that is derived from its id. */
void drain_marker_register(int directory, const struct id *peer)
{
	struct flock lock = {.l_type = F_RDLCK, .l_whence = SEEK_SET, .l_len = 1};

	lock.l_start = 1 + (peer->byte[0] << 16 | peer->byte[1] << 8 | peer->byte[2]);
	(void)fcntl(directory, F_OFD_SETLK, &lock);
}

/* Returns the offset of a lock in the range, or 0. */
static off_t find_lock(int directory, off_t start, off_t size)
{
	struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = start, .l_len = size};

	return fcntl(directory, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK ? lock.l_start : 0;
}

unsigned drain_marker_daemons(int directory)
{
	off_t first = find_lock(directory, 0, OFFSETS_END);

	if (first == 0)
		return 0;
	return find_lock(directory, 0, first) != 0 || find_lock(directory, first + 1, OFFSETS_END) != 0 ? 2 : 1;
}
