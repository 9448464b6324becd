/*
 * idle_test.c - many idle groups on whole nodes: their shared heartbeats hide no fault, and their leaders spread.
 *
 *     idle_test [--first N] [--seeds N] [--stop] [--verbose]
 *
 * README.md lists the checks.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "consensus/member/group_role.h"
#include "consensus/state/log_state.h"
#include "core/wire/skill.h"
#include "node/node_internal.h"
#include "stores/collections/collection.h"
#include "stores/collections/lease.h"
#include "stores/collections/map_wire.h"
#include "tests/sim/log_cluster.h"
#include "tests/sim/seed_runner.h"

#define SEEDS 24
#define FAULTS 3
#define CALM_TIME 40000 /* msec in which the members meet again, and the leaders return */
#define FAILOVER_MAX 12000 /* msec, with split votes */
#define NOBODY SIZE_MAX
#define GROUPS 8

enum { PLAIN_GROUP, MAP_WITH_TTL, FIRST_PLAIN_MAP };
enum idle_fault { FREEZE, POWER_CUT, PARTITION, HUNG_DISK, FAULT_KINDS };
enum { RETURNS = FAULT_KINDS, COUNTERS };

static const char *const counter_name[COUNTERS] = {"freezes", "power cuts", "partitions", "hung disks", "returned leaders"};

struct idle_world {
	struct log_cluster cluster; /* its hosts are unused */
	struct log_host replica[LOG_CLUSTER_MEMBERS_MAX][GROUPS];
	const struct log_host *hung;
	struct queue delayed; /* uint64_t: the tokens of its unfinished writes */
	uint64_t ticket, answers;
	uint64_t *count;
};

static void expect(struct idle_world *world, bool holds, const char *failure)
{
	log_cluster_expect(&world->cluster, holds, failure);
}

static void run_for(struct idle_world *world, msec span)
{
	sim_run_until(world->cluster.sim, world->cluster.sim->now + span);
}

static void on_fact(struct sim *sim, struct sim_node *node, const struct node_fact *fact)
{
	struct idle_world *world = sim->observer;

	if (fact->kind == NODE_GROUP && fact->group_fact.kind == GROUP_ANSWER)
		world->answers += fact->group_fact.reason == OK;
	if (fact->kind != NODE_GROUP_PERSIST)
		return;
	struct log_host *replica = world->replica[node->place];

	while (!id_equal(group_id(replica->group), &fact->group))
		replica++;
	log_host_store(replica, fact->persist);
	if (replica == world->hung)
		*(uint64_t *)queue_put(&world->delayed, sizeof(uint64_t)) = fact->persist->token;
	else
		node_group_persisted(node->node, sim->now, &fact->group, fact->persist->token, OK);
}

static void start_host(struct idle_world *world, size_t place)
{
	const struct collection_shape shape = {.kind = COLLECTION_MAP, .type = {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}};
	struct sim *sim = world->cluster.sim;

	sim_start(sim, place, true);
	struct node *node = sim->node[place].node;

	for (size_t i = 0; i < GROUPS; i++) {
		struct log_host *replica = &world->replica[place][i];
		struct group_options options = {
			.terms = {.key = id_hash(bytes_of(&i, sizeof i)), .timing = raft_timing_default},
			.state = i == PLAIN_GROUP ? log_state_new() : collection_new(&shape),
			.incarnation = place + 1,
			.expect = (uint8_t)world->cluster.members,
			.durable = true,
			.seed = log_cluster_draw(&world->cluster, UINT32_MAX)};

		options = node_group_options(node, &options);
		assert_int_equal(
			group_new(&options, replica->disk.count > 0 ? &replica->disk : NULL, sim->now, &replica->group), OK);
		assert_int_equal(node_group_adopt(node, sim->now, &(struct node_group){.options = &options}, replica->group),
			OK);
	}
	for (size_t other = 0; other < world->cluster.members; other++)
		if (other != place)
			sim_bootstrap(sim, place, other);
}

