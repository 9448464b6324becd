/*
 * delay_test.c - jobs that are pushed with a delay, attempts or a failed mark, and the time left of a TTL.
 */
#include "stores/collections/lease.h"

#include "core/base/rng.h"
#include "replicas.h"

static const struct id worker = {{1}};

static int open_queue(void **state)
{
	struct replicas *r = memory_new(sizeof *r);

	replicas_open(r, &(struct collection_shape){.kind = COLLECTION_PQUEUE, .type = {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}});
	r->holds = true;
	*state = r;
	return 0;
}

static int close_queue(void **state)
{
	replicas_check(*state);
	replicas_close(*state);
	memory_free(*state);
	return 0;
}

static enum outcome push(struct replicas *r, const char *key, struct pqueue_job_state state)
{
	struct buffer jobs = {0};

	pqueue_job_put(&jobs, &(struct pqueue_entry){T("1"), T(key), T("v")}, &state);
	pqueue_push_jobs(&r->command, buffer_bytes(&jobs));
	buffer_fini(&jobs);
	return replicas_do(r);
}

static void pass(struct replicas *r, uint64_t elapsed)
{
	lease_advance_time(&r->command, elapsed);
	replicas_do(r);
	replicas_check(r);
}

/* Also checks that a watcher has the same number. */
static uint64_t ready(struct replicas *r)
{
	pqueue_len(&r->command);
	replicas_ask(r);
	assert_int_equal(r->follower.ops->count(r->follower.self), r->result.count);
	return r->result.count;
}

static enum outcome claim(struct replicas *r)
{
	lease_claim(&r->command, &(struct lease_take){.holder = worker}, false);
	return replicas_do(r);
}

/* keys: one letter for each job. */
static void assert_held(struct replicas *r, bool failed, const char *after, const char *keys)
{
	struct bytes rest, item;
	struct buffer found = {0};

	lease_list(&r->command, failed, T(after));
	assert_int_equal(replicas_ask(r), OUTCOME_DONE);
	rest = r->result.value[0];
	for (size_t i = 0; sequence_next(&rest, &item); i++)
		if (i % 5 == PART_KEY)
			buffer_append(&found, item);
	assert_bytes(buffer_bytes(&found), keys);
	buffer_fini(&found);
}

static void a_delay_ends_on_time_and_leaves_no_trace(void **state)
{
	struct replicas *r = *state;

	push(r, "a", (struct pqueue_job_state){0});
	push(r, "a", (struct pqueue_job_state){.delay = 1000});
	pass(r, 5000); /* this time had elapsed before the push */
	pqueue_set_priority(&r->command, T("a"), T("2"));
	assert_int_equal(replicas_do(r), OUTCOME_DONE);
	pass(r, 999);
	assert_int_equal(claim(r), OUTCOME_NOTHING);
	assert_int_equal(ready(r), 0);
	pass(r, 1);
	assert_int_equal(ready(r), 1);
	assert_same_hash(&r->state, &r->follower);
}

static void a_job_waits_for_both_its_delay_and_the_claim_that_it_replaced(void **state)
{
	struct replicas *r = *state;

	for (unsigned delay_first = 0; delay_first < 2; delay_first++) {
		push(r, "a", (struct pqueue_job_state){0});
		assert_int_equal(claim(r), OUTCOME_DONE);
		push(r, "a", (struct pqueue_job_state){.delay = 1000});
		pass(r, 0);
		for (unsigned step = 0; step < 2; step++) {
			assert_int_equal(ready(r), 0);
			assert_held(r, false, "", "a");
			if (step == delay_first)
				lease_requeue(&r->command, T("a"), &worker, 0, true);
			else
				lease_advance_time(&r->command, 1000);
			replicas_do(r);
			replicas_check(r);
		}
		assert_int_equal(ready(r), 1);
	}
}

static void loaded_jobs_keep_their_state(void **state)
{
	struct replicas *r = *state;

	push(r, "b", (struct pqueue_job_state){.attempts = 2});
	push(r, "a", (struct pqueue_job_state){.delay = 20});
	push(r, "c", (struct pqueue_job_state){.attempts = 4, .delay = 10});
	push(r, "d", (struct pqueue_job_state){.attempts = 5, .is_failed = true});
	assert_int_equal(claim(r), OUTCOME_DONE);
	assert_int_equal(r->result.count, 3);
	assert_held(r, false, "", "abc");
	assert_held(r, false, "a", "bc");
	assert_held(r, true, "", "d");
	pass(r, 0);
	pass(r, 10);
	assert_int_equal(claim(r), OUTCOME_DONE);
	assert_int_equal(r->result.count, 5);
}

static uint64_t retry(struct replicas *r, const char *keys)
{
	struct buffer sequence = {0};

	for (; *keys != '\0'; keys++)
		sequence_put(&sequence, bytes_of(keys, 1));
	pqueue_retry(&r->command, buffer_bytes(&sequence));
	buffer_fini(&sequence);
	replicas_do(r);
	return r->result.count;
}

