/*
 * unix_links.c - see unix_links.h. The handshake is in unix_handshake.h.
 *
 * Flow control relies on the socket: a side with more than a window of unconsumed messages stops reading, which blocks the
 * sender. A node also stops reading while a large message waits for its turn (intake.h).
 */
#include "io/links/unix_links.h"

#include <string.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/list.h"
#include "core/base/memory.h"
#include "core/base/table.h"
#include "io/links/intake.h"
#include "io/links/unix_handshake.h"
#include "io/keys/key.h"
#include "core/wire/frame.h"
#include "core/wire/limits.h"

#define READ_SIZE 16384
#define BACKLOG 128
#define PENDING_MAX 64                    /* unfinished handshakes; beyond this, the oldest is closed */
#define UNIX_LINKS_MAX 1024
#define FIRST_ID ((link_id)1 << 62 | 1)   /* odd, like all inbound links; outside the range of links.c */

struct unix_link {
	struct unix_links *links;
	uv_pipe_t pipe;
	struct list node;          /* in links->open or links->pending */
	link_id id;
	enum protocol protocol;
	struct id peer;
	struct id nonce;           /* the one that we sent as the node */
	struct unix_session session;
	struct frame_reader reader;
	struct intake_turn turn;
	size_t unconsumed;         /* message bytes */
	uint64_t rtt_us;           /* 0: an inbound link */
	struct address at;         /* address of the dialled node */
	bool is_open, is_paused;
	bool end_sent;
	bool end_received;
	bool is_new, is_aborted;   /* a callback is pending */
	bool is_closed;            /* no more callbacks follow */
	enum error reason;         /* for the abort */
};

struct unix_links {
	struct unix_links_options options;
	struct unix_identity self;
	struct unix_recent recent;
	uv_pipe_t listener;
	struct list open, pending;
	size_t open_count, pending_count;
	size_t handles;              /* libuv handles not yet closed */
	struct number_table table;   /* link_id -> struct unix_link, for open links */
	link_id next;
	bool is_disabled;            /* a handshake timed out; all later dials use QUIC */
	bool has_events;             /* a link is new or aborted */
	bool is_shut;
	char piece[];                /* READ_SIZE bytes, not cleared: short commands touch only the first page */
};

struct unix_write {
	uv_write_t request;
	struct blob *body;
	uint8_t head[FRAME_PREFIX_SIZE + 1];
};

static msec now_of(const struct unix_links *links)
{
	return (msec)uv_now(links->options.loop);
}

/* ---- closing ---- */

static void free_when_closed(struct unix_links *links)
{
	if (!links->is_shut || links->handles > 0)
		return;
	number_table_fini(&links->table);
	memory_wipe(&links->self.keys, sizeof links->self.keys);
	memory_wipe(&links->recent, sizeof links->recent);
	memory_free(links);
}

static void on_link_closed(uv_handle_t *handle)
{
	struct unix_link *link = handle->data;
	struct unix_links *links = link->links;

	frame_reader_fini(&link->reader);
	buffer_fini(&link->session.entry);
	memory_wipe(link, sizeof *link);
	memory_free(link);
	links->handles--;
	free_when_closed(links);
}

static void close_link(struct unix_link *link, enum error reason)
{
	struct unix_links *links = link->links;

	if (link->is_closed)
		return;
	link->is_closed = true;
	intake_turn_fini(&link->turn);
	list_remove(&link->node);
	*(link->is_open ? &links->open_count : &links->pending_count) -= 1;
	number_table_remove(&links->table, link->id);
	uv_close((uv_handle_t *)&link->pipe, on_link_closed);
	if (link->is_open && !links->is_shut)
		links->options.ops->unlinked(links->options.self, link->protocol, link->id, reason);
}

/* Closes the link once both sides have sent UNIX_FRAME_END and the write queue is empty. */
static void close_if_drained(struct unix_link *link)
{
	if (link->end_sent && link->end_received && uv_stream_get_write_queue_size((uv_stream_t *)&link->pipe) == 0)
		close_link(link, OK);
}

/* ---- sending ---- */

static void on_written(uv_write_t *request, int status)
{
	struct unix_write *write = (struct unix_write *)(void *)request;
	struct unix_link *link = request->handle->data;
	const struct unix_links_options *options = &link->links->options;

	if (status == 0 && !link->is_closed && write->head[FRAME_PREFIX_SIZE] == UNIX_FRAME_MESSAGE)
		options->ops->sent(options->self, link->protocol, link->id, blob_size(write->body));
	blob_drop(write->body);
	memory_free(write);
	if (!link->is_closed)
		close_if_drained(link);
}

