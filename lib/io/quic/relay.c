/*
 * relay.c - see relay.h.
 *
 * The peer table is rebuilt from the endpoint's connections once a second while there is traffic, and sooner after a failed
 * lookup. A packet costs two lookups, and unknown senders cause at most one rebuild per REBUILD_ON_MISS.
 *
 * Traffic above the rate limit is queued (fair_queue.h). The queue drops the excess, which makes QUIC slow down.
 */
#include "io/quic/relay.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/quic/quic_internal.h"

#include <string.h>

#define REBUILD_INTERVAL NSEC_PER_SEC
#define REBUILD_ON_MISS (20 * NSEC_PER_MSEC)
#define INTRODUCE_AGAIN NSEC_PER_SEC           /* interval for the same pair of peers */
#define INTRODUCE_NEXT (100 * NSEC_PER_MSEC)   /* interval for a different pair */
#define KEEP_ALIVE_IN_USE (900 * NSEC_PER_MSEC)   /* to a relay that carries a connection of ours */
#define KEEP_ALIVE_HELD (1500 * NSEC_PER_MSEC)    /* to a relay that may have to; the longest that does not delay a redial */
#define ADDRESS_KEY_SIZE (ADDRESS_WIRE_SIZE + sizeof(uint16_t))

/* ---- peer table ---- */

static struct bytes prefix_bytes(const void *prefix)
{
	return bytes_of(prefix, RELAY_PREFIX_SIZE);
}

/* The same IP address and port may be different sockets at the two ends of a tunnel. */
static struct bytes address_key(uint8_t room[ADDRESS_KEY_SIZE], const struct address *address)
{
	(void)address_wire_put(room, address);
	memcpy(room + ADDRESS_WIRE_SIZE, &address->detour, sizeof address->detour);
	return bytes_of(room, ADDRESS_KEY_SIZE);
}

/* Datagrams go back along the path on which the peer was heard last. */
static void prefer(const struct relay_source *source, nsec heard_at)
{
	struct relay_peer *peer = source->peer;

	if (heard_at < peer->heard_at)
		return;
	peer->heard_at = heard_at;
	peer->address = source->address;
	peer->local = source->local;
}

static void add_connection(struct relay *relay, const struct routes *before, const struct quic_connection *connection)
{
	const struct bytes prefix = prefix_bytes(connection->peer.byte);
	const struct address address = quic_remote(connection);
	const struct relay_peer *known = routes_get(before, prefix);
	struct relay_peer *entry = routes_get(&relay->by_prefix, prefix);
	struct relay_source *source, *rival;
	uint8_t room[ADDRESS_KEY_SIZE];

	if (connection->trust != QUIC_PROVEN || address.detour == RELAY_DETOUR)
		return;
	if (!entry) {
		entry = &relay->entry[relay->count++];
		*entry = known ? *known : (struct relay_peer){.introduced_at = 0};
		entry->heard_at = 0;
		memcpy(entry->prefix, prefix.data, prefix.size);
		routes_put(&relay->by_prefix, prefix, entry);
	}
	/* The connection of a crashed process may have the same address as that of its successor. */
	rival = routes_get(&relay->by_address, address_key(room, &address));
	source = &relay->source[relay->source_count++];
	*source = (struct relay_source){.peer = entry, .address = address, .heard_at = connection->heard_at};
	if (!connection->is_uprooted)
		source->local = quic_local(connection);
	if (known && known->heard_at > source->heard_at && address_equal(&known->address, &address) &&
		address_same_host(&known->local, &source->local))
		source->heard_at = known->heard_at;
	prefer(source, source->heard_at);
	if (!rival)
		routes_put(&relay->by_address, address_key(room, &address), source);
	else if (rival->heard_at < source->heard_at)
		*rival = *source;
}

