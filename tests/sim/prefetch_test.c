/*
 * prefetch_test.c - a group member with prefetched records crashes, stops, fails or is cut off, on whole nodes.
 *
 * Each record has one attempt, so every attempt that counts produces a dead letter. A second member finishes the rest.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "client/consume/prefetch.h"
#include "tests/sim/seed_runner.h"
#include "tests/sim/sim.h"
#include "tests/sim/sim_journal.h"

#define STREAM "jobs"
#define RECORDS 60
#define SLOTS_MAX 3
#define STEP 20 /* msec, as are the next two */
#define LONG_JOB 60000 /* outlasts the idle timeout of a link */
#define TIME_LIMIT 400000

enum place { PRODUCER, SUBJECT, HEALTHY, PLACES };
enum fault { FAULT_CRASH, FAULT_POISON, FAULT_STOP, FAULT_FAILURES, FAULT_CUT, FAULTS };
enum counter { CRASHED_WITH_RECORDS, RETURNED, RAN_ALONE, COUNTERS };

static const char *const counter_name[COUNTERS] = {"crashes with waiting records", "returned records", "records run alone"};

struct job {
	link_id link;
	uint64_t offset;
	msec ends_at;
};

struct worker {
	struct node *node;
	struct job job[SLOTS_MAX];
	size_t jobs;
	struct prefetch prefetch;
	struct solo solo;
	struct breaker breaker;
	link_id link, refused;
	enum { MEMBER_RUNNING, MEMBER_STOPPING, MEMBER_CRASHED } state;
};

struct world {
	struct sim *sim;
	struct rng rng;
	uint64_t *count;
	enum fault fault;
	uint64_t slots, room, poison;
	struct worker member[PLACES];
	unsigned starts[RECORDS];
	bool is_done[RECORDS], has_failed[RECORDS], is_dead[RECORDS];
	const char *failure;
};

static struct prefetch_member state_of(const struct world *world, const struct worker *member)
{
	return (struct prefetch_member){.limit = member->state == MEMBER_RUNNING ? world->room : 0,
		.has_free_slot = member->jobs < world->slots,
		.solo = &member->solo,
		.breaker = &member->breaker};
}

static void give_back(struct worker *member, link_id link, uint64_t offset)
{
	node_done(member->node, link, offset, TASK_NOT_STARTED);
	member->refused = link;
}

static void start_job(struct world *world, struct worker *member, const struct streams_fact *batch, uint64_t offset)
{
	bool is_long = world->fault == FAULT_CUT && member == &world->member[SUBJECT];

	if (world->starts[offset]++ > 0 && offset >= batch->again)
		world->failure = "a record starts again without a mark";
	if (member->link == 0)
		world->failure = "a record starts after the loss of its link";
	if (world->fault == FAULT_STOP && offset < batch->again)
		world->failure = "a returned record is marked";
	world->count[RAN_ALONE] += member->solo.state == SOLO_RUNNING;
	member->job[member->jobs++] = (struct job){batch->link, offset,
		world->sim->now + (is_long ? LONG_JOB : 20 + (msec)rng_below(&world->rng, 200))};
}

static void start_or_return(struct world *world, struct worker *member, const struct streams_fact *batch)
{
	bool is_admitted = member->state == MEMBER_RUNNING && solo_admit(&member->solo, batch, member->jobs == 0);
	struct bytes rest = batch->records, record;

	for (uint64_t offset = batch->sequence; records_next(&rest, &record); offset++) {
		if (bytes_get_be32(record.data) != offset)
			world->failure = "a record has the wrong offset";
		if (is_admitted && member->jobs < world->slots)
			start_job(world, member, batch, offset);
		else
			give_back(member, batch->link, offset);
	}
}

static void take_prefetched(struct world *world, struct worker *member)
{
	for (uint64_t left = member->prefetch.records; left > 0; left--) {
		struct prefetch_member state = state_of(world, member);
		struct streams_fact record;
		enum prefetch_action action = prefetch_take(&member->prefetch, &state, member->node, &record);

		if (action == PREFETCH_WAIT)
			break;
		if (action == PREFETCH_START)
			start_or_return(world, member, &record);
		else
			give_back(member, record.link, record.sequence);
		world->count[RETURNED] += action == PREFETCH_RETURN;
		blob_drop(record.message);
		stamp_drop(&record.stamp);
	}
}

static void finish_jobs(struct world *world, struct worker *member)
{
	bool fails = world->fault == FAULT_FAILURES && member == &world->member[SUBJECT];

	for (size_t i = member->jobs; i-- > 0;) {
		struct job job = member->job[i];

		if (world->sim->now < job.ends_at)
			continue;
		if (job.offset == world->poison) {
			member->state = MEMBER_CRASHED;
			return;
		}
		member->job[i] = member->job[--member->jobs];
		(fails ? world->has_failed : world->is_done)[job.offset] = true;
		if (fails)
			(void)breaker_fail(&member->breaker, world->sim->now, job.offset);
		node_done(member->node, job.link, job.offset, fails ? TASK_FAILED : TASK_DONE);
	}
}

static void on_member_fact(struct world *world, struct worker *member, const struct streams_fact *fact)
{
	struct prefetch_member state = state_of(world, member);

	if (fact->kind == CONSUMER_SUBSCRIBED || fact->kind == CONSUMER_LOST)
		member->link = fact->kind == CONSUMER_SUBSCRIBED ? fact->link : 0;
	if (fact->kind == CONSUMER_BATCH) {
		node_consumed(member->node, fact->link, blob_size(fact->message));
		if (prefetch_put(&member->prefetch, &state, fact))
			return;
		start_or_return(world, member, fact);
	}
	blob_drop(fact->message);
}

