/*
 * black_hole_test.c - when packets are capped, and for how long.
 */
#include "io/quic/black_hole.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define START 1000000

/* Runs the checks on time for a stall that begins at `since`. Returns when the cap began. */
static msec stall(struct black_hole *hole, msec since, msec probe_timeout)
{
	const struct black_hole_path path = {.stalled_since = since, .probe_timeout = probe_timeout};
	msec due = black_hole_check(hole, since, path);

	assert_false(black_hole_is_capped(hole, due));
	assert_int_equal(black_hole_check(hole, due, path), MSEC_NEVER);
	assert_true(black_hole_is_capped(hole, due));
	return due;
}

static void a_stall_caps_after_500_ms_or_three_probe_timeouts(void **state)
{
	(void)state;
	assert_int_equal(stall(&(struct black_hole){0}, START, 30), START + 500);
	assert_int_equal(stall(&(struct black_hole){0}, START, 700), START + 2100);
}

static void progress_prevents_the_cap(void **state)
{
	struct black_hole hole = {0};

	(void)state;
	assert_int_equal(black_hole_check(&hole, START, (struct black_hole_path){START, 30}), START + 500);
	assert_int_equal(black_hole_check(&hole, START + 500, (struct black_hole_path){START + 400, 30}), START + 900);
	assert_int_equal(black_hole_check(&hole, START + 900, (struct black_hole_path){MSEC_NEVER, 30}), MSEC_NEVER);
	assert_false(black_hole_is_capped(&hole, START + 900));
}

static void the_cap_doubles_up_to_ten_minutes_and_resets(void **state)
{
	static const msec seconds[] = {60, 120, 240, 480, 600, 600};
	struct black_hole hole = {0};
	msec now = START;

	(void)state;
	for (size_t i = 0; i < sizeof seconds / sizeof seconds[0]; i++) {
		now = stall(&hole, now, 30) + seconds[i] * 1000;
		assert_true(black_hole_is_capped(&hole, now - 1));
		assert_false(black_hole_is_capped(&hole, now));
	}
	now = stall(&hole, now + 600000, 30);
	assert_false(black_hole_is_capped(&hole, now + 60000));
}

static void a_late_check_waits_once_for_the_socket(void **state)
{
	const struct black_hole_path path = {START, 30};
	struct black_hole hole = {0};
	msec due;

	(void)state;
	black_hole_check(&hole, START, path);
	due = black_hole_check(&hole, START + 20000, path);
	assert_false(black_hole_is_capped(&hole, due));
	black_hole_check(&hole, due + 1000, path);
	assert_true(black_hole_is_capped(&hole, due + 1000));
}

#define STALLED 1000000

/* A packet arrives every second from `first` on. Returns the time from STALLED until the path is blocked, or MSEC_NEVER. */
static msec blocked_after(struct blockage *blockage, msec first, msec probe_timeout, uint64_t flying)
{
	const struct blockage_path path = {.stall = {STALLED, probe_timeout}, .flying = flying, .stall_min = 2500};

	*blockage = (struct blockage){.heard_at = STALLED};
	for (msec after = first; after < 60000; after += 1000)
		if (black_hole_heard(blockage, STALLED + after, &path))
			return after;
	return MSEC_NEVER;
}

static void a_stall_with_a_live_peer_blocks_the_path_until_data_is_acknowledged(void **state)
{
	struct blockage_path path = {.stall = {STALLED, 30}, .flying = 4000, .stall_min = 2500};
	struct blockage blockage;

	(void)state;
	assert_int_equal(blocked_after(&blockage, 1000, 30, 4000), 3000);
	assert_false(black_hole_heard(&blockage, STALLED + 9000, &path));
	assert_int_equal(blockage.since, STALLED);
	path.stall.stalled_since = STALLED + 9100;
	assert_false(black_hole_heard(&blockage, STALLED + 9100, &path));
	assert_int_equal(blockage.since, 0);
}

static void pauses_slow_paths_and_small_packets_are_no_blockage(void **state)
{
	struct blockage blockage;

	(void)state;
	assert_int_equal(blocked_after(&blockage, 20000, 30, 4000), 23000);
	assert_int_equal(blocked_after(&blockage, 1000, 700, 4000), 6000);
	assert_int_equal(blocked_after(&blockage, 1000, 30, 100), MSEC_NEVER);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_stall_with_a_live_peer_blocks_the_path_until_data_is_acknowledged),
		cmocka_unit_test(pauses_slow_paths_and_small_packets_are_no_blockage),
		cmocka_unit_test(a_stall_caps_after_500_ms_or_three_probe_timeouts),
		cmocka_unit_test(progress_prevents_the_cap),
		cmocka_unit_test(the_cap_doubles_up_to_ten_minutes_and_resets),
		cmocka_unit_test(a_late_check_waits_once_for_the_socket),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
