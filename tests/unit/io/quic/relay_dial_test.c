/*
 * relay_dial_test.c - the fallback to relays, dials on demand, and the addresses between which a relay forwards. Real sockets.
 */
#include "translator.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/quic/quic_internal.h"

struct scene {
	struct pair pair;
	struct side *relay, *a, *b;
	unsigned searches, demands;
	bool was_refused;
};

static struct scene scene;

static struct quic *endpoint(const struct side *side)
{
	return links_endpoint(side->links);
}

static struct address path_to(const struct side *peer)
{
	const struct address through = address_through(&scene.relay->keys.public_key);

	return relay_path(&through, &peer->keys.public_key);
}

static void find_relays(void *self, const struct id *peer, bool is_refused, struct dial *out)
{
	const struct address path = path_to(scene.b);

	assert_ptr_equal(self, scene.a);
	assert_true(id_equal(peer, &scene.b->keys.public_key));
	scene.searches++;
	scene.was_refused = is_refused;
	dial_add(out, &path);
}

static bool on_demand(void *self, uint64_t requester, uint64_t peer)
{
	(void)self;
	assert_int_equal(requester, bytes_get_be64(scene.a->keys.public_key.byte));
	assert_int_equal(peer, bytes_get_be64(scene.b->keys.public_key.byte));
	scene.demands++;
	return true;
}

static void scene_init(const char *relay_bind)
{
	memset(&scene, 0, sizeof scene);
	pair_init(&scene.pair);
	scene.relay = pair_add(&scene.pair, "relay", "net", relay_bind, NULL);
	scene.a = pair_add(&scene.pair, "a", "net", "127.0.0.1:0", NULL);
	scene.b = pair_add(&scene.pair, "b", "net", "127.0.0.1:0", NULL);
	relay_set_rate(endpoint(scene.relay), 8 << 20);
	relay_set_dialler(endpoint(scene.relay), on_demand, NULL);
}

static void link_up(struct side *from, enum protocol protocol, struct dial dial)
{
	link_id link = connect_to(from, protocol, &dial);

	UNTIL(&scene.pair, note_of(from, link)->linked);
}

static link_id dial_b_through_the_relay(void)
{
	const struct dial dial = {.peer = scene.b->keys.public_key, .count = 1, .address = {path_to(scene.b)}};

	return connect_to(scene.a, PROTOCOL_STREAMS, &dial);
}

/* Returns a bound socket that never answers. Once it is closed, its port refuses packets. */
static int open_silent(struct dial *out)
{
	struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof at;
	int silent = socket(AF_INET, SOCK_DGRAM, 0);

	ASSERT(silent >= 0);
	assert_int_equal(bind(silent, (const struct sockaddr *)&at, size), 0);
	assert_int_equal(getsockname(silent, (struct sockaddr *)&at, &size), 0);
	*out = dial_to(scene.b);
	out->address[0].port = ntohs(at.sin_port);
	return silent;
}

static void a_silent_or_closed_address_falls_back_to_a_relay(void **state)
{
	(void)state;
	for (int is_closed = 0; is_closed <= 1; is_closed++) {
		struct dial dial;

		scene_init("127.0.0.1:0");
		link_up(scene.a, PROTOCOL_REPORT, dial_to(scene.relay));
		link_up(scene.b, PROTOCOL_REPORT, dial_to(scene.relay));
		scene.a->links->options.find_relays = find_relays;
		scene.a->links->tuning.relays_after = is_closed ? PATIENCE_MS : 20;
		int silent = open_silent(&dial);
		if (is_closed)
			close(silent);
		link_up(scene.a, PROTOCOL_STREAMS, dial);
		assert_int_equal(scene.searches, 1);
		assert_int_equal(scene.was_refused, is_closed);
		if (!is_closed)
			close(silent);
		pair_fini(&scene.pair);
	}
}

