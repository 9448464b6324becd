/* follower_archive_test.c - generations that were compressed or moved far away. */
#include "follower_scene.h"

#define HOUR 3600000000000 /* nanoseconds */

static struct sim_file *pack(const char *from, const char *to)
{
	convert(from, to);
	struct sim_file *archive = sim_files_find(&scene.files, to);
	archive->is_gzip = true;
	return archive;
}

static void read_one_line_and_stop(void)
{
	put(LOG, "1\n");
	EXPECT("1|");
	stop();
}

static void archives_of_a_stop_are_read_once_and_in_order(void **state)
{
	for (int variant = 0; variant < 8; variant++) {
		const char *const name[][2] = {{LOG ".2.gz", LOG ".1.gz"}, {"/old/app.2.log.gz", "/old/app.1.log.gz"}};

		scene.pattern = variant & 4 ? "/log/*" : LOG;
		put(LOG ".3.gz", "before the first start\n")->is_gzip = true;
		read_one_line_and_stop();
		for (int i = 0; i < 2; i++) {
			put(LOG, i == 0 ? "2\n" : "3");
			pack(LOG, name[variant & 1][i])->modified += (variant & 2) != 0;
		}
		put(LOG, "4\n");
		EXPECT_LATER("2|3|4|");
		stop();
		EXPECT_LATER("");
		assert_int_equal(scene.files.unpacks, 2);
		tear_down(state);
		set_up(state);
	}
}

static void the_archive_of_a_finished_file_is_not_unpacked(void **state)
{
	for (uint64_t delay = 0; delay < 2; delay++) {
		follow_one_rename(LOG ".1");
		struct sim_file *archive = pack(LOG ".1", LOG ".1.gz");
		if (delay)
			archive->modified = scene.files.clock;
		EXPECT_LATER("");
		stop();
		EXPECT_LATER("");
		assert_int_equal(scene.files.unpacks, 0);
		tear_down(state);
		set_up(state);
	}
}

static void a_log_that_was_absent_at_the_stop_is_read_from_its_archive_or_reported(void **state)
{
	for (int is_intact = 0; is_intact < 2; is_intact++) {
		put(LOG, "ok\n");
		EXPECT("ok|");
		pack(LOG, LOG ".2.gz");
		EXPECT_LATER("<no match " LOG " 0>");
		stop();
		put(LOG, "ok\n");
		pack(LOG, LOG ".1.gz")->is_gzip = is_intact;
		put(LOG, "3\n");
		EXPECT_LATER(is_intact ? "ok|3|" : "<compressed " LOG ".1.gz 0>3|");
		stop();
		EXPECT_LATER("");
		tear_down(state);
		set_up(state);
	}
}

static void another_compression_between_readable_generations_is_reported(void **state)
{
	(void)state;
	read_one_line_and_stop();
	pack(LOG, LOG ".2.gz");
	put(LOG ".1.xz", "2\n");
	put(LOG, "3\n");
	EXPECT_LATER("<compressed " LOG ".1.xz 0>3|");
}

static void an_expired_archive_is_reported_and_later_ones_are_read(void **state)
{
	(void)state;
	read_one_line_and_stop();
	move(LOG, "");
	put(LOG ".1.gz", "3\n")->is_gzip = true;
	put(LOG, "4\n");
	EXPECT_LATER("3|4|<vanished " LOG " 2>");
}

static void a_file_that_was_moved_far_away_is_found_unless_a_copy_replaces_it(void **state)
{
	for (int is_replaced = 0; is_replaced < 2; is_replaced++) {
		read_one_line_and_stop();
		put(LOG, "2\n");
		move(LOG, "/far/away/saved");
		put(LOG, is_replaced ? "1\n2\n3\n" : "3\n");
		EXPECT_LATER("2|3|");
		tear_down(state);
		set_up(state);
	}
}

static void a_generation_in_a_new_olddir_is_reported(void **state)
{
	for (int is_reachable = 0; is_reachable < 2; is_reachable++) {
		read_one_line_and_stop();
		move(LOG, LOG ".1");
		put(LOG, "2\n");
		put("/other/program/app.log.1", "foreign\n");
		scene.files.clock += HOUR;
		move(LOG, is_reachable ? "/far/away/app.log.1" : "/mnt/away/app.log.1");
		put(LOG, "3\n");
		EXPECT_LATER(is_reachable ? "<unmatched /far/away/app.log.1 0>3|" : "<unverified " LOG " 0>3|");
		stop();
		EXPECT_LATER("");
		tear_down(state);
		set_up(state);
	}
}

