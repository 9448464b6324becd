/*
 * follower_test.c - a follower reads logs that are written and rotated between any two of its system calls, and it crashes.
 *
 * Every line that reached a rotated or a live file must be stored exactly once. A line that was written between a copy and the
 * truncation may be missing. At the end, the follower must have only its routine timer, and no deleted file open.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>

#include "core/base/rng.h"
#include "streams/records/records.h"
#include "seed_runner.h"
#include "sim_files.h"

#define SEEDS 150
#define STEPS 300
#define LOGS 2
#define LINES_MAX 2000
#define ROTATED_MAX 12 /* files of one log */
#define LINE_SIZE_MAX 3000
#define BANNER_SIZE 1500 /* more than the follower compares at the start of a file */

enum {
	RENAMES,
	TRUNCATIONS,
	ROTATIONS_WHILE_STOPPED,
	SHORT_COPIES,
	HOLES,
	DELETIONS,
	ROLLBACKS,
	SNAPSHOTS,
	UNPACKS,
	INNER_HOLES,
	COUNTERS
};

static const char *const counter_name[COUNTERS] = {"renames", "truncations", "rotations while stopped", "short copies", "holes",
	"deletions", "rollbacks", "snapshots", "unpacked archives", "holes between lines"};

enum rotation_step {
	ROTATION_NONE,
	ROTATION_SHIFT,
	ROTATION_CREATE,
	ROTATION_REOPEN,
	ROTATION_COPY,
	ROTATION_TRUNCATE,
	ROTATION_PACK,
	ROTATION_UNLINK
};

struct sim_log {
	const char *path;
	const char *rotated_path; /* without its number or date */
	bool copies, has_dates, has_banner, keeps_offset;
	size_t packs; /* the rotated file that is compressed, from 1 for the newest; 0: none */
	bool keeps_times;
	struct sim_file *archive; /* that is being written */
	struct sim_file *written; /* by the application */
	size_t written_size;
	struct buffer rest; /* of a line that is half written */
	struct sim_file *rotated[ROTATED_MAX]; /* the oldest first */
	size_t line_end[ROTATED_MAX]; /* lines of all logs at the end of that rotation */
	size_t rotated_count, shifted, rotations;
	enum rotation_step step;
};

struct unsynced_batch {
	struct blob *records, *changes;
	bool is_snapshot;
};

struct follow_world {
	struct rng rng;
	msec now;
	uint64_t *count;
	bool is_verbose;
	const char *failure;
	struct sim_files files;
	struct sim_log log[LOGS];
	uint64_t race_odds;
	const char *pattern;
	struct follower *follower; /* NULL: stopped */
	struct queue unsynced; /* struct unsynced_batch */
	struct buffer positions;
	struct {
		size_t size;
		bool is_required, is_stored;
	} line[LINES_MAX];
	size_t lines;
};

static bool chance(struct follow_world *world, uint64_t odds)
{
	return rng_below(&world->rng, odds) == 0;
}

static void require(struct follow_world *world, bool holds, const char *failure)
{
	if (!holds && !world->failure)
		world->failure = failure;
}

static void trace(const struct follow_world *world, const char *event, const char *path, uint64_t number)
{
	if (world->is_verbose && !world->failure)
		printf("%lld %s %s %llu\n", (long long)world->now, event, path, (unsigned long long)number);
}

/* ---- the application ---- */

static void make_line(size_t number, size_t size, struct buffer *out)
{
	char word[24];
	size_t word_size = (size_t)snprintf(word, sizeof word, "%zu ", number);
	uint8_t *line = buffer_extend(out, size);

	for (size_t i = 0; i < size; i++)
		line[i] = (uint8_t)word[i % word_size];
}

static void write_rest(struct follow_world *world, struct sim_log *log, size_t size)
{
	if (size == 0)
		return;
	if (log->keeps_offset && log->written->content.size < log->written_size) {
		sim_files_resize(&world->files, log->written, log->written_size);
		world->count[HOLES]++;
	}
	sim_files_append(&world->files, log->written, bytes_of(log->rest.data, size));
	buffer_drop_front(&log->rest, size);
	log->written_size = log->written->content.size;
}

