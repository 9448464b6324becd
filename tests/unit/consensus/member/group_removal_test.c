/*
 * group_removal_test.c - members that are removed from their configuration never leave the data without a voter.
 */
#include "consensus/member/group_removal.h"
#include "tests/unit/consensus/member/groups_cluster.h"

#define MEMBERS_MAX 5

static struct cluster *start(size_t count, size_t on_disk)
{
	struct cluster *c = memory_new(sizeof *c);

	cluster_init_empty(c, count);
	for (size_t n = 0; n < count; n++) {
		c->node[n].durable = n < on_disk;
		c->node[n].expect = (uint8_t)count;
		cluster_start(c, n);
	}
	CLUSTER_UNTIL(c, cluster_leader(c) < count, 10000);
	cluster_fill(c, 0, 10);
	cluster_run(c, 500);
	return c;
}

static void finish(struct cluster *c)
{
	cluster_fini(c);
	memory_free(c);
}

/* Removes the first `count` members, `gap` msec apart. Returns how many of them remain, which must be blocked. */
static size_t remove_members(struct cluster *c, size_t count, msec gap)
{
	struct group_removal removal[MEMBERS_MAX] = {0};
	size_t remaining = 0;

	for (msec began = c->now; c->now < began + 8000; cluster_step(c)) {
		for (size_t n = 0; n < count; n++) {
			if (!c->node[n].group || c->now < began + (msec)n * gap)
				continue;
			group_removal_turn(&removal[n], c->now, c->node[n].group, PREFER_NORMAL, false);
			assert_int_not_equal(removal[n].phase, REMOVAL_NO_QUORUM);
			if (removal[n].phase == REMOVAL_DONE)
				cluster_stop(c, n);
		}
	}
	for (size_t n = 0; n < count; n++) {
		assert_int_equal(removal[n].phase, c->node[n].group ? REMOVAL_BLOCKED : REMOVAL_DONE);
		remaining += c->node[n].group != NULL;
	}
	return remaining;
}

static void one_member_remains_and_commits_if_all_are_removed(void **state)
{
	static const msec gaps[] = {0, 1, 100, 200, 400};

	(void)state;
	for (size_t count = 2; count <= MEMBERS_MAX; count++) {
		for (size_t i = 0; i < sizeof gaps / sizeof gaps[0]; i++) {
			struct cluster *c = start(count, count);

			assert_int_equal(remove_members(c, count, gaps[i]), 1);
			assert_true(cluster_has_voters(c, 1));
			cluster_fill(c, cluster_leader(c), 1);
			assert_int_equal(cluster_status(c, cluster_leader(c)).position, 11);
			finish(c);
		}
	}
}

static void only_a_copy_on_disk_lets_a_member_leave(void **state)
{
	(void)state;
	for (size_t count = 2; count <= MEMBERS_MAX; count++) {
		for (size_t run = 0; run < 6; run++) {
			size_t on_disk = 1 + run % 2;
			struct cluster *c = start(count, on_disk);

			for (size_t transfers = 0; transfers < run / 2; transfers++) {
				group_transfer(c->node[cluster_leader(c)].group, c->now);
				cluster_run(c, 500);
			}
			assert_int_equal(remove_members(c, 1, 0), on_disk == 1);
			cluster_fill(c, 1, 1);
			finish(c);
		}
	}
}

static void a_member_that_has_just_started_hands_over_its_vote(void **state)
{
	struct cluster *c = start(3, 3);

	(void)state;
	cluster_stop(c, 0);
	cluster_start(c, 0);
	assert_int_equal(remove_members(c, 1, 0), 0);
	assert_true(cluster_has_voters(c, 1));
	finish(c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(one_member_remains_and_commits_if_all_are_removed),
		cmocka_unit_test(only_a_copy_on_disk_lets_a_member_leave),
		cmocka_unit_test(a_member_that_has_just_started_hands_over_its_vote),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
