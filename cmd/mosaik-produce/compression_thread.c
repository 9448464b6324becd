/* compression_thread.c - see compression_thread.h. */
#include "cmd/mosaik-produce/compression_thread.h"

#include "core/base/memory.h"
#include "io/os/thread_pool.h"
#include "io/runtime/runtime.h"
#include "streams/records/compressor.h"

struct compression_task {
	struct thread_pool_task work;
	struct compression_job *job;
	enum { COMPRESSION_RUNNING, COMPRESSION_FINISHED, COMPRESSION_ABANDONED } state; /* used only on the loop */
};

static void free_task(struct compression_task *task)
{
	compression_job_free(task->job);
	memory_free(task);
}

static void run(void *self)
{
	compression_job_run(((struct compression_task *)self)->job);
}

static void on_done(void *self)
{
	struct compression_task *task = self;

	if (task->state == COMPRESSION_ABANDONED)
		free_task(task);
	else
		task->state = COMPRESSION_FINISHED;
}

void compression_thread_turn(struct compression_thread *thread, struct runtime *runtime, struct producer *producer)
{
	if (thread->task != NULL && thread->task->state == COMPRESSION_FINISHED) {
		node_finish_compression(runtime_node(runtime), producer, thread->task->job);
		compression_thread_close(thread);
	}
	struct compression_job *job = producer_take_job(producer);

	if (job == NULL)
		return;
	thread->task = memory_new(sizeof *thread->task);
	*thread->task = (struct compression_task){.job = job, .state = COMPRESSION_RUNNING};
	thread_pool_submit(runtime_loop(runtime), &thread->task->work, run, on_done, thread->task);
}

void compression_thread_close(struct compression_thread *thread)
{
	if (thread->task != NULL && thread->task->state == COMPRESSION_RUNNING)
		thread->task->state = COMPRESSION_ABANDONED;
	else if (thread->task != NULL)
		free_task(thread->task);
	thread->task = NULL;
}
