/*
 * group_health_test.c - the conditions of members and the health of a group, one cause at a time.
 */
#include "consensus/member/group_internal.h"
#include "consensus/member/group_role.h"
#include "consensus/member/group_wire.h"
#include "tests/unit/consensus/member/groups_cluster.h"
#include "core/wire/cbor.h"

static struct cluster *three_on_disk(void)
{
	struct cluster *c = memory_new(sizeof *c);

	cluster_init_empty(c, 3);
	c->node[2].preference = PREFER_RELUCTANT;
	for (size_t n = 0; n < 3; n++) {
		c->node[n].durable = true;
		c->node[n].expect = 3;
		cluster_start(c, n);
	}
	CLUSTER_UNTIL(c, cluster_has_voters(c, 3) && cluster_leader(c) != 2, 10000);
	cluster_run(c, 100);
	assert_int_equal(cluster_status(c, 0).health.survives, 1);
	return c;
}

static void finish(struct cluster *c)
{
	cluster_fini(c);
	memory_free(c);
}

static struct group_member member_at(const struct cluster *c, size_t viewer, size_t n)
{
	struct group_member member;

	assert_true(group_member_at(c->node[viewer].group, n, &member));
	return member;
}

static void expect_weak(const struct cluster *c, size_t viewer)
{
	struct group_status status = cluster_status(c, viewer);

	assert_int_equal(status.health.level, HEALTH_WEAK);
	assert_int_equal(status.voters_up, 2);
	assert_int_equal(status.health.survives, 0);
}

static void a_full_disk_shows_at_once_and_its_member_is_still_alive(void **state)
{
	struct cluster *c = three_on_disk();

	(void)state;
	group_set_disk(c->node[2].group, &(struct group_disk){.is_full = true});
	cluster_run(c, 10);
	for (size_t viewer = 0; viewer < 3; viewer++) {
		expect_weak(c, viewer);
		assert_int_equal(member_at(c, viewer, 2).condition, CONDITION_DISK_FULL);
		assert_true(member_at(c, viewer, 2).up);
		assert_int_equal(group_refuses_clients(c->node[viewer].group), viewer == 2);
	}
	cluster_stop(c, 0);
	cluster_stop(c, 1);
	assert_false(group_refuses_clients(c->node[2].group));
	finish(c);
}

static void a_restarted_member_lags_until_it_has_replayed_its_log(void **state)
{
	static char text[GROUP_APPLY_SIZE / 2];
	struct cluster *c = three_on_disk();
	size_t leader = cluster_leader(c);
	uint64_t position;

	(void)state;
	memset(text, 'x', sizeof text - 1);
	for (int i = 0; i < 60; i++) {
		cluster_propose(c, leader, text);
		CLUSTER_UNTIL(c, cluster_is_ok(c, leader, c->last_ticket), 1000);
	}
	cluster_run(c, 100);
	position = cluster_status(c, leader).position;
	cluster_stop(c, 2);
	cluster_start(c, 2);
	CLUSTER_UNTIL(c, cluster_status(c, 2).position >= position / 2, 5000);
	assert_true(cluster_status(c, 2).position < position);
	for (size_t viewer = 0; viewer < 3; viewer++) {
		expect_weak(c, viewer);
		assert_int_equal(member_at(c, viewer, 2).condition, CONDITION_LAGGING);
		assert_int_equal(group_refuses_clients(c->node[viewer].group), viewer == 2);
	}
	CLUSTER_UNTIL(c, cluster_status(c, leader).health.level == HEALTH_GOOD, 200);
	assert_false(group_refuses_clients(c->node[2].group));
	assert_int_equal(cluster_status(c, 2).position, position);
	finish(c);
}

static void a_voter_that_answers_but_stores_nothing_lags(void **state)
{
	struct cluster *c = three_on_disk();
	size_t leader = cluster_leader(c);

	(void)state;
	c->node[2].loses_appends = true;
	cluster_propose(c, leader, "write");
	cluster_run(c, HEALTH_PATIENCE - 100);
	assert_int_equal(cluster_status(c, leader).health.level, HEALTH_GOOD);
	cluster_run(c, HEALTH_DELAY_MAX - HEALTH_PATIENCE);
	expect_weak(c, 1 - leader);
	assert_int_equal(member_at(c, 1 - leader, 2).condition, CONDITION_LAGGING);
	finish(c);
}

