/* raft_zones.c - see raft_zones.h. */
#include "consensus/raft/raft_zones.h"

#include "consensus/raft/raft_internal.h"

#define FEW_VOTERS 3

void raft_zones_set(struct raft *raft, struct raft_zones zones)
{
	raft->zones = zones;
}

static uint64_t zone_of(const struct raft *raft, const struct member *member)
{
	return raft->zones.zone_of ? raft->zones.zone_of(raft->zones.owner, &member->peer) : 0;
}

/* n: a peer, or after those this member. NULL: it cannot get a vote now. */
static const struct member *willing_at(const struct raft *raft, size_t n)
{
	if (n == raft->peers.count)
		return raft->options.preference == PREFER_NORMAL ? &raft->options.self : NULL;
	const struct peer *peer = raft_peer_at(raft, n);

	return peer->up && peer->preference == PREFER_NORMAL ? &peer->member : NULL;
}

size_t raft_zones_cap(const struct raft *raft)
{
	size_t cap = raft->options.voters_cap, zones = 0, members = 0, usable = 0;
	struct {
		uint64_t zone;
		size_t members;
	} tally[VOTERS_MAX];

	for (size_t n = 0; raft->zones.zone_of && n <= raft->peers.count && usable < cap; n++) {
		const struct member *member = willing_at(raft, n);
		uint64_t zone = member ? zone_of(raft, member) : 0;
		size_t at = 0;

		if (!member)
			continue;
		if (zone == 0)
			return cap;
		while (at < zones && tally[at].zone != zone)
			at++;
		if (at == zones) {
			tally[zones].zone = zone;
			tally[zones++].members = 0;
		}
		usable += ++tally[at].members <= cap / 2;
		members++;
	}
	return zones >= FEW_VOTERS && members >= cap && usable < cap ? FEW_VOTERS : cap;
}

static size_t count_in_zone(const struct raft *raft, const struct member *voter, size_t count, const struct member *member)
{
	uint64_t zone = zone_of(raft, member);
	size_t found = 0;

	for (size_t i = 0; i < count; i++)
		found += zone_of(raft, &voter[i]) == zone;
	return found;
}

size_t raft_zones_count(const struct raft *raft, const struct voters *voters, const struct member *member)
{
	return count_in_zone(raft, voters->member, voters->count, member);
}

/* Returns a voter of the largest zone, but not the leader. */
static size_t find_crowded(const struct raft *raft, const struct member *voter, size_t count)
{
	size_t crowded = 0, most = 0;

	for (size_t i = 0; i < count; i++) {
		size_t found = raft_is_self(raft, &voter[i]) ? 0 : count_in_zone(raft, voter, count, &voter[i]);

		if (found > most) {
			crowded = i;
			most = found;
		}
	}
	return crowded;
}

size_t raft_zones_spread(const struct raft *raft, struct member *voter, size_t count, const struct member *standby,
	size_t standbys)
{
	for (size_t i = 0; i < count; i++)
		if (zone_of(raft, &voter[i]) == 0)
			return count;
	size_t crowded = find_crowded(raft, voter, count), most = count_in_zone(raft, voter, count, &voter[crowded]);

	for (size_t i = 0; i < standbys; i++) {
		if (zone_of(raft, &standby[i]) != 0 && count_in_zone(raft, voter, count, &standby[i]) + 2 <= most) {
			voter[crowded] = standby[i];
			return count;
		}
	}
	for (size_t cap = raft_zones_cap(raft); count > cap; count--)
		voter[find_crowded(raft, voter, count)] = voter[count - 1];
	return count;
}
