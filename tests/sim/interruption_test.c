/*
 * interruption_test.c - timers, crashes, rewinds and damage interrupt publishers and consumers on whole nodes.
 *
 * Each seed plays one scenario with random sizes and times. Work in progress must survive, and every loss must be reported.
 */
#include <errno.h>
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "core/base/minmax.h"
#include "client/publish/publisher.h"
#include "streams/protocol/rewind.h"
#include "client/consume/solo.h"
#include "tests/sim/seed_runner.h"
#include "tests/sim/sim.h"
#include "tests/sim/sim_journal.h"

#define STREAM "jobs"
#define RECORDS UINT64_C(12) /* of each source */
#define ROOM_MAX 4
#define STEP 50 /* msec, as are the next three */
#define LINGER 5000
#define MAX_STALL 20000
#define TIME_LIMIT 200000

enum place { FIRST_SOURCE, SECOND_SOURCE, READER, PLACES };
enum counter { CRASHES, RESTARTS, RETURNS, PAUSES, STALLS, WHOLE, SPLIT, REFUSALS, SKIPS, GAPS, DELETIONS, COUNTERS };

static const char *const counter_name[COUNTERS] = {"member crashes", "producer restarts", "returned records", "awaited pauses",
	"stalls", "completed records", "split records", "refused rewinds", "skipping rewinds", "reported gaps",
	"deleted segments"};

struct site {
	struct sim_journal journal; /* first, so that a pointer to it is one to the site */
	struct spool_journal_ops journal_ops;
	struct world *world;
	struct publisher publisher;
	uint64_t next, end; /* numbers of the input */
	msec rest_at; /* the input ends inside one more record, whose rest arrives then; 0: it does not */
	bool is_running, is_input_invalid, has_command;
	struct group_change command;
	struct spool_notice notice;
	struct range damaged; /* offsets */
	uint64_t unnoted_damage, damage_offset;
	enum publisher_cause cause;
	struct stream_outcome outcome;
};

struct running_job {
	link_id link;
	uint64_t offset, number;
	msec ends_at;
};

struct reader {
	struct running_job job[ROOM_MAX];
	size_t jobs;
	struct solo solo;
	link_id refused[READER], ended;
	bool has_crashed, has_end;
};

struct world {
	struct sim *sim;
	struct rng rng;
	uint64_t *count;
	struct site site[READER];
	struct reader reader;
	struct consumer_options options;
	uint64_t tries_max, poison, missed;
	msec paused_until, deadline;
	bool allows_pauses;
	bool is_done[READER * RECORDS], has_failed[READER * RECORDS];
};

static const struct id group = {{1}};

static uint64_t below(struct world *world, uint64_t bound)
{
	return rng_below(&world->rng, bound);
}

/* ---- sources ---- */

static bool next_command(void *self, struct group_change *out)
{
	struct site *site = self;
	bool has_command = site->has_command;

	*out = site->command;
	site->has_command = false;
	return has_command;
}

static bool next_damage(void *self, uint64_t *first, uint64_t *count)
{
	struct site *site = self;

	*first = site->damage_offset;
	*count = site->unnoted_damage;
	site->unnoted_damage = 0;
	return *count > 0;
}

/* Supplies one record at a time. */
static bool next_read(void *self, struct supply *out)
{
	struct site *site = self;
	uint64_t offset;

	if (!queue_take(&site->journal.answers, &offset, sizeof offset))
		return false;
	*out = (struct supply){.count = 1, .sequence = offset};
	if (offset < site->damaged.first || offset >= site->damaged.end)
		out->blob = sim_journal_batch(site->journal.number[offset], 1).records;
	return true;
}

static bool take_rest(void *self, struct spool_batch *out)
{
	struct site *site = self;

	if (site->rest_at > 0 && site->world->sim->now >= site->rest_at) {
		site->rest_at = 0;
		site->end++;
	}
	if (site->next == site->end)
		return false;
	*out = sim_journal_batch(site->next++, 1);
	return true;
}

static bool is_exhausted(void *self)
{
	const struct site *site = self;

	return site->next == site->end && site->rest_at == 0;
}

static enum publisher_fed feed(void *self, msec now)
{
	struct site *site = self;
	struct spool_batch batch;