static void followers_that_cannot_reach_each_other_do_not_survive_their_leader(void **state)
{
	struct cluster *c = three_on_disk();

	(void)state;
	cluster_cut(c, 1 - cluster_leader(c), 2, true);
	cluster_run(c, 10);
	for (size_t viewer = 0; viewer < 3; viewer++)
		expect_weak(c, viewer);
	cluster_cut(c, 1 - cluster_leader(c), 2, false);
	cluster_run(c, 200);
	for (size_t viewer = 0; viewer < 3; viewer++)
		assert_int_equal(cluster_status(c, viewer).health.level, HEALTH_GOOD);
	finish(c);
}

static void a_path_that_a_voter_relays_does_not_survive_that_voter(void **state)
{
	struct cluster *c = three_on_disk();
	size_t leader = cluster_leader(c), follower = 1 - leader;
	const struct id outsider = id_hash(bytes_of_text("outsider"));
	const struct {
		const struct id *peer, *relay;
		uint8_t survives;
	} row[] = {{&c->node[follower].id, &c->node[leader].id, 0}, {&c->node[follower].id, &outsider, 1},
		{&c->node[leader].id, &c->node[follower].id, 0}, {&c->node[leader].id, &outsider, 1}};

	(void)state;
	for (size_t i = 0; i < sizeof row / sizeof row[0]; i++) {
		const struct address relay = address_through(row[i].relay);

		group_peer_relay(c->node[2].group, row[i].peer, &relay);
		cluster_run(c, (msec)2 * HEALTH_PERIOD);
		for (size_t viewer = 0; viewer < 3; viewer++)
			assert_int_equal(cluster_status(c, viewer).health.survives, row[i].survives);
	}
	finish(c);
}

static void a_follower_that_the_leader_does_not_hear_does_not_count_itself(void **state)
{
	struct cluster *c = three_on_disk();
	struct group_status status = cluster_status(c, 2);
	struct group_message message = {.kind = MESSAGE_HEALTH, .lineage = status.lineage, .number = status.term};
	struct buffer verdicts = {0};
	struct blob *blob;

	(void)state;
	cbor_put_array(&verdicts, 1);
	cbor_put_array(&verdicts, 3);
	cbor_put_id(&verdicts, &c->node[2].id);
	cbor_put_uint(&verdicts, status.incarnation);
	cbor_put_uint(&verdicts, CONDITION_SILENT);
	message.bytes = buffer_bytes(&verdicts);
	blob = group_wire_encode(&message);
	assert_int_equal(group_receive(c->node[2].group, c->now, &status.leader, LANE_CONTROL, blob_bytes(blob)), OK);
	blob_drop(blob);
	buffer_fini(&verdicts);
	expect_weak(c, 2);
	assert_int_equal(cluster_status(c, 2).health.own, CONDITION_PARTITIONED);
	assert_true(group_refuses_clients(c->node[2].group));
	cluster_run(c, HEALTH_PERIOD + 100);
	assert_false(group_refuses_clients(c->node[2].group));
	assert_int_equal(cluster_status(c, 2).health.level, HEALTH_GOOD);
	finish(c);
}

static void a_slow_disk_and_a_change_of_leader_raise_no_alarm(void **state)
{
	struct cluster *c = three_on_disk();
	size_t leader = cluster_leader(c);

	(void)state;
	cluster_propose(c, leader, "old");
	cluster_run(c, HEALTH_DELAY_MAX);
	c->node[2].disk_delay = 1500;
	group_transfer(c->node[leader].group, c->now);
	for (int step = 0; step < 15000; step++) {
		if (step % 500 == 0)
			cluster_propose(c, leader, "write");
		cluster_step(c);
		assert_int_equal(cluster_status(c, 0).voters_up + cluster_status(c, 1).voters_up, 6);
	}
	finish(c);
}

