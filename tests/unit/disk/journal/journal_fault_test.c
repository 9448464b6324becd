/*
 * journal_fault_test.c - a journal with damaged files, a full disk or failing syncs.
 */
#include "journal_bench.h"

#include <sys/resource.h>

#include "core/wire/cbor.h"

#define SEGMENT_1 "00000000000000011000"
#define SEGMENT_2 "00000000000000022000"

/* ---- damage ---- */

/* Three batches of two records each, stored and closed. */
struct journal_sample {
	struct buffer segment, offsets;
};

static struct journal_sample sample_new(struct journal_scene *scene)
{
	struct journal_sample sample;

	scene_open_with(scene, KEEP_ALL);
	put_synced(scene, 3, 2, 1);
	journal_put_offsets(scene->journal, bytes_of_text("offsets"));
	scene_close(scene);
	sample.segment = file_read(path_of(scene, SEGMENT_0));
	sample.offsets = file_read(path_of(scene, "places"));
	return sample;
}

static void sample_restore(struct journal_scene *scene, const struct journal_sample *sample)
{
	scene_close(scene);
	(void)remove(path_of(scene, "00000000000000000006"));
	file_write(path_of(scene, SEGMENT_0), buffer_bytes(&sample->segment));
	file_write(path_of(scene, "places"), buffer_bytes(&sample->offsets));
}

static void sample_fini(struct journal_sample *sample)
{
	buffer_fini(&sample->segment);
	buffer_fini(&sample->offsets);
}

static void a_flipped_bit_costs_at_most_its_batch(void **state)
{
	struct journal_scene *scene = *state;
	struct journal_sample sample = sample_new(scene);

	for (size_t at = 0; at < sample.segment.size; at++) {
		bool is_header = at < JOURNAL_SEGMENT_HEAD;
		uint64_t first = is_header ? 0 : (at - JOURNAL_SEGMENT_HEAD) / BATCH_SIZE(2) * 2;

		sample_restore(scene, &sample);
		file_flip(path_of(scene, SEGMENT_0), at, 1);
		scene_open(scene);
		assert_int_equal(scene->found.next, 6);
		expect_notice(scene, JOURNAL_DAMAGED, SEGMENT_0, first, is_header ? 0 : 2);
		put_synced(scene, 1, 1, 2);
		assert_int_equal(read_all(scene, 0), is_header ? 0 : 2);
		expect_no_notice(scene);
	}
	sample_fini(&sample);
}

static void a_short_copy_is_damage_and_its_offsets_are_not_reused(void **state)
{
	struct journal_scene *scene = *state;
	struct journal_sample sample = sample_new(scene);

	for (size_t size = 0; size < sample.segment.size; size += size % 3 + 1) {
		uint64_t intact = size < JOURNAL_SEGMENT_HEAD ? 0 : (size - JOURNAL_SEGMENT_HEAD) / BATCH_SIZE(2) * 2;

		sample_restore(scene, &sample);
		assert_int_equal(truncate(path_of(scene, SEGMENT_0), (off_t)size), 0);
		scene_open(scene);
		assert_int_equal(scene->found.next, 6);
		expect_notice(scene, JOURNAL_DAMAGED, SEGMENT_0, intact, 6 - intact);
		put_synced(scene, 1, 1, 2);
		assert_int_equal(read_all(scene, 0), 6 - intact);
		expect_no_notice(scene);
		assert_int_equal(size_of(path_of(scene, SEGMENT_0)), size);
	}
	sample_fini(&sample);
}

static void a_damaged_or_missing_offsets_file_retains_every_record(void **state)
{
	struct journal_scene *scene = *state;
	struct journal_sample sample = sample_new(scene);

	for (size_t at = 0; at <= sample.offsets.size; at++) {
		sample_restore(scene, &sample);
		if (at < sample.offsets.size)
			file_flip(path_of(scene, "places"), at, 1);
		else
			assert_int_equal(remove(path_of(scene, "places")), 0);
		scene_open(scene);
		expect_notice(scene, JOURNAL_OFFSETS_LOST, "places", 0, 0);
		assert_true(scene->found.next == 6 && !scene->found.was_clean && scene->found.offsets.size == 0);
		assert_true(scene->found.retention.bytes == UINT64_MAX && scene->found.retention.age == MSEC_NEVER);
		assert_int_equal(read_all(scene, 0), 0);
	}
	sample_fini(&sample);
}

