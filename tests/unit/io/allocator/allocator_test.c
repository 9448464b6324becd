/*
 * allocator_test.c - freed memory is reused or returned to the kernel.
 */
#include "io/allocator/allocator.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>
#include <uv.h>

#include "core/base/memory.h"
#include "io/allocator/allocator_turn.h"
#include "io/allocator/allocator_watch.h"

#define MIB (UINT64_C(1) << 20)
#define BLOCKS 20000
#define BLOCK_SIZE 200
#define AREAS 4000
#define AREA_SIZE ((size_t)28000)
#define LARGE_BLOCKS 200
#define LARGE_SIZE ((size_t)1000000)

static void allocate_all(void *self)
{
	void **block = self;

	for (size_t i = 0; i < BLOCKS; i++)
		block[i] = memory_resize(NULL, BLOCK_SIZE);
}

static void memory_from_another_thread_is_reused(void **state)
{
	(void)state;
#ifdef __GLIBC__
	static void *block[BLOCKS];
	uv_thread_t thread;
	size_t before;

	allocator_tune();
	assert_int_equal(uv_thread_create(&thread, allocate_all, block), 0);
	assert_int_equal(uv_thread_join(&thread), 0);
	before = mallinfo2().arena;
	for (size_t i = 0; i < BLOCKS; i += 2) /* all at once: the thread's cache would pass on single blocks */
		memory_free(block[i]);
	for (size_t i = 0; i < BLOCKS; i += 2)
		block[i] = memory_resize(NULL, BLOCK_SIZE);
	assert_true(mallinfo2().arena <= before + BLOCKS * BLOCK_SIZE / 4);
	for (size_t i = 0; i < BLOCKS; i++)
		memory_free(block[i]);
#else
	skip();
#endif
}

static void a_trim_follows_work_once_the_process_is_idle(void **state)
{
	struct allocator_load load = {0};

	(void)state;
	assert_false(allocator_trim_is_due(&load, 5));    /* idle, but nothing was done */
	assert_false(allocator_trim_is_due(&load, 900));  /* busy */
	assert_false(allocator_trim_is_due(&load, 1000)); /* still busy */
	assert_true(allocator_trim_is_due(&load, 1002));
	assert_false(allocator_trim_is_due(&load, 1004));
	assert_false(allocator_trim_is_due(&load, 1500));
	assert_true(allocator_trim_is_due(&load, 1500));
}

static void a_process_that_is_never_quiet_trims_once_after_a_burst(void **state)
{
	struct allocator_load load = {0};

	(void)state;
	assert_false(allocator_trim_is_due(&load, 900));
	assert_false(allocator_trim_is_due(&load, 1000));
	assert_true(allocator_trim_is_due(&load, 1100));
	for (msec cpu_time = 1200; cpu_time < 3000; cpu_time += 100)
		assert_false(allocator_trim_is_due(&load, cpu_time));
}

/* Counts the blocks whose middle page is mapped and resident. */
static size_t count_resident(uint8_t *const *block, size_t blocks, size_t size)
{
	size_t count = 0;

	for (size_t i = 0; i < blocks; i++) {
		uint8_t *middle = block[i] + size / 2, status = 0;

		if (mincore(middle - (uintptr_t)middle % (size_t)sysconf(_SC_PAGESIZE), 1, &status) == 0)
			count += status & 1;
	}
	return count;
}

/* Only the second half of the blocks is resident, as if an earlier trim had released the first. */
static void check_trim(bool is_at_heap_end)
{
	struct allocator_trim trim = {0};
	struct allocator_load load = {0};
	uint8_t *block[LARGE_BLOCKS + 1];
	size_t resident = LARGE_BLOCKS / 2;
	bool has_more;

	allocator_tune();
	assert_false(allocator_trim_is_due(&load, 1));
	for (size_t i = 0; i <= LARGE_BLOCKS; i++)
		block[i] = memset(memory_resize(NULL, LARGE_SIZE), 1, i < LARGE_BLOCKS / 2 ? 1 : LARGE_SIZE);
	has_more = mallinfo2().arena >= LARGE_BLOCKS * LARGE_SIZE; /* false if a sanitizer replaces glibc's malloc */
	for (size_t i = 0; i < LARGE_BLOCKS + (size_t)is_at_heap_end; i++)
		memory_free(block[i]);
	allocator_trim_begin(&trim);
	while (has_more) {
		size_t before = resident;

		has_more = allocator_trim_step(&trim, &load);
		resident = count_resident(block, LARGE_BLOCKS, LARGE_SIZE);
		assert_true(resident + LARGE_BLOCKS / 4 > before);
		assert_true(has_more || (resident <= 1 && load.trimmed > 0));
	}
	assert_null(trim.blocks);
	if (is_at_heap_end)
		return;
	assert_int_equal(block[LARGE_BLOCKS][0], 1);
	memory_free(block[LARGE_BLOCKS]);
}

static void each_step_of_a_trim_releases_a_part_of_the_free_memory(void **state)
{
	(void)state;
	check_trim(false);
	check_trim(true);
}

