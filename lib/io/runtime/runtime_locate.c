/*
 * runtime_locate.c - peer discovery (named peers, same-host rendezvous, mDNS, DHT) and tracking of our own addresses.
 */
#include "io/runtime/runtime_internal.h"

#include "core/base/check.h"
#include "io/links/links.h"
#include "io/local/arbiter.h"
#include "io/os/netmon.h"
#include "io/locate/dht_loop.h"
#include "io/os/host.h"
#include "io/locate/mdns.h"
#include "io/locate/named_peers.h"
#include "node/node.h"

#define HINTS_MAX 3          /* local nodes dialled at the start; gossip finds the others */
#define MDNS_TIMEOUT 2000    /* msec */
#define DHT_READ_TIMEOUT ((msec)2 * DHT_RESPONSE_WAIT)
#define DHT_SILENCE 2000     /* msec until a client stops waiting for a first response; the lookup continues */
#define MDNS_REDIAL 5000     /* msec between dials of mDNS results while we have no neighbour */
#define ASK_AT_ONCE 3        /* members that a client queries first; without a reply, twice as many local ones */
#define OTHERS_AFTER 100     /* msec of head start for the preferred local node */
#define NEAR_WITHIN 5        /* msec for the first named peer to answer our first packet */
#define NEAR_HEAD_START 45   /* further msec for a command to end with that peer alone */
#define ASK_MORE_AFTER 500   /* msec between rounds */
#define ASK_MOST 24          /* members in the last and largest round; at most 45 dials in total */
#define ASK_REST_AFTER 250   /* msec between batches of the addresses of a large name */
#define SILENT_LOOKUP 900    /* msec between lookups while all peers are silent; redials are at least 1 s apart */

static void hint_local(struct runtime *runtime, msec now)
{
	struct dial found[HINTS_MAX];
	size_t count = local_find(&runtime->options.network, &runtime->options.identity->public_key, found, HINTS_MAX);

	for (size_t i = 0; i < count; i++)
		node_add_hint(runtime->node, now, &found[i]);
}

static size_t ask_local(struct runtime *runtime, size_t most)
{
	struct dial member[ASK_MOST];
	size_t count = runtime->options.local ? local_find(&runtime->options.network, NULL, member, most) : 0;

	for (size_t i = 0; i < count; i++)
		node_ask(runtime->node, runtime_now(runtime), &member[i]);
	return count;
}

/* Queries the next addresses of the names that have more than a dial holds. Returns their count. */
static size_t ask_rest(struct runtime *runtime, msec now)
{
	const struct dial rest = named_peers_take_rest(runtime->named_peers);

	runtime->ask_rest_at = rest.count > 0 ? now + ASK_REST_AFTER : 0;
	for (size_t i = 0; i < rest.count; i++)
		node_ask(runtime->node, now, &(struct dial){.count = 1, .address = {rest.address[i]}});
	return rest.count;
}

/* Each address of a name may be another node, and only some of them may be running. */
static void ask_named(struct runtime *runtime, size_t peer, const struct dial *dial,
	void (*ask)(struct node *node, msec now, const struct dial *dial))
{
	msec now = runtime_now(runtime);

	if (!named_peers_is_set(runtime->named_peers, peer)) {
		ask(runtime->node, now, dial);
		return;
	}
	if (ask == node_ask && dial->count == DIAL_ADDRESSES_MAX)
		runtime->ask_rest_at = now + ASK_REST_AFTER;
	for (size_t i = 0; i < dial->count; i++)
		ask(runtime->node, now, &(struct dial){.count = 1, .address = {dial->address[i]}});
}

/* Peers are numbered in the order in which they resolve. */
static void ask_seed(struct runtime *runtime, size_t peer, const struct dial *dial)
{
	struct head_start *start = &runtime->head_start;

	if (start->phase == HEAD_START_UNUSED) {
		start->phase = HEAD_START_DIALLING;
		start->until = runtime_now(runtime) + NEAR_WITHIN;
	} else if (start->phase != HEAD_START_OVER) {
		if (start->deferred == 0)
			start->ask = node_lookup_defer(runtime->node);
		start->deferred = peer;
		return;
	}
	ask_named(runtime, peer, dial, node_ask);
}

