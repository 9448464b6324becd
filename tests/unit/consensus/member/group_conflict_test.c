/*
 * Two histories of one group meet: conflicts, their resolution, and archives.
 *
 * Nodes 0 to 2 have the established history. Node 3 is the newcomer.
 */
#include "tests/unit/consensus/member/groups_cluster.h"

#include "consensus/member/recovery.h"
#include "consensus/state/replica.h"

#define NEWCOMER 3

static void prepare(struct cluster *c, bool durable)
{
	cluster_init_empty(c, 5);
	for (size_t n = 0; n < c->count; n++)
		c->node[n].durable = durable;
}

static void establish(struct cluster *c, size_t commands)
{
	for (size_t n = 0; n < 3; n++)
		cluster_start(c, n);
	CLUSTER_UNTIL(c, cluster_has_voters(c, 3), 10000);
	cluster_fill(c, 0, commands);
	cluster_run(c, 200);
}

static void start_alone(struct cluster *c, size_t n, size_t commands)
{
	cluster_isolate(c, n, true);
	cluster_start(c, n);
	CLUSTER_UNTIL(c, cluster_status(c, n).online, 5000);
	if (commands > 0)
		cluster_fill(c, n, commands);
}

static size_t histories(const struct cluster *c, size_t n)
{
	struct profile history[GROUP_HISTORIES_MAX];

	return group_histories(c->node[n].group, history);
}

static bool are_together(const struct cluster *c, size_t a, size_t b)
{
	struct group_status left = cluster_status(c, a), right = cluster_status(c, b);

	return id_equal(&left.lineage, &right.lineage) && left.online && right.online && left.position == right.position;
}

static void meet_newcomer(struct cluster *c, size_t established, size_t newcomer)
{
	establish(c, established);
	start_alone(c, NEWCOMER, newcomer);
	cluster_isolate(c, NEWCOMER, false);
	cluster_run(c, 20000);
}

static enum error write_at(struct cluster *c, size_t n)
{
	uint64_t ticket = cluster_propose(c, n, "write");

	CLUSTER_UNTIL(c, c->node[n].result[ticket].answers == 1, 10000);
	return c->node[n].result[ticket].reason;
}

static enum error discard(struct cluster *c, size_t asked, size_t member_of_it)
{
	struct id lineage = cluster_status(c, member_of_it).lineage;

	return group_discard(c->node[asked].group, c->now, &lineage);
}

static uint64_t archived_commands(const struct cluster *c, size_t n)
{
	struct state state = log_state_new();
	struct archive archive;
	struct replica replica;
	uint64_t count;

	replica_init(&replica, &state);
	assert_int_equal(archive_open(buffer_bytes(&c->node[n].archive), &archive), OK);
	assert_int_equal(archive_restore(&archive, &replica), OK);
	count = log_state_count(&replica.state);
	replica_fini(&replica);
	return count;
}

static void expect_conflict(struct cluster *c)
{
	assert_int_equal(cluster_status(c, NEWCOMER).position, 10);
	for (size_t n = 0; n < 3; n++) {
		assert_int_equal(cluster_status(c, n).position, 5);
		assert_int_equal(c->node[n].facts[GROUP_DISSOLVED], 0);
	}
}

static void a_newcomer_with_more_commands_conflicts_and_redirects(void **unused)
{
	struct cluster c;

	(void)unused;
	for (int durable = 0; durable < 2; durable++) {
		prepare(&c, durable);
		meet_newcomer(&c, 5, 10);
		expect_conflict(&c);
		for (size_t n = 0; n <= NEWCOMER; n++) {
			assert_int_equal(histories(&c, n), 2);
			assert_int_equal(c.node[n].facts[GROUP_CONFLICT], 1);
		}
		assert_int_equal(write_at(&c, 1), OK);
		assert_int_equal(write_at(&c, NEWCOMER), ERROR_FROZEN);
		cluster_isolate(&c, NEWCOMER, true);
		CLUSTER_UNTIL(&c, histories(&c, NEWCOMER) == 1, 6000);
		assert_int_equal(write_at(&c, NEWCOMER), OK);
		cluster_fini(&c);
	}
}

