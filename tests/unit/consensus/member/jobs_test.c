/*
 * jobs_test.c - workers claim jobs from a replicated queue while members crash, workers are partitioned, killed and suspended,
 * and running jobs are changed. Every job must complete, and no job may run on two workers at once.
 *
 * The workers behave like `mosaik-pqueue take -- CMD`, with the same lease_client.h, in simulated time.
 */
#include "groups_cluster.h"

#include "stores/collections/collection.h"
#include "stores/collections/lease.h"
#include "stores/collections/lease_client.h"
#include "stores/collections/pqueue_wire.h"
#include "stores/collections/result.h"

#define MEMBERS 3
#define WORKERS 5
#define JOBS 40
#define SPAN 900000         /* msec; limit for the whole run */
#define FAULT_SPAN 240000   /* msec with faults */
#define ANSWER_MAX 2000     /* msec until a request is retried at a random member */
#define TAKE_MAX 30000      /* the same for a claim */

enum worker_state { WORKER_IDLE, WORKER_CLAIMING, WORKER_CONFIRMING, WORKER_RUNNING, WORKER_FINISHING };

struct worker {
	enum worker_state state;
	struct id holder;
	struct lease_client hold;
	unsigned job;
	uint64_t ticket;             /* of the request in flight; 0: none */
	size_t asked;                /* the member that received the request */
	msec asked_at, done_at;
	msec away_until;             /* partitioned or suspended */
};

struct workshop {
	struct cluster c;
	struct rng rng;
	struct worker worker[WORKERS];
	unsigned at_work[JOBS];    /* workers that are running the job */
	unsigned done[JOBS], took[JOBS];
	unsigned early_renewals;   /* leases that had to be renewed before the job could start */
	uint64_t holders;
	msec member_back;          /* when the crashed member restarts */
	size_t member_down;        /* MEMBERS: none */
	unsigned crashes;
};

static struct state new_queue(void)
{
	return collection_new(&(struct collection_shape){.kind = COLLECTION_PQUEUE,
		.type = {[PART_PRIORITY] = TYPE_STR, [PART_KEY] = TYPE_STR, [PART_VALUE] = TYPE_STR}});
}

static void propose(struct workshop *shop, struct worker *worker, struct buffer *command)
{
	size_t member = (size_t)rng_below(&shop->rng, MEMBERS);

	while (shop->c.node[member].group == NULL)
		member = (member + 1) % MEMBERS;
	worker->asked = member;
	worker->asked_at = shop->c.now;
	worker->ticket = ++shop->c.last_ticket;
	group_propose(shop->c.node[member].group, shop->c.now, worker->ticket, buffer_bytes(command));
	buffer_fini(command);
}

static void stop_work(struct workshop *shop, struct worker *worker)
{
	if (worker->state == WORKER_RUNNING)
		shop->at_work[worker->job]--;
	worker->state = WORKER_IDLE;
	worker->ticket = 0;
}

/* The key of a job is its number. */
static struct bytes key_of(unsigned job, char text[4])
{
	snprintf(text, 4, "%02u", job);
	return bytes_of_text(text);
}

static void take(struct workshop *shop, struct worker *worker)
{
	struct buffer command = {0};

	worker->holder = (struct id){{0}};
	bytes_put_be64(worker->holder.byte, ++shop->holders);
	lease_claim(&command, &(struct lease_take){.holder = worker->holder}, false);
	propose(shop, worker, &command);
	worker->state = WORKER_CLAIMING;
}

static void renew_or_end(struct workshop *shop, struct worker *worker)
{
	struct buffer command = {0};
	char key[4];

	if (worker->state == WORKER_RUNNING && shop->c.now >= worker->done_at) {
		shop->at_work[worker->job]--;
		worker->state = WORKER_FINISHING;
	}
	if (worker->state == WORKER_FINISHING)
		lease_end(&command, key_of(worker->job, key), &worker->holder);
	else if (lease_client_next(&worker->hold, shop->c.now) == LEASE_CLIENT_RENEW)
		lease_renew(&command, key_of(worker->job, key), &worker->holder);
	if (command.size > 0)
		propose(shop, worker, &command);
}

