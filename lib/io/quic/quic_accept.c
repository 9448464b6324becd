/*
 * quic_accept.c - packets that belong to no connection.
 *
 * Every answer here is shorter than the packet it answers, and no state is kept for a stranger before the
 * limits were checked. Up to a first number of half-open connections, strangers are accepted at once. From there on,
 * a stranger must first prove by Retry that its address is its own (RFC 9000 section 8.1.2).
 *
 * At a second number the house is full. Then whoever comes takes the place of the oldest connection of the source that has
 * most of them. So a flood from a few hosts keeps only these hosts out. Within one source it is first come, first served: if a
 * hundred honest nodes of one host dial at once and drove each other out, none would ever finish.
 */
#include "io/quic/quic.h"

#include "core/base/address_wire.h"
#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/quic/quic_internal.h"
#include "io/udp/sockaddr.h"

#include <string.h>
#include <time.h>

#define INITIAL_SIZE_MIN 1200        /* RFC 9000 section 14.1: a client's first datagram is no smaller */
#define RETRY_TOKEN_LIFE (10 * NGTCP2_SECONDS)
#define RESET_SIZE_MIN 22            /* answers must shrink, or two hosts would ping-pong, and a reset has 21 bytes */
#define RESET_RANDOM_SIZE 24
#define ANSWER_MAX 512
#define PATIENCE (2 * NSEC_PER_SEC)  /* how long a connection that proves nothing keeps out others of its source */
#define QUEUE_DELAY_MAX (200 * NSEC_PER_MSEC)
#define HANDSHAKES_WHILE_BEHIND 3
#define TIMESTAMPS_FOR (30 * NSEC_PER_SEC)   /* after two handshakes have overlapped */
#define DEFERRED_MAX 256             /* packets; each takes less memory than the connection that it asks for */
#define DEFERRED_LIFE (3 * NSEC_PER_SEC)   /* a dialler that still waits has retransmitted its packet by then */
#define DEFERRED_AT_ONCE 4

struct deferred_packet {
	struct list place;
	ngtcp2_cid dcid;
	nsec since;
	struct udp_packet packet;
	uint8_t data[];
};

/* Tokens may outlive a restart, so they are dated by the wall clock. */
static ngtcp2_tstamp wall_clock(void)
{
	struct timespec at;

	clock_gettime(CLOCK_REALTIME, &at);
	return (ngtcp2_tstamp)at.tv_sec * NGTCP2_SECONDS + (ngtcp2_tstamp)at.tv_nsec;
}

static void answer(struct quic *quic, const struct udp_packet *packet, const uint8_t *data, ngtcp2_ssize size)
{
	struct udp_target target = {.to = packet->from, .from = packet->to};

	if (size > 0)
		quic_send_now(quic, &target, bytes_of(data, (size_t)size));
}

void quic_send_version_negotiation(struct quic *quic, const struct udp_packet *packet, const ngtcp2_version_cid *ids)
{
	static const uint32_t versions[] = {NGTCP2_PROTO_VER_V1};
	uint8_t out[ANSWER_MAX], random;

	if (packet->data.size < INITIAL_SIZE_MIN)
		return;
	quic_random(&random, sizeof random);
	answer(quic, packet, out,
		ngtcp2_pkt_write_version_negotiation(
			out, sizeof out, random, ids->scid, ids->scidlen, ids->dcid, ids->dcidlen, versions, 1));
}

/*
 * Tells the peer that we do not know its connection. After a crash and a restart this ends the peer's half at once. The
 * token is derived from our seed, so that a restarted node can still issue it.
 */
void quic_send_reset(struct quic *quic, const struct udp_packet *packet, const ngtcp2_version_cid *ids)
{
	uint8_t out[ANSWER_MAX], token[NGTCP2_STATELESS_RESET_TOKENLEN], random[RESET_RANDOM_SIZE];
	ngtcp2_cid cid;

	if (packet->data.size < RESET_SIZE_MIN)
		return;
	/* The reset must be at least one byte shorter than the packet that caused it. */
	size_t spare = packet->data.size - NGTCP2_STATELESS_RESET_TOKENLEN - 1;
	ngtcp2_cid_init(&cid, ids->dcid, ids->dcidlen);
	if (ngtcp2_crypto_generate_stateless_reset_token(token, quic->token_secret.byte, ID_SIZE, &cid) != 0)
		return;
	quic_random(random, sizeof random);
	answer(quic, packet, out,
		ngtcp2_pkt_write_stateless_reset(
			out, sizeof out, token, random, spare < sizeof random ? spare : sizeof random));
}

