/*
 * How groups meet another history of themselves, and lose members.
 */
#include "groups_cluster.h"
#include "consensus/lineage/lineage.h"

static void empty_histories_become_one_silently(void **unused)
{
	struct cluster c;
	uint64_t ticket;

	(void)unused;
	cluster_init_empty(&c, 3);
	for (size_t a = 0; a < 3; a++) {
		for (size_t b = 0; b < 3; b++)
			c.cut[a][b] = a != b;
	}
	for (size_t n = 0; n < 3; n++)
		cluster_start(&c, n);
	for (size_t n = 0; n < 3; n++)
		CLUSTER_UNTIL(&c, raft_is_operational(group_raft(c.node[n].group)), 5000);
	for (size_t n = 0; n < 3; n++)
		cluster_isolate(&c, n, false);
	CLUSTER_UNTIL(&c, cluster_has_voters(&c, 3), 10000);
	ticket = cluster_propose(&c, 0, "together");
	CLUSTER_UNTIL(&c, cluster_is_ok(&c, 0, ticket), 2000);
	for (size_t n = 0; n < 3; n++)
		assert_int_equal(c.node[n].facts[GROUP_DISSOLVED] + c.node[n].facts[GROUP_SPLIT], 0);
	cluster_fini(&c);
}

/* Starts all members of a group that has no veto, as the lock group. group_conflict_test.c tests the veto. */
static void cluster_start_merging(struct cluster *c)
{
	for (size_t n = 0; n < c->count; n++) {
		c->node[n].always_merges = true;
		cluster_start(c, n);
	}
}

/* One member and two, with histories of their own, that meet. */
static void split(struct cluster *c, size_t commands_0, size_t commands_1)
{
	cluster_init_empty(c, 3);
	c->cut[0][1] = c->cut[1][0] = c->cut[0][2] = c->cut[2][0] = true;
	for (size_t n = 0; n < 3; n++)
		cluster_start(c, n);
	CLUSTER_UNTIL(c, raft_is_operational(group_raft(c->node[0].group)), 5000);
	CLUSTER_UNTIL(c, c->node[1].facts[GROUP_ONLINE] == 1 && c->node[2].facts[GROUP_ONLINE] == 1, 5000);
	cluster_fill(c, 0, commands_0);
	cluster_fill(c, 1, commands_1);
	cluster_isolate(c, 0, false);
}

static void the_shorter_history_in_memory_gives_way(void **unused)
{
	struct cluster c;
	uint64_t ticket;

	(void)unused;
	split(&c, 10, 20);
	CLUSTER_UNTIL(&c, c.node[0].facts[GROUP_DISSOLVED] == 1, 5000);
	assert_int_equal(c.node[0].last[GROUP_DISSOLVED].position, 10);
	assert_int_equal(c.node[0].facts[GROUP_SPLIT], 1);
	CLUSTER_UNTIL(&c, cluster_has_voters(&c, 3), 10000);
	ticket = cluster_propose(&c, 0, "together");
	CLUSTER_UNTIL(&c, cluster_is_ok(&c, 0, ticket), 2000);
	assert_int_equal(c.node[0].result[ticket].position, 21);
	cluster_run(&c, 100);
	cluster_expect_equal(&c, 0, 1);
	cluster_expect_equal(&c, 0, 2);
	assert_int_equal(c.node[1].facts[GROUP_DISSOLVED], 0);
	cluster_fini(&c);
}

static void all_members_of_the_loser_follow(void **unused)
{
	struct cluster c;

	(void)unused;
	split(&c, 30, 5);
	for (size_t n = 1; n < 3; n++)
		CLUSTER_UNTIL(&c, c.node[n].facts[GROUP_DISSOLVED] == 1, 5000);
	CLUSTER_UNTIL(&c, cluster_has_voters(&c, 3), 10000);
	cluster_run(&c, 100);
	cluster_expect_equal(&c, 0, 1);
	cluster_expect_equal(&c, 0, 2);
	assert_int_equal(cluster_status(&c, 1).position, 30);
	cluster_fini(&c);
}

