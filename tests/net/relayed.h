/*
 * relayed.h - three real endpoints: `a` is connected to `b` through the relay.
 */
#ifndef TESTS_RELAYED_H
#define TESTS_RELAYED_H

#include "core/base/check.h"
#include "io/quic/quic_internal.h"
#include "io/quic/relay.h"
#include "io/links/links_internal.h"

#include <string.h>

#define ENDS 3

enum { RELAY, A, B, STRANGER };

struct end {
	struct links *links;
	struct keypair keys;
	bool is_linked;
};

static uv_loop_t loop;
static struct end ends[ENDS];
static link_id next_link = 2;

static inline void on_met(void *self, const struct id *peer, const struct address *from, struct bytes hello)
{
	(void)self;
	(void)peer;
	(void)from;
	(void)hello;
}

static inline void on_linked(void *self, enum protocol protocol, const struct link *link)
{
	struct end *end = self;

	(void)protocol;
	end->is_linked = end->is_linked || link->id % 2 == 0;
}

static inline void on_unlinked(void *self, enum protocol protocol, link_id link, enum error reason)
{
	(void)self;
	(void)protocol;
	(void)link;
	(void)reason;
}

static inline enum error on_received(void *self, enum protocol protocol, link_id link, struct blob *message)
{
	(void)self;
	(void)protocol;
	(void)link;
	(void)message;
	return OK;
}

static inline void on_sent(void *self, enum protocol protocol, link_id link, size_t bytes)
{
	(void)self;
	(void)protocol;
	(void)link;
	(void)bytes;
}

static const struct links_ops ops = {on_met, on_linked, on_unlinked, on_received, on_sent};

static inline void turn(void)
{
	for (size_t i = 0; i < ENDS; i++)
		links_flush(ends[i].links);
	uv_run(&loop, UV_RUN_ONCE);
}

static inline void connect_to(struct end *end, enum protocol protocol, struct dial dial)
{
	end->is_linked = false;
	links_connect(end->links, protocol, next_link, &dial);
	next_link += 2;
	while (!end->is_linked)
		turn();
}

static inline struct dial dial_to(const struct end *end, struct address at)
{
	return (struct dial){.peer = end->keys.public_key, .count = 1, .address = {at}};
}

static inline bool is_connected(const struct end *end, enum protocol protocol, const struct end *to)
{
	const struct connection *connection = links_connection_preferred(end->links, protocol, &to->keys.public_key);

	return connection && connection->quic;
}

static inline void open_ends(void)
{
	uv_loop_init(&loop);
	for (size_t i = 0; i < ENDS; i++) {
		struct links_options options = {.loop = &loop, .ops = &ops, .self = &ends[i], .identity = &ends[i].keys};
		enum error error = address_parse("127.0.0.1:0", &options.bind);

		ASSERT(error == OK);
		memset(ends[i].keys.seed, (int)i + 1, SEED_SIZE);
		crypto_ed25519.derive(&ends[i].keys);
		error = links_open(&options, &ends[i].links);
		ASSERT(error == OK);
	}
	relay_set_rate(links_endpoint(ends[RELAY].links), 1 << 20);
}

/* Reconnects as needed, because an earlier input may have closed a connection, as a relay legitimately can. */
static inline void connect_ends(void)
{
	const struct address relay = links_address(ends[RELAY].links), through = address_through(&ends[RELAY].keys.public_key);

	for (size_t i = A; i <= B; i++)
		if (!is_connected(&ends[i], PROTOCOL_ANNOUNCE, &ends[RELAY]))
			connect_to(&ends[i], PROTOCOL_ANNOUNCE, dial_to(&ends[RELAY], relay));
	if (!is_connected(&ends[A], PROTOCOL_STREAMS, &ends[B]))
		connect_to(&ends[A], PROTOCOL_STREAMS, dial_to(&ends[B], relay_path(&through, &ends[B].keys.public_key)));
}

/* Injects a relay datagram into `to`. from: RELAY, A, B or STRANGER. */
static inline void say(const struct end *to, unsigned from, unsigned type, const struct end *named, struct bytes content)
{
	const struct address ours = links_address(to->links);
	struct address at = {.ip = {[10] = 0xff, 0xff, 127, 0, 0, 2}, .port = 9};
	uint8_t packet[RELAY_HEAD_SIZE + UINT8_MAX];

	if (from != STRANGER)
		at = links_address(ends[from].links);
	relay_put_head(packet, (enum relay_type)(0x80 | type), named->keys.public_key.byte);
	memcpy(packet + RELAY_HEAD_SIZE, content.data, content.size);
	quic_tick(links_endpoint(to->links));
	relay_receive(links_endpoint(to->links),
		&(struct udp_packet){.from = at, .to = ours, .data = bytes_of(packet, RELAY_HEAD_SIZE + content.size)});
}

/* Checks the bounds on traffic to third parties and on memory. */
static inline void check(const struct end *end)
{
	const struct quic *quic = links_endpoint(end->links);

	for (size_t i = 0; quic->punching.punch && i < PUNCH_PEERS_MAX; i++) {
		const struct punch *punch = &quic->punching.punch[i];

		ASSERT(punch->tried_count <= PUNCH_HOSTS_MAX && punch->left <= 4);
		ASSERT(i < ENDS || punch->since == 0);
	}
	for (size_t i = 0; i < quic->relay.count; i++)
		ASSERT(quic->relay.entry[i].probes <= DIALBACK_PROBES_MAX);
	ASSERT(quic->relay.queue.backlog <= quic->relay.queue.rate / 10 + UINT16_MAX);
}

#endif
