/* worker.c - see worker.h. */
#include "cmd/mosaik-consume/worker.h"

#include <sys/stat.h>
#include <unistd.h>

void worker_free(struct worker *worker)
{
	number_table_fini(&worker->refused);
	prefetch_fini(&worker->prefetch);
}

void worker_refuse(struct worker *worker, struct node *node, const struct streams_fact *batch)
{
	worker_return(worker, node, &(struct runner_rest){batch->link, batch->sequence, batch->count});
	blob_drop(batch->message);
}

void worker_return(struct worker *worker, struct node *node, const struct runner_rest *rest)
{
	for (uint64_t n = 0; n < rest->count; n++)
		node_done(node, rest->link, rest->sequence + n, TASK_NOT_STARTED);
	number_table_put(&worker->refused, rest->link, worker);
}

void worker_fail(struct node *node, link_id link, uint64_t offset, int status)
{
	node_fail(node, link, offset, &(struct member_failure){.failure = WORK_FAILURE(status & UINT8_MAX)});
}

void worker_request(struct worker *worker, struct node *node)
{
	for (size_t i = 0; i < worker->refused.count;) {
		link_id link = worker->refused.slot[i].key;

		if (!solo_may_request(&worker->solo, link)) {
			i++;
			continue;
		}
		node_request(node, link);
		number_table_remove(&worker->refused, link);
	}
}

/* Sends the command's output as the reply. Returns false if its file cannot be read. */
static bool send_reply(struct node *node, const struct runner_outcome *outcome)
{
	struct buffer text = {0};
	struct stat about;
	bool is_whole = fstat(outcome->output, &about) == 0;
	size_t size = is_whole ? (size_t)about.st_size : 0;

	if (size > 0)
		is_whole = pread(outcome->output, buffer_extend(&text, size), size, 0) == (ssize_t)size;
	if (is_whole)
		node_answer(node, outcome->link, outcome->sequence, buffer_bytes(&text));
	buffer_fini(&text);
	return is_whole;
}

static void report_result(struct worker *worker, struct node *node, const struct runner_outcome *outcome)
{
	const struct member_failure *failed = &outcome->failed;

	if (outcome->result == TASK_DONE)
		breaker_succeed(&worker->breaker);
	else if (outcome->result != TASK_FAILED)
		number_table_put(&worker->refused, outcome->link, worker);
	else if (failed->scope != FAILED_BATCH_REST && !failed->failure.is_rejected &&
		breaker_fail(&worker->breaker, 0, outcome->sequence))
		warn("%d different records failed in a row: this worker slows down until one succeeds", BREAKER_JOBS);
	if (outcome->result == TASK_FAILED)
		node_fail(node, outcome->link, outcome->sequence, failed);
	else
		node_done(node, outcome->link, outcome->sequence, outcome->result);
}

void worker_report(struct worker *worker, struct node *node, struct runner *runner)
{
	struct runner_outcome outcome;

	while (runner_next_outcome(runner, &outcome)) {
		if (outcome.result == TASK_DONE && worker->answers && !send_reply(node, &outcome))
			outcome.result = TASK_FAILED;
		if (outcome.output >= 0)
			close(outcome.output);
		if (worker->is_on)
			report_result(worker, node, &outcome);
		blob_drop(outcome.error);
	}
}
