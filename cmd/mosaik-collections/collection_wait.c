/*
 * collection_wait.c - waits until a key exists, is absent or has a value, until a store has a version, or until enough of its
 * replicas are up. It also waits for a store that does not exist yet. -W limits the whole wait.
 *
 *     follow the key's changes, and query -> false -> a change arrives -> query again -> ... -> true: exit 0
 */
#include "program/client/status.h"
#include "program/verbs/collection_value.h"
#include "cmd/mosaik-collections/subcommands.h"
#include "program/values/values.h"
#include "stores/values/document.h"

struct awaited_value {
	const struct collection_invocation *invocation;
	struct collection_shape shape;
	bool only_version;               /* nothing but --min-version */
	struct buffer key, value;        /* in stored form */
};

/* Returns EXIT_YES, or EXIT_USAGE if an operand is invalid. */
static int read_operands(struct awaited_value *awaited)
{
	const struct collection_invocation *invocation = awaited->invocation;
	enum type type = awaited->shape.type[PART_VALUE];
	const char *value = invocation->settings->value;

	if (invocation->count > 0 && value_key(&awaited->shape, invocation->operand[0], &awaited->key) != OK)
		return collection_refuse(invocation->operand[0],
			invocation->kind == COLLECTION_VEC ? TYPE_U64 : awaited->shape.type[PART_KEY]);
	if (value && values_parse(type, bytes_of_text(value), &awaited->value) != OK)
		return collection_refuse(value, type);
	return EXIT_YES;
}

static bool condition_holds(const struct awaited_value *awaited, bool is_there, struct bytes value)
{
	const struct collection_settings *settings = awaited->invocation->settings;
	struct bytes wanted = buffer_bytes(&awaited->value);

	if (settings->absent || !is_there)
		return settings->absent && !is_there;
	if (!settings->value || bytes_equal(value, wanted))
		return true;
	return awaited->shape.type[PART_VALUE] == TYPE_JSON && document_equivalent(value, wanted);
}

/* Returns the exit status; EXIT_NO: the condition does not hold yet. changed_at: the version of a change that this member has
 * sent, and has therefore applied; 0: none. */
static int query_condition(struct remote *remote, const struct awaited_value *awaited, uint64_t changed_at)
{
	struct buffer text = {0};
	struct client_request request = collection_query(awaited->invocation->settings, bytes_of(NULL, 0));
	struct client_fact answer;
	bool is_there = false;
	struct bytes value = {0};
	enum error error;

	if (changed_at > 0) {
		request.level = QUERY_LOCAL;
		request.position = changed_at > request.position ? changed_at : request.position;
	}
	if (!awaited->only_version)
		value_query(&awaited->shape, buffer_bytes(&awaited->key), &text);
	request.bytes = buffer_bytes(&text);
	error = remote_ask(remote, &request, &answer);
	buffer_fini(&text);
	if (error != OK)
		return remote_outcome(remote, error);
	if (awaited->only_version)
		return EXIT_YES;           /* an answer implies that the version was reached */
	if (value_read(&awaited->shape, answer.bytes, &is_there, &value) != OK)
		return remote_malformed();
	return condition_holds(awaited, is_there, value) ? EXIT_YES : EXIT_NO;
}

/* Waits until the condition may have changed. Returns false after a timeout or a signal. *changed_at: the version of the last
 * change; 0: unknown, for example after a failover to a member that may lag. */
static bool await_change(struct remote *remote, uint64_t *changed_at)
{
	struct client_fact fact;

	*changed_at = 0;
	if (!remote_next(remote, MSEC_NEVER, &fact))
		return false;
	do
		*changed_at = fact.kind == CLIENT_EVENT ? fact.position : 0;
	while (remote_take(remote, &fact));
	return true;
}

static void check(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	bool has_key = value_has_key(invocation->kind);

	if (settings->members > 0) {
		if (invocation->count > 0)
			usage_error("unexpected operand '%s'; run wait once for each condition", invocation->operand[0]);
		return;
	}
	if (invocation->count > (has_key ? 1 : 0))
		usage_error("unexpected operand '%s'", invocation->operand[has_key ? 1 : 0]);
	if (has_key && invocation->count == 0 && settings->min_version == 0)
		usage_error("wait needs a condition: STORE KEY, --min-version N or --members N");
	if (has_key && invocation->count == 0 && (settings->absent || settings->value))
		usage_error("%s needs a KEY", settings->absent ? "--absent" : "--value");
	if (settings->value && invocation->kind == COLLECTION_SET)
		usage_error("--value: a set has no values");
}

int collection_wait_run(const struct collection_invocation *invocation)
{
	struct awaited_value awaited = {.invocation = invocation,
		.only_version = invocation->count == 0 && value_has_key(invocation->kind)};
	uint64_t changed_at = 0;
	struct remote *remote;
	int status;

	check(invocation);
	remote = collection_find(invocation, (struct remote_wanted){.waiting = WAITS_FOR_GROUP}, &awaited.shape);
	if (invocation->settings->members > 0)
		return remote_free(remote,
			status_await(&(struct status_condition){.members = invocation->settings->members}, remote));
	status = read_operands(&awaited);
	if (status == EXIT_YES) {
		/* Only an outcome reports the end of a taken job. */
		bool is_queue = invocation->kind == COLLECTION_PQUEUE;

		remote_follow(remote, is_queue ? FOLLOW_ALL_CHANGES : FOLLOW_CHANGES, 0,
			invocation->kind == COLLECTION_VEC ? bytes_of(NULL, 0) : buffer_bytes(&awaited.key));
		do
			status = query_condition(remote, &awaited, changed_at);
		while (status == EXIT_NO && await_change(remote, &changed_at));
	}
	status = remote_free(remote, status);
	buffer_fini(&awaited.key);
	buffer_fini(&awaited.value);
	return status;
}