static void begin_work(struct workshop *shop, struct worker *worker)
{
	if (!lease_client_may_begin(&worker->hold, shop->c.now)) {
		shop->early_renewals += worker->state == WORKER_CLAIMING;
		worker->state = WORKER_CONFIRMING;
		return;
	}
	assert_int_equal(lease_client_phase(&worker->hold, shop->c.now + LEASE_DURATION / 2), LEASE_CLIENT_RUN);
	worker->state = WORKER_RUNNING;
	worker->done_at = shop->c.now + (msec)rng_below(&shop->rng, 20000);
	shop->took[worker->job]++;
	assert_int_equal(shop->at_work[worker->job]++, 0);
}

static void on_result(struct workshop *shop, struct worker *worker, struct bytes answer)
{
	struct result result;

	assert_int_equal(result_decode(answer, &result), OK);
	if (worker->state == WORKER_CLAIMING && result.outcome == OUTCOME_NOTHING) {
		worker->state = WORKER_IDLE;
	} else if (worker->state == WORKER_CLAIMING) {
		worker->job = (unsigned)(result.value[1].data[0] - '0') * 10 + (unsigned)(result.value[1].data[1] - '0');
		lease_client_init(&worker->hold, true, worker->asked_at);
		begin_work(shop, worker);
	} else if (result.outcome != OUTCOME_DONE) {
		stop_work(shop, worker);
	} else if (worker->state == WORKER_FINISHING) {
		shop->done[worker->job]++;
		worker->state = WORKER_IDLE;
	} else {
		lease_client_answered(&worker->hold, shop->c.now, true);
		if (worker->state == WORKER_CONFIRMING)
			begin_work(shop, worker);
	}
}

static void work(struct workshop *shop, struct worker *worker)
{
	struct outcome_told *result = &shop->c.node[worker->asked].result[worker->ticket];
	msec now = shop->c.now, timeout = worker->state == WORKER_CLAIMING ? TAKE_MAX : ANSWER_MAX;

	if (worker->state == WORKER_RUNNING && lease_client_phase(&worker->hold, now) == LEASE_CLIENT_KILL)
		stop_work(shop, worker);         /* the guardian kills CMD in time, even if the worker is suspended */
	if (now < worker->away_until)
		return;
	if (worker->ticket != 0 && result->answers > 0 && result->reason == OK) {
		worker->ticket = 0;
		on_result(shop, worker, result->bytes != NULL ? blob_bytes(result->bytes) : bytes_of(NULL, 0));
	} else if (worker->ticket != 0 && (result->answers > 0 || now >= worker->asked_at + timeout)) {
		worker->ticket = 0;              /* outcome unknown; if the claim succeeded, its lease will expire */
		lease_client_unanswered(&worker->hold, now);
		if (worker->state == WORKER_CLAIMING)
			worker->state = WORKER_IDLE;
	}
	if (worker->ticket != 0)
		return;
	if (worker->state != WORKER_IDLE)
		renew_or_end(shop, worker);
	else if (rng_below(&shop->rng, 500) == 0)
		take(shop, worker);
}

static void change_job(struct workshop *shop, unsigned job)
{
	size_t member = shop->member_down == 0 ? 1 : 0;
	struct buffer command = {0};
	char key[4];

	pqueue_set_priority(&command, key_of(job, key), bytes_of_text("0"));
	group_propose(shop->c.node[member].group, shop->c.now, ++shop->c.last_ticket, buffer_bytes(&command));
	buffer_fini(&command);
}

static void trouble(struct workshop *shop)
{
	struct worker *worker = &shop->worker[rng_below(&shop->rng, WORKERS)];
	msec now = shop->c.now;

	if (shop->member_down < MEMBERS && now >= shop->member_back) {
		cluster_start(&shop->c, shop->member_down);
		shop->member_down = MEMBERS;
	}
	if (now > FAULT_SPAN || rng_below(&shop->rng, 3000) > 0)
		return;
	switch (rng_below(&shop->rng, 4)) {
	case 0:
		if (shop->member_down < MEMBERS)
			break;
		shop->member_down = rng_below(&shop->rng, 2) == 0 ? cluster_leader(&shop->c)
								  : (size_t)rng_below(&shop->rng, MEMBERS);
		shop->member_down %= MEMBERS;
		cluster_stop(&shop->c, shop->member_down);
		shop->member_back = now + (msec)rng_below(&shop->rng, 20000);
		shop->crashes++;
		break;
	case 1:
		stop_work(shop, worker);         /* killed with its CMD, and replaced */
		break;
	case 2:
		change_job(shop, worker->job);
		break;
	default:
		worker->away_until = now + (msec)rng_below(&shop->rng, 25000);
	}
}

