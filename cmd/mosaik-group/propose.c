/*
 * propose.c - proposes commands to a group as a client: a single one, or one per record of stdin, in order.
 *
 * Indices are printed in command order. Commands are pipelined (group/write_pipeline.h), and retried for as long as that is
 * safe and -w allows. Otherwise the program reports the outcome and exits. A blocked stdout stops the reading of stdin.
 *
 * A command that the members' CMD refuses is still in the log. Its index is printed, later commands continue, and the exit
 * status reports the refusal.
 *
 * With --atomic, nothing is sent before the input has ended, and all commands form one unit (service/unit.h).
 */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "client/group/write_pipeline.h"
#include "program/client/remote.h"
#include "program/formats/json_put.h"
#include "program/host/coprocess.h"
#include "cmd/mosaik-group/subcommands.h"
#include "program/stdio/feed.h"
#include "program/options/printed.h"
#include "program/values/values.h"
#include "io/os/stdio.h"
#include "consensus/service/unit.h"

#define PENDING_MAX (64u * 1024)   /* bytes buffered for stdout above which proposing pauses */

struct propose {
	struct remote *remote;
	const struct group_settings *settings;
	struct output *output;
	struct feed *feed;         /* NULL: no more records */
	struct write_pipeline pipeline;
	uint64_t records;
	size_t size;               /* bytes in all records */
	uint64_t last_index;       /* of the commands that were confirmed; 0: none */
	int status;                /* of reading stdin */
	bool is_refused;           /* CMD refused at least one command */
};

/* ---- commands ---- */

/* Otherwise a confirmation means only that the member has received the command. */
static bool awaits_commits(const struct group_settings *settings)
{
	return !settings->feed || settings->print_index || settings->common.has_wait;
}

static void enqueue(struct propose *propose, struct bytes data)
{
	propose->records++;
	if (data.size > GROUP_COMMAND_MAX) {
		report("too-large", NULL, "command %" PRIu64 " has %zu bytes; the maximum is %u", propose->records, data.size,
			GROUP_COMMAND_MAX);
		propose->status = EXIT_DATA;
		return;
	}
	propose->size += data.size;
	if (propose->settings->atomic && (propose->records > UNIT_COMMANDS_MAX || propose->size > UNIT_SIZE_MAX)) {
		report("too-large", NULL, "--atomic takes at most %d commands and %d bytes; command %" PRIu64 " exceeds that",
			UNIT_COMMANDS_MAX, UNIT_SIZE_MAX, propose->records);
		propose->status = EXIT_DATA;
		return;
	}
	write_pipeline_add(&propose->pipeline, propose->records, propose->records, 1, data);
}

/* Returns false if a command has failed, or too much is in flight. */
static bool send_queued(struct propose *propose)
{
	struct client_request request;
	uint64_t ticket;

	while (write_pipeline_next(&propose->pipeline, &request)) {
		request.feed = !awaits_commits(propose->settings);
		ticket = remote_send(propose->remote, &request);
		if (ticket == 0)
			break;
		write_pipeline_sent(&propose->pipeline, ticket);
	}
	return write_pipeline_wants_input(&propose->pipeline);
}

static void end_reading(struct propose *propose)
{
	feed_close(propose->feed);
	propose->feed = NULL;
}

/* Returns false if no record is available now, or the input has ended. */
static bool read_next(struct propose *propose)
{
	struct bytes record;

	if (!propose->feed)
		return false;
	switch (feed_next(propose->feed, &record)) {
	case FEED_RECORD:
		enqueue(propose, record);
		if (propose->status == EXIT_YES)
			return true;
		break;
	case FEED_WAIT:
		return false;
	case FEED_END:
		break;
	case FEED_BAD:
		if (propose->records == 0 && propose->settings->common.framing == FRAMING_JSON)
			warn("with -j alone, each record on stdin must be a JSON object; use -F lines -j to read plain lines");
		propose->status = EXIT_DATA;
		break;
	case FEED_FAILED:
		propose->status = EXIT_IO;
		break;
	}
	end_reading(propose);
	return false;
}

