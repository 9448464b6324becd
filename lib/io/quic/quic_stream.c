/*
 * quic_stream.c - streams as their owner sees them: a queue out, credit in.
 *
 * A stream outlives its owner's interest: after a reset ngtcp2 still holds pointers into what was sent, so the queue
 * stays until ngtcp2 reports the stream closed, or the connection dies.
 */
#include "io/quic/quic.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/quic/quic_internal.h"
#include "core/wire/limits.h"

#define CREDIT_BATCH (QUIC_WINDOW_FIRST / 2)   /* ngtcp2 0.12 would not send less */
#define WIDEN_AT (QUIC_WINDOW_FIRST / 8)       /* bytes; a stream that stays shorter needs no window update */

bool quic_stream_wants(const struct quic_stream *stream)
{
	return !stream->reset &&
	       (stream->queue.waiting > 0 || !stream->announced || (stream->finish && !stream->finished));
}

/* Adds the stream to those that take turns in sending, unless the peer's window is full. */
static void schedule(struct quic_stream *stream)
{
	if (!stream->parked && !list_is_linked(&stream->sending_node) && quic_stream_wants(stream))
		list_append(&stream->connection->sending, &stream->sending_node);
	quic_mark_dirty(stream->connection);
}

struct quic_stream *quic_stream_new(struct quic_connection *connection, int64_t id, bool announced)
{
	struct quic_stream *stream = memory_new(sizeof *stream);

	*stream = (struct quic_stream){.connection = connection, .id = id, .announced = announced};
	list_append(&connection->streams, &stream->node);
	list_init(&stream->sending_node);
	list_init(&stream->in_flight_node);
	return stream;
}

void quic_stream_free(struct quic_stream *stream)
{
	if (stream->connection->urgent == stream)
		stream->connection->urgent = NULL;
	list_remove(&stream->node);
	list_remove(&stream->in_flight_node);
	list_remove(&stream->sending_node);
	stream->connection->unfinished -= stream->queue.next_part;
	quic_window_release(stream);
	send_queue_fini(&stream->queue);
	memory_free(stream);
}

/*
 * ngtcp2 withholds credit until it exceeds half of a stream's initial window (a quarter in 1.x). If that were WINDOW_LINK,
 * the sender would lack up to half of its window, which it needs on a long path while it repairs a loss. So a stream starts
 * with a small window, and gets the rest here. Within one host, more window updates gain nothing, so it starts with all of it.
 */
void quic_stream_received(struct quic_stream *stream, uint64_t offset, size_t size)
{
	const struct quic_connection *connection = stream->connection;
	bool began_with_gate = connection->first_gate > 0 && !ngtcp2_conn_is_local_stream(connection->conn, stream->id);

	stream->received = offset + size;
	if (began_with_gate || connection->is_local || offset >= WIDEN_AT || offset + size < WIDEN_AT)
		return;
	ngtcp2_conn_extend_max_stream_offset(stream->connection->conn, stream->id, WINDOW_LINK - QUIC_WINDOW_FIRST);
	quic_mark_dirty(stream->connection);
}

void quic_stream_unpark(struct quic_stream *stream)
{
	stream->parked = false;
	schedule(stream);
}

struct quic_stream *quic_stream_open(struct quic_connection *connection)
{
	int64_t id;

	ASSERT(connection->state == QUIC_LIVE && connection->trust != QUIC_ANONYMOUS);
	if (ngtcp2_conn_open_bidi_stream(connection->conn, &id, NULL) != 0)
		return NULL;
	struct quic_stream *stream = quic_stream_new(connection, id, false);
	ngtcp2_conn_set_stream_user_data(connection->conn, id, stream);
	schedule(stream);
	return stream;
}

void quic_stream_set_owner(struct quic_stream *stream, void *owner)
{
	stream->owner = owner;
}

void *quic_stream_owner(const struct quic_stream *stream)
{
	return stream->owner;
}

void quic_stream_send(struct quic_stream *stream, struct blob *message)
{
	ASSERT(!stream->finished && !stream->reset);
	send_queue_push(&stream->queue, message);
	schedule(stream);
}

void quic_stream_send_raw(struct quic_stream *stream, struct bytes data)
{
	ASSERT(!stream->finished && !stream->reset);
	send_queue_push_raw(&stream->queue, blob_copy(data));
	schedule(stream);
}

void quic_stream_make_urgent(struct quic_stream *stream)
{
	ASSERT(stream->connection->trust == QUIC_PROVEN && !stream->connection->urgent);
	stream->connection->urgent = stream;
}

bool quic_stream_is_hollow(const struct quic_stream *stream)
{
	return stream->hollow && stream->queue.waiting == 0;
}

void quic_stream_finish(struct quic_stream *stream)
{
	ASSERT(!quic_stream_is_hollow(stream));
	stream->finish = true;
	schedule(stream);
}

bool quic_stream_is_finishing(const struct quic_stream *stream)
{
	return stream->finished;
}

bool quic_stream_is_busy(const struct quic_stream *stream)
{
	return stream->queue.waiting > 0 || stream->queue.flying > 0;
}

uint64_t quic_stream_waiting(const struct quic_stream *stream)
{
	return stream->queue.waiting;
}

bool quic_stream_awaits_credit(const struct quic_stream *stream)
{
	return stream->queue.waiting > 0 && stream->queue.flying == 0 &&
		ngtcp2_conn_get_max_stream_data_left(stream->connection->conn, stream->id) == 0;
}

void quic_stream_credit(struct quic_stream *stream, uint64_t bytes)
{
	stream->credit += bytes;
	if (stream->credit >= CREDIT_BATCH)
		quic_window_grant(stream, quic_window_measure(stream, stream->credit));
	if (stream == stream->connection->urgent) {
		ngtcp2_conn_extend_max_offset(stream->connection->conn, bytes);
		quic_mark_dirty(stream->connection);
	} else {
		quic_credit(stream->connection, bytes);
	}
}

void quic_stream_reset(struct quic_stream *stream, uint64_t code)
{
	struct quic_connection *connection = stream->connection;

	stream->owner = NULL;
	stream->reset = true;
	list_remove(&stream->sending_node);
	send_queue_forget_waiting(&stream->queue);
	compat_shutdown_stream(connection->conn, stream->id, code);
	quic_mark_dirty(connection);
}