static void open_shop(struct workshop *shop, uint64_t seed)
{
	struct buffer command = {0};

	*shop = (struct workshop){.member_down = MEMBERS};
	rng_init(&shop->rng, seed);
	cluster_init_empty(&shop->c, MEMBERS);
	shop->c.new_state = new_queue;
	for (size_t n = 0; n < MEMBERS; n++) {
		shop->c.node[n].durable = true;
		cluster_start(&shop->c, n);
	}
	CLUSTER_UNTIL(&shop->c, cluster_has_voters(&shop->c, MEMBERS), 20000);
	for (unsigned job = 0; job < JOBS; job++) {
		char key[4];

		pqueue_push(&command, &(struct pqueue_entry){bytes_of_text("1"), key_of(job, key), bytes_of_text("v")});
		group_propose(shop->c.node[0].group, shop->c.now, ++shop->c.last_ticket, buffer_bytes(&command));
		buffer_clear(&command);
	}
	CLUSTER_UNTIL(&shop->c, cluster_is_ok(&shop->c, 0, shop->c.last_ticket), 5000);
	buffer_fini(&command);
}

/* Checks only well after the last crash, because a member that has just restarted is empty too. */
static bool all_done(const struct workshop *shop)
{
	const struct state *state;

	if (shop->c.now < FAULT_SPAN + 30000)
		return false;
	state = group_state(shop->c.node[0].group);
	return state->ops->count(state->self) == 0;
}

static void every_job_is_done_by_one_worker_at_a_time(void **unused)
{
	unsigned taken = 0, crashes = 0;

	(void)unused;
	for (uint64_t seed = 1; seed <= 4; seed++) {
		struct workshop *shop = memory_new(sizeof *shop);

		open_shop(shop, seed);
		while (!all_done(shop) && shop->c.now < SPAN) {
			trouble(shop);
			for (size_t i = 0; i < WORKERS; i++)
				work(shop, &shop->worker[i]);
			cluster_step(&shop->c);
		}
		assert_true(all_done(shop));
		for (unsigned job = 0; job < JOBS; job++) {
			assert_true(shop->took[job] > 0);
			taken += shop->took[job];
		}
		crashes += shop->crashes;
		cluster_fini(&shop->c);
		memory_free(shop);
	}
	/* Otherwise the faults were not exercised. */
	assert_true(crashes > 4 && taken > 4 * JOBS);
	print_message("%u jobs, taken %u times, %u crashes of members\n", 4 * JOBS, taken, crashes);
}

/* Two of three members are down for almost one lease period while a worker claims a job. The worker retries after each refusal,
 * and cannot determine which attempt started the lease. */
static void a_worker_keeps_a_job_that_it_waited_long_for(void **unused)
{
	struct workshop *shop = memory_new(sizeof *shop);
	struct worker *worker = &shop->worker[0];
	msec began_at, end;

	(void)unused;
	open_shop(shop, 1);
	cluster_stop(&shop->c, 1);
	cluster_stop(&shop->c, 2);
	began_at = shop->c.now;
	for (end = began_at + 2 * LEASE_DURATION; worker->state != WORKER_RUNNING && shop->c.now < end;
		cluster_step(&shop->c)) {
		if (worker->state == WORKER_IDLE)
			take(shop, worker);
		if (worker->state == WORKER_CLAIMING)
			worker->asked_at = began_at;
		if (shop->c.now == began_at + LEASE_DURATION - 1000)
			cluster_start(&shop->c, 1);
		work(shop, worker);
	}
	assert_int_equal(worker->state, WORKER_RUNNING);
	assert_int_equal(shop->early_renewals, 1);
	for (end = shop->c.now + 2 * LEASE_DURATION; shop->c.now < end; cluster_step(&shop->c)) {
		worker->done_at = MSEC_NEVER;
		work(shop, worker);
	}
	assert_int_equal(worker->state, WORKER_RUNNING);
	cluster_fini(&shop->c);
	memory_free(shop);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_worker_keeps_a_job_that_it_waited_long_for),
		cmocka_unit_test(every_job_is_done_by_one_worker_at_a_time),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
