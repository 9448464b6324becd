/*
 * avahi_loop.c - see avahi_loop.h. A watch is a uv_poll_t and a timeout is a uv_timer_t. Both are freed in the close callback.
 */
#include "io/locate/avahi_loop.h"

#include <sys/time.h>

#include "core/base/memory.h"
#include "io/os/handle_owner.h"

struct AvahiWatch {
	uv_poll_t poll;
	int fd;
	AvahiWatchEvent happened;
	AvahiWatchCallback callback;
	void *self;
};

struct AvahiTimeout {
	uv_timer_t timer;
	AvahiTimeoutCallback callback;
	void *self;
};

static void on_poll(uv_poll_t *poll, int status, int events)
{
	AvahiWatch *watch = poll->data;
	int happened = (events & UV_READABLE ? AVAHI_WATCH_IN : 0) | (events & UV_WRITABLE ? AVAHI_WATCH_OUT : 0);

	watch->happened = (AvahiWatchEvent)(status < 0 ? AVAHI_WATCH_ERR : happened);
	watch->callback(watch, watch->fd, watch->happened, watch->self);
	watch->happened = (AvahiWatchEvent)0;
}

static void watch_update(AvahiWatch *watch, AvahiWatchEvent event)
{
	int wanted = (event & AVAHI_WATCH_IN ? UV_READABLE : 0) | (event & AVAHI_WATCH_OUT ? UV_WRITABLE : 0);

	if (wanted)
		uv_poll_start(&watch->poll, wanted, on_poll);
	else
		uv_poll_stop(&watch->poll);
}

static AvahiWatch *watch_new(const AvahiPoll *api, int fd, AvahiWatchEvent event, AvahiWatchCallback callback, void *self)
{
	AvahiWatch *watch = memory_new(sizeof *watch);

	*watch = (AvahiWatch){.fd = fd, .callback = callback, .self = self};
	if (uv_poll_init(api->userdata, &watch->poll, fd) != 0) {
		memory_free(watch);
		return NULL;
	}
	watch->poll.data = watch;
	watch_update(watch, event);
	return watch;
}

static AvahiWatchEvent watch_get_events(AvahiWatch *watch)
{
	return watch->happened;
}

static void watch_free(AvahiWatch *watch)
{
	uv_close((uv_handle_t *)&watch->poll, handle_owner_free);
}

static void on_timer(uv_timer_t *timer)
{
	AvahiTimeout *timeout = timer->data;

	timeout->callback(timeout, timeout->self);
}

/* libavahi passes absolute wall-clock times. */
static void timeout_update(AvahiTimeout *timeout, const struct timeval *at)
{
	struct timeval now, left = {0};

	if (!at) {
		uv_timer_stop(&timeout->timer);
		return;
	}
	gettimeofday(&now, NULL);
	if (timercmp(at, &now, >))
		timersub(at, &now, &left);
	uv_update_time(timeout->timer.loop);
	uv_timer_start(&timeout->timer, on_timer, (uint64_t)left.tv_sec * 1000 + (uint64_t)(left.tv_usec + 999) / 1000, 0);
}

static AvahiTimeout *timeout_new(const AvahiPoll *api, const struct timeval *at, AvahiTimeoutCallback callback, void *self)
{
	AvahiTimeout *timeout = memory_new(sizeof *timeout);

	*timeout = (AvahiTimeout){.callback = callback, .self = self};
	uv_timer_init(api->userdata, &timeout->timer);
	timeout->timer.data = timeout;
	timeout_update(timeout, at);
	return timeout;
}

static void timeout_free(AvahiTimeout *timeout)
{
	uv_close((uv_handle_t *)&timeout->timer, handle_owner_free);
}

AvahiPoll avahi_loop(uv_loop_t *loop)
{
	return (AvahiPoll){loop, watch_new, watch_update, watch_get_events, watch_free, timeout_new, timeout_update,
		timeout_free};
}
