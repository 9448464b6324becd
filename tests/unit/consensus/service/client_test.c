/*
 * client_test.c - clients and the member that serves them: whatever is asked is answered once.
 */
#include "shop.h"

#include "consensus/state/log_state.h"
#include "consensus/service/client_growth.h"
#include "consensus/service/unit.h"

/* ---- asking ---- */

static void commands_keep_their_order(void **state)
{
	struct shop shop = shop_closed();
	char text[8];

	(void)state;
	/* Before the link is there, with tickets that are in no order. */
	for (unsigned i = 0; i < 5; i++) {
		snprintf(text, sizeof text, "c%u", i);
		propose(&shop, 100 - i, text);
	}
	dial(shop.mesh, CALLER);
	run(&shop, 200);
	assert_int_equal(next(&shop).kind, CLIENT_UP);
	propose(&shop, 7, "c5");
	run(&shop, 200);
	assert_int_equal(shop.group->commands, 6);
	for (unsigned i = 0; i < 6; i++) {
		snprintf(text, sizeof text, "c%u", i);
		assert_true(bytes_equal(blob_bytes(shop.group->command[i]), bytes_of_text(text)));
	}
	answer(&shop, 1, OK, "one");
	answer(&shop, 0, ERROR_INDETERMINATE, "");
	answer(&shop, 5, ERROR_FROZEN, "");
	run(&shop, 100);
	expect_result(&shop, 99, OK, "one");
	expect_result(&shop, 100, ERROR_INDETERMINATE, "");
	expect_result(&shop, 7, ERROR_FROZEN, "");
	expect_nothing(&shop);
	assert_int_equal(mesh_facts(shop.mesh, MEMBER, GROUPS_FACT), 0);   /* tickets of clients stay here */
	shop_free(&shop);
}

static void propose_part(struct shop *shop, uint64_t ticket, uint64_t number, uint64_t count)
{
	const struct client_request request = {.kind = REQUEST_PROPOSE, .ticket = ticket,
		.unit = unit_position(number, count), .bytes = bytes_of_text("c")};
	enum error error = client_ask(shop->client, shop->mesh->now, &request, shop->out);

	assert_int_equal(error, OK);
	run(shop, 200);
}

static void a_unit_is_proposed_whole_or_not_at_all(void **state)
{
	struct shop shop = shop_open();
	struct state fake = shop.group->state;

	(void)state;
	shop.group->state = log_state_new();
	shop.group->room = 3;
	propose_part(&shop, 1, 1, 2);
	assert_int_equal(shop.group->commands, 0);
	propose_part(&shop, 2, 2, 2);
	assert_int_equal(shop.group->commands, 2);
	propose_part(&shop, 3, 1, 2);   /* there is room for only one */
	propose_part(&shop, 4, 2, 2);
	expect_result(&shop, 3, ERROR_BUSY, "");
	expect_result(&shop, 4, ERROR_BUSY, "");
	shop.group->room = 10;
	propose_part(&shop, 5, 1, 3);
	propose_part(&shop, 6, 3, 3);   /* a gap ends the link */
	assert_int_equal(next(&shop).reason, ERROR_INDETERMINATE);
	assert_int_equal(shop.group->commands, 2);
	shop.group->state.ops->free(shop.group->state.self);
	shop.group->state = fake;
	shop_free(&shop);
}

static void propose_chained(struct shop *shop, uint64_t ticket)
{
	const struct client_request request = {.kind = REQUEST_PROPOSE, .ticket = ticket, .is_chained = true};
	enum error error = client_ask(shop->client, shop->mesh->now, &request, shop->out);

	assert_int_equal(error, OK);
	run(shop, 200);
}

static void no_chained_command_is_proposed_after_a_refused_one(void **state)
{
	struct shop shop = shop_open();

	(void)state;
	shop.group->room = 2;
	propose_chained(&shop, 1);
	answer(&shop, 0, ERROR_BAD_TEXT, "");   /* it is in the log, so the chain continues */
	propose_chained(&shop, 2);
	propose_chained(&shop, 3);   /* waits for room */
	shop.group->room = 5;
	answer(&shop, 1, ERROR_NOT_LEADER, "");
	propose_chained(&shop, 4);   /* still in transit at the refusal */
	expect_result(&shop, 1, ERROR_BAD_TEXT, "");
	for (uint64_t ticket = 2; ticket <= 4; ticket++)
		expect_result(&shop, ticket, ERROR_NOT_LEADER, "");
	assert_int_equal(shop.group->commands, 2);
	propose(&shop, 5, "independent");
	run(&shop, 200);
	assert_int_equal(shop.group->commands, 3);
	shop_free(&shop);
}