static void an_empty_newcomer_joins_without_a_conflict_or_an_archive(void **unused)
{
	struct cluster c;

	(void)unused;
	prepare(&c, true);
	meet_newcomer(&c, 5, 0);
	assert_true(are_together(&c, 0, NEWCOMER));
	assert_int_equal(c.node[NEWCOMER].facts[GROUP_ARCHIVE] + c.node[NEWCOMER].facts[GROUP_CONFLICT], 0);
	assert_int_equal(c.node[0].facts[GROUP_CONFLICT], 0);
	cluster_fini(&c);
}

static void a_new_member_ends_up_in_the_history_that_serves(void **unused)
{
	struct cluster c;

	(void)unused;
	prepare(&c, true);
	meet_newcomer(&c, 5, 10);
	cluster_isolate(&c, 4, true);
	cluster_cut(&c, 4, NEWCOMER, false);
	cluster_start(&c, 4);
	cluster_run(&c, 1000);
	cluster_isolate(&c, 4, false);
	CLUSTER_UNTIL(&c, are_together(&c, 0, 4), 5000);
	cluster_fini(&c);
}

static void either_history_can_be_discarded_and_is_archived(void **unused)
{
	struct cluster c;

	(void)unused;
	for (size_t loser = 0; loser <= NEWCOMER; loser += NEWCOMER) {
		prepare(&c, true);
		meet_newcomer(&c, 5, 10);
		assert_int_equal(group_discard(c.node[1].group, c.now, &(struct id){{1}}), ERROR_STREAM_NOT_FOUND);
		assert_int_equal(discard(&c, 1, loser), OK);
		for (size_t n = 0; n < 3; n++)
			CLUSTER_UNTIL(&c, are_together(&c, n, NEWCOMER) && histories(&c, n) == 1, 4000);
		assert_int_equal(cluster_status(&c, 0).position, loser == NEWCOMER ? 5 : 10);
		assert_int_equal(archived_commands(&c, loser), loser == NEWCOMER ? 10 : 5);
		assert_int_equal(write_at(&c, NEWCOMER), OK);
		cluster_fini(&c);
	}
}

static void opposite_orders_never_discard_both(void **unused)
{
	struct cluster c;

	(void)unused;
	for (msec lead = 0; lead < 12; lead += 3) {
		prepare(&c, true);
		meet_newcomer(&c, 5, 10);
		assert_int_equal(discard(&c, 0, 0), OK);
		cluster_run(&c, lead);
		assert_int_not_equal(discard(&c, NEWCOMER, NEWCOMER), ERROR_OLDER_MEMBER);
		cluster_run(&c, 12000);
		assert_true(c.node[0].facts[GROUP_DISSOLVED] + c.node[NEWCOMER].facts[GROUP_DISSOLVED] <= 1);
		assert_int_equal(write_at(&c, 0), OK);
		cluster_fini(&c);
	}
}

static void nothing_is_erased_while_the_archive_cannot_be_written(void **unused)
{
	struct cluster c;
	struct id before;

	(void)unused;
	prepare(&c, true);
	meet_newcomer(&c, 5, 10);
	before = c.node[NEWCOMER].disk.hard.lineage;
	c.node[NEWCOMER].is_full = true;
	assert_int_equal(discard(&c, 0, NEWCOMER), OK);
	CLUSTER_UNTIL(&c, c.node[NEWCOMER].facts[GROUP_ARCHIVE] == 3, 10000);
	cluster_stop(&c, NEWCOMER);
	assert_true(id_equal(&c.node[NEWCOMER].disk.hard.lineage, &before));
	c.node[NEWCOMER].applied = 0;
	cluster_start(&c, NEWCOMER);
	cluster_run(&c, 3000);
	assert_int_equal(write_at(&c, NEWCOMER), ERROR_FROZEN);
	assert_int_equal(write_at(&c, 0), OK);
	c.node[NEWCOMER].is_full = false;
	CLUSTER_UNTIL(&c, are_together(&c, 0, NEWCOMER), 10000);
	assert_int_equal(archived_commands(&c, NEWCOMER), 10);
	cluster_fini(&c);
}

