/*
 * netmon.c - see netmon.h. The kernel reports changes through rtnetlink(7).
 */
#include "io/os/netmon.h"

#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>
#include <unistd.h>

#include <uv.h>

#include "core/base/memory.h"

#define DEBOUNCE 100   /* msec after the last change: a new address and its routes arrive in several messages */
#define MESSAGE_SIZE 8192

struct netmon {
	uv_poll_t poll;
	uv_timer_t timer;
	int fd;
	unsigned closed;   /* how many of the two handles are closed */
	void (*on_change)(void *self);
	void *self;
};

static void on_debounce(uv_timer_t *timer)
{
	struct netmon *netmon = timer->data;

	netmon->on_change(netmon->self);
}

/* The messages are discarded, so it does not matter if the kernel dropped some (ENOBUFS). */
static void on_readable(uv_poll_t *poll, int status, int events)
{
	struct netmon *netmon = poll->data;
	char message[MESSAGE_SIZE];

	(void)events;
	if (status < 0)   /* an overrun raises POLLERR, on which libuv stops the handle; recv clears the error */
		uv_poll_start(poll, UV_READABLE, on_readable);
	while (recv(netmon->fd, message, sizeof message, MSG_DONTWAIT) > 0)
		;
	uv_timer_start(&netmon->timer, on_debounce, DEBOUNCE, 0);
}

struct netmon *netmon_open(uv_loop_t *loop, void (*on_change)(void *self), void *self)
{
	const struct sockaddr_nl all = {.nl_family = AF_NETLINK,
		.nl_groups = RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR | RTMGRP_IPV4_ROUTE | RTMGRP_IPV6_ROUTE};
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
	struct netmon *netmon;

	if (fd < 0)
		return NULL;
	netmon = memory_new(sizeof *netmon);
	*netmon = (struct netmon){.fd = fd, .on_change = on_change, .self = self};
	if (bind(fd, (const struct sockaddr *)&all, sizeof all) != 0 || uv_poll_init(loop, &netmon->poll, fd) != 0) {
		close(fd);
		memory_free(netmon);
		return NULL;
	}
	uv_timer_init(loop, &netmon->timer);
	netmon->poll.data = netmon->timer.data = netmon;
	uv_poll_start(&netmon->poll, UV_READABLE, on_readable);
	return netmon;
}

static void on_closed(uv_handle_t *handle)
{
	struct netmon *netmon = handle->data;

	if (++netmon->closed < 2)
		return;
	close(netmon->fd);
	memory_free(netmon);
}

void netmon_close(struct netmon *netmon)
{
	if (!netmon)
		return;
	uv_close((uv_handle_t *)&netmon->poll, on_closed);
	uv_close((uv_handle_t *)&netmon->timer, on_closed);
}
