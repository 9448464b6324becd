/* journal_offsets_test.c - the bytes that a new version of the offsets file writes. */
#include "journal_bench.h"

#include "core/base/rng.h"
#include "streams/ledger/ledger.h"

static uint8_t content[20000];

/* Stores the offsets and reads them back. Returns the bytes that were written. */
static size_t store(struct journal_scene *scene, struct bytes offsets)
{
	struct buffer stored = {0};

	disk.offsets_bytes = 0;
	journal_put_offsets(scene->journal, offsets);
	journal_sync(scene->journal);
	assert_int_equal(journal_peek_offsets(scene->directory, &scene->options.stream, &stored), 0);
	assert_true(bytes_equal(buffer_bytes(&stored), offsets));
	buffer_fini(&stored);
	return disk.offsets_bytes;
}

static size_t add_groups(struct journal_scene *scene, struct ledger *ledger, int count)
{
	static uint64_t number;
	struct buffer encoded = {0};

	for (int i = 0; i < count; i++) {
		struct account *group = ledger_open_account(ledger, 0, NULL);

		number++;
		group->is_group = true;
		group->name = id_hash(bytes_of(&number, sizeof number));
	}
	ledger_encode(ledger, &encoded);
	size_t written = store(scene, buffer_bytes(&encoded));

	buffer_fini(&encoded);
	return written;
}

static void a_new_group_writes_at_most_three_sectors(void **state)
{
	struct ledger ledger;

	scene_open(*state);
	ledger_init(&ledger, 0, 0);
	for (int groups = 100; groups <= 10000; groups *= 10) {
		add_groups(*state, &ledger, groups);
		add_groups(*state, &ledger, 0);
		for (int i = 0; i < 12; i++)
			assert_in_range(add_groups(*state, &ledger, 1), 1, 3 * 512);
	}
	ledger_fini(&ledger);
}

static void every_version_is_complete_even_with_a_damaged_or_missing_spare(void **state)
{
	struct rng rng;

	rng_init(&rng, 1);
	scene_open(*state);
	store(*state, bytes_of(content, sizeof content));
	for (int i = 0; i < 100; i++) {
		const char *spare = path_of(*state, "places.spare");

		if (i % 10 == 9)
			assert_int_equal(remove(spare), 0);
		else if (i % 2 == 1 && size_of(spare) > 0)
			file_flip(spare, rng_below(&rng, (uint64_t)size_of(spare)), 1);
		content[rng_below(&rng, sizeof content)]++;
		store(*state, bytes_of(content, 1 + rng_below(&rng, sizeof content)));
	}
}

static void both_files_are_written_whole_after_a_failed_sync_or_a_start(void **state)
{
	struct journal_scene *scene = *state;
	struct bytes offsets = bytes_of(content, sizeof content);

	memset(content, 0, sizeof content);
	scene_open(scene);
	store(scene, offsets);
	store(scene, offsets);
	disk.spare_error = ENOSPC;
	store(scene, offsets);
	assert_true(journal_offsets_are_blocked(scene->journal));
	disk.spare_error = 0;
	assert_true(store(scene, offsets) > offsets.size);
	assert_true(store(scene, offsets) > offsets.size);
	assert_true(store(scene, offsets) < offsets.size);
	scene_close(scene);
	disk.offsets_bytes = 0;
	scene_open(scene);
	assert_true(disk.offsets_bytes > offsets.size);
	assert_true(store(scene, offsets) > offsets.size);
	assert_true(store(scene, offsets) < offsets.size);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		SCENE_TEST(a_new_group_writes_at_most_three_sectors),
		SCENE_TEST(every_version_is_complete_even_with_a_damaged_or_missing_spare),
		SCENE_TEST(both_files_are_written_whole_after_a_failed_sync_or_a_start),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
