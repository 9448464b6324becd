/*
 * handler_job_leases.c - `renew`, `ack`, `fail` and `release` for several jobs, or with details. Each is one
 * pqueue_settle; handler_job.c has the other requests.
 */
#include "cmd/mosaik-gateway/handlers.h"
#include "program/formats/json_put.h"
#include "core/work/batch_rule.h"
#include "stores/collections/lease_expiry.h"
#include "stores/collections/pqueue_control.h"

struct leases_task {
	struct api_leases leases;
	enum pqueue_settlement settlement;
};

/* The jobs of one claim have one holder. */
static bool is_batch(const struct api_leases *leases)
{
	return leases->count > 1 && id_equal(&leases->lease[0].id, &leases->lease[1].id);
}

static enum pqueue_settlement settlement_of(const struct api_request *request, const struct api_leases *leases)
{
	if (request->action == API_DO_RENEW_JOB)
		return request->member[API_LEASE_TTL].name ? PQUEUE_EXTENDS : PQUEUE_RENEWS;
	if (request->action == API_DO_FAIL)
		return is_batch(leases) ? PQUEUE_FAILS_IN_BATCH : PQUEUE_FAILS;
	if (request->action == API_DO_ACK)
		return PQUEUE_ACKNOWLEDGES;
	return request->member[API_RETRY_DELAY].number > 0 ? PQUEUE_POSTPONES : PQUEUE_RELEASES;
}

/* Until the end of the upgrade, the failure of a batch counts as an attempt. */
static void on_failure(struct task *task, struct leases_task *state, enum error reason)
{
	if (reason == ERROR_OLDER_MEMBER && state->settlement == PQUEUE_FAILS_IN_BATCH)
		state->settlement = PQUEUE_FAILS;
	else
		task_fail(task, reason);
}

static void start(struct task *task)
{
	struct leases_task *state = task->state;

	api_leases_fini(&state->leases);
	if (!api_leases_read(&task->request, &state->leases, &task->error)) {
		task_finish(task);
		return;
	}
	state->settlement = settlement_of(&task->request, &state->leases);
	if (state->settlement > PQUEUE_RELEASES && !channel_has_capabilities(task->user.channel, SKILL_V0_9))
		on_failure(task, state, ERROR_OLDER_MEMBER);
}

static void step(struct task *task)
{
	const struct leases_task *state = task->state;
	const struct api_leases *leases = &state->leases;
	struct buffer listed = {0}, error = {0};
	struct work_failure failure = batch_failure(api_failure_read(&task->request, &error), leases->count);

	if (state->settlement == PQUEUE_EXTENDS)
		failure.delay = lease_span((msec)task->request.member[API_LEASE_TTL].number);
	for (size_t i = 0; i < leases->count; i++)
		pqueue_lease_put(&listed, leases->lease[i].bytes, &leases->lease[i].id);
	pqueue_settle(&task->command, state->settlement, buffer_bytes(&listed), &failure);
	buffer_fini(&listed);
	buffer_fini(&error);
	task_propose(task);
}

static void put_renewed(struct task *task, const struct api_leases *leases)
{
	const msec ttl = (msec)task->request.member[API_LEASE_TTL].number;

	for (struct api_handle *lease = leases->lease; lease < leases->lease + leases->count; lease++) {
		if (ttl > (lease->length > 0 ? lease->length : JOB_LEASE_VALID))
			lease->length = ttl;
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
	struct leases_task *state = task->state;
	const struct api_leases *leases = &state->leases;
	struct result result;

	if (answer->reason != OK) {
		on_failure(task, state, answer->reason);
		return;
	}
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
	api_leases_fini(&((struct leases_task *)task->state)->leases);
}

const struct task_handler handler_job_leases = {.size = sizeof(struct leases_task),
	.start = start,
	.step = step,
	.on_answer = on_answer,
	.takes_failures = true,
	.fini = fini};
