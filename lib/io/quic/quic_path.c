/*
 * quic_path.c - from which addresses a connection takes packets, and how it moves to others.
 *
 * Until its peer is proven, a connection has one path: that of its first packet. An address translator rarely forgets a port within
 * the seconds of a handshake, and whoever is still a stranger gets no other way into ngtcp2.
 *
 *      dialer moved       it goes on from its new address at once. The acceptor follows, and both validate the path (RFC 9000 section 9)
 *      acceptor moved     it sends from its new address. The dialer, which hears nothing from the old one, validates the new one first.
 *                         A few packets go to both meanwhile: an acceptor whose window is full of lost data answers nothing else
 *      translator         the acceptor sees another port or address of the dialer, and follows
 *
 * ngtcp2 sees labels: in place of our port stands a number, another one for each path that a connection ever takes, also for one that
 * leads back. So a dialer may move although only the other end has another address, and ngtcp2 never comes back to a path that it holds
 * as a fallback, which ends the process in versions up to 1.11.
 *
 * Connections with the largest packets stay within the host. They never move; when their address is gone, they end.
 */
#include "io/quic/quic.h"

#include "io/quic/quic_internal.h"
#include "io/udp/sockaddr.h"

#include <string.h>

/* ngtcp2 gives up on a path after seven probe timeouts at most, and may begin a second time for full-sized packets. */
#define TIMEOUTS_TO_SETTLE 16
#define TIMEOUT_MIN (125 * NSEC_PER_MSEC)   /* of a path whose round trip is unknown: see INITIAL_RTT */
#define SILENT_FOR (50 * NSEC_PER_MSEC)   /* on the usual path; then a packet from elsewhere may be its successor */
#define SILENT_DIRECTLY (3 * NSEC_PER_SEC)   /* the same for one that comes through a relay: an acceptor looks back there after it has left */
/* Somebody on the path could send copies of packets in another's name, who is then asked, a few small packets each time. */
#define SOUGHT_MAX 4
#define COPIES_MAX 16                     /* of our packets, for each time that we ask; in such silence they are few, and mostly small */
#define SOUGHT_PACE (5 * NSEC_PER_SEC)
#define LOST_AFTER (3 * NSEC_PER_SEC)     /* of silence since a new path was found wanting: the peer may have moved at the same time */

/* What stands in place of our port. */
static uint16_t *label_of(const ngtcp2_path *path)
{
	return &((struct sockaddr_in6 *)(void *)path->local.addr)->sin6_port;
}

static bool is_along(const ngtcp2_path *path, const struct sockaddr_in6 *local, const struct sockaddr_in6 *remote)
{
	const struct sockaddr_in6 *ours = (const struct sockaddr_in6 *)(const void *)path->local.addr;

	return memcmp(&ours->sin6_addr, &local->sin6_addr, sizeof ours->sin6_addr) == 0 && memcmp(path->remote.addr, remote, sizeof *remote) == 0;
}

static uint16_t next_label(struct quic_connection *connection)
{
	if (connection->label == 0)
		connection->label = *label_of(ngtcp2_conn_get_path(connection->conn));
	connection->label = connection->label == UINT16_MAX ? 1 : (uint16_t)(connection->label + 1);
	return connection->label;
}

/* Another path on which packets arrive, but not the usual one: the known one, or a new one in place of the oldest. */
static struct quic_way *side_way(struct quic_connection *connection, const struct quic_way *seen)
{
	struct quic_way *oldest = &connection->side[0];

	for (size_t i = 0; i < QUIC_WAYS_MAX; i++) {
		struct quic_way *way = &connection->side[i];

		if (way->label != 0 && memcmp(&way->local.sin6_addr, &seen->local.sin6_addr, sizeof way->local.sin6_addr) == 0 &&
			memcmp(&way->remote, &seen->remote, sizeof way->remote) == 0)
			return way;
		if (way->label == 0 || (oldest->label != 0 && (uint16_t)(connection->label - way->label) > (uint16_t)(connection->label - oldest->label)))
			oldest = way;
	}
	*oldest = *seen;
	oldest->label = oldest->local.sin6_port = next_label(connection);
	return oldest;
}

