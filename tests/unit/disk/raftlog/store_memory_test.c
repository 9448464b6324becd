/*
 * store_memory_test.c - a store keeps little of its file in memory.
 */
#include "store_bench.h"

#include <libgen.h>
#include <malloc.h>
#include <pthread.h>
#include <sched.h>
#include <sys/resource.h>

#include "core/base/memory.h"
#include "disk/raftlog/store_file.h"
#include "disk/raftlog/store_mapping.h"
#include "io/allocator/allocator.h"
#include "io/allocator/allocator_sparse.h"
#include "io/os/memory_left.h"

#define CHUNKS 70 /* enough for the pages to be released twice while they are read */
#define CHUNK_SIZE (64 * 1024)
#define RESIDENT_MAX 1024 /* KiB */
#define STORES 20
#define SPARSE_BLOCKS 10 /* of one thread */
#define LIST_SIZE (2 << 20) /* bytes, as in LMDB */
#define STORE_HEAP_MAX (96 * 1024) /* bytes */

static struct blob *chunk_of(uint32_t number)
{
	struct blob *chunk = blob_new(0, CHUNK_SIZE);

	memset(chunk->data, (int)number + 1, CHUNK_SIZE);
	chunk->end = CHUNK_SIZE;
	return chunk;
}

static void assert_chunk(const struct blob *chunk, uint32_t number)
{
	struct blob *expected = chunk_of(number);

	assert_non_null(chunk);
	assert_true(bytes_equal(blob_bytes(chunk), blob_bytes(expected)));
	blob_drop(expected);
}

static void put_large_snapshot(struct bench *bench, uint64_t index)
{
	for (uint32_t i = 0; i < CHUNKS; i++) {
		struct persist *persist = request(bench);

		persist->chunk_of = index;
		persist->chunk_number = i;
		persist->chunk = chunk_of(i);
		store_put(bench->store, persist);
	}
	put_meta(bench, index, CHUNKS, index + 1);
}

static void fill(struct bench *bench)
{
	bench_init(bench);
	put_entries(bench, 1, 30, 1);
	put_large_snapshot(bench, 10);
}

/* Returns the KiB of LMDB's file that are resident in this process. */
static unsigned long resident(const struct bench *bench)
{
	FILE *maps = fopen("/proc/self/smaps", "r");
	char path[256], line[512];
	bool is_found = false;

	assert_non_null(maps);
	data_path(bench, path);
	while (maps != NULL && fgets(line, sizeof line, maps) != NULL && !(is_found && strncmp(line, "Rss:", 4) == 0))
		is_found = is_found || strstr(line, path) != NULL;
	if (maps != NULL)
		fclose(maps);
	assert_true(is_found);
	return strtoul(line + 4, NULL, 10);
}

static void pages_are_released_after_the_start(void **state)
{
	struct bench bench;

	(void)state;
	fill(&bench);
	bench_again(&bench);
	assert_in_range(resident(&bench), 0, RESIDENT_MAX);
	for (uint32_t i = 0; i < CHUNKS; i++)
		assert_chunk(bench.image.chunk[i], i);
	assert_int_equal(bench.image.count, 20);
	bench_fini(&bench);
}

static void pages_are_released_after_a_snapshot_is_replaced(void **state)
{
	struct bench bench;

	(void)state;
	fill(&bench);
	put_large_snapshot(&bench, 20);
	put_entries(&bench, 31, 32, 1); /* waits for the work that follows a snapshot */
	assert_in_range(resident(&bench), 0, CHUNKS * (CHUNK_SIZE / 1024) * 3 / 4);
	bench_again(&bench);
	assert_int_equal(bench.image.meta.index, 20);
	assert_int_equal(bench.image.count, 12);
	bench_fini(&bench);
}

static void a_snapshot_is_read_on_demand(void **state)
{
	struct bench bench;

	(void)state;
	fill(&bench);
	bench.streams_snapshot = true;
	bench_again(&bench);
	assert_null(bench.image.chunk);
	assert_int_equal(bench.image.meta.chunks, CHUNKS);
	assert_int_equal(bench.image.count, 20);
	for (uint32_t i = 0; i < CHUNKS; i++) {
		struct blob *chunk = image_chunk(&bench.image, i);

		assert_chunk(chunk, i);
		blob_drop(chunk);
	}
	assert_int_equal(store_stream_trouble(bench.store), STORE_NO_TROUBLE);
	put_entries(&bench, 31, 32, 1);
	bench_again(&bench);
	assert_int_equal(bench.image.count, 22);
	bench_fini(&bench);
}

