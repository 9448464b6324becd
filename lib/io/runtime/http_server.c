/*
 * http_server.c - see http_server.h.
 *
 * Our loop polls the epoll descriptor of libmicrohttpd, so no thread is needed. A connection is suspended while it has
 * nothing to send. The library does not poll a suspended connection, so a second epoll descriptor reports clients that hang up.
 *
 * The library runs at most once in an iteration of the loop, after the poll. The node's packets have left by then, so its
 * peers work on the next requests while the responses to the previous ones are sent.
 */
#include "io/runtime/http_server.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <microhttpd.h>
#include <uv.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "io/runtime/http_gzip.h"
#include "io/runtime/http_socket.h"
#include "io/udp/sockaddr.h"

#define DISPLACED_MAX 16u /* connections that are shut down and not closed yet */
#define UNSENT_MAX ((size_t)1 << 20) /* bytes of one exchange */
#define SMALL_SIZE 16384u /* bytes that an exchange may buffer even beyond HTTP_BUFFERED_MAX */
#define DISCARDED_BODIES 8 /* a chunked body of this many times body_max closes its connection */
#define EVENTS_MAX 64
#define POLL_TIME 20 /* msec until a request without a response is suspended */
#define POLLED_MAX 128 /* such requests; each run of libmicrohttpd visits all of them */
#define POLL_INTERVAL 2 /* msec */

struct http_server {
	struct http_server_options options;
	struct MHD_Daemon *daemon;
	int hangups; /* epoll descriptor */
	uv_poll_t poll, hangup_poll;
	uv_timer_t timer;
	uv_idle_t due; /* active while libmicrohttpd has work, which keeps the loop awake */
	uv_check_t check;
	unsigned handles;
	struct list idle; /* connections without an accepted exchange, oldest first */
	struct list lingering;
	size_t connections; /* except those that were displaced */
	size_t accepted;
	size_t polled; /* in the last run; see await_response */
	size_t body_bytes, output_bytes;
};

struct http_connection {
	struct list place;
	struct MHD_Connection *handle;
	struct http_exchange *exchange; /* NULL: none */
	int fd;
	bool is_displaced, is_suspended, has_hung_up;
};

struct http_exchange {
	struct http_server *server;
	struct http_connection *connection; /* NULL: closed */
	enum { HTTP_RECEIVING, HTTP_PENDING, HTTP_SENDING, HTTP_ENDED, HTTP_ABORTED } phase;
	bool is_accepted, has_chunks;
	bool is_unheard; /* the response is an error for a client that had left */
	bool has_failed; /* see http_outcome.is_aborted */
	struct http_request request;
	struct buffer body;
	bool keeps_sent_body;
	struct buffer compressed; /* with keeps_sent_body and gzip */
	struct http_gzip *gzip; /* while a compressed body arrives; it is charged to body_bytes */
	size_t received; /* bytes of the body, including discarded ones */
	size_t charged; /* to body_bytes. The owner keeps what it has parsed, so this lasts as long as the exchange */
	uint64_t began_at, polled_until; /* msec of the loop */
	unsigned status;
	struct buffer headers; /* names and values, each with its NUL */
	struct buffer output;
	size_t sent; /* bytes of `output` */
	uint64_t flushed; /* bytes before `output` */
	void (*wake)(void *owner);
	void *owner;
};

static void on_idle(uv_idle_t *idle)
{
	(void)idle;
}

static void schedule(struct http_server *server)
{
	uv_idle_start(&server->due, on_idle);
}

/* ---- exchanges ---- */

static bool has_ended(const struct http_exchange *exchange)
{
	return exchange->phase == HTTP_ENDED || exchange->phase == HTTP_ABORTED;
}

static void drop_output(struct http_exchange *exchange)
{
	exchange->server->output_bytes -= exchange->output.size;
	exchange->sent = 0;
	buffer_fini(&exchange->output);
}

static void drop_gzip(struct http_exchange *exchange)
{
	exchange->server->body_bytes -= exchange->gzip ? HTTP_GZIP_MEMORY : 0;
	http_gzip_free(exchange->gzip);
	exchange->gzip = NULL;
}

static void free_exchange(struct http_exchange *exchange)
{
	drop_gzip(exchange);
	exchange->server->accepted -= exchange->is_accepted;
	exchange->server->body_bytes -= exchange->charged;
	buffer_fini(&exchange->body);
	buffer_fini(&exchange->compressed);
	buffer_fini(&exchange->headers);
	drop_output(exchange);
	memory_free(exchange);
}

