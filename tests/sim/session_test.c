/*
 * session_test.c - clients that own a session, against a replicated log on whole nodes with faults.
 *
 *     session_test [--first N] [--seeds N] [--stop] [--verbose]
 *
 * Each writer runs one load after another through the group client, as `load` and `propose -` do. README.md lists the checks.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/group/group_client.h"
#include "client/group/write_pipeline.h"
#include "consensus/member/group_internal.h"
#include "consensus/member/group_role.h"
#include "tests/sim/log_cluster.h"
#include "tests/sim/seed_runner.h"

#define SEEDS 25
#define OUTAGE_WAIT 20000 /* msec */
#define WRITERS 3
#define WRITES_MAX 32768
#define LOAD_MAX 40         /* writes */

enum session_counter { STORED, MOVES, EXPIRIES, RETRIES, FAILED_LOADS, COUNTERS };

static const char *const counter_name[COUNTERS] = {"stored writes", "failovers with writes in flight", "expired sessions",
	"retries", "failed loads"};

enum session_scenario {
	SCENARIO_ROLLING, /* one member at a time crashes and restarts; clients do not wait */
	SCENARIO_PATIENT, /* any fault; clients wait indefinitely */
	SCENARIO_EXPIRY,  /* sessions also expire, and clients give up */
	SCENARIO_OUTAGE,  /* all members crash, again and again; clients wait for OUTAGE_WAIT */
	SCENARIO_DRAIN,   /* one member at a time is read-only; clients do not wait */
	SCENARIOS
};

struct session_writer {
	struct session_world *world;
	struct sim_node *node;
	struct sim_event timer;
	struct catalog_fetch fetch;
	struct group_client client;
	struct write_pipeline pipeline;
	uint64_t base, added, writes; /* the load has the numbers base + 1 to base + writes */
	msec input_at;
	bool has_failed, is_done;
};

struct session_world {
	struct log_cluster cluster;
	enum session_scenario scenario;
	struct session_writer writer[WRITERS];
	struct {
		uint64_t position;        /* 0: not applied */
		enum { FOLLOWS_NONE, FOLLOWS_IN_CHAIN, FOLLOWS_IN_UNIT } follows;
		enum write_outcome reported;
	} write[WRITES_MAX];
	uint64_t numbers, applied;
	uint64_t *count;
};

/* ---- writers ---- */

static void start_client(struct session_writer *writer)
{
	struct sim *sim = writer->world->cluster.sim;
	msec wait = writer->world->scenario == SCENARIO_PATIENT ? MSEC_NEVER
		: writer->world->scenario == SCENARIO_OUTAGE    ? OUTAGE_WAIT
								: 0;

	group_client_fini(&writer->client);
	sim_crash(sim, writer->node->place, false);
	sim_start(sim, writer->node->place, false);
	writer->fetch = (struct catalog_fetch){.node = writer->node->node, .started_at = sim->now, .retry_until = wait};
	group_client_init(&writer->client, &writer->fetch,
		&(struct group_client_options){.query = {.kind = "group", .name = "log"},
			.key = log_cluster_key(),
			.waiting = WAITS_WHILE_RESPONSIVE,
			.wait = wait,
			.writes = true,
			.has_session = true});
	writer->has_failed = false;
}

/* Records what the program would report, and begins the next load. */
static void next_load(struct session_writer *writer)
{
	struct session_world *world = writer->world;
	struct queue ranges = {0};
	struct write_range range;

	write_pipeline_ranges(&writer->pipeline, &ranges);
	while (queue_take(&ranges, &range, sizeof range))
		for (uint64_t line = range.first; line <= range.last; line++)
			world->write[writer->base + line].reported = range.outcome;
	queue_fini(&ranges);
	write_pipeline_fini(&writer->pipeline);
	write_pipeline_init(&writer->pipeline, log_cluster_draw(&world->cluster, 4) == 0 ? PIPELINE_UNIT : PIPELINE_CHAIN);
	writer->base = world->numbers;
	writer->added = 0;
	writer->writes = 1 + log_cluster_draw(&world->cluster, LOAD_MAX);
	world->numbers += writer->writes;
	ASSERT(world->numbers < WRITES_MAX);
}

static void read_input(struct session_writer *writer, msec now)
{
	bool is_unit = writer->pipeline.mode == PIPELINE_UNIT;

	for (uint64_t burst = is_unit ? LOAD_MAX : log_cluster_draw(&writer->world->cluster, 4);
		burst > 0 && writer->added < writer->writes; burst--) {
		uint64_t number = writer->base + ++writer->added;

		if (writer->added > 1)
			writer->world->write[number].follows = is_unit ? FOLLOWS_IN_UNIT : FOLLOWS_IN_CHAIN;
		write_pipeline_add(&writer->pipeline, writer->added, writer->added, 1, bytes_of(&number, sizeof number));
	}
	writer->input_at = now + 1 + (msec)log_cluster_draw(&writer->world->cluster, 100);
}

