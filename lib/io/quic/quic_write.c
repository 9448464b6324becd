/*
 * quic_write.c - writes packets, from streams into the UDP arena without a copy in between.
 */
#include "io/quic/quic.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/quic/quic_internal.h"
#include "io/udp/sockaddr.h"
#include "core/wire/limits.h"

#include <string.h>

/*
 * Pieces of one STREAM frame: the rest of a message, a length, the start of the next message. ngtcp2 0.12.1 allocates
 * frames with more pieces differently, and leaks them when it splits or merges them after a loss (fixed in 1.x).
 */
#define VECTORS 3
#define QUANTA_A_TURN 4   /* then other connections and incoming acknowledgements have their turn */
#define CLOSE_PACKET_MAX 1200
#define FRAME_ROOM 256    /* enough for any frame that cannot be split */
#define GRANULARITY NSEC_PER_MSEC   /* of timers (RFC 9002 section 6.1.2) */

/*
 * Bytes of the connection's window that only the urgent stream may use. ngtcp2 withholds credit until it exceeds half the
 * initial window, and the last packet of another stream may reach 32 KiB into the reserve.
 */
#define URGENT_RESERVE (WINDOW_UNPROVEN / 2 + 64 * KIB)

#define UNFINISHED_MAX (WINDOW_CONNECTION / 4)   /* bytes; see must_finish_message */

struct packet_out {
	ngtcp2_path_storage path;
	ngtcp2_pkt_info info;
	uint8_t *at;
	size_t room;
};

/*
 * Returns the stream whose turn it is, or NULL. ngtcp2 has no callback for "the connection's window is open
 * again". So while that window is closed we do not offer streams with data. Frames that need no window (an empty
 * one, a FIN) may always be sent.
 */
static struct quic_stream *next_stream(struct quic_connection *connection)
{
	uint64_t left = ngtcp2_conn_get_max_data_left(connection->conn);
	bool open = left > (connection->urgent ? URGENT_RESERVE : 0);

	if (connection->urgent && left > 0 && list_is_linked(&connection->urgent->sending_node))
		return connection->urgent;
	LIST_EACH_OF(struct quic_stream, stream, sending_node, &connection->sending)
		if (open || stream->queue.waiting == 0)
			return stream;
	return NULL;
}

/*
 * The peer credits a message of up to half a link's window only when it is complete. If many streams took turns without a limit,
 * the beginnings of their messages would fill the connection's window for good. took: its bytes in the current packet.
 */
static bool must_finish_message(const struct quic_stream *stream, size_t took)
{
	size_t sent = stream->queue.next_part;

	return stream->connection->unfinished > UNFINISHED_MAX && sent >= took && sent <= WINDOW_LINK / 2;
}

/* Accounts for `took` bytes of a stream, and perhaps its FIN, in the current packet. full: the packet is complete. */
static void account(struct quic_stream *stream, size_t took, bool fin, bool full)
{
	struct quic_connection *connection = stream->connection;

	stream->hollow = took == 0 && !fin && (stream->hollow || !stream->announced);
	stream->announced = true;
	if (fin)
		stream->finished = true;
	if (stream->queue.flying == 0)
		stream->progress_at = connection->quic->now;
	if (connection->asked_at <= connection->heard_at)
		connection->asked_at = connection->quic->now;
	connection->unfinished -= stream->queue.next_part;
	send_queue_advance(&stream->queue, took);
	if (stream->queue.flying > 0 && !list_is_linked(&stream->in_flight_node))
		list_append(&connection->in_flight, &stream->in_flight_node);
	connection->unfinished += stream->queue.next_part;
	if (!quic_stream_wants(stream)) {
		list_remove(&stream->sending_node);
	} else if (full && !must_finish_message(stream, took)) {
		list_remove(&stream->sending_node);   /* round robin: one packet each */
		list_append(&connection->sending, &stream->sending_node);
	}
}

/* Returns whether no stream has anything left to share the packet, once it holds `total` bytes of this stream. */
static bool is_last(const struct quic_stream *stream, size_t total)
{
	const struct list *sending = &stream->connection->sending;

	return sending->next == sending->prev && total == stream->queue.waiting;
}

