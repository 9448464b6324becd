/*
 * netmon.c - see netmon.h. The kernel reports changes through rtnetlink(7).
 */
#include "os/netmon.h"

#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>
#include <unistd.h>

#include <uv.h>

#include "base/memory.h"

#define QUIET 100   /* msec after the last change: a new address and its routes arrive in several messages */
#define NEWS_SIZE 8192

struct bell {
	uv_poll_t poll;
	uv_timer_t timer;
	int fd;
	unsigned closed;   /* how many of the two handles are closed */
	void (*ring)(void *self);
	void *self;
};

static void on_quiet(uv_timer_t *timer)
{
	struct bell *bell = timer->data;

	bell->ring(bell->self);
}

/* The messages are discarded, so it does not matter if the kernel dropped some (ENOBUFS). */
static void on_news(uv_poll_t *poll, int status, int events)
{
	struct bell *bell = poll->data;
	char news[NEWS_SIZE];

	(void)status;
	(void)events;
	while (recv(bell->fd, news, sizeof news, MSG_DONTWAIT) > 0)
		;
	uv_timer_start(&bell->timer, on_quiet, QUIET, 0);
}

struct bell *bell_open(uv_loop_t *loop, void (*ring)(void *self), void *self)
{
	const struct sockaddr_nl all = {.nl_family = AF_NETLINK,
		.nl_groups = RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR | RTMGRP_IPV4_ROUTE | RTMGRP_IPV6_ROUTE};
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
	struct bell *bell;

	if (fd < 0)
		return NULL;
	bell = memory_new(sizeof *bell);
	*bell = (struct bell){.fd = fd, .ring = ring, .self = self};
	if (bind(fd, (const struct sockaddr *)&all, sizeof all) != 0 || uv_poll_init(loop, &bell->poll, fd) != 0) {
		close(fd);
		memory_free(bell);
		return NULL;
	}
	uv_timer_init(loop, &bell->timer);
	bell->poll.data = bell->timer.data = bell;
	uv_poll_start(&bell->poll, UV_READABLE, on_news);
	return bell;
}

static void on_closed(uv_handle_t *handle)
{
	struct bell *bell = handle->data;

	if (++bell->closed < 2)
		return;
	close(bell->fd);
	memory_free(bell);
}

void bell_close(struct bell *bell)
{
	if (!bell)
		return;
	uv_close((uv_handle_t *)&bell->poll, on_closed);
	uv_close((uv_handle_t *)&bell->timer, on_closed);
}
