/*
 * quic_callbacks.c - the callbacks that ngtcp2 makes while it reads or writes a packet.
 *
 * The rule of this file: nothing here may write a packet, free a connection, or let the layers above do so. A callback
 * updates our tables and calls operations that follow the same rule (quic.h, "inside").
 */
#include "io/quic/quic.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/quic/quic_internal.h"

#include <gnutls/crypto.h>
#include <stdalign.h>
#include <string.h>

#define OWNER_ROOM alignof(max_align_t)

/* Precedes each block that ngtcp2 allocates. */
struct block_head {
	struct quic_connection *owner;
	size_t size;
};

_Static_assert(sizeof(struct block_head) <= OWNER_ROOM, "the head must fit");
#define NEEDS_SCREEN (NGTCP2_VERSION_NUM < 0x010400)   /* later versions have mended what it keeps away */

void quic_random(void *out, size_t size)
{
	int failed = gnutls_rnd(GNUTLS_RND_NONCE, out, size);
	ASSERT(!failed);   /* a system without randomness cannot run any of this */
}

static void on_random(uint8_t *out, size_t size, const ngtcp2_rand_ctx *context)
{
	(void)context;
	quic_random(out, size);
}

static int on_new_cid(ngtcp2_conn *conn, ngtcp2_cid *cid, uint8_t *token, size_t size, void *self)
{
	struct quic_connection *connection = self;
	struct quic *quic = connection->quic;

	(void)conn;
	cid->datalen = size;
	quic_random(cid->data, size);
	if (ngtcp2_crypto_generate_stateless_reset_token(token, quic->token_secret.byte, ID_SIZE, cid) != 0)
		return NGTCP2_ERR_CALLBACK_FAILURE;
	routes_put(&quic->routes, quic_cid_bytes(cid), connection);
	return 0;
}

static int on_remove_cid(ngtcp2_conn *conn, const ngtcp2_cid *cid, void *self)
{
	struct quic_connection *connection = self;

	(void)conn;
	routes_remove(&connection->quic->routes, quic_cid_bytes(cid), connection);
	return 0;
}

/*
 * The peer's ids come with tokens. A stateless reset has a random id, so only the token in its last 16 bytes leads to
 * its connection. Tokens are therefore stored as routes, too.
 */
static int on_peer_cid(ngtcp2_conn *conn, compat_cid_status status, uint64_t sequence, const ngtcp2_cid *cid,
	const uint8_t *token, void *self)
{
	struct quic_connection *connection = self;
	struct routes *routes = &connection->quic->routes;
	ngtcp2_cid key;

	(void)conn;
	(void)sequence;
	(void)cid;
	if (!token)
		return 0;   /* the id that a client chose for its first packet has none */
	ngtcp2_cid_init(&key, token, NGTCP2_STATELESS_RESET_TOKENLEN);
	if (status == NGTCP2_CONNECTION_ID_STATUS_TYPE_ACTIVATE) {
		if (connection->reset_token_count < QUIC_RESET_TOKENS_MAX) {
			connection->reset_token[connection->reset_token_count++] = key;
			routes_put(routes, quic_cid_bytes(&key), connection);
		}
		return 0;
	}
	for (size_t i = 0; i < connection->reset_token_count; i++) {
		if (ngtcp2_cid_eq(&connection->reset_token[i], &key)) {
			routes_remove(routes, quic_cid_bytes(&key), connection);
			connection->reset_token[i] = connection->reset_token[--connection->reset_token_count];
			break;
		}
	}
	return 0;
}

/*
 * TLS has messages that follow a handshake. In QUIC they are errors (RFC 9001 section 6) or of no use to us. One of them would end
 * the process: GnuTLS obeys a KeyUpdate, and ngtcp2 asserts that it gets no keys twice.
 */
static int on_tls_data(ngtcp2_conn *conn, ngtcp2_encryption_level level, uint64_t offset, const uint8_t *data, size_t size, void *self)
{
	if (ngtcp2_conn_get_handshake_completed(conn)) {
		ngtcp2_conn_set_tls_alert(conn, GNUTLS_A_UNEXPECTED_MESSAGE);
		return NGTCP2_ERR_CRYPTO;
	}
	return ngtcp2_crypto_recv_crypto_data_cb(conn, level, offset, data, size, self);
}

