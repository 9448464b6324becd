/*
 * async_job_test.c - a job completes on the loop, or is dropped exactly once if it was abandoned.
 */
#include "io/os/async_job.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <uv.h>

struct work {
	uv_loop_t loop;
	uv_sem_t may_run, has_run, is_dropped;
	uv_thread_t run_thread, done_thread;
	int done, detach_state;
};

static void run(void *self)
{
	struct work *work = self;

	work->run_thread = uv_thread_self();
	uv_sem_wait(&work->may_run);
	uv_sem_post(&work->has_run);
}

static void done(void *self)
{
	struct work *work = self;

	work->done_thread = uv_thread_self();
	work->done++;
}

static void drop(void *self)
{
	struct work *work = self;
	pthread_attr_t attributes;

	pthread_getattr_np(pthread_self(), &attributes);
	pthread_attr_getdetachstate(&attributes, &work->detach_state);
	pthread_attr_destroy(&attributes);
	uv_sem_post(&work->is_dropped);
}

static const struct async_job_ops ops = {run, done, drop};

static void begin(struct work *work)
{
	*work = (struct work){.done = 0};
	uv_loop_init(&work->loop);
	uv_sem_init(&work->may_run, 0);
	uv_sem_init(&work->has_run, 0);
	uv_sem_init(&work->is_dropped, 0);
}

static void end(struct work *work)
{
	uv_run(&work->loop, UV_RUN_DEFAULT);
	assert_int_equal(uv_loop_close(&work->loop), 0);
	uv_sem_destroy(&work->may_run);
	uv_sem_destroy(&work->has_run);
	uv_sem_destroy(&work->is_dropped);
}

static void the_job_runs_in_a_thread_and_completes_on_the_loop(void **state)
{
	uv_thread_t here = uv_thread_self();
	struct work work;

	(void)state;
	begin(&work);
	assert_non_null(async_job_start(&work.loop, &ops, &work));
	uv_run(&work.loop, UV_RUN_NOWAIT);
	assert_int_equal(work.done, 0);
	uv_sem_post(&work.may_run);
	uv_run(&work.loop, UV_RUN_DEFAULT);
	assert_int_equal(work.done, 1);
	assert_true(uv_thread_equal(&work.done_thread, &here));
	assert_false(uv_thread_equal(&work.run_thread, &here));
	assert_int_not_equal(uv_sem_trywait(&work.is_dropped), 0);
	end(&work);
}

static void an_abandoned_job_is_dropped_once(void **state)
{
	struct async_job *async_job;
	struct work work;

	(void)state;
	for (int has_run = 0; has_run < 2; has_run++) {
		begin(&work);
		async_job = async_job_start(&work.loop, &ops, &work);
		if (has_run) {
			uv_sem_post(&work.may_run);
			uv_sem_wait(&work.has_run);
		}
		async_job_abandon(async_job);
		if (!has_run)
			uv_sem_post(&work.may_run);
		uv_sem_wait(&work.is_dropped);
		if (!has_run)
			assert_int_equal(work.detach_state, PTHREAD_CREATE_DETACHED);
		assert_int_equal(work.done, 0);
		end(&work);
		assert_int_equal(work.done, 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_job_runs_in_a_thread_and_completes_on_the_loop),
		cmocka_unit_test(an_abandoned_job_is_dropped_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
