/*
 * job_pool_test.c - workers against a real queue, with lost requests and answers, outages and changed jobs.
 */
#include "stores/jobs/job_pool.h"

#include "core/base/rng.h"
#include "stores/collections/pqueue_workers.h"
#include "tests/unit/stores/collections/replicas.h"

#define WORKERS 2
#define SLOTS 3
#define JOBS 12
#define STEP 100   /* msec */

struct world {
	struct replicas queue;
	struct rng rng;
	msec now, down_until;
	unsigned faults;                 /* percent of the requests that fail */
	uint64_t ticket, last_token[JOBS];
	size_t workers;
	struct job_pool pool[WORKERS];
	msec ends_at[WORKERS][SLOTS];
	bool is_running[JOBS], has_succeeded[JOBS];
};

static void tell_changes(struct world *w)
{
	for (struct bytes rest = buffer_bytes(&w->queue.changes); rest.size > 0;) {
		struct bytes change = replicas_next_change(&rest);

		for (size_t i = 0; i < w->workers; i++)
			job_pool_on_change(&w->pool[i], change);
	}
}

static void push(struct world *w, uint8_t job)
{
	pqueue_push(&w->queue.command, &(struct pqueue_entry){T("1"), bytes_of(&job, 1), T("v")});
	replicas_do(&w->queue);
	tell_changes(w);
}

static void world_open(struct world *w, uint64_t seed, size_t workers)
{
	struct collection_shape shape = {.kind = COLLECTION_PQUEUE, .type = {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}};

	*w = (struct world){.now = 1, .workers = workers};
	rng_init(&w->rng, seed);
	replicas_open(&w->queue, &shape);
	w->queue.holds = true;
	for (size_t i = 0; i < workers; i++) {
		job_pool_init(&w->pool[i],
			&(struct job_pool_options){.shape = shape, .slots = SLOTS, .take = {.holder = {{(uint8_t)(i + 1)}}}});
	}
}

static void world_close(struct world *w)
{
	for (size_t i = 0; i < w->workers; i++)
		job_pool_fini(&w->pool[i]);
	replicas_check(&w->queue);
	replicas_close(&w->queue);
}

static bool happens(struct world *w, unsigned percent)
{
	return rng_below(&w->rng, 100) < percent;
}

/* is_lost: the request is applied, but the connection fails before the answer. */
static void exchange(struct world *w, struct job_pool *pool, struct job_slot *slot, bool is_lost)
{
	enum job_request kind = job_pool_request(pool, w->now, slot, &w->queue.command);
	struct job_answer answer = {.ticket = ++w->ticket};

	if (kind == JOB_REQUEST_NONE)
		return;
	job_pool_sent(pool, w->now, slot, answer.ticket);
	if (w->now < w->down_until || happens(w, w->faults)) {
		answer.reason = happens(w, 50) ? ERROR_NOT_LEADER : ERROR_INDETERMINATE;
		buffer_clear(&w->queue.command);
	} else {
		(kind == JOB_REQUEST_QUERY ? replicas_ask : replicas_do)(&w->queue);
		answer.version = w->queue.position;
		answer.result = buffer_bytes(&w->queue.answer);
		tell_changes(w);
	}
	if (is_lost)
		job_pool_on_failover(pool, w->now, 0);
	else
		job_pool_on_answer(pool, w->now, &answer);
}