static void a_switched_link_is_found_without_an_event_and_is_no_gap(void **state)
{
	(void)state;
	put(LOG, "1\n");
	EXPECT("1|");
	move(LOG, "/mnt/release/app.log");
	scene.files.clock += HOUR;
	put(LOG, "2\n");
	scene.files.was_renamed = false;
	EXPECT_LATER("2|");
}

static void a_copy_that_is_older_than_its_unread_log_is_found_as_an_archive(void **state)
{
	(void)state;
	put(LOG, "1");
	copy_file(LOG, LOG ".1");
	put(LOG, " lost by the truncation");
	EXPECT("");
	stop();
	resize(0);
	pack(LOG ".1", LOG ".1.gz");
	EXPECT_LATER("<unanchored " LOG " 0>1|");
}

static void an_unread_file_that_is_being_compressed_at_a_restart_is_read_once(void **state)
{
	(void)state;
	scene.files.lacks_birth_times = true;
	follow_one_rename(LOG ".3");
	stop();
	move(LOG, LOG ".2");
	const struct sim_file *source = put(LOG ".1", "3\n");
	bool is_snapshot;
	put(LOG, "");
	run_for(0);
	follower_turn(scene.follower, scene.now);
	buffer_append(&scene.stored, follower_take_changes(scene.follower, &is_snapshot));
	stop();
	struct sim_file *archive = copy_file(LOG ".1", LOG ".1.gz");
	archive->is_gzip = true;
	archive->modified = source->modified;
	assert_string_equal(run_for(50), "3|");
	stop();
	move(LOG ".1", "");
	EXPECT_LATER("");
}

static void an_archive_with_a_rounded_time_repeats_no_line(void **state)
{
	(void)state;
	put(LOG, "1\n");
	EXPECT("1|");
	scene.files.clock = HOUR;
	put(LOG, "2\n");
	pack(LOG, LOG ".1.gz")->modified = HOUR;
	put(LOG, "3\n");
	EXPECT_LATER("2|3|");
}

static void the_rotated_log_of_another_directory_is_not_read(void **state)
{
	const char *const name[] = {"/other/app.log.1", "/other/app-20261231.log", "/log/other/app.log.1"};

	for (size_t i = 0; i < sizeof name / sizeof name[0]; i++) {
		read_one_line_and_stop();
		put(name[i], "foreign\n");
		move(LOG, LOG ".1");
		put(LOG, "2\n");
		EXPECT_LATER("2|");
		tear_down(state);
		set_up(state);
	}
}

static void another_directory_is_not_read_if_the_unread_log_was_compressed_in_its_own(void **state)
{
	(void)state;
	put(LOG ".2.gz", "old\n")->is_gzip = true;
	put(LOG, "");
	EXPECT("");
	stop();
	put("/other/app.log.1.gz", "foreign\n")->is_gzip = true;
	put(LOG, "1\n");
	pack(LOG, LOG ".1.gz");
	put(LOG, "2\n");
	EXPECT_LATER("<unmatched /other/app.log.1.gz 0>1|2|");
}

static void a_similar_name_in_a_sibling_directory_is_only_reported_or_excluded(void **state)
{
	static const char *const exclusion = "/other";
	static const char *const expected[] = {"<unmatched /other/app-20261231.log 0>2|", "<unmatched /other/app.log.1.gz 0>2|",
		"<unmatched /far/away/app.log.1 0>2|", "<unmatched /far/away/app.log.1 0>2|"};

	for (size_t variant = 0; variant < 4; variant++) {
		scene.options.exclusion = &exclusion;
		scene.options.exclusions = variant / 2;
		put(LOG, "");
		EXPECT("");
		stop();
		put("/far/away/app.log.1", "1\n");
		put(variant & 1 ? "/other/app.log.1.gz" : "/other/app-20261231.log", "foreign\n")->is_gzip = variant & 1;
		put(LOG, "2\n");
		EXPECT_LATER(expected[variant]);
		stop();
		EXPECT_LATER("");
		tear_down(state);
		set_up(state);
	}
}

/* As logrotate with copytruncate and compress. Each bit of `scans` allows one scan between two steps. */
static void copy_truncate_and_pack(const char *line, int scans)
{
	uint64_t written = put(LOG, line)->modified;

	EXPECT("");
	if (sim_files_find(&scene.files, LOG ".2.gz"))
		move(LOG ".2.gz", LOG ".3.gz");
	if (sim_files_find(&scene.files, LOG ".1.gz"))
		move(LOG ".1.gz", LOG ".2.gz");
	copy_file(LOG, LOG ".1");
	assert_string_equal(run_for(scans & 1 ? 10 : 0), "");
	resize(0);
	scene.files.was_renamed = true;
	assert_string_equal(run_for(scans & 2 ? 10 : 0), "");
	struct sim_file *archive = copy_file(LOG ".1", LOG ".1.gz");
	archive->is_gzip = true;
	archive->modified = written;
	assert_string_equal(run_for(scans & 4 ? 10 : 0), "");
	move(LOG ".1", "");
	EXPECT("");
}

