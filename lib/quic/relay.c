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

#define GATHER_EVERY NSEC_PER_SEC
#define GATHER_AT_ONCE (20 * NSEC_PER_MSEC)
#define MEET_AGAIN NSEC_PER_SEC  /* interval for the same pair of peers */
#define MEET_NEXT (100 * NSEC_PER_MSEC)   /* interval for a different pair */
#define GONE_AFTER (2 * NSEC_PER_SEC)

/* ---- peer table ---- */

static struct bytes name_of(const void *name)
{
	return bytes_of(name, RELAY_NAME_SIZE);
}

/* Adds a peer to the table. Of several connections to one peer, the one that received a packet last wins. */
static void seat(struct relay *relay, const struct routes *before, const struct quic_connection *connection)
{
	const struct bytes name = name_of(connection->peer.byte);
	const struct address address = quic_remote(connection);
	struct relay_seat *seat = routes_get(&relay->by_name, name);

	if (!connection->proven || address.detour != 0 || (seat && seat->heard_at > connection->heard_at))
		return;
	if (!seat) {
		const struct relay_seat *known = routes_get(before, name);

		seat = &relay->seat[relay->count++];
		*seat = known ? *known : (struct relay_seat){.met_at = 0};
		memcpy(seat->name, name.data, name.size);
		routes_put(&relay->by_name, name, seat);
	}
	seat->heard_at = connection->heard_at;
	seat->address = address;
}

static void gather(struct quic *quic)
{
	struct relay *relay = &quic->relay;
	struct relay_seat *seats_before = relay->seat;
	struct routes before = relay->by_name;
	uint8_t room[RELAY_ADDRESS_SIZE];

	routes_fini(&relay->by_address);
	routes_init(&relay->by_address, before.secret);
	routes_init(&relay->by_name, before.secret);
	relay->seat = memory_new((quic->connection_count + 1) * sizeof *relay->seat);
	relay->count = 0;
	relay->made_at = quic->now;
	LIST_EACH (node, &quic->connections) {
		const struct quic_connection *connection = LIST_OF(node, struct quic_connection, node);
		if (connection->state == QUIC_LIVE)
			seat(relay, &before, connection);
	}
	for (size_t i = 0; i < relay->count; i++)
		routes_put(&relay->by_address, relay_put_address(room, &relay->seat[i].address), &relay->seat[i]);
	routes_fini(&before);
	memory_free(seats_before);
}

/* Looks up one peer by id prefix and one by address; either key may be NULL. Returns whether all requested peers were found.
 * The results are valid until the next call. */
static bool find(struct quic *quic, const void *name, struct relay_seat **named, const struct address *address,
	struct relay_seat **placed)
{
	struct relay *relay = &quic->relay;
	nsec good_for = GATHER_EVERY;
	uint8_t room[RELAY_ADDRESS_SIZE];

	for (;;) {
		if (relay->made_at == 0 || quic->now >= relay->made_at + good_for)
			gather(quic);
		if (name)
			*named = routes_get(&relay->by_name, name_of(name));
		if (address)
			*placed = routes_get(&relay->by_address, relay_put_address(room, address));
		if ((!name || *named) && (!address || *placed))
			return true;
		if (quic->now < relay->made_at + GATHER_AT_ONCE)
			return false;
		good_for = GATHER_AT_ONCE;   /* the peer may have just connected */
	}
}

static struct relay_seat *find_peer(struct quic *quic, const void *name)
{
	struct relay_seat *found = NULL;

	return find(quic, name, &found, NULL, NULL) ? found : NULL;
}

/* ---- forwarding ---- */

static void put(struct quic *quic, const struct relay_seat *to, enum relay_type type, const uint8_t *name,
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
	relay_put_head(room, type, name);
	udp_commit(quic->udp, &target, size);
}

static void tell(struct quic *quic, const struct relay_seat *whom, const struct relay_seat *of)
{
	uint8_t room[RELAY_ADDRESS_SIZE];

	put(quic, whom, RELAY_MEET, of->name, &(struct udp_packet){.data = relay_put_address(room, &of->address)});
}

