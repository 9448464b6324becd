/* watched_files.c - see watched_files.h. */
#include "disk/inotify/watched_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>
#include <uv.h>

#include "client/logfiles/rotated_name.h"
#include "disk/inotify/descriptor_cache.h"

#define FILE_EVENTS (IN_MODIFY | IN_ATTRIB | IN_MOVE_SELF)
#define DIRECTORY_EVENTS (IN_CREATE | IN_DELETE | IN_MOVE | IN_ATTRIB | IN_MOVE_SELF | IN_ONLYDIR)
#define EVENT_BYTES 16384 /* read in one turn */
#define SEARCH_MAX 100000 /* directory entries that one search reads */
#define LINKS_MAX 8 /* symbolic links in a chain */

struct file_watch {
	int id; /* of inotify; several entries may share it */
	int handle; /* -1: a directory */
	char *names; /* a pattern for the names that matter in a directory; NULL: all */
	bool needs_polling;
};

struct excluded_file {
	char *path;
	struct file_facts facts;
};

struct watched_files {
	uv_poll_t poll;
	int inotify; /* -1: not available */
	struct follower *const *follower;
	struct descriptor_cache descriptors;
	struct queue open, directories; /* struct file_watch */
	struct queue excluded; /* struct excluded_file */
	struct queue owners; /* uid_t of the matching files so far */
	struct sync_set unsynced;
	bool was_cancelled;
};

/* A directory that a listing has yet to visit. */
struct pattern_step {
	char *directory; /* ends with a slash */
	const char *rest; /* of the pattern */
};

/* ---- watches ---- */

static bool is_remote(const char *path)
{
	static const uint32_t remote[] = {NFS_SUPER_MAGIC, CIFS_SUPER_MAGIC, SMB2_SUPER_MAGIC, FUSE_SUPER_MAGIC,
		CEPH_SUPER_MAGIC, V9FS_MAGIC, AFS_FS_MAGIC, OCFS2_SUPER_MAGIC};
	struct statfs system;

	if (statfs(path, &system) != 0)
		return false;
	for (size_t i = 0; i < sizeof remote / sizeof remote[0]; i++)
		if ((uint32_t)system.f_type == remote[i])
			return true;
	return false;
}

static void watch_directory(struct watched_files *files, const char *path, const char *names)
{
	struct file_watch watch = {.handle = -1, .names = names ? memory_copy_text(names) : NULL};

	watch.id = inotify_add_watch(files->inotify, path, DIRECTORY_EVENTS);
	watch.needs_polling = watch.id >= 0 ? is_remote(path)
					    : errno != ENOENT && errno != ENOTDIR && (errno != EACCES || !names);
	*(struct file_watch *)queue_put(&files->directories, sizeof watch) = watch;
}

static void release_watch(const struct watched_files *files, struct file_watch watch, const struct queue *remaining)
{
	const struct file_watch *other = remaining->item;

	memory_free(watch.names);
	for (size_t i = 0; i < remaining->count; i++)
		if (other[i].id == watch.id)
			return;
	(void)inotify_rm_watch(files->inotify, watch.id);
}

static void dispatch(const struct watched_files *files, const struct inotify_event *event)
{
	const struct file_watch *file = files->open.item, *directory = files->directories.item;
	bool is_rename = event->len == 0 && !(event->mask & IN_MODIFY) && !(event->mask & IN_IGNORED);

	for (size_t i = 0; (event->mask & IN_MODIFY) && i < files->open.count; i++)
		if (file[i].id == event->wd)
			follower_on_write(*files->follower, file[i].handle);
	for (size_t i = 0; event->len > 0 && i < files->directories.count && !is_rename; i++)
		is_rename = directory[i].id == event->wd &&
			(!directory[i].names || fnmatch(directory[i].names, event->name, 0) == 0);
	if (is_rename)
		follower_on_rename(*files->follower);
}

static void on_events(uv_poll_t *poll, int status, int events)
{
	const struct watched_files *files = poll->data;
	alignas(struct inotify_event) char data[EVENT_BYTES];
	ssize_t size = read(files->inotify, data, sizeof data);

	(void)status;
	(void)events;
	for (ssize_t at = 0; at < size;) {
		const struct inotify_event *event = (const struct inotify_event *)(data + at);

		dispatch(files, event);
		at += (ssize_t)(sizeof *event + event->len);
	}
}

