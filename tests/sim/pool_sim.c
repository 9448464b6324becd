/* pool_sim.c - the hosts and the registry of pool_sim.h. */
#include "tests/sim/pool_sim.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"
#include "stores/pool/pool_check.h"

void pool_sim_require(struct pool_sim *sim, bool holds, const char *failure)
{
	if (holds || sim->failure)
		return;
	sim->failure = failure;
	if (sim->is_verbose)
		printf("%" PRId64 " *** %s\n", sim->now, failure);
}

bool pool_sim_chance(struct pool_sim *sim, uint64_t percent)
{
	return rng_below(&sim->rng, 100) < percent;
}

void pool_sim_trace(const struct sim_pool_host *host, const char *event, size_t n)
{
	struct pool_sim *sim = host->sim;
	const struct sim_entry *last = n < POOL_SIM_STORES ? host->disk.directory[n].last : NULL;

	sim->changed_at = sim->now;
	if (!sim->is_verbose)
		return;
	printf("%" PRId64 " h%td: %s", sim->now, host - sim->host, event);
	if (n < POOL_SIM_STORES)
		printf(" store=%zu", n);
	if (last)
		printf(" index=%" PRIu64 " writes=%" PRIu64 " voters=%zu replicas=%" PRIu64, last->index, last->writes,
			last->voters, last->settings.replicas);
	printf("\n");
}

/* Notes contain only the first bytes of a generation. */
uint64_t pool_sim_next_generation(const struct pool_sim *sim)
{
	return (uint64_t)(sim->stores + 1) << 48;
}

size_t pool_sim_find(const struct pool_sim *sim, uint64_t generation)
{
	size_t n = 0;

	while (n < sim->stores && sim->store[n].generation != generation)
		n++;
	ASSERT(n < sim->stores);
	return n;
}

bool pool_sim_reaches(const struct sim_pool_host *host, const struct sim_pool_host *other)
{
	return other->is_up && other->side == host->side;
}

/* ---- the registry ---- */

static void apply_entry(struct sim_pool_host *host, struct buffer *result)
{
	const struct blob *entry = host->sim->registry[host->side].entry[host->applied++];

	buffer_clear(result);
	host->registry.ops->apply(host->registry.self, &(struct state_moment){0}, blob_bytes(entry), result, NULL);
	pool_agent_wake(&host->agent, host->sim->now);
}

/* Returns false if the host's side has no registry. *result: of the last entry. */
static bool catch_up(struct sim_pool_host *host, size_t most, struct buffer *result)
{
	const struct sim_registry *registry = &host->sim->registry[host->side];

	if (registry->history == 0)
		return false;
	if (host->history != registry->history) {
		host->registry.ops->clear(host->registry.self);
		host->history = registry->history;
		host->applied = 0;
		pool_agent_wake(&host->agent, host->sim->now);
	}
	for (; most > 0 && host->applied < registry->count; most--)
		apply_entry(host, result);
	return true;
}

bool pool_sim_read(struct sim_pool_host *host)
{
	struct buffer result = {0};
	bool has_quorum = catch_up(host, SIZE_MAX, &result);

	buffer_fini(&result);
	return has_quorum;
}

static void trace_records(const struct sim_pool_host *host)
{
	const struct registry *registry = registry_of(&host->registry);
	struct pool_record record;

	for (size_t n = 0; n < registry_count(registry) && registry_at(registry, n, &record); n++) {
		printf("\trecord store=%zu phase=%c index=%" PRIu64 " replicas=%u", pool_sim_find(host->sim, record.generation),
			"FLCD"[record.phase], record.index, record.spec.replicas);
		for (size_t i = 0; i < record.hosts; i++)
			printf(" %s%s", record.host[i].name,
				(const char *[]){"", ":removed", ":deleted", ":joining", ":leaving"}[record.host[i].state]);
		printf("\n");
	}
}

/* Applies the last entry, which the host has just proposed. */
static void apply_checked(struct sim_pool_host *host, struct buffer *result)
{
	const struct registry *registry = registry_of(&host->registry);
	struct registry old = {.records = tree_snapshot(&registry->records)};
	struct pool_record before, after;

	apply_entry(host, result);
	pool_check_registry(registry);
	for (size_t n = 0; n < registry_count(&old); n++)
		if (registry_at(&old, n, &before) && registry_get(registry, before.generation, &after)) {
			pool_check_change(&before, &after);
			pool_oracle_on_plan(host->sim, &before, &after);
		}
	tree_fini(&old.records);
}

