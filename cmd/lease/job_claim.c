/*
 * job_claim.c - see job_claim.h.
 */
#include "cmd/lease/job_claim.h"

#include "cmd/options/exit.h"
#include "cmd/lease/guardian.h"
#include "cmd/options/options.h"

void job_claim_init(struct job_claim *claim, struct remote *remote, const struct collection_shape *shape)
{
	*claim = (struct job_claim){.shape = shape};
	lease_renewer_init(&claim->renewer, remote, "a job that is changed while it runs may start on a second worker at once");
}

void job_claim_fini(struct job_claim *claim)
{
	lease_renewer_fini(&claim->renewer);
	buffer_fini(&claim->priority);
	buffer_fini(&claim->value);
}

int job_claim_return(struct job_claim *claim, uint32_t delay, bool undone, struct lease_renewer_answer *out)
{
	struct buffer command = {0};

	lease_requeue(&command, buffer_bytes(&claim->renewer.key), &claim->renewer.holder, delay, undone);
	return lease_renewer_propose(&claim->renewer, &command, out);
}

int job_claim_too_large(void)
{
	report("refused", (const char *const[]){"upgrade and start all replicas, or remove the job with rm", NULL},
		"the next job is larger than %u KiB, which an older version cannot take", STATE_RESULT_MAX / 1024);
	return EXIT_DATA;
}

static int store_job(struct job_claim *claim, const struct result *result)
{
	struct buffer *part[PARTS] = {&claim->priority, &claim->renewer.key, &claim->value};

	if (result->outcome == OUTCOME_LARGE)
		return job_claim_too_large();
	if (result->outcome != OUTCOME_DONE || result->values != PARTS)
		return remote_malformed();
	for (unsigned i = 0; i < PARTS; i++) {
		if (!type_holds(claim->shape->type[i], result->value[i]))
			return remote_malformed();
		buffer_clear(part[i]);
		buffer_append(part[i], result->value[i]);
	}
	return EXIT_YES;
}

/* EXIT_LOST: a job was taken, but was changed or lost before it could be read. */
static int take_once(struct job_claim *claim, const struct job_choice *choice)
{
	struct lease_renewer *renewer = &claim->renewer;
	struct lease_take take = {.highest = choice->highest,
		.tries_max = choice->attempts_max,
		.host = bytes_of_text(renewer->host)};
	struct buffer newer = {0}, older = {0}, query = {0};
	struct lease_renewer_answer answer;
	int status;

	lease_renewer_begin(renewer, true);
	if (take.tries_max > 0)
		lease_client_require_renewal(&renewer->timing);
	take.holder = renewer->holder;
	lease_claim(&newer, &take, choice->last_key);
	lease_take(&older, &take);
	status = lease_renewer_propose_either(renewer, &newer, &older, &answer);
	if (status != EXIT_YES || answer.result.outcome == OUTCOME_NOTHING)
		return status != EXIT_YES ? status : EXIT_NO;
	claim->attempt = answer.result.count;
	claim->version = answer.version;
	if (answer.result.left_out) {
		lease_get_claimed(&query, &renewer->holder);
		status = lease_renewer_query(renewer, &query, &answer);
		if (status != EXIT_YES || answer.result.outcome == OUTCOME_NOTHING)
			return status != EXIT_YES ? status : EXIT_LOST;
	}
	return store_job(claim, &answer.result);
}

/* Renews a lease that needs it before the job starts, for example after a long wait for a leader.
 * EXIT_LOST: the lease could not be renewed. */
static int refresh(struct job_claim *claim)
{
	struct lease_renewer *renewer = &claim->renewer;

	while (!lease_client_may_begin(&renewer->timing, guardian_clock())) {
		struct buffer command = {0};
		struct lease_renewer_answer answer;
		int status;

		lease_client_init(&renewer->timing, true, guardian_clock());
		lease_renew(&command, buffer_bytes(&renewer->key), &renewer->holder);
		remote_set_idempotent(renewer->remote, true);
		status = lease_renewer_propose(renewer, &command, &answer);
		remote_set_idempotent(renewer->remote, false);
		if (status != EXIT_YES)
			return status;
		if (answer.result.outcome != OUTCOME_DONE) {
			status = job_claim_return(claim, 0, true, &answer);      /* ends a revoked claim */
			return status != EXIT_YES ? status : EXIT_LOST;
		}
	}
	return EXIT_YES;
}

int job_claim_take(struct job_claim *claim, const struct job_choice *choice)
{
	int status;

	do {
		status = take_once(claim, choice);
		if (status == EXIT_YES)
			status = refresh(claim);
	} while (status == EXIT_LOST);
	return status;
}

int job_claim_remove(struct job_claim *claim, bool highest, struct buffer *result, uint64_t *version)
{
	struct lease_renewer_answer answer;

	claim->renewer.fallback.has_warned = true;      /* store_job explains the only consequence */
	for (;;) {
		struct buffer command = {0};
		int status = job_claim_take(claim, &(struct job_choice){.highest = highest, .last_key = true});

		if (status != EXIT_YES)
			return status;
		lease_end(&command, buffer_bytes(&claim->renewer.key), &claim->renewer.holder);
		status = lease_renewer_propose(&claim->renewer, &command, &answer);
		if (status == EXIT_YES && answer.result.outcome == OUTCOME_DONE)
			break;
		if (status == EXIT_YES)
			status = job_claim_return(claim, 0, true, &answer);
		if (status != EXIT_YES)
			return status;
	}
	*version = answer.version;
	result_put(result,
		&(struct result){.outcome = OUTCOME_DONE,
			.value = {buffer_bytes(&claim->priority), buffer_bytes(&claim->renewer.key),
				buffer_bytes(&claim->value)},
			.values = PARTS},
		SIZE_MAX);
	return EXIT_YES;
}
