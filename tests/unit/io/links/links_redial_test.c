/*
 * links_redial_test.c - paths that die, stall or stop carrying large packets, with real sockets.
 */
#include "tests/unit/io/quic/translator.h"

#include "io/quic/quic_internal.h"

#define SILENT_MAX 200   /* msec */

/* The client reaches the server through a translator. Its redials find the addresses in `located`. */
struct scene {
	struct pair pair;
	struct side *server, *client;
	struct translator translator;
	const struct note *out, *in;   /* one link, at the client and at the server */
	struct dial through;
};

static struct dial located;
static unsigned redials;

static void locate(void *self, struct dial *dial)
{
	(void)self;
	*dial = located;
	redials++;
}

static uint64_t process_of(struct bytes entry)
{
	return entry.data[0];
}

static void scene_init(struct scene *scene)
{
	memset(scene, 0, sizeof *scene);
	pair_init_two(&scene->pair, NULL, &scene->server, &scene->client);
	for (size_t i = 0; i < 2; i++) {
		struct links *links = scene->pair.side[i].links;

		links->quic->jumbo = false;   /* as between hosts */
		links->options.process_of = process_of;
		links_set_hello(links, bytes_of_text("1"));
	}
	scene->client->links->options.locate = locate;
	located = scene->through = dial_to(scene->server);
	redials = 0;
	translator_open(&scene->translator, &scene->pair.loop, &located.address[0]);
	scene->through.address[0] = translator_address(&scene->translator);
	scene->out = note_of(scene->client, connect_to(scene->client, PROTOCOL_STREAMS, &scene->through));
	scene->in = &scene->server->note[0];
	UNTIL(&scene->pair, scene->out->linked && scene->in->linked);
}

static void scene_fini(struct scene *scene)
{
	translator_close(&scene->translator);
	pair_fini(&scene->pair);
}

/* Drops all packets through the translator. Each end then sends a message, which stays unanswered. */
static void cut(struct scene *scene)
{
	pair_run(&scene->pair, 20);
	scene->translator.size_max = 1;
	scene->client->links->tuning.silent_max = scene->server->links->tuning.silent_max = SILENT_MAX;
	links_send(scene->client->links, scene->out->id, message_of(1));
	links_send(scene->server->links, scene->in->id, message_of(1));
}

static void a_dead_path_is_replaced_at_both_ends(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene);
	cut(&scene);
	UNTIL(&scene.pair, scene.out->unlinked);
	assert_int_equal(scene.out->reason, ERROR_STALE);
	UNTIL(&scene.pair, scene.in->unlinked);
	assert_int_equal(scene.in->reason, ERROR_STALE);
	/* The new connection serves a link for which only the dead address is known. */
	const struct note *next = note_of(scene.client, connect_to(scene.client, PROTOCOL_STREAMS, &scene.through));
	UNTIL(&scene.pair, next->linked);
	scene_fini(&scene);
}

static void a_restarted_peer_is_not_the_same_process(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene);
	links_set_hello(scene.server->links, bytes_of_text("2"));
	cut(&scene);
	UNTIL(&scene.pair, scene.out->unlinked);
	assert_int_equal(scene.out->reason, ERROR_IDLE);
	scene_fini(&scene);
}

static void an_address_that_is_learned_later_is_dialled(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene);
	located.count = 0;
	cut(&scene);
	UNTIL(&scene.pair, redials > 0);
	located.count = 1;
	UNTIL(&scene.pair, scene.out->unlinked);
	assert_int_equal(scene.out->reason, ERROR_STALE);
	scene_fini(&scene);
}

/* The server never redials, like the previous version, and has not been silent for long enough at the first redial. */
static void a_peer_whose_silence_began_later_also_closes(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene);
	cut(&scene);
	scene.client->links->tuning.silent_max = 600;
	scene.server->links->tuning.silent_max = 800;
	UNTIL(&scene.pair, scene.out->unlinked && scene.in->unlinked);
	assert_int_equal(scene.in->reason, ERROR_STALE);
	scene_fini(&scene);
}

/* The dialler's stateless resets have no effect, because its first connection id has no token. */
static void a_connection_that_the_dialler_has_forgotten_is_replaced(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene);
	scene.server->links->options.locate = locate;
	scene.server->links->tuning.silent_max = SILENT_MAX;
	located.count = 0;
	pair_run(&scene.pair, 20);
	quic_connection_lost(LIST_OF(scene.client->links->connections.next, struct connection, node)->quic, ERROR_IDLE);
	links_send(scene.server->links, scene.in->id, message_of(1));
	UNTIL(&scene.pair, scene.in->unlinked);
	assert_int_equal(scene.in->reason, ERROR_STALE);
	scene_fini(&scene);
}