/* Writes one packet. Returns its size, 0 if nothing may leave now, or an ngtcp2 error. */
static ngtcp2_ssize write_packet(struct quic_connection *connection, struct packet_out *out)
{
	for (;;) {
		struct quic_stream *stream = next_stream(connection);
		ngtcp2_vec vector[VECTORS];
		size_t count = 0, total = 0;
		ngtcp2_ssize took = -1;
		uint32_t flags = 0;
		bool fin = false;

		if (stream) {
			count = send_queue_gather(&stream->queue, vector, VECTORS, &total);
			fin = stream->finish && total == stream->queue.waiting;
			flags = (is_last(stream, total) ? 0 : NGTCP2_WRITE_STREAM_FLAG_MORE) |
				(fin ? NGTCP2_WRITE_STREAM_FLAG_FIN : 0);
		}
		ngtcp2_ssize size = ngtcp2_conn_writev_stream(connection->conn, &out->path.path, &out->info, out->at,
			out->room, &took, flags, stream ? stream->id : -1, vector, count, quic_timestamp(connection));
		if (stream && took >= 0)
			account(stream, (size_t)took, fin && (size_t)took == total, size != NGTCP2_ERR_WRITE_MORE);
		if (size >= 0)
			return size;
		if (size == NGTCP2_ERR_WRITE_MORE)
			continue;
		if (!stream || (size != NGTCP2_ERR_STREAM_DATA_BLOCKED && size != NGTCP2_ERR_STREAM_SHUT_WR &&
				       size != NGTCP2_ERR_STREAM_NOT_FOUND))
			return size;
		/* A blocked stream returns when the peer extends its window. If shut or gone, it is not wanted any more. */
		list_remove(&stream->sending_node);
		stream->parked = true;
	}
}

static struct udp_target target_of(const struct quic_connection *connection, const struct packet_out *out)
{
	struct udp_target target = {.to = sockaddr_plain_address(out->path.path.remote.addr), .ecn = (uint8_t)out->info.ecn};

	if (!connection->is_uprooted)
		target.from = sockaddr_plain_address(out->path.path.local.addr);
	return target;
}

/* A packet that was just committed also goes to where the peer may have moved. */
static void send_copy(struct quic_connection *connection, struct udp_target target, const uint8_t *packet, size_t size)
{
	uint8_t *copy = udp_room(connection->quic->udp, size);

	connection->copies_left--;
	if (!copy || address_equal(&target.to, &connection->copies_to))
		return;
	memmove(copy, packet, size);   /* the arena may have begun anew */
	target.to = connection->copies_to;
	quic_commit(connection->quic, &target, copy, size);
}

/*
 * Returns when ngtcp2 must be called again.
 *
 * Pacing is needed only while more data waits than may leave. Otherwise we make ngtcp2 forget it: it would delay a small
 * message by a rate that was measured with small messages only. Within one host there is none at all: only the receiver's
 * socket can overflow, and a timer for a burst costs more than the burst.
 *
 * ngtcp2 also wants to be called after 1/8 round trip to send an acknowledgement. We wait at least GRANULARITY, so that
 * it can travel with the answer.
 */
static nsec next_call(struct quic_connection *connection)
{
	ngtcp2_conn *conn = connection->conn;
	nsec now = connection->quic->now, due;

	/*
	 * Before a round trip was measured, pacing relies on a guess and would delay the second packet of a handshake
	 * by milliseconds. We let it be: ten packets need no pacing.
	 */
	if (connection->trust == QUIC_ANONYMOUS)
		return quic_expiry(connection);
	if (!list_is_empty(&connection->sending) && !connection->unpaced) {
		ngtcp2_conn_update_pkt_tx_time(conn, quic_timestamp(connection));
		return quic_expiry(connection);
	}
	due = quic_expiry(connection);
	if (!connection->unpaced)
		compat_forget_pacing(conn, quic_timestamp(connection));
	return due > now + GRANULARITY ? due : now + GRANULARITY;
}

static msec now_of(const struct quic_connection *connection)
{
	return (msec)(connection->quic->now / NSEC_PER_MSEC);
}

static void on_stall(struct alarm *alarm, nsec now);

/* Each stream counts by itself, because small packets of other streams and keep-alives still pass a black hole. */
static void check_stall(struct quic_connection *connection)
{
	nsec since = quic_stalled_since(connection);
	struct black_hole_path path = {
		.stalled_since = MSEC_NEVER, .probe_timeout = (msec)(quic_probe_timeout(connection) / NSEC_PER_MSEC)};

	if (since != UINT64_MAX)
		path.stalled_since = (msec)(since / NSEC_PER_MSEC);
	msec due = black_hole_check(&connection->black_hole, now_of(connection), path);
	connection->checks_stall = due != MSEC_NEVER;
	connection->stall.fire = on_stall;
	if (connection->checks_stall)
		timers_set(connection->quic->timers, &connection->stall, (nsec)due * NSEC_PER_MSEC);
}

static void on_stall(struct alarm *alarm, nsec now)
{
	struct quic_connection *connection = ALARM_OF(alarm, struct quic_connection, stall);

	(void)now;
	quic_tick(connection->quic);
	check_stall(connection);
}

