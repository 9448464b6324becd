/*
 * pipeline_test.c - the write pipeline on guest nodes, against a replicated log on whole nodes with faults.
 *
 *     pipeline_test [--first N] [--seeds N] [--stop] [--verbose]
 *
 * Each writer runs one load after another, as a chain or as a unit. It retries at a random member whenever the pipeline allows
 * that, so no other guard hides a wrong decision. Some loads are cancelled with writes in flight. Some imitate an older member,
 * which has no chains and may refuse a single write. At the end, the ranges that each load reported are compared with the log.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/group/write_pipeline.h"
#include "tests/sim/log_cluster.h"
#include "tests/sim/seed_runner.h"

#define SEEDS 24
#define WRITERS 3
#define LOADS_MAX 512
#define WRITES_MAX 12        /* in one load */
#define SILENCE_MAX 5000     /* msec until a writer closes a silent link */

enum pipeline_counter { CHAINS, UNITS, REFUSALS, RETRIES, UNSAFE_RETRIES, CANCELLATIONS, UNKNOWN_RANGES, GAPS, COUNTERS };

static const char *const counter_name[COUNTERS] = {"complete chains", "complete units", "refusals by members", "retries",
	"unsafe retries prevented", "cancellations in flight", "unknown ranges", "stored ranges after a gap"};

struct simulated_load {
	enum { LOAD_CHAIN, LOAD_UNIT, LOAD_OLDER_MEMBER, LOAD_KINDS } kind;
	msec began_at;
	size_t writes, added;
	uint64_t lines;                  /* of input in each write */
	uint64_t applied_at[WRITES_MAX]; /* positions; 0: not applied */
	enum write_outcome reported[WRITES_MAX];
};

struct simulated_writer {
	struct pipeline_world *world;
	struct sim_node *node;
	struct sim_event timer;
	struct simulated_load *load; /* NULL: between two loads */
	struct write_pipeline pipeline;
	struct client *link;         /* NULL: none */
	uint64_t ticket;
	uint64_t busy_ticket;        /* of a write whose injected refusal is still to arrive; 0: none */
	msec heard_at;
	bool is_done;                /* a load that began after the faults is complete */
};

struct pipeline_world {
	struct log_cluster cluster;
	struct simulated_writer writer[WRITERS];
	struct simulated_load load[LOADS_MAX];
	size_t loads;
	uint64_t *count;
};

/* ---- writers ---- */

static void open_link(struct simulated_writer *writer, msec now)
{
	const struct log_cluster *cluster = &writer->world->cluster;
	size_t place = (size_t)log_cluster_draw(&writer->world->cluster, cluster->members);

	writer->link = node_client(writer->node->node, now,
		&(struct client_options){.group = cluster->group, .key = log_cluster_key()},
		&(struct dial){.peer = cluster->sim->node[place].identity.public_key,
			.count = 1,
			.address = {sim_address(place)}});
	writer->heard_at = now;
}

static void close_link(struct simulated_writer *writer)
{
	if (writer->link)
		node_client_free(writer->node->node, writer->link);
	writer->link = NULL;
}

static void begin_load(struct simulated_writer *writer, msec now)
{
	struct pipeline_world *world = writer->world;
	struct simulated_load *load = &world->load[world->loads++];

	ASSERT(world->loads <= LOADS_MAX);
	load->kind = (unsigned)log_cluster_draw(&world->cluster, LOAD_KINDS);
	load->began_at = now;
	load->writes = 1 + (size_t)log_cluster_draw(&world->cluster, WRITES_MAX);
	load->lines = load->kind == LOAD_UNIT ? 1 : 1 + log_cluster_draw(&world->cluster, 3);
	writer->load = load;
	write_pipeline_init(&writer->pipeline, load->kind == LOAD_UNIT ? PIPELINE_UNIT : PIPELINE_CHAIN);
}

