/* file_input.c - see file_input.h. */
#include "cmd/mosaik-produce/file_input.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "cmd/mosaik-produce/too_long.h"
#include "program/options/exit.h"

#define READS_PER_TURN 16 /* before the network gets its share */

struct held_notice {
	struct follower_notice notice;
	char *path; /* owns notice.path */
};

/* ---- messages ---- */

static const enum follower_long on_long[] = {
	[LONG_FAIL] = FOLLOWER_LONG_FAIL, [LONG_SKIP] = FOLLOWER_LONG_SKIP, [LONG_CUT] = FOLLOWER_LONG_CUT};

static void on_long_line(struct file_input *input, const struct follower_notice *notice)
{
	struct long_records *found = &input->long_lines;
	char where[PATH_MAX + 128];

	snprintf(where, sizeof where, "'%s', byte %" PRIu64 ": a line is over the maximum of %" PRIu64 " bytes", notice->path,
		notice->offset, input->settings->max_record);
	if (input->settings->on_long == LONG_FAIL) {
		too_long_report(input->settings, where);
		return;
	}
	found->last_is_cut = input->settings->on_long == LONG_CUT;
	found->cut += found->last_is_cut;
	found->skipped += !found->last_is_cut;
	too_long_warn(*found, where, &input->long_warned);
}

static void count_gap(struct file_input *input, const struct follower_notice *notice)
{
	snprintf(input->last_gap, sizeof input->last_gap, "%s", notice->path);
	spool_losses_add_gap(input->losses, notice->kind == FOLLOWER_LONG_LINE);
}

/* The warnings that only need the path in front. */
static const char *const text_after_path[] = {
	[FOLLOWER_COMPRESSED] = "is compressed and is not read, as only complete rotated .gz files are; "
				"if its lines are missing, unpack it into --enqueue",
	[FOLLOWER_UNMATCHED] = "may be a rotated file or another log, and is not read; to read it, name it in --file, "
			       "or use --enqueue if the path of the log has changed",
	[FOLLOWER_UNANCHORED] = "was missing, empty or unread at the last stop, so a deleted rotated copy would not be noticed",
	[FOLLOWER_UTF16] = "is UTF-16, and is sent without conversion, so its records are not lines of text; "
			   "write the log in UTF-8, or pipe it through 'iconv -f UTF-16'",
	[FOLLOWER_REWRITTEN] = "was replaced and is read from its start: any lines that it kept are sent again",
	[FOLLOWER_ORPHANED] =
		"is deleted but still open for writing, so a restart loses its lines; make the writer reopen its log",
	[FOLLOWER_UNTERMINATED] = "does not end with a line feed, so its last line waits for one, or for a rotation",
};

static void print_notice(struct file_input *input, const struct follower_notice *notice)
{
	if (follower_notice_is_gap(on_long[input->settings->on_long], notice))
		count_gap(input, notice);
	if (notice->kind == FOLLOWER_LONG_LINE)
		on_long_line(input, notice);
	else if (notice->kind == FOLLOWER_NO_MATCH)
		warn("no regular file matches '%s'; waiting for one%s", notice->path,
			strchr(notice->path, '{') ? " (braces are not expanded; repeat --file)" : "");
	else if (notice->kind == FOLLOWER_UNREADABLE)
		warn("cannot read '%s': %s; trying again", notice->path, strerror(notice->error));
	else if (notice->kind == FOLLOWER_VANISHED)
		warn("'%s' was deleted, compressed, moved away or linked to another file: any lines after byte %" PRIu64
		     " were not read, nor any later file that went the same way; a replacement is read from its start",
			notice->path, notice->offset);
	else if (notice->kind == FOLLOWER_TRUNCATED)
		warn("'%s' was truncated or rewritten, and has no readable copy: any old lines after byte %" PRIu64
		     " were not read, and any that it kept are sent again",
			notice->path, notice->offset);
	else if (notice->kind == FOLLOWER_DAMAGED)
		warn("'%s' is damaged: any lines after byte %" PRIu64
		     " of its content are not read, and earlier ones may be altered",
			notice->path, notice->offset);
	else if (notice->kind == FOLLOWER_UNVERIFIED)
		warn("a rotation of '%s' left no readable copy: any lines that were rotated away "
		     "while this producer was stopped or paused were not read",
			notice->path);
	else if (notice->kind == FOLLOWER_READ_BY_NAME)
		inform("'%s' is read because it is named like a rotated file of a followed log", notice->path);
	else if (notice->kind == FOLLOWER_SKIPPED_BY_NAME)
		inform("'%s' is skipped because it is named like a rotated file of an excluded log, or like an archive "
		       "from before the first start",
			notice->path);
	else
		warn("'%s' %s", notice->path, text_after_path[notice->kind]);
}