static bool has_just_dialled(const struct runtime *runtime)
{
	return runtime->head_start.phase == HEAD_START_DIALLING && runtime_traffic(runtime).packets_sent > 0;
}

static msec head_start_deadline(const struct runtime *runtime)
{
	const struct head_start *start = &runtime->head_start;

	if (start->deferred == 0 || runtime->leaving)
		return MSEC_NEVER;
	return has_just_dialled(runtime) || node_lookup_only_deferred_is_left(runtime->node, start->ask) ? 0 : start->until;
}

/* The other peers are asked even after an answer, because the first one may be cut off from them. */
static void review_head_start(struct runtime *runtime, msec now)
{
	struct head_start *start = &runtime->head_start;

	if (has_just_dialled(runtime)) { /* that has loaded GnuTLS, and `now` may be from before */
		start->phase = HEAD_START_PROBING;
		start->until = (msec)(uv_hrtime() / 1000000) + NEAR_WITHIN;
	}
	if (start->phase == HEAD_START_PROBING && runtime_traffic(runtime).packets_received > 0) {
		start->phase = HEAD_START_EXTENDED;
		start->until += NEAR_HEAD_START;
	}
	if (now < head_start_deadline(runtime))
		return;
	const size_t last = start->deferred;
	const bool awaits_answer = node_lookup_resume(runtime->node, start->ask);

	*start = (struct head_start){.phase = HEAD_START_OVER};
	for (size_t peer = 1; peer <= last; peer++)
		ask_named(runtime, peer, named_peers_dial(runtime->named_peers, peer),
			awaits_answer ? node_ask : node_refresh_from);
}

static bool may_ask_more(const struct runtime *runtime)
{
	return runtime->ask_more > 0 && runtime->ask_more <= ASK_MOST && node_awaits_answer(runtime->node);
}

/* A lookup needs at least two round trips, so a first response after half of the user's timeout would be too late. */
static msec dht_read_deadline(const struct runtime *runtime)
{
	const struct dht_rendezvous_state state = dht_loop_state(runtime->dht);
	msec patience = msec_min(msec_max(DHT_SILENCE, runtime->options.timeout / 2), DHT_RESPONSE_WAIT);

	if (state.read > 0)
		return 0;
	return state.silent_since == MSEC_NEVER ? runtime->dht_read_deadline : state.silent_since + patience;
}

/* Returns when mDNS or the DHT stops being expected to find a peer, or MSEC_NEVER if neither is still searching. */
static msec discovery_deadline(const struct runtime *runtime)
{
	msec now = (msec)uv_now(&runtime->loop), until = MSEC_NEVER;

	if (runtime->mdns && now < runtime->mdns_deadline)
		until = runtime->mdns_deadline;
	if (runtime->dht && now < dht_read_deadline(runtime))
		until = msec_min(until, dht_read_deadline(runtime));
	return until;
}

static bool is_discovering(const struct runtime *runtime)
{
	return discovery_deadline(runtime) != MSEC_NEVER;
}

msec runtime_ask_deadline(const struct runtime *runtime)
{
	msec due = may_ask_more(runtime) ? runtime->ask_more_at : MSEC_NEVER;

	due = msec_min(due, head_start_deadline(runtime));
	if (runtime->asked_one && node_awaits_answer(runtime->node))
		due = msec_min(due, runtime->others_at);
	if (runtime->ask_rest_at != 0 && node_awaits_answer(runtime->node))
		due = msec_min(due, runtime->ask_rest_at);

	if (!runtime->asking || (runtime->asked > 0 && !runtime->only_discovering))
		return due;
	return msec_min(due, discovery_deadline(runtime));
}

