/*
 * lock_founding_test.c - locks/lock_founding.h on the lock simulator.
 *
 * Servers start in any order under partitions, and later return with empty disks while they are cut off. Clients name no
 * server, so they trust every history, and only the rules of founding keep two of them from holding one lock.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "consensus/member/group_role.h"
#include "tests/sim/lock_sim.h"
#include "tests/sim/seed_runner.h"

#define HOSTS 4
#define SETTLED_WITHIN 40000 /* msec: a merge, a pause and an expiry */

/* What tells a server that it is not alone. With BY_LATER_PEERS, it gets its peer options after it has bootstrapped. */
enum setup { BY_PEERS, BY_EXPECT, BY_REQUIRED_EXPECT, BY_DISCOVERY, BY_GOSSIP, BY_LATER_PEERS, SETUPS };

struct scene {
	struct world *world;
	size_t servers;
	struct founding_options options[GROUP_PLACES_MAX];
};

static uint64_t draw(const struct scene *scene, uint64_t below)
{
	return rng_below(&scene->world->faults, below);
}

static void advance(const struct scene *scene, uint64_t span)
{
	for (usec end = scene->world->now + (usec)span * 1000; !scene->world->failed && scene->world->now < end;)
		world_run_until(scene->world, end, UINT64_MAX);
}

static void cut_off(const struct scene *scene, size_t place)
{
	for (size_t other = 0; other < scene->servers; other++) {
		net_cut(scene->world, place, other, true);
		net_cut(scene->world, other, place, true);
	}
}

static void open_scene(struct scene *scene, uint64_t seed, bool is_verbose)
{
	scene->servers = seed / SETUPS % 4 == 0 ? 5 : 3;
	scene->world = world_new(&(struct world_options){.seed = seed,
		.places = scene->servers,
		.expect = 1,
		.durable = {true, true, true, true, true},
		.terms = {.timing = raft_timing_lan, .voters_cap = 5, .voters_min = 3, .copies_min = 1},
		.latency_mean = 3000,
		.disk_mean = 2000,
		.idle = 2000000,
		.keys = 1,
		.state = "cells",
		.lockers = true,
		.log = is_verbose ? stdout : NULL});
	struct lockers *lockers = scene->world->lockers = lockers_new(scene->world, HOSTS);

	lockers->locks = 1;
	lockers->latency = 2000;
	lockers->think = lockers->work = 1000000;
	lockers->grace_max = 1000;
	for (size_t place = 0; place < scene->servers; place++)
		lockers->server[place].founding_options = &scene->options[place];
}

static void configure(struct scene *scene, size_t place, enum setup setup)
{
	uint64_t others = ((UINT64_C(1) << scene->servers) - 1) & ~(UINT64_C(1) << place);

	scene->options[place] = (struct founding_options){.replicas = setup == BY_EXPECT ? (uint8_t)scene->servers : 0,
		.requires_expect = setup == BY_REQUIRED_EXPECT,
		.only_discovers = setup == BY_DISCOVERY};
	scene->world->lockers->server[place].names = setup == BY_PEERS ? others : 0;
	scene->world->lockers->has_relay = setup == BY_GOSSIP;
}

static void start_clients(const struct scene *scene)
{
	for (size_t host = 0; host < HOSTS; host++)
		lock_host_begin(scene->world->lockers, host);
}

static bool is_united(const struct scene *scene)
{
	const struct group_role first = group_role(scene->world->place[0].group);

	for (size_t place = 0; place < scene->servers; place++) {
		const struct group_role role = group_role(scene->world->place[place].group);

		if (!role.is_online || !id_equal(&role.lineage, &first.lineage))
			return false;
	}
	return true;
}

static void heal(const struct scene *scene)
{
	uint64_t before = scene->world->lockers->got;

	net_heal(scene->world);
	advance(scene, SETTLED_WITHIN);
	if (!is_united(scene) || scene->world->lockers->got == before)
		world_fail(scene->world, "liveness: the servers do not grant locks from one history");
}

static void found_under_partitions(struct scene *scene)
{
	enum setup setup = draw(scene, 2) == 0 ? BY_PEERS : BY_EXPECT;

	start_clients(scene);
	for (size_t place = 0; place < scene->servers; place++) {
		configure(scene, place, setup);
		if (draw(scene, 3) == 0)
			cut_off(scene, place);
		world_start(scene->world, place);
		advance(scene, draw(scene, 4000));
	}
	heal(scene);
}

static void reinstall_one(struct scene *scene, enum setup setup)
{
	size_t place = draw(scene, scene->servers);

	world_crash(scene->world, place, true);
	lock_servers_wipe(scene->world->lockers, place);
	cut_off(scene, place);
	configure(scene, place, setup);
	for (uint64_t starts = 1 + draw(scene, 2); starts > 0; starts--) {
		world_crash(scene->world, place, false);
		world_start(scene->world, place);
		advance(scene, draw(scene, 15000));
	}
	if (oracle_lineages(scene->world->oracle) != 1)
		world_fail(scene->world, "a second lock group was founded");
}

static void add_peers_later(struct scene *scene)
{
	cut_off(scene, 0);
	for (size_t place = 0; place < scene->servers; place++)
		world_start(scene->world, place);
	advance(scene, 10000 + draw(scene, 5000));
	world_crash(scene->world, 0, false);
	configure(scene, 0, BY_PEERS);
	world_start(scene->world, 0);
	start_clients(scene);
	advance(scene, 5000 + draw(scene, 15000));
}

static const char *run(uint64_t seed, bool is_verbose, uint64_t *count)
{
	static char failure[sizeof((struct world *)NULL)->failure];
	enum setup setup = (enum setup)(seed % SETUPS);
	struct scene scene = {0};

	open_scene(&scene, seed, is_verbose);
	if (setup == BY_LATER_PEERS) {
		add_peers_later(&scene);
	} else {
		found_under_partitions(&scene);
		reinstall_one(&scene, setup);
	}
	for (size_t place = 0; place < scene.servers; place++)
		count[setup] += scene.world->lockers->server[place].founding.verdict != FOUNDING_CLEAR;
	heal(&scene);
	snprintf(failure, sizeof failure, "%s", scene.world->failure);
	world_free(scene.world);
	return failure[0] ? failure : NULL;
}

static const char *const counter_name[SETUPS] = {"awaits-peer", "awaits-nodes", "awaits-request", "awaits-discovery",
	"awaits-server", "suspended"};
static const struct seed_runner runner = {run, 48, counter_name, SETUPS};
static char *program;

static void only_one_lock_group_grants_locks(void **unused)
{
	(void)unused;
	assert_int_equal(seed_runner_main(&runner, 1, &program), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(only_one_lock_group_grants_locks)};

	program = argv[0];
	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