/* Records what the program would report. */
static void end_load(struct simulated_writer *writer)
{
	struct simulated_load *load = writer->load;
	struct queue ranges = {0};
	struct write_range range;
	uint64_t line = 1;

	write_pipeline_ranges(&writer->pipeline, &ranges);
	while (queue_take(&ranges, &range, sizeof range)) {
		log_cluster_expect(&writer->world->cluster, range.first == line, "the ranges are not consecutive");
		for (; line <= range.last; line++)
			load->reported[(line - 1) / load->lines] = range.outcome;
		writer->world->count[UNKNOWN_RANGES] += range.outcome == WRITE_UNKNOWN;
		writer->world->count[GAPS] += range.outcome == WRITE_STORED && range.first > 1;
	}
	log_cluster_expect(&writer->world->cluster, line - 1 == load->added * load->lines, "the ranges do not cover the input");
	queue_fini(&ranges);
	write_pipeline_fini(&writer->pipeline);
	close_link(writer);
	writer->load = NULL;
	writer->busy_ticket = 0;
}

/* Input may also arrive after a failure, as the last batch of `load` does. A command is the index of its load and its own. */
static void read_input(struct simulated_writer *writer)
{
	struct simulated_load *load = writer->load;
	uint64_t burst = load->kind == LOAD_UNIT ? WRITES_MAX : log_cluster_draw(&writer->world->cluster, 4);

	for (; burst > 0 && load->added < load->writes; burst--, load->added++) {
		size_t command[] = {(size_t)(load - writer->world->load), load->added};

		write_pipeline_add(&writer->pipeline, load->added * load->lines + 1, (load->added + 1) * load->lines,
			load->lines, bytes_of(command, sizeof command));
	}
}

static void send_queued(struct simulated_writer *writer)
{
	bool is_older = writer->load->kind == LOAD_OLDER_MEMBER;
	struct client_request request;

	while (write_pipeline_next(&writer->pipeline, &request)) {
		request.ticket = ++writer->ticket;
		request.is_chained &= !is_older;
		if (is_older && writer->busy_ticket == 0 && log_cluster_draw(&writer->world->cluster, 8) == 0)
			writer->busy_ticket = request.ticket;
		else if (node_client_ask(writer->node->node, writer->link, &request) != OK)
			return;
		write_pipeline_sent(&writer->pipeline, request.ticket);
	}
}

static void advance_load(struct simulated_writer *writer, msec now)
{
	struct write_pipeline *pipeline = &writer->pipeline;
	uint64_t *count = writer->world->count;

	if (writer->busy_ticket != 0)
		write_pipeline_on_result(pipeline, writer->busy_ticket, ERROR_BUSY);
	writer->busy_ticket = 0;
	read_input(writer);
	if (write_pipeline_is_stopped(pipeline) && write_pipeline_can_retry(pipeline)) {
		count[RETRIES]++;
		close_link(writer);
		write_pipeline_rewind(pipeline);
	} else if (write_pipeline_is_stopped(pipeline)) {
		count[UNSAFE_RETRIES]++;
		end_load(writer);
	} else if (write_pipeline_is_empty(pipeline) && writer->load->added == writer->load->writes) {
		count[writer->load->kind == LOAD_UNIT ? UNITS : CHAINS]++;
		writer->is_done = writer->load->began_at >= LOG_CLUSTER_FAULTS_UNTIL;
		end_load(writer);
	} else if (log_cluster_draw(&writer->world->cluster, 100) == 0) {
		count[CANCELLATIONS] += pipeline->in_flight > 0;
		end_load(writer);
	} else if (!writer->link) {
		open_link(writer, now);
	} else if (now >= writer->heard_at + SILENCE_MAX || log_cluster_draw(&writer->world->cluster, 50) == 0) {
		node_client_hang_up(writer->node->node, writer->link);
	} else {
		send_queued(writer);
	}
}

static void on_timer(struct sim *sim, void *subject)
{
	struct simulated_writer *writer = subject;

	if (!writer->load)
		begin_load(writer, sim->now);
	advance_load(writer, sim->now);
	sim_turn(sim, writer->node);
	if (!writer->is_done)
		sim_at(sim, &writer->timer,
			sim->now + (writer->load ? 1 + (msec)log_cluster_draw(&writer->world->cluster, 200) : 500));
}

static void on_client_fact(struct simulated_writer *writer, msec now, const struct client_fact *fact)
{
	writer->heard_at = now;
	if (fact->kind == CLIENT_DOWN)
		close_link(writer);
	if (fact->kind != CLIENT_RESULT)
		return;
	writer->world->count[REFUSALS] += fact->message && fact->reason == ERROR_NOT_LEADER;
	write_pipeline_on_result(&writer->pipeline, fact->ticket, fact->reason);
}

