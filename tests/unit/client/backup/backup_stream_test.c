/* backup_stream_test.c - saves and restores a replicated stream while it changes. */
#include "tests/unit/streams/replica/stream_bench.h"

#include "client/backup/backup_stream.h"
#include "stores/collections/sequence.h"

struct stream_backup {
	struct state source;
	void *view;
	struct backup_writer writer;
	struct backup_save section;
	struct stream_save save;
	struct backup file;
	struct saved_stream saved;
};

/* Answers one query. A page has three records. */
static void answer_next(struct stream_backup *bench)
{
	const struct state *source = &bench->source;
	struct stream_query query = backup_stream_ask(&bench->save);
	struct stream_batch batch = batch_of(query.number, 3);
	struct buffer encoded = {0}, answer = {0};
	enum error reason = OK;

	stream_query_encode(&query, &encoded);
	if (query.kind == STREAM_QUERY_ITEMS)
		reason = source->ops->read(source, &bench->view, buffer_bytes(&encoded), &answer);
	else if (query.kind == STREAM_QUERY_INFO)
		reason = source->ops->query(source->self, buffer_bytes(&encoded), &answer);
	else if (query.number < stream_state_summary(source)->extents.first)
		reason = ERROR_STALE;
	else
		stream_batch_encode(&batch, &answer);
	assert_true(backup_stream_answer(&bench->save, 0,
		&(struct restore_reply){.reason = reason, .result = buffer_bytes(&answer)}));
	buffer_fini(&encoded);
	buffer_fini(&answer);
}

/* Saves ten records. After the first page, the stream gets five more, and then this command. */
static void save_with(struct stream_backup *bench, struct stream_command command)
{
	struct state state;

	*bench = (struct stream_backup){.source = started(1, STREAM_KEEP_ALL),
		.section = {.writer = &bench->writer, .store = {.shape.kind = BACKUP_STREAM, .name = "s"}},
		.save.section = &bench->section};
	backup_writer_init_for_streams(&bench->writer);
	apply(&bench->source, append_of(1, 0, 10));
	while (bench->save.unsaved.first == 0)
		answer_next(bench);
	apply(&bench->source, append_of(1, 10, 5));
	assert_int_equal(apply(&bench->source, command).kind, STREAM_APPLIED);
	while (bench->save.phase != STREAM_SAVE_DONE)
		answer_next(bench);
	backup_write_end(&bench->writer);
	assert_int_equal(backup_open(buffer_bytes(&bench->writer.output), NULL, &bench->file), OK);
	assert_int_equal(bench->file.count, 1);
	assert_int_equal(backup_stream_read(&bench->file.store[0], &bench->saved, &state), OK);
	state.ops->free(state.self);
}

static void finish(struct stream_backup *bench)
{
	bench->source.ops->free(bench->source.self);
	backup_writer_fini(&bench->writer);
	backup_fini(&bench->file);
}

static void expect_saved(struct stream_command command, uint64_t first, uint64_t end)
{
	struct stream_backup bench;

	save_with(&bench, command);
	assert_int_equal(bench.saved.records.first, first);
	assert_int_equal(bench.saved.records.end, end);
	finish(&bench);
}

static void a_backup_has_consecutive_records_of_one_run(void **unused)
{
	(void)unused;
	expect_saved((struct stream_command){STREAM_TRIM, .offset = 3}, 0, 10);
	expect_saved((struct stream_command){STREAM_TRIM, .offset = 5}, 5, 10);
	expect_saved((struct stream_command){STREAM_TRIM, .offset = 12}, 12, 15);
	expect_saved((struct stream_command){STREAM_START_RUN, id_of(2), .retention = STREAM_KEEP_ALL}, 0, 15);
}

/* Applies each command twice, as after a lost reply. */
static enum stream_restore_step restore(const struct state *target, const struct saved_stream *saved, struct id backup,
	int commands)
{
	enum stream_restore_step step = STREAM_RESTORE_CONTINUES;
	struct stream_restore upload;
	struct buffer result = {0};

	backup_stream_restore_init(&upload, saved, &backup);
	while (step == STREAM_RESTORE_CONTINUES && commands-- > 0) {
		for (int copy = 0; copy < 2; copy++) {
			buffer_clear(&result);
			target->ops->apply(target->self, &(struct state_moment){0}, buffer_bytes(&upload.command), &result,
				NULL);
		}
		step = backup_stream_restore_result(&upload, buffer_bytes(&result));
	}
	backup_stream_restore_fini(&upload);
	buffer_fini(&result);
	return step;
}

