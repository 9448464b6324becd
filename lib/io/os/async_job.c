/*
 * async_job.c - see async_job.h.
 *
 * A job is reference-counted: its thread holds one reference, and the loop's handle holds the other.
 */
#include "io/os/async_job.h"

#include <errno.h>

#include <uv.h>

#include "core/base/memory.h"

#define STACK_SIZE ((size_t)1 << 20) /* bytes; the default of 8 MiB would count against a resource limit */

struct async_job {
	const struct async_job_ops *ops;
	void *self;
	uv_thread_t thread;
	uv_async_t wakeup;   /* signalled by the thread */
	uv_mutex_t mutex;    /* protects the following fields */
	bool is_finished;
	bool is_abandoned;
	unsigned references;
};

static void release(struct async_job *async_job)
{
	bool is_last;

	uv_mutex_lock(&async_job->mutex);
	is_last = --async_job->references == 0;
	uv_mutex_unlock(&async_job->mutex);
	if (!is_last)
		return;
	uv_mutex_destroy(&async_job->mutex);
	memory_free(async_job);
}

static void in_thread(void *self)
{
	struct async_job *async_job = self;
	bool is_abandoned;

	async_job->ops->run(async_job->self);
	uv_mutex_lock(&async_job->mutex);
	async_job->is_finished = true;
	is_abandoned = async_job->is_abandoned;
	if (!is_abandoned)
		uv_async_send(&async_job->wakeup);    /* under the lock: afterwards the handle may be closed */
	uv_mutex_unlock(&async_job->mutex);
	if (is_abandoned)
		async_job->ops->drop(async_job->self);
	release(async_job);
}

static void on_closed(uv_handle_t *handle)
{
	release(handle->data);
}

static void on_wakeup(uv_async_t *wakeup)
{
	struct async_job *async_job = wakeup->data;
	const struct async_job_ops *ops = async_job->ops;
	void *self = async_job->self;

	uv_thread_join(&async_job->thread);         /* does not block for long: the thread is about to exit */
	uv_close((uv_handle_t *)wakeup, on_closed);
	ops->done(self);
}

struct async_job *async_job_start(uv_loop_t *loop, const struct async_job_ops *ops, void *self)
{
	struct async_job *async_job = memory_new(sizeof *async_job);
	int error;

	*async_job = (struct async_job){.ops = ops, .self = self, .references = 2};
	uv_mutex_init(&async_job->mutex);
	uv_async_init(loop, &async_job->wakeup, on_wakeup);
	async_job->wakeup.data = async_job;
	error = uv_thread_create_ex(&async_job->thread, &(uv_thread_options_t){UV_THREAD_HAS_STACK_SIZE, STACK_SIZE}, in_thread,
		async_job);
	if (error == 0)
		return async_job;
	async_job->references = 1;
	uv_close((uv_handle_t *)&async_job->wakeup, on_closed);
	errno = -error;
	return NULL;
}

void async_job_abandon(struct async_job *async_job)
{
	bool is_finished;

	if (!async_job)
		return;
	uv_mutex_lock(&async_job->mutex);
	async_job->is_abandoned = true;
	is_finished = async_job->is_finished;
	if (!is_finished)
		pthread_detach(async_job->thread); /* it will not be joined */
	uv_mutex_unlock(&async_job->mutex);
	if (is_finished) {
		uv_thread_join(&async_job->thread);
		async_job->ops->drop(async_job->self);     /* closing the handle cancels the pending wakeup */
	}
	uv_close((uv_handle_t *)&async_job->wakeup, on_closed);
}