void quic_send_retry(struct quic *quic, const struct udp_packet *packet, const ngtcp2_pkt_hd *header)
{
	uint8_t token[NGTCP2_CRYPTO_MAX_RETRY_TOKENLEN], out[ANSWER_MAX];
	struct sockaddr_in6 remote = sockaddr_plain(&packet->from);
	ngtcp2_cid cid = {.datalen = QUIC_CID_SIZE};

	quic_random(cid.data, cid.datalen);
	ngtcp2_ssize size = ngtcp2_crypto_generate_retry_token(token, quic->token_secret.byte, ID_SIZE, header->version,
		(const ngtcp2_sockaddr *)&remote, sizeof remote, &cid, &header->dcid, wall_clock());
	if (size < 0)
		return;
	answer(quic, packet, out,
		ngtcp2_crypto_write_retry(out, sizeof out, header->version, &header->scid, &cid, &header->dcid, token,
			(size_t)size));
}

static void refuse(struct quic *quic, const struct udp_packet *packet, const ngtcp2_pkt_hd *header, uint64_t code)
{
	uint8_t out[ANSWER_MAX];

	answer(quic, packet, out,
		ngtcp2_crypto_write_connection_close(
			out, sizeof out, header->version, &header->scid, &header->dcid, code, NULL, 0));
}

static struct quic_connection *oldest_of(const struct quic *quic, uint64_t source)
{
	LIST_EACH_OF(struct quic_connection, connection, half_open_node, &quic->half_open)
		if (connection->source == source)
			return connection;
	return NULL;
}

/* Returns whether there is room for one more half-open connection of this source. */
static bool make_room(struct quic *quic, uint64_t source)
{
	size_t places = quic->options.half_open_max;
	size_t own = sources_half_open(&quic->sources, source);
	bool is_full = quic->half_open_count >= places;
	const struct net_source *largest = sources_largest(&quic->sources);
	bool may_have_more = own < (places + 1) / 2 && (!is_full || own < largest->half_open);

	if (may_have_more && !is_full)
		return true;
	struct quic_connection *leaves = oldest_of(quic, may_have_more ? largest->network : source);
	ASSERT(leaves);
	if (!may_have_more && quic->now - leaves->born_at < PATIENCE)
		return false;
	quic_connection_give_up(leaves, ERROR_NO_CAPACITY);
	return true;
}

static uint64_t socket_key(const struct address *address)
{
	uint8_t room[ADDRESS_WIRE_SIZE];
	const struct id hash = id_hash(address_wire_put(room, address));

	return bytes_get_be64(hash.byte) ^ address->detour;
}

void quic_refused(struct quic_connection *connection)
{
	const struct address remote = quic_remote(connection);

	if (!connection->dialled)
		allowances_spend(&connection->quic->refusals, socket_key(&remote), connection->quic->now);
}

/*
 * Handshakes are expensive, and share the socket's queue with heartbeats and data. A first packet that has waited too long is
 * deferred until that queue is empty. Dropping it would leave only a few retransmissions before the dial times out.
 */
static bool is_behind(const struct quic *quic, const struct udp_packet *packet)
{
	return quic->half_open_count >= HANDSHAKES_WHILE_BEHIND && packet->queued_at != 0 &&
		wall_clock() > packet->queued_at + QUEUE_DELAY_MAX;
}

static struct deferred_packet *oldest_deferred(const struct quic *quic)
{
	return LIST_OF(quic->deferred.next, struct deferred_packet, place);
}

static struct deferred_packet *take_deferred(struct quic *quic, struct deferred_packet *deferred)
{
	list_remove(&deferred->place);
	quic->deferred_count--;
	return deferred;
}

/* A retransmission replaces the earlier packet, which could otherwise start a second handshake. */
static void forget_deferred(struct quic *quic, const ngtcp2_cid *dcid)
{
	LIST_EACH_OF(struct deferred_packet, deferred, place, &quic->deferred)
		if (ngtcp2_cid_eq(&deferred->dcid, dcid)) {
			memory_free(take_deferred(quic, deferred));
			return;
		}
}

