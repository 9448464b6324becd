/*
 * hole_punch.c - UDP hole punching: finds a direct path between two nodes that are connected through a relay.
 *
 *      relay   PEER_ADDRESS  periodically sends each node the observed address of the other
 *      both    PUNCH         send a few small packets there; the first creates the NAT mapping that lets the peer's in
 *      dialer                on a PUNCH, validates the path (RFC 9000 section 8.2) and migrates off the relay
 *
 * A PUNCH carries a code from the TLS exporter of a connection between the two nodes, so its source address can be trusted. The
 * acceptor replies to that address, because one node may start after the other has given up. Per peer and PUNCH_PERIOD, a
 * malicious relay can make us send at most PUNCH_PACKETS small packets to each of PUNCH_HOSTS_MAX hosts.
 */
#include "io/quic/relay_internal.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/quic/quic_internal.h"

#include <string.h>

#define EXPORTER "EXPORTER-mosaik-hole"
#define CODE_SIZE 16
#define PUNCH_PACKETS 4
#define ANSWERS_MAX 8
#define PUNCH_PERIOD (600 * NSEC_PER_SEC)    /* then a peer's state expires, and punching is retried */
#define PUNCH_INTERVAL (100 * NSEC_PER_MSEC)

/* Returns the next live relayed connection to `peer` after `last` (NULL: the first). relay: NULL matches any relay. */
static struct quic_connection *next_relayed(struct quic *quic, const struct quic_connection *last, const uint8_t *relay,
	const uint8_t *peer)
{
	for (struct list *node = last ? last->node.next : quic->connections.next; node != &quic->connections;
		node = node->next) {
		struct quic_connection *connection = LIST_OF(node, struct quic_connection, node);
		const struct address remote = quic_remote(connection);

		if (connection->state == QUIC_LIVE && connection->trust == QUIC_PROVEN && remote.detour == RELAY_DETOUR &&
			memcmp(remote.ip + RELAY_PREFIX_SIZE, peer, RELAY_PREFIX_SIZE) == 0 &&
			(!relay || memcmp(remote.ip, relay, RELAY_PREFIX_SIZE) == 0))
			return connection;
	}
	return NULL;
}

/* The two sides use different codes, which prevents reflection. */
static struct id code_of(const struct quic_connection *connection, bool of_dialer)
{
	uint8_t exported[32];
	struct id code = {{0}};
	bool is_exported = quic_export(connection, EXPORTER, exported);

	ASSERT(is_exported);
	memcpy(code.byte, exported + (of_dialer ? 0 : CODE_SIZE), CODE_SIZE);
	return code;
}

static void send_punch(struct quic *quic, struct punch *punch)
{
	const struct udp_target target = {.to = punch->at};
	const struct quic_connection *connection = next_relayed(quic, NULL, NULL, punch->peer);
	uint8_t packet[RELAY_HEAD_SIZE + CODE_SIZE];

	punch->left--;
	if (!connection) {
		punch->left = 0;   /* the connection has migrated or closed */
		return;
	}
	relay_put_head(packet, RELAY_PUNCH, quic->options.identity->public_key.byte);
	memcpy(packet + RELAY_HEAD_SIZE, code_of(connection, connection->dialled).byte, CODE_SIZE);
	quic_send_now(quic, &target, bytes_of(packet, sizeof packet));
}

static void on_timer(struct alarm *alarm, nsec now)
{
	struct hole_punch *hole_punch = ALARM_OF(alarm, struct hole_punch, alarm);
	bool has_more = false;

	for (size_t i = 0; i < PUNCH_PEERS_MAX; i++) {
		if (hole_punch->punch[i].left > 0)
			send_punch(hole_punch->quic, &hole_punch->punch[i]);
		has_more = has_more || hole_punch->punch[i].left > 0;
	}
	if (has_more)
		timers_set(hole_punch->quic->timers, &hole_punch->alarm, now + PUNCH_INTERVAL);
}

/* Returns NULL if the peer has no entry, or its entry has expired. */
static struct punch *punch_of(struct quic *quic, const uint8_t *peer)
{
	for (size_t i = 0; quic->punching.punch && i < PUNCH_PEERS_MAX; i++) {
		struct punch *punch = &quic->punching.punch[i];

		if (punch->since != 0 && quic->now < punch->since + PUNCH_PERIOD &&
			memcmp(punch->peer, peer, RELAY_PREFIX_SIZE) == 0)
			return punch;
	}
	return NULL;
}