static void a_short_disk_fault_breaks_the_chain(void **state)
{
	struct shop shop = shop_open();

	(void)state;
	propose_chained(&shop, 1);
	shop.group->refuses_clients = true;
	propose_chained(&shop, 2);
	shop.group->refuses_clients = false;
	propose_chained(&shop, 3);
	expect_result(&shop, 2, ERROR_NOT_LEADER, "");
	expect_result(&shop, 3, ERROR_NOT_LEADER, "");
	assert_int_equal(shop.group->commands, 1);
	shop_free(&shop);
}

static void a_full_pipeline_leaves_room_for_a_health_check(void **state)
{
	struct shop shop = shop_open();
	struct client_request request = {.kind = REQUEST_PROPOSE, .ticket = 1};
	struct client_fact fact;

	(void)state;
	shop.group->room = 0;
	while (client_ask(shop.client, shop.mesh->now, &request, shop.out) == OK)
		if (request.ticket++ % 64 == 0)
			run(&shop, 100);
	request.kind = REQUEST_STATUS;
	assert_int_equal(client_ask(shop.client, shop.mesh->now, &request, shop.out), OK);
	run(&shop, 200);
	fact = next(&shop);
	assert_int_equal(fact.ticket, request.ticket);
	assert_int_equal(fact.reason, OK);
	blob_drop(fact.message);
	shop_free(&shop);
}

static void commands_wait_for_room(void **state)
{
	struct shop shop = shop_open();

	(void)state;
	shop.group->room = 1;
	propose(&shop, 1, "a");
	propose(&shop, 2, "b");
	propose(&shop, 3, "c");
	run(&shop, 200);
	assert_int_equal(shop.group->commands, 1);
	shop.group->room = 5;
	fake_say(shop.group, &(struct group_fact){.kind = GROUP_ROOM});
	run(&shop, 10);
	assert_int_equal(shop.group->commands, 3);
	assert_memory_equal(blob_bytes(shop.group->command[2]).data, "c", 1);
	shop_free(&shop);
}

static void a_member_that_redirects_answers_open_requests_and_then_refuses_clients(void **state)
{
	struct shop shop = shop_open();

	(void)state;
	propose(&shop, 1, "a");
	run(&shop, 200);
	shop.group->redirects = true;
	run(&shop, 200);
	expect_nothing(&shop);
	answer(&shop, 0, OK, "one");
	run(&shop, 200);
	expect_result(&shop, 1, OK, "one");
	assert_int_equal(next(&shop).kind, CLIENT_DOWN);
	dial(shop.mesh, CALLER);
	run(&shop, 200);
	assert_int_equal(next(&shop).reason, ERROR_CONFLICT);
	shop_free(&shop);
}

static void a_member_with_a_disk_fault_gives_open_requests_some_time_and_then_ends_the_link(void **state)
{
	struct shop shop = shop_open();

	(void)state;
	propose(&shop, 1, "a");
	run(&shop, 200);
	shop.group->refuses_clients = true;
	propose(&shop, 2, "b");
	run(&shop, 200);
	expect_result(&shop, 2, ERROR_NOT_LEADER, "");
	expect_nothing(&shop);
	run(&shop, 3000);
	fake_say(shop.group, &(struct group_fact){.kind = GROUP_ROOM});
	run(&shop, 200);
	expect_result(&shop, 1, ERROR_INDETERMINATE, "");
	assert_int_equal(next(&shop).kind, CLIENT_DOWN);
	dial(shop.mesh, CALLER);
	run(&shop, 200);
	struct client_fact refusal = next(&shop);
	assert_int_equal(refusal.kind, CLIENT_DOWN);
	assert_int_equal(refusal.reason, ERROR_NOT_LEADER);
	assert_int_equal(shop.group->commands, 1);
	shop_free(&shop);
}

