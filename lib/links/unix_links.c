/*
 * unix_links.c - see unix_links.h. The handshake is in unix_handshake.h.
 *
 * Flow control relies on the socket: a side with more than a window of unconsumed messages stops reading, which blocks the
 * sender.
 */
#include "links/unix_links.h"

#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/list.h"
#include "base/memory.h"
#include "base/table.h"
#include "links/unix_handshake.h"
#include "keys/key.h"
#include "wire/frame.h"
#include "wire/limits.h"

#define PIECE_SIZE 16384
#define BACKLOG 128
#define STRANGERS_MAX 64         /* unfinished handshakes; beyond this, the oldest is closed */
#define GUEST_LINKS_MAX 1024
#define FIRST_ID ((link_id)1 << 62 | 1)   /* odd, like all inbound links; outside the range of links.c */

struct guest_link {
	struct guest_links *links;
	uv_pipe_t pipe;
	struct list node;            /* in links->open or links->pending */
	link_id id;
	enum protocol protocol;
	struct id peer;
	struct id secret;            /* during the handshake: the nonce that we sent */
	struct frame_reader reader;
	size_t held;                 /* message bytes */
	uint64_t rtt_us;             /* 0: an inbound link */
	struct address at;           /* address of the dialled node */
	struct buffer entry;         /* its catalog entry, kept until the met() callback */
	bool is_open, is_paused;
	bool is_finished;
	bool is_left;
	bool is_new, is_given_up;    /* a callback is pending */
	bool is_over;                /* no more callbacks follow */
	enum error reason;           /* for the abort */
};

struct guest_links {
	struct guest_links_options options;
	struct greeting_party self;
	uv_pipe_t door;
	struct list open, strangers;
	size_t open_count, stranger_count;
	size_t handles;              /* libuv handles not yet closed */
	struct number_table table;   /* link_id -> struct unix_link, for open links */
	link_id next;
	bool is_deaf;                /* a handshake timed out; all later dials use QUIC */
	bool has_news;               /* a link is new or aborted */
	bool is_shut;
	char piece[PIECE_SIZE];
};

struct guest_write {
	uv_write_t request;
	struct blob *body;
	uint8_t head[FRAME_PREFIX_SIZE + 1];
};

/* ---- closing ---- */

static void free_when_closed(struct guest_links *links)
{
	if (!links->is_shut || links->handles > 0)
		return;
	number_table_fini(&links->table);
	memory_wipe(&links->self.keys, sizeof links->self.keys);
	memory_free(links);
}

static void on_link_closed(uv_handle_t *handle)
{
	struct guest_link *link = handle->data;
	struct guest_links *links = link->links;

	frame_reader_fini(&link->reader);
	buffer_fini(&link->entry);
	memory_wipe(&link->secret, sizeof link->secret);
	memory_free(link);
	links->handles--;
	free_when_closed(links);
}

static void leave(struct guest_link *link, enum error reason)
{
	struct guest_links *links = link->links;

	if (link->is_over)
		return;
	link->is_over = true;
	list_remove(&link->node);
	*(link->is_open ? &links->open_count : &links->stranger_count) -= 1;
	number_table_remove(&links->table, link->id);
	uv_close((uv_handle_t *)&link->pipe, on_link_closed);
	if (link->is_open && !links->is_shut)
		links->options.ops->unlinked(links->options.self, link->protocol, link->id, reason);
}

/* Closes the link once both sides have sent UNIX_FRAME_END and the write queue is empty. */
static void leave_if_through(struct guest_link *link)
{
	if (link->is_finished && link->is_left && uv_stream_get_write_queue_size((uv_stream_t *)&link->pipe) == 0)
		leave(link, OK);
}

/* ---- sending ---- */

static void on_written(uv_write_t *request, int status)
{
	struct guest_write *write = (struct guest_write *)(void *)request;
	struct guest_link *link = request->handle->data;
	const struct guest_links_options *options = &link->links->options;

	if (status == 0 && !link->is_over && write->head[FRAME_PREFIX_SIZE] == SAYS_MESSAGE)
		options->ops->sent(options->self, link->protocol, link->id, blob_size(write->body));
	blob_drop(write->body);
	memory_free(write);
	if (!link->is_over)
		leave_if_through(link);
}