static nsec timeout_of(const struct quic_connection *connection)
{
	nsec timeout = ngtcp2_conn_get_pto(connection->conn);

	return timeout > TIMEOUT_MIN ? timeout : TIMEOUT_MIN;
}

/* ngtcp2 notices only while it writes, and only if the congestion window lets it, that its time to look back is over. */
static bool looks_back(struct quic_connection *connection)
{
	nsec timeout = timeout_of(connection);

	if (connection->moved_at == 0 || connection->narrow)
		return false;
	if (timeout < connection->moved_timeout)
		timeout = connection->moved_timeout;
	if (connection->quic->now < connection->moved_at + TIMEOUTS_TO_SETTLE * timeout)
		return true;
	connection->expired = true;   /* so that it writes all it can */
	quic_write(connection);
	return connection->state != QUIC_LIVE || ngtcp2_conn_get_cwnd_left(connection->conn) == 0;
}

static bool may_seek(struct quic_connection *connection, const struct quic_way *way)
{
	nsec now = connection->quic->now;
	bool is_relayed = way->remote.sin6_scope_id == RELAY_DETOUR;

	if (now < connection->heard_at + (is_relayed ? SILENT_DIRECTLY : SILENT_FOR))
		return false;
	if (now >= connection->sought_at + SOUGHT_PACE)
		connection->sought = 0;
	return connection->sought < SOUGHT_MAX;
}

/* A packet with our id came to a dialer from where it did not dial: the acceptor may have moved. Nothing else is sent there before it answers. */
static void seek(struct quic_connection *connection, struct quic_way *way)
{
	ngtcp2_path path = quic_path(&way->local, &way->remote);

	if (way->is_sought || !may_seek(connection, way) || ngtcp2_conn_initiate_migration(connection->conn, &path, quic_timestamp(connection)) != 0)
		return;
	way->is_sought = true;
	connection->copies_to = sockaddr_plain_address(path.remote.addr);
	connection->copies_left = COPIES_MAX;
	connection->sought++;
	connection->sought_at = connection->quic->now;
	quic_mark_dirty(connection);
}

/* For a dialer whose packets went through a relay. It goes there once the peer has answered; the acceptor comes after it. */
void quic_path_try(struct quic_connection *connection, const struct udp_packet *packet)
{
	const struct quic_way seen = {.local = sockaddr_plain(&packet->to), .remote = sockaddr_plain(&packet->from)};
	struct quic_way *way;

	if (!connection->dialled || connection->trust != QUIC_PROVEN || connection->unpaced)
		return;
	way = side_way(connection, &seen);
	ngtcp2_path path = quic_path(&way->local, &way->remote);
	if (way->is_sought || ngtcp2_conn_initiate_migration(connection->conn, &path, quic_timestamp(connection)) != 0)
		return;
	way->is_sought = true;
	quic_mark_dirty(connection);
}

static const struct sockaddr_in6 *usual_local(const ngtcp2_path *path)
{
	return (const struct sockaddr_in6 *)(const void *)path->local.addr;
}

bool quic_path_enter(struct quic_connection *connection, const struct udp_packet *packet, struct quic_way *out)
{
	const ngtcp2_path *current = ngtcp2_conn_get_path(connection->conn);
	struct quic_way *way;

	*out = (struct quic_way){.local = sockaddr_plain(&packet->to), .remote = sockaddr_plain(&packet->from)};
	if (is_along(current, &out->local, &out->remote)) {
		out->local.sin6_port = *label_of(current);
		connection->heard_at = connection->quic->now;
		connection->copies_left = 0;
		return true;
	}
	if (connection->trust != QUIC_PROVEN || connection->unpaced)
		return false;
	if (!connection->dialled && memcmp(&usual_local(current)->sin6_addr, &out->local.sin6_addr, sizeof out->local.sin6_addr) == 0) {
		if (looks_back(connection))
			return false;
		connection->moved_timeout = timeout_of(connection);
		out->label = out->local.sin6_port = *label_of(current);
		return true;
	}
	way = side_way(connection, out);
	if (connection->dialled && !way->is_sought)
		seek(connection, way);
	*out = *way;
	return !connection->dialled || way->is_sought;
}