/* Three members of one history with a log that is cut, of which the last one lags; and one of another, longer history. */
static void split_with_a_laggard(struct cluster *c)
{
	cluster_init_empty(c, 4);
	for (size_t n = 0; n < 3; n++) {
		c->cut[3][n] = c->cut[n][3] = true;
		c->node[n].durable = true;
		c->node[n].compact_entries = 50;
	}
	cluster_start_merging(c);
	CLUSTER_UNTIL(c, cluster_status(c, 3).online, 5000);
	cluster_fill(c, 3, 400);
	cluster_isolate(c, 3, true);
	CLUSTER_UNTIL(c, c->node[0].facts[GROUP_ONLINE] > 0 && cluster_status(c, 0).voters == 3, 20000);
	cluster_fill(c, 0, 5);
	CLUSTER_UNTIL(c, cluster_status(c, 2).position == 5, 1000);
	cluster_isolate(c, 2, true);
	for (size_t i = 0; i < 200; i++) {
		cluster_propose(c, 0, "meanwhile");
		cluster_run(c, 3);
	}
	assert_true(cluster_status(c, 0).log_first > cluster_status(c, 2).log_last + 1);
}

/* Its state is empty, but its owner has seen commands: positions begin anew, and it has to be told. */
static void who_is_being_filled_is_told_of_the_end_too(void **unused)
{
	struct cluster c;

	(void)unused;
	split_with_a_laggard(&c);
	cluster_cut(&c, 0, 2, false);
	cluster_cut(&c, 1, 2, false);
	CLUSTER_UNTIL(&c, cluster_status(&c, 2).position == 0, 10000);
	cluster_isolate(&c, 2, true);      /* before it has the snapshot */
	assert_int_equal(c.node[2].facts[GROUP_RESTORED], 0);
	cluster_cut(&c, 0, 3, false);
	cluster_cut(&c, 1, 3, false);
	for (size_t n = 0; n < 2; n++)
		CLUSTER_UNTIL(&c, c.node[n].facts[GROUP_DISSOLVED] == 1, 10000);
	cluster_isolate(&c, 2, false);
	CLUSTER_UNTIL(&c, cluster_status(&c, 2).position == 400, 10000);
	assert_int_equal(c.node[2].facts[GROUP_DISSOLVED], 1);
	assert_int_equal(c.node[2].last[GROUP_DISSOLVED].position, 0);
	assert_int_equal(c.node[2].facts[GROUP_ARCHIVE], 0);
	cluster_fini(&c);
}

/* Its disk came back as it was some time ago: it begins anew, and so do the positions that its owner hears of. */
static void who_has_an_old_copy_tells_that_it_begins_anew(void **unused)
{
	struct cluster c;
	struct disk *disk;

	(void)unused;
	cluster_init_empty(&c, 3);
	for (size_t n = 0; n < 3; n++) {
		c.node[n].durable = true;
		c.node[n].compact_entries = n == 2 ? 50 : 0;   /* the others have the log from its beginning */
		cluster_start(&c, n);
	}
	CLUSTER_UNTIL(&c, cluster_has_voters(&c, 3), 20000);
	for (int tries = 0; cluster_leader(&c) == 2 && tries < 5; tries++) {
		group_transfer(c.node[2].group, c.now);
		cluster_run(&c, 1500);
	}
	assert_true(cluster_leader(&c) < 2);          /* who leads on remembers what the others acknowledged */
	for (size_t i = 0; i < 200; i++) {
		cluster_propose(&c, 0, "one of many");
		cluster_run(&c, 3);
	}
	cluster_run(&c, 1000);
	disk = &c.node[2].disk;
	assert_true(disk->meta.position > 0);
	assert_true(disk->entry[disk->count - 1].head.index > disk->meta.index + 1);
	cluster_stop(&c, 2);
	while (disk->entry[disk->count - 1].head.index > disk->meta.index)
		blob_drop(disk->entry[--disk->count].payload);
	cluster_start(&c, 2);
	c.node[2].applied = cluster_status(&c, 2).position;
	assert_true(c.node[2].applied > 0);
	CLUSTER_UNTIL(&c, cluster_status(&c, 2).position == cluster_status(&c, 0).position, 10000);
	assert_int_equal(c.node[2].facts[GROUP_DIVERGED], 1);
	cluster_fini(&c);
}

static void a_member_that_was_away_hears_that_its_history_is_over(void **unused)
{
	struct cluster c;

	(void)unused;
	cluster_init_empty(&c, 4);
	for (size_t n = 1; n < 4; n++)
		c.cut[0][n] = c.cut[n][0] = true;
	cluster_start_merging(&c);
	CLUSTER_UNTIL(&c, raft_is_operational(group_raft(c.node[0].group)), 5000);
	for (size_t n = 1; n < 4; n++)
		CLUSTER_UNTIL(&c, c.node[n].facts[GROUP_ONLINE] == 1, 5000);
	cluster_fill(&c, 0, 30);
	cluster_fill(&c, 1, 5);
	CLUSTER_UNTIL(&c, cluster_status(&c, 3).position == 5, 100);
	cluster_isolate(&c, 3, true);
	cluster_isolate(&c, 0, false);
	cluster_cut(&c, 0, 3, true);
	for (size_t n = 1; n < 3; n++)
		CLUSTER_UNTIL(&c, c.node[n].facts[GROUP_DISSOLVED] == 1, 10000);
	cluster_isolate(&c, 3, false);
	CLUSTER_UNTIL(&c, c.node[3].facts[GROUP_DISSOLVED] == 1, 5000);
	CLUSTER_UNTIL(&c, cluster_status(&c, 3).position == 30, 5000);
	cluster_fini(&c);
}

