#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "core/base/queue.h"
#include "core/base/rng.h"
#include "core/work/batch_rule.h"

#define RECORDS_MAX 160

/* One worker, and records that are ready in the order of the queue. */
struct world {
	struct rng rng;
	uint64_t size, bad;
	struct retry_policy policy;
	struct queue ready; /* uint64_t */
	uint64_t used[RECORDS_MAX];
	uint64_t done, failed;
};

static void make_ready(struct world *world, uint64_t record)
{
	*(uint64_t *)queue_put(&world->ready, sizeof record) = record;
}

/* The batch may start before it is full. Returns the number of its records. */
static size_t form(struct world *world, uint64_t records[RECORDS_MAX])
{
	struct work_batch batch = {0};
	const uint64_t *next;
	size_t count = 0;

	while ((next = queue_first(&world->ready, sizeof *next)) != NULL && (count == 0 || rng_below(&world->rng, 64) > 0)) {
		struct batch_record record = {.limit = batch_limit(world->size, world->used[*next], world->policy.attempts)};

		if (!batch_join(&batch, &record))
			break;
		assert_true(queue_take(&world->ready, &records[count++], sizeof *next));
	}
	assert_in_range(count, 1, world->size);
	batch_fini(&batch);
	return count;
}

static void run(struct world *world, bool rejects)
{
	uint64_t records[RECORDS_MAX];
	size_t count = form(world, records);
	struct work_failure failure = batch_failure((struct work_failure){65, rejects, MSEC_NEVER, {0}}, count);
	bool has_bad = false;

	for (size_t i = 0; i < count; i++)
		has_bad |= records[i] == world->bad;
	world->done += has_bad ? 0 : count;
	for (size_t i = 0; i < count && has_bad; i++) {
		if (retry_decide(&world->policy, ++world->used[records[i]], &failure).verdict == RETRY_LATER) {
			make_ready(world, records[i]);
			continue;
		}
		assert_int_equal(count, 1);
		world->failed++;
	}
}

static void check_world(uint64_t size, uint64_t attempts, bool rejects)
{
	struct world world = {.size = size, .policy = {attempts, {1, 1}}};

	rng_init(&world.rng, size * 100 + attempts);
	uint64_t records = 1 + rng_below(&world.rng, RECORDS_MAX);

	world.bad = rng_below(&world.rng, records);
	for (uint64_t record = 0; record < records; record++)
		make_ready(&world, record);
	while (!queue_is_empty(&world.ready))
		run(&world, rejects);
	assert_int_equal(world.failed, 1);
	assert_int_equal(world.done, records - 1);
	queue_fini(&world.ready);
}

static void one_bad_record_fails_alone(void **state)
{
	(void)state;
	for (uint64_t size = 1; size <= BATCH_HELD_MAX; size += size < RECORDS_MAX ? 1 : 123) {
		for (uint64_t attempts = 1; attempts <= 15; attempts++) {
			check_world(size, attempts, false);
			check_world(size, attempts, true);
		}
		check_world(size, RETRY_UNLIMITED, true);
	}
}

static void each_attempt_halves_the_batch_and_the_last_runs_alone(void **state)
{
	(void)state;
	assert_int_equal(batch_limit(500, 0, 4), 500);
	assert_int_equal(batch_limit(500, 2, 4), 125);
	assert_int_equal(batch_limit(500, 3, 4), 1);
	assert_int_equal(batch_limit(500, 7, 4), 1);
	assert_int_equal(batch_limit(500, 0, 1), 1);
	assert_int_equal(batch_limit(500, 3, 0), 62);
	assert_int_equal(batch_limit(500, 64, RETRY_UNLIMITED), 1);
}

static uint64_t count_of(struct batch_record first, struct batch_record second)
{
	struct work_batch batch = {0};

	assert_true(batch_join(&batch, &first));
	if (!batch_join(&batch, &second))
		assert_int_equal(batch_start_at(&batch, &(struct batch_options){.wait = 1000}, 5), 0);
	uint64_t count = batch.count;

	batch_fini(&batch);
	return count;
}

static void a_batch_ends_at_its_bytes_a_repeated_key_or_another_limit(void **state)
{
	struct batch_record half = {.limit = 9, .size = BATCH_BYTES_MAX / 2}, keyed = {.limit = 9, .has_key = true};

	(void)state;
	assert_int_equal(count_of(half, half), 2);
	assert_int_equal(count_of(half, (struct batch_record){.limit = 9, .size = half.size + 1}), 1);
	assert_int_equal(count_of((struct batch_record){.limit = 9, .size = BATCH_BYTES_MAX + 1}, keyed), 1);
	assert_int_equal(count_of(keyed, keyed), 1);
	assert_int_equal(count_of(keyed, (struct batch_record){.limit = 9, .has_key = true, .key = 1}), 2);
	assert_int_equal(count_of(half, (struct batch_record){.limit = 4}), 1);
}

static void a_batch_that_is_not_full_waits(void **state)
{
	struct work_batch batch = {0};

	(void)state;
	assert_true(batch_join(&batch, &(struct batch_record){.limit = 2}));
	assert_int_equal(batch_start_at(&batch, &(struct batch_options){.wait = 1000}, 5), 1005);
	assert_true(batch_join(&batch, &(struct batch_record){.limit = 2}));
	assert_int_equal(batch_start_at(&batch, &(struct batch_options){.wait = 1000}, 5), 0);
	batch_fini(&batch);
}

static void only_an_inner_delimiter_splits_a_record(void **state)
{
	struct batch_options lines = {.delimiter = bytes_of_text("\n")};

	(void)state;
	assert_false(batch_would_split(&lines, bytes_of_text("")));
	assert_false(batch_would_split(&lines, bytes_of_text("a\n")));
	assert_true(batch_would_split(&lines, bytes_of_text("a\n\n")));
	assert_false(batch_would_split(&(struct batch_options){.size = 1}, bytes_of_text("a\nb")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(one_bad_record_fails_alone),
		cmocka_unit_test(each_attempt_halves_the_batch_and_the_last_runs_alone),
		cmocka_unit_test(a_batch_ends_at_its_bytes_a_repeated_key_or_another_limit),
		cmocka_unit_test(a_batch_that_is_not_full_waits),
		cmocka_unit_test(only_an_inner_delimiter_splits_a_record),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