/* The thread of a scan calls this too. */
static void on_notice(void *listener, const struct follower_notice *notice)
{
	struct held_notice *held = queue_put(&((struct file_input *)listener)->notices, sizeof *held);

	*held = (struct held_notice){*notice, memory_copy_text(notice->path)};
	held->notice.path = held->path;
}

static void release_notices(struct file_input *input, bool prints)
{
	struct held_notice held;

	while (queue_take(&input->notices, &held, sizeof held)) {
		if (prints)
			print_notice(input, &held.notice);
		memory_free(held.path);
	}
}

static void check_syncs(struct file_input *input)
{
	int error = journal_input_error(input->journal);

	if (error != input->sync_error)
		warn("cannot sync a followed file: %s; its lines are still sent, but may be repeated after a power cut",
			strerror(error));
	input->sync_error = error;
}

/* ---- opening ---- */

static bool joins(void *listener, struct bytes line)
{
	struct file_input *input = listener;

	buffer_assign(&input->line, line);
	buffer_append(&input->line, bytes_of("", 1));
	return regexec(&settings_join, (const char *)input->line.data, 0, NULL, 0) == 0;
}

/* Stored names must not depend on the working directory, or on "./" and "//". */
static char *absolute_pattern(const char *pattern)
{
	char directory[PATH_MAX] = "";
	struct buffer out = {0};

	if (pattern[0] != '/' && !getcwd(directory, sizeof directory))
		fail(EXIT_IO, "storage", NULL, "cannot find the directory of '%s': %s", pattern, strerror(errno));
	for (const char *at = strcmp(directory, "/") == 0 ? "" : directory; *at; at++) {
		if (strchr("*?[\\", *at))
			buffer_append(&out, bytes_of_text("\\"));
		buffer_append(&out, bytes_of(at, 1));
	}
	while (*pattern) {
		size_t size = strcspn(pattern, "/");

		if (size > 0 && strncmp(pattern, "./", 2) != 0) {
			buffer_append(&out, bytes_of_text("/"));
			buffer_append(&out, bytes_of(pattern, size));
		}
		pattern += size + (pattern[size] == '/');
	}
	buffer_append(&out, bytes_of("", 1));
	return (char *)out.data;
}

/* A wide pattern must not publish the producer's key, or feed its output back into the stream. */
static void exclude_own_files(const struct file_input *input, const struct id *stream)
{
	static const char *const suffix[] = {"", ".key"};
	char id[ID_TEXT_SIZE], path[PATH_MAX];

	id_format(stream, id);
	for (size_t i = 0; i < sizeof suffix / sizeof suffix[0]; i++)
		if (snprintf(path, sizeof path, "%s/%s%s", input->settings->data, id, suffix[i]) < (int)sizeof path)
			watched_files_exclude(input->files, path);
	if (input->settings->undelivered)
		watched_files_exclude(input->files, input->settings->undelivered);
}

/* count: of the records that the caller appends next. */
static void store_positions(const struct file_input *input, uint64_t count)
{
	struct journal_positions positions = {.end = journal_written(input->journal) + count,
		.inputs = watched_files_unsynced(input->files)};

	positions.changes = follower_take_changes(input->follower, &positions.is_snapshot);
	if (positions.changes.size > 0)
		journal_put_positions(input->journal, &positions);
}

void file_input_finish_scan(struct file_input *input)
{
	if (!input->scan)
		return;
	bool is_valid = background_scan_finish(input->scan);

	input->scan = NULL;
	release_notices(input, is_valid);
	if (is_valid)
		store_positions(input, 0);
}