/* Sends each of two relayed peers the address of the other; see hole_punch.c. */
static void introduce(struct quic *quic, struct relay_seat *a, struct relay_seat *b)
{
	bool is_known = memcmp(a->met, b->name, RELAY_NAME_SIZE) == 0;

	if (memcmp(a->name, b->name, RELAY_NAME_SIZE) > 0 || quic->now < a->met_at + (is_known ? MEET_AGAIN : MEET_NEXT))
		return;   /* traffic flows both ways, and one direction is enough to notify both */
	a->met_at = quic->now;
	memcpy(a->met, b->name, RELAY_NAME_SIZE);
	tell(quic, a, b);
	tell(quic, b, a);
}

static void pass_on(struct quic *quic, const struct relay_seat *to, const uint8_t *from, const struct udp_packet *inner)
{
	quic->relay.carried += inner->data.size;
	put(quic, to, RELAY_COME, from, inner);
}

static void on_due(struct alarm *alarm, nsec now)
{
	struct relay *relay = ALARM_OF(alarm, struct relay, alarm);
	struct relay_parcel *parcel;

	quic_tick(relay->quic);
	while ((parcel = relay_lines_next(&relay->lines, now)) != NULL) {
		const struct relay_seat *to = find_peer(relay->quic, parcel->to);

		if (to)
			pass_on(relay->quic, to, parcel->from,
				&(struct udp_packet){.ecn = parcel->ecn, .data = bytes_of(parcel->data, parcel->size)});
		memory_free(parcel);
	}
	if (relay_lines_due(&relay->lines, now) != 0)
		timers_set(relay->quic->timers, alarm, relay_lines_due(&relay->lines, now));
}

static void carry(struct quic *quic, const uint8_t *name, const struct udp_packet *inner)
{
	struct relay *relay = &quic->relay;
	struct relay_seat *from = NULL, *to = NULL;

	(void)find(quic, name, &to, &inner->from, &from);
	if (!from)
		return;
	if (relay->lines.rate == 0 || !to) {
		put(quic, from, RELAY_LOST, name, &(struct udp_packet){.data = {.size = 0}});
		return;
	}
	if (to == from)
		return;
	if (relay_lines_pass(&relay->lines, quic->now, inner->data.size)) {
		pass_on(quic, to, from->name, inner);
	} else {
		bool is_first = relay_lines_due(&relay->lines, quic->now) == 0;

		relay_lines_join(&relay->lines, from->name, to->name, inner->ecn, inner->data);
		if (is_first)
			timers_set(quic->timers, &relay->alarm, relay_lines_due(&relay->lines, quic->now));
	}
	introduce(quic, from, to);
}

void relay_answer(struct quic *quic, const struct relay_seat *to, enum relay_type type, struct bytes content)
{
	put(quic, to, type, quic->options.identity->public_key.byte, &(struct udp_packet){.data = content});
}

void relay_send(struct quic *quic, const uint8_t *name, enum relay_type type, struct bytes content)
{
	const struct relay_seat *to = find_peer(quic, name);

	if (to)
		relay_answer(quic, to, type, content);
}

/* ---- using a relay ---- */

static struct address way_of(const uint8_t *relay, const uint8_t *peer)
{
	struct address way = {.port = 1, .detour = RELAY_DETOUR};

	memcpy(way.ip, relay, RELAY_NAME_SIZE);
	memcpy(way.ip + RELAY_NAME_SIZE, peer, RELAY_NAME_SIZE);
	return way;
}

static bool goes_through(const struct quic_connection *connection, const uint8_t *relay)
{
	const struct address remote = quic_remote(connection);

	return connection->state == QUIC_LIVE && remote.detour == RELAY_DETOUR &&
		memcmp(remote.ip, relay, RELAY_NAME_SIZE) == 0;
}

static void on_send(void *self, const struct udp_target *target, struct bytes packet)
{
	struct quic *quic = self;
	const struct relay_seat *relay = find_peer(quic, target->to.ip);

	if (relay)   /* otherwise it is still being dialled, or is gone */
		put(quic, relay, RELAY_GO, target->to.ip + RELAY_NAME_SIZE,
			&(struct udp_packet){.ecn = target->ecn, .data = packet});
}

static const struct detour_ops ops = {.send = on_send};

