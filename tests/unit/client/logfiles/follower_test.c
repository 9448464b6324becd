/* follower_test.c - single cases of following files. tests/sim/follower_test.c covers races and crashes. */
#include "follower_scene.h"

static void a_last_line_waits_for_its_line_feed_until_the_rotation(void **state)
{
	(void)state;
	put(LOG, "one\r\n\ntw");
	EXPECT_LATER("one\r||");
	stop();
	put(LOG, "o\nthr");
	EXPECT_LATER("two|");
	move(LOG, LOG ".1");
	put(LOG, "");
	EXPECT("");
	put(LOG ".1", "ee");
	EXPECT_LATER("three|");
	stop();
	EXPECT_LATER("");
}

static void only_files_rotated_after_the_first_start_are_read_and_in_order(void **state)
{
	(void)state;
	put(LOG ".1", "old\n");
	put(LOG, "1\n");
	EXPECT("1|");
	stop();
	put(LOG, "2\n");
	move(LOG ".1", LOG ".4");
	move(LOG, LOG ".3");
	put(LOG ".2", "3\n4\n");
	put(LOG ".1", "5\n");
	put(LOG, "6\n");
	put("/log/app-2.log", "another log\n");
	EXPECT_LATER("2|3|4|5|6|");
}

static void equal_files_are_all_read(void **state)
{
	(void)state;
	scene.pattern = "/log/*.log";
	put(LOG, "same\n");
	put("/log/app-2.log", "same\n");
	EXPECT("same|same|");
	stop();
	move(LOG, LOG ".2");
	put(LOG ".1", "same\n");
	put(LOG, "same\n");
	EXPECT("same|same|");
}

static void a_reused_inode_is_read_from_its_start(void **state)
{
	(void)state;
	scene.files.lacks_birth_times = true;
	const struct sim_file *first = put(LOG, "head\none\n");
	EXPECT("head|one|");
	stop();
	move(LOG, "");
	assert_ptr_equal(put(LOG, "head\ntwo\nthree\n"), first);
	EXPECT("head|two|three|<truncated " LOG " 9>");
}

static void a_file_that_is_replaced_by_a_longer_copy_continues(void **state)
{
	(void)state;
	put(LOG, "1\n");
	EXPECT("1|");
	move(LOG, "");
	put(LOG, "1\n2\n");
	EXPECT("2|");
	stop();
	move(LOG, "");
	put(LOG, "1\n2\n3\n");
	EXPECT_LATER("3|");
}

static void a_copy_may_have_any_suffix_and_overwrite_the_last_one(void **state)
{
	(void)state;
	put(LOG, "1\n");
	EXPECT("1|");
	struct sim_file *copy = put(LOG ".bak", "1\n2\n");
	resize(0);
	put(LOG, "3\n");
	EXPECT("2|3|");
	sim_files_resize(&scene.files, copy, 0);
	put(LOG ".bak", "3\n4\n");
	resize(0);
	EXPECT_LATER("4|");
}

static void a_copy_is_read_if_the_original_is_truncated_before_its_first_line(void **state)
{
	(void)state;
	put(LOG, "unfinished");
	EXPECT("");
	put(LOG ".1", "unfinished");
	EXPECT_LATER("");
	resize(0);
	EXPECT_LATER("unfinished|");
}

static void truncate_after_calls(void *context)
{
	if (scene.files.calls != *(const uint64_t *)context)
		return;
	resize(FOLLOWER_READ_MIN + 1);
	put(LOG, "a longer line\n");
}

static void a_truncation_during_a_read_splits_no_line_after_a_common_header(void **state)
{
	char header[FOLLOWER_READ_MIN + 2] = {[FOLLOWER_READ_MIN] = '\n'};

	memset(header, '#', FOLLOWER_READ_MIN);
	for (uint64_t calls = 1; calls < 20; calls++) {
		put(LOG, header);
		put(LOG, "short\n");
		scene.files.interrupt = truncate_after_calls;
		scene.files.context = &calls;
		assert_non_null(strstr(run_for(500), "|a longer line|"));
		tear_down(state);
		set_up(state);
	}
}

static void a_deleted_file_is_read_to_its_end_and_closed(void **state)
{
	(void)state;
	const struct sim_file *file = put(LOG, "");
	EXPECT("");
	put(LOG, "1\n2");
	move(LOG, "");
	EXPECT_LATER("1|<no match " LOG " 0>2|");
	assert_int_equal(file->handles, 0);
	resize(100);
	EXPECT("");
	move(LOG, "");
	EXPECT_LATER("<no match " LOG " 0>");
	assert_int_equal(file->handles, 0);
}

