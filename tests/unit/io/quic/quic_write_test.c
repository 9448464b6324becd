/*
 * quic_write_test.c - how packets leave, by the counters of both sides.
 */
#include "io/quic/quic_internal.h"
#include "tests/unit/io/links/pair.h"

#define PIECE (1u << 20)
#define PIECES 16
#define LARGE 8000   /* bytes a packet, acknowledgements included; without large packets it is at most 1452 */

/* Sends PIECES from one side to the other. Returns how many bytes it sent with each packet. */
static uint64_t packet_size(struct pair *pair, struct side *from, link_id id, const struct note *to)
{
	struct udp_counters before = *links_traffic(from->links);
	size_t received = to->received;

	for (size_t i = 0; i < PIECES; i++)
		links_send(from->links, id, message_of(PIECE));
	UNTIL(pair, to->received == received + PIECES);
	const struct udp_counters *after = links_traffic(from->links);
	return (after->bytes_sent - before.bytes_sent) / (after->packets_sent - before.packets_sent);
}

/* Whoever dialled: a producer is as often dialled by its consumers as it dials them. */
static void both_ends_of_one_host_send_large_packets(void **state)
{
	struct pair pair;
	struct side *a, *b;

	(void)state;
	pair_init_two(&pair, NULL, &a, &b);
	if (!a->links->quic->jumbo)
		skip();   /* a loopback device of small packets */
	struct dial dial = dial_to(b);
	link_id id = connect_to(a, PROTOCOL_STREAMS, &dial);
	UNTIL(&pair, note_of(a, id)->linked && b->note_count == 1 && b->note[0].linked);
	assert_true(packet_size(&pair, a, id, &b->note[0]) >= LARGE);
	assert_true(packet_size(&pair, b, b->note[0].id, note_of(a, id)) >= LARGE);
	pair_fini(&pair);
}

static size_t path_size(const struct side *side)
{
	const struct quic_connection *connection = LIST_OF(side->links->quic->connections.next, struct quic_connection, node);

	return ngtcp2_conn_get_path_max_tx_udp_payload_size(connection->conn);
}

static void both_ends_fill_a_loopback_device_with_the_mtu_of_ethernet(void **state)
{
	struct pair pair;
	struct side *a, *b;

	(void)state;
	pair_init_two(&pair, NULL, &a, &b);
	a->links->quic->jumbo = b->links->quic->jumbo = false;
	struct dial dial = dial_to(b);
	connect_to(a, PROTOCOL_STREAMS, &dial);
	UNTIL(&pair, b->note_count == 1 && b->note[0].linked);
	UNTIL(&pair, path_size(a) > 1400 && path_size(b) > 1400);
	pair_fini(&pair);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(both_ends_of_one_host_send_large_packets),
		cmocka_unit_test(both_ends_fill_a_loopback_device_with_the_mtu_of_ethernet),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