/* The peer has replaced the connection, but its close was lost. Its stateless reset arrives instead. */
static void a_reset_after_a_newer_connection_is_a_replacement(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene);
	pair_run(&scene.pair, 20);
	struct connection *old = LIST_OF(scene.server->links->connections.next, struct connection, node);
	const struct note *next = note_of(scene.client, connect_to(scene.client, PROTOCOL_GROUPS, &scene.through));
	UNTIL(&scene.pair, next->linked);
	scene.client->links->tuning.silent_max = 60000;   /* the newer connection counts for so long */
	quic_connection_lost(old->quic, ERROR_IDLE);
	links_send(scene.client->links, scene.out->id, message_of(100));
	UNTIL(&scene.pair, scene.out->unlinked);
	assert_int_equal(scene.out->reason, ERROR_STALE);
	scene_fini(&scene);
}

static void silence_alone_closes_nothing(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene);
	located = scene.through;
	cut(&scene);
	UNTIL(&scene.pair, redials > 0);
	const struct note *next = note_of(scene.client, connect_to(scene.client, PROTOCOL_STREAMS, &scene.through));
	pair_run(&scene.pair, 20);
	assert_false(next->linked);   /* it avoids the silent connection */
	scene.translator.size_max = 0;
	UNTIL(&scene.pair, next->linked && scene.in->received == 1 && scene.out->received == 1);
	assert_false(scene.out->unlinked || scene.in->unlinked);
	scene_fini(&scene);
}

static void rebind(void *self, const uv_buf_t *packet)
{
	struct translator *translator = self;

	(void)packet;
	translator->port = 1;
	translator->deaf[0] = true;
}

/* The NAT changes the client's address as the server's first packet passes. */
static void a_handshake_is_retried_after_a_nat_change(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene);
	scene.client->links->tuning.silent_max = SILENT_MAX;
	pair_run(&scene.pair, 50);
	scene.translator.self = &scene.translator;
	scene.translator.meddle = rebind;
	const struct note *next = note_of(scene.client, connect_to(scene.client, PROTOCOL_GROUPS, &scene.through));
	UNTIL(&scene.pair, next->linked || next->unlinked);
	assert_true(next->linked);
	assert_true(scene.client->links->handshakes > 1 && scene.translator.sent[1] > 0);
	scene_fini(&scene);
}

/* The server ignores the old connection at its new address, so the client does not even receive the close. */
static void a_connection_that_fails_to_migrate_after_a_nat_change_is_replaced(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene);
	located = scene.through;
	pair_run(&scene.pair, 20);
	LIST_OF(scene.server->links->connections.next, struct connection, node)->quic->unpaced = true;
	scene.translator.port = 1;
	scene.translator.deaf[0] = true;
	scene.client->links->tuning.silent_max = SILENT_MAX;
	links_send(scene.client->links, scene.out->id, message_of(1));
	UNTIL(&scene.pair, scene.out->unlinked);
	assert_int_equal(scene.out->reason, ERROR_STALE);
	scene_fini(&scene);
}

static void count_negotiation(void *self, const uv_buf_t *packet)
{
	unsigned *count = self;

	*count += packet->len > 5 && (packet->base[0] & 0x80) != 0 && bytes_get_be32((const uint8_t *)packet->base + 1) == 0;
}

static void the_probe_of_a_tunnel_is_answered(void **state)
{
	uint8_t probe[DETOUR_PROBE_SIZE];
	struct scene scene;
	unsigned answers = 0;

	(void)state;
	scene_init(&scene);
	scene.translator.self = &answers;
	scene.translator.meddle = count_negotiation;
	detour_make_probe(probe);
	quic_send_now(scene.client->links->quic, &(struct udp_target){.to = scene.through.address[0]},
		bytes_of(probe, sizeof probe));
	UNTIL(&scene.pair, answers == 1);
	links_send(scene.server->links, scene.in->id, message_of(1));
	UNTIL(&scene.pair, scene.out->received == 1);
	scene_fini(&scene);
}

static size_t packet_size(const struct side *side)
{
	const struct connection *connection = LIST_OF(side->links->connections.next, struct connection, node);

	return ngtcp2_conn_get_path_max_tx_udp_payload_size(connection->quic->conn);
}

