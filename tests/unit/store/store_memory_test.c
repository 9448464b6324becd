/*
 * store_memory_test.c - a store keeps little of its file in memory.
 */
#include "store_bench.h"

#define CHUNKS 70 /* enough for the pages to be released twice while they are read */
#define CHUNK_SIZE (64 * 1024)
#define RESIDENT_MAX 1024 /* KiB */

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

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(pages_are_released_after_the_start),
		cmocka_unit_test(pages_are_released_after_a_snapshot_is_replaced),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
