/*
 * handler_txn.c - changes several keys of a map atomically, if all conditions hold.
 */
#include "program/api/api_operands.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "stores/collections/map_wire.h"
#include "stores/values/document.h"

static void start(struct task *task)
{
	const struct api_value *member = task->request.member;
	struct map_txn *txn = task->state;

	*txn = (struct map_txn){.ttl = member[API_TTL].number, .wants_revision = member[API_REVISIONS].number};
	task->shows_version = true;
	if (!api_operands_steps(&task->request, task_shape(task), &txn->steps, &task->error))
		task_finish(task);
}

static void step(struct task *task)
{
	const struct map_txn *txn = task->state;

	map_txn_encode(txn, &task->command);
	if (txn->reads_step > 0)
		task_query(task, SNAPSHOT_NONE);
	else
		task_propose(task);
}

static void explain_mismatch(struct task *task, uint64_t failed)
{
	struct bytes rest = task->request.member[API_STEPS].json, condition;

	for (uint64_t i = 0; i <= failed && document_element(&rest, &condition); i++) {
		if (i == failed) {
			buffer_append(&task->output, condition);
			buffer_append(&task->output, bytes_of_text("\n"));
		}
	}
	api_fail(&task->error, 409, "mismatch", "the condition in steps[%llu] does not hold", (unsigned long long)failed);
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	char limit[VALUES_LIMIT_SIZE];
	struct result result;

	if (result_decode(answer->bytes, &result) != OK || result.outcome == OUTCOME_MALFORMED) {
		task_explain(task, ERROR_MALFORMED);
	} else if (outcome_is_refusal(result.outcome)) {
		values_limit(COLLECTION_MAP, limit);
		api_fail(&task->error, 400, "refused", "%s", limit);
	} else if (map_txn_respell(task->state, task_shape(task)->type[PART_VALUE], &result)) {
		return;
	} else if (result.outcome != OUTCOME_DONE) {
		explain_mismatch(task, result.count);
	} else if (task->request.member[API_REVISIONS].name) {
		verb_show_revision(VERB_JSON, result.revision, &task->output);
	}
	task_finish(task);
}

static void fini(struct task *task)
{
	struct map_txn *txn = task->state;

	buffer_fini(&txn->steps);
}

const struct task_handler handler_txn = {
	.size = sizeof(struct map_txn), .start = start, .step = step, .on_answer = on_answer, .fini = fini};
