/*
 * collection_blocking.c - blocking reads: `take -w DUR` of a pqueue and `get -w DUR` of a once.
 *
 *     follow changes, then request -> empty -> a change arrives -> request again -> ...
 *
 * The follow precedes the request on the same link, so no change is missed. A take in flight is always awaited, because it may
 * have removed a job: -w ends the program only between two takes.
 */
#include "cmd/collections/collection_command.h"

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
		(struct remote_wanted){.common = &common, .writes = verb->writes, .is_persistent = true}, &shape);
	until = common.wait == MSEC_NEVER ? MSEC_NEVER : remote_started(remote) + common.wait;
	deadline = until == MSEC_NEVER ? MSEC_NEVER : until + COLLECTION_TIMEOUT;   /* for a request still in flight */
	if (!common.has_timeout)
		remote_deadline(remote, deadline);
	remote_follow(remote, FOLLOW_CHANGES, 0, bytes_of(NULL, 0));
	do {
		struct verb_call call = {.shape = &shape, .verb = verb, .options = &options};

		status = collection_ask(remote, settings, &call, &output);
		verb_fini(&call);
	} while (status == EXIT_NO && await_change(remote, until));
	status = collection_end(remote, &output, status);
	buffer_fini(&output);
	return status;
}