static void a_lone_member_reports_its_voters_after_a_restart(void **state)
{
	struct cluster *c = three_on_disk();

	(void)state;
	for (size_t n = 0; n < 3; n++)
		cluster_stop(c, n);
	memset(&c->node[0].disk.committed, 0, sizeof c->node[0].disk.committed); /* the lock group stores none */
	cluster_start(c, 0);
	cluster_run(c, 100);
	assert_int_equal(cluster_status(c, 0).commit, 0);
	assert_int_equal(cluster_status(c, 0).voters, 3);
	assert_int_equal(cluster_status(c, 0).voters_up, 1);
	assert_int_equal(cluster_status(c, 0).health.level, HEALTH_DOWN);
	for (size_t n = 0; n < 3; n++)
		assert_true(member_at(c, 0, n).voter);
	finish(c);
}

static void a_standby_notices_that_its_leader_has_stepped_down(void **state)
{
	struct cluster *c = memory_new(sizeof *c);
	size_t leader;

	(void)state;
	cluster_init_empty(c, 4);
	for (size_t n = 0; n < 4; n++) {
		c->node[n].durable = true;
		c->node[n].expect = 3;
	}
	for (size_t n = 0; n < 3; n++)
		cluster_start(c, n);
	CLUSTER_UNTIL(c, cluster_has_voters(c, 3), 10000);
	cluster_start(c, 3);
	CLUSTER_UNTIL(c, cluster_status(c, 3).health.level == HEALTH_GOOD, 10000);
	cluster_run(c, HEALTH_PERIOD);
	assert_false(member_at(c, 3, 3).voter);
	leader = cluster_leader(c);
	for (size_t n = 0; n < 3; n++)
		cluster_cut(c, n, (n + 1) % 3, true);
	cluster_run(c, HEALTH_DELAY_MAX + HEALTH_PERIOD);
	assert_false(cluster_status(c, leader).online);
	assert_int_equal(cluster_status(c, 3).health.level, HEALTH_DOWN);
	finish(c);
}

static void a_dead_voter_keeps_its_host_name(void **state)
{
	struct cluster *c = three_on_disk();

	(void)state;
	group_peer_host(c->node[0].group, &c->node[2].id, "web3");
	cluster_stop(c, 2);
	for (unsigned visitor = 0; visitor < 200; visitor++)
		group_peer_host(c->node[0].group, &(struct id){{99, (uint8_t)visitor}}, "visitor");
	assert_string_equal(member_at(c, 0, 2).host, "web3");
	assert_int_equal(member_at(c, 0, 2).condition, CONDITION_DOWN);
	finish(c);
}

static void damaged_verdicts_are_malformed_and_an_unknown_condition_does_not_count(void **state)
{
	struct cluster *c = three_on_disk();
	struct group_message message = {.kind = MESSAGE_HEALTH, .lineage = cluster_status(c, 0).lineage, .what = 99};
	const char *lists[] = {"\x81", "\x80"};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct blob *blob;

		message.bytes = bytes_of_text(lists[i]);
		blob = group_wire_encode(&message);
		assert_int_equal(group_receive(c->node[0].group, c->now, &c->node[2].id, LANE_CONTROL, blob_bytes(blob)),
			i == 0 ? ERROR_MALFORMED : OK);
		blob_drop(blob);
	}
	assert_int_equal(member_at(c, 0, 2).condition, CONDITION_OTHER);
	expect_weak(c, 0);
	finish(c);
}

static void a_status_without_voters_is_not_fresher_for_its_term(void **state)
{
	const struct group_status intact = {.term = 2, .voters = 3}, emptied = {.term = 3};

	(void)state;
	assert_true(health_is_fresher(&intact, &emptied) && !health_is_fresher(&emptied, &intact));
}

static void the_counts_of_a_plain_status_give_a_cautious_estimate(void **state)
{
	struct group_status plain = {.online = true, .voters = 5, .voters_up = 5, .role = RAFT_IS_LEADER};

	(void)state;
	plain.health = health_estimate(&plain);
	assert_int_equal(plain.health.survives, 2);
	plain.voters_up = 4;
	plain.health = health_estimate(&plain);
	assert_true(plain.health.level == HEALTH_WEAK && plain.health.survives == 1);
	plain.joint = true;
	assert_int_equal(health_estimate(&plain).survives, 0);
	plain.voters_up = 2;
	assert_int_equal(health_estimate(&plain).level, HEALTH_DOWN);
}

