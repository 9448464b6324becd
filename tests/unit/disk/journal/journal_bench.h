/*
 * journal_bench.h - fixture for the journal and inbox tests: a temporary directory, and a disk that can be full or fail.
 */
#ifndef TESTS_JOURNAL_BENCH_H
#define TESTS_JOURNAL_BENCH_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>
#include <uv.h>

#include "disk/journal/journal.h"

#define RECORD 100 /* bytes; each record begins with its number */
#define PATH_SIZE 400
#define SEGMENT_0 "00000000000000000000"
#define BATCH_SIZE(count) (JOURNAL_BATCH_HEAD + (count) * RECORD)
#define KEEP_NONE ((struct journal_retention){0, MSEC_NEVER})
#define KEEP_ALL ((struct journal_retention){UINT64_MAX, MSEC_NEVER})
#define KEEP_FOR(age) ((struct journal_retention){UINT64_MAX, age})

/* ---- the disk: these functions replace those of libc ---- */

static struct {
	_Atomic bool is_limited;     /* segments can grow only by `room` */
	_Atomic int64_t room;        /* bytes; deleting a segment adds its size */
	_Atomic int offsets_error;   /* of writes to `places` */
	_Atomic int sync_error;      /* of the next fdatasync(2) */
	_Atomic int spare_error;     /* of every fdatasync(2) of a file that is not a segment */
	_Atomic size_t offsets_bytes;
	_Atomic unsigned segment_syncs, main_thread_syncs;
} disk;

static inline bool is_segment(int fd)
{
	char link[64], path[PATH_SIZE];
	ssize_t size;

	snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
	size = readlink(link, path, sizeof path - 1);
	path[size > 0 ? size : 0] = '\0';
	return size > 20 && strspn(path + size - 20, "0123456789") == 20;
}

static inline int fails_with(int error)
{
	errno = error;
	return -1;
}

ssize_t pwritev(int fd, const struct iovec *iovec, int count, off_t offset)
{
	size_t size = iovec[0].iov_len;

	if (!disk.is_limited)
		return syscall(SYS_pwritev, fd, iovec, count, offset, 0);
	if (disk.room <= 0)
		return fails_with(ENOSPC);
	size = size < (size_t)disk.room ? size : (size_t)disk.room;
	disk.room -= (int64_t)size;
	return syscall(SYS_pwrite64, fd, iovec[0].iov_base, size, offset);
}

ssize_t pwrite(int fd, const void *buf, size_t n, off_t offset)
{
	disk.offsets_bytes += n;
	return disk.offsets_error != 0 ? fails_with(disk.offsets_error) : syscall(SYS_pwrite64, fd, buf, n, offset);
}

int unlinkat(int fd, const char *name, int flag)
{
	struct stat info;

	if (fstatat(fd, name, &info, 0) == 0)
		disk.room += info.st_size;
	return (int)syscall(SYS_unlinkat, fd, name, flag);
}

/* No test simulates a power failure, so syncs are only counted. */
int fsync(int fd)
{
	disk.segment_syncs += is_segment(fd);
	disk.main_thread_syncs += gettid() == getpid();
	return 0;
}

int fdatasync(int fildes)
{
	int error = is_segment(fildes) ? disk.sync_error : disk.spare_error;

	if (error == 0)
		return fsync(fildes);
	disk.sync_error = 0;
	return fails_with(error);
}

/* ---- a journal ---- */

struct journal_scene {
	char directory[64];
	uv_loop_t loop;
	struct journal_options options;
	struct journal *journal;
	struct journal_found found;
	msec now;
};

static inline int scene_setup(void **state)
{
	static struct journal_scene scene;

	memset(&disk, 0, sizeof disk);
	scene = (struct journal_scene){.directory = "/tmp/mosaik-journal-XXXXXX"};
	assert_non_null(mkdtemp(scene.directory));
	assert_int_equal(uv_loop_init(&scene.loop), 0);
	scene.options = (struct journal_options){.directory = scene.directory,
		.stream = id_hash(bytes_of_text("logs")),
		.loop = &scene.loop,
		.needed_max = UINT64_MAX};
	*state = &scene;
	return 0;
}

static inline int remove_one(const char *path, const struct stat *info, int kind, struct FTW *place)
{
	(void)info;
	(void)kind;
	return place->level > 0 ? remove(path) : 0;
}

static inline void scene_empty(const struct journal_scene *scene)
{
	assert_int_equal(nftw(scene->directory, remove_one, 8, FTW_DEPTH | FTW_PHYS), 0);
}

static inline struct journal_closed scene_close(struct journal_scene *scene)
{
	struct journal_closed closed = journal_close(scene->journal);

	scene->journal = NULL;
	uv_run(&scene->loop, UV_RUN_DEFAULT);
	return closed;
}

static inline int scene_teardown(void **state)
{
	struct journal_scene *scene = *state;

	scene_close(scene);
	assert_int_equal(uv_loop_close(&scene->loop), 0);
	scene_empty(scene);
	return rmdir(scene->directory);
}

#define SCENE_TEST(test) cmocka_unit_test_setup_teardown(test, scene_setup, scene_teardown)

static inline void scene_open(struct journal_scene *scene)
{
	assert_int_equal(journal_open(&scene->options, &scene->journal, &scene->found), STORE_NO_TROUBLE);
}

static inline void scene_open_with(struct journal_scene *scene, struct journal_retention retention)
{
	scene->options.replaces_retention = true;
	scene->options.retention = retention;
	scene_open(scene);
	scene->options.replaces_retention = false;
}

