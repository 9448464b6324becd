/*
 * tls.c - GnuTLS set up for one purpose.
 *
 * Traps that shaped this file: without GNUTLS_ENABLE_RAWPK, raw keys fail late with a misleading alert; a priority
 * string that starts at NONE needs +AEAD and a +SIGN, or it is refused as empty; without GNUTLS_CERT_REQUIRE, a client
 * with no key gets in; and a client considers the handshake complete before the server has judged the client's key.
 */
#include "io/quic/tls.h"

#include <gnutls/abstract.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/wire/protocol.h"

#include <string.h>

/* AES first: with processor support it is nine times faster than ChaCha20. RFC 9001 section 8.4 demands the last flag. */
static const char priorities[] = "NONE:+VERS-TLS1.3:+AES-128-GCM:+CHACHA20-POLY1305:+AEAD:+GROUP-X25519"
				 ":+SIGN-EDDSA-ED25519:+CTYPE-CLI-RAWPK:+CTYPE-SRV-RAWPK:%DISABLE_TLS13_COMPAT_MODE";

/* RFC 8410: the DER form of a public Ed25519 key is a fixed head and 32 bytes. */
#define SPKI_HEAD_SIZE 12
static const uint8_t spki_head[SPKI_HEAD_SIZE] = {0x30, 0x2a, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x03, 0x21, 0x00};

struct tls {
	gnutls_certificate_credentials_t credentials;   /* one for all sessions, both roles */
	gnutls_priority_t priorities;
};

/*
 * Both halves are imported as they are. From a key in PKCS #8, GnuTLS would compute the public half twice, which is a tenth of
 * what a short program costs.
 */
static int set_key(struct tls *tls, const struct keypair *identity)
{
	uint8_t spki[SPKI_HEAD_SIZE + ID_SIZE], seed[SEED_SIZE];
	gnutls_datum_t raw_public = {spki + SPKI_HEAD_SIZE, ID_SIZE}, raw_secret = {seed, SEED_SIZE}, public_key = {spki, sizeof spki};
	gnutls_privkey_t secret;
	gnutls_pcert_st shown;

	memcpy(spki, spki_head, SPKI_HEAD_SIZE);
	memcpy(spki + SPKI_HEAD_SIZE, identity->public_key.byte, ID_SIZE);
	memcpy(seed, identity->seed, SEED_SIZE);
	int failed = gnutls_privkey_init(&secret);
	ASSERT(!failed);
	failed = gnutls_privkey_import_ecc_raw(secret, GNUTLS_ECC_CURVE_ED25519, &raw_public, NULL, &raw_secret);
	memory_wipe(seed, sizeof seed);
	if (!failed)
		failed = gnutls_pcert_import_rawpk_raw(&shown, &public_key, GNUTLS_X509_FMT_DER, 0, 0);
	if (failed) {
		gnutls_privkey_deinit(secret);
		return failed;
	}
	return gnutls_certificate_set_key(tls->credentials, NULL, 0, &shown, 1, secret);   /* which owns both now */
}

enum error tls_open(const struct keypair *identity, struct tls **out)
{
	struct tls *tls = memory_new(sizeof *tls);

	int failed = gnutls_priority_init(&tls->priorities, priorities, NULL);
	ASSERT(!failed);   /* the text is ours and GnuTLS >= 3.7 knows all of it */
	failed = gnutls_certificate_allocate_credentials(&tls->credentials);
	ASSERT(!failed);
	if (identity && set_key(tls, identity) != 0) {
		tls_close(tls);
		return ERROR_BAD_KEY;
	}
	*out = tls;
	return OK;
}

void tls_close(struct tls *tls)
{
	if (!tls)
		return;
	gnutls_certificate_free_credentials(tls->credentials);
	gnutls_priority_deinit(tls->priorities);
	memory_free(tls);
}

static bool raw_key(gnutls_session_t session, struct id *out)
{
	unsigned count = 0;
	const gnutls_datum_t *key = gnutls_certificate_get_peers(session, &count);

	if (!key || count == 0 || gnutls_certificate_type_get2(session, GNUTLS_CTYPE_PEERS) != GNUTLS_CRT_RAWPK)
		return false;
	if (key->size != SPKI_HEAD_SIZE + ID_SIZE || memcmp(key->data, spki_head, SPKI_HEAD_SIZE) != 0)
		return false;
	memcpy(out->byte, key->data + SPKI_HEAD_SIZE, ID_SIZE);
	return true;
}

