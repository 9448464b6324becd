/*
 * claim_test.c - jobs of a pqueue under a claim: changes while a job runs, large jobs, and outcomes.
 */
#include "stores/collections/lease.h"

#include "core/base/rng.h"
#include "replicas.h"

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

static struct id worker(unsigned n)
{
	return (struct id){{(uint8_t)(n + 1)}};
}

static void push(struct replicas *r, const char *priority, struct bytes key, struct bytes value)
{
	pqueue_push(&r->command, &(struct pqueue_entry){T(priority), key, value});
	assert_int_equal(replicas_do(r), OUTCOME_DONE);
}

static enum outcome claim(struct replicas *r, unsigned n, uint32_t tries_max)
{
	lease_claim(&r->command,
		&(struct lease_take){.holder = worker(n), .tries_max = tries_max, .host = T("a-host-with-a-rather-long-name")},
		false);
	return replicas_do(r);
}

/* Applies lease_renew or lease_end. */
static enum outcome as_worker(struct replicas *r, void (*encode)(struct buffer *, struct bytes, const struct id *),
	struct bytes key, unsigned n)
{
	struct id holder = worker(n);

	encode(&r->command, key, &holder);
	return replicas_do(r);
}

static enum outcome give_back(struct replicas *r, struct bytes key, unsigned n)
{
	struct id holder = worker(n);

	lease_requeue(&r->command, key, &holder, 0, false);
	return replicas_do(r);
}

static enum outcome expire(struct replicas *r, struct bytes key, unsigned n, uint64_t renewals)
{
	lease_release(&r->command, key, &(struct lease){.holder = worker(n), .renewals = renewals});
	return replicas_do(r);
}

/* ---- changes of a running job ---- */

enum job_change { BY_PUSH, BY_LOAD, BY_REPRIO, BY_SET, BY_CAS, BY_REMOVE, BY_CLEAR, JOB_CHANGES };

/* Changes the job "a", or removes it and pushes it again. */
static void change_job(struct replicas *r, enum job_change how)
{
	if (how == BY_PUSH)
		pqueue_push(&r->command, &(struct pqueue_entry){T("1"), T("a"), T("new")});
	else if (how == BY_LOAD)
		pqueue_push_many(&r->command, words("1 a new"));
	else if (how == BY_REPRIO)
		pqueue_set_priority(&r->command, T("a"), T("2"));
	else if (how == BY_SET)
		pqueue_set_value(&r->command, T("a"), T("new"));
	else if (how == BY_CAS)
		pqueue_cas(&r->command, &(struct pqueue_swap){T("a"), T("old"), true, T("new")});
	else if (how == BY_REMOVE)
		pqueue_remove(&r->command, T("a"));
	else
		pqueue_clear(&r->command);
	assert_int_equal(replicas_do(r), OUTCOME_DONE);
	replicas_check(r);
	if (how >= BY_REMOVE)
		push(r, "1", T("a"), T("new"));
}

static void a_changed_job_waits_until_its_claim_ends(void **state)
{
	struct replicas *r = *state;

	for (unsigned round = 0; round < 2 * JOB_CHANGES; round++) {
		enum job_change how = (enum job_change)(round / 2);

		push(r, "1", T("a"), T("old"));
		assert_int_equal(claim(r, 0, 1), OUTCOME_DONE);
		change_job(r, how);
		assert_int_equal(as_worker(r, lease_renew, T("a"), 0), OUTCOME_NOTHING);
		assert_int_equal(as_worker(r, lease_end, T("a"), 0), OUTCOME_MISMATCH);
		assert_int_equal(claim(r, 1, 0), OUTCOME_NOTHING);
		pqueue_take_min(&r->command);
		assert_int_equal(replicas_do(r), OUTCOME_NOTHING);
		replicas_check(r);
		if (round % 2 == 0)
			assert_int_equal(give_back(r, T("a"), 0), OUTCOME_MISMATCH);
		else
			assert_int_equal(expire(r, T("a"), 0, 0), OUTCOME_DONE);
		assert_int_equal(claim(r, 1, 0), OUTCOME_DONE);
		assert_int_equal(r->result.count, 1);
		assert_bytes(r->result.value[PART_VALUE], how == BY_REPRIO ? "old" : "new");
		assert_int_equal(as_worker(r, lease_end, T("a"), 1), OUTCOME_DONE);
	}
}

