/*
 * links_link.c - one stream as a sequence of messages.
 *
 * Credit. The peer may send WINDOW_LINK bytes beyond what we credited, or more after links_allow_growth. We give credit when
 * the reader is done with a message, so memory is bounded by the slowest reader. Two things complicate this:
 *
 *   - Credit counts stream bytes, readers count body bytes. For the messages that the reader has not consumed we keep
 *     both sums, `held` body bytes and `owed` credit. When the reader consumes a part of `held`, we credit the same
 *     part of `owed`.
 *   - A message larger than the window could never arrive as a whole. So a message larger than half a window is credited
 *     while it arrives ("prepaid"), and those bytes are not owed later. We do this only while the reader holds at most half
 *     a window of earlier messages; otherwise large messages would keep arriving however slow the reader is. Memory is
 *     then bounded by one frame of the largest size and a window.
 *
 * A node with many connections also puts a gate on the streams of its clients (quic_stream_has_gate). The gate moves with the
 * received bytes, and stops while a large message waits for its turn (intake.h).
 *
 * The first byte of a link names its protocol, so one connection can carry all protocols.
 */
#include "io/links/links.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/links/links_internal.h"

#define PREPAY_ABOVE (WINDOW_LINK / 2)
#define PREPAY_HELD_MAX (WINDOW_LINK / 2)

static size_t frame_max(const struct net_link *link)
{
	const struct links_options *options = &link->links->options;
	bool is_asked = link->id % 2 == 1;   /* a peer opened it */

	if (link->protocol == PROTOCOL_STREAMS && is_asked && options->stream_asked_max > 0)
		return options->stream_asked_max;
	if (link->protocol == PROTOCOL_STREAMS && options->stream_frame_max > 0)
		return options->stream_frame_max;
	return protocol_frame_max(link->protocol);
}

static size_t first_max(const struct net_link *link)
{
	size_t most = protocol_first_max(link->protocol);

	return most < protocol_frame_max(link->protocol) ? most : frame_max(link);
}

struct net_link *links_link_new(struct links *links, enum protocol protocol, link_id id)
{
	struct net_link *link = memory_new(sizeof *link);

	*link = (struct net_link){.links = links, .protocol = protocol, .id = id};
	list_init(&link->node);
	list_init(&link->acked_node);
	frame_reader_init(&link->reader, first_max(link));
	number_table_put(&links->table, id, link);
	return link;
}

void links_link_init_hello(struct connection *connection)
{
	struct net_link *link = &connection->hello;

	*link = (struct net_link){
		.links = connection->links,
		.connection = connection,
		.protocol = connection->protocol,
		.is_hello = true,
	};
	list_init(&link->node);
	list_init(&link->acked_node);
	frame_reader_init(&link->reader, FRAME_HELLO_MAX);
}

static void adopt(struct net_link *link, struct quic_stream *stream)
{
	link->stream = stream;
	quic_stream_set_owner(stream, link);
	list_append(&link->connection->open, &link->node);
	timers_cancel(quic_timers(link->links->quic), &link->connection->idle);
	if (!link->is_unnamed)
		links_push(link->links, &(struct links_event){.kind = EVENT_LINKED, .link = link});
}

static bool open_stream(struct net_link *link)
{
	struct quic_stream *stream = quic_stream_open(link->connection->quic);

	if (!stream)
		return false;
	list_remove(&link->node);
	adopt(link, stream);
	quic_stream_send_raw(stream, bytes_of(&(uint8_t){(uint8_t)link->protocol}, 1));
	for (size_t i = 0; i < link->early_count; i++)
		quic_stream_send(stream, link->early[i]);
	link->early_count = 0;
	if (link->closed)
		quic_stream_finish(stream);
	return true;
}

/* There is no new connection that would be told. */
static void tell_shared(const struct net_link *link)
{
	char peer[ID_SHORT_SIZE];

	id_format_short(&link->connection->peer, peer);
	LINKS_LOG(link->links, LOG_DEBUG, "shared peer=%s alpn=%s", peer, protocol_alpn(link->protocol));
}

