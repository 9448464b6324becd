/*
 * hostile_stranger.c - a stranger at the address that somebody dials: keeps whatever he is told, and looks for secrets in it.
 *
 *     hostile_stranger CODE [NETWORK [TEXT...]]
 *
 * Listens on loopback and prints its HOST:PORT. It knows no network: when a dialer has said everything that it says to somebody
 * who has proven nothing, the connection is closed with this application code, and a line is printed:
 *
 *     heard BYTES                    nothing in this hello, nor in the handshake before it, follows from the name of the network
 *                                    or is one of the texts
 *     heard BYTES with SECRET        "id" of the network, the word with which something was derived from it, or the text
 *
 * Runs until it is killed.
 */
#include "core/base/list.h"
#include "core/base/memory.h"
#include "io/links/hello.h"
#include "io/quic/quic_internal.h"
#include "io/links/links.h"
#include "io/keys/key.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WINDOW 4               /* so many bytes in a row are no chance */

struct stranger {
	uv_loop_t loop;
	uv_prepare_t prepare;
	struct quic *quic;
	struct list done;      /* struct heard_dialer: those whose hello is complete */
	uint64_t code;
	const char *network;
	char **text;
	int text_count;
	struct bytes heard;    /* of the dialer that is being examined */
};

struct heard_dialer {
	struct list place;
	struct quic_connection *connection;
	struct buffer heard;
	size_t handshake;      /* bytes of it that came before the hello */
};

static bool holds(const struct stranger *stranger, const void *secret, size_t size, size_t window)
{
	for (size_t i = 0; i + window <= size; i++)
		if (memmem(stranger->heard.data, stranger->heard.size, (const uint8_t *)secret + i, window))
			return true;
	return false;
}

/* What follows from the id of a network, by the word that it is derived with. */
static const char *derived_in(const struct stranger *stranger, const struct id *network)
{
	static const char *const words[] = {"entry", "proof", "seal", "rendezvous", "state"};

	for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
		struct id derived = id_derive(network, bytes_of_text(words[i]));
		if (holds(stranger, derived.byte, ID_SIZE, WINDOW))
			return words[i];
	}
	return NULL;
}

static const char *secret_in(const struct stranger *stranger)
{
	struct id network, name;

	if (!stranger->network || id_from_text(stranger->network, &network) != OK)
		return NULL;
	if (holds(stranger, network.byte, ID_SIZE, WINDOW))
		return "id";
	for (int i = 0; i < stranger->text_count; i++) {
		const char *text = stranger->text[i];
		if (holds(stranger, text, strlen(text), strlen(text)) ||
			(id_from_text(text, &name) == OK && holds(stranger, name.byte, ID_SIZE, WINDOW)))
			return text;
	}
	return derived_in(stranger, &network);
}

/* What the dialer said before its hello: a server's name, the protocol, and the ids of the connection. */
static void hear_handshake(struct heard_dialer *dialer, const struct quic_connection *connection)
{
	const ngtcp2_cid *ids[] = {ngtcp2_conn_get_client_initial_dcid(connection->conn), ngtcp2_conn_get_dcid(connection->conn)};
	char name[256];
	size_t size = sizeof name;
	unsigned type;

	if (gnutls_server_name_get(connection->tls.session, name, &size, &type, 0) == 0)
		buffer_append(&dialer->heard, bytes_of(name, size));
	buffer_append(&dialer->heard, quic_alpn(connection));
	for (size_t i = 0; i < sizeof ids / sizeof *ids; i++)
		buffer_append(&dialer->heard, bytes_of(ids[i]->data, ids[i]->datalen));
	dialer->handshake = dialer->heard.size;
}

static void on_ready(void *self, struct quic_connection *connection)
{
	struct heard_dialer *dialer = memory_new(sizeof *dialer);

	(void)self;
	list_init(&dialer->place);
	dialer->connection = connection;
	quic_set_owner(connection, dialer);
	hear_handshake(dialer, connection);
}

