/* background_scan.c - see background_scan.h. */
#include "disk/inotify/background_scan.h"

#include "io/os/thread_pool.h"

struct background_scan {
	struct thread_pool_task task;
	uv_sem_t has_run;
	struct follower *follower;
	struct watched_files *files;
	msec now;
	unsigned references; /* of the owner and the pool; only the loop uses it */
};

static void run(void *self)
{
	struct background_scan *scan = self;

	follower_turn(scan->follower, scan->now);
	uv_sem_post(&scan->has_run);
}

static void release(void *self)
{
	struct background_scan *scan = self;

	if (--scan->references > 0)
		return;
	uv_sem_destroy(&scan->has_run);
	memory_free(scan);
}

struct background_scan *background_scan_start(uv_loop_t *loop, msec now, struct follower *follower, struct watched_files *files)
{
	struct background_scan *scan = memory_new(sizeof *scan);

	*scan = (struct background_scan){.follower = follower, .files = files, .now = now, .references = 2};
	int error = uv_sem_init(&scan->has_run, 0);
	ASSERT(error == 0);
	watched_files_pause(files);
	thread_pool_submit(loop, &scan->task, run, release, scan);
	return scan;
}

bool background_scan_is_done(const struct background_scan *scan)
{
	return scan->references == 1;
}

bool background_scan_finish(struct background_scan *scan)
{
	struct watched_files *files = scan->files;

	if (!background_scan_is_done(scan))
		watched_files_cancel(files);
	uv_sem_wait(&scan->has_run);
	release(scan);
	watched_files_resume(files);
	return !watched_files_was_cancelled(files);
}