void links_link_attach(struct net_link *link, struct connection *connection)
{
	ASSERT(connection->proven && !connection->ended && !link->stream && !link->ended);
	list_remove(&link->node);
	link->attempt = NULL;
	link->connection = connection;
	if (link->protocol != connection->protocol)
		tell_shared(link);
	list_append(&connection->queued, &link->node);
	links_link_attach_queued(connection);
}

void links_link_attach_queued(struct connection *connection)
{
	while (!list_is_empty(&connection->queued))
		if (!open_stream(LIST_OF(connection->queued.next, struct net_link, node)))
			return;
}

static void fault(struct connection *connection, enum error reason)
{
	connection->faulted = true;
	links_push(connection->links,
		&(struct links_event){.kind = EVENT_FAULT, .connection = connection, .reason = reason});
}

static void move_gate(void *self)
{
	struct net_link *link = self;
	struct frame_reader *reader = &link->reader;

	if (link->turn.intake && intake_may_read(&link->turn, links_now(link->links), reader) && link->stream)
		quic_stream_move_gate(link->stream, reader->body ? reader->body_size - blob_size(reader->body) : 0);
}

void links_link_accept(struct connection *connection, struct quic_stream *stream)
{
	struct links *links = connection->links;

	if (!connection->proven) {
		/* A dialer's first stream carries its hello. ngtcp2 already holds the peer to that one stream. */
		if (connection->dialled || connection->hello.stream) {
			fault(connection, ERROR_MALFORMED);
			return;
		}
		connection->hello.stream = stream;
		quic_stream_set_owner(stream, &connection->hello);
		quic_stream_remove_gate(stream);
		return;
	}
	struct net_link *link = links_link_new(links, connection->protocol, links->next_odd);
	links->next_odd += 2;
	link->connection = connection;
	link->is_unnamed = true;
	if (connection->is_guest && links->options.intake && quic_stream_has_gate(stream))
		intake_turn_init(&link->turn, links->options.intake, move_gate, link);
	else
		quic_stream_remove_gate(stream);
	link->turn.id = link->id;
	adopt(link, stream);
}

static void credit(struct net_link *link, uint64_t bytes)
{
	if (link->stream && bytes > 0)
		quic_stream_credit(link->stream, bytes);
}

static void prepay(struct net_link *link)
{
	if (link->reader.body_size <= PREPAY_ABOVE || frame_reader_is_idle(&link->reader) || link->held > PREPAY_HELD_MAX)
		return;
	credit(link, link->frame_bytes - link->frame_prepaid);
	link->frame_prepaid = link->frame_bytes;
}

/* Called when a body is complete. */
static void complete(struct net_link *link, struct blob *body)
{
	struct connection *connection = link->connection;

	if (link->is_hello && link->held > 0) {
		credit(link, link->frame_bytes);
		link->frame_bytes = 0;
		links_push(link->links, &(struct links_event){.kind = EVENT_POLICY, .connection = connection, .message = body});
		return;
	}
	intake_received(&link->turn);
	link->held += blob_size(body);
	link->owed += link->frame_bytes - link->frame_prepaid;
	link->frame_bytes = link->frame_prepaid = 0;
	if (link->is_hello) {
		link->reader.body_max = ACCESS_POLICY_MAX;
		links_push(link->links,
			&(struct links_event){.kind = EVENT_HELLO, .connection = connection, .message = body});
		return;
	}
	if (!protocol_keeps_first_max(link->protocol, blob_bytes(body)))
		link->reader.body_max = frame_max(link);
	links_push(link->links, &(struct links_event){.kind = EVENT_RECEIVED, .link = link, .message = body});
}