static void a_missing_file_is_reported_once_and_continues_when_it_returns(void **state)
{
	(void)state;
	put(LOG, "1\n");
	EXPECT("1|");
	stop();
	put(LOG, "2\n");
	move(LOG, "/mnt/away");
	EXPECT_LATER("<no match " LOG " 0><vanished " LOG " 2>");
	stop();
	EXPECT_LATER("<no match " LOG " 0>");
	move("/mnt/away", LOG);
	EXPECT("2|");
}

static void a_compressed_copy_of_an_unread_file_is_reported(void **state)
{
	(void)state;
	put(LOG ".2.gz", "old\n");
	put(LOG, "");
	EXPECT("");
	stop();
	put(LOG ".1.gz", "new\n");
	EXPECT("<compressed " LOG ".1.gz 0>");
}

static void errors_are_reported_once_and_keep_the_position(void **state)
{
	(void)state;
	put(LOG, "1\n");
	EXPECT("1|");
	struct sim_file *file = put(LOG, "2\n");
	file->read_error = EIO;
	EXPECT_LATER("<unreadable " LOG " 0>");
	stop();
	file->open_error = EACCES;
	EXPECT_LATER("<unreadable " LOG " 0>");
	file->open_error = file->read_error = 0;
	EXPECT_LATER("2|");
}

static void positions_survive_a_run_with_other_patterns(void **state)
{
	(void)state;
	put(LOG, "1\n");
	put("/log/other.log", "a\n");
	EXPECT("1|");
	stop();
	put(LOG, "2\n");
	scene.pattern = "/log/other.log";
	EXPECT_LATER("a|");
	stop();
	scene.pattern = "/log/*.log";
	EXPECT_LATER("2|");
}

static void long_lines_fail_or_are_cut_or_skipped(void **state)
{
	static char line[LONG_LINE + 1];

	(void)state;
	memset(line, 'x', LONG_LINE);
	put(LOG, line);
	put(LOG, "\n");
	assert_int_equal(strspn(run_for(1), "x"), LONG_LINE);
	stop();
	scene.options.line_max = 4;
	put(LOG, "abcd\nabc\xc3\xa4\n");
	EXPECT("abcd|<long " LOG " 200006>");
	stop();
	scene.options.on_long = FOLLOWER_LONG_CUT;
	EXPECT("<long " LOG " 200006>abc|");
	put(LOG, line);
	EXPECT("");
	stop();
	scene.options.on_long = FOLLOWER_LONG_SKIP;
	put(LOG, "x\nend\n");
	EXPECT("<long " LOG " 200012>end|");
}

static void idle_files_cost_no_call_between_routine_scans(void **state)
{
	char path[SIM_PATH_SIZE];

	(void)state;
	scene.pattern = "/log/*";
	for (int i = 0; i < 100; i++) {
		snprintf(path, sizeof path, "/log/%d", i);
		put(path, "a\nunfinished");
	}
	assert_int_equal(strlen(run_for(1)), 200);
	scene.files.calls = 0;
	assert_string_equal(run_for(FOLLOWER_SCAN_EVERY - 1), "");
	assert_int_equal(follower_backlog(scene.follower).lines, 0);
	assert_int_equal(scene.files.calls, 0);
}

static void a_copy_of_a_temporary_name_continues(void **state)
{
	(void)state;
	follow_one_rename(LOG ".tmp");
	copy_file(LOG ".tmp", LOG ".1");
	EXPECT("");
	move(LOG ".tmp", "");
	EXPECT_LATER("");
}

static void an_unpacked_archive_is_not_read_again(void **state)
{
	(void)state;
	follow_one_rename(LOG ".1");
	convert(LOG ".1", LOG ".1.gz");
	EXPECT_LATER("");
	stop();
	EXPECT("");
	put(LOG ".1", "1");
	EXPECT("");
	put(LOG ".1", "\n")->modified = sim_files_find(&scene.files, LOG ".1.gz")->modified;
	move(LOG ".1.gz", "");
	EXPECT_LATER("");
}

