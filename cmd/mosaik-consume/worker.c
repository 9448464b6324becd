/* worker.c - see worker.h. */
#include "cmd/mosaik-consume/worker.h"

#include <sys/stat.h>
#include <unistd.h>

void sharing_free(struct sharing *sharing)
{
	number_table_fini(&sharing->refused);
}

void sharing_refuse(struct sharing *sharing, struct node *node, const struct streams_fact *batch)
{
	sharing_return(sharing, node, &(struct runner_rest){batch->link, batch->sequence, batch->count});
	node_consumed(node, batch->link, blob_size(batch->message));
	blob_drop(batch->message);
}

void sharing_return(struct sharing *sharing, struct node *node, const struct runner_rest *rest)
{
	for (uint64_t n = 0; n < rest->count; n++)
		node_done(node, rest->link, rest->sequence + n, TASK_NOT_STARTED);
	number_table_put(&sharing->refused, rest->link, sharing);
}

void sharing_fail(struct node *node, link_id link, uint64_t offset, int status)
{
	node_status(node, link, offset, (unsigned)status & UINT8_MAX);
	node_done(node, link, offset, TASK_FAILED);
}

void sharing_ask(struct sharing *sharing, struct node *node)
{
	while (sharing->refused.count > 0) {
		node_request(node, sharing->refused.slot[0].key);
		number_table_remove(&sharing->refused, sharing->refused.slot[0].key);
	}
}

/* Sends the command's output as the reply. Returns false if its file cannot be read. */
static bool answer(struct node *node, const struct runner_outcome *outcome)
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

void sharing_report(const struct sharing *sharing, struct node *node, struct runner *runner)
{
	struct runner_outcome outcome;

	while (runner_next_outcome(runner, &outcome)) {
		enum task_outcome result = outcome.result;

		if (result == TASK_DONE && sharing->answers && !answer(node, &outcome))
			result = TASK_FAILED;
		if (outcome.output >= 0)
			close(outcome.output);
		if (!sharing->is_on)
			continue;
		if (result == TASK_FAILED)
			sharing_fail(node, outcome.link, outcome.sequence, outcome.status);
		else
			node_done(node, outcome.link, outcome.sequence, result);
	}
}