static void wake_owner(const struct http_exchange *exchange)
{
	if (exchange && exchange->wake && !has_ended(exchange))
		exchange->wake(exchange->owner);
}

static void suspend(struct http_connection *connection)
{
	if (!connection->is_suspended)
		MHD_suspend_connection(connection->handle);
	connection->is_suspended = true;
}

static void resume(struct http_exchange *exchange)
{
	if (!exchange->connection)
		return;
	if (exchange->connection->is_suspended)
		MHD_resume_connection(exchange->connection->handle);
	exchange->connection->is_suspended = false;
	schedule(exchange->server);
}

const char *http_request_header(const struct http_exchange *exchange, const char *name)
{
	return MHD_lookup_connection_value(exchange->connection->handle, MHD_HEADER_KIND, name);
}

struct address http_client(const struct http_exchange *exchange)
{
	struct address address = {};

	if (!exchange->server->options.path) {
		const void *client = MHD_get_connection_info(exchange->connection->handle, MHD_CONNECTION_INFO_CLIENT_ADDRESS)
					     ->client_addr;

		sockaddr_to_address(client, &address);
	}
	return address;
}

void http_keep_sent_body(struct http_exchange *exchange)
{
	exchange->keeps_sent_body = true;
}

void http_watch(struct http_exchange *exchange, void (*wake)(void *owner), void *owner)
{
	exchange->wake = wake;
	exchange->owner = owner;
}

bool http_is_abandoned(const struct http_exchange *exchange)
{
	return !exchange->connection || exchange->connection->has_hung_up;
}

bool http_has_room(const struct http_exchange *exchange)
{
	return !http_has_begun(exchange) ||
		exchange->output.size < (exchange->server->output_bytes < HTTP_BUFFERED_MAX ? UNSENT_MAX : SMALL_SIZE);
}

bool http_has_chunks(const struct http_exchange *exchange)
{
	return exchange->has_chunks;
}

enum http_excess http_hold(struct http_exchange *exchange, struct bytes data)
{
	size_t size = exchange->output.size + data.size;

	ASSERT(!http_has_begun(exchange));
	if (size > HTTP_HELD_MAX)
		return HTTP_BODY_TOO_LARGE;
	if (size > SMALL_SIZE && exchange->server->output_bytes >= HTTP_BUFFERED_MAX)
		return HTTP_BUFFERS_FULL;
	buffer_append(&exchange->output, data);
	exchange->server->output_bytes += data.size;
	return HTTP_WITHIN_LIMITS;
}

void http_add_header(struct http_exchange *exchange, const char *name, const char *value)
{
	ASSERT(!http_has_begun(exchange));
	buffer_append(&exchange->headers, bytes_of(name, strlen(name) + 1));
	buffer_append(&exchange->headers, bytes_of(value, strlen(value) + 1));
}

void http_begin(struct http_exchange *exchange, unsigned status, const char *content_type)
{
	http_add_header(exchange, MHD_HTTP_HEADER_CONTENT_TYPE, content_type);
	exchange->status = status;
	exchange->is_unheard = status >= MHD_HTTP_BAD_REQUEST && http_is_abandoned(exchange);
	exchange->phase = HTTP_SENDING;
	resume(exchange);
}

bool http_has_begun(const struct http_exchange *exchange)
{
	return exchange->phase >= HTTP_SENDING;
}

void http_write(struct http_exchange *exchange, struct bytes data)
{
	ASSERT(exchange->phase == HTTP_SENDING);
	buffer_append(&exchange->output, data);
	exchange->server->output_bytes += data.size;
	resume(exchange);
}

static void finish(struct http_exchange *exchange, bool is_complete)
{
	ASSERT(exchange->phase == HTTP_SENDING);
	exchange->phase = is_complete ? HTTP_ENDED : HTTP_ABORTED;
	resume(exchange);
	if (!exchange->connection)
		free_exchange(exchange);
}

void http_end(struct http_exchange *exchange)
{
	finish(exchange, true);
}

void http_abort(struct http_exchange *exchange)
{
	exchange->has_failed = !http_is_abandoned(exchange);
	finish(exchange, false);
}

void http_respond(struct http_exchange *exchange, unsigned status, const char *content_type, struct bytes body)
{
	drop_output(exchange);
	http_begin(exchange, status, content_type);
	http_write(exchange, body);
	http_end(exchange);
}

/* ---- responses ---- */