static void a_silent_winner_lets_the_other_go_on(void **unused)
{
	struct cluster c;
	uint64_t ticket;

	(void)unused;
	split(&c, 10, 20);
	CLUSTER_UNTIL(&c, cluster_status(&c, 0).frozen, 5000);
	cluster_isolate(&c, 0, true);
	CLUSTER_UNTIL(&c, !cluster_status(&c, 0).frozen, 6000);
	ticket = cluster_propose(&c, 0, "goes on");
	CLUSTER_UNTIL(&c, cluster_is_ok(&c, 0, ticket), 1000);
	assert_int_equal(c.node[0].result[ticket].position, 11);
	assert_int_equal(c.node[0].facts[GROUP_DISSOLVED], 0);
	cluster_fini(&c);
}

/* What stands behind a FREEZE is not carried out, and has to come again when the freeze is over. */
static void what_was_frozen_in_the_log_is_done_after_the_thaw(void **unused)
{
	struct cluster c;
	uint64_t ticket, last;

	(void)unused;
	cluster_init_empty(&c, 2);
	c.cut[0][1] = c.cut[1][0] = true;
	c.node[0].durable = true;
	cluster_start_merging(&c);
	for (size_t n = 0; n < 2; n++)
		CLUSTER_UNTIL(&c, raft_is_operational(group_raft(c.node[n].group)), 5000);
	cluster_fill(&c, 0, 10);
	cluster_fill(&c, 1, 20);
	c.node[0].disk_delay = 100;   /* so long stands the FREEZE in the log, and nobody knows of it */
	last = cluster_status(&c, 0).log_last;
	cluster_cut(&c, 0, 1, false);
	CLUSTER_UNTIL(&c, cluster_status(&c, 0).log_last > last, 5000);
	cluster_cut(&c, 0, 1, true);
	assert_false(cluster_status(&c, 0).frozen);
	ticket = cluster_propose(&c, 0, "behind it");
	cluster_run(&c, 1);
	assert_int_equal(cluster_status(&c, 0).log_last, last + 2);
	CLUSTER_UNTIL(&c, cluster_status(&c, 0).frozen, 1000);
	CLUSTER_UNTIL(&c, !cluster_status(&c, 0).frozen, LINEAGE_STATEMENT_TTL + 1000);
	CLUSTER_UNTIL(&c, cluster_is_ok(&c, 0, ticket), 2000);
	assert_int_equal(cluster_times(&c, 0, "behind it"), 1);
	cluster_fini(&c);
}

/* The last command of a history and its end are committed by one write. */
static void lose_in_the_turn_of_a_result(bool external)
{
	struct cluster c;
	uint64_t first, second, last;
	struct id ours;

	cluster_init_empty(&c, 2);
	c.external = external;
	c.cut[0][1] = c.cut[1][0] = true;
	c.node[0].durable = true;
	cluster_start_merging(&c);
	for (size_t n = 0; n < 2; n++)
		CLUSTER_UNTIL(&c, raft_is_operational(group_raft(c.node[n].group)), 5000);
	cluster_fill(&c, 1, 20);
	ours = cluster_status(&c, 0).lineage;
	last = cluster_status(&c, 0).log_last;
	c.node[0].disk_delay = 100;
	first = cluster_propose(&c, 0, "first");
	CLUSTER_UNTIL(&c, cluster_status(&c, 0).log_last == last + 1, 100);
	c.node[0].disk_delay = 1000;   /* of what comes now */
	CLUSTER_UNTIL(&c, cluster_status(&c, 0).log_last == last + 2, 3000);   /* behind the beginning of its session */
	second = cluster_propose(&c, 0, "second");
	cluster_cut(&c, 0, 1, false);
	CLUSTER_UNTIL(&c, cluster_status(&c, 0).log_last == last + 4, 900);    /* and the decision to give way */
	CLUSTER_UNTIL(&c, c.node[0].result[second].answers == 1, 3000);
	assert_int_equal(c.node[0].result[first].reason, OK);
	assert_int_equal(c.node[0].result[second].reason, OK);
	assert_int_equal(c.node[0].result[second].position, 2);
	assert_true(id_equal(&c.node[0].result[second].lineage, &ours));
	assert_int_equal(c.node[0].facts[GROUP_DISSOLVED], 1);
	assert_int_equal(c.node[0].last[GROUP_DISSOLVED].position, 2);
	/* The owner of an external group answers for itself, and hears of the end first. */
	if (!external)
		assert_int_equal(c.node[0].result[second].dissolved, 0);
	cluster_fini(&c);
}