/* Takes the first byte. */
static void hear_name(struct net_link *link, struct bytes *data)
{
	uint8_t name = data->data[0];

	if (name >= PROTOCOL_COUNT) {
		fault(link->connection, ERROR_MALFORMED);
		return;
	}
	*data = bytes_of(data->data + 1, data->size - 1);
	credit(link, 1);
	link->is_unnamed = false;
	link->protocol = (enum protocol)name;
	link->reader.body_max = first_max(link);
	links_push(link->links, &(struct links_event){.kind = EVENT_LINKED, .link = link});
}

/* Only policies may follow a hello. A dialer may receive one before it has processed the acceptor's hello. */
static bool expects_policies(const struct connection *connection)
{
	if (connection->proven)
		return peer_access_shares_ca(&connection->admission);
	return connection->dialled && connection->admission.access;
}

void links_link_take(struct net_link *link, struct bytes data, bool last)
{
	struct connection *connection = link->connection;

	link->heard = link->heard || data.size > 0;
	if (link->is_unnamed && data.size > 0 && !connection->faulted)
		hear_name(link, &data);
	while (data.size > 0 && !connection->faulted) {
		struct blob *body;
		size_t before = data.size;
		if (link->is_hello && link->held > 0 && !expects_policies(connection)) {
			fault(connection, ERROR_MALFORMED);
			return;
		}
		enum error error = frame_reader_take(&link->reader, &data, &body);
		if (error != OK) {
			fault(connection, error);
			return;
		}
		link->frame_bytes += before - data.size;
		if (body)
			complete(link, body);
		else
			prepay(link);
	}
	move_gate(link);
	if (!last || connection->faulted)
		return;
	if (link->is_unnamed || !frame_reader_is_idle(&link->reader) || (link->is_hello && link->held == 0))
		fault(connection, ERROR_MALFORMED);
	else if (!link->is_hello)
		links_push(link->links, &(struct links_event){.kind = EVENT_PEER_FINISHED, .link = link});
}

void links_link_consumed(struct net_link *link, size_t bytes)
{
	ASSERT(bytes <= link->held);
	if (bytes == 0)
		return;
	/* Both are below the sum of a window and a largest frame, so the product cannot overflow. */
	uint64_t part = bytes == link->held ? link->owed : link->owed * bytes / link->held;
	link->held -= bytes;
	link->owed -= part;
	credit(link, part);
	prepay(link);
}

void links_link_finish(struct net_link *link)
{
	if (link->stream && quic_stream_is_hollow(link->stream))
		links_link_reset(link, OK);
	else if (link->stream)
		quic_stream_finish(link->stream);
}

void links_link_peer_finished(struct net_link *link)
{
	link->peer_finished = true;
	links_link_finish(link);
}

bool links_link_is_through(const struct net_link *link)
{
	return link->peer_finished && link->stream && quic_stream_is_finishing(link->stream) &&
	       !quic_stream_is_busy(link->stream);
}

void links_link_end(struct net_link *link, enum error reason)
{
	struct connection *connection = link->connection;

	ASSERT(!link->is_hello);
	if (link->ended)
		return;
	link->ended = true;
	intake_turn_fini(&link->turn);
	link->stream = NULL;
	list_remove(&link->node);
	number_table_remove(&link->links->table, link->id);
	/* Other links may now use what this link took of the connection's window. */
	if (connection && connection->quic) {
		quic_credit(connection->quic, link->owed + link->frame_bytes - link->frame_prepaid);
		links_connection_check_idle(connection);
	}
	links_push(link->links, &(struct links_event){.kind = EVENT_UNLINKED, .link = link, .reason = reason});
}

void links_link_free(struct net_link *link)
{
	list_remove(&link->node);
	list_remove(&link->acked_node);
	intake_turn_fini(&link->turn);
	frame_reader_fini(&link->reader);
	for (size_t i = 0; i < link->early_count; i++)
		blob_drop(link->early[i]);
	memory_free(link->early);
	memory_free(link);
}

void links_link_reset(struct net_link *link, enum error reason)
{
	if (link->stream)
		quic_stream_reset(link->stream, error_close_code(reason));
	links_link_end(link, reason);
}