enum error tls_peer(const struct tls_session *session, struct id *out)
{
	struct id key;

	/* A point of small order verifies any signature, so presenting one proves nothing. */
	if (!raw_key(session->session, &key) || !crypto_key_is_usable(&key))
		return ERROR_BAD_KEY;
	if (!id_is_zero(&session->expected) && !id_equal(&session->expected, &key))
		return ERROR_WRONG_PEER;
	*out = key;
	return OK;
}

/* Runs after GnuTLS has checked the signature. Anything but 0 becomes the alert bad_certificate. */
static int verify(gnutls_session_t handle)
{
	struct tls_session *session = gnutls_session_get_ptr(handle);
	struct id key;

	session->refused = tls_peer(session, &key);
	return session->refused == OK ? 0 : -1;
}

static ngtcp2_conn *get_conn(ngtcp2_crypto_conn_ref *reference)
{
	const struct tls_session *session = reference->user_data;
	return session->conn;
}

static int offer(gnutls_session_t session, const char *alpn)
{
	gnutls_datum_t list[PROTOCOL_COUNT];
	unsigned count = 0;

	for (unsigned i = 0; i < (alpn ? 1u : PROTOCOL_COUNT); i++) {
		struct bytes name = bytes_of_text(alpn ? alpn : protocol_alpn((enum protocol)i));
		/* GnuTLS does not change these bytes, although its pointer is not const. */
		list[count++] = (gnutls_datum_t){(unsigned char *)(uintptr_t)name.data, (unsigned)name.size};
	}
	return gnutls_alpn_set_protocols(session, list, count, GNUTLS_ALPN_MANDATORY);
}

/* Returns 0, or the first error of GnuTLS or its ngtcp2 glue. */
static int configure(struct tls *tls, struct tls_session *session, const char *alpn)
{
	gnutls_session_t handle = session->session;
	int failed = gnutls_priority_set(handle, tls->priorities);

	gnutls_session_set_ptr(handle, session);
	if (!failed)
		failed = alpn ? ngtcp2_crypto_gnutls_configure_client_session(handle)
			      : ngtcp2_crypto_gnutls_configure_server_session(handle);
	if (!failed)
		failed = gnutls_credentials_set(handle, GNUTLS_CRD_CERTIFICATE, tls->credentials);
	if (!failed)
		failed = offer(handle, alpn);
	if (!alpn)
		gnutls_certificate_server_set_request(handle, GNUTLS_CERT_REQUIRE);
	gnutls_session_set_verify_function(handle, verify);
	return failed;
}

enum error tls_start(struct tls *tls, ngtcp2_conn *conn, const char *alpn, struct tls_session *out)
{
	unsigned role = alpn ? GNUTLS_CLIENT : GNUTLS_SERVER;

	out->reference = (ngtcp2_crypto_conn_ref){get_conn, out};
	out->conn = conn;
	out->refused = OK;
	if (gnutls_init(&out->session, role | GNUTLS_ENABLE_RAWPK | GNUTLS_NO_TICKETS) != 0) {
		out->session = NULL;
		return ERROR_HANDSHAKE;
	}
	if (configure(tls, out, alpn) != 0) {
		tls_end(out);
		return ERROR_HANDSHAKE;
	}
	ngtcp2_conn_set_tls_native_handle(conn, out->session);
	return OK;
}

void tls_end(struct tls_session *session)
{
	if (session->session)
		gnutls_deinit(session->session);
	session->session = NULL;
}

struct bytes tls_alpn(const struct tls_session *session)
{
	gnutls_datum_t name;

	if (gnutls_alpn_get_selected_protocol(session->session, &name) != 0)
		return bytes_of(NULL, 0);
	return bytes_of(name.data, name.size);
}

bool tls_export(const struct tls_session *session, const char *label, uint8_t out[TLS_EXPORTER_SIZE])
{
	return gnutls_prf_rfc5705(
		       session->session, strlen(label), label, 0, NULL, TLS_EXPORTER_SIZE, (char *)out) == 0;
}
