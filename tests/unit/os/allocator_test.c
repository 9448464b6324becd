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

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(memory_from_another_thread_is_reused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
