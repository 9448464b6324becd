/*
 * gated_test.c - a queue's evictions, suspects and due times, before and after the gate, and the age of its jobs.
 */
#include "stores/collections/pqueue_gated.h"

#include "core/wire/level.h"
#include "stores/collections/lease.h"
#include "stores/collections/pqueue_stamp.h"
#include "stores/collections/pqueue_waits.h"
#include "stores/collections/pqueue_workers.h"
#include "stores/collections/collection_internal.h"
#include "replicas.h"

enum gate { CLOSED, OPEN }; /* CLOSED: the commands of level 0, which old logs contain */

static int open_with_capacity(void **state, uint64_t capacity)
{
	struct replicas *r = memory_new(sizeof *r);

	replicas_open(r, &(struct collection_shape){.kind = COLLECTION_PQUEUE, .capacity = capacity});
	r->holds = true;
	*state = r;
	return 0;
}

static int open_queue(void **state)
{
	return open_with_capacity(state, 2);
}

static int open_unbounded(void **state)
{
	return open_with_capacity(state, 0);
}

static int close_queue(void **state)
{
	replicas_close(*state);
	memory_free(*state);
	return 0;
}

/* Applies r->command as a member proposes it. Returns the count of its result. */
static uint64_t propose(struct replicas *r, enum gate gate)
{
	const struct state_proposer member = {.since_rival = MSEC_NEVER};
	const struct state_ops *ops = r->state.ops;
	struct buffer prepared = {0};
	struct bytes command, answer;
	msec ahead = gate == OPEN ? PQUEUE_WALL_MIN : 0;

	ops->set_group(r->state.self, &(struct state_group){.earliest_ahead = ahead, .latest_ahead = ahead});
	assert_int_equal(ops->prepare(r->state.self, &member, buffer_bytes(&r->command), &prepared), OK);
	if (gate == CLOSED && level_needed(ops->needs(r->state.self, buffer_bytes(&prepared))) > 0) {
		buffer_clear(&prepared);
		assert_int_equal(pqueue_prepare(r->state.self, &member, buffer_bytes(&r->command), &prepared), OK);
	}
	command = buffer_bytes(prepared.size > 0 ? &prepared : &r->command);
	buffer_clear(&r->answer);
	ops->apply(r->state.self, &(struct state_moment){0}, command, &r->answer, NULL);
	answer = buffer_bytes(&r->answer);
	(void)ops->take_token(&answer);
	assert_int_equal(result_decode(answer, &r->result), OK);
	replicas_check(r);
	buffer_clear(&r->command);
	buffer_fini(&prepared);
	return r->result.count;
}

static void push(struct replicas *r, enum gate gate, const char *key, uint64_t delay)
{
	struct buffer jobs = {0};

	pqueue_job_put(&jobs, &(struct pqueue_entry){.key = T(key)}, &(struct pqueue_job_state){.delay = delay});
	pqueue_push_jobs(&r->command, buffer_bytes(&jobs));
	buffer_fini(&jobs);
	assert_int_equal(propose(r, gate), 1);
}

static struct state_figures figures_of(const struct replicas *r)
{
	struct state_figures figures = {.jobs_lost = STATE_FIGURE_NONE};

	r->state.ops->figures(r->state.self, &figures);
	return figures;
}

static void evictions_count_from_the_gate_until_they_are_dismissed(void **state)
{
	struct replicas *r = *state;

	push(r, CLOSED, "a", 0);
	push(r, CLOSED, "b", 0);
	push(r, CLOSED, "c", 0);
	assert_int_equal(figures_of(r).jobs_lost, 0);
	push(r, OPEN, "c", 0);
	push(r, OPEN, "d", 0);
	pqueue_clear(&r->command);
	propose(r, OPEN);
	assert_int_equal(figures_of(r).jobs_lost, 1);
	pqueue_dismiss(&r->command);
	assert_int_equal(propose(r, OPEN), 1);
	assert_int_equal(figures_of(r).jobs_lost, 0);
}

