/* disk_wait.c - see disk_wait.h. */
#include "io/os/disk_wait.h"

#include <signal.h>
#include <sys/resource.h>
#include <time.h>

#include "core/base/check.h"
#include "io/os/thread_pool.h"

#define PATIENCE 6 /* samples of one second; as long as a running node waits before it reports a disk */
#define PROCESSES_MIN 16 /* under a lower ulimit -u, the thread could displace one that the start needs */
#define NSEC_PER_SAMPLE UINT64_C(1000000000)
#define WORK_MIN (CLOCKS_PER_SEC / 100) /* CPU time in one sample that counts as work */

static struct {
	const char *path; /* NULL: there is no thread, or it must end */
	disk_wait_warning *warn;
	uv_thread_t thread;
	uv_mutex_t mutex;
	uv_cond_t ended;
} watch;

/* Samples are counted instead of time, so that a process that was suspended does not blame its disk. */
static void run(void *unused)
{
	int idle_for = 0;

	(void)unused;
	uv_mutex_lock(&watch.mutex);
	while (watch.path && idle_for < PATIENCE) {
		clock_t before = clock();

		if (uv_cond_timedwait(&watch.ended, &watch.mutex, NSEC_PER_SAMPLE) == UV_ETIMEDOUT)
			idle_for = clock() - before < WORK_MIN ? idle_for + 1 : 0;
	}
	if (watch.path)
		watch.warn("waiting for the disk of '%s' for %d s now: check that disk", watch.path, PATIENCE);
	uv_mutex_unlock(&watch.mutex);
}

static void release(void)
{
	uv_cond_destroy(&watch.ended);
	uv_mutex_destroy(&watch.mutex);
}

void disk_wait_begin(const char *path, disk_wait_warning *warn)
{
	static const uv_thread_options_t options = {UV_THREAD_HAS_STACK_SIZE, THREAD_POOL_STACK};
	struct rlimit processes;
	sigset_t all, before;

	ASSERT(!watch.path);
	if (!path || getrlimit(RLIMIT_NPROC, &processes) != 0 || processes.rlim_cur < PROCESSES_MIN)
		return;
	ASSERT(uv_mutex_init(&watch.mutex) == 0 && uv_cond_init(&watch.ended) == 0);
	watch.path = path;
	watch.warn = warn;
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	if (uv_thread_create_ex(&watch.thread, &options, run, NULL) != 0) {
		watch.path = NULL;
		release();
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
	release();
}
