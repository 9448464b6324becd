/*
 * journal_test.c - storing, reading, retention and restarts of an undamaged journal.
 */
#include "journal_bench.h"

#include "disk/journal/journal_offsets.h"

#define DAY ((msec)24 * 3600 * 1000)
#define TODAY (20000 * DAY)

static void records_and_offsets_survive_a_restart(void **state)
{
	struct journal_scene *scene = *state;
	struct journal_closed closed;
	struct buffer offsets = {0};

	scene_open_with(scene, KEEP_ALL);
	assert_true(scene->found.next == 0 && scene->found.runs == 1 && scene->found.was_clean);
	for (uint64_t i = 0; i < 300; i++)
		put(scene, 1 + i % 7, 1000 * (msec)i);
	sync_all(scene);
	assert_int_equal(read_all(scene, 0), 0);
	assert_int_equal(read_all(scene, 777), 0);
	journal_put_offsets(scene->journal, bytes_of_text("offsets"));
	closed = scene_close(scene);
	assert_true(closed.error == 0 && closed.next == 1197 && closed.has_offsets);
	assert_int_equal(journal_peek_offsets(scene->directory, &scene->options.stream, &offsets), 0);
	assert_true(bytes_equal(buffer_bytes(&offsets), bytes_of_text("offsets")));
	buffer_fini(&offsets);
	scene_open(scene);
	assert_true(scene->found.first == 0 && scene->found.next == 1197 && scene->found.was_clean);
	assert_true(bytes_equal(scene->found.offsets, bytes_of_text("offsets")));
	assert_true(scene->found.runs == 2 && scene->found.run[1].first == 1197);
	assert_int_equal(scene->found.run[1].number >> 32, (scene->found.run[0].number >> 32) + 1);
	assert_int_equal(size_of(path_of(scene, "clean")), -1);
	put_synced(scene, 1, 5, 300000);
	assert_int_equal(read_all(scene, 1), 0);
	assert_int_equal(journal_offset_at(scene->journal, 0, (struct age_limit){0, 0}), 0);
	assert_int_equal(journal_offset_at(scene->journal, 0, (struct age_limit){6500, 0}),
		28); /* after the batches of 1 to 7 records */
	assert_int_equal(journal_offset_at(scene->journal, 0, (struct age_limit){300000, 0}), 1197);
	assert_int_equal(journal_offset_at(scene->journal, 0, (struct age_limit){300001, 0}), 1202);
	expect_no_notice(scene);
}

static void closing_stores_work_in_flight(void **state)
{
	struct journal_scene *scene = *state;
	struct journal_closed closed;

	scene_open(scene);
	put_synced(scene, 1, 10, 1);
	journal_read(scene->journal, 0);
	journal_read(scene->journal, 5);
	for (int i = 0; i < 300; i++)
		put(scene, 10, 2);
	journal_put_offsets(scene->journal, bytes_of_text("last"));
	closed = scene_close(scene);
	assert_true(closed.error == 0 && closed.next == 3010 && closed.has_offsets);
	scene_open(scene);
	assert_true(scene->found.was_clean && bytes_equal(scene->found.offsets, bytes_of_text("last")));
	assert_int_equal(read_all(scene, 0), 0);
}

static void a_part_merges_batches_and_keeps_their_stamps(void **state)
{
	struct journal_scene *scene = *state;
	struct blob *origin = stamp_origin_new(&scene->options.stream, "web-1");
	const struct stamp stamp[] = {{.produced = 7}, {8, .origin = origin}, {8, .origin = origin},
		{8, origin, .again = true}};
	const size_t distinct[] = {0, 1, 3};
	struct journal_part part;

	scene_open(scene);
	for (uint64_t i = 0; i < 4; i++)
		journal_append(scene->journal, records_new(2 * i, 2), 2, 100, &stamp[i]);
	sync_all(scene);
	part = read_part(scene, 1);
	assert_true(part.sequence == 0 && part.count == 8 && part.stamps.count == 3);
	for (size_t i = 0; i < 3; i++) {
		const struct stamp_span *span = (const struct stamp_span *)part.stamps.item + i;

		assert_true(span->first == 2 * distinct[i] && stamp_equal(&span->stamp, &stamp[distinct[i]]));
	}
	journal_part_fini(&part);
	assert_int_equal(origin->references, 1);
	blob_drop(origin);
}