/* Small messages on another link still pass, and must not hide the stall. */
static void transfers_continue_when_the_path_mtu_falls(void **state)
{
	enum { MESSAGES = 20 };
	struct scene scene;

	(void)state;
	scene_init(&scene);
	link_id small = connect_to(scene.client, PROTOCOL_STREAMS, &scene.through);
	UNTIL(&scene.pair, packet_size(scene.client) > 1400);
	scene.translator.size_max = 1232;
	for (size_t i = 0; i < MESSAGES; i++)
		links_send(scene.client->links, scene.out->id, message_of(50000));
	for (int i = 0; i < PATIENCE_MS / 20 && scene.in->received < MESSAGES; i++) {
		links_send(scene.client->links, small, message_of(1));
		pair_run(&scene.pair, 20);
	}
	assert_int_equal(scene.in->received, MESSAGES);
	assert_false(scene.out->unlinked || scene.in->unlinked);
	scene_fini(&scene);
}

/* Only packets below QUIC's minimum pass. The receiver keeps sending, so the connection does not fall silent. */
static void send_into_blockage(struct scene *scene, struct side *sender)
{
	struct side *receiver = sender == scene->client ? scene->server : scene->client;
	const struct note *sending = sender == scene->client ? scene->out : scene->in;
	const struct note *receiving = sender == scene->client ? scene->in : scene->out;

	pair_run(&scene->pair, 20);
	scene->translator.size_max = 1100;
	sender->links->tuning.silent_max = SILENT_MAX;
	sender->links->quic->options.blocked_after = SILENT_MAX * NSEC_PER_MSEC;
	links_send(sender->links, sending->id, message_of(50000));
	for (int i = 0; i < PATIENCE_MS / 20 && !receiving->unlinked; i++) {
		links_send(receiver->links, receiving->id, message_of(1));
		pair_run(&scene->pair, 20);
	}
	assert_true(sending->unlinked && receiving->unlinked);
	assert_int_equal(sending->reason, ERROR_STALE);
}

static void a_path_that_carries_only_small_packets_is_replaced(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene);
	send_into_blockage(&scene, scene.client);
	assert_true(redials > 0);
	scene_fini(&scene);
}

static void a_blocked_connection_to_a_client_is_closed(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene);
	LIST_OF(scene.server->links->connections.next, struct connection, node)->is_guest = true;
	send_into_blockage(&scene, scene.server);
	scene_fini(&scene);
}

/* The translator stalls with the loop, so the acknowledgement of the message arrives late. */
static void the_time_to_flush_grows_with_the_round_trip_of_a_stream(void **state)
{
	enum { DELAY = 300 };   /* msec */
	struct scene scene;

	(void)state;
	scene_init(&scene);
	links_send(scene.client->links, scene.out->id, message_of(1));
	links_flush(scene.client->links);
	uv_sleep(DELAY);
	UNTIL(&scene.pair, links_stream_probe_timeout(scene.client->links) >= DELAY / 2);
	links_connection_end(LIST_OF(scene.client->links->connections.next, struct connection, node), OK);
	const struct note *other = note_of(scene.client, connect_to(scene.client, PROTOCOL_GROUPS, &scene.through));
	UNTIL(&scene.pair, other->linked);
	assert_int_equal(links_stream_probe_timeout(scene.client->links), 0);
	scene_fini(&scene);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_dead_path_is_replaced_at_both_ends),
		cmocka_unit_test(a_restarted_peer_is_not_the_same_process),
		cmocka_unit_test(an_address_that_is_learned_later_is_dialled),
		cmocka_unit_test(a_peer_whose_silence_began_later_also_closes),
		cmocka_unit_test(a_connection_that_the_dialler_has_forgotten_is_replaced),
		cmocka_unit_test(a_reset_after_a_newer_connection_is_a_replacement),
		cmocka_unit_test(silence_alone_closes_nothing),
		cmocka_unit_test(a_handshake_is_retried_after_a_nat_change),
		cmocka_unit_test(a_connection_that_fails_to_migrate_after_a_nat_change_is_replaced),
		cmocka_unit_test(the_probe_of_a_tunnel_is_answered),
		cmocka_unit_test(transfers_continue_when_the_path_mtu_falls),
		cmocka_unit_test(a_path_that_carries_only_small_packets_is_replaced),
		cmocka_unit_test(a_blocked_connection_to_a_client_is_closed),
		cmocka_unit_test(the_time_to_flush_grows_with_the_round_trip_of_a_stream),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
