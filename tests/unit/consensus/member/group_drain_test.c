/*
 * group_drain_test.c - when a member may give up its vote, and when it may leave.
 */
#include "consensus/member/group_drain.h"
#include "consensus/member/group_role.h"
#include "tests/unit/consensus/member/groups_cluster.h"

#define STANDBY 3

struct scene {
	struct cluster cluster;
	size_t drained;
	bool is_forced;
	bool is_frozen; /* the standby is connected, but receives nothing */
	bool is_full;   /* the drained member takes no more entries */
	msec began_at;
	enum drain_state state;
	unsigned moves; /* how often the member has become an observer */
};

/* Three voters, and a standby if `count` is 4. The member to drain is a follower. */
static struct scene *scene_new(size_t count)
{
	struct scene *s = memory_new(sizeof *s);
	struct cluster *c = &s->cluster;

	cluster_init_empty(c, count);
	for (size_t n = 0; n < count; n++) {
		c->node[n].durable = true;
		c->node[n].expect = 3;
		cluster_start(c, n);
		if (n == 2)
			CLUSTER_UNTIL(c, cluster_has_voters(c, 3), 10000);
	}
	cluster_fill(c, 0, 10);
	cluster_run(c, 1000);
	s->drained = (cluster_leader(c) + 1) % 3;
	s->state = DRAIN_MOVING;
	return s;
}

static void scene_free(struct scene *s)
{
	cluster_fini(&s->cluster);
	memory_free(s);
}

static void step(struct scene *s)
{
	struct cluster *c = &s->cluster;

	for (size_t i = c->letter_first; i < c->letter_count; i++) {
		struct letter *letter = &c->letter[i];

		if ((s->is_frozen && (letter->to == STANDBY || letter->from == STANDBY)) ||
			(s->is_full && letter->to == s->drained && letter->lane == LANE_APPEND))
			letter->bond = 0;
	}
	cluster_step(c);
}

/* Acts as the daemon does, until the drain is done or the span is over. */
static enum drain_state drain(struct scene *s, msec span)
{
	struct cluster *c = &s->cluster;
	struct group *group = c->node[s->drained].group;

	if (s->began_at == 0)
		s->began_at = c->now;
	for (msec start = c->now; c->now < start + span && s->state != DRAIN_DONE; step(s)) {
		enum preference preference;

		if ((c->now - start) % 100 == 0)
			group_drain_probe(group, c->now, s->began_at);
		s->state = group_drain_state(group, c->now, &(struct drain_terms){.is_forced = s->is_forced});
		preference = group_drain_preference(s->state, PREFER_NORMAL);
		if (preference == group_role(group).preference)
			continue;
		s->moves += preference == PREFER_OBSERVER;
		group_role_prefer(group, c->now, preference);
	}
	return s->state;
}

static bool votes(const struct scene *s, size_t n)
{
	return group_role(s->cluster.node[n].group).is_voter;
}

static void a_follower_or_a_leader_hands_its_vote_to_the_standby(void **state)
{
	(void)state;
	for (int leads = 0; leads < 2; leads++) {
		struct scene *s = scene_new(4);

		s->drained = leads ? cluster_leader(&s->cluster) : s->drained;
		assert_int_equal(drain(s, 10000), DRAIN_DONE);
		assert_false(votes(s, s->drained));
		assert_true(votes(s, STANDBY));
		assert_true(cluster_has_voters(&s->cluster, 3));
		cluster_expect_equal(&s->cluster, s->drained, STANDBY);
		scene_free(s);
	}
}

static void only_force_leaves_one_voter(void **state)
{
	struct scene *s = scene_new(3);

	(void)state;
	assert_int_equal(drain(s, 3000), DRAIN_ONE_VOTER);
	assert_int_equal(s->moves, 0);
	s->is_forced = true;
	assert_int_equal(drain(s, 10000), DRAIN_DONE);
	assert_true(cluster_has_voters(&s->cluster, 1));
	assert_false(votes(s, s->drained));
	scene_free(s);
}

static void a_standby_that_has_just_frozen_does_not_count(void **state)
{
	struct scene *s = scene_new(4);
	struct cluster *c = &s->cluster;

	(void)state;
	group_drain_probe(c->node[s->drained].group, c->now, c->now); /* an earlier drain, which it answered */
	cluster_run(c, 10);
	s->is_frozen = true;
	assert_int_equal(drain(s, 1000), DRAIN_UNANSWERED);
	assert_int_equal(drain(s, HEALTH_DELAY_MAX), DRAIN_ONE_VOTER);
	assert_int_equal(s->moves, 0);
	s->is_frozen = false;
	assert_int_equal(drain(s, 10000), DRAIN_DONE);
	scene_free(s);
}

