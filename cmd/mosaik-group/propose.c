/*
 * propose.c - proposes commands to a group as a client: a single one, or one per record of stdin, in order.
 *
 * Indices are printed in command order. Commands are pipelined, and each is buffered until it is confirmed. After a definite
 * failure, no later command is sent, because the log must not contain a later command without an earlier one. If all later
 * commands in flight failed as well, they are retried in order for as long as -w allows. Otherwise the program reports the
 * outcome and exits. A blocked stdout stops the reading of stdin (backpressure).
 *
 * A command that the members' CMD refuses is still in the log. Its index is printed, later commands continue, and the exit
 * status reports the refusal.
 *
 * With --atomic, nothing is sent before the input has ended, and all commands form one unit (service/unit.h).
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/list.h"
#include "base/memory.h"
#include "cmd/client/remote.h"
#include "cmd/machine/coprocess.h"
#include "cmd/mosaik-group/subcommands.h"
#include "cmd/io/feed.h"
#include "cmd/options/printed.h"
#include "cmd/values/values.h"
#include "os/stdio.h"
#include "service/unit.h"

#define PENDING_MAX (64u * 1024)   /* bytes buffered for stdout above which proposing pauses */

struct unconfirmed {
	struct list place;
	uint64_t number;               /* of the record, starting at 1 */
	uint64_t ticket;               /* 0: not sent yet, or it failed */
	size_t size;
	uint8_t command[];
};

struct propose {
	struct remote *remote;
	const struct group_settings *settings;
	bool is_text;              /* a single command from the command line; otherwise stdin */
	struct output *output;
	struct feed *feed;         /* NULL: no more records */
	struct list unconfirmed;   /* in command order */
	struct list *unsent;       /* the first that is not in flight; the list's head: none */
	uint64_t records;
	size_t size;               /* bytes in all records */
	uint64_t last_index;       /* of the commands that were confirmed; 0: none */
	size_t in_flight;
	uint64_t confirmed;        /* the highest record number that was confirmed */
	uint64_t last_unknown;     /* the highest record number whose outcome is unknown; 0: none */
	bool failed;               /* a command in flight has failed */
	enum error reason;         /* of the first failure, or of a command whose outcome is unknown */
	int status;                /* of reading stdin */
	bool is_refused;           /* CMD refused at least one command */
};

/* ---- unconfirmed commands ---- */

static void enqueue(struct propose *propose, struct bytes data)
{
	struct unconfirmed *unconfirmed;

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
	unconfirmed = memory_new(sizeof *unconfirmed + data.size);
	unconfirmed->number = propose->records;
	unconfirmed->size = data.size;
	if (data.size > 0)
		memcpy(unconfirmed->command, data.data, data.size);
	list_append(&propose->unconfirmed, &unconfirmed->place);
	if (propose->unsent == &propose->unconfirmed)
		propose->unsent = &unconfirmed->place;
}

static void drop(struct unconfirmed *unconfirmed)
{
	list_remove(&unconfirmed->place);
	memory_free(unconfirmed);
}

/* The search is short, because replies arrive almost in command order. */
static struct unconfirmed *find(struct propose *propose, uint64_t ticket)
{
	LIST_EACH (place, &propose->unconfirmed)
		if (LIST_OF(place, struct unconfirmed, place)->ticket == ticket)
			return LIST_OF(place, struct unconfirmed, place);
	return NULL;
}

/* ---- commands ---- */

