/*
 * handler_claim_more.c - completes a `claim` with `count`: adds further jobs to the one that handler_claim.c has claimed.
 *
 * That job is an open object in the output, and its lease is task.handle.
 */
#include "cmd/mosaik-gateway/handlers.h"
#include "program/formats/json_put.h"
#include "stores/collections/lease.h"
#include "stores/collections/lease_expiry.h"
#include "stores/collections/pqueue_control.h"

struct claim_more_task {
	msec until; /* the leases are valid */
	struct buffer leases; /* for pqueue_settle */
};

static void step(struct task *task)
{
	struct claim_more_task *state = task->state;
	const struct api_handle *first = &task->handle;

	state->until = task_now(task) + (first->length > 0 ? first->length : JOB_LEASE_VALID);
	pqueue_lease_put(&state->leases, first->bytes, &first->id);
	pqueue_claim_more(&task->command,
		&(struct pqueue_more){.key = first->bytes,
			.holder = first->id,
			.highest = task->request.member[API_MAX].number,
			.count = task->request.member[API_CLAIM_COUNT].number,
			.span = first->length > 0 ? lease_span(first->length) : LEASE_DURATION});
	task_propose(task);
}

static bool has_types(const struct collection_shape *shape, const struct pqueue_claimed *job)
{
	for (unsigned part = 0; part < PARTS; part++)
		if (!type_holds(shape->type[part], job->part[part]))
			return false;
	return true;
}

/* Returns false if the jobs are malformed. */
static bool put_jobs(struct task *task, struct claim_more_task *state, struct bytes jobs)
{
	struct api_handle lease = task->handle;
	struct pqueue_claimed job;

	for (;;) {
		task_put_lease(task, &lease, state->until);
		json_put_close(&task->output, "}\n");
		if (jobs.size == 0)
			return true;
		if (!pqueue_claimed_next(&jobs, &job) || !has_types(task_shape(task), &job))
			return false;
		lease = (struct api_handle){lease.id, job.token, job.attempt, job.part[PART_KEY], lease.length};
		pqueue_lease_put(&state->leases, lease.bytes, &lease.id);
		values_entry_open(task_shape(task), job.part, &task->output);
		json_put_number(&task->output, "try", job.attempt);
	}
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct claim_more_task *state = task->state;
	struct result result;

	if (!task->exchange) { /* the answer to the release below */
		task_finish(task);
		return;
	}
	if (answer->reason != OK)
		task_explain(task, answer->reason);
	else if (result_decode(answer->bytes, &result) != OK || outcome_is_refusal(result.outcome))
		task_explain(task, ERROR_MALFORMED);
	else if (result.outcome != OUTCOME_DONE)
		api_fail(&task->error, 503, "busy", "the first job was changed or removed during the claim; repeat it");
	else if (!put_jobs(task, state, result.value[0]))
		task_explain(task, ERROR_MALFORMED);
	if (task->error.status == 0 && !task_is_unwanted(task)) {
		task_finish(task);
		return;
	}
	task_respond(task);
	task_extend(task);
	pqueue_settle(&task->command, PQUEUE_RELEASES, buffer_bytes(&state->leases), &WORK_FAILURE(LEASE_NO_STATUS));
	task_propose(task);
}

static void fini(struct task *task)
{
	buffer_fini(&((struct claim_more_task *)task->state)->leases);
}

const struct task_handler handler_claim_more = {
	.size = sizeof(struct claim_more_task), .step = step, .on_answer = on_answer, .takes_failures = true, .fini = fini};
