/*
 * quic_birth.c - the parameters of a new connection: packet sizes, windows, and what it grants before the proof.
 *
 * A stranger gets little: one stream, 64 KiB, no unidirectional streams, no early data, no datagrams, no second
 * address. ngtcp2 0.12.1 lacks the later hardening against floods of ids and frames; the small limits stand in for it.
 */
#include "quic/quic.h"

#include "base/check.h"
#include "quic/quic_internal.h"
#include "net/sockaddr.h"
#include "wire/limits.h"

#include <string.h>

#define IDLE_MAX (60 * NGTCP2_SECONDS)
/*
 * With 333 ms, the standard's initial value, a lost handshake packet costs a second. 30 ms costs one
 * spurious packet on a slow path.
 */
#define INITIAL_RTT (30 * NGTCP2_MILLISECONDS)
#define PAYLOAD_SMALL NGTCP2_MAX_UDP_PAYLOAD_SIZE   /* 1200: every path takes it */
#define PAYLOAD_MAX 1452             /* path MTU discovery climbs from 1200 up to this */
#define PAYLOAD_JUMBO 32736          /* within one host: two fill a segmented message; larger ones gain nothing */
/* Of the id that a dialer makes up for its first packet. The larger one says that it may send large packets. */
#define FIRST_DCID_SIZE 18
#define FIRST_DCID_JUMBO NGTCP2_MAX_CIDLEN

/* Returns whether both ends are on this host, so that their packets never touch a wire. */
static bool within_host(const struct quic_birth *birth)
{
	return birth->remote.detour == 0 &&
	       (address_is_loopback(&birth->remote) || memcmp(birth->local.ip, birth->remote.ip, sizeof birth->local.ip) == 0);
}

/*
 * Returns whether the connection carries small messages only. The dialer knows. The acceptor can tell only within one
 * host, by the first packet of the dialer: the size of its first id, or with ngtcp2 0.12 of the packet, which that one fills
 * up. Otherwise the acceptor assumes large ones, and now and then probes in vain for the largest packet of the path.
 */
static bool is_small(const struct quic_birth *birth)
{
	if (birth->dial)
		return !birth->dial->bulk;
	const ngtcp2_cid *first = birth->retried ? birth->retried : &birth->initial->dcid;
	return within_host(birth) && first->datalen != FIRST_DCID_JUMBO && birth->initial_size <= PAYLOAD_SMALL;
}

static void fill_settings(const struct quic *quic, const struct quic_birth *birth, ngtcp2_settings *out)
{
	ngtcp2_settings_default(out);
	out->cc_algo = NGTCP2_CC_ALGO_BBR;   /* as fast as others without loss, thirty times faster at one percent loss */
	out->initial_ts = quic->now;
	out->initial_rtt = INITIAL_RTT;
	out->max_tx_udp_payload_size = PAYLOAD_MAX;
	/* Small messages need no probes for the largest packet, and no buffers for it. Why discovery stays on: see quic_path.c. */
	if (is_small(birth)) {
		out->max_tx_udp_payload_size = PAYLOAD_SMALL;
	} else if (quic->jumbo && within_host(birth)) {
		out->max_tx_udp_payload_size = PAYLOAD_JUMBO;
		out->no_tx_udp_payload_size_shaping = 1;
		out->no_pmtud = 1;
	}
	/* In a server's settings, a token means that the client's address is validated. */
	if (birth->retried)
		compat_set_token(out, birth->initial);
}

static void fill_params(const struct quic *quic, const struct quic_birth *birth, const ngtcp2_cid *source,
	ngtcp2_transport_params *out)
{
	bool is_local = quic->jumbo && within_host(birth);

	ngtcp2_transport_params_default(out);
	out->initial_max_data = WINDOW_UNPROVEN;
	out->initial_max_stream_data_bidi_local = is_local ? WINDOW_LINK : QUIC_WINDOW_FIRST;
	out->initial_max_stream_data_bidi_remote = out->initial_max_stream_data_bidi_local;
	/* One stream for the dialer's hello; all others wait for the proofs. */
	out->initial_max_streams_bidi = birth->dial ? 0 : 1;
	out->initial_max_streams_uni = 0;
	out->active_connection_id_limit = QUIC_IDS_MAX;
	out->disable_active_migration = is_local;
	out->max_idle_timeout = IDLE_MAX;
	if (birth->dial)
		return;
	compat_set_original_dcid(out, birth->retried ? birth->retried : &birth->initial->dcid);
	if (birth->retried) {
		out->retry_scid = birth->initial->dcid;
		out->retry_scid_present = 1;
	}
	out->stateless_reset_token_present =
		ngtcp2_crypto_generate_stateless_reset_token(
			out->stateless_reset_token, quic->token_secret.byte, ID_SIZE, source) == 0;
}

int quic_birth_conn(struct quic_connection *connection, const struct quic_birth *birth, const ngtcp2_cid *source)
{
	struct sockaddr_in6 local = sockaddr_plain(&birth->local), remote = sockaddr_plain(&birth->remote);
	ngtcp2_path path = quic_path(&local, &remote);
	ngtcp2_settings settings;
	ngtcp2_transport_params params;
	const ngtcp2_pkt_hd *initial = birth->initial;

	fill_settings(connection->quic, birth, &settings);
	fill_params(connection->quic, birth, source, &params);
	connection->memory = quic_memory_of(connection);
	connection->narrow = settings.max_tx_udp_payload_size == PAYLOAD_SMALL;
	connection->unpaced = settings.max_tx_udp_payload_size == PAYLOAD_JUMBO;
	connection->is_local = connection->quic->jumbo && within_host(birth);
	if (initial)
		return ngtcp2_conn_server_new(&connection->conn, &initial->scid, source, &path, initial->version,
			&quic_callbacks, &settings, &params, &connection->memory, connection);
	ngtcp2_cid destination = {.datalen = connection->unpaced ? FIRST_DCID_JUMBO : FIRST_DCID_SIZE};
	quic_random(destination.data, destination.datalen);
	return ngtcp2_conn_client_new(&connection->conn, &destination, source, &path, NGTCP2_PROTO_VER_V1,
		&quic_callbacks, &settings, &params, &connection->memory, connection);
}