static void copies_that_are_compressed_while_the_spool_is_full_are_read_once(void **state)
{
	for (int variant = 0; variant < 16; variant++) {
		put(LOG, "1\n");
		EXPECT("1|");
		scene.is_spool_full = true;
		copy_truncate_and_pack("2\n", variant);
		copy_truncate_and_pack("3\n", variant);
		copy_truncate_and_pack("4\n", variant);
		put(LOG, "5\n");
		if (variant & 8)
			stop();
		scene.is_spool_full = false;
		EXPECT_LATER("2|3|4|5|");
		stop();
		EXPECT_LATER("");
		tear_down(state);
		set_up(state);
	}
}

static void an_archive_with_the_time_of_its_unread_log_is_read_or_reported_once(void **state)
{
	static const char *const row[][3] = {
		{LOG ".1.gz", "", "3|4|"},
		{LOG ".1.xz", "<compressed " LOG ".1.xz 0>", "4|"},
		{"/log/old/app.log.1.gz", "", "3|4|"},
		{"/log/misc/app.log.1.gz", "<unmatched /log/misc/app.log.1.gz 0>", "4|"},
		{"/far/away/app.log.1.gz", "<unmatched /far/away/app.log.1.gz 0>", "4|"},
	};

	for (size_t i = 0; i < sizeof row / sizeof row[0]; i++) {
		follow_one_rename(LOG ".3");
		scene.is_spool_full = true;
		move(LOG, LOG ".2");
		uint64_t written = put(LOG, "3\n")->modified;
		EXPECT_LATER("");
		stop();
		copy_file(LOG, LOG ".1");
		resize(0);
		pack(LOG ".1", row[i][0])->modified = written;
		put(LOG, "4\n");
		EXPECT_LATER(row[i][1]);
		stop();
		scene.is_spool_full = false;
		EXPECT_LATER(row[i][2]);
		tear_down(state);
		set_up(state);
	}
}

static void a_deleted_copy_does_not_hide_a_later_archive_of_its_name(void **state)
{
	(void)state;
	put(LOG, "1\n");
	EXPECT("1|");
	for (int rotation = 0; rotation < 2; rotation++) {
		copy_file(LOG, LOG ".1");
		resize(0);
		if (rotation == 0)
			EXPECT("");
		pack(LOG ".1", LOG ".1.xz");
		EXPECT(rotation == 0 ? "" : "<compressed " LOG ".1.xz 0>");
		move(LOG ".1.xz", "");
		put(LOG, "2\n");
	}
}

static void a_missing_number_is_reported_once(void **state)
{
	for (int rises = 0; rises < 2; rises++) {
		read_one_line_and_stop();
		pack(LOG, rises ? LOG ".1.gz" : LOG ".3.gz");
		put(rises ? LOG ".3" : LOG ".1", "3\n");
		put(LOG, "4\n");
		EXPECT_LATER("<unverified " LOG " 0>3|4|");
		stop();
		EXPECT_LATER("");
		tear_down(state);
		set_up(state);
	}
}

static void a_missing_date_is_reported_once(void **state)
{
	static const char *const row[][3] = {
		{LOG "-20261227.gz", LOG "-20261229.gz", "<unverified " LOG " 0>3|4|"},
		{"/log/app-2028-02-28.log.gz", "/log/app-2028-03-01.log.gz", "<unverified " LOG " 0>3|4|"},
		{LOG "-20270228.gz", LOG "-20270301.gz", "3|4|"},
		{LOG "-20261227.gz", LOG "-20270103.gz", "3|4|"},
		{LOG "-1798000000.gz", LOG "-1798000500.gz", "3|4|"},
	};

	for (size_t i = 0; i < sizeof row / sizeof row[0]; i++) {
		read_one_line_and_stop();
		pack(LOG, row[i][0]);
		put(row[i][1], "3\n")->is_gzip = true;
		put(LOG, "4\n");
		EXPECT_LATER(row[i][2]);
		stop();
		EXPECT_LATER("");
		tear_down(state);
		set_up(state);
	}
}

static void the_first_rotation_of_an_empty_log_is_read_only_in_its_directory(void **state)
{
	static const char *const row[][2] = {
		{LOG ".1.gz", "<unanchored " LOG " 0>1|2|"},
		{"/log/Archive/app.log.1.gz", "<unanchored " LOG " 0>1|2|"},
		{"/log.Archive/app.log.1.gz", "<unmatched /log.Archive/app.log.1.gz 0>2|<vanished " LOG " 0>"},
		{"/folder/app.log.1.gz", "<unmatched /folder/app.log.1.gz 0>2|<vanished " LOG " 0>"},
	};

	for (size_t i = 0; i < sizeof row / sizeof row[0]; i++) {
		put(LOG, "");
		EXPECT("");
		stop();
		put(LOG, "1\n");
		pack(LOG, row[i][0]);
		put(LOG, "2\n");
		EXPECT_LATER(row[i][1]);
		tear_down(state);
		set_up(state);
	}
}

