/*
 * job_pool_world.c - the parts of the model that the workers of job_pool_test.c share with the caller of the gateway.
 */
#include "tests/sim/job_pool_world.h"

/* Children may outlive an acknowledged job. If its key is pushed again, that is another job. */
static bool occupies(const struct job_attempt *attempt, uint8_t job)
{
	return attempt->job == job &&
		(attempt->phase == ATTEMPT_RUNNING || (attempt->phase == ATTEMPT_CHILDREN_LEFT && !attempt->was_acknowledged));
}

void job_world_begin_attempt(struct pool_world *world, uint8_t job, uint64_t token)
{
	for (size_t i = 0; i < world->workers; i++)
		for (size_t n = 0; n < SLOTS_MAX; n++)
			require(world, !occupies(&world->worker[i].attempt[n], job), "two attempts of a job overlap");
	for (size_t n = 0; n < PARALLEL_MAX; n++)
		require(world, !occupies(&world->caller.attempt[n], job), "an attempt overlaps one at the gateway");
	require(world, token > world->job[job].token, "a fencing token did not increase");
	world->job[job].token = token;
}

void job_world_commit_failure(struct pool_world *world, const struct pool_intent *intent)
{
	struct backoff_range range = world->edited.backoff.first > 0 ? world->edited.backoff : retry_policy_of_queues.backoff;
	struct queued_job *job = &world->job[intent->job];
	msec delay = range.first;

	if (intent->settlement == PQUEUE_POSTPONES) {
		require(world, !job->has_failed || (intent->limit > 0 && intent->attempt > intent->limit),
			"a postponed job has failed");
		job->postponed_until = job->has_failed ? 0 : world->now + intent->failure.delay;
		world->count[POSTPONED]++;
		return;
	}
	if (intent->settlement == PQUEUE_FAILS_IN_BATCH) {
		job->shared++;
		world->count[SHARED_RUNS]++;
	}
	require(world,
		job->has_failed == (intent->failure.is_rejected || (intent->limit > 0 && intent->attempt >= intent->limit)),
		"a job has failed too early, or not at all");
	for (uint64_t attempt = 1; attempt < intent->attempt; attempt++)
		delay = msec_min(2 * delay, range.last);
	if (!job->has_failed)
		job->not_before = world->now + (intent->failure.delay != MSEC_NEVER ? intent->failure.delay : delay);
	job->has_error = job->has_failed && intent->failure.error.size > 0;
	world->count[job->has_failed ? REJECTIONS : BACKOFFS] += !job->has_failed || intent->failure.is_rejected;
}