bool pool_sim_commit(struct sim_pool_host *host, struct bytes command, struct buffer *result)
{
	struct sim_registry *registry = &host->sim->registry[host->side];

	pool_sim_require(host->sim, registry->count < POOL_SIM_LOG, "the daemons keep writing to the registry");
	if (!pool_sim_read(host) || registry->count == POOL_SIM_LOG)
		return false;
	registry->entry[registry->count++] = blob_copy(command);
	apply_checked(host, result);
	pool_sim_trace(host, "writes to the registry", POOL_SIM_STORES);
	if (host->sim->is_verbose)
		trace_records(host);
	return true;
}

void pool_sim_rewind_registry(struct pool_sim *sim, size_t side, size_t count)
{
	struct sim_registry *registry = &sim->registry[side];

	while (registry->count > count)
		blob_drop(registry->entry[--registry->count]);
	registry->history = ++sim->serial;
	for (size_t n = 0; n < sim->stores; n++)
		sim->store[n].may_have_survivors = true;
}

void pool_sim_heal(struct pool_sim *sim, size_t kept_side)
{
	if (sim->registry[1].history != 0)
		pool_sim_rewind_registry(sim, 1 - kept_side, 0);
	if (kept_side == 1)
		sim->registry[0] = sim->registry[1];
	sim->registry[1].count = sim->registry[1].history = 0;
	POOL_SIM_EACH_HOST (host, sim)
		host->side = 0;
}

/* Tells the oracle what a proposal may bring about. */
static void note_proposal(struct sim_pool_host *host, const struct pool_request *request)
{
	struct pool_sim *sim = host->sim;

	if (request->verb == POOL_CREATE) {
		sim->store[sim->stores] = (struct sim_store){.spec = request->spec,
			.generation = pool_sim_next_generation(sim),
			.least_replicas = request->spec.replicas};
		pool_sim_trace(host, "create", sim->stores++);
	} else if (request->verb == POOL_ADOPT) {
		pool_served_on_adoption(host, &request->spec);
	} else if (request->verb == POOL_REMOVE_HOST) {
		POOL_SIM_EACH_HOST (removed, sim)
			for (size_t n = 0; n < sim->stores && id_equal(&removed->disk.key, &request->peer); n++)
				sim->store[n].may_have_survivors |= removed->disk.directory[n].incarnation != 0;
	} else if (request->generation != 0) {
		struct sim_store *store = &sim->store[pool_sim_find(sim, request->generation)];

		if (request->verb == POOL_SCALE && request->spec.replicas < store->least_replicas)
			store->least_replicas = request->spec.replicas;
		store->may_be_deleted |= request->verb == POOL_DESTROY_FORCED;
		store->destroyed_at = request->verb == POOL_DESTROY_FORCED ? sim->now : store->destroyed_at;
		store->may_be_checked |= request->verb == POOL_DESTROY;
	}
}

enum pool_verdict pool_sim_request(struct sim_pool_host *host, struct pool_progress *progress)
{
	const struct state *state = &host->registry;
	const struct pool_request *request = &progress->request;
	struct buffer encoded = {0}, bytes = {0}, result = {0};
	struct pool_sim *sim = host->sim;
	struct pool_answer answer;

	if (!host->is_up || !pool_sim_read(host) || (request->verb == POOL_CREATE && sim->stores == POOL_SIM_STORES))
		return POOL_FOUND;
	pool_request_encode(request, &encoded);
	enum error error = state->ops->query(state->self, buffer_bytes(&encoded), &bytes);

	ASSERT(error == OK && pool_answer_decode(buffer_bytes(&bytes), &answer) == OK);
	enum pool_verdict verdict = pool_progress_on_answer(progress, &answer);

	buffer_clear(&bytes);
	if (verdict == POOL_NEEDS_CHANGE) {
		error = state->ops->prepare(state->self, &(struct state_proposer){0}, buffer_bytes(&encoded), &bytes);
		ASSERT(error == OK);
		note_proposal(host, request);
		error = pool_sim_commit(host, buffer_bytes(&bytes), &result) && pool_sim_chance(sim, 90) ? OK
													 : ERROR_INDETERMINATE;
		pool_progress_on_result(progress, error, buffer_bytes(&result));
	}
	buffer_fini(&encoded);
	buffer_fini(&bytes);
	buffer_fini(&result);
	return verdict;
}

/* ---- hosts ---- */

