/*
 * lock_servers_test.c - locks/lock_server.h and lock_recovery.h in fixed scenarios, on the simulator's network and disks.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "consensus/member/group_role.h"
#include "tests/sim/lock_sim.h"

#define SERVERS 3
#define IGNORED_TICKET (2 * LOCK_SERVER_TICKET)   /* a ticket whose result the simulator drops */
#define TOKEN 900000

static const struct id holder = {{1}}, waiter = {{2}};

static struct world *open_world(void)
{
	struct world_options options = {.seed = 1,
		.places = SERVERS,
		.expect = 1,
		.durable = {true, true, true},
		.terms = {.timing = raft_timing_lan, .voters_cap = 5, .voters_min = 3, .copies_min = 1},
		.latency_min = 100,
		.latency_mean = 500,
		.idle = 2000000,
		.disk_mean = 500,
		.keys = 3,
		.state = "cells",
		.lockers = true};
	struct world *world = world_new(&options);

	world->lockers = lockers_new(world, 3);
	world->lockers->named = 1;
	world->calm = true;
	return world;
}

static void run_for(struct world *world, msec span)
{
	usec until = world->now + span * 1000;

	while (!world->failed && world->now < until)
		world_run_until(world, until, UINT64_MAX);
	assert_string_equal(world->failure, "");
}

static struct group_status status_of(const struct world *world, size_t place)
{
	struct group_status status;

	group_status(world->place[place].group, &status);
	return status;
}

static bool is_permanent(const struct world *world, size_t place)
{
	return lock_server_is_permanent(&world->lockers->server[place].machine);
}

static struct lock_standing standing_of(const struct world *world, size_t place, const char *name)
{
	const struct state *state = group_state(world->place[place].group);
	struct buffer query = {0}, answer = {0};
	struct lock_standing standing;

	lock_query_encode(bytes_of_text(name), &holder, &query);
	assert_int_equal(state->ops->query(state->self, buffer_bytes(&query), &answer), OK);
	assert_int_equal(lock_standing_decode(buffer_bytes(&answer), &standing), OK);
	buffer_fini(&query);
	buffer_fini(&answer);
	return standing;
}

static void propose(struct world *world, size_t place, const struct lock_command *command)
{
	struct buffer encoded = {0};

	lock_command_encode(command, &encoded);
	group_propose(world->place[place].group, world_clock(world, place), IGNORED_TICKET + world->events,
		buffer_bytes(&encoded));
	buffer_fini(&encoded);
	world_turn(world, place);
	run_for(world, 50);
}

static void acquire_lock(struct world *world, size_t place, const char *name, uint64_t grace)
{
	propose(world, place,
		&(struct lock_command){.verb = LOCK_ACQUIRE,
			.name = bytes_of_text(name),
			.owner = holder,
			.token_min = TOKEN,
			.grace = grace});
	assert_true(standing_of(world, place, name).held);
}

/* Server 0 bootstraps, and then 1 and 2 join. */
static struct world *open_with_visitors(void)
{
	struct world *world = open_world();

	world_start(world, 0);
	run_for(world, 7000);
	world_start(world, 1);
	world_start(world, 2);
	run_for(world, 5000);
	assert_int_equal(status_of(world, 0).voters, 3);
	return world;
}

static void stop(struct world *world, size_t place)
{
	lock_servers_stop(world->lockers, place, false);
	run_for(world, LOCK_SERVER_LEAVE_MAX + 1);
	assert_null(world->place[place].group);
}

static void visitors_leave_when_they_stop(void **unused)
{
	struct world *world = open_with_visitors();

	(void)unused;
	assert_true(is_permanent(world, 0));
	assert_int_equal(group_role(world->place[1].group).preference, PREFER_RELUCTANT);
	stop(world, 1);
	stop(world, 2);
	assert_int_equal(status_of(world, 0).voters, 1);
	acquire_lock(world, 0, "a", 0);
	world_start(world, 1);
	assert_true(world->lockers->server[1].machine.record.has_left);
	world_free(world);
}

