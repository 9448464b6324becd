/*
 * links_connection.c - from a TLS session to a proven connection, and to its end.
 *
 *      dialer                                    acceptor
 *        |  stream 0: HELLO, FIN                    |
 *        | ---------------------------------------> | checks; wrong: CONNECTION_CLOSE 101; other releases: 100 or 104
 *        |                              HELLO, FIN  |
 *        | <--------------------------------------- | proven here: links may be opened
 *   proven here
 *
 * Peers that share a CA send no FIN, because policies follow on that stream (links_access.c).
 */
#include "io/links/links.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/links/links_internal.h"
#include "io/quic/relay.h"

#include <string.h>

/* A stream may be silent for long. With a packet every second, ICMP reveals a dead peer on this host within a second. */
#define KEEP_ALIVE_STREAMS (1 * NSEC_PER_SEC)
#define KEEP_ALIVE_GROUPS (600 * NSEC_PER_MSEC)   /* just after a missed heartbeat: a dead leader's host then answers by ICMP */
#define KEEP_ALIVE_OTHERS (20 * NSEC_PER_SEC)   /* below the timeout of address translators; discovery pings by itself */

static void on_idle(struct alarm *alarm, nsec now)
{
	struct connection *connection = ALARM_OF(alarm, struct connection, idle);

	(void)now;
	if (list_is_empty(&connection->open) && list_is_empty(&connection->queued))
		links_connection_end(connection, OK);
}

struct connection *links_connection_new(struct links *links, enum protocol protocol)
{
	struct connection *connection = memory_new(sizeof *connection);

	*connection = (struct connection){.links = links, .protocol = protocol, .admission = {.access = links->options.access}};
	connection->idle.fire = on_idle;
	list_append(&links->connections, &connection->node);
	list_init(&connection->attempt_node);
	list_init(&connection->open);
	list_init(&connection->queued);
	links_link_init_hello(connection);
	return connection;
}

/* When both sides dialled each other at the same time, both prefer the connection that the smaller id dialled. */
static bool is_preferred(const struct connection *connection)
{
	const struct id *own = &connection->links->options.identity->public_key;
	bool own_is_smaller = id_compare(own, &connection->peer) < 0;

	return connection->dialled == own_is_smaller;
}

/* Neighbours compare their catalogs over the connection that they have anyway: each further one costs a handshake and 110 KiB. */
static bool carries(const struct connection *connection, enum protocol protocol)
{
	if (connection->protocol == protocol)
		return true;
	return (connection->protocol == PROTOCOL_ANNOUNCE && protocol == PROTOCOL_CATALOG_SYNC) ||
		(connection->links->options.shares && connection->dialled);
}

struct connection *links_connection_preferred(const struct links *links, enum protocol protocol, const struct id *peer)
{
	struct connection *found = NULL;

	LIST_EACH_OF(struct connection, connection, node, &links->connections) {
		if (!connection->proven || connection->faulted || !carries(connection, protocol) ||
			!id_equal(&connection->peer, peer) || links_redial_is_silent(connection))
			continue;
		if (is_preferred(connection))
			return connection;
		found = connection;
	}
	return found;
}

struct connection *links_connection_share(const struct links *links, const struct id *peer)
{
	struct connection *newest = NULL;

	LIST_EACH_OF(struct connection, connection, node, &links->connections) {
		if (connection->proven && !connection->faulted && id_equal(&connection->peer, peer) &&
			!links_redial_is_silent(connection))
			newest = connection;
	}
	if (newest)
		quic_keep_alive(newest->quic, KEEP_ALIVE_GROUPS);
	return newest;
}

void links_connection_check_idle(struct connection *connection)
{
	struct links *links = connection->links;
	struct timers *timers = quic_timers(links->quic);

	if (!connection->proven || connection->ended || !list_is_empty(&connection->open) ||
		!list_is_empty(&connection->queued))
		return;
	bool wanted = links_connection_preferred(links, connection->protocol, &connection->peer) == connection;
	msec wait = wanted ? links->tuning.idle_max : links->tuning.idle_unwanted_max;
	/* The dialer closes first. With equal timeouts one side might open a link just as the other closes the connection. */
	if (!connection->dialled)
		wait += wait / 2;
	nsec due = uv_hrtime() + (nsec)wait * NSEC_PER_MSEC;

	/* Each new connection of the peer causes a check. That must not keep the earlier ones open. */
	if (connection->idle.node.place == 0 || due < connection->idle.node.key)
		timers_set(timers, &connection->idle, due);
}

static struct hello_speaker speaker_of(const struct connection *connection, const struct id *peer, enum hello_role role)
{
	struct hello_speaker speaker = {.peer = *peer, .role = role};
	bool exported = quic_export(connection->quic, HELLO_EXPORTER, speaker.exporter);