static void an_interrupted_restore_keeps_the_stream_closed_and_resumes(void **unused)
{
	struct state target = started(2, STREAM_KEEP_ALL);
	struct stream_backup bench;

	(void)unused;
	save_with(&bench, (struct stream_command){STREAM_TRIM, .offset = 5});
	assert_int_equal(restore(&target, &bench.saved, id_of(7), 2), STREAM_RESTORE_CONTINUES);
	assert_int_equal(apply(&target, append_of(2, 0, 1)).kind, STREAM_REJECTED);
	assert_int_equal(restore(&target, &bench.saved, id_of(8), 9), STREAM_RESTORE_NOT_EMPTY);
	assert_int_equal(restore(&target, &bench.saved, id_of(7), 4), STREAM_RESTORE_DONE);
	assert_int_equal(restore(&target, &bench.saved, id_of(7), 9), STREAM_RESTORE_NOT_EMPTY);
	struct stream_result result = apply(&target, append_of(1, 8, 3));

	assert_true(result.first == 5 && result.next == 11 && result.run >> 32 == 2 && result.run_first == 10);
	target.ops->free(target.self);
	finish(&bench);
}

static void a_restored_stream_has_the_saved_form_up_to_its_end(void **unused)
{
	struct stream_backup bench = {.source = started(1, STREAM_KEEP_ALL),
		.section = {.writer = &bench.writer, .store = {.shape.kind = BACKUP_STREAM, .name = "s"}},
		.save.section = &bench.section};
	struct state target = started(2, STREAM_KEEP_ALL), loaded;

	(void)unused;
	backup_writer_init_for_streams(&bench.writer);
	apply(&bench.source, append_of(2, 0, 3));
	apply(&bench.source, (struct stream_command){STREAM_DECLARE, id_of(1), .version = RECORD_FORM_RAW});
	apply(&bench.source, append_of(1, 0, 6));
	apply(&bench.source, (struct stream_command){STREAM_DECLARE, id_of(1), .version = RECORD_FORM_END});
	while (bench.save.phase != STREAM_SAVE_DONE)
		answer_next(&bench);
	backup_write_end(&bench.writer);
	assert_int_equal(backup_open(buffer_bytes(&bench.writer.output), NULL, &bench.file), OK);
	assert_int_equal(backup_stream_read(&bench.file.store[0], &bench.saved, &loaded), OK);
	assert_int_equal(stream_state_forms(&loaded).form, RECORD_FORM_UNKNOWN); /* 0.8 could not restore such an item */
	assert_int_equal(restore(&target, &bench.saved, id_of(7), 9), STREAM_RESTORE_DONE);
	assert_true(record_form_equal(stream_state_forms(&target),
		(struct form_span){RECORD_FORM_RAW, .first = 3, .end = 9, .start = 3, .done = 9}));
	loaded.ops->free(loaded.self);
	target.ops->free(target.self);
	finish(&bench);
}

static void the_forecast_counts_the_bytes_that_the_target_stores(void **unused)
{
	const uint8_t record[1003] = {0x59, 0x03, 0xe8};
	const struct stream_retention retention = {.bytes = 2000, .age = STREAM_KEEP_ALL.age};
	struct buffer page = {0}, pages = {0};

	(void)unused;
	*buffer_extend(&page, 1) = BACKUP_STREAM_PAGE;
	for (uint64_t offset = 5; offset < 15; offset++)
		stream_batch_encode(&(struct stream_batch){offset, 1, .records = bytes_of(record, sizeof record)}, &page);
	sequence_put(&pages, buffer_bytes(&page));
	struct saved_stream saved = {.pages = buffer_bytes(&pages), .records = {5, 15}};
	struct restore_forecast forecast = backup_stream_forecast(&saved, retention, 0);

	assert_true(forecast.bytes < retention.bytes && forecast.deleted == 0);
	forecast = backup_stream_forecast(&saved, (struct stream_retention){forecast.bytes / 2, retention.age, false}, 0);
	assert_int_equal(forecast.deleted, 5);
	buffer_fini(&page);
	buffer_fini(&pages);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_backup_has_consecutive_records_of_one_run),
		cmocka_unit_test(a_restored_stream_has_the_saved_form_up_to_its_end),
		cmocka_unit_test(the_forecast_counts_the_bytes_that_the_target_stores),
		cmocka_unit_test(an_interrupted_restore_keeps_the_stream_closed_and_resumes)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
