/*
 * links_release_test.c - nodes of different releases: neighbours work together, others hear why they do not.
 */
#include "pair.h"

static const struct hello_range obsolete = {2, 3}, previous = {2, 4}, today = {HELLO_LOWEST, HELLO_HIGHEST}, next = {5, 6};

static struct side *add(struct pair *pair, const char *seed, struct hello_range speaks)
{
	struct links_tuning tuning = links_tuning_default;

	tuning.speaks = speaks;
	return pair_add(pair, seed, "net", "127.0.0.1:0", &tuning);
}

static unsigned version_of(const struct side *side)
{
	const struct connection *connection = LIST_OF(side->links->connections.next, struct connection, node);

	return connection->version;
}

/* Dials and returns why the link ended; OK: it did not. */
static enum error outcome(struct pair *pair, struct side *from, const struct side *to)
{
	struct dial dial = dial_to(to);
	link_id id = connect_to(from, PROTOCOL_ANNOUNCE, &dial);

	UNTIL(pair, note_of(from, id)->linked || note_of(from, id)->unlinked);
	return note_of(from, id)->reason;
}

static void both_speak_the_highest_common_version(void **state)
{
	static const struct {
		struct hello_range a, b;
		unsigned version;
	} rows[] = {{today, today, 5}, {today, previous, 4}, {previous, today, 4}, {today, next, 5}, {next, today, 5}};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct pair pair;

		pair_init(&pair);
		struct side *a = add(&pair, "a", rows[i].a), *b = add(&pair, "b", rows[i].b);
		assert_int_equal(outcome(&pair, a, b), OK);
		assert_int_equal(version_of(a), rows[i].version);
		assert_int_equal(version_of(b), rows[i].version);
		pair_fini(&pair);
	}
}

static void without_a_common_version_each_hears_which_is_older(void **state)
{
	struct pair pair;

	(void)state;
	pair_init(&pair);
	struct side *a = add(&pair, "a", obsolete), *b = add(&pair, "b", today);
	assert_int_equal(outcome(&pair, a, b), ERROR_NEWER_RELEASE);
	assert_int_equal(outcome(&pair, b, a), ERROR_OLDER_RELEASE);
	assert_int_equal(a->met + b->met, 0);
	pair_fini(&pair);
}

static bool refuses_all(void *self, struct bytes entry)
{
	(void)self;
	(void)entry;
	return true;
}

static void a_node_whose_entry_is_refused_is_older_in_both_directions(void **state)
{
	struct pair pair;

	(void)state;
	pair_init(&pair);
	struct side *old = add(&pair, "a", previous), *ours = add(&pair, "b", today);
	links_set_hello(old->links, bytes_of_text("entry"));
	ours->links->options.lookup.refuses = refuses_all;
	assert_int_equal(outcome(&pair, old, ours), ERROR_NEWER_RELEASE);
	assert_int_equal(outcome(&pair, ours, old), ERROR_OLDER_RELEASE);
	assert_int_equal(ours->met, 0);
	pair_fini(&pair);
}

/* How many messages of this protocol came. */
static size_t received(const struct side *side, enum protocol protocol)
{
	size_t count = 0;

	for (size_t i = 0; i < side->note_count; i++)
		count += side->note[i].protocol == protocol ? side->note[i].received : 0;
	return count;
}

static void who_shares_needs_one_connection(void **state)
{
	static const struct hello_range other[] = {previous, today, next};

	(void)state;
	for (size_t i = 0; i < sizeof other / sizeof *other; i++) {
		struct pair pair;

		pair_init(&pair);
		struct side *a = add(&pair, "a", today), *b = add(&pair, "b", other[i]);
		struct dial dial = dial_to(b);
		a->links->options.shares = true;
		for (enum protocol protocol = PROTOCOL_CATALOG_SYNC; protocol <= PROTOCOL_GROUPS; protocol++) {
			link_id id = connect_to(a, protocol, &dial);

			links_send(a->links, id, blob_copy(bytes_of_text("question")));
			UNTIL(&pair, received(b, protocol) == 1 && note_of(a, id)->sent_bytes == 8);
			links_close(a->links, id, OK);
			UNTIL(&pair, note_of(a, id)->unlinked);
			assert_int_equal(note_of(a, id)->reason, OK);
		}
		assert_int_equal(links_handshakes(b->links), 1);
		pair_fini(&pair);
	}
}

static void the_connection_of_neighbours_carries_catalogs_and_what_a_peer_asks_for(void **state)
{
	const struct {
		enum protocol protocol;
		bool shares;
		uint64_t handshakes;
	} row[] = {{PROTOCOL_CATALOG_SYNC, false, 1}, {PROTOCOL_STREAMS, false, 2}, {PROTOCOL_STREAMS, true, 1}};

	(void)state;
	for (size_t i = 0; i < sizeof row / sizeof *row; i++) {
		struct pair pair;

		pair_init(&pair);
		struct side *a = add(&pair, "a", today), *b = add(&pair, "b", today);
		struct dial forth = dial_to(b), back = dial_to(a);
		links_send(a->links, connect_to(a, PROTOCOL_ANNOUNCE, &forth), blob_copy(bytes_of_text("here")));
		UNTIL(&pair, received(b, PROTOCOL_ANNOUNCE) == 1);
		back.shares = row[i].shares;
		links_send(b->links, connect_to(b, row[i].protocol, &back), blob_copy(bytes_of_text("question")));
		UNTIL(&pair, received(a, row[i].protocol) == 1);
		assert_int_equal(links_handshakes(a->links), row[i].handshakes);
		pair_fini(&pair);
	}
}

/* A later protocol, or nonsense: nobody here could answer on such a stream. */
static void a_stream_of_no_protocol_ends_the_connection(void **state)
{
	struct pair pair;

	(void)state;
	pair_init(&pair);
	struct side *a = add(&pair, "a", today), *b = add(&pair, "b", today);
	assert_int_equal(outcome(&pair, a, b), OK);
	const struct connection *connection = LIST_OF(a->links->connections.next, struct connection, node);
	quic_stream_send_raw(quic_stream_open(connection->quic), bytes_of(&(uint8_t){PROTOCOL_COUNT}, 1));
	UNTIL(&pair, a->note[0].unlinked);
	assert_int_equal(a->note[0].reason, ERROR_MALFORMED);
	assert_int_equal(b->note_count, 1);
	pair_fini(&pair);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(both_speak_the_highest_common_version),
		cmocka_unit_test(who_shares_needs_one_connection),
		cmocka_unit_test(the_connection_of_neighbours_carries_catalogs_and_what_a_peer_asks_for),
		cmocka_unit_test(a_stream_of_no_protocol_ends_the_connection),
		cmocka_unit_test(without_a_common_version_each_hears_which_is_older),
		cmocka_unit_test(a_node_whose_entry_is_refused_is_older_in_both_directions),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