static size_t leader_of(const struct idle_world *world, size_t index, size_t except)
{
	for (size_t place = 0; place < world->cluster.members; place++)
		if (place != except && group_leads(world->replica[place][index].group))
			return place;
	return NOBODY;
}

static struct group_status status_at(const struct idle_world *world, size_t place, size_t index)
{
	struct group_status status;

	group_status_unhashed(world->replica[place][index].group, &status);
	return status;
}

static void turn(struct idle_world *world, size_t place, size_t index)
{
	struct sim *sim = world->cluster.sim;

	node_group_turn(sim->node[place].node, sim->now, group_id(world->replica[place][index].group));
	sim_turn(sim, &sim->node[place]);
}

static void put(struct idle_world *world, size_t place, size_t index)
{
	struct buffer command = {0};

	if (index == MAP_WITH_TTL)
		lease_put_ttl(&command, bytes_of_text("key"), bytes_of_text("value"), 3600000);
	else
		map_put(&command, bytes_of_text("key"), bytes_of_text("value"));
	group_propose(world->replica[place][index].group, world->cluster.sim->now, ++world->ticket, buffer_bytes(&command));
	buffer_fini(&command);
	turn(world, place, index);
}

static void read_all(struct idle_world *world, size_t place)
{
	msec now = world->cluster.sim->now;

	world->answers = 0;
	for (size_t i = 0; i < GROUPS; i++) {
		group_query(world->replica[place][i].group, now,
			&(struct group_query){++world->ticket, QUERY_STRONG, .deadline = now + 1000});
		turn(world, place, i);
	}
	run_for(world, 1000);
}

/* ---- at rest ---- */

static size_t first_voter(const struct idle_world *world, size_t index)
{
	struct id least = {{0}};
	size_t first = 0;

	for (size_t place = 0; place < world->cluster.members; place++) {
		const struct id *peer = &world->cluster.sim->node[place].identity.public_key;
		const struct id rank = id_keyed(group_id(world->replica[0][index].group), bytes_of(peer->byte, ID_SIZE));

		if (place == 0 || id_compare(&rank, &least) < 0) {
			least = rank;
			first = place;
		}
	}
	return first;
}

static void check_rest(struct idle_world *world)
{
	const struct sim_counters *traffic = &world->cluster.sim->count;
	size_t members = world->cluster.members, leader[GROUPS];
	uint64_t term[GROUPS];

	run_for(world, 4000);
	for (size_t i = 0; i < GROUPS; i++)
		leader[i] = leader_of(world, i, NOBODY);
	run_for(world, CALM_TIME);
	for (size_t i = 0; i < GROUPS; i++) {
		bool stays = i < FIRST_PLAIN_MAP;
		size_t current = leader_of(world, i, NOBODY);

		expect(world, !stays || leader[i] == NOBODY || current == leader[i], "a leader has moved that must stay");
		expect(world, stays || current == first_voter(world, i), "an idle store is not led by its first voter");
		world->count[RETURNS] += current != leader[i];
		term[i] = status_at(world, 0, i).term;
	}
	uint64_t sent = traffic->bytes[PROTOCOL_GROUPS];

	run_for(world, 10000);
	/* In full, the 40 heartbeats and replies of each follower would already take more. */
	expect(world, traffic->bytes[PROTOCOL_GROUPS] - sent < GROUPS * (members - 1) * 40 * ID_SIZE,
		"idle groups do not share their heartbeats");
	for (size_t place = 0; place < members; place++) {
		for (size_t i = 0; i < GROUPS; i++) {
			expect(world, status_at(world, place, i).term == term[i], "an idle group has held an election");
			expect(world, status_at(world, place, i).health.level == HEALTH_GOOD, "an idle group is not healthy");
		}
	}
}

/* ---- faults ---- */

static void check_failover(struct idle_world *world, size_t victim, msec since)
{
	sim_run_until(world->cluster.sim, since + FAILOVER_MAX);
	for (size_t i = 0; i < GROUPS; i++) {
		size_t leader = leader_of(world, i, victim);

		expect(world, leader != NOBODY, "a group has no new leader");
		expect(world, leader == NOBODY || status_at(world, leader, i).voters_up == world->cluster.members - 1,
			"a lost voter still counts");
	}
}