static void a_named_server_stays_permanent_and_keeps_its_vote(void **unused)
{
	struct world *world = open_with_visitors();

	(void)unused;
	world->lockers->server[2].names = 1 << 1;
	run_for(world, 1000);
	world->lockers->server[2].names = 0;
	for (int restarts = 0; restarts < 2; restarts++) {
		stop(world, 1);
		assert_int_equal(status_of(world, 0).voters, 3);
		world_start(world, 1);
		run_for(world, 1000);
		assert_int_equal(group_role(world->place[1].group).preference, PREFER_NORMAL);
	}
	lock_servers_stop(world->lockers, 1, true);
	run_for(world, 1000);
	assert_int_equal(status_of(world, 0).voters, 1);
	world_free(world);
}

static void recovery_waits_for_the_longest_known_grace(void **unused)
{
	struct world *world = open_with_visitors();
	struct lock_command acquire = {.verb = LOCK_ACQUIRE, .name = bytes_of_text("a"), .owner = waiter, .token_min = 1};

	(void)unused;
	acquire_lock(world, 0, "a", 20000);
	acquire_lock(world, 0, "endless", (uint64_t)MSEC_NEVER);
	for (size_t place = 0; place < SERVERS; place++)
		world_crash(world, place, true);
	assert_int_equal(lock_servers_recover(world->lockers, 0), 20000);
	world_start(world, 0);
	run_for(world, 1000);
	world_crash(world, 0, true);   /* the pause starts again */
	world_start(world, 0);
	run_for(world, LOCK_EXPIRY + 20000);
	propose(world, 0, &acquire);
	assert_false(standing_of(world, 0, "a").held);
	run_for(world, 2000);
	propose(world, 0, &acquire);
	assert_true(standing_of(world, 0, "a").held);
	assert_true(standing_of(world, 0, "a").token > TOKEN + 1);
	assert_true(standing_of(world, 0, "endless").wait >= LOCK_ENDLESS);
	world_free(world);
}

/* Servers 0 and 1 each have a history, and that of 0 has more commands. */
static struct world *open_apart(void)
{
	struct world *world = open_world();

	net_cut(world, 0, 1, true);
	net_cut(world, 1, 0, true);
	world_start(world, 0);
	world_start(world, 1);
	run_for(world, 15000);
	for (int i = 0; i < 10; i++)
		propose(world, 0, &(struct lock_command){.verb = LOCK_OPEN});
	assert_true(is_permanent(world, 1));
	return world;
}

static bool is_trusted(const struct world *world, size_t asked, size_t named)
{
	return lock_link_judge(world->lockers, asked, UINT64_C(1) << named, false) != LOCK_NO_MAJORITY;
}

/* Returns how long it takes until clients that name server 1 trust the history of server 0. */
static msec meet(struct world *world)
{
	usec began = world->now;

	net_heal(world);
	while (!is_trusted(world, 0, 1) && world->now < began + 60000000)
		run_for(world, 1);
	assert_true(is_trusted(world, 0, 1));
	assert_false(is_permanent(world, 1));
	return (world->now - began) / 1000;
}

static void a_history_pauses_before_it_admits_one_with_a_holder(void **unused)
{
	struct world *world = open_apart();

	(void)unused;
	acquire_lock(world, 1, "a", 3000);
	assert_true(meet(world) < LOCK_CLIENT_LEASE / 2);
	assert_false(standing_of(world, 0, "a").is_open);
	propose(world, 0,
		&(struct lock_command){.verb = LOCK_RENEW, .name = bytes_of_text("a"), .owner = holder, .token_min = TOKEN});
	assert_true(standing_of(world, 0, "a").held);
	run_for(world, LOCK_EXPIRY + 3000 - 100);
	assert_false(standing_of(world, 0, "a").is_open);
	run_for(world, 1000);
	assert_true(standing_of(world, 0, "a").is_open);
	world_free(world);
}

