/*
 * lock_clock_test.c - when the leader of the lock group expires a lease, and when it opens a new history.
 */
#include "stores/locks/lock_clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "stores/locks/lock_carryover.h"

static const struct id holder = {{1}}, other = {{2}};

static void run(struct state *state, const struct lock_command *command)
{
	struct buffer encoded = {0}, result = {0};

	lock_command_encode(command, &encoded);
	state->ops->apply(state->self, &(struct state_moment){.position = 1}, buffer_bytes(&encoded), &result, NULL);
	buffer_fini(&encoded);
	buffer_fini(&result);
}

static void apply(struct state *state, enum lock_verb verb, const struct id *owner, const char *name)
{
	run(state, &(struct lock_command){.verb = verb, .name = bytes_of_text(name), .owner = *owner, .token_min = 7});
}

static void a_new_history_opens_after_a_delay(void **unused)
{
	struct lock_clock clock = LOCK_CLOCK_NEW;
	struct state state = lock_state_new();
	struct lock_command command;

	(void)unused;
	assert_false(lock_clock_next(&clock, 100, &state, &command));
	assert_int_equal(lock_clock_deadline(&clock, &state), 5100);
	assert_false(lock_clock_next(&clock, 5099, &state, &command));
	assert_true(lock_clock_next(&clock, 5100, &state, &command));
	assert_int_equal(command.verb, LOCK_OPEN);
	assert_false(lock_clock_next(&clock, 5100, &state, &command));   /* not repeated while it may be in flight */
	run(&state, &command);
	assert_false(lock_clock_next(&clock, 20000, &state, &command));
	assert_int_equal(lock_clock_deadline(&clock, &state), MSEC_NEVER);
	lock_clock_stop(&clock);
	state.ops->free(state.self);
}

static void an_unrenewed_lease_expires(void **unused)
{
	struct lock_clock clock = LOCK_CLOCK_NEW;
	struct state state = lock_state_new();
	struct lock_command command;

	(void)unused;
	apply(&state, LOCK_OPEN, &other, "");
	assert_false(lock_clock_next(&clock, 0, &state, &command));
	apply(&state, LOCK_ACQUIRE, &holder, "a");
	apply(&state, LOCK_ACQUIRE, &other, "b");
	assert_int_equal(lock_clock_deadline(&clock, &state), 250);      /* even if nothing happens until then */
	assert_false(lock_clock_next(&clock, 500, &state, &command));
	apply(&state, LOCK_RENEW, &other, "b");
	assert_false(lock_clock_next(&clock, 6000, &state, &command));
	assert_false(lock_clock_next(&clock, 500 + LOCK_EXPIRY - 1, &state, &command));
	assert_true(lock_clock_next(&clock, 1000 + LOCK_EXPIRY, &state, &command));
	assert_int_equal(command.verb, LOCK_EXPIRE);
	assert_true(id_equal(&command.owner, &holder));
	run(&state, &command);
	assert_false(lock_clock_next(&clock, 1000 + LOCK_EXPIRY, &state, &command));
	lock_clock_stop(&clock);
	assert_false(lock_clock_next(&clock, 60000, &state, &command));  /* a new leader restarts the timers */
	lock_clock_stop(&clock);
	state.ops->free(state.self);
}

static void a_chosen_span_applies_to_its_holder_only(void **unused)
{
	(void)unused;
	for (uint32_t span = 2000; span <= 200000; span *= 10) {
		struct lock_clock clock = LOCK_CLOCK_NEW;
		struct state state = lock_state_new();
		struct lock_carryover carryover = {0};
		struct lock_command command = {.verb = LOCK_RENEW, .name = bytes_of_text("a"), .owner = holder, .span = span};

		apply(&state, LOCK_OPEN, &other, "");
		apply(&state, LOCK_ACQUIRE, &holder, "a");
		apply(&state, LOCK_ACQUIRE, &other, "a");
		run(&state, &command);
		lock_state_legacy(&state, &carryover);
		assert_true(lock_clock_pause(carryover.grace) > span);
		assert_false(lock_clock_next(&clock, 0, &state, &command));
		assert_false(lock_clock_next(&clock, span - 1, &state, &command));
		assert_true(lock_clock_next(&clock, span, &state, &command));
		run(&state, &command);
		assert_false(lock_clock_next(&clock, span, &state, &command));
		assert_false(lock_clock_next(&clock, span + 250, &state, &command));
		assert_false(lock_clock_next(&clock, span + LOCK_EXPIRY - 1, &state, &command));
		assert_true(lock_clock_next(&clock, span + LOCK_EXPIRY + 250, &state, &command));
		lock_carryover_fini(&carryover);
		lock_clock_stop(&clock);
		state.ops->free(state.self);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_new_history_opens_after_a_delay),
		cmocka_unit_test(an_unrenewed_lease_expires),
		cmocka_unit_test(a_chosen_span_applies_to_its_holder_only),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