static bool has_polled(const struct queue *watches)
{
	const struct file_watch *watch = watches->item;

	for (size_t i = 0; i < watches->count; i++)
		if (watch[i].needs_polling)
			return true;
	return false;
}

static bool needs_polling(void *self)
{
	const struct watched_files *files = self;

	return has_polled(&files->open) || has_polled(&files->directories);
}

/* ---- files ---- */

static int describe(void *self, int handle, struct file_facts *out)
{
	return descriptor_cache_describe(&((struct watched_files *)self)->descriptors, handle, out);
}

static int open_file(void *self, const char *path, int *handle)
{
	struct watched_files *files = self;
	char link[sizeof "/proc/self/fd/-2147483648"];
	int fd = -1, error = descriptor_cache_open(&files->descriptors, path, handle, &fd);

	if (error != 0)
		return error;
	snprintf(link, sizeof link, "/proc/self/fd/%d", fd); /* `path` may already name another file */
	int id = inotify_add_watch(files->inotify, link, FILE_EVENTS);
	*(struct file_watch *)queue_put(&files->open, sizeof(struct file_watch)) = (struct file_watch){id, *handle, NULL,
		id < 0 || is_remote(link)};
	return 0;
}

static void close_file(void *self, int handle)
{
	struct watched_files *files = self;
	struct file_watch *watch = files->open.item;
	size_t at = 0;

	while (at < files->open.count && watch[at].handle != handle)
		at++;
	ASSERT(at < files->open.count);
	struct file_watch closed = watch[at];
	watch[at] = watch[--files->open.count];
	release_watch(files, closed, &files->open);
	descriptor_cache_close(&files->descriptors, handle);
}

static int unpack(void *self, int handle)
{
	struct watched_files *files = self;
	int error = descriptor_cache_unpack(&files->descriptors, handle);

	files->was_cancelled |= error == ECANCELED;
	return error;
}

static void require_sync(void *self, int handle)
{
	struct watched_files *files = self;

	descriptor_cache_require_sync(&files->descriptors, handle, &files->unsynced);
}

static int read_file(void *self, int handle, uint64_t offset, size_t size, struct buffer *out)
{
	return descriptor_cache_read(&((struct watched_files *)self)->descriptors, handle, offset, size, out);
}

static uint64_t hole_end(void *self, int handle, uint64_t offset)
{
	struct watched_files *files = self;
	int fd = -1;

	if (descriptor_cache_get(&files->descriptors, handle, &fd) != 0)
		return offset;
	off_t size = lseek(fd, 0, SEEK_END), data = lseek(fd, (off_t)offset, SEEK_DATA);
	if (data < 0 && errno == ENXIO)
		data = size;
	return data > (off_t)offset ? (uint64_t)data : offset;
}

/* ---- listings ---- */

static char *join(const char *directory, const char *name, const char *suffix)
{
	size_t size = strlen(directory) + strlen(name) + strlen(suffix) + 1;
	char *path = memory_new(size);

	snprintf(path, size, "%s%s%s", directory, name, suffix);
	return path;
}

static bool is_excluded(const struct watched_files *files, const struct file_facts *facts)
{
	const struct excluded_file *excluded = files->excluded.item;

	for (size_t i = 0; facts->inode != 0 && i < files->excluded.count; i++)
		if (excluded[i].facts.inode == facts->inode && excluded[i].facts.device == facts->device)
			return true;
	return false;
}

static bool is_log_owner(const struct watched_files *files, uid_t user)
{
	for (size_t i = 0; i < files->owners.count; i++)
		if (((const uid_t *)files->owners.item)[i] == user)
			return true;
	return user == 0 || user == geteuid();
}

