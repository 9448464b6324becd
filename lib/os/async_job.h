/*
 * async_job.h - work that takes long, in a thread of its own: the loop goes on, and hears when it is done.
 *
 *     errand_start ---> run(self), in the thread ---> done(self), on the loop
 *          errand_abandon ----------------------\---> drop(self), in the thread or at once
 */
#ifndef RUNTIME_ERRAND_H
#define RUNTIME_ERRAND_H

struct uv_loop_s;
struct errand;

struct errand_ops {
	void (*run)(void *self);         /* shares nothing with the loop until it returns */
	void (*done)(void *self);        /* the errand is gone by then */
	void (*drop)(void *self);        /* in place of `done`: nobody waits for it any more */
};

/* ops are borrowed. NULL: there can be no thread, and errno says why. */
struct errand *errand_start(struct uv_loop_s *loop, const struct errand_ops *ops, void *self);
/* The loop must run once more. `run` goes on to its end, or to that of the process. NULL is fine. */
void errand_abandon(struct errand *errand);

#endif
