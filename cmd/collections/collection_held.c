/*
 * collection_held.c - the jobs of a pqueue that are out of the queue: `ls --taken`, `ls --failed`, and their part in a full queue.
 */
#include <inttypes.h>

#include "cmd/collections/collection_command.h"
#include "cmd/collections/values.h"
#include "collections/hold.h"
#include "collections/sequence.h"

/* Reads the list of hold_list, page by page. */
struct held_list {
	struct remote *remote;
	const struct collection_settings *settings;
	const struct collection_shape *shape;
	bool failed;
	bool has_more;
	uint64_t count;                  /* of jobs read so far */
	struct buffer last_key;
};

struct held_job {
	struct bytes part[PARTS], host, tries;
};

static bool read_job(const struct collection_shape *shape, struct bytes *rest, struct held_job *job)
{
	for (unsigned i = 0; i < PARTS; i++)
		if (!sequence_next(rest, &job->part[i]) || !type_holds(shape->type[i], job->part[i]))
			return false;
	return sequence_next(rest, &job->host) && sequence_next(rest, &job->tries) && type_holds(TYPE_U64, job->tries);
}

static void show_job(const struct held_list *list, const struct held_job *job, struct buffer *output)
{
	if (list->settings->common.json) {
		values_entry(list->shape, job->part, output);
		output->size--;              /* the brace */
		buffer_append(output, bytes_of_text(","));
		values_member("host", TYPE_BYTES, job->host, output);
		buffer_append(output, bytes_of_text(","));
		values_member("try", TYPE_U64, job->tries, output);
		buffer_append(output, bytes_of_text("}\n"));
		return;
	}
	for (unsigned i = 0; i < PARTS; i++) {
		values_field(list->shape->type[i], job->part[i], output);
		buffer_append(output, bytes_of_text("\t"));
	}
	values_field(TYPE_BYTES, job->host, output);
	buffer_append(output, bytes_of_text("\t"));
	values_field(TYPE_U64, job->tries, output);
	buffer_append(output, bytes_of_text("\n"));
}

/* Reads the next page, and appends its jobs to *output unless that is NULL. Returns the errors of remote_ask. */
static enum error read_page(struct held_list *list, struct buffer *output)
{
	struct buffer query = {0};
	struct client_request request;
	struct client_fact answer;
	struct result result;
	struct held_job job;
	enum error error;

	if (list->count > 0 && list->last_key.size == 0)
		hold_list_after_empty(&query, list->failed);
	else
		hold_list(&query, list->failed, buffer_bytes(&list->last_key));
	request = collection_query(list->settings, buffer_bytes(&query));
	error = remote_ask(list->remote, &request, &answer);
	buffer_fini(&query);
	if (error != OK)
		return error;
	if (result_decode(answer.bytes, &result) != OK || result.values != 1)
		return ERROR_MALFORMED;
	list->has_more = result.count > 0 && result.value[0].size > 0;
	for (struct bytes rest = result.value[0]; rest.size > 0; list->count++) {
		if (!read_job(list->shape, &rest, &job))
			return ERROR_MALFORMED;
		buffer_clear(&list->last_key);
		buffer_append(&list->last_key, job.part[PART_KEY]);
		if (output)
			show_job(list, &job, output);
	}
	return OK;
}

int collection_held_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	struct collection_shape shape;
	struct held_list list = {.settings = settings, .shape = &shape, .failed = settings->failed, .has_more = true};
	struct buffer output = {0};
	int status = EXIT_YES;

	if (invocation->count != 0 || (settings->taken && settings->failed))
		usage_error("ls takes STORE, and --taken or --failed");
	list.remote = collection_find(invocation, (struct remote_wanted){.stays = false}, &shape);
	if (!remote_understands(list.remote, SKILL_HOLDING))
		return remote_free(list.remote, EXIT_PROTOCOL);
	while (status == EXIT_YES && list.has_more) {
		enum error error = read_page(&list, &output);

		status = error == OK ? collection_print(&output) : remote_outcome(list.remote, error);
	}
	status = collection_end(list.remote, &output, status);
	buffer_fini(&list.last_key);
	buffer_fini(&output);
	return status;
}

void collection_explain_full(struct remote *remote, const struct collection_settings *settings,
	const struct collection_shape *shape)
{
	struct held_list list = {.remote = remote, .settings = settings, .shape = shape, .failed = true};

	/* One page keeps a refused push quick, however many jobs have failed. */
	if (remote_has_capabilities(remote, SKILL_HOLDING) && read_page(&list, NULL) == OK && list.count > 0)
		report("full", NULL,
			"the queue is full: %s%" PRIu64 " failed job%s toward its --capacity; see 'ls --failed' and 'rm'",
			list.has_more ? "at least " : "", list.count, list.count == 1 ? " counts" : "s count");
	buffer_fini(&list.last_key);
}