/* Plays the command, and a guardian whose command resists until SIGKILL. */
static void run_slot(struct world *w, struct job_pool *pool, struct job_slot *slot, msec *ends_at)
{
	bool starts = job_pool_start(pool, w->now, slot), is_killed;
	uint8_t job = slot->state == JOB_RUNNING ? slot->part[PART_KEY].data[0] : 0;

	if (starts) {
		assert_false(w->is_running[job]);
		assert_true(slot->version > w->last_token[job]);
		w->is_running[job] = true;
		w->last_token[job] = slot->version;
		*ends_at = w->now + (msec)rng_below(&w->rng, 15000);
	}
	is_killed = lease_client_phase(&slot->timing, w->now) == LEASE_CLIENT_KILL;
	if (slot->state == JOB_RUNNING && (is_killed || w->now >= *ends_at)) {
		enum job_exit how = is_killed   ? JOB_EXIT_LEASE_OVER
			: happens(w, w->faults) ? JOB_EXIT_FAILURE
						: JOB_EXIT_SUCCESS;

		w->is_running[job] = false;
		w->has_succeeded[job] |= how == JOB_EXIT_SUCCESS;
		job_pool_on_exit(pool, w->now, slot, how, &WORK_FAILURE(1));
	}
	if (slot->state == JOB_SWEEPING)
		job_pool_on_swept(slot);
}

static void step(struct world *w)
{
	const struct state *state = &w->queue.state;

	w->now += STEP;
	while (state->ops->due(state->self, w->now, &w->queue.command)) {
		replicas_do(&w->queue);
		tell_changes(w);
	}
	for (size_t i = 0; i < w->workers; i++) {
		struct job_pool *pool = &w->pool[i];
		bool is_due;

		for (size_t n = 0; n < SLOTS; n++)
			run_slot(w, pool, &pool->slot[n], &w->ends_at[i][n]);
		is_due = job_pool_deadline(pool) <= w->now;
		for (size_t n = 0; n < SLOTS && (is_due || pool->phase != JOB_POOL_WORKING); n++)
			exchange(w, pool, &pool->slot[n], happens(w, w->faults));
	}
}

static void run_with_faults(uint64_t seed, size_t workers)
{
	struct world w;

	world_open(&w, seed, workers);
	for (uint8_t job = 0; job < JOBS; job++)
		push(&w, job);
	for (w.faults = 10; w.now < 120000; step(&w)) {
		if (rng_below(&w.rng, 300) == 0)
			w.down_until = w.now + (msec)rng_below(&w.rng, 20000);
		if (happens(&w, 3))
			push(&w, (uint8_t)rng_below(&w.rng, JOBS));
	}
	for (w.faults = 0; w.queue.state.ops->count(w.queue.state.self) > 0; step(&w))
		assert_true(w.now < 600000);
	for (size_t job = 0; job < JOBS; job++)
		assert_true(w.has_succeeded[job]);
	world_close(&w);
}

static void every_job_finishes_and_never_runs_twice_at_once(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 40; seed++)
		run_with_faults(seed, WORKERS);
}

static void an_idle_worker_writes_nothing(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, 1, 1);
	while (w.now < 60000)
		step(&w);
	assert_int_equal(w.queue.position, 1);
	assert_int_equal(job_pool_deadline(&w.pool[0]), MSEC_NEVER);
	world_close(&w);
}

static void an_unanswered_claim_costs_no_attempt(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, 1, 1);
	push(&w, 0);
	exchange(&w, &w.pool[0], &w.pool[0].slot[0], true);
	while (!w.is_running[0] && w.now < 1000)
		step(&w);
	assert_true(w.is_running[0]);
	for (size_t n = 0; n < SLOTS; n++)
		assert_true(w.pool[0].slot[n].attempt <= 1);
	world_close(&w);
}

static void a_job_with_one_attempt_runs_after_an_outage_at_any_point_before_its_start(void **state)
{
	(void)state;
	for (unsigned point = 0; point < 4; point++) {
		bool has_renewal = point >= 2, is_lost = point % 2 == 0;
		struct world w;
		struct job_pool *pool = &w.pool[0];

		world_open(&w, 1, 1);
		pool->options.take.tries_max = 1;
		push(&w, 0);
		exchange(&w, pool, &pool->slot[0], is_lost && !has_renewal);
		assert_false(job_pool_start(pool, w.now, &pool->slot[0]));
		if (has_renewal)
			exchange(&w, pool, &pool->slot[0], is_lost);
		w.down_until = w.now + 3 * (msec)LEASE_DURATION;
		if (has_renewal && !is_lost)
			w.now += LEASE_RENEW_EVERY; /* the worker was suspended */
		while (!w.is_running[0] && w.now < 60000)
			step(&w);
		assert_true(w.is_running[0]);
		for (size_t n = 0; n < SLOTS; n++)
			assert_true(pool->slot[n].attempt <= 1);
		world_close(&w);
	}
}