static ssize_t read_output(void *self, uint64_t position, char *out, size_t room)
{
	struct http_exchange *exchange = self;
	size_t size = u64_min(room, exchange->output.size - exchange->sent);

	(void)position;
	schedule(exchange->server);
	if (size == 0 && has_ended(exchange))
		return exchange->phase == HTTP_ENDED ? MHD_CONTENT_READER_END_OF_STREAM : MHD_CONTENT_READER_END_WITH_ERROR;
	if (size == 0) {
		suspend(exchange->connection);
		return 0;
	}
	memcpy(out, exchange->output.data + exchange->sent, size);
	exchange->sent += size;
	if (exchange->sent == exchange->output.size) {
		exchange->flushed += exchange->sent;
		drop_output(exchange);
		wake_owner(exchange);
	}
	return (ssize_t)size;
}

static enum MHD_Result queue_response(struct http_exchange *exchange)
{
	struct MHD_Response *response = exchange->phase == HTTP_ENDED
		? MHD_create_response_from_buffer(exchange->output.size, exchange->output.data, MHD_RESPMEM_PERSISTENT)
		: MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, 4096, read_output, exchange, NULL);
	enum MHD_Result result;

	if (!response)
		return MHD_NO;
	if (exchange->phase != HTTP_ENDED) /* nginx would wait for a full buffer */
		(void)MHD_add_response_header(response, "X-Accel-Buffering", "no");
	for (size_t at = 0; at < exchange->headers.size;) {
		const char *name = (const char *)exchange->headers.data + at, *value = name + strlen(name) + 1;

		(void)MHD_add_response_header(response, name, value);
		at += strlen(name) + strlen(value) + 2;
	}
	result = MHD_queue_response(exchange->connection->handle, exchange->status, response);
	MHD_destroy_response(response);
	return result;
}

/* ---- requests ---- */

/* libmicrohttpd 0.9 appends a folded line to the name, in a copy after its read buffer. Version 1 unfolds it correctly. */
static enum MHD_Result add_field(void *head, enum MHD_ValueKind kind, const char *name, const char *value)
{
	(void)kind;
	if (value && (uintptr_t)name > (uintptr_t)value)
		http_head_refuse_fold(head);
	http_head_add_field(head, name, value ? value : "");
	return MHD_YES;
}

static enum MHD_Result add_argument(void *self, enum MHD_ValueKind kind, const char *name, const char *value)
{
	struct http_query *query = self;

	(void)kind;
	if (query->count < HTTP_ARGUMENTS_MAX)
		query->argument[query->count] = (struct http_argument){name, value ? value : ""};
	query->count++;
	return MHD_YES;
}

/* Calls on_hangups once when the client has closed its sending side. operation: of epoll_ctl. */
static bool watch_hangup(const struct http_server *server, struct http_connection *connection, int operation)
{
	struct epoll_event event = {.events = EPOLLRDHUP | EPOLLONESHOT, .data.ptr = connection};

	return epoll_ctl(server->hangups, operation, connection->fd, &event) == 0;
}

static enum MHD_Result receive_head(struct http_exchange *exchange)
{
	struct http_server *server = exchange->server;
	struct MHD_Connection *handle = exchange->connection->handle;
	struct http_head *head = &exchange->request.head;

	(void)MHD_get_connection_values(handle, MHD_HEADER_KIND, add_field, head);
	http_head_finish(head, exchange->request.path, !exchange->has_chunks);
	uint64_t size = head->length ? strtoull(head->length, NULL, 10) : 0;

	exchange->request.path = head->path;
	(void)MHD_get_connection_values(handle, MHD_GET_ARGUMENT_KIND, add_argument, &exchange->request.query);
	exchange->request.head_size = MHD_get_connection_info(handle, MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE)->header_size;
	exchange->request.excess = size > server->options.body_max ? HTTP_BODY_TOO_LARGE : HTTP_WITHIN_LIMITS;
	server->options.on_head(server->options.self, exchange, &exchange->request);
	if (!has_ended(exchange)) {
		ASSERT(!head->fault);
		exchange->is_accepted = true;
		server->accepted++;
		list_remove(&exchange->connection->place);
		if (exchange->connection->has_hung_up)
			(void)watch_hangup(server, exchange->connection, EPOLL_CTL_MOD); /* see repeat_hangup */
		return MHD_YES;
	}
	/* A response at this stage closes the connection, which is only necessary to skip a body, or if its end is unknown. */
	return size > 0 || head->coding || head->fault ? queue_response(exchange) : MHD_YES;
}