void relay_take(struct quic *quic, const struct udp_packet *packet)
{
	struct relay_seat *from = NULL;
	struct udp_packet inner = *packet;
	const uint8_t *name = packet->data.data + 5;

	inner.data = bytes_of(packet->data.data + RELAY_HEAD_SIZE, packet->data.size - RELAY_HEAD_SIZE);
	if (packet->from.detour != 0)
		return;   /* relays cannot be chained */
	if (packet->data.data[0] == RELAY_GO && inner.data.size > 0)
		carry(quic, name, &inner);
	if (packet->data.data[0] == RELAY_HOLE)
		punch_heard(quic, packet);   /* accepted from any source address */
	if (packet->data.data[0] == RELAY_KNOCK)
		knock_heard(quic, inner.data);
	if (packet->data.data[0] == RELAY_GO || packet->data.data[0] == RELAY_HOLE || packet->data.data[0] == RELAY_KNOCK ||
		!find(quic, NULL, NULL, &packet->from, &from))
		return;
	inner.from = way_of(from->name, name);
	inner.to = quic_end_of(quic, RELAY_DETOUR);
	if (packet->data.data[0] == RELAY_COME && inner.data.size > 0)
		quic_on_packet(quic, &inner);
	else if (packet->data.data[0] == RELAY_LOST)
		quic_on_unreachable(quic, &inner.from, ERROR_UNREACHABLE, inner.data);
	else if (packet->data.data[0] == RELAY_MEET && inner.data.size == RELAY_ADDRESS_SIZE)
		punch_meet(quic, from, name, relay_get_address(inner.data.data));
	else if (packet->data.data[0] == RELAY_ASK)
		knock_for(quic, from, inner.data);
	else if (packet->data.data[0] == RELAY_KNOCKED)
		knock_told(quic, inner.data);
}

bool relay_is_refused(struct quic *quic, const struct address *to, struct bytes quoted)
{
	uint8_t room[RELAY_ADDRESS_SIZE];
	const struct relay_seat *relay = routes_get(&quic->relay.by_address, relay_put_address(room, to));
	bool is_genuine = false;

	if (!relay || quoted.size <= RELAY_HEAD_SIZE || !relay_is_packet(quoted))
		return false;
	quoted = bytes_of(quoted.data + RELAY_HEAD_SIZE, quoted.size - RELAY_HEAD_SIZE);
	LIST_EACH (node, &quic->connections) {
		const struct quic_connection *connection = LIST_OF(node, struct quic_connection, node);
		is_genuine = is_genuine ||
			(connection->complete && goes_through(connection, relay->name) && quic_is_quoted(connection, quoted));
	}
	LIST_EACH (node, &quic->connections) {
		struct quic_connection *connection = LIST_OF(node, struct quic_connection, node);
		if (is_genuine && goes_through(connection, relay->name))
			connection->heard_at = 0;
	}
	return is_genuine;
}

/* ---- setup, teardown and queries ---- */

void relay_init(struct quic *quic, uint64_t secret)
{
	uint16_t number = detour_open(quic, &ops, quic);

	ASSERT(number == RELAY_DETOUR);
	punch_init(quic);
	knock_init(quic);
	quic->relay.quic = quic;
	quic->relay.alarm.fire = on_due;
	relay_lines_init(&quic->relay.lines, secret);
	routes_init(&quic->relay.by_name, secret);
	routes_init(&quic->relay.by_address, secret);
}

void relay_stop(struct quic *quic)
{
	timers_cancel(quic->timers, &quic->relay.alarm);
}

void relay_fini(struct quic *quic)
{
	relay_lines_fini(&quic->relay.lines);
	routes_fini(&quic->relay.by_name);
	routes_fini(&quic->relay.by_address);
	memory_free(quic->relay.seat);
}

void relay_carry(struct quic *quic, uint64_t rate)
{
	quic->relay.lines.rate = rate;
}

uint64_t relay_carried(const struct quic *quic)
{
	return quic->relay.carried;
}

struct address relay_way(const struct address *through, const struct id *peer)
{
	return way_of(through->ip + sizeof through->ip - RELAY_NAME_SIZE, peer->byte);
}

struct address relay_named(const struct address *address)
{
	struct id relay = {{0}};

	if (address->detour != RELAY_DETOUR)
		return *address;
	memcpy(relay.byte, address->ip, RELAY_NAME_SIZE);
	return address_through(&relay);
}

bool relay_is_met(struct quic *quic, const struct id *relay)
{
	quic_tick(quic);
	return find_peer(quic, relay->byte) != NULL;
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