/* A power failure leaves any part of what was not synced, or zeros in its place. */
static void only_a_tail_after_the_recorded_sync_is_cut(void **state)
{
	struct journal_scene *scene = *state;

	for (off_t i = 0; i < 12; i++) {
		off_t whole = JOURNAL_SEGMENT_HEAD + BATCH_SIZE(10) + BATCH_SIZE(3);
		struct buffer offsets;

		scene_open(scene);
		put_synced(scene, 1, 10, 1);
		scene_close(scene);
		offsets = file_read(path_of(scene, "places"));
		scene_open(scene);
		put_synced(scene, 1, 3, 2);
		scene_crash(scene, offsets);
		assert_int_equal(truncate(path_of(scene, SEGMENT_0), whole - (i + 1) * 28), 0);
		if (i % 2 == 1)
			assert_int_equal(truncate(path_of(scene, SEGMENT_0), whole), 0);
		scene_open(scene);
		assert_int_equal(scene->found.next, 10);
		expect_notice(scene, JOURNAL_TAIL_CUT, SEGMENT_0, 10, 0);
		put_synced(scene, 1, 2, 3);
		scene_close(scene);
		scene_open(scene);
		assert_true(scene->found.next == 12 && read_all(scene, 0) == 0);
		expect_no_notice(scene);
		scene_close(scene);
		scene_empty(scene);
	}
}

static void a_missing_segment_is_reported_by_name(void **state)
{
	static const char *const name[] = {SEGMENT_0, SEGMENT_1, SEGMENT_2};
	struct journal_scene *scene = *state;

	for (uint64_t i = 0; i < 3; i++) {
		scene_open(scene);
		put_synced(scene, 33, 1000, 1);
		scene_close(scene);
		assert_int_equal(remove(path_of(scene, name[i])), 0);
		scene_open(scene);
		assert_true(scene->found.first == 0 && scene->found.next == 33000);
		expect_notice(scene, JOURNAL_DAMAGED, name[i], i * 11000, 11000);
		put_synced(scene, 1, 1, 2);
		assert_int_equal(read_all(scene, 0), 11000);
		expect_no_notice(scene);
		scene_close(scene);
		scene_empty(scene);
	}
}

static void damage_in_an_older_segment_is_reported_once_when_it_is_read(void **state)
{
	struct journal_scene *scene = *state;

	scene_open(scene);
	put_synced(scene, 12, 1000, 1);
	scene_close(scene);
	file_flip(path_of(scene, SEGMENT_0), JOURNAL_SEGMENT_HEAD + 2 * BATCH_SIZE(1000) + 1, 0xff);
	file_flip(path_of(scene, SEGMENT_0), JOURNAL_SEGMENT_HEAD + 3 * BATCH_SIZE(1000) + 500, 1);
	scene_open(scene);
	assert_int_equal(read_all(scene, 3500), 500);
	expect_notice(scene, JOURNAL_DAMAGED, SEGMENT_0, 3000, 1000);
	assert_int_equal(read_all(scene, 0), 2000);
	expect_notice(scene, JOURNAL_DAMAGED, SEGMENT_0, 2000, 1000);
	assert_int_equal(read_all(scene, 0), 2000);
	expect_no_notice(scene);
}

static void a_batch_that_is_quoted_in_a_record_is_not_delivered(void **state)
{
	struct journal_scene *scene = *state;
	struct journal_sample sample = sample_new(scene);

	scene_empty(scene);
	scene_open(scene);
	journal_append(scene->journal, blob_copy(buffer_bytes(&sample.segment)), 10, 1, &(struct stamp){.produced = 1});
	put(scene, 5, 1);
	scene_close(scene);
	file_flip(path_of(scene, SEGMENT_0), JOURNAL_SEGMENT_HEAD + 2, 1);
	scene_open(scene);
	expect_notice(scene, JOURNAL_DAMAGED, SEGMENT_0, 0, 10);
	assert_int_equal(read_all(scene, 0), 10);
	sample_fini(&sample);
}

