/*
 * collection_update.c - optimistic read-modify-write: reads a value, pipes it through CMD, and stores the result with a
 * compare-and-swap. It retries after a conflict. Verbs that compute a value from the previous one do the same without a CMD.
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
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/collections/collection_command.h"
#include "cmd/collections/collection_value.h"
#include "cmd/lease/fallback.h"
#include "cmd/values/values.h"
#include "cmd/io/command.h"
#include "cmd/options/printed.h"
#include "collections/lease.h"
#include "collections/result.h"
#include "os/child.h"
#include "os/stdio.h"

#define STOP_WITHIN 1000         /* msec that CMD has to exit when this program stops */
#define READ_SIZE (64u * 1024)

struct updating {
	const struct collection_invocation *invocation;
	struct remote *remote;
	struct collection_shape shape;
	struct buffer before;            /* CMD's input, in stored form; empty if there is no value */
	bool was_there;
	uint64_t version;                /* of the store after the swap */
	const struct verb *verb;         /* computes the next value; NULL: CMD does */
	struct verb_call call;
	struct fallback fallback;
	/* CMD, while it runs. */
	struct child *child;             /* NULL: CMD does not run */
	int pipes[2];                    /* to and from CMD; -1: closed */
	struct output *to;               /* NULL: all input was written */
	struct input *from;              /* NULL: CMD has closed its stdout */
	struct buffer said;
};

/* ---- CMD ---- */

static void close_to(struct updating *updating)
{
	output_close(updating->to);
	updating->to = NULL;
	if (updating->pipes[0] >= 0)
		close(updating->pipes[0]);
	updating->pipes[0] = -1;
}

static void close_from(struct updating *updating)
{
	input_close(updating->from);
	updating->from = NULL;
	if (updating->pipes[1] >= 0)
		close(updating->pipes[1]);
	updating->pipes[1] = -1;
}

static void on_pipe(void *self)
{
	(void)self;   /* only wakes the loop; run_command does the I/O */
}

/* Returns the exit status. */
static int start_command(struct updating *updating)
{
	struct runtime *runtime = remote_runtime(updating->remote);
	struct buffer text = {0};
	int status;

	buffer_clear(&updating->said);
	if (updating->invocation->count > 0)
		setenv("MOSAIK_KEY", updating->invocation->operand[0], 1);
	updating->child = command_start_piped(runtime, updating->invocation->command, updating->pipes, &status);
	if (!updating->child)
		return status;
	updating->to = output_open(runtime_loop(runtime), updating->pipes[0], on_pipe, updating);
	updating->from = input_open(runtime_loop(runtime), updating->pipes[1], on_pipe, updating);
	if (updating->was_there)
		type_print(updating->shape.type[PART_VALUE], buffer_bytes(&updating->before), &text);
	output_put(updating->to, buffer_bytes(&text));
	buffer_fini(&text);
	return EXIT_YES;
}

/* It is no error if CMD does not read its input. */
static void feed(struct updating *updating)
{
	if (updating->to && output_flush(updating->to) != STDIO_AGAIN)
		close_to(updating);
}

/* Returns false if CMD's output is too large or cannot be read. */
static bool hear(struct updating *updating)
{
	while (updating->from) {
		uint8_t *room = buffer_extend(&updating->said, READ_SIZE);
		size_t size = 0;
		enum stdio_status status = input_read(updating->from, room, READ_SIZE, &size);

		updating->said.size -= READ_SIZE - (status == STDIO_OK ? size : 0);
		if (status == STDIO_AGAIN)
			return true;
		if (status != STDIO_OK)
			close_from(updating);
		if (status == STDIO_FAILED) {
			report("command", NULL, "cannot read from '%s': %s", updating->invocation->command[0], strerror(errno));
			return false;
		}
		if (updating->said.size > GROUP_COMMAND_MAX) {
			char limit[VALUES_LIMIT_SIZE];

			values_limit(updating->shape.kind, limit);
			report("too-large", NULL, "%s", limit);
			return false;
		}
	}
	return true;
}