/* Queries more local members, because a stopped process looks alive but does not reply. */
void runtime_ask_more(struct runtime *runtime, msec now)
{
	review_head_start(runtime, now);
	if (!node_awaits_answer(runtime->node)) {
		runtime->ask_more = 0; /* the next request may use only the link that replied */
		runtime->others_at = MSEC_NEVER;
		if (runtime->ask_rest_at != 0)
			runtime->ask_rest_at = MSEC_NEVER;
	}
	if (runtime->ask_rest_at != 0 && now >= runtime->ask_rest_at)
		(void)ask_rest(runtime, now);
	if (runtime->asked_one && now >= runtime->others_at)
		(void)runtime_ask_others(runtime);
	if (!may_ask_more(runtime) || now < runtime->ask_more_at)
		return;
	ask_local(runtime, runtime->ask_more);
	runtime->ask_more *= 2;
	runtime->ask_more_at = now + ASK_MORE_AFTER;
}

static void add_some(struct dial *token, const struct dial *ours, bool loopback)
{
	for (size_t i = 0; i < ours->count; i++)
		if (address_is_loopback(&ours->address[i]) == loopback)
			dial_add(token, &ours->address[i]);
}

/* Collects our dialable addresses, best first, because peers try them in order. Returns whether they changed. */
static bool update_addresses(struct runtime *runtime)
{
	const struct dial *peer = runtime->options.guest || !runtime->named_peers ? NULL
										  : named_peers_dial(runtime->named_peers, 0);
	struct address bound = links_address(runtime->links), seen;
	struct dial token = runtime->advertised, ours = {.count = 0};

	token.peer = runtime->options.identity->public_key;
	/* The source address towards the first -p peer probably works for other peers too. */
	if (token.count == 0 && peer && peer->address[0].detour == 0 &&
		links_source(runtime->links, &peer->address[0], &seen) == OK && !address_is_loopback(&seen))
		dial_add(&token, &seen);
	host_list(&bound, &ours);
	add_some(&token, &(struct dial){.count = ours.count > 0, .address = {ours.address[0]}}, false);
	if (runtime->named_peers)
		named_peers_add_own(runtime->named_peers, &token);
	relays_add_own(runtime, &token);
	add_some(&token, &ours, false);
	add_some(&token, &ours, true);
	if (dial_equal(&token, &runtime->token))
		return false;
	runtime->token = token;
	node_set_addresses(runtime->node, runtime_now(runtime), token.address, token.count);
	return true;
}

void runtime_resolve_if_silent(struct runtime *runtime)
{
	msec now = runtime_now(runtime);

	if (runtime->leaving || now < runtime->silent_lookup_at || !links_are_silent(runtime->links))
		return;
	runtime->silent_lookup_at = now + SILENT_LOOKUP;
	named_peers_resolve_all(runtime->named_peers);
}

/* The hellos at the new addresses replace the silent connections, and the dials in progress learn the addresses. */
static bool follows_move(const struct runtime *runtime)
{
	return runtime->silent_lookup_at != 0 && !runtime->leaving && links_are_silent(runtime->links);
}

static void on_peer(void *self, size_t peer, const struct dial *dial, bool is_moved)
{
	struct runtime *runtime = self;
	msec now = runtime_now(runtime);

	if (runtime->options.guest) {
		if (dial->address[0].detour != 0)
			(void)update_addresses(runtime); /* the choice of relays depends on our addresses behind the tunnel */
		if (!is_moved && runtime->asking)
			ask_seed(runtime, peer, dial);
		else if (is_moved && node_awaits_answer(runtime->node))
			ask_named(runtime, peer, dial, node_ask);
		else if (is_moved && follows_move(runtime))
			ask_named(runtime, peer, dial, node_refresh_from);
		return;
	}
	(void)update_addresses(runtime);
	if (!is_moved)
		(void)node_add_bootstrap(runtime->node, now, dial);
	else if (!named_peers_is_set(runtime->named_peers, peer))
		node_move_bootstrap(runtime->node, now, peer, dial);
}

static void on_peer_resolved(void *self, size_t peer, const struct address *address, size_t count)
{
	struct runtime *runtime = self;

	if (!runtime->options.guest && !runtime->leaving)
		node_resolved(runtime->node, runtime_now(runtime), peer, address, count);
}