/* Changes one byte of a chunk in the file. */
static void damage_chunk(const struct bench *bench, uint32_t number)
{
	struct blob *chunk = chunk_of(number);
	uint8_t block[512];
	char path[256];
	off_t at = 0;
	int fd;

	data_path(bench, path);
	fd = open(path, O_RDWR);
	do {
		at += (off_t)sizeof block;
		assert_int_equal(pread(fd, block, sizeof block, at), sizeof block);
	} while (memcmp(block, chunk->data, sizeof block) != 0);
	assert_int_equal(pwrite(fd, "", 1, at), 1);
	close(fd);
	blob_drop(chunk);
}

static void a_streamed_chunk_is_checked_at_the_start_and_when_it_is_read(void **state)
{
	struct bench bench;

	(void)state;
	fill(&bench);
	bench.streams_snapshot = true;
	bench_again(&bench);
	damage_chunk(&bench, CHUNKS - 1);
	assert_null(image_chunk(&bench.image, CHUNKS - 1));
	assert_int_equal(store_stream_trouble(bench.store), STORE_FAILED);
	assert_int_equal(errno, EIO);
	bench_again(&bench);
	assert_int_equal(bench.found.state, STORE_SET_ASIDE);
	bench_fini(&bench);
}

static void reading_ahead_stops_at_a_damaged_chunk(void **state)
{
	struct bench bench;

	(void)state;
	fill(&bench);
	bench.streams_snapshot = true;
	bench_again(&bench);
	damage_chunk(&bench, CHUNKS / 2);
	for (uint32_t i = 0; i < CHUNKS / 2; i++) {
		struct blob *chunk = image_chunk(&bench.image, i);

		assert_chunk(chunk, i);
		blob_drop(chunk);
	}
	assert_null(image_chunk(&bench.image, CHUNKS / 2));
	assert_int_equal(store_stream_trouble(bench.store), STORE_FAILED);
	assert_int_equal(errno, EIO);
	bench_again(&bench);
	assert_int_equal(bench.found.state, STORE_SET_ASIDE);
	bench_fini(&bench);
}

static void reading_ahead_may_be_abandoned(void **state)
{
	static const uint32_t order[] = {0, 1, CHUNKS - 2, 0, 0, 1};
	struct bench bench;

	(void)state;
	fill(&bench);
	bench.streams_snapshot = true;
	for (uint64_t written = 0; written < 2; written++) {
		bench_again(&bench);
		for (size_t i = 0; i < sizeof order / sizeof order[0]; i++) {
			struct blob *chunk = image_chunk(&bench.image, order[i]);

			assert_chunk(chunk, order[i]);
			blob_drop(chunk);
		}
		if (written)
			put_entries(&bench, 31, 32, 1);
	}
	bench_again(&bench);
	assert_int_equal(bench.image.count, 22);
	bench_fini(&bench);
}

static void pages_are_released_within_a_transaction(void **state)
{
	struct store_mapping mapping = {0};
	struct store_file file;
	struct bench bench;
	unsigned long before;
	char path[256];
	MDB_txn *txn;
	uint8_t *copy;
	size_t size;

	(void)state;
	fill(&bench);
	bench_close(&bench);
	data_path(&bench, path);
	assert_int_equal(store_file_open(dirname(path), &file), 0);
	assert_int_equal(mdb_txn_begin(file.env, NULL, 0, &txn), 0);
	assert_int_equal(store_mapping_add(&mapping, txn, file.chunk), 0);
	size = (size_t)(mapping.last - mapping.first);
	assert_true(size >= (size_t)(CHUNKS - 1) * (size_t)CHUNK_SIZE);
	copy = memory_copy(mapping.first, size);
	before = resident(&bench);
	store_mapping_visit(&mapping, &(MDB_val){.mv_size = STORE_MAPPING_STEP});
	assert_in_range(resident(&bench), 0, before / 2);
	assert_memory_equal(copy, mapping.first, size);
	memory_free(copy);
	mdb_txn_abort(txn);
	store_file_close(&file);
	bench_fini(&bench);
}