/* Writes the value to CMD, and collects its output. Returns the exit status. */
static int run_command(struct updating *updating)
{
	const struct common *common = &updating->invocation->settings->common;
	bool is_heard = true;
	int status = start_command(updating);

	if (status != EXIT_YES)
		return status;
	if (!common->has_timeout)
		remote_deadline(updating->remote, MSEC_NEVER);
	do {
		feed(updating);
		is_heard = hear(updating);
	} while (is_heard && (updating->from || !child_has_ended(updating->child, &status)) &&
		remote_wait(updating->remote, false, MSEC_NEVER));
	if (!is_heard)
		status = EXIT_DATA;
	else if (remote_is_over(updating->remote))
		status = remote_outcome(updating->remote, ERROR_CANCELLED);
	else if (!common->has_timeout)
		remote_deadline(updating->remote, msec_after(remote_now(updating->remote), common->timeout));
	close_to(updating);
	close_from(updating);
	child_stop(updating->child, STOP_WITHIN);
	child_free(updating->child);
	updating->child = NULL;
	return status;
}

/* ---- the swap ---- */

static bool ends_line(struct bytes text)
{
	return text.size > 0 && text.data[text.size - 1] == '\n';
}

/* Returns a hint for when CMD printed nothing: `while read` skips a value that has no final line feed. */
static const char *why_nothing(const struct updating *updating)
{
	bool has_line = type_size(updating->shape.type[PART_VALUE]) == 0 && ends_line(buffer_bytes(&updating->before));

	return has_line ? "" : " (a shell's 'while read' skips a value without a final line feed; use $(cat))";
}

/* Parses CMD's output into stored form. Returns the exit status. */
static int read_said(const struct updating *updating, struct buffer *after)
{
	enum type type = updating->shape.type[PART_VALUE];
	const char *program = updating->invocation->command[0];
	bool says_nothing = updating->said.size == 0 && updating->before.size > 0;
	struct bytes said = values_trimmed(type, buffer_bytes(&updating->said));
	char problem[VALUES_PROBLEM_SIZE];

	if (ends_line(said) && !ends_line(buffer_bytes(&updating->before)))
		said.size--;
	if (values_parse(type, said, after) != OK) {
		values_explain("", type, buffer_bytes(&updating->said), problem);
		report("value", NULL, "the output of '%s' is not a valid value: %s%s", program, problem,
			says_nothing ? why_nothing(updating) : "");
		return EXIT_DATA;
	}
	if (says_nothing)
		warn("'%s' wrote nothing, so the value becomes empty%s", program, why_nothing(updating));
	return EXIT_YES;
}

/* Computes the next value with the verb. Returns the exit status. */
static int compute(const struct updating *updating, struct buffer *after)
{
	struct bytes before = buffer_bytes(&updating->before);
	char problem[VALUES_PROBLEM_SIZE];

	if (updating->verb->next(&updating->call, updating->was_there ? &before : NULL, after, problem))
		return EXIT_YES;
	report("value", NULL, "%s", problem);
	return EXIT_DATA;
}

static void remember(struct updating *updating, bool is_there, struct bytes value)
{
	buffer_clear(&updating->before);
	buffer_append(&updating->before, value);
	updating->was_there = is_there;
}

/* Reads the current value. Returns the exit status; EXIT_NO: the pqueue has no such job. */
static int read_value(struct updating *updating)
{
	struct buffer text = {0};
	struct client_request request;
	struct client_fact answer;
	struct bytes value = {0};
	enum error error;
	bool is_there;

	value_query(&updating->shape, buffer_bytes(&updating->call.part[PART_KEY]), &text);
	request = collection_query(updating->invocation->settings, buffer_bytes(&text));
	error = remote_ask(updating->remote, &request, &answer);
	buffer_fini(&text);
	if (error != OK)
		return remote_outcome(updating->remote, error);
	if (value_read(&updating->shape, answer.bytes, &is_there, &value) != OK)
		return remote_malformed();
	remember(updating, is_there, value);
	return !is_there && updating->shape.kind == COLLECTION_PQUEUE ? EXIT_NO : EXIT_YES;
}

/* Returns the errors of remote_ask, or ERROR_FULL if the command is too large. */
static enum error propose_swap(struct updating *updating, const struct value_swap *swap, struct client_fact *answer)
{
	struct buffer plain = {0}, keeping = {0};
	enum error error;