static void a_direct_link_and_a_working_address_use_no_relay(void **state)
{
	struct dial dial;

	(void)state;
	scene_init("127.0.0.1:0");
	scene.a->links->options.find_relays = find_relays;
	close(open_silent(&dial));
	links_connect_direct(scene.a->links, PROTOCOL_REPORT, 100, &dial);
	UNTIL(&scene.pair, note_of(scene.a, 100)->unlinked);
	assert_int_equal(note_of(scene.a, 100)->reason, ERROR_REFUSED);
	link_up(scene.a, PROTOCOL_STREAMS, dial_to(scene.b));
	assert_int_equal(scene.searches, 0);
	pair_fini(&scene.pair);
}

static void the_first_packet_waits_for_each_hop(void **state)
{
	(void)state;
	scene_init("127.0.0.1:0");
	link_id link = dial_b_through_the_relay();
	UNTIL(&scene.pair, endpoint(scene.a)->relay.backlog.count > 0);
	link_up(scene.a, PROTOCOL_REPORT, dial_to(scene.relay));
	assert_int_equal(endpoint(scene.a)->relay.backlog.count, 0);
	UNTIL(&scene.pair, endpoint(scene.relay)->relay.backlog.count > 0);
	assert_true(scene.demands > 0);
	link_up(scene.relay, PROTOCOL_REPORT, dial_to(scene.b));
	assert_true(relay_forwarded(endpoint(scene.relay)) > 0);
	assert_true(relay_take_activity(endpoint(scene.relay), &scene.b->keys.public_key));
	assert_false(relay_take_activity(endpoint(scene.relay), &scene.b->keys.public_key));
	UNTIL(&scene.pair, note_of(scene.a, link)->linked);
	pair_fini(&scene.pair);
}

/* A timeout would be ERROR_NO_ANSWER. */
static void a_failed_hop_fails_the_dial_at_once(void **state)
{
	(void)state;
	scene_init("127.0.0.1:0");
	link_id link = dial_b_through_the_relay();
	relay_give_up(endpoint(scene.a), &scene.relay->keys.public_key);
	UNTIL(&scene.pair, note_of(scene.a, link)->unlinked);
	assert_int_equal(note_of(scene.a, link)->reason, ERROR_UNREACHABLE);
	link_up(scene.a, PROTOCOL_REPORT, dial_to(scene.relay));
	link = dial_b_through_the_relay();
	UNTIL(&scene.pair, scene.demands > 0);
	relay_give_up(endpoint(scene.relay), &scene.b->keys.public_key);
	UNTIL(&scene.pair, note_of(scene.a, link)->unlinked);
	assert_int_equal(note_of(scene.a, link)->reason, ERROR_UNREACHABLE);
	pair_fini(&scene.pair);
}

static void a_relay_answers_from_the_address_that_was_dialled(void **state)
{
	(void)state;
	scene_init("0.0.0.0:0");
	struct dial dial = dial_to(scene.relay);
	address_set_ipv4(&dial.address[0], (const uint8_t[]){127, 0, 0, 2});
	link_up(scene.a, PROTOCOL_REPORT, dial);
	address_set_ipv4(&dial.address[0], (const uint8_t[]){127, 0, 0, 3});
	link_up(scene.b, PROTOCOL_REPORT, dial);
	link_id link = dial_b_through_the_relay();
	UNTIL(&scene.pair, note_of(scene.a, link)->linked);
	pair_fini(&scene.pair);
}