static void a_result_belongs_to_the_history_that_it_was_told_of(void **unused)
{
	(void)unused;
	lose_in_the_turn_of_a_result(false);
	lose_in_the_turn_of_a_result(true);
}

/* Without a veto, an empty history is dissolved without a FREEZE. Commands that are already in its log then make it stay. */
static void a_history_that_outgrew_the_other_before_its_dissolve_stays(void **unused)
{
	struct cluster c;
	uint64_t last;

	(void)unused;
	cluster_init_empty(&c, 2);
	c.cut[0][1] = c.cut[1][0] = true;
	c.node[0].durable = true;
	cluster_start_merging(&c);
	for (size_t n = 0; n < 2; n++)
		CLUSTER_UNTIL(&c, raft_is_operational(group_raft(c.node[n].group)), 5000);
	cluster_fill(&c, 1, 1);
	last = cluster_status(&c, 0).log_last;
	c.node[0].disk_delay = 200;
	for (int i = 0; i < 3; i++)
		cluster_propose(&c, 0, "not committed yet");
	CLUSTER_UNTIL(&c, cluster_status(&c, 0).log_last == last + 2, 1000);   /* its session, and the commands */
	cluster_cut(&c, 0, 1, false);
	CLUSTER_UNTIL(&c, cluster_status(&c, 0).log_last == last + 3, 150);
	assert_int_equal(raft_entry(group_raft(c.node[0].group), last + 3)->head.kind, ENTRY_DISSOLVE);
	CLUSTER_UNTIL(&c, c.node[1].facts[GROUP_DISSOLVED] == 1, 5000);
	cluster_run(&c, 1000);
	assert_int_equal(c.node[0].facts[GROUP_DISSOLVED], 0);
	cluster_fini(&c);
}

static void who_leaves_is_out_and_the_rest_goes_on(void **unused)
{
	struct cluster c;
	uint64_t ticket;
	size_t leader, next;

	(void)unused;
	cluster_init(&c, 4);
	CLUSTER_UNTIL(&c, cluster_has_voters(&c, 3), 20000);
	leader = cluster_leader(&c);
	next = (leader + 1) % 4;
	group_leave(c.node[leader].group, c.now);
	CLUSTER_UNTIL(&c, c.node[leader].facts[GROUP_LEFT] == 1, 4900);
	cluster_stop(&c, leader);
	ticket = cluster_propose(&c, next, "after");
	CLUSTER_UNTIL(&c, cluster_is_ok(&c, next, ticket), 2000);
	CLUSTER_UNTIL(&c, cluster_has_voters(&c, 3), 20000);
	cluster_fini(&c);
}

static void who_is_alone_leaves_at_once(void **unused)
{
	struct cluster c;

	(void)unused;
	cluster_init(&c, 1);
	CLUSTER_UNTIL(&c, cluster_leader(&c) == 0, 5000);
	group_leave(c.node[0].group, c.now);
	cluster_settle(&c);
	assert_int_equal(c.node[0].facts[GROUP_LEFT], 1);
	cluster_fini(&c);
}

static void discard_what_does_not_serve(struct cluster *c)
{
	struct profile history[GROUP_HISTORIES_MAX];

	for (size_t n = 0; n < c->count; n++)
		if (group_histories(c->node[n].group, history) > 1 && history[0].redirects
			&& group_discard(c->node[n].group, c->now, &history[0].lineage) == OK)
			return;
}

