/*
 * group_bootstrap_test.c - how a group starts, also if members crash meanwhile.
 */
#include "groups_cluster.h"

static void expect_waits_for_so_many(void **unused)
{
	struct cluster c;

	(void)unused;
	cluster_init_empty(&c, 3);
	for (size_t n = 0; n < 3; n++)
		c.node[n].expect = 3;
	cluster_start(&c, 0);
	cluster_start(&c, 1);
	cluster_run(&c, 20000);
	assert_int_equal(cluster_leader(&c), 3);
	cluster_start(&c, 2);
	CLUSTER_UNTIL(&c, cluster_has_voters(&c, 3), 5000);
	cluster_fini(&c);
}

static void who_only_joins_begins_nothing(void **unused)
{
	struct cluster c;

	(void)unused;
	cluster_init_empty(&c, 2);
	c.node[0].join_only = true;
	cluster_start(&c, 0);
	cluster_run(&c, 20000);
	assert_int_equal(cluster_leader(&c), 2);
	cluster_start(&c, 1);
	CLUSTER_UNTIL(&c, cluster_leader(&c) == 1 && c.node[0].facts[GROUP_ONLINE] == 1, 5000);
	cluster_fini(&c);
}

static void power_fails_at_any_moment_of_a_birth(void **unused)
{
	(void)unused;
	for (msec moment = 1; moment < 800; moment += moment < 740 ? 100 : 1) {
		struct cluster c;

		cluster_init_empty(&c, 3);
		for (size_t n = 0; n < 3; n++) {
			c.node[n].durable = true;
			c.node[n].disk_delay = 1 + (msec)n;
			cluster_start(&c, n);
		}
		cluster_run(&c, moment);
		for (size_t n = 0; n < 3; n++)
			cluster_stop(&c, n);
		for (size_t n = 0; n < 3; n++)
			cluster_start(&c, n);
		CLUSTER_UNTIL(&c, cluster_has_voters(&c, 3), 20000);
		cluster_fini(&c);
	}
}

/* Three members with disks, and power that fails at this moment. 3: not just one has the first entry; else which. */
static size_t who_alone_has_the_beginning(struct cluster *c, msec moment)
{
	size_t alone = 3, begun = 0;

	cluster_init_empty(c, 3);
	for (size_t n = 0; n < 3; n++) {
		c->node[n].durable = true;
		c->node[n].disk_delay = 2;
		cluster_start(c, n);
	}
	cluster_run(c, moment);
	for (size_t n = 0; n < 3; n++) {
		cluster_stop(c, n);
		if (!id_is_zero(&c->node[n].disk.hard.lineage))
			alone = n;
		begun += !id_is_zero(&c->node[n].disk.hard.lineage);
	}
	return begun == 1 ? alone : 3;
}

/* The two others promised to take part in it, and remember. */
static void who_alone_had_a_beginning_is_waited_for(void **unused)
{
	size_t seen = 0;

	(void)unused;
	for (msec moment = 730; moment < 800; moment++) {
		struct cluster c;
		size_t alone = who_alone_has_the_beginning(&c, moment);

		for (size_t n = 0; n < 3 && alone < 3; n++)
			if (n != alone)
				cluster_start(&c, n);
		if (alone < 3) {
			seen++;
			cluster_run(&c, 20000);
			assert_int_equal(cluster_leader(&c), 3);
			cluster_start(&c, alone);
			CLUSTER_UNTIL(&c, cluster_has_voters(&c, 3), 20000);
		}
		cluster_fini(&c);
	}
	assert_true(seen > 0);
}