static void late_lines_in_an_archive_are_reported(void **state)
{
	for (int is_late = 0; is_late < 2; is_late++) {
		follow_one_rename(LOG ".1");
		stop();
		if (is_late)
			put(LOG ".1", "late\n");
		convert(LOG ".1", LOG ".1.gz");
		EXPECT_LATER(is_late ? "<compressed " LOG ".1.gz 0>" : "");
		tear_down(state);
		set_up(state);
	}
}

static void an_archive_of_lines_that_a_pause_left_unread_is_reported_once(void **state)
{
	(void)state;
	put(LOG, "");
	EXPECT("");
	put(LOG, "1\n");
	copy_file(LOG, LOG ".1.gz");
	resize(0);
	EXPECT("<compressed " LOG ".1.gz 0>");
	stop();
	EXPECT_LATER("");
}

static void a_rotation_that_would_leave_no_trace_is_reported(void **state)
{
	(void)state;
	put(LOG, "1\n");
	EXPECT("1|");
	resize(0);
	EXPECT("<truncated " LOG " 2>");
	stop();
	EXPECT("");
	stop();
	put(LOG, "3\n");
	EXPECT("<unverified " LOG " 0>3|");
}

static void backups_of_the_log_repeat_no_line(void **state)
{
	(void)state;
	for (int i = 0; i < FOLLOWER_READ_MIN; i++)
		put(LOG, "0\n");
	(void)run_for(500);
	put(LOG ".4", "0\n0");
	put(LOG, "1\n");
	EXPECT("1|");
	stop();
	copy_file(LOG, LOG ".3");
	put(LOG, "2\n");
	copy_file(LOG, LOG ".2");
	put(LOG, "3\n");
	copy_file(LOG, LOG ".1");
	resize(0);
	EXPECT_LATER("2|3|");
}

static void equal_generations_of_a_truncated_log_are_all_read(void **state)
{
	(void)state;
	put(LOG, "ok\n");
	EXPECT("ok|");
	stop();
	for (int i = 0; i < 2; i++) {
		copy_file(LOG, i == 0 ? LOG ".2" : LOG ".1");
		resize(0);
		put(LOG, "ok\n");
	}
	EXPECT_LATER("ok|ok|");
}

static void a_generation_that_was_compressed_between_two_scans_is_reported(void **state)
{
	(void)state;
	put(LOG, "1\n");
	EXPECT("1|");
	convert(LOG, LOG ".2.gz");
	put(LOG ".1.gz", "2\n");
	put(LOG, "3\n");
	EXPECT_LATER("<compressed " LOG ".1.gz 0>3|");
}

static void a_shredded_file_is_not_read(void **state)
{
	(void)state;
	follow_one_rename(LOG ".1");
	struct sim_file *file = put(LOG ".1", "");
	sim_files_resize(&scene.files, file, FOLLOWER_READ_MIN);
	for (size_t i = 0; i < file->content.size; i++)
		file->content.data[i] = (uint8_t)(i * 37);
	EXPECT_LATER("<compressed " LOG ".1 0>");
}

static void a_deleted_file_is_followed_while_it_has_a_writer(void **state)
{
	(void)state;
	struct sim_file *file = put(LOG, "");
	EXPECT("");
	move(LOG, "");
	put(LOG, "");
	file->writers = WRITERS_SOME;
	EXPECT_LATER("<orphaned " LOG " 0>");
	sim_files_append(&scene.files, file, bytes_of_text("1\n"));
	file->writers = WRITERS_UNKNOWN;
	EXPECT_LATER("1|<vanished " LOG " 2>");
}

static void a_stop_reports_a_deleted_file_that_has_a_writer(void **state)
{
	(void)state;
	struct sim_file *file = put(LOG, "1\n");
	EXPECT("1|");
	move(LOG, "");
	put(LOG, "");
	file->writers = WRITERS_SOME;
	EXPECT_LATER("<orphaned " LOG " 0>");
	buffer_clear(&scene.output);
	stop();
	assert_true(bytes_equal(buffer_bytes(&scene.output), bytes_of_text("<vanished " LOG " 2>")));
}

static void a_matched_name_with_a_port_is_a_log_of_its_own(void **state)
{
	static const char *const exclusion = "app.log";

	for (size_t exclusions = 0; exclusions < 2; exclusions++) {
		scene.pattern = "/log/*.log";
		scene.options.adds_names = true;
		scene.options.exclusion = &exclusion;
		scene.options.exclusions = exclusions;
		put(LOG, "");
		put("/log/app.8080.log", "1\n");
		EXPECT("/log/app.8080.log\t1|");
		tear_down(state);
		set_up(state);
	}
}

