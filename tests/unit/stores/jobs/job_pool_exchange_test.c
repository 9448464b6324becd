/*
 * job_pool_exchange_test.c - counts the commands of busy and idle workers, against a real queue after the upgrade.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "core/base/memory.h"
#include "core/wire/cbor.h"
#include "stores/collections/change.h"
#include "stores/collections/pqueue_control.h"
#include "stores/collections/pqueue_stamp.h"
#include "stores/collections/pqueue_wire.h"
#include "stores/jobs/job_pool.h"

#define WORKERS_MAX 30
#define PARALLEL 8
#define SLOTS 16
#define JOBS 200

struct request {
	enum job_request kind;
	struct buffer text;
};

struct world {
	struct state queue;
	msec now;
	uint64_t commands;
	size_t workers;
	struct job_pool pool[WORKERS_MAX];
	struct request request[WORKERS_MAX][SLOTS]; /* in flight; the ticket is the number of its slot, from 1 */
	struct buffer started; /* the key of each job */
	bool jobs_hang;
};

static void notify(struct world *w, struct bytes changes)
{
	struct cbor in;

	for (size_t from = 0; from < changes.size; from += in.at) {
		cbor_init(&in, bytes_of(changes.data + from, changes.size - from));
		cbor_skip(&in);
		for (size_t i = 0; i < w->workers; i++)
			job_pool_on_change(&w->pool[i], bytes_of(changes.data + from, in.at));
	}
}

/* Frees the command. pool: the one that gets the answer; may be NULL. */
static void commit(struct world *w, struct buffer *command, struct job_pool *pool, uint64_t ticket)
{
	const struct state_proposer member = {.wall = PQUEUE_WALL_MIN, .now = w->now, .since_rival = MSEC_NEVER};
	struct buffer stamped = {0}, result = {0}, changes = {0};

	assert_int_equal(w->queue.ops->prepare(w->queue.self, &member, buffer_bytes(command), &stamped), OK);
	w->queue.ops->apply(w->queue.self, &(struct state_moment){.position = ++w->commands, .term = 1},
		buffer_bytes(stamped.size > 0 ? &stamped : command), &result, &changes);
	notify(w, buffer_bytes(&changes));
	struct job_answer answer = {.ticket = ticket, .result = buffer_bytes(&result)};

	answer.version = w->queue.ops->take_token(&answer.result);
	if (pool != NULL)
		job_pool_on_answer(pool, w->now, &answer);
	buffer_fini(command);
	buffer_fini(&stamped);
	buffer_fini(&result);
	buffer_fini(&changes);
}

static void push(struct world *w, const char *priority, uint8_t key)
{
	struct buffer command = {0};

	pqueue_push(&command, &(struct pqueue_entry){.priority = bytes_of_text(priority), .key = bytes_of(&key, 1)});
	commit(w, &command, NULL, 0);
}

static void operate(struct world *w, void (*put)(struct buffer *out))
{
	struct buffer command = {0};

	put(&command);
	commit(w, &command, NULL, 0);
}

static void run_worker(struct world *w, struct job_pool *pool, struct request *request)
{
	bool is_done;

	for (struct job_slot *slot = pool->slot; slot < pool->slot + pool->options.slots; slot++) {
		if (slot->state == JOB_RUNNING && !slot->is_follower && !w->jobs_hang)
			job_pool_on_exit(pool, w->now, slot, JOB_EXIT_SUCCESS, NULL);
		if (job_batch_is_sweeping(slot, &is_done))
			job_pool_on_swept(slot);
	}
	for (const struct job_slot *slot; (slot = job_pool_start_next(pool, w->now)) != NULL;)
		for (; slot != NULL; slot = slot->next)
			buffer_append(&w->started, buffer_bytes(&slot->part[PART_KEY]));
	for (size_t n = 0; n < pool->options.slots; n++) {
		request[n].kind = job_pool_request(pool, w->now, &pool->slot[n], &request[n].text);
		if (request[n].kind != JOB_REQUEST_NONE)
			job_pool_sent(pool, w->now, &pool->slot[n], n + 1);
	}
}

static void serve(struct world *w, struct job_pool *pool, struct request *request, uint64_t ticket)
{
	struct buffer answer = {0};

	if (request->kind == JOB_REQUEST_COMMAND)
		commit(w, &request->text, pool, ticket);
	if (request->kind != JOB_REQUEST_QUERY)
		return;
	assert_int_equal(w->queue.ops->query(w->queue.self, buffer_bytes(&request->text), &answer), OK);
	job_pool_on_answer(pool, w->now, &(struct job_answer){.ticket = ticket, .result = buffer_bytes(&answer)});
	buffer_fini(&answer);
	buffer_fini(&request->text);
}

/* In each msec, all workers send before any request is served. */
static void run(struct world *w, msec span)
{
	for (msec until = w->now + span; w->now < until; w->now++) {
		for (size_t i = 0; i < w->workers; i++)
			run_worker(w, &w->pool[i], w->request[i]);
		for (size_t i = 0; i < w->workers; i++)
			for (size_t n = 0; n < w->pool[i].options.slots; n++)
				serve(w, &w->pool[i], &w->request[i][n], n + 1);
	}
}

static struct world *open_world(size_t workers, struct job_pool_options options)
{
	struct world *w = memory_new(sizeof *w);