/* Nodes 0 and 1 lose their disks and bootstrap again. Node 2 returns with 20 commands that it has not applied. */
static void lose_two_disks(struct cluster *c)
{
	prepare(c, true);
	establish(c, 20);
	for (size_t n = 0; n < 3; n++)
		cluster_stop(c, n);
	for (size_t n = 0; n < 2; n++) {
		disk_fini(&c->node[n].disk);
		cluster_start(c, n);
	}
	CLUSTER_UNTIL(c, are_together(c, 0, 1), 10000);
	cluster_start(c, 2);
	cluster_run(c, 20000);
}

static void a_survivor_keeps_its_data_until_it_is_discarded(void **unused)
{
	struct cluster c;

	(void)unused;
	lose_two_disks(&c);
	assert_int_equal(c.node[2].facts[GROUP_ARCHIVE], 0);
	assert_int_equal(histories(&c, 0), 2);
	assert_int_equal(write_at(&c, 0), ERROR_FROZEN);
	assert_int_equal(discard(&c, 0, 0), ERROR_NOT_LEADER);
	assert_int_equal(discard(&c, 0, 2), OK);
	CLUSTER_UNTIL(&c, are_together(&c, 0, 2), 4000);
	assert_int_equal(archived_commands(&c, 2), 20);
	assert_int_equal(write_at(&c, 2), OK);
	cluster_fini(&c);
}

static void recover(struct cluster *c, size_t n)
{
	struct image image = disk_image(&c->node[n].disk);
	struct recovery_input input = {.image = &image, .peer = c->node[n].id, .seed = n, .state = log_state_new()};
	struct persist *request;
	struct recovered found;

	assert_int_equal(recovery_fork(&input, &found, &request), RECOVERY_POSSIBLE);
	disk_write(&c->node[n].disk, request);
	persist_free(request);
	input.state.ops->free(input.state.self);
}

static void an_empty_history_gives_way_to_a_recovered_survivor(void **unused)
{
	struct cluster c;

	(void)unused;
	lose_two_disks(&c);
	cluster_stop(&c, 2);
	recover(&c, 2);
	cluster_start(&c, 2);
	CLUSTER_UNTIL(&c, are_together(&c, 0, 2) && are_together(&c, 1, 2), 10000);
	assert_int_equal(cluster_status(&c, 0).position, 20);
	cluster_fini(&c);
}

static void a_member_left_behind_at_the_fork_joins_by_itself(void **unused)
{
	struct cluster c;

	(void)unused;
	prepare(&c, true);
	establish(&c, 20);
	for (size_t n = 0; n < 3; n++)
		cluster_stop(&c, n);
	recover(&c, 0);
	disk_fini(&c.node[1].disk);
	cluster_start(&c, 0);
	cluster_start(&c, 1);
	assert_int_equal(write_at(&c, 0), OK);
	cluster_start(&c, 2);
	CLUSTER_UNTIL(&c, are_together(&c, 0, 2), 5000);
	assert_int_equal(archived_commands(&c, 2), 20);
	cluster_fini(&c);
}

static void a_longer_history_redirects_to_its_heir_until_that_is_discarded(void **unused)
{
	struct cluster c;

	(void)unused;
	prepare(&c, true);
	establish(&c, 5);
	cluster_stop(&c, 0);
	CLUSTER_UNTIL(&c, group_leads(c.node[1].group) || group_leads(c.node[2].group), 10000);
	cluster_fill(&c, 1, 20);
	recover(&c, 0);
	start_alone(&c, 0, 1);
	cluster_isolate(&c, 0, false);
	cluster_run(&c, 20000);
	assert_int_equal(write_at(&c, 0), OK);
	for (size_t n = 1; n < 3; n++)
		assert_true(group_redirects(c.node[n].group) && histories(&c, n) == 2 && cluster_status(&c, n).position == 25);
	assert_int_equal(discard(&c, 1, 0), OK);
	CLUSTER_UNTIL(&c, are_together(&c, 0, 1), 10000);
	assert_int_equal(write_at(&c, 1), OK);
	assert_int_equal(archived_commands(&c, 0), 7);
	cluster_fini(&c);
}

