/*
 * relay_test.c - forwarding through a relay, its limits, and hole punching.
 */
#include "translator.h"

#include "io/quic/quic_internal.h"
#include "io/udp/sockaddr.h"

#define RATE (8 << 20)

struct scene {
	struct pair pair;
	struct side *relay, *a, *b;
};

/* Connects a and b to the relay. */
static void scene_init(struct scene *scene, uint64_t rate)
{
	memset(scene, 0, sizeof *scene);
	pair_init(&scene->pair);
	scene->relay = pair_add(&scene->pair, "relay", "net", "127.0.0.1:0", NULL);
	scene->a = pair_add(&scene->pair, "a", "net", "127.0.0.1:0", NULL);
	scene->b = pair_add(&scene->pair, "b", "net", "127.0.0.1:0", NULL);
	relay_set_rate(links_endpoint(scene->relay->links), rate);
	struct dial dial = dial_to(scene->relay);
	link_id a = connect_to(scene->a, PROTOCOL_ANNOUNCE, &dial), b = connect_to(scene->b, PROTOCOL_ANNOUNCE, &dial);
	UNTIL(&scene->pair, note_of(scene->a, a)->linked && note_of(scene->b, b)->linked && scene->relay->note_count == 2);
}

static struct dial dial_through(const struct side *relay, const struct side *peer)
{
	const struct address through = address_through(&relay->keys.public_key);

	return (struct dial){.peer = peer->keys.public_key,
		.count = 1,
		.address = {relay_path(&through, &peer->keys.public_key)}};
}

static struct quic_connection *connection_through(const struct side *side)
{
	LIST_EACH (node, &side->links->quic->connections) {
		struct quic_connection *connection = LIST_OF(node, struct quic_connection, node);
		if (quic_remote(connection).detour == RELAY_DETOUR)
			return connection;
	}
	return NULL;
}

static void peers_connect_through_a_relay(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene, RATE);
	struct dial dial = dial_through(scene.relay, scene.b);
	scene.b->answer = ANSWER_ECHO;
	link_id link = connect_to(scene.a, PROTOCOL_STREAMS, &dial);
	links_send(scene.a->links, link, message_of(50000));
	UNTIL(&scene.pair, note_of(scene.a, link)->received == 1);
	assert_int_equal(note_of(scene.a, link)->received_bytes, 50000);
	assert_true(relay_forwarded(links_endpoint(scene.relay->links)) > 100000);
	assert_int_equal(scene.relay->note_count, 2);   /* the relay saw no link of theirs */
	const struct quic_connection *connection = connection_through(scene.b);
	assert_non_null(connection);
	const struct address seen = quic_remote(connection), named = relay_advertised(&seen);
	assert_true(address_names_relay(&named, &scene.relay->keys.public_key));
	assert_true(relay_is_used(links_endpoint(scene.b->links), &scene.relay->keys.public_key));
	assert_false(relay_is_used(links_endpoint(scene.relay->links), &scene.a->keys.public_key));
	pair_fini(&scene.pair);
}

static bool is_direct(const struct side *side)
{
	return side->links->quic->connection_count > 1 && !connection_through(side);
}

/* There is no NAT, so the first PUNCH arrives. The stream then continues without the relay. */
static void hole_punching_replaces_the_relay(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene, RATE);
	struct dial dial = dial_through(scene.relay, scene.b);
	scene.b->answer = ANSWER_ECHO;
	link_id link = connect_to(scene.a, PROTOCOL_STREAMS, &dial);
	for (size_t sent = 1; !is_direct(scene.a) || !is_direct(scene.b); sent++) {
		links_send(scene.a->links, link, message_of(1000));
		UNTIL(&scene.pair, note_of(scene.a, link)->received == sent || note_of(scene.a, link)->unlinked);
		assert_false(note_of(scene.a, link)->unlinked);
		pair_run(&scene.pair, 10);
	}
	pair_run(&scene.pair, 100);
	uint64_t carried = relay_forwarded(links_endpoint(scene.relay->links));
	pair_run(&scene.pair, 300);   /* the acceptor probes the old path a few times, but does not return to it */
	assert_true(relay_forwarded(links_endpoint(scene.relay->links)) < carried + 8 * 1200);
	relay_set_rate(links_endpoint(scene.relay->links), 0);
	size_t received_before = note_of(scene.a, link)->received;
	links_send(scene.a->links, link, message_of(100000));
	UNTIL(&scene.pair, note_of(scene.a, link)->received > received_before);
	pair_fini(&scene.pair);
}