/* Stored logs and older replicas depend on this. */
static void a_change_still_ends_the_lease_of_the_older_take(void **state)
{
	struct replicas *r = *state;

	push(r, "1", T("a"), T("old"));
	lease_take(&r->command, &(struct lease_take){.holder = worker(0)});
	assert_int_equal(replicas_do(r), OUTCOME_DONE);
	change_job(r, BY_PUSH);
	assert_same_hash(&r->state, &r->follower);
}

static void only_a_claim_needs_the_capability_and_leaves_no_trace(void **state)
{
	struct replicas *r = *state;

	push(r, "1", T("a"), T("old"));
	lease_claim(&r->command, &(struct lease_take){.holder = worker(0)}, false);
	assert_int_equal(replicas_do(r), OUTCOME_DONE);
	pqueue_remove(&r->command, T("a"));
	assert_int_equal(replicas_do(r), OUTCOME_DONE);
	lease_list(&r->command, false, T(""));
	replicas_ask(r);
	assert_list(r, "");
	assert_int_equal(give_back(r, T("a"), 0), OUTCOME_MISMATCH);
	assert_same_hash(&r->state, &r->follower);
}

#define KEYS 3

/* One random command. running[key]: the number of the worker with a claim on the key; 0: none. */
static void random_step(struct replicas *r, struct rng *rng, unsigned running[KEYS], unsigned next_worker)
{
	uint8_t n = (uint8_t)rng_below(rng, KEYS);
	struct bytes key = bytes_of(&n, 1);
	uint64_t what = rng_below(rng, 9);

	if (what < 2) {
		push(r, what == 0 ? "1" : "2", key, T("v"));
	} else if (what < 4 && claim(r, next_worker, (uint32_t)rng_below(rng, 3)) == OUTCOME_DONE) {
		n = r->result.value[PART_KEY].data[0];
		assert_int_equal(running[n], 0);
		running[n] = next_worker;
	} else if (what == 4 && as_worker(r, lease_end, key, running[n]) == OUTCOME_DONE) {
		running[n] = 0;
	} else if (what == 5) {
		assert_int_equal(give_back(r, key, running[n]) == OUTCOME_NOTHING, running[n] == 0);
		running[n] = 0;
	} else if (what == 6) {
		assert_int_equal(expire(r, key, running[n], 0) == OUTCOME_NOTHING, running[n] == 0);
		running[n] = 0;
	} else if (what >= 7) {
		if (what == 7)
			pqueue_remove(&r->command, key);
		else if (n == 0)
			pqueue_clear(&r->command);
		else
			pqueue_remove_range(&r->command, &(struct pqueue_range){.from = PQUEUE_UNBOUNDED});
		replicas_do(r);
	}
}

static void no_sequence_of_commands_gives_one_key_to_two_workers(void **unused)
{
	(void)unused;
	for (uint64_t seed = 1; seed <= 50; seed++) {
		unsigned running[KEYS] = {0};
		struct rng rng;
		void *queue;

		open_queue(&queue);
		rng_init(&rng, seed);
		for (unsigned step = 1; step < 200; step++) {
			random_step(queue, &rng, running, step);
			replicas_check(queue);
		}
		close_queue(&queue);
	}
}

/* ---- large jobs ---- */

static void the_largest_value_and_the_largest_key_can_be_claimed_and_listed(void **state)
{
	struct replicas *r = *state;
	uint8_t *zeros = memory_new(COLLECTION_ENTRY_MAX);
	struct bytes large = bytes_of(zeros, COLLECTION_ENTRY_MAX - 2);
	struct id holder = worker(0);

	for (enum part part = PART_KEY; part <= PART_VALUE; part++) {
		struct bytes key = part == PART_KEY ? large : T("a");

		push(r, "1", key, part == PART_VALUE ? large : T("v"));
		assert_int_equal(claim(r, 0, 0), OUTCOME_DONE);
		assert_true(r->result.left_out);
		lease_get_claimed(&r->command, &holder);
		assert_int_equal(replicas_ask(r), OUTCOME_DONE);
		assert_true(bytes_equal(r->result.value[part], large));
		lease_list(&r->command, false, T(""));
		replicas_ask(r);
		assert_true(r->result.value[0].size > large.size);
		assert_int_equal(as_worker(r, lease_end, key, 0), OUTCOME_DONE);
		lease_get_claimed(&r->command, &holder);
		assert_int_equal(replicas_ask(r), OUTCOME_NOTHING);
	}
	memory_free(zeros);
}