static void an_excluded_name_with_a_port_is_not_read_as_a_generation(void **state)
{
	static const char *const exclusion = "app.8080.log";

	(void)state;
	scene.options.exclusion = &exclusion;
	scene.options.exclusions = 1;
	put(LOG, "1\n");
	put("/log/app.8080.log", "foreign\n");
	EXPECT_LATER("1|");
	stop();
	put("/log/app.8080.log", "foreign\n");
	EXPECT_LATER("");
}

static void a_numbered_log_that_is_excluded_by_name_is_never_read(void **state)
{
	static const char *const exclusion[] = {"app.2.log", "*.443.log"},
				 *const path[] = {"/log/app.2.log", "/log/app.443.log"};

	for (size_t i = 0; i < 2; i++) {
		scene.options.exclusion = &exclusion[i];
		scene.options.exclusions = 1;
		put(LOG, "1\n");
		put(path[i], "foreign\n");
		EXPECT_LATER("1|");
		stop();
		put(path[i], "foreign\n");
		EXPECT_LATER("");
		move(path[i], i ? "/log/app.443-20270101.log" : "/log/app.2.log.1");
		move(LOG, LOG ".1");
		put(path[i], "");
		put(LOG, "2\n");
		EXPECT_LATER("2|");
		put(path[i], "foreign\n");
		EXPECT_LATER("");
		tear_down(state);
		set_up(state);
	}
}

static void a_generation_with_a_port_number_is_read_if_it_grows_during_a_stop(void **state)
{
	(void)state;
	put(LOG, "1\n");
	EXPECT("1|");
	move(LOG, "/log/app.443.log");
	put(LOG, "2\n");
	EXPECT("2|");
	stop();
	put("/log/app.443.log", "3\n");
	EXPECT_LATER("3|");
}

static void a_younger_numbered_log_that_grows_during_a_stop_is_not_read(void **state)
{
	(void)state;
	put(LOG, "1\n");
	put("/log/app.443.log", "foreign\n");
	EXPECT_LATER("1|");
	stop();
	put("/log/app.443.log", "foreign\n");
	put(LOG, "2\n");
	EXPECT_LATER("<unmatched /log/app.443.log 0>2|");
}

static void a_numbered_log_beside_an_excluded_one_is_read_or_reported(void **state)
{
	static const char *const exclusion = "app.log";
	static const struct {
		const char *pattern, *path, *expected;
	} cases[] = {{"/log/*.log", "/log/app.80.log", "<no match /log/*.log 0><unmatched /log/app.80.log 0>"},
		{"/log/app.2.log", "/log/app.2.log", "1|"},
		{"/log/*.log", "/log/app.2.log", "<no match /log/*.log 0><unmatched /log/app.2.log 0>"}};

	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		scene.pattern = cases[i].pattern;
		scene.options.exclusion = &exclusion;
		scene.options.exclusions = 1;
		put(LOG, "excluded\n");
		put(cases[i].path, "1\n");
		EXPECT_LATER(cases[i].expected);
		tear_down(state);
		set_up(state);
	}
}

static void a_copy_with_a_number_of_four_digits_is_a_generation(void **state)
{
	(void)state;
	put(LOG, "1\n");
	EXPECT("1|");
	stop();
	put(LOG, "2\n");
	copy_file(LOG, "/log/app.1000.log");
	resize(0);
	put(LOG, "3\n");
	EXPECT_LATER("2|3|");
}

static void generations_with_unknown_names_are_reported(void **state)
{
	(void)state;
	put(LOG, "1\n");
	EXPECT("1|");
	stop();
	move(LOG, LOG ".Monday");
	put(LOG ".Tuesday", "2\n");
	put(LOG, "3\n");
	EXPECT_LATER("<unmatched " LOG ".Tuesday 0>3|");
}

static void a_new_pattern_for_a_moved_log_skips_no_generation(void **state)
{
	(void)state;
	put(LOG, "1\n");
	EXPECT("1|");
	stop();
	scene.pattern = "/log/new/app.log";
	move(LOG, "/log/new/app.log.2");
	put("/log/new/app.log.1", "2\n");
	put(scene.pattern, "3\n");
	EXPECT_LATER("2|3|");
}

