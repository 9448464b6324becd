/*
 * log_queue.c - see log_queue.h.
 *
 * The caller waits briefly for its line, so that the log keeps its order with stdout and survives a crash while the reader
 * keeps up. That wait has a budget, which a slow reader cannot exceed.
 */
#include "io/os/log_queue.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <uv.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/os/thread_pool.h"

#define NSEC_PER_MSEC 1000000ull
#define WAIT_BUDGET (50 * NSEC_PER_MSEC) /* in each period */
#define WAIT_PERIOD (1000 * NSEC_PER_MSEC)
#define NOTE_SIZE 256

struct log_line {
	struct log_line *next;
	uint64_t dropped_before;
	size_t size;
	uint8_t text[];
};

static struct {
	pid_t owner; /* the process that has the thread; 0: writes block */
	log_queue_describe *describe;
	uv_thread_t thread;
	uint64_t unreported; /* lines that were dropped or whose write failed; only for that thread */
	uv_mutex_t mutex; /* protects the following fields */
	uv_cond_t filled, drained;
	struct log_line *first, **last; /* a line stays here until it is written */
	size_t size;
	uint64_t dropped; /* since the last queued line */
	uint64_t period_ends, waited;
	bool is_finishing;
} queue;

/* Another process may have made the descriptor non-blocking. */
static bool write_all(struct bytes text)
{
	for (size_t done = 0; done < text.size;) {
		ssize_t size = write(STDERR_FILENO, text.data + done, text.size - done);

		if (size > 0)
			done += (size_t)size;
		else if (size < 0 && errno == EAGAIN)
			(void)poll(&(struct pollfd){.fd = STDERR_FILENO, .events = POLLOUT}, 1, -1);
		else if (size == 0 || errno != EINTR)
			return false;
	}
	return true;
}

static void append(struct bytes text)
{
	struct log_line *line = memory_new(sizeof *line + text.size);

	line->dropped_before = queue.dropped;
	line->size = text.size;
	memcpy(line->text, text.data, text.size);
	*queue.last = line;
	queue.last = &line->next;
	queue.size += text.size;
	queue.dropped = 0;
	uv_cond_signal(&queue.filled);
}

static void write_first(void)
{
	struct log_line *line = queue.first;
	char note[NOTE_SIZE];

	uv_mutex_unlock(&queue.mutex);
	queue.unreported += line->dropped_before;
	if (queue.unreported > 0) {
		queue.describe(queue.unreported, note, sizeof note);
		if (write_all(bytes_of_text(note)))
			queue.unreported = 0;
	}
	queue.unreported += !write_all(bytes_of(line->text, line->size));
	uv_mutex_lock(&queue.mutex);
	queue.size -= line->size;
	queue.first = line->next;
	memory_free(line);
	if (queue.first)
		return;
	queue.last = &queue.first;
	if (queue.dropped > 0)
		append(bytes_of_text(""));
	else
		uv_cond_broadcast(&queue.drained);
}

static void run(void *unused)
{
	(void)unused;
	uv_mutex_lock(&queue.mutex);
	while (queue.first || !queue.is_finishing) {
		if (queue.first)
			write_first();
		else
			uv_cond_wait(&queue.filled, &queue.mutex);
	}
	uv_mutex_unlock(&queue.mutex);
}

static void await_drained(uint64_t until)
{
	for (uint64_t now = uv_hrtime(); queue.first && now < until; now = uv_hrtime())
		(void)uv_cond_timedwait(&queue.drained, &queue.mutex, until - now);
}

static void await_within_budget(void)
{
	uint64_t now = uv_hrtime();

	if (now >= queue.period_ends) {
		queue.period_ends = now + WAIT_PERIOD;
		queue.waited = 0;
	}
	if (queue.waited >= WAIT_BUDGET)
		return;
	await_drained(now + WAIT_BUDGET - queue.waited);
	queue.waited += uv_hrtime() - now;
}

void log_queue_start(log_queue_describe *describe)
{
	sigset_t all, before;
	int error;

	if (queue.owner != 0)
		return;
	queue.describe = describe;
	queue.last = &queue.first;
	ASSERT(uv_mutex_init(&queue.mutex) == 0 && uv_cond_init(&queue.filled) == 0 && uv_cond_init(&queue.drained) == 0);
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	error = uv_thread_create_ex(&queue.thread, &(uv_thread_options_t){UV_THREAD_HAS_STACK_SIZE, THREAD_POOL_STACK}, run,
		NULL);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (error != 0)
		check_refused("start the thread of the log", -error);
	queue.owner = getpid();
	(void)atexit(log_queue_finish);
}

static void enqueue(struct bytes text, bool is_error)
{
	bool was_idle;

	uv_mutex_lock(&queue.mutex);
	was_idle = !queue.first;
	if (was_idle || queue.size + text.size <= LOG_QUEUE_MAX + (is_error ? LOG_QUEUE_RESERVE : 0))
		append(text);
	else
		queue.dropped++;
	if (was_idle)
		await_within_budget();
	uv_mutex_unlock(&queue.mutex);
}

void log_queue_write(struct bytes text, bool is_error)
{
	int reason = errno;

	if (queue.owner == getpid())
		enqueue(text, is_error);
	else if (queue.owner == 0 || poll(&(struct pollfd){.fd = STDERR_FILENO, .events = POLLOUT}, 1, 0) == 1)
		(void)write_all(text);
	errno = reason;
}

void log_queue_finish(void)
{
	bool is_drained;

	if (queue.owner != getpid())
		return;
	uv_mutex_lock(&queue.mutex);
	queue.is_finishing = true;
	uv_cond_signal(&queue.filled);
	await_drained(uv_hrtime() + LOG_QUEUE_EXIT_WAIT * NSEC_PER_MSEC);
	is_drained = !queue.first;
	uv_mutex_unlock(&queue.mutex);
	if (is_drained)
		uv_thread_join(&queue.thread);
	queue.owner = -1; /* later lines are written as in a child */
}