static void write_line(struct follow_world *world, struct sim_log *log)
{
	write_rest(world, log, log->rest.size);
	if (world->lines == LINES_MAX)
		return;
	size_t number = world->lines++;
	world->line[number].size = 8 + rng_below(&world->rng, chance(world, 10) ? LINE_SIZE_MAX : 60);
	world->line[number].is_required = log->step != ROTATION_TRUNCATE;
	world->count[SHORT_COPIES] += log->step == ROTATION_TRUNCATE;
	if (log->has_banner && log->written->content.size == 0) {
		memset(buffer_extend(&log->rest, BANNER_SIZE), '#', BANNER_SIZE);
		buffer_append(&log->rest, bytes_of_text("\n"));
	}
	if (log->written->content.size > 0 && log->step == ROTATION_NONE && chance(world, 40)) {
		size_t size = FOLLOWER_HOLE + rng_below(&world->rng, FOLLOWER_HOLE);

		memset(buffer_extend(&log->rest, size), 0, size);
		world->count[INNER_HOLES]++;
	}
	make_line(number, world->line[number].size, &log->rest);
	buffer_append(&log->rest, bytes_of_text("\n"));
	trace(world, "write", log->written->path, number);
	write_rest(world, log, log->step == ROTATION_NONE && chance(world, 5) ? log->rest.size / 2 : log->rest.size);
}

/* ---- logrotate, one system call at a time ---- */

static bool has_lines(const struct follow_world *world, size_t end)
{
	for (size_t i = 0; i < end; i++) {
		if (world->line[i].is_required && !world->line[i].is_stored) {
			trace(world, "awaited", "", i);
			return false;
		}
	}
	return true;
}

static void begin_rotation(struct follow_world *world, struct sim_log *log)
{
	if (log->rotated_count > 2 && has_lines(world, log->line_end[1])) {
		trace(world, "delete", log->rotated[0]->path, 0);
		sim_files_rename(&world->files, log->rotated[0], "");
		log->rotated_count--;
		memmove(log->rotated, log->rotated + 1, log->rotated_count * sizeof(struct sim_file *));
		memmove(log->line_end, log->line_end + 1, log->rotated_count * sizeof log->line_end[0]);
		world->count[DELETIONS]++;
	}
	if (log->rotated_count == ROTATED_MAX)
		return;
	write_rest(world, log, log->rest.size);
	log->shifted = log->has_dates ? log->rotated_count : 0;
	log->step = ROTATION_SHIFT;
}

static void shift_names(struct follow_world *world, struct sim_log *log)
{
	char path[SIM_PATH_SIZE];

	if (log->has_dates)
		snprintf(path, sizeof path, "%.20s-%zu", log->rotated_path, 20260000 + log->rotations++);
	else
		snprintf(path, sizeof path, "%.20s.%zu", log->rotated_path, log->rotated_count - log->shifted + 1);
	if (log->shifted < log->rotated_count && log->rotated[log->shifted]->is_gzip)
		memcpy(path + strlen(path), ".gz", sizeof ".gz");
	trace(world, "new name", path, 0);
	if (log->shifted < log->rotated_count) {
		sim_files_rename(&world->files, log->rotated[log->shifted++], path);
	} else if (log->copies) {
		log->rotated[log->rotated_count] = sim_files_create(&world->files, path);
		log->step = ROTATION_COPY;
	} else {
		log->rotated[log->rotated_count] = log->written;
		sim_files_rename(&world->files, log->written, path);
		log->step = ROTATION_CREATE;
	}
}

static void copy_part(struct follow_world *world, struct sim_log *log)
{
	struct sim_file *copy = log->rotated[log->rotated_count];
	size_t left = log->written->content.size - copy->content.size;

	if (left > 0)
		sim_files_append(&world->files, copy,
			bytes_of(log->written->content.data + copy->content.size, chance(world, 2) ? left : left / 2));
	if (copy->content.size == log->written->content.size)
		log->step = ROTATION_TRUNCATE;
	trace(world, "copied", copy->path, copy->content.size);
}

static void pack(struct follow_world *world, struct sim_log *log)
{
	struct sim_file **source = &log->rotated[log->rotated_count - log->packs];
	char path[SIM_PATH_SIZE];

	trace(world, log->step == ROTATION_UNLINK ? "unlink" : "pack", (*source)->path, (*source)->modified);
	if (!log->archive) {
		snprintf(path, sizeof path, "%.40s.gz", (*source)->path);
		log->archive = sim_files_create(&world->files, path);
	} else if (log->step == ROTATION_PACK) {
		sim_files_append(&world->files, log->archive, buffer_bytes(&(*source)->content));
		log->archive->is_gzip = true;
		if (log->keeps_times)
			log->archive->modified = (*source)->modified;
		log->step = ROTATION_UNLINK;
	} else {
		sim_files_rename(&world->files, *source, "");
		*source = log->archive;
		log->archive = NULL;
		log->step = ROTATION_NONE;
	}
}