static void generations_in_another_directory_are_found_and_read_in_order(void **state)
{
	for (int variant = 0; variant < 4; variant++) {
		bool copies = variant & 1, stops = variant & 2;

		put("/old/app.log.3", "before the first start\n");
		put(LOG, "1\n");
		EXPECT("1|");
		if (stops)
			stop();
		for (int i = 0; i < 2; i++) {
			const char *name = i == 0 ? "/old/app.log.2" : "/old/app.log.1";

			put(LOG, i == 0 ? "2\n" : "3\n");
			if (copies)
				copy_file(LOG, name);
			else
				move(LOG, name);
			resize(0);
		}
		put("/old/other.log.1", "another log\n");
		put(LOG, "4\n");
		EXPECT_LATER("2|3|4|");
		tear_down(state);
		set_up(state);
	}
}

static void a_distant_directory_is_remembered_for_all_logs(void **state)
{
	(void)state;
	scene.pattern = "/log/*.log";
	follow_one_rename("/far/away/app.log.1");
	stop();
	put("/far/away/foreign.log.1", "of another directory\n");
	put("/far/away/new.log.1", "3\n");
	put("/log/new.log", "4\n");
	EXPECT_LATER("<unanchored /log/new.log 0>3|4|");
}

static void the_targets_of_a_link_between_two_runs_are_read_or_reported(void **state)
{
	(void)state;
	put("/log/day-7.txt", "before the first start\n");
	put(LOG, "1\n");
	EXPECT("1|");
	stop();
	move(LOG, "/log/day-8.txt");
	put("/log/day-10.txt", "2\n");
	put("/log/holiday.txt", "unknown\n");
	put(LOG, "3\n");
	put("/log/day-12.txt", "not linked yet\n");
	EXPECT_LATER("<unmatched /log/holiday.txt 0>2|3|");
}

static void a_save_through_a_backup_name_repeats_no_line(void **state)
{
	for (int is_matched = 0; is_matched < 2; is_matched++) {
		scene.pattern = is_matched ? "/log/*" : LOG;
		put(LOG, "1\n2\n");
		EXPECT("1|2|");
		move(LOG, LOG "~");
		put(LOG, "1\n");
		EXPECT("");
		put(LOG, "2\n3\n");
		EXPECT("3|");
		stop();
		EXPECT_LATER("");
		tear_down(state);
		set_up(state);
	}
}

static void a_matching_backup_is_read_only_if_it_differs(void **state)
{
	(void)state;
	scene.pattern = "/log/*.log";
	put(LOG, "1\n");
	EXPECT("1|");
	copy_file(LOG, "/log/app-backup.log");
	put(LOG, "2\n");
	EXPECT("2|");
	move(LOG, "");
	EXPECT_LATER("");
	stop();
	EXPECT_LATER("");
	put("/log/app-backup.log", "own\n");
	EXPECT("1|own|");
}

static void a_live_log_is_not_taken_for_a_rotation(void **state)
{
	(void)state;
	put("/log/app.2.log", "a\n");
	put(LOG, "1\n");
	EXPECT("1|");
	put("/log/app.2.log", "b\n");
	put("/log/app-123456.log", "c\n");
	put("/log/app-2.log", "d\n");
	EXPECT_LATER("<unmatched /log/app-123456.log 0><unmatched /log/app.2.log 0>");
	stop();
	move(LOG, "/log/app.1.log");
	put("/log/app.0.log", "2\n");
	put(LOG, "3\n");
	EXPECT_LATER("2|3|");
	stop();
	scene.pattern = "/log/app.2.log";
	EXPECT_LATER("a|b|");
}

static void a_log_that_appears_around_a_rotation_is_not_taken_for_a_generation(void **state)
{
	for (int variant = 0; variant < 4; variant++) {
		put(LOG, "1\n");
		EXPECT("1|");
		move(LOG, variant & 1 ? LOG ".1" : "/log/app.1.log");
		put(LOG, "");
		if (variant & 2)
			stop();
		else
			EXPECT("");
		put("/log/app.8080.log", "foreign\n");
		put(LOG, "2\n");
		EXPECT_LATER("<unmatched /log/app.8080.log 0>2|");
		stop();
		put("/log/app.8080.log", "foreign\n");
		EXPECT_LATER("");
		tear_down(state);
		set_up(state);
	}
}