static void on_peer_unknown(void *self)
{
	runtime_update_addresses(self); /* the addresses of a stopped tunnel are no longer valid */
}

/* Publishes the file with the new addresses before it withdraws the old one. */
static void publish_again(struct runtime *runtime)
{
	struct local *before = runtime->local;

	if (before && local_publish(&runtime->options.network, &runtime->token, &runtime->local) == OK)
		local_withdraw(before);
}

static void on_network_change(void *self)
{
	struct runtime *runtime = self;

	if (runtime->shut)
		return;
	if (update_addresses(runtime) && !runtime->leaving)
		publish_again(runtime);
	if (runtime->mdns)
		mdns_refresh(runtime->mdns);
	if (runtime->dht)
		dht_loop_refresh(runtime->dht, node_neighbours(runtime->node) == 0);
	links_review_paths(runtime->links);
}

void runtime_update_addresses(struct runtime *runtime)
{
	(void)update_addresses(runtime);
	runtime_again(runtime);
}

void runtime_advertise(struct runtime *runtime, const struct dial *first)
{
	runtime->advertised = *first;
	runtime_update_addresses(runtime);
}

void runtime_open_addresses(struct runtime *runtime)
{
	if (runtime->options.advertise && local_parse_token(runtime->options.advertise, &runtime->advertised) != OK)
		runtime->advertised.count = 0; /* a host name */
	(void)update_addresses(runtime);
	runtime->netmon = netmon_open(&runtime->loop, on_network_change, runtime);
}

enum error runtime_open_peers(struct runtime *runtime, const char **what)
{
	return named_peers_open(&(struct named_peers_options){.loop = &runtime->loop,
					.endpoint = links_endpoint(runtime->links),
					.log = &runtime->log,
					.warn = runtime->options.contact_count > 0 ? NULL : runtime->options.warn,
					.text = runtime->options.peer,
					.count = runtime->options.peer_count,
					.found = on_peer,
					.resolved = on_peer_resolved,
					.failed = on_peer_unknown,
					.self = runtime},
		&runtime->named_peers, what);
}

struct dial runtime_named_peer(const struct runtime *runtime, size_t index)
{
	return named_peers_get(runtime->named_peers, index);
}

struct id runtime_named_occupant(const struct runtime *runtime, size_t index)
{
	return named_peers_occupant(runtime->named_peers, index);
}

msec runtime_recovers_until(const struct runtime *runtime)
{
	return named_peers_recover_until(runtime->named_peers);
}

bool runtime_stream_is_silent(const struct runtime *runtime, const struct id *peer)
{
	return links_stream_is_silent(runtime->links, peer);
}

void runtime_serve_locks(struct runtime *runtime)
{
	runtime->serves_locks = true;
	if (runtime->local && !local_leader(&runtime->options.network, LOCAL_LOCKS, &(struct dial){0}))
		local_lead(runtime->local, LOCAL_LOCKS);
}

/* Publish our file first, then look for others: if two nodes start together, at least one of them sees the other. */
void runtime_open_local(struct runtime *runtime)
{
	enum error error;

	if (!runtime->options.local || runtime->options.guest)
		return;
	error = local_publish(&runtime->options.network, &runtime->token, &runtime->local);
	if (error == OK && runtime->options.leads)
		local_lead(runtime->local, LOCAL_FIRST);
	if (error == OK)
		runtime->arbiter = arbiter_open(local_folder(&runtime->options.network));
	else if (runtime->options.warn)
		local_complain(&runtime->options.network, error, runtime->options.warn);
	hint_local(runtime, runtime_now(runtime));
}

bool runtime_is_listed(const struct runtime *runtime, const struct address *at)
{
	CATALOG_EACH (peer, node_catalog(runtime->node))
		for (size_t i = 0; i < peer->entry->card.address_count; i++)
			if (address_equal(&peer->entry->card.address[i], at))
				return true;
	return false;
}

