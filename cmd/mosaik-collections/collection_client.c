/*
 * collection_client.c - see collection_client.h.
 */
#include "cmd/mosaik-collections/collection_client.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "program/options/printed.h"
#include "program/options/setting_options.h"
#include "program/session/refusal.h"

#define READ_SIZE (64u * 1024)

bool collection_takes_keys(const struct collection_invocation *invocation)
{
	const struct verb *verb = verb_find(invocation->kind, invocation->verb);

	return verb && verb->writes && verb->repeats && strcmp(verb->spec, "k") == 0;
}

bool collection_has_key_input(const struct collection_invocation *invocation)
{
	bool has_dash = false;

	for (int i = 0; i < invocation->count; i++)
		has_dash |= strcmp(invocation->operand[i], "-") == 0;
	if (has_dash && invocation->count > 1)
		usage_error("'-' reads all keys from stdin, one per line, and cannot be combined with other keys");
	return has_dash;
}

void collection_require(const struct collection_invocation *invocation, bool writes)
{
	refusal_require(&invocation->settings->common, writes ? ACCESS_WRITE : ACCESS_READ,
		&(struct access_target){collection_kind_name(invocation->kind), invocation->store});
}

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

bool collection_await_input(struct remote *remote)
{
	struct client_fact fact;

	while (remote_take(remote, &fact))
		continue;
	return remote_wait(remote, true, MSEC_NEVER);
}

struct remote *collection_find(const struct collection_invocation *invocation, struct remote_wanted wanted,
	struct collection_shape *shape)
{
	const struct collection_settings *settings = invocation->settings;
	struct remote *remote;

	if (settings->types)
		(void)collection_wanted(invocation);
	wanted.common = wanted.common ? wanted.common : &settings->common;
	wanted.kind = collection_kind_name(invocation->kind);
	wanted.id = wanted.name ? NULL : settings->id;      /* --id and --history apply only to STORE */
	wanted.history = wanted.name ? NULL : settings->history;
	wanted.name = wanted.name ? wanted.name : invocation->store;
	wanted.key_path = settings->key_path;
	wanted.types = settings->types;
	wanted.target = settings->local ? TARGET_SEED : wanted.target;
	remote = remote_find(&wanted);
	if (collection_listed_shape(invocation->kind, wanted.name, wanted.types, shape))
		return remote;
	report("types", NULL, "%s '%s' has the types '%s', which this version does not support", wanted.kind, wanted.name,
		wanted.types);
	exit(remote_free(remote, EXIT_PROTOCOL));
}

struct collection_shape collection_wanted(const struct collection_invocation *invocation)
{
	return collection_shape_of(invocation->kind, invocation->settings->types,
		setting_options_read(&invocation->settings->common.store).capacity);
}

struct verb_options collection_verb_options(const struct collection_settings *settings)
{
	return (struct verb_options){
		.from = settings->from,
		.to = settings->to,
		.prefix = settings->prefix,
		.value = settings->value,
		.ttl = settings->ttl,
		.delay = settings->delay,
		.at = settings->at,
		.every = settings->every,
		.push = settings->push,
		.revision = settings->revision,
		.highest = settings->highest,
		.descending = settings->descending,
		.columns = settings->columns,
		.form = settings->common.json   ? VERB_JSON
			: settings->common.null ? VERB_NUL
						: VERB_TEXT,
	};
}

struct client_request collection_query(const struct collection_settings *settings, struct bytes query)
{
	return (struct client_request){
		.kind = REQUEST_QUERY,
		.level = settings->local ? QUERY_LOCAL : QUERY_STRONG,
		.position = settings->min_version,
		.bytes = query,
	};
}

enum error collection_fetch(struct remote *remote, const struct collection_settings *settings, struct buffer *query,
	struct client_fact *answer)
{
	struct client_request request = collection_query(settings, buffer_bytes(query));
	enum error error = remote_ask(remote, &request, answer);

	buffer_fini(query);
	return error;
}

static enum error fetch_page(struct remote *remote, const struct collection_settings *settings,
	const struct collection_pages *pages, struct buffer *query, struct client_fact *answer)
{
	struct client_request request = collection_query(settings, buffer_bytes(query));
	enum error error;

	request.snapshot = pages->is_live ? SNAPSHOT_NONE : pages->asked ? SNAPSHOT_CONTINUE : SNAPSHOT_BEGIN;
	error = remote_ask(remote, &request, answer);
	buffer_fini(query);
	return error;
}

int collection_read_page(struct remote *remote, const struct collection_settings *settings, struct collection_pages *pages)
{
	struct buffer text = {0};
	struct client_fact answer;
	enum error error;

	if (!pages_ask(pages, &text))
		return EXIT_NO;
	error = fetch_page(remote, settings, pages, &text, &answer);
	if (error != OK)
		return remote_outcome(remote, error);
	return pages_answer(pages, answer.position, answer.bytes) == OK ? EXIT_YES : remote_malformed();
}

void collection_put_version(uint64_t version, struct buffer *output)
{
	char line[24];

	snprintf(line, sizeof line, "%" PRIu64 "\n", version);
	buffer_append(output, bytes_of_text(line));
}

int collection_print(struct buffer *output)
{
	int status = printed_at_once(buffer_bytes(output)) ? EXIT_YES : printed_not(errno);

	buffer_clear(output);
	return status;
}

int collection_print_page(struct remote *remote, struct buffer *output)
{
	int status = remote_print(remote, buffer_bytes(output));

	buffer_clear(output);
	return status;
}

int collection_check_torn(const struct collection_shape *shape, uint64_t first, uint64_t last)
{
	if (first == last)
		return EXIT_YES;
	report("torn", NULL,
		"the %s changed while it was listed: the entries are from versions %" PRIu64 " to %" PRIu64
		", because a replica failed or lacks memory; repeat the command",
		collection_kind_name(shape->kind), first, last);
	return EXIT_TEMPORARY;
}

int collection_end(struct remote *remote, struct buffer *output, int status)
{
	int printed = collection_print(output);

	buffer_fini(output);
	return remote_free(remote, printed != EXIT_YES ? printed : status);
}

int collection_check_prefix(const struct collection_settings *settings, const struct collection_shape *shape)
{
	char problem[VALUES_PROBLEM_SIZE];

	if (!settings->prefix || verb_check_prefix(shape, bytes_of_text(settings->prefix), problem))
		return EXIT_YES;
	report("operand", NULL, "%s", problem);
	return EXIT_USAGE;
}

int collection_refuse(const char *operand, enum type type)
{
	char problem[VALUES_PROBLEM_SIZE];

	values_explain("", type, bytes_of_text(operand), problem);
	report("operand", NULL, "%s", problem);
	return EXIT_USAGE;
}
