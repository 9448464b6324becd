/*
 * handler_update.c - `incr`: reads a value, and stores the next one with a compare-and-swap until that succeeds.
 *
 * Requests for one key take turns, because all but one of their swaps would fail in each round.
 */
#include "cmd/shared/verbs/collection_value.h"
#include "cmd/shared/api/api_operands.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "stores/collections/lease.h"

static void start(struct task *task)
{
	struct api_operands *operands = task->state;
	const struct collection_shape *shape = task_shape(task);

	task->shows_version = true;
	if (!api_operands_read(&task->request, shape, operands, &task->error) ||
		!api_operands_part(&task->request.member[API_KEY], shape, PART_KEY, &operands->call.part[PART_KEY],
			&task->error))
		task_finish(task);
}

static void step(struct task *task)
{
	const struct api_operands *operands = task->state;
	struct bytes key = buffer_bytes(&operands->call.part[PART_KEY]);

	if (!task_take_turn(task, key))
		return; /* the tasks ahead are not younger, so their deadlines limit the wait */
	if (task_now(task) >= task->received_at + task->runner->timeout) {
		api_fail(&task->error, 503, "busy", "other updates of this key have used up the gateway's timeout (-W)");
		task_finish(task);
		return;
	}
	task_extend(task); /* in a long queue, each request would otherwise time out just after its turn has come */
	value_query(task_shape(task), key, &task->command);
	task_query(task, SNAPSHOT_NONE);
}

static void on_value(struct task *task, struct verb_call *call, struct bytes answer)
{
	struct value_swap swap = {.key = buffer_bytes(&call->part[PART_KEY])};
	struct buffer plain = {0};

	buffer_clear(&call->to);
	if (value_read(call->shape, answer, &swap.was_there, &swap.before) != OK) {
		task_fail(task, ERROR_MALFORMED);
		return;
	}
	if (!call->verb->next(call, swap.was_there ? &swap.before : NULL, &call->to, call->problem)) {
		api_fail(&task->error, 400, "value", "%s", call->problem);
		task_finish(task);
		return;
	}
	swap.after = buffer_bytes(&call->to);
	value_swap(call->shape, &swap, &plain);
	lease_with_lifetime(&task->command, LEASE_KEEP_LIFETIME, buffer_bytes(&plain));
	buffer_fini(&plain);
	task_extend(task); /* a swap just before the deadline would have an unknown outcome */
	task_propose(task);
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct api_operands *operands = task->state;
	struct result result;

	if (task->user.call.request.kind == REQUEST_QUERY) {
		on_value(task, &operands->call, answer->bytes);
	} else if (result_decode(answer->bytes, &result) != OK) {
		task_fail(task, ERROR_MALFORMED);
	} else if (result.outcome == OUTCOME_DONE) {
		verb_show(&operands->call, buffer_bytes(&operands->call.to), &task->output);
		task_finish(task);
	} else if (result.outcome != OUTCOME_MISMATCH) {
		api_fail(&task->error, 400, "refused", "the new value was refused: %s", outcome_name(result.outcome));
		task_finish(task);
	}
}

static void fini(struct task *task)
{
	api_operands_fini(task->state);
}

const struct task_handler handler_update = {
	.size = sizeof(struct api_operands), .start = start, .step = step, .on_answer = on_answer, .fini = fini};