static void a_matching_log_with_a_rotated_name_keeps_its_lines_whole(void **state)
{
	(void)state;
	scene.pattern = "/log/*.log";
	put(LOG, "1\n");
	EXPECT("1|");
	put("/log/app.2.log", "tw");
	EXPECT_LATER("");
	put("/log/app.2.log", "o\n");
	EXPECT("two|");
}

static void a_copy_in_a_subdirectory_is_read_although_its_truncation_left_no_trace(void **state)
{
	for (int stops = 0; stops < 2; stops++) {
		put("/log/old/app.log.2", "before the first start\n");
		put(LOG, "");
		EXPECT("");
		if (stops)
			stop();
		put("/log/old/app.log.1", "1\n");
		put(LOG, "2\n");
		EXPECT_LATER(stops ? "<unanchored " LOG " 0>1|2|" : "1|2|");
		tear_down(state);
		set_up(state);
	}
}

static void generations_that_may_have_passed_during_a_pause_are_read_or_reported(void **state)
{
	(void)state;
	put(LOG, "");
	EXPECT("");
	put("/old/app.log.1", "0\n");
	put(LOG, "1\n");
	EXPECT("<unmatched /old/app.log.1 0>1|");
	move(LOG, "");
	scene.files.clock += 1000000000;
	put(LOG, "3\n");
	EXPECT_LATER("<unverified " LOG " 0>3|");
}

static void generations_that_expired_or_were_compressed_unseen_are_reported(void **state)
{
	(void)state;
	scene.pattern = "/log/*.log";
	put(LOG ".1", "old\n");
	put(LOG, "");
	EXPECT("");
	stop();
	move(LOG ".1", "");
	put(LOG ".2", "2\n");
	put(LOG ".1", "3\n");
	put("/log/new.log.1.gz", "a\n");
	EXPECT_LATER("<unverified " LOG " 0><compressed /log/new.log.1.gz 0>2|3|");
}

static void an_equal_generation_after_an_archive_is_read(void **state)
{
	(void)state;
	put(LOG, "ok\n");
	EXPECT("ok|");
	stop();
	convert(LOG, LOG ".1.gz");
	put(LOG, "ok\n");
	EXPECT("ok|<vanished " LOG " 3>");
}

static void a_rotated_file_may_be_copied_and_truncated_again(void **state)
{
	(void)state;
	scene.pattern = "/log/*.log";
	follow_one_rename("/log/app.1.log");
	copy_file("/log/app.1.log", "/log/app.1.1.log");
	sim_files_resize(&scene.files, put("/log/app.1.log", ""), 0);
	EXPECT_LATER("");
}

static void an_empty_log_that_is_copied_and_then_renamed_stays_in_order(void **state)
{
	(void)state;
	put(LOG, "");
	EXPECT("");
	put(LOG ".2", "1\n2\n");
	put(LOG, "3\n");
	move(LOG, LOG ".1");
	EXPECT("1|2|3|");
}

static bool lists_source(const char *path, const char *source)
{
	struct buffer names = {0};
	bool is_listed = false;

	rotated_name_list_sources(path, &names);
	for (size_t at = 0; at < names.size; at += strlen((const char *)names.data + at) + 1)
		is_listed |= strcmp((const char *)names.data + at, source) == 0;
	buffer_fini(&names);
	return is_listed;
}

/* The index of the files finds a log only through these names. */
static void the_sources_of_a_name_include_all_from_which_it_derives(void **state)
{
	static const char *const part[] = {"", "a", ".log", ".1", "-20260131", "_x", "~", ".gz", "."};
	enum { PARTS = sizeof part / sizeof part[0], SOURCES = PARTS * PARTS * PARTS };
	size_t derived = 0;

	(void)state;
	for (size_t i = 0; i < (size_t)SOURCES * SOURCES; i++) {
		const char *of[6];
		char source[64], name[64];

		for (size_t n = 0, rest = i; n < 6; n++, rest /= PARTS)
			of[n] = part[rest % PARTS];
		snprintf(source, sizeof source, "%s%s%s", of[0], of[1], of[2]);
		snprintf(name, sizeof name, "/d.d/%s%s%s%s%s%s", of[0], of[1], of[3], of[2], of[4], of[5]);
		if (rotated_name_derives(name, source)) {
			assert_true(lists_source(name, source));
			derived++;
		}
	}
	assert_true(derived > SOURCES);
}

