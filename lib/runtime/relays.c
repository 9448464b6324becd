/*
 * relays.c - see relays.h.
 */
#include "runtime/relays.h"

#include "quic/dialback.h"
#include "links/links.h"
#include "quic/relay.h"
#include "runtime/runtime_internal.h"

#define HOLD_FOR 30000           /* msec after a dial */

static const struct card *next_relay(const struct runtime *runtime, size_t *at)
{
	const struct catalog *catalog = node_catalog(runtime->node);
	const struct catalog_peer *peer;

	while ((peer = catalog_next(catalog, at)) != NULL)
		if ((peer->entry->card.skills & SKILL_RELAYING) != 0 &&
			!id_equal(&peer->entry->card.peer, &runtime->token.peer))
			return &peer->entry->card;
	return NULL;
}

static struct relay_held *held_of(struct relays *relays, const struct id *peer)
{
	for (size_t i = 0; i < relays->count; i++)
		if (id_equal(&relays->held[i].peer, peer))
			return &relays->held[i];
	return NULL;
}

/* Keeps a connection to the relay. Returns NULL if RELAYS_MAX are in use. */
static struct relay_held *hold(struct runtime *runtime, const struct id *peer)
{
	struct relays *relays = &runtime->relays;
	struct relay_held *held = held_of(relays, peer);

	if (!held && relays->count < RELAYS_MAX) {
		held = &relays->held[relays->count++];
		*held = (struct relay_held){.peer = *peer};
	}
	if (held)
		node_hold(runtime->node, peer);
	return held;
}

/* One relay that detects a NAT or a blocked dialback makes us unreachable. Without a new result, the old one stays. */
static void look_from_outside(struct runtime *runtime)
{
	const struct card *relay;
	struct address seen;
	bool is_seen = false;

	for (size_t at = 0; (relay = next_relay(runtime, &at)) != NULL;) {
		enum links_view view = links_seen_by(runtime->links, &relay->peer, &seen);

		if (view == LINKS_SEEN_TRANSLATED) {
			runtime->relays.is_hidden = true;
			return;
		}
		if (view == LINKS_SEEN || view == LINKS_SEEN_ONCE)
			knock_begin(links_endpoint(runtime->links), &relay->peer);
		is_seen = is_seen || view == LINKS_SEEN;
	}
	if (is_seen && knock_verdict(links_endpoint(runtime->links)) != KNOCK_UNKNOWN)
		runtime->relays.is_hidden = knock_verdict(links_endpoint(runtime->links)) == KNOCK_CLOSED;
}

/* A node that needs a relay cannot be dialled, so it cannot serve as one. */
static bool needs_one(const struct card *relay)
{
	for (size_t i = 0; i < relay->address_count; i++)
		if (address_is_through(&relay->address[i]))
			return true;
	return false;
}

/* Picks home relays while we are unreachable, and drops them otherwise. Returns whether the set changed. */
static bool choose(struct runtime *runtime)
{
	struct relays *relays = &runtime->relays;
	const struct card *relay;
	size_t ours = 0;
	bool is_news = false;

	for (size_t i = 0; i < relays->count; i++) {
		struct relay_held *held = &relays->held[i];
		bool stays = relays->is_hidden && catalog_find(node_catalog(runtime->node), &held->peer) != NULL;

		is_news = is_news || (held->is_ours && !stays);
		held->is_ours = held->is_ours && stays;
		ours += held->is_ours;
	}
	for (size_t at = 0; relays->is_hidden && ours < RELAYS_OURS && (relay = next_relay(runtime, &at)) != NULL;) {
		struct relay_held *held = needs_one(relay) ? NULL : hold(runtime, &relay->peer);

		if (!held || held->is_ours)
			continue;
		held->is_ours = is_news = true;
		ours++;
	}
	return is_news;
}

bool relays_review(struct runtime *runtime, msec now)
{
	struct relays *relays = &runtime->relays;
	bool is_news;

	relay_review(links_endpoint(runtime->links));
	look_from_outside(runtime);
	is_news = choose(runtime);
	for (size_t i = relays->count; i-- > 0;) {
		const struct relay_held held = relays->held[i];

		if (held.is_ours || now < held.until || relay_is_used(links_endpoint(runtime->links), &held.peer)) {
			node_hold(runtime->node, &held.peer);
			continue;
		}
		node_let_go(runtime->node, &held.peer);
		relays->held[i] = relays->held[--relays->count];
	}
	return is_news;
}

enum runtime_view runtime_seen_by(const struct runtime *runtime, const struct id *peer, struct address *out)
{
	struct quic *endpoint = links_endpoint(runtime->links);
	enum links_view view = links_seen_by(runtime->links, peer, out);

	if (view != LINKS_SEEN)
		return view == LINKS_SEEN_TRANSLATED ? RUNTIME_TRANSLATED : RUNTIME_UNSEEN;
	knock_begin(endpoint, peer);
	if (knock_verdict(endpoint) == KNOCK_UNKNOWN)
		return RUNTIME_SEEN;
	return knock_verdict(endpoint) == KNOCK_OPEN ? RUNTIME_OPEN : RUNTIME_GUARDED;
}

enum way runtime_way(const struct runtime *runtime, const struct id *peer)
{
	uint64_t rtt_us;

	return links_way(runtime->links, peer, &rtt_us);
}

void relays_add_own(const struct runtime *runtime, struct dial *own)
{
	for (size_t i = 0; i < runtime->relays.count; i++) {
		const struct address through = address_through(&runtime->relays.held[i].peer);

		if (runtime->relays.held[i].is_ours)
			dial_add(own, &through);
	}
}

static bool open_way(struct runtime *runtime, msec now, const struct id *peer, struct address *address)
{
	const struct card *relay;
	struct relay_held *held;

	for (size_t at = 0; !id_is_zero(peer) && (relay = next_relay(runtime, &at)) != NULL;) {
		if (!address_names_relay(address, &relay->peer) || (held = hold(runtime, &relay->peer)) == NULL)
			continue;
		held->until = now + HOLD_FOR;
		*address = relay_way(address, peer);
		return true;
	}
	return false;
}

void relays_open_ways(struct runtime *runtime, msec now, struct dial *dial)
{
	size_t kept = 0;

	for (size_t i = 0; i < dial->count; i++)
		if (!address_is_through(&dial->address[i]) || open_way(runtime, now, &dial->peer, &dial->address[i]))
			dial->address[kept++] = dial->address[i];
	dial->count = kept;
}