/* ---- format 1 ---- */

static void add_batch_1(struct buffer *file, uint64_t sequence, uint32_t count, struct blob *records)
{
	struct checksum sum = checksum_of(blob_bytes(records));
	uint8_t *head = buffer_extend(file, JOURNAL_BATCH_HEAD_1);

	bytes_put_be32(head, (uint32_t)blob_size(records));
	bytes_put_be32(head + 4, count);
	bytes_put_be64(head + 8, sequence);
	bytes_put_be64(head + 16, 77);
	memcpy(head + 24, sum.byte, CHECKSUM_SIZE);
	sum = checksum_of(bytes_of(head, JOURNAL_BATCH_HEAD_1));
	memcpy(head + 24, sum.byte, CHECKSUM_SIZE);
	buffer_append(file, blob_bytes(records));
	blob_drop(records);
}

/* Writes `places` and the header of the segment. The caller adds the batches. */
static struct journal_sample sample_1_new(struct journal_scene *scene)
{
	struct journal_sample sample = {{0}, {0}};
	struct checksum sum;

	assert_int_equal(mkdir(path_of(scene, ""), 0700), 0);
	journal_segment_header(&(struct journal_file){.stream = scene->options.stream}, 1,
		buffer_extend(&sample.segment, JOURNAL_SEGMENT_HEAD));
	buffer_append(&sample.offsets, bytes_of_text("mosaik places 1\n"));
	cbor_put_array(&sample.offsets, 3);
	cbor_put_id(&sample.offsets, &scene->options.stream);
	cbor_put_array(&sample.offsets, 2);
	cbor_put_uint(&sample.offsets, (uint64_t)1 << 32);
	cbor_put_uint(&sample.offsets, 0);
	cbor_put_bytes(&sample.offsets, bytes_of_text("offsets"));
	sum = checksum_of(buffer_bytes(&sample.offsets));
	buffer_append(&sample.offsets, bytes_of(sum.byte, CHECKSUM_SIZE));
	return sample;
}

static void format_1_is_read_and_continued_in_a_new_segment(void **state)
{
	struct journal_scene *scene = *state;
	struct journal_sample sample = sample_1_new(scene);
	struct journal_part part;

	for (uint64_t i = 0; i < 6; i += 2)
		add_batch_1(&sample.segment, i, 2, records_new(i, 2));
	sample_restore(scene, &sample);
	scene_open(scene);
	assert_true(scene->found.next == 6 && scene->found.runs == 2 && scene->found.retention.bytes == 0);
	assert_true(bytes_equal(scene->found.offsets, bytes_of_text("offsets")));
	assert_int_equal(size_of(path_of(scene, "00000000000000000006")), JOURNAL_SEGMENT_HEAD);
	part = read_part(scene, 0);
	assert_true(part.count == 6 && ((struct stamp_span *)part.stamps.item)->stamp.produced == 77);
	journal_part_fini(&part);
	expect_no_notice(scene);
	for (size_t at = 0; at < sample.segment.size - JOURNAL_BATCH_HEAD_1 - 2 * RECORD; at++) {
		sample_restore(scene, &sample);
		file_flip(path_of(scene, SEGMENT_0), at, 2);
		scene_open(scene);
		put_synced(scene, 1, 1, 80);
		assert_int_equal(read_all(scene, 0), at < JOURNAL_SEGMENT_HEAD ? 0 : 2);
		assert_int_equal(journal_synced(scene->journal), 7);
	}
	sample_fini(&sample);
}