static void a_last_line_without_a_line_feed_keeps_its_place(void **state)
{
	(void)state;
	put(LOG, "1\n2");
	EXPECT("1|");
	copy_file(LOG, LOG ".2");
	resize(0);
	put(LOG, "3\n4");
	EXPECT_LATER("2|3|");
	move(LOG, LOG ".1");
	put(LOG, "5\n");
	EXPECT_LATER("4|5|");
}

static void a_line_that_waits_for_its_line_feed_is_reported_once(void **state)
{
	(void)state;
	put(LOG, "1\n2");
	assert_string_equal(run_for(100000), "1|<unterminated " LOG " 0>");
	put(LOG, "\n");
	assert_string_equal(run_for(100000), "2|");
}

static void generations_in_dated_directories_are_read(void **state)
{
	static const char *const month[] = {"2026-11", "2026-12", "2027-01", "2027-02"};
	char path[64];

	for (int variant = 0; variant < 2; variant++) {
		read_one_line_and_stop();
		for (size_t i = 0; i < 4; i++) {
			snprintf(path, sizeof path, "/log/%s/app-%s-01-1.log%s", month[i], month[i], variant ? ".gz" : "");
			if (variant)
				pack(LOG, path);
			else
				move(LOG, path);
			put(LOG, month[i]);
			put(LOG, "\n");
			if (i % 2 == 1)
				EXPECT_LATER(i == 1 ? "2026-11|2026-12|" : "2027-01|2027-02|");
			stop();
		}
		tear_down(state);
		set_up(state);
	}
}

static void generations_that_keep_the_name_of_the_log_are_read_or_reported(void **state)
{
	static const char *const row[][3] = {
		{"/log/2026-12-30/app.log", "/log/2026-12-31/app.log", "2|3|4|"},
		{"/log.2/app.log", "/log.1/app.log", "2|3|4|"},
		{"/log.older/app.log", "/log.old/app.log", "<unmatched /log.old/app.log 0>2|4|"},
		{"/far/1/app.log", "/far/2/app.log", "<unmatched /far/2/app.log 0>2|4|"},
	};

	for (size_t i = 0; i < sizeof row / sizeof row[0]; i++) {
		put("/log.3/app.log", "before the first start\n");
		put("/other/app.log", "");
		read_one_line_and_stop();
		put(LOG, "2\n");
		move(LOG, row[i][0]);
		put(LOG, "3\n");
		put("/other/app.log", "foreign\n");
		move(LOG, row[i][1]);
		put(LOG, "4\n");
		EXPECT_LATER(row[i][2]);
		stop();
		EXPECT_LATER("");
		tear_down(state);
		set_up(state);
	}
}

static void a_rewritten_log_is_reported(void **state)
{
	(void)state;
	put(LOG, "1\n2\n");
	EXPECT("1|2|");
	put("/log/sed", "2\n");
	move(LOG, "");
	move("/log/sed", LOG);
	EXPECT_LATER("<rewritten " LOG " 0>2|");
}

static void warnings_of_unread_lines_are_gaps(void **state)
{
	(void)state;
	for (enum follower_notice_kind kind = FOLLOWER_COMPRESSED; kind <= FOLLOWER_REWRITTEN; kind++)
		assert_int_equal(follower_notice_is_gap(FOLLOWER_LONG_SKIP, &(struct follower_notice){.kind = kind}),
			kind < FOLLOWER_UTF16 && kind != FOLLOWER_UNANCHORED);
	assert_true(follower_notice_is_gap(FOLLOWER_LONG_CUT, &(struct follower_notice){.kind = FOLLOWER_LONG_LINE}));
}

static void an_unusual_rotation_of_an_empty_log_is_reported_once(void **state)
{
	for (int variant = 0; variant < 2; variant++) {
		scene.files.lacks_birth_times = variant;
		put(LOG, "");
		EXPECT("");
		stop();
		put(LOG, "1\n");
		copy_file(LOG, LOG "-web1-17");
		resize(0);
		assert_non_null(strstr(run_for(500), "<unmatched " LOG "-web1-17 0>"));
		stop();
		assert_null(strstr(run_for(500), "<unmatched"));
		tear_down(state);
		set_up(state);
	}
}