static void rotated_names_have_a_number_or_a_date(void **state)
{
	static const char *const rotated[] = {"/a.log.1", "/a.log.12", "/a.log-20260131", "/a.log.2026-01-31", "/a.1.log",
		"/a-2026-01-31.log", "/a_20260131.log", "/a.log-31Jan2026", "/a.log.1.old", "/a.log.20260131T1300Z"};
	static const char *const other[] = {"/a.log", "/a-2.log", "/a2.log", "/b.1/a", "/.1", "/.gz", "/"};

	(void)state;
	for (size_t i = 0; i < sizeof rotated / sizeof rotated[0]; i++) {
		char *origin = rotated_name_origin(rotated[i], 0);

		assert_string_equal(origin, "/a.log");
		assert_true(rotated_name_derives(rotated[i], "/a.log"));
		memory_free(origin);
	}
	for (size_t i = 0; i < sizeof other / sizeof other[0]; i++)
		assert_true(!rotated_name_origin(other[i], 0) && !rotated_name_derives(other[i], "/a.log"));
	assert_true(rotated_name_compare("a.10", "a.9") < 0 && rotated_name_compare("a.2", "a.1") < 0);
	assert_true(rotated_name_compare("a.2026-01-30", "a.2026-01-31") < 0);
}

static void an_empty_log_that_may_have_been_copied_far_away_is_reported(void **state)
{
	(void)state;
	put(LOG, "");
	EXPECT("");
	stop();
	EXPECT("");
	stop();
	put(LOG, "1\n");
	copy_file(LOG, "/far/away/app.log.1");
	resize(0);
	put(LOG, "2\n");
	EXPECT_LATER("<unmatched /far/away/app.log.1 0>2|");
	stop();
	put(LOG, "3\n");
	EXPECT_LATER("3|");
}

static void a_file_in_another_directory_is_only_reported_for_its_name_and_time(void **state)
{
	static const char *const foreign[] = {"/old/app.log.1", "/bakery/app.log.1", "/log/bakery/app.log.1"};
	static const char *const header[] = {"", "time,message\n"};
	char expected[64];

	for (size_t i = 0; i < 2 * (sizeof foreign / sizeof *foreign); i++) {
		put("/old/app.log.2", "before the first start\n");
		put(LOG, header[i % 2]);
		EXPECT(i % 2 ? "time,message|" : "");
		stop();
		put(foreign[i / 2], "time,message\nforeign\n");
		put(LOG, "2\n");
		snprintf(expected, sizeof expected, "<unmatched %s 0>2|", foreign[i / 2]);
		/* A log with a position is intact, so its siblings are not searched. */
		EXPECT_LATER(i % 2 && i < 4 ? "2|" : expected);
		tear_down(state);
		set_up(state);
	}
}

static void a_file_in_another_directory_is_read_if_a_pattern_matches_it(void **state)
{
	static const char *const patterns[] = {LOG, "/old/app.log*"};

	(void)state;
	scene.options.pattern = patterns;
	scene.options.patterns = 2;
	put(LOG, "");
	EXPECT("<no match /old/app.log* 0>");
	stop();
	put("/old/app.log.1", "1\n");
	put(LOG, "2\n");
	EXPECT_LATER("<unanchored " LOG " 0>2|1|");
}

static void a_power_cut_keeps_every_line_before_a_position(void **state)
{
	(void)state;
	struct sim_file *log = put(LOG, "1\n");
	EXPECT("1|");
	put(LOG, "2\n");
	EXPECT("2|");
	put(LOG, "lost\n");
	stop();
	resize(log->synced);
	put(LOG, "3\n");
	EXPECT_LATER("3|");
}

static void a_copy_and_its_truncation_are_synced_before_the_position_moves(void **state)
{
	(void)state;
	const struct sim_file *log = put(LOG, "1\n");
	EXPECT("1|");
	const struct sim_file *copy = copy_file(LOG, LOG ".1");
	resize(0);
	EXPECT("");
	assert_int_equal(copy->synced, 2);
	assert_int_equal(log->synced, 0);
}

