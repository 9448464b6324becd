/* The order in which a backup saves the streams of a pipeline. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/backup/backup_order.h"
#include "core/base/memory.h"

/* The streams are a to d, and the map is e. stages: pairs of a source and a target; a capital source is a work queue. */
static void expect_order(const char *stages, const char *expected)
{
	struct backup_target store[5] = {};
	struct backup_order order = {store, .count = sizeof store / sizeof *store};
	char found[sizeof store / sizeof *store + 1] = "";

	for (size_t i = 0; i < order.count; i++) {
		store[i].name[0] = (char)('a' + i);
		store[i].shape.kind = i < 4 ? BACKUP_STREAM : COLLECTION_MAP;
	}
	for (size_t at = 0; at < strlen(stages); at += 3) {
		bool is_work_queue = stages[at] < 'a';

		backup_order_add_stage(&order, (size_t)(stages[at] - (is_work_queue ? 'A' : 'a')), is_work_queue,
			bytes_of(&stages[at + 1], 1));
	}
	size_t *sorted = backup_order_finish(&order);

	for (size_t i = 0; i < order.count; i++)
		found[i] = store[sorted[i]].name[0];
	memory_free(sorted);
	assert_string_equal(found, expected);
}

static void a_target_precedes_its_source(void **)
{
	expect_order("ab bc", "cbade");
	expect_order("ad bd", "dabce");
}

static void a_work_queue_precedes_its_target(void **)
{
	expect_order("Dc Ca", "dcabe");
}

static void a_source_follows_all_that_it_feeds_through_work_queues(void **)
{
	expect_order("ab Bc", "bcade");
	expect_order("ab Bc Cd", "bcdae");
	expect_order("ad Db bc", "dcbae");
}

static void other_targets_and_loops_lose_no_store(void **)
{
	expect_order("", "abcde");
	expect_order("aa bz ce", "abcde");
	expect_order("ab ba", "bacde");
	expect_order("ab Bc Cb", "cbade");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_target_precedes_its_source),
		cmocka_unit_test(a_work_queue_precedes_its_target),
		cmocka_unit_test(a_source_follows_all_that_it_feeds_through_work_queues),
		cmocka_unit_test(other_targets_and_loops_lose_no_store),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