static bool turn(struct sim *sim, struct sim_node *node)
{
	struct world *world = sim->observer;
	struct worker *member = &world->member[node->place];
	struct node_fact fact;

	while (member->state != MEMBER_CRASHED && node_next_fact(node->node, &fact)) {
		if (fact.kind == NODE_STREAM && node->place != PRODUCER) {
			on_member_fact(world, member, &fact.stream);
		} else if (fact.kind == NODE_STREAM) {
			if (fact.stream.kind == PRODUCER_GAVE_UP)
				world->is_dead[fact.stream.sequence] = true;
			blob_drop(fact.stream.message);
		}
	}
	finish_jobs(world, member);
	if (node->place == PRODUCER || member->state == MEMBER_CRASHED)
		return false;
	take_prefetched(world, member);
	if (member->prefetch.records > 0 && (breaker_is_open(&member->breaker) || member->state == MEMBER_STOPPING))
		world->failure = "a failing or stopping member keeps its records";
	solo_turn(&member->solo, sim->now, member->jobs == 0);
	if (member->refused != 0 && member->state == MEMBER_RUNNING && member->jobs < world->slots &&
		solo_may_request(&member->solo, member->refused)) {
		node_request(member->node, member->refused);
		member->refused = 0;
	}
	return false;
}

static void start_member(struct world *world, enum place place)
{
	struct sim *sim = world->sim;
	struct worker *member = &world->member[place];

	prefetch_fini(&member->prefetch);
	*member = (struct worker){.node = NULL};
	sim_start(sim, place, false);
	member->node = sim->node[place].node;
	(void)node_consume(member->node, sim->now, STREAM,
		&(struct consumer_options){.record_max = RECORD_MAX,
			.crew = {{1}},
			.room = world->room,
			.runs_commands = true,
			.wants_stamps = true});
	sim_bootstrap(sim, place, PRODUCER);
}

static bool is_finished(const struct world *world)
{
	for (size_t offset = 0; offset < RECORDS; offset++)
		if (!world->is_done[offset] && !world->is_dead[offset])
			return false;
	return true;
}

/* Restarts the members that crash. */
static void run(struct world *world, msec span)
{
	struct sim *sim = world->sim;

	for (msec until = sim->now + span; sim->now < until && !is_finished(world);) {
		sim_run_until(sim, sim->now + STEP);
		for (enum place place = PRODUCER; place < PLACES; place++) {
			if (world->member[place].state == MEMBER_CRASHED) {
				world->count[CRASHED_WITH_RECORDS] += world->member[place].prefetch.records > 0;
				sim_crash(sim, place, false);
				start_member(world, place);
			}
			if (sim->node[place].node != NULL)
				sim_turn(sim, &sim->node[place]);
		}
	}
}

static void play(struct world *world)
{
	struct sim *sim = world->sim;

	sim_start(sim, PRODUCER, false);
	struct producer *producer = node_produce(sim->node[PRODUCER].node, sim->now, STREAM,
		&(struct producer_options){.max_stall = MSEC_NEVER, .linger = MSEC_NEVER, .tries_max = 1, .keep = 1 << 20});

	start_member(world, SUBJECT);
	run(world, 2000);
	node_write(sim->node[PRODUCER].node, sim->now, producer, sim_journal_batch(0, RECORDS).records, RECORDS);
	run(world, 100 + (msec)rng_below(&world->rng, 500));
	start_member(world, HEALTHY);
	if (world->fault == FAULT_CRASH || world->fault == FAULT_STOP)
		world->member[SUBJECT].state = world->fault == FAULT_CRASH ? MEMBER_CRASHED : MEMBER_STOPPING;
	for (enum place place = PRODUCER; world->fault == FAULT_CUT && place < PLACES; place += 2) {
		sim_cut(sim, place, SUBJECT, true);
		sim_cut(sim, SUBJECT, place, true);
	}
	run(world, TIME_LIMIT);
	sim_run_until(sim, sim->now + LONG_JOB);
	sim_turn(sim, &sim->node[SUBJECT]);
}

static const char *judge(const struct world *world)
{
	if (world->failure != NULL)
		return world->failure;
	for (uint64_t offset = 0; offset < RECORDS; offset++)
		if (world->is_dead[offset] != (world->has_failed[offset] || offset == world->poison))
			return world->is_dead[offset] ? "a record uses an attempt without a failure"
						      : "a failure uses no attempt";
	return is_finished(world) ? NULL : "a record is never finished";
}

static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct world world = {.fault = (enum fault)(seed % FAULTS)};
	struct sim_options options = sim_defaults;

	options.seed = seed;
	options.places = PLACES;
	options.check_every = 16;
	options.log = is_verbose ? stdout : NULL;
	rng_init(&world.rng, seed);
	world.count = count;
	world.slots = 1 + rng_below(&world.rng, SLOTS_MAX);
	world.room = world.slots + 1 + rng_below(&world.rng, 30);
	world.poison = world.fault == FAULT_POISON ? rng_below(&world.rng, RECORDS) : UINT64_MAX;
	world.sim = sim_new(&options);
	world.sim->program = turn;
	world.sim->observer = &world;
	play(&world);
	for (enum place place = PRODUCER; place < PLACES; place++)
		prefetch_fini(&world.member[place].prefetch);
	sim_free(world.sim);
	return judge(&world);
}

static const struct seed_runner runner = {run_seed, 100, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "prefetch_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
