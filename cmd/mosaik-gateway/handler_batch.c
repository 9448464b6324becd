/*
 * handler_batch.c - `retry`, and removal by prefix. It lists a page, changes its entries and continues, so it is not atomic.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "program/api/api_operands.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "stores/collections/pqueue_control.h"
#include "stores/collections/sequence.h"

#define PAGE_KEYS 4096

struct batch_task {
	struct collection_pages pages; /* unused if the request names its keys */
	struct buffer prefix;
	struct buffer keys; /* a sequence, for the next command */
	uint64_t named; /* different keys in the request */
	uint64_t changed; /* entries */
};

static bool names_keys(const struct task *task)
{
	return task->request.member[API_KEY].name || task->request.member[API_KEYS].name;
}

static bool is_now(const struct task *task)
{
	return task->request.member[API_NOW].name != NULL;
}

static int compare_hashes(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct id));
}

static uint64_t count_distinct(struct bytes keys)
{
	struct queue hashes = {0};
	uint64_t count = 0;
	struct bytes key;

	while (sequence_next(&keys, &key))
		*(struct id *)queue_put(&hashes, sizeof(struct id)) = id_hash(key);
	struct id *hash = hashes.item;

	if (hashes.count > 0)
		qsort(hash, hashes.count, sizeof *hash, compare_hashes);
	for (size_t i = 0; i < hashes.count; i++)
		count += i == 0 || !id_equal(&hash[i - 1], &hash[i]);
	queue_fini(&hashes);
	return count;
}

static void start(struct task *task)
{
	struct batch_task *batch = task->state;
	const struct api_request *request = &task->request;
	enum pages_list list = request->verb ? PAGES_READY : is_now(task) ? PAGES_TAKEN : PAGES_FAILED;

	if (request->verb ? !api_operands_prefix(request, task_shape(task), &batch->prefix, &task->error)
			  : !api_operands_keys(request, task_shape(task), &batch->keys, &task->error)) {
		task_finish(task);
		return;
	}
	batch->pages = (struct collection_pages){.shape = task_shape(task),
		.prefix = buffer_bytes(&batch->prefix),
		.limit = PAGE_KEYS,
		.only_keys = list == PAGES_READY,
		.list = list,
		.last_list = list,
		.entry = pages_add_key,
		.self = &batch->keys};
	batch->named = count_distinct(buffer_bytes(&batch->keys));
	task->shows_version = true;
}

static void step(struct task *task)
{
	struct batch_task *batch = task->state;

	if (batch->keys.size > 0) {
		if (task->request.verb)
			task->request.verb->part(&task->command, buffer_bytes(&batch->keys));
		else
			(is_now(task) ? pqueue_retry_now : pqueue_retry)(&task->command, buffer_bytes(&batch->keys));
		buffer_clear(&batch->keys);
		task_propose(task);
	} else if (!names_keys(task) && pages_ask(&batch->pages, &task->command)) {
		task_query(task, SNAPSHOT_NONE);
	} else if (batch->changed < batch->named) {
		api_fail(&task->error, 404, "not-found", "requeued %" PRIu64 " of %" PRIu64 " jobs: the other keys are not %s",
			batch->changed, batch->named, is_now(task) ? "waiting for their next attempt" : "failed jobs");
		task_finish(task);
	} else {
		task_put_count(task, batch->changed);
		task_finish(task);
	}
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct batch_task *batch = task->state;
	struct result result;

	task_extend(task);
	if (task->user.call.request.kind == REQUEST_QUERY) {
		if (pages_answer(&batch->pages, answer->position, answer->bytes) != OK)
			task_fail(task, ERROR_MALFORMED);
	} else if (result_decode(answer->bytes, &result) != OK) {
		task_fail(task, ERROR_MALFORMED);
	} else if (outcome_is_refusal(result.outcome)) {
		api_fail(&task->error, 400, "refused", "the keys were refused: %s", outcome_name(result.outcome));
		task_finish(task);
	} else if (result.count > 0) {
		batch->changed += result.count;
		task->effect = API_MAYBE_APPLIED; /* if a later page fails */
	}
}

static void fini(struct task *task)
{
	struct batch_task *batch = task->state;

	pages_fini(&batch->pages);
	buffer_fini(&batch->prefix);
	buffer_fini(&batch->keys);
}

const struct task_handler handler_batch = {
	.size = sizeof(struct batch_task), .start = start, .step = step, .on_answer = on_answer, .fini = fini};