/* One worker claims the first `jobs` of "a" and "b", and dies. Returns the count in the result of its last claim. */
static uint64_t crash_with(struct replicas *r, enum gate gate, uint8_t jobs)
{
	struct id holder = {{0}};
	uint64_t count = 0;

	pqueue_tag_holder(&holder, YIELD_NOTHING);
	for (holder.byte[0] = 'a'; holder.byte[0] < 'a' + jobs; holder.byte[0]++) {
		lease_claim(&r->command, &(struct lease_take){.holder = holder}, false);
		count = propose(r, gate);
	}
	for (holder.byte[0] = 'a'; holder.byte[0] < 'a' + jobs; holder.byte[0]++) {
		lease_release(&r->command, bytes_of(holder.byte, 1), &(struct lease){.holder = holder});
		assert_int_equal(propose(r, gate), 1);
	}
	return count;
}

static void a_crash_counts_only_against_a_job_that_ran_alone(void **state)
{
	struct replicas *r = *state;

	push(r, CLOSED, "a", 0);
	push(r, CLOSED, "b", 0);
	assert_int_equal(crash_with(r, CLOSED, 2), 1);
	assert_int_equal(crash_with(r, OPEN, 2), 2);
	assert_int_equal(crash_with(r, OPEN, 1), 2 | WORKER_SUSPECT);
	assert_int_equal(crash_with(r, OPEN, 1), 3 | WORKER_SUSPECT);
	lease_claim(&r->command, &(struct lease_take){0}, false);   /* of an older worker */
	assert_int_equal(propose(r, OPEN), 4);
	push(r, OPEN, "a", 0);
	pqueue_take_min(&r->command);
	propose(r, OPEN);
}

static void a_stored_delay_keeps_its_remaining_time_beside_a_due_time(void **state)
{
	struct replicas *r = *state;

	push(r, CLOSED, "a", 3000);
	for (int i = 0; i < 2; i++) {
		lease_advance_time(&r->command, 1000);
		propose(r, CLOSED);
	}
	push(r, OPEN, "b", 2000);
	lease_advance_time(&r->command, 5000);
	assert_int_equal(propose(r, OPEN), 0);
	pqueue_commit_time(&r->command, PQUEUE_WALL_MIN + 1999, PQUEUE_WALL_MAX);
	assert_int_equal(propose(r, OPEN), 0);
	pqueue_commit_time(&r->command, PQUEUE_WALL_MIN + 2000, PQUEUE_WALL_MAX);
	assert_int_equal(propose(r, OPEN), 2);
}

static void the_age_is_that_of_the_oldest_ready_job(void **state)
{
	struct replicas *r = *state;
	const uint64_t ages[] = {9000, 6000};

	push(r, CLOSED, "a", 0);
	r->state.ops->set_time(r->state.self, 1000);
	r->state.ops->set_time(r->state.self, 4000);
	push(r, CLOSED, "b", 0);
	r->state.ops->set_time(r->state.self, 10000);
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(figures_of(r).jobs_age, ages[i]);
		pqueue_take_min(&r->command);
		propose(r, CLOSED);
	}
	assert_int_equal(figures_of(r).jobs_age, 0);
}

static void a_sample_restores_only_the_ages_of_its_jobs(void **state)
{
	struct replicas *r = *state;
	struct buffer sample = {0};

	r->state.ops->set_time(r->state.self, 1000);
	push(r, CLOSED, "a", 0);
	r->state.ops->set_time(r->state.self, 4000);
	pqueue_waits_sample(&r->state, PQUEUE_WALL_MIN, 64, &sample);
	push(r, CLOSED, "b", 0);
	pqueue_waits_restore(&r->state, PQUEUE_WALL_MIN + 60000, bytes_of(sample.data, sample.size - 1));
	assert_int_equal(figures_of(r).jobs_age, 3000);
	pqueue_waits_restore(&r->state, PQUEUE_WALL_MIN + 60000, buffer_bytes(&sample));
	assert_int_equal(figures_of(r).jobs_age, 63000);
	pqueue_take_min(&r->command);
	propose(r, CLOSED);
	assert_int_equal(figures_of(r).jobs_age, 0);
	buffer_fini(&sample);
}

