/* group_fetch_test.c - when a member needs a snapshot. */
#include "groups_cluster.h"

#include "consensus/member/group_role.h"
#include "consensus/raft/raft_tuning.h"

enum { COMPACTS, KEEPS_LOG, LAGS };

static void start_with_a_lagging_member(struct cluster *c, const struct raft_timing *timing)
{
	cluster_init_empty(c, 3);
	c->timing = *timing;
	for (size_t n = 0; n < c->count; n++) {
		c->node[n].durable = true;
		c->node[n].expect = 3;
		c->node[n].preference = n == COMPACTS ? PREFER_NORMAL : PREFER_RELUCTANT;
		c->node[n].compact_entries = n == COMPACTS ? 4 : 0;
		cluster_start(c, n);
	}
	CLUSTER_UNTIL(c, cluster_leader(c) == COMPACTS && cluster_has_voters(c, 3), 20000);
	cluster_isolate(c, LAGS, true);
	for (int i = 0; i < 20; i++)
		cluster_fill(c, COMPACTS, 1);
	cluster_isolate(c, LAGS, false);
	CLUSTER_UNTIL(c, group_own_condition(c->node[LAGS].group) == CONDITION_LAGGING, 1000);
}

static void a_member_that_catches_up_from_another_log_needs_no_snapshot(void **state)
{
	struct cluster cluster, *c = &cluster;

	(void)state;
	start_with_a_lagging_member(c, &raft_timing_lan);
	cluster_stop(c, COMPACTS);
	CLUSTER_UNTIL(c, group_own_condition(c->node[LAGS].group) == CONDITION_OK, 20000);
	assert_int_equal(c->node[LAGS].facts[GROUP_RESTORED], 0);
	cluster_expect_equal(c, KEEPS_LOG, LAGS);
	cluster_fini(c);
}

static void only_a_slow_snapshot_blocks_a_member(void **state)
{
	struct cluster cluster, *c = &cluster;

	(void)state;
	start_with_a_lagging_member(c, &raft_timing_wan);
	c->delay = 1000;
	cluster_run(c, 1500);
	assert_false(group_role_is_blocked(c->node[LAGS].group));
	CLUSTER_UNTIL(c, group_role_is_blocked(c->node[LAGS].group), 1000);
	CLUSTER_UNTIL(c, c->node[LAGS].facts[GROUP_RESTORED] == 1, 20000);
	assert_false(group_role_is_blocked(c->node[LAGS].group));
	cluster_fini(c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_member_that_catches_up_from_another_log_needs_no_snapshot),
		cmocka_unit_test(only_a_slow_snapshot_blocks_a_member)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