static int on_handshake_completed(ngtcp2_conn *conn, void *self)
{
	struct quic_connection *connection = self;
	struct quic *quic = connection->quic;

	(void)conn;
	/* The verify function checked this key already. Check again, so that nothing depends on GnuTLS having called it. */
	if (tls_peer(&connection->tls, &connection->peer) != OK || tls_alpn(&connection->tls).size == 0)
		return NGTCP2_ERR_CALLBACK_FAILURE;
	connection->trust = QUIC_IDENTIFIED;
	quic->options.ops->ready(quic->options.self, connection);
	return 0;
}

static int on_stream_open(ngtcp2_conn *conn, int64_t id, void *self)
{
	struct quic_connection *connection = self;
	struct quic *quic = connection->quic;
	struct quic_stream *stream = quic_stream_new(connection, id, true);

	ngtcp2_conn_set_stream_user_data(conn, id, stream);
	quic_window_init_gate(stream);
	quic->options.ops->opened(quic->options.self, connection, stream);
	return 0;
}

static int on_stream_data(ngtcp2_conn *conn, uint32_t flags, int64_t id, uint64_t offset, const uint8_t *data,
	size_t size, void *self, void *stream_self)
{
	struct quic_connection *connection = self;
	struct quic *quic = connection->quic;
	struct quic_stream *stream = stream_self;

	(void)conn;
	(void)id;
	if (!stream || !stream->owner) {
		quic_credit(connection, size);
		return 0;
	}
	quic_stream_received(stream, offset, size);
	bool last = (flags & NGTCP2_STREAM_DATA_FLAG_FIN) != 0;
	connection->hurry |= last;
	quic->options.ops->data(quic->options.self, stream, bytes_of(data, size), last);
	return 0;
}

static int on_acked(ngtcp2_conn *conn, int64_t id, uint64_t offset, uint64_t size, void *self, void *stream_self)
{
	struct quic_connection *connection = self;
	struct quic *quic = connection->quic;
	struct quic_stream *stream = stream_self;

	(void)conn;
	(void)id;
	(void)offset;
	if (!stream)
		return 0;
	stream->progress_at = quic->now;
	size_t released = send_queue_acknowledge(&stream->queue, size);
	if (stream->queue.flying == 0)
		list_remove(&stream->in_flight_node);
	if (stream->owner)
		quic->options.ops->acked(quic->options.self, stream, released);
	return 0;
}

static int stopped(struct quic_connection *connection, struct quic_stream *stream, uint64_t code)
{
	struct quic *quic = connection->quic;

	if (stream && stream->owner)
		quic->options.ops->stopped(quic->options.self, stream, code);
	return 0;
}

static int on_stream_reset(ngtcp2_conn *conn, int64_t id, uint64_t final_size, uint64_t code, void *self,
	void *stream_self)
{
	(void)conn;
	(void)id;
	(void)final_size;
	return stopped(self, stream_self, code);
}

static int on_stop_sending(ngtcp2_conn *conn, int64_t id, uint64_t code, void *self, void *stream_self)
{
	(void)conn;
	(void)id;
	return stopped(self, stream_self, code);
}

static int on_stream_close(ngtcp2_conn *conn, uint32_t flags, int64_t id, uint64_t code, void *self, void *stream_self)
{
	struct quic_connection *connection = self;
	struct quic *quic = connection->quic;
	struct quic_stream *stream = stream_self;

	(void)flags;
	(void)code;
	/* ngtcp2 does not replenish the limit by itself. Stream 0 carried the hello and was not counted as a link. */
	if (!ngtcp2_conn_is_local_stream(conn, id) && id != 0)
		ngtcp2_conn_extend_max_streams_bidi(conn, 1);
	if (!stream)
		return 0;
	if (stream->owner)
		quic->options.ops->finished(quic->options.self, stream);
	quic_stream_free(stream);
	return 0;
}

static int on_stream_window(ngtcp2_conn *conn, int64_t id, uint64_t window, void *self, void *stream_self)
{
	(void)conn;
	(void)id;
	(void)window;
	(void)self;
	if (stream_self)
		quic_stream_unpark(stream_self);
	return 0;
}

static int on_more_streams(ngtcp2_conn *conn, uint64_t limit, void *self)
{
	struct quic_connection *connection = self;
	struct quic *quic = connection->quic;

	(void)conn;
	(void)limit;
	if (connection->owner)
		quic->options.ops->roomier(quic->options.self, connection);
	return 0;
}

