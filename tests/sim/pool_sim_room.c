/* pool_sim_room.c - the disks and memory budgets of the hosts in pool_sim.h, and the copies that fill them. */
#include "core/base/minmax.h"
#include "tests/sim/pool_sim.h"

/* In bytes. */
#define SMALL_HOST (UINT64_C(1000) * MIB)
#define LARGE_HOST (UINT64_C(100000) * MIB)
#define STORE_MAX (UINT64_C(1200) * MIB)
#define FETCHED_PER_TURN (UINT64_C(20) * MIB)

static struct pool_size size_of(const struct sim_directory *directory)
{
	return directory->last ? directory->last->size : directory->fetched;
}

/* Of all stores but one, which may be POOL_SIM_STORES. */
static struct pool_size used_beside(const struct sim_pool_host *host, size_t except)
{
	struct pool_size used = {0};

	for (size_t n = 0; n < host->sim->stores; n++) {
		if (n == except || !pool_group_is_member(host, n))
			continue;
		used = pool_size_sum(used, size_of(&host->disk.directory[n]));
	}
	return used;
}

void pool_sim_set_small(struct sim_pool_host *host, bool is_small)
{
	host->capacity = is_small ? (struct pool_size){SMALL_HOST, SMALL_HOST} : (struct pool_size){LARGE_HOST, LARGE_HOST};
}

bool pool_sim_is_small(const struct sim_pool_host *host)
{
	return host->capacity.disk == SMALL_HOST;
}

struct pool_room pool_sim_measure(const struct sim_pool_host *host)
{
	const struct pool_size used = used_beside(host, POOL_SIM_STORES);

	return (struct pool_room){.disk_free = host->is_disk_full ? 0 : u64_less(host->capacity.disk, used.disk),
		.disk_size = host->capacity.disk,
		.memory_used = used.memory,
		.memory_budget = host->capacity.memory,
		.memory_spare = u64_less(host->capacity.memory, used.memory),
		.stores_left = POOL_SIM_STORES};
}

bool pool_sim_has_room(const struct sim_pool_host *host, size_t n, struct pool_size size)
{
	return pool_size_fits(pool_size_sum(used_beside(host, n), size), host->capacity);
}

static bool votes_elsewhere(const struct sim_pool_host *host, size_t except)
{
	for (size_t n = 0; n < host->sim->stores; n++)
		if (n != except && pool_group_is_member(host, n) &&
			pool_log_has_voter(host->sim->store[n].head, host->disk.directory[n].incarnation))
			return true;
	return false;
}

enum sim_fetch pool_sim_fetch(struct sim_pool_host *host, size_t n, struct pool_size whole)
{
	struct pool_size *fetched = &host->disk.directory[n].fetched;
	const struct pool_size next = {u64_min(fetched->disk + FETCHED_PER_TURN, whole.disk),
		u64_min(fetched->memory + FETCHED_PER_TURN, whole.memory)};

	if (!pool_sim_has_room(host, n, next)) {
		bool is_empty = pool_size_fits(*fetched, (struct pool_size){0});

		pool_sim_trace(host, "is full", n);
		pool_sim_require(host->sim, is_empty || !votes_elsewhere(host, n) || !pool_sim_has_room(host, n, *fetched),
			"a new copy has taken the room that its host's other stores need");
		return FETCH_LACKS_ROOM;
	}
	*fetched = next;
	host->sim->changed_at = host->sim->now;
	return pool_size_fits(whole, next) && pool_sim_chance(host->sim, 10) ? FETCH_IS_DONE : FETCH_CONTINUES;
}

/* The replicas of this host leave a fifth of it free, even when they have caught up and one of them has grown. */
static bool may_grow(const struct sim_pool_host *host, struct pool_size growth)
{
	const struct pool_size limit = {host->capacity.disk / 5 * 4, host->capacity.memory / 5 * 4};

	for (size_t n = 0; n < host->sim->stores; n++)
		if (host->disk.directory[n].incarnation != 0 && host->sim->store[n].head)
			growth = pool_size_sum(growth, host->sim->store[n].head->size);
	return pool_size_fits(growth, limit);
}

/* Only the voters limit a store, so it can outgrow the target of a move, and a host that was replaced. */
struct pool_size pool_sim_draw_growth(struct pool_sim *sim, const struct sim_entry *last)
{
	uint64_t bytes = UINT64_C(100) * MIB * (1 + rng_below(&sim->rng, 4));
	const struct pool_size growth = {bytes, last->store % 2 == 0 ? 2 * bytes : 0};

	if (!pool_size_fits(pool_size_sum(last->size, growth), (struct pool_size){STORE_MAX, STORE_MAX}))
		return (struct pool_size){0};
	POOL_SIM_EACH_HOST (host, sim)
		if (pool_log_has_voter(last, host->disk.directory[last->store].incarnation) && !may_grow(host, growth))
			return (struct pool_size){0};
	return growth;
}