/* Returns whether the whole input has been read and is valid. */
static bool read_unit(struct propose *propose)
{
	while (read_next(propose))
		continue;
	if (propose->status != EXIT_YES && !write_pipeline_is_empty(&propose->pipeline)) {
		warn("--atomic: no command was proposed");
		write_pipeline_fini(&propose->pipeline);
	}
	return !propose->feed && propose->status == EXIT_YES;
}

static void propose_all(struct propose *propose)
{
	if (propose->settings->atomic && !read_unit(propose))
		return;
	while (output_pending(propose->output) <= PENDING_MAX && send_queued(propose) && read_next(propose))
		continue;
}

/* ---- replies ---- */

/* reply: NULL prints only the index. */
static void print(const struct propose *propose, uint64_t index, const struct client_fact *reply)
{
	bool in_json = propose->settings->common.json;
	struct buffer line = {0};

	if (in_json)
		json_put_open(&line, NULL, '{');
	json_put_number(&line, in_json ? "index" : NULL, index);
	if (reply && in_json) {
		json_put_name(&line, NULL);
		values_member(reply->reason == OK ? "result" : "error", TYPE_BYTES, reply->bytes, &line);
	} else if (reply && reply->reason == OK && reply->bytes.size > 0) {
		buffer_append(&line, bytes_of_text("\t"));
		coprocess_escape(reply->bytes, &line);
	}
	buffer_append(&line, bytes_of_text(in_json ? "}\n" : "\n"));
	output_put(propose->output, buffer_bytes(&line));
	buffer_fini(&line);
}

/* CMD answered err. */
static void report_refused(struct propose *propose, const struct client_fact *fact)
{
	propose->is_refused = true;
	report("refused", NULL, "command %" PRIu64 ": %.*s", fact->position, (int)fact->bytes.size,
		fact->bytes.size > 0 ? (const char *)fact->bytes.data : "");
}

static void on_result(struct propose *propose, const struct client_fact *fact)
{
	bool is_logged = fact->reason == OK || fact->reason == ERROR_BAD_TEXT;

	if (fact->reason == ERROR_BAD_TEXT)
		report_refused(propose, fact);
	if (is_logged) {
		if (!propose->settings->feed)
			print(propose, fact->position, fact);
		propose->last_index = fact->position > propose->last_index ? fact->position : propose->last_index;
	}
	write_pipeline_on_result(&propose->pipeline, fact->ticket, is_logged ? OK : fact->reason);
	remote_note_stored(propose->remote, propose->pipeline.settled);
}

static bool has_confirmed(const struct propose *propose)
{
	return write_pipeline_last(&propose->pipeline, WRITE_STORED) > 0;
}

static const char *outcome_of_unit(const struct propose *propose)
{
	if (has_confirmed(propose) && awaits_commits(propose->settings))
		return "all commands are in the log, but not all results were received";
	if (has_confirmed(propose) || write_pipeline_last(&propose->pipeline, WRITE_UNKNOWN) > 0)
		return "either all commands are in the log, or none";
	return "no command is in the log";
}

/* Prints the error and returns the exit status. */
static int report_propose_failure(const struct propose *propose, enum error reason)
{
	return has_confirmed(propose) ? remote_partial_outcome(propose->remote, reason, false)
				      : remote_outcome(propose->remote, reason);
}

/* Handles a stopped pipeline. Returns the exit status, or EXIT_YES to continue. */
static int fail_or_retry(struct propose *propose)
{
	int status;

	if (write_pipeline_can_retry(&propose->pipeline) && remote_retry(propose->remote, propose->pipeline.reason)) {
		write_pipeline_rewind(&propose->pipeline);
		return EXIT_YES;
	}
	status = report_propose_failure(propose, propose->pipeline.reason);
	return propose->settings->atomic && has_confirmed(propose) ? EXIT_DEADLINE : status;
}

