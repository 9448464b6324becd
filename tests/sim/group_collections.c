/*
 * group_collections.c - simulation specific to groups that replicate a collection: members of the previous version, which
 * are upgraded and downgraded, and the expiry of entries.
 */
#include "tests/sim/group_sim.h"

#include "tests/sim/lock_sim.h"
#include "tests/sim/work/states.h"
#include "consensus/member/group_gate.h"
#include "core/wire/level.h"

#define TEMPORARY_WITHIN 20000000      /* usec in which every unrenewed lease and every entry with a TTL expires */

/* ---- versions ---- */

bool release_is_mixed(const struct world *world)
{
	for (size_t place = 0; place < world->options.places; place++)
		if (world->options.older[place])
			return true;
	return false;
}

struct state world_state(struct world *world, size_t place)
{
	if (world->lockers)
		return lock_state_new();
	if (!world->workload)
		return states_new(world->options.ballast);
	if (!release_is_mixed(world))
		return workload_state(world->workload, WORKLOAD_UNIFORM);
	return workload_state(world->workload, world->place[place].older ? WORKLOAD_PREVIOUS : WORKLOAD_LATEST);
}

/* With an even seed, the group is created by the latest version, so its gate opens on use. A downgrade comes later. */
void release_begin(struct world *world, size_t place)
{
	struct place *member = &world->place[place];
	bool is_readable = level_needed(member->needs) < level_latest();

	if (!member->has_lived) {
		member->older = world->options.older[place] && world->options.seed % 2 == 1;
	} else if (member->older) {
		member->older = rng_below(&world->releases, 3) != 0 && !member->is_excluded;
		world->saw[SAW_UPGRADE] += !member->older;
	} else {
		member->older = world->options.older[place] && is_readable && !member->is_excluded;
	}
	member->is_excluded = false;
}

/* A member that is down may return with its old version. The gate of an older member never opens on use. */
void release_tell(struct world *world)
{
	for (size_t place = 0; place < world->options.places; place++) {
		struct group *group = world->place[place].group;

		for (size_t other = 0; group && other < world->options.places; other++)
			if (world->place[other].has_lived)
				group_peer_capabilities(group, world_clock(world, place), &world->place[other].peer,
					world->place[other].older ? SKILLS_OF_0_8 : UINT64_MAX);
		if (group && !world->place[place].older)
			group_gate_set_network_level(group, level_latest());
	}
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
