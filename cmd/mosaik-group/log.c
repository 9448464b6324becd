/*
 * log.c - prints the committed log of a group as one member reports it, in full or from an index. --follow also prints later
 * commits. If the member fails, reading resumes at another member after the last printed record.
 *
 * A linearizable read first determines the end of the log, because a member that has just restarted lags behind the commit
 * index. --local trusts the member instead. --follow needs no such read, since missing records arrive later.
 */
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "program/client/remote.h"
#include "cmd/mosaik-group/entries.h"
#include "cmd/mosaik-group/subcommands.h"
#include "program/options/printed.h"
#include "io/os/stdio.h"

#define PRINT_AHEAD (256u * 1024)   /* bytes that may be buffered for stdout */

struct log_reading {
	const struct group_settings *settings;
	struct output *output;
	uint64_t next;                 /* the next index to print */
	uint64_t until;                /* last index to print; 0: follow */
	uint64_t printed;
	bool done;
};

static int report_past_end(const struct log_reading *reading, uint64_t last)
{
	report("gap", NULL, "--from %" PRIu64 " is past the end of the log, whose next index is %" PRIu64, reading->next,
		last + 1);
	return EXIT_DATA;
}

/* Determines the last index to print. Returns the exit status. */
static int find_end(struct log_reading *reading, struct remote *remote)
{
	struct client_request query = {.kind = REQUEST_QUERY, .level = reading->settings->local ? QUERY_LOCAL : QUERY_STRONG};
	struct client_fact answer;
	enum error error = remote_ask(remote, &query, &answer);

	if (error != OK)
		return remote_outcome(remote, error);
	reading->until = answer.position;
	reading->done = reading->next > reading->until;
	if (reading->next - 1 > answer.position && query.level == QUERY_LOCAL) { /* the member may only lag */
		query.level = QUERY_STRONG;
		error = remote_ask(remote, &query, &answer);
	}
	if (error != OK)
		return remote_outcome(remote, error);
	return reading->next - 1 > answer.position ? report_past_end(reading, answer.position) : EXIT_YES;
}

/* Returns the exit status. */
static int on_record(struct log_reading *reading, const struct client_fact *fact)
{
	const struct group_settings *settings = reading->settings;
	struct log_origin origin = {0};
	struct log_place place = {fact->position, fact->term, settings->proposer ? &origin : NULL};
	struct bytes data = fact->bytes;

	if (fact->event == EVENT_CHANGE && log_origin_decode(fact->bytes, &origin, &data) != OK) {
		report("malformed", NULL, "the member sent command %" PRIu64 " in an unknown form", fact->position);
		return EXIT_PROTOCOL;
	}
	if (entries_put(reading->output, settings_output(settings), &place, data) != OK) {
		report("framing", NULL, "command %" PRIu64 " contains a NUL byte: it cannot be written with framing null",
			fact->position);
		return EXIT_DATA;
	}
	reading->next = fact->position + 1;
	reading->printed++;
	reading->done = reading->printed == settings->count || (reading->until != 0 && reading->next > reading->until);
	return EXIT_YES;
}

/* The first commands were compacted into a snapshot. Without --from, the log starts after them. Returns the exit status. */
static int on_gap(struct log_reading *reading, uint64_t position)
{
	if (reading->settings->from > 0 || reading->printed > 0) {
		report("gap", NULL, "commands %" PRIu64 " to %" PRIu64 " are no longer available", reading->next, position);
		return EXIT_DATA;
	}
	warn("commands 1 to %" PRIu64 " are no longer available: the log starts after them", position);
	reading->next = position + 1;
	reading->done = reading->until != 0 && reading->next > reading->until;
	return EXIT_YES;
}

/* All members restarted without their data, or from an older copy. Returns the exit status. */
static int on_new_history(struct log_reading *reading, uint64_t position)
{
	if (!reading->settings->follow) {
		report("gap", NULL, "the group started a new history while its log was read");
		return EXIT_DATA;
	}
	warn("the group started a new history: commands after %" PRIu64 " belong to the new one", position);
	reading->next = position + 1;
	return EXIT_YES;
}

/* Returns the exit status. */
static int on_fact(struct log_reading *reading, struct remote *remote, const struct client_fact *fact)
{
	if (fact->kind == CLIENT_RESULT)
		return remote_outcome(remote, fact->reason);
	if (fact->kind == CLIENT_EVENT && (fact->event == EVENT_RECORD || fact->event == EVENT_CHANGE))
		return on_record(reading, fact);
	if (fact->kind != CLIENT_EVENT || fact->event != EVENT_RESET)
		return EXIT_YES;
	if (fact->position >= reading->next)
		return on_gap(reading, fact->position);
	return remote_follow_is_unverified(remote) ? report_past_end(reading, fact->position)
						   : on_new_history(reading, fact->position);
}

/* Prints the records, with backpressure from stdout. Returns the exit status. */
static int print_log(struct log_reading *reading, struct remote *remote)
{
	struct client_fact fact;
	int status = EXIT_YES;

	remote_expect_follow(remote);
	if (!reading->settings->follow)
		status = find_end(reading, remote);
	if (status == EXIT_YES && !reading->done)
		remote_follow(remote, FOLLOW_LOG, reading->next, bytes_of_text(reading->settings->proposer ? "origin" : ""));
	if (reading->settings->follow && reading->next > 1)
		remote_verify_follow(remote);
	for (;;) {
		while (status == EXIT_YES && !reading->done && output_pending(reading->output) < PRINT_AHEAD &&
			remote_take(remote, &fact))
			status = on_fact(reading, remote, &fact);
		if (status == EXIT_YES)
			status = printed_output(reading->output);
		if (status != EXIT_YES || (reading->done && output_pending(reading->output) == 0))
			return status;
		if (!remote_wait(remote, !reading->done && output_pending(reading->output) < PRINT_AHEAD, MSEC_NEVER))
			return remote_outcome(remote, ERROR_CANCELLED);
	}
}

int log_run(const struct invocation *invocation)
{
	const struct group_settings *settings = invocation->settings;
	struct log_reading reading = {.settings = settings, .next = settings->from > 0 ? settings->from : 1};
	struct remote *remote;
	int status;

	remote = invocation_find(invocation, (struct remote_wanted){.waiting = WAITS_FOR_FAILOVER});
	runtime_mind_reader(remote_runtime(remote));
	reading.output = output_open(runtime_loop(remote_runtime(remote)), STDOUT_FILENO, printed_wake, NULL);
	status = print_log(&reading, remote);
	if (status == EXIT_YES)
		status = printed_whole(status);
	else
		(void)printed_output(reading.output);
	output_close(reading.output);
	return remote_free(remote, status);
}
