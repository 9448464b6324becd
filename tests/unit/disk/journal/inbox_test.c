/*
 * inbox_test.c - every enqueued record reaches the journal once and in order, whenever the import is interrupted.
 */
#include "journal_bench.h"

#include "disk/journal/inbox_name.h"
#include "disk/journal/inbox_reporter.h"
#include "disk/journal/journal_aux.h"

#define ENQUEUED_AT 77

/* Enqueues batches of ten records, numbered from `first`. */
static void enqueue(struct journal_scene *scene, uint64_t first, uint64_t batches)
{
	struct inbox_writer *writer = NULL;

	assert_int_equal(inbox_writer_open(scene->directory, &scene->options.stream, &writer), 0);
	for (uint64_t i = 0; i < batches; i++) {
		struct blob *records = records_new(first + 10 * i, 10);

		assert_int_equal(inbox_writer_add(writer, records, 10, ENQUEUED_AT, RECORD_FORM_LINES), 0);
		blob_drop(records);
	}
	assert_int_equal(inbox_writer_commit(writer), 0);
	inbox_writer_close(writer);
}

static struct inbox *start(struct journal_scene *scene)
{
	scene_open(scene);
	return inbox_open(scene->directory, &scene->options.stream, scene->journal);
}

static uint64_t stop(struct journal_scene *scene, struct inbox *inbox)
{
	struct journal_closed closed = scene_close(scene);

	return inbox_close(inbox, &closed);
}

/* Simulates a kill: the inbox is closed without the journal's result. */
static void crash(struct journal_scene *scene, struct inbox *inbox)
{
	scene_close(scene);
	inbox_close(inbox, &(struct journal_closed){.next = 0});
}

/* Waits for claims, but does not run the loop, so the journal syncs at most one more job. */
static uint64_t import(struct journal_scene *scene, struct inbox *inbox)
{
	uint64_t total = inbox_import(inbox, 100, &(struct journal_forms){0}), count;

	do {
		journal_aux_flush(scene->journal);
		count = inbox_import(inbox, 100, &(struct journal_forms){0});
		total += count;
	} while (count > 0);
	return total;
}

static void import_all(struct journal_scene *scene, struct inbox *inbox)
{
	while (inbox_is_importing(inbox) && !journal_is_full(scene->journal)) {
		assert_int_equal(inbox_error(inbox), 0);
		import(scene, inbox);
		sync_all(scene);
	}
}

/* Returns the number of files; `last` is the path of one of them. */
static size_t count_files(const struct journal_scene *scene, char last[2 * PATH_SIZE])
{
	DIR *list = opendir(path_of(scene, "inbox"));
	const struct dirent *entry;
	size_t count = 0;

	ASSERT(list);
	while ((entry = readdir(list)) != NULL) {
		if (entry->d_name[0] != '.' && last)
			snprintf(last, 2 * PATH_SIZE, "%s/%s", path_of(scene, "inbox"), entry->d_name);
		count += entry->d_name[0] != '.';
	}
	closedir(list);
	return count;
}

static void files_are_imported_in_order_and_deleted_after_the_sync(void **state)
{
	struct journal_scene *scene = *state;
	struct journal_part part;
	struct inbox *inbox;

	for (uint64_t i = 0; i < 5; i++)
		enqueue(scene, 20 * i, 2);
	enqueue(scene, 0, 0);
	inbox = start(scene);
	assert_true(inbox_is_importing(inbox) && inbox_backlog(inbox) == 100);
	assert_int_equal(import(scene, inbox), 100);
	uint64_t unsynced_files = 5 - journal_synced(scene->journal) / 20;

	assert_true(unsynced_files >= 4);
	inbox_remove_synced(inbox);
	journal_aux_flush(scene->journal);
	assert_true(count_files(scene, NULL) == unsynced_files && inbox_backlog(inbox) == 0 && !inbox_is_importing(inbox));
	sync_all(scene);
	inbox_remove_synced(inbox);
	journal_aux_flush(scene->journal);
	assert_true(count_files(scene, NULL) == 0 && read_all(scene, 0) == 0);
	part = read_part(scene, 0);
	assert_int_equal(((struct stamp_span *)part.stamps.item)->stamp.produced, ENQUEUED_AT);
	journal_part_fini(&part);
	enqueue(scene, 100, 3);
	assert_int_equal(stop(scene, inbox), 30);
}

