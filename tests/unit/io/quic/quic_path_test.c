/*
 * quic_path_test.c - connection migration. NAT rebinding is tested in strangers_test.c.
 */
#include "translator.h"

#include "io/quic/quic_internal.h"
#include "io/udp/udp_internal.h"

static const enum protocol protocols[] = {PROTOCOL_ANNOUNCE, PROTOCOL_STREAMS}; /* small packets, large ones */

struct scene {
	struct pair pair;
	struct side *server, *member;
	struct translator translator;
	const struct note *note; /* of the member's link */
	const struct note *back; /* of the same link at the server */
	size_t sent;
};

/* A member with a link to a server, dialled through a NAT. */
static void scene_init(struct scene *scene, enum protocol protocol)
{
	memset(scene, 0, sizeof *scene);
	pair_init(&scene->pair);
	scene->server = pair_add(&scene->pair, "server", "net", "127.0.0.1:0", NULL);
	scene->member = pair_add(&scene->pair, "member", "net", "127.0.0.1:0", NULL);
	scene->server->links->quic->jumbo = scene->member->links->quic->jumbo = false; /* as between hosts */
	struct address at = links_address(scene->server->links);
	struct dial dial = dial_to(scene->server);
	translator_open(&scene->translator, &scene->pair.loop, &at);
	dial.address[0] = translator_address(&scene->translator);
	link_id id = connect_to(scene->member, protocol, &dial);
	scene->note = note_of(scene->member, id);
	UNTIL(&scene->pair, scene->server->note_count > 0 && scene->server->note[0].linked && scene->note->linked);
	scene->back = &scene->server->note[0];
}

static void scene_fini(struct scene *scene)
{
	translator_close(&scene->translator);
	pair_fini(&scene->pair);
}

/* The server sends every 10 ms until the member receives a message; then the member sends one back. */
static void exchange_messages(struct scene *scene)
{
	size_t received_before = scene->note->received;

	while (scene->note->received == received_before) {
		assert_false(scene->note->unlinked || scene->back->unlinked);
		links_send(scene->server->links, scene->back->id, message_of(1));
		scene->sent++;
		pair_run(&scene->pair, 10);
	}
	received_before = scene->back->received;
	links_send(scene->member->links, scene->note->id, message_of(1));
	UNTIL(&scene->pair, scene->back->received > received_before && scene->note->received == scene->sent);
	assert_false(scene->note->unlinked || scene->back->unlinked);
}

/* The acceptor moves away and back without losing a message. */
static void dialer_follows_an_acceptor_that_moved(void **state)
{
	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct scene scene;
		scene_init(&scene, protocols[i]);
		exchange_messages(&scene);
		for (size_t move = 1; move <= 2; move++) {
			scene.translator.face = move % 2;
			pair_run(&scene.pair, 60); /* the old address is silent */
			exchange_messages(&scene);
		}
		assert_true(scene.translator.asked[1] > 0);
		scene_fini(&scene);
	}
}

/* Its whole congestion window is in flight on the dead path, so it cannot reply until it receives an acknowledgement. */
static void an_acceptor_may_move_while_its_window_is_full(void **state)
{
	enum { MESSAGES = 400, SIZE = 50000 };
	struct scene scene;

	(void)state;
	scene_init(&scene, PROTOCOL_STREAMS);
	for (size_t i = 0; i < MESSAGES; i++)
		links_send(scene.server->links, scene.back->id, message_of(SIZE));
	for (size_t move = 1; move <= 3; move++) {
		UNTIL(&scene.pair, scene.note->received > move * MESSAGES / 5);
		scene.translator.face = move % 2;
	}
	UNTIL(&scene.pair, scene.note->received == MESSAGES || scene.note->unlinked || scene.back->unlinked);
	assert_int_equal(scene.note->received_bytes, (size_t)MESSAGES * SIZE);
	scene_fini(&scene);
}

/* Otherwise an on-path observer could redirect our traffic to a third party. */
static void replayed_packets_do_not_cause_migration(void **state)
{
	struct scene scene;

	(void)state;
	scene_init(&scene, PROTOCOL_ANNOUNCE);
	scene.translator.is_copied = true;
	for (size_t i = 0; i < 20; i++)
		exchange_messages(&scene);
	assert_int_equal(scene.translator.asked[1], 0);
	scene_fini(&scene);
}

/* The socket is bound to the wildcard address, and the route's source address changes during the connection. */
static void dialer_migrates_to_a_new_local_address(void **state)
{
	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct pair pair;
		pair_init(&pair);
		struct side *server = pair_add(&pair, "server", "net", "127.0.0.1:0", NULL);
		struct side *member = pair_add(&pair, "member", "net", "0.0.0.0:0", NULL);
		struct udp *udp = member->links->quic->udp;
		struct address any = udp->local, before;
		struct dial dial = dial_to(server);
		server->links->quic->jumbo = member->links->quic->jumbo = false;
		assert_int_equal(address_parse("127.0.0.5:0", &before), OK);
		memcpy(udp->local.ip, before.ip, sizeof before.ip);
		link_id id = connect_to(member, protocols[i], &dial);
		udp->local = any;
		const struct note *note = note_of(member, id);
		links_send(member->links, id, message_of(1));
		UNTIL(&pair, note->sent_bytes == 1);
		struct connection *accepted = LIST_OF(server->links->connections.next, struct connection, node);
		struct address seen = quic_remote(accepted->quic);
		assert_memory_equal(seen.ip, before.ip, sizeof seen.ip);
		links_review_paths(member->links);
		links_send(member->links, id, message_of(1));
		UNTIL(&pair, note->unlinked || note->sent_bytes == 2);
		assert_false(note->unlinked);
		seen = quic_remote(accepted->quic);
		assert_memory_equal(seen.ip, dial.address[0].ip, sizeof seen.ip); /* 127.0.0.1, from the routing table */
		pair_fini(&pair);
	}
}

/* The old connection cannot migrate. It closes as soon as the peer is seen at another address, not after a minute. */
static void stale_connection_closes_when_the_peer_answers_elsewhere(void **state)
{
	struct links_tuning impatient = links_tuning_default;
	struct scene scene;

	(void)state;
	impatient.silent_max = 50;
	scene_init(&scene, PROTOCOL_STREAMS);
	exchange_messages(&scene);
	scene.server->links->tuning = scene.member->links->tuning = impatient;
	scene.translator.deaf[0] = true;            /* the member receives nothing more on this path */
	const struct connection *old = LIST_OF(scene.member->links->connections.next, struct connection, node);
	pair_run(&scene.pair, 60 + 3 * quic_probe_timeout(old->quic) / NSEC_PER_MSEC);
	assert_false(scene.note->unlinked);
	struct dial dial = dial_to(scene.server);   /* bypasses the NAT */
	link_id id = connect_to(scene.member, PROTOCOL_ANNOUNCE, &dial);
	UNTIL(&scene.pair, scene.note->unlinked && note_of(scene.member, id)->linked);
	assert_int_equal(scene.note->reason, ERROR_IDLE);
	scene_fini(&scene);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(dialer_follows_an_acceptor_that_moved),
		cmocka_unit_test(an_acceptor_may_move_while_its_window_is_full),
		cmocka_unit_test(replayed_packets_do_not_cause_migration),
		cmocka_unit_test(dialer_migrates_to_a_new_local_address),
		cmocka_unit_test(stale_connection_closes_when_the_peer_answers_elsewhere),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
