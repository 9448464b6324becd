/*
 * handler_verb.c - runs a verb of program/verbs/verbs.h. The next page of a list is read when the caller has room for it.
 *
 * A `get` of several entries begins on the shared channel. If one answer cannot hold them, it begins again with a snapshot.
 *
 * An `add` that was skipped for its Idempotency-Key reads that job, because only the same body is a retry.
 */
#include "program/formats/json_put.h"
#include "program/api/api_operands.h"
#include "program/verbs/job_text.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "stores/collections/pqueue_intake.h"
#include "stores/collections/sequence.h"
#include "stores/outcomes/outcome_wire.h"

#define OUTPUT_MAX (8u << 20) /* bytes of a `get` of several keys, whose status is known only at the end */

struct verb_task {
	struct api_operands operands;
	bool has_answer;
	bool compares; /* the job that has the key of an `add` */
	uint64_t snapshot; /* the version of the first answer */
};

static void reset(struct task *task)
{
	struct verb_task *state = task->state;

	api_operands_fini(&state->operands);
	*state = (struct verb_task){.has_answer = false};
	buffer_clear(&task->output);
}

static void restart_with_snapshot(struct task *task)
{
	reset(task);
	task->error.status = 0;
	task->reads_snapshot = true;
	task_reconnect(task);
}

static void start(struct task *task)
{
	struct verb_task *state = task->state;
	struct verb_call *call = &state->operands.call;

	task->shows_version = true;
	if (task->request.key.size > 0 && channel_has_capabilities(task->user.channel, SKILL_V0_9))
		api_request_push_under_key(&task->request);
	if (!api_operands_read(&task->request, task_shape(task), &state->operands, &task->error)) {
		task_finish(task);
		return;
	}
	call->batches = verb_can_batch(call);
	call->is_upgraded = verb_wants_upgrade(call) && channel_has_capabilities(task->user.channel, SKILL_V0_9);
	if (verb_needs_upgrade(call) && !call->is_upgraded)
		task_fail(task, ERROR_OLDER_MEMBER);
}

static bool continues_snapshot(const struct task *task)
{
	return task->reads_snapshot && ((const struct verb_task *)task->state)->has_answer;
}

static void step(struct task *task)
{
	struct verb_task *state = task->state;
	struct verb_call *call = &state->operands.call;
	bool is_too_large = !verb_is_list(call->verb) && task->output.size > OUTPUT_MAX;

	if (call->pages.resumes && !task_next_page(task))
		return;
	if (state->compares) {
		outcome_get_job(&task->command, buffer_bytes(&call->part[PART_KEY]));
		task_query(task, SNAPSHOT_NONE);
	} else if (!is_too_large && !verb_next(call, &task->command)) {
		if (call->problem[0] != '\0')
			api_fail(&task->error, 400, "operand", "%s", call->problem);
		task_finish(task);
	} else if (is_too_large) {
		api_fail(&task->error, 400, "too-large", "the response exceeds the limit of %u bytes; request fewer entries",
			OUTPUT_MAX);
		task_finish(task);
	} else if (verb_proposes(call)) {
		task_propose(task);
	} else if (continues_snapshot(task)) {
		task_extend(task);
		task_query(task, SNAPSHOT_CONTINUE);
	} else if (task->reads_snapshot) {
		task_query(task, SNAPSHOT_BEGIN);
	} else {
		task_query(task, SNAPSHOT_NONE);
	}
}

static void explain_no(struct task *task, enum outcome outcome)
{
	bool may_evict = !task->request.member[API_EVICT].name && !task->request.member[API_NO_EVICT].name;

	if (outcome == OUTCOME_NOTHING)
		api_fail(&task->error, 404, "not-found", "there is no such entry");
	else if (outcome == OUTCOME_FULL && api_route_media(task->request.route) != API_TAKES_JSON)
		api_fail(&task->error, 503, "full", "the queue is full, so the job was not stored; 'edit' raises its capacity");
	else if (outcome == OUTCOME_FULL)
		api_fail(&task->error, 409, "full", "the queue is full, so the job was not stored%s",
			may_evict ? "; 'edit' raises its capacity, and a queue that is not above it accepts 'evict'" : "");
	else if (verb_is_push(task->request.verb))
		api_fail(&task->error, 409, "exists",
			"a job with this key has another value; use 'replace' to overwrite it, or add for a unique key. "
			"A repeating job also refuses 'delay', and 'at' without 'every'");
	else if (task->request.member[API_IF_REVISION].name)
		api_fail(&task->error, 409, "mismatch", "the key does not have the required revision");
	else if (verb_is_swap(task->request.verb))
		api_fail(&task->error, 409, "mismatch", "the comparison failed");
	else
		api_fail(&task->error, 409, "mismatch", "the entry already exists");
}