/* Random bonds, so that histories begin and meet in all ways; in the end there is one, and nothing vanished silently. */
static void chaos(uint64_t seed)
{
	struct cluster c;
	struct rng rng;
	uint64_t proposed;

	cluster_init_empty(&c, 5);
	rng_init(&rng, seed);
	for (size_t a = 0; a < 5; a++) {
		c.node[a].durable = true;   /* else a majority could forget a history, which nobody can mend */
		c.node[a].disk_delay = 1;
		for (size_t b = 0; b < a; b++)
			c.cut[a][b] = c.cut[b][a] = rng_below(&rng, 3) != 0;
	}
	for (size_t n = 0; n < 5; n++)
		cluster_start(&c, n);
	for (int round = 0; round < 40; round++) {
		size_t a = (size_t)rng_below(&rng, 5), b = (size_t)rng_below(&rng, 5);

		if (a != b)
			cluster_cut(&c, a, b, round < 30 && rng_below(&rng, 3) != 0);
		if (rng_below(&rng, 10) == 0) {
			cluster_stop(&c, a);
			cluster_start(&c, a);
		}
		for (uint64_t i = rng_below(&rng, 20); i > 0; i--) {
			char text[32];

			snprintf(text, sizeof text, "c%llu", (unsigned long long)c.last_ticket + 1);
			cluster_propose(&c, (size_t)rng_below(&rng, 5), text);
		}
		cluster_run(&c, (msec)rng_below(&rng, 1500));
	}
	proposed = c.last_ticket;
	for (size_t n = 0; n < 5; n++)
		cluster_isolate(&c, n, false);
	for (int second = 0; second < 60; second++) {
		discard_what_does_not_serve(&c);
		cluster_run(&c, 1000);
	}
	for (size_t n = 0; n < 5; n++) {
		uint64_t last = cluster_propose(&c, n, "last");

		CLUSTER_UNTIL(&c, cluster_is_ok(&c, n, last), 5000);
	}
	cluster_run(&c, 1000);
	for (size_t n = 1; n < 5; n++)
		cluster_expect_equal(&c, 0, n);
	for (uint64_t ticket = 1; ticket <= proposed; ticket++) {
		size_t n = 0;
		char text[32];

		while (n < 4 && c.node[n].result[ticket].answers == 0)
			n++;
		snprintf(text, sizeof text, "c%llu", (unsigned long long)ticket);
		assert_true(cluster_times(&c, 0, text) <= 1);
		assert_true(c.node[n].result[ticket].answers <= 1);
		if (c.node[n].result[ticket].answers == 1 && c.node[n].result[ticket].reason != OK
			&& c.node[n].result[ticket].reason != ERROR_INDETERMINATE)
			assert_int_equal(cluster_times(&c, 0, text), 0);
	}
	cluster_fini(&c);
}

static void histories_meet_at_random(void **unused)
{
	(void)unused;
	for (uint64_t seed = 1; seed <= 10; seed++)
		chaos(seed);
}

/* Else who asks with the commands' own timeout is told only that there is no answer. */
static void whom_nobody_leads_refuses_within_4_s(void **unused)
{
	struct cluster c;
	uint64_t ticket;

	(void)unused;
	cluster_init_empty(&c, 3);
	c.timing = raft_timing_default;
	for (size_t n = 0; n < 3; n++)
		cluster_start(&c, n);
	CLUSTER_UNTIL(&c, cluster_has_voters(&c, 3), 30000);
	cluster_isolate(&c, 0, true);
	CLUSTER_UNTIL(&c, c.node[0].facts[GROUP_OFFLINE] > 0, 10000);
	ticket = cluster_propose(&c, 0, "never sent");
	cluster_run(&c, 3900);
	assert_int_equal(c.node[0].result[ticket].answers, 0);   /* it could be an election */
	cluster_run(&c, 200);
	assert_int_equal(c.node[0].result[ticket].answers, 1);
	assert_int_equal(c.node[0].result[ticket].reason, ERROR_NOT_LEADER);
	cluster_fini(&c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(empty_histories_become_one_silently),
		cmocka_unit_test(the_shorter_history_in_memory_gives_way),
		cmocka_unit_test(all_members_of_the_loser_follow),
		cmocka_unit_test(who_is_being_filled_is_told_of_the_end_too),
		cmocka_unit_test(who_has_an_old_copy_tells_that_it_begins_anew),
		cmocka_unit_test(a_member_that_was_away_hears_that_its_history_is_over),
		cmocka_unit_test(a_silent_winner_lets_the_other_go_on),
		cmocka_unit_test(what_was_frozen_in_the_log_is_done_after_the_thaw),
		cmocka_unit_test(a_result_belongs_to_the_history_that_it_was_told_of),
		cmocka_unit_test(a_history_that_outgrew_the_other_before_its_dissolve_stays),
		cmocka_unit_test(who_leaves_is_out_and_the_rest_goes_on),
		cmocka_unit_test(who_is_alone_leaves_at_once),
		cmocka_unit_test(histories_meet_at_random),
		cmocka_unit_test(whom_nobody_leads_refuses_within_4_s),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