static void rebuild_peers(struct quic *quic)
{
	struct relay *relay = &quic->relay;
	struct relay_peer *old_entries = relay->entry;
	struct routes before = relay->by_prefix;

	routes_fini(&relay->by_address);
	routes_init(&relay->by_address, before.secret);
	routes_init(&relay->by_prefix, before.secret);
	relay->entry = memory_new((quic->connection_count + 1) * sizeof *relay->entry);
	memory_free(relay->source);
	relay->source = memory_new((quic->connection_count + 1) * sizeof *relay->source);
	relay->count = relay->source_count = 0;
	relay->built_at = quic->now;
	LIST_EACH_OF (const struct quic_connection, connection, node, &quic->connections) {
		if (connection->state == QUIC_LIVE)
			add_connection(relay, &before, connection);
	}
	routes_fini(&before);
	memory_free(old_entries);
}

/* Looks up one peer by id prefix and one by address; either key may be NULL. Returns whether all requested peers were found.
 * A lookup by address counts as a packet from there. The results are valid until the next call. */
static bool find(struct quic *quic, const void *prefix, struct relay_peer **with_prefix, const struct address *address,
	struct relay_peer **at_address)
{
	struct relay *relay = &quic->relay;
	nsec max_age = REBUILD_INTERVAL;
	uint8_t room[ADDRESS_KEY_SIZE];

	for (;;) {
		if (relay->built_at == 0 || quic->now >= relay->built_at + max_age)
			rebuild_peers(quic);
		if (prefix)
			*with_prefix = routes_get(&relay->by_prefix, prefix_bytes(prefix));
		if (address) {
			const struct relay_source *source = routes_get(&relay->by_address, address_key(room, address));

			*at_address = source ? source->peer : NULL;
			if (source)
				prefer(source, quic->now);
		}
		if ((!prefix || *with_prefix) && (!address || *at_address))
			return true;
		if (quic->now < relay->built_at + REBUILD_ON_MISS)
			return false;
		max_age = REBUILD_ON_MISS;   /* the peer may have just connected */
	}
}

static struct relay_peer *find_peer(struct quic *quic, const void *prefix)
{
	struct relay_peer *found = NULL;

	return find(quic, prefix, &found, NULL, NULL) ? found : NULL;
}

/* ---- forwarding ---- */

static void put_datagram(struct quic *quic, const struct relay_peer *to, enum relay_type type, const uint8_t *prefix,
	const struct udp_packet *packet)
{
	const struct udp_target target = {.to = to->address, .from = to->local, .ecn = packet->ecn};
	size_t size = RELAY_HEAD_SIZE + packet->data.size;
	uint8_t *room = udp_room(quic->udp, size);

	if (!room)
		return;
	/* Our own packets were written into this same buffer, so the ranges may overlap. */
	if (packet->data.size > 0)
		memmove(room + RELAY_HEAD_SIZE, packet->data.data, packet->data.size);
	relay_put_head(room, type, prefix);
	quic_commit(quic, &target, room, size);
}

static void send_peer_address(struct quic *quic, const struct relay_peer *to, const struct relay_peer *of)
{
	uint8_t room[ADDRESS_WIRE_SIZE];

	put_datagram(quic, to, RELAY_PEER_ADDRESS, of->prefix,
		&(struct udp_packet){.data = address_wire_put(room, &of->address)});
}

/* Sends each of two relayed peers the address of the other; see hole_punch.c. */
static void introduce(struct quic *quic, struct relay_peer *a, struct relay_peer *b)
{
	bool is_known = memcmp(a->introduced, b->prefix, RELAY_PREFIX_SIZE) == 0;

	if (a->address.detour != 0 || b->address.detour != 0)
		return;   /* an address behind our tunnel means nothing on this side of it */
	if (memcmp(a->prefix, b->prefix, RELAY_PREFIX_SIZE) > 0 ||
		quic->now < a->introduced_at + (is_known ? INTRODUCE_AGAIN : INTRODUCE_NEXT))
		return;   /* traffic flows both ways, and one direction is enough to notify both */
	a->introduced_at = quic->now;
	memcpy(a->introduced, b->prefix, RELAY_PREFIX_SIZE);
	send_peer_address(quic, a, b);
	send_peer_address(quic, b, a);
}