	options.shape = (struct collection_shape){.kind = COLLECTION_PQUEUE, .type = {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}};
	options.exchanges = true;
	w->queue = collection_new(&options.shape);
	w->queue.ops->set_group(w->queue.self, &(struct state_group){PQUEUE_WALL_MIN, PQUEUE_WALL_MIN, SKILL_V0_8, NULL});
	w->now = 1;
	for (; w->workers < workers; w->workers++) {
		options.take.holder.byte[8] = (uint8_t)w->workers;
		job_pool_init(&w->pool[w->workers], &options);
	}
	return w;
}

static struct world *open_busy_world(uint32_t attempts)
{
	struct world *w = open_world(1,
		(struct job_pool_options){.slots = SLOTS, .spare = PARALLEL, .take.tries_max = attempts});

	for (uint8_t key = 0; key < JOBS; key++)
		push(w, "5", key);
	w->commands = 0;
	return w;
}

static void close_world(struct world *w)
{
	for (size_t i = 0; i < w->workers; i++)
		job_pool_fini(&w->pool[i]);
	collection_check(&w->queue);
	w->queue.ops->free(w->queue.self);
	buffer_fini(&w->started);
	memory_free(w);
}

static void a_round_of_jobs_costs_one_command_and_keeps_their_order(void **state)
{
	(void)state;
	for (uint32_t attempts = 1; attempts <= 2; attempts++) {
		struct world *w = open_busy_world(attempts);

		run(w, JOBS);
		assert_int_equal(w->queue.ops->count(w->queue.self), 0);
		assert_int_equal(w->started.size, JOBS);
		for (uint8_t key = 0; key < JOBS; key++)
			assert_int_equal(w->started.data[key], key);
		if (attempts == 1)
			assert_true(w->commands > JOBS); /* a last attempt needs a renewal */
		else
			assert_in_range(w->commands, 1, 2 * JOBS / PARALLEL + 4);
		close_world(w);
	}
}

/* Returns the number of jobs that have started when all slots are busy, and the worker holds no other job. */
static size_t fill_slots(struct world *w)
{
	run(w, 10);
	w->jobs_hang = true;
	run(w, 20);
	for (size_t n = 0; n < SLOTS; n++)
		assert_true(w->pool[0].slot[n].state == JOB_FREE || w->pool[0].slot[n].state == JOB_RUNNING);
	w->jobs_hang = false;
	return w->started.size;
}

static void a_busy_worker_obeys_a_pause_and_starts_an_urgent_job_next(void **state)
{
	struct world *w = open_busy_world(2);
	size_t before = fill_slots(w);

	(void)state;
	push(w, "1", JOBS);
	run(w, 2);
	assert_true(w->started.size > before);
	assert_int_equal(w->started.data[before], JOBS);
	before = fill_slots(w);
	operate(w, pqueue_pause);
	run(w, 100);
	assert_int_equal(w->started.size, before);
	operate(w, pqueue_resume);
	run(w, JOBS);
	assert_int_equal(w->started.size, JOBS + 1);
	close_world(w);
}

static void a_job_that_was_pushed_again_while_it_ran_keeps_its_place(void **state)
{
	struct world *w = open_world(1, (struct job_pool_options){.slots = 2, .spare = 1});

	(void)state;
	push(w, "5", 'a');
	push(w, "5", 'b');
	w->jobs_hang = true;
	run(w, 10);
	push(w, "5", 'a');
	w->jobs_hang = false;
	run(w, 20);
	assert_true(bytes_equal(buffer_bytes(&w->started), bytes_of_text("aab")));
	close_world(w);
}

static void idle_workers_leave_a_trickle_of_jobs_to_one_of_them(void **state)
{
	struct world *w = open_world(WORKERS_MAX, (struct job_pool_options){.slots = 2, .spare = 1});

	(void)state;
	run(w, 10);
	w->commands = 0;
	for (uint8_t key = 0; key < JOBS; key++) {
		push(w, "5", key);
		run(w, 10);
		assert_int_equal(w->started.size, key + 1);
	}
	assert_in_range(w->commands, 1, 3 * JOBS + 3 * WORKERS_MAX);

	w->jobs_hang = true;
	operate(w, pqueue_pause);
	for (uint8_t key = 0; key < WORKERS_MAX; key++)
		push(w, "5", key);
	run(w, READY_JOBS_BACKOFF_MAX + 10);
	operate(w, pqueue_resume); /* it reports only one job */
	run(w, READY_JOBS_BACKOFF_MAX + 10);
	assert_int_equal(w->started.size, JOBS + WORKERS_MAX);
	close_world(w);
}

static void a_batch_that_has_waited_does_not_start_during_a_pause(void **state)
{
	struct world *w = open_world(1, (struct job_pool_options){.slots = 4, .batch = {.size = 4, .wait = 100}});

	(void)state;
	push(w, "5", 'a');
	push(w, "5", 'b');
	run(w, 50);
	operate(w, pqueue_pause);
	run(w, 200);
	assert_int_equal(w->started.size, 0);
	assert_true(job_pool_is_at_rest(&w->pool[0]));
	operate(w, pqueue_resume);
	run(w, READY_JOBS_BACKOFF_MAX + 200);
	assert_true(bytes_equal(buffer_bytes(&w->started), bytes_of_text("ab")));
	close_world(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_round_of_jobs_costs_one_command_and_keeps_their_order),
		cmocka_unit_test(a_busy_worker_obeys_a_pause_and_starts_an_urgent_job_next),
		cmocka_unit_test(a_job_that_was_pushed_again_while_it_ran_keeps_its_place),
		cmocka_unit_test(idle_workers_leave_a_trickle_of_jobs_to_one_of_them),
		cmocka_unit_test(a_batch_that_has_waited_does_not_start_during_a_pause),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
