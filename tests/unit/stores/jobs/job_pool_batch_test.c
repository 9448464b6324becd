/*
 * job_pool_batch_test.c - the claims of a pool that runs batches, with answers that the test chooses.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "stores/collections/pqueue_workers.h"
#include "stores/jobs/job_pool.h"

#define SIZE 16
#define NOW 1

static void open_pool(struct job_pool *pool)
{
	job_pool_init(pool,
		&(struct job_pool_options){.shape = {COLLECTION_PQUEUE, {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}},
			.slots = SIZE,
			.batch.size = SIZE});
}

static size_t count(const struct job_pool *pool, enum job_state state)
{
	size_t found = 0;

	for (size_t i = 0; i < SIZE; i++)
		found += pool->slot[i].state == state;
	return found;
}

/* The ticket of a request is its slot's claim. Returns the claims in flight. */
static size_t send_requests(struct job_pool *pool)
{
	struct buffer request = {0};

	for (struct job_slot *slot = pool->slot; slot < pool->slot + SIZE; slot++)
		if (job_pool_request(pool, NOW, slot, &request) != JOB_REQUEST_NONE)
			job_pool_sent(pool, NOW, slot, slot->claim);
	buffer_fini(&request);
	return count(pool, JOB_CLAIMING);
}

/* attempt 0: the queue is empty. */
static void answer_claims(struct job_pool *pool, uint64_t attempt)
{
	for (struct job_slot *slot = pool->slot; slot < pool->slot + SIZE; slot++) {
		struct result result = {.outcome = OUTCOME_NOTHING};
		struct buffer encoded = {0};

		if (slot->state != JOB_CLAIMING)
			continue;
		if (attempt > 0) {
			result = (struct result){.outcome = OUTCOME_DONE, .values = PARTS, .count = attempt};
			result.value[PART_KEY] = bytes_of(&slot->claim, sizeof slot->claim);
		}
		result_put(&encoded, &result, SIZE_MAX);
		job_pool_on_answer(pool, NOW,
			&(struct job_answer){.ticket = slot->ticket, .version = slot->claim, .result = buffer_bytes(&encoded)});
		buffer_fini(&encoded);
	}
}

/* Leaves 4 jobs waiting, and 4 claims in flight. */
static void fill_half(struct job_pool *pool)
{
	open_pool(pool);
	for (int burst = 0; burst < 3; burst++) {
		assert_int_equal(send_requests(pool), burst < 2 ? 1 : 2);
		answer_claims(pool, 1);
		assert_null(job_pool_start_next(pool, NOW));
	}
	assert_int_equal(send_requests(pool), 4);
}

static void claims_double_until_the_queue_is_empty(void **state)
{
	struct job_pool pool;

	(void)state;
	fill_half(&pool);
	answer_claims(&pool, 0);
	assert_int_equal(job_batch_count(job_pool_start_next(&pool, NOW)), 4);
	assert_int_equal(send_requests(&pool), 0);
	job_pool_fini(&pool);
}

static void only_one_suspect_of_a_burst_stays_and_it_waits_for_the_other_jobs(void **state)
{
	struct job_pool pool;

	(void)state;
	fill_half(&pool);
	answer_claims(&pool, 1 | WORKER_SUSPECT);
	assert_int_equal(count(&pool, JOB_RETURNING), 3);
	assert_int_equal(job_batch_count(job_pool_start_next(&pool, NOW)), 4);
	assert_int_equal(count(&pool, JOB_WAITING), 1);
	assert_int_equal(send_requests(&pool), 0);
	job_pool_fini(&pool);
}

static void a_failover_awaits_every_claim_that_is_resent(void **state)
{
	struct job_pool pool;

	(void)state;
	fill_half(&pool);
	job_pool_on_failover(&pool, NOW, pool.claims - 1);
	assert_int_equal(count(&pool, JOB_CLAIMING), 3);
	assert_int_equal(count(&pool, JOB_FETCHING), 1);
	job_pool_fini(&pool);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(claims_double_until_the_queue_is_empty),
		cmocka_unit_test(only_one_suspect_of_a_burst_stays_and_it_waits_for_the_other_jobs),
		cmocka_unit_test(a_failover_awaits_every_claim_that_is_resent),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