static void stop_cleanly(struct cluster *c, size_t n)
{
	assert_true(group_committed(c->node[n].group, &c->node[n].disk.committed));
	cluster_stop(c, n);
}

static void a_restarted_member_applies_only_what_it_knew_to_be_committed(void **unused)
{
	struct cluster c;

	(void)unused;
	prepare(&c, true);
	establish(&c, 5);
	assert_true(group_committed(c.node[0].group, &c.node[0].disk.committed));
	cluster_fill(&c, 0, 3);
	for (size_t n = 0; n < 3; n++)
		cluster_stop(&c, n);
	for (uint8_t damage = 0; damage < 2; damage++) {
		c.node[0].disk.committed.byte[0] ^= damage;
		cluster_start(&c, 0);
		cluster_run(&c, 1000);
		assert_int_equal(cluster_status(&c, 0).position, damage ? 0 : 5);
		cluster_stop(&c, 0);
	}
	cluster_fini(&c);
}

/* Only node 0 has the sixth command, because node 1 was down and node 2 is restored. */
static void roll_back(struct cluster *c)
{
	struct disk *restored = &c->node[2].disk;

	prepare(c, true);
	establish(c, 5);
	stop_cleanly(c, 1);
	size_t copied = c->node[1].disk.count;

	cluster_run(c, 3000);
	assert_int_equal(write_at(c, 0), OK);
	stop_cleanly(c, 0);
	cluster_stop(c, 2);
	while (restored->count > copied)
		blob_drop(restored->entry[--restored->count].payload);
	cluster_start(c, 1);
	cluster_start(c, 2);
	CLUSTER_UNTIL(c, are_together(c, 1, 2), 10000);
	cluster_start(c, 0);
	CLUSTER_UNTIL(c, histories(c, 0) == 2 && histories(c, 1) == 2, 10000);
}

static void resolve(struct cluster *c, size_t kept, size_t discarded)
{
	for (int i = 0; i < 100 && histories(c, kept) > 1; i++) {
		struct id lineage = cluster_status(c, discarded).lineage, ours = cluster_status(c, kept).lineage;

		if (!id_equal(&lineage, &ours))
			assert_int_equal(discard(c, kept, discarded), OK);
		cluster_run(c, 200);
	}
}

static void a_contradicted_member_keeps_its_log_until_it_is_discarded(void **unused)
{
	struct cluster c;

	(void)unused;
	roll_back(&c);
	stop_cleanly(&c, 0);
	cluster_start(&c, 0);
	cluster_run(&c, 60000);
	assert_int_equal(cluster_status(&c, 0).position, 6);
	assert_int_equal(c.node[0].archive.size, 0);
	assert_int_equal(write_at(&c, 0), ERROR_FROZEN);
	assert_int_equal(write_at(&c, 1), OK);
	resolve(&c, 1, 0);
	CLUSTER_UNTIL(&c, are_together(&c, 0, 1), 10000);
	assert_int_equal(archived_commands(&c, 0), 6);
	cluster_fini(&c);
}

static void a_contradicted_member_can_be_kept_without_a_quorum(void **unused)
{
	struct cluster c;

	(void)unused;
	roll_back(&c);
	resolve(&c, 0, 1);
	CLUSTER_UNTIL(&c, are_together(&c, 0, 1) && are_together(&c, 0, 2) && cluster_has_voters(&c, 3), 30000);
	assert_int_equal(cluster_status(&c, 1).position, 6);
	assert_int_equal(c.node[0].archive.size, 0);
	assert_int_equal(archived_commands(&c, 1), 5);
	cluster_fini(&c);
}

static void the_other_history_can_be_kept_without_a_quorum(void **unused)
{
	struct cluster c;

	(void)unused;
	roll_back(&c);
	cluster_stop(&c, 2);
	cluster_run(&c, 10000);
	resolve(&c, 1, 0);
	CLUSTER_UNTIL(&c, are_together(&c, 0, 1), 10000);
	assert_int_equal(write_at(&c, 0), OK);
	cluster_start(&c, 2);
	CLUSTER_UNTIL(&c, are_together(&c, 0, 2), 10000);
	assert_int_equal(c.node[2].archive.size, 0);
	cluster_fini(&c);
}

