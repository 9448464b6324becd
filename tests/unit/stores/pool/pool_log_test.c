/* pool_log_test.c - the copy of a store's settings in its record, and the number of replicas that a handover needs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "stores/pool/pool_log.h"
#include "stores/pool/pool_settings.h"

#define LOGGED \
	(SETTING_BIT(SETTING_REPLICAS) | SETTING_BIT(SETTING_ON) | SETTING_BIT(SETTING_QUOTA) | \
		SETTING_BIT(SETTING_ATTEMPTS) | SETTING_BIT(SETTING_BACKOFF))

/* The leader of a queue with three replicas in its log. The record says one, and that this host is leaving. */
struct fixture {
	struct pool_self self;
	struct pool_record record, stored, next;
	struct step_input input;
};

static void prepare(struct fixture *fixture)
{
	const struct store_settings founded = {SETTING_BIT(SETTING_REPLICAS) | SETTING_BIT(SETTING_CAPACITY), .replicas = 1,
		.capacity = 9};

	*fixture = (struct fixture){.self = {{{1}}, "a", 1},
		.record = {.generation = 1,
			.spec = pool_settings_to_spec("pqueue", "jobs", &founded),
			.phase = POOL_LIVE,
			.hosts = 2,
			.host = {{{{1}}, "a", .state = POOL_HOST_LEAVING}, {{{2}}, "b"}}}};
	fixture->stored = fixture->record;
	fixture->input = (struct step_input){.self = &fixture->self,
		.record = &fixture->record,
		.copy = STEP_HAS_COPY,
		.stored = &fixture->stored,
		.status = {.has_history = true,
			.leads = true,
			.history = {{7}},
			.log = {20, 10,
				{LOGGED | SETTING_BIT(SETTING_CAPACITY), .replicas = 3, .tag = "eu", .capacity = 2,
					.attempts = 4, .backoff = {1000, 2000}},
				true}},
		.member = {MEMBER_IS_SOUND, MEMBER_IS_SOUND},
		.predecessor = POOL_HOSTS_MAX,
		.has_registry = true};
}

static enum pool_action step(struct fixture *fixture)
{
	return pool_step(&fixture->input, &fixture->next);
}

static void the_leader_commits_the_higher_number_of_registry_and_placement(void **unused)
{
	struct fixture fixture;

	(void)unused;
	prepare(&fixture);
	fixture.input.status.log.settings = (struct store_settings){0};
	fixture.stored.spec.replicas = 5;
	assert_int_equal(step(&fixture), ACTION_ADD_SETTINGS);
	struct store_settings missing = pool_log_missing(&fixture.input.status.log, &fixture.record, &fixture.stored);

	assert_true(missing.named == LOGGED && missing.replicas == 5);
	fixture.record.has_default_replicas = true;
	missing = pool_log_missing(&fixture.input.status.log, &fixture.record, &fixture.stored);
	assert_false(store_settings_has(&missing, SETTING_REPLICAS));
}

static void the_leader_skips_a_recorded_value_that_the_store_would_reject(void **unused)
{
	struct fixture fixture;

	(void)unused;
	prepare(&fixture);
	fixture.record.spec.quota = SETTING_QUOTA_MIN - 1;
	assert_true(pool_spec_is_valid(&fixture.record.spec));
	assert_int_equal(pool_log_missing(&(struct pool_log){0}, &fixture.record, &fixture.stored).named,
		LOGGED & ~SETTING_BIT(SETTING_QUOTA));
	fixture.input.status.log.settings.named &= ~SETTING_BIT(SETTING_QUOTA);
	assert_int_equal(step(&fixture), ACTION_WRITE);
}

static void the_record_gets_the_settings_and_keeps_the_founding_capacity(void **unused)
{
	struct fixture fixture;

	(void)unused;
	prepare(&fixture);
	fixture.record.has_default_replicas = true;
	for (int is_registered = 0; is_registered <= 1; is_registered++) {
		fixture.input.record = is_registered ? &fixture.record : NULL;
		assert_int_equal(step(&fixture), ACTION_WRITE);
		assert_true(fixture.next.spec.replicas == 3 && !fixture.next.has_default_replicas);
		assert_string_equal(fixture.next.spec.tag, "eu");
		assert_true(fixture.next.spec.capacity == 9 && pool_settings_from_record(&fixture.next).capacity == 2);
		assert_true(fixture.next.index == 20 && id_equal(&fixture.next.history, &fixture.input.status.history));
	}
	fixture.record = fixture.next;
	fixture.input.status.log.index = 30;
	assert_int_equal(step(&fixture), ACTION_KEEP);
	fixture.input.status.log.changed_index = 25;
	assert_int_equal(step(&fixture), ACTION_WRITE);
}

static void a_higher_index_wins_within_a_history_and_otherwise_the_only_history(void **unused)
{
	struct fixture fixture;

	(void)unused;
	prepare(&fixture);
	fixture.record.history = fixture.input.status.history;
	fixture.record.index = 21;
	assert_int_equal(step(&fixture), ACTION_KEEP);
	fixture.record.history = (struct id){{8}};
	assert_int_equal(step(&fixture), ACTION_WRITE);
	fixture.input.status.rival = RIVAL_CONFLICTS;
	assert_int_equal(step(&fixture), ACTION_KEEP);
}

static void a_replica_stays_until_the_number_in_its_own_log_is_met(void **unused)
{
	struct fixture fixture;

	(void)unused;
	prepare(&fixture);
	fixture.input.status.leads = false;
	assert_int_equal(step(&fixture), ACTION_KEEP);
	fixture.input.status.log.settings.replicas = 1;
	fixture.stored.spec.replicas = 3;
	assert_int_equal(step(&fixture), ACTION_HAND_OVER);
	fixture.input.status.log.settings = (struct store_settings){0};
	assert_int_equal(step(&fixture), ACTION_KEEP); /* its placement counts instead */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_leader_commits_the_higher_number_of_registry_and_placement),
		cmocka_unit_test(the_leader_skips_a_recorded_value_that_the_store_would_reject),
		cmocka_unit_test(the_record_gets_the_settings_and_keeps_the_founding_capacity),
		cmocka_unit_test(a_higher_index_wins_within_a_history_and_otherwise_the_only_history),
		cmocka_unit_test(a_replica_stays_until_the_number_in_its_own_log_is_met),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