static void deliver(struct quic *quic, const struct relay_peer *to, const uint8_t *from, const struct udp_packet *inner)
{
	quic->relay.forwarded += inner->data.size;
	put_datagram(quic, to, RELAY_DELIVER, from, inner);
}

static void on_due(struct alarm *alarm, nsec now)
{
	struct relay *relay = ALARM_OF(alarm, struct relay, alarm);
	struct fair_queue_packet *packet;

	quic_tick(relay->quic);
	while ((packet = fair_queue_pop(&relay->queue, now)) != NULL) {
		const struct relay_peer *to = find_peer(relay->quic, packet->to);

		if (to)
			deliver(relay->quic, to, packet->from,
				&(struct udp_packet){.ecn = packet->ecn, .data = bytes_of(packet->data, packet->size)});
		memory_free(packet);
	}
	if (fair_queue_deadline(&relay->queue, now) != 0)
		timers_set(relay->quic->timers, alarm, fair_queue_deadline(&relay->queue, now));
}

static void send_unreachable(struct quic *quic, const struct relay_peer *to, const uint8_t *peer)
{
	put_datagram(quic, to, RELAY_UNREACHABLE, peer, &(struct udp_packet){.data = {.size = 0}});
}

/* Only handshake packets wait. An established connection recovers from a loss quickly. */
static void defer(struct quic *quic, struct relay_route route, struct bytes packet)
{
	if ((packet.data[0] & 0x80) != 0)
		relay_backlog_push(&quic->relay.backlog, quic->now, route, packet);
}

static void dial_on_demand(struct quic *quic, const struct relay_peer *from, const uint8_t *peer, struct bytes packet)
{
	const struct relay *relay = &quic->relay;
	const struct relay_route route = {.next_hop = bytes_get_be64(peer), .other = bytes_get_be64(from->prefix)};

	if (relay->dialler && relay->dialler(relay->dialler_self, route.other, route.next_hop))
		defer(quic, route, packet);
	else
		send_unreachable(quic, from, peer);
}

static void pass_on(struct quic *quic, struct relay_peer *from, struct relay_peer *to, const struct udp_packet *inner)
{
	struct relay *relay = &quic->relay;

	to->is_active = true;
	if (fair_queue_bypass(&relay->queue, quic->now, inner->data.size)) {
		deliver(quic, to, from->prefix, inner);
	} else {
		bool is_first = fair_queue_deadline(&relay->queue, quic->now) == 0;

		fair_queue_push(&relay->queue, from->prefix, to->prefix, inner->ecn, inner->data);
		if (is_first)
			timers_set(quic->timers, &relay->alarm, fair_queue_deadline(&relay->queue, quic->now));
	}
	introduce(quic, from, to);
}

static void forward(struct quic *quic, const uint8_t *prefix, const struct udp_packet *inner)
{
	struct relay_peer *from = NULL, *to = NULL;

	(void)find(quic, prefix, &to, &inner->from, &from);
	if (!from)
		return;
	if (quic->relay.queue.rate == 0)
		send_unreachable(quic, from, prefix);
	else if (!to)
		dial_on_demand(quic, from, prefix, inner->data);
	else if (to != from)
		pass_on(quic, from, to, inner);
}

void relay_send_to(struct quic *quic, const struct relay_peer *to, enum relay_type type, struct bytes content)
{
	put_datagram(quic, to, type, quic->options.identity->public_key.byte, &(struct udp_packet){.data = content});
}

void relay_send(struct quic *quic, const uint8_t *prefix, enum relay_type type, struct bytes content)
{
	const struct relay_peer *to = find_peer(quic, prefix);

	if (to && to->address.detour == 0)
		relay_send_to(quic, to, type, content);
}

