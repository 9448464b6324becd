/*
 * thread_pool.h - runs disk I/O outside the event loop.
 *
 * libuv's pool has a fixed size, so a few slow syncs would delay all others. This pool starts a thread whenever none is idle,
 * and ends those that stay idle. A task waits only at THREAD_POOL_MAX, or if the system refuses a further thread.
 */
#ifndef OS_THREAD_POOL_H
#define OS_THREAD_POOL_H

#include <uv.h>

#define THREAD_POOL_MAX 256 /* threads of one process */
#define THREAD_POOL_STACK ((size_t)256 * 1024) /* bytes; stacks count against the limits of data and address space */

typedef void thread_pool_step(void *self);

/* The members are private. */
struct thread_pool_task {
	thread_pool_step *run, *done;
	void *self;
	uv_async_t finished;
	struct thread_pool_task *next;
};

/* Starts the first thread, which never ends, so that no later task can fail. If that is refused, calls check_refused. */
void thread_pool_prepare(void);
/*
 * Calls thread_pool_prepare, `run` in a thread, and then `done` on the loop, which stays alive until then. `task` is borrowed
 * until `done`, which may free or submit it again. `run` does not depend on the loop, so the caller may block on its result.
 */
void thread_pool_submit(uv_loop_t *loop, struct thread_pool_task *task, thread_pool_step *run, thread_pool_step *done,
	void *self);

#endif