/* ---- the oracle ---- */

static void on_applied(struct pipeline_world *world, const struct group_fact *fact)
{
	size_t command[2];
	uint64_t *position;

	ASSERT(blob_size(fact->bytes) == sizeof command);
	memcpy(command, blob_bytes(fact->bytes).data, sizeof command);
	position = &world->load[command[0]].applied_at[command[1]];
	log_cluster_expect(&world->cluster, *position == 0 || *position == fact->position, "a write was applied twice");
	*position = fact->position;
}

static void check_load(struct pipeline_world *world, const struct simulated_load *load)
{
	uint64_t previous = 0;
	bool has_refusal = false;

	for (size_t i = 0; i < load->writes; i++) {
		uint64_t position = load->applied_at[i];

		has_refusal |= load->reported[i] == WRITE_REFUSED;
		log_cluster_expect(&world->cluster, load->kind != LOAD_UNIT || (position == 0) == (load->applied_at[0] == 0),
			"a unit was applied in part");
		if (position == 0) {
			log_cluster_expect(&world->cluster, load->reported[i] != WRITE_STORED,
				"a write that was reported as stored is not in the log");
			continue;
		}
		log_cluster_expect(&world->cluster, load->reported[i] != WRITE_REFUSED,
			"a write that was reported as refused is in the log");
		log_cluster_expect(&world->cluster, position > previous, "the writes of a load were applied out of order");
		log_cluster_expect(&world->cluster, load->kind == LOAD_OLDER_MEMBER || !has_refusal,
			"a write was applied after a refused one");
		previous = position;
	}
}

/* ---- a run ---- */

static void on_fact(struct sim *sim, struct sim_node *node, const struct node_fact *fact)
{
	struct pipeline_world *world = sim->observer;

	if (fact->kind == NODE_CLIENT)
		on_client_fact(&world->writer[node->place - world->cluster.members], sim->now, &fact->client_fact);
	else if (fact->kind == NODE_GROUP && fact->group_fact.kind == GROUP_APPLIED)
		on_applied(world, &fact->group_fact);
	else if (fact->kind == NODE_GROUP_PERSIST)
		log_cluster_persist(&world->cluster, node, fact);
}

static void play(struct pipeline_world *world)
{
	struct sim *sim = world->cluster.sim;

	log_cluster_repair(&world->cluster);
	sim_run_until(sim, LOG_CLUSTER_FAULTS_FROM);
	for (size_t i = 0; i < WRITERS; i++) {
		struct simulated_writer *writer = &world->writer[i];

		*writer = (struct simulated_writer){.world = world,
			.node = &sim->node[world->cluster.members + i],
			.timer = {.happen = on_timer, .subject = writer}};
		writer->node->is_guest = true;
		sim_start(sim, writer->node->place, false);
		sim_at(sim, &writer->timer, sim->now);
	}
	while (sim->now < LOG_CLUSTER_FAULTS_UNTIL) {
		sim_run_until(sim,
			msec_min(sim->now + 200 + (msec)log_cluster_draw(&world->cluster, 3000), LOG_CLUSTER_FAULTS_UNTIL));
		log_cluster_cause_fault(&world->cluster, LOG_CLUSTER_FAULTS_UNTIL);
	}
	log_cluster_repair(&world->cluster);
	for (struct simulated_writer *writer = world->writer; writer < world->writer + WRITERS; writer++) {
		log_cluster_await(&world->cluster, &writer->is_done);
		sim_cancel(sim, &writer->timer);
		if (writer->load)
			end_load(writer);
	}
	sim_run_until(sim, sim->now + 2000);
	for (size_t i = 0; i < world->loads; i++)
		check_load(world, &world->load[i]);
}

/* Returns the violated check, or NULL. */
static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct pipeline_world *world = memory_new(sizeof *world);
	struct log_cluster *cluster = &world->cluster;
	const char *failure;

	world->count = count;
	log_cluster_open(cluster, seed, WRITERS, is_verbose);
	cluster->sim->fact = on_fact;
	cluster->sim->observer = world;
	play(world);
	failure = log_cluster_close(cluster);
	memory_free(world);
	return failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "pipeline_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
