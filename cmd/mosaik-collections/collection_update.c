/*
 * collection_update.c - optimistic read-modify-write: reads a value, pipes it through CMD, and stores the result with a
 * compare-and-swap. It retries after a conflict.
 *
 *     get -> CMD (the value on its stdin, the new one on its stdout) -> compare-and-swap -> done
 *              ^                                                               | conflict
 *              +------------------------- the current value -------------------+
 *
 * CMD may run several times, so it should have no side effects. If its output ends with a newline that the old value did not
 * have, the newline is removed, because most programs print lines. -W limits each wait for a member, not the time that CMD
 * takes. A key of a map keeps its TTL or lease.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "program/verbs/collection_value.h"
#include "cmd/mosaik-collections/subcommands.h"
#include "program/values/values.h"
#include "program/stdio/command.h"
#include "program/options/printed.h"
#include "stores/collections/lease.h"
#include "stores/collections/result.h"
#include "io/os/child.h"
#include "io/os/stdio.h"

#define STOP_WITHIN 1000         /* msec that CMD has to exit when this program stops */
#define READ_SIZE (64u * 1024)

struct updater {
	const struct collection_invocation *invocation;
	struct remote *remote;
	struct collection_shape shape;
	struct buffer before;            /* CMD's input, in stored form; empty if there is no value */
	bool was_there;
	uint64_t version;                /* of the store after the swap */
	struct buffer key;               /* in stored form */
	/* CMD, while it runs. */
	struct child *child;             /* NULL: CMD does not run */
	int pipes[2];                    /* to and from CMD; -1: closed */
	struct output *to;               /* NULL: all input was written */
	struct input *from;              /* NULL: CMD has closed its stdout */
	struct buffer cmd_output;
};

/* ---- CMD ---- */

static void close_to(struct updater *updater)
{
	output_close(updater->to);
	updater->to = NULL;
	if (updater->pipes[0] >= 0)
		close(updater->pipes[0]);
	updater->pipes[0] = -1;
}

static void close_from(struct updater *updater)
{
	input_close(updater->from);
	updater->from = NULL;
	if (updater->pipes[1] >= 0)
		close(updater->pipes[1]);
	updater->pipes[1] = -1;
}

/* Returns the exit status. */
static int start_command(struct updater *updater)
{
	struct runtime *runtime = remote_runtime(updater->remote);
	struct buffer text = {0};
	int status;

	buffer_clear(&updater->cmd_output);
	if (updater->invocation->count > 0)
		setenv("MOSAIK_KEY", updater->invocation->operand[0], 1);
	updater->child = command_start_piped(runtime, updater->invocation->command, updater->pipes, &status);
	if (!updater->child)
		return status;
	updater->to = output_open(runtime_loop(runtime), updater->pipes[0], printed_wake, NULL);
	updater->from = input_open(runtime_loop(runtime), updater->pipes[1], printed_wake, NULL);
	if (updater->was_there)
		type_print(updater->shape.type[PART_VALUE], buffer_bytes(&updater->before), &text);
	output_put(updater->to, buffer_bytes(&text));
	buffer_fini(&text);
	return EXIT_YES;
}

/* It is no error if CMD does not read its input. */
static void feed(struct updater *updater)
{
	if (updater->to && output_flush(updater->to) != STDIO_AGAIN)
		close_to(updater);
}

/* Returns false if CMD's output is too large or cannot be read. */
static bool read_output(struct updater *updater)
{
	while (updater->from) {
		uint8_t *room = buffer_extend(&updater->cmd_output, READ_SIZE);
		size_t size = 0;
		enum stdio_status status = input_read(updater->from, room, READ_SIZE, &size);

		updater->cmd_output.size -= READ_SIZE - (status == STDIO_OK ? size : 0);
		if (status == STDIO_AGAIN)
			return true;
		if (status != STDIO_OK)
			close_from(updater);
		if (status == STDIO_FAILED) {
			report("command", NULL, "cannot read from '%s': %s", updater->invocation->command[0], strerror(errno));
			return false;
		}
		if (updater->cmd_output.size > GROUP_COMMAND_MAX) {
			char limit[VALUES_LIMIT_SIZE];

			values_limit(updater->shape.kind, limit);
			report("too-large", NULL, "%s", limit);
			return false;
		}
	}
	return true;
}