/* Returns false if too much is in flight; retry after a reply. */
static bool send_next(struct propose *propose)
{
	struct unconfirmed *unconfirmed = LIST_OF(propose->unsent, struct unconfirmed, place);

	unconfirmed->ticket = remote_send(propose->remote,
		&(struct client_request){.kind = REQUEST_PROPOSE,
			.feed = propose->settings->feed && !propose->settings->print_index,
			.is_chained = !propose->is_text,
			.unit = propose->settings->atomic ? unit_position(unconfirmed->number, propose->records) : 0,
			.bytes = bytes_of(unconfirmed->command, unconfirmed->size)});
	if (unconfirmed->ticket == 0)
		return false;
	propose->in_flight++;
	propose->unsent = unconfirmed->place.next;
	return true;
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

static void drop_all(struct propose *propose)
{
	LIST_EACH_SAFE (place, after, &propose->unconfirmed)
		drop(LIST_OF(place, struct unconfirmed, place));
	propose->unsent = &propose->unconfirmed;
}

/* Returns whether the whole input has been read and is valid. */
static bool read_unit(struct propose *propose)
{
	while (read_next(propose))
		continue;
	if (propose->status != EXIT_YES && !list_is_empty(&propose->unconfirmed)) {
		warn("--atomic: no command was proposed");
		drop_all(propose);
	}
	return !propose->feed && propose->status == EXIT_YES;
}

static void propose_all(struct propose *propose)
{
	if (propose->settings->atomic && !read_unit(propose))
		return;
	while (!propose->failed && output_pending(propose->output) <= PENDING_MAX)
		if (propose->unsent != &propose->unconfirmed ? !send_next(propose) : !read_next(propose))
			return;
}

/* ---- replies ---- */

static void print(const struct propose *propose, const struct client_fact *fact)
{
	bool is_refused = fact->reason != OK, in_json = propose->settings->common.json;
	struct buffer line = {0};
	char index[40];

	if (propose->settings->feed)
		return;
	snprintf(index, sizeof index, in_json ? "{\"index\":%" PRIu64 "," : "%" PRIu64, fact->position);
	buffer_append(&line, bytes_of_text(index));
	if (in_json) {
		values_member(is_refused ? "error" : "result", TYPE_BYTES, fact->bytes, &line);
		buffer_append(&line, bytes_of_text("}"));
	} else if (!is_refused && fact->bytes.size > 0) {
		buffer_append(&line, bytes_of_text("\t"));
		coprocess_escape(fact->bytes, &line);
	}
	buffer_append(&line, bytes_of_text("\n"));
	output_put(propose->output, buffer_bytes(&line));
	buffer_fini(&line);
}

static void print_last_index(const struct propose *propose)
{
	char line[40];

	snprintf(line, sizeof line, propose->settings->common.json ? "{\"index\":%" PRIu64 "}\n" : "%" PRIu64 "\n",
		propose->last_index);
	output_put(propose->output, bytes_of_text(line));
}

/* CMD answered err. */
static void report_refused(struct propose *propose, const struct client_fact *fact)
{
	propose->is_refused = true;
	report("refused", NULL, "command %" PRIu64 ": %.*s", fact->position, (int)fact->bytes.size,
		fact->bytes.size > 0 ? (const char *)fact->bytes.data : "");
}

static bool is_unknown(enum error reason)
{
	return reason == ERROR_INDETERMINATE || reason == ERROR_TIMEOUT;
}

static void on_result(struct propose *propose, const struct client_fact *fact)
{
	struct unconfirmed *unconfirmed = find(propose, fact->ticket);

	ASSERT(unconfirmed);
	propose->in_flight--;
	if (fact->reason == ERROR_BAD_TEXT)
		report_refused(propose, fact);
	if (fact->reason == OK || fact->reason == ERROR_BAD_TEXT) {
		print(propose, fact);
		propose->last_index = fact->position > propose->last_index ? fact->position : propose->last_index;
		propose->confirmed = unconfirmed->number > propose->confirmed ? unconfirmed->number : propose->confirmed;
		drop(unconfirmed);
		return;
	}
	unconfirmed->ticket = 0;
	if (is_unknown(fact->reason) && unconfirmed->number > propose->last_unknown)
		propose->last_unknown = unconfirmed->number;
	if (!propose->failed || is_unknown(fact->reason))
		propose->reason = fact->reason;
	propose->failed = true;
}

/* With --feed, a confirmation means only that the member has received the command. */
static const char *outcome_of_unit(const struct propose *propose)
{
	if (propose->confirmed > 0 && (!propose->settings->feed || propose->settings->print_index))
		return "all commands are in the log, but not all results were received";
	if (propose->confirmed > 0 || propose->last_unknown > 0 || propose->in_flight > 0)
		return "either all commands are in the log, or none";
	return "no command is in the log";
}

/* Prints the error and returns the exit status. */
static int report_propose_failure(const struct propose *propose, enum error reason)
{
	return propose->confirmed > 0 ? remote_partial_outcome(propose->remote, reason, false)
				      : remote_outcome(propose->remote, reason);
}

/* Called when nothing is in flight and a command has failed. Retries only if no command after the first failed one was
 * confirmed, since the log would otherwise be out of order. Returns the exit status, or EXIT_YES to continue. */
static int fail_or_retry(struct propose *propose)
{
	uint64_t first = LIST_OF(propose->unconfirmed.next, struct unconfirmed, place)->number;
	int status;

	propose->failed = false;
	propose->unsent = propose->unconfirmed.next;
	if ((propose->settings->atomic ? first == 1 && propose->confirmed == 0 : propose->confirmed < first) &&
		remote_retry(propose->remote, propose->reason))
		return EXIT_YES;
	status = report_propose_failure(propose, propose->reason);
	return propose->settings->atomic && propose->confirmed > 0 ? EXIT_DEADLINE : status;
}

/* Reports where a sequence of commands has stopped. A command that is still in flight has an unknown outcome. */
static void report_unconfirmed(const struct propose *propose)
{
	uint64_t first = propose->confirmed + 1, last_unknown = propose->last_unknown;

	LIST_EACH (place, &propose->unconfirmed) {
		const struct unconfirmed *one = LIST_OF(place, struct unconfirmed, place);

		if (one->number < first)
			first = one->number;
		if (one->ticket != 0 && one->number > last_unknown)
			last_unknown = one->number;
	}
	if (last_unknown > 0)
		warn("commands %" PRIu64 " to %" PRIu64 " may be in the log, even if they were not confirmed", first,
			last_unknown);
	report("stopped", NULL, "command %" PRIu64 " was not confirmed%s", first,
		propose->confirmed > first ? ", but some after it were" : ", nor was any later command");
}

/* ---- main loop ---- */

static int run_loop(struct propose *propose)
{
	struct client_fact fact;
	int status = EXIT_YES;

	do {
		/* Once nothing is in flight, handle a failure before the next fact, which may close the link. */
		while (!(propose->failed && propose->in_flight == 0) && remote_take(propose->remote, &fact))
			if (fact.kind == CLIENT_RESULT)
				on_result(propose, &fact);
		if (propose->failed && propose->in_flight == 0)
			status = fail_or_retry(propose);
		if (status == EXIT_YES) {
			propose_all(propose);
			if (propose->settings->print_index && propose->last_index > 0 && !propose->feed &&
				list_is_empty(&propose->unconfirmed)) {
				print_last_index(propose);
				propose->last_index = 0;
			}
			status = printed_output(propose->output);
		}
		if (status != EXIT_YES)
			return status;
		if (list_is_empty(&propose->unconfirmed) && !propose->feed && output_pending(propose->output) == 0)
			return propose->status == EXIT_YES && propose->is_refused ? EXIT_DATA : propose->status;
	} while (remote_wait(propose->remote, true, MSEC_NEVER));
	return report_propose_failure(propose, ERROR_CANCELLED);
}

int propose_run(const struct invocation *invocation)
{
	const struct group_settings *settings = invocation->settings;
	struct common common = settings->common;
	struct propose propose = {.settings = settings};
	int status;

	if (invocation->count != 1)
		usage_error("propose needs one TEXT, or - to read records from stdin");
	propose.is_text = strcmp(invocation->operand[0], "-") != 0;
	if (!propose.is_text && !common.has_timeout)
		common.timeout = MSEC_NEVER;   /* a pipe lasts as long as its writer */
	list_init(&propose.unconfirmed);
	propose.unsent = &propose.unconfirmed;
	propose.remote = invocation_find(invocation,
		(struct remote_wanted){.common = &common,
			.needs_machine = true,
			.is_brief = propose.is_text,
			.writes = true,
			.limits_silence = !propose.is_text});
	if (settings->atomic && !remote_check_capability(propose.remote, SKILL_UNITS))
		return remote_free(propose.remote, EXIT_PROTOCOL);
	propose.output = output_open(runtime_loop(remote_runtime(propose.remote)), STDOUT_FILENO, printed_wake, NULL);
	if (propose.is_text)
		enqueue(&propose, bytes_of_text(invocation->operand[0]));
	else
		propose.feed = feed_open(runtime_loop(remote_runtime(propose.remote)), common.framing, GROUP_COMMAND_MAX);
	status = run_loop(&propose);
	if (settings->atomic && !list_is_empty(&propose.unconfirmed))
		warn("--atomic: %s", outcome_of_unit(&propose));
	if (!propose.is_text && !settings->atomic && (!list_is_empty(&propose.unconfirmed) || status == EXIT_IO))
		report_unconfirmed(&propose);
	end_reading(&propose);
	(void)output_flush(propose.output);    /* prints what was confirmed before a deadline or a signal */
	output_close(propose.output);
	drop_all(&propose);
	return remote_free(propose.remote, status);
}
