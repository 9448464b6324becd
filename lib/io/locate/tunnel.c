/*
 * tunnel.c - see tunnel.h.
 */
#include "io/locate/tunnel.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <uv.h>

#include "core/base/backoff.h"
#include "core/base/memory.h"
#include "io/quic/detour.h"
#include "io/os/child.h"
#include "io/locate/packet_pipe.h"
#include "io/locate/tunnel_watch.h"
#include "io/os/handle_owner.h"

#define GREETING_TIMEOUT 10000   /* msec until a warning is printed */
#define KILL_TIMEOUT 1000        /* msec from SIGTERM to SIGKILL */
/* Settings meant for this process only. If the command inherited PEERS, it would start itself recursively. */
#define UNSET_VARIABLES "PEERS IDENTITY TICKET READY_FD STATS"

static const struct backoff restart_backoff = {.min = 500, .max = 3000, .growth_percent = 50};

struct tunnel {
	struct tunnel_options options;
	uv_timer_t timer;            /* greeting timeout, stall or restart */
	struct child *child;         /* NULL: not running */
	struct packet_pipe *pipe;
	int end[2];
	uint16_t detour;
	struct dial own;             /* count 0: no greeting yet */
	struct dial node;            /* the node at the far end, once it has greeted */
	struct tunnel_watch watch;
	struct tunnel_outage outage;
	msec backoff;
	bool has_warned;
};

static void start(struct tunnel *tunnel);

static void report_failure(struct tunnel *tunnel, const char *what)
{
	const struct tunnel_options *options = &tunnel->options;

	log_event(options->log, LOG_INFO, (msec)uv_now(options->loop), "tunnel", "failed reason=\"%s\"", what);
	if (!tunnel->has_warned && options->warn)
		options->warn("peer '%s': %s", options->text, what);
	tunnel->has_warned = true;
}

/* ---- stopping and restarting ---- */

/* Returns the exit status of the command. */
static int stop(struct tunnel *tunnel)
{
	int status = 0;

	if (tunnel->own.count > 0)
		tunnel_outage_begin(&tunnel->outage, (msec)uv_now(tunnel->options.loop));
	packet_pipe_close(tunnel->pipe);
	tunnel->pipe = NULL;
	tunnel->own.count = tunnel->node.count = 0;
	tunnel->watch = (struct tunnel_watch){.probes = 0};
	if (!tunnel->child)
		return status;
	close(tunnel->end[0]);
	close(tunnel->end[1]);
	child_stop(tunnel->child, KILL_TIMEOUT);
	(void)child_has_ended(tunnel->child, &status);
	child_free(tunnel->child);
	tunnel->child = NULL;
	return status;
}

static void on_restart(uv_timer_t *timer)
{
	start(timer->data);
}

static void start_later(struct tunnel *tunnel)
{
	uv_timer_start(&tunnel->timer, on_restart, (uint64_t)tunnel->backoff, 0);
	tunnel->backoff = backoff_next(&restart_backoff, tunnel->backoff);
	tunnel->options.failed(tunnel->options.self);
}

static void on_command_ended(uv_timer_t *timer)
{
	struct tunnel *tunnel = timer->data;
	bool was_greeted = tunnel->own.count > 0;
	char text[160];

	snprintf(text, sizeof text, "the command exited with status %d%s; restarting it", stop(tunnel),
		was_greeted ? "" : " without a greeting from mosaik-bootstrap --stdio");
	report_failure(tunnel, text);
	detour_cut(tunnel->options.endpoint, tunnel->detour);
	start_later(tunnel);
}

/* The far end ignores unknown frames, so a ping frame would get no answer from an older version. */
static void probe(struct tunnel *tunnel)
{
	uint8_t packet[DETOUR_PROBE_SIZE];
	struct tunnel_frame frame = {.kind = TUNNEL_PACKET, .data = bytes_of(packet, sizeof packet)};

	detour_make_probe(packet);
	for (size_t i = 0; i < tunnel->node.count; i++) {
		frame.address = tunnel->node.address[i];
		if (!address_is_through(&frame.address))
			packet_pipe_put(tunnel->pipe, &frame);
	}
	packet_pipe_flush(tunnel->pipe);
}

static void on_watch(uv_timer_t *timer)
{
	struct tunnel *tunnel = timer->data;
	msec now = (msec)uv_now(tunnel->options.loop);
	enum tunnel_action action = tunnel_watch_check(&tunnel->watch, now);

	if (action != TUNNEL_RESTART) {
		if (tunnel->watch.due != 0)
			uv_timer_start(timer, on_watch, (uint64_t)(tunnel->watch.due - now), 0);
		if (action == TUNNEL_PROBE)
			probe(tunnel);
		return;
	}
	(void)stop(tunnel);
	report_failure(tunnel, "nothing has arrived through the command for 10 s; restarting it");
	detour_cut(tunnel->options.endpoint, tunnel->detour);
	start_later(tunnel);
}

/* ---- receiving ---- */

/* The pipe may still be in use, so the cleanup is deferred. */
static void on_ended(void *self)
{
	struct tunnel *tunnel = self;

	tunnel->node.count = 0;
	uv_timer_start(&tunnel->timer, on_command_ended, 0, 0);
}