/* ---- its files ---- */

/* The result is valid until the next call. */
static inline const char *path_of(const struct journal_scene *scene, const char *name)
{
	static char path[PATH_SIZE];
	char id[ID_TEXT_SIZE];

	id_format(&scene->options.stream, id);
	snprintf(path, sizeof path, "%s/%s/%s", scene->directory, id, name);
	return path;
}

/* -1: there is no such file. */
static inline off_t size_of(const char *path)
{
	struct stat info;

	return stat(path, &info) == 0 ? info.st_size : -1;
}

static inline struct buffer file_read(const char *path)
{
	struct buffer content = {0};
	int fd = open(path, O_RDONLY);
	size_t size = (size_t)size_of(path);

	ASSERT(fd >= 0);
	assert_int_equal(read(fd, buffer_extend(&content, size), size), size);
	close(fd);
	return content;
}

static inline void file_write(const char *path, struct bytes content)
{
	int fd = open(path, O_WRONLY | O_CREAT, 0600);

	ASSERT(fd >= 0);
	assert_int_equal(write(fd, content.data, content.size), content.size);
	assert_int_equal(ftruncate(fd, (off_t)content.size), 0);
	close(fd);
}

static inline void file_flip(const char *path, size_t position, uint8_t bits)
{
	struct buffer content = file_read(path);

	ASSERT(position < content.size);
	content.data[position] ^= bits;
	file_write(path, buffer_bytes(&content));
	buffer_fini(&content);
}

/* Leaves the directory as a crash would, if `places` had this content then. Takes the buffer. */
static inline void scene_crash(struct journal_scene *scene, struct buffer offsets)
{
	scene_close(scene);
	file_write(path_of(scene, "places"), buffer_bytes(&offsets));
	(void)remove(path_of(scene, "clean"));
	buffer_fini(&offsets);
}

/* ---- its records ---- */

static inline struct blob *records_new(uint64_t first, uint64_t count)
{
	struct blob *records = blob_new(JOURNAL_HEADROOM, count * RECORD);

	memset(records->data + records->end, 0x55, count * RECORD);
	for (uint64_t i = 0; i < count; i++)
		bytes_put_be64(records->data + records->end + i * RECORD, first + i);
	records->end += count * RECORD;
	return records;
}

static inline void put(struct journal_scene *scene, uint64_t count, msec wall)
{
	journal_append(scene->journal, records_new(journal_written(scene->journal), count), count, wall,
		&(struct stamp){.produced = wall});
}

/* Waits until every batch is synced, or until that is impossible. */
static inline void sync_all(struct journal_scene *scene)
{
	struct journal_batch batch;

	while (journal_synced(scene->journal) < journal_written(scene->journal) && !journal_is_full(scene->journal) &&
		journal_error(scene->journal) == 0)
		uv_run(&scene->loop, UV_RUN_ONCE);
	while (journal_next_stored(scene->journal, &batch)) {
		assert_true(batch.sequence + batch.count <= journal_synced(scene->journal));
		assert_true(batch.records->references == 1 && batch.records->start == JOURNAL_HEADROOM);
		blob_drop(batch.records);
		stamp_drop(&batch.stamp);
	}
}

static inline void put_synced(struct journal_scene *scene, int batches, uint64_t count, msec wall)
{
	for (int i = 0; i < batches; i++) {
		put(scene, count, wall);
		sync_all(scene);
		assert_true(journal_is_idle(scene->journal));
	}
}

static inline struct journal_part read_part(struct journal_scene *scene, uint64_t sequence)
{
	struct journal_part part;

	journal_read(scene->journal, sequence);
	while (!journal_next_part(scene->journal, &part)) {
		assert_int_equal(journal_error(scene->journal), 0);
		uv_run(&scene->loop, UV_RUN_ONCE);
	}
	return part;
}

/* Reads from `first` to the synced end, and checks every record. Returns how many could not be read. */
static inline uint64_t read_all(struct journal_scene *scene, uint64_t first)
{
	uint64_t missing = 0;

	while (first < journal_synced(scene->journal)) {
		struct journal_part part = read_part(scene, first);

		assert_true(part.sequence <= first && part.sequence + part.count > first);
		if (part.records) {
			struct blob *expected = records_new(part.sequence, part.count);

			assert_true(bytes_equal(blob_bytes(part.records), blob_bytes(expected)));
			blob_drop(expected);
		} else {
			assert_int_equal(part.sequence, first);
			missing += part.count;
		}
		first = part.sequence + part.count;
		journal_part_fini(&part);
	}
	assert_int_equal(first, journal_synced(scene->journal));
	return missing;
}

static inline void expect_notice(struct journal_scene *scene, enum journal_notice_kind kind, const char *name, uint64_t first,
	uint64_t count)
{
	struct journal_notice notice = {.first = 0};

	assert_true(journal_next_notice(scene->journal, &notice));
	assert_int_equal(notice.kind, kind);
	assert_string_equal(notice.file, path_of(scene, name));
	assert_int_equal(notice.first, first);
	assert_int_equal(notice.count, count);
}

static inline void expect_no_notice(struct journal_scene *scene)
{
	struct journal_notice notice;

	assert_false(journal_next_notice(scene->journal, &notice));
}

static inline uint64_t trim(struct journal_scene *scene, uint64_t needed, uint64_t wanted, msec wall)
{
	bool is_over;

	return journal_trim(scene->journal, (struct journal_needs){needed, wanted, false}, scene->now, wall, &is_over);
}

#endif