/* What came before is answered, and what comes then has certainly no effect. */
static void a_member_that_is_about_to_stop_refuses_what_is_new(void **state)
{
	struct shop shop = shop_open();
	struct groups *groups = shop.mesh->node[MEMBER].groups;

	(void)state;
	shop.group->room = 1;
	propose(&shop, 1, "a");
	propose(&shop, 2, "b");
	run(&shop, 200);
	groups_refuse_clients(groups);
	propose(&shop, 3, "c");
	run(&shop, 200);
	expect_result(&shop, 3, ERROR_NOT_LEADER, "");
	answer(&shop, 0, OK, "one");
	run(&shop, 200);
	expect_result(&shop, 1, OK, "one");
	assert_false(groups_is_idle(groups));
	shop.group->room = 1;
	fake_say(shop.group, &(struct group_fact){.kind = GROUP_ROOM});
	run(&shop, 200);
	answer(&shop, 1, OK, "two");
	run(&shop, 200);
	expect_result(&shop, 2, OK, "two");
	assert_false(groups_is_idle(groups));            /* the client may ask once more */
	client_hang_up(shop.client, shop.out);
	run(&shop, 200);
	assert_true(groups_is_idle(groups));
	assert_int_equal(shop.group->commands, 2);
	shop_free(&shop);
}

static void too_many_open_commands_are_busy(void **state)
{
	struct shop shop = shop_open();
	struct client_request request = {.kind = REQUEST_PROPOSE};
	struct mesh_node *caller = &shop.mesh->node[CALLER];

	(void)state;
	shop.group->room = 0;
	for (uint64_t ticket = 1; ticket < SERVED_REQUESTS_MAX; ticket++)
		propose(&shop, ticket, "x");
	run(&shop, 500);
	expect_nothing(&shop);
	/* Our client stops one below the member's limit, so the last two requests bypass it. */
	request.ticket = 5000;
	assert_int_equal(client_ask(shop.client, shop.mesh->now, &request, shop.out), ERROR_FULL);
	outbox_send(&caller->out, client_link(shop.client), client_wire_request(&request));
	run(&shop, 200);
	expect_nothing(&shop);
	request.ticket = 1;
	outbox_send(&caller->out, client_link(shop.client), client_wire_request(&request));
	run(&shop, 200);
	expect_result(&shop, 1, ERROR_BUSY, "");
	assert_int_equal(next(&shop).kind, CLIENT_ROOM);
	shop_free(&shop);
}

/* Sends the client this window, and stops the member from changing it. */
static void fix_window(struct shop *shop, uint64_t bytes)
{
	struct groups_link *link = shop->mesh->node[MEMBER].groups->links.slot[0].value;

	link->served->window = 0;
	served_reply(link->served, &(struct client_reply){.kind = REPLY_EVENT, .event = EVENT_STATUS, .position = bytes},
		&shop->mesh->node[MEMBER].out);
	run(shop, 100);
}

/* A client is held back before its member would have to say that it is busy. */
static void large_commands_are_held_back_not_refused(void **state)
{
	static uint8_t large[64u << 10];
	struct shop shop = shop_open();
	struct client_request request = {.kind = REQUEST_PROPOSE, .ticket = 1, .bytes = bytes_of(large, sizeof large)};
	struct client_fact fact;

	(void)state;
	fix_window(&shop, UINT32_MAX);
	shop.group->room = 0;
	while (client_ask(shop.client, shop.mesh->now, &request, shop.out) == OK)
		request.ticket++;
	assert_in_range(request.ticket, 32, 128);
	run(&shop, 500);
	expect_nothing(&shop);
	shop.group->room = FAKE_QUEUE;
	run(&shop, 10);
	assert_int_equal(shop.group->commands, request.ticket - 1);
	answer(&shop, 0, OK, "");
	run(&shop, 100);
	expect_result(&shop, 1, OK, "");
	fact = next(&shop);
	assert_int_equal(fact.kind, CLIENT_ROOM);
	shop_free(&shop);
}

/* Returns how many commands the client has accepted. */
static uint64_t fill(struct shop *shop, struct client_request *request)
{
	uint64_t first = request->ticket;

	while (client_ask(shop->client, shop->mesh->now, request, shop->out) == OK)
		request->ticket++;
	return request->ticket - first;
}

