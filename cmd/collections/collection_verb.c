/*
 * collection_verb.c - runs a verb of verbs.h as a client: sends its requests to a member, one at a time on one link.
 *
 * The meaning of the operands depends on the store's types, which come from a member. So only their number is checked before a
 * member is connected. stdin is read first, so that -W counts from its end.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "cmd/collections/collection_command.h"
#include "cmd/lease/job_claim.h"
#include "cmd/values/values.h"
#include "cmd/formats/text_in.h"
#include "collections/lease.h"

#define PRINT_AT (64u * 1024)     /* bytes of output that are collected before they are written */
#define READ_SIZE (64u * 1024)

/* A value of type bytes or str is stdin, byte for byte. Any other is text, which an editor may have saved with a byte-order
 * mark or as UTF-16. */
static struct bytes input_of(enum type type, struct buffer *input)
{
	struct bytes whole = buffer_bytes(input), all;
	struct buffer decoded = {0};
	struct text_in *text;

	if (type == TYPE_BYTES || type == TYPE_STR)
		return whole;
	text = text_in_new(TEXT_LINES, GROUP_COMMAND_MAX * 2);
	text_in_put(text, whole);
	text_in_end(text);
	if (text_in_all(text, &all) == TEXT_RECORD) {
		buffer_append(&decoded, all);
		buffer_fini(input);
		*input = decoded;
	}
	text_in_free(text);
	return values_trimmed(type, buffer_bytes(input));
}

static void report_too_large(const struct verb_call *call)
{
	char limit[VALUES_LIMIT_SIZE];
	bool has_many = call->verb->repeats || call->options->from;

	values_limit(call->shape->kind, limit);
	if (has_many)
		report("too-large", NULL, "the request exceeds the limit of %u bytes", GROUP_COMMAND_MAX);
	else
		report("too-large", NULL, "%s", limit);
}

void collection_put_version(uint64_t version, struct buffer *output)
{
	struct buffer stored = {0};

	type_put_u64(version, buffer_extend(&stored, TYPE_NUMBER_SIZE));
	type_print(TYPE_U64, buffer_bytes(&stored), output);
	buffer_append(output, bytes_of_text("\n"));
	buffer_fini(&stored);
}

/* Handles the answer to a request. Returns the exit status. */
static int show_answer(const struct collection_settings *settings, struct verb_call *call, struct bytes answer,
	uint64_t version, struct buffer *output)
{
	int status = verb_answer(call, answer, output);

	if (status != EXIT_YES && status != EXIT_NO)
		report("refused", NULL, "%s", call->problem);
	else if (settings->print_version && status == EXIT_YES)
		collection_put_version(version, output);
	else if (!settings->print_version && output->size > 0)
		collection_end_value(call, output);
	return status;
}

static int take_large(struct remote *remote, const struct collection_settings *settings, struct verb_call *call,
	struct buffer *output)
{
	struct job_claim claim;
	struct buffer result = {0};
	uint64_t version = 0;
	int status;

	job_claim_init(&claim, remote, call->shape);
	status = job_claim_remove(&claim, settings->highest, &result, &version);
	if (status == EXIT_YES)
		status = show_answer(settings, call, buffer_bytes(&result), version, output);
	if (status == EXIT_YES)
		status = collection_print(output);
	job_claim_fini(&claim);
	buffer_fini(&result);
	return status;
}

/* Like show_answer, but follows up the two refusals of a pqueue that need further requests. */
static int handle_answer(struct remote *remote, const struct collection_settings *settings, struct verb_call *call,
	const struct client_fact *answer, struct buffer *output)
{
	struct result result = {.outcome = OUTCOME_MALFORMED};
	bool is_queue = call->shape->kind == COLLECTION_PQUEUE && result_decode(answer->bytes, &result) == OK;
	int status;

	if (is_queue && result.outcome == OUTCOME_LARGE && strcmp(call->verb->name, "take") == 0)
		return take_large(remote, settings, call, output);
	status = show_answer(settings, call, answer->bytes, answer->position, output);
	if (is_queue && result.outcome == OUTCOME_FULL)
		collection_explain_full(remote, settings, call->shape);
	if (status != EXIT_YES || output->size < PRINT_AT)
		return status;
	return verb_is_list(call->verb) && call->pages.resumes ? collection_print_page(remote, output)
							       : collection_print(output);
}

static struct client_request request_of(const struct collection_settings *settings, const struct verb_call *call,
	const struct buffer *text)
{
	struct client_request request = collection_query(settings, buffer_bytes(text));

	if (call->verb->writes)
		request = (struct client_request){.kind = REQUEST_PROPOSE, .bytes = request.bytes};
	if (verb_is_list(call->verb))
		request.snapshot = call->pages.resumes ? SNAPSHOT_CONTINUE : SNAPSHOT_BEGIN;
	return request;
}

int collection_ask(struct remote *remote, const struct collection_settings *settings, struct verb_call *call,
	struct buffer *output)
{
	struct buffer text = {0};
	int status = EXIT_YES, last = EXIT_YES;
	uint64_t first_version = 0, version = 0;