	while (input_gate_admits(&site->publisher.input, now) > 0 && take_rest(site, &batch))
		publisher_write(&site->publisher, now, batch);
	if (is_exhausted(site) && site->is_input_invalid)
		publisher_fail(&site->publisher, now, PUBLISHER_BAD_INPUT);
	return is_exhausted(site) ? PUBLISHER_FED_ALL : PUBLISHER_FED_SOME;
}

static enum publisher_input input(void *self)
{
	return ((struct site *)self)->rest_at > 0 ? PUBLISHER_INPUT_INCOMPLETE : PUBLISHER_INPUT_EMPTY;
}

static bool is_flushed(void *self)
{
	(void)self;
	return true;
}

/* Every step has a turn. */
static void notify(void *self, msec now, enum publisher_event event)
{
	(void)self;
	(void)now;
	(void)event;
}

static void on_notice(void *self, struct spool_notice notice)
{
	((struct site *)self)->notice = notice;
}

static void pull_facts(void *self)
{
	struct site *site = self;
	struct node_fact fact;

	while (node_next_fact(site->publisher.spool.node, &fact)) {
		if (fact.kind != NODE_STREAM)
			continue;
		if (fact.stream.kind == PRODUCER_KEPT)
			site->world->has_failed[site->journal.number[fact.stream.sequence]] = true;
		publisher_on_fact(&site->publisher, site->world->sim->now, &fact.stream);
		blob_drop(fact.stream.message);
	}
}

static bool sync_dead_letters(void *self, uint64_t *ticket)
{
	(void)self;
	*ticket = 0;
	return true;
}

static void start_source(struct world *world, enum place place, size_t consumers_min)
{
	static const struct publisher_ops ops = {.feed = feed,
		.input = input,
		.is_exhausted = is_exhausted,
		.is_flushed = is_flushed,
		.notify = notify,
		.pull_facts = pull_facts,
		.take_rest = take_rest,
		.sync_dead_letters = sync_dead_letters};
	struct sim *sim = world->sim;
	struct site *site = &world->site[place];
	struct past past = sim_journal_open(&site->journal);
	struct spool spool = {.ops = &site->journal_ops, .journal = site, .notify = on_notice, .listener = site};

	if (sim->node[place].node)
		sim_crash(sim, place, false);
	sim_start(sim, place, true);
	spool.node = sim->node[place].node;
	spool.producer = node_produce(spool.node, sim->now, STREAM,
		&(struct producer_options){.max_stall = MAX_STALL,
			.linger = LINGER,
			.is_linger_default = true,
			.allows_pauses = world->allows_pauses,
			.tries_max = world->tries_max,
			.keep = 1 << 20,
			.past = &past,
			.stores_groups = true});
	publisher_init(&site->publisher, sim->now,
		&(struct publisher_options){.ops = &ops,
			.self = site,
			.consumers_min = consumers_min,
			.wait = MSEC_NEVER,
			.linger = LINGER,
			.deadline = world->deadline},
		spool);
	site->is_running = true;
}

static void close_source(struct site *site, enum publisher_cause cause)
{
	struct publisher *publisher = &site->publisher;
	struct publisher_closed closed = publisher_close(publisher, site->world->sim->now, cause);

	site->cause = closed.cause;
	site->outcome = producer_outcome(publisher->spool.producer, closed.unwritten);
	site->is_running = false;
	node_stop_producing(publisher->spool.node, site->world->sim->now, publisher->spool.producer);
	publisher_fini(publisher);
}

/* ---- the consumer ---- */

static void on_batch(struct world *world, struct node *node, const struct streams_fact *fact)
{
	struct reader *reader = &world->reader;
	bool is_admitted = solo_admit(&reader->solo, fact, reader->jobs == 0);
	struct bytes rest = fact->records, record;

	for (uint64_t offset = fact->sequence; records_next(&rest, &record); offset++) {
		uint64_t number = bytes_get_be32(record.data);
		msec duration = number == world->poison ? 300 : 100 + (msec)below(world, 900);

		if (world->options.room == 0) {
			world->is_done[number] = true;
			reader->job[0] = (struct running_job){.link = fact->link, .offset = offset + 1};
		} else if (is_admitted && reader->jobs < world->options.room) {
			reader->job[reader->jobs++] = (struct running_job){fact->link, offset, number,
				world->sim->now + duration};
		} else {
			world->count[RETURNS]++;
			reader->refused[number / RECORDS] = fact->link;
			node_done(node, fact->link, offset, TASK_NOT_STARTED);
		}
	}
	node_consumed(node, fact->link, blob_size(fact->message));
}

