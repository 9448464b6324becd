/*
 * intake_test.c - large messages of clients take turns, in the intake alone and on QUIC links.
 */
#include "io/links/intake.h"

#include "pair.h"

#define LIMIT (MEMORY_PROGRAM + 8 * (uint64_t)MIB) /* the intake's share of the pool holds one message */
#define LARGE ((size_t)MIB)

struct sender {
	struct intake_turn turn;
	struct frame_reader reader;
	bool may_read;
	msec now;
};

static struct memory_account *account;
static struct client_intake intake;

static int open_intake(void **state)
{
	(void)state;
	account = memory_account_new();
	memory_account_set_limit(account, LIMIT);
	intake_init(&intake, account);
	return 0;
}

static int close_intake(void **state)
{
	uint64_t left = memory_account_total(account);

	(void)state;
	memory_account_drop(account);
	return left == 0 ? 0 : -1;
}

static void resume(void *self)
{
	struct sender *sender = self;

	sender->may_read = intake_may_read(&sender->turn, sender->now, &sender->reader);
}

static void receive(struct sender *sender, msec now, size_t size)
{
	static const uint8_t zeros[LARGE];
	struct bytes piece = bytes_of(zeros, size);
	struct blob *body;

	assert_int_equal(frame_reader_take(&sender->reader, &piece, &body), OK);
	if (body)
		intake_received(&sender->turn);
	blob_drop(body);
	sender->now = now;
	resume(sender);
}

static void begin(struct sender *sender, size_t size)
{
	uint8_t prefix[FRAME_PREFIX_SIZE];
	struct bytes piece = bytes_of(prefix, sizeof prefix);
	struct blob *body;

	intake_turn_init(&sender->turn, &intake, resume, sender);
	frame_reader_init(&sender->reader, LARGE);
	bytes_put_be32(prefix, (uint32_t)size);
	assert_int_equal(frame_reader_take(&sender->reader, &piece, &body), OK);
	receive(sender, 0, 0);
}

static void end(struct sender *sender)
{
	intake_turn_fini(&sender->turn);
	frame_reader_fini(&sender->reader);
}

static void a_turn_lasts_until_the_answer(void **state)
{
	struct sender first, second, third, small;

	(void)state;
	begin(&first, LARGE);
	begin(&second, LARGE);
	begin(&third, LARGE);
	begin(&small, MEMORY_SMALL);
	assert_true(first.may_read && !second.may_read && !third.may_read && small.may_read);
	assert_in_range(second.reader.body->capacity, 0, KIB);
	intake_answered(&first.turn); /* to an earlier message */
	receive(&first, 0, LARGE);
	intake_received(&first.turn); /* a health check */
	intake_answered(&first.turn);
	assert_false(intake_run(&intake, 0));
	intake_answered(&first.turn);
	assert_true(intake_run(&intake, 0));
	assert_true(second.may_read && !third.may_read);
	end(&second);
	assert_true(intake_run(&intake, 0));
	assert_true(third.may_read);
	end(&first);
	end(&third);
	end(&small);
}

static void a_stalled_client_loses_its_turn_and_waits_for_another(void **state)
{
	struct sender slow, next;

	(void)state;
	begin(&slow, LARGE);
	begin(&next, LARGE);
	receive(&slow, 500, MEMORY_SMALL);
	receive(&slow, 900, 1);
	assert_false(intake_run(&intake, 499 + INTAKE_STALL_MAX));
	next.now = 500 + INTAKE_STALL_MAX;
	assert_true(intake_run(&intake, next.now));
	assert_true(next.may_read);
	receive(&slow, next.now, 1);
	assert_false(slow.may_read);
	end(&next);
	assert_true(intake_run(&intake, slow.now));
	assert_true(slow.may_read);
	end(&slow);
}

/* Opens a link to a node that has a gate for every connection. */
static link_id connect_to_crowded_node(struct pair *pair, struct side *from, struct side *node)
{
	struct dial dial = dial_to(node);

	node->links->options.intake = &intake;
	quic_set_memory_limit(links_endpoint(node->links), 1);
	link_id id = connect_to(from, PROTOCOL_STREAMS, &dial);
	UNTIL(pair, note_of(from, id)->linked && node->note_count == 1);
	return id;
}

static void a_quic_client_sends_little_until_its_turn(void **state)
{
	struct side *client, *node;
	struct sender other;
	struct pair pair;

	(void)state;
	pair_init_two(&pair, NULL, &client, &node);
	link_id id = connect_to_crowded_node(&pair, client, node);
	const struct net_link *link = number_table_get(&node->links->table, node->note[0].id);

	begin(&other, LARGE);
	for (size_t i = 0; i < 200; i++) /* more than a window */
		links_send(client->links, id, message_of(40000));
	links_send(client->links, id, message_of(LARGE));
	UNTIL(&pair, !list_is_empty(&intake.waiting));
	pair_run(&pair, 50);
	assert_int_equal(node->note[0].received, 200);
	assert_in_range(link->reader.body->capacity, 0, 3 * QUIC_GATE_AHEAD);
	end(&other);
	assert_true(intake_run(&intake, links_now(node->links)));
	UNTIL(&pair, node->note[0].received == 201);
	assert_int_equal(memory_account_total(account), LARGE);
	links_send(node->links, link->id, message_of(1));
	assert_int_equal(memory_account_total(account), 0);
	pair_fini(&pair);
}

static void a_member_never_waits_and_has_a_whole_window(void **state)
{
	struct side *member, *node;
	struct sender other;
	struct pair pair;
	struct blob *entry = message_of((size_t)4 * QUIC_GATE_AHEAD);

	(void)state;
	pair_init_two(&pair, NULL, &member, &node);
	links_set_hello(member->links, blob_bytes(entry));
	blob_drop(entry);
	node->hoard = true;
	link_id id = connect_to_crowded_node(&pair, member, node);

	begin(&other, LARGE);
	for (size_t i = 0; i < 3; i++)
		links_send(member->links, id, message_of(LARGE));
	UNTIL(&pair, node->note[0].received == 3);
	end(&other);
	pair_fini(&pair);
}

int main(void)
{
#define WITH_INTAKE(test) cmocka_unit_test_setup_teardown(test, open_intake, close_intake)
	const struct CMUnitTest tests[] = {
		WITH_INTAKE(a_turn_lasts_until_the_answer),
		WITH_INTAKE(a_stalled_client_loses_its_turn_and_waits_for_another),
		WITH_INTAKE(a_quic_client_sends_little_until_its_turn),
		WITH_INTAKE(a_member_never_waits_and_has_a_whole_window),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