static void a_truncated_log_that_repeats_its_archive_is_reported(void **state)
{
	(void)state;
	read_one_line_and_stop();
	copy_file(LOG, LOG ".1")->modified = sim_files_find(&scene.files, LOG)->modified;
	pack(LOG ".1", LOG ".1.gz");
	resize(0);
	put(LOG, "1\n2\n");
	EXPECT_LATER("<unverified " LOG " 0>2|");
}

static void copies_of_a_log_that_was_empty_may_have_had_predecessors(void **state)
{
	for (int variant = 0; variant < 4; variant++) {
		if (variant & 2)
			put(LOG ".2.gz", "before the first start\n")->is_gzip = true;
		put(LOG, "");
		EXPECT("");
		stop();
		put(LOG, "2\n");
		copy_file(LOG, LOG ".1");
		resize(0);
		if (variant & 1)
			pack(LOG ".1", LOG ".1.gz");
		put(LOG, "3\n");
		EXPECT_LATER(variant & 2 ? "2|3|" : "<unanchored " LOG " 0>2|3|");
		tear_down(state);
		set_up(state);
	}
}

static void a_rotation_before_a_change_of_the_path_is_read_or_reported_once(void **state)
{
	for (int variant = 0; variant < 4; variant++) {
		bool is_packed = variant & 2;

		read_one_line_and_stop();
		put(LOG, "2\n");
		if (variant & 1) {
			copy_file(LOG, "/new/app.log.1");
			resize(0);
		}
		move(LOG, variant & 1 ? "/new/app.log" : "/new/app.log.1");
		if (is_packed)
			pack("/new/app.log.1", "/new/app.log.1.gz");
		scene.pattern = "/new/app.log";
		put(scene.pattern, "3\n");
		const char *reported = is_packed ? "<unmatched /new/app.log.1.gz 0>3|" : "<unmatched /new/app.log.1 0>3|";
		EXPECT_LATER(variant == 0 ? "2|3|" : reported);
		stop();
		EXPECT_LATER("");
		tear_down(state);
		set_up(state);
	}
}

static void a_deleted_generation_between_two_others_is_reported_once(void **state)
{
	static const char *const name[] = {LOG "-1700000000", LOG "-1700003600", LOG "-1700007200"};

	for (int is_deleted = 0; is_deleted < 2; is_deleted++) {
		read_one_line_and_stop();
		for (size_t i = 0; i < 3; i++) {
			scene.files.clock += HOUR;
			move(LOG, name[i]);
			put(LOG, i == 0 ? "2\n" : i == 1 ? "3\n" : "4\n");
		}
		if (is_deleted)
			move(name[1], "");
		EXPECT_LATER(is_deleted ? "<unverified " LOG " 0>3|4|" : "2|3|4|");
		stop();
		EXPECT_LATER("");
		tear_down(state);
		set_up(state);
	}
}

static void the_deletion_of_the_last_known_generation_is_reported_also_for_an_archive(void **state)
{
	for (int variant = 0; variant < 8; variant++) {
		const char *known = variant & 1 ? LOG "-1700000000.gz" : LOG "-1700000000";

		put(LOG, "1\n");
		EXPECT("1|");
		copy_file(LOG, LOG "-1700000000");
		resize(0);
		if (variant & 4)
			EXPECT("");
		if (variant & 1)
			pack(LOG "-1700000000", known);
		EXPECT_LATER("");
		stop();
		put(LOG, "3\n");
		copy_file(LOG, LOG "-1700007200");
		resize(0);
		if (variant & 1)
			pack(LOG "-1700007200", LOG "-1700007200.gz");
		if (variant & 2)
			move(known, "");
		put(LOG, "4\n");
		EXPECT_LATER(variant & 2 ? "<unverified " LOG " 0>3|4|" : "3|4|");
		stop();
		EXPECT_LATER("");
		tear_down(state);
		set_up(state);
	}
}

static void a_log_that_was_created_and_rotated_during_a_stop_gets_a_warning(void **state)
{
	(void)state;
	scene.pattern = "/log/*.log";
	read_one_line_and_stop();
	put("/log/rotated.log.1", "2\n");
	put("/log/rotated.log", "3\n");
	put("/log/new.log", "");
	EXPECT_LATER("<unanchored /log/rotated.log 0>2|3|");
	stop();
	EXPECT_LATER("");
}

