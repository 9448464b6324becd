/* positions_test.c - input positions are stored atomically with the records. */
#include "journal_bench.h"

static void put_with(struct journal_scene *scene, uint64_t count, const char *changes, bool is_snapshot)
{
	journal_put_positions(scene->journal,
		&(struct journal_positions){bytes_of_text(changes), is_snapshot,
			.end = journal_written(scene->journal) + count});
	if (count > 0)
		put(scene, count, 1);
	journal_sync(scene->journal);
}

static bool recovers(struct journal_scene *scene, const char *changes)
{
	scene_close(scene);
	disk.is_limited = false;
	scene_open(scene);
	return bytes_equal(journal_recovered_positions(scene->journal), bytes_of_text(changes));
}

static void positions_count_only_with_their_records(void **state)
{
	struct journal_scene *scene = *state;

	scene_open(scene);
	put_with(scene, 0, "a", false);
	disk.is_limited = true;
	disk.room = BATCH_SIZE(2) + 10;
	put_with(scene, 2, "b", false);
	put_with(scene, 2, "C", true);
	put_with(scene, 0, "d", false);
	assert_true(recovers(scene, "ab"));
	put_synced(scene, 1, 10, 1);
	assert_true(recovers(scene, "ab"));
	expect_no_notice(scene);
}

static void records_of_a_version_without_positions_commit_none(void **state)
{
	struct journal_scene *scene = *state;

	scene_open(scene);
	put_with(scene, 2, "a", false);
	disk.is_limited = true;
	put_with(scene, 2, "b", false);
	struct buffer file = file_read(path_of(scene, "positions"));
	assert_true(recovers(scene, "a"));
	put_synced(scene, 1, 10, 1);
	file_write(path_of(scene, "positions"), buffer_bytes(&file));
	assert_true(recovers(scene, "a"));
	buffer_fini(&file);
}

static void positions_outlive_their_segments(void **state)
{
	struct journal_scene *scene = *state;
	bool is_over;

	scene_open(scene);
	put_with(scene, 2, "a", false);
	assert_int_equal(journal_trim(scene->journal, (struct journal_needs){2, 2, true}, 0, 1, &is_over), 2);
	assert_true(recovers(scene, "a"));
	assert_int_equal(size_of(path_of(scene, SEGMENT_0)), -1);
}

static void a_snapshot_shrinks_the_file(void **state)
{
	struct journal_scene *scene = *state;

	scene_open(scene);
	for (int i = 0; i < 10; i++)
		put_with(scene, 1, "a", false);
	off_t before = size_of(path_of(scene, "positions"));
	put_with(scene, 1, "B", true);
	put_with(scene, 1, "c", false);
	assert_true(size_of(path_of(scene, "positions")) < before / 2);
	put_with(scene, 1, "d", false);
	assert_true(recovers(scene, "Bcd"));
}

static void damage_is_reported_and_a_newer_format_is_refused(void **state)
{
	struct journal_scene *scene = *state;

	scene_open(scene);
	put_with(scene, 1, "a", false);
	put_with(scene, 1, "b", false);
	size_t size = (size_t)size_of(path_of(scene, "positions"));
	file_flip(path_of(scene, "positions"), size - 1, 1);
	assert_true(recovers(scene, "a"));
	expect_notice(scene, JOURNAL_POSITIONS_CUT, "positions", 0, 0);
	scene_close(scene);
	file_write(path_of(scene, "positions"), bytes_of_text("mosaik positions 2\n"));
	assert_int_equal(journal_open(&scene->options, &scene->journal, &scene->found), STORE_NEWER);
}

static void no_record_is_stored_after_the_file_was_deleted(void **state)
{
	struct journal_scene *scene = *state;

	scene_open(scene);
	put_with(scene, 1, "a", false);
	assert_int_equal(remove(path_of(scene, "positions")), 0);
	put_with(scene, 1, "b", false);
	assert_int_equal(journal_error(scene->journal), ENOENT);
	assert_int_equal(journal_synced(scene->journal), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		SCENE_TEST(positions_count_only_with_their_records),
		SCENE_TEST(records_of_a_version_without_positions_commit_none),
		SCENE_TEST(positions_outlive_their_segments),
		SCENE_TEST(a_snapshot_shrinks_the_file),
		SCENE_TEST(damage_is_reported_and_a_newer_format_is_refused),
		SCENE_TEST(no_record_is_stored_after_the_file_was_deleted),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