static void an_interrupted_import_resumes_without_loss_or_repetition(void **state)
{
	struct journal_scene *scene = *state;

	for (uint64_t round = 0; round < 20; round++) {
		uint64_t fitting = round / 2;
		struct inbox *inbox;

		for (uint64_t i = 0; i < 3; i++)
			enqueue(scene, 30 * i, 3);
		inbox = start(scene);
		disk.room = (int64_t)fitting * BATCH_SIZE(10) + 7;
		disk.is_limited = true;
		import_all(scene, inbox);
		if (round % 2 == 0)
			crash(scene, inbox);
		else
			assert_int_equal(stop(scene, inbox), 90 - 10 * fitting);
		disk.is_limited = false;
		inbox = start(scene);
		assert_int_equal(inbox_backlog(inbox), 90 - 10 * fitting);
		import_all(scene, inbox);
		put_synced(scene, 1, 5, 200);
		crash(scene, inbox);
		inbox = start(scene);
		assert_true(!inbox_is_importing(inbox) && scene->found.next == 95 && read_all(scene, 0) == 0);
		assert_true(stop(scene, inbox) == 0 && count_files(scene, NULL) == 0);
		scene_empty(scene);
	}
}

static void a_claim_after_lost_input_is_renewed(void **state)
{
	struct journal_scene *scene = *state;
	char path[2 * PATH_SIZE];
	struct inbox_name name;
	struct inbox *inbox = start(scene);

	enqueue(scene, 0, 2);
	disk.room = 0;
	disk.is_limited = true;
	put(scene, 7, 1); /* never synced, so the file's claim on offset 7 is outdated */
	inbox_scan(inbox);
	assert_int_equal(import(scene, inbox), 0);
	assert_int_equal(count_files(scene, path), 1);
	assert_true(inbox_name_parse(strrchr(path, '/') + 1, &name));
	assert_true(name.kind == INBOX_FILE_CLAIMED && name.offset == 7);
	crash(scene, inbox);
	disk.is_limited = false;
	inbox = start(scene);
	import_all(scene, inbox);
	crash(scene, inbox);
	inbox = start(scene);
	assert_true(!inbox_is_importing(inbox) && scene->found.next == 20 && read_all(scene, 0) == 0);
	assert_int_equal(stop(scene, inbox), 0);
}

static void a_damaged_file_is_reported_and_quarantined(void **state)
{
	struct journal_scene *scene = *state;

	for (size_t at = JOURNAL_SEGMENT_HEAD; at < JOURNAL_SEGMENT_HEAD + 3 * BATCH_SIZE(10); at += 53) {
		struct journal_notice notice = {.first = 0};
		char path[2 * PATH_SIZE];
		struct inbox *inbox;

		enqueue(scene, 0, 3);
		assert_int_equal(count_files(scene, path), 1);
		file_flip(path, at, 4);
		inbox = start(scene);
		import_all(scene, inbox);
		assert_true(inbox_next_notice(inbox, &notice) && notice.first == UINT64_MAX && notice.count == 10);
		crash(scene, inbox);
		inbox = start(scene);
		assert_true(!inbox_is_importing(inbox) && scene->found.next == 20 && stop(scene, inbox) == 0);
		assert_int_equal(count_files(scene, path), 1);
		assert_string_equal(path, notice.file);
		scene_empty(scene);
	}
}

static void only_the_files_of_killed_writers_are_removed(void **state)
{
	struct journal_scene *scene = *state;
	struct inbox *inbox = start(scene);
	struct inbox_writer *writer = NULL;
	struct blob *records = records_new(0, 1);

	assert_int_equal(inbox_writer_open(scene->directory, &scene->options.stream, &writer), 0);
	assert_int_equal(inbox_writer_add(writer, records, 1, 1, RECORD_FORM_LINES), 0);
	file_write(path_of(scene, "inbox/123.tmp"), bytes_of_text("left over"));
	assert_true(inbox_backlog(inbox) == 0 && count_files(scene, NULL) == 1);
	assert_int_equal(size_of(path_of(scene, "inbox/123.tmp")), -1);
	disk.room = 0;
	disk.is_limited = true;
	assert_int_equal(inbox_writer_add(writer, records, 1, 1, RECORD_FORM_LINES), ENOSPC);
	inbox_writer_close(writer);
	blob_drop(records);
	assert_true(stop(scene, inbox) == 0 && count_files(scene, NULL) == 0);
}

