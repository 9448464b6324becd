/*
 * allocator_test.c - freed memory is reused or returned to the kernel.
 */
#include "os/allocator.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <malloc.h>
#include <uv.h>

#include "base/memory.h"

#define BLOCKS 20000
#define BLOCK_SIZE 200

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
	assert_false(allocator_should_trim(&load, 5));    /* idle, but nothing was done */
	assert_false(allocator_should_trim(&load, 900));  /* busy */
	assert_false(allocator_should_trim(&load, 1000)); /* still busy */
	assert_true(allocator_should_trim(&load, 1002));
	assert_false(allocator_should_trim(&load, 1004));
	assert_false(allocator_should_trim(&load, 1500));
	assert_true(allocator_should_trim(&load, 1500));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(memory_from_another_thread_is_reused),
		cmocka_unit_test(a_trim_follows_work_once_the_process_is_idle),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
