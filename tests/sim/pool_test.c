/*
 * pool_test.c - clients create, fill, scale and destroy stores of a few names, while hosts and the registry fail.
 */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "core/base/memory.h"
#include "tests/sim/pool_sim.h"
#include "tests/sim/seed_runner.h"

#define STEP 50 /* msec */
#define FAULT_STEPS 1000
#define CALM_STEPS 400
#define CLIENTS 3
#define NAMES 4

enum {
	CREATED,
	DESTROYED,
	NOT_EMPTY,
	WIPED,
	WIPED_FOUNDERS,
	RESTORED,
	LOST,
	ROLLED_BACK,
	SPLIT,
	MISSED_DESTROYS,
	DUPLICATES,
	HANDOVERS,
	REPAIRS,
	COUNTERS
};

static const char *const counter_name[COUNTERS] = {"creations", "destructions", "refused destructions", "wiped hosts",
	"wiped founders", "rolled-back hosts", "lost registries", "rolled-back registries", "split registries",
	"copies that missed a destroy and a re-creation", "names with two generations", "handovers", "timed repairs"};

struct pool_run {
	struct pool_sim *sim;
	struct pool_progress client[CLIENTS]; /* verb 0: idle */
	struct sim_pool_disk backup; /* of the first host */
	struct id wiped; /* the last key that has ended */
	uint64_t *count;
	bool is_verbose;
};

static size_t draw(const struct pool_run *run, size_t bound)
{
	return rng_below(&run->sim->rng, bound);
}

static void trace(const struct pool_run *run, const char *event, size_t number)
{
	if (run->is_verbose)
		printf("%" PRId64 " %s %zu\n", run->sim->now, event, number);
}

/* ---- clients ---- */

static void begin_request(const struct pool_run *run, struct pool_progress *client)
{
	static const enum pool_verb verbs[] = {POOL_CREATE, POOL_CREATE, POOL_CREATE, POOL_DESTROY, POOL_DESTROY_FORCED,
		POOL_SCALE, POOL_REBALANCE, POOL_REMOVE_HOST};
	size_t name = draw(run, NAMES);

	*client = (struct pool_progress){.request = {verbs[draw(run, 8)], {"set", .types = "str"}, .peer = run->wiped}};
	client->request.spec.replicas = name == 0 ? 1 : name == 1 ? 5 : 3;
	if (client->request.verb == POOL_SCALE)
		client->request.spec.replicas = (uint8_t)(1 + 2 * draw(run, 3));
	snprintf(client->request.spec.name, sizeof client->request.spec.name, "s%zu", name);
}

static void count_missed(const struct pool_run *run, const struct pool_spec *spec)
{
	for (size_t n = 0; n < run->sim->stores; n++)
		for (size_t i = 0; i < POOL_SIM_HOSTS; i++)
			run->count[MISSED_DESTROYS] += run->sim->store[n].is_destroyed &&
				pool_spec_same_name(spec, &run->sim->store[n].spec) &&
				run->sim->host[i].disk.directory[n].incarnation != 0;
}

static void run_client(struct pool_run *run, struct pool_progress *client)
{
	const struct pool_request *request = &client->request;

	if (request->verb == 0 || draw(run, 60) == 0)
		begin_request(run, client);
	enum pool_verdict verdict = pool_sim_request(&run->sim->host[draw(run, POOL_SIM_HOSTS)], client);

	if (verdict == POOL_DONE && (request->verb == POOL_DESTROY || request->verb == POOL_DESTROY_FORCED)) {
		trace(run, "destroyed generation", request->generation);
		run->sim->store[request->generation - 1].is_destroyed = true;
		run->count[DESTROYED]++;
	} else if (verdict == POOL_DONE && request->verb == POOL_CREATE && client->change != PROGRESS_UNSENT) {
		trace(run, "created up to generation", run->sim->stores);
		count_missed(run, &request->spec);
		run->count[CREATED]++;
	}
	run->count[NOT_EMPTY] += verdict == POOL_NOT_EMPTY;
	run->count[DUPLICATES] += verdict == POOL_IS_AMBIGUOUS;
	if (pool_verdict_is_final(verdict))
		client->request.verb = 0;
}

