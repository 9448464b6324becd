/*
 * stranger.h - a client that completes the TLS handshake and never proves anything. What it says is up to the test.
 */
#ifndef TESTS_STRANGER_H
#define TESTS_STRANGER_H

#include "pair.h"

#include "io/quic/quic_internal.h"
#include "io/keys/key.h"

struct stranger {
	struct quic *quic;
	struct quic_connection *connection;   /* the first one; NULL: it ended */
	unsigned ready_count, ended_count;
	struct quic_stream *stream;
	struct keypair keys;
	struct bytes last_word;               /* what it says in TLS once the handshake is complete */
	ngtcp2_encryption_level level;
	uv_prepare_t prepare;
	bool ready;
	struct quic_end end;
};

static inline void stranger_ready(void *self, struct quic_connection *connection)
{
	struct stranger *stranger = self;

	stranger->ready = true;
	stranger->ready_count++;
	if (stranger->last_word.size > 0)
		assert_int_equal(ngtcp2_conn_submit_crypto_data(connection->conn, stranger->level, stranger->last_word.data,
			stranger->last_word.size), 0);
}

static inline void stranger_opened(void *self, struct quic_connection *connection, struct quic_stream *stream)
{
	(void)self;
	(void)connection;
	(void)stream;
}

static inline void stranger_data(void *self, struct quic_stream *stream, struct bytes data, bool last)
{
	(void)self;
	(void)stream;
	(void)data;
	(void)last;
}

static inline void stranger_acked(void *self, struct quic_stream *stream, size_t bytes)
{
	(void)self;
	(void)stream;
	(void)bytes;
}

static inline void stranger_stopped(void *self, struct quic_stream *stream, uint64_t code)
{
	(void)self;
	(void)stream;
	(void)code;
}

static inline void stranger_finished(void *self, struct quic_stream *stream)
{
	(void)self;
	(void)stream;
}

static inline void stranger_roomier(void *self, struct quic_connection *connection)
{
	(void)self;
	(void)connection;
}

static inline void stranger_closed(void *self, struct quic_connection *connection, const struct quic_end *end)
{
	struct stranger *stranger = self;

	if (stranger->connection == connection)
		stranger->connection = NULL;
	stranger->ended_count++;
	stranger->end = *end;
}

static inline void stranger_turn(void *self)
{
	(void)self;
}

static const struct quic_ops stranger_ops = {
	.ready = stranger_ready,
	.opened = stranger_opened,
	.data = stranger_data,
	.acked = stranger_acked,
	.stopped = stranger_stopped,
	.finished = stranger_finished,
	.roomier = stranger_roomier,
	.closed = stranger_closed,
	.turn = stranger_turn,
};

static inline void stranger_prepare(uv_prepare_t *prepare)
{
	struct stranger *stranger = prepare->data;
	quic_flush(stranger->quic, false);
}

/* Dials a member at this address, which may be a translator's. from: the address to bind, "127.0.0.1:0" say. */
static inline void stranger_dial(struct stranger *stranger, struct pair *pair, const char *from, const struct side *member,
	const struct address *at)
{
	struct quic_options options = {
		.loop = &pair->loop,
		.ops = &stranger_ops,
		.self = stranger,
		.identity = &stranger->keys,
		.handshake_max = 3600 * NSEC_PER_SEC,
		.retry_above = 1,
		.half_open_max = 1,
		.connections_max = 1000,
	};
	struct quic_dial dial = {
		.alpn = protocol_alpn(PROTOCOL_STREAMS),
		.peer = member->keys.public_key,
		.address = *at,
		.owner = stranger,
	};

	memset(stranger, 0, sizeof *stranger);
	key_random(&stranger->keys);
	assert_int_equal(address_parse(from, &options.bind), OK);
	assert_int_equal(quic_open(&options, &stranger->quic), OK);
	uv_prepare_init(&pair->loop, &stranger->prepare);
	stranger->prepare.data = stranger;
	uv_prepare_start(&stranger->prepare, stranger_prepare);
	assert_int_equal(quic_connect(stranger->quic, &dial, &stranger->connection), OK);
}

/* Another connection. */
static inline void stranger_dial_again(struct stranger *stranger, const struct side *member)
{
	struct quic_connection *connection;
	struct quic_dial dial = {
		.alpn = protocol_alpn(PROTOCOL_STREAMS),
		.peer = member->keys.public_key,
		.address = links_address(member->links),
		.owner = stranger,
	};

	assert_int_equal(quic_connect(stranger->quic, &dial, &connection), OK);
}

/* A byte of a hello that never ends. */
static inline void stranger_mumble(struct stranger *stranger)
{
	if (!stranger->stream) {
		stranger->stream = quic_stream_open(stranger->connection);
		assert_non_null(stranger->stream);
		quic_stream_set_owner(stranger->stream, stranger);
	}
	quic_stream_send_raw(stranger->stream, bytes_of("", 1));
}

/* Leaves without a word. */
static inline void stranger_leave(struct stranger *stranger, struct pair *pair)
{
	quic_shut(stranger->quic);
	uv_close((uv_handle_t *)&stranger->prepare, NULL);
	UNTIL(pair, quic_closed(stranger->quic));
	quic_free(stranger->quic);
}

#endif
