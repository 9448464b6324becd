/*
 * outcome_test.c - the cost of many done or delayed jobs, the quota, and the ends of a schedule's retries.
 */
#include "replicas.h"

#include "consensus/state/store_settings.h"
#include "stores/collections/pqueue_control.h"
#include "stores/collections/pqueue_intake.h"
#include "stores/outcomes/outcome_wire.h"

#define MANY 5000
#define WALL INT64_C(1700000000000) /* msec since 1970, as a multiple of PERIOD */
#define KEEP 60000 /* msec, as is the next */
#define PERIOD 10000

static const struct id holder = {{1}};

struct outcome_rig {
	struct state queue;
	struct buffer command, answer;
	struct result result;
};

static int setup(void **state)
{
	struct outcome_rig *rig = memory_new(sizeof *rig);
	struct store_settings settings = {0};

	rig->queue = collection_new(&(struct collection_shape){.kind = COLLECTION_PQUEUE});
	store_settings_set_number(&settings, SETTING_KEEP_DONE, KEEP);
	assert_true(rig->queue.ops->configure(rig->queue.self, &settings));
	rig->queue.ops->set_group(rig->queue.self, &(struct state_group){WALL, WALL, UINT64_MAX, NULL});
	*state = rig;
	return 0;
}

static int teardown(void **state)
{
	struct outcome_rig *rig = *state;

	collection_check(&rig->queue);
	rig->queue.ops->free(rig->queue.self);
	buffer_fini(&rig->command);
	buffer_fini(&rig->answer);
	memory_free(rig);
	return 0;
}

/* now: msec since WALL. */
static enum outcome apply(struct outcome_rig *rig, msec now)
{
	const struct state_proposer proposer = {.wall = WALL + now, .since_rival = MSEC_NEVER, .now = now};
	struct buffer prepared = {0};

	rig->queue.ops->set_time(rig->queue.self, now);
	assert_int_equal(rig->queue.ops->prepare(rig->queue.self, &proposer, buffer_bytes(&rig->command), &prepared), OK);
	buffer_clear(&rig->answer);
	rig->queue.ops->apply(rig->queue.self, &(struct state_moment){0},
		buffer_bytes(prepared.size > 0 ? &prepared : &rig->command), &rig->answer, NULL);
	buffer_clear(&rig->command);
	buffer_fini(&prepared);
	struct bytes answer = buffer_bytes(&rig->answer);

	(void)rig->queue.ops->take_token(&answer);
	assert_int_equal(result_decode(answer, &rig->result), OK);
	return rig->result.outcome;
}

/* Returns the number of the leader's commands. None may handle more than `most` jobs. */
static uint64_t lead(struct outcome_rig *rig, msec now, uint64_t most)
{
	uint64_t commands = 0;

	for (; rig->queue.ops->due(rig->queue.self, now, &rig->command); commands++) {
		(void)apply(rig, now);
		assert_true(rig->result.count <= most);
	}
	return commands;
}

static struct state_figures figures_of(const struct outcome_rig *rig)
{
	struct state_figures figures = {0};

	rig->queue.ops->figures(rig->queue.self, &figures);
	return figures;
}

static void claim(struct outcome_rig *rig, msec now)
{
	lease_claim(&rig->command, &(struct lease_take){.holder = holder}, false);
	assert_int_equal(apply(rig, now), OUTCOME_DONE);
}

static void push_and_claim(struct outcome_rig *rig, struct bytes key)
{
	pqueue_push(&rig->command, &(struct pqueue_entry){.key = key});
	assert_int_equal(apply(rig, 1), OUTCOME_DONE);
	claim(rig, 1);
}

static void fail_for_a_day(struct outcome_rig *rig, msec now, struct bytes key)
{
	pqueue_fail_with(&rig->command, key, &holder, &(struct work_failure){.status = 3, .delay = 86400000, .error = T("no")});
	assert_int_equal(apply(rig, now), OUTCOME_DONE);
}