static bool on_greeted(void *self, const char *greeting)
{
	struct tunnel *tunnel = self;
	char token[LOCAL_TOKEN_SIZE];
	size_t size = strcspn(greeting, " ");
	struct dial node, own;

	if (size >= sizeof token || greeting[size] == '\0')
		return false;
	memcpy(token, greeting, size);
	token[size] = '\0';
	if (local_parse_token(token, &node) != OK || local_parse_token(greeting + size + 1, &own) != OK)
		return false;
	uv_timer_stop(&tunnel->timer);
	tunnel_outage_end(&tunnel->outage, (msec)uv_now(tunnel->options.loop));
	tunnel->own = own;
	tunnel->backoff = restart_backoff.min;
	tunnel->has_warned = false;
	for (size_t i = 0; i < node.count; i++)
		node.address[i].detour = tunnel->detour;
	tunnel->node = node;
	tunnel->options.reached(tunnel->options.self, &node);
	return true;
}

static void on_frame(void *self, const struct tunnel_frame *frame)
{
	struct tunnel *tunnel = self;
	struct udp_packet packet = {.from = frame->address, .data = frame->data, .ecn = frame->kind};

	tunnel->watch = (struct tunnel_watch){.probes = 0};
	packet.from.detour = tunnel->detour;
	if (frame->kind <= TUNNEL_PACKET + 3 && frame->data.size > 0)
		detour_receive(tunnel->options.endpoint, &packet);
	else if (frame->kind == TUNNEL_REFUSED || frame->kind == TUNNEL_UNREACHABLE)
		detour_unreachable(tunnel->options.endpoint, &packet.from,
			frame->kind == TUNNEL_REFUSED ? ERROR_REFUSED : ERROR_UNREACHABLE, frame->data);
}

static void on_frames(void *self)
{
	struct tunnel *tunnel = self;

	detour_batch_done(tunnel->options.endpoint);
}

/* ---- sending ---- */

/* Before the greeting and after the end, the timer has another job. */
static void watch_packet(struct tunnel *tunnel)
{
	if (tunnel->node.count == 0)
		return;
	tunnel_watch_sent(&tunnel->watch, (msec)uv_now(tunnel->options.loop));
	if (!uv_is_active((uv_handle_t *)&tunnel->timer))
		uv_timer_start(&tunnel->timer, on_watch, (uint64_t)(tunnel->watch.due - (msec)uv_now(tunnel->options.loop)), 0);
}

static void on_send(void *self, const struct udp_target *target, struct bytes packet)
{
	struct tunnel *tunnel = self;

	watch_packet(tunnel);
	if (tunnel->pipe)
		packet_pipe_put(tunnel->pipe,
			&(struct tunnel_frame){.kind = target->ecn, .address = target->to, .data = packet});
}

static void on_flush(void *self)
{
	struct tunnel *tunnel = self;

	if (tunnel->pipe)
		packet_pipe_flush(tunnel->pipe);
}

static const struct detour_ops detour_ops = {on_send, on_flush};

/* ---- the command ---- */

static void on_greeting_timeout(uv_timer_t *timer)
{
	report_failure(timer->data, "the command has sent no greeting yet; it must not prompt for a password or other input");
}

static void start(struct tunnel *tunnel)
{
	static char shell[] = "/bin/sh", option[] = "-c";
	static char script[] = "for v in " UNSET_VARIABLES "; do unset MOSAIK_$v MOSAIK_BOOTSTRAP_$v; done; eval \"$0\"";
	char *argv[] = {shell, option, script, (char *)(uintptr_t)tunnel->options.text + sizeof TUNNEL_PREFIX - 1, NULL};
	const struct child_options options = {.argv = argv, .pipes = tunnel->end};

	if (child_start(tunnel->options.loop, &options, &tunnel->child) != OK) {
		report_failure(tunnel, strerror(errno));
		start_later(tunnel);
		return;
	}
	uv_timer_start(&tunnel->timer, on_greeting_timeout, GREETING_TIMEOUT, 0);
	tunnel->pipe = packet_pipe_open(&(struct packet_pipe_options){.loop = tunnel->options.loop,
		.in = tunnel->end[1],
		.out = tunnel->end[0],
		.greeted = on_greeted,
		.received = on_frame,
		.batch_done = on_frames,
		.ended = on_ended,
		.self = tunnel});
}

bool tunnel_is_command(const char *text)
{
	return strncmp(text, TUNNEL_PREFIX, sizeof TUNNEL_PREFIX - 1) == 0;
}

struct tunnel *tunnel_open(const struct tunnel_options *options)
{
	struct tunnel *tunnel = memory_new(sizeof *tunnel);

	tunnel->options = *options;
	tunnel->backoff = restart_backoff.min;
	tunnel->detour = detour_open(options->endpoint, &detour_ops, tunnel);
	if (tunnel->detour == 0) {
		memory_free(tunnel);
		return NULL;
	}
	uv_timer_init(options->loop, &tunnel->timer);
	tunnel->timer.data = tunnel;
	start(tunnel);
	return tunnel;
}

void tunnel_close(struct tunnel *tunnel)
{
	if (!tunnel)
		return;
	(void)stop(tunnel);
	uv_close((uv_handle_t *)&tunnel->timer, handle_owner_free);
}

void tunnel_add_paths(const struct tunnel *tunnel, struct dial *dial)
{
	const struct dial before = *dial;

	if (!tunnel->pipe)
		return;   /* not running; once it runs, the pipe buffers packets sent before the greeting */
	dial->count = 0;
	for (size_t i = 0; i < before.count; i++) {
		struct address there = before.address[i];

		dial_add(dial, &before.address[i]);
		there.detour = tunnel->detour;
		if (before.address[i].detour == 0)
			dial_add(dial, &there);
	}
}

const struct dial *tunnel_own(const struct tunnel *tunnel)
{
	return &tunnel->own;
}

msec tunnel_recovers_until(const struct tunnel *tunnel)
{
	return tunnel->outage.recovers_until;
}
