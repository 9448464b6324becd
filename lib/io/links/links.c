/*
 * links.c - the public calls.
 *
 * These functions are called from outside or from inside a callback. In both cases they only change tables and queues.
 * links_flush writes the packets. Callbacks are made by links_flush and by the loop, never by the other functions here,
 * so a caller is not interrupted by events in the middle of its work.
 */
#include "io/links/links.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/quic/dialback.h"
#include "io/links/links_internal.h"
#include "io/quic/relay.h"

#include <string.h>

#define ROUNDS_A_FLUSH 4         /* rounds of events and packets, before the loop continues */

const struct links_tuning links_tuning_default = {
	.handshake_max = 5000,
	.next_address_after = 250,
	.redial_next_after = 100,
	.relays_after = 1000,
	.idle_max = 5000,
	.idle_unwanted_max = 2000,
	.silent_max = 2500,
	.retry_above = CONNECTIONS_HALF_OPEN_RETRY,
	.half_open_max = CONNECTIONS_HALF_OPEN_MAX,
	.connections_max = CONNECTIONS_MAX,
	.speaks = {HELLO_LOWEST, HELLO_HIGHEST},
};

msec links_now(const struct links *links)
{
	(void)links;
	return (msec)(uv_hrtime() / NSEC_PER_MSEC);
}

enum error links_open_tuned(const struct links_options *options, const struct links_tuning *tuning, struct links **out)
{
	struct links *links = memory_new(sizeof *links);
	struct quic_options quic = {
		.loop = options->loop,
		.ops = &links_quic_ops,
		.self = links,
		.identity = options->identity,
		.bind = options->bind,
		.is_idle = options->is_idle,
		.plain_udp = tuning->plain_udp,
		.handshake_max = (nsec)tuning->handshake_max * NSEC_PER_MSEC,
		.blocked_after = (nsec)tuning->silent_max * NSEC_PER_MSEC,
		.retry_above = tuning->retry_above,
		.half_open_max = tuning->half_open_max,
		.connections_max = tuning->connections_max,
	};

	ASSERT(options->loop && options->ops && options->identity);
	links->options = *options;
	links->tuning = *tuning;
	links->keys = hello_keys(&options->network);
	links->next_odd = 1;
	list_init(&links->connections);
	links_dial_init(links);
	list_init(&links->acked);
	enum error error = quic_open(&quic, &links->quic);
	if (error != OK) {
		memory_free(links);
		return error;
	}
	*out = links;
	return OK;
}

enum error links_open(const struct links_options *options, struct links **out)
{
	return links_open_tuned(options, &links_tuning_default, out);
}

void links_set_hello(struct links *links, struct bytes entry)
{
	ASSERT(entry.size <= ENTRY_SIZE_MAX);
	buffer_assign(&links->hello, entry);
}

struct address links_address(const struct links *links)
{
	return quic_address(links->quic);
}

enum error links_source(const struct links *links, const struct address *to, struct address *out)
{
	return quic_source(links->quic, to, out);
}

struct quic *links_endpoint(struct links *links)
{
	return links->quic;
}

enum links_view links_seen_by(const struct links *links, const struct id *peer, struct address *out)
{
	LIST_EACH_OF(const struct connection, connection, node, &links->connections) {
		if (!connection->proven || connection->seen.port == 0 || !id_equal(&connection->peer, peer))
			continue;
		const struct address ours = quic_local(connection->quic), theirs = quic_remote(connection->quic);
		struct address seen = connection->seen;
		if (theirs.detour != 0 || address_is_loopback(&theirs) || address_same_host(&theirs, &seen))
			continue;
		if (!address_same_host(&ours, &connection->seen_from) && !dialback_observed(links->quic, peer, &seen))
			return LINKS_SEEN_ONCE;
		*out = seen;
		return address_same_host(&ours, &seen) ? LINKS_SEEN : LINKS_SEEN_TRANSLATED;
	}
	return LINKS_UNSEEN;
}

