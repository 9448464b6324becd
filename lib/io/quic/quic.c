/*
 * quic.c - the endpoint: gives packets to their connections and lets dirty connections write.
 *
 * In a turn of the loop, batches of packets are read from the socket. Each packet goes to its connection, which becomes
 * dirty. Timers make connections dirty as well. Then the layer above is called (`turn`). Just before the loop blocks,
 * quic_flush lets every dirty connection write into the UDP arena and hands the arena to the kernel. No packet is
 * written at any other time, so acknowledgements, window updates and data share packets.
 */
#include "io/quic/quic.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/quic/quic_internal.h"

#include <string.h>
#include <sys/random.h>

#define BATCHES_A_TURN 4     /* batches of packets to read before the loop continues */
#define ROUNDS_A_FLUSH 4     /* rounds of writing by all dirty connections, before the loop continues */
#define JUMBO_MTU_MIN 32784  /* PAYLOAD_JUMBO with its headers */
#define RESET_PACKET_MIN 21  /* RFC 9000 section 10.3 */
#define GUESSERS_MAX 512     /* sources whose wrong proofs are remembered */

static const struct allowance_rule guess_rule = {.most = 32, .pace = 500 * NSEC_PER_MSEC, .debt_max = 10 * NSEC_PER_SEC};
static const struct allowance_rule refusal_rule = {.most = 32, .pace = 100 * NSEC_PER_MSEC};

nsec quic_tick(struct quic *quic)
{
	quic->now = uv_hrtime();
	return quic->now;
}

void quic_mark_dirty(struct quic_connection *connection)
{
	if (!list_is_linked(&connection->dirty_node))
		list_append(&connection->quic->dirty, &connection->dirty_node);
}

struct address quic_end_of(const struct quic *quic, uint16_t detour)
{
	return (struct address){.port = udp_address(quic->udp).port, .detour = detour};
}

void quic_commit(struct quic *quic, const struct udp_target *target, const uint8_t *room, size_t size)
{
	if (target->to.detour == 0) {
		udp_commit(quic->udp, target, size);
		return;
	}
	const struct quic_detour *detour = &quic->detour[target->to.detour - 1];
	detour->ops->send(detour->self, target, bytes_of(room, size));
}

void quic_send_now(struct quic *quic, const struct udp_target *target, struct bytes packet)
{
	uint8_t *at = udp_room(quic->udp, packet.size);

	if (!at)
		return;
	memcpy(at, packet.data, packet.size);
	quic_commit(quic, target, at, packet.size);
}

/* A packet with a short header and an unknown id may be a stateless reset. Its last 16 bytes then tell the connection. */
static struct quic_connection *find_by_token(const struct quic *quic, struct bytes data)
{
	if (data.size < RESET_PACKET_MIN)
		return NULL;
	const uint8_t *token = data.data + data.size - NGTCP2_STATELESS_RESET_TOKENLEN;
	return routes_get(&quic->routes, bytes_of(token, NGTCP2_STATELESS_RESET_TOKENLEN));
}

void quic_on_packet(void *self, const struct udp_packet *packet)
{
	struct quic *quic = self;
	struct bytes data = packet->data;
	ngtcp2_version_cid ids;

	if (relay_is_packet(data)) {
		relay_receive(quic, packet);
		return;
	}
	int result = ngtcp2_pkt_decode_version_cid(&ids, data.data, data.size, QUIC_CID_SIZE);
	if (result == NGTCP2_ERR_VERSION_NEGOTIATION)
		quic_send_version_negotiation(quic, packet, &ids);
	if (result != 0)
		return;
	struct quic_connection *connection = routes_get(&quic->routes, bytes_of(ids.dcid, ids.dcidlen));
	bool long_header = (data.data[0] & 0x80) != 0;
	if (!connection && long_header)
		connection = quic_accept(quic, packet);
	else if (!connection)
		connection = find_by_token(quic, data);
	if (connection)
		quic_connection_read(connection, packet);
	else if (!long_header)
		quic_send_reset(quic, packet, &ids);
}

/* Nobody off the path knows the destination id of a connection. */
bool quic_is_quoted(const struct quic_connection *connection, struct bytes quoted)
{
	const ngtcp2_cid *cid = ngtcp2_conn_get_dcid(connection->conn);
	size_t at = quoted.size > 0 && (quoted.data[0] & 0x80) ? 6 : 1;

	return quoted.size >= at + cid->datalen && memcmp(quoted.data + at, cid->data, cid->datalen) == 0;
}

static bool leads_to(const struct quic_connection *connection, const struct address *to)
{
	struct address remote = quic_remote(connection);

	return connection->state == QUIC_LIVE && address_equal(&remote, to);
}