/*
 * Returns whether everything is written. This saves asking ngtcp2 for a packet in vain: had it more to say, the last
 * packet had room for it. A handshake, however, has packets of several encryption levels, and after a timer two packets
 * are better than one (RFC 9002 section 6.2.4).
 */
static bool is_all(const struct quic_connection *connection, size_t last, size_t room)
{
	return connection->trust == QUIC_PROVEN && !connection->expired && list_is_empty(&connection->sending) &&
	       last + FRAME_ROOM <= room && last + FRAME_ROOM <= ngtcp2_conn_get_path_max_tx_udp_payload_size(connection->conn);
}

/* ngtcp2 0.12 pads the first packets to all the room that it is given. Within a host that would be much to encrypt and to screen. */
static size_t packet_max(const struct quic_connection *connection)
{
	if (connection->unpaced && connection->trust != QUIC_PROVEN)
		return NGTCP2_MAX_UDP_PAYLOAD_SIZE;
	if (black_hole_is_capped(&connection->black_hole, now_of(connection)))
		return BLACK_HOLE_CAP;   /* ngtcp2 splits lost frames to fit */
	return ngtcp2_conn_get_max_tx_udp_payload_size(connection->conn);
}

void quic_write(struct quic_connection *connection)
{
	struct quic *quic = connection->quic;
	struct packet_out out = {.room = packet_max(connection)};
	size_t budget = QUANTA_A_TURN * ngtcp2_conn_get_send_quantum(connection->conn);
	nsec asked_at = connection->asked_at;
	bool sent_large = false;

	/*
	 * Handle ngtcp2's timers that are due, including a pacing timer for earlier packets that none followed. If this
	 * fails, it will fail again in on_expiry, which is due at once and ends the connection.
	 */
	if (quic_expiry(connection) <= quic->now &&
			ngtcp2_conn_handle_expiry(connection->conn, quic_timestamp(connection)) != 0) {
		timers_set(quic->timers, &connection->expiry, quic->now);
		return;
	}
	connection->unanswered = 0;
	connection->hurry = false;
	ngtcp2_path_storage_zero(&out.path);
	for (;;) {
		out.at = udp_room(quic->udp, out.room);
		if (!out.at) {
			quic_mark_dirty(connection);   /* the socket is blocked: write again when it is writable */
			break;
		}
		ngtcp2_ssize size = write_packet(connection, &out);
		if (size < 0) {
			quic_connection_fail(connection, (int)size);
			return;
		}
		if (size == 0)
			break;
		struct udp_target target = target_of(connection, &out);
		quic_commit(quic, &target, out.at, (size_t)size);
		sent_large |= size > BLACK_HOLE_CAP;
		if (connection->copies_left > 0 && target.to.detour == 0)   /* a detour may have packed it for its own use */
			send_copy(connection, target, out.at, (size_t)size);
		if ((size_t)size >= budget) {
			quic_mark_dirty(connection);
			break;
		}
		if (is_all(connection, (size_t)size, out.room))
			break;
		budget -= (size_t)size;
	}
	connection->expired = false;
	timers_set(quic->timers, &connection->expiry, next_call(connection));
	if (sent_large && !connection->checks_stall && !connection->unpaced)
		check_stall(connection);
	if (connection->asked_at != asked_at)
		quic_tell_asked(connection);
}

void quic_write_close(struct quic_connection *connection)
{
	struct quic *quic = connection->quic;
	uint8_t packet[CLOSE_PACKET_MAX];
	struct packet_out out = {.at = packet, .room = sizeof packet};

	ASSERT(connection->state == QUIC_CLOSE_WANTED);
	connection->state = QUIC_CLOSING;
	ngtcp2_path_storage_zero(&out.path);
	ngtcp2_ssize size = ngtcp2_conn_write_connection_close(connection->conn, &out.path.path, &out.info, out.at,
		out.room, &connection->close_error, quic_timestamp(connection));
	if (size > 0) {
		connection->close_packet = memory_copy(packet, (size_t)size);
		connection->close_packet_size = (size_t)size;
		connection->close_target = target_of(connection, &out);
		quic_send_now(quic, &connection->close_target, bytes_of(packet, (size_t)size));
	}
	timers_set(quic->timers, &connection->expiry, quic->now + 3 * ngtcp2_conn_get_pto(connection->conn));
}

/* RFC 9000 section 10.2.1: answer packets that still arrive, but less and less often. */
void quic_repeat_close(struct quic_connection *connection)
{
	connection->close_heard++;
	if (connection->close_packet && (connection->close_heard & (connection->close_heard - 1)) == 0)
		quic_send_now(connection->quic, &connection->close_target,
			bytes_of(connection->close_packet, connection->close_packet_size));
}