static void a_command_stays_until_its_offsets_are_synced(void **state)
{
	struct journal_scene *scene = *state;
	const struct inbox_command given[] = {{INBOX_REWIND_OFFSET, id_hash(bytes_of_text("a")), UINT64_MAX},
		{INBOX_DELETE_GROUP, id_hash(bytes_of_text("b")), 0}};
	struct inbox_command command = {.value = 1};
	struct inbox *inbox;

	for (size_t i = 0; i < 2; i++)
		assert_int_equal(inbox_put_command(scene->directory, &scene->options.stream, &given[i]), 0);
	inbox = start(scene);
	for (size_t i = 0; i < 2; i++) {
		assert_true(inbox_next_command(inbox, &command) && command.kind == given[i].kind);
		assert_true(command.value == given[i].value && id_equal(&command.group, &given[i].group));
		journal_put_offsets(scene->journal, bytes_of_text("changed"));
		inbox_scan(inbox);
	}
	inbox_remove_synced(inbox);
	journal_aux_flush(scene->journal);
	assert_true(!inbox_next_command(inbox, &command) && !inbox_is_importing(inbox) && count_files(scene, NULL) == 2);
	uv_run(&scene->loop, UV_RUN_DEFAULT);
	inbox_remove_synced(inbox);
	journal_aux_flush(scene->journal);
	assert_true(count_files(scene, NULL) == 0 && stop(scene, inbox) == 0);
}

/* One letter for each post: y is confirmed, and n is not. During Y and N, another writer enqueues ten records. */
struct post_script {
	struct journal_scene *scene;
	const char *next;
	uint64_t confirmed;
	enum inbox_duty duty_of_others;
};

static struct inbox_reporter reporter_of(const struct journal_scene *scene)
{
	return (struct inbox_reporter){.label = {scene->directory, scene->options.stream, {{1}}}, .attempts = 3};
}

static bool post_by_script(void *self, const struct inbox_census *census)
{
	struct post_script *script = self;
	struct inbox_reporter other = reporter_of(script->scene), second = other;
	char step = *script->next++;
	bool is_confirmed = step == 'y' || step == 'Y';

	assert_true(step != '\0');
	if (step == 'Y' || step == 'N')
		enqueue(script->scene, 0, 1);
	if (script->duty_of_others == INBOX_DUTY_LATE)
		assert_true(inbox_reporter_elect(&second) == INBOX_DUTY_OURS && second.attempts == 1);
	assert_int_equal(inbox_reporter_elect(&other), script->duty_of_others);
	if (script->duty_of_others == INBOX_DUTY_LATE)
		close(second.lock);
	script->duty_of_others = is_confirmed ? INBOX_DUTY_TAKEN : INBOX_DUTY_LATE;
	script->confirmed = is_confirmed ? census->records : 0;
	return is_confirmed;
}

static void one_reporter_posts_the_records_of_all_writers(void **state)
{
	static const struct {
		const char *steps;
		uint64_t confirmed;
	} cases[] = {{"y", 10}, {"YYy", 30}, {"nnn", 0}, {"nnNnnYny", 50}};
	struct journal_scene *scene = *state;
	struct inbox_reporter reporter = reporter_of(scene);

	enqueue(scene, 0, 1);
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct post_script script = {scene, cases[i].steps, 0, INBOX_DUTY_TAKEN};

		reporter.post = post_by_script;
		reporter.self = &script;
		assert_int_equal(inbox_reporter_elect(&reporter), INBOX_DUTY_OURS);
		inbox_reporter_run(&reporter);
		close(reporter.lock);
		assert_string_equal(script.next, "");
		assert_int_equal(script.confirmed, cases[i].confirmed);
	}
	struct inbox *inbox = start(scene);

	assert_int_equal(inbox_reporter_elect(&reporter), INBOX_DUTY_NONE);
	stop(scene, inbox);
}

static void an_inbox_that_cannot_be_read_is_not_empty(void **state)
{
	struct journal_scene *scene = *state;
	struct inbox_reporter reporter = reporter_of(scene);

	enqueue(scene, 0, 0);
	assert_int_equal(inbox_reporter_elect(&reporter), INBOX_DUTY_NONE);
	assert_int_equal(rmdir(path_of(scene, "inbox")), 0);
	assert_int_equal(symlink("inbox", path_of(scene, "inbox")), 0);
	assert_int_equal(inbox_reporter_elect(&reporter), INBOX_DUTY_IMPOSSIBLE);
	assert_int_equal(inbox_census_take_own(&reporter.label, 1000).error, ELOOP);
	assert_int_equal(unlink(path_of(scene, "inbox")), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		SCENE_TEST(files_are_imported_in_order_and_deleted_after_the_sync),
		SCENE_TEST(an_interrupted_import_resumes_without_loss_or_repetition),
		SCENE_TEST(a_claim_after_lost_input_is_renewed),
		SCENE_TEST(a_damaged_file_is_reported_and_quarantined),
		SCENE_TEST(only_the_files_of_killed_writers_are_removed),
		SCENE_TEST(one_reporter_posts_the_records_of_all_writers),
		SCENE_TEST(an_inbox_that_cannot_be_read_is_not_empty),
		SCENE_TEST(a_command_stays_until_its_offsets_are_synced),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
