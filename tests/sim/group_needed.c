/*
 * group_needed.c - finds the members that a quorum depends on, which no fault may destroy; see group_sim.h.
 */
#include "tests/sim/group_sim.h"

static bool is_intact(const struct world *world, const struct member *voter, size_t except)
{
	size_t place = world_place_of(world, &voter->peer);
	const struct place *member;

	if (place == except || place == world->options.places)
		return false;
	member = &world->place[place];
	return !member->dead && !member->gone && !member->leaving && member->has_lived && !member->disk.failing &&
		!member->expect_halt && (member->group || (world->options.durable[place] && member->disk.has_hard)) &&
		member->incarnation == voter->incarnation;
}

static bool has_quorum(const struct world *world, const struct voters *voters, size_t except)
{
	const struct member *choice = arbiter_choice(world, voters);
	size_t count = 0;

	if (choice)
		return is_intact(world, choice, except);
	for (size_t i = 0; i < voters->count; i++)
		count += is_intact(world, &voters->member[i], except);
	return count >= (voters->pair != 0 ? 1 : voters_majority(voters));
}

bool world_survives(const struct world *world, const struct configuration *configuration, size_t place)
{
	const struct voters *of[2] = {&configuration->outgoing, &configuration->incoming};

	for (int i = 0; i < 2; i++)
		if (of[i]->count > 0 && !has_quorum(world, of[i], place))
			return false;
	return true;
}

static bool disk_survives(const struct world *world, const struct disk *disk, size_t place)
{
	struct configuration configuration;

	if (disk->meta.index > 0 && !world_survives(world, &disk->meta.configuration, place))
		return false;
	for (size_t i = 0; i < disk->count && !id_is_zero(&disk->hard.lineage); i++)
		if ((disk->entry[i].head.kind == ENTRY_CONFIGURATION || disk->entry[i].head.kind == ENTRY_GENESIS) &&
			i + 100 >= disk->count &&
			configuration_decode(blob_bytes(disk->entry[i].payload), &configuration) == OK &&
			!world_survives(world, &configuration, place))
			return false;
	return true;
}

/* If two copies are required, a sole voter promotes any standby and then depends on it. This can happen even after the standby
 * has died, until the failure is detected. */
static bool survives_promotion(const struct world *world, const struct configuration *configuration, size_t place)
{
	return world_survives(world, configuration, place) &&
		(world->options.terms.copies_min < 2 || configuration->incoming.count != 1);
}

bool world_may_destroy(const struct world *world, size_t place)
{
	struct configuration committed;

	if (!oracle_configuration(world->oracle, &committed) || !world_survives(world, &committed, place))
		return false;
	for (size_t other = 0; other < world->options.places; other++) {
		const struct place *member = &world->place[other];

		if (member->group && raft_last(group_raft(member->group)) > 0) {
			const struct raft *raft = group_raft(member->group);
			uint64_t written;

			if (!survives_promotion(world, raft_configuration(raft, raft_last(raft), &written), place))
				return false;
		} else if (!member->group && world->options.durable[other] && !disk_survives(world, &member->disk, place)) {
			return false;
		}
	}
	return true;
}
