/*
 * relays.c - see relays.h.
 */
#include "runtime/relays.h"

#include "quic/dialback.h"
#include "links/links.h"
#include "quic/relay.h"
#include "runtime/runtime_internal.h"

#define KEEP_FOR 30000           /* msec after a dial */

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

static struct relay_in_use *find_used(struct relays *relays, const struct id *peer)
{
	for (size_t i = 0; i < relays->count; i++)
		if (id_equal(&relays->used[i].peer, peer))
			return &relays->used[i];
	return NULL;
}

/* Keeps a connection to the relay. Returns NULL if RELAYS_MAX are in use. */
static struct relay_in_use *use_relay(struct runtime *runtime, const struct id *peer)
{
	struct relays *relays = &runtime->relays;
	struct relay_in_use *used = find_used(relays, peer);

	if (!used && relays->count < RELAYS_MAX) {
		used = &relays->used[relays->count++];
		*used = (struct relay_in_use){.peer = *peer};
	}
	if (used)
		node_hold(runtime->node, peer);
	return used;
}

/* One relay that detects a NAT or a blocked dialback makes us unreachable. Without a new result, the old one stays. */
static void check_reachability(struct runtime *runtime)
{
	const struct card *relay;
	struct address seen;
	bool is_seen = false;

	for (size_t at = 0; (relay = next_relay(runtime, &at)) != NULL;) {
		enum links_view view = links_seen_by(runtime->links, &relay->peer, &seen);

		if (view == LINKS_SEEN_TRANSLATED) {
			runtime->relays.is_unreachable = true;
			return;
		}
		if (view == LINKS_SEEN || view == LINKS_SEEN_ONCE)
			dialback_start(links_endpoint(runtime->links), &relay->peer);
		is_seen = is_seen || view == LINKS_SEEN;
	}
	if (is_seen && dialback_result(links_endpoint(runtime->links)) != DIALBACK_UNKNOWN)
		runtime->relays.is_unreachable = dialback_result(links_endpoint(runtime->links)) == DIALBACK_BLOCKED;
}

/* A node that needs a relay cannot be dialled, so it cannot serve as one. */
static bool needs_relay(const struct card *relay)
{
	for (size_t i = 0; i < relay->address_count; i++)
		if (address_is_through(&relay->address[i]))
			return true;
	return false;
}

/* Picks home relays while we are unreachable, and drops them otherwise. Returns whether the set changed. */
static bool choose_home_relays(struct runtime *runtime)
{
	struct relays *relays = &runtime->relays;
	const struct card *relay;
	size_t ours = 0;
	bool has_changed = false;

	for (size_t i = 0; i < relays->count; i++) {
		struct relay_in_use *used = &relays->used[i];
		bool keep = relays->is_unreachable && catalog_find(node_catalog(runtime->node), &used->peer) != NULL;

		has_changed = has_changed || (used->is_home && !keep);
		used->is_home = used->is_home && keep;
		ours += used->is_home;
	}
	for (size_t at = 0; relays->is_unreachable && ours < RELAYS_HOME && (relay = next_relay(runtime, &at)) != NULL;) {
		struct relay_in_use *used = needs_relay(relay) ? NULL : use_relay(runtime, &relay->peer);

		if (!used || used->is_home)
			continue;
		used->is_home = has_changed = true;
		ours++;
	}
	return has_changed;
}

bool relays_review(struct runtime *runtime, msec now)
{
	struct relays *relays = &runtime->relays;
	bool has_changed;

	relay_review(links_endpoint(runtime->links));
	check_reachability(runtime);
	has_changed = choose_home_relays(runtime);
	for (size_t i = relays->count; i-- > 0;) {
		const struct relay_in_use used = relays->used[i];

		if (used.is_home || now < used.until || relay_is_used(links_endpoint(runtime->links), &used.peer)) {
			node_hold(runtime->node, &used.peer);
			continue;
		}
		node_let_go(runtime->node, &used.peer);
		relays->used[i] = relays->used[--relays->count];
	}
	return has_changed;
}

enum runtime_view runtime_seen_by(const struct runtime *runtime, const struct id *peer, struct address *out)
{
	struct quic *endpoint = links_endpoint(runtime->links);
	enum links_view view = links_seen_by(runtime->links, peer, out);

	if (view != LINKS_SEEN)
		return view == LINKS_SEEN_TRANSLATED ? RUNTIME_TRANSLATED : RUNTIME_UNSEEN;
	dialback_start(endpoint, peer);
	if (dialback_result(endpoint) == DIALBACK_UNKNOWN)
		return RUNTIME_SEEN;
	return dialback_result(endpoint) == DIALBACK_OPEN ? RUNTIME_OPEN : RUNTIME_GUARDED;
}

enum way runtime_way(const struct runtime *runtime, const struct id *peer)
{
	uint64_t rtt_us;

	return links_way(runtime->links, peer, &rtt_us);
}

void relays_add_own(const struct runtime *runtime, struct dial *own)
{
	for (size_t i = 0; i < runtime->relays.count; i++) {
		const struct address through = address_through(&runtime->relays.used[i].peer);

		if (runtime->relays.used[i].is_home)
			dial_add(own, &through);
	}
}

static bool open_path(struct runtime *runtime, msec now, const struct id *peer, struct address *address)
{
	const struct card *relay;
	struct relay_in_use *used;

	for (size_t at = 0; !id_is_zero(peer) && (relay = next_relay(runtime, &at)) != NULL;) {
		if (!address_names_relay(address, &relay->peer) || (used = use_relay(runtime, &relay->peer)) == NULL)
			continue;
		used->until = now + KEEP_FOR;
		*address = relay_path(address, peer);
		return true;
	}
	return false;
}

void relays_open_paths(struct runtime *runtime, msec now, struct dial *dial)
{
	size_t kept = 0;

	for (size_t i = 0; i < dial->count; i++)
		if (!address_is_through(&dial->address[i]) || open_path(runtime, now, &dial->peer, &dial->address[i]))
			dial->address[kept++] = dial->address[i];
	dial->count = kept;
}
