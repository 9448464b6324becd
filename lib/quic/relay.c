/*
 * relay.c - see relay.h.
 *
 * The peer table is rebuilt from the endpoint's connections once a second while there is traffic, and sooner after a failed
 * lookup. A packet costs two lookups, and unknown senders cause at most one rebuild per REBUILD_ON_MISS.
 *
 * Traffic above the rate limit is queued (fair_queue.h). The queue drops the excess, which makes QUIC slow down.
 */
#include "quic/relay.h"

#include "base/check.h"
#include "base/memory.h"
#include "quic/quic_internal.h"

#include <string.h>

#define REBUILD_INTERVAL NSEC_PER_SEC
#define REBUILD_ON_MISS (20 * NSEC_PER_MSEC)
#define INTRODUCE_AGAIN NSEC_PER_SEC           /* interval for the same pair of peers */
#define INTRODUCE_NEXT (100 * NSEC_PER_MSEC)   /* interval for a different pair */
#define GONE_AFTER (2 * NSEC_PER_SEC)

/* ---- peer table ---- */

static struct bytes prefix_bytes(const void *prefix)
{
	return bytes_of(prefix, RELAY_PREFIX_SIZE);
}

/* Adds a peer to the table. Of several connections to one peer, the one that received a packet last wins. */
static void add_peer(struct relay *relay, const struct routes *before, const struct quic_connection *connection)
{
	const struct bytes prefix = prefix_bytes(connection->peer.byte);
	const struct address address = quic_remote(connection);
	struct relay_peer *entry = routes_get(&relay->by_prefix, prefix);

	if (!connection->proven || address.detour != 0 || (entry && entry->heard_at > connection->heard_at))
		return;
	if (!entry) {
		const struct relay_peer *known = routes_get(before, prefix);

		entry = &relay->entry[relay->count++];
		*entry = known ? *known : (struct relay_peer){.introduced_at = 0};
		memcpy(entry->prefix, prefix.data, prefix.size);
		routes_put(&relay->by_prefix, prefix, entry);
	}
	entry->heard_at = connection->heard_at;
	entry->address = address;
}

static void rebuild_peers(struct quic *quic)
{
	struct relay *relay = &quic->relay;
	struct relay_peer *old_entries = relay->entry;
	struct routes before = relay->by_prefix;
	uint8_t room[ADDRESS_WIRE_SIZE];

	routes_fini(&relay->by_address);
	routes_init(&relay->by_address, before.secret);
	routes_init(&relay->by_prefix, before.secret);
	relay->entry = memory_new((quic->connection_count + 1) * sizeof *relay->entry);
	relay->count = 0;
	relay->built_at = quic->now;
	LIST_EACH (node, &quic->connections) {
		const struct quic_connection *connection = LIST_OF(node, struct quic_connection, node);
		if (connection->state == QUIC_LIVE)
			add_peer(relay, &before, connection);
	}
	for (size_t i = 0; i < relay->count; i++)
		routes_put(&relay->by_address, address_wire_put(room, &relay->entry[i].address), &relay->entry[i]);
	routes_fini(&before);
	memory_free(old_entries);
}

/* Looks up one peer by id prefix and one by address; either key may be NULL. Returns whether all requested peers were found.
 * The results are valid until the next call. */
static bool find(struct quic *quic, const void *prefix, struct relay_peer **with_prefix, const struct address *address,
	struct relay_peer **at_address)
{
	struct relay *relay = &quic->relay;
	nsec max_age = REBUILD_INTERVAL;
	uint8_t room[ADDRESS_WIRE_SIZE];

