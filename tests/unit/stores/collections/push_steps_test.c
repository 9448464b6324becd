/*
 * push_steps_test.c - the steps of a push have the outcomes of the atomic command, also beside another client.
 */
#include "stores/collections/push_steps.h"

#include "core/wire/level.h"
#include "stores/collections/collection.h"
#include "stores/collections/pqueue_intake.h"
#include "stores/collections/pqueue_wire.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define T(text) bytes_of_text(text)
#define REQUESTS_MAX 8

/* A queue with room for one job. */
struct queue_case {
	const char *key, *value; /* of its job at the start; NULL: none */
	unsigned conditions;
	unsigned replaced_before; /* the request, from 1, before which another client exchanges the job for one named "other" */
	enum outcome outcome;
	unsigned requests;
	const char *key_after, *value_after;
};

static struct result ask(struct state *queue, bool writes, struct buffer *request, struct buffer *answer)
{
	struct result result;

	buffer_clear(answer);
	if (writes)
		queue->ops->apply(queue->self, &(struct state_moment){1, 1}, buffer_bytes(request), answer, NULL);
	else
		assert_int_equal(queue->ops->query(queue->self, buffer_bytes(request), answer), OK);
	buffer_fini(request);
	assert_int_equal(result_decode(buffer_bytes(answer), &result), OK);
	return result;
}

static void set_job(struct state *queue, const char *key, const char *value)
{
	struct buffer request = {0}, answer = {0};

	pqueue_clear(&request);
	(void)ask(queue, true, &request, &answer);
	pqueue_push(&request, &(struct pqueue_entry){T("1"), T(key), T(value)});
	assert_int_equal(ask(queue, true, &request, &answer).outcome, OUTCOME_DONE);
	buffer_fini(&answer);
}

static void check_case(const struct queue_case *row, bool is_atomic)
{
	struct state queue = collection_new(&(struct collection_shape){.kind = COLLECTION_PQUEUE, .capacity = 1});
	const struct stepped_push push = {row->conditions, TYPE_BYTES, T("k"), T("v")};
	struct buffer command = {0}, request = {0}, answer = {0};
	enum push_step step = is_atomic ? PUSH_STEP_NONE : PUSH_STEP_IF_ABSENT;
	struct result result = {.outcome = OUTCOME_MALFORMED};
	unsigned requests = 0;

	if (row->key)
		set_job(&queue, row->key, row->value);
	pqueue_push(&command, &(struct pqueue_entry){T("5"), push.key, push.value});
	if (is_atomic) {
		pqueue_push_with(&request, row->conditions | PQUEUE_ABSENT_OR_EQUAL, buffer_bytes(&command));
		result = ask(&queue, true, &request, &answer);
	}
	while (step != PUSH_STEP_NONE && ++requests < REQUESTS_MAX) {
		if (requests == row->replaced_before)
			set_job(&queue, "other", "x");
		push_steps_encode(step, &push, buffer_bytes(&command), &request);
		assert_true(level_needed(queue.ops->needs(queue.self, buffer_bytes(&request))) < 4);
		result = ask(&queue, step != PUSH_STEP_READ, &request, &answer);
		step = push_steps_next(step, &push, &result);
	}
	assert_int_equal(result.outcome, row->outcome);
	assert_int_equal(requests, is_atomic ? 0 : row->requests);
	pqueue_min(&request);
	result = ask(&queue, false, &request, &answer);
	assert_true(bytes_equal(result.value[PART_KEY], T(row->key_after)));
	assert_true(bytes_equal(result.value[PART_VALUE], T(row->value_after)));
	queue.ops->free(queue.self);
	buffer_fini(&command);
	buffer_fini(&answer);
}

static void the_steps_end_like_the_atomic_push(void **unused)
{
	static const struct queue_case rows[] = {
		{NULL, NULL, PQUEUE_NO_EVICT, 0, OUTCOME_DONE, 1, "k", "v"},
		{"k", "v", PQUEUE_NO_EVICT, 0, OUTCOME_DONE, 3, "k", "v"},
		{"k", "x", PQUEUE_NO_EVICT, 0, OUTCOME_MISMATCH, 2, "k", "x"},
		{"k", "x", 0, 0, OUTCOME_MISMATCH, 2, "k", "x"},
		{"other", "x", PQUEUE_NO_EVICT, 0, OUTCOME_FULL, 1, "other", "x"},
		{"other", "x", 0, 0, OUTCOME_DONE, 1, "k", "v"},
	};

	(void)unused;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		check_case(&rows[i], false);
		check_case(&rows[i], true);
	}
}

static void a_job_that_leaves_between_two_steps_causes_no_unwanted_eviction(void **unused)
{
	static const struct queue_case rows[] = {
		{"k", "x", PQUEUE_NO_EVICT, 2, OUTCOME_FULL, 3, "other", "x"},
		{"k", "v", PQUEUE_NO_EVICT, 3, OUTCOME_FULL, 3, "other", "x"},
		{"k", "x", 0, 2, OUTCOME_DONE, 3, "k", "v"},
		{"k", "v", 0, 3, OUTCOME_DONE, 4, "k", "v"},
	};

	(void)unused;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		check_case(&rows[i], false);
}

static void an_answer_without_a_job_is_no_success(void **unused)
{
	const struct stepped_push push = {0, TYPE_BYTES, T("k"), T("")};
	struct result result = {.outcome = OUTCOME_DONE, .left_out = true};

	(void)unused;
	assert_int_equal(push_steps_next(PUSH_STEP_READ, &push, &result), PUSH_STEP_NONE);
	assert_int_equal(result.outcome, OUTCOME_MALFORMED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_steps_end_like_the_atomic_push),
		cmocka_unit_test(a_job_that_leaves_between_two_steps_causes_no_unwanted_eviction),
		cmocka_unit_test(an_answer_without_a_job_is_no_success),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
