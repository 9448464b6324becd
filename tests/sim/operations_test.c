/*
 * operations_test.c - an operator changes a live consumer group (group_operation.h), through any replica and under faults.
 *
 *     operations_test [--first N] [--seeds N] [--stop] [--verbose]
 *
 * The operator has one operation open at a time. Copies of earlier ones arrive at any time. README.md lists the checks.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "core/base/minmax.h"
#include "streams/replica/stream_request.h"
#include "tests/sim/seed_runner.h"
#include "tests/sim/stream_cluster.h"

#define SEEDS 16
#define RECORDS 120
#define OPERATIONS_MAX 512
#define JOBS_MAX 256
#define SLOTS 2
#define FIRST_TICKET (UINT64_C(1) << 40)
#define TICK 20 /* msec, as are the next six */
#define LONG_COMMAND 20000
#define HOLD_ARRIVES_WITHIN 200
#define HOUR 3600000
#define RESEND_AFTER 3000
#define FAULTS_UNTIL 30000
#define FINISH_WITHIN 120000

enum operations_counter {
	RESULTS,
	RESENDS,
	LATE_COPIES,
	OUTDATED,
	RETRIED,
	HASTENED,
	DISMISSED,
	REWINDS,
	DRAINS,
	UNKNOWN,
	RETURNED,
	COUNTERS
};

static const char *const counter_name[COUNTERS] = {"results", "resent requests", "late copies", "outdated copies",
	"retried records", "delays that were ended", "dismissed records", "rewinds", "drained pauses",
	"results with lost members", "records returned at a pause"};

struct model_operation {
	struct group_operation operation;
	struct group_result result;
};

struct model_job {
	link_id link;
	uint64_t offset;
	msec ends_at; /* MSEC_NEVER: it waits for a slot. A command also runs while its member is frozen */
};

struct operations_world {
	struct stream_cluster stream;
	struct sim *sim;
	struct sim_node *worker;
	struct consumer *consumer;
	struct model_job job[JOBS_MAX];
	size_t jobs;
	bool has_faults, has_rewinds;
	enum group_order order;
	uint64_t offered, subscriptions, tickets;
	uint8_t failures[RECORDS]; /* that are left */
	bool has_succeeded[RECORDS];
	struct model_operation sent[OPERATIONS_MAX]; /* the index is the id of the request */
	uint64_t begun, done;
	msec resend_at;
	/* The effect of those that are done. */
	bool is_on_hold;
	msec no_start_from; /* MSEC_NEVER: there is no hold, or a resume has begun */
	uint64_t attempts, given_up, rewinds;
	uint64_t *count;
};

static const struct id group = {{1}};

static uint64_t draw(struct operations_world *world, uint64_t below)
{
	return log_cluster_draw(&world->stream.cluster, below);
}

static void expect(struct operations_world *world, bool holds, const char *failure)
{
	log_cluster_expect(&world->stream.cluster, holds, failure);
}

/* ---- the oracle ---- */

static bool read_checkpoint(const struct group *member, struct group_checkpoint *out)
{
	struct stream_checkpoint stored;

	return member && stream_state_group_at(group_state(member), 0, &stored) && checkpoint_decode(stored.bytes, out) == OK;
}

/* Returns the most operations that a replica has applied. Any that has applied all results must match the model. */
static uint64_t check_replicas(struct operations_world *world)
{
	uint64_t most = 0;

	for (size_t place = 0; place < world->stream.cluster.members; place++) {
		struct group_checkpoint checkpoint;

		if (!read_checkpoint(world->stream.cluster.host[place].group, &checkpoint))
			continue;
		uint64_t count = group_receipts_count(checkpoint.receipts);

		expect(world, count <= world->begun, "an operation was performed twice");
		expect(world,
			count != world->done ||
				(checkpoint.is_on_hold == world->is_on_hold &&
					checkpoint.mode.retry.attempts == world->attempts),
			"the committed group differs from the results");
		most = u64_max(most, count);
		checkpoint_records_fini(&checkpoint.records);
	}
	return most;
}

static size_t count_commands(const struct operations_world *world)
{
	size_t count = 0;

	for (size_t i = 0; i < world->jobs; i++)
		count += world->job[i].ends_at != MSEC_NEVER && world->job[i].ends_at > world->sim->now;
	return count;
}