	value_swap(&updating->shape, swap, &plain);
	if (updating->shape.kind == COLLECTION_MAP)
		hold_with_lifetime(&keeping, HOLD_KEEP_LIFETIME, buffer_bytes(&plain));
	if (plain.size > GROUP_COMMAND_MAX || keeping.size > GROUP_COMMAND_MAX)
		error = ERROR_FULL;
	else if (keeping.size > 0)
		error = fallback_propose(&updating->fallback, updating->remote, buffer_bytes(&keeping), buffer_bytes(&plain),
			answer);
	else
		error = remote_ask(updating->remote,
			&(struct client_request){.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&plain)}, answer);
	buffer_fini(&plain);
	buffer_fini(&keeping);
	return error;
}

/* Stores the next value if the previous one is unchanged. Returns the exit status. After a conflict, *is_done is false and
 * `before` has the current value. */
static int swap(struct updating *updating, struct bytes after, bool *is_done)
{
	struct value_swap swap = {.key = buffer_bytes(&updating->call.part[PART_KEY]),
		.was_there = updating->was_there,
		.before = buffer_bytes(&updating->before),
		.after = after};
	struct client_fact answer;
	struct result result;
	enum error error;

	*is_done = true;
	error = propose_swap(updating, &swap, &answer);
	if (error == ERROR_FULL) {
		report("too-large", NULL, "the old and new values together exceed the limit of %u bytes", GROUP_COMMAND_MAX);
		return EXIT_DATA;
	}
	if (error != OK)
		return remote_outcome(updating->remote, error);
	if (result_decode(answer.bytes, &result) != OK)
		return remote_malformed();
	if (result.outcome == OUTCOME_DONE) {
		updating->version = answer.position;
		return EXIT_YES;
	}
	if (result.outcome != OUTCOME_MISMATCH) {
		report("refused", NULL, "the new value was refused: %s", outcome_name(result.outcome));
		return EXIT_DATA;
	}
	*is_done = false;
	if (result.left_out)
		return read_value(updating);
	if (result.values > 0 && !type_holds(updating->shape.type[PART_VALUE], result.value[0]))
		return remote_malformed();
	remember(updating, result.values > 0, result.value[0]);
	return !updating->was_there && updating->shape.kind == COLLECTION_PQUEUE ? EXIT_NO : EXIT_YES;
}

/* Returns the exit status. */
static int update(struct updating *updating)
{
	const struct collection_invocation *invocation = updating->invocation;
	struct buffer after = {0}, output = {0};
	bool is_done = false;
	int status;

	if (invocation->count > 0 && value_key(&updating->shape, invocation->operand[0], &updating->call.part[PART_KEY]) != OK)
		return collection_refuse(invocation->operand[0], updating->shape.type[PART_KEY]);
	status = read_value(updating);
	while (status == EXIT_YES && !is_done) {
		buffer_clear(&after);
		if (updating->verb)
			status = compute(updating, &after);
		else if ((status = run_command(updating)) == EXIT_YES)
			status = read_said(updating, &after);
		if (status == EXIT_YES)
			status = swap(updating, buffer_bytes(&after), &is_done);
	}
	if (status == EXIT_YES && updating->verb)
		verb_show(&updating->call, buffer_bytes(&after), &output);
	if (status == EXIT_YES && invocation->settings->print_version)
		collection_put_version(updating->version, &output);
	if (output.size > 0)
		status = collection_print(&output);
	buffer_fini(&after);
	buffer_fini(&output);
	return status;
}

int collection_update_run(const struct collection_invocation *invocation)
{
	bool has_key = value_has_key(invocation->kind);
	struct verb_options options = collection_verb_options(invocation->settings);
	struct updating updating = {.invocation = invocation,
		.verb = verb_find(invocation->kind, invocation->verb),
		.fallback = {.consequence = "if the key has a TTL or a --while lease, it becomes permanent"},
		.pipes = {-1, -1}};
	int status;

	if (invocation->count != (has_key ? 1 : 0) || !(invocation->command || updating.verb))
		usage_error("%s takes STORE%s%s", invocation->verb, has_key ? " KEY" : "", updating.verb ? "" : " -- CMD");
	updating.call = (struct verb_call){.shape = &updating.shape, .verb = updating.verb, .options = &options};
	updating.remote = collection_find(invocation, (struct remote_wanted){.is_brief = true, .stays = true, .writes = true},
		&updating.shape);
	status = remote_free(updating.remote, update(&updating));
	verb_fini(&updating.call);
	buffer_fini(&updating.before);
	buffer_fini(&updating.said);
	return status;
}