static void dial_mdns_peer(struct runtime *runtime, msec now, const struct address *at)
{
	const struct dial dial = {.count = 1, .address = {*at}};

	if (!runtime->options.guest)
		node_add_hint(runtime->node, now, &dial);
	else if (runtime->asking)
		node_ask(runtime->node, now, &dial);
}

static void on_mdns_found(void *self, const struct address *at)
{
	struct runtime *runtime = self;
	msec now = runtime_now(runtime);
	char text[ADDRESS_TEXT_SIZE];

	if (runtime->leaving || runtime_is_listed(runtime, at))
		return;
	for (size_t i = 0; i < runtime->mdns_count && i < RUNTIME_MDNS_MAX; i++)
		if (address_equal(&runtime->mdns_found[i], at) && now < runtime->mdns_redial_at)
			return; /* duplicates arrive over IPv4 and IPv6, and on each shared interface */
	address_format(at, text);
	log_event(&runtime->log, LOG_DEBUG, now, "mdns", "found address=%s", text);
	runtime->mdns_found[runtime->mdns_count++ % RUNTIME_MDNS_MAX] = *at;
	runtime->mdns_redial_at = now + MDNS_REDIAL;
	dial_mdns_peer(runtime, now, at);
}

static bool is_alone(void *self)
{
	const struct runtime *runtime = self;
	size_t cursor = 0;

	return runtime->options.guest ? !catalog_next(node_catalog(runtime->node), &cursor)
				      : node_neighbours(runtime->node) == 0;
}

static void on_mdns_failed(void *self, const char *why)
{
	const struct runtime *runtime = self;

	if (runtime->options.warn)
		runtime->options.warn("cannot use mDNS: %s", why);
}

void runtime_open_mdns(struct runtime *runtime)
{
	const struct mdns_options options = {.loop = &runtime->loop,
		.log = &runtime->log,
		.network = runtime->options.network,
		.bound = links_address(runtime->links),
		.browse_only = runtime->options.guest,
		.found = on_mdns_found,
		.is_alone = is_alone,
		.failed = on_mdns_failed,
		.self = runtime};

	if (!runtime->options.lan)
		return;
	if (address_is_loopback(&options.bound))
		on_mdns_failed(runtime, "this node listens only on loopback (-b)");
	else
		runtime->mdns = mdns_open(&options);
	runtime->mdns_deadline = runtime_now(runtime) + MDNS_TIMEOUT;
}

/* Uses the advertised addresses. Without any, uses the address that the DHT observes, if it is one of ours and no NAT or
 * firewall blocks it. */
static void addresses_for_dht(void *self, const struct address *seen, struct dial *out)
{
	const struct runtime *runtime = self;
	const struct address bound = links_address(runtime->links);
	struct dial ours = {.count = 0};

	*out = (struct dial){.count = 0};
	if (runtime->options.guest || runtime->leaving)
		return;
	if (runtime->advertised.count > 0)
		*out = runtime->advertised;
	else if (!runtime->relays.is_unreachable)
		host_list(&bound, &ours);
	for (size_t i = 0; i < ours.count; i++)
		if (seen->port != 0 && bytes_equal(bytes_of(ours.address[i].ip, 16), bytes_of(seen->ip, 16)))
			dial_add(out, &ours.address[i]);
	out->peer = runtime->token.peer;
}

static void remember_dht_peer(struct runtime *runtime, const struct dial *dial)
{
	for (size_t i = 0; i < runtime->dht_count && i < RUNTIME_DHT_PEERS_MAX; i++)
		if (id_equal(&runtime->dht_found[i].peer, &dial->peer)) {
			runtime->dht_found[i] = *dial;
			return;
		}
	runtime->dht_found[runtime->dht_count++ % RUNTIME_DHT_PEERS_MAX] = *dial;
}

