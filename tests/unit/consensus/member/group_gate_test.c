/*
 * The gate: when a command of the latest level is accepted, and what the members store until then.
 */
#include "tests/unit/consensus/member/groups_cluster.h"

#include "consensus/member/group_gate.h"
#include "consensus/member/recovery.h"
#include "consensus/lineage/lineage_id.h"
#include "core/wire/level.h"

#define OF_LEVEL (level_markers(level) & ~level_markers(level - 1))
#define OLDER OF_LEVEL /* what the previous release lacks */
#define OF_NO_LEVEL SKILL_BIT(45)
#define VOTERS 3
#define JOINER 3

static struct state_ops gated_ops;
static unsigned level;

static uint64_t needs(const void *self, struct bytes command)
{
	(void)self;
	if (bytes_equal(command, bytes_of_text("!previous")))
		return level_markers(level - 1);
	if (bytes_equal(command, bytes_of_text("!unlisted")))
		return OF_NO_LEVEL;
	return bytes_equal(command, bytes_of_text("!new")) ? OF_LEVEL : 0;
}

static struct state gated_state(void)
{
	struct state state = log_state_new();

	gated_ops = *state.ops;
	gated_ops.needs = needs;
	state.ops = &gated_ops;
	return state;
}

static void set_upgrading(struct cluster *c, bool is_upgrading)
{
	for (size_t n = 0; n <= JOINER; n++)
		if (c->node[n].group)
			group_gate_set_network_level(c->node[n].group, is_upgrading ? level - 1 : level);
}

/* The network is no longer in an upgrade afterwards, so only the history itself can keep the gate closed. */
static void bootstrap(struct cluster *c, bool is_upgrading, uint64_t third_lacks)
{
	cluster_init_empty(c, JOINER + 1);
	c->new_state = gated_state;
	c->node[2].lacks = third_lacks;
	if (third_lacks != 0)
		c->node[2].preference = PREFER_RELUCTANT; /* an older version could not open the gate as the leader */
	for (size_t n = 0; n < VOTERS; n++) {
		c->node[n].durable = true;
		c->node[n].expect = VOTERS;
		c->node[n].compact_entries = 20;
		cluster_start(c, n);
	}
	set_upgrading(c, is_upgrading);
	CLUSTER_UNTIL(c, cluster_has_voters(c, VOTERS), 10000);
	set_upgrading(c, false);
}

static enum error outcome(struct cluster *c, size_t n, const char *command)
{
	uint64_t ticket = cluster_propose(c, n, command);

	CLUSTER_UNTIL(c, c->node[n].result[ticket].answers == 1, 10000);
	return c->node[n].result[ticket].reason;
}

static void restart_voters(struct cluster *c)
{
	cluster_run(c, 200);
	for (size_t n = 0; n < VOTERS; n++) {
		cluster_stop(c, n);
		cluster_start(c, n);
	}
	set_upgrading(c, false);
	CLUSTER_UNTIL(c, cluster_has_voters(c, VOTERS), 10000);
}

static void compact(struct cluster *c)
{
	for (int i = 0; i < 60; i++)
		assert_int_equal(outcome(c, 0, "plain"), OK);
	restart_voters(c);
	assert_true(cluster_status(c, 0).log_first > 10);
}

static enum error open_gate(struct cluster *c)
{
	struct group *leader = c->node[cluster_leader(c)].group;
	enum error error = group_gate_open(leader, c->now, level);

	cluster_run(c, 200);
	return error == ERROR_BUSY ? group_gate_open(leader, c->now, level) : error;
}

static void expect_gate(struct cluster *c, enum gate_state state)
{
	cluster_run(c, 200);
	for (size_t n = 0; n < VOTERS; n++) {
		assert_int_equal(group_gate(c->node[n].group, level), state);
		assert_int_equal(c->node[n].disk.needs & OF_LEVEL, state == GATE_OPEN ? OF_LEVEL : 0);
	}
}

static bool can_join(struct cluster *c, uint64_t lacks)
{
	c->node[JOINER].lacks = lacks;
	cluster_start(c, JOINER);
	assert_int_equal(outcome(c, 0, "plain"), OK);
	cluster_run(c, 6000);
	return cluster_status(c, JOINER).position > 0;
}

