/*
 * async_job.h - runs blocking work in its own thread, and reports its completion on the event loop.
 *
 *     async_job_start ---> run(self), in the thread ---> done(self), on the loop
 *        async_job_abandon ----------------------\---> drop(self), in the thread or immediately
 */
#ifndef OS_ASYNC_JOB_H
#define OS_ASYNC_JOB_H

struct uv_loop_s;
struct async_job;

struct async_job_ops {
	void (*run)(void *self);         /* must share no state with the loop until it returns */
	void (*done)(void *self);        /* the job handle is no longer valid */
	void (*drop)(void *self);        /* called instead of `done` if the job was abandoned */
};

/* `ops` is borrowed. Returns NULL and sets errno if the thread cannot be created. */
struct async_job *async_job_start(struct uv_loop_s *loop, const struct async_job_ops *ops, void *self);
/* Does not interrupt `run`. The loop must run once more to close the handle. Accepts NULL. */
void async_job_abandon(struct async_job *async_job);

#endif