/* For a directory that no pattern names. In one such as /tmp, any user could otherwise add files to a log. */
static bool is_trusted(const struct watched_files *files, DIR *directory, const char *name)
{
	int fd = dirfd(directory);
	struct stat about;

	if (fd < 0 || fstat(fd, &about) != 0)
		return false;
	if (!(about.st_mode & S_IWOTH))
		return true;
	return fstatat(fd, name, &about, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(about.st_mode) && about.st_nlink == 1 &&
		is_log_owner(files, about.st_uid);
}

/* Takes the paths of `file`. */
static void list_file(const struct watched_files *files, struct listed_file file, struct queue *out)
{
	file.error = file_facts_at(AT_FDCWD, file.real_path ? file.real_path : file.path, &file.facts);
	if (file.error != EISDIR && !is_excluded(files, &file.facts)) {
		*(struct listed_file *)queue_put(out, sizeof file) = file;
		return;
	}
	memory_free(file.path);
	memory_free(file.real_path);
}

static void add_step(struct queue *steps, const char *directory, const char *name, const char *rest)
{
	*(struct pattern_step *)queue_put(steps,
		sizeof(struct pattern_step)) = (struct pattern_step){join(directory, name, "/"), rest};
}

/* Lists the files if `names` is NULL, and otherwise adds a step for each name that matches. */
static int read_directory(const struct watched_files *files, struct pattern_step step, const char *names, struct queue *out)
{
	DIR *directory = opendir(step.directory);
	struct file_facts facts = {0};
	int error = 0;

	if (!directory)
		return errno == ENOENT || errno == ENOTDIR ? 0 : errno;
	(void)file_facts_at(dirfd(directory), "", &facts);
	while (!is_excluded(files, &facts)) {
		errno = 0;
		const struct dirent *entry = readdir(directory);
		if (!entry) {
			error = errno;
			break;
		}
		if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
			continue;
		if (*step.rest == '\0' && !is_trusted(files, directory, entry->d_name))
			continue;
		if (!names)
			list_file(files, (struct listed_file){.path = join(step.directory, entry->d_name, "")}, out);
		else if (entry->d_type != DT_REG && fnmatch(names, entry->d_name, FNM_PERIOD) == 0)
			add_step(out, step.directory, entry->d_name, step.rest + strlen(names) + 1);
	}
	closedir(directory);
	return error;
}

/* The watch is added before the directory is read, so that no change is missed. */
static void visit(struct watched_files *files, struct pattern_step step, struct queue *steps, struct queue *out)
{
	const char *slash = strchr(step.rest, '/');
	char *names = slash ? memory_copy_text(step.rest) : NULL;
	int error = 0;

	if (names)
		names[slash - step.rest] = '\0';
	watch_directory(files, step.directory, names);
	if (names && !strpbrk(names, "*?[\\"))
		add_step(steps, step.directory, names, slash + 1);
	else
		error = read_directory(files, step, names, names ? steps : out);
	if (error != 0)
		*(struct listed_file *)queue_put(out, sizeof(struct listed_file)) = (struct listed_file){
			memory_copy_text(step.directory), .error = error, .is_directory = true};
	memory_free(names);
}

/* Returns the size of the directory in `target`, with its slash; 0: `path` is not a link to another directory. Unlike
 * realpath(3), this works while the target is missing. */
static size_t resolve_link(const char *path, char target[PATH_MAX])
{
	char text[PATH_MAX];
	size_t directory = 0;

	snprintf(target, PATH_MAX, "%s", path);
	for (int links = 0; links < LINKS_MAX; links++) {
		ssize_t size = readlink(target, text, sizeof text);

		if (size <= 0)
			break;
		size_t kept = text[0] == '/' ? 0 : (size_t)(strrchr(target, '/') + 1 - target);
		if (kept + (size_t)size >= PATH_MAX)
			return 0;
		memcpy(target + kept, text, (size_t)size);
		target[kept + (size_t)size] = '\0';
		directory = (size_t)(strrchr(target, '/') + 1 - target);
	}
	return strncmp(path, target, directory) == 0 && !strchr(path + directory, '/') ? 0 : directory;
}

/* Whether the directory of the last watch is already listed. */
static bool repeats_watch(const struct watched_files *files)
{
	const struct file_watch *watch = files->directories.item, *last = watch + files->directories.count - 1;

	while (watch < last && (watch->id != last->id || watch->names))
		watch++;
	return watch < last && last->id >= 0;
}

/* If app.log is a link to pod/0.log, this lists pod, which may have earlier targets, and also pod/0.log.1 as app.log.1. */
static void list_beside_target(struct watched_files *files, const char *link, struct queue *out)
{
	char target[PATH_MAX];
	size_t size = resolve_link(link, target);

	if (size == 0)
		return;
	const char *name = target + size;
	char *path = memory_copy_text(target);
	path[size] = '\0';
	watch_directory(files, path, NULL);
	if (!repeats_watch(files))
		(void)read_directory(files, (struct pattern_step){path, ""}, NULL, out);
	DIR *directory = opendir(path);
	for (const struct dirent *entry; directory && (entry = readdir(directory));)
		if (strncmp(entry->d_name, name, strlen(name)) == 0 && rotated_name_derives(entry->d_name, name))
			list_file(files,
				(struct listed_file){.path = join(link, entry->d_name + strlen(name), ""),
					.real_path = join(path, entry->d_name, "")},
				out);
	if (directory)
		closedir(directory);
	memory_free(path);
}

/* Whether an earlier pattern differs from the n-th only in its file name, and so reaches the same directories. */
static bool repeats_directories(const char *const *pattern, size_t n)
{
	size_t size = (size_t)(strrchr(pattern[n], '/') - pattern[n]) + 1;

	for (size_t i = 0; i < n; i++)
		if (strncmp(pattern[i], pattern[n], size) == 0 && !strchr(pattern[i] + size, '/'))
			return true;
	return false;
}

static void walk(struct watched_files *files, const char *pattern, struct queue *out)
{
	struct queue steps = {0};
	struct pattern_step step;

	ASSERT(pattern[0] == '/');
	add_step(&steps, "", "", pattern + 1);
	while (queue_take(&steps, &step, sizeof step)) {
		visit(files, step, &steps, out);
		memory_free(step.directory);
	}
	queue_fini(&steps);
}

/* Patterns without a file name come last, because is_trusted needs the owners of the logs. */
static void list(void *self, const char *const *pattern, size_t count, struct queue *out)
{
	struct watched_files *files = self;
	struct excluded_file *excluded = files->excluded.item;
	struct queue before = files->directories;
	struct file_watch watch;

	for (size_t i = 0; i < files->excluded.count; i++) {
		excluded[i].facts.inode = 0;
		(void)file_facts_at(AT_FDCWD, excluded[i].path, &excluded[i].facts);
	}
	files->directories = (struct queue){0};
	for (size_t i = 0; i < count; i++)
		if (*rotated_name_base(pattern[i]) != '\0' && !repeats_directories(pattern, i))
			walk(files, pattern[i], out);
	for (size_t i = 0, direct = out->count; i < direct; i++) {
		const struct listed_file *file = (const struct listed_file *)out->item + i;

		if (!follower_matches(pattern, count, file->path))
			continue;
		if (!is_log_owner(files, file->facts.owner))
			*(uid_t *)queue_put(&files->owners, sizeof(uid_t)) = file->facts.owner;
		list_beside_target(files, file->path, out);
	}
	for (size_t i = 0; i < count; i++)
		if (*rotated_name_base(pattern[i]) == '\0' && !repeats_directories(pattern, i))
			walk(files, pattern[i], out);
	descriptor_cache_find_renamed(&files->descriptors, out->item, out->count);
	while (queue_take(&before, &watch, sizeof watch))
		release_watch(files, watch, &files->directories);
	queue_fini(&before);
}

/* ---- searches ---- */

static bool is_stray(DIR *directory, const char *name)
{
	char *origin = rotated_name_origin(name, 0);
	struct file_facts facts;
	bool has_no_log = origin ? file_facts_at(dirfd(directory), origin, &facts) != 0 : rotated_name_is_gzip(name);

	memory_free(origin);
	return has_no_log;
}

static bool is_sought(const struct queue *sought, const struct dirent *entry)
{
	const struct sought_file *file = sought->item;

	for (size_t i = 0; i < sought->count; i++)
		if (file[i].inode == entry->d_ino || strcmp(file[i].name, entry->d_name) == 0)
			return true;
	return false;
}

static bool enters(enum search_scope scope, bool is_top, const struct dirent *entry)
{
	if (scope == SEARCH_TREE)
		return entry->d_type == DT_DIR && entry->d_name[0] != '.';
	return scope == SEARCH_CHILDREN && is_top && (entry->d_type == DT_DIR || entry->d_type == DT_UNKNOWN) &&
		strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
}

/* Breadth first, so that the limit cuts off the most distant directories. Other file systems are skipped: they may hang. */
static void search(void *self, const char *path, enum search_scope scope, const struct queue *sought, struct queue *out)
{
	struct pattern_step step = {memory_copy_text(path), ""};
	struct file_facts top = {0}, facts;
	struct queue steps = {0};
	size_t entries = 0;

	(void)file_facts_at(AT_FDCWD, path, &top);
	do {
		bool is_top = entries == 0, lists = !is_top || scope != SEARCH_CHILDREN;
		DIR *directory = entries < SEARCH_MAX ? opendir(step.directory) : NULL;

		for (const struct dirent *entry; directory && ++entries < SEARCH_MAX && (entry = readdir(directory));) {
			const char *name = entry->d_name;

			if (enters(scope, is_top, entry) && file_facts_at(dirfd(directory), name, &facts) == EISDIR &&
				facts.device == top.device)
				add_step(&steps, step.directory, name, "");
			else if (lists && (scope != SEARCH_TREE || entry->d_type == DT_REG) &&
				((sought && is_sought(sought, entry)) || is_stray(directory, name)) &&
				is_trusted(self, directory, name))
				list_file(self, (struct listed_file){.path = join(step.directory, name, "")}, out);
		}
		if (directory)
			closedir(directory);
		memory_free(step.directory);
	} while (queue_take(&steps, &step, sizeof step));
	queue_fini(&steps);
}

static void list_around(void *self, int handle, struct queue *out)
{
	struct watched_files *files = self;
	char link[sizeof "/proc/self/fd/-2147483648"], path[PATH_MAX] = "";
	int fd = -1;

	if (descriptor_cache_get(&files->descriptors, handle, &fd) != 0)
		return;
	snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
	if (readlink(link, path, sizeof path - 1) <= 0)
		return;
	path[rotated_name_base(path) - path] = '\0';
	search(files, path, SEARCH_DIRECTORY, NULL, out);
}

/* ---- the interface ---- */

const struct file_system_ops watched_files_ops = {list, open_file, close_file, describe, read_file, hole_end, needs_polling,
	list_around, search, unpack, require_sync};

struct watched_files *watched_files_open(uv_loop_t *loop, struct follower *const *follower)
{
	struct watched_files *files = memory_new(sizeof *files);

	descriptor_cache_init(&files->descriptors);
	files->follower = follower;
	files->inotify = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	if (files->inotify >= 0 && uv_poll_init(loop, &files->poll, files->inotify) != 0) {
		close(files->inotify);
		files->inotify = -1;
	}
	files->poll.data = files;
	watched_files_resume(files);
	return files;
}

void watched_files_exclude(struct watched_files *files, const char *path)
{
	*(struct excluded_file *)queue_put(&files->excluded, sizeof(struct excluded_file)) = (struct excluded_file){
		.path = memory_copy_text(path)};
}

struct sync_set *watched_files_unsynced(struct watched_files *files)
{
	return &files->unsynced;
}

void watched_files_pause(struct watched_files *files)
{
	if (files->inotify >= 0)
		uv_poll_stop(&files->poll);
}

void watched_files_resume(struct watched_files *files)
{
	if (files->inotify >= 0)
		uv_poll_start(&files->poll, UV_READABLE, on_events);
}

void watched_files_cancel(struct watched_files *files)
{
	files->descriptors.is_cancelled = true;
}

bool watched_files_was_cancelled(const struct watched_files *files)
{
	return files->was_cancelled;
}

static void on_closed(uv_handle_t *handle)
{
	struct watched_files *files = handle->data;

	close(files->inotify);
	memory_free(files);
}

void watched_files_close(struct watched_files *files)
{
	struct excluded_file excluded;
	struct file_watch watch;

	if (!files)
		return;
	ASSERT(queue_is_empty(&files->open));
	while (queue_take(&files->excluded, &excluded, sizeof excluded))
		memory_free(excluded.path);
	while (queue_take(&files->directories, &watch, sizeof watch))
		memory_free(watch.names);
	queue_fini(&files->excluded);
	queue_fini(&files->owners);
	queue_fini(&files->directories);
	queue_fini(&files->open);
	sync_set_fini(&files->unsynced);
	descriptor_cache_fini(&files->descriptors);
	if (files->inotify >= 0)
		uv_close((uv_handle_t *)&files->poll, on_closed);
	else
		memory_free(files);
}