	ASSERT(exported);
	return speaker;
}

/* asked: the query of the dialer; NULL if we are the dialer. */
static void send_hello(struct connection *connection, const struct hello_query *asked)
{
	struct links *links = connection->links;
	struct hello_speaker self = speaker_of(connection, &links->options.identity->public_key,
		connection->dialled ? HELLO_DIALER : HELLO_ACCEPTOR);
	struct blob *sealed = hello_seal_lookup(&links->keys, &self, buffer_bytes(&links->hello), &links->options.lookup, asked);
	struct hello hello = {.speaks = links->tuning.speaks, .proof = hello_proof(&links->keys, &self), .sealed = blob_bytes(sealed)};
	struct blob *credentials = peer_access_present(&connection->admission, &links->keys, &self);

	if (credentials)
		hello.credentials = blob_bytes(credentials);
	if (!connection->dialled && quic_remote(connection->quic).detour == 0)
		hello.seen = quic_remote(connection->quic);
	connection->presented = links->hello.size > 0;
	quic_stream_send(connection->hello.stream, hello_encode(&hello));
	if (!credentials)
		quic_stream_finish(connection->hello.stream);
	blob_drop(credentials);
	blob_drop(sealed);
}

/* Checks the peer's proof, certificate and release, appends the entry that it presents, and reads its query. */
static enum error judge(struct connection *connection, const struct hello *hello, struct buffer *entry, struct hello_query *asked)
{
	const struct links *links = connection->links;
	struct hello_speaker peer = speaker_of(connection, &connection->peer, connection->dialled ? HELLO_ACCEPTOR : HELLO_DIALER);
	struct id right = hello_proof(&links->keys, &peer);

	if (!id_equal_secret(&right, &hello->proof))
		return ERROR_DIFFERENT_NETWORK;
	enum error error = hello_open(&links->keys, &peer, hello->sealed, entry);
	if (error != OK)
		return error;
	hello_open_query(&links->keys, &peer, hello->sealed, asked);
	if (!id_is_zero(&links->pinned) && !id_equal(&links->pinned, &connection->peer))
		return ERROR_NO_CAPACITY;
	connection->version = hello_version(links->tuning.speaks, hello->speaks);
	connection->is_guest = entry->size == 0;
	error = links_access_admit(connection, &peer, hello);
	return error != OK ? error : hello_check_release(&links->options.lookup, hello, buffer_bytes(entry));
}

void links_connection_ready(struct connection *connection)
{
	if (!connection->dialled)
		return;
	struct quic_stream *stream = quic_stream_open(connection->quic);
	if (!stream) {
		/* An acceptor that does not let us open a single stream does not follow our protocol. */
		links_connection_end(connection, ERROR_MALFORMED);
		return;
	}
	connection->hello.stream = stream;
	quic_stream_set_owner(stream, &connection->hello);
	send_hello(connection, NULL);
}

/* A peer behind a relay is at the address that names the relay. */
static void format_remote(const struct connection *connection, char out[ADDRESS_TEXT_SIZE])
{
	const struct address remote = quic_remote(connection->quic), named = relay_advertised(&remote);

	address_format(&named, out);
}

static void prove(struct connection *connection, struct bytes entry, const struct hello_query *asked)
{
	struct links *links = connection->links;
	char peer[ID_SHORT_SIZE], from[ADDRESS_TEXT_SIZE];
	struct address remote = quic_remote(connection->quic);
	nsec keep_alive = connection->protocol == PROTOCOL_STREAMS ? KEEP_ALIVE_STREAMS :
		connection->protocol == PROTOCOL_GROUPS || links->options.shares ? KEEP_ALIVE_GROUPS : KEEP_ALIVE_OTHERS;

	bool exported = quic_export(connection->quic, LINKS_BINDING_EXPORTER, connection->binding.byte);
	ASSERT(exported);
	connection->proven = true;
	if (links->options.pins_peer && !id_equal(&connection->peer, &links->options.identity->public_key))
		links->pinned = connection->peer;
	if (links->options.process_of)
		connection->process = links->options.process_of(entry);
	if (!connection->dialled)
		send_hello(connection, asked);
	quic_prove(connection->quic, keep_alive);
	links_access_start(connection);
	id_format_short(&connection->peer, peer);
	format_remote(connection, from);
	LINKS_LOG(links, LOG_DEBUG, "proven peer=%s address=%s alpn=%s dialled=%d version=%u", peer, from,
		protocol_alpn(connection->protocol), connection->dialled, connection->version);
	links->options.ops->met(links->options.self, &connection->peer, &remote, entry);
}

