/*
 * http_socket.c - see http_socket.h.
 */
#include "io/runtime/http_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <uv.h>

#include "core/base/memory.h"
#include "io/udp/sockaddr.h"

#define LINGER_TIME 5000 /* msec */
#define LINGERING_MAX 16

struct lingering_socket {
	struct list place;
	uv_poll_t poll;
	uv_timer_t timer;
	unsigned handles;
	int fd;
};

/* ---- listening ---- */

static int close_after_error(int fd)
{
	int reason = errno;

	close(fd);
	errno = reason;
	return -1;
}

/* Returns the descriptor, or -1 with errno set. */
static int listen_at(const struct address *at)
{
	sa_family_t family = address_is_ipv4(at) ? AF_INET : AF_INET6;
	struct sockaddr_storage name;
	socklen_t size = sockaddr_from_address(at, family, &name);
	int fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), on = 1, off = 0;

	if (fd < 0)
		return -1;
	if (family == AF_INET6)
		(void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
	(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
	if (bind(fd, (const struct sockaddr *)&name, size) == 0 && listen(fd, SOMAXCONN) == 0)
		return fd;
	return close_after_error(fd);
}

/* The IPv6 wildcard covers both families. A host without IPv6 gets the IPv4 wildcard. */
int http_socket_listen_tcp(struct address at)
{
	int fd = listen_at(&at);

	if (fd >= 0 || errno != EAFNOSUPPORT || !address_is_wildcard(&at))
		return fd;
	address_set_ipv4(&at, (const uint8_t[4]){0});
	return listen_at(&at);
}

static void remove_if_stale(const struct sockaddr_un *name)
{
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct stat status;

	if (fd < 0)
		return;
	if (lstat(name->sun_path, &status) == 0 && S_ISSOCK(status.st_mode) &&
		connect(fd, (const struct sockaddr *)name, sizeof *name) != 0 && errno == ECONNREFUSED)
		(void)unlink(name->sun_path);
	close(fd);
}

int http_socket_listen_unix(const char *path)
{
	struct sockaddr_un name = {.sun_family = AF_UNIX};
	int fd;

	if (strlen(path) >= sizeof name.sun_path) {
		errno = ENAMETOOLONG;
		return -1;
	}
	memcpy(name.sun_path, path, strlen(path));
	remove_if_stale(&name);
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -1;
	/* No client can connect before listen, so the mode is set in time. */
	if (bind(fd, (const struct sockaddr *)&name, sizeof name) == 0 && chmod(path, 0600) == 0 && listen(fd, SOMAXCONN) == 0)
		return fd;
	return close_after_error(fd);
}

/* ---- closing ---- */

static void on_closed(uv_handle_t *handle)
{
	struct lingering_socket *one = handle->data;

	if (--one->handles == 0)
		memory_free(one);
}

static void close_now(struct lingering_socket *one)
{
	list_remove(&one->place);
	uv_close((uv_handle_t *)&one->poll, on_closed);
	uv_close((uv_handle_t *)&one->timer, on_closed);
	close(one->fd);
}

/* Returns whether more input may come. */
static bool discard_input(int fd)
{
	char input[65536];
	ssize_t size = recv(fd, input, sizeof input, MSG_DONTWAIT);

	return size > 0 || (size < 0 && errno == EAGAIN);
}

static void on_input(uv_poll_t *poll, int status, int events)
{
	struct lingering_socket *one = poll->data;

	(void)events;
	if (status != 0 || !discard_input(one->fd))
		close_now(one);
}

static void on_timeout(uv_timer_t *timer)
{
	close_now(timer->data);
}

void http_socket_linger(struct uv_loop_s *loop, struct list *lingering, int fd)
{
	int copy = discard_input(fd) ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;
	struct lingering_socket *one;
	size_t count = 0;

	if (copy < 0)
		return;
	(void)shutdown(copy, SHUT_WR);
	LIST_EACH (place, lingering)
		count++;
	if (count == LINGERING_MAX)
		close_now(LIST_OF(lingering->next, struct lingering_socket, place));
	one = memory_new(sizeof *one);
	*one = (struct lingering_socket){.poll.data = one, .timer.data = one, .handles = 2, .fd = copy};
	if (uv_poll_init(loop, &one->poll, copy) != 0) {
		close(copy);
		memory_free(one);
		return;
	}
	list_append(lingering, &one->place);
	uv_timer_init(loop, &one->timer);
	uv_poll_start(&one->poll, UV_READABLE, on_input);
	uv_timer_start(&one->timer, on_timeout, LINGER_TIME, 0);
}

void http_socket_close_all(struct list *lingering)
{
	LIST_EACH_SAFE (place, after, lingering)
		close_now(LIST_OF(place, struct lingering_socket, place));
}
