/* thread_pool.c - see thread_pool.h. */
#include "io/os/thread_pool.h"

#include <stdlib.h>

#include "core/base/check.h"

#define IDLE_MAX UINT64_C(10000000000) /* nanoseconds */

struct pool_thread {
	uv_thread_t id;
	uv_cond_t wakeup;
	struct thread_pool_task *task; /* NULL: idle */
	struct pool_thread *next_idle;
	enum { THREAD_UNUSED, THREAD_RUNNING, THREAD_JOINING } state;
};

static struct pool_state {
	uv_mutex_t mutex; /* protects the pool and its threads */
	struct pool_thread *idle; /* a stack, so that surplus threads stay idle and end */
	struct thread_pool_task *first, *last; /* that wait; only if no thread is idle */
	size_t threads;
	struct pool_thread thread[THREAD_POOL_MAX];
} pool;

static void release_thread(struct pool_thread *thread)
{
	uv_cond_destroy(&thread->wakeup);
	thread->state = THREAD_UNUSED;
	pool.threads--;
}

/* Gives the thread the oldest waiting task, or makes it idle. */
static void make_available(struct pool_thread *thread)
{
	thread->task = pool.first;
	if (thread->task) {
		pool.first = thread->task->next;
	} else {
		thread->next_idle = pool.idle;
		pool.idle = thread;
	}
}

static void remove_idle(const struct pool_thread *thread)
{
	struct pool_thread **link = &pool.idle;

	while (*link != thread)
		link = &(*link)->next_idle;
	*link = thread->next_idle;
}

/* Returns false if the thread is to end. */
static bool await_task(struct pool_thread *thread)
{
	while (!thread->task && thread->state == THREAD_RUNNING) {
		if (pool.threads == 1)
			uv_cond_wait(&thread->wakeup, &pool.mutex);
		else if (uv_cond_timedwait(&thread->wakeup, &pool.mutex, IDLE_MAX) != 0 && pool.threads > 1)
			break;
	}
	return thread->task != NULL;
}

static void run_thread(void *self)
{
	struct pool_thread *thread = self;

	uv_mutex_lock(&pool.mutex);
	while (await_task(thread)) {
		uv_mutex_unlock(&pool.mutex);
		thread->task->run(thread->task->self);
		uv_mutex_lock(&pool.mutex);
		uv_async_send(&thread->task->finished);
		make_available(thread);
	}
	if (thread->state == THREAD_RUNNING) {
		remove_idle(thread);
		pthread_detach(thread->id);
		release_thread(thread);
	}
	uv_mutex_unlock(&pool.mutex);
}

/* Call it with the mutex. Returns 0 or errno. */
static int add_thread(void)
{
	static const uv_thread_options_t options = {.flags = UV_THREAD_HAS_STACK_SIZE, .stack_size = THREAD_POOL_STACK};
	struct pool_thread *thread = pool.thread;

	ASSERT(pool.threads < THREAD_POOL_MAX);
	while (thread->state != THREAD_UNUSED)
		thread++;
	thread->state = THREAD_RUNNING;
	pool.threads++;
	ASSERT(uv_cond_init(&thread->wakeup) == 0);
	int error = -uv_thread_create_ex(&thread->id, &options, run_thread, thread);
	if (error != 0) {
		release_thread(thread);
		return error;
	}
	make_available(thread);
	return 0;
}

/* For leak checkers. A busy thread is not awaited, because its disk may hang. */
static void join_idle_threads(void)
{
	uv_mutex_lock(&pool.mutex);
	for (struct pool_thread *thread; (thread = pool.idle);) {
		remove_idle(thread);
		thread->state = THREAD_JOINING;
		uv_cond_signal(&thread->wakeup);
		uv_mutex_unlock(&pool.mutex);
		uv_thread_join(&thread->id);
		uv_mutex_lock(&pool.mutex);
		release_thread(thread);
	}
	uv_mutex_unlock(&pool.mutex);
}

/* Also for a child process, which inherits no thread. */
static void reset(void)
{
	pool = (struct pool_state){.threads = 0};
	ASSERT(uv_mutex_init(&pool.mutex) == 0);
}

static void initialize(void)
{
	reset();
	ASSERT(pthread_atfork(NULL, NULL, reset) == 0);
	(void)atexit(join_idle_threads);
}

static void on_closed(uv_handle_t *handle)
{
	struct thread_pool_task *task = handle->data;

	task->done(task->self);
}

/* The mutex makes the results of `run` visible, and ensures that its thread has let go of the handle. */
static void on_finished(uv_async_t *finished)
{
	uv_mutex_lock(&pool.mutex);
	uv_close((uv_handle_t *)finished, on_closed);
	uv_mutex_unlock(&pool.mutex);
}

void thread_pool_prepare(void)
{
	static uv_once_t once = UV_ONCE_INIT;

	uv_once(&once, initialize);
	uv_mutex_lock(&pool.mutex);
	int error = pool.threads == 0 ? add_thread() : 0;
	uv_mutex_unlock(&pool.mutex);
	if (error != 0)
		check_refused("start a thread", error);
}

void thread_pool_submit(uv_loop_t *loop, struct thread_pool_task *task, thread_pool_step *run, thread_pool_step *done,
	void *self)
{
	thread_pool_prepare();
	*task = (struct thread_pool_task){.run = run, .done = done, .self = self};
	ASSERT(uv_async_init(loop, &task->finished, on_finished) == 0);
	task->finished.data = task;
	uv_mutex_lock(&pool.mutex);
	struct pool_thread *thread = pool.idle;
	if (thread) {
		pool.idle = thread->next_idle;
		thread->task = task;
		uv_cond_signal(&thread->wakeup);
	} else {
		*(pool.first ? &pool.last->next : &pool.first) = task;
		pool.last = task;
		while (pool.first && pool.threads < THREAD_POOL_MAX && add_thread() == 0)
			continue;
	}
	uv_mutex_unlock(&pool.mutex);
}