static uint64_t recorded_end(const struct journal_scene *scene)
{
	struct journal_offsets offsets = {.runs = 0};
	int directory = open(path_of(scene, "."), O_RDONLY);
	uint64_t next = journal_offsets_read(directory, &scene->options.stream, &offsets) == 0 ? offsets.next : 0;

	journal_offsets_fini(&offsets);
	close(directory);
	return next;
}

static void the_synced_end_is_recorded_without_new_offsets(void **state)
{
	struct journal_scene *scene = *state;

	scene_open(scene);
	put_synced(scene, 1, 10, 1);
	uv_run(&scene->loop, UV_RUN_DEFAULT);
	assert_int_equal(recorded_end(scene), 10);
}

static void records_of_a_killed_run_are_synced_at_the_start(void **state)
{
	struct journal_scene *scene = *state;
	struct buffer offsets;

	scene_open(scene);
	offsets = file_read(path_of(scene, "places"));
	put_synced(scene, 1, 10, 1);
	scene_crash(scene, offsets);
	disk.segment_syncs = 0;
	scene_open(scene);
	assert_true(scene->found.next == 10 && !scene->found.was_clean && disk.segment_syncs > 0);
	expect_no_notice(scene);
}

static void retention_by_size_spares_needed_records(void **state)
{
	struct journal_scene *scene = *state;
	struct journal_part part;
	bool is_over;

	scene->options.needed_max = 4 << 20;
	scene_open_with(scene, (struct journal_retention){4 << 20, MSEC_NEVER});
	put_synced(scene, 120, 1000, 1);
	assert_int_equal(journal_trim(scene->journal, (struct journal_needs){0, 0, false}, 0, 200, &is_over), 0);
	assert_true(is_over);
	assert_int_equal(trim(scene, 25000, 25000, 200), 22000);
	assert_int_equal(trim(scene, UINT64_MAX, 40000, 200), 33000);
	assert_int_equal(journal_trim(scene->journal, (struct journal_needs){UINT64_MAX, UINT64_MAX, false}, 0, 200, &is_over),
		77000);
	assert_false(is_over);
	assert_int_equal(read_all(scene, 100), 76900);
	part = read_part(scene, 120000);
	assert_true(!part.records && part.count == 0);
	expect_no_notice(scene);
	scene_close(scene);
	assert_int_equal(size_of(path_of(scene, SEGMENT_0)), -1);
	scene_open(scene);
	assert_true(scene->found.first == 77000 && scene->found.next == 120000);
	expect_no_notice(scene);
}

static void the_stored_retention_applies_until_it_is_replaced(void **state)
{
	struct journal_scene *scene = *state;

	scene_open_with(scene, KEEP_ALL);
	put_synced(scene, 30, 1000, 1);
	scene_close(scene);
	scene_open(scene);
	assert_true(scene->found.retention.bytes == UINT64_MAX && scene->found.retention.age == MSEC_NEVER);
	assert_int_equal(trim(scene, UINT64_MAX, UINT64_MAX, 2), 0);
	scene_close(scene);
	scene_open_with(scene, KEEP_NONE);
	scene_close(scene);
	scene_open(scene);
	put_synced(scene, 1, 1, 2);
	assert_int_equal(trim(scene, UINT64_MAX, UINT64_MAX, 2), 30000);
}

static uint64_t trim_at(struct journal_scene *scene, msec now, msec jump)
{
	scene->now = now;
	return trim(scene, UINT64_MAX, UINT64_MAX, TODAY + now + jump);
}

