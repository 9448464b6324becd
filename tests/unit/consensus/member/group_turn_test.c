/*
 * The order in which a member performs the work that an input causes.
 */
#include "groups_cluster.h"

#include "consensus/member/group_internal.h"

static void a_follower_acknowledges_new_entries_before_it_applies_old_ones(void **unused)
{
	struct cluster c;
	size_t leader, follower, sent;
	uint64_t first;

	(void)unused;
	cluster_init(&c, 3);
	CLUSTER_UNTIL(&c, cluster_has_voters(&c, 3), 10000);
	leader = cluster_leader(&c);
	follower = (leader + 1) % 3;
	cluster_isolate(&c, (leader + 2) % 3, true);
	first = cluster_propose(&c, leader, "first");
	CLUSTER_UNTIL(&c, cluster_is_ok(&c, leader, first), 1000);
	cluster_propose(&c, leader, "second");
	cluster_settle(&c);

	sent = c.sent;
	c.now += c.delay;
	cluster_deliver(&c);
	assert_int_equal(c.sent, sent + 1);
	assert_int_equal(c.node[follower].facts[GROUP_APPLIED], 0);
	assert_int_equal(group_deadline(c.node[follower].group), c.now);
	group_tick(c.node[follower].group, c.now);
	cluster_settle(&c);
	assert_int_equal(c.node[follower].facts[GROUP_APPLIED], 1);
	cluster_fini(&c);
}

static void a_follower_without_ticks_applies_before_its_backlog_grows(void **unused)
{
	struct cluster c;
	size_t leader, follower;

	(void)unused;
	cluster_init(&c, 3);
	CLUSTER_UNTIL(&c, cluster_has_voters(&c, 3), 10000);
	leader = cluster_leader(&c);
	follower = (leader + 1) % 3;
	cluster_isolate(&c, (leader + 2) % 3, true);
	for (int i = 0; i < 2 * GROUP_APPLY_LAG; i++) {
		cluster_propose(&c, leader, "write");
		for (int hop = 0; hop < 2; hop++) {
			c.node[follower].group->apply_room = 0;
			cluster_settle(&c);
			c.now += c.delay;
			cluster_deliver(&c);
		}
	}
	assert_in_range(c.node[follower].facts[GROUP_APPLIED], GROUP_APPLY_LAG - 10, 2 * GROUP_APPLY_LAG);
	cluster_fini(&c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_follower_without_ticks_applies_before_its_backlog_grows),
		cmocka_unit_test(a_follower_acknowledges_new_entries_before_it_applies_old_ones),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