/* The relay sees `a` at two addresses, and has heard it last at the translator. */
static void a_relay_accepts_packets_from_every_connection_of_a_peer(void **state)
{
	struct translator translator;
	uint8_t packet[RELAY_HEAD_SIZE + 100] = {0};

	(void)state;
	scene_init("127.0.0.1:0");
	struct dial dial = dial_to(scene.relay);
	const struct udp_packet direct = {.from = links_address(scene.a->links), .data = bytes_of(packet, sizeof packet)};
	link_up(scene.a, PROTOCOL_REPORT, dial);
	link_up(scene.b, PROTOCOL_REPORT, dial);
	translator_open(&translator, &scene.pair.loop, &dial.address[0]);
	dial.address[0] = translator_address(&translator);
	link_up(scene.a, PROTOCOL_STREAMS, dial);
	LIST_EACH (node, &endpoint(scene.relay)->connections) {
		struct quic_connection *connection = LIST_OF(node, struct quic_connection, node);
		const struct address remote = quic_remote(connection);

		connection->heard_at = address_equal(&remote, &direct.from) ? 1 : 2;
	}
	relay_put_head(packet, RELAY_SEND, scene.b->keys.public_key.byte);
	relay_receive(endpoint(scene.relay), &direct);
	assert_int_equal(relay_forwarded(endpoint(scene.relay)), 100);
	const struct relay_peer *peer = routes_get(&endpoint(scene.relay)->relay.by_prefix,
		bytes_of(scene.a->keys.public_key.byte, RELAY_PREFIX_SIZE));
	assert_true(address_equal(&peer->address, &direct.from));
	translator_close(&translator);
	pair_fini(&scene.pair);
}

static void a_relay_in_use_is_watched_closely(void **state)
{
	(void)state;
	scene_init("127.0.0.1:0");
	link_up(scene.a, PROTOCOL_REPORT, dial_to(scene.relay));
	const struct quic_connection *held = LIST_OF(endpoint(scene.a)->connections.next, struct quic_connection, node);
	nsec usual = held->keep_alive;
	link_id link = dial_b_through_the_relay();
	relay_review(endpoint(scene.a), NULL, 0);
	assert_true(held->keep_alive <= NSEC_PER_SEC && usual > NSEC_PER_SEC);
	links_close(scene.a->links, link, ERROR_CANCELLED);
	UNTIL(&scene.pair, !relay_is_used(endpoint(scene.a), &scene.relay->keys.public_key));
	relay_review(endpoint(scene.a), NULL, 0);
	assert_int_equal(held->keep_alive, usual);
	pair_fini(&scene.pair);
}

static void a_held_relay_is_watched_while_it_is_unused(void **state)
{
	(void)state;
	scene_init("127.0.0.1:0");
	link_up(scene.a, PROTOCOL_REPORT, dial_to(scene.relay));
	const struct quic_connection *held = LIST_OF(endpoint(scene.a)->connections.next, struct quic_connection, node);
	nsec usual = held->keep_alive;
	relay_review(endpoint(scene.a), &scene.relay->keys.public_key, 1);
	assert_int_equal(held->keep_alive, 1500 * NSEC_PER_MSEC);
	dial_b_through_the_relay();
	relay_review(endpoint(scene.a), &scene.relay->keys.public_key, 1);
	assert_true(held->keep_alive <= NSEC_PER_SEC);
	links_dial_abandon(LIST_OF(scene.a->links->attempts.next, struct attempt, node), ERROR_CANCELLED);
	relay_review(endpoint(scene.a), NULL, 0);
	assert_int_equal(held->keep_alive, usual);
	pair_fini(&scene.pair);
}

static size_t handshakes_of_a(void)
{
	size_t count = 0;

	LIST_EACH (node, &scene.a->links->connections)
		count += !LIST_OF(node, struct connection, node)->proven;
	return count;
}

static msec newest_dial_of_a(void)
{
	return LIST_OF(scene.a->links->connections.prev, struct connection, node)->dialled_at;
}