/* Adds "evicted" to the open output of a push. A truncated key may not be valid for its type. */
static void report_eviction(const struct verb_call *call, const struct result *result, struct buffer *out)
{
	enum type type = call->shape->type[PART_KEY];
	struct pqueue_report report;
	struct bytes key;

	if (!pqueue_report_read(result, &report) || report.evicted == 0 || !sequence_next(&report.names, &key))
		return;
	if (out->size == 0)
		json_put_open(out, NULL, '{');
	json_put_name(out, NULL);
	values_member("evicted", type_holds(type, key) ? type : TYPE_BYTES, key, out);
}

static void replace_with_omitted(uint64_t revision, struct buffer *out)
{
	buffer_clear(out);
	json_put_open(out, NULL, '{');
	json_put_raw(out, "omitted", bytes_of_text("true"));
	if (revision != 0)
		json_put_number(out, "revision", revision);
	json_put_close(out, "}\n");
}

static void finish_push(struct task *task, const struct result *result)
{
	struct verb_task *state = task->state;
	const struct verb_call *call = &state->operands.call;

	if (task->request.key.size > 0 && task->request.member[API_KEY].name) {
		json_put_name(&task->output, NULL);
		values_member("key", call->shape->type[PART_KEY], buffer_bytes(&call->part[PART_KEY]), &task->output);
		state->compares = result->outcome == OUTCOME_NOTHING && !task->request.is_signed;
	}
	report_eviction(call, result, &task->output);
	if (task->output.size > 0)
		json_put_close(&task->output, "}\n");
}

static void compare_job(struct task *task, const struct result *result)
{
	const struct verb_call *call = &((struct verb_task *)task->state)->operands.call;
	struct job_view job;

	if (result->outcome == OUTCOME_NOTHING) { /* the job has ended meanwhile, so its key is free */
		reset(task);
		start(task);
	} else if (!job_view_read(call->shape, result, &job)) {
		buffer_clear(&task->output);
		task_fail(task, ERROR_MALFORMED);
	} else if (bytes_equal(job.part[PART_VALUE], buffer_bytes(&call->part[PART_VALUE]))) {
		task_finish(task);
	} else {
		buffer_clear(&task->output);
		api_fail(&task->error, 409, "exists",
			"a job with this " API_KEY_HEADER " has another value, so the body was not stored; send a new key");
		task_finish(task);
	}
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct verb_task *state = task->state;
	struct verb_call *call = &state->operands.call;
	struct result result;
	int status;

	if (result_decode(answer->bytes, &result) != OK) {
		task_fail(task, ERROR_MALFORMED);
		return;
	}
	if (state->compares) {
		compare_job(task, &result);
		return;
	}
	if (result.outcome == OUTCOME_LARGE && strcmp(call->verb->row.name, "take") == 0) {
		task_hand_over(task, &handler_claim);
		return;
	}
	if (continues_snapshot(task) && answer->position != state->snapshot) {
		task_fail_snapshot(task);
		return;
	}
	state->has_answer = true;
	state->snapshot = answer->position;
	if (verb_is_push(call->verb) && (result.outcome == OUTCOME_DONE || result.outcome == OUTCOME_NOTHING))
		state->operands.options.form = VERB_JSON_OPEN;
	if (call->respelling == RESPELLING_READS)
		result = (struct result){.outcome = OUTCOME_MISMATCH, .left_out = true}; /* that of the cas */
	status = verb_answer(call, answer->bytes, &task->output);
	if (call->batches && !task->reads_snapshot && call->asked < call->count) {
		restart_with_snapshot(task);
	} else if (status == EXIT_NO) {
		explain_no(task, call->outcome);
		if (result.left_out)
			replace_with_omitted(result.revision, &task->output);
	} else if (result.outcome == OUTCOME_LARGE && call->verb->writes && call->verb->shown == SHOWN_VALUE &&
		call->count == 0) {
		api_fail(&task->error, 400, "too-large", "a pop returns less than %u bytes; use get, and then rm",
			STATE_RESULT_MAX);
		task_finish(task);
	} else if (status == EXIT_PROTOCOL) {
		task_fail(task, ERROR_MALFORMED);
	} else if (status != EXIT_YES) {
		api_fail(&task->error, api_status_of_exit(status), verb_problem_word(call), "%s", call->problem);
		task_finish(task);
	} else if (verb_is_push(call->verb)) {
		finish_push(task, &result);
	}
}

static void fini(struct task *task)
{
	struct verb_task *state = task->state;

	api_operands_fini(&state->operands);
}

const struct task_handler handler_verb = {
	.size = sizeof(struct verb_task), .start = start, .step = step, .on_answer = on_answer, .fini = fini};
