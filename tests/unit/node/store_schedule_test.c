/* store_schedule_test.c - which stores get a turn. */
#include "tests/unit/node/lone.h"

#include "node/store_schedule.h"

#define STORES (STORE_WAKES_MAX + 10)

struct bench {
	struct lone *lone;
	struct store_schedule schedule;
	struct scheduled_store store[STORES];
};

static int set_up(void **state)
{
	struct bench *bench = memory_new(sizeof *bench);

	bench->lone = lone_new();
	store_schedule_init(&bench->schedule);
	for (size_t i = 0; i < STORES; i++)
		store_schedule_add(&bench->schedule, &bench->store[i]);
	*state = bench;
	return 0;
}

static int tear_down(void **state)
{
	struct bench *bench = *state;

	for (size_t i = 0; i < STORES; i++)
		store_schedule_remove(&bench->schedule, &bench->store[i]);
	store_schedule_fini(&bench->schedule);
	lone_free(bench->lone);
	memory_free(bench);
	return 0;
}

/* Returns the number of stores that were awake. They all sleep afterwards, until this deadline. */
static size_t turn(struct bench *bench, msec now, msec deadline)
{
	size_t count = 0;

	store_schedule_begin_turn(&bench->schedule, now, bench->lone->node);
	LIST_EACH_OF_SAFE (struct scheduled_store, store, place, &bench->schedule.awake) {
		store_schedule_sleep(&bench->schedule, now, store, deadline);
		count++;
	}
	return count;
}

static void idle_stores_are_polled_together_but_in_batches(void **state)
{
	struct bench *bench = *state;

	assert_int_equal(turn(bench, 5100, MSEC_NEVER), STORES);
	store_schedule_wake(&bench->schedule, &bench->store[3]);
	assert_int_equal(turn(bench, 5700, MSEC_NEVER), 1);
	assert_int_equal(turn(bench, 5999, MSEC_NEVER), 0);
	assert_int_equal(store_schedule_deadline(&bench->schedule), 6000);
	assert_int_equal(turn(bench, 6000, MSEC_NEVER), STORE_WAKES_MAX);
	assert_int_equal(turn(bench, 6001, MSEC_NEVER), STORES - STORE_WAKES_MAX);
	assert_int_equal(store_schedule_deadline(&bench->schedule), 7000);
}

static void a_store_wakes_at_its_deadline(void **state)
{
	struct bench *bench = *state;

	(void)turn(bench, 5100, MSEC_NEVER);
	store_schedule_wake(&bench->schedule, &bench->store[3]);
	assert_int_equal(turn(bench, 5200, 5200), 1);
	assert_int_equal(turn(bench, 5200, 5300), 1);
	assert_int_equal(turn(bench, 5299, MSEC_NEVER), 0);
	assert_int_equal(turn(bench, 5300, MSEC_NEVER), 1);
}

static void closing_a_store_keeps_the_successor_of_its_group(void **state)
{
	struct bench *bench = *state;
	const struct id group = {{1}};

	store_schedule_set_group(&bench->schedule, &bench->store[0], &group);
	store_schedule_set_group(&bench->schedule, &bench->store[1], &group);
	store_schedule_set_group(&bench->schedule, &bench->store[0], NULL);
	assert_ptr_equal(store_schedule_find(&bench->schedule, &group), &bench->store[1]);
	store_schedule_set_group(&bench->schedule, &bench->store[1], NULL);
	assert_null(store_schedule_find(&bench->schedule, &group));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(idle_stores_are_polled_together_but_in_batches, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_store_wakes_at_its_deadline, set_up, tear_down),
		cmocka_unit_test_setup_teardown(closing_a_store_keeps_the_successor_of_its_group, set_up, tear_down)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