static void rotate(struct follow_world *world, struct sim_log *log)
{
	if (log->step == ROTATION_SHIFT) {
		shift_names(world, log);
	} else if (log->step == ROTATION_COPY) {
		copy_part(world, log);
	} else if (log->step >= ROTATION_PACK) {
		pack(world, log);
	} else if (log->step == ROTATION_CREATE) {
		(void)sim_files_create(&world->files, log->path);
		log->step = ROTATION_REOPEN;
	} else {
		trace(world, log->copies ? "truncate" : "reopen", log->path, log->written->content.size);
		log->written = sim_files_find(&world->files, log->path);
		sim_files_resize(&world->files, log->written, 0);
		log->line_end[log->rotated_count++] = world->lines;
		log->step = log->packs > 0 && log->rotated_count >= log->packs ? ROTATION_PACK : ROTATION_NONE;
		world->count[log->copies ? TRUNCATIONS : RENAMES]++;
		world->count[ROTATIONS_WHILE_STOPPED] += !world->follower;
	}
}

static void change_files(struct follow_world *world)
{
	struct sim_log *log = &world->log[rng_below(&world->rng, LOGS)];

	if (log->step != ROTATION_NONE && !chance(world, 4))
		rotate(world, log);
	else if (log->step == ROTATION_NONE && chance(world, 15))
		begin_rotation(world, log);
	else
		write_line(world, log);
}

static void interrupt(void *context)
{
	struct follow_world *world = context;

	if (chance(world, world->race_odds))
		for (uint64_t i = rng_below(&world->rng, 8); i > 0; i--)
			change_files(world);
}

/* ---- the producer ---- */

static void store_line(struct follow_world *world, struct bytes line)
{
	struct buffer expected = {0};
	size_t number = 0;

	if (line.size == BANNER_SIZE && line.data[0] == '#' && line.data[BANNER_SIZE - 1] == '#')
		return;
	for (size_t i = 0; i < line.size && line.data[i] >= '0' && line.data[i] <= '9'; i++)
		number = (number * 10 + line.data[i] - '0') % LINES_MAX;
	trace(world, "store", "", number);
	make_line(number, world->line[number].size, &expected);
	require(world, number < world->lines && bytes_equal(line, buffer_bytes(&expected)), "a line was changed");
	require(world, !world->line[number].is_stored, "a line was stored twice");
	world->line[number].is_stored = true;
	buffer_fini(&expected);
}

/* Syncs the first `count` batches, and loses the others. */
static void sync_batches(struct follow_world *world, uint64_t count)
{
	struct unsynced_batch batch;

	for (uint64_t i = 0; queue_take(&world->unsynced, &batch, sizeof batch); i++) {
		struct bytes rest = batch.records ? blob_bytes(batch.records) : bytes_of(NULL, 0), line;

		world->count[ROLLBACKS] += i == count;
		if (i < count && batch.is_snapshot)
			buffer_clear(&world->positions);
		if (i < count)
			buffer_append(&world->positions, blob_bytes(batch.changes));
		while (i < count && records_next(&rest, &line))
			store_line(world, line);
		blob_drop(batch.records);
		blob_drop(batch.changes);
	}
}

static void append(struct follow_world *world, struct blob *records)
{
	struct unsynced_batch *batch = queue_put(&world->unsynced, sizeof *batch);

	batch->records = records;
	batch->changes = blob_copy(follower_take_changes(world->follower, &batch->is_snapshot));
	world->count[SNAPSHOTS] += batch->is_snapshot;
}

static void on_notice(void *listener, const struct follower_notice *notice)
{
	trace(listener, "notice", notice->path, notice->kind);
}

static void run_follower(struct follow_world *world, uint64_t reads)
{
	struct follower_options options = {&sim_files_ops, &world->files, on_notice, world, &world->pattern, 1,
		.line_max = 1 << 20};

	if (!world->follower) {
		world->files.device++;
		world->follower = follower_new(&options, buffer_bytes(&world->positions));
		ASSERT(world->follower);
	}
	sim_files_send_events(&world->files, world->follower);
	trace(world, "turn", "", world->now >= follower_deadline(world->follower));
	follower_turn(world->follower, world->now);
	append(world, NULL);
	for (; reads > 0 && follower_has_input(world->follower); reads--) {
		struct follower_limit limit = {1 + rng_below(&world->rng, 20),
			FOLLOWER_READ_MIN + rng_below(&world->rng, 4000)};
		struct follower_batch batch;

		require(world, follower_read(world->follower, world->now, limit, &batch) != FOLLOWER_FAILED, "a read failed");
		trace(world, "read", "", batch.count);
		append(world, batch.records);
	}
}

