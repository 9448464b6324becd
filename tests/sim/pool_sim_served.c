/* pool_sim_served.c - the stores of serve lines in pool_sim.h. All served and adopted stores of one name share a group id. */
#include <string.h>

#include "stores/pool/pool_adoption.h"
#include "tests/sim/pool_sim.h"

static bool has_placement(const struct sim_directory *directory)
{
	return directory->placement.record.generation != 0;
}

static bool is_given_up(const struct sim_store *store)
{
	return store->may_be_deleted || store->is_doomed;
}

static bool has_directory(const struct sim_pool_host *host, const struct pool_spec *spec)
{
	for (size_t n = 0; n < host->sim->stores; n++)
		if (host->disk.directory[n].incarnation != 0 && pool_spec_same_name(spec, &host->sim->store[n].spec))
			return true;
	return false;
}

static bool can_open_at_once(const struct sim_pool_host *host)
{
	return host->replicas.drain == DRAIN_OFF && host->replicas.opening == 0 && host->sim->now >= host->troubled_until;
}

bool pool_served_start(struct pool_sim *sim, const struct pool_spec *spec)
{
	struct sim_pool_host *chosen[POOL_SIM_HOSTS];
	size_t count = 0, n = sim->stores, first = rng_below(&sim->rng, POOL_SIM_HOSTS);

	for (const struct sim_store *store = sim->store; store < sim->store + n; store++)
		if (pool_spec_same_name(spec, &store->spec) && store->origin != ORIGIN_RETIRED && !store->is_destroyed)
			return false;
	for (size_t i = 0; i < POOL_SIM_HOSTS && count < spec->replicas; i++) {
		struct sim_pool_host *host = &sim->host[(first + i) % POOL_SIM_HOSTS];

		if (pool_sim_reaches(&sim->host[first], host) && !has_directory(host, spec) && can_open_at_once(host))
			chosen[count++] = host;
	}
	if (count < spec->replicas || n == POOL_SIM_STORES)
		return false;
	sim->store[sim->stores++] = (struct sim_store){.spec = *spec,
		.origin = ORIGIN_SERVED,
		.least_replicas = spec->replicas};
	for (size_t i = 0; i < count; i++) {
		chosen[i]->has_line[n] = true;
		chosen[i]->disk.directory[n].incarnation = ++sim->serial;
		pool_daemon_found(chosen[i], n);
		pool_sim_trace(chosen[i], "serves", n);
	}
	pool_group_turn(sim, n);
	for (size_t i = 0; i < count; i++)
		chosen[i]->replica[n].may_bootstrap = false;
	return true;
}

void pool_served_retire(struct pool_sim *sim, size_t n)
{
	if (sim->store[n].generation != 0)
		return;
	sim->store[n].origin = ORIGIN_RETIRED;
	POOL_SIM_EACH_HOST (host, sim) {
		host->has_line[n] = false;
		pool_daemon_drop(host, n);
	}
}

void pool_served_open(struct sim_pool_host *host)
{
	for (size_t n = 0; n < host->sim->stores; n++)
		if (host->has_line[n] && !has_placement(&host->disk.directory[n]))
			pool_daemon_add(host, n, SOURCE_LINE);
}

bool pool_served_may_remove_line(const struct sim_pool_host *host, size_t n)
{
	return host->has_line[n] && (has_placement(&host->disk.directory[n]) || is_given_up(&host->sim->store[n]));
}

void pool_served_remove_line(struct sim_pool_host *host, size_t n)
{
	if (!host->has_line[n])
		return;
	host->has_line[n] = false;
	pool_sim_trace(host, "loses its line", n);
	if (host->is_up)
		pool_daemon_reload(host);
}

/* Returns POOL_SIM_STORES if the host has no such line. */
static size_t find_line(const struct sim_pool_host *host, const struct pool_spec *spec)
{
	for (size_t n = 0; n < host->sim->stores; n++)
		if (host->has_line[n] && !has_placement(&host->disk.directory[n]) && !is_given_up(&host->sim->store[n]) &&
			pool_spec_same_name(spec, &host->sim->store[n].spec))
			return n;
	return POOL_SIM_STORES;
}

void pool_served_find(void *self, const struct pool_spec *spec, struct pool_served *out)
{
	const struct sim_pool_host *host = self;
	size_t n = find_line(host, spec);

	if (n == POOL_SIM_STORES)
		return;
	out->spec = host->sim->store[n].spec;
	out->spec.replicas = 0;
	out->state = host->replica[n].leader && !pool_group_is_split(host, n) ? SERVED_SOUNDLY : SERVED_WITHOUT_LEADER;
	out->created = (msec)n + 1;
	POOL_SIM_EACH_HOST (other, host->sim) {
		if (other->disk.directory[n].incarnation == 0)
			continue;
		out->host[out->hosts].peer = other->disk.key;
		memcpy(out->host[out->hosts++].name, other->agent.self.name, sizeof other->agent.self.name);
	}
}

void pool_served_on_adoption(struct sim_pool_host *host, const struct pool_spec *spec)
{
	size_t n = find_line(host, spec);
	struct sim_store *store = &host->sim->store[n];
	struct pool_served served = {0};
	struct pool_record record;
	struct pool_view view;

	pool_served_find(host, spec, &served);
	pool_driver_look(host, spec, FOR_REQUEST, &view);
	enum pool_verdict verdict = pool_adoption_plan(registry_of(&host->registry), &view, &served, &record);

	ASSERT(verdict == POOL_NEEDS_CHANGE && (store->generation == 0 || store->generation == record.generation));
	store->generation = record.generation;
	if (record.spec.replicas < store->least_replicas)
		store->least_replicas = record.spec.replicas;
	pool_sim_trace(host, "adopts", n);
}

struct sim_directory *pool_served_leftover(struct sim_pool_host *host, size_t n)
{
	const struct pool_sim *sim = host->sim;

	for (size_t other = 0; other < sim->stores && sim->store[n].origin == ORIGIN_SERVED; other++) {
		struct sim_directory *directory = &host->disk.directory[other];

		if (directory->incarnation != 0 && !has_placement(directory) && sim->store[other].origin != ORIGIN_CREATED &&
			pool_spec_same_name(&sim->store[n].spec, &sim->store[other].spec))
			return directory;
	}
	return NULL;
}
