/*
 * collection_tail.c - prints the last values of a vec, and with -f also those that are appended later.
 *
 *     read the length -> print the last -c N (10) -> track the length through changes, and print inserts at the end
 *
 * After a gap in the changes (a reset), everything beyond the last known length is printed. If the version has gone back,
 * the vec has another history, and is printed from its start.
 */
#include "program/verbs/collection_pages.h"
#include "cmd/mosaik-collections/subcommands.h"
#include "stores/collections/change.h"
#include "stores/collections/result.h"
#include "stores/collections/vec_wire.h"

#define COUNT_DEFAULT 10

struct tail {
	const struct collection_invocation *invocation;
	struct collection_shape shape;
	struct buffer output;
	uint64_t length;                 /* tracked through the changes */
};

static void put_value(struct tail *tail, uint64_t index, struct bytes value)
{
	struct verb_options options = collection_verb_options(tail->invocation->settings);
	const struct bytes part[PARTS] = {[PART_VALUE] = value};

	verb_show_entry(&(struct verb_call){.shape = &tail->shape, .options = &options}, index, part, &tail->output);
}

static void on_entry(void *self, uint64_t index, const struct bytes part[PARTS])
{
	struct tail *tail = self;

	put_value(tail, index, part[PART_VALUE]);
	tail->length = index + 1;
}

/* Returns the exit status. is_first: the length is not known yet, and only the last values are wanted. */
static int read_length(struct tail *tail, struct remote *remote, bool is_first)
{
	uint64_t wanted = tail->invocation->settings->count > 0 ? tail->invocation->settings->count : COUNT_DEFAULT;
	struct buffer text = {0};
	struct client_fact answer;
	struct result result;
	enum error error;

	vec_len(&text);
	error = collection_fetch(remote, tail->invocation->settings, &text, &answer);
	if (error != OK)
		return remote_outcome(remote, error);
	if (result_decode(answer.bytes, &result) != OK || result.outcome != OUTCOME_DONE)
		return remote_malformed();
	if (is_first)
		tail->length = result.count > wanted ? result.count - wanted : 0;
	if (tail->length > result.count)
		tail->length = result.count;
	return EXIT_YES;
}

/* Prints the values beyond the known length. Returns the exit status; *version: of the vec as it was read. */
static int print_end(struct tail *tail, struct remote *remote, uint64_t *version)
{
	struct collection_pages pages = {.shape = &tail->shape, .from = tail->length, .entry = on_entry, .self = tail};
	int status;

	while ((status = collection_read_page(remote, tail->invocation->settings, &pages)) == EXIT_YES)
		;
	*version = pages.last;
	pages_fini(&pages);
	return status == EXIT_NO ? collection_print(&tail->output) : status;
}

/* Returns false if the change is malformed. */
static bool on_change(struct tail *tail, struct bytes bytes)
{
	struct change change;
	uint64_t index = 0;

	if (change_decode(bytes, &change) != OK || (change.has_key && change.key.size != TYPE_NUMBER_SIZE))
		return false;
	if (change.has_key)
		index = type_get_u64(change.key.data);
	switch ((int)change.op) {
	case CHANGE_INSERT:
		if (index == tail->length)
			put_value(tail, index, change.value);
		tail->length++;
		break;
	case CHANGE_REMOVE:
		tail->length--;
		break;
	case CHANGE_TRUNCATE:
		tail->length = index;
		break;
	case CHANGE_CLEAR:
		tail->length = 0;
		break;
	default:
		break;
	}
	return true;
}

static int on_reset(struct tail *tail, struct remote *remote, bool is_replaced)
{
	remote_unfollow(remote);
	if (is_replaced) {
		warn("the vec was rolled back or replaced; printing it from its start");
		tail->length = 0;
	}
	return collection_print(&tail->output);
}

/* Prints appended values. Returns EXIT_YES after a reset, or else the exit status. */
static int follow(struct tail *tail, struct remote *remote, uint64_t version)
{
	struct client_fact fact;
	int status = EXIT_YES;

	remote_follow(remote, FOLLOW_CHANGES, version + 1, bytes_of(NULL, 0));
	while (status == EXIT_YES && remote_next(remote, MSEC_NEVER, &fact)) {
		do {
			if (fact.kind == CLIENT_EVENT && fact.event == EVENT_RESET)
				return on_reset(tail, remote, fact.position < version);
			if (fact.kind == CLIENT_EVENT)
				version = fact.position;
			if (fact.kind == CLIENT_EVENT && !on_change(tail, fact.bytes))
				return remote_malformed();
			if (fact.kind == CLIENT_RESULT)
				return remote_outcome(remote, fact.reason);
		} while (remote_take(remote, &fact));
		status = collection_print(&tail->output);
	}
	return status != EXIT_YES ? status : remote_outcome(remote, ERROR_CANCELLED);
}

int collection_tail_run(const struct collection_invocation *invocation)
{
	bool follows = invocation->settings->follow;
	struct tail tail = {.invocation = invocation};
	struct remote *remote;
	uint64_t version;
	int status;

	remote = collection_find(invocation, (struct remote_wanted){.waiting = WAITS_FOR_FAILOVER, .role = CLIENT_ROLE_WATCHER},
		&tail.shape);
	runtime_mind_reader(remote_runtime(remote));
	if (follows)
		remote_expect_follow(remote);
	status = read_length(&tail, remote, true);
	if (status == EXIT_YES)
		status = print_end(&tail, remote, &version);
	if (follows && status == EXIT_YES)
		session_ready(remote_session(remote));
	while (follows && status == EXIT_YES) {
		status = follow(&tail, remote, version);
		if (status == EXIT_YES)
			status = read_length(&tail, remote, false);
		if (status == EXIT_YES)
			status = print_end(&tail, remote, &version);
	}
	return collection_end(remote, &tail.output, status);
}