/* Appends to one of the exchange's two forms of the body. Returns false if that exceeds a limit. */
static bool keep_content(struct http_exchange *exchange, struct bytes content, struct buffer *body)
{
	struct http_server *server = exchange->server;
	size_t size = body->size + content.size;

	if (exchange->request.excess == HTTP_BODY_TOO_LARGE || size > server->options.body_max)
		exchange->request.excess = HTTP_BODY_TOO_LARGE;
	else if (size > SMALL_SIZE && server->body_bytes >= HTTP_BUFFERED_MAX)
		exchange->request.excess = HTTP_BUFFERS_FULL;
	if (exchange->request.excess != HTTP_WITHIN_LIMITS)
		return false;
	buffer_append(body, content);
	exchange->charged += content.size;
	server->body_bytes += content.size;
	return true;
}

static void inflate_part(struct http_exchange *exchange, struct bytes part)
{
	struct bytes content;

	if (exchange->keeps_sent_body && !keep_content(exchange, part, &exchange->compressed))
		return;
	if (!exchange->gzip) {
		exchange->gzip = http_gzip_new();
		exchange->server->body_bytes += HTTP_GZIP_MEMORY;
	}
	do
		content = http_gzip_next(exchange->gzip, &part);
	while (content.size > 0 && keep_content(exchange, content, &exchange->body));
}

/* libmicrohttpd cannot respond in the middle of a body. */
static enum MHD_Result receive_body(struct http_exchange *exchange, struct bytes part)
{
	size_t most = exchange->server->options.body_max;

	exchange->received += part.size;
	if (exchange->received > most)
		exchange->request.excess = HTTP_BODY_TOO_LARGE;
	if (exchange->request.excess == HTTP_WITHIN_LIMITS && exchange->request.head.is_gzip)
		inflate_part(exchange, part);
	else
		(void)keep_content(exchange, part, &exchange->body);
	return exchange->received / DISCARDED_BODIES > most ? MHD_NO : MHD_YES;
}

/*
 * Suspending and resuming cost three system calls, and most responses come soon. So the library first polls for the response
 * in each run. Its timeout is 0 meanwhile, and does not show other work; every other callback therefore schedules a run.
 */
static void await_response(struct http_exchange *exchange)
{
	struct http_server *server = exchange->server;

	if (uv_now(server->options.loop) < exchange->polled_until && server->polled < POLLED_MAX)
		server->polled++;
	else
		suspend(exchange->connection);
}

