/*
 * handler_append.c - commits one batch to a replicated stream. It is sent once; a caller that names a publisher may retry it.
 *
 * Any other request borrows an idle publisher of the gateway. A new one for each request would soon evict all others from the
 * stream's table.
 */
#include "cmd/formats/json_put.h"
#include "cmd/gateway/api_operands.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "keys/key.h"
#include "replicated/stream_command.h"

struct spare_publisher {
	struct id id; /* zero: none is borrowed */
	uint64_t next; /* above all numbers that it has used, in any stream */
};

static uint64_t count_of(const struct task *task)
{
	return task->request.member[API_DATA].name ? 1 : task->request.member[API_RECORDS].number;
}

static void choose_publisher(struct task *task, struct stream_command *append)
{
	const struct api_value *member = task->request.member;
	struct spare_publisher *spare = task->state;

	if (member[API_PUBLISHER].name) {
		/* `confirmed` stays 0, so that a request which overtakes an earlier one is refused. */
		append->id = id_hash(member[API_PUBLISHER].json);
		append->batch.first = member[API_NUMBER].number;
		append->offset = member[API_AFTER].number;
		return;
	}
	if (!queue_take(&task->runner->publishers, spare, sizeof *spare))
		key_entropy(&spare->id, sizeof spare->id);
	append->id = spare->id;
	append->confirmed = append->batch.first = spare->next;
	append->offset = STREAM_NUMBER_MAX; /* there was no earlier try, so evictions do not matter */
	spare->next += append->batch.count;
}

static void step(struct task *task)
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
		task_propose(task);
	} else {
		task_finish(task);
	}
	buffer_fini(&records);
}

static void put_result(struct task *task, const struct stream_result *result)
{
	json_put_open(&task->output, NULL, '{');
	if (result->added == count_of(task))
		json_put_number(&task->output, "offset", result->next - result->added);
	json_put_number(&task->output, "added", result->added);
	json_put_number(&task->output, "next", result->next);
	if (task->request.member[API_PUBLISHER].name)
		json_put_number(&task->output, "number", result->number);
	json_put_close(&task->output, "}\n");
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct stream_result result;

	if (answer->reason == ERROR_NO_CAPACITY) {
		api_fail(&task->error, 503, "full", "the disks of the stream's replicas are full");
	} else if (answer->reason != OK) {
		task_explain(task, answer->reason);
	} else if (stream_result_decode(answer->bytes, &result) != OK || result.kind == STREAM_INVALID) {
		task_explain(task, ERROR_MALFORMED);
	} else if (result.kind == STREAM_APPLIED) {
		put_result(task, &result);
	} else if (result.kind == STREAM_OUT_OF_ORDER) {
		put_result(task, &result);
		api_fail(&task->error, 409, "mismatch", "the stream expects number %llu from this publisher",
			(unsigned long long)result.number);
	} else if (result.kind == STREAM_EVICTED) {
		task->effect = API_MAYBE_APPLIED;
		api_fail(&task->error, 410, "indeterminate",
			"the stream has forgotten publishers since 'after', so it cannot recognise a retry");
	} else {
		api_fail(&task->error, 503, "busy", "the stream is starting or being restored");
	}
	task_finish(task);
}

static void fini(struct task *task)
{
	const struct spare_publisher *spare = task->state;

	if (!id_is_zero(&spare->id))
		*(struct spare_publisher *)queue_put(&task->runner->publishers, sizeof *spare) = *spare;
}

const struct task_handler handler_append = {
	.size = sizeof(struct spare_publisher), .step = step, .on_answer = on_answer, .takes_failures = true, .fini = fini};