	for (;;) {
		if (relay->built_at == 0 || quic->now >= relay->built_at + max_age)
			rebuild_peers(quic);
		if (prefix)
			*with_prefix = routes_get(&relay->by_prefix, prefix_bytes(prefix));
		if (address)
			*at_address = routes_get(&relay->by_address, address_wire_put(room, address));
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
	const struct udp_target target = {.to = to->address, .ecn = packet->ecn};
	size_t size = RELAY_HEAD_SIZE + packet->data.size;
	uint8_t *room = udp_room(quic->udp, size);

	if (!room)
		return;
	/* Our own packets were written into this same buffer, so the ranges may overlap. */
	if (packet->data.size > 0)
		memmove(room + RELAY_HEAD_SIZE, packet->data.data, packet->data.size);
	relay_put_head(room, type, prefix);
	udp_commit(quic->udp, &target, size);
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

static void forward(struct quic *quic, const uint8_t *prefix, const struct udp_packet *inner)
{
	struct relay *relay = &quic->relay;
	struct relay_peer *from = NULL, *to = NULL;

	(void)find(quic, prefix, &to, &inner->from, &from);
	if (!from)
		return;
	if (relay->queue.rate == 0 || !to) {
		put_datagram(quic, from, RELAY_UNREACHABLE, prefix, &(struct udp_packet){.data = {.size = 0}});
		return;
	}
	if (to == from)
		return;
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

void relay_send_to(struct quic *quic, const struct relay_peer *to, enum relay_type type, struct bytes content)
{
	put_datagram(quic, to, type, quic->options.identity->public_key.byte, &(struct udp_packet){.data = content});
}

void relay_send(struct quic *quic, const uint8_t *prefix, enum relay_type type, struct bytes content)
{
	const struct relay_peer *to = find_peer(quic, prefix);

	if (to)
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
	const struct relay_peer *relay = find_peer(quic, target->to.ip);

	if (relay)   /* otherwise it is still being dialled, or is gone */
		put_datagram(quic, relay, RELAY_SEND, target->to.ip + RELAY_PREFIX_SIZE,
			&(struct udp_packet){.ecn = target->ecn, .data = packet});
}

static const struct detour_ops ops = {.send = on_send};

void relay_receive(struct quic *quic, const struct udp_packet *packet)
{
	struct relay_peer *from = NULL;
	struct udp_packet inner = *packet;
	const uint8_t type = packet->data.data[0], *prefix = packet->data.data + 5;

	inner.data = bytes_of(packet->data.data + RELAY_HEAD_SIZE, packet->data.size - RELAY_HEAD_SIZE);
	if (packet->from.detour != 0)
		return;          /* relays cannot be chained */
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
	uint8_t room[ADDRESS_WIRE_SIZE];
	const struct relay_peer *relay = routes_get(&quic->relay.by_address, address_wire_put(room, to));
	bool is_genuine = false;

	if (!relay || quoted.size <= RELAY_HEAD_SIZE || !relay_is_packet(quoted))
		return false;
	quoted = bytes_of(quoted.data + RELAY_HEAD_SIZE, quoted.size - RELAY_HEAD_SIZE);
	LIST_EACH (node, &quic->connections) {
		const struct quic_connection *connection = LIST_OF(node, struct quic_connection, node);
		is_genuine = is_genuine ||
			(connection->complete && goes_through(connection, relay->prefix) && quic_is_quoted(connection, quoted));
	}
	LIST_EACH (node, &quic->connections) {
		struct quic_connection *connection = LIST_OF(node, struct quic_connection, node);
		if (is_genuine && goes_through(connection, relay->prefix))
			connection->heard_at = 0;
	}
	return is_genuine;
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
}

void relay_set_rate(struct quic *quic, uint64_t rate)
{
	quic->relay.queue.rate = rate;
}

uint64_t relay_forwarded(const struct quic *quic)
{
	return quic->relay.forwarded;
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

bool relay_is_used(struct quic *quic, const struct id *relay)
{
	LIST_EACH (node, &quic->connections)
		if (goes_through(LIST_OF(node, struct quic_connection, node), relay->byte))
			return true;
	return false;
}

void relay_review(struct quic *quic)
{
	quic_tick(quic);
	LIST_EACH_SAFE (node, after, &quic->connections) {
		struct quic_connection *connection = LIST_OF(node, struct quic_connection, node);
		if (connection->state != QUIC_LIVE || !connection->proven || quic_remote(connection).detour != RELAY_DETOUR)
			continue;
		const struct address remote = quic_remote(connection);
		if (quic->now > connection->heard_at + GONE_AFTER && !find_peer(quic, remote.ip))
			quic_connection_lost(connection, ERROR_IDLE);
	}
}