void links_review_paths(struct links *links)
{
	if (!links->shut)
		quic_review_paths(links->quic);
}

static void connect_link(struct links *links, enum protocol protocol, link_id id, const struct dial *dial, bool is_direct)
{
	struct connection *connection = NULL;

	ASSERT(id % 2 == 0 && !number_table_get(&links->table, id));
	if (links->shut)
		return;
	struct net_link *link = links_link_new(links, protocol, id);
	link->is_direct = is_direct;
	/* At a bare address the peer is unknown until it answers. */
	if (!id_is_zero(&dial->peer))
		connection = links_connection_preferred(links, protocol, &dial->peer);
	if (!connection && dial->shares)
		connection = links_connection_share(links, &dial->peer);
	if (connection && is_direct && relay_carries(connection->quic))
		connection = NULL;
	if (connection)
		links_link_attach(link, connection);
	else
		links_dial_join(link, dial);
}

void links_connect(struct links *links, enum protocol protocol, link_id id, const struct dial *dial)
{
	connect_link(links, protocol, id, dial, false);
}

void links_connect_direct(struct links *links, enum protocol protocol, link_id id, const struct dial *dial)
{
	connect_link(links, protocol, id, dial, true);
}

static void keep_early(struct net_link *link, struct blob *message)
{
	link->early = memory_grow(link->early, &link->early_capacity, link->early_count + 1, sizeof *link->early);
	link->early[link->early_count++] = message;
}

void links_send(struct links *links, link_id id, struct blob *message)
{
	struct net_link *link = number_table_get(&links->table, id);

	ASSERT(blob_size(message) > 0);
	if (link)
		intake_answered(&link->turn);
	if (!link || link->closed || (link->stream && quic_stream_is_finishing(link->stream)))
		blob_drop(message);
	else if (link->stream)
		quic_stream_send(link->stream, message);
	else
		keep_early(link, message);
}

void links_consumed(struct links *links, link_id id, size_t bytes)
{
	struct net_link *link = number_table_get(&links->table, id);

	if (link)
		links_link_consumed(link, bytes);
}

void links_allow_growth(struct links *links, link_id id)
{
	struct net_link *link = number_table_get(&links->table, id);

	if (link && link->stream)
		quic_stream_allow_growth(link->stream);
}

struct links_queue links_send_queue(const struct links *links, link_id id)
{
	const struct net_link *link = number_table_get(&links->table, id);

	if (!link || !link->stream)
		return (struct links_queue){};
	return (struct links_queue){quic_stream_waiting(link->stream), quic_stream_awaits_credit(link->stream)};
}

void links_close(struct links *links, link_id id, enum error reason)
{
	struct net_link *link = number_table_get(&links->table, id);

	if (!link)
		return;
	/* If nothing was sent and there is no stream yet, there is nothing to finish, and we only abandon the dial. */
	if (reason == OK && (link->stream || link->early_count > 0)) {
		link->closed = true;
		links_link_finish(link);
		return;
	}
	link->muted = true;
	if (link->attempt)
		links_dial_leave(link);
	links_link_reset(link, reason);
}

void links_flush(struct links *links)
{
	bool told = false;

	/* Inside a callback there is nothing to do: what the callback sends is written in the next turn of the loop. */
	if (links->flushing || links->delivering || links->shut)
		return;
	links->flushing = true;
	for (int i = 0; i < ROUNDS_A_FLUSH && !links->shut && (i == 0 || links_has_news(links)); i++) {
		told |= links_deliver(links);
		/* Whoever received an event may act on it after this call, so the loop must run again before it blocks. */
		quic_flush(links->quic, told);
	}
	links->flushing = false;
}

static enum way way_of(const struct connection *connection)
{
	const struct address remote = quic_remote(connection->quic), named = relay_advertised(&remote);

	if (remote.detour == 0)
		return WAY_DIRECT;
	return address_is_through(&named) ? WAY_RELAYED : WAY_PIPED;
}