static void an_idle_stream_expires_and_keeps_its_next_offset(void **state)
{
	struct journal_scene *scene = *state;

	scene_open_with(scene, KEEP_FOR(8000));
	for (msec i = 0; i < 8; i++)
		put(scene, 10, TODAY + 500 * i);
	sync_all(scene);
	assert_int_equal(trim_at(scene, 9000, 0), 0); /* a segment spans 1000 msec */
	assert_int_equal(trim_at(scene, 9001, 0), 30);
	assert_int_equal(trim_at(scene, 11500, 0), 60);
	assert_int_equal(trim(scene, 79, 79, TODAY + 11501), 60);
	assert_int_equal(trim_at(scene, 11501, 0), 80);
	scene_close(scene);
	scene_open(scene);
	assert_true(scene->found.first == 80 && scene->found.next == 80 && scene->found.was_clean);
	put_synced(scene, 1, 1, TODAY + 12000);
	assert_int_equal(read_all(scene, 80), 0);
	expect_no_notice(scene);
}

static void expiry_ignores_a_clock_jump_for_an_hour(void **state)
{
	struct journal_scene *scene = *state;

	scene_open_with(scene, KEEP_FOR(DAY));
	put_synced(scene, 1, 10, TODAY);
	assert_int_equal(trim_at(scene, 0, 0), 0);
	assert_int_equal(trim_at(scene, 1000, 2 * DAY), 0);
	expect_notice(scene, JOURNAL_CLOCK_JUMPED, "places", 0, 2 * DAY);
	assert_int_equal(trim_at(scene, 2000, 0), 0); /* the clock is corrected */
	assert_int_equal(trim_at(scene, 2 * RETENTION_CLOCK_GRACE, 0), 0);
	assert_int_equal(trim_at(scene, 3 * RETENTION_CLOCK_GRACE, 3 * DAY), 0);
	expect_notice(scene, JOURNAL_CLOCK_JUMPED, "places", 0, 3 * DAY);
	assert_int_equal(trim_at(scene, 4 * RETENTION_CLOCK_GRACE - 1, 3 * DAY), 0);
	assert_int_equal(trim_at(scene, 4 * RETENTION_CLOCK_GRACE, 3 * DAY), 10);
	expect_no_notice(scene);
}

static void a_clock_jump_between_runs_delays_expiry_also_after_another_restart(void **state)
{
	struct journal_scene *scene = *state;
	struct journal_notice notice = {.first = 0};

	scene_open_with(scene, KEEP_FOR(DAY));
	put_synced(scene, 1, 10, TODAY);
	assert_int_equal(trim_at(scene, 0, 0), 0);
	for (int i = 0; i < 2; i++) {
		scene_close(scene);
		scene_open(scene);
		assert_int_equal(trim_at(scene, 0, 2 * DAY), 0);
		assert_true(journal_next_notice(scene->journal, &notice) && notice.kind == JOURNAL_CLOCK_JUMPED);
	}
	assert_int_equal(trim_at(scene, RETENTION_CLOCK_GRACE, 2 * DAY), 10);
}

static void a_future_date_blocks_neither_searches_nor_expiry_across_restarts(void **state)
{
	struct journal_scene *scene = *state;

	scene_open_with(scene, KEEP_FOR(7 * DAY));
	put_synced(scene, 1, 1, TODAY + 30 * DAY);
	put_synced(scene, 1, 10, TODAY);
	assert_int_equal(trim_at(scene, 0, 0), 0);
	put_synced(scene, 1, 10, TODAY + 4 * DAY);
	assert_int_equal(trim_at(scene, 4 * DAY, 0), 0);
	scene_close(scene);
	scene_open(scene);
	assert_int_equal(journal_offset_at(scene->journal, 0, (struct age_limit){TODAY + 4 * DAY, DAY}), 11);
	assert_int_equal(trim_at(scene, 4 * DAY, 0), 0);
	assert_int_equal(trim_at(scene, 8 * DAY, 0), 11);
	assert_int_equal(trim_at(scene, 9 * DAY, 0), 11);
	expect_no_notice(scene);
	scene_close(scene);
	assert_int_equal(size_of(path_of(scene, "clock")), -1);
}

