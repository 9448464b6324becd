/*
 * lease_renewer.c - see lease_renewer.h.
 */
#include "cmd/lease/lease_renewer.h"

#include <stdio.h>
#include <unistd.h>

#include "base/memory.h"
#include "cmd/options/exit.h"
#include "cmd/lease/guardian.h"
#include "keys/key.h"

void lease_renewer_init(struct lease_renewer *renewer, struct remote *remote, const char *consequence)
{
	const char *name = remote_session(remote)->common->host_name;

	*renewer = (struct lease_renewer){.remote = remote, .fallback = {.consequence = consequence}};
	if (name)
		snprintf(renewer->host, sizeof renewer->host, "%s", name);
	else if (gethostname(renewer->host, sizeof renewer->host - 1) != 0)
		renewer->host[0] = '\0';
}

void lease_renewer_fini(struct lease_renewer *renewer)
{
	buffer_fini(&renewer->key);
}

void lease_renewer_begin(struct lease_renewer *renewer, bool is_job)
{
	struct keypair pair;

	key_random(&pair);
	renewer->holder = pair.public_key;
	memory_wipe(&pair, sizeof pair);
	lease_client_init(&renewer->timing, is_job, guardian_clock());
}

/* ---- blocking requests ---- */

static int decode(const struct lease_renewer *renewer, enum error error, const struct client_fact *fact,
	struct lease_renewer_answer *out)
{
	*out = (struct lease_renewer_answer){.result = {.outcome = OUTCOME_MALFORMED}};
	if (error != OK)
		return remote_outcome(renewer->remote, error);
	out->version = fact->position;
	return result_decode(fact->bytes, &out->result) == OK ? EXIT_YES : remote_malformed();
}

static int send_and_wait(struct lease_renewer *renewer, struct client_request request, struct buffer *bytes,
	struct lease_renewer_answer *out)
{
	struct client_fact fact;
	enum error error;

	request.bytes = buffer_bytes(bytes);
	error = remote_ask(renewer->remote, &request, &fact);
	buffer_fini(bytes);
	return decode(renewer, error, &fact, out);
}

int lease_renewer_propose(struct lease_renewer *renewer, struct buffer *command, struct lease_renewer_answer *out)
{
	return send_and_wait(renewer, (struct client_request){.kind = REQUEST_PROPOSE}, command, out);
}

int lease_renewer_propose_either(struct lease_renewer *renewer, struct buffer *newer, struct buffer *older,
	struct lease_renewer_answer *out)
{
	struct client_fact fact;
	enum error error = fallback_propose(&renewer->fallback, renewer->remote, buffer_bytes(newer), buffer_bytes(older),
		&fact);

	buffer_fini(newer);
	buffer_fini(older);
	return decode(renewer, error, &fact, out);
}

int lease_renewer_query(struct lease_renewer *renewer, struct buffer *query, struct lease_renewer_answer *out)
{
	return send_and_wait(renewer, (struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG}, query, out);
}

/* ---- renewals ---- */

void lease_renewer_send(struct lease_renewer *renewer, struct buffer *command)
{
	renewer->ticket = remote_send(renewer->remote,
		&(struct client_request){.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(command)});
	if (renewer->ticket == 0)
		lease_client_unsent(&renewer->timing, guardian_clock());
	buffer_fini(command);
}

void lease_renewer_receive(struct lease_renewer *renewer)
{
	struct client_fact fact;
	struct result result;

	while (remote_take(renewer->remote, &fact)) {
		if (fact.kind == CLIENT_UP)
			lease_client_unanswered(&renewer->timing, guardian_clock());
		if (fact.kind != CLIENT_RESULT || fact.ticket != renewer->ticket || !renewer->timing.in_flight)
			continue;
		if (fact.reason == ERROR_OLDER_MEMBER)
			fallback_activate(&renewer->fallback);
		if (fact.reason == OK && result_decode(fact.bytes, &result) == OK)
			lease_client_answered(&renewer->timing, guardian_clock(), result.outcome == OUTCOME_DONE);
		else
			lease_client_unsent(&renewer->timing, guardian_clock());
	}
}

void lease_renewer_wait(struct lease_renewer *renewer)
{
	msec pause = renewer->timing.next_at - guardian_clock();

	(void)remote_wait(renewer->remote, true, remote_now(renewer->remote) + (pause > 0 ? pause : LEASE_CLIENT_RETRY));
}