static void on_opened(void *self, struct quic_connection *connection, struct quic_stream *stream)
{
	(void)self;
	quic_stream_set_owner(stream, connection);
}

static void on_data(void *self, struct quic_stream *stream, struct bytes data, bool last)
{
	struct stranger *stranger = self;
	struct heard_dialer *dialer = quic_owner(quic_stream_owner(stream));

	buffer_append(&dialer->heard, data);
	if (last && !list_is_linked(&dialer->place))
		list_append(&stranger->done, &dialer->place);
}

static void on_acked(void *self, struct quic_stream *stream, size_t bytes)
{
	(void)self;
	(void)stream;
	(void)bytes;
}

static void on_stopped(void *self, struct quic_stream *stream, uint64_t code)
{
	(void)self;
	(void)stream;
	(void)code;
}

static void on_finished(void *self, struct quic_stream *stream)
{
	(void)self;
	(void)stream;
}

static void on_roomier(void *self, struct quic_connection *connection)
{
	(void)self;
	(void)connection;
}

static void forget(struct heard_dialer *dialer)
{
	list_remove(&dialer->place);
	buffer_fini(&dialer->heard);
	memory_free(dialer);
}

static void on_closed(void *self, struct quic_connection *connection, const struct quic_end *end)
{
	(void)self;
	(void)end;
	forget(quic_owner(connection));
}

static void on_turn(void *self)
{
	struct stranger *stranger = self;

	LIST_EACH_SAFE(node, after, &stranger->done) {
		struct heard_dialer *dialer = LIST_OF(node, struct heard_dialer, place);
		const char *secret;

		stranger->heard = buffer_bytes(&dialer->heard);
		secret = secret_in(stranger);
		printf("heard %zu%s%s\n", dialer->heard.size - dialer->handshake, secret ? " with " : "", secret ? secret : "");
		fflush(stdout);
		quic_close(dialer->connection, stranger->code);
		forget(dialer);
	}
}

static void on_prepare(uv_prepare_t *prepare)
{
	struct stranger *stranger = prepare->data;

	quic_flush(stranger->quic, false);
}

int main(int argc, char **argv)
{
	static const struct quic_ops ops = {.ready = on_ready, .opened = on_opened, .data = on_data, .acked = on_acked,
		.stopped = on_stopped, .finished = on_finished, .roomier = on_roomier, .closed = on_closed, .turn = on_turn};
	struct stranger stranger = {0};
	struct keypair keys;
	struct quic_options options = {.loop = &stranger.loop, .ops = &ops, .self = &stranger, .identity = &keys,
		.handshake_max = 10 * NSEC_PER_SEC, .retry_above = 100, .half_open_max = 100,
		.connections_max = 100};
	struct address own;
	char text[ADDRESS_TEXT_SIZE];

	if (argc < 2 || address_parse("127.0.0.1:0", &options.bind) != OK) {
		fputs("usage: hostile_stranger CODE [NETWORK [TEXT...]]\n", stderr);
		return 64;
	}
	stranger.code = strtoull(argv[1], NULL, 10);
	stranger.network = argc > 2 ? argv[2] : NULL;
	stranger.text = argv + 3;
	stranger.text_count = argc > 3 ? argc - 3 : 0;
	list_init(&stranger.done);
	key_random(&keys);
	uv_loop_init(&stranger.loop);
	if (quic_open(&options, &stranger.quic) != OK) {
		perror("hostile_stranger");
		return 1;
	}
	own = quic_address(stranger.quic);
	address_format(&own, text);
	puts(text);
	fflush(stdout);
	uv_prepare_init(&stranger.loop, &stranger.prepare);
	stranger.prepare.data = &stranger;
	uv_prepare_start(&stranger.prepare, on_prepare);
	uv_run(&stranger.loop, UV_RUN_DEFAULT);
	return 0;
}
