/*
 * query.c - sends a query, through one member, to the state machine that the members run as CMD.
 */
#include <stdio.h>
#include <string.h>

#include "program/client/remote.h"
#include "program/formats/json_put.h"
#include "cmd/mosaik-group/subcommands.h"
#include "program/stdio/feed.h"
#include "program/options/printed.h"
#include "program/values/values.h"

/* Reads all of stdin. Returns the exit status. */
static int read_query(struct remote *remote, struct buffer *query)
{
	struct feed *feed = feed_open(runtime_loop(remote_runtime(remote)), FRAMING_WHOLE, GROUP_COMMAND_MAX);
	struct bytes text = {0};
	enum feed_status status;

	while ((status = feed_next(feed, &text)) == FEED_WAIT)
		if (!remote_wait(remote, false, MSEC_NEVER)) {
			feed_close(feed);
			return remote_outcome(remote, ERROR_CANCELLED);
		}
	buffer_append(query, text);
	feed_close(feed);
	if (status == FEED_RECORD || status == FEED_END)
		return EXIT_YES;
	return status == FEED_BAD ? EXIT_DATA : EXIT_IO;
}

/* With -j, the output has the same format as that of propose. */
static void print(bool in_json, const char *name, const struct client_fact *fact)
{
	struct bytes answer = fact->bytes;
	struct buffer line = {0};

	if (in_json) {
		json_put_open(&line, NULL, '{');
		values_member(name, TYPE_BYTES, answer, &line);
		json_put_number(&line, "index", fact->position);
		json_put_close(&line, "}\n");
	} else {
		buffer_append(&line, answer);
		if (answer.size > 0 && answer.data[answer.size - 1] != '\n')
			buffer_append(&line, bytes_of_text("\n"));
	}
	printed_put(stdout, buffer_bytes(&line));
	buffer_fini(&line);
}

/* Returns the exit status. */
static int send_query(struct remote *remote, const struct invocation *invocation, struct bytes query)
{
	const struct group_settings *settings = invocation->settings;
	struct client_fact answer;
	enum error error;

	if (query.size == 0) {   /* members would treat it as a barrier and not pass it to CMD */
		report("empty", NULL, "the query is empty");
		return EXIT_DATA;
	}
	if (query.size > GROUP_COMMAND_MAX) {
		report("too-large", NULL, "the query is too large; the maximum is %u bytes", GROUP_COMMAND_MAX);
		return EXIT_DATA;
	}
	error = remote_ask(remote,
		&(struct client_request){.kind = REQUEST_QUERY,
			.level = settings->local ? QUERY_LOCAL : QUERY_STRONG,
			.bytes = query},
		&answer);
	if (error == OK) {
		print(settings->common.json, "result", &answer);
		return printed(EXIT_YES);
	}
	if (error == ERROR_STREAM_NOT_FOUND) {
		report("no-machine", NULL, "the members of group '%s' run no CMD, so there is no state machine to query",
			invocation->group);
		return EXIT_UNAVAILABLE;
	}
	if (error == ERROR_BUSY) { /* the protocol has one outcome for both causes */
		report("busy", (const char *const[]){"run 'mosaik status', and read the logs of the members", NULL},
			"group '%s': the CMD of the contacted member is not running, or is overloaded", invocation->group);
		return EXIT_TEMPORARY;
	}
	if (error != ERROR_BAD_TEXT)
		return remote_outcome(remote, error);
	/* CMD answered err. */
	report("refused", NULL, "%.*s", (int)answer.bytes.size, (const char *)answer.bytes.data);
	if (settings->common.json)
		print(true, "error", &answer);
	return printed(EXIT_DATA);
}

int query_run(const struct invocation *invocation)
{
	struct buffer query = {0};
	struct remote *remote;
	int status = EXIT_YES;

	if (invocation->count != 1)
		usage_error("query needs one TEXT, or - to read it from stdin");
	remote = invocation_find(invocation, (struct remote_wanted){.needs_machine = true, .is_brief = true});
	if (strcmp(invocation->operand[0], "-") == 0)
		status = read_query(remote, &query);
	else
		buffer_append(&query, bytes_of_text(invocation->operand[0]));
	if (status == EXIT_YES)
		status = send_query(remote, invocation, buffer_bytes(&query));
	status = remote_free(remote, status);
	buffer_fini(&query);
	return status;
}
