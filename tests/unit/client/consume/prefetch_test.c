/* Which records may wait at a group member. tests/sim/prefetch_test.c runs the queue with producers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "client/consume/prefetch.h"
#include "streams/protocol/stream_wire.h"

static struct solo solo;
static struct breaker breaker;
static const struct prefetch_member member = {.limit = 5, .solo = &solo, .breaker = &breaker};

/* Offers the records "a" and "bc", at the offsets 7 and 8. */
static bool offer(struct prefetch *prefetch, uint64_t tries)
{
	struct streams_fact batch = {.kind = CONSUMER_BATCH, .sequence = 7, .count = 2, .span = 2, .tries = tries};

	batch.message = blob_copy(bytes_of_text("\101a\102bc"));
	batch.records = blob_bytes(batch.message);
	if (prefetch_put(prefetch, &member, &batch))
		return true;
	blob_drop(batch.message);
	return false;
}

static void the_limit_bounds_the_queue(void **state)
{
	struct prefetch prefetch = {.records = 0};

	(void)state;
	assert_true(offer(&prefetch, 0));
	assert_true(offer(&prefetch, 1));
	assert_false(offer(&prefetch, 0));
	assert_int_equal(prefetch_room(&prefetch, &member), 1);
	prefetch_fini(&prefetch);
}

static void a_record_that_must_run_alone_never_waits(void **state)
{
	struct prefetch prefetch = {.records = 0};

	(void)state;
	assert_false(offer(&prefetch, STREAM_TRIES_ALONE));
	solo.state = SOLO_DRAINING;
	assert_false(offer(&prefetch, 0));
	solo.state = SOLO_SHARING;
}

static void a_failing_member_returns_its_records_in_order(void **state)
{
	static const char *const encoded[] = {"\101a", "\102bc"};
	struct prefetch prefetch = {.records = 0};
	struct streams_fact record;

	(void)state;
	assert_true(offer(&prefetch, 0));
	for (uint64_t job = 1; job <= BREAKER_JOBS; job++)
		(void)breaker_fail(&breaker, 0, job);
	assert_false(offer(&prefetch, 0));
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(prefetch_take(&prefetch, &member, NULL, &record), PREFETCH_RETURN);
		assert_true(record.sequence == 7 + i && record.count == 1 && record.span == 1);
		assert_true(bytes_equal(record.records, bytes_of_text(encoded[i])));
		blob_drop(record.message);
	}
	assert_int_equal(prefetch_take(&prefetch, &member, NULL, &record), PREFETCH_WAIT);
	breaker_succeed(&breaker);
	assert_true(offer(&prefetch, 0));
	prefetch_fini(&prefetch);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_limit_bounds_the_queue),
		cmocka_unit_test(a_record_that_must_run_alone_never_waits),
		cmocka_unit_test(a_failing_member_returns_its_records_in_order),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