/* The two others lose their disks, too, and begin anew without it. */
static void who_alone_had_a_beginning_gives_way(void **unused)
{
	size_t seen = 0;

	(void)unused;
	for (msec moment = 730; moment < 800; moment++) {
		struct cluster c;
		size_t alone = who_alone_has_the_beginning(&c, moment);

		for (size_t n = 0; n < 3 && alone < 3; n++) {
			if (n == alone)
				continue;
			disk_fini(&c.node[n].disk);
			cluster_start(&c, n);
		}
		if (alone < 3) {
			seen++;
			CLUSTER_UNTIL(&c, cluster_has_voters(&c, 1), 60000);
			cluster_start(&c, alone);
			CLUSTER_UNTIL(&c, cluster_has_voters(&c, 3), 20000);
		}
		cluster_fini(&c);
	}
	assert_true(seen > 0);
}

static size_t histories(const struct cluster *c)
{
	size_t count = 0;

	for (size_t n = 0; n < c->count; n++) {
		bool is_new = raft_commit(group_raft(c->node[n].group)) > 0;

		for (size_t other = 0; other < n; other++)
			is_new = is_new &&
				(raft_commit(group_raft(c->node[other].group)) == 0 ||
					!id_equal(raft_lineage(group_raft(c->node[other].group)),
						raft_lineage(group_raft(c->node[n].group))));
		count += is_new;
	}
	return count;
}

/*
 * Five members that expect three: 0, 1 and 2 begin, and one of them crashes meanwhile and comes back where 3 and 4 are. These
 * three are enough, too, but then there would be two histories of five members.
 */
static void a_crash_during_a_birth_does_not_make_two(void **unused)
{
	size_t seen = 0;

	(void)unused;
	for (msec moment = 730; moment < 800; moment++) {
		struct cluster c;
		size_t who = (size_t)moment % 3;

		cluster_init_empty(&c, 5);
		for (size_t n = 0; n < 5; n++) {
			c.node[n].durable = true;
			c.node[n].disk_delay = 3;
			c.node[n].expect = 3;
			for (size_t other = 0; other < 5; other++)
				c.cut[n][other] = (n < 3) != (other < 3);
		}
		for (size_t n = 0; n < 5; n++)
			cluster_start(&c, n);
		cluster_run(&c, moment);
		cluster_stop(&c, who);
		seen += id_is_zero(&c.node[who].disk.hard.lineage) && c.node[who].disk.count == 1;
		for (size_t n = 0; n < 5; n++)
			if (n != who)
				cluster_cut(&c, who, n, n < 3);
		cluster_start(&c, who);
		cluster_run(&c, 20000);
		assert_true(histories(&c) <= 1);
		for (size_t n = 0; n < 5; n++)
			cluster_isolate(&c, n, false);
		CLUSTER_UNTIL(&c, cluster_has_voters(&c, 5), 30000);
		cluster_fini(&c);
	}
	assert_true(seen > 0);
}

/* Of two members one is the only voter: what the other heard must not outlive what it wrote. */
static void power_fails_at_the_only_voter_of_a_birth(void **unused)
{
	(void)unused;
	for (msec moment = 730; moment < 800; moment++) {
		struct cluster c;

		cluster_init_empty(&c, 2);
		for (size_t n = 0; n < 2; n++) {
			c.node[n].durable = true;
			c.node[n].disk_delay = 5;
			cluster_start(&c, n);
		}
		cluster_run(&c, moment);
		cluster_stop(&c, (size_t)moment % 2);
		cluster_start(&c, (size_t)moment % 2);
		CLUSTER_UNTIL(&c, cluster_has_voters(&c, 1), 20000);
		for (size_t n = 0; n < 2; n++) {
			uint64_t ticket = cluster_propose(&c, n, "alive");

			CLUSTER_UNTIL(&c, cluster_is_ok(&c, n, ticket), 5000);
		}
		cluster_fini(&c);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(expect_waits_for_so_many),
		cmocka_unit_test(who_only_joins_begins_nothing),
		cmocka_unit_test(power_fails_at_any_moment_of_a_birth),
		cmocka_unit_test(who_alone_had_a_beginning_is_waited_for),
		cmocka_unit_test(who_alone_had_a_beginning_gives_way),
		cmocka_unit_test(a_crash_during_a_birth_does_not_make_two),
		cmocka_unit_test(power_fails_at_the_only_voter_of_a_birth),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