static void a_large_file_is_mapped_with_room_to_grow(void **state)
{
	const size_t gib = (size_t)1 << 30;
	struct bench bench;
	struct store_file file;
	MDB_envinfo info;
	char path[256];

	(void)state;
	fill(&bench);
	bench_close(&bench);
	data_path(&bench, path);
	assert_int_equal(truncate(path, (off_t)gib), 0); /* sparse */
	assert_int_equal(store_file_open(dirname(path), &file), 0);
	assert_int_equal(file.map_size, 2 * gib);
	file.cached = 1;
	store_file_release_memory(&file); /* opens it again */
	assert_int_equal(file.cached, 0);
	assert_int_equal(mdb_env_info(file.env, &info), 0);
	assert_int_equal(info.me_mapsize, 2 * gib);
	store_file_close(&file);
	bench_fini(&bench);
}

static void an_open_store_is_small_in_a_recycled_heap(void **state)
{
	static struct bench bench[STORES];
	void *block[3 * STORES + 4];
	uint64_t before;
	const char *sanitizers = getenv("SANITIZED");

	(void)state;
	if (sanitizers != NULL && *sanitizers != '\0')
		skip();
	allocator_tune();
	before = allocator_resident();
	for (size_t i = 0; i < sizeof block / sizeof block[0]; i++)
		block[i] = memset(memory_resize(NULL, 1 << 20), 1, 1 << 20);
	for (size_t i = 1; i < sizeof block / sizeof block[0]; i++)
		memory_free(block[i - 1]);
	for (size_t i = 0; i < STORES; i++)
		bench_init(&bench[i]);
	memory_free(block[sizeof block / sizeof block[0] - 1]);
	malloc_trim(0);
	assert_in_range(allocator_resident(), 0, before + (uint64_t)STORES * STORE_HEAP_MAX);
	for (size_t i = 0; i < STORES; i++)
		bench_fini(&bench[i]);
}

static void put_texts(struct bench *bench, uint64_t *last, size_t count, size_t size)
{
	struct persist *persist = request(bench);
	char *text = memset(memory_new(size + 1), 'x', size);

	for (size_t i = 0; i < count; i++)
		append(persist, ++*last, 1, text);
	memory_free(text);
	put(bench, persist);
}

static void a_store_retains_no_buffers_of_its_writes(void **state)
{
	struct bench bench;
	uint64_t last = 1;
	size_t before;

	(void)state;
	allocator_tune();
	bench_init(&bench);
	put_entries(&bench, 1, 1, 1);
	before = mallinfo2().uordblks;
	put_texts(&bench, &last, 2000, 1000); /* one transaction */
	assert_in_range(mallinfo2().uordblks, 0, before + STORE_HEAP_MAX);
	for (size_t i = 0; i < 12; i++) /* the write-ahead log rolls over */
		put_texts(&bench, &last, 60, 1000);
	assert_in_range(mallinfo2().uordblks, 0, before + STORE_HEAP_MAX);
	bench_kill(&bench);
	assert_int_equal(open_as(&bench, "me"), STORE_NO_TROUBLE);
	assert_int_equal(bench.image.count, last);
	bench_fini(&bench);
}

static void a_store_at_rest_holds_no_pages(void **state)
{
	struct bench bench;
	size_t before;

	(void)state;
	allocator_tune();
	bench_init(&bench);
	put_entries(&bench, 1, 1, 1);
	before = mallinfo2().uordblks;
	put_entries(&bench, 2, 200, 1);
	store_note_commit(bench.store, &(struct chain){{1}});
	uv_run(&bench.loop, UV_RUN_DEFAULT);
	assert_false(store_is_missing(bench.store));
	assert_int_equal(resident(&bench), 0);
	assert_in_range(mallinfo2().uordblks, 0, before);
	bench_again(&bench);
	assert_int_equal(bench.image.count, 200);
	bench_fini(&bench);
}