static void work(struct world *world, struct node *node)
{
	struct reader *reader = &world->reader;

	for (size_t i = reader->jobs; i-- > 0;) {
		struct running_job job = reader->job[i];

		reader->has_crashed |= world->sim->now >= job.ends_at && job.number == world->poison;
		if (world->sim->now < job.ends_at || reader->has_crashed)
			continue;
		world->is_done[job.number] = true;
		reader->job[i] = reader->job[--reader->jobs];
		node_done(node, job.link, job.offset, TASK_DONE);
	}
	solo_turn(&reader->solo, world->sim->now, reader->jobs == 0);
	for (link_id *link = reader->refused; link < reader->refused + READER && reader->jobs < world->options.room; link++) {
		if (*link != 0 && solo_may_request(&reader->solo, *link)) {
			node_request(node, *link);
			*link = 0;
		}
	}
	if (world->options.room == 0 && reader->job[0].link != 0) {
		node_taken(node, reader->job[0].link, reader->job[0].offset);
		reader->job[0].link = 0;
	}
	if (reader->ended != 0)
		node_acknowledge(node, reader->ended);
	reader->ended = 0;
}

static void start_reader(struct world *world)
{
	struct sim *sim = world->sim;

	world->reader = (struct reader){.jobs = 0};
	sim_start(sim, READER, false);
	(void)node_consume(sim->node[READER].node, sim->now, STREAM, &world->options);
	for (size_t place = 0; place < READER; place++)
		if (world->site[place].is_running)
			sim_bootstrap(sim, READER, place);
}

/* ---- running ---- */

static bool turn(struct sim *sim, struct sim_node *node)
{
	struct world *world = sim->observer;
	struct node_fact fact;

	if (node->place != READER && world->site[node->place].is_running) {
		struct site *site = &world->site[node->place];

		pull_facts(site);
		sim_journal_work(&site->journal);
		if (!publisher_turn(&site->publisher, sim->now))
			close_source(site, site->publisher.cause);
		return false;
	}
	while (node_next_fact(node->node, &fact)) {
		if (fact.kind != NODE_STREAM)
			continue;
		if (fact.stream.kind == CONSUMER_BATCH)
			on_batch(world, node->node, &fact.stream);
		if (fact.stream.kind == CONSUMER_ENDED)
			world->reader.ended = fact.stream.link;
		world->reader.has_end |= fact.stream.kind == CONSUMER_ENDED;
		world->missed += fact.stream.kind == CONSUMER_GAP ? fact.stream.count : fact.stream.missed;
		blob_drop(fact.stream.message);
	}
	if (node->place == READER && sim->now >= world->paused_until)
		work(world, node->node);
	return false;
}

/* Runs until this time, until every source has closed, or until the consumer crashes. */
static void run(struct world *world, msec until)
{
	struct sim *sim = world->sim;

	while (sim->now < until && !world->reader.has_crashed && (world->site[0].is_running || world->site[1].is_running)) {
		sim_run_until(sim, sim->now + STEP);
		for (size_t place = 0; place < PLACES; place++)
			if (sim->node[place].node)
				sim_turn(sim, &sim->node[place]);
	}
}

static uint64_t count_done(const struct world *world)
{
	uint64_t count = 0;

	for (size_t number = 0; number < READER * RECORDS; number++)
		count += world->is_done[number];
	return count;
}

static void join_group(struct world *world)
{
	world->options.crew = group;
	world->options.room = 1 + below(world, ROOM_MAX);
	world->options.runs_commands = true;
}

/* ---- scenarios: each returns NULL, or what failed ---- */

