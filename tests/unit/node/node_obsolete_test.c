/*
 * node_obsolete_test.c - a node of 0.6 is refused, and no group bootstraps beside it.
 */
#include "tests/unit/node/lone.h"

#include "consensus/state/log_state.h"
#include "node/node_obsolete.h"
#include "node/node_refusal.h"
#include "tests/unit/node/join.h"

#define OF_0_7 (SKILLS_OF_0_8 & ~SKILL_V0_8)

static struct entry *member_with(uint64_t skills)
{
	struct keypair pair = fake_pair(1);
	struct card card = fake_card(1, WORLD_WALL, WORLD_WALL);

	card.skills = skills;
	id_set_add(&card.groups, &(struct id){{1}});
	struct entry *entry = entry_sign(&card, &pair, &fake_crypto);

	card_fini(&card);
	return entry;
}

static bool refuses(struct node *node, msec now, uint64_t skills)
{
	struct entry *entry = member_with(skills);
	bool is_refused = node_refuses_entry(node, now, blob_bytes(entry->signed_bytes));

	entry_drop(entry);
	return is_refused;
}

static bool is_online(const struct group *group)
{
	struct group_status status;

	group_status(group, &status);
	return status.online;
}

static void a_node_of_0_8_and_a_client_with_an_entry_are_admitted(void **state)
{
	struct lone *lone = lone_new();

	(void)state;
	assert_false(refuses(lone->node, LONE_NOW, SKILLS_OF_0_8));
	assert_false(refuses(lone->node, LONE_NOW, 0));
	assert_false(refuses(lone->node, LONE_NOW, SKILL_TICKETS));
	assert_false(node_obsolete_is_near(lone->node));
	lone_free(lone);
}

static void no_group_bootstraps_until_the_refusals_have_ended(void **state)
{
	struct group_options options = {.terms.timing = raft_timing_lan,
		.state = log_state_new(),
		.incarnation = 1,
		.expect = 1};
	struct world *world = world_new(1);
	struct group *group = NULL;

	(void)state;
	world_start(world, 0);
	struct node *node = world->node[0].node;

	assert_true(refuses(node, world->now, OF_0_7));
	assert_int_equal(node_group_join(node, world->now, &(struct node_group){.options = &options, .name = "log"}, &group),
		OK);
	for (int round = 0; round < 3; round++) {
		world_run(world, REFUSAL_COUNTS_FOR - 1000);
		assert_false(is_online(group));
		assert_true(refuses(node, world->now, OF_0_7));
	}
	world_run(world, REFUSAL_COUNTS_FOR + 10000);
	assert_true(is_online(group));
	world_free(world);
}

static void a_listed_member_counts_between_two_dials(void **state)
{
	struct lone *lone = lone_new();
	struct entry *entry = member_with(OF_0_7);

	(void)state;
	node_met(lone->node, LONE_NOW, &entry->card.peer, &(struct address){.port = 1}, blob_bytes(entry->signed_bytes));
	assert_true(refuses(lone->node, LONE_NOW, OF_0_7));
	node_tick(lone->node, LONE_NOW + REFUSAL_COUNTS_FOR);
	assert_true(node_obsolete_is_near(lone->node));
	entry_drop(entry);
	lone_free(lone);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_node_of_0_8_and_a_client_with_an_entry_are_admitted),
		cmocka_unit_test(no_group_bootstraps_until_the_refusals_have_ended),
		cmocka_unit_test(a_listed_member_counts_between_two_dials)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
