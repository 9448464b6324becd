/*
 * job_pool_caller.c - a caller of the gateway in the world of job_pool_test.c. It claims several jobs under one holder with
 * pqueue_claim_more, and renews or ends them with pqueue_settle. It may act after its leases have expired, or vanish.
 */
#include "tests/sim/job_pool_world.h"

#include "stores/collections/pqueue_workers.h"

static void add_job(struct pool_world *world, const struct bytes part[PARTS], uint64_t attempt, uint64_t token)
{
	struct pool_caller *caller = &world->caller;
	uint8_t key = part[PART_KEY].data[0];

	require(world, caller->jobs < caller->count, "a batch has too many jobs");
	if (caller->jobs == caller->count)
		return;
	caller->tries[caller->jobs] = attempt;
	caller->run_limit[caller->jobs] = caller->limit > 0 ? caller->limit + world->job[key].shared : 0;
	caller->attempt[caller->jobs++] = (struct job_attempt){.job = key,
		.revision = bytes_get_be64(part[PART_VALUE].data),
		.token = token};
}

static void on_first(struct pool_world *world, uint64_t token, const struct result *result)
{
	struct pool_caller *caller = &world->caller;
	struct pqueue_terms terms;

	if (result->values != PARTS || !pqueue_terms_read(result, &terms))
		return;
	caller->limit = terms.attempts_max > 0 ? terms.attempts_max - world->job[result->value[PART_KEY].data[0]].shared : 0;
	caller->step = CALLER_CLAIMS_MORE;
	add_job(world, result->value, result->count & ~WORKER_SUSPECT, token);
}

static void on_more(struct pool_world *world, const struct result *result)
{
	struct pool_caller *caller = &world->caller;
	struct bytes rest = result->value[0];

	caller->step = result->outcome == OUTCOME_DONE ? CALLER_SETTLES : CALLER_CLAIMS;
	if (result->outcome != OUTCOME_DONE)
		return;
	for (struct pqueue_claimed job; pqueue_claimed_next(&rest, &job); world->count[CLAIMED_MORE]++)
		add_job(world, job.part, job.attempt, job.token);
	for (size_t i = 0; i < caller->jobs; i++) {
		require(world, caller->jobs == 1 || caller->limit == 0 || caller->tries[i] < caller->run_limit[i],
			"a last attempt has shared a batch");
		job_world_begin_attempt(world, caller->attempt[i].job, caller->attempt[i].token);
		caller->attempt[i].phase = ATTEMPT_RUNNING;
		caller->attempt[i].stop_at = world->now + caller->span;
	}
}

static void on_settled(struct pool_world *world, const struct result *result)
{
	struct pool_caller *caller = &world->caller;

	require(world, result->values == 1 && result->value[0].size == caller->jobs, "a settlement has the wrong size");
	for (size_t i = 0; i < caller->jobs && !world->failure; i++) {
		struct job_attempt *attempt = &caller->attempt[i];
		const struct queued_job *job = &world->job[attempt->job];
		bool holds = result->value[0].data[i], is_changed = job->revision != attempt->revision;

		require(world, holds || is_changed || world->now >= attempt->stop_at, "a valid lease was refused");
		require(world, !holds || (!is_changed && job->token == attempt->token), "a lost lease was accepted");
		require(world, !holds || job->is_stored == (caller->settlement != PQUEUE_ACKNOWLEDGES),
			"a settlement has removed the wrong jobs");
		if (holds && (caller->settlement == PQUEUE_FAILS || caller->settlement == PQUEUE_FAILS_IN_BATCH))
			job_world_commit_failure(world,
				&(struct pool_intent){INTENT_FAILURE, caller->run_limit[i], attempt->job, caller->tries[i],
					caller->failure, caller->settlement});
		if (holds && caller->settlement == PQUEUE_RENEWS)
			attempt->stop_at = world->now + caller->span;
		world->count[SETTLED] += holds;
	}
	caller->step = caller->settlement == PQUEUE_RENEWS ? CALLER_SETTLES : CALLER_CLAIMS;
}

static void put_claim(struct pool_world *world, struct buffer *out)
{
	struct pool_caller *caller = &world->caller;

	*caller = (struct pool_caller){.count = 2 + rng_below(&world->rng, PARALLEL_MAX - 1)};
	caller->span = LEASE_DURATION / 2 * (1 + (uint32_t)rng_below(&world->rng, 4));
	bytes_put_be64(caller->holder.byte + 8, rng_next(&world->rng));
	pqueue_tag_holder(&caller->holder, YIELD_NOTHING);
	lease_claim(out, &(struct lease_take){.holder = caller->holder}, false);
}

/* A caller whose time is up has stopped its work, and so has nothing to acknowledge. */
static void put_settlement(struct pool_world *world, struct buffer *out)
{
	struct pool_caller *caller = &world->caller;
	struct buffer leases = {0};

	caller->settlement = (enum pqueue_settlement)rng_below(&world->rng, PQUEUE_RELEASES + 1);
	caller->failure = batch_failure((struct work_failure){1, has_fault(world, 2), MSEC_NEVER, bytes_of_text("bad")},
		caller->jobs);
	for (size_t i = 0; i < caller->jobs; i++)
		if (caller->attempt[i].phase != ATTEMPT_RUNNING && caller->settlement == PQUEUE_ACKNOWLEDGES)
			caller->settlement = PQUEUE_FAILS;
	for (struct job_attempt *attempt = caller->attempt; attempt < caller->attempt + caller->jobs; attempt++) {
		pqueue_lease_put(&leases, bytes_of(&attempt->job, 1), &caller->holder);
		if (caller->settlement == PQUEUE_ACKNOWLEDGES)
			world->job[attempt->job].succeeded = attempt->revision;
		if (caller->settlement != PQUEUE_RENEWS)
			attempt->phase = ATTEMPT_GONE;
	}
	if (caller->settlement == PQUEUE_FAILS && caller->jobs > 1 && is_latest(world))
		caller->settlement = PQUEUE_FAILS_IN_BATCH;
	pqueue_settle(out, caller->settlement, buffer_bytes(&leases), &caller->failure);
	buffer_fini(&leases);
}

void job_caller_stop_expired(struct pool_world *world)
{
	for (struct job_attempt *attempt = world->caller.attempt; attempt < world->caller.attempt + PARALLEL_MAX; attempt++)
		if (world->now >= attempt->stop_at)
			attempt->phase = ATTEMPT_GONE;
}

bool job_caller_request(struct pool_world *world, struct buffer *out)
{
	struct pool_caller *caller = &world->caller;

	if (!has_fault(world, caller->step == CALLER_SETTLES ? 80 : 4))
		return false;
	if (caller->step == CALLER_CLAIMS || has_fault(world, 20)) {
		if (!has_fault(world, 5))
			return false;
		put_claim(world, out);
	} else if (caller->step == CALLER_CLAIMS_MORE) {
		pqueue_claim_more(out,
			&(struct pqueue_more){bytes_of(&caller->attempt[0].job, 1), caller->holder, false, caller->count,
				caller->span});
	} else {
		put_settlement(world, out);
	}
	return true;
}

void job_caller_on_result(struct pool_world *world, uint64_t token, const struct result *result)
{
	if (world->caller.step == CALLER_CLAIMS)
		on_first(world, token, result);
	else if (world->caller.step == CALLER_CLAIMS_MORE)
		on_more(world, result);
	else
		on_settled(world, result);
}
