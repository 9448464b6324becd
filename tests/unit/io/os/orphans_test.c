/*
 * orphans_test.c - a forked child can allocate memory while another thread of its parent does.
 */
#include "io/os/orphans.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "core/base/memory.h"

#define FORKS 100
#define PATIENCE 60 /* seconds; reached only if a child hangs */

static atomic_bool is_done;

/* Large blocks bypass the allocator's per-thread cache, so they need its lock. */
static void allocate(void)
{
	memory_free(memory_resize(NULL, (size_t)1 << 18));
}

static void keep_allocating(void *unused)
{
	(void)unused;
	while (!atomic_load(&is_done))
		allocate();
}

static void a_child_inherits_no_lock_of_the_allocator(void **state)
{
	uv_thread_t thread;
	int status = 0;

	(void)state;
	assert_int_equal(uv_thread_create(&thread, keep_allocating, NULL), 0);
	for (int i = 0; i < FORKS && status == 0; i++) {
		pid_t child = orphans_fork();

		if (child == 0) {
			alarm(PATIENCE);
			(void)memory_resize(NULL, (size_t)1 << 18);
			_exit(EXIT_SUCCESS);
		}
		if (child < 0 || waitpid(child, &status, 0) != child)
			status = -1;
		orphans_waited(child > 0 ? child : 0);
	}
	atomic_store(&is_done, true);
	uv_thread_join(&thread);
	assert_int_equal(status, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_child_inherits_no_lock_of_the_allocator)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
