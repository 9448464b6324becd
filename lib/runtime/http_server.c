/*
 * http_server.c - see http_server.h.
 *
 * Our loop polls the epoll descriptor of libmicrohttpd, so no thread is needed.
 *
 * A connection beyond CONNECTIONS_MAX displaces the oldest one, so idle clients cannot lock out a scrape or a health check.
 */
#include "runtime/http_server.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include <microhttpd.h>
#include <uv.h>

#include "base/memory.h"
#include "net/sockaddr.h"

#define CONNECTIONS_MAX 64u
#define DISPLACED_MAX 16u                     /* connections that are shut down and not closed yet */
#define CONNECTION_MEMORY ((size_t)64 << 10)  /* for the request headers, which proxies fill with cookies */
#define IDLE_TIMEOUT 10u                      /* seconds */
#define BACKLOG 128

struct http_server {
	struct http_server_options options;
	struct MHD_Daemon *daemon;
	uv_poll_t poll;
	uv_timer_t timer;
	unsigned handles;
	int socket[CONNECTIONS_MAX];   /* of the open connections, oldest first */
	size_t sockets;
	bool has_closed;               /* a connection was closed during this run */
};

static enum MHD_Result send_text(struct MHD_Connection *connection, unsigned status, const char *type, struct bytes text)
{
	struct MHD_Response *response = MHD_create_response_from_buffer(text.size, (void *)(uintptr_t)text.data,
		MHD_RESPMEM_MUST_COPY);
	enum MHD_Result result;

	if (!response)
		return MHD_NO;
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, type);
	if (status == MHD_HTTP_METHOD_NOT_ALLOWED)
		(void)MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, "GET, HEAD");
	result = MHD_queue_response(connection, status, response);
	MHD_destroy_response(response);
	return result;
}

static enum MHD_Result send_health(const struct http_server *http_server, struct MHD_Connection *connection)
{
	struct buffer text = {0};
	bool is_healthy = http_server->options.check(http_server->options.self, &text);
	enum MHD_Result result = send_text(connection, is_healthy ? MHD_HTTP_OK : MHD_HTTP_SERVICE_UNAVAILABLE,
		"text/plain; charset=utf-8", buffer_bytes(&text));

	buffer_fini(&text);
	return result;
}

/* Called once for the request headers, then repeatedly until a response is queued. */
static enum MHD_Result on_request(void *self, struct MHD_Connection *connection, const char *path, const char *method,
	const char *version, const char *upload, size_t *upload_size, void **state)
{
	const struct http_server *http_server = self;
	struct buffer text = {0};
	enum MHD_Result result;

	(void)version;
	(void)upload;
	if (!*state) {
		*state = self;
		return MHD_YES;
	}
	if (*upload_size > 0) {
		*upload_size = 0;        /* discard the body */
		return MHD_YES;
	}
	if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 && strcmp(method, MHD_HTTP_METHOD_HEAD) != 0)
		return send_text(connection, MHD_HTTP_METHOD_NOT_ALLOWED, "text/plain", bytes_of_text("use GET or HEAD\n"));
	if (strcmp(path, "/health") == 0)
		return send_health(http_server, connection);
	if (strcmp(path, "/metrics") != 0)
		return send_text(connection, MHD_HTTP_NOT_FOUND, "text/plain",
			bytes_of_text("not found; use /metrics or /health\n"));
	http_server->options.render(http_server->options.self, &text);
	result = send_text(connection, MHD_HTTP_OK, "text/plain; version=0.0.4; charset=utf-8", buffer_bytes(&text));
	buffer_fini(&text);
	return result;
}

/* ---- connections ---- */

static void forget_socket(struct http_server *http_server, int fd)
{
	size_t kept = 0;

	for (size_t i = 0; i < http_server->sockets; i++)
		if (http_server->socket[i] != fd)
			http_server->socket[kept++] = http_server->socket[i];
	http_server->sockets = kept;
}

static void on_connection(void *self, struct MHD_Connection *connection, void **state, enum MHD_ConnectionNotificationCode code)
{
	struct http_server *http_server = self;
	int fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;

	(void)state;
	if (code == MHD_CONNECTION_NOTIFY_CLOSED) {
		forget_socket(http_server, fd);
		http_server->has_closed = true;
		return;
	}
	if (http_server->sockets == CONNECTIONS_MAX) {
		(void)shutdown(http_server->socket[0], SHUT_RDWR);   /* libmicrohttpd notices this, and closes it */
		forget_socket(http_server, http_server->socket[0]);
	}
	http_server->socket[http_server->sockets++] = fd;
}