static void a_quoted_batch_of_format_1_is_not_delivered(void **state)
{
	struct journal_scene *scene = *state;
	struct journal_sample sample = sample_1_new(scene);
	struct buffer quoted = {0};

	buffer_append(&quoted, bytes_of_text("a record that quotes two batches:"));
	add_batch_1(&quoted, 2, 2, records_new(100, 2));
	add_batch_1(&quoted, 4, 2, records_new(100, 2));
	add_batch_1(&sample.segment, 0, 3, blob_copy(buffer_bytes(&quoted)));
	add_batch_1(&sample.segment, 3, 3, records_new(3, 3));
	for (size_t at = 0; at < JOURNAL_BATCH_HEAD_1 + 10; at++) {
		sample_restore(scene, &sample);
		file_flip(path_of(scene, SEGMENT_0), JOURNAL_SEGMENT_HEAD + at, 1);
		scene_open(scene);
		expect_notice(scene, JOURNAL_DAMAGED, SEGMENT_0, 0, 3);
		assert_true(scene->found.next == 6 && read_all(scene, 0) == 3);
	}
	buffer_fini(&quoted);
	sample_fini(&sample);
}

/* ---- a full or failing disk ---- */

static void limit_disk(int64_t room)
{
	disk.room = room;
	disk.is_limited = true;
}

static void wait_for_room(struct journal_scene *scene)
{
	while (journal_is_full(scene->journal))
		uv_run(&scene->loop, UV_RUN_ONCE);
	sync_all(scene);
}

static void a_full_disk_stores_what_fits_and_recovers(void **state)
{
	struct journal_scene *scene = *state;

	scene_open_with(scene, KEEP_ALL);
	limit_disk(3 * BATCH_SIZE(10) + 500);
	for (int i = 0; i < 10; i++)
		put(scene, 10, 1);
	sync_all(scene);
	assert_true(journal_is_full(scene->journal) && !journal_has_room(scene->journal) && journal_error(scene->journal) == 0);
	assert_true(journal_synced(scene->journal) == 30 && read_all(scene, 0) == 0);
	assert_int_equal(trim(scene, 30, 30, 2), 0);
	disk.is_limited = false;
	wait_for_room(scene);
	assert_true(journal_has_room(scene->journal) && journal_synced(scene->journal) == 100 && read_all(scene, 0) == 0);
}

static void a_spool_passes_more_than_its_disk_holds(void **state)
{
	struct journal_scene *scene = *state;

	scene_open(scene);
	limit_disk(20000);
	for (int i = 0; i < 100; i++)
		put(scene, 10, 1);
	for (uint64_t done = 0; done < 1000; uv_run(&scene->loop, UV_RUN_NOWAIT)) {
		assert_int_equal(read_all(scene, done), 0);
		done = journal_synced(scene->journal);
		assert_true(trim(scene, done, done, 2) <= done && journal_error(scene->journal) == 0);
	}
	expect_no_notice(scene);
}

static void a_full_disk_evicts_one_wanted_segment_at_a_time(void **state)
{
	struct journal_scene *scene = *state;

	scene_open(scene);
	put_synced(scene, 30, 1000, 1);
	assert_int_equal(trim(scene, 30000, 0, 2), 0);
	limit_disk(0);
	put(scene, 1000, 1);
	sync_all(scene);
	assert_int_equal(trim(scene, 10999, 0, 2), 0);
	assert_int_equal(trim(scene, 30000, 0, 2), 11000);
	assert_int_equal(trim(scene, 30000, 0, 2), 11000);
	wait_for_room(scene);
	assert_int_equal(trim(scene, 31000, 0, 2), 11000);
}

static void deletion_without_room_for_the_offsets_file_is_not_damage(void **state)
{
	struct journal_scene *scene = *state;
	struct journal_closed closed;

	scene_open(scene);
	put_synced(scene, 12, 1000, 1);
	scene_close(scene);
	limit_disk(INT32_MIN);
	disk.offsets_error = ENOSPC;
	scene_open(scene);
	assert_true(!journal_has_room(scene->journal) && read_all(scene, 0) == 0);
	journal_put_offsets(scene->journal, bytes_of_text("done"));
	assert_int_equal(trim(scene, 12000, 12000, 2), 12000);
	closed = scene_close(scene);
	assert_true(closed.error == ENOSPC && closed.next == 12000 && !closed.has_offsets);
	assert_true(size_of(path_of(scene, SEGMENT_0)) == -1 && size_of(path_of(scene, SEGMENT_1)) == -1);
	scene_open(scene);
	assert_true(scene->found.first == 12000 && scene->found.next == 12000 && !scene->found.was_clean);
	expect_no_notice(scene);
	put(scene, 1, 3);
	disk.is_limited = false;
	disk.offsets_error = 0;
	wait_for_room(scene);
	assert_true(journal_synced(scene->journal) == 12001 && size_of(path_of(scene, "00000000000000012000.first")) == -1);
}