static void on_dht_found(void *self, const struct dial *dial)
{
	struct runtime *runtime = self;
	char peer[ID_SHORT_SIZE], address[ADDRESS_TEXT_SIZE];

	if (runtime->leaving)
		return;
	id_format_short(&dial->peer, peer);
	address_format(&dial->address[0], address);
	log_event(&runtime->log, LOG_DEBUG, runtime_now(runtime), "dht", "found peer=%s address=%s", peer, address);
	if (!runtime->options.guest) {
		node_add_hint(runtime->node, runtime_now(runtime), dial);
		return;
	}
	remember_dht_peer(runtime, dial);
	if (runtime->asking)
		node_ask(runtime->node, runtime_now(runtime), dial);
}

void runtime_open_dht(struct runtime *runtime)
{
	const struct dht_loop_options options = {.loop = &runtime->loop,
		.log = &runtime->log,
		.warn = runtime->options.warn,
		.network = runtime->options.network,
		.bound = links_address(runtime->links),
		.routers = runtime->options.dht_routers,
		.role = runtime->options.guest ? DHT_LOOP_CLIENT : DHT_LOOP_NODE,
		.own = addresses_for_dht,
		.is_member = runtime_is_member,
		.found = on_dht_found,
		.self = runtime};
	const char *why = "";

	if (!options.routers || runtime->dht || runtime->leaving)
		return;
	runtime->dht = dht_loop_open(&options, &why);
	runtime->dht_read_deadline = runtime_now(runtime) + DHT_READ_TIMEOUT;
	if (!runtime->dht && runtime->options.warn)
		runtime->options.warn("cannot use the DHT: %s", why);
}

enum runtime_dht runtime_dht(const struct runtime *runtime)
{
	struct dht_rendezvous_state state;

	if (!runtime->dht)
		return RUNTIME_DHT_OFF;
	state = dht_loop_state(runtime->dht);
	if (state.answers == 0 || state.records > 0)
		return state.answers == 0 ? RUNTIME_DHT_SILENT : RUNTIME_DHT_NAMED;
	return state.is_reachable ? RUNTIME_DHT_LISTED : RUNTIME_DHT_EMPTY;
}

void runtime_discover(struct runtime *runtime, msec now)
{
	size_t known = runtime->mdns_count < RUNTIME_MDNS_MAX ? runtime->mdns_count : RUNTIME_MDNS_MAX;

	if (runtime->dht)
		dht_loop_refresh(runtime->dht, node_neighbours(runtime->node) == 0);
	if (node_neighbours(runtime->node) > 0)
		return;
	if (runtime->options.local)
		hint_local(runtime, now);
	if (known == 0 || now < runtime->mdns_redial_at)
		return;
	runtime->mdns_redial_at = now + MDNS_REDIAL;
	dial_mdns_peer(runtime, now, &runtime->mdns_found[(size_t)(now / MDNS_REDIAL) % known]);
}

/* The contacts become the named peers only now, so that a query that the host's daemon answers costs no DNS lookup. */
static void open_contacts(struct runtime *runtime)
{
	struct runtime_options *options = &runtime->options;
	const char *what;

	if (options->contact_count == 0 || options->peer_count > 0)
		return;
	named_peers_close(runtime->named_peers);
	options->peer = options->contact;
	options->peer_count = options->contact_count;
	enum error error = runtime_open_peers(runtime, &what);
	ASSERT(error == OK);
}

