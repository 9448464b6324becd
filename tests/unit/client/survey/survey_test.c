/*
 * survey_test.c - a client surveys three simulated nodes.
 */
#include "client/survey/overview.h"

#include "consensus/state/log_state.h"
#include "tests/unit/node/world.h"

#include "tests/unit/node/join.h"

#define NODES 3
#define CLIENT NODES

struct rig {
	struct world *world;
	struct survey *survey;
	size_t facts_read;
	link_id link; /* of the last report */
};

/* Node 0 has a group and a producer, node 1 is in a consumer group, and node 2 has a fault. */
static int set_up(void **state)
{
	struct group_options options = {.terms = {.key = fake_id("key"), .timing = raft_timing_lan},
		.state = log_state_new(),
		.incarnation = 1};
	struct world *world = world_new(NODES + 1);
	struct rig rig = {.world = world};
	struct group *group;

	world->node[CLIENT].guest = true;
	for (size_t n = 0; n <= NODES; n++)
		world_start(world, n);
	world_bootstrap(world, 1, 0);
	world_bootstrap(world, 2, 0);
	assert_int_equal(node_group_join(world->node[0].node, world->now,
				 &(struct node_group){.name = "log", .options = &options}, &group),
		OK);
	struct producer *producer = node_produce(world->node[0].node, world->now, "logs",
		&(struct producer_options){.max_stall = MSEC_NEVER});
	node_consume(world->node[1].node, world->now, "logs",
		&(struct consumer_options){.record_max = 1000, .crew = fake_id("workers"), .room = 3});
	node_set_trouble(world->node[2].node, "disk", "full");
	world_run(world, 8000);
	node_write(world->node[0].node, world->now, producer, world_batch(0, 10), 10);
	node_ask(world->node[CLIENT].node, world->now, &(struct dial){.count = 1, .address = {world->node[0].address[0]}});
	world_run(world, 1000);
	rig.survey = survey_new(world->node[CLIENT].node,
		REPORT_OF_NODE | REPORT_OF_GROUPS | REPORT_OF_MEMBERS | REPORT_OF_BACKLOG | REPORT_OF_SEEDS);
	*state = memory_copy(&rig, sizeof rig);
	return 0;
}

static int tear_down(void **state)
{
	struct rig *rig = *state;

	survey_free(rig->survey);
	world_run(rig->world, 100);
	for (size_t n = 0; n < NODES; n++)
		assert_int_equal(world_wires(rig->world, PROTOCOL_REPORT, CLIENT, n), 0);
	world_free(rig->world);
	memory_free(rig);
	return 0;
}

/* Passes the client's facts to the survey. The world concatenates messages, so only one may arrive. */
static void run(struct rig *rig)
{
	struct world_node *client = &rig->world->node[CLIENT];

	world_run(rig->world, 100);
	while (rig->facts_read < client->fact_count) {
		struct node_fact fact = client->fact[rig->facts_read++];

		if (fact.kind == NODE_REPORT && fact.report.reason == OK) {
			fact.report.message = blob_from_buffer(&client->records);
			rig->link = fact.report.link;
		}
		assert_int_equal(survey_on_fact(rig->survey, rig->world->now, &fact) != NULL, fact.kind == NODE_REPORT);
	}
}

static const struct survey_report *ask(struct rig *rig, size_t n)
{
	assert_true(survey_want(rig->survey, world_id(rig->world, n)));
	assert_int_equal(survey_send(rig->survey, SIZE_MAX), 1);
	return survey_find(rig->survey, world_id(rig->world, n));
}

/* Delivers a message of node 2 with this many faults. Returns whether the survey took it. */
static bool tell(struct rig *rig, enum report_rest rest, size_t count)
{
	struct node_fact fact = {.kind = NODE_REPORT, .report = {.link = rig->link, .peer = *world_id(rig->world, 2)}};
	struct buffer items = {0};

	for (size_t i = 0; i < count; i++)
		report_put_item(&items, &(struct report_item){.kind = REPORT_TROUBLE, .trouble = bytes_of_text("a fault")});
	fact.report.message = report_encode_tell(rest, count, buffer_bytes(&items));
	buffer_fini(&items);
	if (survey_on_fact(rig->survey, rig->world->now, &fact))
		return true;
	blob_drop(fact.report.message);
	return false;
}

static size_t faults(const struct rig *rig)
{
	size_t count = 0;

	for (struct survey_cursor at = {.kind = REPORT_TROUBLE}; survey_next(rig->survey, &at); count++)
		assert_true(id_equal(&at.from->peer, world_id(rig->world, 2)));
	return count;
}