static void a_standby_that_freezes_after_its_answer_prevents_success(void **state)
{
	struct scene *s = scene_new(4);

	(void)state;
	for (int i = 0; i < 10 && s->moves == 0; i++)
		(void)drain(s, 1);
	assert_int_equal(s->moves, 1);
	s->is_frozen = true;
	assert_int_equal(drain(s, 40000), DRAIN_ONE_VOTER);
	assert_true(votes(s, s->drained));
	assert_true(cluster_has_voters(&s->cluster, 3));
	scene_free(s);
}

static void the_vote_returns_if_the_leader_cannot_use_the_standby(void **state)
{
	struct scene *s = scene_new(4);
	struct cluster *c = &s->cluster;

	(void)state;
	cluster_cut(c, cluster_leader(c), STANDBY, true);
	assert_int_not_equal(drain(s, 30000), DRAIN_DONE);
	assert_true(s->moves <= 1);
	assert_true(votes(s, s->drained));
	assert_true(cluster_has_voters(c, 3));
	scene_free(s);
}

static void a_standby_that_is_promoted_late_ends_the_pause(void **state)
{
	struct scene *s = scene_new(4);
	struct cluster *c = &s->cluster;
	size_t leader = cluster_leader(c);

	(void)state;
	cluster_cut(c, leader, STANDBY, true);
	for (int i = 0; i < 10000 && s->moves == 0; i++)
		(void)drain(s, 1);
	CLUSTER_UNTIL(c, !votes(s, s->drained), 10000);
	cluster_run(c, 500);
	group_drain_probe(c->node[s->drained].group, c->now, s->began_at); /* it sees a single voter */
	cluster_cut(c, leader, STANDBY, false);
	CLUSTER_UNTIL(c, cluster_has_voters(c, 3), 30000);
	assert_int_equal(drain(s, 10000), DRAIN_DONE);
	assert_true(votes(s, STANDBY));
	scene_free(s);
}

static void a_leader_with_a_floor_keeps_the_voters_until_it_reaches_the_standby(void **state)
{
	struct scene *s = scene_new(4);
	struct cluster *c = &s->cluster;
	size_t leader = cluster_leader(c);

	(void)state;
	group_role_set_floor(c->node[leader].group, 3);
	cluster_cut(c, leader, STANDBY, true);
	for (int i = 0; i < 50; i++) {
		assert_int_not_equal(drain(s, 100), DRAIN_DONE);
		assert_true(votes(s, s->drained));
	}
	assert_true(s->moves > 0);
	cluster_cut(c, leader, STANDBY, false);
	assert_int_equal(drain(s, 10000), DRAIN_DONE);
	assert_true(votes(s, STANDBY));
	scene_free(s);
}

static void new_voters_that_cannot_reach_each_other_prevent_success(void **state)
{
	struct scene *s = scene_new(4);
	struct cluster *c = &s->cluster;
	size_t other = (s->drained + 1) % 3;

	(void)state;
	cluster_cut(c, other, STANDBY, true);
	assert_int_equal(drain(s, 10000), DRAIN_WEAK_VOTERS);
	cluster_cut(c, other, STANDBY, false);
	assert_int_equal(drain(s, 10000), DRAIN_DONE);
	scene_free(s);
}

static void a_full_disk_that_hides_the_new_voters_makes_no_member_look_silent(void **state)
{
	struct scene *s = scene_new(4);
	struct cluster *c = &s->cluster;
	struct group *group = c->node[s->drained].group;
	struct group_member member;

	(void)state;
	s->is_full = true;
	group_set_disk(group, &(struct group_disk){.is_full = true});
	assert_int_equal(drain(s, 2 * HEALTH_DELAY_MAX), DRAIN_DISK_FULL);
	assert_true(votes(s, STANDBY));
	for (size_t n = 0; group_member_at(group, n, &member); n++)
		assert_int_equal(member.condition, n == s->drained ? CONDITION_DISK_FULL : CONDITION_OK);
	scene_free(s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_follower_or_a_leader_hands_its_vote_to_the_standby),
		cmocka_unit_test(only_force_leaves_one_voter),
		cmocka_unit_test(a_standby_that_has_just_frozen_does_not_count),
		cmocka_unit_test(a_standby_that_freezes_after_its_answer_prevents_success),
		cmocka_unit_test(the_vote_returns_if_the_leader_cannot_use_the_standby),
		cmocka_unit_test(a_standby_that_is_promoted_late_ends_the_pause),
		cmocka_unit_test(a_leader_with_a_floor_keeps_the_voters_until_it_reaches_the_standby),
		cmocka_unit_test(new_voters_that_cannot_reach_each_other_prevent_success),
		cmocka_unit_test(a_full_disk_that_hides_the_new_voters_makes_no_member_look_silent),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
