/*
 * tunnel_server.c - see tunnel_server.h.
 */
#include "runtime/tunnel_server.h"

#include <stdio.h>
#include <string.h>

#include <uv.h>

#include "base/check.h"
#include "base/memory.h"
#include "links/links.h"
#include "net/routes.h"
#include "net/udp.h"
#include "os/host.h"
#include "keys/key.h"
#include "local/local.h"
#include "locate/packet_pipe.h"
#include "runtime/runtime_internal.h"

#define KNOWN_MAX 4096           /* addresses */
#define KNOWN_SIZE 18            /* IP address and port */
#define BATCHES_A_TURN 4

struct outpost {
	struct outpost_options options;
	struct packet_pipe *pipe;
	struct udp *udp;
	uv_poll_t poll;
	struct routes known;         /* permitted destinations */
};

static struct bytes key_of(const struct address *address, uint8_t room[KNOWN_SIZE])
{
	memcpy(room, address->ip, sizeof address->ip);
	room[16] = (uint8_t)(address->port >> 8);
	room[17] = (uint8_t)address->port;
	return bytes_of(room, KNOWN_SIZE);
}

static void remember(struct outpost *outpost, struct bytes key)
{
	if (outpost->known.count == KNOWN_MAX) {
		uint64_t secret = outpost->known.secret;

		routes_fini(&outpost->known);   /* active peers are added again */
		routes_init(&outpost->known, secret);
	}
	routes_put(&outpost->known, key, outpost);
}

static bool may_send(struct outpost *outpost, const struct address *to)
{
	uint8_t room[KNOWN_SIZE];
	struct bytes key = key_of(to, room);

	if (routes_get(&outpost->known, key))
		return true;
	if (!runtime_is_listed(outpost->options.runtime, to))
		return false;
	remember(outpost, key);
	return true;
}

/* ---- from the pipe to the socket ---- */

static void on_frame(void *self, const struct piped *frame)
{
	struct outpost *outpost = self;
	struct udp_target target = {.to = frame->address, .ecn = frame->kind};
	uint8_t *room;

	if (frame->kind > PIPED_PACKET + 3 || frame->data.size == 0 || frame->data.size > UDP_PAYLOAD_MAX ||
		!may_send(outpost, &target.to))
		return;
	room = udp_room(outpost->udp, frame->data.size);
	if (!room)
		return;   /* dropped, as by any full queue */
	memcpy(room, frame->data.data, frame->data.size);
	udp_commit(outpost->udp, &target, frame->data.size);
}

static void on_frames(void *self)
{
	struct outpost *outpost = self;

	(void)udp_flush(outpost->udp);   /* if it is blocked, the next flush sends the rest */
}

static void on_ended(void *self)
{
	struct outpost *outpost = self;

	outpost->options.ended(outpost->options.self);
}

/* ---- from the socket to the pipe ---- */

static void on_packet(void *self, const struct udp_packet *packet)
{
	struct outpost *outpost = self;
	uint8_t room[KNOWN_SIZE];
	struct bytes key = key_of(&packet->from, room);

	if (!routes_get(&outpost->known, key))
		remember(outpost, key);
	packet_pipe_put(outpost->pipe, &(struct piped){.kind = packet->ecn, .address = packet->from, .data = packet->data});
}

static void on_unreachable(void *self, const struct address *to, enum error reason, struct bytes quoted)
{
	struct outpost *outpost = self;
	uint8_t kind = reason == ERROR_REFUSED ? PIPED_REFUSED : PIPED_UNREACHABLE;

	packet_pipe_put(outpost->pipe, &(struct piped){.kind = kind, .address = *to, .data = quoted});
}

static const struct udp_ops udp_ops = {on_packet, on_unreachable};

static void watch(struct outpost *outpost);

static void on_poll(uv_poll_t *poll, int status, int events)
{
	struct outpost *outpost = poll->data;

	(void)events;
	if (status < 0) {   /* the socket's error queue is not empty; see quic.c */
		udp_receive_errors(outpost->udp);
		watch(outpost);
	}
	for (int i = 0; i < BATCHES_A_TURN && udp_receive(outpost->udp); i++)
		;
	packet_pipe_flush(outpost->pipe);
}

static void watch(struct outpost *outpost)
{
	int failed = uv_poll_start(&outpost->poll, UV_READABLE, on_poll);

	ASSERT(!failed);
}

/* ---- opening and closing ---- */

/* Sends the near side the address of our node, and the addresses of its socket on this host. */
static void greet(struct outpost *outpost)
{
	struct dial node = runtime_token(outpost->options.runtime), own = {.count = 0};
	struct address bound = udp_address(outpost->udp);
	char first[LOCAL_TOKEN_SIZE], second[LOCAL_TOKEN_SIZE], greeting[2 * LOCAL_TOKEN_SIZE];

	host_list(&bound, &own);
	while (own.count > 1 && address_is_loopback(&own.address[own.count - 1]))
		own.count--;   /* local nodes can use the other addresses, and loopback means another host to the near side */
	local_format_token(&node, first);
	local_format_token(&own, second);
	snprintf(greeting, sizeof greeting, "%s %s", first, second);
	packet_pipe_greet(outpost->pipe, greeting);
}

static void on_poll_closed(uv_handle_t *poll)
{
	struct outpost *outpost = poll->data;

	udp_close(outpost->udp);
	routes_fini(&outpost->known);
	memory_free(outpost);
}

enum error outpost_open(const struct outpost_options *options, struct outpost **out)
{
	struct outpost *outpost = memory_new(sizeof *outpost);
	struct udp_options udp = {.bind = links_address(options->runtime->links)};
	uint64_t secret;
	int failed;

	udp.bind.port = 0;
	outpost->options = *options;
	if (udp_open(&udp, &udp_ops, outpost, &outpost->udp) != OK) {
		memory_free(outpost);
		return ERROR_SYSTEM;
	}
	key_entropy(&secret, sizeof secret);
	routes_init(&outpost->known, secret);
	failed = uv_poll_init(runtime_loop(options->runtime), &outpost->poll, udp_descriptor(outpost->udp));
	ASSERT(!failed);
	outpost->poll.data = outpost;
	*out = outpost;
	outpost->pipe = packet_pipe_open(&(struct packet_pipe_options){.loop = runtime_loop(options->runtime),
		.in = options->in,
		.out = options->out,
		.came = on_frame,
		.came_all = on_frames,
		.ended = on_ended,
		.self = outpost});
	greet(outpost);
	watch(outpost);
	return OK;
}

void outpost_close(struct outpost *outpost)
{
	if (!outpost)
		return;
	packet_pipe_close(outpost->pipe);
	uv_close((uv_handle_t *)&outpost->poll, on_poll_closed);
}