static void the_reports_give_nodes_groups_members_and_backlogs(void **state)
{
	struct rig *rig = *state;
	struct overview overview = {0};
	struct report_group group;

	overview_reset(&overview, node_catalog(rig->world->node[CLIENT].node));
	assert_true(overview.nodes.count == NODES && overview.stores.count == 1);
	const struct overview_store *store = overview.stores.slot[0].value;
	const struct overview_replica *replica = store->replicas.slot[0].value;
	const struct overview_node *faulty = id_table_get(&overview.nodes, world_id(rig->world, 2));
	assert_false(overview_freshest(store, &group));
	assert_false(survey_want(rig->survey, &(struct id){{7}}));
	survey_want_replicas(rig->survey, &store->id);
	assert_true(survey_find(rig->survey, world_id(rig->world, 0)) && !survey_at(rig->survey, 1));
	for (size_t n = 0; n < NODES; n++)
		assert_true(survey_want(rig->survey, world_id(rig->world, n)));
	for (size_t n = 0; n < NODES; n++) {
		assert_int_equal(survey_send(rig->survey, 1), 1);
		run(rig);
		assert_int_equal(survey_count(rig->survey, SURVEY_COMPLETE), n + 1);
		overview_add_report(&overview, survey_at(rig->survey, n));
	}
	assert_int_equal(survey_send(rig->survey, 1), 0);
	assert_true(overview_freshest(store, &group) && group.status.online);
	assert_true(store->listed_replicas == 1 && replica->voters == 1);
	assert_true(faulty->answer == SURVEY_COMPLETE && faulty->faults == 1 && faulty->seeds == 1);
	assert_true(overview.backlogs.count == 1 && overview.backlogs.row[0].records == 10);
	overview_fini(&overview);
}

/* Together, the messages have more CBOR items than one message may have. */
static void a_report_stays_until_the_next_one_has_ended(void **state)
{
	struct rig *rig = *state;
	const struct survey_report *report = ask(rig, 2);

	run(rig);
	assert_int_equal(report->answered_at, rig->world->now);
	(void)ask(rig, 2);
	assert_true(tell(rig, REPORT_MORE, 20000));
	assert_true(report->phase == SURVEY_ASKED && faults(rig) == 1);
	assert_true(tell(rig, REPORT_TRUNCATED, 20000));
	assert_true(report->answer == SURVEY_TRUNCATED && faults(rig) == 40000);
}

static void an_expired_request_leaves_no_items_and_the_next_one_redials(void **state)
{
	struct rig *rig = *state;
	const struct survey_report *report = ask(rig, 2);

	run(rig);
	(void)ask(rig, 2);
	assert_true(tell(rig, REPORT_MORE, 5));
	survey_expire(rig->survey);
	assert_true(!survey_has_answer(rig->survey, &report->peer) && report->failure == ERROR_NO_ANSWER && faults(rig) == 0);
	(void)ask(rig, 2);
	assert_false(tell(rig, REPORT_COMPLETE, 5));
	run(rig);
	assert_true(report->failure == OK && faults(rig) == 1);
}

static void a_report_outlives_its_link_until_it_is_dropped(void **state)
{
	struct rig *rig = *state;
	const struct survey_report *report = ask(rig, 2);

	run(rig);
	world_kill(rig->world, 2, ERROR_IDLE);
	run(rig);
	assert_true(report->failure != OK && survey_has_answer(rig->survey, &report->peer) && faults(rig) == 1);
	report = ask(rig, 1);
	survey_drop_idle(rig->survey);
	run(rig);
	assert_true(survey_at(rig->survey, 0) == report && !survey_at(rig->survey, 1));
}

static void an_unrequested_or_endless_report_closes_the_link(void **state)
{
	struct rig *rig = *state;
	const struct survey_report *report = ask(rig, 2);

	run(rig);
	assert_true(tell(rig, REPORT_COMPLETE, 5));
	assert_true(report->failure == ERROR_MALFORMED && faults(rig) == 1);
	(void)ask(rig, 2);
	run(rig);
	(void)ask(rig, 2);
	for (size_t sent = 0; tell(rig, REPORT_MORE, 20000); sent++)
		assert_true(sent < 10);
	assert_true(report->failure == ERROR_MALFORMED && faults(rig) == 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_reports_give_nodes_groups_members_and_backlogs),
		TEST(a_report_stays_until_the_next_one_has_ended),
		TEST(an_expired_request_leaves_no_items_and_the_next_one_redials),
		TEST(a_report_outlives_its_link_until_it_is_dropped),
		TEST(an_unrequested_or_endless_report_closes_the_link),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