static void a_log_that_is_compressed_under_its_own_name_is_read_once(void **state)
{
	for (int variant = 0; variant < 4; variant++) {
		scene.pattern = "/log/*.log";
		put("/log/old.log.gz", "before the first start\n")->is_gzip = true;
		put(LOG, "1\n");
		EXPECT("1|");
		if (variant & 1)
			stop();
		put(variant & 2 ? LOG : "/log/job.log", "2\n");
		pack(variant & 2 ? LOG : "/log/job.log", variant & 2 ? LOG ".gz" : "/log/job.log.gz");
		put("/log/other.log", "");
		put("/log/other.tar.gz", "no log\n")->is_gzip = true;
		EXPECT_LATER("2|");
		stop();
		EXPECT_LATER("");
		tear_down(state);
		set_up(state);
	}
}

static void a_later_archive_with_an_old_time_is_read_once_but_a_restored_one_is_not(void **state)
{
	const char *const name[][3] = {{LOG ".3.gz", LOG ".2.gz", LOG ".1.gz"},
		{LOG "-20260101.gz", LOG "-20260102.gz", LOG "-20260103.gz"}};

	for (size_t i = 0; i < 2; i++) {
		scene.files.clock = HOUR;
		read_one_line_and_stop();
		pack(LOG, name[i][1]);
		put(LOG, "2\n")->modified = 2;
		pack(LOG, name[i][2]);
		put(LOG, "restored\n")->modified = 1;
		pack(LOG, name[i][0]);
		put(LOG, "3\n");
		EXPECT_LATER("2|3|");
		stop();
		EXPECT_LATER("");
		tear_down(state);
		set_up(state);
	}
}

static void archives_that_were_unreadable_are_read_after_the_log(void **state)
{
	(void)state;
	read_one_line_and_stop();
	put(LOG, "2\n");
	pack(LOG, LOG ".2.gz")->open_error = EACCES;
	put(LOG, "3\n");
	pack(LOG, LOG ".1.gz")->open_error = EACCES;
	put(LOG, "4\n");
	assert_non_null(strstr(run_for(FOLLOWER_SCAN_EVERY), "4|"));
	sim_files_find(&scene.files, LOG ".2.gz")->open_error = sim_files_find(&scene.files, LOG ".1.gz")->open_error = 0;
	EXPECT_LATER("2|3|");
	stop();
	EXPECT_LATER("");
}

static void copies_beside_the_log_and_in_its_olddir_are_read(void **state)
{
	(void)state;
	read_one_line_and_stop();
	put(LOG, "2\n");
	copy_file(LOG, LOG ".1");
	resize(0);
	put(LOG, "3\n");
	copy_file(LOG, "/log/old/app.log.1");
	resize(0);
	put(LOG, "4\n");
	EXPECT_LATER("2|3|4|");
	stop();
	EXPECT_LATER("");
}

static void earlier_targets_of_a_link_are_read_from_their_archives(void **state)
{
	(void)state;
	read_one_line_and_stop();
	move(LOG, "/log/day-20270101.log");
	put("/log/day-20270102.log", "2\n");
	put(LOG, "3\n");
	pack("/log/day-20270102.log", "/log/day-20270102.log.gz");
	const char *output = run_for((msec)3 * FOLLOWER_QUIET);
	assert_true(strcmp(output, "2|3|") == 0 || strcmp(output, "3|2|") == 0);
	stop();
	EXPECT_LATER("");
}

static void a_log_that_was_moved_and_compressed_under_its_name_is_read(void **state)
{
	(void)state;
	read_one_line_and_stop();
	put(LOG, "2\n");
	pack(LOG, "/log/2027-01-01/app.log.gz");
	put(LOG, "3\n");
	EXPECT_LATER("2|3|");
	stop();
	EXPECT_LATER("");
}

static void the_rotated_file_of_a_log_with_another_number_is_not_read(void **state)
{
	(void)state;
	scene.pattern = "/log/web1.log";
	put("/log/web1.log", "1\n");
	put("/log/web2.log", "foreign\n");
	EXPECT("1|");
	move("/log/web1.log", "/log/web1.log.1");
	move("/log/web2.log", "/log/web2.log.1");
	put("/log/web1.log", "2\n");
	EXPECT_LATER("2|");
}

static void a_wildcard_does_not_claim_the_dated_logs_of_a_subdirectory(void **state)
{
	(void)state;
	scene.pattern = "/log/*.log";
	read_one_line_and_stop();
	put("/log/tomcat/catalina.2027-01-01.log", "foreign\n");
	EXPECT_LATER("");
}

static void an_olddir_that_the_pattern_matches_repeats_no_line(void **state)
{
	static const char *const patterns[] = {"/log/*.log", "/archive/*.log"};

	(void)state;
	scene.options.pattern = patterns;
	scene.options.patterns = 2;
	put("/archive/other.log", "");
	read_one_line_and_stop();
	put(LOG, "2\n");
	pack(LOG, "/archive/app.log.1.gz");
	put(LOG, "3\n");
	EXPECT_LATER("2|3|");
}

