/*
 * job_claim.c - see job_claim.h.
 */
#include "program/lease/job_claim.h"

#include "program/lease/guardian.h"
#include "program/options/exit.h"
#include "program/options/options.h"

void job_claim_init_pool(struct job_claim *claim, struct remote *remote, struct job_pool_options options)
{
	*claim = (struct job_claim){.remote = remote};
	lease_holder_init(&claim->holder, remote_session(remote)->common->host_name);
	options.take.holder = claim->holder.id;
	options.take.host = bytes_of_text(claim->holder.host);
	job_pool_init(&claim->pool, &options);
}

void job_claim_init(struct job_claim *claim, struct remote *remote, const struct collection_shape *shape)
{
	job_claim_init_pool(claim, remote, (struct job_pool_options){.shape = *shape, .slots = 1});
}

void job_claim_fini(struct job_claim *claim)
{
	job_pool_fini(&claim->pool);
}

/* Returns false if no request is due. *out borrows from `text`. */
static bool next_request(struct job_claim *claim, struct job_slot *slot, struct buffer *text, struct client_request *out)
{
	if (slot->state == JOB_RETURNING)
		claim->pool.member_has_0_9 = remote_member_has(claim->remote, SKILL_V0_9);
	enum job_request kind = job_pool_request(&claim->pool, guardian_clock(), slot, text);

	*out = (struct client_request){.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(text)};
	out->is_resendable = slot->state == JOB_CLAIMING; /* a late copy would take a job that no worker runs */
	if (kind == JOB_REQUEST_QUERY) {
		out->kind = REQUEST_QUERY;
		out->level = QUERY_STRONG;
	}
	return kind != JOB_REQUEST_NONE;
}

static void on_answer(struct job_claim *claim, const struct client_fact *fact, bool was_repeated)
{
	job_pool_on_answer(&claim->pool, guardian_clock(),
		&(struct job_answer){.ticket = fact->ticket,
			.version = fact->position,
			.reason = fact->reason,
			.result = fact->bytes,
			.was_repeated = was_repeated});
}

void job_claim_send(struct job_claim *claim)
{
	for (size_t i = 0; i < claim->pool.options.slots; i++) {
		struct job_slot *slot = &claim->pool.slot[i];
		struct buffer text = {0};
		struct client_request request;

		if (next_request(claim, slot, &text, &request))
			job_pool_sent(&claim->pool, guardian_clock(), slot, remote_send(claim->remote, &request));
		buffer_fini(&text);
	}
}

bool job_claim_receive(struct job_claim *claim, struct client_fact *fact)
{
	if (!remote_take(claim->remote, fact))
		return false;
	if (fact->kind == CLIENT_UP)
		job_pool_on_failover(&claim->pool, guardian_clock(), fact->ticket);
	else if (fact->kind == CLIENT_EVENT)
		job_pool_on_change(&claim->pool, fact->bytes);
	else if (fact->kind == CLIENT_RESULT)
		on_answer(claim, fact, false);
	return true;
}

int job_claim_fault(const struct job_claim *claim)
{
	if (claim->pool.fault == ERROR_OLDER_MEMBER)
		return remote_outcome(claim->remote, ERROR_OLDER_MEMBER);
	return claim->pool.fault == OK ? EXIT_YES : remote_malformed();
}

int job_claim_take(struct job_claim *claim)
{
	struct job_pool *pool = &claim->pool;
	int status = EXIT_YES;

	job_pool_on_change(pool, bytes_of(NULL, 0));   /* the caller does not pass on changes */
	while (status == EXIT_YES && !job_pool_start(pool, guardian_clock(), pool->slot))
		status = job_claim_ask(claim, pool->slot->state == JOB_WAITING);
	return status;
}

int job_claim_ask(struct job_claim *claim, bool is_idempotent)
{
	struct job_slot *slot = claim->pool.slot;
	struct buffer text = {0};
	struct client_request request;
	struct client_fact answer;
	enum error error;

	if (!next_request(claim, slot, &text, &request))
		return EXIT_NO;
	remote_set_idempotent(claim->remote, is_idempotent);
	error = remote_ask(claim->remote, &request, &answer);
	buffer_fini(&text);
	if (error == ERROR_BUSY && slot->state == JOB_CLAIMING) {
		report("busy", NULL,
			"the queue is overloaded, or waits for the workers of another history to stop; no job was taken");
		return EXIT_TEMPORARY;
	}
	if (error != OK)
		return remote_outcome(claim->remote, error);
	answer.ticket = UINT64_MAX;   /* the remote has already matched the answer to the request */
	job_pool_sent(&claim->pool, guardian_clock(), slot, answer.ticket);
	on_answer(claim, &answer, is_idempotent && remote_was_repeated(claim->remote));
	return job_claim_fault(claim);
}

void job_claim_explain_empty(struct job_claim *claim)
{
	struct buffer query = {0};
	struct client_fact answer;

	pqueue_get_idle_reason(&query);
	enum error error = remote_ask(claim->remote,
		&(struct client_request){.kind = REQUEST_QUERY, .level = QUERY_LOCAL, .bytes = buffer_bytes(&query)}, &answer);
	enum idle_reason reason = error == OK ? pqueue_idle_reason_read(answer.bytes) : IDLE_UNKNOWN;

	buffer_fini(&query);
	if (reason > IDLE_EMPTY)
		inform("no job is ready: %s", idle_reason_text(reason));
}

int job_claim_remove(struct job_claim *claim, bool highest, struct buffer *result, uint64_t *version)
{
	struct job_slot *slot = claim->pool.slot;
	struct result job = {.outcome = OUTCOME_DONE, .values = PARTS};

	claim->pool.options.take.highest = highest;
	claim->pool.options.last_key = true;
	do {
		int status = job_claim_take(claim);

		if (status != EXIT_YES)
			return status;
		job_pool_on_exit(&claim->pool, guardian_clock(), slot, JOB_EXIT_SUCCESS, NULL);
		status = job_claim_ask(claim, false);
		if (status != EXIT_YES)
			return status;
		job_pool_on_swept(slot);
	} while (slot->verdict != JOB_DONE);
	*version = slot->answer_version;
	for (unsigned part = 0; part < PARTS; part++)
		job.value[part] = buffer_bytes(&slot->part[part]);
	result_put(result, &job, SIZE_MAX);
	return EXIT_YES;
}