static void a_grown_link_carries_more_commands_but_no_more_than_a_member_queues(void **state)
{
	static const uint8_t large[GROUP_COMMAND_MAX - KIB];
	struct shop shop = shop_open();
	struct client_request request = {.kind = REQUEST_PROPOSE, .ticket = 1, .bytes = bytes_of(large, sizeof large)};

	(void)state;
	fix_window(&shop, UINT32_MAX);
	shop.group->room = 0;
	assert_int_equal(fill(&shop, &request), 5);
	client_set_growth(shop.client, client_link(shop.client) + 2, WINDOW_GROWTH_MAX);
	assert_int_equal(fill(&shop, &request), 0);
	client_set_growth(shop.client, client_link(shop.client), MIB);
	assert_int_equal(next(&shop).kind, CLIENT_ROOM);
	assert_int_equal(fill(&shop, &request), 1);
	client_set_growth(shop.client, client_link(shop.client), WINDOW_GROWTH_MAX);
	assert_int_equal(next(&shop).kind, CLIENT_ROOM);
	assert_int_equal(fill(&shop, &request), 2);
	run(&shop, 500);
	expect_nothing(&shop);
	shop.group->room = FAKE_QUEUE;
	run(&shop, 10);
	assert_int_equal(shop.group->commands, 8);
	shop_free(&shop);
}

/* What came in one go becomes one entry, or one round of reads: nothing follows from it before the tick. */
static void what_is_asked_together_is_carried_out_together(void **state)
{
	struct shop shop = shop_open();
	struct mesh_node *member = &shop.mesh->node[MEMBER];
	struct hosted *hosted = member->groups->hosted.slot[0].value;
	link_id link = LIST_OF(hosted->clients.next, struct served, place)->link->link.id;
	struct client_request request = {.kind = REQUEST_PROPOSE, .bytes = bytes_of_text("x")};
	unsigned turns;

	(void)state;
	run(&shop, 10);
	turns = shop.group->turns;
	for (request.ticket = 1; request.ticket <= 2; request.ticket++) {
		struct blob *message = client_wire_request(&request);
		enum error error = groups_ops.receive(member->groups, shop.mesh->now, link, message, &member->out);

		assert_int_equal(error, OK);
		blob_drop(message);
	}
	assert_int_equal(shop.group->commands, 2);
	assert_int_equal(shop.group->turns, turns);
	assert_true(groups_ops.deadline(member->groups) <= shop.mesh->now);
	groups_ops.tick(member->groups, shop.mesh->now, &member->out);
	assert_true(shop.group->turns > turns);
	shop_free(&shop);
}

static void feeding_is_answered_at_once(void **state)
{
	struct shop shop = shop_open();
	struct client_request request = {.kind = REQUEST_PROPOSE, .ticket = 1, .feed = true, .bytes = bytes_of_text("a")};
	enum error error = client_ask(shop.client, shop.mesh->now, &request, shop.out);

	(void)state;
	assert_int_equal(error, OK);
	run(&shop, 200);
	expect_result(&shop, 1, OK, "");
	assert_int_equal(shop.group->commands, 1);
	answer(&shop, 0, OK, "later");   /* goes nowhere */
	run(&shop, 200);
	expect_nothing(&shop);
	assert_int_equal(shop.mesh->node[MEMBER].groups->requests.count, 0);
	shop_free(&shop);
}

static void queries_carry_their_deadline(void **state)
{
	struct shop shop = shop_open();
	struct client_request query = {.kind = REQUEST_QUERY, .ticket = 4, .level = QUERY_STRONG, .position = 9, .wait = 1000,
		.bytes = bytes_of_text("what")};
	msec due = shop.mesh->now + 1000;
	enum error error = client_ask(shop.client, shop.mesh->now, &query, shop.out);

	(void)state;
	assert_int_equal(error, OK);
	run(&shop, 200);
	assert_int_equal(shop.group->query.level, QUERY_STRONG);
	assert_int_equal(shop.group->query.position, 9);
	assert_int_equal(shop.group->query.query.size, 4);
	assert_in_range(shop.group->query.deadline, due, due + 50);
	run(&shop, 2000);   /* a member that does not answer at all */
	expect_result(&shop, 4, ERROR_TIMEOUT, "");
	fake_say(shop.group, &(struct group_fact){.kind = GROUP_ANSWER, .ticket = shop.group->query.ticket});
	run(&shop, 200);
	expect_nothing(&shop);
	query.wait = 0;   /* even so it does not stay for ever */
	error = client_ask(shop.client, shop.mesh->now, &query, shop.out);
	assert_int_equal(error, OK);
	run(&shop, 200);
	assert_in_range(shop.group->query.deadline, shop.mesh->now, shop.mesh->now + 600000);
	shop_free(&shop);
}

