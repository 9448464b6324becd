/*
 * quic_window_test.c - grown windows on real connections: what the peer may send, and the endpoint's budget.
 *
 * The meter requests no growth within one host. So the tests request it themselves, and consuming shrinks a window.
 */
#include "core/wire/limits.h"
#include "io/quic/quic_internal.h"
#include "tests/unit/io/links/pair.h"

#define MESSAGE (64 * KIB)
#define WINDOW_MAX (WINDOW_LINK + WINDOW_GROWTH_MAX)
#define SLACK (WINDOW_LINK / 2) /* ngtcp2 does not announce less credit than this within one host */

struct scene {
	struct pair pair;
	struct side *sender, *receiver;
	link_id id[NOTES_MAX]; /* at the sender, in the order of the receiver's notes */
	size_t growth; /* as last reported to the sender */
};

static void on_growth(void *self, enum protocol protocol, link_id link, size_t bytes)
{
	struct scene *scene = (struct scene *)(void *)((char *)self - offsetof(struct scene, pair.side));

	(void)protocol;
	(void)link;
	scene->growth = bytes;
}

static int set_up(void **state)
{
	struct scene *scene = *state = memory_new(sizeof *scene);

	pair_init_two(&scene->pair, NULL, &scene->sender, &scene->receiver);
	scene->sender->links->options.on_growth = on_growth;
	scene->receiver->hoard = true;
	quic_set_memory_limit(scene->sender->links->quic, UINT64_MAX);
	quic_set_memory_limit(scene->receiver->links->quic, UINT64_MAX);
	return 0;
}

static int tear_down(void **state)
{
	struct scene *scene = *state;

	pair_fini(&scene->pair);
	memory_free(scene);
	return 0;
}

static struct quic_stream *stream_of(const struct side *side, link_id id)
{
	return ((struct net_link *)number_table_get(&side->links->table, id))->stream;
}

/* Opens a link whose receiver requests the largest growth. Returns the receiver's note. */
static struct note *open_grown(struct scene *scene)
{
	struct dial dial = dial_to(scene->receiver);
	size_t n = scene->receiver->note_count;
	struct note *note = &scene->receiver->note[n];

	scene->id[n] = connect_to(scene->sender, PROTOCOL_STREAMS, &dial);
	UNTIL(&scene->pair, note->linked);
	links_allow_growth(scene->sender->links, scene->id[n]);
	quic_window_grant(stream_of(scene->receiver, note->id), WINDOW_GROWTH_MAX);
	return note;
}

static void send_bytes(struct scene *scene, size_t n, size_t bytes)
{
	for (size_t sent = 0; sent < bytes; sent += MESSAGE)
		links_send(scene->sender->links, scene->id[n], message_of(MESSAGE));
}

static bool is_blocked(const struct scene *scene, size_t n)
{
	const struct quic_stream *stream = stream_of(scene->sender, scene->id[n]);

	return stream->parked && stream->queue.flying == 0;
}

static void consume_all(struct scene *scene, struct note *note)
{
	links_consumed(scene->receiver->links, note->id, note->unconsumed);
	note->unconsumed = 0;
}

static void a_grown_window_bounds_the_sender_and_shrinks_again(void **state)
{
	struct scene *scene = *state;
	struct note *note = open_grown(scene);

	send_bytes(scene, 0, 2 * WINDOW_MAX);
	UNTIL(&scene->pair, note->unconsumed >= WINDOW_MAX - MESSAGE && is_blocked(scene, 0));
	assert_true(note->unconsumed <= WINDOW_MAX);
	consume_all(scene, note);
	UNTIL(&scene->pair, note->unconsumed >= WINDOW_LINK - SLACK && is_blocked(scene, 0));
	assert_true(note->unconsumed <= WINDOW_LINK);
	assert_int_equal(scene->receiver->links->quic->growth, 0);
}

static void stalled_links_with_grown_windows_leave_room_for_another(void **state)
{
	struct scene *scene = *state;

	for (size_t n = 0; n < 3; n++) {
		const struct note *note = open_grown(scene);

		send_bytes(scene, n, WINDOW_MAX);
		UNTIL(&scene->pair, note->unconsumed >= WINDOW_MAX - MESSAGE);
	}
	assert_int_equal(scene->receiver->links->quic->connection_count, 1);
}

