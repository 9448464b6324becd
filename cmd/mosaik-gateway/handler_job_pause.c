/* handler_job_pause.c - `pause` of a queue with `wait`: it is answered when no job runs. */
#include <inttypes.h>

#include "cmd/mosaik-gateway/handlers.h"
#include "stores/collections/pqueue_control.h"

static void step(struct task *task)
{
	bool is_committed = task->effect == API_MAYBE_APPLIED;

	task_extend(task);
	if (task_is_unwanted(task)) {
		task_finish(task);
	} else if (is_committed) {
		pqueue_get_pause(&task->command);
		task_query(task, SNAPSHOT_NONE);
	} else {
		pqueue_pause(&task->command);
		task_propose(task);
	}
}

static void on_pause(struct task *task, const struct result *pause)
{
	if (pause->outcome != OUTCOME_DONE) {
		api_fail(&task->error, 409, "mismatch", "the queue was resumed during the wait, so jobs may run");
	} else if (pause->count > 0 && task_now(task) < task_waits_until(task)) {
		task->resume_at = msec_min(task_now(task) + PQUEUE_PAUSE_POLL, task_waits_until(task));
		return;
	} else if (pause->count > 0) {
		api_fail(&task->error, 504, "deadline", "the queue is paused, but %" PRIu64 " of its jobs still run",
			pause->count);
	}
	task_finish(task);
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct result result;

	task->effect = API_MAYBE_APPLIED; /* no later failure may claim that the pause was not applied */
	if (result_decode(answer->bytes, &result) != OK || outcome_is_refusal(result.outcome))
		task_fail(task, ERROR_MALFORMED);
	else if (task->user.call.request.kind == REQUEST_QUERY)
		on_pause(task, &result);
}

const struct task_handler handler_job_pause = {.step = step, .on_answer = on_answer};
