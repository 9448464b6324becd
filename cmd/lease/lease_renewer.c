/*
 * lease_renewer.c - see lease_renewer.h.
 */
#include "cmd/lease/lease_renewer.h"

#include <unistd.h>

#include "base/memory.h"
#include "cmd/options/exit.h"
#include "cmd/lease/guardian.h"
#include "keys/key.h"

void lease_init(struct lease *lease, struct remote *remote, const char *consequence)
{
	*lease = (struct lease){.remote = remote, .fallback = {.consequence = consequence}};
	if (gethostname(lease->host, sizeof lease->host - 1) != 0)
		lease->host[0] = '\0';
}

void lease_fini(struct lease *lease)
{
	buffer_fini(&lease->key);
}

void lease_begin(struct lease *lease, bool is_job)
{
	struct keypair pair;

	key_random(&pair);
	lease->holder = pair.public_key;
	memory_wipe(&pair, sizeof pair);
	holder_init(&lease->timing, is_job, guardian_clock());
}

/* ---- blocking requests ---- */

static int decode(const struct lease *lease, enum error error, const struct client_fact *fact, struct lease_answer *out)
{
	*out = (struct lease_answer){.result = {.outcome = OUTCOME_MALFORMED}};
	if (error != OK)
		return remote_outcome(lease->remote, error);
	out->version = fact->position;
	return result_decode(fact->bytes, &out->result) == OK ? EXIT_YES : remote_malformed();
}

static int ask(struct lease *lease, struct client_request request, struct buffer *bytes, struct lease_answer *out)
{
	struct client_fact fact;
	enum error error;

	request.bytes = buffer_bytes(bytes);
	error = remote_ask(lease->remote, &request, &fact);
	buffer_fini(bytes);
	return decode(lease, error, &fact, out);
}

int lease_propose(struct lease *lease, struct buffer *command, struct lease_answer *out)
{
	return ask(lease, (struct client_request){.kind = REQUEST_PROPOSE}, command, out);
}

int lease_propose_either(struct lease *lease, struct buffer *newer, struct buffer *older, struct lease_answer *out)
{
	struct client_fact fact;
	enum error error = fallback_propose(&lease->fallback, lease->remote, buffer_bytes(newer), buffer_bytes(older), &fact);

	buffer_fini(newer);
	buffer_fini(older);
	return decode(lease, error, &fact, out);
}

int lease_query(struct lease *lease, struct buffer *query, struct lease_answer *out)
{
	return ask(lease, (struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG}, query, out);
}

/* ---- renewals ---- */

void lease_send(struct lease *lease, struct buffer *command)
{
	lease->ticket = remote_send(lease->remote,
		&(struct client_request){.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(command)});
	if (lease->ticket == 0)
		holder_unsent(&lease->timing, guardian_clock());
	buffer_fini(command);
}

void lease_receive(struct lease *lease)
{
	struct client_fact fact;
	struct result result;

	while (remote_take(lease->remote, &fact)) {
		if (fact.kind == CLIENT_UP)
			holder_unanswered(&lease->timing, guardian_clock());
		if (fact.kind != CLIENT_RESULT || fact.ticket != lease->ticket || !lease->timing.asks)
			continue;
		if (fact.reason == ERROR_OLDER_MEMBER)
			fallback_activate(&lease->fallback);
		if (fact.reason == OK && result_decode(fact.bytes, &result) == OK)
			holder_answered(&lease->timing, guardian_clock(), result.outcome == OUTCOME_DONE);
		else
			holder_unsent(&lease->timing, guardian_clock());
	}
}

void lease_wait(struct lease *lease)
{
	msec pause = lease->timing.next_at - guardian_clock();

	(void)remote_wait(lease->remote, true, remote_now(lease->remote) + (pause > 0 ? pause : HOLDER_SOON));
}