static void a_group_that_does_not_promote_its_standbys_is_weak(void **state)
{
	struct cluster *c = three_on_disk();
	size_t leader = cluster_leader(c);
	struct group *group = c->node[leader].group;
	struct member other = c->node[2].group->self;

	(void)state;
	/* The leader wrongly takes this life of the member for ended. */
	raft_outlived(group->raft, c->now, &other);
	group_declare_dead(group, c->now, &other.peer);
	cluster_run(c, 10000);
	assert_int_equal(cluster_status(c, leader).health.level, HEALTH_GOOD);
	cluster_run(c, 30000);
	assert_int_equal(cluster_status(c, leader).voters, 1);
	assert_int_equal(cluster_status(c, leader).health.level, HEALTH_WEAK);
	finish(c);
}

static bool is_ready(const struct cluster *c, size_t n)
{
	return group_role_readiness(c->node[n].group) == READINESS_READY;
}

/* Three more nodes are left to start. */
static struct cluster *voters_on_disk(uint8_t voters)
{
	struct cluster *c = memory_new(sizeof *c);

	cluster_init_empty(c, voters + 3u);
	for (size_t n = 0; n < voters + 3u; n++) {
		c->node[n].durable = true;
		c->node[n].expect = voters;
		if (n < voters)
			cluster_start(c, n);
	}
	CLUSTER_UNTIL(c, cluster_status(c, 0).voters_up == voters && is_ready(c, 0), 30000);
	cluster_run(c, HEALTH_PERIOD);
	return c;
}

static void the_next_voter_may_stop_as_soon_as_a_replacement_is_ready(void **state)
{
	struct cluster *c = voters_on_disk(3);

	(void)state;
	for (size_t n = 0; n < 3; n++) {
		cluster_stop(c, n);
		cluster_start(c, n + 3);
		CLUSTER_UNTIL(c, is_ready(c, n + 3), 90000);
		assert_true(group_role(c->node[n + 3].group).is_voter);
		assert_false(cluster_status(c, n + 3).joint);
	}
	cluster_propose(c, 5, "after");
	CLUSTER_UNTIL(c, cluster_is_ok(c, 5, c->last_ticket), 5000);
	finish(c);
}

static void a_spare_standby_is_ready_while_the_group_survives_another_stop(void **state)
{
	(void)state;
	for (uint8_t voters = 3; voters <= 5; voters += 2) {
		struct cluster *c = voters_on_disk(voters);
		size_t spare = voters, observer = spare + 1, newcomer = spare + 2;

		cluster_start(c, spare);
		cluster_run(c, 2 * (msec)HEALTH_PERIOD);
		assert_true(is_ready(c, spare));
		cluster_stop(c, (cluster_leader(c) + 1) % voters);
		c->node[observer].preference = PREFER_OBSERVER;
		cluster_start(c, observer);
		cluster_start(c, newcomer);
		CLUSTER_UNTIL(c, group_role_readiness(c->node[newcomer].group) == READINESS_AWAITS_VOTE, 5000);
		assert_int_equal(is_ready(c, spare), voters == 5);
		assert_true(is_ready(c, observer) && is_ready(c, cluster_leader(c)));
		CLUSTER_UNTIL(c, is_ready(c, spare) && is_ready(c, newcomer), 90000);
		finish(c);
	}
}

/* Each sync ends within HEALTH_PATIENCE, but an entry also waits for the sync before its own. */
static void a_voter_that_the_leader_takes_for_lagging_is_not_ready(void **state)
{
	struct cluster *c = voters_on_disk(3);
	size_t leader = cluster_leader(c), slow = (leader + 1) % 3;
	msec usual = c->node[slow].disk_delay;
	unsigned lagging = 0;

	(void)state;
	c->node[slow].disk_delay = 4000;
	for (int i = 0; i < 100; i++) {
		cluster_propose(c, leader, "write");
		cluster_run(c, 300);
		if (member_at(c, slow, slow).condition != CONDITION_LAGGING)
			continue;
		lagging++;
		assert_int_equal(group_role_readiness(c->node[slow].group), READINESS_BEHIND);
		assert_true(is_ready(c, leader));
	}
	assert_true(lagging > 0);
	c->node[slow].disk_delay = usual;
	CLUSTER_UNTIL(c, is_ready(c, slow), 20000);
	finish(c);
}

