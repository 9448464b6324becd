/*
 * relays.c - see relays.h.
 */
#include "io/runtime/relays.h"

#include "core/base/memory.h"
#include "io/keys/key.h"
#include "io/links/links.h"
#include "node/relay_choice.h"
#include "io/quic/dialback.h"
#include "io/quic/relay.h"
#include "io/runtime/runtime_internal.h"

#define KEEP_FOR 30000           /* msec after a dial */
#define CONNECT_WITHIN 6000      /* msec; a held relay without a direct connection has then failed */
#define FAILED_FOR 300000        /* msec for which a failure lowers a relay's rank, unless it connects */
#define WAKE_INTERVAL 500        /* msec */

struct relay_in_use {
	bool is_home;
	msec until;              /* kept until then, and for as long as a connection uses it */
	msec connect_by;
};

static struct quic *endpoint_of(const struct runtime *runtime)
{
	return links_endpoint(runtime->links);
}

static struct relay_state state_of(void *self, const struct id *relay)
{
	const struct runtime *runtime = self;
	const struct relay_in_use *used = id_table_get(&runtime->relays.used, relay);
	bool is_connected = relay_is_connected(endpoint_of(runtime), relay);
	struct address seen;

	return (struct relay_state){.is_connected = is_connected,
		.is_outside = is_connected && links_seen_by(runtime->links, relay, &seen) == LINKS_SEEN_TRANSLATED,
		.has_failed = id_table_get(&runtime->relays.failed, relay) != NULL,
		.is_home = used && used->is_home};
}

static struct relay_choice choice_of(struct runtime *runtime)
{
	return (struct relay_choice){.catalog = node_catalog(runtime->node),
		.ours = &runtime->token,
		.rng = &runtime->relays.rng,
		.state_of = state_of,
		.self = runtime};
}

static void log_peer(struct runtime *runtime, const char *event, const struct id *peer)
{
	char text[ID_SHORT_SIZE];

	id_format_short(peer, text);
	log_event(&runtime->log, LOG_DEBUG, runtime_now(runtime), "relay", "%s peer=%s", event, text);
}

/* ---- held connections ---- */

/* Keeps a connection to the relay. Returns NULL if RELAYS_MAX are in use. */
static struct relay_in_use *use_relay(struct runtime *runtime, msec now, const struct id *peer)
{
	struct relays *relays = &runtime->relays;
	struct relay_in_use *used = id_table_get(&relays->used, peer);

	if (!used && relays->used.count < RELAYS_MAX) {
		used = memory_new(sizeof *used);
		used->connect_by = now + CONNECT_WITHIN;
		id_table_put(&relays->used, peer, used);
	}
	if (used)
		node_hold(runtime->node, peer);
	return used;
}

/* One link serves both reasons to hold a peer: it is our relay, or we are its relay. */
static void release(void *self, const struct id *peer)
{
	struct runtime *runtime = self;

	if (!id_table_get(&runtime->relays.used, peer) && !relay_demand_holds(&runtime->relays.demand, peer))
		node_let_go(runtime->node, peer);
}

static void note_failure(struct relays *relays, msec now, const struct id *relay)
{
	msec *until = id_table_get(&relays->failed, relay);

	if (!until) {
		until = memory_new(sizeof *until);
		id_table_put(&relays->failed, relay, until);
	}
	*until = now + FAILED_FOR;
}

static void review_used(struct runtime *runtime, msec now)
{
	struct relays *relays = &runtime->relays;

	for (size_t i = relays->failed.count; i-- > 0;) {
		const struct id relay = relays->failed.slot[i].key;

		if (now >= *(const msec *)relays->failed.slot[i].value)
			memory_free(id_table_remove(&relays->failed, &relay));
	}
	for (size_t i = relays->used.count; i-- > 0;) {
		const struct id relay = relays->used.slot[i].key;
		struct relay_in_use *used = relays->used.slot[i].value;

		if (relay_is_connected(endpoint_of(runtime), &relay)) {
			used->connect_by = now + CONNECT_WITHIN;
		} else if (now >= used->connect_by) {
			/* The held link may be on a relayed connection that the relay opened meanwhile. */
			used->connect_by = now + CONNECT_WITHIN;
			note_failure(relays, now, &relay);
			node_let_go(runtime->node, &relay);
			node_hold(runtime->node, &relay);
		}
		if (used->is_home || now < used->until || relay_is_used(endpoint_of(runtime), &relay)) {
			node_hold(runtime->node, &relay);
			continue;
		}
		memory_free(id_table_remove(&relays->used, &relay));
		release(runtime, &relay);
	}
}

