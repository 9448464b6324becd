/* watched_files.c - see watched_files.h. */
#include "disk/inotify/watched_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>
#include <uv.h>

#include "client/logfiles/rotated_name.h"
#include "client/logfiles/text_set.h"
#include "core/base/search.h"
#include "disk/inotify/descriptor_cache.h"
#include "disk/inotify/watch_set.h"

#define FILE_EVENTS (IN_MODIFY | IN_ATTRIB | IN_MOVE_SELF)
#define DIRECTORY_EVENTS (IN_CREATE | IN_DELETE | IN_MOVE | IN_ATTRIB | IN_MOVE_SELF | IN_ONLYDIR)
#define EVENT_BYTES 16384 /* read in one turn */
#define SEARCH_MAX 100000 /* directory entries that one search reads */
#define LINKS_MAX 8 /* symbolic links in a chain */

struct excluded_file {
	char *path;
	struct file_facts facts;
};

struct watched_files {
	uv_poll_t poll;
	int inotify; /* -1: not available */
	struct follower *const *follower;
	struct descriptor_cache descriptors;
	struct watch_set open; /* by handle */
	struct watch_set directories;
	struct text_set searched; /* the directories that list_around has read since the last listing */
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

/* A matching name that leads into another directory. */
struct followed_link {
	const char *path; /* borrowed from the listing */
	char *directory, *name; /* of the target; the directory ends with a slash */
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
	struct file_watch watch = {.names = names ? memory_copy_text(names) : NULL};

