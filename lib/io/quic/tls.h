/*
 * tls.h - TLS 1.3 with raw Ed25519 public keys on both sides (RFC 7250, RFC 8446), for QUIC.
 *
 * A peer's id is its key, so there is nothing to look up and nobody to trust. The handshake proves that the peer owns
 * the key, and a dialer that expects a certain peer refuses every other. Tickets and early data are off, because no
 * data may arrive before the identity is checked.
 */
#ifndef NET_TLS_H
#define NET_TLS_H

#include <gnutls/gnutls.h>

#include "core/base/crypto.h"
#include "io/quic/compat.h"

#define TLS_EXPORTER_SIZE 32

struct tls;                              /* key and preferences of one endpoint */

/* identity NULL: a client without a key, which every honest peer refuses. ERROR_BAD_KEY. */
MUST_CHECK enum error tls_open(const struct keypair *identity, struct tls **out);
void tls_close(struct tls *tls);

struct tls_session {                     /* must not move between tls_start and tls_end */
	ngtcp2_crypto_conn_ref reference;    /* first: GnuTLS hands it to ngtcp2, and to our verify function */
	ngtcp2_conn *conn;
	gnutls_session_t session;
	struct id expected;              /* zero: any usable key */
	enum error refused;              /* why our verify function refused; OK: it did not */
};

/* alpn: the one protocol that a dialer offers. NULL: an acceptor, which takes any of the protocols (wire/protocol.h). */
MUST_CHECK enum error tls_start(struct tls *tls, ngtcp2_conn *conn, const char *alpn, struct tls_session *out);
void tls_end(struct tls_session *session);   /* zero-initialised or ended is fine */

/* Returns the peer's key. ERROR_BAD_KEY: not usable (crypto_key_is_usable). ERROR_WRONG_PEER: not the expected one. */
MUST_CHECK enum error tls_peer(const struct tls_session *session, struct id *out);
/* The protocol that both sides agreed on; empty: none yet. */
struct bytes tls_alpn(const struct tls_session *session);
/*
 * Derives bytes that are the same at both ends of this session, and different in any other session and for any other
 * label (RFC 8446 section 7.5). Returns false before the handshake.
 */
bool tls_export(const struct tls_session *session, const char *label, uint8_t out[TLS_EXPORTER_SIZE]);

#endif
