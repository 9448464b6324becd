/*
 * node_names_test.c - two names with one key never become one store.
 */
#include "tests/unit/node/world.h"

#include "consensus/state/log_state.h"
#include "tests/unit/node/join.h"

static struct group *join(struct world *world, size_t n, const char *name, uint8_t expect)
{
	struct group_options options = {.terms = {.key = id_hash(bytes_of_text("the key")), .timing = raft_timing_lan},
		.state = log_state_new(),
		.incarnation = n + 1,
		.expect = expect};
	struct node_group wanted = {.name = name, .options = &options, .checks_name = true};
	struct group *group = NULL;

	assert_int_equal(node_group_join(world->node[n].node, world->now, &wanted, &group), OK);
	return group;
}

/* Each node starts later than the previous one. */
static struct world *start(size_t nodes, bool are_connected)
{
	struct world *world = world_new(nodes);

	for (size_t n = 0; n < nodes; n++) {
		world_start(world, n);
		if (n > 0 && are_connected)
			world_bootstrap(world, n, 0);
		world_run(world, 1000);
	}
	return world;
}

static struct group_status status_of(const struct group *group)
{
	struct group_status status;

	group_status(group, &status);
	return status;
}

static bool is_refused(const struct world *world, size_t n)
{
	return world_facts(world, n, NODE_GROUP_NAME) > 0 && world_last(world, n, NODE_GROUP_NAME).reason != OK;
}

static void a_second_name_is_refused_and_never_listed(void **state)
{
	struct world *world = start(2, true);
	const struct group *users = join(world, 0, "users", 1);

	(void)state;
	world_run(world, 3000);
	(void)join(world, 1, "scratch", 1);
	for (int step = 0; step < 30; step++) {
		const struct catalog_peer *peer = catalog_find(node_catalog(world->node[0].node), world_id(world, 1));

		assert_false(id_set_has(&peer->entry->card.groups, group_id(users)));
		world_run(world, 100);
	}
	assert_true(is_refused(world, 1));
	assert_int_equal(world_facts(world, 0, NODE_GROUP_NAME), 0);
	world_free(world);
}

static void of_two_names_that_start_together_the_later_node_is_refused(void **state)
{
	struct world *world = start(2, true);
	const struct group *scratch = join(world, 1, "scratch", 2), *users = join(world, 0, "users", 2);

	(void)state;
	world_run(world, 10000);
	assert_true(is_refused(world, 1));
	assert_false(is_refused(world, 0));
	assert_false(status_of(users).online || status_of(scratch).online);
	world_free(world);
}

static void members_of_one_name_that_start_together_bootstrap_one_history(void **state)
{
	struct world *world = start(3, true);
	const struct group *group[3];

	(void)state;
	for (size_t n = 0; n < 3; n++)
		group[n] = join(world, n, "users", 1);
	world_run(world, 1500);
	for (size_t n = 0; n < 3; n++) {
		assert_int_equal(status_of(group[n]).voters, 3);
		assert_int_equal(world_facts(world, n, NODE_GROUP_NAME), 0);
	}
	world_free(world);
}

static void histories_of_two_names_stay_apart_when_their_networks_meet(void **state)
{
	struct world *world = start(2, false);
	const struct group *group[2] = {join(world, 0, "users", 1), join(world, 1, "scratch", 1)};
	struct group_status before[2];

	(void)state;
	world_run(world, 3000);
	for (size_t n = 0; n < 2; n++)
		before[n] = status_of(group[n]);
	world_bootstrap(world, 1, 0);
	world_run(world, 20000);
	for (size_t n = 0; n < 2; n++) {
		struct group_status after = status_of(group[n]);

		assert_true(after.online && id_equal(&after.lineage, &before[n].lineage));
		assert_int_equal(world_facts(world, n, NODE_GROUP_NAME), 1);
		assert_false(is_refused(world, n));
	}
	world_free(world);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_second_name_is_refused_and_never_listed),
		cmocka_unit_test(of_two_names_that_start_together_the_later_node_is_refused),
		cmocka_unit_test(members_of_one_name_that_start_together_bootstrap_one_history),
		cmocka_unit_test(histories_of_two_names_stay_apart_when_their_networks_meet),
	};

	return cmocka_run_group_tests_name("node_names", tests, NULL, NULL);
}
