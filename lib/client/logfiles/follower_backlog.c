/* follower_backlog.c - counts the unread lines, and reports lasting problems. */
#include <errno.h>

#include "client/logfiles/follower_internal.h"
#include "core/base/minmax.h"

#define LAG_SAMPLE 16384 /* bytes in which lines are counted */
#define REPORT_AFTER 1000 /* msec; a rotation leaves a file missing or unreadable for a moment */
#define RETRY_EVERY 5000 /* msec; most repairs also cause an event */

struct follower_problem {
	enum follower_notice_kind kind;
	char *path;
	uint64_t scan; /* the last one that found it */
	msec report_at; /* MSEC_NEVER: it was reported */
};

/* ---- problems ---- */

static void index_problems(struct follower *follower)
{
	const struct follower_problem *problem = follower->problems.item;

	slot_index_reset(&follower->problem_lookup, 2 * follower->problems.count);
	for (size_t i = 0; i < follower->problems.count; i++)
		slot_index_add(&follower->problem_lookup, slot_index_text_key(problem[i].path), i);
}

static struct follower_problem *problem_of(struct follower *follower, msec now, const struct follower_notice *notice)
{
	struct follower_problem *problem = follower->problems.item;
	uint64_t key = slot_index_text_key(notice->path);

	for (size_t i = 0; (i = slot_index_next(&follower->problem_lookup, key, i)) != SIZE_MAX; i++)
		if (problem[i].kind == notice->kind && strcmp(problem[i].path, notice->path) == 0)
			return &problem[i];
	if (follower->problems.count >= follower->problem_lookup.buckets)
		index_problems(follower);
	slot_index_add(&follower->problem_lookup, key, follower->problems.count);
	problem = queue_put(&follower->problems, sizeof *problem);
	/* A file without a descriptor is stale from its rename until the next scan. */
	*problem = (struct follower_problem){notice->kind, memory_copy_text(notice->path),
		.report_at = follower->scans > 1 || notice->error == ESTALE ? now + REPORT_AFTER : now};
	return problem;
}

void follower_note_problem(struct follower *follower, msec now, struct follower_notice notice)
{
	struct follower_problem *problem = problem_of(follower, now, &notice);

	problem->scan = follower->scans;
	if (now >= problem->report_at) {
		problem->report_at = MSEC_NEVER;
		notice.is_lasting = true;
		follower->options.notify(follower->options.listener, &notice);
	}
	follower_scan_by(follower, problem->report_at);
	if (notice.kind <= FOLLOWER_UNREADABLE || notice.kind == FOLLOWER_ORPHANED)
		follower_scan_by(follower, now + RETRY_EVERY);
}

void follower_forget_problems(struct follower *follower, uint64_t scan)
{
	struct follower_problem *problem = follower->problems.item;
	size_t kept = 0;

	for (size_t i = 0; i < follower->problems.count; i++) {
		if (problem[i].scan >= scan)
			problem[kept++] = problem[i];
		else
			memory_free(problem[i].path);
	}
	follower->problems.count = kept;
	index_problems(follower);
}

/* ---- unread lines ---- */

static void add_lag(struct follower *follower, struct followed *file, struct follower_backlog *backlog)
{
	uint64_t offset = file->position.offset, lines = 0;
	struct file_facts facts;

	if (follower->options.ops->describe(follower->options.files, file->handle, &facts) != 0 || facts.size <= offset)
		return;
	offset = follower_skip_zeros(follower, file->handle, offset);
	struct bytes text = follower_before_hole(follower_load(follower, file->handle, offset, LAG_SAMPLE));
	uint64_t bytes = facts.size - u64_min(offset, facts.size);

	follower->error = 0; /* the next read reports it */
	for (size_t i = 0; i < text.size; i++)
		lines += text.data[i] == '\n';
	if (text.size == LAG_SAMPLE)
		lines = u64_max(1, lines * bytes / LAG_SAMPLE);
	if (lines == 0)
		return;
	if (offset >= file->unread.size) {
		file->unread.size = facts.size;
		file->unread.modified = facts.modified;
	}
	backlog->bytes += bytes;
	backlog->lines += lines;
	backlog->written_by = u64_min(backlog->written_by, file->unread.modified);
}

/* Without I/O, from the last known size. Lines are as long as in the files that were examined. */
static void estimate_lag(const struct followed *file, const struct follower_backlog *examined, struct follower_backlog *backlog)
{
	uint64_t offset = file->position.offset, bytes = u64_less(u64_max(file->facts.size, file->unread.size), offset);

	if (bytes == 0)
		return;
	backlog->bytes += bytes;
	backlog->lines += examined->lines > 0 ? u64_max(1, bytes / u64_max(1, examined->bytes / examined->lines)) : 1;
	backlog->written_by = u64_min(backlog->written_by,
		offset < file->unread.size ? file->unread.modified : file->facts.modified);
}

/* The owner calls this regularly, so examining every file would leave no time for reading them. The files take turns. */
static struct follower_backlog measure_lag(struct follower *follower)
{
	struct follower_backlog backlog = {.written_by = UINT64_MAX}, examined = backlog;
	const size_t from[] = {follower->lag_cursor, 0}, until[] = {SIZE_MAX, follower->lag_cursor};
	size_t count = 0;

	for (size_t part = 0; part < sizeof from / sizeof from[0]; part++) {
		for (struct followed *file = follower_next_ready(follower, from[part]); file && file->index < until[part];
			file = follower_next_ready(follower, file->index + 1)) {
			if (count++ >= FOLLOWER_LAG_FILES) {
				estimate_lag(file, &examined, &backlog);
				continue;
			}
			add_lag(follower, file, &backlog);
			examined = backlog;
			follower->lag_cursor = file->index + 1;
		}
	}
	return backlog;
}

struct follower_backlog follower_backlog(struct follower *follower)
{
	const struct follower_problem *problem = follower->problems.item;
	struct follower_backlog backlog = measure_lag(follower);

	for (size_t i = 0; i < follower->problems.count; i++)
		if (problem[i].report_at == MSEC_NEVER && problem[i].kind <= FOLLOWER_UNREADABLE &&
			(!backlog.problem.path || problem[i].kind == FOLLOWER_UNREADABLE))
			backlog.problem = (struct follower_notice){problem[i].kind, .path = problem[i].path};
	if (follower->failed_path)
		backlog.problem = (struct follower_notice){FOLLOWER_LONG_LINE, .path = follower->failed_path};
	return backlog;
}