static void send_frame(struct unix_link *link, enum unix_frame_type what, struct blob *body)
{
	struct unix_write *write = memory_new(sizeof *write);
	struct bytes bytes = blob_bytes(body);
	uv_buf_t parts[] = {uv_buf_init((char *)write->head, sizeof write->head),
		uv_buf_init((char *)(uintptr_t)bytes.data, (unsigned)bytes.size)};   /* libuv does not change them */

	bytes_put_be32(write->head, (uint32_t)(bytes.size + 1));
	write->head[FRAME_PREFIX_SIZE] = (uint8_t)what;
	write->body = body;
	if (uv_write(&write->request, (uv_stream_t *)&link->pipe, parts, 2, on_written) == 0)
		return;
	blob_drop(body);
	memory_free(write);
}

static void send_end(struct unix_link *link, enum error reason)
{
	struct blob *code = blob_new(0, sizeof(uint64_t));

	bytes_put_be64(code->data, error_close_code(reason));
	code->end = sizeof(uint64_t);
	link->end_sent = true;
	send_frame(link, UNIX_FRAME_END, code);
}

static void abort_link(struct unix_link *link, enum error reason)
{
	link->is_aborted = link->links->has_events = true;
	link->reason = reason;
}

/* ---- access control ---- */

static void report_check(const struct unix_links *links, const struct id *peer, const struct unix_session *session,
	bool is_client)
{
	const struct peer_check check = {.peer = *peer,
		.is_client = is_client,
		.proven = &session->admission.proven,
		.outcome = session->decision};

	if (session->is_decided && links->options.on_peer_check)
		links->options.on_peer_check(links->options.self, &check);
}

/* Aborts the link if the current policies refuse its peer. Returns whether the link may still deliver. */
static bool confirm_access(struct unix_link *link)
{
	if (link->is_aborted)
		return false;
	link->session.decision = peer_access_review(&link->session.admission);
	if (link->session.decision == OK)
		return true;
	report_check(link->links, &link->peer, &link->session, link->rtt_us == 0);
	if (!link->end_sent)
		send_end(link, link->session.decision);
	abort_link(link, link->session.decision);
	return false;
}

void unix_links_review_access(struct unix_links *links)
{
	if (!links)
		return;
	LIST_EACH_OF (struct unix_link, link, node, &links->open) {
		struct blob *policy;

		if (!confirm_access(link) || link->end_sent)
			continue;
		while ((policy = peer_access_next_policy(&link->session.admission)) != NULL)
			send_frame(link, UNIX_FRAME_POLICY, policy);
	}
}

void unix_links_report_peers(const struct unix_links *links)
{
	if (!links)
		return;
	LIST_EACH_OF (const struct unix_link, link, node, &links->open)
		if (link->session.decision == OK)
			report_check(links, &link->peer, &link->session, link->rtt_us == 0);
}

/* ---- receiving ---- */

static size_t frame_max(const struct unix_link *link, bool is_first)
{
	return 1 + (is_first ? protocol_first_max(link->protocol) : protocol_frame_max(link->protocol));
}

/* Streams are long-lived, and their producers and consumers are full nodes. */
static bool is_client_protocol(enum protocol protocol)
{
	return protocol == PROTOCOL_CATALOG_SYNC || protocol == PROTOCOL_GROUPS || protocol == PROTOCOL_REPORT;
}

static void add(struct unix_link *link)
{
	struct unix_links *links = link->links;
	char peer[ID_SHORT_SIZE];

	id_format_short(&link->peer, peer);
	log_event(links->options.log, LOG_DEBUG, now_of(links), "host", "open peer=%s alpn=%s dialled=%d", peer,
		protocol_alpn(link->protocol), link->rtt_us > 0);
	link->is_open = true;
	frame_reader_init(&link->reader, frame_max(link, true));
	number_table_put(&links->table, link->id, link);
	list_append(&links->open, &link->node);
	links->open_count++;
}

static void notify_linked(const struct unix_link *link)
{
	const struct unix_links_options *options = &link->links->options;
	struct link opened = {.id = link->id,
		.peer = link->peer,
		.binding = id_derive(&link->session.secret, bytes_of_text("binding")),
		.certificate = link->session.admission.proven.certificate};

	options->ops->linked(options->self, link->protocol, &opened);
}

/* A request does not name the handshake that it resumes. Its proof matches only with the secret of that handshake. */
static enum error verify_request(struct unix_link *link, const struct unix_request *request)
{
	struct unix_links *links = link->links;

