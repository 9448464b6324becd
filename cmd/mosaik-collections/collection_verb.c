/*
 * collection_verb.c - runs a verb of verbs.h as a client: sends its requests to a member, one at a time on one link.
 *
 * The meaning of the operands depends on the store's types, which come from a member. So only their number is checked before a
 * member is connected. stdin is read first, so that -W counts from its end.
 */
#include <string.h>
#include <unistd.h>

#include "core/base/check.h"
#include "cmd/mosaik-collections/job_report.h"
#include "cmd/mosaik-collections/limit_advice.h"
#include "cmd/mosaik-collections/subcommands.h"
#include "program/lease/job_claim.h"
#include "program/values/values.h"
#include "core/base/encoding.h"

#define PRINT_AT (64u * 1024)     /* bytes of output that are collected before they are written */

/* A value of type bytes or str is stdin, byte for byte. Any other is text, which an editor may have saved with a byte-order
 * mark or as UTF-16. */
static struct bytes input_of(enum type type, struct buffer *input)
{
	struct buffer decoded = {0};

	if (type == TYPE_BYTES || type == TYPE_STR)
		return buffer_bytes(input);
	/* Otherwise its mark makes the value invalid. */
	if (encoding_decode(buffer_bytes(input), &decoded, NULL) == OK)
		buffer_assign(input, buffer_bytes(&decoded));
	buffer_fini(&decoded);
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

/* pop does not count, so that consecutive pops into one file form lines. */
static bool shows_one_value(const struct verb_call *call)
{
	const struct verb *verb = call->verb;

	if (call->options->form != VERB_TEXT || call->options->columns.count > 0 || call->revision != 0 ||
		call->count > strlen(verb->spec))
		return false;
	return verb_is_swap(verb) || verb->shown == SHOWN_STANDING || (verb->shown == SHOWN_VALUE && !verb->writes);
}

/* A single value of type bytes or str goes to a file or pipe unchanged, so this removes its line feed. */
static void end_value(const struct verb_call *call, struct buffer *output)
{
	enum type type = call->shape->type[PART_VALUE];

	if (output->size > 0 && (type == TYPE_BYTES || type == TYPE_STR) && shows_one_value(call) && !isatty(STDOUT_FILENO))
		output->size--;
}

/* The version is the only output of a push, even with -j. */
static void put_version(const struct verb_call *call, uint64_t version, struct buffer *output)
{
	if (verb_is_push(call->verb) && call->verb->shown == SHOWN_NOTHING)
		buffer_clear(output);
	collection_put_version(version, output);
}

/* Handles the answer to a request. Returns the exit status. */
static int show_answer(const struct collection_settings *settings, struct verb_call *call, struct bytes answer,
	uint64_t version, struct buffer *output)
{
	int status = verb_answer(call, answer, output);

	if (status != EXIT_YES && status != EXIT_NO)
		report(verb_problem_word(call), NULL, "%s", call->problem);
	else if (settings->print_version && status == EXIT_YES && !verb_is_midway(call))
		put_version(call, version, output);
	else if (!settings->print_version && output->size > 0)
		end_value(call, output);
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

static void report_refusal(struct remote *remote, const struct collection_settings *settings, const struct verb_call *call)
{
	char text[VALUES_PROBLEM_SIZE];
	const char *word = job_report_refusal(call, text);

	report(word, NULL, "%s", text);
	if (call->outcome == OUTCOME_FULL)
		collection_explain_full(remote, settings, call->shape, 1);
}

/* Like show_answer, but follows up the two refusals of a pqueue that need further requests. */
static int handle_answer(struct remote *remote, const struct collection_settings *settings, struct verb_call *call,
	const struct client_fact *answer, struct buffer *output)
{
	struct result result = {.outcome = OUTCOME_MALFORMED};
	bool is_queue = call->shape->kind == COLLECTION_PQUEUE && result_decode(answer->bytes, &result) == OK;
	int status;

	if (is_queue && result.outcome == OUTCOME_LARGE && strcmp(call->verb->row.name, "take") == 0)
		return take_large(remote, settings, call, output);
	status = show_answer(settings, call, answer->bytes, answer->position, output);
	job_report_answer(call, answer->bytes);
	if (status == EXIT_NO && verb_is_push(call->verb))
		report_refusal(remote, settings, call);
	if ((status != EXIT_YES && !(status == EXIT_NO && call->batches)) || output->size < PRINT_AT)
		return status;
	int printed = call->pages.resumes ? collection_print_page(remote, output) : collection_print(output);

	return printed != EXIT_YES ? printed : status;
}

static struct client_request request_of(const struct collection_settings *settings, const struct verb_call *call,
	const struct buffer *text)
{
	struct client_request request = collection_query(settings, buffer_bytes(text));

	if (verb_proposes(call))
		request = (struct client_request){.kind = REQUEST_PROPOSE, .bytes = request.bytes};
	if (verb_is_list(call->verb))
		request.snapshot = call->pages.resumes ? SNAPSHOT_CONTINUE : SNAPSHOT_BEGIN;
	return request;
}

/* Sends the requests of the call in turn. Returns the exit status; *output is still to be printed. */
static int run_call(struct remote *remote, const struct collection_settings *settings, struct verb_call *call,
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
			if (error == ERROR_NO_CAPACITY && verb_proposes(call))
				limit_advice_print_quota(remote, text.size);
		} else {
			first_version = call->pages.resumes ? first_version : answer.position;
			version = answer.position;
			last = handle_answer(remote, settings, call, &answer, output);
		}
		status = last != EXIT_YES ? last : status;
		buffer_clear(&text);
	}
	buffer_fini(&text);
	if (status == EXIT_YES)
		status = collection_check_torn(call->shape, first_version, version);
	if ((last != EXIT_YES && last != EXIT_NO) || call->problem[0] == '\0')
		return status;
	report("operand", NULL, "%s", call->problem);
	return EXIT_USAGE;
}