static void closing_on_a_full_disk_reports_what_was_stored(void **state)
{
	struct journal_scene *scene = *state;

	for (int turns = 0; turns < 3; turns++) {
		struct journal_closed closed;

		disk.is_limited = false;
		scene_open(scene);
		limit_disk(2 * BATCH_SIZE(10) + 1);
		for (int i = 0; i < 5; i++)
			put(scene, 10, 1);
		for (int i = 0; i < turns; i++)
			uv_run(&scene->loop, UV_RUN_ONCE);
		journal_put_offsets(scene->journal, bytes_of_text("last"));
		closed = scene_close(scene);
		assert_true(closed.error == ENOSPC && closed.next == 20 && closed.has_offsets);
		scene_open(scene);
		assert_true(scene->found.next == 20 && !scene->found.was_clean);
		expect_no_notice(scene);
		scene_close(scene);
		scene_empty(scene);
	}
}

static void batches_are_cut_after_a_failed_sync(void **state)
{
	struct journal_scene *scene = *state;
	struct journal_closed closed;

	scene_open(scene);
	disk.sync_error = ENOSPC;
	put(scene, 10, 1);
	sync_all(scene);
	assert_true(journal_is_full(scene->journal) && journal_synced(scene->journal) == 0);
	wait_for_room(scene);
	disk.sync_error = EIO;
	put(scene, 10, 1);
	sync_all(scene);
	assert_true(journal_error(scene->journal) == EIO && !journal_has_room(scene->journal));
	journal_put_offsets(scene->journal, bytes_of_text("last"));
	closed = scene_close(scene);
	assert_true(closed.error == EIO && closed.next == 10 && closed.has_offsets);
	scene_open(scene);
	assert_true(scene->found.next == 10 && !scene->found.was_clean && read_all(scene, 0) == 0);
	expect_no_notice(scene);
}

static void a_search_that_cannot_open_an_intact_segment_has_no_answer(void **state)
{
	struct journal_scene *scene = *state;
	const struct age_limit limit = {2000, 500};
	struct rlimit usual;

	scene_open_with(scene, KEEP_ALL);
	put_synced(scene, 1, 2, 1000);
	put_synced(scene, 1, 2, 2000);
	assert_int_equal(journal_offset_at(scene->journal, 0, limit), 2);
	assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, usual.rlim_max}), 0);
	uint64_t found = journal_offset_at(scene->journal, 0, limit);

	assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
	assert_int_equal(found, STREAM_OFFSET_UNKNOWN);
	assert_int_equal(journal_error(scene->journal), EMFILE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		SCENE_TEST(a_flipped_bit_costs_at_most_its_batch),
		SCENE_TEST(a_short_copy_is_damage_and_its_offsets_are_not_reused),
		SCENE_TEST(a_damaged_or_missing_offsets_file_retains_every_record),
		SCENE_TEST(only_a_tail_after_the_recorded_sync_is_cut),
		SCENE_TEST(a_missing_segment_is_reported_by_name),
		SCENE_TEST(damage_in_an_older_segment_is_reported_once_when_it_is_read),
		SCENE_TEST(a_batch_that_is_quoted_in_a_record_is_not_delivered),
		SCENE_TEST(format_1_is_read_and_continued_in_a_new_segment),
		SCENE_TEST(a_quoted_batch_of_format_1_is_not_delivered),
		SCENE_TEST(a_full_disk_stores_what_fits_and_recovers),
		SCENE_TEST(a_spool_passes_more_than_its_disk_holds),
		SCENE_TEST(a_full_disk_evicts_one_wanted_segment_at_a_time),
		SCENE_TEST(deletion_without_room_for_the_offsets_file_is_not_damage),
		SCENE_TEST(closing_on_a_full_disk_reports_what_was_stored),
		SCENE_TEST(batches_are_cut_after_a_failed_sync),
		SCENE_TEST(a_search_that_cannot_open_an_intact_segment_has_no_answer),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
