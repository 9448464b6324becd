/*
 * handler_job.c - `renew`, `ack`, `fail` and `release` for the lease of a job. Each is one command of collections/lease.h.
 *
 * It also sets the length of a new claim, whose job handler_claim.c has left as an open object in the output.
 */
#include "program/formats/json_put.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "stores/collections/lease_expiry.h"
#include "stores/collections/pqueue_gated.h"
#include "stores/jobs/job_pool.h"
#include "stores/outcomes/outcome_wire.h"

struct job_task {
	msec sent_at;
};

static bool needs_new_command(const struct api_request *request)
{
	const struct api_value *member = request->member;

	if (request->action == API_DO_RENEW_JOB && member[API_LEASE_TTL].name)
		return true;
	return member[API_LEASES].name || member[API_ERROR].name || member[API_RETRY_DELAY].name || member[API_REJECT].name;
}

/* A result that is no string is kept as JSON. Returns false if the task has finished. */
static bool put_finish(struct task *task)
{
	const struct api_value *given = &task->request.member[API_RESULT];
	bool is_text = given->encoding == API_IS_BASE64 || given->json.data[0] == '"';
	struct buffer result = {0};

	if (!api_value_text(given, is_text ? TYPE_BYTES : TYPE_JSON, &result, &task->error))
		task_finish(task);
	else if (!channel_has_capabilities(task->user.channel, SKILL_V0_9))
		task_fail(task, ERROR_OLDER_MEMBER);
	else
		outcome_finish(&task->command,
			&(struct job_finish){task->handle.bytes, task->handle.id, buffer_bytes(&result), .must_keep = true});
	buffer_fini(&result);
	return task->command.size > 0;
}

static void step(struct task *task)
{
	const struct api_handle *lease = &task->handle;
	const struct api_value *status = &task->request.member[API_STATUS];

	if (needs_new_command(&task->request)) {
		task_hand_over(task, &handler_job_leases);
		return;
	}
	((struct job_task *)task->state)->sent_at = task_now(task);
	if (task->request.member[API_RESULT].name) {
		if (put_finish(task))
			task_propose(task);
		return;
	}
	if (task->request.action == API_DO_CLAIM)
		pqueue_renew_for(&task->command, lease->bytes, &lease->id, lease_span(lease->length));
	else if (task->request.action == API_DO_RENEW_JOB)
		lease_renew(&task->command, lease->bytes, &lease->id);
	else if (task->request.action == API_DO_ACK)
		lease_end(&task->command, lease->bytes, &lease->id);
	else if (task->request.action == API_DO_RELEASE_JOB)
		lease_requeue(&task->command, lease->bytes, &lease->id, 0, true);
	else if (status->name)
		lease_fail(&task->command, lease->bytes, &lease->id, job_backoff(lease->count), (uint8_t)status->number);
	else
		lease_requeue(&task->command, lease->bytes, &lease->id, job_backoff(lease->count), false);
	task_propose(task);
}

/* The work on a changed job has ended, or a claim was not delivered. So the job need not wait for the lease to expire. */
static bool must_requeue(struct task *task, enum outcome outcome)
{
	if (!task->exchange)
		return false;
	if (task->request.action == API_DO_CLAIM)
		return task->error.status != 0 || task_is_unwanted(task);
	return task->request.action == API_DO_ACK && outcome == OUTCOME_MISMATCH;
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct result result = {.outcome = OUTCOME_MALFORMED};
	msec length = task->handle.length > 0 ? task->handle.length : JOB_LEASE_VALID;

	if (answer->reason != OK) {
		task_explain(task, answer->reason);
	} else if (result_decode(answer->bytes, &result) == OK && result.outcome == OUTCOME_RANGE) {
		handler_job_result_refuse(task);
	} else if (result.outcome == OUTCOME_LARGE) {
		api_fail(&task->error, 400, "too-large", "the result exceeds 64 KiB, or 1 MiB together with the job");
	} else if (outcome_is_refusal(result.outcome)) {
		task_explain(task, ERROR_MALFORMED);
	} else if (result.outcome != OUTCOME_DONE) {
		api_fail(&task->error, 410, "lost",
			"the lease has ended: it expired, or its job was finished, changed or removed%s",
			task->request.action == API_DO_RENEW_JOB && task->handle.length > 0
				? "; stop the work, and then call fail to free the key"
				: "");
	} else if (task->request.action == API_DO_RENEW_JOB) {
		json_put_open(&task->output, NULL, '{');
		task_put_lease(task, &task->handle, task->received_at + length);
		json_put_close(&task->output, "}\n");
	} else if (task->request.action == API_DO_CLAIM) {
		task_put_lease(task, &task->handle, ((struct job_task *)task->state)->sent_at + length);
		json_put_close(&task->output, "}\n");
	}
	if (!must_requeue(task, result.outcome)) {
		task_finish(task);
		return;
	}
	task_respond(task);
	task_extend(task);
	lease_requeue(&task->command, task->handle.bytes, &task->handle.id, 0, true);
	task_propose(task);
}

const struct task_handler handler_job = {
	.size = sizeof(struct job_task), .step = step, .on_answer = on_answer, .takes_failures = true};