void quic_path_settle(struct quic_connection *connection, const struct quic_way *by)
{
	const ngtcp2_path *current = ngtcp2_conn_get_path(connection->conn);

	if (is_along(current, &by->local, &by->remote))
		connection->moved_at = connection->quic->now;

	for (size_t i = 0; i < QUIC_WAYS_MAX; i++) {
		const struct quic_way *way = &connection->side[i];
		if (way->label != *label_of(current) || !is_along(current, &way->local, &way->remote))
			continue;
		connection->side[i] = (struct quic_way){.label = 0};   /* it is the usual one now, and never a side way again */
		connection->heard_at = connection->quic->now;
		connection->is_uprooted = false;
		connection->sought = connection->copies_left = 0;
	}
}

/* Goes on from another address of ours, without waiting for an answer: the old one is gone, or leads nowhere. */
static bool move(struct quic_connection *connection, const struct address *ours)
{
	const ngtcp2_path *current = ngtcp2_conn_get_path(connection->conn);
	struct sockaddr_in6 local = sockaddr_plain(ours), remote;
	ngtcp2_path path = quic_path(&local, &remote);

	if (!connection->dialled || connection->trust != QUIC_PROVEN || connection->unpaced)
		return false;
	memcpy(&remote, current->remote.addr, sizeof remote);
	local.sin6_port = next_label(connection);
	if (ngtcp2_conn_initiate_immediate_migration(connection->conn, &path, quic_timestamp(connection)) != 0)
		return false;   /* a peer of an earlier release takes packets from one address only */
	quic_mark_dirty(connection);
	return true;
}

void quic_path_review(struct quic_connection *connection)
{
	struct address ours = quic_local(connection), theirs = quic_remote(connection), best;
	struct udp *udp = connection->quic->udp;
	bool is_within_host = memcmp(ours.ip, theirs.ip, sizeof ours.ip) == 0;

	if (theirs.detour != 0 || udp_source(udp, &theirs, &best) != OK)
		return;   /* there is no way at all for the moment: the next change may bring one */
	if (memcmp(best.ip, ours.ip, sizeof ours.ip) == 0 || (!is_within_host && move(connection, &best)) || udp_has(udp, &ours))
		return;
	/* An acceptor cannot move. But whoever dialled us hears us from our new address, and comes after us. */
	connection->is_uprooted = !connection->dialled && connection->trust == QUIC_PROVEN && !connection->unpaced &&
		!is_within_host;
	if (!connection->is_uprooted)
		quic_connection_lost(connection, connection->trust != QUIC_ANONYMOUS ? ERROR_IDLE : ERROR_UNREACHABLE);
}

int quic_path_judged(struct quic_connection *connection, const ngtcp2_path *path, bool is_good)
{
	const ngtcp2_path *current = ngtcp2_conn_get_path(connection->conn);
	nsec now = connection->quic->now;

	if (is_good || !connection->dialled)
		return 0;
	for (size_t i = 0; i < QUIC_WAYS_MAX; i++)
		if (connection->side[i].label == *label_of(path))
			connection->side[i].is_sought = false;   /* one more packet from there, and it is asked again */
	/* Where we have moved, an answer may only be late: what is sent again goes there, too. */
	if (*label_of(current) == *label_of(path))
		timers_set(connection->quic->timers, &connection->deadline, now + LOST_AFTER);
	return 0;
}

void quic_path_doubt(struct quic_connection *connection)
{
	if (connection->quic->now >= connection->heard_at + LOST_AFTER)
		quic_connection_lost(connection, ERROR_IDLE);
}