static bool is_genuine(const struct quic *quic, const struct address *to, struct bytes quoted)
{
	LIST_EACH_OF(const struct quic_connection, connection, node, &quic->connections)
		if (connection->trust != QUIC_ANONYMOUS && leads_to(connection, to) && quic_is_quoted(connection, quoted))
			return true;
	return false;
}

/*
 * Forged ICMP errors could end connections. During our handshake there is little to lose, and a quick
 * "refused" is useful. Afterwards an error must quote one of our own packets, and only "nobody listens"
 * counts, because routes come and go. It ends all connections to that port: a host sends few such errors, one a second say.
 */
void quic_on_unreachable(void *self, const struct address *to, enum error reason, struct bytes quoted)
{
	struct quic *quic = self;
	bool is_gone = reason == ERROR_REFUSED && (is_genuine(quic, to, quoted) || relay_is_refused(quic, to, quoted));

	LIST_EACH_SAFE(node, after, &quic->connections) {
		struct quic_connection *connection = LIST_OF(node, struct quic_connection, node);
		if (leads_to(connection, to) && (connection->trust != QUIC_ANONYMOUS ? is_gone : connection->dialled))
			quic_connection_lost(connection, reason);
	}
}

static const struct udp_ops udp_ops = {.packet = quic_on_packet, .undelivered = quic_on_unreachable};

static void on_poll(uv_poll_t *poll, int status, int events);

static void watch(struct quic *quic, int events)
{
	if (quic->poll_events == events)
		return;
	quic->poll_events = events;
	int failed = uv_poll_start(&quic->poll, events, on_poll);
	ASSERT(!failed);
}

static void receive(struct quic *quic)
{
	for (int i = 0; i < BATCHES_A_TURN; i++) {
		bool more = udp_receive(quic->udp) || quic_accept_deferred(quic);
		quic->options.ops->turn(quic->options.self);
		if (quic->shut || !more)
			return;
		quic_tick(quic);
	}
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
	struct quic *quic = poll->data;

	quic_tick(quic);
	if (status < 0) {
		/* libuv stops a handle whose descriptor has an error. Here that only means a non-empty error queue. */
		int again = quic->poll_events;
		udp_receive_errors(quic->udp);
		quic->poll_events = 0;
		watch(quic, again);
		events |= UV_READABLE;
	}
	if ((events & UV_WRITABLE) && udp_flush(quic->udp))
		watch(quic, UV_READABLE);
	if (events & UV_READABLE)
		receive(quic);
}

static void on_timers(void *self)
{
	struct quic *quic = self;
	quic->options.ops->turn(quic->options.self);
}

/* While the handle is active, the loop does not block. */
static void on_idle(uv_idle_t *idle)
{
	struct quic *quic = idle->data;

	if (quic->deferred_count == 0)
		return;
	quic_tick(quic);
	receive(quic);
}

static void on_closed(uv_handle_t *handle)
{
	struct quic *quic = handle->data;
	quic->handles_closed++;
}

/* By the system: GnuTLS may not be needed yet. */
static void make_secrets(struct quic *quic)
{
	static const char label[] = "mosaik token secret";
	struct {
		uint64_t routes;
		struct id seed;
	} secret;
	ssize_t got = getrandom(&secret, sizeof secret, 0);

	ASSERT(got == (ssize_t)sizeof secret);
	routes_init(&quic->routes, secret.routes);
	relay_init(quic, secret.routes);
	/* Derived from the identity's seed, if any, so that a restarted node can still reset its old connections. */
	if (quic->options.identity)
		memcpy(secret.seed.byte, quic->options.identity->seed, sizeof secret.seed.byte);
	quic->token_secret = id_keyed(&secret.seed, bytes_of_text(label));
	memory_wipe(&secret, sizeof secret);
}

enum error quic_open_tls(struct quic *quic)
{
	return quic->tls ? OK : tls_open(quic->options.identity, &quic->tls);
}

enum error quic_open(const struct quic_options *options, struct quic **out)
{
	struct quic *quic = memory_new(sizeof *quic);
	struct udp_options udp = {.bind = options->bind, .plain = options->plain_udp};

