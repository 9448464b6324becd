/*
 * raft_pair_test.c - two voters and an arbiter: either one survives the other, never both (raft_pair.c).
 */
#include "cluster.h"

static struct cluster *arbitrated;   /* whose arbiter is asked: there is one cluster at a time */

static bool claim(const struct arbiter *arbiter, const struct id *pair, const struct member *claimant, struct member *survivor)
{
	struct cluster *c = arbitrated;

	assert_ptr_equal(arbiter, &c->arbiter);
	if (!id_equal(&c->pair, pair)) {
		c->pair = *pair;
		c->claimant = *claimant;
		c->claims++;
	}
	*survivor = c->claimant;
	return true;
}

static bool say_nothing(const struct arbiter *arbiter, const struct id *pair, const struct member *claimant, struct member *survivor)
{
	(void)survivor;
	(void)arbiter;
	(void)pair;
	(void)claimant;
	return false;
}

static struct cluster *on_one_host(size_t count)
{
	struct cluster *c = memory_new(sizeof(*c));

	cluster_init(c, 0);
	arbitrated = c;
	c->arbiter = (struct arbiter){7, claim};
	c->options.arbiter = &c->arbiter;
	c->count = count;
	for (size_t i = 0; i < count; i++)
		c->node[i].self = (struct member){cluster_id(i), i + 1};
	for (size_t i = 0; i < count; i++)
		cluster_start(c, i, false);
	cluster_begin(c, 1);
	return c;
}

static uint64_t pair_number(const struct cluster *c, size_t at)
{
	return raft_config_committed(c->node[at].raft)->incoming.pair;
}

static struct cluster *two(void)
{
	struct cluster *c = on_one_host(2);

	cluster_run(c, 1500);
	assert_int_equal(cluster_voter_count(c, 0), 2);
	assert_int_not_equal(pair_number(c, 0), 0);
	assert_int_equal(pair_number(c, 0), pair_number(c, 1));
	assert_int_equal(c->claims, 0);
	return c;
}

static void either_one_survives_the_other(void **state)
{
	(void)state;
	for (size_t dead = 0; dead < 2; dead++) {
		for (int closed = 0; closed < 2; closed++) {
			struct cluster *c = two();
			msec then = c->now;

			cluster_write(c, "a");
			cluster_crash(c, dead, closed);
			cluster_write(c, "b");
			assert_int_equal(cluster_leader(c), 1 - dead);
			assert_true(c->now - then < (closed ? 500 : 8000));
			cluster_run(c, 2000);
			assert_int_equal(cluster_voter_count(c, 1 - dead), 1);
			assert_int_equal(c->claims, 1);
			cluster_free(c);
		}
	}
}

static void of_two_that_are_cut_off_one_goes_on_and_they_become_a_pair_again(void **state)
{
	struct cluster *c = two();
	uint64_t former = pair_number(c, 0), commit;
	size_t winner, loser;

	(void)state;
	c->cut[0][1] = c->cut[1][0] = true;
	cluster_run(c, 10000);
	assert_int_equal(c->claims, 1);
	winner = cluster_number(&c->claimant.peer);
	loser = 1 - winner;
	commit = raft_commit(c->node[loser].raft);
	cluster_write(c, "a");
	cluster_run(c, 10000);
	assert_int_equal(raft_commit(c->node[loser].raft), commit);
	assert_false(raft_is_operational(c->node[loser].raft));

	c->cut[0][1] = c->cut[1][0] = false;
	cluster_run(c, 10000);
	assert_int_equal(raft_commit(c->node[loser].raft), raft_commit(c->node[winner].raft));
	assert_int_equal(cluster_voter_count(c, winner), 2);
	assert_int_not_equal(pair_number(c, winner), former);
	/* Now it is the other one's turn to survive. */
	cluster_crash(c, winner, true);
	cluster_write(c, "b");
	assert_int_equal(cluster_leader(c), loser);
	cluster_free(c);
}

static void who_was_outlasted_never_goes_on_alone(void **state)
{
	struct cluster *c = two();
	size_t winner;

	(void)state;
	c->cut[0][1] = c->cut[1][0] = true;
	cluster_run(c, 10000);
	winner = cluster_number(&c->claimant.peer);
	cluster_write(c, "a");
	cluster_crash(c, winner, true);
	cluster_run(c, 60000);
	assert_int_equal(cluster_leader(c), NOBODY);
	assert_int_equal(c->claims, 1);
	assert_true(member_equal(&c->node[winner].self, raft_pair_survivor(c->node[1 - winner].raft,
		&raft_config_effective(c->node[1 - winner].raft)->incoming)));
	cluster_free(c);
}

static void without_an_answer_nobody_goes_on(void **state)
{
	struct cluster *c = two();

	(void)state;
	c->arbiter.claim = say_nothing;
	cluster_crash(c, 0, true);
	cluster_run(c, 60000);
	assert_int_equal(cluster_leader(c), NOBODY);
	c->arbiter.claim = claim;
	cluster_write(c, "a");
	cluster_free(c);
}

static void members_that_ask_different_arbiters_are_no_pair(void **state)
{
	struct cluster *c = on_one_host(2);

	(void)state;
	raft_peer_up(c->node[0].raft, c->now, &(struct raft_peer){.member = c->node[1].self, .arbiter = 8});
	cluster_run(c, 10000);
	assert_int_equal(cluster_voter_count(c, 0), 1);
	cluster_free(c);
}

/* One after the other, down to the last: those that are left are made voters that bear the next crash. */
static void all_but_the_last_may_die_one_by_one(void **state)
{
	struct cluster *c = on_one_host(5);

	(void)state;
	cluster_run(c, 40000);
	assert_int_equal(cluster_voter_count(c, cluster_leader(c)), 5);
	for (size_t left = 5; left > 1; left--) {
		cluster_write(c, "a");
		cluster_crash(c, cluster_leader(c), left % 2 == 0);
		cluster_write(c, "b");
		cluster_run(c, 60000);
	}
	assert_int_equal(cluster_voter_count(c, cluster_leader(c)), 1);
	cluster_free(c);
}

static void a_pair_grows_to_three(void **state)
{
	struct cluster *c = on_one_host(3);

	(void)state;
	cluster_run(c, 10000);
	assert_int_equal(cluster_voter_count(c, cluster_leader(c)), 3);
	assert_int_equal(pair_number(c, 0), 0);
	cluster_free(c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(either_one_survives_the_other),
		cmocka_unit_test(of_two_that_are_cut_off_one_goes_on_and_they_become_a_pair_again),
		cmocka_unit_test(who_was_outlasted_never_goes_on_alone),
		cmocka_unit_test(without_an_answer_nobody_goes_on),
		cmocka_unit_test(members_that_ask_different_arbiters_are_no_pair),
		cmocka_unit_test(all_but_the_last_may_die_one_by_one),
		cmocka_unit_test(a_pair_grows_to_three),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
