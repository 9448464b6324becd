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
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/list.h"
#include "base/memory.h"
#include "cmd/client/remote.h"
#include "cmd/mosaik-group/coprocess.h"
#include "cmd/mosaik-group/entries.h"
#include "cmd/mosaik-group/subcommands.h"
#include "cmd/io/feed.h"
#include "cmd/options/printed.h"
#include "os/stdio.h"

#define PENDING_MAX (64u * 1024)   /* bytes buffered for stdout above which proposing pauses */

struct kept {
	struct list place;
	uint64_t number;               /* of the record, starting at 1 */
	uint64_t ticket;               /* 0: not sent yet, or it failed */
	size_t size;
	uint8_t command[];
};

struct propose {
	struct remote *remote;
	const struct group_settings *settings;
	bool is_text;                  /* a single command from the command line; otherwise stdin */
	struct output *output;
	struct feed *feed;             /* NULL: no more records */
	struct list kept;              /* in command order */
	struct list *unsent;           /* the first that is not in flight; the list's head: none */
	uint64_t records;
	size_t under_way;
	uint64_t confirmed;            /* the highest record number that was confirmed */
	bool failed;                   /* a command in flight has failed */
	enum error reason;             /* of the first failure, or of a command whose outcome is unknown */
	int status;                    /* of reading stdin */
	bool is_refused;               /* CMD refused at least one command */
};

static void on_output(void *self)
{
	(void)self;   /* only wakes remote_wait */
}

/* ---- unconfirmed commands ---- */

static void keep(struct propose *propose, struct bytes data)
{
	struct kept *kept;

	propose->records++;
	if (data.size > GROUP_COMMAND_MAX) {
		report("too-large", NULL, "command %" PRIu64 " has %zu bytes; the maximum is %u", propose->records, data.size,
			GROUP_COMMAND_MAX);
		propose->status = EXIT_DATA;
		return;
	}
	kept = memory_new(sizeof *kept + data.size);
	kept->number = propose->records;
	kept->size = data.size;
	if (data.size > 0)
		memcpy(kept->command, data.data, data.size);
	list_append(&propose->kept, &kept->place);
	if (propose->unsent == &propose->kept)
		propose->unsent = &kept->place;
}

static void drop(struct kept *kept)
{
	list_remove(&kept->place);
	memory_free(kept);
}

/* The search is short, because replies arrive almost in command order. */
static struct kept *find(struct propose *propose, uint64_t ticket)
{
	LIST_EACH (place, &propose->kept)
		if (LIST_OF(place, struct kept, place)->ticket == ticket)
			return LIST_OF(place, struct kept, place);
	return NULL;
}

/* ---- commands ---- */

/* Returns false if too much is in flight; retry after a reply. */
static bool send_next(struct propose *propose)
{
	struct kept *kept = LIST_OF(propose->unsent, struct kept, place);

	kept->ticket = remote_send(propose->remote,
		&(struct client_request){.kind = REQUEST_PROPOSE,
			.feed = propose->settings->feed,
			.bytes = bytes_of(kept->command, kept->size)});
	if (kept->ticket == 0)
		return false;
	propose->under_way++;
	propose->unsent = kept->place.next;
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
		keep(propose, record);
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

static void propose_all(struct propose *propose)
{
	while (!propose->failed && output_pending(propose->output) <= PENDING_MAX)
		if (propose->unsent != &propose->kept ? !send_next(propose) : !read_next(propose))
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
		entries_member(is_refused ? "error" : "result", fact->bytes, &line);
		buffer_append(&line, bytes_of_text("}"));
	} else if (!is_refused && fact->bytes.size > 0) {
		buffer_append(&line, bytes_of_text("\t"));
		coprocess_escape(fact->bytes, &line);
	}
	buffer_append(&line, bytes_of_text("\n"));
	output_put(propose->output, buffer_bytes(&line));
	buffer_fini(&line);
}