/* After a power failure, the leader's connection stays open for a while. */
static void a_replacement_waits_while_the_leader_takes_the_lost_voter_for_lagging(void **state)
{
	struct cluster *c = voters_on_disk(3);
	size_t leader = cluster_leader(c), lost = (leader + 1) % 3;

	(void)state;
	c->node[lost].disk_delay = 1000000;
	cluster_propose(c, leader, "write");
	CLUSTER_UNTIL(c, member_at(c, leader, lost).condition != CONDITION_OK, HEALTH_DELAY_MAX);
	cluster_cut(c, 3, lost, true);
	cluster_start(c, 3);
	CLUSTER_UNTIL(c, c->node[3].group->health.has_verdicts && cluster_status(c, 3).position > 0, 5000);
	assert_true(member_at(c, 3, lost).up);
	assert_false(is_ready(c, 3));
	finish(c);
}

static void a_quick_restart_is_not_a_loss(void **state)
{
	msec impaired_at = MSEC_NEVER;

	(void)state;
	assert_false(condition_observe_loss(&impaired_at, 0, CONDITION_OK));
	/* An idle process polls rarely, so the delay starts at the first impaired observation. */
	assert_false(condition_observe_loss(&impaired_at, 10000, CONDITION_DOWN));
	assert_false(condition_observe_loss(&impaired_at, 12000, CONDITION_PARTITIONED));
	assert_false(condition_observe_loss(&impaired_at, 12500, CONDITION_OK));
	assert_false(condition_observe_loss(&impaired_at, 13000, CONDITION_SILENT));
	assert_false(condition_observe_loss(&impaired_at, 15999, CONDITION_DOWN));
	assert_true(condition_observe_loss(&impaired_at, 16000, CONDITION_DOWN));
	assert_false(condition_observe_loss(&impaired_at, 16500, CONDITION_OK));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_quick_restart_is_not_a_loss),
		cmocka_unit_test(a_group_that_does_not_promote_its_standbys_is_weak),
		cmocka_unit_test(a_full_disk_shows_at_once_and_its_member_is_still_alive),
		cmocka_unit_test(a_restarted_member_lags_until_it_has_replayed_its_log),
		cmocka_unit_test(a_voter_that_answers_but_stores_nothing_lags),
		cmocka_unit_test(followers_that_cannot_reach_each_other_do_not_survive_their_leader),
		cmocka_unit_test(a_path_that_a_voter_relays_does_not_survive_that_voter),
		cmocka_unit_test(a_follower_that_the_leader_does_not_hear_does_not_count_itself),
		cmocka_unit_test(a_slow_disk_and_a_change_of_leader_raise_no_alarm),
		cmocka_unit_test(a_lone_member_reports_its_voters_after_a_restart),
		cmocka_unit_test(a_standby_notices_that_its_leader_has_stepped_down),
		cmocka_unit_test(the_next_voter_may_stop_as_soon_as_a_replacement_is_ready),
		cmocka_unit_test(a_spare_standby_is_ready_while_the_group_survives_another_stop),
		cmocka_unit_test(a_replacement_waits_while_the_leader_takes_the_lost_voter_for_lagging),
		cmocka_unit_test(a_voter_that_the_leader_takes_for_lagging_is_not_ready),
		cmocka_unit_test(a_dead_voter_keeps_its_host_name),
		cmocka_unit_test(damaged_verdicts_are_malformed_and_an_unknown_condition_does_not_count),
		cmocka_unit_test(a_status_without_voters_is_not_fresher_for_its_term),
		cmocka_unit_test(the_counts_of_a_plain_status_give_a_cautious_estimate),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
