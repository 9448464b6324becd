/* disk_wait.c - see disk_wait.h. */
#include "cmd/shared/session/disk_wait.h"

#include <pthread.h>
#include <signal.h>
#include <time.h>

#include "cmd/shared/options/options.h"
#include "consensus/member/health.h"
#include "core/base/check.h"
#include "io/os/thread_pool.h"

#define SAMPLE_EVERY 1000 /* msec */
#define WORK_MIN (CLOCKS_PER_SEC / 100) /* CPU time in one sample that counts as work */

static struct {
	const char *path; /* NULL: there is no thread, or it must end */
	uv_thread_t thread;
	uv_mutex_t mutex;
	uv_cond_t ended;
} watch = {.mutex = PTHREAD_MUTEX_INITIALIZER};

/* Samples are counted instead of time, so that a process that was suspended does not blame its disk. */
static void run(void *unused)
{
	msec idle_for = 0;

	(void)unused;
	uv_mutex_lock(&watch.mutex);
	while (watch.path && idle_for < HEALTH_PATIENCE) {
		clock_t before = clock();

		if (uv_cond_timedwait(&watch.ended, &watch.mutex, SAMPLE_EVERY * UINT64_C(1000000)) == UV_ETIMEDOUT)
			idle_for = clock() - before < WORK_MIN ? idle_for + SAMPLE_EVERY : 0;
	}
	if (watch.path)
		warn("waiting for the disk of '%s' for %d s now: check that disk", watch.path, HEALTH_PATIENCE / 1000);
	uv_mutex_unlock(&watch.mutex);
}

void disk_wait_begin(const char *path)
{
	static const uv_thread_options_t options = {UV_THREAD_HAS_STACK_SIZE, THREAD_POOL_STACK};
	sigset_t all, before;

	ASSERT(!watch.path);
	if (!path || uv_cond_init(&watch.ended) != 0)
		return;
	watch.path = path;
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	if (uv_thread_create_ex(&watch.thread, &options, run, NULL) != 0) {
		watch.path = NULL;
		uv_cond_destroy(&watch.ended);
	}
	pthread_sigmask(SIG_SETMASK, &before, NULL);
}

void disk_wait_end(void)
{
	if (!watch.path)
		return;
	uv_mutex_lock(&watch.mutex);
	watch.path = NULL;
	uv_cond_signal(&watch.ended);
	uv_mutex_unlock(&watch.mutex);
	uv_thread_join(&watch.thread);
	uv_cond_destroy(&watch.ended);
}