static void status_is_told_in_full(void **state)
{
	struct shop shop = shop_open();
	struct client_status status;
	struct client_fact fact;
	enum error error;

	(void)state;
	shop.group->voter[shop.group->voters++] = shop.mesh->node[MEMBER].id;
	shop.group->position = 77;
	error = client_ask(shop.client, shop.mesh->now, &(struct client_request){.kind = REQUEST_STATUS, .ticket = 3}, shop.out);
	assert_int_equal(error, OK);
	run(&shop, 200);
	fact = next(&shop);
	assert_int_equal(fact.kind, CLIENT_RESULT);
	error = client_status_decode(fact.bytes, &status);
	assert_int_equal(error, OK);
	assert_int_equal(status.status.position, 77);
	assert_int_equal(status.member_count, 1);
	assert_true(status.member[0].voter);
	assert_true(id_equal(&status.peer, &shop.mesh->node[MEMBER].id));
	client_status_fini(&status);
	for (size_t size = 0; size < fact.bytes.size; size++) {
		error = client_status_decode(bytes_of(fact.bytes.data, size), &status);
		assert_int_equal(error, ERROR_MALFORMED);
	}
	blob_drop(fact.message);
	shop_free(&shop);
}

static void a_death_is_declared(void **state)
{
	struct shop shop = shop_open();
	struct client_request order = {.kind = REQUEST_ADMIN, .ticket = 2, .verb = VERB_DECLARE_DEAD, .peer = shop.mesh->node[SECOND].id};
	enum error error = client_ask(shop.client, shop.mesh->now, &order, shop.out);

	(void)state;
	assert_int_equal(error, OK);
	run(&shop, 200);
	assert_true(id_equal(&shop.group->dead, &shop.mesh->node[SECOND].id));
	expect_result(&shop, 2, OK, "");
	shop_free(&shop);
}

/* The bytes are those that the first release obeys. */
static void a_client_neither_ends_nor_moves_a_member(void **state)
{
	static const uint8_t leave[] = {0x82, 5, 4};
	struct shop shop = shop_open();
	const struct client_request request[] = {
		{.kind = REQUEST_ADMIN, .ticket = 1, .verb = VERB_TRANSFER},
		{.kind = REQUEST_ADMIN, .ticket = 3, .verb = VERB_ADOPT},
		{.kind = REQUEST_QUERY, .ticket = 4},   /* takes the answer that is for ticket 4 */
	};

	(void)state;
	for (size_t i = 0; i < sizeof request / sizeof *request; i++)
		assert_int_equal(client_ask(shop.client, shop.mesh->now, &request[i], shop.out), OK);
	outbox_send(shop.out, client_link(shop.client), blob_copy(bytes_of(leave, sizeof leave)));
	run(&shop, 200);
	expect_result(&shop, 1, ERROR_NOT_ALLOWED, "");
	expect_result(&shop, 3, ERROR_NOT_ALLOWED, "");
	expect_result(&shop, 4, ERROR_NOT_ALLOWED, "");
	assert_int_equal(shop.group->transferred + shop.group->left, 0);
	shop_free(&shop);
}

/* ---- ends ---- */

static void the_end_of_a_link_answers_everything(void **state)
{
	struct shop shop = shop_open();
	struct client_request query = {.kind = REQUEST_QUERY, .ticket = 2};
	struct client_fact fact;
	enum error error;

	(void)state;
	propose(&shop, 1, "sent");
	error = client_ask(shop.client, shop.mesh->now, &query, shop.out);
	assert_int_equal(error, OK);
	run(&shop, 200);
	mesh_cut(shop.mesh, CALLER, MEMBER, ERROR_UNEXPECTED_CLOSE);
	run(&shop, 200);
	expect_result(&shop, 1, ERROR_INDETERMINATE, "");
	expect_result(&shop, 2, ERROR_UNEXPECTED_CLOSE, "");
	fact = next(&shop);
	assert_int_equal(fact.kind, CLIENT_DOWN);
	assert_int_equal(fact.reason, ERROR_UNEXPECTED_CLOSE);
	/* A request of a client that is gone is answered all the same, to nobody. */
	answer(&shop, 0, OK, "late");
	run(&shop, 100);
	/* And it may dial again. */
	dial(shop.mesh, CALLER);
	run(&shop, 200);
	assert_int_equal(next(&shop).kind, CLIENT_UP);
	shop_free(&shop);
}