static void done_jobs_count_toward_the_quota_and_expire_in_steps(void **state)
{
	struct outcome_rig *rig = *state;

	for (uint64_t key = 0; key < MANY; key++) {
		push_and_claim(rig, bytes_of(&key, sizeof key));
		outcome_finish(&rig->command, &(struct job_finish){bytes_of(&key, sizeof key), holder, T("result"), true});
		assert_int_equal(rig->queue.ops->growth(rig->queue.self, buffer_bytes(&rig->command), GROWTH_GROSS), 0);
		assert_int_equal(apply(rig, 1), OUTCOME_DONE);
	}
	assert_int_equal(figures_of(rig).entries, 0);
	assert_true(lead(rig, 1, OUTCOME_SWEEP_JOBS) >= MANY / OUTCOME_SWEEP_JOBS);
	assert_int_equal(rig->queue.ops->due_at(rig->queue.self), 1 + KEEP);
	assert_true(rig->queue.ops->size(rig->queue.self) > MANY * T("result").size);
	assert_true(lead(rig, 1 + KEEP, OUTCOME_SWEEP_JOBS) >= MANY / OUTCOME_SWEEP_JOBS);
	assert_int_equal(rig->queue.ops->size(rig->queue.self), 0);
	assert_int_equal(rig->queue.ops->due_at(rig->queue.self), MSEC_NEVER);
}

static void the_leader_does_not_scan_jobs_in_their_backoff(void **state)
{
	struct outcome_rig *rig = *state;

	for (uint64_t key = 0; key < 10; key++) {
		push_and_claim(rig, bytes_of(&key, sizeof key));
		fail_for_a_day(rig, 1, bytes_of(&key, sizeof key));
	}
	(void)lead(rig, 1, 0);
	assert_int_equal(figures_of(rig).jobs_retrying, 10);
	assert_true(rig->queue.ops->due_at(rig->queue.self) >= 60000);
}

static void push_schedule(struct outcome_rig *rig)
{
	struct buffer plain = {0}, push = {0}, records = {0};

	pqueue_push(&plain, &(struct pqueue_entry){.key = T("a")});
	pqueue_push_with(&push, 0, buffer_bytes(&plain));
	outcome_add_record(&records, &(struct job_record){.every = PERIOD});
	outcome_push(&rig->command, 0, buffer_bytes(&records), buffer_bytes(&push));
	assert_int_equal(apply(rig, 1), OUTCOME_DONE);
	buffer_fini(&plain);
	buffer_fini(&push);
	buffer_fini(&records);
}

static void the_retries_of_a_run_end_with_its_period(void **state)
{
	struct outcome_rig *rig = *state;

	push_schedule(rig);
	(void)lead(rig, PERIOD, 1);
	claim(rig, PERIOD);
	fail_for_a_day(rig, PERIOD, T("a"));
	assert_int_equal(figures_of(rig).schedules_failed, 0);
	(void)lead(rig, 2 * PERIOD, 1);
	assert_int_equal(figures_of(rig).schedules_failed, 1);
	claim(rig, 2 * PERIOD);
	assert_int_equal(rig->result.count, 1);

	(void)lead(rig, 3 * PERIOD, 1);
	fail_for_a_day(rig, 3 * PERIOD, T("a"));
	assert_int_equal(figures_of(rig).jobs_retrying, 0);
	(void)lead(rig, 4 * PERIOD - 1, 1);
	assert_int_equal(figures_of(rig).jobs_ready, 0);
	(void)lead(rig, 4 * PERIOD, 1);
	claim(rig, 4 * PERIOD);
	lease_end(&rig->command, T("a"), &holder);
	assert_int_equal(apply(rig, 4 * PERIOD), OUTCOME_DONE);
	assert_int_equal(figures_of(rig).schedules_failed, 0);
	assert_int_equal(figures_of(rig).jobs_delayed, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(done_jobs_count_toward_the_quota_and_expire_in_steps, setup, teardown),
		cmocka_unit_test_setup_teardown(the_leader_does_not_scan_jobs_in_their_backoff, setup, teardown),
		cmocka_unit_test_setup_teardown(the_retries_of_a_run_end_with_its_period, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