/* Writes the value to CMD, and collects its output. Returns the exit status. */
static int run_command(struct updater *updater)
{
	const struct common *common = &updater->invocation->settings->common;
	bool read_ok = true;
	int status = start_command(updater);

	if (status != EXIT_YES)
		return status;
	if (!common->has_timeout)
		remote_deadline(updater->remote, MSEC_NEVER);
	do {
		feed(updater);
		read_ok = read_output(updater);
	} while (read_ok && (updater->from || !child_has_ended(updater->child, &status)) &&
		remote_wait(updater->remote, false, MSEC_NEVER));
	if (!read_ok)
		status = EXIT_DATA;
	else if (remote_is_cancelled(updater->remote))
		status = remote_outcome(updater->remote, ERROR_CANCELLED);
	else if (!common->has_timeout)
		remote_deadline(updater->remote, msec_after(remote_now(updater->remote), common->timeout));
	close_to(updater);
	close_from(updater);
	child_stop(updater->child, STOP_WITHIN);
	child_free(updater->child);
	updater->child = NULL;
	return status;
}

/* ---- the swap ---- */

static bool ends_line(struct bytes text)
{
	return text.size > 0 && text.data[text.size - 1] == '\n';
}

/* Returns a hint for when CMD printed nothing: `while read` skips a value that has no final line feed. */
static const char *empty_hint(const struct updater *updater)
{
	bool has_line = type_size(updater->shape.type[PART_VALUE]) == 0 && ends_line(buffer_bytes(&updater->before));

	return has_line ? "" : " (a shell's 'while read' skips a value without a final line feed; use $(cat))";
}

/* Parses CMD's output into stored form. Returns the exit status. */
static int parse_output(const struct updater *updater, struct buffer *after)
{
	enum type type = updater->shape.type[PART_VALUE];
	const char *program = updater->invocation->command[0];
	bool is_empty = updater->cmd_output.size == 0 && updater->before.size > 0;
	struct bytes cmd_output = values_trimmed(type, buffer_bytes(&updater->cmd_output));
	char problem[VALUES_PROBLEM_SIZE];

	if (ends_line(cmd_output) && !ends_line(buffer_bytes(&updater->before)))
		cmd_output.size--;
	if (values_parse(type, cmd_output, after) != OK) {
		values_explain("", type, buffer_bytes(&updater->cmd_output), problem);
		report("value", NULL, "the output of '%s' is not a valid value: %s%s", program, problem,
			is_empty ? empty_hint(updater) : "");
		return EXIT_DATA;
	}
	if (!is_empty || updater->invocation->settings->update.allows_empty)
		return EXIT_YES;
	report("value", NULL, "'%s' wrote nothing%s, so the value is unchanged; use --allow-empty to store an empty value",
		program, empty_hint(updater));
	return EXIT_DATA;
}

static void remember(struct updater *updater, bool is_there, struct bytes value)
{
	buffer_assign(&updater->before, value);
	updater->was_there = is_there;
}

/* Reads the current value. Returns the exit status; EXIT_NO: the pqueue has no such job. */
static int read_value(struct updater *updater)
{
	struct buffer text = {0};
	struct client_fact answer;
	struct bytes value = {0};
	enum error error;
	bool is_there;

	value_query(&updater->shape, buffer_bytes(&updater->key), &text);
	error = collection_fetch(updater->remote, updater->invocation->settings, &text, &answer);
	if (error != OK)
		return remote_outcome(updater->remote, error);
	if (value_read(&updater->shape, answer.bytes, &is_there, &value) != OK)
		return remote_malformed();
	remember(updater, is_there, value);
	return !is_there && updater->shape.kind == COLLECTION_PQUEUE ? EXIT_NO : EXIT_YES;
}

/* Returns the errors of remote_ask, or ERROR_FULL if the command is too large. */
static enum error propose_swap(struct updater *updater, const struct value_swap *swap, struct client_fact *answer)
{
	struct buffer plain = {0}, keeping = {0};
	enum error error;