/* ---- faults ---- */

static void wipe_host(struct pool_run *run, struct sim_pool_host *host)
{
	for (size_t n = 0; n < run->sim->stores; n++)
		run->count[WIPED_FOUNDERS] += host->disk.directory[n].placement.is_founder;
	run->count[WIPED]++;
	run->wiped = host->disk.key;
	pool_sim_crash(host);
	pool_sim_wipe(host);
}

static void copy_disk(struct sim_pool_disk *to, const struct sim_pool_disk *from)
{
	struct buffer memory = to->memory;

	*to = *from;
	buffer_assign(&memory, buffer_bytes(&from->memory));
	to->memory = memory;
}

/* Nothing can tell a backup of a sole founder from its first directory, so that one is left out. */
static void back_up_host(struct pool_run *run)
{
	copy_disk(&run->backup, &run->sim->host[0].disk);
	for (struct sim_directory *directory = run->backup.directory; directory < run->backup.directory + POOL_SIM_STORES;
		directory++)
		if (directory->placement.is_founder && directory->placement.record.spec.replicas == 1)
			*directory = (struct sim_directory){0};
}

static void restore_host(struct pool_run *run)
{
	struct sim_pool_host *host = &run->sim->host[0];

	if (!id_equal(&run->backup.key, &host->disk.key))
		return;
	pool_sim_crash(host);
	copy_disk(&host->disk, &run->backup);
	for (size_t n = 0; n < run->sim->stores; n++)
		run->sim->store[n].was_restored |= host->disk.directory[n].incarnation != 0;
	run->count[RESTORED]++;
}

static void partition(struct pool_run *run)
{
	struct pool_sim *sim = run->sim;

	if (sim->registry[1].history != 0)
		return;
	sim->host[draw(run, POOL_SIM_HOSTS)].side = 1;
	if (draw(run, 4) != 0)
		return;
	pool_sim_rewind_registry(sim, 1, 0);
	run->count[SPLIT]++;
}

static void disturb_registry(struct pool_run *run)
{
	size_t count = run->sim->registry[0].count;
	bool is_lost = count == 0 || draw(run, 2) == 0;

	pool_sim_rewind_registry(run->sim, 0, is_lost ? 0 : draw(run, count));
	run->count[is_lost ? LOST : ROLLED_BACK]++;
}

static void inject_fault(struct pool_run *run)
{
	size_t number = draw(run, 600), at = draw(run, POOL_SIM_HOSTS);
	struct sim_pool_host *host = &run->sim->host[at];

	if (number < 28)
		trace(run, "fault * 10 + host:", number * 10 + at);
	if (number < 6)
		pool_sim_crash(host);
	else if (number < 8)
		wipe_host(run, host);
	else if (number < 12)
		partition(run);
	else if (number < 18)
		pool_sim_heal(run->sim, run->sim->registry[1].history != 0 ? draw(run, 2) : 0);
	else if (number < 20)
		disturb_registry(run);
	else if (number < 22)
		back_up_host(run);
	else if (number < 23)
		restore_host(run);
	else if (number < 28)
		host->is_disk_full = number == 23;
	else if (number < 40)
		host->is_drained = number < 31;
	else if (number < 90)
		pool_sim_start(host);
}

/* ---- the end ---- */

static void stay_calm(struct pool_sim *sim)
{
	for (size_t step = 0; step < CALM_STEPS; step++)
		pool_sim_advance(sim, STEP);
}

/* Those that lack a leader are stuck creations, or have lost their quorum. */
static void destroy_leaderless(struct pool_sim *sim)
{
	for (size_t n = 0; n < sim->stores; n++) {
		struct pool_progress client = {.request = {POOL_DESTROY_FORCED, sim->store[n].spec, n + 1}};
		bool is_led = false;

		for (size_t i = 0; i < POOL_SIM_HOSTS; i++)
			is_led |= sim->host[i].replica[n].leads;
		if (!is_led)
			(void)pool_sim_request(sim->host, &client);
	}
}