static uint64_t data_size(void)
{
	const struct rlimit ample = {UINT64_C(1) << 60, RLIM_INFINITY};
	struct rlimit old;

	assert_int_equal(getrlimit(RLIMIT_DATA, &old), 0);
	assert_int_equal(setrlimit(RLIMIT_DATA, &ample), 0);
	uint64_t left = memory_left(UINT64_MAX);

	assert_int_equal(setrlimit(RLIMIT_DATA, &old), 0);
	return ample.rlim_cur - left;
}

static void a_copy_of_the_file_leaves_no_large_stack(void **state)
{
	struct bench bench;
	struct store_file file;
	struct stat before, after;
	const struct id group = group_id(), peer = id_hash(bytes_of_text("me"));
	char path[256], directory[256];
	const char *sanitizers = getenv("SANITIZED");

	(void)state;
	if (sanitizers != NULL && *sanitizers != '\0')
		skip();
	allocator_tune();
	fill(&bench);
	bench_close(&bench);
	data_path(&bench, path);
	data_path(&bench, directory);
	assert_int_equal(stat(path, &before), 0);
	assert_int_equal(store_file_open(dirname(directory), &file), 0);
	uint64_t outside_heap = data_size() - mallinfo2().arena - mallinfo2().hblkhd;

	assert_int_equal(store_file_compact(&file, &group, &peer), 0);
	assert_in_range(data_size() - mallinfo2().arena - mallinfo2().hblkhd, 0, outside_heap + (1 << 20));
	assert_int_equal(stat(path, &after), 0);
	assert_int_not_equal(before.st_ino, after.st_ino);
	store_file_close(&file);
	bench_fini(&bench);
}

static void *allocate_sparse(void *blocks)
{
	for (size_t i = 0; i < SPARSE_BLOCKS; i++) {
		struct allocator_sparse sparse = allocator_sparse_begin();

		sched_yield();
		((void **)blocks)[i] = memory_new(LIST_SIZE);
		allocator_sparse_end(sparse);
	}
	return NULL;
}

static void lists_that_threads_allocate_at_once_are_not_resident(void **state)
{
	void *block[STORES][SPARSE_BLOCKS], *area[STORES];
	pthread_t thread[STORES];
	const char *sanitizers = getenv("SANITIZED");

	(void)state;
	if (sanitizers != NULL && *sanitizers != '\0')
		skip();
	allocator_tune();
	for (size_t i = 0; i < STORES; i++)
		area[i] = memory_resize(NULL, LIST_SIZE);
	for (size_t i = 1; i < STORES; i++)
		memory_free(area[i - 1]);
	size_t before = mallinfo2().hblks;

	for (size_t i = 0; i < STORES; i++)
		assert_int_equal(pthread_create(&thread[i], NULL, allocate_sparse, block[i]), 0);
	for (size_t i = 0; i < STORES; i++)
		assert_int_equal(pthread_join(thread[i], NULL), 0);
	assert_int_equal(mallinfo2().hblks, before + (allocator_has_heap() ? STORES * SPARSE_BLOCKS : 0));
	for (size_t i = 0; i < STORES; i++)
		for (size_t n = 0; n < SPARSE_BLOCKS; n++)
			memory_free(block[i][n]);
	memory_free(area[STORES - 1]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_open_store_is_small_in_a_recycled_heap),
		cmocka_unit_test(a_copy_of_the_file_leaves_no_large_stack),
		cmocka_unit_test(a_store_at_rest_holds_no_pages),
		cmocka_unit_test(lists_that_threads_allocate_at_once_are_not_resident),
		cmocka_unit_test(a_store_retains_no_buffers_of_its_writes),
		cmocka_unit_test(pages_are_released_within_a_transaction),
		cmocka_unit_test(pages_are_released_after_the_start),
		cmocka_unit_test(pages_are_released_after_a_snapshot_is_replaced),
		cmocka_unit_test(a_snapshot_is_read_on_demand),
		cmocka_unit_test(a_streamed_chunk_is_checked_at_the_start_and_when_it_is_read),
		cmocka_unit_test(reading_ahead_stops_at_a_damaged_chunk),
		cmocka_unit_test(reading_ahead_may_be_abandoned),
		cmocka_unit_test(a_large_file_is_mapped_with_room_to_grow),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