/* A waiter that trusted the old history keeps sending to its server, even while the server changes history. */
static void no_command_of_a_client_overtakes_the_pause(void **unused)
{
	struct lock_command acquire = {.verb = LOCK_ACQUIRE,
		.name = bytes_of_text("a"),
		.owner = waiter,
		.token_min = TOKEN + 1};
	struct buffer encoded = {0};

	(void)unused;
	lock_command_encode(&acquire, &encoded);
	struct world *world = open_apart();

	acquire_lock(world, 1, "a", 3000);
	net_heal(world);
	for (uint64_t i = 0; i < 4000; i++) {
		if (group_role(world->place[1].group).is_frozen || !is_permanent(world, 1))
			group_propose(world->place[1].group, world_clock(world, 1), IGNORED_TICKET + i, buffer_bytes(&encoded));
		world_turn(world, 1);
		run_for(world, 1);
	}
	assert_false(is_permanent(world, 1));
	assert_int_equal(standing_of(world, 0, "a").token, 0);
	world_free(world);
	buffer_fini(&encoded);
}

static void only_a_holder_that_has_renewed_leaves_its_grace(void **unused)
{
	struct world *world = open_with_visitors();

	(void)unused;
	acquire_lock(world, 1, "unused", LOCK_ENDLESS);
	acquire_lock(world, 1, "renewed", LOCK_ENDLESS);
	propose(world, 1, &(struct lock_command){.verb = LOCK_RENEW, .name = bytes_of_text("renewed"), .owner = holder});
	run_for(world, 2 * (msec)LOCK_EXPIRY);
	assert_false(standing_of(world, 1, "unused").held || standing_of(world, 1, "renewed").held);
	assert_int_equal(standing_of(world, 1, "unused").wait, 0);
	assert_int_equal(standing_of(world, 1, "renewed").wait, LOCK_ENDLESS);
	world_free(world);
}

static void a_history_without_a_holder_causes_no_pause(void **unused)
{
	struct world *world = open_apart();

	(void)unused;
	(void)meet(world);
	assert_true(standing_of(world, 0, "a").is_open);
	world_free(world);
}

static void tokens_keep_growing_after_a_merge_without_a_pause(void **unused)
{
	struct lock_command acquire = {.verb = LOCK_ACQUIRE, .name = bytes_of_text("a"), .owner = waiter, .token_min = 1};

	struct world *world = open_apart();

	(void)unused;
	acquire_lock(world, 1, "a", 3000);
	propose(world, 1, &(struct lock_command){.verb = LOCK_RELEASE, .name = acquire.name, .owner = holder});
	assert_true(meet(world) < LOCK_CLIENT_LEASE / 2);
	propose(world, 0, &acquire);
	assert_true(standing_of(world, 0, "a").held);
	assert_true(standing_of(world, 0, "a").token > TOKEN);
	assert_false(standing_of(world, 0, "").held);
	world_free(world);
}

static void a_history_pauses_if_its_holder_has_a_lower_token(void **unused)
{
	struct lock_command command = {.verb = LOCK_ACQUIRE, .name = bytes_of_text("a"), .owner = waiter, .token_min = 1};
	struct world *world = open_apart();

	(void)unused;
	propose(world, 0, &command);
	acquire_lock(world, 1, "a", 3000);
	propose(world, 1, &(struct lock_command){.verb = LOCK_RELEASE, .name = command.name, .owner = holder});
	assert_true(meet(world) < LOCK_CLIENT_LEASE / 2);
	assert_false(standing_of(world, 0, "a").is_open);
	assert_false(standing_of(world, 0, "a").held);
	run_for(world, LOCK_EXPIRY + 1000);
	propose(world, 0, &command);
	assert_true(standing_of(world, 0, "a").token > TOKEN);
	world_free(world);
}

/* Three permanent voters. */
static struct world *open_with_named(void)
{
	struct world *world = open_with_visitors();

	world->lockers->server[0].names = 1 << 1 | 1 << 2;
	run_for(world, 1000);
	return world;
}

static void assert_grants_without_pause(struct world *world)
{
	struct lock_command command = {.verb = LOCK_ACQUIRE, .name = bytes_of_text("a"), .owner = holder};
	size_t leader = world_leader(world);

	bytes_put_be64(command.owner.byte + 8, world->events); /* a new client */
	assert_true(leader < SERVERS);
	propose(world, leader, &command);
	assert_true(standing_of(world, leader, "a").held);
	command.verb = LOCK_RELEASE;
	propose(world, leader, &command);
	assert_false(standing_of(world, leader, "a").held);
	assert_false(world->lockers->has_paused);
}