/* Under faults, a member may miss HOLD, so only a result without running records rules out a start. */
static void check_hold(struct operations_world *world, const struct group_result *result)
{
	bool is_drained = result->is_on_hold && result->running == 0;

	expect(world, !is_drained || count_commands(world) == 0, "a pause has drained while a command runs");
	if (is_drained || (result->is_on_hold && !world->has_faults))
		world->no_start_from = msec_min(world->no_start_from, world->sim->now + (is_drained ? 0 : HOLD_ARRIVES_WITHIN));
	world->count[DRAINS] += is_drained;
	world->count[UNKNOWN] += result->lost_members > 0;
}

static void apply_to_model(struct operations_world *world, const struct model_operation *done)
{
	const struct group_operation *operation = &done->operation;

	if (operation->kind == OPERATION_PAUSE || operation->kind == OPERATION_RESUME)
		world->is_on_hold = operation->kind == OPERATION_PAUSE;
	if (operation->kind == OPERATION_EDIT)
		world->attempts = operation->retry.attempts;
	if (operation->kind == OPERATION_DISMISS || operation->kind == OPERATION_REWIND)
		world->given_up += done->result.records;
	world->rewinds += operation->kind == OPERATION_REWIND;
	world->count[REWINDS] += operation->kind == OPERATION_REWIND;
	world->count[RETRIED] += operation->kind == OPERATION_RETRY ? done->result.records : 0;
	world->count[HASTENED] += operation->kind == OPERATION_RETRY_NOW ? done->result.records : 0;
	world->count[DISMISSED] += operation->kind == OPERATION_DISMISS ? done->result.records : 0;
	world->count[RESULTS]++;
}

/* ---- the operator ---- */

static void on_answer(struct operations_world *world, const struct group_fact *answer)
{
	uint64_t id = answer->ticket % OPERATIONS_MAX;
	struct model_operation *sent = &world->sent[id];
	struct group_result result;

	if (answer->reason != OK) {
		world->resend_at = id == world->done ? world->sim->now : world->resend_at;
		return;
	}
	ASSERT(group_result_decode(blob_bytes(answer->bytes), &result) == OK);
	if (id < world->done) {
		world->count[OUTDATED] += result.verdict == OPERATION_OUTDATED;
		expect(world, result.verdict == OPERATION_OUTDATED || result.records == sent->result.records,
			"a copy has another result");
		return;
	}
	expect(world, result.verdict == OPERATION_DONE, "an operation is refused");
	sent->result = result;
	check_hold(world, &result);
	apply_to_model(world, sent);
	world->done++;
}

/* A result is checked at the leader, because that may crash while the result travels. */
static void check_commit(struct operations_world *world, const struct group_fact *answer, size_t place)
{
	const struct group *member = world->stream.cluster.host[place].group;

	if (answer->reason == OK && (group_leads(member) || !world->has_faults))
		expect(world, check_replicas(world) > answer->ticket % OPERATIONS_MAX, "a result precedes its commit");
}

static void send_request(struct operations_world *world, uint64_t id)
{
	struct buffer body = {0}, query = {0};

	group_operation_encode(&world->sent[id].operation, &body);
	stream_request_encode(&(struct stream_request){id, buffer_bytes(&body)}, &query);
	stream_cluster_query(&world->stream,
		&(struct group_query){FIRST_TICKET + ++world->tickets * OPERATIONS_MAX + id, QUERY_STRONG,
			.deadline = world->sim->now + RESEND_AFTER, .query = buffer_bytes(&query)});
	buffer_fini(&body);
	buffer_fini(&query);
}

static void begin(struct operations_world *world, enum group_operation_kind kind)
{
	if (world->begun > world->done || world->begun == OPERATIONS_MAX)
		return;
	if (kind == OPERATION_RESUME)
		world->no_start_from = MSEC_NEVER;
	world->sent[world->begun++].operation = (struct group_operation){kind, group, .after = world->done,
		.offset = draw(world, RECORDS), .is_for_all = true, .retry.attempts = 1 + draw(world, 3)};
	world->resend_at = world->sim->now + RESEND_AFTER;
	send_request(world, world->done);
}

static void tick_operator(struct operations_world *world)
{
	if (world->begun > world->done && world->sim->now >= world->resend_at) {
		world->resend_at = world->sim->now + RESEND_AFTER;
		world->count[RESENDS]++;
		send_request(world, world->done);
	}
	if (world->done > 0 && draw(world, 50) == 0) {
		world->count[LATE_COPIES]++;
		send_request(world, draw(world, world->begun));
	}
}

