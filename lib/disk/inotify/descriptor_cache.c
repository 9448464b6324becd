/* descriptor_cache.c - see descriptor_cache.h. */
#include "disk/inotify/descriptor_cache.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "client/logfiles/slot_index.h"
#include "disk/inotify/gzip_reader.h"
#include "io/os/file.h"

#define RESERVE 48 /* descriptors for the journal and the consumers, in addition to a quarter of the limit */
#define OPEN_MIN 4
#define OPEN_SPARE 4 /* of the reserve, while deleted files hold all other descriptors */
#define NANOSECONDS 1000000000u
#define PACKING_PAUSE 5 /* seconds without a write, after which an archive with unknown writers counts as closed */

struct cached_file {
	struct heap_node age; /* first, so that the node is the file */
	char *path;
	int fd; /* -1: evicted */
	struct file_facts facts;
	struct gzip_reader *gzip; /* NULL: the file is read as it is */
};

static uint64_t nanoseconds_of(struct statx_timestamp time)
{
	return (uint64_t)time.tv_sec * NANOSECONDS + time.tv_nsec;
}

int file_facts_at(int fd, const char *path, struct file_facts *out)
{
	struct statx about;

	if (statx(fd, path, AT_EMPTY_PATH | AT_NO_AUTOMOUNT, STATX_BASIC_STATS | STATX_BTIME, &about) != 0)
		return errno;
	*out = (struct file_facts){.device = (uint64_t)about.stx_dev_major << 32 | about.stx_dev_minor,
		.inode = about.stx_ino,
		.born = about.stx_mask & STATX_BTIME ? nanoseconds_of(about.stx_btime) : 0,
		.modified = nanoseconds_of(about.stx_mtime),
		.changed = nanoseconds_of(about.stx_ctime),
		.owner = about.stx_uid,
		.size = about.stx_size,
		.is_deleted = about.stx_nlink == 0};
	return S_ISREG(about.stx_mode) ? 0 : EISDIR;
}

static void set_path(struct cached_file *file, const char *path)
{
	memory_free(file->path);
	file->path = memory_copy_text(path);
}

/* Call it after a change of the descriptor or the facts. A deleted file could not be opened again, so it stays. */
static void rank(struct descriptor_cache *cache, struct cached_file *file)
{
	if (file->fd >= 0 && !file->facts.is_deleted)
		heap_set(&cache->evictable, &file->age, file->facts.modified);
	else
		heap_remove(&cache->evictable, &file->age);
}

static void release(struct descriptor_cache *cache, struct cached_file *file)
{
	if (file->fd < 0)
		return;
	close(file->fd);
	file->fd = -1;
	cache->open--;
	rank(cache, file);
}

static bool evict(struct descriptor_cache *cache)
{
	char link[sizeof "/proc/self/fd/-2147483648"], path[PATH_MAX] = "";
	struct cached_file *oldest = (struct cached_file *)heap_first(&cache->evictable);

	if (!oldest)
		return false;
	if (file_facts_at(oldest->fd, "", &oldest->facts) == 0 && oldest->facts.is_deleted) {
		rank(cache, oldest);
		return true;
	}
	snprintf(link, sizeof link, "/proc/self/fd/%d", oldest->fd);
	if (readlink(link, path, sizeof path - 1) > 0)
		set_path(oldest, path);
	release(cache, oldest);
	return true;
}

static int acquire(struct descriptor_cache *cache, const char *path, struct cached_file *out)
{
	while (cache->open >= cache->open_max && evict(cache))
		continue;
	if (cache->open >= cache->open_max + OPEN_SPARE)
		return EMFILE;
	out->fd = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	if (out->fd < 0)
		return errno;
	cache->open++;
	int error = file_facts_at(out->fd, "", &out->facts);
	if (error != 0)
		release(cache, out);
	return error;
}

int descriptor_cache_open(struct descriptor_cache *cache, const char *path, int *handle, int *fd)
{
	struct cached_file file = {.fd = -1};
	int error = acquire(cache, path, &file);

	if (error != 0)
		return error;
	if (!queue_take(&cache->free_handles, handle, sizeof *handle)) {
		*handle = (int)cache->files;
		cache->file = memory_grow(cache->file, &cache->capacity, ++cache->files, sizeof *cache->file);
	}
	set_path(&file, path);
	cache->file[*handle] = memory_new(sizeof file);
	*cache->file[*handle] = file;
	rank(cache, cache->file[*handle]);
	*fd = file.fd;
	return 0;
}

int descriptor_cache_get(struct descriptor_cache *cache, int handle, int *fd)
{
	struct cached_file *file = cache->file[handle], found = {.fd = -1};

	if (file->fd < 0) {
		int error = acquire(cache, file->path, &found);

		if (error != 0 || !file_facts_match(&file->facts, &found.facts)) {
			release(cache, &found);
			return error == 0 || error == ENOENT ? ESTALE : error;
		}
		file->fd = found.fd;
		rank(cache, file);
	}
	*fd = file->fd;
	return 0;
}

