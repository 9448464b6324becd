/*
 * handler_claim.c - `claim`: runs a job pool with one slot (jobs/job_pool.h) until its job may start, and hands the lease over.
 *
 * An empty claim is a log entry too, so of the requests that wait for one queue, only the first reacts to a new job.
 * This handler also completes a `take` whose job is too large for the result of a command.
 * A claim has the default length, so handler_job.c completes one with `ttl` by renewing it. handler_claim_more.c
 * completes one with `count`.
 */
#include "program/formats/json_put.h"
#include "program/lease/lease_holder.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "core/base/minmax.h"
#include "stores/collections/pqueue_control.h"
#include "stores/jobs/job_pool.h"

#define TICKET 1 /* the channel matches answers to calls */

struct claim_task {
	struct job_pool pool;
	struct lease_holder holder;
	bool asks_reason; /* for the answer that no job is ready */
	bool was_empty; /* the last request was a claim that found no job */
	/* A claim that is sent without a quorum has an unknown outcome, which ends the wait. So a read goes first. */
	enum { QUORUM_UNKNOWN, QUORUM_CHECKING, QUORUM_SEEN } quorum;
};

static bool is_take(const struct task *task)
{
	return task->request.action != API_DO_CLAIM;
}

static bool wants_several(const struct task *task)
{
	return task->request.member[API_CLAIM_COUNT].name != NULL;
}

static void start(struct task *task)
{
	struct claim_task *claim = task->state;
	const struct api_value *member = task->request.member;
	struct retry_policy own = {.attempts = member[API_RETRY].number + 1};
	char holder[ENTRY_HOST_MAX + 1];

	if (!member[API_RETRY].name && !api_settings_read_retry(member, &own, &task->error)) {
		task_finish(task);
		return;
	}
	lease_holder_init(&claim->holder, task_holder(task, holder));
	job_pool_init(&claim->pool,
		&(struct job_pool_options){.shape = *task_shape(task),
			.slots = 1,
			.last_key = is_take(task),
			.rejects = wants_several(task), /* it needs the same version */
			.take = {.holder = claim->holder.id,
				.host = bytes_of_text(claim->holder.host),
				.highest = member[API_MAX].number,
				.tries_max = (uint32_t)u64_min(own.attempts, PQUEUE_UNLIMITED)}});
}

static void deliver(struct task *task, const struct job_slot *slot)
{
	struct bytes part[PARTS];

	for (unsigned i = 0; i < PARTS; i++)
		part[i] = buffer_bytes(&slot->part[i]);
	values_entry_open(task_shape(task), part, &task->output);
	if (!is_take(task)) {
		json_put_number(&task->output, "try", slot->attempt);
		buffer_append(&task->handle_storage, part[PART_KEY]);
		task->handle = (struct api_handle){slot->holder, slot->version, slot->attempt,
			buffer_bytes(&task->handle_storage), task->handle.length};
		if (task->handle.length > 0 || wants_several(task)) {
			task_extend(task);
			task_hand_over(task, wants_several(task) ? &handler_claim_more : &handler_job);
			return;
		}
		task_put_lease(task, &task->handle, slot->timing.renewed_at + JOB_LEASE_VALID);
	}
	json_put_close(&task->output, "}\n");
	task_finish(task);
}

/* Responds with task.error. The pool then returns its job, if it has one. */
static void give_up(struct task *task, struct job_pool *pool)
{
	task_respond(task);
	task_pass_turn(task);
	job_pool_drain(pool);
}

/* After an empty claim: returns whether the pool may send another one. */
static bool keep_waiting(struct task *task, struct claim_task *claim)
{
	msec until = task_waits_until(task);

	if (task_now(task) < until) {
		task_wake_at(task, until);
		return task_take_turn(task, bytes_of(NULL, 0));
	}
	if (until != task->received_at && !channel_has_leader(task->user.channel)) {
		task_explain(task, ERROR_NOT_LEADER);
		task_finish(task);
		return false;
	}
	claim->asks_reason = true;
	task_pass_turn(task);
	task_extend(task);
	pqueue_get_idle_reason(&task->command);
	task_call(task, (struct client_request){.kind = REQUEST_QUERY, .level = QUERY_LOCAL});
	return false;
}