/* ---- using a relay ---- */

static struct address path_of(const uint8_t *relay, const uint8_t *peer)
{
	struct address path = {.port = 1, .detour = RELAY_DETOUR};

	memcpy(path.ip, relay, RELAY_PREFIX_SIZE);
	memcpy(path.ip + RELAY_PREFIX_SIZE, peer, RELAY_PREFIX_SIZE);
	return path;
}

static bool goes_through(const struct quic_connection *connection, const uint8_t *relay)
{
	const struct address remote = quic_remote(connection);

	return connection->state == QUIC_LIVE && remote.detour == RELAY_DETOUR &&
		memcmp(remote.ip, relay, RELAY_PREFIX_SIZE) == 0;
}

static void on_send(void *self, const struct udp_target *target, struct bytes packet)
{
	struct quic *quic = self;
	const uint8_t *peer = target->to.ip + RELAY_PREFIX_SIZE;
	const struct relay_peer *relay = find_peer(quic, target->to.ip);
	const struct relay_route route = {.next_hop = bytes_get_be64(target->to.ip),
		.other = bytes_get_be64(peer),
		.is_ours = true};

	if (relay)
		put_datagram(quic, relay, RELAY_SEND, peer, &(struct udp_packet){.ecn = target->ecn, .data = packet});
	else
		defer(quic, route, packet);   /* the relay is still being dialled, or is gone */
}

static const struct detour_ops ops = {.send = on_send};

void relay_receive(struct quic *quic, const struct udp_packet *packet)
{
	struct relay_peer *from = NULL;
	struct udp_packet inner = *packet;
	const uint8_t type = packet->data.data[0], *prefix = packet->data.data + 5;

	inner.data = bytes_of(packet->data.data + RELAY_HEAD_SIZE, packet->data.size - RELAY_HEAD_SIZE);
	if (packet->from.detour == RELAY_DETOUR)
		return;          /* relays cannot be chained */
	if (packet->from.detour != 0 && type != RELAY_SEND && type != RELAY_DELIVER && type != RELAY_UNREACHABLE)
		return;          /* hole punching and dialback concern our own socket, not that of a tunnel */
	if (type == RELAY_SEND && inner.data.size > 0)
		forward(quic, prefix, &inner);
	if (type == RELAY_PUNCH)
		hole_punch_on_packet(quic, packet);   /* accepted from any source address */
	if (type == RELAY_PROBE)
		dialback_on_probe(quic, inner.data);
	if (type == RELAY_SEND || type == RELAY_PUNCH || type == RELAY_PROBE || !find(quic, NULL, NULL, &packet->from, &from))
		return;
	inner.from = path_of(from->prefix, prefix);
	inner.to = quic_end_of(quic, RELAY_DETOUR);
	if (type == RELAY_DELIVER && inner.data.size > 0)
		quic_on_packet(quic, &inner);
	else if (type == RELAY_UNREACHABLE)
		quic_on_unreachable(quic, &inner.from, ERROR_UNREACHABLE, inner.data);
	else if (type == RELAY_PEER_ADDRESS && inner.data.size == ADDRESS_WIRE_SIZE)
		hole_punch_on_address(quic, from, prefix, address_wire_get(inner.data.data));
	else if (type == RELAY_DIALBACK)
		dialback_on_request(quic, from, inner.data);
	else if (type == RELAY_PROBE_SENT)
		dialback_on_reply(quic, inner.data);
}

bool relay_is_refused(struct quic *quic, const struct address *to, struct bytes quoted)
{
	uint8_t room[ADDRESS_KEY_SIZE];
	const struct relay_source *source = routes_get(&quic->relay.by_address, address_key(room, to));
	const struct relay_peer *relay = source ? source->peer : NULL;

	if (!relay || quoted.size <= RELAY_HEAD_SIZE || !relay_is_packet(quoted))
		return false;
	quoted = bytes_of(quoted.data + RELAY_HEAD_SIZE, quoted.size - RELAY_HEAD_SIZE);
	LIST_EACH_OF (const struct quic_connection, connection, node, &quic->connections) {
		if (connection->trust != QUIC_ANONYMOUS && goes_through(connection, relay->prefix) &&
			quic_is_quoted(connection, quoted))
			return true;
	}
	return false;
}

