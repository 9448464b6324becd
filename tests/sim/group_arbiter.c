/*
 * group_arbiter.c - the arbiters of hosts (raft/arbiter.h): who may go on of two members that share one.
 *
 * Now and then somebody cleans the folder of a host. Its arbiter then moves to a new place. Members notice that one after the
 * other, and can still ask at every place where they have been.
 */
#include "tests/sim/group_oracle.h"

#include "core/base/memory.h"

#include <string.h>

static struct pair_claim *find(const struct world *world, const struct id *pair)
{
	for (size_t i = 0; i < world->claims; i++)
		if (id_equal(&world->claim[i].pair, pair))
			return &world->claim[i];
	return NULL;
}

static uint64_t place_of(uint8_t host, uint16_t cleaned)
{
	return (uint64_t)(host * 1000u + cleaned) << 48 | 1;
}

static bool has_been_at(const struct member_arbiter *self, const struct id *pair)
{
	for (uint16_t cleaned = self->first; cleaned <= self->latest; cleaned++)
		if (pair_is_of(pair, place_of(self->host, cleaned)))
			return true;
	return false;
}

static bool claim(const struct arbiter *arbiter, const struct id *pair, const struct member *claimant, struct member *survivor)
{
	const struct member_arbiter *self = (const struct member_arbiter *)arbiter;
	struct world *world = self->world;
	const struct pair_claim *first = find(world, pair);

	for (size_t i = 0; i < world->options.places; i++)
		if (&world->place[i].arbiter == self && world->place[i].leaving)
			world_fail(world, "liveness: member %zu claims its pair, and would leave with it", i);
	if (rng_below(&world->faults, 10) == 0 || !has_been_at(self, pair))
		return false;
	if (!first) {
		world->claim = memory_grow(world->claim, &world->claims_capacity, world->claims + 1, sizeof(*world->claim));
		world->claim[world->claims] = (struct pair_claim){*pair, *claimant};
		first = &world->claim[world->claims++];
	}
	*survivor = first->claimant;
	world->saw[member_equal(survivor, claimant) ? SAW_PAIR_CLAIMED : SAW_PAIR_REFUSED]++;
	return true;
}

const struct arbiter *arbiter_begin(struct world *world, size_t place)
{
	struct member_arbiter *self = &world->place[place].arbiter;
	uint8_t host = world->options.host[place];

	if (host == 0 || world->options.durable[place])
		return NULL;
	*self = (struct member_arbiter){{place_of(host, world->cleaned), claim}, world, host, world->cleaned, world->cleaned};
	return &self->arbiter;
}

void arbiter_notice(struct world *world, size_t place)
{
	struct member_arbiter *self = &world->place[place].arbiter;

	self->latest = world->cleaned;
	self->arbiter.place = place_of(self->host, self->latest);
}

void arbiters_clean(struct world *world, struct rng *rng)
{
	bool is_cleaned = rng_below(rng, 10) == 0;

	world->cleaned = (uint16_t)(world->cleaned + is_cleaned);
	world->saw[SAW_CLEANED] += is_cleaned;
	for (size_t i = 0; i < world->options.places; i++)
		if (world->place[i].group && rng_below(rng, 4) == 0)
			arbiter_notice(world, i);
}

const struct member *arbiter_choice(const struct world *world, const struct voters *voters)
{
	uint8_t number[8];

	bytes_put_be64(number, voters->pair);
	for (size_t i = 0; voters->pair != 0 && i < world->oracle->histories; i++) {
		struct id pair = id_derive(&world->oracle->history[i].lineage, bytes_of(number, sizeof(number)));
		const struct pair_claim *claim;

		memcpy(pair.byte, number, PAIR_PLACE_SIZE);
		claim = find(world, &pair);
		if (claim)
			return &claim->claimant;
	}
	return NULL;
}