static void what_was_not_sent_is_certainly_not_done(void **state)
{
	struct shop shop = shop_closed();
	struct client_fact fact;

	(void)state;
	propose(&shop, 1, "x");
	shop.mesh->node[MEMBER].unreachable = true;
	dial(shop.mesh, CALLER);
	run(&shop, 200);
	expect_result(&shop, 1, ERROR_NOT_LEADER, "");
	fact = next(&shop);
	assert_int_equal(fact.kind, CLIENT_DOWN);
	assert_int_equal(fact.reason, ERROR_REFUSED);
	shop_free(&shop);
}

static void a_member_that_leaves_says_what_it_can(void **state)
{
	struct shop shop = shop_open();
	struct client_fact fact;

	(void)state;
	propose(&shop, 1, "answered");
	propose(&shop, 2, "open");
	run(&shop, 200);
	answer(&shop, 0, OK, "yes");
	groups_remove(shop.mesh->node[MEMBER].groups, shop.mesh->now, group_id(shop.group), &shop.mesh->node[MEMBER].out);
	mesh_carry_out(shop.mesh, MEMBER);
	mesh_run(shop.mesh, 200);
	expect_result(&shop, 1, OK, "yes");
	expect_result(&shop, 2, ERROR_INDETERMINATE, "");
	fact = next(&shop);
	assert_int_equal(fact.kind, CLIENT_DOWN);
	assert_int_equal(fact.reason, ERROR_GRACEFUL);
	shop_free(&shop);
}

static void expect_down(const char *key, const char *group, enum error reason)
{
	struct shop shop = shop_closed();
	struct id other = id_hash(bytes_of_text(key));
	struct client_fact fact;

	client_free(shop.mesh->node[CALLER].client);
	add_client(shop.mesh, CALLER, &other, group);
	shop.client = shop.mesh->node[CALLER].client;
	dial(shop.mesh, CALLER);
	run(&shop, 200);
	fact = next(&shop);
	assert_int_equal(fact.kind, CLIENT_DOWN);
	assert_string_equal(error_name(fact.reason), error_name(reason));
	shop_free(&shop);
}

static void strangers_are_told_why(void **state)
{
	(void)state;
	expect_down("other", "group", ERROR_BOND_PROOF);
	expect_down(MESH_KEY, "unknown", ERROR_GROUP_NOT_FOUND);
}

static void a_member_that_does_not_prove_itself_is_left(void **state)
{
	struct shop shop = shop_closed();
	struct client_fact fact;

	(void)state;
	shop.mesh->silent = true;
	propose(&shop, 1, "x");
	dial(shop.mesh, CALLER);
	run(&shop, BOND_HANDSHAKE_MAX + 100);
	expect_result(&shop, 1, ERROR_NOT_LEADER, "");
	fact = next(&shop);
	assert_int_equal(fact.kind, CLIENT_DOWN);
	assert_int_equal(fact.reason, ERROR_BOND_TIMEOUT);
	shop_free(&shop);
}

static void a_client_that_talks_nonsense_loses_its_connection(void **state)
{
	static const uint8_t bodies[][6] = {{0}, {0x83, 1, 0, 0x40}, {0x84, 1, 1, 0x40, 0xf6}, {0x86, 2, 1, 9, 0, 0}, {0x82, 3, 0}};

	(void)state;
	for (size_t i = 0; i < sizeof bodies / sizeof *bodies; i++) {
		struct shop shop = shop_open();

		outbox_send(shop.out, client_link(shop.client), blob_copy(bytes_of(bodies[i], sizeof bodies[i])));
		run(&shop, 200);
		assert_true(shop.mesh->violated);
		assert_int_equal(next(&shop).reason, ERROR_MALFORMED);
		shop_free(&shop);
	}
}

static void hanging_up_drops_what_waits(void **state)
{
	struct shop shop = shop_open();
	struct groups *groups = shop.mesh->node[MEMBER].groups;

	(void)state;
	shop.group->room = 1;
	propose(&shop, 1, "begun");
	propose(&shop, 2, "waits");
	run(&shop, 200);
	client_hang_up(shop.client, shop.out);
	run(&shop, 200);
	assert_int_equal(groups->requests.count, 1);
	shop.group->room = 10;
	run(&shop, 100);
	assert_int_equal(shop.group->commands, 1);
	expect_result(&shop, 1, ERROR_INDETERMINATE, "");
	expect_result(&shop, 2, ERROR_INDETERMINATE, "");
	assert_int_equal(next(&shop).kind, CLIENT_DOWN);
	shop_free(&shop);
}