static void say(struct guest_link *link, enum greeting_says what, struct blob *body)
{
	struct guest_write *write = memory_new(sizeof *write);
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

static void say_end(struct guest_link *link, enum error reason)
{
	struct blob *code = blob_new(0, sizeof(uint64_t));

	bytes_put_be64(code->data, error_close_code(reason));
	code->end = sizeof(uint64_t);
	link->is_finished = true;
	say(link, SAYS_END, code);
}

/* ---- receiving ---- */

static size_t frame_max(const struct guest_link *link, bool is_first)
{
	return 1 + (is_first ? protocol_first_max(link->protocol) : protocol_frame_max(link->protocol));
}

/* Streams are long-lived, and their producers and consumers are full nodes. */
static bool is_for_guests(enum protocol protocol)
{
	return protocol == PROTOCOL_CATALOG_SYNC || protocol == PROTOCOL_GROUPS || protocol == PROTOCOL_REPORT;
}

static void add(struct guest_link *link)
{
	struct guest_links *links = link->links;
	char peer[ID_SHORT_SIZE];

	id_format_short(&link->peer, peer);
	log_event(links->options.log, LOG_DEBUG, (msec)uv_now(links->options.loop), "host", "open peer=%s alpn=%s dialled=%d",
		peer, protocol_alpn(link->protocol), link->rtt_us > 0);
	link->is_open = true;
	frame_reader_init(&link->reader, frame_max(link, true));
	number_table_put(&links->table, link->id, link);
	list_append(&links->open, &link->node);
	links->open_count++;
}

static void tell_linked(const struct guest_link *link)
{
	const struct guest_links_options *options = &link->links->options;
	struct link opened = {.id = link->id,
		.peer = link->peer,
		.binding = id_derive(&link->secret, bytes_of_text("binding"))};

	options->ops->linked(options->self, link->protocol, &opened);
}

/* A client that is rejected here falls back to QUIC, which reports the reason. */
static enum error let_in(struct guest_link *link, struct bytes frame)
{
	struct guest_links *links = link->links;
	const struct guest_links_options *options = &links->options;
	struct hello_speaker guest;
	struct greeting_opening opening;
	struct buffer entry = {0};
	enum error error = greeting_decode(frame, &opening);

	if (error != OK)
		return error;
	if (!is_for_guests(opening.protocol) || id_equal(&opening.peer, &options->id) ||
		options->is_listed(options->self, &opening.peer))
		return ERROR_NOT_ALLOWED;
	link->secret = greeting_secret(&link->secret, &opening.nonce);
	guest = greeting_speaker(&link->secret, HELLO_DIALER, &opening.peer);
	error = greeting_judge(&links->self, &guest, opening.hello, &entry);
	if (error == OK && entry.size > 0)
		error = ERROR_NOT_ALLOWED;
	buffer_fini(&entry);
	if (error != OK)
		return error;
	list_remove(&link->node);
	links->stranger_count--;
	link->protocol = opening.protocol;
	link->peer = opening.peer;
	link->id = links->next;
	links->next += 2;
	add(link);
	say(link, SAYS_HELLO, greeting_hello(&links->self, &link->secret, HELLO_ACCEPTOR));
	tell_linked(link);
	return OK;
}

static void hear_end(struct guest_link *link, struct bytes code)
{
	enum error reason = code.size == sizeof(uint64_t) ? error_from_close_code(bytes_get_be64(code.data)) : ERROR_MALFORMED;

	if (reason != OK) {
		leave(link, reason);
		return;
	}
	link->is_left = true;
	if (!link->is_finished)
		say_end(link, OK);
	leave_if_through(link);
}

static void consume(struct guest_link *link, size_t bytes)
{
	ASSERT(bytes <= link->held);
	link->held -= bytes;
}

static enum error hear_message(struct guest_link *link, struct blob *message)
{
	const struct guest_links_options *options = &link->links->options;
	size_t size = blob_size(message);
	enum error error;

	if (size == 0)
		return ERROR_MALFORMED;
	link->reader.body_max = frame_max(link, false);
	link->held += size;
	error = options->ops->received(options->self, link->protocol, link->id, message);
	if (error == OK && options->credit_at_once(options->self, link->protocol))
		consume(link, size);
	return error;
}

static enum error hear(struct guest_link *link, struct blob *body)
{
	enum greeting_says what = (enum greeting_says)body->data[body->start];

	if (!link->is_open)
		return let_in(link, blob_bytes(body));
	body->start++;
	if (what == SAYS_MESSAGE)
		return link->is_given_up ? OK : hear_message(link, body);
	if (what != SAYS_END)
		return ERROR_MALFORMED;
	hear_end(link, blob_bytes(body));
	return OK;
}

static void on_room(uv_handle_t *handle, size_t wanted, uv_buf_t *out)
{
	struct guest_link *link = handle->data;

	(void)wanted;
	*out = uv_buf_init(link->links->piece, PIECE_SIZE);
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *room);

/* Pauses reading while the owner has more than a window of unconsumed bytes. */
static void review_reading(struct guest_link *link)
{
	bool pauses = link->held > WINDOW_LINK;

	if (link->is_over || pauses == link->is_paused)
		return;
	link->is_paused = pauses;
	if (pauses)
		uv_read_stop((uv_stream_t *)&link->pipe);
	else
		uv_read_start((uv_stream_t *)&link->pipe, on_room, on_read);
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *room)
{
	struct guest_link *link = stream->data;
	struct bytes piece = bytes_of(room->base, size > 0 ? (size_t)size : 0);
	struct blob *body = NULL;

	/* A client may disconnect when it has its replies. A node that disconnects without UNIX_FRAME_END has died. */
	if (size < 0)
		leave(link, link->rtt_us > 0 && !link->is_finished ? ERROR_REFUSED : OK);
	while (piece.size > 0 && !link->is_over) {
		enum error error = frame_reader_take(&link->reader, &piece, &body);

		if (error == OK && body)
			error = hear(link, body);
		blob_drop(body);
		if (error == OK)
			continue;
		if (link->is_open && !link->is_over)
			say_end(link, error);
		leave(link, error);
	}
	review_reading(link);
}

/* ---- opening ---- */

static struct guest_link *link_new(struct guest_links *links)
{
	struct guest_link *link = memory_new(sizeof *link);

	link->links = links;
	list_init(&link->node);
	uv_pipe_init(links->options.loop, &link->pipe, 0);
	link->pipe.data = link;
	links->handles++;
	return link;
}

static bool is_welcome(struct guest_link *link)
{
	int fd;

	return link->links->open_count < GUEST_LINKS_MAX && uv_fileno((uv_handle_t *)&link->pipe, &fd) == 0 &&
		greeting_is_ours(fd) &&
		send(fd, &link->secret, sizeof link->secret, MSG_NOSIGNAL | MSG_DONTWAIT) == (ssize_t)sizeof link->secret;
}

static void on_guest(uv_stream_t *door, int status)
{
	struct guest_links *links = door->data;
	struct guest_link *link;

	if (status != 0)
		return;
	if (links->stranger_count == STRANGERS_MAX)
		leave(LIST_OF(links->strangers.next, struct guest_link, node), ERROR_NO_ANSWER);
	link = link_new(links);
	list_append(&links->strangers, &link->node);
	links->stranger_count++;
	frame_reader_init(&link->reader, FRAME_HELLO_MAX);
	key_entropy(&link->secret, sizeof link->secret);
	if (uv_accept(door, (uv_stream_t *)&link->pipe) != 0 || !is_welcome(link) ||
		uv_read_start((uv_stream_t *)&link->pipe, on_room, on_read) != 0)
		leave(link, ERROR_NOT_ALLOWED);
}

struct guest_links *guest_links_open(const struct guest_links_options *options)
{
	struct guest_links *links = memory_new(sizeof *links);

	links->options = *options;
	links->self = (struct greeting_party){.keys = hello_keys(&options->network),
		.id = options->id,
		.entry = options->entry};
	links->next = FIRST_ID;
	list_init(&links->open);
	list_init(&links->strangers);
	return links;
}

static void on_door_closed(uv_handle_t *handle)
{
	struct guest_links *links = handle->data;

	links->handles--;
	free_when_closed(links);
}

void guest_links_listen(struct guest_links *links)
{
	struct sockaddr_un name;
	socklen_t size = greeting_name(&links->options.network, &links->options.id, &name);
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return;
	if (bind(fd, (const struct sockaddr *)&name, size) != 0) {
		close(fd);   /* another process has our key */
		return;
	}
	uv_pipe_init(links->options.loop, &links->door, 0);
	links->door.data = links;
	links->handles++;
	if (uv_pipe_open(&links->door, fd) != 0)
		close(fd);
	else if (uv_listen((uv_stream_t *)&links->door, BACKLOG, on_guest) == 0)
		return;
	uv_close((uv_handle_t *)&links->door, on_door_closed);
}

void guest_links_close(struct guest_links *links)
{
	if (!links)
		return;
	links->is_shut = true;
	while (!list_is_empty(&links->open)) {
		struct guest_link *link = LIST_OF(links->open.next, struct guest_link, node);

		if (link->rtt_us == 0 && !link->is_finished)
			say_end(link, ERROR_GRACEFUL);   /* otherwise the client would assume a crash */
		leave(link, OK);
	}
	while (!list_is_empty(&links->strangers))
		leave(LIST_OF(links->strangers.next, struct guest_link, node), OK);
	if (links->door.data && !uv_is_closing((uv_handle_t *)&links->door))
		uv_close((uv_handle_t *)&links->door, on_door_closed);
	free_when_closed(links);
}

/* ---- link operations ---- */

static void give_up(struct guest_link *link, enum error reason)
{
	link->is_given_up = link->links->has_news = true;
	link->reason = reason;
}

bool guest_links_connect(struct guest_links *links, enum protocol protocol, link_id id, const struct dial *dial)
{
	struct greeting_call call = {.protocol = protocol, .peer = dial->peer};
	uint64_t begun = uv_hrtime(), took;
	struct buffer entry = {0};
	struct guest_link *link;
	struct id secret;
	int fd;

	if (!links || links->is_deaf || !is_for_guests(protocol) || id_is_zero(&dial->peer))
		return false;
	call.network = links->options.network;
	fd = greeting_dial(&links->self, &call, &secret, &entry);
	took = uv_hrtime() - begun;
	if (fd < 0) {
		links->is_deaf = took >= GREETING_WITHIN * 1000000ull;
		buffer_fini(&entry);
		return false;
	}
	link = link_new(links);
	link->id = id;
	link->protocol = protocol;
	link->peer = dial->peer;
	link->secret = secret;
	link->entry = entry;
	link->rtt_us = 1 + took / 2000;   /* two round trips */
	link->at = dial->count > 0 ? dial->address[0] : (struct address){.port = 0};
	link->is_new = links->has_news = true;
	add(link);
	if (uv_pipe_open(&link->pipe, fd) != 0) {
		close(fd);
		give_up(link, ERROR_SYSTEM);
	} else {
		uv_read_start((uv_stream_t *)&link->pipe, on_room, on_read);
	}
	return true;
}

static struct guest_link *find(const struct guest_links *links, link_id id)
{
	return links ? number_table_get(&links->table, id) : NULL;
}

bool guest_links_send(struct guest_links *links, link_id id, struct blob *message)
{
	struct guest_link *link = find(links, id);

	if (!link)
		return false;
	if (link->is_finished || link->is_given_up)
		blob_drop(message);
	else
		say(link, SAYS_MESSAGE, message);
	return true;
}

bool guest_links_consumed(struct guest_links *links, link_id id, size_t bytes)
{
	struct guest_link *link = find(links, id);

	if (!link)
		return false;
	consume(link, bytes);
	review_reading(link);
	return true;
}

bool guest_links_end(struct guest_links *links, link_id id, enum error reason)
{
	struct guest_link *link = find(links, id);

	if (!link)
		return false;
	if (!link->is_finished)
		say_end(link, reason);
	if (reason != OK)
		give_up(link, reason);
	return true;
}

static void tell_new(struct guest_link *link)
{
	const struct guest_links_options *options = &link->links->options;

	link->is_new = false;
	if (link->at.port != 0)
		options->ops->met(options->self, &link->peer, &link->at, buffer_bytes(&link->entry));
	buffer_fini(&link->entry);
	tell_linked(link);
}

void guest_links_flush(struct guest_links *links)
{
	if (!links || !links->has_news)
		return;
	links->has_news = false;
	LIST_EACH_SAFE (node, after, &links->open) {
		struct guest_link *link = LIST_OF(node, struct guest_link, node);

		if (link->is_given_up)
			leave(link, link->reason);
		else if (link->is_new)
			tell_new(link);
	}
}

bool guest_links_busy(const struct guest_links *links)
{
	if (!links)
		return false;
	LIST_EACH (node, &links->open)
		if (uv_stream_get_write_queue_size((const uv_stream_t *)&LIST_OF(node, struct guest_link, node)->pipe) > 0)
			return true;
	return false;
}

uint64_t guest_links_rtt(const struct guest_links *links, const struct id *peer)
{
	if (!links)
		return 0;
	LIST_EACH (node, &links->open) {
		const struct guest_link *link = LIST_OF(node, struct guest_link, node);

		if (id_equal(&link->peer, peer))
			return link->rtt_us;
	}
	return 0;
}
