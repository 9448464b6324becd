/*
 * holders_test.c - a client posts its spool to a server, which copies it to the other one. Dismissals apply once.
 */
#include "tests/unit/node/lone.h"

#include "consensus/state/log_state.h"
#include "node/holders.h"
#include "tests/unit/node/join.h"

#define CLIENT 2

static const struct id spool = {{1}};

static void put(struct world *world, uint64_t lost, enum report_fate fate, uint64_t epoch)
{
	holders_put(node_holders(world->node[CLIENT].node),
		&(struct report_backlog){.group = spool, .kind = BACKLOG_SPOOL, .lost = lost, .fate = fate, .epoch = epoch});
}

static bool has(struct world *world, size_t server, struct report_backlog *out)
{
	return holders_find(node_holders(world->node[server].node), world->now, &spool, out);
}

/* Nodes 0 and 1 serve a group. *server: the one to which the client posts its spool, with three losses. */
static struct world *posting_world(size_t *server)
{
	struct world *world = world_new(3);
	struct report_backlog figures;

	world->node[CLIENT].guest = true;
	for (size_t n = 0; n <= CLIENT; n++)
		world_start(world, n);
	world_bootstrap(world, 1, 0);
	for (size_t n = 0; n < CLIENT; n++) {
		struct group_options options = {.terms = {.key = {{1}}, .timing = raft_timing_lan},
			.state = log_state_new(),
			.incarnation = n + 1};
		struct group *joined;

		assert_int_equal(node_group_join(world->node[n].node, world->now,
					 &(struct node_group){.name = "log", .options = &options}, &joined),
			OK);
	}
	world_run(world, 8000);
	put(world, 3, FATE_PRESENT, 0);
	node_ask(world->node[CLIENT].node, world->now, &(struct dial){.count = 1, .address = {world->node[0].address[0]}});
	world_run(world, 200);
	assert_true(node_has_posted(world->node[CLIENT].node));
	assert_true(has(world, 0, &figures) && has(world, 1, &figures));
	const struct catalog *catalog = node_catalog(world->node[1].node);

	*server = id_equal(&holders_choose_server(catalog, &figures, &(struct id_table){0})->peer, &catalog->self);
	return world;
}

static void a_client_moves_to_another_server_and_back(void **state)
{
	struct report_backlog figures;
	size_t server;
	struct world *world = posting_world(&server);

	(void)state;
	world_cut_off(world, server);
	world_run(world, 2 * HOLDER_SILENCE_MAX);
	assert_true(has(world, server, &figures) && figures.fate == FATE_VANISHED);
	assert_true(has(world, !server, &figures) && figures.fate == FATE_PRESENT);
	world->node[server].cut_off = false;
	world_run(world, 2 * HOLDER_SILENCE_MAX);
	assert_true(has(world, !server, &figures) && figures.fate == FATE_PRESENT);
	assert_true(has(world, server, &figures) && figures.fate == FATE_PRESENT);
	world_free(world);
}

static void a_dismissal_reaches_a_stopped_client_once_and_hides_no_later_loss(void **state)
{
	struct report_backlog figures;
	size_t server;
	struct world *world = posting_world(&server);
	struct holder_table *own = node_holders(world->node[CLIENT].node);

	(void)state;
	put(world, 3, FATE_LEFT, 0);
	world_run(world, 200);
	assert_true(has(world, !server, &figures) && figures.fate == FATE_LEFT);
	const struct report_dismissal dismissal = {.group = spool, .lost = 3, .seen = figures.version};

	holders_dismiss(node_holders(world->node[!server].node), &dismissal);
	world_run(world, 3 * HOLDER_POST_EVERY);
	put(world, 4, FATE_PRESENT, 0);
	world_run(world, 3 * HOLDER_POST_EVERY);
	assert_true(has(world, server, &figures) && figures.fate == FATE_PRESENT && holders_remaining(&figures).lost == 1);
	assert_true(has(world, CLIENT, &figures) && figures.dismissed.lost == 3);
	assert_int_equal(holders_phase(own, &spool), HOLDER_DISMISSED);
	put(world, 1, FATE_PRESENT, 1);
	assert_false(holders_are_settled(own));
	holders_settle(own, &spool);
	for (size_t n = 0; n <= CLIENT; n++) {
		holders_dismiss(node_holders(world->node[n].node), &dismissal);
		world_run(world, 3 * HOLDER_POST_EVERY);
		assert_true(has(world, n, &figures) && holders_remaining(&figures).lost == 1 && holders_are_settled(own));
	}
	world_free(world);
}

static void a_server_that_stops_hands_over_a_full_table(void **state)
{
	struct report_backlog figures;
	size_t server;
	struct world *world = posting_world(&server);
	struct node *node = world->node[server].node;
	char label[ENTRY_NAME_MAX];

	(void)state;
	world_cut_off(world, CLIENT);
	world_run(world, 2 * HOLDER_SILENCE_MAX);
	memset(label, 'x', sizeof label);
	for (unsigned n = 1; n < HOLDERS_MAX; n++)
		holders_merge(node_holders(node), world->now,
			&(struct report_backlog){.group = {{0xff, (uint8_t)n, (uint8_t)(n >> 8)}},
				.kind = BACKLOG_FILE,
				.lost = n,
				.label = bytes_of(label, sizeof label),
				.detail = bytes_of(label, sizeof label)});
	node_depart(node, world->now);
	assert_false(node_has_posted(node));
	world_run(world, 1000);
	assert_true(node_has_posted(node));
	assert_int_equal(node_holders(world->node[!server].node)->table.count, HOLDERS_MAX);
	assert_true(has(world, !server, &figures) && figures.fate == FATE_VANISHED && figures.lost == 3);
	world_free(world);
}

static void a_client_whose_clock_was_set_back_still_replaces_its_figures(void **state)
{
	struct report_backlog figures;
	size_t server;
	struct world *world = posting_world(&server);

	(void)state;
	holders_merge(node_holders(world->node[server].node), world->now,
		&(struct report_backlog){.group = spool, .kind = BACKLOG_SPOOL, .fate = FATE_LEFT, .version = 1000});
	world_run(world, 3 * HOLDER_POST_EVERY);
	assert_true(has(world, !server, &figures) && figures.fate == FATE_PRESENT && figures.lost == 3);
	world_free(world);
}

static void a_stopping_server_accepts_a_post_but_does_not_confirm_it(void **state)
{
	(void)state;
	for (size_t stopping = 1; stopping <= 2; stopping++) {
		struct report_backlog figures;
		struct buffer farewell = {0};
		size_t server;
		struct world *world = posting_world(&server);

		for (size_t n = 0; n < stopping; n++)
			node_stop_confirming(world->node[server ^ n].node);
		put(world, 4, FATE_LEFT, 0);
		world_run(world, 400);
		for (size_t n = 0; n < CLIENT; n++)
			assert_true(has(world, n, &figures) && figures.fate == FATE_LEFT);
		node_encode_farewell(world->node[CLIENT].node, world->now, world->now, &farewell);
		assert_int_equal(farewell.size > 0, stopping == 2);
		buffer_fini(&farewell);
		world_free(world);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_stopping_server_accepts_a_post_but_does_not_confirm_it),
		cmocka_unit_test(a_client_whose_clock_was_set_back_still_replaces_its_figures),
		cmocka_unit_test(a_client_moves_to_another_server_and_back),
		cmocka_unit_test(a_dismissal_reaches_a_stopped_client_once_and_hides_no_later_loss),
		cmocka_unit_test(a_server_that_stops_hands_over_a_full_table),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