static void send_request(struct task *task, struct job_pool *pool)
{
	enum job_request request = job_pool_request(pool, task_now(task), pool->slot, &task->command);

	if (request == JOB_REQUEST_NONE) {
		task_wake_at(task, msec_max(job_pool_deadline(pool), 1));
		return;
	}
	job_pool_sent(pool, task_now(task), pool->slot, TICKET);
	task_extend(task);
	if (request == JOB_REQUEST_QUERY)
		task_query(task, SNAPSHOT_NONE);
	else
		task_propose(task);
}

static void request_job(struct task *task, struct claim_task *claim)
{
	bool is_due = task_now(task) >= job_pool_deadline(&claim->pool);

	if (is_due && claim->quorum != QUORUM_SEEN && api_request_waits(&task->request)) {
		claim->quorum = QUORUM_CHECKING;
		task_extend(task);
		task_query(task, SNAPSHOT_NONE);
	} else {
		claim->quorum = QUORUM_UNKNOWN;
		send_request(task, &claim->pool);
	}
}

static void on_quorum(struct task *task, struct claim_task *claim, enum error reason)
{
	bool is_late = reason == ERROR_CANCELLED || reason == ERROR_TIMEOUT;

	claim->quorum = reason == OK ? QUORUM_SEEN : QUORUM_UNKNOWN;
	if (reason != OK && (!is_late || task_now(task) >= task_waits_until(task) || task->user.channel->failure.status != 0))
		task_fail(task, is_late ? ERROR_NOT_LEADER : reason);
}

static void step(struct task *task)
{
	struct claim_task *claim = task->state;
	struct job_pool *pool = &claim->pool;
	struct job_slot *slot = pool->slot;
	msec now = task_now(task);

	if (slot->state == JOB_SWEEPING && slot->verdict == JOB_DONE) {
		deliver(task, slot);
		return;
	}
	if (slot->state == JOB_SWEEPING)
		job_pool_on_swept(slot);
	if (task_is_unwanted(task))
		give_up(task, pool);
	if (slot->state == JOB_WAITING && pool->phase == JOB_POOL_WORKING && wants_several(task)) {
		deliver(task, slot); /* the next command is also the renewal that a limit requires */
		return;
	}
	if (job_pool_start(pool, now, slot) && is_take(task))
		job_pool_on_exit(pool, now, slot, JOB_EXIT_SUCCESS, NULL);
	if (slot->state == JOB_RUNNING)
		deliver(task, slot);
	else if (job_pool_is_over(pool, now))
		task_finish(task);
	else if (slot->state != JOB_FREE)
		send_request(task, pool);
	else if (!claim->was_empty || keep_waiting(task, claim))
		request_job(task, claim);
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct claim_task *claim = task->state;
	struct job_pool *pool = &claim->pool;
	bool was_claiming = pool->slot->state == JOB_CLAIMING;

	if (claim->asks_reason) {
		api_fail_idle(&task->error, "job",
			answer->reason == OK ? pqueue_idle_reason_read(answer->bytes) : IDLE_UNKNOWN);
		task_finish(task);
		return;
	}
	if (claim->quorum == QUORUM_CHECKING) {
		on_quorum(task, claim, answer->reason);
		return;
	}
	job_pool_on_answer(pool, task_now(task),
		&(struct job_answer){.ticket = TICKET,
			.version = answer->position,
			.reason = answer->reason,
			.result = answer->bytes});
	claim->was_empty = was_claiming && pool->slot->state == JOB_FREE;
	if (answer->reason != OK || pool->fault != OK) {
		task_explain(task, answer->reason != OK ? answer->reason : pool->fault);
		give_up(task, pool);
	} else if (!claim->was_empty) {
		task_pass_turn(task);
	}
}

static void on_fact(struct task *task, const struct client_fact *fact)
{
	struct claim_task *claim = task->state;
	bool had_jobs = ready_jobs_may_exist(&claim->pool.ready);

	if (fact->kind != CLIENT_EVENT && fact->kind != CLIENT_UP)
		return;
	job_pool_on_change(&claim->pool, fact->kind == CLIENT_EVENT ? fact->bytes : bytes_of(NULL, 0));
	if (!had_jobs && ready_jobs_may_exist(&claim->pool.ready))
		task_wake_at(task, 0);
}

static void fini(struct task *task)
{
	struct claim_task *claim = task->state;

	job_pool_fini(&claim->pool);
}

const struct task_handler handler_claim = {.size = sizeof(struct claim_task),
	.start = start,
	.step = step,
	.on_answer = on_answer,
	.takes_failures = true,
	.on_fact = on_fact,
	.fini = fini};
