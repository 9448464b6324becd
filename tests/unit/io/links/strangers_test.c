/*
 * strangers_test.c - what a client gets that never proves that it knows the network: little, and never the process.
 */
#include "stranger.h"
#include "tests/unit/io/quic/translator.h"

#include "io/quic/quic_internal.h"

/* Somebody who knows the network still gets in. */
static void a_member_gets_in(struct pair *pair, const struct side *member)
{
	struct side *friend = pair_add(pair, "friend", "net", "127.0.0.1:0", NULL);
	struct dial dial = dial_to(member);
	link_id id = connect_to(friend, PROTOCOL_STREAMS, &dial);

	UNTIL(pair, note_of(friend, id)->linked);
}

/* Has the server read everything that left from both ports? */
static bool all_read(const struct side *member, const struct translator *translator)
{
	return links_traffic(member->links)->packets_received >= translator->sent[0] + translator->sent[1];
}

static void mumble_from(struct pair *pair, struct stranger *stranger, struct translator *translator, size_t port,
	const struct side *member)
{
	unsigned before = translator->sent[port];

	translator->port = port;
	stranger_mumble(stranger);
	UNTIL(pair, translator->sent[port] > before && all_read(member, translator));
}

/* With an ngtcp2 that needs it, every packet goes through the screen. */
static void assert_screened(const struct side *member)
{
	const struct quic_connection *connection = LIST_OF(member->links->quic->connections.next, struct quic_connection, node);

	for (size_t i = 0; i < QUIC_SPACE_COUNT; i++)
		assert_int_equal(connection->screen.next[i] > 0, NGTCP2_VERSION_NUM < 0x010400);
}

/* There and back again, before the new port could be validated. */
static void a_stranger_has_one_path(void **state)
{
	struct translator translator;
	struct stranger stranger;
	struct pair pair;

	(void)state;
	pair_init(&pair);
	struct side *member = pair_add(&pair, "member", "net", "127.0.0.1:0", NULL);
	struct address server = links_address(member->links);
	translator_open(&translator, &pair.loop, &server);
	struct address at = translator_address(&translator);
	stranger_dial(&stranger, &pair, "127.0.0.1:0", member, &at);
	UNTIL(&pair, stranger.ready);
	translator.deaf[1] = true;
	mumble_from(&pair, &stranger, &translator, 0, member);
	assert_screened(member);
	mumble_from(&pair, &stranger, &translator, 1, member);
	mumble_from(&pair, &stranger, &translator, 0, member);
	a_member_gets_in(&pair, member);
	stranger_leave(&stranger, &pair);
	translator_close(&translator);
	pair_fini(&pair);
}

/* A KeyUpdate, which TLS allows and QUIC does not (RFC 9001 section 6). */
static const uint8_t key_update[] = {24, 0, 0, 1, 0};

static void nothing_follows_a_handshake(void **state)
{
	static const ngtcp2_encryption_level level[] = {NGTCP2_ENCRYPTION_LEVEL_HANDSHAKE, NGTCP2_ENCRYPTION_LEVEL_1RTT};
	struct pair pair;

	(void)state;
	pair_init(&pair);
	struct side *member = pair_add(&pair, "member", "net", "127.0.0.1:0", NULL);
	struct address at = links_address(member->links);
	for (size_t i = 0; i < 2; i++) {
		struct stranger stranger;
		stranger_dial(&stranger, &pair, "127.0.0.1:0", member, &at);
		stranger.last_word = bytes_of(key_update, sizeof key_update);
		stranger.level = level[i];
		/* Packets of the handshake are no longer read by then. */
		UNTIL(&pair, stranger.ready_count == 1 && (i == 0 || stranger.ended_count == 1));
		a_member_gets_in(&pair, member);
		stranger_leave(&stranger, &pair);
	}
	pair_fini(&pair);
}

/* The same from somebody whom a member dialled. */
static void nothing_follows_a_handshake_of_ours(void **state)
{
	struct stranger stranger;
	struct pair pair;

	(void)state;
	pair_init(&pair);
	struct side *member = pair_add(&pair, "member", "net", "127.0.0.1:0", NULL);
	struct address at = links_address(member->links);
	stranger_dial(&stranger, &pair, "127.0.0.1:0", member, &at);
	UNTIL(&pair, stranger.ready);
	stranger.last_word = bytes_of(key_update, sizeof key_update);
	stranger.level = NGTCP2_ENCRYPTION_LEVEL_1RTT;
	struct dial dial = {.peer = stranger.keys.public_key, .count = 1, .address = {quic_address(stranger.quic)}};
	link_id id = connect_to(member, PROTOCOL_STREAMS, &dial);
	UNTIL(&pair, note_of(member, id)->unlinked);
	a_member_gets_in(&pair, member);
	stranger_leave(&stranger, &pair);
	pair_fini(&pair);
}

static struct side *small_house(struct pair *pair, size_t places)
{
	struct links_tuning tuning = links_tuning_default;

	tuning.retry_above = 0;
	tuning.half_open_max = places;
	return pair_add(pair, "member", "net", "127.0.0.1:0", &tuning);
}