/* ---- the member and the records ---- */

static void on_worker_fact(struct operations_world *world, const struct streams_fact *fact)
{
	world->subscriptions += fact->kind == CONSUMER_SUBSCRIBED;
	expect(world,
		world->has_faults ||
			world->subscriptions <= 1 + world->rewinds + (world->begun - world->done) * world->has_rewinds,
		"an operation has disconnected the member");
	if (fact->kind != CONSUMER_BATCH)
		return;
	for (uint64_t offset = fact->sequence; offset < fact->sequence + fact->count; offset++) {
		expect(world, world->has_faults || world->has_rewinds || !world->has_succeeded[offset],
			"an operation has undone an acknowledgement");
		ASSERT(world->jobs < JOBS_MAX);
		world->job[world->jobs++] = (struct model_job){fact->link, offset, MSEC_NEVER};
	}
	node_consumed(world->worker->node, fact->link, blob_size(fact->message));
}

/* order_test.c has commands under leases, so those of an ordered group take no time here. */
static void start_job(struct operations_world *world, struct model_job *job)
{
	expect(world, world->sim->now < world->no_start_from, "a record starts during a pause");
	job->ends_at = world->sim->now;
	if (world->order == ORDER_NONE && world->sim->now < FAULTS_UNTIL)
		job->ends_at += (msec)draw(world, draw(world, 20) == 0 ? LONG_COMMAND : 1000);
}

/* Returns false once the job's result is reported. */
static bool turn_job(struct operations_world *world, struct model_job *job)
{
	struct node *node = world->worker->node;

	if (job->ends_at == MSEC_NEVER && !node_is_assigned(node, job->link, job->offset)) {
		world->count[RETURNED] += consumer_is_on_hold(world->consumer);
		node_done(node, job->link, job->offset, TASK_NOT_STARTED);
		node_request(node, job->link);
		return false;
	}
	if (job->ends_at == MSEC_NEVER && count_commands(world) < SLOTS)
		start_job(world, job);
	if (job->ends_at > world->sim->now)
		return true;
	bool fails = world->failures[job->offset] > 0;

	world->failures[job->offset] -= fails;
	world->has_succeeded[job->offset] |= !fails;
	node_done(node, job->link, job->offset, fails ? TASK_FAILED : TASK_DONE);
	return false;
}

static void turn_worker(struct operations_world *world)
{
	for (size_t i = 0; i < world->jobs;) {
		if (turn_job(world, &world->job[i]))
			i++;
		else
			memmove(&world->job[i], &world->job[i + 1], (--world->jobs - i) * sizeof *world->job);
	}
}

static void start_worker(struct operations_world *world)
{
	struct group_mode mode = {world->order, .retry = {world->attempts, {HOUR, HOUR}}};

	if (world->order == ORDER_BY_KEY)
		mode.field[0] = 'k';
	sim_start(world->sim, world->worker->place, false);
	world->consumer = node_consume(world->worker->node, world->sim->now, STREAM_CLUSTER_NAME,
		&(struct consumer_options){.crew = group,
			.room = 3,
			.record_max = RECORD_MAX,
			.from.kind = ORIGIN_OLDEST,
			.runs_commands = true,
			.mode = mode});
	for (size_t place = 0; place < world->stream.cluster.members; place++)
		sim_bootstrap(world->sim, world->worker->place, place);
}

static unsigned digit_of(const void *world, uint64_t offset)
{
	(void)world;
	return (unsigned)(offset % 10);
}

/* ---- a run ---- */

static bool take_fact(void *self, struct sim_node *node, struct node_fact *fact)
{
	struct operations_world *world = self;
	bool is_answer = fact->kind == NODE_GROUP && fact->group_fact.kind == GROUP_ANSWER &&
		fact->group_fact.ticket >= FIRST_TICKET;

	if (is_answer) {
		check_commit(world, &fact->group_fact, node->place);
		on_answer(world, &fact->group_fact);
	} else if (node == world->worker && fact->kind == NODE_STREAM) {
		on_worker_fact(world, &fact->stream);
	}
	return is_answer;
}

static bool run_node(struct sim *sim, struct sim_node *node)
{
	struct operations_world *world = sim->observer;
	bool is_replica = node != world->worker;

	if (is_replica && !world->stream.disks.host[node->place].replica)
		return false;
	bool had_facts = stream_cluster_take_facts(&world->stream, node, take_fact);

	if (is_replica)
		stream_cluster_turn(&world->stream, node->place);
	else
		turn_worker(world);
	return had_facts;
}