/* A read lease is refused while the file has a writer. Only the owner may try. SIGURG replaces SIGIO, which would be fatal. */
static enum file_writers writers_of(int fd)
{
	if (fcntl(fd, F_SETSIG, SIGURG) != 0 || fcntl(fd, F_SETLEASE, F_RDLCK) != 0)
		return errno == EAGAIN ? WRITERS_SOME : WRITERS_UNKNOWN;
	(void)fcntl(fd, F_SETLEASE, F_UNLCK);
	return WRITERS_NONE;
}

int descriptor_cache_describe(struct descriptor_cache *cache, int handle, struct file_facts *out)
{
	struct file_facts *facts = &cache->file[handle]->facts;
	int fd = -1, error = descriptor_cache_get(cache, handle, &fd);

	if (error == 0)
		error = file_facts_at(fd, "", facts);
	if (error == 0 && facts->is_deleted)
		facts->writers = writers_of(fd);
	rank(cache, cache->file[handle]);
	*out = *facts;
	if (cache->file[handle]->gzip) {
		out->size = gzip_reader_size(cache->file[handle]->gzip);
		out->is_damaged = gzip_reader_is_damaged(cache->file[handle]->gzip);
	}
	return error;
}

static bool is_being_written(const struct cached_file *file)
{
	enum file_writers writers = writers_of(file->fd);
	struct file_facts facts = {0};

	if (writers == WRITERS_SOME || file_facts_at(file->fd, "", &facts) != 0 || facts.size != file->facts.size)
		return true;
	return writers == WRITERS_UNKNOWN && (uint64_t)time(NULL) + 1 - facts.modified / NANOSECONDS <= PACKING_PAUSE;
}

int descriptor_cache_unpack(struct descriptor_cache *cache, int handle)
{
	struct cached_file *file = cache->file[handle];
	int fd = -1, error = descriptor_cache_get(cache, handle, &fd);

	if (error == 0)
		error = gzip_reader_open(fd, &cache->is_cancelled, &file->gzip);
	if (error == 0 && gzip_reader_is_damaged(file->gzip) && is_being_written(file))
		return EILSEQ;
	return error;
}

int descriptor_cache_read(struct descriptor_cache *cache, int handle, uint64_t offset, size_t size, struct buffer *out)
{
	int fd = -1, error = descriptor_cache_get(cache, handle, &fd);

	if (error != 0)
		return error;
	if (cache->file[handle]->gzip)
		return gzip_reader_read(cache->file[handle]->gzip, fd, offset, size, out);
	buffer_clear(out);
	return file_read_at(fd, offset, size, out);
}

void descriptor_cache_require_sync(struct descriptor_cache *cache, int handle, struct sync_set *set)
{
	const struct file_facts *facts = &cache->file[handle]->facts;
	int fd = -1;

	if (descriptor_cache_get(cache, handle, &fd) == 0)
		sync_set_add(set, (struct sync_file){fd, facts->device, facts->inode});
}

void descriptor_cache_close(struct descriptor_cache *cache, int handle)
{
	release(cache, cache->file[handle]);
	gzip_reader_free(cache->file[handle]->gzip);
	memory_free(cache->file[handle]->path);
	memory_free(cache->file[handle]);
	cache->file[handle] = NULL;
	*(int *)queue_put(&cache->free_handles, sizeof handle) = handle;
}

static void index_inodes(const struct listed_file *listed, size_t count, struct slot_index *out)
{
	slot_index_reset(out, count);
	for (size_t i = 0; i < count; i++)
		slot_index_add(out, slot_index_number_key(listed[i].facts.inode), i);
}

void descriptor_cache_find_renamed(struct descriptor_cache *cache, const struct listed_file *listed, size_t count)
{
	struct slot_index inodes = {0};

	for (size_t handle = 0; handle < cache->files; handle++) {
		struct cached_file *file = cache->file[handle];
		struct file_facts found = {0};

		if (!file || file->fd >= 0 ||
			(file_facts_at(AT_FDCWD, file->path, &found) == 0 && file_facts_match(&file->facts, &found)))
			continue;
		if (inodes.buckets == 0)
			index_inodes(listed, count, &inodes);
		uint64_t key = slot_index_number_key(file->facts.inode);
		for (size_t i = 0; (i = slot_index_next(&inodes, key, i)) != SIZE_MAX; i++)
			if (file_facts_match(&file->facts, &listed[i].facts))
				set_path(file, listed[i].real_path ? listed[i].real_path : listed[i].path);
	}
	slot_index_fini(&inodes);
}

void descriptor_cache_init(struct descriptor_cache *cache)
{
	struct rlimit limit = {0, 0};

	if (getrlimit(RLIMIT_NOFILE, &limit) == 0 &&
		setrlimit(RLIMIT_NOFILE, &(struct rlimit){limit.rlim_max, limit.rlim_max}) == 0)
		limit.rlim_cur = limit.rlim_max;
	size_t share = limit.rlim_cur - limit.rlim_cur / 4;
	*cache = (struct descriptor_cache){.open_max = share > RESERVE + OPEN_MIN ? share - RESERVE : OPEN_MIN};
}

void descriptor_cache_fini(struct descriptor_cache *cache)
{
	ASSERT(cache->open == 0 && cache->free_handles.count - cache->free_handles.first == cache->files);
	queue_fini(&cache->free_handles);
	heap_fini(&cache->evictable);
	memory_free(cache->file);
}