static void an_open_file_stays_the_same_when_its_time_of_birth_changes(void **state)
{
	for (int is_empty = 0; is_empty < 2; is_empty++) {
		struct sim_file *log = put(LOG, is_empty ? "" : "1\n");
		EXPECT(is_empty ? "" : "1|");
		log->born = ++scene.files.clock;
		put(LOG, "2\n");
		EXPECT_LATER("2|");
		stop();
		put(LOG, "3\n");
		move(LOG, "/log/other");
		put(LOG, "4\n");
		EXPECT_LATER("3|4|");
		tear_down(state);
		set_up(state);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_last_line_waits_for_its_line_feed_until_the_rotation),
		TEST(only_files_rotated_after_the_first_start_are_read_and_in_order),
		TEST(equal_files_are_all_read),
		TEST(a_reused_inode_is_read_from_its_start),
		TEST(a_file_that_is_replaced_by_a_longer_copy_continues),
		TEST(a_copy_may_have_any_suffix_and_overwrite_the_last_one),
		TEST(a_copy_is_read_if_the_original_is_truncated_before_its_first_line),
		TEST(a_truncation_during_a_read_splits_no_line_after_a_common_header),
		TEST(a_deleted_file_is_read_to_its_end_and_closed),
		TEST(a_missing_file_is_reported_once_and_continues_when_it_returns),
		TEST(a_compressed_copy_of_an_unread_file_is_reported),
		TEST(errors_are_reported_once_and_keep_the_position),
		TEST(positions_survive_a_run_with_other_patterns),
		TEST(long_lines_fail_or_are_cut_or_skipped),
		TEST(idle_files_cost_no_call_between_routine_scans),
		TEST(a_copy_of_a_temporary_name_continues),
		TEST(an_unpacked_archive_is_not_read_again),
		TEST(late_lines_in_an_archive_are_reported),
		TEST(an_archive_of_lines_that_a_pause_left_unread_is_reported_once),
		TEST(a_rotation_that_would_leave_no_trace_is_reported),
		TEST(backups_of_the_log_repeat_no_line),
		TEST(equal_generations_of_a_truncated_log_are_all_read),
		TEST(a_generation_that_was_compressed_between_two_scans_is_reported),
		TEST(a_shredded_file_is_not_read),
		TEST(a_deleted_file_is_followed_while_it_has_a_writer),
		TEST(a_stop_reports_a_deleted_file_that_has_a_writer),
		TEST(a_matched_name_with_a_port_is_a_log_of_its_own),
		TEST(an_excluded_name_with_a_port_is_not_read_as_a_generation),
		TEST(a_numbered_log_that_is_excluded_by_name_is_never_read),
		TEST(a_generation_with_a_port_number_is_read_if_it_grows_during_a_stop),
		TEST(a_younger_numbered_log_that_grows_during_a_stop_is_not_read),
		TEST(a_numbered_log_beside_an_excluded_one_is_read_or_reported),
		TEST(a_copy_with_a_number_of_four_digits_is_a_generation),
		TEST(generations_with_unknown_names_are_reported),
		TEST(a_new_pattern_for_a_moved_log_skips_no_generation),
		TEST(generations_in_another_directory_are_found_and_read_in_order),
		TEST(a_distant_directory_is_remembered_for_all_logs),
		TEST(the_targets_of_a_link_between_two_runs_are_read_or_reported),
		TEST(a_save_through_a_backup_name_repeats_no_line),
		TEST(a_matching_backup_is_read_only_if_it_differs),
		TEST(a_live_log_is_not_taken_for_a_rotation),
		TEST(a_log_that_appears_around_a_rotation_is_not_taken_for_a_generation),
		TEST(a_matching_log_with_a_rotated_name_keeps_its_lines_whole),
		TEST(a_copy_in_a_subdirectory_is_read_although_its_truncation_left_no_trace),
		TEST(generations_that_may_have_passed_during_a_pause_are_read_or_reported),
		TEST(generations_that_expired_or_were_compressed_unseen_are_reported),
		TEST(an_equal_generation_after_an_archive_is_read),
		TEST(a_rotated_file_may_be_copied_and_truncated_again),
		TEST(an_empty_log_that_is_copied_and_then_renamed_stays_in_order),
		TEST(rotated_names_have_a_number_or_a_date),
		TEST(the_sources_of_a_name_include_all_from_which_it_derives),
		TEST(an_empty_log_that_may_have_been_copied_far_away_is_reported),
		TEST(a_file_in_another_directory_is_only_reported_for_its_name_and_time),
		TEST(a_file_in_another_directory_is_read_if_a_pattern_matches_it),
		TEST(a_power_cut_keeps_every_line_before_a_position),
		TEST(a_copy_and_its_truncation_are_synced_before_the_position_moves),
		TEST(an_open_file_stays_the_same_when_its_time_of_birth_changes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
