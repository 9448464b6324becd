/*
 * handler_job.c - `renew`, `ack` and `fail` for the lease of a job. Each is one command of collections/lease.h.
 */
#include "cmd/shared/formats/json_put.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "stores/jobs/job_pool.h"

static void step(struct task *task)
{
	const struct api_handle *lease = &task->handle;
	const struct api_value *status = &task->request.member[API_STATUS];

	if (!task_require(task, status->name ? SKILL_JOB_STAMPS : SKILL_JOBS))
		return;
	if (task->request.action == API_DO_RENEW_JOB)
		lease_renew(&task->command, lease->bytes, &lease->id);
	else if (task->request.action == API_DO_ACK)
		lease_end(&task->command, lease->bytes, &lease->id);
	else if (status->name)
		lease_fail(&task->command, lease->bytes, &lease->id, job_backoff(lease->count), (uint8_t)status->number);
	else
		lease_requeue(&task->command, lease->bytes, &lease->id, job_backoff(lease->count), false);
	task_propose(task);
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct result result = {.outcome = OUTCOME_MALFORMED};

	if (result_decode(answer->bytes, &result) != OK || outcome_is_refusal(result.outcome)) {
		task_explain(task, ERROR_MALFORMED);
	} else if (result.outcome != OUTCOME_DONE) {
		api_fail(&task->error, 410, "lost",
			"the lease has ended: it expired, or its job was finished, changed or removed");
	} else if (task->request.action == API_DO_RENEW_JOB) {
		json_put_open(&task->output, NULL, '{');
		task_put_lease(task, &task->handle, task->received_at + JOB_LEASE_VALID);
		json_put_close(&task->output, "}\n");
	}
	if (task->request.action != API_DO_ACK || result.outcome != OUTCOME_MISMATCH || !task->exchange) {
		task_finish(task);
		return;
	}
	/* The work has ended, so the changed job need not wait for the revoked claim to expire. */
	task_respond(task);
	lease_requeue(&task->command, task->handle.bytes, &task->handle.id, 0, true);
	task_propose(task);
}

const struct task_handler handler_job = {.step = step, .on_answer = on_answer};
