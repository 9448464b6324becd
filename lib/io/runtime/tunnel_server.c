/*
 * tunnel_server.c - see tunnel_server.h.
 */
#include "io/runtime/tunnel_server.h"

#include <stdio.h>
#include <string.h>

#include <uv.h>

#include "core/base/address_wire.h"
#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/links/links.h"
#include "io/udp/routes.h"
#include "io/udp/udp.h"
#include "io/os/host.h"
#include "io/keys/key.h"
#include "io/local/local.h"
#include "io/locate/packet_pipe.h"
#include "io/runtime/runtime_internal.h"

#define ALLOWED_MAX 4096      /* addresses */
#define BATCHES_PER_TURN 4

struct tunnel_server {
	struct tunnel_server_options options;
	struct packet_pipe *pipe;
	struct udp *udp;
	uv_poll_t poll;
	struct routes allowed;         /* permitted destinations */
};

static void allow(struct tunnel_server *tunnel_server, struct bytes key)
{
	if (tunnel_server->allowed.count == ALLOWED_MAX) {
		uint64_t secret = tunnel_server->allowed.secret;

		routes_fini(&tunnel_server->allowed);   /* active peers are added again */
		routes_init(&tunnel_server->allowed, secret);
	}
	routes_put(&tunnel_server->allowed, key, tunnel_server);
}

static bool may_send(struct tunnel_server *tunnel_server, const struct address *to)
{
	uint8_t room[ADDRESS_WIRE_SIZE];
	struct bytes key = address_wire_put(room, to);

	if (routes_get(&tunnel_server->allowed, key))
		return true;
	if (!runtime_is_listed(tunnel_server->options.runtime, to))
		return false;
	allow(tunnel_server, key);
	return true;
}

/* ---- from the pipe to the socket ---- */

static void on_frame(void *self, const struct tunnel_frame *frame)
{
	struct tunnel_server *tunnel_server = self;
	struct udp_target target = {.to = frame->address, .ecn = frame->kind};
	uint8_t *room;

	if (frame->kind > TUNNEL_PACKET + 3 || frame->data.size == 0 || frame->data.size > UDP_PAYLOAD_MAX ||
		!may_send(tunnel_server, &target.to))
		return;
	room = udp_room(tunnel_server->udp, frame->data.size);
	if (!room)
		return;   /* dropped, as by any full queue */
	memcpy(room, frame->data.data, frame->data.size);
	udp_commit(tunnel_server->udp, &target, frame->data.size);
}

static void on_frames(void *self)
{
	struct tunnel_server *tunnel_server = self;

	(void)udp_flush(tunnel_server->udp);   /* if it is blocked, the next flush sends the rest */
}

static void on_ended(void *self)
{
	struct tunnel_server *tunnel_server = self;

	tunnel_server->options.ended(tunnel_server->options.self);
}

/* ---- from the socket to the pipe ---- */

static void on_packet(void *self, const struct udp_packet *packet)
{
	struct tunnel_server *tunnel_server = self;
	uint8_t room[ADDRESS_WIRE_SIZE];
	struct bytes key = address_wire_put(room, &packet->from);

	if (!routes_get(&tunnel_server->allowed, key))
		allow(tunnel_server, key);
	packet_pipe_put(tunnel_server->pipe,
		&(struct tunnel_frame){.kind = packet->ecn, .address = packet->from, .data = packet->data});
}

static void on_unreachable(void *self, const struct address *to, enum error reason, struct bytes quoted)
{
	struct tunnel_server *tunnel_server = self;
	uint8_t kind = reason == ERROR_REFUSED ? TUNNEL_REFUSED : TUNNEL_UNREACHABLE;

	packet_pipe_put(tunnel_server->pipe, &(struct tunnel_frame){.kind = kind, .address = *to, .data = quoted});
}

static const struct udp_ops udp_ops = {on_packet, on_unreachable};

static void on_poll(uv_poll_t *poll, int status, int events)
{
	struct tunnel_server *tunnel_server = poll->data;

	(void)events;
	if (status < 0) {   /* the socket's error queue is not empty; see quic.c */
		int failed = uv_poll_start(poll, UV_READABLE, on_poll);

		ASSERT(!failed);
		udp_receive_errors(tunnel_server->udp);
	}
	for (int i = 0; i < BATCHES_PER_TURN && udp_receive(tunnel_server->udp); i++)
		;
	packet_pipe_flush(tunnel_server->pipe);
}

/* ---- opening and closing ---- */

bool tunnel_server_is_ready(const struct runtime *runtime)
{
	const struct runtime_options *options = &runtime->options;
	struct dial other;

	if (node_count(runtime->node).exchange.completed > 0)
		return true;
	if (options->peer_count > 0 || runtime->mdns || runtime->dht)
		return false;
	return !options->local || local_find(&options->network, &options->identity->public_key, &other, 1) == 0;
}

/* Sends the near side the address of our node, and the addresses of its socket on this host. */
static void greet(struct tunnel_server *tunnel_server)
{
	struct dial node = runtime_token(tunnel_server->options.runtime), own = {.count = 0};
	struct address bound = udp_address(tunnel_server->udp);
	char first[LOCAL_TOKEN_SIZE], second[LOCAL_TOKEN_SIZE], greeting[2 * LOCAL_TOKEN_SIZE];

	host_list(&bound, &own);
	while (own.count > 1 && address_is_loopback(&own.address[own.count - 1]))
		own.count--;   /* local nodes can use the other addresses, and loopback means another host to the near side */
	local_format_token(&node, first);
	local_format_token(&own, second);
	snprintf(greeting, sizeof greeting, "%s %s", first, second);
	packet_pipe_greet(tunnel_server->pipe, greeting);
}

static void on_poll_closed(uv_handle_t *poll)
{
	struct tunnel_server *tunnel_server = poll->data;

	udp_close(tunnel_server->udp);
	routes_fini(&tunnel_server->allowed);
	memory_free(tunnel_server);
}

enum error tunnel_server_open(const struct tunnel_server_options *options, struct tunnel_server **out)
{
	struct tunnel_server *tunnel_server = memory_new(sizeof *tunnel_server);
	struct udp_options udp = {.bind = links_address(options->runtime->links)};
	uint64_t secret;
	int failed;

	udp.bind.port = 0;
	tunnel_server->options = *options;
	if (udp_open(&udp, &udp_ops, tunnel_server, &tunnel_server->udp) != OK) {
		memory_free(tunnel_server);
		return ERROR_SYSTEM;
	}
	key_entropy(&secret, sizeof secret);
	routes_init(&tunnel_server->allowed, secret);
	failed = uv_poll_init(runtime_loop(options->runtime), &tunnel_server->poll, udp_descriptor(tunnel_server->udp));
	ASSERT(!failed);
	tunnel_server->poll.data = tunnel_server;
	*out = tunnel_server;
	tunnel_server->pipe = packet_pipe_open(&(struct packet_pipe_options){.loop = runtime_loop(options->runtime),
		.in = options->in,
		.out = options->out,
		.received = on_frame,
		.batch_done = on_frames,
		.ended = on_ended,
		.self = tunnel_server});
	greet(tunnel_server);
	failed = uv_poll_start(&tunnel_server->poll, UV_READABLE, on_poll);
	ASSERT(!failed);
	return OK;
}

void tunnel_server_close(struct tunnel_server *tunnel_server)
{
	if (!tunnel_server)
		return;
	packet_pipe_close(tunnel_server->pipe);
	uv_close((uv_handle_t *)&tunnel_server->poll, on_poll_closed);
}