static void an_unanswered_relayed_handshake_is_retried_until_the_first_times_out(void **state)
{
	(void)state;
	scene_init("127.0.0.1:0");
	link_up(scene.a, PROTOCOL_REPORT, dial_to(scene.relay));
	scene.a->links->tuning.relays_after = 20;
	scene.a->links->quic->options.handshake_max = NSEC_PER_SEC;
	link_id link = dial_b_through_the_relay();
	UNTIL(&scene.pair, handshakes_of_a() == 2);
	msec first_retry = newest_dial_of_a();
	UNTIL(&scene.pair, newest_dial_of_a() > first_retry);
	assert_int_equal(handshakes_of_a(), 2);
	UNTIL(&scene.pair, note_of(scene.a, link)->unlinked);
	assert_int_equal(note_of(scene.a, link)->reason, ERROR_NO_ANSWER);
	pair_fini(&scene.pair);
}

/* No timer retries here. The old connection to the relay passes a translator, and is made to look silent. */
static void a_relayed_handshake_is_retried_when_the_connection_to_the_relay_is_replaced(void **state)
{
	struct translator translator;

	(void)state;
	scene_init("127.0.0.1:0");
	struct dial dial = dial_to(scene.relay);
	translator_open(&translator, &scene.pair.loop, &dial.address[0]);
	dial.address[0] = translator_address(&translator);
	link_up(scene.a, PROTOCOL_REPORT, dial);
	translator.size_max = 1;
	scene.a->links->tuning.relays_after = scene.a->links->tuning.silent_max = PATIENCE_MS;
	struct quic_connection *old = LIST_OF(scene.a->links->connections.next, struct connection, node)->quic;
	dial_b_through_the_relay();
	scene.a->links->tuning.silent_max = 1;
	old->heard_at = 1;
	old->asked_at = 2;
	link_up(scene.a, PROTOCOL_GROUPS, dial_to(scene.relay));
	assert_int_equal(handshakes_of_a(), 2);
	translator_close(&translator);
	pair_fini(&scene.pair);
}

static void the_backlog_is_bounded_and_expires(void **state)
{
	static const uint8_t data[RELAY_BACKLOG_SIZE_MAX + 1];
	struct relay_backlog backlog = {.count = 0};

	(void)state;
	relay_backlog_push(&backlog, 0, (struct relay_route){.next_hop = 1}, bytes_of(data, sizeof data));
	assert_int_equal(backlog.count, 0);
	for (size_t size = 1; size <= RELAY_BACKLOG_PER_PAIR + 1; size++)
		relay_backlog_push(&backlog, 0, (struct relay_route){.next_hop = 1}, bytes_of(data, size));
	assert_null(relay_backlog_pop(&backlog, 0, 2));
	struct relay_waiting *oldest = relay_backlog_pop(&backlog, 0, 1);
	assert_int_equal(oldest->size, 2);
	memory_free(oldest);
	for (uint64_t other = 1; other <= RELAY_BACKLOG_MAX; other++)
		relay_backlog_push(&backlog, 0, (struct relay_route){.next_hop = 2, .other = other}, bytes_of(data, 1));
	assert_int_equal(backlog.count, RELAY_BACKLOG_MAX);
	assert_null(relay_backlog_pop(&backlog, 0, 1));
	assert_null(relay_backlog_pop(&backlog, RELAY_BACKLOG_LIFETIME, 2));
	relay_backlog_fini(&backlog);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_silent_or_closed_address_falls_back_to_a_relay),
		cmocka_unit_test(a_direct_link_and_a_working_address_use_no_relay),
		cmocka_unit_test(the_first_packet_waits_for_each_hop),
		cmocka_unit_test(a_failed_hop_fails_the_dial_at_once),
		cmocka_unit_test(a_relay_answers_from_the_address_that_was_dialled),
		cmocka_unit_test(a_relay_accepts_packets_from_every_connection_of_a_peer),
		cmocka_unit_test(a_relay_in_use_is_watched_closely),
		cmocka_unit_test(a_held_relay_is_watched_while_it_is_unused),
		cmocka_unit_test(an_unanswered_relayed_handshake_is_retried_until_the_first_times_out),
		cmocka_unit_test(a_relayed_handshake_is_retried_when_the_connection_to_the_relay_is_replaced),
		cmocka_unit_test(the_backlog_is_bounded_and_expires),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
