/*
 * group_collections.c - simulation specific to groups that replicate a collection: rolling upgrades of older members, which
 * support neither transactions nor leases, and the expiry of entries.
 */
#include "tests/sim/group_sim.h"

#include "tests/sim/lock_sim.h"
#include "tests/sim/work/states.h"
#include "core/wire/skill.h"

#define TEMPORARY_WITHIN 20000000      /* usec in which every unrenewed lease and every entry with a TTL expires */

/* ---- versions ---- */

struct state world_state(struct world *world, size_t place)
{
	if (world->lockers)
		return lock_state_new();
	if (!world->workload)
		return states_new(world->options.ballast);
	return workload_state(world->workload, world->place[place].older ? 0 : UINT64_MAX);
}

void release_begin(struct world *world, size_t place)
{
	struct place *member = &world->place[place];
	bool upgrades = member->older && member->has_lived && (rng_below(&world->releases, 3) == 0 || member->is_excluded);

	world->saw[SAW_UPGRADE] += upgrades;
	member->older = member->older && !upgrades;
	member->is_excluded = false;
}

/* A member that is down may return with its old version. Clients of an older member use no new features either. */
void release_tell(struct world *world)
{
	world->has_older = false;
	for (size_t place = 0; place < world->options.places; place++)
		world->has_older |= world->place[place].older;
	for (size_t place = 0; place < world->options.places; place++)
		for (size_t other = 0; world->place[place].group && other < world->options.places; other++)
			if (world->place[other].has_lived)
				group_peer_capabilities(world->place[place].group, world_clock(world, place),
					&world->place[other].peer, world->place[other].older ? 0 : UINT64_MAX);
}

void release_upgrade_excluded(struct world *world)
{
	for (size_t place = 0; place < world->options.places && !world->failed; place++) {
		if (!world->place[place].group || !world->place[place].older || !world->place[place].is_excluded)
			continue;
		world_crash(world, place, false);
		world_start(world, place);
	}
}

/* ---- expiry ---- */

void world_outlast_holds(struct world *world)
{
	size_t leader = world_leader(world), left;
	usec until = world->now + TEMPORARY_WITHIN;

	if (world->failed || world->options.seed % 4 != 0 || !world->workload || world->options.external ||
		leader == world->options.places ||
		workload_temporary(world->workload, world->place[leader].shadow.history) == 0)
		return;
	while (!world->failed && world->now < until)
		world_run_until(world, until, UINT64_MAX);
	left = workload_temporary(world->workload, world->place[leader].shadow.history);
	if (left > 0)
		world_fail(world, "liveness: %zu entries are still there, which nobody renews", left);
}