/* Called once for the head, once for each part of the body, and then until a response is queued. */
static enum MHD_Result on_request(void *self, struct MHD_Connection *handle, const char *path, const char *method,
	const char *version, const char *upload, size_t *upload_size, void **state)
{
	struct http_server *server = self;
	struct http_exchange *exchange = *state;
	size_t size = *upload_size;

	if (!exchange || exchange->phase != HTTP_PENDING)
		schedule(server);
	if (!exchange) {
		*state = exchange = memory_new(sizeof *exchange + server->options.context_size);
		*exchange = (struct http_exchange){.server = server,
			.has_chunks = strcmp(version, MHD_HTTP_VERSION_1_0) != 0,
			.began_at = uv_now(server->options.loop),
			.request = {.method = method, .path = path, .context = exchange + 1}};
		exchange->connection = MHD_get_connection_info(handle, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
		exchange->connection->exchange = exchange;
		return exchange->connection->is_displaced ? MHD_NO : receive_head(exchange);
	}
	*upload_size = 0;
	if (size > 0)
		return receive_body(exchange, bytes_of(upload, size));
	if (exchange->phase == HTTP_RECEIVING) {
		uv_update_time(server->options.loop); /* the owner may rely on the request being older than the loop's time */
		exchange->phase = HTTP_PENDING;
		exchange->polled_until = uv_now(server->options.loop) + POLL_TIME;
		exchange->request.body = buffer_bytes(&exchange->body);
		exchange->request.sent_body = buffer_bytes(
			exchange->request.head.is_gzip ? &exchange->compressed : &exchange->body);
		exchange->request.is_damaged = exchange->request.head.is_gzip &&
			!(exchange->gzip && http_gzip_is_complete(exchange->gzip));
		drop_gzip(exchange);
		server->options.on_body(server->options.self, exchange, &exchange->request);
		exchange->request.body = exchange->request.sent_body = bytes_of(NULL, 0);
		buffer_fini(&exchange->compressed);
		buffer_fini(&exchange->body);
	}
	if (http_has_begun(exchange))
		return queue_response(exchange);
	await_response(exchange);
	return MHD_YES;
}

static void report_outcome(const struct http_server *server, const struct http_exchange *exchange)
{
	struct http_outcome outcome = {.elapsed = uv_now(server->options.loop) - exchange->began_at,
		.client = http_client(exchange)};

	if (http_has_begun(exchange) && !exchange->is_unheard) {
		outcome.is_aborted = exchange->has_failed;
		outcome.status = exchange->status;
		outcome.bytes = exchange->flushed + exchange->output.size;
	}
	server->options.on_done(server->options.self, &exchange->request, &outcome);
}

static void on_completed(void *self, struct MHD_Connection *handle, void **state, enum MHD_RequestTerminationCode code)
{
	struct http_server *server = self;
	struct http_exchange *exchange = *state;

	(void)handle;
	(void)code;
	schedule(server);
	if (!exchange)
		return;
	*state = NULL;
	if (server->options.on_done)
		report_outcome(server, exchange);
	if (exchange->is_accepted)
		list_append(&server->idle, &exchange->connection->place);
	exchange->connection->exchange = NULL;
	exchange->connection = NULL;
	if (exchange->phase == HTTP_RECEIVING || has_ended(exchange))
		free_exchange(exchange);
	else
		wake_owner(exchange);
}

/* The library would turn %2F into a separator, and cut the path at %00. */
static size_t keep_escapes(void *self, struct MHD_Connection *handle, char *text)
{
	(void)self;
	(void)handle;
	return strlen(text);
}

/* ---- connections ---- */

static struct http_connection *add_connection(struct http_server *server, struct MHD_Connection *handle)
{
	struct http_connection *connection = memory_new(sizeof *connection);

	connection->handle = handle;
	connection->fd = MHD_get_connection_info(handle, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
	connection->has_hung_up = !watch_hangup(server, connection, EPOLL_CTL_ADD);
	list_append(&server->idle, &connection->place);
	if (++server->connections > server->options.connections_max) {
		struct http_connection *oldest = LIST_OF(server->idle.next, struct http_connection, place);

		(void)shutdown(oldest->fd, SHUT_RDWR); /* libmicrohttpd notices this, and closes it */
		list_remove(&oldest->place);
		oldest->is_displaced = true;
		server->connections--;
	}
	return connection;
}

static void on_connection(void *self, struct MHD_Connection *handle, void **state, enum MHD_ConnectionNotificationCode code)
{
	struct http_server *server = self;
	struct http_connection *connection = *state;

	if (code == MHD_CONNECTION_NOTIFY_STARTED) {
		*state = add_connection(server, handle);
		return;
	}
	ASSERT(!connection->exchange);
	(void)epoll_ctl(server->hangups, EPOLL_CTL_DEL, connection->fd, NULL);
	http_socket_linger(server->options.loop, &server->lingering, connection->fd);
	list_remove(&connection->place);
	server->connections -= !connection->is_displaced;
	memory_free(connection);
	/* At its connection limit, or without descriptors, libmicrohttpd stops polling the listening socket. It resumes only in
	 * the run after a close. */
	schedule(server);
}

/* ---- the loop ---- */

static void on_timer(uv_timer_t *timer)
{
	schedule(timer->data);
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
	(void)status;
	(void)events;
	schedule(poll->data);
}

/*
 * libmicrohttpd polls edge-triggered and stops at a short read, so it misses a FIN that arrives together with data. shutdown
 * creates another edge, and discards no input. This repeats until the library has read the whole body or the FIN.
 */
static void repeat_hangup(const struct http_server *server, struct http_connection *connection)
{
	(void)shutdown(connection->fd, SHUT_RD);
	(void)watch_hangup(server, connection, EPOLL_CTL_MOD);
}

static void on_hangups(uv_poll_t *poll, int status, int events)
{
	const struct http_server *server = poll->data;
	struct epoll_event event[EVENTS_MAX];
	int count = epoll_wait(server->hangups, event, EVENTS_MAX, 0);

	(void)status;
	(void)events;
	for (int i = 0; i < count; i++) {
		struct http_connection *connection = event[i].data.ptr;

		connection->has_hung_up = true;
		if (connection->exchange && connection->exchange->phase == HTTP_RECEIVING)
			repeat_hangup(server, connection);
		wake_owner(connection->exchange);
	}
}

static void on_check(uv_check_t *check)
{
	struct http_server *server = check->data;
	MHD_UNSIGNED_LONG_LONG wait = 0;

	if (!uv_is_active((uv_handle_t *)&server->due))
		return;
	uv_idle_stop(&server->due);
	server->polled = 0;
	(void)MHD_run(server->daemon);
	if (server->polled > 0)
		uv_timer_start(&server->timer, on_timer, POLL_INTERVAL, 0);
	else if (MHD_get_timeout(server->daemon, &wait) != MHD_YES)
		uv_timer_stop(&server->timer);
	else if (wait == 0)
		schedule(server);
	else
		uv_timer_start(&server->timer, on_timer, wait, 0);
}

void http_server_flush(struct http_server *server)
{
	on_check(&server->check);
}

/* ---- opening and closing ---- */

static void on_closed(uv_handle_t *handle)
{
	struct http_server *server = handle->data;

	if (--server->handles == 0)
		memory_free(server);
}

/* Takes the socket, also on failure. */
static struct MHD_Daemon *start_daemon(struct http_server *server, int fd)
{
	const struct http_server_options *options = &server->options;
	struct MHD_OptionItem numbers[] = {
		{MHD_OPTION_LISTEN_SOCKET, fd, NULL},
		{MHD_OPTION_CONNECTION_LIMIT, options->connections_max + DISPLACED_MAX, NULL},
		{MHD_OPTION_CONNECTION_MEMORY_LIMIT, (intptr_t)options->connection_memory, NULL},
		{MHD_OPTION_CONNECTION_TIMEOUT, options->idle_seconds, NULL},
		{MHD_OPTION_END, 0, NULL},
	};

	return MHD_start_daemon(MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME, 0, NULL, NULL, on_request, server, MHD_OPTION_ARRAY,
		numbers, MHD_OPTION_NOTIFY_CONNECTION, on_connection, server, MHD_OPTION_NOTIFY_COMPLETED, on_completed, server,
		MHD_OPTION_UNESCAPE_CALLBACK, keep_escapes, server, MHD_OPTION_END);
}

enum error http_server_open(const struct http_server_options *options, struct http_server **out)
{
	int fd = options->path ? http_socket_listen_unix(options->path) : http_socket_listen_tcp(options->at);
	struct http_server *server;

	if (fd < 0)
		return ERROR_SYSTEM;
	server = memory_new(sizeof *server);
	*server = (struct http_server){.options = *options, .handles = 5, .hangups = epoll_create1(EPOLL_CLOEXEC)};
	list_init(&server->idle);
	list_init(&server->lingering);
	server->daemon = server->hangups >= 0 ? start_daemon(server, fd) : NULL;
	if (!server->daemon) {
		close(server->hangups >= 0 ? server->hangups : fd);
		memory_free(server);
		errno = ENOMEM; /* or out of descriptors; libmicrohttpd does not report which */
		return ERROR_SYSTEM;
	}
	uv_poll_init(options->loop, &server->poll, MHD_get_daemon_info(server->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd);
	uv_poll_init(options->loop, &server->hangup_poll, server->hangups);
	uv_timer_init(options->loop, &server->timer);
	uv_idle_init(options->loop, &server->due);
	uv_check_init(options->loop, &server->check);
	server->poll.data = server->hangup_poll.data = server->timer.data = server->due.data = server->check.data = server;
	uv_check_start(&server->check, on_check);
	uv_poll_start(&server->poll, UV_READABLE, on_poll);
	uv_poll_start(&server->hangup_poll, UV_READABLE, on_hangups);
	*out = server;
	return OK;
}

struct address http_server_address(const struct http_server *server)
{
	struct address address = server->options.at;

	address.port = MHD_get_daemon_info(server->daemon, MHD_DAEMON_INFO_BIND_PORT)->port;
	return address;
}

void http_server_close(struct http_server *server)
{
	if (!server)
		return;
	if (server->options.path)
		(void)unlink(server->options.path);
	uv_close((uv_handle_t *)&server->poll, on_closed);
	uv_close((uv_handle_t *)&server->hangup_poll, on_closed);
	uv_close((uv_handle_t *)&server->timer, on_closed);
	uv_close((uv_handle_t *)&server->check, on_closed);
	MHD_stop_daemon(server->daemon);
	uv_close((uv_handle_t *)&server->due, on_closed); /* closing a connection starts it */
	http_socket_close_all(&server->lingering);
	close(server->hangups);
}

size_t http_server_exchanges(const struct http_server *server)
{
	return server->accepted;
}
