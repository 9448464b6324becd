/* job_result.c - `result`: prints the result of a job. With -w, it follows the job's changes until the job has ended. */
#include <stdio.h>

#include "cmd/mosaik-collections/job_report.h"
#include "cmd/mosaik-collections/subcommands.h"
#include "core/base/text.h"
#include "program/verbs/job_text.h"
#include "stores/outcomes/outcome_wire.h"

#define UNFINISHED (-1) /* in place of an exit status */

struct result_request {
	const struct collection_invocation *invocation;
	struct remote *remote;
	struct collection_shape shape;
	struct buffer key, output;
	uint64_t changed_at; /* the version of a change that this member has sent; 0: none */
};

static void report_failure(const struct result_request *request, const struct job_record *record)
{
	char status[32] = "", error[4 * WORK_ERROR_MAX + 1] = "";

	if (record->ending == JOB_ENDED_FAILED && record->status != JOB_NO_STATUS)
		snprintf(status, sizeof status, " with exit status %d", record->status);
	text_escape_into(record->text, ESCAPE_MESSAGE, error, sizeof error);
	report("failed", NULL, "job '%s' has failed%s%s%s", request->invocation->operand[0], status, *error ? ": " : "", error);
}

static int show(struct result_request *request, const struct result *result)
{
	struct job_view job;

	if (result->revision == 0)
		return job_report_keeps_none(request->remote, "it has no results");
	if (result->outcome == OUTCOME_NOTHING)
		return EXIT_NO;
	if (!job_view_read(&request->shape, result, &job))
		return remote_malformed();
	enum job_ending ending = job_view_ending(&job);

	if (ending == JOB_HAS_NOT_ENDED)
		return UNFINISHED;
	if (request->invocation->settings->common.json)
		job_text_put_json(&job, &request->output);
	else if (ending == JOB_ENDED_DONE)
		buffer_append(&request->output, job.record.text);
	if (ending == JOB_ENDED_FAILED)
		report_failure(request, &job.record);
	return ending == JOB_ENDED_DONE ? EXIT_YES : EXIT_DATA;
}

static int ask(struct result_request *request)
{
	struct buffer text = {0};
	struct client_fact answer;
	struct result result;

	outcome_get_job(&text, buffer_bytes(&request->key));
	struct client_request query = collection_query(request->invocation->settings, buffer_bytes(&text));

	if (request->changed_at > query.position) {
		query.level = QUERY_LOCAL;
		query.position = request->changed_at;
	}
	enum error error = remote_ask(request->remote, &query, &answer);

	buffer_fini(&text);
	if (error != OK)
		return remote_outcome(request->remote, error);
	return result_decode(answer.bytes, &result) == OK ? show(request, &result) : remote_malformed();
}

static bool await_change(struct result_request *request, msec until)
{
	struct client_fact fact;

	if (!remote_next(request->remote, until, &fact))
		return false;
	do
		request->changed_at = fact.kind == CLIENT_EVENT ? fact.position : 0;
	while (remote_take(request->remote, &fact));
	return true;
}

/* The follow precedes the query on the same link, so no change is missed. */
static int await_ending(struct result_request *request, msec wait)
{
	const char *key = request->invocation->operand[0];
	enum type type = request->shape.type[PART_KEY];
	int status;

	if (values_parse_part(PART_KEY, type, bytes_of_text(key), &request->key) != OK)
		return collection_refuse(key, type);
	if (!remote_has_capabilities(request->remote, SKILL_V0_9))
		return remote_outcome(request->remote, ERROR_OLDER_MEMBER);
	if (wait > 0)
		remote_follow(request->remote, FOLLOW_ALL_CHANGES, 0, buffer_bytes(&request->key));
	do
		status = ask(request);
	while (status == UNFINISHED && wait > 0 && await_change(request, msec_after(remote_started(request->remote), wait)));
	if (status != UNFINISHED)
		return status;
	if (remote_is_cancelled(request->remote))
		return remote_outcome(request->remote, ERROR_CANCELLED);
	report("deadline", NULL, "job '%s' has not finished yet%s", key, wait > 0 ? "" : "; -w DUR waits for it");
	return EXIT_DEADLINE;
}

int collection_result_run(const struct collection_invocation *invocation)
{
	struct common common = invocation->settings->common;
	struct result_request request = {.invocation = invocation};
	msec wait = common.has_wait ? common.wait : 0;

	if (invocation->count != 1)
		usage_error("result takes STORE KEY");
	if (!common.has_timeout)
		common.timeout = msec_after(wait, COLLECTION_TIMEOUT); /* for a request still in flight */
	request.remote = collection_find(invocation,
		(struct remote_wanted){.common = &common,
			.waiting = wait > 0 ? WAITS_FOR_FAILOVER : WAITS_FOR_RESULT,
			.is_brief = true},
		&request.shape);
	int status = await_ending(&request, wait);

	buffer_fini(&request.key);
	return collection_end(request.remote, &request.output, status);
}
