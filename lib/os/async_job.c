/*
 * async_job.c - see async_job.h.
 *
 * A job is reference-counted: its thread holds one reference, and the loop's handle holds the other.
 */
#include "os/async_job.h"

#include <errno.h>
#include <stdbool.h>

#include <uv.h>

#include "base/memory.h"

struct errand {
	const struct errand_ops *ops;
	void *self;
	uv_thread_t thread;
	uv_async_t bell;             /* signalled by the thread */
	uv_mutex_t mutex;            /* protects the following fields */
	bool is_run;
	bool is_abandoned;
	unsigned holders;
};

static void let_go(struct errand *errand)
{
	bool is_last;

	uv_mutex_lock(&errand->mutex);
	is_last = --errand->holders == 0;
	uv_mutex_unlock(&errand->mutex);
	if (!is_last)
		return;
	uv_mutex_destroy(&errand->mutex);
	memory_free(errand);
}

static void in_thread(void *self)
{
	struct errand *errand = self;
	bool is_abandoned;

	errand->ops->run(errand->self);
	uv_mutex_lock(&errand->mutex);
	errand->is_run = true;
	is_abandoned = errand->is_abandoned;
	if (!is_abandoned)
		uv_async_send(&errand->bell);    /* under the lock: afterwards the handle may be closed */
	uv_mutex_unlock(&errand->mutex);
	if (is_abandoned)
		errand->ops->drop(errand->self);
	let_go(errand);
}

static void closed(uv_handle_t *handle)
{
	let_go(handle->data);
}

static void on_bell(uv_async_t *bell)
{
	struct errand *errand = bell->data;
	const struct errand_ops *ops = errand->ops;
	void *self = errand->self;

	uv_thread_join(&errand->thread);         /* does not block for long: the thread is about to exit */
	uv_close((uv_handle_t *)bell, closed);
	ops->done(self);
}

struct errand *errand_start(uv_loop_t *loop, const struct errand_ops *ops, void *self)
{
	struct errand *errand = memory_new(sizeof *errand);
	int error;

	*errand = (struct errand){.ops = ops, .self = self, .holders = 2};
	uv_mutex_init(&errand->mutex);
	uv_async_init(loop, &errand->bell, on_bell);
	errand->bell.data = errand;
	error = uv_thread_create(&errand->thread, in_thread, errand);
	if (error == 0)
		return errand;
	errand->holders = 1;
	uv_close((uv_handle_t *)&errand->bell, closed);
	errno = -error;
	return NULL;
}

void errand_abandon(struct errand *errand)
{
	bool is_run;

	if (!errand)
		return;
	uv_mutex_lock(&errand->mutex);
	errand->is_abandoned = true;
	is_run = errand->is_run;
	uv_mutex_unlock(&errand->mutex);
	if (is_run) {
		uv_thread_join(&errand->thread);
		errand->ops->drop(errand->self);     /* closing the handle cancels the pending wakeup */
	}
	uv_close((uv_handle_t *)&errand->bell, closed);
}
