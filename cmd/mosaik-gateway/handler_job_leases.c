/*
 * handler_job_leases.c - `renew`, `ack`, `fail` and `release` for several jobs, or with a detailed failure. Each is one
 * pqueue_settle; handler_job.c has the other requests.
 */
#include "cmd/mosaik-gateway/handlers.h"
#include "program/formats/json_put.h"
#include "core/work/batch_rule.h"
#include "stores/collections/pqueue_control.h"

static enum pqueue_settlement settlement_of(enum api_action action)
{
	if (action == API_DO_RENEW_JOB)
		return PQUEUE_RENEWS;
	return action == API_DO_ACK ? PQUEUE_ACKNOWLEDGES : action == API_DO_FAIL ? PQUEUE_FAILS : PQUEUE_RELEASES;
}

static void start(struct task *task)
{
	api_leases_fini(task->state);
	if (!api_leases_read(&task->request, task->state, &task->error))
		task_finish(task);
}

static void step(struct task *task)
{
	const struct api_leases *leases = task->state;
	struct buffer listed = {0}, error = {0};
	const struct work_failure failure = batch_failure(api_failure_read(&task->request, &error), leases->count);

	for (size_t i = 0; i < leases->count; i++)
		pqueue_lease_put(&listed, leases->lease[i].bytes, &leases->lease[i].id);
	pqueue_settle(&task->command, settlement_of(task->request.action), buffer_bytes(&listed), &failure);
	buffer_fini(&listed);
	buffer_fini(&error);
	task_propose(task);
}

static void put_renewed(struct task *task, const struct api_leases *leases)
{
	for (const struct api_handle *lease = leases->lease; lease < leases->lease + leases->count; lease++) {
		json_put_open(&task->output, NULL, '{');
		task_put_lease(task, lease, task->received_at + (lease->length > 0 ? lease->length : JOB_LEASE_VALID));
		json_put_close(&task->output, "}\n");
	}
}

static void put_lost(struct task *task, struct bytes held, uint64_t applied)
{
	for (size_t i = 0; i < held.size; i++) {
		if (held.data[i])
			continue;
		json_put_open(&task->output, NULL, '{');
		json_put_number(&task->output, "index", i);
		json_put_close(&task->output, "}\n");
	}
	task->effect = applied > 0 ? API_MAYBE_APPLIED : API_NOT_APPLIED;
	api_fail(&task->error, 410, "lost", "%zu of %zu leases have expired, or their jobs were finished, changed or removed",
		held.size - (size_t)applied, held.size);
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	const struct api_leases *leases = task->state;
	struct result result;

	if (result_decode(answer->bytes, &result) != OK || result.values != 1 || result.value[0].size != leases->count)
		task_explain(task, ERROR_MALFORMED);
	else if (result.count < leases->count)
		put_lost(task, result.value[0], result.count);
	else if (task->request.action == API_DO_RENEW_JOB)
		put_renewed(task, leases);
	task_finish(task);
}

static void fini(struct task *task)
{
	api_leases_fini(task->state);
}

const struct task_handler handler_job_leases = {
	.size = sizeof(struct api_leases), .start = start, .step = step, .on_answer = on_answer, .fini = fini};
