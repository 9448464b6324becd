/*
 * health_test.c - checks reported health against what a simulated group really survives (invariant I28).
 *
 * Each seed starts a group, injects faults and waits HEALTH_DELAY_MAX. It then takes the greatest number of crashes that any
 * running member claims to survive, stops that many voters, and requires that the group still commits. Before the faults, every
 * member must report good health.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "tests/sim/group_oracle.h"
#include "tests/sim/group_sim.h"

#define SEEDS 150
#define SECOND ((usec)1000000)
#define FOREVER (3600 * SECOND)

enum injected { KILL, POWER_OFF, FREEZE, ISOLATE, CUT_ONE_PATH, CUT_ONE_WAY, FILL_DISK, HANG_DISK, DAMAGE, INJECTED };

struct trial {
	struct world *world;
	struct rng rng;
	size_t places;
};

struct trial_counts {
	unsigned claims;     /* trials in which a crash was claimed to be survivable, and was put to the test */
	unsigned degraded;   /* trials in which no member made that claim */
	unsigned seen[CONDITION_OTHER + 1];
};

static void run_for(struct world *world, usec span)
{
	for (usec until = world->now + span; !world->failed && world->now < until;)
		world_run_until(world, until, UINT64_MAX);
}

static struct group_status status_at(const struct world *world, size_t place)
{
	struct group_status status;

	group_status(world->place[place].group, &status);
	return status;
}

/* Whether the place runs the current version and can be asked. */
static bool answers(const struct world *world, size_t place)
{
	const struct place *member = &world->place[place];

	return member->group && member->paused_until <= world->now;
}

static void begin(struct trial *trial, uint64_t seed)
{
	static const uint8_t sizes[] = {2, 3, 3, 3, 4, 5, 5, 6};
	struct world_options options = {.seed = seed,
		.terms = {.timing = seed % 3 == 0 ? raft_timing_lan : raft_timing_default,
			.voters_cap = 5,
			.voters_min = 3,
			.copies_min = 1},
		.latency_min = 200,
		.latency_mean = seed % 5 == 0 ? 40000 : 2000,
		.idle = 60 * SECOND,
		.disk_mean = seed % 7 == 0 ? 30000 : 2000,
		.clients = 3,
		.keys = 5,
		.think = 400000,
		.compact_entries = seed % 2 == 0 ? 20 : 0,
		.history_max = 16000,
		.state = "cells"};

	rng_init(&trial->rng, seed);
	trial->places = options.places = options.expect = sizes[rng_below(&trial->rng, sizeof sizes)];
	for (size_t i = 0; i < options.places; i++) {
		options.durable[i] = seed % 8 != 0;
		options.host[i] = 1;
	}
	trial->world = world_new(&options);
	for (size_t i = 0; i < options.places; i++)
		world_start(trial->world, i);
}

static void expect_good(struct world *world, usec span)
{
	for (usec until = world->now + span; !world->failed && world->now < until; run_for(world, SECOND / 4))
		for (size_t i = 0; i < world->options.places; i++)
			if (answers(world, i) && status_at(world, i).health.level != HEALTH_GOOD)
				world_fail(world, "I28: false alarm of member %zu", i);
}

static void inject(struct trial *trial)
{
	struct world *world = trial->world;
	size_t place = rng_below(&trial->rng, trial->places);
	size_t other = (place + 1 + rng_below(&trial->rng, trial->places - 1)) % trial->places;
	enum injected fault = (enum injected)rng_below(&trial->rng, INJECTED);

	world_say(world, "fault %d at %zu (%zu)", fault, place, other);
	if (!world->place[place].group)
		return;
	if (fault == KILL || fault == POWER_OFF) {
		world_crash(world, place, fault == POWER_OFF);
	} else if (fault == FREEZE) {
		world->place[place].paused_until = world->now + FOREVER;
	} else if (fault == FILL_DISK || fault == HANG_DISK) {
		world->place[place].disk.is_stuck = true;
		world->place[place].disk.is_full = fault == FILL_DISK;
	} else if (fault == DAMAGE && world_may_destroy(world, place)) {
		world_crash(world, place, false);
		world_wipe(world, place);
		world_start(world, place);
	}
	for (size_t i = 0; i < trial->places; i++) {
		if (fault == ISOLATE || (i == other && (fault == CUT_ONE_PATH || fault == CUT_ONE_WAY)))
			net_cut(world, place, i, true);
		if (fault == ISOLATE || (i == other && fault == CUT_ONE_PATH))
			net_cut(world, i, place, true);
	}
}

/* Returns the place of the member that claims the most. */
static size_t boldest(const struct world *world, struct trial_counts *counts)
{
	size_t best = world->options.places;
	struct group_member member;

	for (size_t i = 0; i < world->options.places; i++) {
		if (!answers(world, i))
			continue;
		if (best == world->options.places ||
			status_at(world, i).health.survives > status_at(world, best).health.survives)
			best = i;
		for (size_t n = 0; group_member_at(world->place[i].group, n, &member); n++)
			counts->seen[member.condition]++;
	}
	return best;
}