static void a_closed_gate_refuses_gated_commands_until_it_is_opened(void **unused)
{
	struct cluster c;

	(void)unused;
	bootstrap(&c, true, 0);
	compact(&c);
	for (size_t n = 0; n < VOTERS; n++)
		assert_int_equal(outcome(&c, n, "!new"), ERROR_OLDER_MEMBER);
	expect_gate(&c, GATE_CLOSED);
	assert_int_equal(group_gate_open(c.node[(cluster_leader(&c) + 1) % VOTERS].group, c.now, level), ERROR_NOT_LEADER);
	assert_int_equal(open_gate(&c), OK);
	expect_gate(&c, GATE_OPEN);
	set_upgrading(&c, true);
	for (size_t n = 0; n < VOTERS; n++)
		assert_int_equal(outcome(&c, n, "!new"), OK);
	cluster_fini(&c);
}

static void a_history_of_mixed_versions_opens_only_with_all_voters_upgraded_and_up(void **unused)
{
	struct cluster c;

	(void)unused;
	bootstrap(&c, false, OLDER);
	assert_int_equal(outcome(&c, 0, "plain"), OK);
	assert_int_equal(open_gate(&c), ERROR_OLDER_MEMBER);
	c.node[2].lacks = 0;
	restart_voters(&c);
	assert_int_equal(outcome(&c, 0, "!new"), ERROR_OLDER_MEMBER);
	cluster_stop(&c, 2);
	assert_int_equal(outcome(&c, 0, "plain"), OK);
	assert_int_equal(open_gate(&c), ERROR_OLDER_MEMBER);
	cluster_start(&c, 2);
	expect_gate(&c, GATE_CLOSED);
	assert_int_equal(open_gate(&c), OK);
	cluster_fini(&c);
}

static void a_new_cluster_admits_older_members_until_the_first_gated_command(void **unused)
{
	struct cluster c;

	(void)unused;
	bootstrap(&c, false, 0);
	compact(&c);
	assert_true(can_join(&c, OLDER));
	assert_int_equal(outcome(&c, 0, "!new"), ERROR_OLDER_MEMBER);
	assert_int_equal(open_gate(&c), ERROR_OLDER_MEMBER);
	cluster_stop(&c, JOINER);
	assert_true(can_join(&c, 0));
	set_upgrading(&c, true);
	assert_int_equal(outcome(&c, 0, "!new"), ERROR_OLDER_MEMBER);
	expect_gate(&c, GATE_ON_USE);
	set_upgrading(&c, false);
	assert_int_equal(outcome(&c, 0, "!new"), OK);
	cluster_stop(&c, JOINER);
	compact(&c);
	expect_gate(&c, GATE_OPEN);
	cluster_fini(&c);
}

static void an_open_gate_reaches_new_members_through_the_log_or_a_snapshot(void **unused)
{
	(void)unused;
	for (int has_snapshot = 0; has_snapshot < 2; has_snapshot++) {
		struct cluster c;

		bootstrap(&c, true, 0);
		assert_int_equal(open_gate(&c), OK);
		if (has_snapshot)
			compact(&c);
		restart_voters(&c);
		expect_gate(&c, GATE_OPEN);
		assert_false(can_join(&c, OLDER));
		cluster_stop(&c, JOINER);
		assert_true(can_join(&c, 0));
		assert_int_equal(group_gate(c.node[JOINER].group, level), GATE_OPEN);
		assert_int_equal(outcome(&c, JOINER, "!new"), OK);
		cluster_fini(&c);
	}
}

static void recover_keeps_the_state_of_the_gate(void **unused)
{
	(void)unused;
	for (enum gate_state state = GATE_CLOSED; state <= GATE_OPEN; state++) {
		struct persist *request = NULL;
		struct recovered found;
		struct cluster c;

		bootstrap(&c, state != GATE_ON_USE, 0);
		if (state == GATE_OPEN)
			assert_int_equal(open_gate(&c), OK);
		compact(&c);
		for (size_t n = 0; n < VOTERS; n++)
			cluster_stop(&c, n);
		struct image image = disk_image(&c.node[0].disk);
		struct recovery_input input = {.image = &image, .peer = c.node[0].id};

		assert_int_equal(recovery_fork(&input, &found, &request), RECOVERY_POSSIBLE);
		disk_write(&c.node[0].disk, request);
		persist_free(request);
		cluster_start(&c, 0);
		set_upgrading(&c, false);
		assert_int_equal(outcome(&c, 0, "plain"), OK);
		assert_int_equal(group_gate(c.node[0].group, level), state);
		assert_int_equal(outcome(&c, 0, "!new"), state == GATE_CLOSED ? ERROR_OLDER_MEMBER : OK);
		cluster_fini(&c);
	}
}

