/*
 * quic_connection.c - life and death of a connection.
 *
 *      LIVE -----> CLOSE_WANTED --flush--> CLOSING --3 PTO--> freed
 *        | peer closed                                          ^
 *        +--------------------> DRAINING --------3 PTO----------+
 *        +--- idle, deadline, ICMP: nobody there ---------------+
 *
 * The owner's `closed` is called once, when the connection leaves LIVE, unless the owner itself closed it.
 */
#include "io/quic/quic.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/quic/quic_internal.h"
#include "io/udp/sockaddr.h"
#include "core/wire/limits.h"

#include <string.h>

#define CREDIT_BATCH (WINDOW_CONNECTION / 16)   /* bytes to credit with one MAX_DATA */
#define ANSWER_BYTES 4096
#define ANSWER_LATE (5 * NSEC_PER_MSEC)
#define TLS_ALERT_FIRST 0x100        /* RFC 9001 section 4.8: alerts as transport codes */
#define TLS_ALERT_LAST 0x1ff
#define TLS_NO_APPLICATION_PROTOCOL 0x178
#define LATE_SHARE 10   /* an answer after this part of the handshake deadline is late */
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

ngtcp2_path quic_path(struct sockaddr_in6 *local, struct sockaddr_in6 *remote)
{
	return (ngtcp2_path){
		.local = {(ngtcp2_sockaddr *)local, sizeof *local},
		.remote = {(ngtcp2_sockaddr *)remote, sizeof *remote},
	};
}

static void leave_half_open(struct quic_connection *connection)
{
	if (!list_is_linked(&connection->half_open_node))
		return;
	list_remove(&connection->half_open_node);
	connection->quic->half_open_count--;
	sources_leave(&connection->quic->sources, connection->source);
}

static void forget_routes(struct quic_connection *connection)
{
	struct routes *routes = &connection->quic->routes;
	size_t count = compat_source_cids(connection->conn);
	ngtcp2_cid *cids = memory_new((count + 1) * sizeof *cids);

	ngtcp2_conn_get_scid(connection->conn, cids);
	for (size_t i = 0; i < count; i++)
		routes_remove(routes, quic_cid_bytes(&cids[i]), connection);
	memory_free(cids);
	if (!connection->dialled)
		routes_remove(routes, quic_cid_bytes(&connection->first_dcid), connection);
	for (size_t i = 0; i < connection->reset_token_count; i++)
		routes_remove(routes, quic_cid_bytes(&connection->reset_token[i]), connection);
}

static void drop_streams(struct quic_connection *connection)
{
	while (!list_is_empty(&connection->streams))
		quic_stream_free(LIST_OF(connection->streams.next, struct quic_stream, node));
}

void quic_connection_free(struct quic_connection *connection)
{
	struct quic *quic = connection->quic;

	forget_routes(connection);
	leave_half_open(connection);
	timers_cancel(quic->timers, &connection->expiry);
	timers_cancel(quic->timers, &connection->deadline);
	timers_cancel(quic->timers, &connection->stall);
	timers_cancel(quic->timers, &connection->resume);
	list_remove(&connection->dirty_node);
	list_remove(&connection->node);
	quic->connection_count--;
	/* Free ngtcp2's connection first, because it holds pointers into the streams' queues. */
	ngtcp2_conn_del(connection->conn);
	tls_end(&connection->tls);
	drop_streams(connection);
	quic->growth -= connection->surplus;
	memory_free(connection->close_packet);
	memory_free(connection);
}

/* Leaves the state LIVE and tells the owner, if there still is one. */
static void end(struct quic_connection *connection, const struct quic_end *why)
{
	struct quic *quic = connection->quic;

	ASSERT(connection->state == QUIC_LIVE);
	timers_cancel(quic->timers, &connection->deadline);
	timers_cancel(quic->timers, &connection->stall);
	timers_cancel(quic->timers, &connection->resume);
	timers_cancel(quic->timers, &connection->expiry);   /* from here on this alarm frees the connection */
	leave_half_open(connection);
	if (connection->owner)
		quic->options.ops->closed(quic->options.self, connection, why);
	connection->owner = NULL;
	drop_streams(connection);
}

void quic_connection_lost(struct quic_connection *connection, enum error reason)
{
	end(connection, &(struct quic_end){.reason = reason});
	quic_connection_free(connection);
}

/*
 * ngtcp2 reports too many gaps in a stream as an internal error or as excessive load; see quic_window.c. Both processes are alive
 * and correct, so the owners of the links connect again and resume, as after the replacement of a connection.
 */