/* ---- the command line ---- */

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
	bool is_valid;

	if (!collection_listed_shape(invocation->kind, invocation->store, types, &shape))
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
	bool is_predictable = !call->verb->writes && !call->options->input && !verb_can_batch(call) &&
		!verb_wants_upgrade(call);
	struct remote *remote = collection_find(invocation,
		(struct remote_wanted){.permission = call->verb->writes ? ACCESS_WRITE : ACCESS_READ,
			.is_brief = true,
			.waiting = verb_is_increment(call->verb) ? WAITS_FOR_FAILOVER : WAITS_FOR_RESULT,
			.predict = is_predictable ? predict : NULL,
			.predict_self = &prediction},
		shape);

	buffer_fini(&prediction.text);
	return remote;
}

static const char *operand_hint(enum collection_kind kind, const struct verb *verb)
{
	if (options_has_word("del rm", verb->row.name))
		return "to delete the whole store, use 'destroy STORE'";
	if (strcmp(verb->row.name, "dismiss") == 0)
		return "to remove a failed job, use 'rm STORE KEY'";
	if (kind == COLLECTION_PQUEUE && strcmp(verb->row.name, "add") == 0)
		return "for the priority 0, use 'add STORE -m VALUE', or 'add STORE -' for the lines of stdin";
	return kind == COLLECTION_PQUEUE ? "'create STORE' creates a queue, and 'work STORE -- CMD' runs the jobs"
					 : "'create STORE' creates a store";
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
	bool is_swap = verb && verb_is_swap(verb);
	int status, printed = EXIT_YES;

	ASSERT(verb);
	if (!verb_takes(verb, call.count))
		usage_error("%s takes STORE%s%s; %s", verb->row.name, *verb->usage ? " " : "", verb->usage,
			operand_hint(invocation->kind, verb));
	if (is_swap && (settings->absent == !!settings->from || settings->delete == !!settings->to))
		usage_error("cas needs --absent or --from V, and --to V or --delete");
	if (call.count > 0 && strchr(verb->usage, '-') && settings->messages.count == 0 &&
		strcmp(call.operand[call.count - 1], "-") == 0) {
		char limit[VALUES_LIMIT_SIZE];

		if (settings->common.null && verb->shown == SHOWN_NOTHING)
			usage_error("stdin is one value, so -0 does not apply; load reads several entries");
		collection_require(invocation, verb->writes);
		values_limit(invocation->kind, limit);
		if (!collection_read_stdin(GROUP_COMMAND_MAX, &input))
			fail(EXIT_DATA, "too-large", NULL, "%s", limit);
		options.input = &whole;
	}
	remote = find_store(invocation, &call, &shape);
	if (options.input)
		whole = input_of(shape.type[PART_VALUE], &input);
	call.batches = verb_can_batch(&call);
	call.is_upgraded = verb_wants_upgrade(&call) && remote_has_capabilities(remote, SKILL_V0_9);
	status = verb_needs_upgrade(&call) && !call.is_upgraded ? remote_outcome(remote, ERROR_OLDER_MEMBER)
								: run_call(remote, settings, &call, &output);
	if (output.size > 0)
		printed = collection_print(&output);
	if (printed != EXIT_YES && status == EXIT_YES && verb->writes && !settings->print_version)
		warn("'%s' changed the store, but its result could not be printed", verb->row.name);
	status = remote_free(remote, printed != EXIT_YES ? printed : status);
	verb_fini(&call);
	buffer_fini(&output);
	buffer_fini(&input);
	return status;
}

/* ---- blocking reads: `take -w DUR` of a pqueue, and `get -w DUR` of a once ---- */

/* Waits for a change. Drains all pending changes, so that they cause only one request. */
static bool await_change(struct remote *remote, msec until)
{
	struct client_fact fact;

	if (!remote_next(remote, until, &fact))
		return false;
	while (remote_take(remote, &fact))
		;
	return true;
}

/*
 * The follow precedes the request on the same link, so no change is missed. A take in flight is always awaited, because it may
 * have removed a job: -w ends the program only between two takes.
 */
int collection_patient_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	struct common common = settings->common;
	const struct verb *verb = verb_find(invocation->kind, invocation->verb);
	struct verb_options options = collection_verb_options(settings);
	struct collection_shape shape;
	struct buffer output = {0};
	struct remote *remote;
	msec until, deadline;
	int status;

	if (invocation->count > 0)
		usage_error("unexpected operand '%s'", invocation->operand[0]);
	if (!common.has_timeout)
		common.timeout = MSEC_NEVER;                                        /* -w is the limit */
	remote = collection_find(invocation,
		(struct remote_wanted){.common = &common,
			.permission = verb->writes ? ACCESS_WRITE : ACCESS_READ,
			.waiting = WAITS_FOR_FAILOVER},
		&shape);
	until = common.wait == MSEC_NEVER ? MSEC_NEVER : remote_started(remote) + common.wait;
	deadline = until == MSEC_NEVER ? MSEC_NEVER : until + COLLECTION_TIMEOUT;   /* for a request still in flight */
	if (!common.has_timeout)
		remote_deadline(remote, deadline);
	remote_follow(remote, FOLLOW_CHANGES, 0, bytes_of(NULL, 0));
	do {
		struct verb_call call = {.shape = &shape, .verb = verb, .options = &options};

		status = run_call(remote, settings, &call, &output);
		verb_fini(&call);
	} while (status == EXIT_NO && await_change(remote, until));
	return collection_end(remote, &output, status);
}