/* CMD answered err. */
static void tell_refused(struct propose *propose, const struct client_fact *fact)
{
	propose->is_refused = true;
	report("refused", NULL, "command %" PRIu64 ": %.*s", fact->position, (int)fact->bytes.size,
		fact->bytes.size > 0 ? (const char *)fact->bytes.data : "");
}

static bool is_unknown(enum error reason)
{
	return reason == ERROR_INDETERMINATE || reason == ERROR_TIMEOUT;
}

static void hear(struct propose *propose, const struct client_fact *fact)
{
	struct kept *kept = find(propose, fact->ticket);

	ASSERT(kept);
	propose->under_way--;
	if (fact->reason == ERROR_BAD_TEXT)
		tell_refused(propose, fact);
	if (fact->reason == OK || fact->reason == ERROR_BAD_TEXT) {
		print(propose, fact);
		propose->confirmed = kept->number > propose->confirmed ? kept->number : propose->confirmed;
		drop(kept);
		return;
	}
	kept->ticket = 0;
	if (!propose->failed || is_unknown(fact->reason))
		propose->reason = fact->reason;
	propose->failed = true;
}

/* Called when nothing is in flight and a command has failed. Retries only if no command after the first failed one was
 * confirmed, since the log would otherwise be out of order. Returns the exit status, or EXIT_YES to continue. */
static int fail_or_retry(struct propose *propose)
{
	uint64_t first = LIST_OF(propose->kept.next, struct kept, place)->number;
	int status;

	propose->failed = false;
	propose->unsent = propose->kept.next;
	if (propose->confirmed < first && remote_retry(propose->remote, propose->reason))
		return EXIT_YES;
	status = remote_outcome(propose->remote, propose->reason);
	if (!propose->is_text)
		report("stopped", NULL, "command %" PRIu64 " was not confirmed%s", first,
			propose->confirmed > first ? ", but some after it were" : ", nor was any later command");
	return status;
}

/* ---- main loop ---- */

static int propose_every(struct propose *propose)
{
	struct client_fact fact;
	int status = EXIT_YES;

	do {
		/* Once nothing is in flight, handle a failure before the next fact, which may close the link. */
		while (!(propose->failed && propose->under_way == 0) && remote_take(propose->remote, &fact))
			if (fact.kind == CLIENT_RESULT)
				hear(propose, &fact);
		if (propose->failed && propose->under_way == 0)
			status = fail_or_retry(propose);
		if (status == EXIT_YES) {
			propose_all(propose);
			status = printed_output(propose->output);
		}
		if (status != EXIT_YES)
			return status;
		if (list_is_empty(&propose->kept) && !propose->feed && output_pending(propose->output) == 0)
			return propose->status == EXIT_YES && propose->is_refused ? EXIT_DATA : propose->status;
	} while (remote_wait(propose->remote, true, MSEC_NEVER));
	return remote_outcome(propose->remote, ERROR_CANCELLED);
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
		common.timeout = MSEC_NEVER; /* a pipe lasts as long as its writer */
	list_init(&propose.kept);
	propose.unsent = &propose.kept;
	propose.remote = remote_find(&(struct remote_wanted){.common = &common,
		.kind = "group",
		.name = invocation->group,
		.key_path = settings->key_path,
		.id = settings->id,
		.needs_machine = true,
		.is_brief = propose.is_text,
		.writes = true});
	propose.output = output_open(runtime_loop(remote_runtime(propose.remote)), STDOUT_FILENO, on_output, &propose);
	if (propose.is_text)
		keep(&propose, bytes_of_text(invocation->operand[0]));
	else
		propose.feed = feed_open(runtime_loop(remote_runtime(propose.remote)), common.framing, GROUP_COMMAND_MAX);
	status = propose_every(&propose);
	end_reading(&propose);
	(void)output_flush(propose.output); /* prints what was confirmed before a deadline or a signal */
	output_close(propose.output);
	LIST_EACH_SAFE (place, after, &propose.kept)
		drop(LIST_OF(place, struct kept, place));
	return remote_free(propose.remote, status);
}