	value_swap(&updater->shape, swap, &plain);
	if (updater->shape.kind == COLLECTION_MAP)
		lease_with_lifetime(&keeping, LEASE_KEEP_LIFETIME, buffer_bytes(&plain));
	if (plain.size > GROUP_COMMAND_MAX || keeping.size > GROUP_COMMAND_MAX)
		error = ERROR_FULL;
	else
		error = remote_ask(updater->remote,
			&(struct client_request){.kind = REQUEST_PROPOSE,
				.bytes = buffer_bytes(keeping.size > 0 ? &keeping : &plain)},
			answer);
	buffer_fini(&plain);
	buffer_fini(&keeping);
	return error;
}

/* Stores the next value if the previous one is unchanged. Returns the exit status. After a conflict, *is_done is false and
 * `before` has the current value. */
static int swap(struct updater *updater, struct bytes after, bool *is_done)
{
	struct value_swap swap = {.key = buffer_bytes(&updater->key),
		.was_there = updater->was_there,
		.before = buffer_bytes(&updater->before),
		.after = after};
	struct client_fact answer;
	struct result result;
	enum error error;

	*is_done = true;
	error = propose_swap(updater, &swap, &answer);
	if (error == ERROR_FULL) {
		report("too-large", NULL, "the old and new values together exceed the limit of %u bytes", GROUP_COMMAND_MAX);
		return EXIT_DATA;
	}
	if (error != OK)
		return remote_outcome(updater->remote, error);
	if (result_decode(answer.bytes, &result) != OK)
		return remote_malformed();
	if (result.outcome == OUTCOME_DONE) {
		updater->version = answer.position;
		return EXIT_YES;
	}
	if (result.outcome != OUTCOME_MISMATCH) {
		report("refused", NULL, "the new value was refused: %s", outcome_name(result.outcome));
		return EXIT_DATA;
	}
	*is_done = false;
	if (result.left_out)
		return read_value(updater);
	if (result.values > 0 && !type_holds(updater->shape.type[PART_VALUE], result.value[0]))
		return remote_malformed();
	remember(updater, result.values > 0, result.value[0]);
	return !updater->was_there && updater->shape.kind == COLLECTION_PQUEUE ? EXIT_NO : EXIT_YES;
}

/* Returns the exit status. */
static int update(struct updater *updater)
{
	const struct collection_invocation *invocation = updater->invocation;
	struct buffer after = {0}, output = {0};
	bool is_done = false;
	int status;

	if (invocation->count > 0 && value_key(&updater->shape, invocation->operand[0], &updater->key) != OK)
		return collection_refuse(invocation->operand[0], updater->shape.type[PART_KEY]);
	status = read_value(updater);
	while (status == EXIT_YES && !is_done) {
		buffer_clear(&after);
		status = run_command(updater);
		if (status == EXIT_YES)
			status = parse_output(updater, &after);
		if (status == EXIT_YES)
			status = swap(updater, buffer_bytes(&after), &is_done);
	}
	if (status == EXIT_YES && invocation->settings->print_version) {
		collection_put_version(updater->version, &output);
		status = collection_print(&output);
	}
	buffer_fini(&after);
	buffer_fini(&output);
	return status;
}

int collection_update_run(const struct collection_invocation *invocation)
{
	bool has_key = value_has_key(invocation->kind);
	struct updater updater = {.invocation = invocation, .pipes = {-1, -1}};
	int status;

	if (invocation->count != (has_key ? 1 : 0) || !invocation->command)
		usage_error("%s takes STORE%s -- CMD", invocation->verb, has_key ? " KEY" : "");
	updater.remote = collection_find(invocation,
		(struct remote_wanted){.is_brief = true, .waiting = WAITS_FOR_FAILOVER, .permission = ACCESS_WRITE},
		&updater.shape);
	status = remote_free(updater.remote, update(&updater));
	buffer_fini(&updater.key);
	buffer_fini(&updater.before);
	buffer_fini(&updater.cmd_output);
	return status;
}