static void a_crash_after_the_start_uses_up_the_attempt(void **state)
{
	struct world w;
	struct job_pool *pool = &w.pool[0];

	(void)state;
	world_open(&w, 1, 1);
	pool->options.take.tries_max = 1;
	push(&w, 0);
	for (int request = 0; request < 2; request++)
		exchange(&w, pool, &pool->slot[0], false);
	assert_true(job_pool_start(pool, w.now, &pool->slot[0]));
	for (w.workers = 0; w.now < 2 * (msec)LEASE_DURATION;)
		step(&w);
	w.workers = 1;
	exchange(&w, pool, &pool->slot[1], false);
	assert_int_equal(w.queue.position, 5); /* push, claim, renewal, expiry, and a claim that finds nothing */
	assert_int_equal(pool->slot[1].state, JOB_FREE);
	world_close(&w);
}

static void a_draining_worker_gives_up_on_a_silent_queue(void **state)
{
	struct world w;
	struct job_pool *pool = &w.pool[0];

	(void)state;
	world_open(&w, 1, 1);
	push(&w, 0);
	exchange(&w, pool, &pool->slot[0], false);
	assert_true(job_pool_start(pool, w.now, &pool->slot[0]));
	job_pool_drain(pool);
	assert_false(job_pool_is_over(pool, 100000));
	job_pool_on_exit(pool, 100000, &pool->slot[0], JOB_EXIT_SUCCESS, NULL);
	assert_false(job_pool_is_over(pool, 100000));
	assert_true(job_pool_is_over(pool, 100000 + JOB_POOL_PATIENCE));
	assert_int_equal(pool->slot[0].state, JOB_ACKNOWLEDGING);
	world_close(&w);
}

static void an_abort_stops_the_command_and_its_failure_does_not_count(void **state)
{
	struct world w;
	struct job_pool *pool = &w.pool[0];

	(void)state;
	world_open(&w, 1, 1);
	push(&w, 0);
	exchange(&w, pool, pool->slot, false);
	assert_true(job_pool_start(pool, w.now, pool->slot));
	job_pool_abort(pool, 100);
	job_pool_abort(pool, 200);
	assert_int_equal(job_pool_stop_at(pool, pool->slot), 100);
	job_pool_on_exit(pool, 300, pool->slot, JOB_EXIT_FAILURE, &WORK_FAILURE(1));
	assert_int_equal(pool->slot->verdict, JOB_UNDONE);
	world_close(&w);
}

static void a_missing_lease_counts_as_ended_only_if_the_driver_repeated_the_request(void **state)
{
	(void)state;
	for (unsigned variant = 0; variant < 4; variant++) {
		struct job_answer answer = {.ticket = 100, .was_repeated = variant % 2 == 1};
		struct world w;
		struct job_pool *pool = &w.pool[0];

		world_open(&w, 1, 1);
		push(&w, 0);
		exchange(&w, pool, pool->slot, false);
		assert_true(job_pool_start(pool, w.now, pool->slot));
		job_pool_on_exit(pool, w.now, pool->slot, variant < 2 ? JOB_EXIT_SUCCESS : JOB_EXIT_FAILURE, &WORK_FAILURE(1));
		if (pool->slot->state == JOB_SWEEPING)
			job_pool_on_swept(pool->slot);
		for (int copy = 0; copy < 2; copy++) {
			assert_int_equal(job_pool_request(pool, w.now, pool->slot, &w.queue.command), JOB_REQUEST_COMMAND);
			replicas_do(&w.queue);
		}
		answer.result = buffer_bytes(&w.queue.answer);
		job_pool_sent(pool, w.now, pool->slot, answer.ticket);
		job_pool_on_answer(pool, w.now, &answer);
		assert_int_equal(pool->slot->outcome, answer.was_repeated ? OUTCOME_DONE : OUTCOME_NOTHING);
		world_close(&w);
	}
}