static void blame_path(struct quic_connection *connection, struct quic_end *why)
{
	if (connection->trust != QUIC_PROVEN)
		return;
	quic_window_pause_growth(connection);
	why->reason = ERROR_STALE;
}

void quic_connection_fail(struct quic_connection *connection, int failure)
{
	ngtcp2_ccerr *error = &connection->close_error;
	struct quic_end why = {.reason = connection->trust != QUIC_ANONYMOUS ? ERROR_MALFORMED : ERROR_HANDSHAKE};

	if (failure == NGTCP2_ERR_CRYPTO) {
		ngtcp2_ccerr_set_tls_alert(error, ngtcp2_conn_get_tls_alert(connection->conn), NULL, 0);
		why.reason = connection->tls.refused == ERROR_WRONG_PEER ? ERROR_WRONG_PEER : ERROR_HANDSHAKE;
	} else {
		ngtcp2_ccerr_set_liberr(error, failure, NULL, 0);
	}
	if (compat_is_overload(failure)) {
		error->error_code = NGTCP2_INTERNAL_ERROR;   /* some versions would send PROTOCOL_VIOLATION */
		blame_path(connection, &why);
	}
	why.code = error->error_code;
	end(connection, &why);
	connection->state = QUIC_CLOSE_WANTED;
	quic_mark_dirty(connection);
}

/* Either ngtcp2's timer, or the end of the time in which a closed connection is kept. */
static void on_expiry(struct alarm *alarm, nsec now)
{
	struct quic_connection *connection = ALARM_OF(alarm, struct quic_connection, expiry);

	(void)now;   /* not used: an earlier alarm may have read the clock since, and it must not go back */
	if (connection->state != QUIC_LIVE) {
		quic_connection_free(connection);
		return;
	}
	connection->expired = true;
	quic_tick(connection->quic);
	int failed = ngtcp2_conn_handle_expiry(connection->conn, quic_timestamp(connection));
	if (failed == NGTCP2_ERR_IDLE_CLOSE)
		quic_connection_lost(connection, ERROR_IDLE);
	else if (failed)
		quic_connection_fail(connection, failed);
	else
		quic_mark_dirty(connection);
}

void quic_connection_give_up(struct quic_connection *connection, enum error reason)
{
	struct quic_end why = {.reason = reason, .application = true};

	if (connection->trust == QUIC_ANONYMOUS) {
		quic_connection_lost(connection, reason);
		return;
	}
	/* The handshake succeeded, but no proof followed. The peer is there, so we tell it. */
	why.code = error_close_code(reason);
	end(connection, &why);
	quic_close(connection, why.code);
}

static void on_deadline(struct alarm *alarm, nsec now)
{
	struct quic_connection *connection = ALARM_OF(alarm, struct quic_connection, deadline);

	if (connection->trust != QUIC_PROVEN && connection->extension > 0 &&
		connection->heard_at > connection->born_at + connection->quic->options.handshake_max / LATE_SHARE) {
		timers_set(connection->quic->timers, alarm, now + connection->extension);
		connection->extension = 0;
		return;
	}
	if (connection->trust != QUIC_PROVEN) {
		quic_connection_give_up(connection, ERROR_NO_ANSWER);
		return;
	}
	quic_tick(connection->quic);
	quic_path_doubt(connection);
}

/* Returns whether both ends are on this host, so that their packets never touch a wire. */
static bool within_host(const struct quic_birth *birth)
{
	return birth->remote.detour == 0 &&
	       (address_is_loopback(&birth->remote) || memcmp(birth->local.ip, birth->remote.ip, sizeof birth->local.ip) == 0);
}

/*
 * Returns whether the connection carries small messages only. The dialer knows. The acceptor can tell only where jumbo packets
 * are possible, by the first packet of the dialer: the size of its first id, or with ngtcp2 0.12 of the packet, which that one
 * fills up. Otherwise the acceptor assumes large ones, and now and then probes in vain for the largest packet of the path.
 */
static bool is_small(const struct quic *quic, const struct quic_birth *birth)
{
	if (birth->dial)
		return !birth->dial->bulk;
	const ngtcp2_cid *first = birth->retried ? birth->retried : &birth->initial->dcid;
	return quic->jumbo && within_host(birth) && first->datalen != FIRST_DCID_JUMBO && birth->initial_size <= PAYLOAD_SMALL;
}