/* ---- the outcome of a dial ---- */

/* Does not rebuild the table, so earlier results stay valid. */
static struct relay_peer *known_peer(const struct quic *quic, const uint8_t *prefix)
{
	return routes_get(&quic->relay.by_prefix, prefix_bytes(prefix));
}

void relay_on_proven(struct quic *quic, const struct id *peer)
{
	struct relay *relay = &quic->relay;
	struct relay_waiting *waiting;
	struct relay_peer *to;

	relay->built_at = 0;
	if (relay->backlog.count == 0 || (to = find_peer(quic, peer->byte)) == NULL)
		return;
	while ((waiting = relay_backlog_pop(&relay->backlog, quic->now, bytes_get_be64(peer->byte))) != NULL) {
		const struct udp_packet packet = {.data = bytes_of(waiting->data, waiting->size)};
		uint8_t other[RELAY_PREFIX_SIZE];

		bytes_put_be64(other, waiting->route.other);
		if (waiting->route.is_ours)
			put_datagram(quic, to, RELAY_SEND, other, &packet);
		else if (known_peer(quic, other))
			pass_on(quic, known_peer(quic, other), to, &packet);
		memory_free(waiting);
	}
}

void relay_give_up(struct quic *quic, const struct id *peer)
{
	struct relay_waiting *waiting;

	quic_tick(quic);
	rebuild_peers(quic);
	if (known_peer(quic, peer->byte))
		return;   /* another connection serves as well */
	while ((waiting = relay_backlog_pop(&quic->relay.backlog, quic->now, bytes_get_be64(peer->byte))) != NULL) {
		uint8_t other[RELAY_PREFIX_SIZE];

		bytes_put_be64(other, waiting->route.other);
		if (!waiting->route.is_ours && known_peer(quic, other))
			send_unreachable(quic, known_peer(quic, other), peer->byte);
		memory_free(waiting);
	}
	LIST_EACH_SAFE (node, after, &quic->connections) {
		struct quic_connection *connection = LIST_OF(node, struct quic_connection, node);
		if (connection->dialled && connection->trust == QUIC_ANONYMOUS && goes_through(connection, peer->byte))
			quic_connection_lost(connection, ERROR_UNREACHABLE);
	}
}

void relay_on_moved(struct quic *quic)
{
	quic->relay.built_at = 0;
}

/* ---- setup, teardown and queries ---- */

void relay_init(struct quic *quic, uint64_t secret)
{
	uint16_t number = detour_open(quic, &ops, quic);

	ASSERT(number == RELAY_DETOUR);
	hole_punch_init(quic);
	dialback_init(quic);
	quic->relay.quic = quic;
	quic->relay.alarm.fire = on_due;
	fair_queue_init(&quic->relay.queue, secret);
	routes_init(&quic->relay.by_prefix, secret);
	routes_init(&quic->relay.by_address, secret);
}

void relay_stop(struct quic *quic)
{
	timers_cancel(quic->timers, &quic->relay.alarm);
	timers_cancel(quic->timers, &quic->punching.alarm);
	timers_cancel(quic->timers, &quic->knocking.alarm);
}

void relay_fini(struct quic *quic)
{
	fair_queue_fini(&quic->relay.queue);
	routes_fini(&quic->relay.by_prefix);
	routes_fini(&quic->relay.by_address);
	memory_free(quic->relay.entry);
	memory_free(quic->relay.source);
	relay_backlog_fini(&quic->relay.backlog);
}

void relay_set_rate(struct quic *quic, uint64_t rate)
{
	quic->relay.queue.rate = rate;
}