static void a_new_log_is_read_from_an_olddir_that_is_in_use(void **state)
{
	(void)state;
	scene.pattern = "/log/*.log";
	follow_one_rename("/log/old/app.log.1");
	stop();
	put("/log/new.log", "3\n");
	pack("/log/new.log", "/log/old/new.log.1.gz");
	EXPECT_LATER("3|");
}

static void a_log_that_came_and_went_unseen_is_reported_in_a_sibling_olddir(void **state)
{
	for (int is_stopped = 0; is_stopped < 2; is_stopped++) {
		EXPECT("<no match " LOG " 0>");
		if (is_stopped)
			stop();
		scene.now += (msec)2 * FOLLOWER_SCAN_EVERY;
		put(LOG, "1\n");
		pack(LOG, "/archive/app.log.1.gz");
		const char *output = run_for(FOLLOWER_SCAN_EVERY);

		assert_non_null(strstr(output, "<unmatched /archive/app.log.1.gz 0>"));
		assert_null(strstr(output, "1|"));
		stop();
		EXPECT_LATER("<no match " LOG " 0><unmatched /archive/app.log.1.gz 0>");
		tear_down(state);
		set_up(state);
	}
}

static void a_log_that_is_rotated_before_its_first_scan_is_reported_in_a_sibling_olddir(void **state)
{
	(void)state;
	scene.pattern = "/log/*.log";
	put(LOG, "1\n");
	EXPECT("1|");
	put("/log/new.log", "2\n");
	pack("/log/new.log", "/archive/new.log.1.gz");
	put("/log/new.log", "3\n");
	EXPECT_LATER("<unmatched /archive/new.log.1.gz 0>3|");
}

static void a_skipped_archive_does_not_claim_the_next_one_of_its_day(void **state)
{
	(void)state;
	scene.pattern = LOG "*";
	put(LOG "-20270101-1798761600.gz", "before the first start\n")->is_gzip = true;
	put(LOG, "1\n");
	EXPECT("1|");
	pack(LOG, LOG "-20270101-1798765200.gz")->modified++;
	put(LOG, "2\n");
	EXPECT_LATER("2|");
}

static void expect_named(const char *verb, const char *path)
{
	char text[128] = "";

	if (verb)
		snprintf(text, sizeof text, "<%s %s 0>", verb, path);
	buffer_append(&scene.named, bytes_of("", 1));
	assert_string_equal((const char *)scene.named.data, text);
}

/* The first generation is known by its inode, and the second only by its name. */
static void a_file_that_is_read_because_of_its_name_is_named_once(void **state)
{
	static const struct {
		const char *pattern, *first, *second, *verb;
	} rows[] = {{LOG, LOG ".2", LOG ".1", NULL}, {LOG, LOG "-20260101", LOG "-20260102.gz", NULL},
		{"/log/*.log", "/log/app.2.log", "/log/app.1.log", NULL}, {LOG, "/log/app.2.log", "/log/app.1.log", "read"},
		{LOG, "/log/old/app.log.2", "/log/old/app.log.1.gz", "read"},
		{"/log/*.log", LOG ".1", "/log/backup/payroll-2026-01-31.log", "read"}};

	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
		scene.pattern = rows[i].pattern;
		read_one_line_and_stop();
		move(LOG, rows[i].first);
		put(rows[i].second, "2\n")->is_gzip = rotated_name_is_gzip(rows[i].second);
		put(LOG, "");
		EXPECT_LATER("2|");
		stop();
		EXPECT_LATER("");
		expect_named(rows[i].verb, rows[i].second);
		tear_down(state);
		set_up(state);
	}
	assert_false(follower_notice_is_gap(FOLLOWER_LONG_SKIP, &(struct follower_notice){.kind = FOLLOWER_READ_BY_NAME}));
}

static void a_match_that_is_skipped_because_of_its_name_is_named_once(void **state)
{
	static const char *const exclusions[] = {"debug.log", "app.8080.log"};
	static const char *const rows[][2] = {{"/log/debug.log"}, {"/log/debug.log.1"}, {LOG ".1.gz"},
		{"/log/debug-20260131.log", "skipped"}, {"/log/app.8080-20260131.log", "skipped"},
		{"/log/app-20260131.log.gz", "skipped"}};

	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
		scene.pattern = "/log/*";
		scene.options.exclusion = exclusions;
		scene.options.exclusions = 2;
		put(rows[i][0], "skipped\n")->is_gzip = rotated_name_is_gzip(rows[i][0]);
		put(LOG, "1\n");
		EXPECT_LATER("1|");
		expect_named(rows[i][1], rows[i][0]);
		tear_down(state);
		set_up(state);
	}
}