/* If our NAT has a new address, a relay drops our datagrams until it has received a QUIC packet from there. */
static void wake_relays(struct runtime *runtime, msec now)
{
	struct relays *relays = &runtime->relays;

	if (now < relays->woken_at + WAKE_INTERVAL)
		return;
	relays->woken_at = now;
	for (size_t i = 0; i < relays->used.count; i++)
		node_ping_held(runtime->node, &relays->used.slot[i].key);
}

/* ---- serving as a relay ---- */

static bool on_demand(void *self, uint64_t requester, uint64_t peer)
{
	struct runtime *runtime = self;
	msec now = runtime_now(runtime);
	struct id member;
	enum relay_verdict verdict;

	if (runtime->leaving)
		return false;
	verdict = relay_demand_request(&runtime->relays.demand, now, node_catalog(runtime->node),
		(struct relay_request){.requester = requester, .peer = peer}, &member);
	if (verdict == RELAY_DEMAND_DIAL) {
		log_peer(runtime, "dial-on-demand", &member);
		node_hold(runtime->node, &member);
	}
	return verdict != RELAY_DEMAND_REFUSE;
}

static bool was_used(void *self, const struct id *member)
{
	return relay_take_activity(endpoint_of(self), member);
}

static const struct relay_demand_ops demand_ops = {.was_used = was_used, .release = release};

/* ---- home relays ---- */

/* One relay that detects a NAT or a blocked dialback makes us unreachable. Without a new result, the old one stays. */
static void check_reachability(struct runtime *runtime)
{
	const struct relay_choice choice = choice_of(runtime);
	const struct card *relay;
	struct address seen;
	bool is_seen = false, is_tunnelled = false;

	/* The NAT forwards the advertised address. Older versions would not use a relay that lists relays itself. */
	if (runtime->options.advertise && runtime->options.relay_rate > 0)
		return;
	for (size_t at = 0; (relay = relay_choice_next(&choice, &at)) != NULL;) {
		enum links_view view = links_seen_by(runtime->links, &relay->peer, &seen);

		if (view == LINKS_SEEN_TRANSLATED) {
			runtime->relays.is_unreachable = true;
			return;
		}
		if (view == LINKS_SEEN || view == LINKS_SEEN_ONCE)
			dialback_start(endpoint_of(runtime), &relay->peer);
		is_seen = is_seen || view == LINKS_SEEN;
		is_tunnelled = is_tunnelled || relay_is_tunnelled(endpoint_of(runtime), &relay->peer);
	}
	/* The far end of a tunnel cannot be tested, and may be behind a NAT or firewall. */
	if (!is_seen && is_tunnelled && runtime->options.relay_rate == 0)
		runtime->relays.is_unreachable = true;
	if (is_seen && dialback_result(endpoint_of(runtime)) != DIALBACK_UNKNOWN)
		runtime->relays.is_unreachable = dialback_result(endpoint_of(runtime)) == DIALBACK_BLOCKED;
}

/* Picks home relays while we are unreachable, and drops them otherwise. Returns whether the set changed. */
static bool choose_home_relays(struct runtime *runtime, msec now)
{
	struct relays *relays = &runtime->relays;
	const struct relay_choice choice = choice_of(runtime);
	size_t ours = 0;
	bool has_changed = false;

	for (size_t i = 0; i < relays->used.count; i++) {
		struct relay_in_use *used = relays->used.slot[i].value;

		if (used->is_home && !(relays->is_unreachable && relay_choice_keeps(&choice, &relays->used.slot[i].key))) {
			log_peer(runtime, "home-dropped", &relays->used.slot[i].key);
			used->is_home = false;
			has_changed = true;
		}
		ours += used->is_home;
	}
	for (; relays->is_unreachable && ours < RELAYS_HOME; ours++) {
		const struct card *relay = relay_choice_home(&choice, ours == 0);
		struct relay_in_use *used = relay ? use_relay(runtime, now, &relay->peer) : NULL;

		if (!used)
			break;
		log_peer(runtime, "home-chosen", &relay->peer);
		used->is_home = has_changed = true;
	}
	return has_changed;
}

/* ---- dialling through relays ---- */

/* Keeps the relay that this address names. Returns false if the catalog has no such relay, or too many are in use. */
static bool use_named(struct runtime *runtime, msec now, const struct address *through)
{
	const struct relay_choice choice = choice_of(runtime);
	const struct card *relay;

	for (size_t at = 0; (relay = relay_choice_next(&choice, &at)) != NULL;) {
		struct relay_in_use *used = address_names_relay(through, &relay->peer) ? use_relay(runtime, now, &relay->peer)
										       : NULL;

		if (used) {
			used->until = now + KEEP_FOR;
			return true;
		}
	}
	return false;
}

static bool is_behind_nat(struct runtime *runtime)
{
	const struct relay_choice choice = choice_of(runtime);
	const struct card *relay;

	for (size_t at = 0; (relay = relay_choice_next(&choice, &at)) != NULL;)
		if (state_of(runtime, &relay->peer).is_outside)
			return true;
	return false;
}