static void jobs_of_any_age_may_leave_first(void **state)
{
	struct replicas *r = *state;
	const char *const pushed[] = {"a", "b", "c", "d", "e", "f"}, *const removed[] = {"b", "e", "a", "f", "c", "d"};
	const uint64_t ages[] = {9000, 9000, 7000, 7000, 6000, 0};

	for (size_t i = 0; i < 6; i++) {
		r->state.ops->set_time(r->state.self, 1000 + 1000 * (msec)i);
		push(r, CLOSED, pushed[i], 0);
	}
	r->state.ops->set_time(r->state.self, 10000);
	for (size_t i = 0; i < 6; i++) {
		pqueue_remove(&r->command, T(removed[i]));
		propose(r, CLOSED);
		assert_int_equal(figures_of(r).jobs_age, ages[i]);
	}
}

/* Jobs k0000 to k4999 have an attempt each, and the odd ones await their retry. k2001 is new, and k3001 has failed. */
static void push_retries(struct replicas *r)
{
	struct buffer jobs = {0};
	char key[8];

	for (unsigned i = 0; i < 5000; i++) {
		struct pqueue_job_state job = {.attempts = i != 2001, .is_failed = i == 3001};

		job.delay = i % 2 == 1 && job.attempts > 0 && !job.is_failed ? 60000 : 0;
		snprintf(key, sizeof key, "k%04u", i);
		pqueue_job_put(&jobs, &(struct pqueue_entry){.key = T(key)}, &job);
	}
	pqueue_push_jobs(&r->command, buffer_bytes(&jobs));
	buffer_fini(&jobs);
	assert_int_equal(propose(r, OPEN), 5000);
}

/* key: NULL if the claim must get no job. */
static void assert_claims(struct replicas *r, uint8_t worker, enum worker_yield yield, bool highest, const char *key)
{
	struct lease_take take = {.holder.byte[8] = worker, .highest = highest};

	pqueue_tag_holder(&take.holder, yield);
	lease_claim(&r->command, &take, false);
	propose(r, OPEN);
	assert_int_equal(r->result.values, key != NULL ? 3 : 0);
	if (key != NULL)
		assert_bytes(r->result.value[1], key);
}

static void single_jobs_are_found_among_thousands_of_retries(void **state)
{
	struct replicas *r = *state;
	struct bytes rest, item;

	push_retries(r);
	assert_claims(r, 1, YIELD_NOTHING, false, "k0000");
	assert_claims(r, 2, YIELD_RETRIES, false, "k2001");
	assert_claims(r, 3, YIELD_RETRIES, true, NULL);
	push(r, OPEN, "k1000", 0);
	assert_claims(r, 3, YIELD_RETRIES, true, "k1000");
	assert_int_equal(figures_of(r).jobs_running, 3);
	assert_int_equal(figures_of(r).jobs_retrying, 2498);
	lease_list(&r->command, true, T(""));
	assert_int_equal(replicas_ask(r), OUTCOME_DONE);
	rest = r->result.value[0];
	for (int i = 0; i < 5; i++) {
		assert_true(sequence_next(&rest, &item));
		if (i == PART_KEY)
			assert_bytes(item, "k3001");
	}
	assert_int_equal(rest.size, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_queue, close_queue)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(evictions_count_from_the_gate_until_they_are_dismissed),
		TEST(a_crash_counts_only_against_a_job_that_ran_alone),
		TEST(a_stored_delay_keeps_its_remaining_time_beside_a_due_time),
		TEST(a_sample_restores_only_the_ages_of_its_jobs),
		cmocka_unit_test_setup_teardown(jobs_of_any_age_may_leave_first, open_unbounded, close_queue),
		cmocka_unit_test_setup_teardown(single_jobs_are_found_among_thousands_of_retries, open_unbounded, close_queue),
		TEST(the_age_is_that_of_the_oldest_ready_job),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
