/*
 * relay_choice.c - see relay_choice.h.
 */
#include "node/relay_choice.h"

#include <string.h>

#include "core/wire/skill.h"

/* A rank is a sum of these. Each outweighs all smaller ones together. */
#define MERIT_USABLE 1u
#define MERIT_CONNECTED 2u
#define MERIT_NEAR 4u       /* in the peer's subnet */
#define MERIT_DIALABLE 8u   /* needs no relay itself */
#define MERIT_FAMILY 16u    /* shares an IP family with each end */
#define MERIT_WORKING 32u

#define SUBNET_IPV4 15   /* bytes of a mapped address: a /24 */
#define SUBNET_IPV6 8    /* a /64 */

struct best {
	const struct card *card;
	unsigned rank;
	uint64_t ties;
};

/* Returns a bit for IPv4 and a bit for IPv6. */
static unsigned families_of(const struct address *address, size_t count)
{
	unsigned families = 0;

	for (size_t i = 0; i < count; i++)
		if (address_is_routable(&address[i]))
			families |= address_is_ipv4(&address[i]) ? 1 : 2;
	return families;
}

static bool shares_family(const struct card *relay, const struct address *address, size_t count)
{
	return (families_of(relay->address, relay->address_count) & families_of(address, count)) != 0;
}

static bool is_near(const struct card *relay, const struct card *peer)
{
	for (size_t i = 0; i < relay->address_count; i++) {
		const struct address *at = &relay->address[i];

		for (size_t j = 0; address_is_routable(at) && j < peer->address_count; j++)
			if (memcmp(at->ip, peer->address[j].ip, address_is_ipv4(at) ? SUBNET_IPV4 : SUBNET_IPV6) == 0)
				return true;
	}
	return false;
}

static bool needs_relay(const struct card *relay)
{
	for (size_t i = 0; i < relay->address_count; i++)
		if (address_is_through(&relay->address[i]))
			return true;
	return false;
}

/*
 * Returns 0 for an unusable relay. One that lists relays itself is a last resort, and only if we have dialled it from another
 * network: it is then behind a 1:1 NAT or a forwarded port, and was started without --advertise.
 */
static unsigned home_rank(const struct relay_choice *choice, const struct card *relay, const struct relay_state *state)
{
	if (needs_relay(relay) && !state->is_outside)
		return 0;
	return MERIT_USABLE + (needs_relay(relay) ? 0 : MERIT_DIALABLE) + (state->has_failed ? 0 : MERIT_WORKING) +
		(state->is_connected || shares_family(relay, choice->ours->address, choice->ours->count) ? MERIT_FAMILY : 0);
}

/* Returns 0 for an unusable relay. */
static unsigned fallback_rank(const struct relay_choice *choice, const struct card *relay, const struct relay_state *state,
	const struct card *peer)
{
	bool bridges = shares_family(relay, peer->address, peer->address_count) &&
		(state->is_connected || shares_family(relay, choice->ours->address, choice->ours->count));

	if (id_equal(&relay->peer, &peer->peer) || (needs_relay(relay) && !state->is_connected))
		return 0;
	return MERIT_USABLE + (needs_relay(relay) ? 0 : MERIT_DIALABLE) + (state->has_failed ? 0 : MERIT_WORKING) +
		(bridges ? MERIT_FAMILY : 0) + (is_near(relay, peer) ? MERIT_NEAR : 0) +
		(state->is_connected ? MERIT_CONNECTED : 0);
}

/* Reservoir sampling: each card of the highest rank is equally likely to remain. */
static void consider(struct best *best, struct rng *rng, const struct card *card, unsigned rank)
{
	if (rank == 0 || rank < best->rank)
		return;
	if (rank > best->rank)
		*best = (struct best){.rank = rank};
	if (rng_below(rng, ++best->ties) == 0)
		best->card = card;
}

static struct best best_home(const struct relay_choice *choice, bool prefers_connected)
{
	struct best best = {0};
	const struct card *relay;

	for (size_t at = 0; (relay = relay_choice_next(choice, &at)) != NULL;) {
		const struct relay_state state = choice->state_of(choice->self, &relay->peer);
		unsigned rank = state.is_home ? 0 : home_rank(choice, relay, &state);

		if (rank > 0 && prefers_connected && state.is_connected)
			rank += MERIT_CONNECTED;
		consider(&best, choice->rng, relay, rank);
	}
	return best;
}

static bool contains(const struct id *ids, size_t count, const struct id *id)
{
	for (size_t i = 0; i < count; i++)
		if (id_equal(&ids[i], id))
			return true;
	return false;
}

const struct card *relay_choice_next(const struct relay_choice *choice, size_t *at)
{
	const struct catalog_peer *peer;

	while ((peer = catalog_next(choice->catalog, at)) != NULL)
		if ((peer->entry->card.skills & SKILL_RELAYING) != 0 && !id_equal(&peer->entry->card.peer, &choice->ours->peer))
			return &peer->entry->card;
	return NULL;
}

const struct card *relay_choice_home(const struct relay_choice *choice, bool is_first)
{
	return best_home(choice, is_first).card;
}

bool relay_choice_keeps(const struct relay_choice *choice, const struct id *home)
{
	const struct catalog_peer *listed = catalog_find(choice->catalog, home);
	const struct relay_state state = choice->state_of(choice->self, home);
	unsigned rank;

	if (!listed || (listed->entry->card.skills & SKILL_RELAYING) == 0)
		return false;
	rank = home_rank(choice, &listed->entry->card, &state);
	return rank > 0 && rank >= best_home(choice, false).rank;
}

size_t relay_choice_fallbacks(const struct relay_choice *choice, const struct card *peer, struct id out[RELAY_FALLBACKS_MAX])
{
	size_t count = 0;

	for (; count < RELAY_FALLBACKS_MAX; count++) {
		struct best best = {0};
		const struct card *relay;

		for (size_t at = 0; (relay = relay_choice_next(choice, &at)) != NULL;) {
			const struct relay_state state = choice->state_of(choice->self, &relay->peer);
			unsigned rank = contains(out, count, &relay->peer) ? 0 : fallback_rank(choice, relay, &state, peer);

			/* The ranks are guesses. The last choice ignores most of them, so that no relay is left out forever. */
			if (count == RELAY_FALLBACKS_MAX - 1)
				rank &= MERIT_USABLE | MERIT_WORKING;
			consider(&best, choice->rng, relay, rank);
		}
		if (!best.card)
			break;
		out[count] = best.card->peer;
	}
	return count;
}
