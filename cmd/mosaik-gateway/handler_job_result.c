/* handler_job_result.c - `result` of a job. With `wait`, it follows the job's changes until the job has ended. */
#include "cmd/mosaik-gateway/handlers.h"
#include "program/api/api_operands.h"
#include "program/verbs/job_text.h"
#include "stores/outcomes/outcome_wire.h"

struct result_task {
	struct buffer key;
	bool may_have_ended; /* since the last query was sent */
};

static void start(struct task *task)
{
	struct result_task *self = task->state;

	buffer_clear(&self->key);
	self->may_have_ended = true;
	if (!api_operands_part(&task->request.member[API_KEY], task_shape(task), PART_KEY, &self->key, &task->error)) {
		task_finish(task);
	} else if (!channel_has_capabilities(task->user.channel, SKILL_V0_9)) {
		task_fail(task, ERROR_OLDER_MEMBER);
	} else if (api_request_waits(&task->request)) {
		group_client_follow(&task->user.channel->client, FOLLOW_ALL_CHANGES, 0, buffer_bytes(&self->key));
		channel_touch(task->user.channel);
	}
}

/* A last query at the end of the wait tells an unfinished job from an unreachable queue. */
static void step(struct task *task)
{
	struct result_task *self = task->state;

	if (task_is_unwanted(task)) {
		task_finish(task);
	} else if (self->may_have_ended || task_now(task) >= task_waits_until(task)) {
		self->may_have_ended = false;
		task_extend(task);
		outcome_get_job(&task->command, buffer_bytes(&self->key));
		task_query(task, SNAPSHOT_NONE);
	} else {
		task_wake_at(task, task_waits_until(task));
	}
}

static void on_job(struct task *task, const struct job_view *job)
{
	enum job_ending ending = job_view_ending(job);

	if (ending == JOB_HAS_NOT_ENDED && task_now(task) < task_waits_until(task))
		return;
	if (ending == JOB_HAS_NOT_ENDED)
		api_fail(&task->error, 504, "deadline", "the job has not finished yet");
	else
		job_text_put_json(job, &task->output);
	if (ending == JOB_ENDED_FAILED)
		api_fail(&task->error, 409, "failed", "the job has failed");
	task_finish(task);
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct result result;
	struct job_view job;

	if (result_decode(answer->bytes, &result) != OK ||
		(result.outcome != OUTCOME_NOTHING && !job_view_read(task_shape(task), &result, &job))) {
		task_fail(task, ERROR_MALFORMED);
	} else if (result.revision == 0) {
		handler_job_result_refuse(task);
		task_finish(task);
	} else if (result.outcome == OUTCOME_NOTHING) {
		api_fail(&task->error, 404, "not-found", "there is no such job");
		task_finish(task);
	} else {
		on_job(task, &job);
	}
}

static void on_fact(struct task *task, const struct client_fact *fact)
{
	struct result_task *self = task->state;

	if (!api_request_waits(&task->request) || fact->kind == CLIENT_RESULT)
		return;
	self->may_have_ended = true;
	task_wake_at(task, 0);
}

static void fini(struct task *task)
{
	struct result_task *self = task->state;

	buffer_fini(&self->key);
}

void handler_job_result_refuse(struct task *task)
{
	api_fail(&task->error, 409, "not-kept",
		"the queue keeps no done jobs, so it has no results; 'edit' it with \"keep_done\":\"7d\"");
}

const struct task_handler handler_job_result = {.size = sizeof(struct result_task),
	.start = start,
	.step = step,
	.on_answer = on_answer,
	.on_fact = on_fact,
	.fini = fini};