static const char *poison_job(struct world *world)
{
	uint64_t sources = 1 + below(world, 2);
	bool restarts = below(world, 2) == 0;

	join_group(world);
	/* With two producers, a crash also costs an attempt of a lone record that the member was about to return. */
	world->options.room = u64_max(world->options.room, sources);
	world->tries_max = sources + below(world, 2);
	world->poison = below(world, RECORDS);
	for (enum place place = FIRST_SOURCE; place < sources; place++)
		start_source(world, place, 0);
	for (;;) {
		start_reader(world);
		run(world, TIME_LIMIT);
		if (!world->reader.has_crashed)
			break;
		world->count[CRASHES]++;
		sim_crash(world->sim, READER, false);
		sim_run_until(world->sim, world->sim->now + 2000);
		if (restarts && world->site->is_running) {
			world->count[RESTARTS]++;
			close_source(world->site, PUBLISHER_STOPPED);
			start_source(world, FIRST_SOURCE, 0);
		}
	}
	for (uint64_t number = 0; number < sources * RECORDS; number++)
		if (world->has_failed[number] != (number == world->poison))
			return number == world->poison ? "the poison job has not failed" : "a good job has failed";
	if (world->site->outcome.kept != 1)
		return "the journal does not keep the poison job";
	return count_done(world) == sources * RECORDS - 1 ? NULL : "a good job is not done";
}

static const char *paused_consumer(struct world *world)
{
	struct site *site = world->site;
	bool stalls = below(world, 3) == 0;

	site->is_input_invalid = below(world, 2) == 0;
	world->paused_until = stalls ? MSEC_NEVER : world->sim->now + LINGER + (msec)below(world, MAX_STALL - LINGER);
	world->count[stalls ? STALLS : PAUSES]++;
	start_source(world, FIRST_SOURCE, 1);
	start_reader(world);
	run(world, world->sim->now + (msec)2 * MAX_STALL);
	if (site->is_running)
		return "the producer waits beyond the stall limit";
	if (stalls)
		return site->outcome.verdict != VERDICT_COMPLETE ? NULL : "a stalled consumer is not reported";
	return site->outcome.verdict == VERDICT_COMPLETE ? NULL : "the default linger cuts off a connected consumer";
}

static const char *long_pause(struct world *world)
{
	struct site *site = world->site;
	bool freezes = below(world, 3) == 0;

	world->allows_pauses = true;
	site->is_input_invalid = below(world, 2) == 0;
	world->paused_until = MSEC_NEVER;
	world->count[freezes ? STALLS : PAUSES]++;
	start_source(world, FIRST_SOURCE, 1);
	start_reader(world);
	run(world, world->sim->now + (msec)2 * MAX_STALL + (msec)below(world, MAX_STALL));
	if (!site->is_running)
		return "the producer does not wait for its only consumer";
	if (freezes)
		sim_pause(world->sim, READER, TIME_LIMIT);
	else
		world->paused_until = 0;
	run(world, world->sim->now + (msec)2 * MAX_STALL);
	if (site->is_running)
		return "the producer waits for a consumer that has finished or is frozen";
	return (site->outcome.verdict == VERDICT_COMPLETE) != freezes ? NULL : "the verdict after a pause is wrong";
}

static const char *timeout_inside_record(struct world *world)
{
	struct site *site = world->site;
	bool is_late = below(world, 3) == 0;

	world->deadline = world->sim->now + 200 + (msec)below(world, 2000);
	site->rest_at = is_late ? MSEC_NEVER : world->deadline + (msec)below(world, PUBLISHER_FINISH_WITHIN);
	world->count[is_late ? SPLIT : WHOLE]++;
	start_source(world, FIRST_SOURCE, 0);
	run(world, msec_min(site->rest_at, world->deadline + PUBLISHER_FINISH_WITHIN) + STEP);
	if (site->is_running || site->cause != PUBLISHER_TIMED_OUT)
		return "the timeout does not stop the producer in time";
	return site->journal.synced == RECORDS + !is_late ? NULL : "the timeout splits a record";
}