static void many_small_areas_are_released_in_steps_too(void **state)
{
	static uint8_t *area[AREAS], *separator[AREAS];
	struct allocator_trim trim = {0};
	struct allocator_load load = {0};
	size_t resident = AREAS;
	bool has_more;

	(void)state;
	for (size_t i = 0; i < AREAS; i++) {
		area[i] = memset(memory_resize(NULL, AREA_SIZE), 1, AREA_SIZE);
		separator[i] = memory_resize(NULL, AREA_SIZE);
	}
	has_more = mallinfo2().arena >= AREAS * AREA_SIZE && (size_t)sysconf(_SC_PAGESIZE) < AREA_SIZE / 4;
	for (size_t i = 0; i < AREAS; i++)
		memory_free(area[i]);
	allocator_trim_begin(&trim);
	while (has_more) {
		size_t before = resident;

		has_more = allocator_trim_step(&trim, &load);
		resident = count_resident(area, AREAS, AREA_SIZE);
		assert_true(resident + AREAS / 2 > before);
		assert_true(has_more || resident < AREAS / 100);
	}
	for (size_t i = 0; i < AREAS; i++)
		memory_free(separator[i]);
}

static void a_trim_holds_no_memory_near_a_resource_limit(void **state)
{
	const size_t size = (size_t)64 << 20;
	void *used = memset(memory_resize(NULL, size), 1, size);
	const struct mallinfo2 heap = mallinfo2();
	struct allocator_trim trim = {0};
	struct rlimit old;

	(void)state;
	assert_int_equal(getrlimit(RLIMIT_DATA, &old), 0);
	if (heap.arena + heap.hblkhd >= size) { /* false if a sanitizer replaces glibc's malloc */
		assert_int_equal(setrlimit(RLIMIT_DATA, &(struct rlimit){heap.arena + heap.hblkhd + size, old.rlim_max}), 0);
		allocator_trim_begin(&trim);
		assert_false(allocator_trim_step(&trim, &(struct allocator_load){0}));
		assert_int_equal(setrlimit(RLIMIT_DATA, &old), 0);
	}
	memory_free(used);
}

static void a_trim_is_due_before_the_limit_and_again_only_after_growth(void **state)
{
	struct allocator_watch watch = {.limit = 120 * MIB};

	(void)state;
	assert_false(allocator_watch_update(&watch, 0, 79 * MIB));
	assert_true(allocator_watch_update(&watch, 1, 80 * MIB));
	assert_false(allocator_watch_update(&watch, 2, 89 * MIB)); /* the trim has released nothing */
	assert_true(allocator_watch_update(&watch, 3, 90 * MIB));
	assert_false(allocator_watch_update(&watch, 4, 30 * MIB));
	assert_true(allocator_watch_update(&watch, 5, 80 * MIB));
	assert_true(allocator_watch_update(&watch, 6, 320 * MIB));
	assert_false(allocator_watch_update(&watch, 7, 329 * MIB));
}

static void a_distant_limit_is_rarely_measured(void **state)
{
	struct allocator_watch watch = {.limit = 16384 * MIB};

	(void)state;
	assert_false(allocator_watch_update(&watch, 0, 100 * MIB));
	assert_true(watch.due > 5000);
}

/* No block fits the areas that the previous ones have left. */
static void free_areas_do_not_add_up_to_the_limit(void **state)
{
	static void *separator[LARGE_BLOCKS];
	struct allocator_watch watch = {0};
	struct allocator_trim trim = {0};
	const char *sanitizers = getenv("SANITIZED");

	(void)state;
	if (sanitizers != NULL && *sanitizers != '\0')
		skip();
	malloc_trim(0);
	allocator_watch_set_limit(&watch, 64 * MIB);
	assert_int_equal(prctl(PR_GET_THP_DISABLE, 0, 0, 0, 0), 1);
	for (size_t i = 0; i < LARGE_BLOCKS; i++) {
		size_t size = LARGE_SIZE + i * 4096;

		separator[i] = memory_resize(memset(memory_resize(NULL, size), 1, size), 16);
		if (allocator_watch_is_due(&watch, (msec)i))
			allocator_watch_trim(&watch, &trim);
		assert_in_range(allocator_resident(), 1, watch.limit);
	}
	for (size_t i = 0; i < LARGE_BLOCKS; i++)
		memory_free(separator[i]);
}

static void an_overdue_turn_stops_no_other_thread(void **state)
{
	(void)state;
	assert_true(allocator_turn_take(TURN_COPY));
	assert_false(allocator_turn_take(TURN_COPY));
	assert_true(allocator_turn_take(TURN_SPARSE));
	allocator_turn_end(TURN_SPARSE);
	allocator_turn_end(TURN_COPY);
	assert_true(allocator_turn_take(TURN_COPY));
	allocator_turn_end(TURN_COPY);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_process_that_is_never_quiet_trims_once_after_a_burst),
		cmocka_unit_test(each_step_of_a_trim_releases_a_part_of_the_free_memory),
		cmocka_unit_test(memory_from_another_thread_is_reused),
		cmocka_unit_test(many_small_areas_are_released_in_steps_too),
		cmocka_unit_test(a_trim_follows_work_once_the_process_is_idle),
		cmocka_unit_test(a_trim_holds_no_memory_near_a_resource_limit),
		cmocka_unit_test(a_trim_is_due_before_the_limit_and_again_only_after_growth),
		cmocka_unit_test(a_distant_limit_is_rarely_measured),
		cmocka_unit_test(free_areas_do_not_add_up_to_the_limit),
		cmocka_unit_test(an_overdue_turn_stops_no_other_thread),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