/* Returns NULL if the table is full. */
static struct punch *punch_new(struct quic *quic, const uint8_t *peer)
{
	if (!quic->punching.punch)
		quic->punching.punch = memory_new(PUNCH_PEERS_MAX * sizeof *quic->punching.punch);
	for (size_t i = 0; i < PUNCH_PEERS_MAX; i++) {
		struct punch *punch = &quic->punching.punch[i];

		if (punch->since != 0 && quic->now < punch->since + PUNCH_PERIOD)
			continue;
		*punch = (struct punch){.since = quic->now};
		memcpy(punch->peer, peer, RELAY_PREFIX_SIZE);
		return punch;
	}
	return NULL;
}

/* The peer sent from this host, so it is not a third party and may be tried again. */
static void confirm(struct punch *punch, const struct address *at)
{
	size_t kept = 0;

	for (size_t i = 0; i < punch->tried_count; i++)
		if (memcmp(punch->tried[i].ip, at->ip, sizeof at->ip) != 0)
			punch->tried[kept++] = punch->tried[i];
	punch->tried_count = kept;
}

/* Returns whether to try this address. Each host is tried once, regardless of the port. */
static bool record_attempt(struct punch *punch, const struct address *at)
{
	for (size_t i = 0; i < punch->tried_count; i++)
		if (memcmp(punch->tried[i].ip, at->ip, sizeof at->ip) == 0)
			return false;
	if (punch->tried_count == PUNCH_HOSTS_MAX)
		return false;
	punch->tried[punch->tried_count++] = *at;
	punch->answered = 0;
	return true;
}

static void begin(struct quic *quic, struct punch *punch, const struct address *at, unsigned packets)
{
	punch->at = *at;
	punch->left = packets;
	timers_set(quic->timers, &quic->punching.alarm, quic->now);
}

/* Accepts a loopback address only from a relay that is on loopback itself. */
static bool is_plausible(const struct address *at, const struct address *relay)
{
	return at->port != 0 && !address_is_wildcard(at) && !address_is_through(at) &&
		(!address_is_loopback(at) || address_is_loopback(relay));
}

void hole_punch_on_address(struct quic *quic, const struct relay_peer *relay, const uint8_t *peer, struct address at)
{
	struct punch *punch = punch_of(quic, peer);

	if (!next_relayed(quic, NULL, relay->prefix, peer) || !is_plausible(&at, &relay->address))
		return;
	if (!punch)
		punch = punch_new(quic, peer);
	if (punch && record_attempt(punch, &at))
		begin(quic, punch, &at, PUNCH_PACKETS);
}

static bool is_genuine(struct quic *quic, const uint8_t *peer, struct bytes payload)
{
	struct quic_connection *connection = NULL;
	struct id code = {{0}};

	if (payload.size != CODE_SIZE)
		return false;
	memcpy(code.byte, payload.data, CODE_SIZE);
	while ((connection = next_relayed(quic, connection, NULL, peer)) != NULL) {
		struct id expected = code_of(connection, !connection->dialled);

		if (id_equal_secret(&code, &expected))
			return true;
	}
	return false;
}

void hole_punch_on_packet(struct quic *quic, const struct udp_packet *packet)
{
	const uint8_t *peer = packet->data.data + RELAY_HEAD_SIZE - RELAY_PREFIX_SIZE;
	struct punch *punch = punch_of(quic, peer);
	struct quic_connection *connection = NULL;
	bool is_accepted = false;

	if (!punch ||
		!is_genuine(quic, peer, bytes_of(packet->data.data + RELAY_HEAD_SIZE, packet->data.size - RELAY_HEAD_SIZE)))
		return;
	while ((connection = next_relayed(quic, connection, NULL, peer)) != NULL) {
		quic_path_try(connection, packet);
		is_accepted = is_accepted || !connection->dialled;
	}
	confirm(punch, &packet->from);
	/* If the source differs from the address that the relay reported, the peer's NAT chose another port for us. */
	if (punch->left > 0 && address_equal(&punch->at, &packet->from))
		return;
	if (punch->answered < ANSWERS_MAX && (is_accepted || !address_equal(&punch->at, &packet->from))) {
		punch->answered++;
		begin(quic, punch, &packet->from, 1);
	}
}

void hole_punch_init(struct quic *quic)
{
	quic->punching.quic = quic;
	quic->punching.alarm.fire = on_timer;
}

void hole_punch_fini(struct quic *quic)
{
	memory_free(quic->punching.punch);
}