	ASSERT(options->half_open_max > 0);
	quic->options = *options;
	quic->memory_room = UINT64_MAX;
	quic->accepted_max = SIZE_MAX;
	enum error error = options->is_idle ? OK : quic_open_tls(quic);
	if (error == OK)
		error = udp_open(&udp, &udp_ops, quic, &quic->udp);
	if (error != OK) {
		tls_close(quic->tls);
		memory_free(quic);
		return error;
	}
	make_secrets(quic);
	list_init(&quic->connections);
	list_init(&quic->dirty);
	list_init(&quic->half_open);
	list_init(&quic->deferred);
	allowances_init(&quic->guesses, &guess_rule, GUESSERS_MAX);
	allowances_init(&quic->refusals, &refusal_rule, GUESSERS_MAX);
	quic_tick(quic);
	quic->jumbo = udp_loopback_mtu(quic->udp) >= JUMBO_MTU_MIN;
	quic->timers = timers_new(options->loop, on_timers, quic);
	uv_idle_init(options->loop, &quic->idle);
	int failed = uv_poll_init(options->loop, &quic->poll, udp_descriptor(quic->udp));
	ASSERT(!failed);
	quic->poll.data = quic->idle.data = quic;
	watch(quic, UV_READABLE);
	*out = quic;
	return OK;
}

struct address quic_address(const struct quic *quic)
{
	return udp_address(quic->udp);
}

enum error quic_source(const struct quic *quic, const struct address *to, struct address *out)
{
	return udp_source(quic->udp, to, out);
}

const struct udp_counters *quic_traffic(const struct quic *quic)
{
	return udp_count(quic->udp);
}

void quic_review_paths(struct quic *quic)
{
	quic_tick(quic);
	dialback_reset(quic);
	relay_on_moved(quic);
	LIST_EACH_SAFE(node, after, &quic->connections) {
		struct quic_connection *connection = LIST_OF(node, struct quic_connection, node);
		if (connection->state == QUIC_LIVE)
			quic_path_review(connection);
	}
}

struct timers *quic_timers(struct quic *quic)
{
	return quic->timers;
}

/* Returns false if the socket is blocked. */
static bool write_round(struct quic *quic)
{
	struct list round;

	/* Connections that are marked dirty again while they write wait for the next round. */
	list_init(&round);
	while (!list_is_empty(&quic->dirty)) {
		struct list *node = quic->dirty.next;
		list_remove(node);
		list_append(&round, node);
	}
	while (!list_is_empty(&round)) {
		struct quic_connection *connection = LIST_OF(round.next, struct quic_connection, dirty_node);
		list_remove(&connection->dirty_node);
		if (connection->state == QUIC_LIVE)
			quic_write(connection);
		if (connection->state == QUIC_CLOSE_WANTED)
			quic_write_close(connection);
	}
	return udp_flush(quic->udp);
}

void quic_flush(struct quic *quic, bool more)
{
	bool open = true;

	if (quic->shut)
		return;
	quic_tick(quic);
	/* Run at least one round, because answers to strangers wait in the arena even if no connection is dirty. */
	for (int i = 0; i < ROUNDS_A_FLUSH && open && (i == 0 || !list_is_empty(&quic->dirty)); i++)
		open = write_round(quic);
	for (size_t i = 0; i < quic->detour_count; i++)
		if (quic->detour[i].ops->flush)
			quic->detour[i].ops->flush(quic->detour[i].self);
	watch(quic, open ? UV_READABLE : UV_READABLE | UV_WRITABLE);
	if (more || quic->deferred_count > 0 || (open && !list_is_empty(&quic->dirty)))
		uv_idle_start(&quic->idle, on_idle);
	else
		uv_idle_stop(&quic->idle);
	timers_arm(quic->timers);
	if (quic->timestamps_until != 0 && quic->timestamps_until < quic->now) {
		quic->timestamps_until = 0;
		udp_set_timestamps(quic->udp, false);
	}
}

void quic_shut(struct quic *quic)
{
	ASSERT(!quic->shut);
	quic->shut = true;
	while (!list_is_empty(&quic->connections))
		quic_connection_free(LIST_OF(quic->connections.next, struct quic_connection, node));
	quic_drop_deferred(quic);
	uv_close((uv_handle_t *)&quic->poll, on_closed);
	uv_close((uv_handle_t *)&quic->idle, on_closed);
	relay_stop(quic);
	timers_shut(quic->timers);
}

bool quic_closed(const struct quic *quic)
{
	return quic->handles_closed == 2 && timers_closed(quic->timers);
}

void quic_free(struct quic *quic)
{
	ASSERT(quic_closed(quic));
	timers_free(quic->timers);
	udp_close(quic->udp);
	tls_close(quic->tls);
	routes_fini(&quic->routes);
	relay_fini(quic);
	hole_punch_fini(quic);
	sources_fini(&quic->sources);
	allowances_fini(&quic->guesses);
	allowances_fini(&quic->refusals);
	memory_wipe(&quic->token_secret, sizeof quic->token_secret);
	memory_free(quic);
}
