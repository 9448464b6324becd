/*
 * handler_append.c - commits one batch to a replicated stream. The stream drops duplicates, so a failover resends it.
 *
 * A request that names no publisher borrows an idle one. A new one for each request would soon evict all others from the
 * stream's table.
 */
#include "cmd/shared/formats/json_put.h"
#include "cmd/mosaik-gateway/api_operands.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "io/keys/key.h"
#include "streams/replica/stream_command.h"

#define RETRY_DELAY 100 /* msec */

struct spare_publisher {
	struct id id; /* zero: none is borrowed */
	uint64_t next; /* above all numbers that it has used, in any stream */
};

struct append_task {
	struct spare_publisher spare;
	uint64_t after; /* for the spare: an offset from before any try that may have been applied */
	msec retry_at; /* 0: the channel has not failed */
};

static uint64_t count_of(const struct task *task)
{
	return task->request.member[API_DATA].name ? 1 : task->request.member[API_RECORDS].number;
}

static void choose_publisher(struct task *task, struct stream_command *append)
{
	const struct api_value *member = task->request.member;
	struct append_task *state = task->state;
	struct spare_publisher *spare = &state->spare;

	if (member[API_PUBLISHER].name) {
		/* `confirmed` stays 0, so that a request which overtakes an earlier one is refused. */
		append->id = id_hash(member[API_PUBLISHER].json);
		append->batch.first = member[API_NUMBER].number;
		append->offset = member[API_AFTER].number;
		return;
	}
	if (id_is_zero(&spare->id) && !queue_take(&task->runner->publishers, spare, sizeof *spare))
		key_entropy(&spare->id, sizeof spare->id);
	append->id = spare->id;
	append->confirmed = append->batch.first = spare->next;
	append->offset = state->after;
}

static void send_batch(struct task *task)
{
	struct catalog_client *catalog = task->runner->channels.catalog;
	struct stream_command append = {.kind = STREAM_APPEND};
	struct buffer records = {0};
	char host[ENTRY_HOST_MAX + 1];

	if (api_operands_records(&task->request, &records, &task->error)) {
		struct blob *origin = stamp_origin_new(&catalog->session.identity.public_key,
			session_host_name(&catalog->common, host));

		append.batch = (struct stream_batch){.count = count_of(task),
			.produced = runtime_wall(catalog->runtime),
			.origin = blob_bytes(origin),
			.records = buffer_bytes(&records)};
		choose_publisher(task, &append);
		stream_command_encode(&append, &task->command);
		blob_drop(origin);
		task_call(task, (struct client_request){.kind = REQUEST_PROPOSE, .is_idempotent = true});
	} else {
		task_finish(task);
	}
	buffer_fini(&records);
}

static void step(struct task *task)
{
	struct append_task *state = task->state;
	msec deadline = task->deadline;

	if (state->retry_at == 0) {
		send_batch(task);
	} else if (task_now(task) < state->retry_at) {
		task_wake_at(task, state->retry_at);
	} else {
		state->retry_at = 0;
		task_reconnect(task);
		task->deadline = deadline;
	}
}

/* A late retry could outlast the deadline, which would make the outcome of a refused batch unknown. */
static void on_failure(struct task *task, struct append_task *state, enum error reason)
{
	if (reason == ERROR_NO_CAPACITY && task->effect == API_NOT_APPLIED) {
		api_fail(&task->error, 503, "full", "the disks of the stream's replicas are full");
		task_finish(task);
	} else if ((reason == ERROR_NOT_LEADER || reason == ERROR_GRACEFUL) &&
		task_now(task) < task->deadline - task->runner->timeout / 2) {
		state->retry_at = task_now(task) + RETRY_DELAY;
	} else {
		task_fail(task, reason);
	}
}

static void put_result(struct task *task, const struct stream_result *result)
{
	json_put_open(&task->output, NULL, '{');
	if (result->added == count_of(task))
		json_put_number(&task->output, "offset", result->next - result->added);
	json_put_number(&task->output, "added", task->request.member[API_PUBLISHER].name ? result->added : count_of(task));
	json_put_number(&task->output, "next", result->next);
	if (task->request.member[API_PUBLISHER].name)
		json_put_number(&task->output, "number", result->number);
	json_put_close(&task->output, "}\n");
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct append_task *state = task->state;
	struct stream_result result;

	if (task->user.call.sends > 1)
		task->effect = API_MAYBE_APPLIED;
	if (answer->reason != OK) {
		on_failure(task, state, answer->reason);
		return;
	}
	if (stream_result_decode(answer->bytes, &result) != OK || result.kind == STREAM_INVALID) {
		task_explain(task, ERROR_MALFORMED);
	} else if (result.kind == STREAM_APPLIED) {
		put_result(task, &result);
	} else if (result.kind == STREAM_OUT_OF_ORDER) {
		put_result(task, &result);
		api_fail(&task->error, 409, "mismatch", "the stream expects number %llu from this publisher",
			(unsigned long long)result.number);
	} else if (result.kind == STREAM_EVICTED && !id_is_zero(&state->spare.id) && task->effect == API_NOT_APPLIED) {
		state->after = result.next;
		return;
	} else if (result.kind == STREAM_EVICTED) {
		task->effect = API_MAYBE_APPLIED;
		api_fail(&task->error, 410, "indeterminate",
			"the stream has forgotten publishers since 'after', so it cannot recognise a retry");
	} else if (task->effect == API_MAYBE_APPLIED) {
		task_explain(task, ERROR_INDETERMINATE);
	} else {
		api_fail(&task->error, 503, "busy", "the stream is starting or being restored");
	}
	task_finish(task);
}

static void fini(struct task *task)
{
	struct spare_publisher *spare = &((struct append_task *)task->state)->spare;

	spare->next += count_of(task);
	if (!id_is_zero(&spare->id))
		*(struct spare_publisher *)queue_put(&task->runner->publishers, sizeof *spare) = *spare;
}

const struct task_handler handler_append = {
	.size = sizeof(struct append_task), .step = step, .on_answer = on_answer, .takes_failures = true, .fini = fini};