static void on_tick(struct sim *sim, void *subject)
{
	struct operations_world *world = subject;
	size_t leader;

	if (sim->now < FAULTS_UNTIL && draw(world, 50) == 0)
		world->offered = u64_min(world->offered + draw(world, 10), RECORDS);
	if (draw(world, 10) == 0 && stream_cluster_find_leader(&world->stream, &leader))
		stream_cluster_append(&world->stream, leader, world->offered, digit_of);
	tick_operator(world);
	stream_cluster_turn_due(&world->stream);
	if (world->jobs > 0 && stream_cluster_is_active(world->worker))
		sim_turn(sim, world->worker);
	(void)check_replicas(world);
	sim_at(sim, &world->stream.tick, sim->now + TICK);
}

/* Whether the leader has committed the group; with `is_finished`, also that it has no record left. */
static bool has_group(struct operations_world *world, bool is_finished)
{
	struct group_checkpoint checkpoint;
	size_t leader;

	if (!stream_cluster_find_leader(&world->stream, &leader) ||
		!read_checkpoint(world->stream.cluster.host[leader].group, &checkpoint))
		return false;
	bool has_rest = checkpoint.records.count > 0 || checkpoint.cursor < world->offered || world->begun > world->done;

	checkpoint_records_fini(&checkpoint.records);
	return !is_finished || !has_rest;
}

static void settle(struct operations_world *world, bool is_finished)
{
	msec deadline = world->sim->now + FINISH_WITHIN;

	while (!world->stream.cluster.failure && !has_group(world, is_finished)) {
		if (is_finished)
			begin(world,
				world->is_on_hold        ? OPERATION_RESUME
					: draw(world, 2) ? OPERATION_RETRY
							 : OPERATION_RETRY_NOW);
		sim_run_until(world->sim, world->sim->now + 500);
		expect(world, world->sim->now < deadline, "the group does not start, or does not finish after retries");
	}
}

static void play(struct operations_world *world)
{
	struct sim *sim = world->sim;
	uint64_t missing = 0;

	log_cluster_repair(&world->stream.cluster);
	start_worker(world);
	sim_at(sim, &world->stream.tick, 0);
	settle(world, false);
	while (sim->now < FAULTS_UNTIL && !world->stream.cluster.failure) {
		begin(world, OPERATION_PAUSE + (unsigned)draw(world, OPERATION_REWIND - OPERATION_PAUSE + world->has_rewinds));
		sim_run_until(sim, sim->now + (msec)draw(world, 60)); /* a fault then often finds the operation in flight */
		if (world->has_faults && draw(world, 4) == 0)
			log_cluster_cause_fault(&world->stream.cluster, FAULTS_UNTIL + 60);
		if (world->has_faults && draw(world, 40) == 0 && stream_cluster_is_active(world->worker))
			sim_pause(sim, world->worker->place, 1 + (msec)draw(world, LONG_COMMAND));
		sim_run_until(sim, sim->now + (msec)draw(world, 800));
	}
	log_cluster_repair(&world->stream.cluster);
	settle(world, true);
	for (uint64_t offset = 0; offset < world->offered; offset++)
		missing += !world->has_succeeded[offset];
	expect(world, missing <= world->given_up, "a record is lost that no result has reported");
}

/* Returns the violated check, or NULL. */
static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct operations_world *world = memory_new(sizeof *world);

	stream_cluster_open(&world->stream, seed, 1, is_verbose);
	world->stream.timing = raft_timing_default; /* heartbeats are most of the cost of a seed */
	world->count = count;
	world->sim = stream_cluster_set_world(&world->stream, world, run_node, on_tick);
	world->worker = &world->sim->node[world->stream.cluster.members];
	world->no_start_from = MSEC_NEVER;
	world->has_faults = draw(world, 4) > 0;
	world->has_rewinds = draw(world, 2) == 0;
	world->order = draw(world, 2) == 0 ? ORDER_NONE : ORDER_BY_KEY;
	world->attempts = 1 + draw(world, 2);
	for (size_t offset = 0; offset < RECORDS; offset++)
		world->failures[offset] = draw(world, 8) == 0 ? 1 + (uint8_t)draw(world, 3) : 0;
	play(world);
	sim_crash(world->sim, world->worker->place, false);
	const char *failure = stream_cluster_close(&world->stream);

	memory_free(world);
	return failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "operations_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
