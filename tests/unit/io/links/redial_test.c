/*
 * redial_test.c - when a connection is silent, redialled and replaced.
 */
#include "io/links/redial.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define HEARD 1000000

static struct redial_path path_with(msec asked_after, msec probe_timeout)
{
	return (struct redial_path){.heard_at = HEARD,
		.asked_at = HEARD + asked_after,
		.probe_timeout = probe_timeout,
		.silent_max = 2500};
}

static struct redial watching(const struct redial_path *path)
{
	struct redial redial = {.due = MSEC_NEVER};

	assert_true(redial_advance(&redial, path));
	return redial;
}

static void silence_depends_on_the_keep_alive_and_the_round_trip(void **state)
{
	const struct redial_path near = path_with(1000, 30), far = path_with(1000, 700), quiet = path_with(20000, 30);

	(void)state;
	assert_int_equal(redial_silent_at(&near), HEARD + 2500);
	assert_int_equal(redial_silent_at(&far), HEARD + 3100);
	assert_int_equal(redial_silent_at(&quiet), HEARD + 21000);
}

static void unanswered_data_advances_the_check(void **state)
{
	const struct redial_path quiet = path_with(20000, 30), asked = path_with(5000, 30);
	struct redial redial = watching(&quiet);

	(void)state;
	assert_true(redial_advance(&redial, &asked));
	assert_in_range(redial.due, HEARD + 6000, HEARD + 6100);
	assert_false(redial_advance(&redial, &quiet));
}

static void redials_back_off_until_a_packet_arrives(void **state)
{
	static const msec delay[] = {1000, 2000, 2000, 2000};
	struct redial_path path = path_with(1000, 30);
	struct redial redial = watching(&path);

	(void)state;
	assert_in_range(redial.due, HEARD + 2500, HEARD + 2600);
	for (size_t i = 0; i < sizeof delay / sizeof delay[0]; i++) {
		msec now = redial.due;

		assert_int_equal(redial_check(&redial, now, &path), REDIAL_DIAL);
		assert_true(redial_is_silent(&redial, &path));
		assert_false(redial_advance(&redial, &path));
		assert_int_equal(redial.due, now + delay[i]);
	}
	path.heard_at = path.asked_at = redial.due - 1;
	assert_false(redial_is_silent(&redial, &path));
	assert_int_equal(redial_check(&redial, redial.due, &path), REDIAL_RECOVERED);
	assert_int_equal(redial_check(&redial, redial.due, &path), REDIAL_DIAL);
	assert_int_equal(redial.delay, 1000);
}

static void our_own_stall_is_not_silence(void **state)
{
	struct redial_path path = path_with(1000, 30);
	struct redial redial = watching(&path), unanswered;

	(void)state;
	assert_int_equal(redial_check(&redial, HEARD + 20000, &path), REDIAL_WAIT);
	assert_false(redial_is_silent(&redial, &path) || redial_advance(&redial, &path));
	unanswered = redial;
	assert_int_equal(redial_check(&unanswered, redial.due + 1000, &path), REDIAL_DIAL);
	path.heard_at = path.asked_at = HEARD + 20001;
	assert_int_equal(redial_check(&redial, redial.due, &path), REDIAL_WAIT);
}

static void only_a_silent_connection_is_replaced(void **state)
{
	const struct redial_path quiet = path_with(20000, 30), far = path_with(1000, 700);

	(void)state;
	assert_false(redial_is_replaced(&quiet, HEARD + 2499, true));
	assert_true(redial_is_replaced(&quiet, HEARD + 2500, true));
	assert_false(redial_is_replaced(&quiet, HEARD + 5000, false));
	assert_false(redial_is_replaced(&far, HEARD + 3000, true));
}

static void an_early_replacement_is_confirmed(void **state)
{
	const struct redial_path path = path_with(1000, 30);

	(void)state;
	assert_in_range(redial_confirm_at(&path, HEARD + 2600), HEARD + 3500, HEARD + 3600);
	assert_int_equal(redial_confirm_at(&path, HEARD + 3600), MSEC_NEVER);
}

static void a_connection_that_stays_silent_on_a_working_path_is_forgotten(void **state)
{
	struct redial_path path = path_with(1000, 30);
	struct redial redial = watching(&path);
	msec now = redial.due;

	(void)state;
	assert_false(redial_is_forgotten(&redial, now, &path));
	assert_int_equal(redial_check(&redial, now, &path), REDIAL_DIAL);
	/* A stalled peer completes several handshakes at once. */
	assert_false(redial_is_forgotten(&redial, now + 10, &path));
	assert_false(redial_is_forgotten(&redial, now + 20, &path));
	assert_in_range(redial.due, now + 1100, now + 1300);
	now = redial.due;
	assert_int_equal(redial_check(&redial, now, &path), REDIAL_DIAL);
	assert_true(redial_is_forgotten(&redial, now + 10, &path));
	/* After a long pause, the path may have failed again in between. */
	assert_false(redial_is_forgotten(&redial, now + 5000, &path));
	path.heard_at = now + 5010;
	assert_false(redial_is_forgotten(&redial, redial.due, &path));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(silence_depends_on_the_keep_alive_and_the_round_trip),
		cmocka_unit_test(unanswered_data_advances_the_check),
		cmocka_unit_test(redials_back_off_until_a_packet_arrives),
		cmocka_unit_test(our_own_stall_is_not_silence),
		cmocka_unit_test(only_a_silent_connection_is_replaced),
		cmocka_unit_test(an_early_replacement_is_confirmed),
		cmocka_unit_test(a_connection_that_stays_silent_on_a_working_path_is_forgotten),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