static void defer(struct quic *quic, const struct udp_packet *packet, const ngtcp2_cid *dcid)
{
	struct deferred_packet *deferred = memory_new(sizeof *deferred + packet->data.size);

	if (quic->deferred_count == DEFERRED_MAX)
		memory_free(take_deferred(quic, oldest_deferred(quic)));
	*deferred = (struct deferred_packet){.dcid = *dcid, .since = quic->now, .packet = *packet};
	deferred->packet.data.data = memcpy(deferred->data, packet->data.data, packet->data.size);
	deferred->packet.queued_at = 0;
	list_append(&quic->deferred, &deferred->place);
	quic->deferred_count++;
}

bool quic_accept_deferred(struct quic *quic)
{
	for (int i = 0; i < DEFERRED_AT_ONCE && quic->deferred_count > 0; i++) {
		struct deferred_packet *deferred = take_deferred(quic, oldest_deferred(quic));

		if (quic_tick(quic) < deferred->since + DEFERRED_LIFE)
			quic_on_packet(quic, &deferred->packet);
		memory_free(deferred);
	}
	return quic->deferred_count > 0;
}

void quic_drop_deferred(struct quic *quic)
{
	while (quic->deferred_count > 0)
		memory_free(take_deferred(quic, oldest_deferred(quic)));
}

static void measure_queue_delay(struct quic *quic)
{
	if (quic->timestamps_until == 0)
		udp_set_timestamps(quic->udp, true);
	quic->timestamps_until = quic->now + TIMESTAMPS_FOR;
}

/* What to do with the first packet of a stranger. */
enum accept_verdict { DROP, TAKE, TAKE_RETRIED };

/* original: the client's first destination id, before our Retry. Set for TAKE_RETRIED. */
static enum accept_verdict judge(struct quic *quic, const struct udp_packet *packet, const ngtcp2_pkt_hd *header,
	ngtcp2_cid *original)
{
	struct sockaddr_in6 remote = sockaddr_plain(&packet->from);
	size_t token_size;
	const uint8_t *token = compat_token(header, &token_size);

	if (allowances_are_spent(&quic->guesses, source_of(&packet->from), quic->now) ||
		allowances_are_spent(&quic->refusals, socket_key(&packet->from), quic->now))
		return DROP;
	if (token_size > 0 && token[0] == NGTCP2_CRYPTO_TOKEN_MAGIC_RETRY) {
		if (ngtcp2_crypto_verify_retry_token(original, token, token_size, quic->token_secret.byte, ID_SIZE,
			    header->version, (const ngtcp2_sockaddr *)&remote, sizeof remote, &header->dcid,
			    RETRY_TOKEN_LIFE, wall_clock()) == 0)
			return TAKE_RETRIED;
		refuse(quic, packet, header, NGTCP2_INVALID_TOKEN);
		return DROP;
	}
	if (quic->half_open_count >= quic->options.retry_above) {
		quic_send_retry(quic, packet, header);
		return DROP;
	}
	return TAKE;
}

struct quic_connection *quic_accept(struct quic *quic, const struct udp_packet *packet)
{
	struct quic_connection *connection;
	ngtcp2_pkt_hd header;
	ngtcp2_cid original;

	/* 0.12 asks for a Retry if early data arrives. We do not want early data, so drop all that is no Initial. */
	if (ngtcp2_accept(&header, packet->data.data, packet->data.size) != 0)
		return NULL;
	forget_deferred(quic, &header.dcid);
	if (is_behind(quic, packet)) {
		defer(quic, packet, &header.dcid);
		return NULL;
	}
	if (quic->half_open_count > 0)
		measure_queue_delay(quic);
	if (quic->connection_count >= quic->options.connections_max || quic->connection_count >= quic->accepted_max) {
		refuse(quic, packet, &header, NGTCP2_CONNECTION_REFUSED);
		return NULL;
	}
	enum accept_verdict verdict = judge(quic, packet, &header, &original);
	if (verdict == DROP || !make_room(quic, source_of(&packet->from)))
		return NULL;
	struct quic_birth birth = {
		.local = packet->to,
		.remote = packet->from,
		.initial = &header,
		.initial_size = packet->data.size,
		.retried = verdict == TAKE_RETRIED ? &original : NULL,
	};
	return quic_connection_new(quic, &birth, &connection) == OK ? connection : NULL;
}