static void a_damaged_archive_gives_its_unread_lines_and_one_warning(void **state)
{
	static const char *const expected[] = {"<damaged " LOG ".1.gz 0>5|", "<damaged " LOG ".1.gz 2>5|",
		"<damaged " LOG ".1.gz 4>5|", "<damaged " LOG ".1.gz 6>3|5|"};

	for (size_t lines = 0; lines < sizeof expected / sizeof expected[0]; lines++) {
		put(LOG, "1\n2\n");
		EXPECT("1|2|");
		stop();
		put(LOG, "3\n4\n");
		struct sim_file *archive = pack(LOG, LOG ".1.gz");
		archive->is_damaged = true;
		archive->content.size = 2 * lines;
		put(LOG, "5\n");
		EXPECT_LATER(expected[lines]);
		stop();
		EXPECT_LATER("");
		tear_down(state);
		set_up(state);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(archives_of_a_stop_are_read_once_and_in_order),
		TEST(the_archive_of_a_finished_file_is_not_unpacked),
		TEST(a_log_that_was_absent_at_the_stop_is_read_from_its_archive_or_reported),
		TEST(another_compression_between_readable_generations_is_reported),
		TEST(an_expired_archive_is_reported_and_later_ones_are_read),
		TEST(a_file_that_was_moved_far_away_is_found_unless_a_copy_replaces_it),
		TEST(a_generation_in_a_new_olddir_is_reported),
		TEST(a_switched_link_is_found_without_an_event_and_is_no_gap),
		TEST(a_copy_that_is_older_than_its_unread_log_is_found_as_an_archive),
		TEST(an_unread_file_that_is_being_compressed_at_a_restart_is_read_once),
		TEST(an_archive_with_a_rounded_time_repeats_no_line),
		TEST(the_rotated_log_of_another_directory_is_not_read),
		TEST(another_directory_is_not_read_if_the_unread_log_was_compressed_in_its_own),
		TEST(a_similar_name_in_a_sibling_directory_is_only_reported_or_excluded),
		TEST(copies_that_are_compressed_while_the_spool_is_full_are_read_once),
		TEST(an_archive_with_the_time_of_its_unread_log_is_read_or_reported_once),
		TEST(a_deleted_copy_does_not_hide_a_later_archive_of_its_name),
		TEST(a_missing_number_is_reported_once),
		TEST(a_missing_date_is_reported_once),
		TEST(the_first_rotation_of_an_empty_log_is_read_only_in_its_directory),
		TEST(a_last_line_without_a_line_feed_keeps_its_place),
		TEST(a_line_that_waits_for_its_line_feed_is_reported_once),
		TEST(generations_in_dated_directories_are_read),
		TEST(generations_that_keep_the_name_of_the_log_are_read_or_reported),
		TEST(a_rewritten_log_is_reported),
		TEST(warnings_of_unread_lines_are_gaps),
		TEST(a_rotation_before_a_change_of_the_path_is_read_or_reported_once),
		TEST(copies_of_a_log_that_was_empty_may_have_had_predecessors),
		TEST(an_unusual_rotation_of_an_empty_log_is_reported_once),
		TEST(a_truncated_log_that_repeats_its_archive_is_reported),
		TEST(a_deleted_generation_between_two_others_is_reported_once),
		TEST(the_deletion_of_the_last_known_generation_is_reported_also_for_an_archive),
		TEST(a_log_that_was_created_and_rotated_during_a_stop_gets_a_warning),
		TEST(a_log_that_is_compressed_under_its_own_name_is_read_once),
		TEST(a_later_archive_with_an_old_time_is_read_once_but_a_restored_one_is_not),
		TEST(a_log_that_is_rotated_before_its_first_scan_is_reported_in_a_sibling_olddir),
		TEST(the_rotated_file_of_a_log_with_another_number_is_not_read),
		TEST(a_wildcard_does_not_claim_the_dated_logs_of_a_subdirectory),
		TEST(an_olddir_that_the_pattern_matches_repeats_no_line),
		TEST(a_new_log_is_read_from_an_olddir_that_is_in_use),
		TEST(a_log_that_came_and_went_unseen_is_reported_in_a_sibling_olddir),
		TEST(a_skipped_archive_does_not_claim_the_next_one_of_its_day),
		TEST(archives_that_were_unreadable_are_read_after_the_log),
		TEST(copies_beside_the_log_and_in_its_olddir_are_read),
		TEST(earlier_targets_of_a_link_are_read_from_their_archives),
		TEST(a_log_that_was_moved_and_compressed_under_its_name_is_read),
		TEST(a_file_that_is_read_because_of_its_name_is_named_once),
		TEST(a_match_that_is_skipped_because_of_its_name_is_named_once),
		TEST(a_damaged_archive_gives_its_unread_lines_and_one_warning),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