	for (size_t at = 0; unix_handshake_resume(&links->recent, now_of(links), &request->peer, &at, &link->session);) {
		enum error error = unix_handshake_accept(&links->self, &link->nonce, request, &link->session);
		if (error != ERROR_DIFFERENT_NETWORK)
			return error;
		buffer_fini(&link->session.entry);
	}
	link->session = (struct unix_session){.admission.access = links->options.access};
	return unix_handshake_accept(&links->self, &link->nonce, request, &link->session);
}

static void resume_reading(void *self);

/* A client that is rejected here falls back to QUIC, which reports the reason. */
static enum error on_request(struct unix_link *link, struct bytes frame)
{
	struct unix_links *links = link->links;
	const struct unix_links_options *options = &links->options;
	struct unix_request request;
	struct unix_session *session = &link->session;
	enum error error = unix_handshake_decode(frame, &request);

	if (error != OK)
		return error;
	if (!is_client_protocol(request.protocol) || id_equal(&request.peer, &options->id) ||
		options->is_listed(options->self, &request.peer))
		return ERROR_NOT_ALLOWED;
	error = verify_request(link, &request);
	report_check(links, &request.peer, session, session->entry.size == 0);
	if (error == OK && session->entry.size > 0)
		error = ERROR_NOT_ALLOWED;
	if (error != OK)
		return error;
	list_remove(&link->node);
	links->pending_count--;
	link->protocol = request.protocol;
	link->peer = request.peer;
	link->id = links->next;
	links->next += 2;
	intake_turn_init(&link->turn, options->intake, resume_reading, link);
	link->turn.id = link->id;
	add(link);
	send_frame(link, UNIX_FRAME_HELLO, unix_handshake_hello(&links->self, session, HELLO_ACCEPTOR));
	unix_handshake_remember(&links->recent, now_of(links), &link->peer, session);
	notify_linked(link);
	return OK;
}

static void on_end(struct unix_link *link, struct bytes code)
{
	enum error reason = code.size == sizeof(uint64_t) ? error_from_close_code(bytes_get_be64(code.data)) : ERROR_MALFORMED;

	if (reason != OK) {
		close_link(link, reason);
		return;
	}
	link->end_received = true;
	if (!link->end_sent)
		send_end(link, OK);
	close_if_drained(link);
}

static void consume(struct unix_link *link, size_t bytes)
{
	ASSERT(bytes <= link->unconsumed);
	link->unconsumed -= bytes;
}

static enum error on_message(struct unix_link *link, struct blob *message)
{
	const struct unix_links_options *options = &link->links->options;
	size_t size = blob_size(message);
	enum error error;

	if (size == 0)
		return ERROR_MALFORMED;
	if (!protocol_keeps_first_max(link->protocol, blob_bytes(message)))
		link->reader.body_max = frame_max(link, false);
	link->unconsumed += size;
	error = options->ops->received(options->self, link->protocol, link->id, message);
	if (error == OK && options->credit_at_once(options->self, link->protocol))
		consume(link, size);
	return error;
}

static enum error on_frame(struct unix_link *link, struct blob *body)
{
	enum unix_frame_type what = (enum unix_frame_type)body->data[body->start];

	if (!link->is_open)
		return on_request(link, blob_bytes(body));
	intake_received(&link->turn);
	body->start++;
	if (what == UNIX_FRAME_MESSAGE)
		return confirm_access(link) ? on_message(link, body) : OK;
	if (what == UNIX_FRAME_POLICY)
		return peer_access_receive_policy(&link->session.admission, blob_bytes(body));
	if (what != UNIX_FRAME_END)
		return ERROR_MALFORMED;
	on_end(link, blob_bytes(body));
	return OK;
}

static void on_alloc(uv_handle_t *handle, size_t wanted, uv_buf_t *out)
{
	struct unix_link *link = handle->data;

	(void)wanted;
	*out = uv_buf_init(link->links->piece, READ_SIZE);
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *room);

/* Pauses reading while the owner has more than a window of unconsumed bytes, or while the link waits for its turn. */
static void apply_backpressure(struct unix_link *link)
{
	bool should_pause = !intake_may_read(&link->turn, now_of(link->links), &link->reader) || link->unconsumed > WINDOW_LINK;

	if (link->is_closed || should_pause == link->is_paused)
		return;
	link->is_paused = should_pause;
	if (should_pause)
		uv_read_stop((uv_stream_t *)&link->pipe);
	else
		uv_read_start((uv_stream_t *)&link->pipe, on_alloc, on_read);
}