static void a_long_pause_is_a_jump_only_after_a_reboot(void **state)
{
	const struct journal_clock stored = {.boot = {id_hash(bytes_of_text("boot")), 5000}, .time.wall = TODAY};
	const struct journal_boot same = {stored.boot.id, 5000 + 2 * DAY}, other = {id_hash(bytes_of_text("next")), 3 * DAY};
	struct journal_clock clock = stored;

	(void)state;
	assert_int_equal(retention_clock_observe(&clock.time, journal_clock_pause(&clock, &same), TODAY + 2 * DAY, DAY), 0);
	assert_int_equal(clock.time.skew, 0);
	clock = stored;
	assert_int_equal(retention_clock_observe(&clock.time, journal_clock_pause(&clock, &other), TODAY + 2 * DAY, DAY),
		2 * DAY);
	assert_int_equal(clock.time.skew, 2 * DAY);
}

static void measuring_gives_the_size_and_age_of_a_backlog(void **state)
{
	struct journal_scene *scene = *state;

	scene_open(scene);
	put_synced(scene, 1, 1000, TODAY);
	put_synced(scene, 29, 1000, TODAY + DAY);
	assert_int_equal(journal_measure(scene->journal, 999).wall, TODAY);
	assert_int_equal(journal_measure(scene->journal, 1000).wall, TODAY + DAY);
	assert_in_range(journal_measure(scene->journal, 15000).bytes, 15000 * RECORD, 15100 * RECORD);
	assert_true(journal_measure(scene->journal, 30000).bytes == 0 && journal_measure(scene->journal, 30000).wall == 0);
	scene_close(scene);
	scene_open(scene);
	assert_int_equal(journal_measure(scene->journal, 0).wall, TODAY);
	assert_int_equal(journal_measure(scene->journal, 15000).wall, TODAY + DAY);
}

static void a_journal_that_is_in_use_newer_or_foreign_is_refused(void **state)
{
	struct journal_scene *scene = *state;
	struct journal_options other = scene->options;
	uint8_t header[JOURNAL_SEGMENT_HEAD];
	struct journal_found found;
	struct journal *journal;

	scene_open(scene);
	assert_int_equal(journal_open(&scene->options, &journal, &found), STORE_IN_USE);
	other.stream = id_hash(bytes_of_text("other"));
	assert_int_equal(journal_open(&other, &journal, &found), STORE_NO_TROUBLE);
	journal_close(journal);
	scene_close(scene);
	journal_segment_header(&(struct journal_file){.stream = other.stream}, 2, header);
	file_write(path_of(scene, SEGMENT_0), bytes_of(header, sizeof header));
	assert_true(journal_open(&scene->options, &journal, &found) == STORE_FAILED && errno == EINVAL);
	file_write(path_of(scene, SEGMENT_0), bytes_of_text("mosaik stream 5\nwhatever follows"));
	assert_int_equal(journal_open(&scene->options, &journal, &found), STORE_NEWER);
	file_write(path_of(scene, SEGMENT_0), bytes_of(NULL, 0));
	file_write(path_of(scene, "places"), bytes_of_text("mosaik places 3\nwhatever follows"));
	assert_int_equal(journal_open(&scene->options, &journal, &found), STORE_NEWER);
	assert_int_equal(size_of(path_of(scene, "clean")), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		SCENE_TEST(records_and_offsets_survive_a_restart),
		SCENE_TEST(closing_stores_work_in_flight),
		SCENE_TEST(a_part_merges_batches_and_keeps_their_stamps),
		SCENE_TEST(the_synced_end_is_recorded_without_new_offsets),
		SCENE_TEST(records_of_a_killed_run_are_synced_at_the_start),
		SCENE_TEST(retention_by_size_spares_needed_records),
		SCENE_TEST(the_stored_retention_applies_until_it_is_replaced),
		SCENE_TEST(an_idle_stream_expires_and_keeps_its_next_offset),
		SCENE_TEST(expiry_ignores_a_clock_jump_for_an_hour),
		SCENE_TEST(a_clock_jump_between_runs_delays_expiry_also_after_another_restart),
		SCENE_TEST(a_future_date_blocks_neither_searches_nor_expiry_across_restarts),
		cmocka_unit_test(a_long_pause_is_a_jump_only_after_a_reboot),
		SCENE_TEST(measuring_gives_the_size_and_age_of_a_backlog),
		SCENE_TEST(a_journal_that_is_in_use_newer_or_foreign_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