static size_t ask_all(struct runtime *runtime)
{
	msec now = runtime_now(runtime);
	const struct dial *dial;
	const bool is_first_of_brief = runtime->options.brief && !runtime->asking;
	size_t count = 0;

	open_contacts(runtime);
	if (runtime->head_start.deferred > 0)
		(void)node_lookup_resume(runtime->node, runtime->head_start.ask);
	runtime->head_start = (struct head_start){.phase = is_first_of_brief ? HEAD_START_UNUSED : HEAD_START_OVER};
	/* all: any named peer may be the only live one */
	for (; (dial = named_peers_dial(runtime->named_peers, count)) != NULL; count++)
		ask_seed(runtime, count, dial);
	if (runtime->asking)
		named_peers_resolve_all(runtime->named_peers);
	size_t chosen = runtime->options.contact_count > 0 ? 0 : count; /* only the user's own peers displace local nodes */
	count += ask_local(runtime, chosen < ASK_AT_ONCE ? ASK_AT_ONCE - chosen : 0);
	for (size_t i = 0; i < runtime->mdns_count && i < RUNTIME_MDNS_MAX; i++, count++)
		node_ask(runtime->node, now, &(struct dial){.count = 1, .address = {runtime->mdns_found[i]}});
	for (size_t i = 0; i < runtime->dht_count && i < RUNTIME_DHT_PEERS_MAX; i++, count++)
		node_ask(runtime->node, now, &runtime->dht_found[i]);
	if (count == 0)
		runtime_open_dht(runtime); /* last resort, so that local queries leave no trace in the DHT */
	if (count == 0 && !runtime->asking && runtime->options.local && runtime->options.warn)
		local_complain(&runtime->options.network, OK, runtime->options.warn);
	runtime->ask_more = 2 * ASK_AT_ONCE;
	runtime->ask_more_at = now + ASK_MORE_AFTER;
	runtime->asking = true;
	runtime->only_discovering = false;
	runtime->asked = count;
	runtime_again(runtime);
	return count + named_peers_unresolved(runtime->named_peers) + is_discovering(runtime);
}

/* Finds the preferred local node. Store members qualify only if no peer was given with -p. */
static bool find_first(const struct runtime *runtime, struct dial *out)
{
	const struct runtime_options *options = &runtime->options;

	return local_leader(&options->network, LOCAL_FIRST, out) ||
		(options->service && local_parse_token(options->service, out) == OK) ||
		(options->peer_count == 0 && local_leader(&options->network, LOCAL_MEMBER, out));
}

/* The preferred local node usually has the requested data, so one handshake is enough. */
static bool ask_first(struct runtime *runtime, msec now)
{
	struct dial first;

	if (runtime->asking || !runtime->options.local || !find_first(runtime, &first))
		return false;
	node_ask(runtime->node, now, &first);
	runtime->asked = 1;
	runtime->others_at = now + OTHERS_AFTER;
	return true;
}

size_t runtime_ask(struct runtime *runtime)
{
	runtime->asked_one = ask_first(runtime, runtime_now(runtime));
	if (!runtime->asked_one)
		return ask_all(runtime);
	runtime->asking = true;
	runtime_again(runtime);
	return 1;
}

size_t runtime_ask_others(struct runtime *runtime)
{
	if (runtime->asked_one) {
		runtime->asked_one = false;
		return ask_all(runtime);
	}
	if (runtime->ask_rest_at != 0 && ask_rest(runtime, runtime_now(runtime)) > 0) {
		runtime_again(runtime);
		return 1;
	}
	runtime_open_dht(runtime);
	runtime->only_discovering = is_discovering(runtime);
	return runtime->only_discovering;
}

bool runtime_is_resolving(const struct runtime *runtime)
{
	/* A lookup may have ended, and its peer been queried, between a failure and the caller's handling of it. */
	return !named_peers_lookups_failed(runtime->named_peers) || node_awaits_answer(runtime->node);
}

void runtime_ask_peer(struct runtime *runtime, const struct id *peer)
{
	runtime->asked_one = false;
	runtime->ask_more = 0;
	runtime->ask_rest_at = 0;
	node_ask(runtime->node, runtime_now(runtime), &(struct dial){.peer = *peer});
	runtime_again(runtime);
}

bool runtime_is_asking_in_vain(const struct runtime *runtime)
{
	if (node_awaits_answer(runtime->node) || is_discovering(runtime))
		return false;
	if (runtime->only_discovering)
		return true;
	return runtime->asking && runtime->asked == 0 && !named_peers_dial(runtime->named_peers, 0) &&
		named_peers_lookups_failed(runtime->named_peers);
}

bool runtime_found_nobody(const struct runtime *runtime)
{
	return runtime->options.peer_count == 0 && runtime->asked == 0 && runtime->mdns_count == 0 && runtime->dht_count == 0;
}