static void crash(struct follow_world *world)
{
	trace(world, "crash", "", 0);
	sync_batches(world, rng_below(&world->rng, 2 * world->unsynced.count + 1));
	follower_free(world->follower);
	world->follower = NULL;
}

/* ---- a seed ---- */

static void set_up(struct follow_world *world)
{
	world->pattern = chance(world, 3) ? "/log/*" : "/log/*.log";
	world->files.lacks_birth_times = chance(world, 3);
	world->race_odds = 100 + rng_below(&world->rng, 200);
	trace(world, "pattern; lacks birth times", world->pattern, world->files.lacks_birth_times);
	for (size_t i = 0; i < LOGS; i++) {
		struct sim_log *log = &world->log[i];

		log->path = i == 0 ? "/log/a.log" : "/log/b.log";
		log->rotated_path = i == 0 && chance(world, 2) ? "/log/old/a.log" : log->path;
		log->copies = chance(world, 2);
		log->has_dates = chance(world, 3);
		log->has_banner = chance(world, 4);
		log->keeps_offset = log->copies && chance(world, 4);
		log->packs = chance(world, 2) ? 0 : 1 + rng_below(&world->rng, 2);
		log->keeps_times = log->packs == 2 || chance(world, 2);
		trace(world, log->copies ? "copies; packs" : "renames; packs", log->keeps_times ? "keeps times" : "",
			log->packs);
		log->written = sim_files_create(&world->files, log->path);
		trace(world, log->has_banner ? "banner; keeps offset" : "keeps offset", log->rotated_path, log->keeps_offset);
	}
	run_follower(world, 0);
	sync_batches(world, UINT64_MAX);
	world->files.interrupt = interrupt;
	world->files.context = world;
}

static void settle(struct follow_world *world)
{
	world->files.interrupt = NULL;
	for (struct sim_log *log = world->log; log < world->log + LOGS; log++) {
		write_rest(world, log, log->rest.size);
		while (log->step != ROTATION_NONE)
			rotate(world, log);
		buffer_fini(&log->rest);
	}
	for (int turn = 0; turn < STEPS && world->now != MSEC_NEVER; turn++) {
		run_follower(world, UINT64_MAX);
		msec due = follower_deadline(world->follower);
		world->now = due == world->now + FOLLOWER_SCAN_EVERY ? MSEC_NEVER : msec_max(world->now, due);
	}
	sync_batches(world, UINT64_MAX);
	require(world, has_lines(world, world->lines), "a line was lost");
	require(world, world->now == MSEC_NEVER, "an idle follower has a short timer");
	for (size_t i = 0; i < SIM_FILES_MAX; i++)
		require(world, world->files.file[i].path[0] || world->files.file[i].handles == 0, "a deleted file stays open");
}

static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct follow_world *world = memory_new(sizeof *world);

	rng_init(&world->rng, seed);
	world->count = count;
	world->is_verbose = is_verbose;
	set_up(world);
	for (int step = 0; step < STEPS && !world->failure; step++) {
		world->now += (msec)rng_below(&world->rng, chance(world, 30) ? 8000 : 60);
		for (uint64_t i = rng_below(&world->rng, 4); i > 0; i--)
			change_files(world);
		if (world->follower || chance(world, 20))
			run_follower(world, rng_below(&world->rng, 10));
		if (world->follower && chance(world, 30))
			crash(world);
		else if (chance(world, 3))
			sync_batches(world, UINT64_MAX);
	}
	settle(world);
	crash(world);
	count[UNPACKS] += world->files.unpacks;
	const char *failure = world->failure;
	sim_files_fini(&world->files);
	queue_fini(&world->unsynced);
	buffer_fini(&world->positions);
	memory_free(world);
	return failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, COUNTERS};

static void the_first_rotations_into_an_olddir_lose_and_repeat_nothing(void **state)
{
	static const uint64_t seed[] = {4116, 910160, 910307, 920225, 920766, 930217};
	uint64_t count[COUNTERS] = {0};

	(void)state;
	for (size_t i = 0; i < sizeof seed / sizeof seed[0]; i++)
		assert_null(run_seed(seed[i], false, count));
}

static void the_default_seeds_pass(void **state)
{
	char name[] = "follower_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass),
		cmocka_unit_test(the_first_rotations_into_an_olddir_lose_and_repeat_nothing)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