uint64_t relay_forwarded(const struct quic *quic)
{
	return quic->relay.forwarded;
}

void relay_set_dialler(struct quic *quic, relay_dialler *dialler, void *self)
{
	quic->relay.dialler = dialler;
	quic->relay.dialler_self = self;
}

bool relay_take_activity(struct quic *quic, const struct id *peer)
{
	struct relay_peer *entry = known_peer(quic, peer->byte);
	bool was_active = entry && entry->is_active;

	if (entry)
		entry->is_active = false;
	return was_active;
}

bool relay_is_connected(struct quic *quic, const struct id *peer)
{
	return find_peer(quic, peer->byte) != NULL;
}

bool relay_is_tunnelled(struct quic *quic, const struct id *peer)
{
	const struct relay_peer *found = find_peer(quic, peer->byte);

	return found && found->address.detour != 0;
}

struct address relay_path(const struct address *through, const struct id *peer)
{
	return path_of(through->ip + sizeof through->ip - RELAY_PREFIX_SIZE, peer->byte);
}

struct address relay_advertised(const struct address *address)
{
	struct id relay = {{0}};

	if (address->detour != RELAY_DETOUR)
		return *address;
	memcpy(relay.byte, address->ip, RELAY_PREFIX_SIZE);
	return address_through(&relay);
}

bool relay_carries(const struct quic_connection *connection)
{
	return quic_remote(connection).detour == RELAY_DETOUR;
}

bool relay_is_used(struct quic *quic, const struct id *relay)
{
	LIST_EACH (node, &quic->connections)
		if (goes_through(LIST_OF(node, struct quic_connection, node), relay->byte))
			return true;
	return false;
}

/* interval: 0 restores the connection's own. A shorter interval of its own is kept. */
static void set_watch(struct quic_connection *connection, nsec interval)
{
	bool is_watched = connection->keep_alive_unused != 0 &&
		(connection->keep_alive == KEEP_ALIVE_IN_USE || connection->keep_alive == KEEP_ALIVE_HELD);

	if (!is_watched && (interval == 0 || connection->keep_alive <= KEEP_ALIVE_HELD))
		return;
	if (!is_watched)
		connection->keep_alive_unused = connection->keep_alive;
	if (interval != connection->keep_alive)
		quic_keep_alive(connection, interval != 0 ? interval : connection->keep_alive_unused);
}

/*
 * A relayed connection depends on the connection to its relay, which is otherwise silent for seconds. Frequent packets show the
 * relay a new address of our NAT, and let a dead path to the relay be detected as early as a silent relayed connection.
 * An unused relay is watched too: it is the fallback when a direct path fails, often for the same cause.
 */
void relay_review(struct quic *quic, const struct id *held, size_t count)
{
	quic_tick(quic);
	(void)find(quic, NULL, NULL, NULL, NULL);   /* refreshes the table */
	for (size_t i = 0; i < quic->relay.count; i++)
		quic->relay.entry[i].keep_alive = 0;
	for (size_t i = 0; i < count; i++)
		if (known_peer(quic, held[i].byte))
			known_peer(quic, held[i].byte)->keep_alive = KEEP_ALIVE_HELD;
	LIST_EACH_OF (const struct quic_connection, connection, node, &quic->connections) {
		if (connection->state != QUIC_LIVE)
			continue;
		const struct address remote = quic_remote(connection);
		if (remote.detour == RELAY_DETOUR && known_peer(quic, remote.ip))
			known_peer(quic, remote.ip)->keep_alive = KEEP_ALIVE_IN_USE;
	}
	LIST_EACH_OF (struct quic_connection, connection, node, &quic->connections) {
		if (connection->state != QUIC_LIVE || connection->trust != QUIC_PROVEN)
			continue;
		const struct relay_peer *peer = known_peer(quic, connection->peer.byte);
		set_watch(connection, peer ? peer->keep_alive : 0);
	}
}
