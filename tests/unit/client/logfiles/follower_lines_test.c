/* follower_lines_test.c - which lines become records, and in which form. */
#include "follower_scene.h"

static bool is_indented(void *listener, struct bytes line)
{
	(void)listener;
	return line.size > 0 && line.data[0] == ' ';
}

static void add_hole(size_t size)
{
	resize(put(LOG, "")->content.size + size);
}

static void a_joined_record_waits_for_its_next_line_also_across_a_restart(void **state)
{
	(void)state;
	scene.options.joins = is_indented;
	put(LOG, "a\nb\n 1\n");
	EXPECT("a|");
	stop();
	put(LOG, " 2\nc\n 3\n");
	EXPECT("b\n 1\n 2|");
	assert_string_equal(run_for(FOLLOWER_JOIN_QUIET), "c\n 3|");
	put(LOG, "d\n 4\n");
	move(LOG, LOG ".1");
	put(LOG, "e\nf\n");
	EXPECT("d\n 4|e|");
}

static void a_line_that_does_not_fit_starts_the_next_record(void **state)
{
	(void)state;
	scene.options.joins = is_indented;
	for (int i = 0; i < LONG_LINE / 10; i++)
		put(LOG, " 23456789\n");
	put(LOG, " rest\nnext\n");
	assert_string_equal(run_for(500) + LONG_LINE - 1, "| rest|");
}

static void a_record_has_the_name_of_its_log_within_the_maximum(void **state)
{
	(void)state;
	scene.options.adds_names = true;
	scene.options.on_long = FOLLOWER_LONG_CUT;
	put(LOG, "\n");
	EXPECT(LOG "\t|");
	put(LOG, "2\n");
	move(LOG, LOG ".1");
	EXPECT(LOG "\t2|");
	for (int i = 0; i < LONG_LINE / 10; i++)
		put(LOG, "0123456789");
	put(LOG, "\n");
	assert_int_equal(strlen(run_for(500)), strlen("<long " LOG " 0>|") + LONG_LINE);
}

static void only_the_first_start_skips_existing_lines(void **state)
{
	(void)state;
	scene.pattern = "/log/*";
	scene.options.starts_at_end = true;
	put(LOG ".1", "older\n");
	put(LOG, "old\nhal");
	EXPECT_LATER("");
	stop();
	put(LOG, "f\n");
	put("/log/new", "new\n");
	EXPECT_LATER("half|new|");
}

static void an_exclusion_covers_a_log_and_its_rotated_files(void **state)
{
	(void)state;
	scene.pattern = "/log/*";
	scene.options.exclusion = (const char *const[]){"debug.log", "/log/*.tmp"};
	scene.options.exclusions = 2;
	put("/log/debug.log.1", "a\n");
	put("/log/debug.log", "b\n");
	put("/log/c.tmp", "c\n");
	put(LOG, "1\n");
	EXPECT_LATER("1|");
}

static void a_hole_ends_a_line_and_is_skipped(void **state)
{
	for (int variant = 0; variant < 4; variant++) {
		size_t size = variant & 1 ? FOLLOWER_HOLE : 2 * LONG_LINE;

		scene.options.joins = variant & 2 ? is_indented : NULL;
		put(LOG, "1\n");
		add_hole(size);
		put(LOG, "hal");
		add_hole(size);
		EXPECT_LATER("1|");
		stop();
		put(LOG, "2\n");
		add_hole(size);
		move(LOG, LOG ".1");
		put(LOG, "3\n");
		EXPECT_LATER("hal|2|3|");
		move(LOG ".1", "");
		EXPECT_LATER("");
		tear_down(state);
		set_up(state);
	}
}

static void reserved_space_that_is_filled_without_an_event_is_read(void **state)
{
	(void)state;
	struct sim_file *file = put(LOG, "1\n");
	add_hole(LONG_LINE + 1);
	EXPECT("1|");
	memcpy(file->content.data + 2, "2\nth", sizeof "2\nth");
	EXPECT_LATER("2|");
	memcpy(file->content.data + 6, "ree\n", sizeof "ree\n");
	EXPECT_LATER("three|");
}

static void utf16_is_named_with_and_without_a_byte_order_mark(void **state)
{
	for (size_t skipped = 0; skipped < 4; skipped += 2) {
		sim_files_append(&scene.files, put(LOG, ""), bytes_of(&"\xff\xfeo\0n\0e\0\n\0"[skipped], 10 - skipped));
		assert_non_null(strstr(run_for(500), "<utf-16 " LOG " 0>"));
		tear_down(state);
		set_up(state);
	}
}