static void partition(struct idle_world *world, size_t victim)
{
	struct sim *sim = world->cluster.sim;
	bool is_one_way = log_cluster_draw(&world->cluster, 2) == 0;
	msec since = sim->now;

	for (size_t other = 0; other < world->cluster.members; other++) {
		if (other == victim)
			continue;
		sim_cut(sim, victim, other, true);
		sim_cut(sim, other, victim, !is_one_way);
	}
	read_all(world, victim);
	expect(world, world->answers == 0, "a member without a quorum has answered a linearizable read");
	check_failover(world, victim, since);
	for (size_t i = 0; i < GROUPS; i++)
		expect(world, !group_leads(world->replica[victim][i].group), "a leader without a quorum has not stepped down");
	sim_heal(sim);
}

/* The other groups on that host keep answering, and must not vouch for this one. */
static void hang_disk(struct idle_world *world)
{
	size_t index = FIRST_PLAIN_MAP + (size_t)log_cluster_draw(&world->cluster, GROUPS - FIRST_PLAIN_MAP);
	size_t victim = leader_of(world, index, NOBODY);

	world->hung = &world->replica[victim][index];
	put(world, victim, index);
	run_for(world, FAILOVER_MAX);
	size_t leader = leader_of(world, index, victim);

	expect(world, leader != NOBODY, "a leader with a hung disk was not replaced");
	for (size_t i = 0; i < GROUPS && leader != NOBODY; i++)
		expect(world, (status_at(world, leader, i).health.level == HEALTH_GOOD) == (i != index),
			"a hung disk shows in the wrong groups");
	world->hung = NULL;
	struct sim_node *node = &world->cluster.sim->node[victim];

	for (uint64_t token; queue_take(&world->delayed, &token, sizeof token);)
		node_group_persisted(node->node, node->sim->now, group_id(world->replica[victim][index].group), token, OK);
	turn(world, victim, index);
}

static void cause_fault(struct idle_world *world)
{
	struct sim *sim = world->cluster.sim;
	enum idle_fault fault = (enum idle_fault)log_cluster_draw(&world->cluster, FAULT_KINDS);
	size_t victim = (size_t)log_cluster_draw(&world->cluster, world->cluster.members);

	run_for(world, (msec)log_cluster_draw(&world->cluster, 2000));
	read_all(world, victim);
	expect(world, world->answers == GROUPS, "the first read after a pause has failed");
	run_for(world, 3000);
	world->count[fault]++;
	if (fault == FREEZE) {
		sim_pause(sim, victim, FAILOVER_MAX + 1);
		check_failover(world, victim, sim->now);
	} else if (fault == POWER_CUT) {
		sim_crash(sim, victim, true);
		check_failover(world, victim, sim->now);
		start_host(world, victim);
	} else if (fault == PARTITION) {
		partition(world, victim);
	} else {
		hang_disk(world);
	}
}

static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct idle_world *world = memory_new(sizeof *world);
	struct log_cluster *cluster = &world->cluster;

	log_cluster_open(cluster, seed, 0, is_verbose);
	cluster->sim->options.merges_dials = true;
	cluster->sim->fact = on_fact;
	cluster->sim->observer = world;
	world->count = count;
	for (size_t place = 0; place < cluster->members; place++)
		start_host(world, place);
	run_for(world, 7000);
	put(world, 0, MAP_WITH_TTL);
	check_rest(world);
	for (size_t i = 0; i < FAULTS && !cluster->failure; i++) {
		cause_fault(world);
		check_rest(world);
	}
	const char *failure = log_cluster_close(cluster);

	for (size_t place = 0; place < cluster->members; place++)
		for (size_t i = 0; i < GROUPS; i++)
			image_fini(&world->replica[place][i].disk);
	queue_fini(&world->delayed);
	memory_free(world);
	return failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "idle_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