static void check_store(struct pool_sim *sim, size_t n)
{
	const struct registry *registry = registry_of(&sim->host[0].registry);
	bool has_tombstone = false, is_led = false;
	size_t copies = 0, complete = 0;
	struct pool_record record;

	for (const struct sim_pool_host *host = sim->host; host < sim->host + POOL_SIM_HOSTS; host++) {
		const struct sim_directory *directory = &host->disk.directory[n];

		has_tombstone |= tombstones_have(&host->agent.memory.tombstones, n + 1);
		is_led |= host->replica[n].leads;
		copies += directory->incarnation != 0;
		complete += directory->voters > 0 && directory->writes == sim->store[n].writes;
	}
	bool has_record = registry_get(registry, n + 1, &record);

	if (has_tombstone)
		pool_sim_require(sim, copies == 0 && !has_record && tombstones_have(&registry->tombstones, n + 1),
			"a store with a tombstone has a copy or a record");
	else if (is_led || has_record)
		pool_sim_require(sim,
			is_led && has_record && record.phase == POOL_LIVE && complete == record.spec.replicas &&
				copies == complete && !pool_record_is_moving(&record),
			"a live store lacks its record or a replica, or is still moving");
}

static void end_faults(struct pool_sim *sim)
{
	pool_sim_heal(sim, 0);
	for (size_t i = 0; i < POOL_SIM_HOSTS; i++) {
		sim->host[i].is_disk_full = sim->host[i].is_drained = false;
		pool_sim_start(&sim->host[i]);
	}
	stay_calm(sim);
	destroy_leaderless(sim);
	stay_calm(sim);
	for (size_t n = 0; n < sim->stores; n++)
		check_store(sim, n);
	for (size_t i = 0; i < POOL_SIM_HOSTS; i++)
		pool_sim_require(sim, pool_agent_is_settled(&sim->host[i].agent) && sim->host[i].tasks == 0,
			"a daemon has not come to rest");
}

/* A third of the pool fails, and one of those hosts returns. */
static void lose_hosts(struct pool_run *run)
{
	struct pool_sim *sim = run->sim;
	const struct registry *registry = registry_of(&sim->host[0].registry);
	struct sim_pool_host *dead = &sim->host[POOL_SIM_HOSTS - 1];
	size_t entries = sim->registry[0].count;
	struct pool_record record;

	for (size_t n = 0; n < registry_count(registry); n++)
		run->count[REPAIRS] += registry_at(registry, n, &record) && record.spec.replicas > 1 &&
			pool_record_find(&record, &dead->disk.key) < record.hosts;
	pool_sim_crash(dead);
	pool_sim_crash(dead - 1);
	stay_calm(sim);
	pool_sim_require(sim, sim->registry[0].count == entries, "a repair has begun while a third of the pool was absent");
	pool_sim_start(dead - 1);
	stay_calm(sim);
	for (size_t n = 0; n < registry_count(registry); n++)
		pool_sim_require(sim,
			registry_at(registry, n, &record) && !pool_record_is_moving(&record) &&
				(record.spec.replicas == 1 || pool_record_find(&record, &dead->disk.key) == record.hosts),
			"a dead host was not replaced");
}

static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct pool_run *run = memory_new(sizeof *run);
	struct pool_sim *sim = run->sim = pool_sim_new(seed);

	run->count = count;
	run->is_verbose = is_verbose;
	for (size_t step = 0; step < FAULT_STEPS && !sim->failure; step++) {
		inject_fault(run);
		if (draw(run, 2) == 0)
			run_client(run, &run->client[draw(run, CLIENTS)]);
		if (sim->stores > 0 && draw(run, 4) == 0)
			(void)pool_sim_write(sim, sim->stores - 1 - draw(run, sim->stores < 8 ? sim->stores : 8));
		pool_sim_advance(sim, STEP);
	}
	end_faults(sim);
	lose_hosts(run);
	count[HANDOVERS] += sim->handovers;
	const char *failure = sim->failure;

	pool_sim_free(sim);
	buffer_fini(&run->backup.memory);
	memory_free(run);
	return failure;
}

static const struct seed_runner runner = {run_seed, 100, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "pool_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