/* Stops voters that the member counts as up, because stopping the others would prove less. The leader is stopped most often. */
static void stop_voters(struct trial *trial, size_t witness, size_t count)
{
	struct world *world = trial->world;
	size_t up[GROUP_PLACES_MAX] = {0}, ups = 0, leader = world_leader(world);
	struct group_member member;

	for (size_t n = 0; group_member_at(world->place[witness].group, n, &member); n++)
		if (member.voter && member.condition == CONDITION_OK)
			up[ups++] = world_place_of(world, &member.member.peer);
	assert_true(ups > count);
	for (; count > 0; count--) {
		size_t at = rng_below(&trial->rng, ups);

		for (size_t i = 0; i < ups && world->options.seed % 3 != 1; i++)
			at = up[i] == leader ? i : at;
		world_crash(world, up[at], false);
		up[at] = up[--ups];
	}
}

static uint64_t greatest(const struct world *world, uint64_t (*index_of)(const struct raft *raft))
{
	uint64_t most = 0;

	for (size_t i = 0; i < world->options.places; i++)
		if (world->place[i].group && index_of(group_raft(world->place[i].group)) > most)
			most = index_of(group_raft(world->place[i].group));
	return most;
}

static void expect_progress(struct world *world, unsigned claimed)
{
	uint64_t last = greatest(world, raft_last);

	clients_hold(world->clients, false);
	for (int second = 0; second < 30 && !world->failed; second++) {
		if (greatest(world, raft_commit) > last)
			return;
		run_for(world, SECOND);
	}
	world_fail(world, "I28: the group was reported to survive %u crashes, and did not", claimed);
}

static bool awaits_failed_write(const struct world *world)
{
	for (size_t i = 0; i < world->options.places; i++)
		if (world->place[i].disk.is_stuck && world->options.durable[i] && world->place[i].group &&
			world->place[i].disk.requests == 0 && world->place[i].paused_until <= world->now)
			return true;
	return false;
}

static void run_trial(struct trial *trial, struct trial_counts *counts)
{
	struct world *world = trial->world;
	size_t witness;
	unsigned claimed;

	run_for(world, 8 * SECOND);
	clients_hold(world->clients, world->options.seed % 2 == 1);
	expect_good(world, 8 * SECOND);
	for (uint64_t faults = 1 + rng_below(&trial->rng, trial->places > 4 ? 3 : 1); faults > 0; faults--)
		inject(trial);
	/* A disk fault counts from the first write that fails. */
	if (awaits_failed_write(world))
		clients_hold(world->clients, false);
	for (int step = 0; step < 200 && awaits_failed_write(world); step++)
		run_for(world, SECOND / 10);
	run_for(world, HEALTH_DELAY_MAX * (usec)1000);
	witness = boldest(world, counts);
	claimed = witness < trial->places ? status_at(world, witness).health.survives : 0;
	counts->claims += claimed > 0;
	counts->degraded += claimed == 0;
	if (claimed == 0 || world->failed)
		return;
	stop_voters(trial, witness, claimed);
	expect_progress(world, claimed);
}

static void a_group_survives_as_many_crashes_as_any_member_reports(void **state)
{
	struct trial_counts counts = {.claims = 0};

	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct trial trial;

		begin(&trial, seed);
		run_trial(&trial, &counts);
		if (trial.world->failed) {
			printf("FAILED seed %llu: %s\n", (unsigned long long)seed, trial.world->failure);
			fail();
		}
		world_free(trial.world);
	}
	assert_true(counts.claims >= SEEDS / 5 && counts.degraded >= SEEDS / 5);
	for (size_t condition = CONDITION_OK; condition < CONDITION_OTHER; condition++)
		assert_true(counts.seen[condition] > 0);
}

/* Starts the next world of three durable members. It freezes a follower for 15 s, and removes it. Returns the leader. */
static size_t remove_frozen_voter(struct trial *trial, uint64_t *seed, size_t *frozen)
{
	struct world *world;
	size_t leader;

	for (begin(trial, ++*seed); trial->places != 3 || !trial->world->options.durable[0]; begin(trial, ++*seed))
		world_free(trial->world);
	world = trial->world;
	run_for(world, 15 * SECOND);
	leader = world_leader(world);
	assert_true(leader < 3);
	*frozen = (leader + 1) % 3;
	world->place[*frozen].paused_until = world->now + 15 * SECOND;
	run_for(world, 8 * SECOND);
	oracle_left(world->oracle);
	group_declare_dead(world->place[leader].group, world_clock(world, leader), &world->place[*frozen].peer);
	world_turn(world, leader);
	run_for(world, 6 * SECOND);
	assert_int_equal(status_at(world, leader).voters, 1);
	return leader;
}

static void a_frozen_voter_that_was_removed_votes_again_when_it_returns(void **state)
{
	uint64_t seed = 0;

	(void)state;
	for (unsigned round = 0; round < 4; round++) {
		struct trial trial;
		size_t frozen, leader = remove_frozen_voter(&trial, &seed, &frozen);

		run_for(trial.world, 20 * SECOND);
		assert_string_equal(trial.world->failure, "");
		assert_int_equal(status_at(trial.world, leader).voters, 3);
		world_free(trial.world);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_frozen_voter_that_was_removed_votes_again_when_it_returns),
		cmocka_unit_test(a_group_survives_as_many_crashes_as_any_member_reports)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