static void resume_reading(void *self)
{
	apply_backpressure(self);
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *room)
{
	struct unix_link *link = stream->data;
	struct bytes piece = bytes_of(room->base, size > 0 ? (size_t)size : 0);
	struct blob *body = NULL;

	/* A client may disconnect when it has its replies. A node that disconnects without UNIX_FRAME_END has died. */
	if (size < 0)
		close_link(link, link->rtt_us > 0 && !link->end_sent ? ERROR_REFUSED : OK);
	while (piece.size > 0 && !link->is_closed) {
		enum error error = frame_reader_take(&link->reader, &piece, &body);

		if (error == OK && body)
			error = on_frame(link, body);
		blob_drop(body);
		if (error == OK)
			continue;
		if (link->is_open && !link->is_closed)
			send_end(link, error);
		close_link(link, error);
	}
	apply_backpressure(link);
}

/* ---- opening ---- */

static struct unix_link *link_new(struct unix_links *links)
{
	struct unix_link *link = memory_new(sizeof *link);

	link->links = links;
	list_init(&link->node);
	uv_pipe_init(links->options.loop, &link->pipe, 0);
	link->pipe.data = link;
	links->handles++;
	return link;
}

static bool send_nonce(struct unix_link *link)
{
	int fd;

	return link->links->open_count < UNIX_LINKS_MAX && uv_fileno((uv_handle_t *)&link->pipe, &fd) == 0 &&
		unix_handshake_is_same_user(fd) &&
		send(fd, &link->nonce, sizeof link->nonce, MSG_NOSIGNAL | MSG_DONTWAIT) == (ssize_t)sizeof link->nonce;
}

static void on_connection(uv_stream_t *listener, int status)
{
	struct unix_links *links = listener->data;
	struct unix_link *link;

	if (status != 0)
		return;
	if (links->pending_count == PENDING_MAX)
		close_link(LIST_OF(links->pending.next, struct unix_link, node), ERROR_NO_ANSWER);
	link = link_new(links);
	list_append(&links->pending, &link->node);
	links->pending_count++;
	frame_reader_init(&link->reader, FRAME_HELLO_MAX);
	key_entropy(&link->nonce, sizeof link->nonce);
	if (uv_accept(listener, (uv_stream_t *)&link->pipe) != 0 || !send_nonce(link) ||
		uv_read_start((uv_stream_t *)&link->pipe, on_alloc, on_read) != 0)
		close_link(link, ERROR_NOT_ALLOWED);
}

struct unix_links *unix_links_open(const struct unix_links_options *options)
{
	struct unix_links *links = memory_resize(NULL, sizeof *links + READ_SIZE);

	memset(links, 0, sizeof *links);
	links->options = *options;
	if (options->handshake_timeout == 0)
		links->options.handshake_timeout = UNIX_HANDSHAKE_TIMEOUT;
	links->self = (struct unix_identity){.keys = hello_keys(&options->network),
		.id = options->id,
		.entry = options->entry,
		.lookup = options->lookup};
	links->next = FIRST_ID;
	list_init(&links->open);
	list_init(&links->pending);
	return links;
}

static void on_listener_closed(uv_handle_t *handle)
{
	struct unix_links *links = handle->data;

	links->handles--;
	free_when_closed(links);
}

void unix_links_listen(struct unix_links *links)
{
	struct sockaddr_un name;
	socklen_t size = unix_handshake_address(&links->options.network, &links->options.id, &name);
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return;
	if (bind(fd, (const struct sockaddr *)&name, size) != 0) {
		close(fd);   /* another process has our key */
		return;
	}
	uv_pipe_init(links->options.loop, &links->listener, 0);
	links->listener.data = links;
	links->handles++;
	if (uv_pipe_open(&links->listener, fd) != 0)
		close(fd);
	else if (uv_listen((uv_stream_t *)&links->listener, BACKLOG, on_connection) == 0)
		return;
	uv_close((uv_handle_t *)&links->listener, on_listener_closed);
}

void unix_links_close(struct unix_links *links)
{
	if (!links)
		return;
	links->is_shut = true;
	while (!list_is_empty(&links->open)) {
		struct unix_link *link = LIST_OF(links->open.next, struct unix_link, node);

		if (link->rtt_us == 0 && !link->end_sent)
			send_end(link, ERROR_GRACEFUL);   /* otherwise the client would assume a crash */
		close_link(link, OK);
	}
	while (!list_is_empty(&links->pending))
		close_link(LIST_OF(links->pending.next, struct unix_link, node), OK);
	if (links->listener.data && !uv_is_closing((uv_handle_t *)&links->listener))
		uv_close((uv_handle_t *)&links->listener, on_listener_closed);
	free_when_closed(links);
}

