/* A group member with two producers runs a suspect record alone. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/consume/solo.h"
#include "streams/protocol/stream_wire.h"
#include "streams/protocol/streams.h"

static const struct streams_fact suspect = {.link = 2, .tries = STREAM_TRIES_ALONE}, other = {.link = 4, .tries = 1};

static struct solo drained(void)
{
	struct solo solo = {.state = SOLO_SHARING};

	assert_true(solo_admit(&solo, &other, true));
	assert_false(solo_admit(&solo, &suspect, false));
	solo_turn(&solo, 0, false);
	assert_false(solo_admit(&solo, &other, false) || solo_may_request(&solo, suspect.link));
	solo_turn(&solo, 10, true);
	assert_true(solo_may_request(&solo, suspect.link));
	assert_false(solo_admit(&solo, &other, true) || solo_may_request(&solo, other.link));
	return solo;
}

static void nothing_starts_beside_a_suspect(void **state)
{
	struct solo solo = drained();

	(void)state;
	assert_true(solo_admit(&solo, &suspect, true));
	solo_turn(&solo, 3600000, false);
	assert_false(solo_admit(&solo, &other, false));
	solo_turn(&solo, 3600001, true);
	assert_true(solo_may_request(&solo, other.link) && solo_admit(&solo, &other, true));
}

static void the_member_continues_if_another_one_got_the_suspect(void **state)
{
	struct solo solo = drained();

	(void)state;
	assert_int_equal(solo_deadline(&solo), 1010);
	solo_turn(&solo, 1010, true);
	assert_true(solo_may_request(&solo, other.link) && solo_deadline(&solo) == MSEC_NEVER);
	solo = drained();
	assert_true(solo_admit(&solo, &(struct streams_fact){.link = suspect.link}, true));
	assert_true(solo_admit(&solo, &other, false));
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(nothing_starts_beside_a_suspect),
		cmocka_unit_test(the_member_continues_if_another_one_got_the_suspect)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