static void fill_settings(const struct quic *quic, const struct quic_birth *birth, ngtcp2_settings *out)
{
	ngtcp2_settings_default(out);
	out->cc_algo = NGTCP2_CC_ALGO_BBR;   /* as fast as others without loss, thirty times faster at one percent loss */
	out->initial_ts = quic->now;
	out->initial_rtt = INITIAL_RTT;
	out->max_tx_udp_payload_size = PAYLOAD_MAX;
	/* Small messages need no probes for the largest packet, and no buffers for it. Why discovery stays on: see quic_path.c. */
	if (is_small(quic, birth)) {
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

/*
 * A stranger gets little: one stream, 64 KiB, no unidirectional streams, no early data, no datagrams, no second
 * address. ngtcp2 0.12.1 lacks the later hardening against floods of ids and frames; the small limits stand in for it.
 */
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

/* Creates connection->conn. Returns 0 or an ngtcp2 error. source: our first id. */
static int quic_birth_conn(struct quic_connection *connection, const struct quic_birth *birth, const ngtcp2_cid *source)
{
	struct sockaddr_in6 local = sockaddr_plain(&birth->local), remote = sockaddr_plain(&birth->remote);
	ngtcp2_path path = quic_path(&local, &remote);
	ngtcp2_settings settings;
	ngtcp2_transport_params params;
	const ngtcp2_pkt_hd *initial = birth->initial;

	fill_settings(connection->quic, birth, &settings);
	fill_params(connection->quic, birth, source, &params);
	connection->first_gate = initial ? quic_window_first_gate(connection->quic) : 0;
	if (connection->first_gate > 0)
		params.initial_max_stream_data_bidi_remote = connection->first_gate;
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

static void enrol(struct quic_connection *connection, const struct quic_birth *birth, const ngtcp2_cid *source)
{
	struct quic *quic = connection->quic;

	routes_put(&quic->routes, quic_cid_bytes(source), connection);
	if (birth->initial) {
		connection->first_dcid = birth->initial->dcid;
		routes_put(&quic->routes, quic_cid_bytes(&connection->first_dcid), connection);
		connection->source = source_of(&birth->remote);
		list_append(&quic->half_open, &connection->half_open_node);
		quic->half_open_count++;
		sources_enter(&quic->sources, connection->source);
	}
	list_append(&quic->connections, &connection->node);
	quic->connection_count++;
	connection->expiry.fire = on_expiry;
	connection->extension = birth->dial ? birth->dial->extension : 0;
	connection->deadline.fire = on_deadline;
	timers_set(quic->timers, &connection->deadline, quic->now + quic->options.handshake_max);
}

enum error quic_connection_new(struct quic *quic, const struct quic_birth *birth, struct quic_connection **out)
{
	struct quic_connection *connection = memory_new(sizeof *connection);
	ngtcp2_cid source = {.datalen = QUIC_CID_SIZE};

	connection->quic = quic;
	connection->dialled = birth->dial != NULL;
	connection->born_at = quic->now;
	list_init(&connection->streams);
	list_init(&connection->in_flight);
	list_init(&connection->sending);
	list_init(&connection->dirty_node);
	list_init(&connection->half_open_node);
	ngtcp2_ccerr_default(&connection->close_error);
	quic_random(source.data, source.datalen);
	if (quic_birth_conn(connection, birth, &source) != 0) {
		memory_free(connection);
		return ERROR_HANDSHAKE;
	}
	if (birth->dial) {
		connection->owner = birth->dial->owner;
		connection->tls.expected = birth->dial->peer;
	}
	const char *alpn = birth->dial ? birth->dial->alpn : NULL;
	if (quic_open_tls(quic) != OK || tls_start(quic->tls, connection->conn, alpn, &connection->tls) != OK) {
		ngtcp2_conn_del(connection->conn);
		memory_free(connection);
		return ERROR_HANDSHAKE;
	}
	enrol(connection, birth, &source);
	*out = connection;
	return OK;
}

static enum error transport_reason(uint64_t code, bool complete)
{
	if (code == TLS_NO_APPLICATION_PROTOCOL)
		return ERROR_INVALID_ALPN;
	if (code >= TLS_ALERT_FIRST && code <= TLS_ALERT_LAST)
		return ERROR_HANDSHAKE;
	if (code == NGTCP2_CONNECTION_REFUSED)
		return ERROR_NO_CAPACITY;
	return complete ? ERROR_UNEXPECTED_CLOSE : ERROR_HANDSHAKE;
}

/* The peer sent CONNECTION_CLOSE, or a stateless reset (which looks like transport code 0). */
static void drain(struct quic_connection *connection)
{
	struct quic *quic = connection->quic;
	ngtcp2_ccerr error = compat_close_reason(connection->conn);
	struct quic_end why = {
		.by_peer = true,
		.application = error.type == NGTCP2_CCERR_TYPE_APPLICATION,
		.code = error.error_code,
	};

	if (why.application)
		why.reason = error_from_close_code(why.code);
	else
		why.reason = transport_reason(why.code, connection->trust != QUIC_ANONYMOUS);
	if (!why.application && why.code == NGTCP2_INTERNAL_ERROR)
		blame_path(connection, &why);
	/* OK as a reason would claim that every link was finished. The peer has only left, in good order. */
	if (why.reason == OK)
		why.reason = ERROR_GRACEFUL;
	end(connection, &why);
	connection->state = QUIC_DRAINING;
	list_remove(&connection->dirty_node);
	timers_set(quic->timers, &connection->expiry, quic->now + 3 * ngtcp2_conn_get_pto(connection->conn));
}

/*
 * Decides when to acknowledge a packet of `size` bytes that was read.
 *
 * Acknowledging every small packet would wake its sender every time. So acknowledgements of small packets wait up to
 * ANSWER_LATE, to travel with our next data. RFC 9000 section 13.2.1 allows this, and the peer expects a max_ack_delay
 * of 25 ms. We write at once if the connection is not proven, a stream ended, ANSWER_BYTES are unacknowledged (a sender
 * with a small window would stall), or we have data to send.
 */
static void answer(struct quic_connection *connection, size_t size)
{
	struct quic *quic = connection->quic;
	nsec due;

	if (connection->unanswered == 0)
		connection->answer_by = quic->now + ANSWER_LATE;
	connection->unanswered += size;
	if (connection->trust != QUIC_PROVEN || connection->hurry || connection->unanswered >= ANSWER_BYTES ||
			quic->now >= connection->answer_by ||
			!list_is_empty(&connection->sending)) {
		quic_mark_dirty(connection);
		return;
	}
	due = quic_expiry(connection);
	timers_set(quic->timers, &connection->expiry, due > connection->answer_by ? due : connection->answer_by);
}

void quic_connection_read(struct quic_connection *connection, const struct udp_packet *packet)
{
	struct quic *quic = connection->quic;
	struct quic_way way;
	ngtcp2_path path = quic_path(&way.local, &way.remote);
	ngtcp2_pkt_info info = {.ecn = packet->ecn};
	ngtcp2_pkt_hd header;
	nsec heard_before = connection->heard_at;

	if (connection->state != QUIC_LIVE) {
		if (connection->state == QUIC_CLOSING)
			quic_repeat_close(connection);
		return;
	}
	if (!quic_path_enter(connection, packet, &way))
		return;
	int result = ngtcp2_conn_read_pkt(connection->conn, &path, &info, packet->data.data, packet->data.size,
		quic_timestamp(connection));
	if (way.label != 0)
		quic_path_settle(connection, &way);
	switch (result) {
	case 0:
		answer(connection, packet->data.size);
		quic_resume_heard(connection, heard_before);
		break;
	case NGTCP2_ERR_DRAINING:
		drain(connection);
		break;
	case NGTCP2_ERR_RETRY:
		if (ngtcp2_accept(&header, packet->data.data, packet->data.size) == 0)
			quic_send_retry(quic, packet, &header);
		quic_connection_lost(connection, ERROR_HANDSHAKE);
		break;
	case NGTCP2_ERR_DROP_CONN:
		quic_connection_lost(connection, ERROR_HANDSHAKE);
		break;
	default:
		quic_connection_fail(connection, result);
	}
}

enum error quic_connect(struct quic *quic, const struct quic_dial *dial, struct quic_connection **out)
{
	struct quic_birth birth = {.remote = dial->address, .dial = dial};

	ASSERT(!quic->shut && dial->alpn);
	if (quic->connection_count >= quic->options.connections_max)
		return ERROR_FULL;
	if (dial->address.port == 0 || address_is_wildcard(&dial->address))
		return ERROR_UNREACHABLE;
	quic_tick(quic);
	/* ngtcp2 must know the local address that packets will arrive on, else the first answer looks like a migration. */
	enum error error = OK;
	if (dial->address.detour == 0)
		error = udp_source(quic->udp, &dial->address, &birth.local);
	else
		birth.local = quic_end_of(quic, dial->address.detour);
	if (error == OK)
		error = quic_connection_new(quic, &birth, out);
	if (error == OK)
		quic_mark_dirty(*out);
	return error;
}

void quic_set_owner(struct quic_connection *connection, void *owner)
{
	connection->owner = owner;
}

void *quic_owner(const struct quic_connection *connection)
{
	return connection->owner;
}

const struct id *quic_peer(const struct quic_connection *connection)
{
	ASSERT(connection->trust != QUIC_ANONYMOUS);
	return &connection->peer;
}

struct bytes quic_alpn(const struct quic_connection *connection)
{
	return tls_alpn(&connection->tls);
}

struct address quic_remote(const struct quic_connection *connection)
{
	return sockaddr_plain_address(ngtcp2_conn_get_path(connection->conn)->remote.addr);
}

struct address quic_local(const struct quic_connection *connection)
{
	return sockaddr_plain_address(ngtcp2_conn_get_path(connection->conn)->local.addr);
}

nsec quic_heard_at(const struct quic_connection *connection)
{
	return connection->heard_at;
}

nsec quic_asked_at(const struct quic_connection *connection)
{
	nsec ping_at = connection->heard_at + connection->keep_alive;

	if (ping_at < connection->keep_alive_since)
		ping_at = connection->keep_alive_since;
	return connection->asked_at > connection->heard_at && connection->asked_at < ping_at ? connection->asked_at : ping_at;
}

nsec quic_probe_timeout(const struct quic_connection *connection)
{
	return ngtcp2_conn_get_pto(connection->conn);
}

bool quic_is_local(const struct quic_connection *connection)
{
	return connection->is_local;
}

void quic_tell_asked(struct quic_connection *connection)
{
	const struct quic_options *options = &connection->quic->options;

	if (connection->trust == QUIC_PROVEN && connection->owner && options->ops->asked)
		options->ops->asked(options->self, connection);
}

uint64_t quic_rtt_us(const struct quic_connection *connection)
{
	return compat_smoothed_rtt(connection->conn) / NGTCP2_MICROSECONDS;
}

bool quic_export(const struct quic_connection *connection, const char *label, uint8_t out[TLS_EXPORTER_SIZE])
{
	return tls_export(&connection->tls, label, out);
}

void quic_prove(struct quic_connection *connection, nsec keep_alive)
{
	ASSERT(connection->state == QUIC_LIVE && connection->trust == QUIC_IDENTIFIED);
	connection->trust = QUIC_PROVEN;
	timers_cancel(connection->quic->timers, &connection->deadline);
	leave_half_open(connection);
	ngtcp2_conn_extend_max_offset(connection->conn, WINDOW_CONNECTION - WINDOW_UNPROVEN);
	ngtcp2_conn_extend_max_streams_bidi(connection->conn, LINKS_PER_CONNECTION_MAX);
	quic_keep_alive(connection, keep_alive);
	relay_on_proven(connection->quic, &connection->peer);
}

void quic_keep_alive(struct quic_connection *connection, nsec after)
{
	if (after != connection->keep_alive)
		connection->keep_alive_since = uv_hrtime();
	connection->keep_alive = after;
	ngtcp2_conn_set_keep_alive_timeout(connection->conn, after);
	quic_tell_asked(connection);
	quic_mark_dirty(connection);
}

void quic_guessed(struct quic_connection *connection)
{
	if (!connection->dialled)
		allowances_spend(&connection->quic->guesses, connection->source, connection->quic->now);
}

void quic_close(struct quic_connection *connection, uint64_t code)
{
	if (connection->state != QUIC_LIVE)
		return;
	connection->owner = NULL;
	end(connection, &(struct quic_end){.reason = OK});
	ngtcp2_ccerr_set_application_error(&connection->close_error, code, NULL, 0);
	connection->state = QUIC_CLOSE_WANTED;
	quic_mark_dirty(connection);
}

void quic_credit(struct quic_connection *connection, uint64_t bytes)
{
	connection->credit += quic_window_withhold(connection, bytes);
	if (connection->credit < CREDIT_BATCH)
		return;   /* holding back a sixteenth of the window saves packets and stalls nobody */
	ngtcp2_conn_extend_max_offset(connection->conn, connection->credit);
	connection->credit = 0;
	quic_mark_dirty(connection);
}
