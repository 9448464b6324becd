/*
 * group_evict_test.c - a stored log leaves memory without waiting for a snapshot.
 */
#include "groups_cluster.h"

#include "consensus/member/group_internal.h"
#include "consensus/raft/raft_tuning.h"

#define HELD_MAX 20 /* entries */
#define WRITES 100

/* A snapshot waits until the annex is synced up to this offset. */
static uint64_t unsynced_offset(void *self)
{
	(void)self;
	return 1;
}

static bool never_cuts(const void *self)
{
	(void)self;
	return false;
}

static void ignore_commit(void *self, struct bytes command, struct bytes result)
{
	(void)self, (void)command, (void)result;
}

/* Returns the leader, whose snapshots for the disk make no progress. */
static size_t start_stalled(struct cluster *c, size_t members)
{
	static const struct annex_ops ops = {.on_snapshot = unsynced_offset,
		.on_commit = ignore_commit,
		.is_cutting = never_cuts};

	cluster_init_empty(c, members);
	for (size_t n = 0; n < members; n++) {
		c->node[n].durable = true;
		c->node[n].compact_entries = HELD_MAX;
		cluster_start(c, n);
	}
	CLUSTER_UNTIL(c, cluster_has_voters(c, members), 20000);
	c->node[cluster_leader(c)].group->annex.ops = &ops;
	return cluster_leader(c);
}

/* Returns the number of entries that are in memory afterwards. */
static uint64_t write_many(struct cluster *c, size_t n)
{
	for (int i = 0; i < WRITES; i++) {
		uint64_t ticket = cluster_propose(c, n, "write");

		CLUSTER_UNTIL(c, cluster_is_ok(c, n, ticket), 1000);
	}
	assert_int_equal(c->node[n].disk.meta.index, 0);
	return cluster_status(c, n).log_last + 1 - cluster_status(c, n).log_first;
}

static void evicted_entries_survive_a_late_snapshot_and_a_restart(void **unused)
{
	struct cluster c;

	(void)unused;
	start_stalled(&c, 1);
	assert_in_range(write_many(&c, 0), 1, HELD_MAX);
	c.node[0].disk_delay = 10;
	group_annex_set_status(c.node[0].group, c.now, &(struct annex_status){.synced = 1});
	CLUSTER_UNTIL(&c, c.node[0].disk.meta.index > 0, 1000);
	assert_true(c.node[0].disk.meta.index + 1 < cluster_status(&c, 0).log_first);
	assert_int_equal(c.node[0].group->kept_chunks, 1);
	cluster_stop(&c, 0);
	cluster_start(&c, 0);
	CLUSTER_UNTIL(&c, cluster_status(&c, 0).position == WRITES, 20000);
	assert_int_equal(cluster_times(&c, 0, "write"), WRITES);
	cluster_fini(&c);
}

static void an_absent_follower_holds_no_entries_and_catches_up(void **unused)
{
	struct cluster c;
	size_t leader = start_stalled(&c, 3), absent = (leader + 1) % 3;

	(void)unused;
	cluster_stop(&c, absent);
	assert_in_range(write_many(&c, leader), 1, HELD_MAX);
	cluster_start(&c, absent);
	CLUSTER_UNTIL(&c, cluster_status(&c, absent).position == WRITES, 20000);
	cluster_expect_equal(&c, leader, absent);
	cluster_fini(&c);
}

static void entries_stay_while_the_leader_or_a_follower_has_not_stored_them(void **unused)
{
	(void)unused;
	for (size_t slow = 0; slow < 2; slow++) {
		struct cluster c;
		size_t leader = start_stalled(&c, 3);

		c.node[(leader + slow) % 3].disk_delay = 100000;
		assert_true(write_many(&c, leader) >= WRITES);
		cluster_fini(&c);
	}
}

static uint64_t state_size;

static uint64_t reported_size(const void *self)
{
	(void)self;
	return state_size;
}

static struct state sized_state(void)
{
	static struct state_ops ops;
	struct state state = log_state_new();

	ops = *state.ops;
	ops.size = reported_size;
	state.ops = &ops;
	return state;
}

static uint64_t write_large(struct cluster *c)
{
	static char text[GROUP_TRAILING_SIZE / 64];

	memset(text, 'x', sizeof text - 1);
	for (int i = 0; i < WRITES; i++) {
		uint64_t ticket = cluster_propose(c, 0, text);

		CLUSTER_UNTIL(c, cluster_is_ok(c, 0, ticket), 1000);
	}
	return cluster_status(c, 0).position;
}

static void only_a_large_state_releases_the_log_that_it_has_replayed(void **unused)
{
	struct cluster c;

	(void)unused;
	cluster_init_empty(&c, 1);
	c.new_state = sized_state;
	c.node[0].durable = true;
	cluster_start(&c, 0);
	CLUSTER_UNTIL(&c, cluster_has_voters(&c, 1), 20000);
	uint64_t position = write_large(&c);

	for (state_size = GROUP_COMPACT_SIZE - 1; state_size <= GROUP_COMPACT_SIZE; state_size++) {
		cluster_stop(&c, 0);
		cluster_start(&c, 0);
		CLUSTER_UNTIL(&c, cluster_status(&c, 0).position == position, 20000);
		assert_int_equal(raft_log_size(c.node[0].group->raft) <= GROUP_TRAILING_SIZE, state_size == GROUP_COMPACT_SIZE);
	}
	write_large(&c);
	assert_true(raft_log_size(c.node[0].group->raft) > GROUP_TRAILING_SIZE);
	cluster_fini(&c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(evicted_entries_survive_a_late_snapshot_and_a_restart),
		cmocka_unit_test(only_a_large_state_releases_the_log_that_it_has_replayed),
		cmocka_unit_test(an_absent_follower_holds_no_entries_and_catches_up),
		cmocka_unit_test(entries_stay_while_the_leader_or_a_follower_has_not_stored_them),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