	watch.id = inotify_add_watch(files->inotify, path, DIRECTORY_EVENTS);
	watch.needs_polling = watch.id >= 0 ? is_remote(path)
					    : errno != ENOENT && errno != ENOTDIR && (errno != EACCES || !names);
	watch_set_put(&files->directories, files->directories.slots, watch);
}

static void release_watch(const struct watched_files *files, int id, const struct watch_set *remaining)
{
	if (id >= 0 && watch_set_next(remaining, id, 0) == SIZE_MAX)
		(void)inotify_rm_watch(files->inotify, id);
}

static void dispatch(const struct watched_files *files, const struct inotify_event *event)
{
	const struct file_watch *directory = files->directories.watch;
	bool is_rename = event->len == 0 && !(event->mask & IN_MODIFY) && !(event->mask & IN_IGNORED);

	for (size_t i = 0; (event->mask & IN_MODIFY) && (i = watch_set_next(&files->open, event->wd, i)) != SIZE_MAX; i++)
		follower_on_write(*files->follower, (int)i);
	for (size_t i = 0; event->len > 0 && !is_rename && (i = watch_set_next(&files->directories, event->wd, i)) != SIZE_MAX;
		i++)
		is_rename = !directory[i].names || fnmatch(directory[i].names, event->name, 0) == 0;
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

static bool needs_polling(void *self)
{
	const struct watched_files *files = self;

	return watch_set_needs_polling(&files->open) || watch_set_needs_polling(&files->directories);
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
	watch_set_put(&files->open, (size_t)*handle, (struct file_watch){id, .needs_polling = id < 0 || is_remote(link)});
	return 0;
}

static void close_file(void *self, int handle)
{
	struct watched_files *files = self;

	release_watch(files, watch_set_remove(&files->open, (size_t)handle), &files->open);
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
	__attribute__((uninitialized)) char text[PATH_MAX];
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
	const struct watch_set *set = &files->directories;
	size_t last = set->slots - 1, slot = watch_set_next(set, set->watch[last].id, 0);

	while (slot < last && set->watch[slot].names)
		slot = watch_set_next(set, set->watch[last].id, slot + 1);
	return slot < last;
}

static int compare_texts(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Returns the names in a directory, as char * in ascending order. The caller frees them. */
static struct queue sorted_names(const char *path)
{
	DIR *directory = opendir(path);
	struct queue names = {0};

	for (const struct dirent *entry; directory && (entry = readdir(directory));)
		*(char **)queue_put(&names, sizeof(char *)) = memory_copy_text(entry->d_name);
	if (directory)
		closedir(directory);
	if (names.count > 0)
		qsort(names.item, names.count, sizeof(char *), compare_texts);
	return names;
}

/* If app.log is a link to pod/0.log, this lists pod, which may have earlier targets, and also pod/0.log.1 as app.log.1.
 * All of the links lead into one directory. */
static void list_beside_targets(struct watched_files *files, const struct followed_link *links, size_t count, struct queue *out)
{
	watch_directory(files, links->directory, NULL);
	if (!repeats_watch(files))
		(void)read_directory(files, (struct pattern_step){links->directory, ""}, NULL, out);
	struct queue names = sorted_names(links->directory);
	char **name = names.item;

	for (const struct followed_link *link = links; link < links + count; link++) {
		size_t at = 0, end = names.count, size = strlen(link->name);

		SEARCH_FIRST(at, end, middle, strcmp(name[middle], link->name) < 0);
		for (; at < names.count && strncmp(name[at], link->name, size) == 0; at++)
			if (rotated_name_derives(name[at], link->name))
				list_file(files,
					(struct listed_file){.path = join(link->path, name[at] + size, ""),
						.real_path = join(link->directory, name[at], "")},
					out);
	}
	for (size_t i = 0; i < names.count; i++)
		memory_free(name[i]);
	queue_fini(&names);
}

static void note_link(const char *path, struct queue *links)
{
	__attribute__((uninitialized)) char target[PATH_MAX];
	size_t size = resolve_link(path, target);

	if (size == 0)
		return;
	struct followed_link *link = queue_put(links, sizeof *link);
	*link = (struct followed_link){path, .name = memory_copy_text(target + size)};
	target[size] = '\0';
	link->directory = memory_copy_text(target);
}

static int compare_links(const void *a, const void *b)
{
	return strcmp(((const struct followed_link *)a)->directory, ((const struct followed_link *)b)->directory);
}

/* Reads each directory of the targets once, and frees `links`. */
static void follow_links(struct watched_files *files, struct queue *links, struct queue *out)
{
	struct followed_link *link = links->item;

	if (links->count > 0)
		qsort(link, links->count, sizeof *link, compare_links);
	for (size_t first = 0, end = 0; first < links->count; first = end) {
		while (end < links->count && compare_links(&link[first], &link[end]) == 0)
			end++;
		list_beside_targets(files, &link[first], end - first, out);
	}
	for (size_t i = 0; i < links->count; i++) {
		memory_free(link[i].directory);
		memory_free(link[i].name);
	}
	queue_fini(links);
}

/* `walked` has the earlier patterns without their file names, because only the rest selects the directories. */
static void walk(struct watched_files *files, const char *pattern, struct text_set *walked, struct queue *out)
{
	char *directories = memory_copy_text(pattern);
	struct queue steps = {0};
	struct pattern_step step;

	ASSERT(pattern[0] == '/');
	directories[rotated_name_base(pattern) - pattern] = '\0';
	if (!text_set_add(walked, directories))
		return;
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
	struct watch_set before = files->directories;
	struct text_set walked = {0};
	struct queue links = {0};
	size_t named = 0; /* no later pattern has a file name */

	for (size_t i = 0; i < files->excluded.count; i++) {
		excluded[i].facts.inode = 0;
		(void)file_facts_at(AT_FDCWD, excluded[i].path, &excluded[i].facts);
	}
	files->directories = (struct watch_set){0};
	text_set_fini(&files->searched);
	for (size_t i = 0; i < count; i++) {
		if (*rotated_name_base(pattern[i]) == '\0')
			continue;
		walk(files, pattern[i], &walked, out);
		named = i + 1;
	}
	for (size_t i = 0; i < out->count; i++) {
		const struct listed_file *file = (const struct listed_file *)out->item + i;

		if (!follower_matches(pattern, named, file->path))
			continue;
		if (!is_log_owner(files, file->facts.owner))
			*(uid_t *)queue_put(&files->owners, sizeof(uid_t)) = file->facts.owner;
		note_link(file->path, &links);
	}
	follow_links(files, &links, out);
	for (size_t i = 0; i < count; i++)
		if (*rotated_name_base(pattern[i]) == '\0')
			walk(files, pattern[i], &walked, out);
	descriptor_cache_find_renamed(&files->descriptors, out->item, out->count);
	for (size_t i = 0; i < before.slots; i++)
		release_watch(files, before.watch[i].id, &files->directories);
	watch_set_fini(&before);
	text_set_fini(&walked);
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

static struct slot_index index_sought(const struct queue *sought)
{
	const struct sought_file *file = sought->item;
	struct slot_index index = {0};

	slot_index_reset(&index, 2 * sought->count);
	for (size_t i = 0; i < sought->count; i++) {
		slot_index_add(&index, slot_index_number_key(file[i].inode), i);
		slot_index_add(&index, slot_index_text_key(file[i].name), i);
	}
	return index;
}

static bool is_sought(const struct queue *sought, const struct slot_index *index, const struct dirent *entry)
{
	const uint64_t key[] = {slot_index_number_key(entry->d_ino), slot_index_text_key(entry->d_name)};
	const struct sought_file *file = sought->item;

	for (size_t k = 0; k < sizeof key / sizeof key[0]; k++)
		for (size_t i = 0; (i = slot_index_next(index, key[k], i)) != SIZE_MAX; i++)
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
	struct slot_index index = sought ? index_sought(sought) : (struct slot_index){0};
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
				((sought && is_sought(sought, &index, entry)) || is_stray(directory, name)) &&
				is_trusted(self, directory, name))
				list_file(self, (struct listed_file){.path = join(step.directory, name, "")}, out);
		}
		if (directory)
			closedir(directory);
		memory_free(step.directory);
	} while (queue_take(&steps, &step, sizeof step));
	queue_fini(&steps);
	slot_index_fini(&index);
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
	if (text_set_add(&files->searched, memory_copy_text(path)))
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

	if (!files)
		return;
	while (queue_take(&files->excluded, &excluded, sizeof excluded))
		memory_free(excluded.path);
	queue_fini(&files->excluded);
	queue_fini(&files->owners);
	watch_set_fini(&files->directories);
	watch_set_fini(&files->open);
	text_set_fini(&files->searched);
	sync_set_fini(&files->unsynced);
	descriptor_cache_fini(&files->descriptors);
	if (files->inotify >= 0)
		uv_close((uv_handle_t *)&files->poll, on_closed);
	else
		memory_free(files);
}