static void the_open_gate_of_the_previous_release_admits_no_new_command(void **unused)
{
	struct cluster c;

	(void)unused;
	bootstrap(&c, false, OLDER);
	assert_int_equal(outcome(&c, 0, "!previous"), OK);
	assert_int_equal(group_gate(c.node[0].group, level - 1), GATE_OPEN);
	assert_int_equal(outcome(&c, 0, "!new"), ERROR_OLDER_MEMBER);
	c.node[2].lacks = 0;
	restart_voters(&c);
	compact(&c);
	assert_int_equal(outcome(&c, 0, "!new"), ERROR_OLDER_MEMBER);
	expect_gate(&c, GATE_CLOSED);
	assert_true(can_join(&c, OLDER));
	cluster_fini(&c);
}

static void a_gate_opens_those_below_it_and_no_other(void **unused)
{
	struct cluster c;

	(void)unused;
	bootstrap(&c, true, 0);
	assert_int_equal(open_gate(&c), OK);
	compact(&c);
	assert_int_equal(group_gate_level(c.node[0].group), level);
	assert_int_equal(c.node[0].disk.needs, level_markers(level));
	assert_int_equal(group_gate_open(c.node[0].group, c.now, 1), OK);
	assert_int_equal(outcome(&c, 0, "!unlisted"), ERROR_OLDER_MEMBER);
	cluster_fini(&c);
}

static void a_leader_raises_its_group_to_the_previous_level_with_one_entry(void **unused)
{
	struct cluster c;

	(void)unused;
	bootstrap(&c, false, OLDER);
	cluster_run(&c, 200);
	uint64_t last = cluster_status(&c, 0).log_last;

	cluster_run(&c, 5000);
	assert_int_equal(cluster_status(&c, 0).log_last, last);
	compact(&c);
	for (size_t n = 0; n < VOTERS; n++) {
		assert_int_equal(group_gate_open_level(c.node[n].group), level_previous());
		assert_int_equal(c.node[n].disk.needs, level_markers(level_previous()));
	}
	cluster_fini(&c);
}

static void the_id_of_a_history_keeps_the_marker_of_version_0_5(void **unused)
{
	const struct id of_0_5 = {{1, 2, 3, 4, 5, 'm', 'k', '5', 9, 10, 11, 12, 13, 14, 15, 18}}, random = {{7}};
	struct id born = lineage_id_at_level(&random, level);
	const struct id ids[] = {lineage_id_new(&born, 1), lineage_id_fork(&random, &(struct lineage_point){.lineage = born})};
	const struct id contradicted = lineage_id_contradicted(&random, &born);
	const struct id derived_by_0_5 = {{7, [5] = 'm', 'k', '5', 'm', 'k', 'C', '1', [28] = 'm', 'k', 'H', '1'}};

	(void)unused;
	assert_int_equal(lineage_id_level(&random), 0);
	assert_int_equal(lineage_id_level(&of_0_5), 1);
	assert_true(id_equal(&contradicted, &derived_by_0_5));
	for (size_t i = 0; i < sizeof ids / sizeof ids[0]; i++) {
		assert_memory_equal(ids[i].byte + 5, "mk5", 3);
		assert_int_equal(lineage_id_level(&ids[i]), level);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_closed_gate_refuses_gated_commands_until_it_is_opened),
		cmocka_unit_test(a_history_of_mixed_versions_opens_only_with_all_voters_upgraded_and_up),
		cmocka_unit_test(a_new_cluster_admits_older_members_until_the_first_gated_command),
		cmocka_unit_test(an_open_gate_reaches_new_members_through_the_log_or_a_snapshot),
		cmocka_unit_test(recover_keeps_the_state_of_the_gate),
		cmocka_unit_test(the_open_gate_of_the_previous_release_admits_no_new_command),
		cmocka_unit_test(a_gate_opens_those_below_it_and_no_other),
		cmocka_unit_test(a_leader_raises_its_group_to_the_previous_level_with_one_entry),
		cmocka_unit_test(the_id_of_a_history_keeps_the_marker_of_version_0_5)};

	level = level_latest();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