static void the_backlog_grows_and_ages_while_nothing_is_read(void **state)
{
	(void)state;
	put(LOG, "1\n");
	EXPECT("1|");
	uint64_t written = put(LOG, "2\n3\n")->modified;
	sim_files_send_events(&scene.files, scene.follower);
	assert_int_equal(follower_backlog(scene.follower).lines, 2);
	for (int i = 0; i < 20000; i++)
		put(LOG, "4\n");
	struct follower_backlog backlog = follower_backlog(scene.follower);
	assert_true(backlog.lines == 20002 && backlog.bytes == 40004 && backlog.written_by == written);
	(void)run_for(500);
	put(LOG, "unfinished");
	sim_files_send_events(&scene.files, scene.follower);
	backlog = follower_backlog(scene.follower);
	assert_true(backlog.lines == 0 && backlog.written_by == UINT64_MAX);
}

static const char *numbered_log(int number)
{
	static char path[SIM_PATH_SIZE];

	snprintf(path, sizeof path, "/log/%03dx.log", number);
	return path;
}

static void the_backlog_examines_a_limited_number_of_files_in_turn(void **state)
{
	const int logs = FOLLOWER_LAG_FILES + 20;

	(void)state;
	scene.pattern = "/log/*.log";
	for (int i = 0; i < logs; i++)
		put(numbered_log(i), "1\n2\n");
	scene.is_spool_full = true;
	EXPECT("");
	put(numbered_log(logs - 1), "3\n");
	scene.files.calls = 0;
	struct follower_backlog backlog = follower_backlog(scene.follower);
	assert_true(backlog.lines == 2 * (uint64_t)logs && backlog.bytes == 4 * (uint64_t)logs);
	assert_int_equal(backlog.written_by, sim_files_find(&scene.files, numbered_log(0))->modified);
	assert_in_range(scene.files.calls, FOLLOWER_LAG_FILES, 3 * FOLLOWER_LAG_FILES);
	assert_int_equal(follower_backlog(scene.follower).lines, 2 * logs + 1);
}

static void the_pause_after_a_slow_scan_starts_at_its_end(void **state)
{
	(void)state;
	put(LOG, "1\n");
	EXPECT("1|");
	follower_on_rename(scene.follower);
	follower_turn(scene.follower, scene.now);
	scene.now += 6 * FOLLOWER_SCAN_EVERY;
	assert_true(follower_deadline(scene.follower) < scene.now);
	follower_end_turn(scene.follower, scene.now);
	assert_in_range(follower_deadline(scene.follower), scene.now + 1, scene.now + 100);
}

/* Two scans see the log, and a third is due. The caller's turn reads before that one. */
static void leave_unread_before_a_scan(void)
{
	put(LOG, "1\n");
	scene.is_spool_full = true;
	EXPECT("");
	follower_on_rename(scene.follower);
	follower_turn(scene.follower, scene.now);
	follower_on_rename(scene.follower);
	scene.is_spool_full = false;
}

static void an_unchanged_log_is_read_although_events_keep_a_scan_due(void **state)
{
	(void)state;
	leave_unread_before_a_scan();
	assert_string_equal(run_for(1), "1|");
}

static void a_truncated_unread_log_waits_for_the_scan_that_finds_its_copy(void **state)
{
	static const char *const copies[] = {LOG ".1", "/log/old/app.log.1"};

	for (size_t i = 0; i < sizeof copies / sizeof copies[0]; i++) {
		leave_unread_before_a_scan();
		copy_file(LOG, copies[i]);
		resize(0);
		put(LOG, "2\n")->was_written = false; /* that event is late */
		assert_string_equal(run_for(1), "");
		EXPECT("1|2|");
		tear_down(state);
		set_up(state);
	}
}

/* The two files are in different words of the set of ready files. */
static void busy_logs_take_turns_among_idle_ones(void **state)
{
	(void)state;
	scene.pattern = "/log/*.log";
	for (int i = 0; i < 120; i++)
		put(numbered_log(i), "");
	EXPECT("");
	put(numbered_log(3), "a\na\na\n");
	put(numbered_log(110), "b\nb\n");
	EXPECT("a|b|a|b|a|");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_joined_record_waits_for_its_next_line_also_across_a_restart),
		TEST(a_line_that_does_not_fit_starts_the_next_record),
		TEST(a_record_has_the_name_of_its_log_within_the_maximum),
		TEST(only_the_first_start_skips_existing_lines),
		TEST(an_exclusion_covers_a_log_and_its_rotated_files),
		TEST(a_hole_ends_a_line_and_is_skipped),
		TEST(reserved_space_that_is_filled_without_an_event_is_read),
		TEST(utf16_is_named_with_and_without_a_byte_order_mark),
		TEST(the_backlog_grows_and_ages_while_nothing_is_read),
		TEST(the_backlog_examines_a_limited_number_of_files_in_turn),
		TEST(the_pause_after_a_slow_scan_starts_at_its_end),
		TEST(an_unchanged_log_is_read_although_events_keep_a_scan_due),
		TEST(a_truncated_unread_log_waits_for_the_scan_that_finds_its_copy),
		TEST(busy_logs_take_turns_among_idle_ones),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