/* ---- the loop ---- */

static void run(struct http_server *http_server);

static void on_timer(uv_timer_t *timer)
{
	run(timer->data);
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
	(void)status;
	(void)events;
	run(poll->data);
}

static void run(struct http_server *http_server)
{
	MHD_UNSIGNED_LONG_LONG wait;

	http_server->has_closed = false;
	(void)MHD_run(http_server->daemon);
	/* At its connection limit, or without descriptors, libmicrohttpd stops polling the listening socket. It resumes only in
	 * the run after a close, and no event would cause that run. */
	if (http_server->has_closed)
		uv_timer_start(&http_server->timer, on_timer, 0, 0);
	else if (MHD_get_timeout(http_server->daemon, &wait) == MHD_YES)
		uv_timer_start(&http_server->timer, on_timer, wait, 0);
	else
		uv_timer_stop(&http_server->timer);
}

/* ---- opening and closing ---- */

/* Returns the descriptor, or -1 with errno set. */
static int listen_at(const struct address *at)
{
	sa_family_t family = address_is_ipv4(at) ? AF_INET : AF_INET6;
	struct sockaddr_storage name;
	socklen_t size = sockaddr_from_address(at, family, &name);
	int fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), on = 1, off = 0, reason;

	if (fd < 0)
		return -1;
	if (family == AF_INET6)
		(void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
	(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
	if (bind(fd, (const struct sockaddr *)&name, size) == 0 && listen(fd, BACKLOG) == 0)
		return fd;
	reason = errno;
	close(fd);
	errno = reason;
	return -1;
}

/* The IPv6 wildcard covers both families. A host without IPv6 gets the IPv4 wildcard. */
static int listen_at_or_ipv4(struct address at)
{
	int fd = listen_at(&at);

	if (fd >= 0 || errno != EAFNOSUPPORT || !address_is_wildcard(&at))
		return fd;
	address_set_ipv4(&at, (const uint8_t[4]){0});
	return listen_at(&at);
}

static void on_closed(uv_handle_t *handle)
{
	struct http_server *http_server = handle->data;

	if (--http_server->handles == 0)
		memory_free(http_server);
}

enum error http_server_open(const struct http_server_options *options, struct http_server **out)
{
	int fd = listen_at_or_ipv4(options->at);
	struct http_server *http_server;

	if (fd < 0)
		return ERROR_SYSTEM;
	http_server = memory_new(sizeof *http_server);
	*http_server = (struct http_server){.options = *options, .handles = 2};
	http_server->daemon = MHD_start_daemon(MHD_USE_EPOLL, 0, NULL, NULL, on_request, http_server, MHD_OPTION_LISTEN_SOCKET,
		fd, MHD_OPTION_CONNECTION_LIMIT, CONNECTIONS_MAX + DISPLACED_MAX, MHD_OPTION_NOTIFY_CONNECTION, on_connection,
		http_server, MHD_OPTION_CONNECTION_MEMORY_LIMIT, CONNECTION_MEMORY, MHD_OPTION_CONNECTION_TIMEOUT, IDLE_TIMEOUT,
		MHD_OPTION_END);
	if (!http_server->daemon) {
		memory_free(http_server); /* the socket belongs to libmicrohttpd by now, which may have closed it */
		errno = ENOMEM; /* or out of descriptors; libmicrohttpd does not report which */
		return ERROR_SYSTEM;
	}
	uv_poll_init(options->loop, &http_server->poll,
		MHD_get_daemon_info(http_server->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd);
	uv_timer_init(options->loop, &http_server->timer);
	http_server->poll.data = http_server->timer.data = http_server;
	uv_poll_start(&http_server->poll, UV_READABLE, on_poll);
	*out = http_server;
	return OK;
}

void http_server_close(struct http_server *http_server)
{
	if (!http_server)
		return;
	uv_poll_stop(&http_server->poll);
	MHD_stop_daemon(http_server->daemon);
	uv_close((uv_handle_t *)&http_server->poll, on_closed);
	uv_close((uv_handle_t *)&http_server->timer, on_closed);
}
