/*
 * bare_links.c - runs links on a private loop, and queues their events.
 */
#include "io/runtime/bare_links.h"

#include "core/base/memory.h"
#include "io/links/links.h"
#include "io/os/needs.h"

#include <errno.h>

#define PROTOCOL PROTOCOL_REPORT
#define OPEN_MAX 16   /* links */

struct open_link {
	link_id id;
	struct id peer;
	struct address from;
};

struct bare_links {
	uv_loop_t loop;
	uv_timer_t timer;
	struct links *links;
	struct queue events;   /* struct bare_event */
	struct open_link open[OPEN_MAX];
	size_t open_count;
	struct open_link met;   /* the latest connection; it has no id */
	link_id next_link;
};

static void push(struct bare_links *links, const struct bare_event *event)
{
	*(struct bare_event *)queue_put(&links->events, sizeof *event) = *event;
}

static struct open_link *find(struct bare_links *links, link_id id)
{
	for (size_t i = 0; i < links->open_count; i++)
		if (links->open[i].id == id)
			return &links->open[i];
	return NULL;
}

static void on_met(void *self, const struct id *peer, const struct address *from, struct bytes hello)
{
	struct bare_links *links = self;

	(void)hello;
	links->met = (struct open_link){.peer = *peer, .from = *from};
}

static void on_linked(void *self, enum protocol protocol, const struct link *link)
{
	struct bare_links *links = self;

	if (protocol != PROTOCOL || links->open_count == OPEN_MAX) {
		links_close(links->links, link->id, ERROR_NO_CAPACITY);
		return;
	}
	struct open_link *open = &links->open[links->open_count++];
	*open = (struct open_link){.id = link->id, .peer = link->peer};
	if (id_equal(&links->met.peer, &link->peer))
		open->from = links->met.from;
	push(links, &(struct bare_event){.kind = BARE_LINKED, .link = link->id, .peer = link->peer, .from = open->from});
}

static void on_unlinked(void *self, enum protocol protocol, link_id link, enum error reason)
{
	struct bare_links *links = self;
	struct open_link *open = find(links, link);

	(void)protocol;
	if (open)
		*open = links->open[--links->open_count];
	push(links, &(struct bare_event){.kind = BARE_UNLINKED, .link = link, .reason = reason});
}

static enum error on_received(void *self, enum protocol protocol, link_id link, struct blob *message)
{
	struct bare_links *links = self;
	const struct open_link *open = find(links, link);

	(void)protocol;
	if (open)
		push(links,
			&(struct bare_event){.kind = BARE_MESSAGE,
				.link = link,
				.peer = open->peer,
				.from = open->from,
				.message = blob_keep(message)});
	return OK;
}

static void on_sent(void *self, enum protocol protocol, link_id link, size_t bytes)
{
	(void)self;
	(void)protocol;
	(void)link;
	(void)bytes;
}

static bool credit_at_once(void *self, enum protocol protocol)
{
	(void)self;
	(void)protocol;
	return true;
}

static void on_timer(uv_timer_t *timer)
{
	uv_stop(timer->loop);   /* the timer may fire before the loop polls, which then must not block */
}

static void release(struct bare_links *links)
{
	uv_close((uv_handle_t *)&links->timer, NULL);
	(void)uv_run(&links->loop, UV_RUN_DEFAULT);
	(void)uv_loop_close(&links->loop);
	for (struct bare_event event; queue_take(&links->events, &event, sizeof event);)
		blob_drop(event.message);
	queue_fini(&links->events);
	memory_free(links);
}

enum error bare_links_open(const struct id *network, const struct keypair *identity, const struct address *bind,
	struct bare_links **out)
{
	static const struct links_ops ops = {on_met, on_linked, on_unlinked, on_received, on_sent};
	struct bare_links *links = memory_new(sizeof *links);
	const struct links_options options = {.loop = &links->loop,
		.ops = &ops,
		.self = links,
		.identity = identity,
		.network = *network,
		.bind = *bind,
		.credit_at_once = credit_at_once};

	needs_loop(&links->loop);
	(void)uv_timer_init(&links->loop, &links->timer);
	enum error error = links_open(&options, &links->links);
	if (error != OK) {
		int saved = errno;

		release(links);
		errno = saved;
		return error;
	}
	*out = links;
	return OK;
}

msec bare_links_now(struct bare_links *links)
{
	uv_update_time(&links->loop);
	return (msec)uv_now(&links->loop);
}

/* Returns false if the deadline has passed. */
static bool run_once(struct bare_links *links, msec deadline)
{
	msec now = bare_links_now(links);

	if (now >= deadline)
		return false;
	(void)uv_timer_start(&links->timer, on_timer, (uint64_t)(deadline - now), 0);
	(void)uv_run(&links->loop, UV_RUN_ONCE);
	(void)uv_timer_stop(&links->timer);
	links_flush(links->links);
	return true;
}

void bare_links_close(struct bare_links *links, msec within)
{
	msec deadline = bare_links_now(links) + within;

	links_flush(links->links);
	while (links_busy(links->links) && run_once(links, deadline))
		continue;
	links_shut(links->links);
	links_flush(links->links);
	while (!links_closed(links->links))
		(void)uv_run(&links->loop, UV_RUN_ONCE);
	links_free(links->links);
	release(links);
}

struct address bare_links_address(const struct bare_links *links)
{
	return links_address(links->links);
}

link_id bare_links_connect(struct bare_links *links, const struct dial *dial)
{
	links->next_link += 2;
	links_connect(links->links, PROTOCOL, links->next_link, dial);
	return links->next_link;
}

void bare_links_send(struct bare_links *links, link_id link, struct blob *message)
{
	links_send(links->links, link, message);
}

void bare_links_end(struct bare_links *links, link_id link, enum error reason)
{
	links_close(links->links, link, reason);
}

struct bare_event bare_links_wait(struct bare_links *links, msec deadline)
{
	struct bare_event event;

	links_flush(links->links);
	while (!queue_take(&links->events, &event, sizeof event))
		if (!run_once(links, deadline))
			return (struct bare_event){.kind = BARE_TIMEOUT};
	return event;
}