/* An observer keeps its leader for as long as the two are connected, even after the leader has stepped down. */
static void a_history_without_a_quorum_is_discarded_with_its_observer(void **unused)
{
	struct cluster c;
	size_t leader;

	(void)unused;
	prepare(&c, true);
	c.node[4].preference = PREFER_OBSERVER;
	establish(&c, 5);
	cluster_start(&c, 4);
	CLUSTER_UNTIL(&c, are_together(&c, 0, 4), 5000);
	leader = cluster_leader(&c);
	cluster_stop(&c, (leader + 1) % 3);
	cluster_stop(&c, (leader + 2) % 3);
	cluster_run(&c, 2000);
	start_alone(&c, NEWCOMER, 10);
	cluster_isolate(&c, NEWCOMER, false);
	cluster_run(&c, 6000);
	assert_int_equal(write_at(&c, NEWCOMER), OK);
	assert_int_equal(discard(&c, NEWCOMER, NEWCOMER), ERROR_NOT_LEADER);
	assert_int_equal(discard(&c, NEWCOMER, leader), OK);
	CLUSTER_UNTIL(&c, are_together(&c, leader, NEWCOMER) && are_together(&c, 4, NEWCOMER), 4000);
	assert_int_equal(archived_commands(&c, 4), 5);
	cluster_fini(&c);
}

static void a_truncated_or_damaged_archive_is_refused(void **unused)
{
	struct archive archive;
	struct cluster c;
	struct buffer *file = &c.node[NEWCOMER].archive;

	(void)unused;
	prepare(&c, true);
	meet_newcomer(&c, 5, 10);
	assert_int_equal(discard(&c, 0, NEWCOMER), OK);
	CLUSTER_UNTIL(&c, file->size > 0, 4000);
	for (size_t at = 0; at < file->size; at++) {
		assert_int_not_equal(archive_open(bytes_of(file->data, at), &archive), OK);
		file->data[at] ^= 1;
		assert_int_not_equal(archive_open(buffer_bytes(file), &archive), OK);
		file->data[at] ^= 1;
	}
	assert_int_equal(archive_open(buffer_bytes(file), &archive), OK);
	assert_int_equal(archive.position, 10);
	/* Older versions wrote the snapshot alone. */
	assert_int_equal(archive_open(archive.snapshot, &archive), OK);
	assert_false(archive.is_verified);
	cluster_fini(&c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_newcomer_with_more_commands_conflicts_and_redirects),
		cmocka_unit_test(an_empty_newcomer_joins_without_a_conflict_or_an_archive),
		cmocka_unit_test(a_new_member_ends_up_in_the_history_that_serves),
		cmocka_unit_test(either_history_can_be_discarded_and_is_archived),
		cmocka_unit_test(opposite_orders_never_discard_both),
		cmocka_unit_test(nothing_is_erased_while_the_archive_cannot_be_written),
		cmocka_unit_test(a_survivor_keeps_its_data_until_it_is_discarded),
		cmocka_unit_test(an_empty_history_gives_way_to_a_recovered_survivor),
		cmocka_unit_test(a_member_left_behind_at_the_fork_joins_by_itself),
		cmocka_unit_test(a_longer_history_redirects_to_its_heir_until_that_is_discarded),
		cmocka_unit_test(a_restarted_member_applies_only_what_it_knew_to_be_committed),
		cmocka_unit_test(a_contradicted_member_keeps_its_log_until_it_is_discarded),
		cmocka_unit_test(a_contradicted_member_can_be_kept_without_a_quorum),
		cmocka_unit_test(the_other_history_can_be_kept_without_a_quorum),
		cmocka_unit_test(a_history_without_a_quorum_is_discarded_with_its_observer),
		cmocka_unit_test(a_truncated_or_damaged_archive_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
