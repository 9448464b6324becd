/* journal_edit_test.c - moving the end of a journal, trimming and patching it. */
#include "tests/unit/disk/journal/journal_bench.h"

#include "core/base/rng.h"
#include "disk/journal/journal_edit.h"
#include "disk/journal/journal_extract.h"
#include "disk/journal/journal_walk.h"
#include "streams/records/compression.h"

#define COUNT 5 /* records in a batch */
#define BATCHES_MAX 256

extern _Atomic size_t bytes_read; /* not static, because the fortified pread is also declared inline */
_Atomic size_t bytes_read;

ssize_t pread(int fd, void *buf, size_t nbytes, off_t offset)
{
	bytes_read += nbytes;
	return syscall(SYS_pread64, fd, buf, nbytes, offset);
}

static void patch(struct journal_scene *scene, uint64_t first, uint64_t count)
{
	struct queue batches = {0};

	*(struct journal_batch *)queue_put(&batches,
		sizeof(struct journal_batch)) = (struct journal_batch){records_new(first, count), first, count, .wall = 1};
	journal_edit_patch(scene->journal, &batches);
}

static void reopen(struct journal_scene *scene)
{
	scene_close(scene);
	scene_open(scene);
}

static void a_patch_keeps_the_intact_batches_around_other_damage(void **state)
{
	struct journal_scene *scene = *state;

	scene_open_with(scene, KEEP_ALL);
	put_synced(scene, 6, COUNT, 1);
	file_flip(path_of(scene, SEGMENT_0), JOURNAL_SEGMENT_HEAD + BATCH_SIZE(COUNT) + 3, 1);
	file_flip(path_of(scene, SEGMENT_0), JOURNAL_SEGMENT_HEAD + 4 * BATCH_SIZE(COUNT) - 3, 1);
	assert_int_equal(read_all(scene, 0), 2 * COUNT);
	put(scene, COUNT, 1);
	patch(scene, 3 * COUNT, COUNT);
	sync_all(scene);
	assert_int_equal(read_all(scene, 0), COUNT);
	disk.room = 0;
	disk.is_limited = true;
	patch(scene, COUNT, COUNT);
	assert_int_equal(read_all(scene, 0), COUNT);
	disk.is_limited = false;
	patch(scene, COUNT, COUNT);
	assert_int_equal(read_all(scene, 0), 0);
	reopen(scene);
	expect_no_notice(scene);
	assert_true(read_all(scene, 0) == 0 && journal_synced(scene->journal) == 7 * COUNT);
}

static void a_large_hole_is_filled_with_several_segments(void **state)
{
	struct journal_scene *scene = *state;

	scene_open_with(scene, KEEP_ALL);
	journal_edit_set_end(scene->journal, 90010);
	patch(scene, 0, 90000);
	patch(scene, 90000, 10);
	assert_int_equal(read_all(scene, 0), 0);
	assert_int_equal(size_of(path_of(scene, "00000000000000090000")), JOURNAL_SEGMENT_HEAD + BATCH_SIZE(10));
}

static void records_after_a_new_end_do_not_return_without_the_offsets_file(void **state)
{
	struct journal_scene *scene = *state;

	scene_open_with(scene, KEEP_ALL);
	put_synced(scene, 3, COUNT, 1);
	journal_edit_set_end(scene->journal, COUNT);
	scene_close(scene);
	assert_int_equal(remove(path_of(scene, "places")) | remove(path_of(scene, "00000000000000000005")), 0);
	scene_open(scene);
	assert_int_equal(scene->found.next, COUNT);
}

static void note_batch(void *self, const struct journal_head *head, struct bytes records)
{
	assert_int_equal(records.size, COUNT * RECORD);
	*(unsigned *)self |= 1u << head->sequence / COUNT;
}

static void an_extract_has_the_intact_batches_from_an_offset_on_or_nothing(void **state)
{
	struct journal_scene *scene = *state;
	char to[PATH_SIZE];
	unsigned batches = 0;
	const struct journal_walk walk = {to, scene->options.stream, note_batch, .self = &batches};

	scene_open_with(scene, KEEP_ALL);
	put_synced(scene, 6, COUNT, 1);
	file_flip(path_of(scene, SEGMENT_0), JOURNAL_SEGMENT_HEAD + 4 * BATCH_SIZE(COUNT) - 3, 1);
	snprintf(to, sizeof to, "%s/extract", scene->options.directory);
	disk.room = JOURNAL_SEGMENT_HEAD + 2 * BATCH_SIZE(COUNT);
	disk.is_limited = true;
	assert_int_equal(journal_extract(scene->options.directory, to, &walk.stream, COUNT + 1), ENOSPC);
	assert_int_equal(journal_walk(&walk), 0);
	assert_int_equal(batches, 0);
	disk.is_limited = false;
	assert_int_equal(journal_extract(scene->options.directory, to, &walk.stream, COUNT + 1), 0);
	assert_int_equal(journal_walk(&walk), 0);
	assert_int_equal(batches, 1u << 1 | 1u << 2 | 1u << 4 | 1u << 5);
}

/* Counts in batches. */
struct edit_model {
	uint64_t first, end;
	bool is_readable[BATCHES_MAX];
};