struct meddler {
	unsigned carried, corrupted, read;
};

/* A relay that inspects packets and flips a bit in every fifth. The test messages consist of bytes with the value 2. */
static void meddle(void *self, const uv_buf_t *packet)
{
	static const uint8_t content[16] = {2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2};
	struct meddler *meddler = self;

	if ((uint8_t)packet->base[0] != RELAY_DELIVER)
		return;
	meddler->read += memmem(packet->base, packet->len, content, sizeof content) != NULL;
	if (++meddler->carried % 5 != 0)
		return;
	packet->base[RELAY_HEAD_SIZE + meddler->carried % (packet->len - RELAY_HEAD_SIZE)] ^= 1;
	meddler->corrupted++;
}

static void relay_cannot_read_or_modify_messages(void **state)
{
	struct scene scene;
	struct translator translator;
	struct meddler meddler = {0};

	(void)state;
	scene_init(&scene, RATE);
	const struct address at = links_address(scene.relay->links);
	struct side *c = pair_add(&scene.pair, "c", "net", "127.0.0.1:0", NULL);
	struct dial to_relay = dial_to(scene.relay), dial = dial_through(scene.relay, scene.b);
	translator_open(&translator, &scene.pair.loop, &at);
	translator.meddle = meddle;
	translator.self = &meddler;
	to_relay.address[0] = translator_address(&translator);
	link_id first = connect_to(c, PROTOCOL_ANNOUNCE, &to_relay);
	UNTIL(&scene.pair, note_of(c, first)->linked);
	scene.b->answer = ANSWER_ECHO;
	c->keeps = true;
	link_id link = connect_to(c, PROTOCOL_STREAMS, &dial);
	links_send(c->links, link, message_of(100000));
	UNTIL(&scene.pair, note_of(c, link)->received == 1);
	struct blob *sent = message_of(100000);
	assert_true(bytes_equal(blob_bytes(sent), blob_bytes(note_of(c, link)->last)));
	blob_drop(sent);
	assert_true(meddler.corrupted > 0);
	assert_int_equal(meddler.read, 0);
	translator_close(&translator);
	pair_fini(&scene.pair);
}

#define VICTIMS 10

static void on_victim_packet(uv_udp_t *victim, ssize_t size, const uv_buf_t *buffer, const struct sockaddr *from,
	unsigned flags)
{
	unsigned *packets = victim->data;

	(void)buffer;
	(void)flags;
	if (!from)
		return;
	assert_in_range(size, 1, 60);
	++*packets;
}

static void victim_buffer(uv_handle_t *victim, size_t size, uv_buf_t *out)
{
	static char room[UINT16_MAX];

	(void)victim;
	(void)size;
	*out = uv_buf_init(room, sizeof room);
}

/* 127.0.0.HOST */
static void victim_open(uv_udp_t *victim, uv_loop_t *loop, uint8_t host, unsigned *packets)
{
	struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK - 1 + host)};

	uv_udp_init(loop, victim);
	victim->data = packets;
	assert_int_equal(uv_udp_bind(victim, (const struct sockaddr *)&at, 0), 0);
	uv_udp_recv_start(victim, victim_buffer, on_victim_packet);
}

static struct address victim_address(const uv_udp_t *victim)
{
	struct sockaddr_storage at = {0};
	struct address address;
	int size = sizeof at;