static void all_links_share_one_budget(void **state)
{
	struct scene *scene = *state;
	struct quic *quic = scene->receiver->links->quic;
	uint64_t sum = 0;

	quic_set_memory_limit(quic, 128 * MIB);
	assert_int_equal(stream_of(scene->receiver, open_grown(scene)->id)->receive_growth, 4 * MIB);
	assert_int_equal(stream_of(scene->receiver, open_grown(scene)->id)->receive_growth, 0);
	quic_set_memory_limit(quic, UINT64_MAX);
	for (size_t n = 0; n < 100; n++)
		sum += stream_of(scene->receiver, open_grown(scene)->id)->receive_growth;
	assert_int_equal(sum, WINDOW_GROWTH_NODE_MAX - 4 * MIB);

	quic_connection_lost(LIST_OF(quic->connections.next, struct quic_connection, node), ERROR_IDLE);
	assert_int_equal(quic->growth, 0);
}

static void the_growth_of_an_ended_link_counts_until_its_connection_has_withheld_it(void **state)
{
	struct scene *scene = *state;
	struct quic *quic = scene->receiver->links->quic;
	const struct note *ended = open_grown(scene), *other = open_grown(scene);
	const struct quic_connection *connection = stream_of(scene->receiver, other->id)->connection;

	links_close(scene->sender->links, scene->id[0], ERROR_CANCELLED);
	UNTIL(&scene->pair, ended->unlinked && connection->surplus > 0);
	assert_int_equal(quic->growth, 2 * WINDOW_GROWTH_MAX);
	scene->receiver->hoard = false;
	send_bytes(scene, 1, 2 * WINDOW_MAX);
	UNTIL(&scene->pair, other->received_bytes == 2 * WINDOW_MAX);
	assert_int_equal(quic->growth, 0);
}

static void the_sender_follows_the_window_within_its_own_budget(void **state)
{
	struct scene *scene = *state;
	struct quic *quic = scene->sender->links->quic;
	const struct note *note = open_grown(scene);
	struct quic_stream *stream = stream_of(scene->sender, scene->id[0]);

	UNTIL(&scene->pair, ngtcp2_conn_get_max_stream_data_left(stream->connection->conn, stream->id) > WINDOW_LINK);
	UNTIL(&scene->pair, !quic_stream_is_busy(stream));
	assert_int_equal(quic_stream_update_send_growth(stream), 0);
	send_bytes(scene, 0, WINDOW_MAX);
	assert_in_range(quic_stream_update_send_growth(stream), WINDOW_GROWTH_MAX - 1, WINDOW_GROWTH_MAX);
	quic_set_memory_limit(quic, 128 * MIB);
	UNTIL(&scene->pair, scene->growth > 0);
	assert_true(scene->growth <= 4 * MIB && quic->growth == scene->growth);
	UNTIL(&scene->pair, note->unconsumed >= WINDOW_MAX - MESSAGE && scene->growth == 0);
	assert_int_equal(quic->growth, 0);
}

static void too_many_gaps_replace_the_connection_and_pause_the_growth(void **state)
{
	struct scene *scene = *state;
	const struct note *lost = open_grown(scene), *sent = &scene->sender->note[0];

	UNTIL(&scene->pair, sent->linked);
	quic_connection_fail(stream_of(scene->receiver, lost->id)->connection, NGTCP2_ERR_INTERNAL);
	UNTIL(&scene->pair, lost->unlinked && sent->unlinked);
	assert_int_equal(lost->reason, ERROR_STALE);
	assert_int_equal(sent->reason, ERROR_STALE);

	struct quic_stream *in = stream_of(scene->receiver, open_grown(scene)->id),
			   *out = stream_of(scene->sender, scene->id[1]);

	quic_stream_allow_growth(in);
	assert_true(in->grows_from > in->connection->quic->now);
	UNTIL(&scene->pair, ngtcp2_conn_get_max_stream_data_left(out->connection->conn, out->id) > WINDOW_LINK);
	send_bytes(scene, 1, WINDOW_MAX);
	assert_int_equal(quic_stream_update_send_growth(out), 0);
	out->connection->quic->now += QUIC_GROWTH_PAUSE;
	assert_true(quic_stream_update_send_growth(out) > 0);
	out->connection->quic->now -= QUIC_GROWTH_PAUSE;
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_grown_window_bounds_the_sender_and_shrinks_again),
		TEST(stalled_links_with_grown_windows_leave_room_for_another),
		TEST(all_links_share_one_budget),
		TEST(the_growth_of_an_ended_link_counts_until_its_connection_has_withheld_it),
		TEST(the_sender_follows_the_window_within_its_own_budget),
		TEST(too_many_gaps_replace_the_connection_and_pause_the_growth),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
