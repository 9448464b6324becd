/* thread_pool_test.c - blocked tasks delay no other, up to the limit of threads. */
#include "io/os/thread_pool.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define BEYOND 10 /* tasks above the limit */
#define REPEATS 100

static struct {
	uv_loop_t loop;
	uv_sem_t has_started, may_end;
	uv_thread_t thread[REPEATS];
	struct thread_pool_task task[THREAD_POOL_MAX + BEYOND];
	int done;
} scene;

static int set_up(void **state)
{
	(void)state;
	scene.done = 0;
	return uv_loop_init(&scene.loop) | uv_sem_init(&scene.has_started, 0) | uv_sem_init(&scene.may_end, 0);
}

static int tear_down(void **state)
{
	(void)state;
	uv_sem_destroy(&scene.has_started);
	uv_sem_destroy(&scene.may_end);
	return uv_loop_close(&scene.loop);
}

static void block(void *self)
{
	(void)self;
	uv_sem_post(&scene.has_started);
	uv_sem_wait(&scene.may_end);
}

static void count(void *self)
{
	(void)self;
	scene.done++;
}

static void tasks_run_at_once_up_to_the_limit_and_the_rest_follow(void **state)
{
	(void)state;
	for (int i = 0; i < THREAD_POOL_MAX + BEYOND; i++)
		thread_pool_submit(&scene.loop, &scene.task[i], block, count, NULL);
	for (int i = 0; i < THREAD_POOL_MAX; i++)
		uv_sem_wait(&scene.has_started);
	for (int i = 0; i < BEYOND; i++) {
		assert_int_equal(uv_sem_trywait(&scene.has_started), UV_EAGAIN);
		uv_sem_post(&scene.may_end);
		uv_sem_wait(&scene.has_started);
	}
	assert_int_equal(scene.done, 0);
	for (int i = 0; i < THREAD_POOL_MAX; i++)
		uv_sem_post(&scene.may_end);
	uv_run(&scene.loop, UV_RUN_DEFAULT);
	assert_int_equal(scene.done, THREAD_POOL_MAX + BEYOND);
}

static void note_thread(void *self)
{
	(void)self;
	scene.thread[scene.done] = uv_thread_self();
}

static void submit_again(void *task)
{
	if (++scene.done < REPEATS)
		thread_pool_submit(&scene.loop, task, note_thread, submit_again, task);
}

static void consecutive_tasks_use_one_thread(void **state)
{
	uv_thread_t own = uv_thread_self();

	(void)state;
	thread_pool_submit(&scene.loop, scene.task, note_thread, submit_again, scene.task);
	uv_run(&scene.loop, UV_RUN_DEFAULT);
	assert_false(uv_thread_equal(&own, &scene.thread[0]));
	for (int i = 1; i < REPEATS; i++)
		assert_true(uv_thread_equal(&scene.thread[i], &scene.thread[0]));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(consecutive_tasks_use_one_thread, set_up, tear_down),
		cmocka_unit_test_setup_teardown(tasks_run_at_once_up_to_the_limit_and_the_rest_follow, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