static void a_list_of_large_jobs_continues_on_the_next_page(void **state)
{
	struct replicas *r = *state;
	uint8_t *zeros = memory_new(COLLECTION_ENTRY_MAX);

	push(r, "1", T(""), bytes_of(zeros, 400000));
	push(r, "1", T("b"), bytes_of(zeros, 900000));
	claim(r, 0, 0);
	claim(r, 1, 0);
	lease_list(&r->command, false, T(""));
	replicas_ask(r);
	assert_int_equal(r->result.count, 1);
	assert_in_range(r->result.value[0].size, 400000, 401000);
	lease_list_after_empty(&r->command, false);
	replicas_ask(r);
	assert_int_equal(r->result.count, 0);
	assert_in_range(r->result.value[0].size, 900000, 901000);
	memory_free(zeros);
}

static void a_claim_can_break_ties_as_take_max_does(void **state)
{
	struct replicas *r = *state;

	push(r, "9", T("a"), T("v"));
	push(r, "9", T("b"), T("v"));
	lease_claim(&r->command, &(struct lease_take){.holder = worker(0), .highest = true}, true);
	replicas_do(r);
	assert_bytes(r->result.value[PART_KEY], "b");
}

/* ---- outcomes ---- */

static void assert_outcome(const struct replicas *r, enum change_op op)
{
	struct change change;

	assert_int_equal(change_decode(buffer_bytes(&r->changes), &change), OK);
	assert_int_equal(change.op, op);
	assert_true(change.op >= STATE_CHANGE_OPTIONAL);
	assert_bytes(change.key, "a");
}

static void every_end_of_a_taken_job_is_an_optional_change(void **state)
{
	struct replicas *r = *state;

	push(r, "1", T("a"), T("v"));
	claim(r, 0, 0);
	as_worker(r, lease_end, T("a"), 0);
	assert_outcome(r, CHANGE_DONE);
	for (unsigned crashes = 0; crashes < 2; crashes++) {
		push(r, "1", T("a"), T("v"));
		claim(r, 0, 1);
		as_worker(r, lease_renew, T("a"), 0);
		assert_int_equal(crashes ? expire(r, T("a"), 0, 1) : give_back(r, T("a"), 0), OUTCOME_DONE);
		assert_outcome(r, CHANGE_FAILED);
		pqueue_remove(&r->command, T("a"));
		replicas_do(r);
		assert_outcome(r, CHANGE_DELETED);
	}
}

/* Version 0.2 applies these commands too, except for the claim. It ignores a late return, and replicas must not diverge. */
static void a_late_return_undoes_only_the_expiry_of_a_claim(void **state)
{
	struct replicas *r = *state;
	const struct lease_take take = {.holder = worker(0), .tries_max = 1};

	for (unsigned round = 0; round < 4; round++) {
		bool is_claim = round / 2 == 1, expires = round % 2 == 1;

		push(r, "1", T("a"), T("v"));
		if (is_claim)
			lease_claim(&r->command, &take, false);
		else
			lease_take(&r->command, &take);
		assert_int_equal(replicas_do(r), OUTCOME_DONE);
		as_worker(r, lease_renew, T("a"), 0);
		assert_int_equal(expires ? expire(r, T("a"), 0, 1) : give_back(r, T("a"), 0), OUTCOME_DONE);
		replicas_check(r);
		lease_requeue(&r->command, T("a"), &take.holder, 0, true);
		assert_int_equal(replicas_do(r), OUTCOME_NOTHING);
		assert_int_equal(claim(r, 1, 1), is_claim && expires ? OUTCOME_DONE : OUTCOME_NOTHING);
	}
}

#define QUEUE_TEST(name) cmocka_unit_test_setup_teardown(name, open_queue, close_queue)

int main(void)
{
	const struct CMUnitTest tests[] = {
		QUEUE_TEST(a_changed_job_waits_until_its_claim_ends),
		QUEUE_TEST(a_change_still_ends_the_lease_of_the_older_take),
		QUEUE_TEST(only_a_claim_needs_the_capability_and_leaves_no_trace),
		cmocka_unit_test(no_sequence_of_commands_gives_one_key_to_two_workers),
		QUEUE_TEST(the_largest_value_and_the_largest_key_can_be_claimed_and_listed),
		QUEUE_TEST(a_list_of_large_jobs_continues_on_the_next_page),
		QUEUE_TEST(a_claim_can_break_ties_as_take_max_does),
		QUEUE_TEST(every_end_of_a_taken_job_is_an_optional_change),
		QUEUE_TEST(a_late_return_undoes_only_the_expiry_of_a_claim),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