	assert_int_equal(uv_udp_getsockname(victim, (struct sockaddr *)&at, &size), 0);
	sockaddr_to_address(&at, &address);
	return address;
}

/* The relay repeatedly reports addresses of third parties. */
static void false_peer_addresses_cause_bounded_traffic(void **state)
{
	struct scene scene;
	uv_udp_t victim[VICTIMS];
	unsigned packets[VICTIMS] = {0}, hosts = 0;

	(void)state;
	scene_init(&scene, RATE);
	struct dial dial = dial_through(scene.relay, scene.b);
	const struct udp_target target = {.to = links_address(scene.a->links)};
	link_id link = connect_to(scene.a, PROTOCOL_STREAMS, &dial);
	UNTIL(&scene.pair, note_of(scene.a, link)->linked);
	for (size_t i = 0; i < scene.relay->links->quic->relay.count; i++)
		scene.relay->links->quic->relay.entry[i].introduced_at = UINT64_MAX / 2;   /* suppresses the true addresses */
	for (size_t i = 0; i < VICTIMS; i++)
		victim_open(&victim[i], &scene.pair.loop, (uint8_t)(10 + i), &packets[i]);
	for (size_t i = 0; i < 100; i++) {
		const struct address at = victim_address(&victim[i % VICTIMS]);
		uint8_t lie[RELAY_HEAD_SIZE + ADDRESS_WIRE_SIZE];

		relay_put_head(lie, RELAY_PEER_ADDRESS, scene.b->keys.public_key.byte);
		address_wire_put(lie + RELAY_HEAD_SIZE, &at);
		quic_send_now(scene.relay->links->quic, &target, bytes_of(lie, sizeof lie));
		pair_run(&scene.pair, 6);
	}
	assert_non_null(connection_through(scene.a));
	for (size_t i = 0; i < VICTIMS; i++) {
		assert_in_range(packets[i], 0, 4);
		hosts += packets[i] > 0;
		uv_close((uv_handle_t *)&victim[i], NULL);
	}
	assert_in_range(hosts, 1, PUNCH_HOSTS_MAX);
	pair_fini(&scene.pair);
}

/* The relay replies UNREACHABLE if relaying is off or the peer is not connected. */
static void unreachable_peer_fails_without_a_timeout(void **state)
{
	(void)state;
	for (int relays = 0; relays <= 1; relays++) {
		struct scene scene;
		scene_init(&scene, relays ? RATE : 0);
		struct dial dial = dial_through(scene.relay, scene.b);
		if (relays)
			dial.address[0].ip[15] ^= 1;
		scene.a->links->tuning.handshake_max = 2 * PATIENCE_MS; /* the test fails before this deadline */
		link_id link = connect_to(scene.a, PROTOCOL_ANNOUNCE, &dial);
		UNTIL(&scene.pair, note_of(scene.a, link)->unlinked);
		assert_int_equal(note_of(scene.a, link)->reason, ERROR_UNREACHABLE);
		assert_int_equal(relay_forwarded(links_endpoint(scene.relay->links)), 0);
		pair_fini(&scene.pair);
	}
}

/* Sends a raw relay datagram to the relay. */
static void push(const struct scene *scene, const struct side *from, uint8_t type, size_t size)
{
	const struct udp_target target = {.to = links_address(scene->relay->links)};
	uint8_t packet[1200] = {type};

	bytes_put_be32(packet + 1, RELAY_VERSION);
	memcpy(packet + 5, scene->b->keys.public_key.byte, RELAY_PREFIX_SIZE);
	quic_send_now(from->links->quic, &target, bytes_of(packet, size));
}