static void retry_changes_only_jobs_that_are_still_failed(void **state)
{
	struct replicas *r = *state;

	push(r, "a", (struct pqueue_job_state){.attempts = 3, .is_failed = true});
	push(r, "b", (struct pqueue_job_state){.delay = 1000});
	push(r, "c", (struct pqueue_job_state){.attempts = 2});
	push(r, "d", (struct pqueue_job_state){.attempts = 3, .is_failed = true});
	assert_int_equal(retry(r, "aabcx"), 1);
	assert_int_equal(ready(r), 2);
	assert_held(r, true, "", "d");
	assert_int_equal(claim(r), OUTCOME_DONE);
	assert_int_equal(r->result.count, 1); /* the first attempt of a */
	assert_int_equal(retry(r, "abc"), 0);
	assert_held(r, false, "", "ab");
	lease_renew(&r->command, T("a"), &worker);
	assert_int_equal(replicas_do(r), OUTCOME_DONE);
	assert_int_equal(claim(r), OUTCOME_DONE);
	assert_int_equal(r->result.count, 3); /* c has kept its attempts */
}

static void a_malformed_batch_changes_nothing(void **state)
{
	struct replicas *r = *state;
	struct buffer jobs = {0};

	assert_int_equal(push(r, "a", (struct pqueue_job_state){.delay = 1, .is_failed = true}), OUTCOME_MALFORMED);
	assert_int_equal(push(r, "a", (struct pqueue_job_state){.delay = LEASE_TTL_MAX + 1}), OUTCOME_MALFORMED);
	pqueue_job_put(&jobs, &(struct pqueue_entry){T("1"), T("a"), T("v")}, &(struct pqueue_job_state){0});
	buffer_append(&jobs, words("1 b v"));
	pqueue_push_jobs(&r->command, buffer_bytes(&jobs));
	assert_int_equal(replicas_do(r), OUTCOME_MALFORMED);
	assert_int_equal(r->state.ops->count(r->state.self), 0);
	buffer_fini(&jobs);
}

static void draw_command(struct rng *rng, struct bytes key, struct buffer *out)
{
	uint64_t choice = rng_below(rng, 7);

	if (choice == 0)
		pqueue_remove(out, key);
	else if (choice == 1)
		pqueue_set_value(out, key, T("w"));
	else if (choice == 2)
		lease_claim(out, &(struct lease_take){.holder = worker, .tries_max = 3}, false);
	else if (choice == 3)
		lease_requeue(out, key, &worker, (uint32_t)rng_below(rng, 2), false);
	else if (choice == 4)
		lease_end(out, key, &worker);
	else if (rng_below(rng, 30) == 0)
		pqueue_clear(out);
	else
		lease_advance_time(out, rng_below(rng, 10));
}

static void random_commands_keep_the_invariants_of_a_full_queue(void **state)
{
	static const char *const keys[] = {"a", "b", "c", "d", "e"};
	struct replicas *r = *state;
	struct collection_shape shape = r->shape;
	struct rng rng;

	rng_init(&rng, 1);
	shape.capacity = 4;
	replicas_close(r);
	replicas_open(r, &shape);
	r->holds = true;
	for (unsigned i = 0; i < 5000; i++) {
		const char *key = keys[rng_below(&rng, 5)];
		struct pqueue_job_state job = {.attempts = (uint32_t)rng_below(&rng, 3), .delay = 15 * rng_below(&rng, 2)};

		job.is_failed = job.delay == 0 && rng_below(&rng, 4) == 0;
		if (rng_below(&rng, 3) == 0) {
			push(r, key, job);
		} else {
			draw_command(&rng, T(key), &r->command);
			replicas_do(r);
		}
		replicas_check(r);
		ready(r);
	}
}

static uint64_t ttl_at(struct replicas *r, msec now, const char *key)
{
	r->state.ops->set_time(r->state.self, now);
	lease_get_ttl(&r->command, T(key));
	assert_int_equal(replicas_ask(r), OUTCOME_DONE);
	return r->result.count;
}

static void the_time_left_includes_time_that_is_not_committed(void **state)
{
	struct replicas *r = *state;

	replicas_close(r);
	replicas_open(r, &(struct collection_shape){.kind = COLLECTION_MAP, .type = {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}});
	r->holds = true;
	lease_put_ttl(&r->command, T("a"), T("v"), 9000);
	replicas_do(r);
	assert_int_equal(ttl_at(r, 100, "a"), 9000);
	pass(r, 50);
	assert_int_equal(ttl_at(r, 700, "a"), 8400);
	assert_int_equal(ttl_at(r, 20000, "a"), 1); /* the key exists until the leader expires it */
	map_put(&r->command, T("a"), T("v"));
	replicas_do(r);
	assert_int_equal(ttl_at(r, 20000, "a"), 0);
	lease_get_ttl(&r->command, T("b"));
	assert_int_equal(replicas_ask(r), OUTCOME_NOTHING);
}

#define QUEUE_TEST(name) cmocka_unit_test_setup_teardown(name, open_queue, close_queue)

int main(void)
{
	const struct CMUnitTest tests[] = {
		QUEUE_TEST(a_delay_ends_on_time_and_leaves_no_trace),
		QUEUE_TEST(a_job_waits_for_both_its_delay_and_the_claim_that_it_replaced),
		QUEUE_TEST(loaded_jobs_keep_their_state),
		QUEUE_TEST(retry_changes_only_jobs_that_are_still_failed),
		QUEUE_TEST(a_malformed_batch_changes_nothing),
		QUEUE_TEST(random_commands_keep_the_invariants_of_a_full_queue),
		QUEUE_TEST(the_time_left_includes_time_that_is_not_committed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