	while ((last == EXIT_YES || last == EXIT_NO) && verb_next(call, &text)) {
		struct client_request request = request_of(settings, call, &text);
		struct client_fact answer;
		enum error error;

		if (text.size > GROUP_COMMAND_MAX) {
			report_too_large(call);
			last = EXIT_DATA;
		} else if ((error = remote_ask(remote, &request, &answer)) != OK) {
			last = remote_outcome(remote, error);
		} else {
			first_version = call->pages.resumes ? first_version : answer.position;
			version = answer.position;
			last = handle_answer(remote, settings, call, &answer, output);
		}
		status = last != EXIT_YES ? last : status;
		buffer_clear(&text);
	}
	buffer_fini(&text);
	collection_warn_torn(call->shape, first_version, version);
	if ((last != EXIT_YES && last != EXIT_NO) || call->problem[0] == '\0')
		return status;
	report("operand", NULL, "%s", call->problem);
	return EXIT_USAGE;
}

/* ---- the command line ---- */

bool collection_read_stdin(size_t size_max, struct buffer *input)
{
	ssize_t size;

	do {
		uint8_t *room = buffer_extend(input, READ_SIZE);

		size = read(STDIN_FILENO, room, READ_SIZE);
		input->size -= READ_SIZE - (size > 0 ? (size_t)size : 0);
		if (input->size > size_max)
			return false;
	} while (size > 0 || (size < 0 && errno == EINTR));
	if (size < 0)
		fail(EXIT_IO, "stdin", NULL, "cannot read stdin: %s", strerror(errno));
	return true;
}

struct prediction {
	const struct collection_invocation *invocation;
	const struct verb_call *call;   /* not begun yet */
	struct buffer text;
};

/* Encodes the first request on a copy of the call. Invalid operands are reported later, for the types of the chosen group. */
static bool predict(void *self, const char *types, struct client_request *out)
{
	struct prediction *prediction = self;
	const struct collection_invocation *invocation = prediction->invocation;
	struct verb_call call = *prediction->call;
	struct collection_shape shape;
	char listed[ENTRY_NAME_MAX + 1];
	struct bytes name;
	bool is_valid;

	snprintf(listed, sizeof listed, "%s %s %s", collection_kind_name(invocation->kind), invocation->store, types);
	if (values_read_listed(bytes_of_text(listed), &shape, &name) != OK)
		return false;
	call.shape = &shape;
	buffer_clear(&prediction->text);
	is_valid = verb_next(&call, &prediction->text) && prediction->text.size <= GROUP_COMMAND_MAX;
	*out = request_of(invocation->settings, &call, &prediction->text);
	verb_fini(&call);
	return is_valid;
}

static struct remote *find_store(const struct collection_invocation *invocation, const struct verb_call *call,
	struct collection_shape *shape)
{
	struct prediction prediction = {.invocation = invocation, .call = call};
	struct remote *remote = collection_find(invocation,
		(struct remote_wanted){.writes = call->verb->writes,
			.is_brief = true,
			.predict = call->verb->writes || call->options->input ? NULL : predict,
			.predict_self = &prediction},
		shape);

	buffer_fini(&prediction.text);
	return remote;
}

int collection_verb_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	const struct verb *verb = verb_find(invocation->kind, invocation->verb);
	struct verb_options options = collection_verb_options(settings);
	struct collection_shape shape;
	struct verb_call call = {.shape = &shape,
		.verb = verb,
		.options = &options,
		.operand = invocation->operand,
		.count = (size_t)invocation->count};
	struct buffer input = {0}, output = {0};
	struct bytes whole;
	struct remote *remote;
	bool is_swap = strcmp(invocation->verb, "cas") == 0;
	int status, printed = EXIT_YES;

	ASSERT(verb);
	if (!verb_takes(verb, call.count))
		usage_error("%s takes STORE%s%s", verb->name, *verb->usage ? " " : "", verb->usage);
	if (is_swap && (settings->absent == !!settings->from || settings->delete == !!settings->to))
		usage_error("cas needs --absent or --from V, and --to V or --delete");
	if (call.count > 0 && strchr(verb->usage, '-') && strcmp(call.operand[call.count - 1], "-") == 0) {
		char limit[VALUES_LIMIT_SIZE];

		collection_require(invocation, verb->writes);
		values_limit(invocation->kind, limit);
		if (!collection_read_stdin(GROUP_COMMAND_MAX, &input))
			fail(EXIT_DATA, "too-large", NULL, "%s", limit);
		options.input = &whole;
	}
	remote = find_store(invocation, &call, &shape);
	if (settings->ttl > 0 && !remote_check_capability(remote, is_swap ? SKILL_JOBS : SKILL_HOLDING))
		return remote_free(remote, EXIT_PROTOCOL);
	if ((settings->delay > 0 || verb->shown == SHOWN_TTL) && !remote_check_capability(remote, SKILL_RESTORE))
		return remote_free(remote, EXIT_PROTOCOL);
	if (options.input)
		whole = input_of(shape.type[PART_VALUE], &input);
	status = collection_ask(remote, settings, &call, &output);
	if (output.size > 0)
		printed = collection_print(&output);
	if (printed != EXIT_YES && status == EXIT_YES && verb->writes && !settings->print_version)
		warn("'%s' changed the store, but its result could not be printed", verb->name);
	status = remote_free(remote, printed != EXIT_YES ? printed : status);
	verb_fini(&call);
	buffer_fini(&output);
	buffer_fini(&input);
	return status;
}