static void clean_restarts_cause_no_pause(void **unused)
{
	struct world *world = open_with_named();

	(void)unused;
	for (size_t i = 0; i < 12; i++) {
		stop(world, i % SERVERS);
		assert_grants_without_pause(world);
		world_start(world, i % SERVERS);
	}
	for (size_t place = 0; place < SERVERS; place++)
		stop(world, place);
	world_start(world, 0);
	world_start(world, 1);
	run_for(world, 4000);
	assert_grants_without_pause(world);
	world_free(world);
}

static void one_crash_at_a_time_causes_no_pause(void **unused)
{
	struct world *world = open_with_named();

	(void)unused;
	for (size_t i = 0; i < 40; i++) {
		size_t place = (world_leader(world) + (i % 5 == 0)) % SERVERS;

		world_crash(world, place, i % 2 == 0);
		run_for(world, i % 4 < 2 ? 0 : 4000);
		world_start(world, place);
		run_for(world, 4000);
		assert_grants_without_pause(world);
	}
	world_free(world);
}

static void a_sole_server_does_not_pause_after_a_crash(void **unused)
{
	struct world *world = open_world();

	(void)unused;
	world_start(world, 0);
	run_for(world, 7000);
	world_crash(world, 0, true);
	world_start(world, 0);
	run_for(world, 1500);
	assert_grants_without_pause(world);
	world_free(world);
}

static void a_power_loss_causes_one_pause(void **unused)
{
	struct world *world = open_with_named();

	(void)unused;
	for (size_t place = 0; place < SERVERS; place++)
		world_crash(world, place, true);
	for (size_t place = 0; place < SERVERS; place++)
		world_start(world, place);
	run_for(world, LOCK_EXPIRY + LOCK_GRACE_DEFAULT);
	assert_false(standing_of(world, 0, "a").is_open);
	run_for(world, 5000);
	world->lockers->has_paused = false;
	world_crash(world, world_leader(world), true);
	run_for(world, 4000);
	assert_grants_without_pause(world);
	world_free(world);
}

/* Both leaders begin the same term with the same entry, so the log of the witness matches all that the second one has. */
static void a_witness_does_not_confirm_a_leader_that_reuses_its_term(void **unused)
{
	struct world *world = open_with_named();

	(void)unused;
	lock_servers_save(world->lockers, 1);
	stop(world, 0);
	acquire_lock(world, 1, "a", 0);
	uint64_t term = status_of(world, 2).term;

	stop(world, 2);
	lock_servers_roll_back(world->lockers, 1);
	world_start(world, 0);
	world_start(world, 1);
	run_for(world, 1000);
	assert_int_equal(status_of(world, 0).term, term);
	world_start(world, 2);
	run_for(world, 3000);
	assert_false(standing_of(world, 0, "a").is_open);
	world_free(world);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(visitors_leave_when_they_stop),
		cmocka_unit_test(a_named_server_stays_permanent_and_keeps_its_vote),
		cmocka_unit_test(recovery_waits_for_the_longest_known_grace),
		cmocka_unit_test(a_history_pauses_before_it_admits_one_with_a_holder),
		cmocka_unit_test(no_command_of_a_client_overtakes_the_pause),
		cmocka_unit_test(a_history_without_a_holder_causes_no_pause),
		cmocka_unit_test(only_a_holder_that_has_renewed_leaves_its_grace),
		cmocka_unit_test(tokens_keep_growing_after_a_merge_without_a_pause),
		cmocka_unit_test(a_history_pauses_if_its_holder_has_a_lower_token),
		cmocka_unit_test(clean_restarts_cause_no_pause),
		cmocka_unit_test(one_crash_at_a_time_causes_no_pause),
		cmocka_unit_test(a_sole_server_does_not_pause_after_a_crash),
		cmocka_unit_test(a_power_loss_causes_one_pause),
		cmocka_unit_test(a_witness_does_not_confirm_a_leader_that_reuses_its_term),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