void relays_open(struct runtime *runtime)
{
	uint64_t seed;

	key_entropy(&seed, sizeof seed);
	rng_init(&runtime->relays.rng, seed);
	relay_set_rate(endpoint_of(runtime), runtime->options.relay_rate);
	relay_set_dialler(endpoint_of(runtime), on_demand, runtime);
}

void relays_close(struct relays *relays)
{
	id_table_free_all(&relays->used);
	id_table_free_all(&relays->failed);
	relay_demand_fini(&relays->demand);
}

bool relays_review(struct runtime *runtime, msec now)
{
	__attribute__((uninitialized)) struct id held[RELAYS_MAX];
	bool has_changed = false;

	for (size_t i = 0; i < runtime->relays.used.count; i++)
		held[i] = runtime->relays.used.slot[i].key;
	relay_review(endpoint_of(runtime), held, runtime->relays.used.count);
	if (!runtime->options.guest) {
		check_reachability(runtime);
		has_changed = choose_home_relays(runtime, now);
	}
	review_used(runtime, now);
	relay_demand_review(&runtime->relays.demand, now, &demand_ops, runtime);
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
	return links_path_to(runtime->links, NULL, peer).way;
}

void relays_add_own(const struct runtime *runtime, struct dial *own)
{
	for (size_t i = 0; i < runtime->relays.used.count; i++) {
		const struct relay_in_use *used = runtime->relays.used.slot[i].value;
		const struct address through = address_through(&runtime->relays.used.slot[i].key);

		if (used->is_home)
			dial_add(own, &through);
	}
}

void relays_on_met(struct runtime *runtime, msec now, const struct id *peer, const struct address *from)
{
	/* The peer may have chosen a relay that we do not hold yet. */
	if (address_is_through(from))
		(void)use_named(runtime, now, from);
	else
		memory_free(id_table_remove(&runtime->relays.failed, peer));
}

void relays_on_unlinked(struct runtime *runtime, msec now, link_id link, enum error reason)
{
	struct relay_in_use *used;
	struct id peer;

	if (!node_held_peer(runtime->node, link, &peer))
		return;
	/* The connection was replaced. If the new one cannot carry the link, the dial fails and leads here again. */
	if (reason == ERROR_STALE || (reason == ERROR_IDLE && relay_is_connected(endpoint_of(runtime), &peer))) {
		node_let_go(runtime->node, &peer);
		node_hold(runtime->node, &peer);
		return;
	}
	used = id_table_get(&runtime->relays.used, &peer);
	if (used) {
		used->until = now;
		note_failure(&runtime->relays, now, &peer);
	}
	relay_demand_failed(&runtime->relays.demand, now, &peer);
	relay_give_up(endpoint_of(runtime), &peer);
}

void relays_open_paths(struct runtime *runtime, msec now, struct dial *dial)
{
	size_t kept = 0;

	for (size_t i = 0; i < dial->count; i++) {
		const struct address address = dial->address[i];

		if (!address_is_through(&address)) {
			dial->address[kept++] = address;
		} else if (!id_is_zero(&dial->peer) && use_named(runtime, now, &address)) {
			dial->address[kept++] = relay_path(&address, &dial->peer);
			wake_relays(runtime, now);
		}
	}
	dial->count = kept;
}

void relays_remove_paths(struct dial *dial)
{
	size_t kept = 0;

	for (size_t i = 0; i < dial->count; i++)
		if (!address_is_through(&dial->address[i]))
			dial->address[kept++] = dial->address[i];
	dial->count = kept;
}

void relays_find(void *self, const struct id *peer, bool is_refused, struct dial *out)
{
	struct runtime *runtime = self;
	const struct relay_choice choice = choice_of(runtime);
	const struct catalog_peer *listed = catalog_find(choice.catalog, peer);
	struct id relay[RELAY_FALLBACKS_MAX];
	struct dial all = {.peer = *peer}, connected = {.peer = *peer};
	size_t count;

	if (!listed || runtime->leaving || node_is_on_this_host(runtime->node, &listed->entry->card, is_behind_nat(runtime)))
		return;
	runtime_resolve_if_silent(runtime);
	count = relay_choice_fallbacks(&choice, &listed->entry->card, relay);
	for (size_t i = 0; i < count; i++) {
		const struct address through = address_through(&relay[i]), path = relay_path(&through, peer);

		dial_add(&all, &through);
		if (relay_is_connected(endpoint_of(runtime), &relay[i]))
			dial_add(&connected, &path);
	}
	relays_open_paths(runtime, runtime_now(runtime), &all);
	/* A closed port usually means a crash, which a silent relay must not hide. The next dial finds the others connected. */
	*out = is_refused && connected.count > 0 ? connected : all;
	runtime->events++; /* the node has new effects */
}