static bool is_heard_later(const struct connection *connection, const struct connection *last)
{
	return connection->proven && (!last || quic_heard_at(connection->quic) > quic_heard_at(last->quic));
}

static const struct connection *last_heard(const struct links *links, const struct id *peer)
{
	const struct connection *last = NULL;

	LIST_EACH_OF(const struct connection, connection, node, &links->connections)
		if (id_equal(&connection->peer, peer) && is_heard_later(connection, last))
			last = connection;
	return last;
}

void links_index_by_peer(const struct links *links, struct id_table *out)
{
	LIST_EACH_OF(struct connection, connection, node, &links->connections)
		if (is_heard_later(connection, id_table_get(out, &connection->peer)))
			id_table_put(out, &connection->peer, connection);
}

struct links_path links_path_to(const struct links *links, const struct id_table *index, const struct id *peer)
{
	const struct connection *last = index ? id_table_get(index, peer) : last_heard(links, peer);
	struct links_path path = {.way = last ? way_of(last) : WAY_NONE, .rtt_us = last ? quic_rtt_us(last->quic) : 0};
	struct address remote = {.port = 0};

	if (path.way == WAY_RELAYED)
		remote = quic_remote(last->quic);
	path.relay = relay_advertised(&remote);
	return path;
}

const struct udp_counters *links_traffic(const struct links *links)
{
	return quic_traffic(links->quic);
}

struct id links_pinned_peer(const struct links *links)
{
	return links->pinned;
}

uint64_t links_handshakes(const struct links *links)
{
	return links->handshakes;
}

/*
 * The peer has our entry, or will in a moment, and there is no link yet on which a goodbye could follow it. As the dialer we
 * get one with the peer's hello; as the acceptor when ours has arrived, for then the peer opens what it dialled for.
 */
static bool is_introducing(const struct connection *connection)
{
	if (!connection->presented)
		return false;
	return !connection->proven || (connection->hello.stream && quic_stream_is_busy(connection->hello.stream));
}

bool links_busy(const struct links *links)
{
	LIST_EACH_OF(const struct connection, connection, node, &links->connections) {
		if (is_introducing(connection))
			return true;
		LIST_EACH_OF(const struct net_link, link, node, &connection->open)
			if (link->stream && quic_stream_is_busy(link->stream))
				return true;
	}
	return false;
}

msec links_stream_probe_timeout(const struct links *links)
{
	msec longest = 0;

	LIST_EACH_OF(const struct connection, connection, node, &links->connections)
		if (connection->proven && connection->quic && connection->protocol == PROTOCOL_STREAMS)
			longest = msec_max(longest, (msec)(quic_probe_timeout(connection->quic) / NSEC_PER_MSEC));
	return longest;
}

void links_shut(struct links *links)
{
	enum error reason = links->hello.size > 0 ? ERROR_GRACEFUL : OK;

	ASSERT(!links->shut);
	links->shut = true;   /* first of all: from here on no callback is made */
	while (!list_is_empty(&links->attempts))
		links_dial_abandon(LIST_OF(links->attempts.next, struct attempt, node), reason);
	while (!list_is_empty(&links->connections))
		links_connection_end(LIST_OF(links->connections.next, struct connection, node), reason);
	quic_flush(links->quic, false);
	quic_shut(links->quic);
	links_deliver(links);   /* no callbacks any more: this only releases the events */
}

bool links_closed(const struct links *links)
{
	return links->shut && quic_closed(links->quic);
}

void links_free(struct links *links)
{
	if (!links)
		return;
	ASSERT(links_closed(links) && links->table.count == 0 && queue_is_empty(&links->events));
	quic_free(links->quic);
	links_dial_fini(links);
	memory_wipe(&links->keys, sizeof links->keys);
	number_table_fini(&links->table);
	buffer_fini(&links->hello);
	queue_fini(&links->events);
	memory_free(links);
}