static void unauthenticated_senders_are_not_relayed(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene, RATE);
	const struct side *stranger = pair_add(&scene.pair, "stranger", "other", "127.0.0.1:0", NULL);
	const struct udp_counters *got = links_traffic(stranger->links);
	for (size_t size = RELAY_HEAD_SIZE - 1; size < 100; size++)
		for (uint8_t type = 0x80; type < 0x85; type++)
			push(&scene, stranger, type, size);
	push(&scene, scene.a, 0x81, 500);
	UNTIL(&scene.pair, relay_forwarded(links_endpoint(scene.relay->links)) > 0);
	assert_int_equal(relay_forwarded(links_endpoint(scene.relay->links)), 500 - RELAY_HEAD_SIZE);
	assert_int_equal(got->packets_received, 0);
	pair_fini(&scene.pair);
}

static void flood_is_rate_limited_and_starves_no_peer(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene, RATE / 8);
	struct quic *relay = links_endpoint(scene.relay->links);
	struct side *modest = pair_add(&scene.pair, "modest", "net", "127.0.0.1:0", NULL);
	struct dial to_relay = dial_to(scene.relay), dial = dial_through(scene.relay, scene.b);
	link_id first = connect_to(modest, PROTOCOL_ANNOUNCE, &to_relay);
	UNTIL(&scene.pair, note_of(modest, first)->linked);
	uint64_t from = uv_hrtime(), before = relay_forwarded(relay);
	link_id link = connect_to(modest, PROTOCOL_ANNOUNCE, &dial);
	while (!note_of(modest, link)->linked || relay_forwarded(relay) < before + RATE / 8 / 20) {
		for (size_t i = 0; i < 100; i++)
			push(&scene, scene.a, 0x81, 1200);
		pair_run(&scene.pair, 1);
		assert_false(note_of(modest, link)->unlinked);
	}
	uint64_t slots = (uv_hrtime() - from) / (50 * NSEC_PER_MSEC) + 2;
	assert_true(relay_forwarded(relay) <= before + slots * (RATE / 8 / 20));
	pair_fini(&scene.pair);
}

static void relayed_connections_survive_a_restart_of_the_relay(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene, RATE);
	struct dial dial = dial_through(scene.relay, scene.b);
	link_id link = connect_to(scene.a, PROTOCOL_STREAMS, &dial);
	UNTIL(&scene.pair, note_of(scene.a, link)->linked);
	links_shut(scene.relay->links);
	UNTIL(&scene.pair, scene.a->note[0].unlinked && scene.b->note[0].unlinked);
	struct quic_connection *connection = connection_through(scene.a);
	assert_non_null(connection);
	if (connection)
		connection->heard_at -= 3 * NSEC_PER_SEC;
	links_endpoint(scene.a->links)->relay.built_at = 0;
	relay_review(links_endpoint(scene.a->links), NULL, 0);
	links_send(scene.a->links, link, message_of(100));
	scene.relay = pair_add(&scene.pair, "relay", "net", "127.0.0.1:0", NULL);
	relay_set_rate(links_endpoint(scene.relay->links), RATE);
	dial = dial_to(scene.relay);
	(void)connect_to(scene.a, PROTOCOL_ANNOUNCE, &dial);
	(void)connect_to(scene.b, PROTOCOL_ANNOUNCE, &dial);
	UNTIL(&scene.pair, note_of(scene.a, link)->sent_bytes > 0 || note_of(scene.a, link)->unlinked);
	assert_false(note_of(scene.a, link)->unlinked);
	pair_fini(&scene.pair);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(peers_connect_through_a_relay),
		cmocka_unit_test(hole_punching_replaces_the_relay),
		cmocka_unit_test(relay_cannot_read_or_modify_messages),
		cmocka_unit_test(false_peer_addresses_cause_bounded_traffic),
		cmocka_unit_test(unreachable_peer_fails_without_a_timeout),
		cmocka_unit_test(unauthenticated_senders_are_not_relayed),
		cmocka_unit_test(flood_is_rate_limited_and_starves_no_peer),
		cmocka_unit_test(relayed_connections_survive_a_restart_of_the_relay),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