static void advance(struct session_writer *writer, msec now)
{
	struct client_request request;
	uint64_t ticket;

	if (writer->has_failed || group_client_next(&writer->client) != GROUP_CLIENT_WAIT) {
		log_cluster_expect(&writer->world->cluster, writer->world->scenario == SCENARIO_EXPIRY, "a load was aborted");
		writer->world->count[FAILED_LOADS]++;
		next_load(writer);
		start_client(writer);
	} else if (writer->added == writer->writes && write_pipeline_is_empty(&writer->pipeline)) {
		writer->is_done = now >= LOG_CLUSTER_FAULTS_UNTIL;
		next_load(writer);
	} else if (now >= writer->input_at) {
		read_input(writer, now);
	}
	while (write_pipeline_next(&writer->pipeline, &request) &&
		(ticket = group_client_send(&writer->client, now, &request)) != 0)
		write_pipeline_sent(&writer->pipeline, ticket);
}

static void on_timer(struct sim *sim, void *subject)
{
	struct session_writer *writer = subject;
	msec due;

	advance(writer, sim->now);
	group_client_tick(&writer->client, sim->now);
	if (catalog_fetch_next(&writer->fetch, sim->now) == CATALOG_FETCH_ASK_SEEDS)
		for (size_t place = 0; place < writer->world->cluster.members; place++)
			node_ask(writer->node->node, sim->now, &(struct dial){.count = 1, .address = {sim_address(place)}});
	due = msec_min(writer->input_at,
		msec_min(group_client_deadline(&writer->client), catalog_fetch_deadline(&writer->fetch)));
	if (!writer->is_done)
		sim_at(sim, &writer->timer, msec_max(due, sim->now));
	sim_turn(sim, writer->node);
}

static void on_client_fact(struct session_writer *writer, msec now, const struct client *link, struct client_fact fact)
{
	struct write_pipeline *pipeline = &writer->pipeline;
	struct session_world *world = writer->world;
	uint64_t number;

	if (!group_client_on_fact(&writer->client, now, link, &fact))
		return;
	world->count[MOVES] += fact.kind == CLIENT_UP && writer->client.in_flight > 0;
	if (fact.kind != CLIENT_RESULT)
		return;
	number = writer->base + write_pipeline_find(pipeline, fact.ticket)->range.first;
	log_cluster_expect(&world->cluster, fact.reason != OK || world->write[number].position == fact.position,
		"a result has a wrong position");
	log_cluster_expect(&world->cluster,
		fact.reason != OK || pipeline->reason != OK || number == writer->base + pipeline->settled + 1,
		"results arrived out of order");
	world->count[STORED] += fact.reason == OK;
	write_pipeline_on_result(pipeline, fact.ticket, fact.reason);
	if (!write_pipeline_is_stopped(pipeline))
		return;
	writer->has_failed = !write_pipeline_can_retry(pipeline) || !group_client_retry(&writer->client, now, pipeline->reason);
	if (!writer->has_failed)
		write_pipeline_rewind(pipeline);
	world->count[RETRIES] += !writer->has_failed;
}

static void on_writer_fact(struct session_writer *writer, msec now, const struct node_fact *fact)
{
	if (writer->has_failed || writer->is_done)
		return;
	if (fact->kind == NODE_CLIENT)
		on_client_fact(writer, now, fact->client, fact->client_fact);
	else if (fact->kind == NODE_LIST_FAILED)
		writer->has_failed = !catalog_fetch_on_failure(&writer->fetch, now, fact->reason);
	else if (fact->kind == NODE_LISTED && catalog_fetch_on_response(&writer->fetch, now, &fact->peer))
		group_client_on_catalog(&writer->client, now);
	sim_at(writer->world->cluster.sim, &writer->timer, now + (writer->has_failed ? 500 : 0));
}

/* ---- the oracle ---- */

static void on_applied(struct session_world *world, const struct group_fact *fact)
{
	uint64_t number;

	ASSERT(blob_size(fact->bytes) == sizeof number);
	memcpy(&number, blob_bytes(fact->bytes).data, sizeof number);
	/* An entry that is appended just after its session's expiry uses up its positions. */
	if (world->write[number].position == 0)
		world->write[number].position = world->scenario == SCENARIO_EXPIRY ? fact->position : ++world->applied;
	log_cluster_expect(&world->cluster, world->write[number].position == fact->position,
		"a write was applied twice, or the positions have a gap");
}

static void check_write(struct session_world *world, uint64_t number)
{
	uint64_t position = world->write[number].position, previous = world->write[number - 1].position;

	log_cluster_expect(&world->cluster, world->write[number].reported != (position == 0 ? WRITE_STORED : WRITE_REFUSED),
		"a reported outcome is false");
	if (world->write[number].follows == FOLLOWS_IN_UNIT)
		log_cluster_expect(&world->cluster, position == (previous == 0 ? 0 : previous + 1), "a unit was split");
	else if (world->write[number].follows == FOLLOWS_IN_CHAIN)
		log_cluster_expect(&world->cluster, position == 0 || (previous != 0 && previous < position),
			"a write overtook an earlier one");
}

