/* stream_standby_test.c - a replicated stream with one voter and one standby, of which only one has a record. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "consensus/member/group_drain.h"
#include "consensus/member/group_role.h"
#include "tests/sim/stream_sim.h"

static uint64_t counters[STREAM_SIM_COUNTERS];
static struct stream_world world;
static struct stream_host *voter, *standby;

static void run_without_loss(msec span)
{
	for (msec until = world.now + span; world.now < until;) {
		stream_sim_step(&world);
		assert_string_equal(world.failure ? world.failure : "", "");
		for (size_t i = 0; i < world.hosts; i++) {
			struct range lost = stream_replica_status(world.host[i].replica).lost;

			assert_true(lost.first >= lost.end);
		}
	}
}

static int set_up(void **state)
{
	(void)state;
	world = (struct stream_world){.hosts = 2, .compact_entries = 8, .retention = STREAM_KEEP_ALL, .count = counters};
	world.oracle = &stream_sim_model_oracle;
	rng_init(&world.rng, 1);
	*(struct log_model *)queue_put(&world.models, sizeof(struct log_model)) = (struct log_model){0};
	for (size_t i = 0; i < world.hosts; i++)
		world.host[i] = (struct stream_host){.world = &world, .id = {{(uint8_t)(i + 1)}}, .retention = STREAM_KEEP_ALL};
	world.has_input = true;
	run_without_loss(6000);
	world.has_input = false;
	run_without_loss(2000);
	voter = &world.host[world.host[1].serves];
	standby = &world.host[!world.host[1].serves];
	assert_true(voter->serves && !group_role(standby->group).is_voter && standby->journal.value[0] != 0);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	for (size_t i = 0; i < world.hosts; i++) {
		stream_sim_crash(&world.host[i], 0);
		stream_sim_wipe(&world.host[i]);
	}
	queue_fini(&world.models);
	return 0;
}

static void a_voter_without_its_journal_waits_for_the_standby_to_connect(void **state)
{
	(void)state;
	stream_sim_crash(voter, 0);
	stream_sim_wipe_journal(voter);
	standby->isolated_until = world.now + 3000;
	run_without_loss(10000);
	assert_memory_equal(voter->journal.value, standby->journal.value, sizeof voter->journal.value);
}

static void a_silent_standby_does_not_count_as_lacking_a_record(void **state)
{
	(void)state;
	voter->journal.value[0] = world.cursor = 0;
	standby->paused_until = world.now + 8000;
	run_without_loss(12000);
	assert_int_equal(voter->journal.value[0], world.value[0]);
}

static void each_drain_waits_until_the_standby_has_found_and_repaired_its_damage(void **state)
{
	(void)state;
	for (uint64_t offset = 0; offset < 2; offset++) {
		msec began_at = world.now;

		standby->journal.value[offset] = 0;
		do {
			assert_true(world.now < began_at + 5000);
			group_drain_probe(voter->group, world.now, began_at);
			run_without_loss(STREAM_SIM_STEP);
		} while (group_drain_state(voter->group, world.now, &(struct drain_terms){.is_forced = true}) != DRAIN_MOVING);
		assert_int_equal(standby->journal.value[offset], world.value[offset]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_voter_without_its_journal_waits_for_the_standby_to_connect, set_up,
			tear_down),
		cmocka_unit_test_setup_teardown(a_silent_standby_does_not_count_as_lacking_a_record, set_up, tear_down),
		cmocka_unit_test_setup_teardown(each_drain_waits_until_the_standby_has_found_and_repaired_its_damage, set_up,
			tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