void pool_sim_start(struct sim_pool_host *host)
{
	struct pool_self self = {.peer = host->disk.key, .run = ++host->sim->serial};
	struct pool_memory memory = {0};

	if (host->is_up)
		return;
	snprintf(self.name, sizeof self.name, "h%zu", (size_t)(host - host->sim->host));
	ASSERT(host->disk.memory.size == 0 || pool_memory_decode(buffer_bytes(&host->disk.memory), &memory) == OK);
	pool_agent_init(&host->agent, host->sim->now, &self, &memory);
	pool_driver_attach(host);
	for (size_t n = 0; n < POOL_SIM_STORES; n++)
		if (host->disk.directory[n].placement.record.generation != 0)
			pool_agent_add_copy(&host->agent, &host->disk.directory[n].placement,
				POOL_SIM_WALL_AHEAD + host->disk.directory[n].written_at);
	host->is_up = true;
	pool_daemon_start(host);
	host->read_history = 0;
	host->room = pool_sim_measure(host);
	pool_sim_trace(host, "starts", POOL_SIM_STORES);
	pool_served_open(host);
	host->history = 0; /* it replays the log */
	host->registry.ops->clear(host->registry.self);
}

void pool_sim_crash(struct sim_pool_host *host)
{
	if (!host->is_up)
		return;
	while (host->tasks > 0)
		buffer_fini(&host->task[--host->tasks].bytes);
	pool_agent_fini(&host->agent);
	memset(host->replica, 0, sizeof host->replica);
	host->is_up = false;
	pool_sim_trace(host, "crashes", POOL_SIM_STORES);
}

void pool_sim_wipe(struct sim_pool_host *host)
{
	buffer_fini(&host->disk.memory);
	memset(&host->disk, 0, sizeof host->disk);
	bytes_put_be64(host->disk.key.byte, ++host->sim->serial);
	memset(host->has_line, 0, sizeof host->has_line);
	pool_sim_trace(host, "is wiped", POOL_SIM_STORES);
	pool_oracle_on_disk_loss(host->sim);
}

void pool_sim_copy_disk(struct sim_pool_disk *to, const struct sim_pool_disk *from)
{
	struct buffer memory = to->memory;

	*to = *from;
	buffer_assign(&memory, buffer_bytes(&from->memory));
	to->memory = memory;
}

/* A serve line would start another history, or revive a retired one. So the operator removes both if its directory is gone. */
void pool_sim_restore(struct sim_pool_host *host, const struct sim_pool_disk *snapshot)
{
	pool_sim_copy_disk(&host->disk, snapshot);
	for (size_t n = 0; n < host->sim->stores; n++) {
		struct sim_directory *directory = &host->disk.directory[n];

		directory->is_restored = directory->incarnation != 0;
		host->sim->store[n].may_have_survivors |= directory->is_restored;
	}
	for (size_t n = 0; n < host->sim->stores; n++) {
		if (!host->has_line[n] || host->disk.directory[n].is_restored)
			continue;
		struct sim_directory *leftover = pool_served_leftover(host, n);

		host->has_line[n] = false;
		if (leftover)
			*leftover = (struct sim_directory){0};
	}
	pool_sim_trace(host, "is rolled back", POOL_SIM_STORES);
	pool_oracle_on_disk_loss(host->sim);
}

void pool_sim_advance(struct pool_sim *sim, msec span)
{
	struct buffer result = {0};

	sim->now += span;
	POOL_SIM_EACH_HOST (host, sim) {
		if (!host->is_up)
			continue;
		(void)catch_up(host, rng_below(&sim->rng, 4), &result);
		pool_daemon_drain_turn(host);
		pool_driver_turn(host);
		pool_daemon_turn(host);
		pool_check_agent(&host->agent);
	}
	buffer_fini(&result);
	for (size_t n = 0; n < sim->stores; n++)
		pool_group_turn(sim, n);
}

struct pool_sim *pool_sim_new(uint64_t seed)
{
	struct pool_sim *sim = memory_new(sizeof *sim);

	rng_init(&sim->rng, seed);
	pool_sim_rewind_registry(sim, 0, 0);
	POOL_SIM_EACH_HOST (host, sim) {
		host->sim = sim;
		host->registry = registry_new();
		host->planner = (struct pool_planner){.look = pool_driver_look, .self = host, .find_served = pool_served_find};
		registry_set_planner(&host->registry, &host->planner);
		pool_sim_set_small(host, false);
		pool_sim_wipe(host);
		pool_sim_start(host);
	}
	return sim;
}

void pool_sim_free(struct pool_sim *sim)
{
	POOL_SIM_EACH_HOST (host, sim) {
		pool_sim_crash(host);
		buffer_fini(&host->disk.memory);
		host->registry.ops->free(host->registry.self);
	}
	pool_sim_rewind_registry(sim, 0, 0);
	pool_sim_rewind_registry(sim, 1, 0);
	for (struct sim_store *store = sim->store; store < sim->store + sim->stores; store++)
		while (store->newest) {
			struct sim_entry *entry = store->newest;

			store->newest = entry->older;
			memory_free(entry);
		}
	memory_free(sim);
}