/*
 * ngtcp2 tells the callback that decrypts neither the connection nor anything that we gave it. But the packet is decrypted into a
 * block that came from the connection's allocator, and in front of every block stands whose it is.
 */
static void *sign(void *block, struct quic_connection *owner, size_t size)
{
	*(struct block_head *)block = (struct block_head){owner, size};
	owner->quic->allocated += size;
	return (char *)block + OWNER_ROOM;
}

/* Returns the block, which no longer counts as allocated. */
static void *unsign(void *data)
{
	struct block_head *head = data ? (void *)((char *)data - OWNER_ROOM) : NULL;

	if (head)
		head->owner->quic->allocated -= head->size;
	return head;
}

static void *allocate(size_t size, void *owner)
{
	return sign(memory_resize(NULL, OWNER_ROOM + size), owner, size);
}

static void *allocate_zeroed(size_t count, size_t size, void *owner)
{
	return sign(memory_new(OWNER_ROOM + count * size), owner, count * size);
}

static void *resize(void *data, size_t size, void *owner)
{
	return sign(memory_resize(unsign(data), OWNER_ROOM + size), owner, size);
}

static void release(void *data, void *owner)
{
	(void)owner;
	memory_free(unsign(data));
}

ngtcp2_mem quic_memory_of(struct quic_connection *connection)
{
	return (ngtcp2_mem){connection, allocate, release, allocate_zeroed, resize};
}

/* Sees what a stranger sent before ngtcp2 does. */
static int on_encrypted(uint8_t *out, const ngtcp2_crypto_aead *aead, const ngtcp2_crypto_aead_ctx *key, const uint8_t *data, size_t size,
	const uint8_t *nonce, size_t nonce_size, const uint8_t *header, size_t header_size)
{
	struct quic_connection *connection;
	int failed = ngtcp2_crypto_decrypt_cb(out, aead, key, data, size, nonce, nonce_size, header, header_size);

	if (failed || !NEEDS_SCREEN)
		return failed;
	memcpy(&connection, out - OWNER_ROOM, sizeof connection);
	if (connection->trust != QUIC_PROVEN && !quic_screen_passes(&connection->screen, bytes_of(header, header_size),
			bytes_of(out, size - aead->max_overhead)))
		return NGTCP2_ERR_DECRYPT;   /* the packet is dropped, and not acknowledged */
	return 0;
}

static int on_path_judged(ngtcp2_conn *conn, uint32_t flags, const ngtcp2_path *path, COMPAT_OLD_PATH ngtcp2_path_validation_result result,
	void *self)
{
	(void)conn;
	(void)flags;
	return quic_path_judged(self, path, result == NGTCP2_PATH_VALIDATION_RESULT_SUCCESS);
}

const ngtcp2_callbacks quic_callbacks = {
	.client_initial = ngtcp2_crypto_client_initial_cb,
	.recv_client_initial = ngtcp2_crypto_recv_client_initial_cb,
	.recv_crypto_data = on_tls_data,
	.recv_retry = ngtcp2_crypto_recv_retry_cb,
	.encrypt = ngtcp2_crypto_encrypt_cb,
	.decrypt = on_encrypted,
	.hp_mask = ngtcp2_crypto_hp_mask_cb,
	.update_key = ngtcp2_crypto_update_key_cb,
	.delete_crypto_aead_ctx = ngtcp2_crypto_delete_crypto_aead_ctx_cb,
	.delete_crypto_cipher_ctx = ngtcp2_crypto_delete_crypto_cipher_ctx_cb,
	.get_path_challenge_data = ngtcp2_crypto_get_path_challenge_data_cb,
	.version_negotiation = ngtcp2_crypto_version_negotiation_cb,
	.rand = on_random,
	.get_new_connection_id = on_new_cid,
	.remove_connection_id = on_remove_cid,
	.dcid_status = on_peer_cid,
	.path_validation = on_path_judged,
	.handshake_completed = on_handshake_completed,
	.stream_open = on_stream_open,
	.recv_stream_data = on_stream_data,
	.acked_stream_data_offset = on_acked,
	.stream_reset = on_stream_reset,
	.stream_stop_sending = on_stop_sending,
	.stream_close = on_stream_close,
	.extend_max_stream_data = on_stream_window,
	.extend_max_local_streams_bidi = on_more_streams,
};