static void edit_randomly(struct journal_scene *scene, struct rng *rng, struct edit_model *model)
{
	uint64_t at = rng_below(rng, model->end + 4), kind = rng_below(rng, 8);

	if (kind == 0) {
		journal_edit_set_end(scene->journal, at * COUNT);
		memset(model->is_readable + at, 0, BATCHES_MAX - at);
		model->end = at;
		model->first = at < model->first ? at : model->first;
	} else if (kind == 1 && at <= model->end) {
		journal_edit_trim(scene->journal, at * COUNT, KEEP_ALL);
		model->first = at > model->first ? at : model->first;
	} else if (kind == 2) {
		reopen(scene);
	} else if (kind <= 5 && at < model->end) {
		at = at < model->first ? --model->first : at; /* as if the first segments had been lost */
		patch(scene, at * COUNT, COUNT);
		model->is_readable[at] = true;
	} else {
		put_synced(scene, 1, COUNT, 1);
		model->is_readable[model->end++] = true;
	}
}

static void random_edits_match_a_model(void **state)
{
	struct journal_scene *scene = *state;
	struct edit_model model = {0};
	struct rng rng;

	rng_init(&rng, 1);
	scene_open_with(scene, KEEP_ALL);
	for (int step = 0; step < 400; step++) {
		uint64_t missing = 0;

		edit_randomly(scene, &rng, &model);
		for (uint64_t i = model.first; i < model.end; i++)
			missing += model.is_readable[i] ? 0 : COUNT;
		assert_int_equal(journal_synced(scene->journal), model.end * COUNT);
		assert_int_equal(read_all(scene, model.first * COUNT), missing);
	}
}

/* Returns the bytes that a read of one batch takes from the disk. */
static size_t cost_of_read(struct journal_scene *scene, uint64_t sequence)
{
	size_t before = bytes_read;
	struct journal_part part;

	journal_edit_read(scene->journal, sequence, 1, false);
	while (!journal_next_part(scene->journal, &part))
		uv_run(&scene->loop, UV_RUN_ONCE);
	assert_non_null(part.records);
	assert_in_range(sequence, part.sequence, part.sequence + part.count - 1);
	assert_int_equal(bytes_get_be64(blob_bytes(part.records).data), part.sequence);
	journal_part_fini(&part);
	return bytes_read - before;
}

static void random_reads_soon_stop_scanning_the_segment(void **state)
{
	enum { BATCHES = 100, LARGE = 200, STRIDE = 37 };
	struct journal_scene *scene = *state;

	scene_open_with(scene, KEEP_ALL);
	/* The second set of batches has other positions for the same offsets. */
	for (uint64_t count = LARGE; count <= LARGE + 50; count += 50) {
		journal_edit_set_end(scene->journal, 0);
		put_synced(scene, BATCHES, count, 1);
		for (uint64_t i = BATCHES; i-- > 0;)
			(void)cost_of_read(scene, i * count);
		for (uint64_t i = 0; i < BATCHES; i++)
			assert_true(cost_of_read(scene, i * STRIDE % BATCHES * count + i) < 4 * BATCH_SIZE(count));
	}
}

static void put_bytes(struct journal_scene *scene, struct bytes records, uint64_t count)
{
	struct blob *batch = blob_new(JOURNAL_HEADROOM, records.size);

	memcpy(batch->data + batch->end, records.data, records.size);
	batch->end += records.size;
	journal_append(scene->journal, batch, count, 1, &(struct stamp){.produced = 1});
	sync_all(scene);
}

static void expect_batch_sizes(struct journal_scene *scene, size_t batches, size_t second)
{
	struct journal_part part;

	journal_edit_read(scene->journal, 0, JOURNAL_PART_MAX, true);
	while (!journal_next_part(scene->journal, &part))
		uv_run(&scene->loop, UV_RUN_ONCE);
	assert_int_equal(part.batches.count, batches);
	assert_int_equal(((const struct journal_bounds *)part.batches.item)[1].size, second);
	journal_part_fini(&part);
}

static void the_thread_decompresses_a_part_unless_a_batch_is_invalid(void **state)
{
	struct journal_scene *scene = *state;
	struct buffer compressed = {0};
	uint8_t plain[1000];

	memset(plain, 0x41, sizeof plain); /* records of one byte */
	assert_true(compression_encode(bytes_of(plain, sizeof plain), sizeof plain / 2, &compressed));
	scene_open_with(scene, KEEP_ALL);
	put_bytes(scene, bytes_of(plain, 2), 1);
	put_bytes(scene, buffer_bytes(&compressed), sizeof plain / 2);
	expect_batch_sizes(scene, 2, sizeof plain);
	put_bytes(scene, buffer_bytes(&compressed), sizeof plain / 2 - 1);
	expect_batch_sizes(scene, 3, compressed.size);
	buffer_fini(&compressed);
}

int main(void)
{
	const struct CMUnitTest tests[] = {SCENE_TEST(a_patch_keeps_the_intact_batches_around_other_damage),
		SCENE_TEST(a_large_hole_is_filled_with_several_segments),
		SCENE_TEST(records_after_a_new_end_do_not_return_without_the_offsets_file),
		SCENE_TEST(an_extract_has_the_intact_batches_from_an_offset_on_or_nothing),
		SCENE_TEST(random_reads_soon_stop_scanning_the_segment),
		SCENE_TEST(the_thread_decompresses_a_part_unless_a_batch_is_invalid), SCENE_TEST(random_edits_match_a_model)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
