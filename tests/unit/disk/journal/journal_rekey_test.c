/* journal_rekey_test.c - giving a journal another id. */
#include "tests/unit/disk/journal/journal_bench.h"

#include "disk/journal/journal_rekey.h"

#define COUNT 5 /* records in a batch */

/* The second pass repeats the first, as after an interruption. */
static void rekey(struct journal_scene *scene)
{
	const struct id from = scene->options.stream, to = id_derive(&from, bytes_of_text("new"));
	char old[PATH_SIZE];

	snprintf(old, sizeof old, "%s", path_of(scene, ""));
	for (int pass = 0; pass < 2; pass++) {
		assert_int_equal(journal_rekey_keep_first_id(old, &from), 0);
		assert_int_equal(journal_rekey(old, &from, &to), 0);
	}
	scene->options.stream = to;
	assert_int_equal(rename(old, path_of(scene, "")), 0);
}

static void records_and_offsets_survive(void **state)
{
	struct journal_scene *scene = *state;

	scene_open_with(scene, KEEP_ALL);
	for (int i = 0; i < 20000; i++) /* several windows of the copy, whose ends fall into headers and records */
		put(scene, 1, 1);
	sync_all(scene);
	journal_put_offsets(scene->journal, bytes_of_text("groups"));
	scene_close(scene);
	rekey(scene);
	scene_open(scene);
	assert_true(scene->found.was_clean);
	assert_true(bytes_equal(scene->found.offsets, bytes_of_text("groups")));
	assert_int_equal(scene->found.next, 20000);
	assert_int_equal(read_all(scene, 0), 0);
	expect_no_notice(scene);
}

static void damage_is_neither_hidden_nor_spread(void **state)
{
	static const size_t position[] = {30, JOURNAL_BATCH_HEAD + 1}; /* in a batch: its header, and its records */
	struct journal_scene *scene = *state;

	scene_open_with(scene, KEEP_ALL);
	put_synced(scene, 6, COUNT, 1);
	scene_close(scene);
	for (size_t i = 0; i < 2; i++)
		file_flip(path_of(scene, SEGMENT_0), JOURNAL_SEGMENT_HEAD + (1 + 2 * i) * BATCH_SIZE(COUNT) + position[i], 1);
	rekey(scene);
	scene_open(scene);
	assert_int_equal(scene->found.next, 6 * COUNT);
	assert_int_equal(read_all(scene, 0), 2 * COUNT);
}

static void the_first_id_outlasts_several_changes(void **state)
{
	struct journal_scene *scene = *state;
	const struct id first = scene->options.stream;

	scene_open(scene);
	scene_close(scene);
	for (int i = 0; i < 3; i++) {
		struct id found = journal_rekey_first_id(
			&(struct journal_label){.directory = scene->directory, .journal = scene->options.stream});

		assert_true(id_equal(&found, &first));
		rekey(scene);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {SCENE_TEST(records_and_offsets_survive),
		SCENE_TEST(damage_is_neither_hidden_nor_spread), SCENE_TEST(the_first_id_outlasts_several_changes)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
