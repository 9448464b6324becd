/* handler_placement.c - creates or destroys a placed store. Its channel leads to the registry of the pool. */
#include "cmd/mosaik-gateway/api_placement.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "cmd/shared/client/placement_text.h"

#define POLL_EVERY 20 /* msec */

struct placement_task {
	struct pool_progress progress;
	enum { NEXT_QUERY, NEXT_PROPOSAL } next; /* or the call that is open */
	msec resume_at;
	msec until; /* the time for a last query; its verdict explains the timeout */
};

static void start(struct task *task)
{
	struct placement_task *self = task->state;

	self->until = task->received_at + task->runner->timeout;
	if (!api_placement_read(&task->request, &self->progress.request, &task->error))
		task_finish(task);
}

static void step(struct task *task)
{
	struct placement_task *self = task->state;

	if (task_now(task) < self->resume_at) {
		task_wake_at(task, self->resume_at);
		return;
	}
	task_extend(task);
	pool_request_encode(&self->progress.request, &task->command);
	task_call(task,
		(struct client_request){.kind = self->next == NEXT_PROPOSAL ? REQUEST_PROPOSE : REQUEST_QUERY,
			.level = QUERY_STRONG,
			.is_idempotent = true});
}

static void finish(struct task *task, enum pool_verdict verdict, const struct pool_answer *answer)
{
	const struct placement_task *self = task->state;
	struct placement_error error;

	if (verdict == POOL_DONE) {
		buffer_append(&task->output, bytes_of_text("{}\n"));
	} else {
		placement_describe(&task->runner->channels.catalog->common, &self->progress, verdict, answer, &error);
		unsigned status = error.status == EXIT_NO ? 404
			: error.status == EXIT_DATA       ? 409
							  : api_status_of_exit(error.status);

		if (pool_verdict_is_final(verdict))
			task->effect = API_NOT_APPLIED;
		api_fail(&task->error, status, error.word, "%s", error.text);
	}
	task_finish(task);
}

static void on_answer(struct task *task, const struct client_fact *fact)
{
	struct placement_task *self = task->state;
	struct pool_answer answer;

	self->resume_at = task_now(task) + POLL_EVERY;
	if (self->next == NEXT_PROPOSAL && fact->reason != ERROR_NO_PERMISSION) {
		pool_progress_on_result(&self->progress, fact->reason, fact->bytes);
		if (self->progress.change != PROGRESS_UNSENT)
			task->effect = API_MAYBE_APPLIED;
		self->next = NEXT_QUERY;
	} else if (fact->reason != OK || pool_answer_decode(fact->bytes, &answer) != OK) {
		task_fail(task, fact->reason != OK ? fact->reason : ERROR_MALFORMED);
	} else {
		enum pool_verdict verdict = pool_progress_on_answer(&self->progress, &answer);

		self->next = verdict == POOL_NEEDS_CHANGE ? NEXT_PROPOSAL : NEXT_QUERY;
		if (verdict == POOL_NEEDS_CHANGE || verdict == POOL_FOUND)
			self->resume_at = 0;
		if (pool_verdict_is_final(verdict) || task_now(task) >= self->until)
			finish(task, verdict, &answer);
	}
}

const struct task_handler handler_placement = {
	.size = sizeof(struct placement_task), .start = start, .step = step, .on_answer = on_answer, .takes_failures = true};