/* A new connection to a peer may make the other ones unwanted, or be unwanted itself. */
static void review_idle(const struct connection *newcomer)
{
	LIST_EACH_SAFE(node, after, &newcomer->links->connections) {
		struct connection *connection = LIST_OF(node, struct connection, node);
		if (connection->protocol == newcomer->protocol && id_equal(&connection->peer, &newcomer->peer))
			links_connection_check_idle(connection);
	}
}

/*
 * A node of another release is as good as absent, and nothing else would say why. It comes again and again, so this is said
 * once. A guest says in its own words why nobody answered.
 */
static void tell_release(struct links *links, const struct address *remote, enum error reason)
{
	char from[ADDRESS_TEXT_SIZE];

	if (!error_is_of_release(reason) || links->told_release || links->hello.size == 0)
		return;
	links->told_release = true;
	address_format(remote, from);
	log_event(links->options.log, LOG_WARN, links_now(links), "releases differ", "the node at %s %s", from, error_text(reason));
}

void links_connection_refuse(struct connection *connection, enum error reason)
{
	struct links *links = connection->links;
	struct address remote = quic_remote(connection->quic);
	char peer[ID_SHORT_SIZE], from[ADDRESS_TEXT_SIZE];

	id_format_short(&connection->peer, peer);
	format_remote(connection, from);
	LINKS_LOG(links, LOG_INFO, "refused peer=%s address=%s alpn=%s reason=%s", peer, from,
		protocol_alpn(connection->protocol), error_name(reason));
	tell_release(links, &remote, reason);
	links_connection_end(connection, reason);
}

void links_connection_hello(struct connection *connection, struct blob *message)
{
	struct links *links = connection->links;
	struct buffer entry = {0};
	struct hello_query asked;
	struct hello hello;

	ASSERT(!connection->proven && connection->ready);
	enum error error = hello_decode(blob_bytes(message), links->tuning.speaks, &hello);
	if (error == OK)
		error = judge(connection, &hello, &entry, &asked);
	if (error == ERROR_DIFFERENT_NETWORK)
		quic_guessed(connection->quic);
	if (error != OK) {
		buffer_fini(&entry);
		links_connection_refuse(connection, error);
		return;
	}
	quic_credit(connection->quic, connection->hello.owed);
	connection->seen = hello.seen;
	connection->seen_from = quic_local(connection->quic);
	prove(connection, buffer_bytes(&entry), &asked);
	buffer_fini(&entry);
	if (connection->ended || links->shut)
		return;   /* `met` may have expelled the peer */
	links_redial_start(connection);
	links_dial_proven(connection);
	review_idle(connection);
}

static void log_end(const struct connection *connection, enum error reason)
{
	char peer[ID_SHORT_SIZE];

	id_format_short(&connection->peer, peer);
	LINKS_LOG(connection->links, LOG_DEBUG, "ended peer=%s alpn=%s reason=%s proven=%d", peer,
		protocol_alpn(connection->protocol), error_name(reason), connection->proven);
}

void links_connection_end(struct connection *connection, enum error reason)
{
	struct links *links = connection->links;
	struct quic_connection *quic = connection->quic;

	if (connection->ended)
		return;
	connection->ended = true;
	log_end(connection, reason);
	timers_cancel(quic_timers(links->quic), &connection->idle);
	links_redial_stop(connection);
	list_remove(&connection->node);
	connection->quic = NULL;
	connection->hello.stream = NULL;
	while (!list_is_empty(&connection->open)) {
		struct net_link *link = LIST_OF(connection->open.next, struct net_link, node);
		/* A peer that leaves in good order has waited for our data, but not for the acknowledgement of our FIN. */
		links_link_end(link, reason == ERROR_GRACEFUL && links_link_is_through(link) ? OK : reason);
	}
	while (!list_is_empty(&connection->queued))
		links_link_end(LIST_OF(connection->queued.next, struct net_link, node), reason);
	if (quic)
		quic_close(quic, error_close_code(reason));   /* last, because it frees the streams that the links above use */
	if (connection->attempt)
		links_dial_failed(connection, reason);
	links_push(links, &(struct links_event){.kind = EVENT_GONE, .connection = connection});
}

void links_connection_closed(struct connection *connection, const struct quic_end *end)
{
	struct address remote = quic_remote(connection->quic);
	bool is_refused = end->by_peer && connection->dialled && connection->ready && !connection->proven;
	enum error reason = end->reason;

	/* The peer may replace the connection first. Its close then arrives, or a stateless reset, which has the code 0. */
	if (end->by_peer && (end->application || end->code == 0) && reason == ERROR_UNEXPECTED_CLOSE &&
		links_redial_has_successor(connection))
		reason = ERROR_STALE;
	connection->quic = NULL;
	if (is_refused)
		tell_release(connection->links, &remote, reason);
	links_connection_end(connection, reason);
}