/* ---- a run ---- */

static void on_fact(struct sim *sim, struct sim_node *node, const struct node_fact *fact)
{
	struct session_world *world = sim->observer;

	if (node->is_guest)
		on_writer_fact(&world->writer[node->place - world->cluster.members], sim->now, fact);
	else if (fact->kind == NODE_GROUP && fact->group_fact.kind == GROUP_APPLIED)
		on_applied(world, &fact->group_fact);
	else if (fact->kind == NODE_GROUP_PERSIST)
		log_cluster_persist(&world->cluster, node, fact);
}

static void expire_session(struct session_world *world, uint64_t session)
{
	for (size_t place = 0; place < world->cluster.members; place++) {
		struct group *group = world->cluster.host[place].group;

		if (group && group_leads(group)) {
			group_expire_session(group, session, UINT64_MAX);
			world->count[EXPIRIES]++;
		}
	}
}

static void prefer_for(struct log_cluster *cluster, size_t place, enum preference preference, msec span)
{
	struct sim *sim = cluster->sim;

	group_role_prefer(cluster->host[place].group, sim->now, preference);
	node_group_turn(sim->node[place].node, sim->now, &cluster->group);
	sim_turn(sim, &sim->node[place]);
	sim_run_until(sim, sim->now + span);
}

static void cause_fault(struct session_world *world)
{
	struct log_cluster *cluster = &world->cluster;
	struct session_writer *writer = &world->writer[log_cluster_draw(&world->cluster, WRITERS)];
	size_t place = (size_t)log_cluster_draw(&world->cluster, cluster->members);

	if (world->scenario == SCENARIO_DRAIN) {
		prefer_for(cluster, place, PREFER_OBSERVER, 2000);
		prefer_for(cluster, place, PREFER_NORMAL, 0);
		return;
	}
	if (world->scenario == SCENARIO_ROLLING || world->scenario == SCENARIO_OUTAGE) {
		bool is_total = world->scenario == SCENARIO_OUTAGE;

		for (size_t other = 0; other < cluster->members; other++)
			if (is_total || other == place)
				log_cluster_crash(cluster, other);
		sim_run_until(cluster->sim,
			cluster->sim->now + (is_total ? 6000 : 0) + (msec)log_cluster_draw(&world->cluster, 3000));
		log_cluster_repair(cluster);
		sim_run_until(cluster->sim, cluster->sim->now + (is_total ? 10000 : 4000));
		return;
	}
	if (world->scenario == SCENARIO_EXPIRY)
		expire_session(world, writer->client.session.grant.session);
	if (writer->client.session.link && log_cluster_draw(&world->cluster, 2) == 0) {
		node_client_hang_up(writer->node->node, writer->client.link);
		sim_turn(cluster->sim, writer->node);
	}
	log_cluster_cause_fault(cluster, LOG_CLUSTER_FAULTS_UNTIL);
}

static void play(struct session_world *world)
{
	struct sim *sim = world->cluster.sim;

	log_cluster_repair(&world->cluster);
	sim_run_until(sim, LOG_CLUSTER_FAULTS_FROM);
	for (size_t i = 0; i < WRITERS; i++) {
		struct session_writer *writer = &world->writer[i];

		*writer = (struct session_writer){.world = world,
			.node = &sim->node[world->cluster.members + i],
			.timer = {.happen = on_timer, .subject = writer}};
		writer->node->is_guest = true;
		write_pipeline_init(&writer->pipeline, PIPELINE_CHAIN);
		start_client(writer);
		sim_at(sim, &writer->timer, sim->now);
	}
	sim_run_until(sim, sim->now + 1000);
	while (sim->now < LOG_CLUSTER_FAULTS_UNTIL) {
		sim_run_until(sim,
			msec_min(sim->now + 200 + (msec)log_cluster_draw(&world->cluster, 2000), LOG_CLUSTER_FAULTS_UNTIL));
		cause_fault(world);
	}
	log_cluster_repair(&world->cluster);
	for (struct session_writer *writer = world->writer; writer < world->writer + WRITERS; writer++) {
		log_cluster_await(&world->cluster, &writer->is_done);
		writer->is_done = true;
		sim_cancel(sim, &writer->timer);
		write_pipeline_fini(&writer->pipeline);
		group_client_fini(&writer->client);
	}
	sim_run_until(sim, sim->now + 2000);
	for (uint64_t number = 1; number <= world->numbers; number++)
		check_write(world, number);
}

/* Returns the violated check, or NULL. */
static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct session_world *world = memory_new(sizeof *world);
	struct log_cluster *cluster = &world->cluster;
	const char *failure;

	world->count = count;
	world->scenario = (enum session_scenario)(seed % SCENARIOS);
	log_cluster_open(cluster, seed, WRITERS, is_verbose);
	cluster->sim->fact = on_fact;
	cluster->sim->observer = world;
	cluster->sim->options.check_every = 256;
	play(world);
	failure = log_cluster_close(cluster);
	memory_free(world);
	return failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "session_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