static void an_acknowledgement_that_is_repeated_late_is_uncertain(void **state)
{
	struct world w;
	struct job_pool *pool = &w.pool[0];

	(void)state;
	world_open(&w, 1, 1);
	push(&w, 0);
	exchange(&w, pool, pool->slot, false);
	assert_true(job_pool_start(pool, w.now, pool->slot));
	job_pool_on_exit(pool, w.now, pool->slot, JOB_EXIT_SUCCESS, NULL);
	exchange(&w, pool, pool->slot, true);
	w.now += LEASE_DURATION;
	exchange(&w, pool, pool->slot, false);
	assert_int_equal(pool->slot->verdict, JOB_UNCERTAIN);
	world_close(&w);
}

/* Answers a claim as a queue with 3 attempts does. Returns what the claim has left to other workers. */
static enum worker_yield claim_attempt(struct job_pool *pool, msec now, uint64_t attempt)
{
	struct result result = {.outcome = OUTCOME_DONE,
		.values = PARTS,
		.count = attempt,
		.revision = UINT64_C(3) << 32 | 1000};
	struct buffer request = {0}, encoded = {0};

	assert_int_equal(job_pool_request(pool, now, pool->slot, &request), JOB_REQUEST_COMMAND);
	job_pool_sent(pool, now, pool->slot, 1);
	result_put(&encoded, &result, SIZE_MAX);
	job_pool_on_answer(pool, now, &(struct job_answer){.ticket = 1, .version = 1, .result = buffer_bytes(&encoded)});
	buffer_fini(&request);
	buffer_fini(&encoded);
	return pool->slot->holder.byte[ID_SIZE - 1];
}

static void a_failing_worker_probes_with_a_retry_but_not_with_a_last_attempt(void **state)
{
	(void)state;
	for (unsigned variant = 0; variant < 4; variant++) {
		bool is_probe = variant % 2 == 1, is_last = variant >= 2;
		struct world w;
		struct job_pool *pool = &w.pool[0];

		world_open(&w, 1, 1);
		for (uint64_t job = 0; job < BREAKER_JOBS; job++)
			(void)breaker_fail(&pool->breaker, w.now, job);
		assert_int_equal(claim_attempt(pool, w.now + 29999 + is_probe, 2 + is_last),
			is_probe ? YIELD_NOTHING : YIELD_RETRIES);
		assert_int_equal(pool->slot->state, is_probe && is_last ? JOB_RETURNING : JOB_WAITING);
		world_close(&w);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_acknowledgement_that_is_repeated_late_is_uncertain),
		cmocka_unit_test(every_job_finishes_and_never_runs_twice_at_once),
		cmocka_unit_test(a_failing_worker_probes_with_a_retry_but_not_with_a_last_attempt),
		cmocka_unit_test(an_idle_worker_writes_nothing),
		cmocka_unit_test(an_unanswered_claim_costs_no_attempt),
		cmocka_unit_test(a_job_with_one_attempt_runs_after_an_outage_at_any_point_before_its_start),
		cmocka_unit_test(a_crash_after_the_start_uses_up_the_attempt),
		cmocka_unit_test(a_draining_worker_gives_up_on_a_silent_queue),
		cmocka_unit_test(an_abort_stops_the_command_and_its_failure_does_not_count),
		cmocka_unit_test(a_missing_lease_counts_as_ended_only_if_the_driver_repeated_the_request),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
