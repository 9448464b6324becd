/*
 * quic_window.c - grows the windows of streams beyond WINDOW_LINK, within one budget for the endpoint.
 *
 * Receiving. The connection's window grows with that of the stream, so the other streams keep their room. QUIC cannot retract
 * credit, so a window shrinks only by withholding the credit for consumed bytes. Growth counts against the budget until the
 * connection has withheld it, even if the stream has ended.
 *
 * Gates. Hundreds of clients could each fill a whole window at once, so later connections start with a small one.
 *
 * Sending. The owner may queue as much as the peer's window takes, and never less than WINDOW_LINK.
 *
 * Loss. ngtcp2 closes a connection when a stream has too many gaps: 1,000 in some versions. A burst of loss causes that many
 * in a grown window, so both ends then use WINDOW_LINK towards each other for QUIC_GROWTH_PAUSE.
 */
#include "io/quic/quic.h"

#include "core/base/check.h"
#include "core/base/memory_shares.h"
#include "core/base/minmax.h"
#include "core/wire/limits.h"
#include "io/os/memory_limit.h"
#include "io/quic/quic_internal.h"

#define UNGATED_COST (UINT64_C(8) << 20) /* bytes of the memory limit for each connection without gates */
#define CONNECTION_COST (32u << 10) /* bytes for its TLS session, its link state and our own structure */

static uint64_t excess(uint64_t value, uint64_t limit)
{
	return value > limit ? value - limit : 0;
}

/* Returns as much of `wanted` as the budget allows for a window that has grown by `held`. */
static uint64_t afford(struct quic *quic, uint64_t held, uint64_t wanted)
{
	if (wanted == 0)
		return 0;
	if (quic->memory_limit == 0)
		quic->memory_limit = memory_limit_find();
	uint64_t budget = u64_min(quic->memory_limit / MEMORY_WINDOWS_SHARE, WINDOW_GROWTH_NODE_MAX);

	wanted = u64_min(wanted, held + u64_min(quic->memory_room, budget));
	return u64_min(wanted, excess(budget, quic->growth - held));
}

void quic_set_memory_limit(struct quic *quic, uint64_t bytes)
{
	quic->memory_limit = bytes;
}

void quic_set_memory_room(struct quic *quic, uint64_t bytes)
{
	quic->memory_room = bytes;
}

void quic_limit_accepted(struct quic *quic, size_t count)
{
	quic->accepted_max = count;
}

struct quic_memory quic_memory_held(const struct quic *quic)
{
	return (struct quic_memory){quic->allocated + quic->connection_count * CONNECTION_COST, quic->growth};
}

uint64_t quic_window_first_gate(const struct quic *quic)
{
	return quic->memory_limit > 0 && quic->connection_count >= quic->memory_limit / UNGATED_COST ? QUIC_GATE_AHEAD : 0;
}

void quic_window_init_gate(struct quic_stream *stream)
{
	stream->gate = stream->window_end = stream->connection->first_gate;
	if (stream->gate > 0)
		stream->behind_gate = WINDOW_LINK - stream->gate;
}

static void extend_window(struct quic_stream *stream, uint64_t credit)
{
	uint64_t bytes = stream->behind_gate + credit;

	if (stream->gate > 0)
		bytes = u64_min(bytes, stream->gate - stream->window_end);
	stream->behind_gate = stream->behind_gate + credit - bytes;
	stream->window_end += bytes;
	if (bytes == 0)
		return;
	ngtcp2_conn_extend_max_stream_offset(stream->connection->conn, stream->id, bytes);
	quic_mark_dirty(stream->connection);
}

bool quic_stream_has_gate(const struct quic_stream *stream)
{
	return stream->gate > 0;
}

void quic_stream_move_gate(struct quic_stream *stream, uint64_t expected)
{
	ASSERT(quic_stream_has_gate(stream));
	stream->gate = u64_max(stream->gate, stream->received + expected + QUIC_GATE_AHEAD);
	extend_window(stream, 0);
}

void quic_stream_remove_gate(struct quic_stream *stream)
{
	stream->gate = 0;
	extend_window(stream, 0);
}

void quic_stream_allow_growth(struct quic_stream *stream)
{
	const struct quic *quic = stream->connection->quic;

	stream->grows_from = quic->now;
	for (size_t i = 0; i < QUIC_PAUSES_MAX; i++)
		if (quic->pause[i].until > stream->grows_from && id_equal(&quic->pause[i].peer, &stream->connection->peer))
			stream->grows_from = quic->pause[i].until;
}

void quic_window_pause_growth(struct quic_connection *connection)
{
	struct quic *quic = connection->quic;
	struct quic_growth_pause *oldest = &quic->pause[0];

	for (size_t i = 1; i < QUIC_PAUSES_MAX; i++)
		if (quic->pause[i].until < oldest->until)
			oldest = &quic->pause[i];
	*oldest = (struct quic_growth_pause){connection->peer, quic->now + QUIC_GROWTH_PAUSE};
}

static bool may_grow(const struct quic_stream *stream)
{
	return stream->grows_from != 0 && stream->connection->quic->now >= stream->grows_from;
}

uint64_t quic_window_measure(struct quic_stream *stream, uint64_t consumed)
{
	struct quic_connection *connection = stream->connection;

	if (!may_grow(stream) || connection->is_local)
		return 0;
	return window_meter_add(&stream->meter, connection->quic->now, compat_min_rtt(connection->conn), consumed);
}

void quic_window_grant(struct quic_stream *stream, uint64_t wanted)
{
	struct quic_connection *connection = stream->connection;
	uint64_t old = stream->receive_growth;
	uint64_t growth = u64_max(afford(connection->quic, old, wanted), excess(old, stream->credit));

	if (growth > old) {
		connection->quic->growth += growth - old;
		ngtcp2_conn_extend_max_offset(connection->conn, growth - old);
	} else {
		connection->surplus += old - growth;
	}
	extend_window(stream, stream->credit + growth - old);
	stream->credit = 0;
	stream->receive_growth = growth;
	quic_mark_dirty(connection);
}

uint64_t quic_window_withhold(struct quic_connection *connection, uint64_t credit)
{
	uint64_t withheld = u64_min(connection->surplus, credit);

	connection->surplus -= withheld;
	connection->quic->growth -= withheld;
	return credit - withheld;
}

void quic_window_release(struct quic_stream *stream)
{
	stream->connection->surplus += stream->receive_growth;
	stream->connection->quic->growth -= stream->send_growth;
}

uint64_t quic_stream_update_send_growth(struct quic_stream *stream)
{
	struct quic *quic = stream->connection->quic;
	uint64_t window = 0, old = stream->send_growth;

	if (may_grow(stream) && quic_stream_is_busy(stream))
		window = stream->queue.flying + ngtcp2_conn_get_max_stream_data_left(stream->connection->conn, stream->id);
	stream->send_growth = afford(quic, old, u64_min(excess(window, WINDOW_LINK), WINDOW_GROWTH_MAX));
	quic->growth = quic->growth - old + stream->send_growth;
	return stream->send_growth;
}