void file_input_open(struct file_input *input, struct journal_label label)
{
	const struct produce_settings *settings = input->settings;

	input->pattern = memory_new((settings->files.count + settings->exclusions.count) * sizeof *input->pattern);
	for (size_t i = 0; i < settings->files.count; i++)
		input->pattern[i] = absolute_pattern(settings->files.text[i]);
	for (size_t i = 0; i < settings->exclusions.count; i++) {
		const char *text = settings->exclusions.text[i];

		input->pattern[settings->files.count + i] = strchr(text, '/') ? absolute_pattern(text) : memory_copy_text(text);
	}
	input->files = watched_files_open(runtime_loop(input->runtime), &input->follower);
	exclude_own_files(input, &label.journal);
	struct follower_options options = {.ops = &watched_files_ops,
		.files = input->files,
		.notify = on_notice,
		.listener = input,
		.pattern = (const char *const *)input->pattern,
		.patterns = settings->files.count,
		.exclusion = (const char *const *)input->pattern + settings->files.count,
		.exclusions = settings->exclusions.count,
		.joins = settings->join ? joins : NULL,
		.starts_at_end = settings->from_end,
		.adds_names = settings->with_filename,
		.line_max = settings->max_record,
		.on_long = on_long[settings->on_long],
		.headroom = BATCH_HEADROOM,
		.has_lost_positions = journal_has_lost_positions(input->journal)};
	if (options.has_lost_positions)
		warn("the file 'positions' in '%s' is empty or damaged; all files, including rotated ones, are read again",
			settings->data);
	else if (journal_written(input->journal) > 0 && journal_recovered_positions(input->journal).size == 0)
		warn("'%s' has records but no file positions, so the files are read from their %s", settings->data,
			settings->from_end ? "end" : "start");
	/* After a deletion of the positions, files that were rotated during the stop are skipped. */
	if (!options.has_lost_positions && journal_recovered_positions(input->journal).size == 0 &&
		journal_label_read_counter(&label, COUNTER_FOLLOWER).state != COUNTER_MISSING)
		count_gap(input, &(struct follower_notice){.kind = FOLLOWER_UNVERIFIED, .path = input->pattern[0]});
	input->follower = follower_new(&options, journal_recovered_positions(input->journal));
	if (!input->follower)
		fail(EXIT_DATA, "damaged", NULL,
			"the stored positions in '%s' are malformed; remove its file 'positions' to read the files again",
			settings->data);
	input->gate->spool->can_reread = true;
	file_input_turn(input, runtime_now(input->runtime));
}

void file_input_announce(struct file_input *input, struct session *session)
{
	if (input->follower)
		input->unready = session;
	else
		session_ready(session);
}

void file_input_close(struct file_input *input)
{
	if (!input->follower)
		return;
	file_input_finish_scan(input);
	follower_free(input->follower);
	release_notices(input, true);
	queue_fini(&input->notices);
	memory_free(input->problem_path);
	input->follower = NULL;
	watched_files_close(input->files);
	buffer_fini(&input->line);
	for (size_t i = 0; i < input->settings->files.count + input->settings->exclusions.count; i++)
		memory_free(input->pattern[i]);
	memory_free(input->pattern);
}

/* ---- reading ---- */

void file_input_turn(struct file_input *input, msec now)
{
	if (!input->follower)
		return;
	check_syncs(input);
	if (input->scan && background_scan_is_done(input->scan)) {
		file_input_finish_scan(input);
		follower_end_turn(input->follower, now);
	} else if (now >= file_input_deadline(input)) {
		(void)file_input_backlog(input);
		input->scan = background_scan_start(runtime_loop(input->runtime), now, input->follower, input->files);
	}
	/* If a crash lost the first scan, the next start would skip the files that were rotated meanwhile. */
	if (input->unready && !input->scan && !journal_is_storing_positions(input->journal)) {
		session_ready(input->unready);
		input->unready = NULL;
	}
}

static bool may_use_follower(const struct file_input *input)
{
	return input->follower && !input->scan && !input->unready;
}

bool file_input_feed(struct file_input *input, msec now)
{
	for (int reads = 0; may_use_follower(input) && follower_has_input(input->follower); reads++) {
		struct follower_limit limit = {input_gate_admits(input->gate, now), input_gate_may_read(input->gate, false)};
		struct follower_batch batch;

		if (limit.lines == 0 || limit.bytes < FOLLOWER_READ_MIN)
			break;
		if (reads == READS_PER_TURN) {
			runtime_again(input->runtime);
			break;
		}
		enum follower_status status = follower_read(input->follower, now, limit, &batch);
		release_notices(input, true);
		store_positions(input, batch.count);
		if (batch.records)
			input_gate_write(input->gate, now,
				(struct spool_batch){.records = batch.records,
					.count = batch.count,
					.stamp.produced = runtime_wall(input->runtime)});
		if (status == FOLLOWER_FAILED)
			return false;
	}
	return true;
}

struct follower_backlog file_input_backlog(struct file_input *input)
{
	if (input->scan)
		return input->backlog;
	input->backlog = follower_backlog(input->follower);
	memory_free(input->problem_path);
	input->problem_path = input->backlog.problem.path ? memory_copy_text(input->backlog.problem.path) : NULL;
	input->backlog.problem.path = input->problem_path;
	return input->backlog;
}

msec file_input_deadline(const struct file_input *input)
{
	return may_use_follower(input) ? follower_deadline(input->follower) : MSEC_NEVER;
}
