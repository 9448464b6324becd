/* replica_journal_test.c - the operations of a replica's journal take effect in order, and none syncs on the loop. */
#include "tests/unit/disk/journal/journal_bench.h"

#include "core/base/rng.h"
#include "disk/journal/replica_journal.h"

#define COUNT 5 /* records in a batch */
#define STEPS 300

static const struct stream_disk_ops *const ops = &replica_journal_ops;

static struct replica_journal *open_files(struct journal_scene *scene)
{
	struct replica_journal *files;

	assert_true(mkdir(path_of(scene, ""), 0700) == 0 || errno == EEXIST);
	assert_int_equal(replica_journal_open(scene->directory, &scene->options.stream, &files), STORE_NO_TROUBLE);
	replica_journal_attach(files, &scene->loop);
	disk.main_thread_syncs = 0;
	return files;
}

static void close_files(struct journal_scene *scene, struct replica_journal *files)
{
	size_t closing = 0;

	replica_journal_close(files, &closing);
	assert_int_equal(closing, 1);
	uv_run(&scene->loop, UV_RUN_DEFAULT);
	assert_int_equal(closing, 0);
	assert_int_equal(disk.main_thread_syncs, 0);
}

/* The time of the batch identifies it. */
static void append(struct replica_journal *files, msec written)
{
	uint64_t first = ops->status(files).written;
	struct blob *records = records_new(first, COUNT);

	ops->append(files, &(struct stream_batch){first, COUNT, written, .records = blob_bytes(records)});
	blob_drop(records);
}

/* Returns the time of the batch at this offset, or 0 if it is unreadable. */
static msec read_time(struct journal_scene *scene, struct replica_journal *files, uint64_t offset)
{
	struct stream_disk_read answer;
	struct stream_batch batch = {0};

	ops->read(files, offset, 1, false);
	while (!ops->next_read(files, &answer))
		uv_run(&scene->loop, UV_RUN_ONCE);
	struct bytes page = answer.page ? blob_bytes(answer.page) : bytes_of(NULL, 0);

	if (stream_batch_next(&page, &batch))
		assert_int_equal(batch.first, offset);
	blob_drop(answer.page);
	return batch.written;
}

static void the_log_is_held_until_a_cut_is_stored(void **state)
{
	struct journal_scene *scene = *state;
	struct replica_journal *files = open_files(scene);

	append(files, 1);
	append(files, 2);
	assert_false(replica_journal_holds_log(files));
	ops->set_end(files, COUNT);
	append(files, 3);
	assert_true(replica_journal_holds_log(files));
	assert_true(ops->status(files).synced == COUNT && ops->status(files).written == (uint64_t)2 * COUNT);
	while (replica_journal_holds_log(files))
		uv_run(&scene->loop, UV_RUN_ONCE);
	close_files(scene, files);
	files = open_files(scene);
	assert_true(read_time(scene, files, 0) == 1 && read_time(scene, files, COUNT) == 3);
	close_files(scene, files);
}

static enum stream_archive finish_archive(struct journal_scene *scene, struct replica_journal *files, uint64_t first)
{
	enum stream_archive result = ops->archive_from(files, first);

	assert_int_equal(result, STREAM_ARCHIVE_PENDING);
	while ((result = ops->archive_from(files, first)) == STREAM_ARCHIVE_PENDING)
		uv_run(&scene->loop, UV_RUN_ONCE);
	return result;
}

static void the_result_of_an_archive_applies_only_to_its_records(void **state)
{
	struct journal_scene *scene = *state;
	struct replica_journal *files = open_files(scene);

	append(files, 1);
	append(files, 2);
	assert_int_equal(finish_archive(scene, files, COUNT), STREAM_ARCHIVE_DONE);
	assert_int_equal(ops->archive_from(files, COUNT), STREAM_ARCHIVE_PENDING);
	ops->set_end(files, COUNT);
	append(files, 3);
	while (ops->status(files).synced < (uint64_t)2 * COUNT)
		uv_run(&scene->loop, UV_RUN_ONCE);
	disk.is_limited = true;
	disk.room = 0;
	assert_int_equal(finish_archive(scene, files, COUNT), STREAM_ARCHIVE_NO_ROOM);
	disk.is_limited = false;
	assert_int_equal(replica_journal_error(files), 0);
	close_files(scene, files);
}

static void a_step_that_does_not_end_is_a_stall(void **state)
{
	struct journal_scene *scene = *state;
	struct replica_journal *files = open_files(scene);
	msec now = 0;

	ops->set_end(files, COUNT);
	while (!ops->status(files).is_stalled && now < 10000) {
		now = replica_journal_deadline(files);
		replica_journal_turn(files, now, false);
	}
	assert_in_range(now, 6000, 7000);
	while (replica_journal_holds_log(files))
		uv_run(&scene->loop, UV_RUN_ONCE);
	assert_false(ops->status(files).is_stalled);
	close_files(scene, files);
}

static void random_operations_match_a_model(void **state)
{
	struct journal_scene *scene = *state;
	struct replica_journal *files = open_files(scene);
	struct rng rng;
	msec written[STEPS] = {0}; /* of each batch; 0: skipped */
	uint64_t end = 0, owner = 0;

	rng_init(&rng, 1);
	for (msec step = 1; step < STEPS; step++) {
		uint64_t choice = rng_below(&rng, 40), synced = ops->status(files).synced / COUNT;

		if (choice < 22) {
			append(files, written[end++] = step);
		} else if (choice < 25) {
			end -= rng_below(&rng, end / 4 + 1);
			ops->set_end(files, end * COUNT);
		} else if (choice < 27) {
			written[end++] = 0;
			ops->set_end(files, end * COUNT);
		} else if (choice == 27) {
			end = 0;
			ops->archive(files);
			ops->set_owner(files, owner = (uint64_t)step);
		} else if (choice < 32 && synced > 0) {
			uint64_t batch = rng_below(&rng, synced);

			assert_int_equal(read_time(scene, files, batch * COUNT), written[batch]);
		} else {
			uv_run(&scene->loop, UV_RUN_NOWAIT);
			replica_journal_turn(files, step * 100, choice == 39);
		}
		assert_true(ops->status(files).written == end * COUNT && ops->status(files).owner == owner);
	}
	close_files(scene, files);
	files = open_files(scene);
	assert_true(end > 0 && ops->status(files).synced == end * COUNT && ops->status(files).owner == owner);
	for (uint64_t batch = 0; batch < end; batch++)
		assert_int_equal(read_time(scene, files, batch * COUNT), written[batch]);
	close_files(scene, files);
}

int main(void)
{
	const struct CMUnitTest tests[] = {SCENE_TEST(the_log_is_held_until_a_cut_is_stored),
		SCENE_TEST(the_result_of_an_archive_applies_only_to_its_records),
		SCENE_TEST(a_step_that_does_not_end_is_a_stall), SCENE_TEST(random_operations_match_a_model)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