static const char *rewound_group(struct world *world)
{
	struct site *site = world->site;

	join_group(world);
	world->paused_until = MSEC_NEVER;
	start_source(world, FIRST_SOURCE, 1);
	start_reader(world);
	run(world, world->sim->now + 3000);
	close_source(site, PUBLISHER_STOPPED);
	sim_crash(world->sim, READER, false);
	site->command = (struct group_change){.name = group, .offset = 1 + below(world, 2 * RECORDS)};
	site->has_command = true;
	struct rewind_effect predicted = rewind_check_stored(buffer_bytes(&site->journal.offsets), (struct range){0, RECORDS},
		&site->command, 1);
	bool is_past_end = site->command.offset > RECORDS;
	world->count[is_past_end ? REFUSALS : SKIPS]++;
	world->paused_until = 0;
	start_source(world, FIRST_SOURCE, 1);
	start_reader(world);
	run(world, TIME_LIMIT);
	if (predicted.is_past_end != is_past_end ||
		site->notice.kind != (is_past_end ? SPOOL_NOTICE_PAST_END : SPOOL_NOTICE_SKIPPED))
		return "a rewind is not reported";
	uint64_t skipped = RECORDS - count_done(world);
	return skipped == predicted.skipped && skipped == site->notice.records ? NULL : "skipped records are miscounted";
}

static const char *damaged_records(struct world *world)
{
	struct site *site = world->site;
	uint64_t count = 1 + below(world, 4), where = below(world, 4);

	start_source(world, FIRST_SOURCE, 0);
	run(world, TIME_LIMIT);
	site->unnoted_damage = count;
	site->damage_offset = (const uint64_t[]){0, 3, RECORDS - count, UINT64_MAX}[where];
	if (site->damage_offset != UINT64_MAX)
		site->damaged = (struct range){site->damage_offset, site->damage_offset + count};
	if (below(world, 3) == 0)
		join_group(world);
	else if (below(world, 2) == 0)
		world->options.to.kind = LIMIT_END;
	start_source(world, FIRST_SOURCE, 1);
	run(world, world->sim->now + 1000);
	start_reader(world);
	run(world, world->sim->now + MAX_STALL);
	world->count[GAPS] += world->missed > 0;
	if (count_done(world) != RECORDS - (site->damaged.end - site->damaged.first))
		return "intact records are not delivered";
	return world->missed == count ? NULL : "the consumer does not see the damage";
}

/* The journal notices the deletion at a write, or only when it closes. */
static const char *deleted_segment(struct world *world)
{
	struct site *site = world->site;

	world->count[DELETIONS]++;
	start_source(world, FIRST_SOURCE, 0);
	run(world, world->sim->now + 1000);
	site->journal.error = ENOENT;
	if (below(world, 2) == 0)
		close_source(site, PUBLISHER_DONE);
	run(world, TIME_LIMIT);
	return site->cause == PUBLISHER_IO_ERROR && site->notice.error == ENOENT ? NULL : "a deleted segment is not an error";
}

static const char *empty_input(struct world *world)
{
	struct site *site = world->site;

	site->end = site->next;
	start_source(world, FIRST_SOURCE, 0);
	run(world, world->sim->now + (msec)below(world, 500));
	start_reader(world);
	run(world, world->sim->now + LINGER);
	return world->reader.has_end && !site->is_running ? NULL : "an empty stream ends before a consumer can find it";
}

static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	static const char *(*const scenario[])(struct world *) = {poison_job, paused_consumer, timeout_inside_record,
		poison_job, rewound_group, damaged_records, deleted_segment, empty_input, long_pause};
	struct world world = {.poison = UINT64_MAX, .deadline = MSEC_NEVER, .options.record_max = RECORD_MAX};
	struct sim_options options = sim_defaults;

	options.seed = seed;
	options.places = PLACES;
	options.check_every = 16;
	options.log = is_verbose ? stdout : NULL;
	rng_init(&world.rng, seed);
	world.count = count;
	world.sim = sim_new(&options);
	world.sim->program = turn;
	world.sim->observer = &world;
	for (size_t place = 0; place < READER; place++) {
		struct site *site = &world.site[place];

		*site = (struct site){.journal.capacity = 1 << 30,
			.journal_ops = sim_journal_ops,
			.world = &world,
			.next = place * RECORDS,
			.end = (place + 1) * RECORDS};
		site->journal_ops.next_command = next_command;
		site->journal_ops.next_damage = next_damage;
		site->journal_ops.next_read = next_read;
	}
	const char *failure = scenario[seed % (sizeof scenario / sizeof scenario[0])](&world);
	for (struct site *site = world.site; site < world.site + READER; site++) {
		if (site->is_running)
			close_source(site, PUBLISHER_STOPPED);
		sim_journal_fini(&site->journal);
	}
	sim_free(world.sim);
	return failure;
}

static const struct seed_runner runner = {run_seed, 180, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "interruption_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