static void a_crowd_keeps_nobody_else_out(void **state)
{
	struct stranger crowd, other;
	struct pair pair;

	(void)state;
	pair_init(&pair);
	struct side *member = small_house(&pair, 4);
	struct address at = links_address(member->links);
	stranger_dial(&crowd, &pair, "127.0.0.2:0", member, &at);
	stranger_dial_again(&crowd, member);
	UNTIL(&pair, crowd.ready_count == 2);
	stranger_dial_again(&crowd, member);   /* one source has half of the places */
	stranger_dial(&other, &pair, "127.0.0.3:0", member, &at);
	stranger_dial_again(&other, member);
	UNTIL(&pair, other.ready_count == 2);
	assert_int_equal(member->links->quic->half_open_count, 4);
	assert_int_equal(crowd.ready_count, 2);
	a_member_gets_in(&pair, member);
	/* Its place was that of the oldest. The third of the crowd is still trying, and may have got another one meanwhile. */
	UNTIL(&pair, crowd.ended_count >= 1);
	assert_null(crowd.connection);
	assert_int_equal(error_from_close_code(crowd.end.code), ERROR_NO_CAPACITY);
	stranger_leave(&crowd, &pair);
	stranger_leave(&other, &pair);
	pair_fini(&pair);
}

static void within_a_source_the_slow_make_room(void **state)
{
	struct stranger crowd;
	struct pair pair;

	(void)state;
	pair_init(&pair);
	struct side *member = small_house(&pair, 2);
	struct address at = links_address(member->links);
	stranger_dial(&crowd, &pair, "127.0.0.1:0", member, &at);
	UNTIL(&pair, crowd.ready && member->links->quic->half_open_count == 1);
	LIST_OF(member->links->quic->half_open.next, struct quic_connection, half_open_node)->born_at -= 3 * NSEC_PER_SEC;
	a_member_gets_in(&pair, member);
	UNTIL(&pair, crowd.ended_count == 1);
	stranger_leave(&crowd, &pair);
	pair_fini(&pair);
}

static void who_guesses_too_often_has_to_wait(void **state)
{
	const uint64_t source = source_of(&(struct address){.ip = {[10] = 0xff, 0xff, 127, 0, 0, 2}});
	struct pair pair;

	(void)state;
	pair_init(&pair);
	struct side *member = pair_add(&pair, "member", "net", "127.0.0.1:0", NULL);
	struct side *eager = pair_add(&pair, "eager", "nat", "127.0.0.2:0", NULL);
	struct dial dial = dial_to(member);
	struct allowances *guesses = &member->links->quic->guesses;
	for (size_t tries = 0; !allowances_are_spent(guesses, source, uv_hrtime()); tries++) {
		assert_true(tries < 200);
		link_id id = connect_to(eager, PROTOCOL_STREAMS, &dial);
		UNTIL(&pair, note_of(eager, id)->unlinked);
		assert_int_equal(note_of(eager, id)->reason, ERROR_DIFFERENT_NETWORK);
	}
	for (size_t i = 0; i < guesses->rule.most; i++)
		allowances_spend(guesses, source, uv_hrtime());   /* as if it had tried many at once */
	nsec waits_until = guesses->allowance[0].whole_at;   /* a guess that is judged makes that later */
	link_id late = connect_to(eager, PROTOCOL_STREAMS, &dial);
	a_member_gets_in(&pair, member);   /* from elsewhere */
	assert_false(note_of(eager, late)->unlinked);
	assert_int_equal(guesses->allowance[0].whole_at, waits_until);
	allowances_restore(guesses, source);
	UNTIL(&pair, note_of(eager, late)->unlinked);
	assert_int_equal(note_of(eager, late)->reason, ERROR_DIFFERENT_NETWORK);
	pair_fini(&pair);
}

/*
 * An address translator forgets ports: the member is followed to another one, and back again. Returns whether its link outlived
 * that. It says something all the time, so that nothing depends on how late lost packets are sent again.
 */
static bool survives_two_moves(struct pair *pair, enum protocol protocol)
{
	struct side *server = pair_add(pair, "server", "net", "127.0.0.1:0", NULL);
	struct side *member = pair_add(pair, "member", "net", "127.0.0.1:0", NULL);
	struct address at = links_address(server->links);
	struct dial dial = dial_to(server);
	struct translator translator;
	size_t said = 0;

	server->links->quic->jumbo = false;   /* as between hosts */
	translator_open(&translator, &pair->loop, &at);
	dial.address[0] = translator_address(&translator);
	link_id id = connect_to(member, protocol, &dial);
	const struct note *note = note_of(member, id);
	for (size_t move = 0; move <= 2 && !note->unlinked; move++) {
		translator.port = move % 2;
		/* Once the new port is heard, the old one is dead, as it is behind a real translator. */
		translator.deaf[1 - translator.port] = true;
		translator.deaf[translator.port] = false;
		for (size_t heard = said; note->sent_bytes == heard && !note->unlinked; said++) {
			links_send(member->links, id, message_of(1));
			pair_run(pair, 10);
		}
		UNTIL(pair, note->unlinked || note->sent_bytes == said);
	}
	translator_close(&translator);
	return !note->unlinked;
}

/* Unless one side is too busy to answer for a moment. Then the link ends, but never the process. */
static void a_member_may_change_its_port(void **state)
{
	static const enum protocol protocol[] = {PROTOCOL_ANNOUNCE, PROTOCOL_STREAMS};   /* small packets, large ones */

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		bool survived = false;
		for (size_t tries = 0; tries < 10 && !survived; tries++) {
			struct pair pair;
			pair_init(&pair);
			survived = survives_two_moves(&pair, protocol[i]);
			pair_fini(&pair);
		}
		assert_true(survived);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_stranger_has_one_path),
		cmocka_unit_test(nothing_follows_a_handshake),
		cmocka_unit_test(nothing_follows_a_handshake_of_ours),
		cmocka_unit_test(a_crowd_keeps_nobody_else_out),
		cmocka_unit_test(within_a_source_the_slow_make_room),
		cmocka_unit_test(who_guesses_too_often_has_to_wait),
		cmocka_unit_test(a_member_may_change_its_port),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
