/* job_pause.c - `pause -w`: pauses a queue, and waits until no job runs. */
#include <inttypes.h>

#include "cmd/mosaik-collections/subcommands.h"
#include "stores/collections/pqueue_control.h"

/* *out borrows from the remote, and *version is that of the answer. */
static int ask(struct remote *remote, enum client_request_kind kind, struct result *out, uint64_t *version)
{
	struct buffer text = {0};
	struct client_fact answer;

	(kind == REQUEST_PROPOSE ? pqueue_pause : pqueue_get_pause)(&text);
	enum error error = remote_ask(remote,
		&(struct client_request){.kind = kind, .level = QUERY_STRONG, .bytes = buffer_bytes(&text)}, &answer);

	buffer_fini(&text);
	if (error != OK)
		return remote_outcome(remote, error);
	*version = answer.position;
	return result_decode(answer.bytes, out) == OK && !outcome_is_refusal(out->outcome) ? EXIT_YES : remote_malformed();
}

static int await_rest(struct remote *remote, const char *name, msec until)
{
	struct result pause = {0};
	uint64_t version;
	int status;

	while ((status = ask(remote, REQUEST_QUERY, &pause, &version)) == EXIT_YES) {
		if (pause.outcome != OUTCOME_DONE) {
			report("mismatch", NULL, "pqueue '%s' was resumed during the wait, so jobs may run", name);
			return EXIT_NO;
		}
		if (pause.count == 0)
			break;
		if (remote_now(remote) >= until) {
			report("deadline", NULL,
				"pqueue '%s' is paused, but %" PRIu64 " job%s still running; see 'ls --running'", name,
				pause.count, pause.count == 1 ? " is" : "s are");
			return EXIT_DEADLINE;
		}
		remote_pause_until(remote, msec_min(remote_now(remote) + PQUEUE_PAUSE_POLL, until));
	}
	return status;
}

int collection_pause_run(const struct collection_invocation *invocation)
{
	struct common common = invocation->settings->common;
	struct collection_shape shape;
	struct buffer output = {0};
	struct result result;
	uint64_t version = 0;

	if (invocation->count > 0)
		usage_error("unexpected operand '%s'", invocation->operand[0]);
	if (!common.has_timeout)
		common.timeout = msec_after(common.wait, COLLECTION_TIMEOUT); /* for a request still in flight */
	struct remote *remote = collection_find(invocation,
		(struct remote_wanted){.common = &common, .permission = ACCESS_WRITE, .waiting = WAITS_FOR_FAILOVER}, &shape);
	int status = ask(remote, REQUEST_PROPOSE, &result, &version);

	if (status == EXIT_YES)
		status = await_rest(remote, invocation->store, msec_after(remote_started(remote), common.wait));
	if (status == EXIT_YES && invocation->settings->print_version)
		collection_put_version(version, &output);
	return collection_end(remote, &output, status);
}