static void clients_take_turns(void **state)
{
	struct shop shop = shop_open();
	struct mesh_node *second = &shop.mesh->node[SECOND];

	(void)state;
	dial(shop.mesh, SECOND);
	run(&shop, 200);
	shop.group->room = 0;
	for (uint64_t ticket = 1; ticket <= 10; ticket++)
		propose(&shop, ticket, "first");
	run(&shop, 200);
	assert_int_equal(client_ask(second->client, shop.mesh->now,
		&(struct client_request){.kind = REQUEST_PROPOSE, .ticket = 1, .bytes = bytes_of_text("second")}, &second->out), OK);
	run(&shop, 200);
	shop.group->room = 2;
	run(&shop, 10);
	assert_int_equal(shop.group->commands, 2);
	assert_int_equal(blob_size(shop.group->command[1]), strlen("second"));
	shop_free(&shop);
}

static void a_full_window_holds_back_only_bulk_writes(void **state)
{
	static const uint8_t command[70000];
	struct client_request write = {.kind = REQUEST_PROPOSE, .ticket = 1, .bytes = {command, sizeof command}};
	struct shop shop = shop_open();

	(void)state;
	fix_window(&shop, sizeof command);
	assert_int_equal(client_ask(shop.client, shop.mesh->now, &write, shop.out), OK);
	write.ticket = 3;
	assert_int_equal(client_ask(shop.client, shop.mesh->now, &write, shop.out), ERROR_FULL);
	propose(&shop, 2, "release");
	run(&shop, 100);
	answer(&shop, 0, OK, "done");
	run(&shop, 100);
	expect_result(&shop, 1, OK, "done");
	assert_int_equal(next(&shop).kind, CLIENT_ROOM);
	assert_int_equal(client_ask(shop.client, shop.mesh->now, &write, shop.out), OK);
	run(&shop, 100);
	shop_free(&shop);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_full_window_holds_back_only_bulk_writes),
		cmocka_unit_test(commands_keep_their_order),
		cmocka_unit_test(a_unit_is_proposed_whole_or_not_at_all),
		cmocka_unit_test(no_chained_command_is_proposed_after_a_refused_one),
		cmocka_unit_test(a_short_disk_fault_breaks_the_chain),
		cmocka_unit_test(a_full_pipeline_leaves_room_for_a_health_check),
		cmocka_unit_test(commands_wait_for_room),
		cmocka_unit_test(a_member_with_a_disk_fault_gives_open_requests_some_time_and_then_ends_the_link),
		cmocka_unit_test(a_member_that_redirects_answers_open_requests_and_then_refuses_clients),
		cmocka_unit_test(a_member_that_is_about_to_stop_refuses_what_is_new),
		cmocka_unit_test(too_many_open_commands_are_busy),
		cmocka_unit_test(large_commands_are_held_back_not_refused),
		cmocka_unit_test(a_grown_link_carries_more_commands_but_no_more_than_a_member_queues),
		cmocka_unit_test(what_is_asked_together_is_carried_out_together),
		cmocka_unit_test(feeding_is_answered_at_once),
		cmocka_unit_test(queries_carry_their_deadline),
		cmocka_unit_test(status_is_told_in_full),
		cmocka_unit_test(a_death_is_declared),
		cmocka_unit_test(a_client_neither_ends_nor_moves_a_member),
		cmocka_unit_test(the_end_of_a_link_answers_everything),
		cmocka_unit_test(what_was_not_sent_is_certainly_not_done),
		cmocka_unit_test(a_member_that_leaves_says_what_it_can),
		cmocka_unit_test(strangers_are_told_why),
		cmocka_unit_test(a_member_that_does_not_prove_itself_is_left),
		cmocka_unit_test(a_client_that_talks_nonsense_loses_its_connection),
		cmocka_unit_test(hanging_up_drops_what_waits),
		cmocka_unit_test(clients_take_turns),
	};

	return cmocka_run_group_tests_name("client", tests, NULL, NULL);
}