/* Reports where a sequence of commands has stopped. */
static void report_unconfirmed(const struct write_pipeline *pipeline)
{
	uint64_t first = pipeline->settled + 1, last_unknown = write_pipeline_last(pipeline, WRITE_UNKNOWN);

	if (last_unknown > 0)
		warn("commands %" PRIu64 " to %" PRIu64 " may be in the log, even if they were not confirmed", first,
			last_unknown);
	report("stopped", NULL, "command %" PRIu64 " was not confirmed%s", first,
		write_pipeline_last(pipeline, WRITE_STORED) > first ? ", but some after it were"
								    : ", nor was any later command");
}

/* ---- main loop ---- */

static int run_loop(struct propose *propose)
{
	struct client_fact fact;
	int status = EXIT_YES;

	do {
		while (!write_pipeline_is_stopped(&propose->pipeline) && remote_take(propose->remote, &fact))
			if (fact.kind == CLIENT_RESULT)
				on_result(propose, &fact);
		if (write_pipeline_is_stopped(&propose->pipeline))
			status = fail_or_retry(propose);
		if (status == EXIT_YES) {
			propose_all(propose);
			if (propose->settings->print_index && propose->last_index > 0 && !propose->feed &&
				write_pipeline_is_empty(&propose->pipeline)) {
				print(propose, propose->last_index, NULL);
				propose->last_index = 0;
			}
			status = printed_output(propose->output);
		}
		if (status != EXIT_YES)
			return status;
		if (write_pipeline_is_empty(&propose->pipeline) && !propose->feed && output_pending(propose->output) == 0)
			return propose->status == EXIT_YES && propose->is_refused ? EXIT_DATA : propose->status;
	} while (remote_wait(propose->remote, true, MSEC_NEVER));
	return report_propose_failure(propose, ERROR_CANCELLED);
}

int propose_run(const struct invocation *invocation)
{
	const struct group_settings *settings = invocation->settings;
	struct common common = settings->common;
	struct propose propose = {.settings = settings};
	bool is_text;   /* a single command from the command line; otherwise stdin */
	int status;

	if (invocation->count != 1)
		usage_error("propose needs one TEXT, or - to read records from stdin");
	is_text = strcmp(invocation->operand[0], "-") != 0;
	if (!is_text && !common.has_timeout)
		common.timeout = MSEC_NEVER;   /* a pipe lasts as long as its writer */
	write_pipeline_init(&propose.pipeline, settings->atomic ? PIPELINE_UNIT : is_text ? PIPELINE_SINGLE : PIPELINE_CHAIN);
	propose.remote = invocation_find(invocation,
		(struct remote_wanted){.common = &common,
			.needs_machine = true,
			.is_brief = is_text,
			.permission = ACCESS_WRITE,
			.waiting = is_text ? WAITS_FOR_RESULT : WAITS_WHILE_RESPONSIVE});
	propose.output = output_open(runtime_loop(remote_runtime(propose.remote)), STDOUT_FILENO, printed_wake, NULL);
	if (is_text)
		enqueue(&propose, bytes_of_text(invocation->operand[0]));
	else
		propose.feed = feed_open(runtime_loop(remote_runtime(propose.remote)), common.framing, GROUP_COMMAND_MAX);
	status = run_loop(&propose);
	if (settings->atomic && !write_pipeline_is_empty(&propose.pipeline))
		warn("--atomic: %s", outcome_of_unit(&propose));
	if (!is_text && !settings->atomic &&
		(!write_pipeline_is_empty(&propose.pipeline) || status == EXIT_IO ||
			(propose.feed && propose.records > 0 && remote_is_cancelled(propose.remote))))
		report_unconfirmed(&propose.pipeline);
	end_reading(&propose);
	(void)output_flush(propose.output);    /* prints what was confirmed before a deadline or a signal */
	output_close(propose.output);
	write_pipeline_fini(&propose.pipeline);
	return remote_free(propose.remote, status);
}