/* ---- link operations ---- */

bool unix_links_connect(struct unix_links *links, enum protocol protocol, link_id id, const struct dial *dial)
{
	struct unix_target target = {.protocol = protocol, .peer = dial->peer};
	uint64_t begun = uv_hrtime(), took;
	struct unix_session session = {.is_decided = false};
	struct unix_link *link;
	int fd = -1;

	if (!links || links->is_disabled || !is_client_protocol(protocol) || id_is_zero(&dial->peer))
		return false;
	target.network = links->options.network;
	target.timeout = links->options.handshake_timeout;
	const uint64_t timeout_ns = (uint64_t)target.timeout * 1000000;
	if (unix_handshake_resume(&links->recent, now_of(links), &dial->peer, &(size_t){0}, &session))
		fd = unix_handshake_dial(&links->self, &target, &session);
	if (fd < 0 && uv_hrtime() - begun < timeout_ns) {
		buffer_fini(&session.entry);
		session = (struct unix_session){.admission.access = links->options.access};
		fd = unix_handshake_dial(&links->self, &target, &session);
	}
	took = uv_hrtime() - begun;
	report_check(links, &dial->peer, &session, false);
	if (fd < 0) {
		links->is_disabled = took >= timeout_ns;
		buffer_fini(&session.entry);
		return false;
	}
	unix_handshake_remember(&links->recent, now_of(links), &dial->peer, &session);
	link = link_new(links);
	link->id = id;
	link->protocol = protocol;
	link->peer = dial->peer;
	link->session = session;
	link->rtt_us = 1 + took / 2000;   /* two round trips */
	link->at = dial->count > 0 ? dial->address[0] : (struct address){.port = 0};
	link->is_new = links->has_events = true;
	add(link);
	if (uv_pipe_open(&link->pipe, fd) != 0) {
		close(fd);
		abort_link(link, ERROR_SYSTEM);
	} else {
		uv_read_start((uv_stream_t *)&link->pipe, on_alloc, on_read);
	}
	return true;
}

static struct unix_link *find(const struct unix_links *links, link_id id)
{
	return links ? number_table_get(&links->table, id) : NULL;
}

bool unix_links_send(struct unix_links *links, link_id id, struct blob *message)
{
	struct unix_link *link = find(links, id);

	if (!link)
		return false;
	intake_answered(&link->turn);
	if (link->end_sent || link->is_aborted)
		blob_drop(message);
	else
		send_frame(link, UNIX_FRAME_MESSAGE, message);
	return true;
}

bool unix_links_consumed(struct unix_links *links, link_id id, size_t bytes)
{
	struct unix_link *link = find(links, id);

	if (!link)
		return false;
	consume(link, bytes);
	apply_backpressure(link);
	return true;
}

bool unix_links_end(struct unix_links *links, link_id id, enum error reason)
{
	struct unix_link *link = find(links, id);

	if (!link)
		return false;
	if (!link->end_sent)
		send_end(link, reason);
	if (reason != OK)
		abort_link(link, reason);
	return true;
}

static void notify_new(struct unix_link *link)
{
	const struct unix_links_options *options = &link->links->options;

	link->is_new = false;
	if (link->at.port != 0)
		options->ops->met(options->self, &link->peer, &link->at, buffer_bytes(&link->session.entry));
	buffer_fini(&link->session.entry);
	notify_linked(link);
}

void unix_links_flush(struct unix_links *links)
{
	if (!links || !links->has_events)
		return;
	links->has_events = false;
	LIST_EACH_OF_SAFE (struct unix_link, link, node, &links->open) {
		if (!confirm_access(link))
			close_link(link, link->reason);
		else if (link->is_new)
			notify_new(link);
	}
}

bool unix_links_busy(const struct unix_links *links)
{
	if (!links)
		return false;
	LIST_EACH (node, &links->open)
		if (uv_stream_get_write_queue_size((const uv_stream_t *)&LIST_OF(node, struct unix_link, node)->pipe) > 0)
			return true;
	return false;
}

uint64_t unix_links_rtt(const struct unix_links *links, const struct id *peer)
{
	if (!links)
		return 0;
	LIST_EACH_OF (const struct unix_link, link, node, &links->open)
		if (id_equal(&link->peer, peer))
			return link->rtt_us;
	return 0;
}
