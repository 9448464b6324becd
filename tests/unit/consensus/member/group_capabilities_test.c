/*
 * Members of different versions: which commands are accepted, and which members receive them.
 */
#include "tests/unit/consensus/member/groups_cluster.h"

#include "consensus/member/group_gate.h"
#include "core/wire/level.h"

#include "core/wire/skill.h"

static struct state_ops versioned_ops;

/* A command that starts with '!' is new. */
static uint64_t needs(const void *self, struct bytes command)
{
	(void)self;
	return command.size > 0 && command.data[0] == '!' ? SKILL_V0_9 : 0;
}

static struct state versioned_state(void)
{
	struct state state = log_state_new();

	versioned_ops = *state.ops;
	versioned_ops.needs = needs;
	state.ops = &versioned_ops;
	return state;
}

static void start(struct cluster *c, size_t n)
{
	cluster_start(c, n);
	group_gate_set_network_level(c->node[n].group, level_latest());
}

/* Starts three voters on disk. Node 3 is prepared as an older member, but not started. */
static void start_three(struct cluster *c)
{
	cluster_init_empty(c, 4);
	c->new_state = versioned_state;
	c->node[3].lacks = SKILL_V0_9;
	for (size_t n = 0; n < 3; n++) {
		c->node[n].durable = true;
		c->node[n].expect = 3;
		c->node[n].compact_entries = 20;
		start(c, n);
	}
	CLUSTER_UNTIL(c, cluster_has_voters(c, 3), 10000);
}

static enum error outcome(struct cluster *c, size_t n, const char *command)
{
	uint64_t ticket = cluster_propose(c, n, command);

	CLUSTER_UNTIL(c, c->node[n].result[ticket].answers == 1, 10000);
	return c->node[n].result[ticket].reason;
}

static void restart(struct cluster *c, size_t n)
{
	cluster_stop(c, n);
	start(c, n);
}

static void an_older_voter_blocks_new_commands_even_while_it_is_down(void **unused)
{
	struct cluster c;

	(void)unused;
	start_three(&c);
	c.node[2].lacks = SKILL_V0_9;
	restart(&c, 2);
	cluster_run(&c, 2000);
	assert_int_equal(outcome(&c, 0, "!new"), ERROR_OLDER_MEMBER);
	assert_int_equal(outcome(&c, 0, "plain"), OK);
	cluster_stop(&c, 2);
	assert_int_equal(outcome(&c, 0, "!new"), ERROR_OLDER_MEMBER);
	restart(&c, 0);
	assert_int_equal(outcome(&c, 0, "!new"), ERROR_OLDER_MEMBER);
	assert_int_equal(c.node[0].disk.needs, level_markers(level_previous()));
	c.node[2].lacks = 0;
	start(&c, 2);
	assert_int_equal(outcome(&c, 0, "!new"), OK);
	cluster_run(&c, 200);
	for (size_t n = 0; n < 3; n++)
		assert_int_equal(c.node[n].disk.needs, level_markers(level_latest()));
	cluster_fini(&c);
}

static void a_capability_in_use_stays_usable_while_a_voter_is_down(void **unused)
{
	struct cluster c;

	(void)unused;
	start_three(&c);
	assert_int_equal(outcome(&c, 0, "!new"), OK);
	cluster_run(&c, 200);
	cluster_stop(&c, 2);
	restart(&c, 0);
	restart(&c, 1);
	assert_int_equal(outcome(&c, 0, "!new again"), OK);
	cluster_fini(&c);
}

static void expect_exclusion_until_upgrade(struct cluster *c)
{
	cluster_start(c, 3);
	assert_int_equal(outcome(c, 0, "!new again"), OK);
	cluster_run(c, 6000);
	assert_int_equal(cluster_status(c, 3).log_last, 0);
	assert_int_equal(cluster_status(c, 3).position, 0);
	assert_int_equal(c->node[0].facts[GROUP_EXCLUDED], 1);
	c->node[3].lacks = 0;
	restart(c, 3);
	CLUSTER_UNTIL(c, cluster_times(c, 3, "!new again") == 1, 10000);
}

static void an_older_member_that_joins_later_receives_no_entries(void **unused)
{
	struct cluster c;

	(void)unused;
	start_three(&c);
	assert_int_equal(outcome(&c, 0, "!new"), OK);
	expect_exclusion_until_upgrade(&c);
	cluster_fini(&c);
}

static void an_older_member_that_joins_later_receives_no_snapshot(void **unused)
{
	struct cluster c;

	(void)unused;
	start_three(&c);
	assert_int_equal(outcome(&c, 0, "!new"), OK);
	for (int i = 0; i < 60; i++)
		assert_int_equal(outcome(&c, 0, "plain"), OK);
	cluster_run(&c, 200);
	for (size_t n = 0; n < 3; n++)
		restart(&c, n);
	assert_true(cluster_status(&c, 0).log_first > 10);
	expect_exclusion_until_upgrade(&c);
	cluster_fini(&c);
}

static void an_accepted_command_is_not_sent_to_an_older_leader(void **unused)
{
	struct cluster c;
	uint64_t ticket;
	size_t leader, follower;

	(void)unused;
	start_three(&c);
	leader = cluster_leader(&c);
	follower = (leader + 1) % 3;
	ticket = cluster_propose(&c, follower, "!new");
	group_peer_capabilities(c.node[follower].group, c.now, &c.node[leader].id, ~(uint64_t)SKILL_V0_9);
	CLUSTER_UNTIL(&c, c.node[follower].result[ticket].answers == 1, 5000);
	assert_int_equal(c.node[follower].result[ticket].reason, ERROR_OLDER_MEMBER);
	assert_int_equal(cluster_times(&c, leader, "!new"), 0);
	assert_int_equal(outcome(&c, follower, "plain"), OK);
	cluster_fini(&c);
}

static void an_accepted_command_does_not_exclude_a_voter_that_turns_out_older(void **unused)
{
	(void)unused;
	for (size_t offset = 0; offset < 2; offset++) {
		struct cluster c;
		uint64_t ticket;
		size_t asked, older;

		start_three(&c);
		asked = (cluster_leader(&c) + offset) % 3;
		older = (cluster_leader(&c) + 2) % 3;
		ticket = cluster_propose(&c, asked, "!new");
		group_peer_capabilities(c.node[asked].group, c.now, &c.node[older].id, ~(uint64_t)SKILL_V0_9);
		CLUSTER_UNTIL(&c, c.node[asked].result[ticket].answers == 1, 5000);
		assert_int_equal(c.node[asked].result[ticket].reason, ERROR_OLDER_MEMBER);
		assert_int_equal(outcome(&c, older, "plain"), OK);
		assert_int_equal(cluster_times(&c, older, "!new"), 0);
		cluster_fini(&c);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_older_voter_blocks_new_commands_even_while_it_is_down),
		cmocka_unit_test(a_capability_in_use_stays_usable_while_a_voter_is_down),
		cmocka_unit_test(an_older_member_that_joins_later_receives_no_entries),
		cmocka_unit_test(an_older_member_that_joins_later_receives_no_snapshot),
		cmocka_unit_test(an_accepted_command_is_not_sent_to_an_older_leader),
		cmocka_unit_test(an_accepted_command_does_not_exclude_a_voter_that_turns_out_older),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
