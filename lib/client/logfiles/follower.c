/* follower.c - see follower.h. follower_internal.h lists the other parts. */
#include "client/logfiles/follower.h"

#include <fnmatch.h>

#include "client/logfiles/follower_internal.h"
#include "client/logfiles/rotated_name.h"

#define SCAN_PAUSE 10 /* msec between two scans, at least */
#define FILES_PER_MSEC 10 /* the pause grows with the number of files, which limits the share of time that scans take */
#define ROUTINE_PER_FILE 10 /* msec between routine scans, if that exceeds FOLLOWER_SCAN_EVERY */
#define POLL_EVERY 1000 /* msec */

/* ---- the table ---- */

struct followed *follower_add(struct follower *follower)
{
	struct followed *file = memory_new(sizeof *file);

	file->handle = -1;
	file->index = follower->files;
	if (follower->files == follower->capacity) {
		follower->file = memory_grow(follower->file, &follower->capacity, follower->files + 1,
			sizeof(struct followed *));
		follower_index_all(follower);
	}
	follower->file[follower->files++] = file;
	return file;
}

void follower_close(struct follower *follower, msec now, struct followed *file, enum followed_state state)
{
	ASSERT(state > FOLLOWED_OPEN && (file->id != 0 || state == FOLLOWED_DROPPED));
	/* If a power cut undid the truncation or deletion, the old lines would look new. */
	if (file->handle >= 0 && (state == FOLLOWED_TRUNCATED || state == FOLLOWED_GONE))
		follower->options.ops->require_sync(follower->options.files, file->handle);
	if (file->handle >= 0)
		follower->options.ops->close(follower->options.files, file->handle);
	if (file->packing != PACKING_NONE)
		file->facts.inode = 0;
	file->handle = -1;
	file->state = state;
	file->changed_at = now;
	file->searched = 0;
	file->is_ready = false;
	if (file->id != 0 && state != FOLLOWED_MISSING)
		follower_store_file(follower, file);
}

void follower_sweep(struct follower *follower)
{
	size_t kept = 0;

	for (size_t i = 0; i < follower->files; i++) {
		struct followed *file = follower->file[i];

		ASSERT((file->handle >= 0) == (file->state <= FOLLOWED_OPEN));
		if (file->state != FOLLOWED_DROPPED) {
			follower->file[kept++] = file;
			continue;
		}
		memory_free(file->path);
		memory_free(file->origin);
		memory_free(file);
	}
	follower->files = kept;
	follower_index_all(follower);
}

void follower_set_name(char **name, const char *text)
{
	char *copy = memory_copy_text(text);

	memory_free(*name);
	*name = copy;
}

bool follower_matches(const char *const *pattern, size_t count, const char *path)
{
	for (size_t i = 0; i < count; i++)
		if (fnmatch(pattern[i], path, FNM_PATHNAME | FNM_PERIOD) == 0)
			return true;
	return false;
}

bool follower_excludes_path(const struct follower_options *options, const char *path)
{
	for (size_t i = 0; i < options->exclusions; i++)
		if (options->exclusion[i][0] == '/' &&
			fnmatch(options->exclusion[i], path, FNM_PATHNAME | FNM_PERIOD | FNM_LEADING_DIR) == 0)
			return true;
	return false;
}

static bool is_excluded(const struct follower_options *options, const char *path)
{
	return follower_excludes_path(options, path) ||
		follower_matches(options->exclusion, options->exclusions, rotated_name_base(path));
}

/* Whether app.N.log is no generation of app.log, because one of the patterns spells out its name. */
static bool is_spelled(const char *const *pattern, size_t count, const char *path, const char *origin)
{
	while (count > 0 && strcmp(rotated_name_base(pattern[count - 1]), rotated_name_base(path)) != 0)
		count--;
	return count > 0 && rotated_name_is_ambiguous(path, origin);
}

/* Whether an earlier file of this ambiguous name has proved to be a log of its own. */
static bool was_own_log(const struct follower *follower, const char *path, const char *origin)
{
	const struct followed *file = NULL;

	while (rotated_name_is_ambiguous(path, origin) && (file = follower_next(follower, path, file)) && file->id == 0)
		continue;
	return file != NULL;
}

bool follower_is_own_log(const struct follower *follower, const char *path, const char *origin)
{
	return is_spelled(follower->options.pattern, follower->options.patterns, path, origin) ||
		rotated_name_has_port(path, origin) || was_own_log(follower, path, origin);
}

bool follower_is_foreign(const struct follower *follower, const char *path)
{
	const struct follower_options *options = &follower->options;
	bool is_foreign = false;
	char *origin;

	for (size_t n = 0; !is_foreign && options->exclusions > 0 && (origin = rotated_name_origin(path, n)); n++) {
		is_foreign = (is_excluded(options, path) &&
				     (is_spelled(options->exclusion, options->exclusions, path, origin) ||
					     rotated_name_has_port(path, origin))) ||
			(is_excluded(options, origin) && follower_is_foreign(follower, origin));
		memory_free(origin);
	}
	return is_foreign;
}

enum path_match follower_match(const struct follower *follower, const char *path)
{
	const struct follower_options *options = &follower->options;
	enum path_match match = follower_matches(options->pattern, options->patterns, path) && !is_excluded(options, path)
		? MATCH_YES
		: MATCH_NO;
	char *origin;

	for (size_t n = 0; match == MATCH_YES && options->exclusions > 0 && (origin = rotated_name_origin(path, n)); n++) {
		/* A counter also reaches 80 and 443, and an excluded log must not be sent on a guess. */
		if (is_excluded(options, origin) && !is_spelled(options->pattern, options->patterns, path, origin) &&
			(!rotated_name_has_port(path, origin) || rotated_name_number(path, origin) > 0))
			match = rotated_name_is_ambiguous(path, origin) ? MATCH_AMBIGUOUS
				: rotated_name_is_plain(path, origin)   ? MATCH_NO
									: MATCH_DERIVED;
		memory_free(origin);
	}
	return match;
}

bool follower_wants(const struct follower *follower, const char *path)
{
	return follower_match(follower, path) == MATCH_YES;
}

/* A skipped archive does not show that its supposed log exists. */
static bool was_followed(const struct follower *follower, const char *log)
{
	for (const struct followed *file = NULL; (file = follower_next(follower, log, file));)
		if (!follower_is_separated(file) || !file->is_finished)
			return true;
	return false;
}

char *follower_origin_of(const struct follower *follower, const char *path)
{
	char *best = NULL, *origin;

	for (size_t n = 0; (origin = rotated_name_origin(path, n)); n++) {
		bool is_better = follower_wants(follower, origin) && !was_own_log(follower, path, origin) &&
			(!best || (was_followed(follower, origin) && !was_followed(follower, best)));

		memory_free(is_better ? best : origin);
		best = is_better ? origin : best;
	}
	if (best || !rotated_name_is_compressed(path) || follower_wants(follower, path))
		return best;
	origin = memory_copy_text(path); /* a log may be compressed under its own name */
	*strrchr(origin, '.') = '\0';
	if (follower_wants(follower, origin))
		return origin;
	memory_free(origin);
	return NULL;
}

void follower_note_move(struct follower *follower, struct followed *file)
{
	file->review_scan = follower->scans + 1;
	follower_scan_by(follower, 0);
}

bool follower_is_rotated(const struct followed *file)
{
	return file->role != NAME_MATCHED || strcmp(file->path, file->origin) != 0;
}

bool follower_is_sought(const struct followed *file)
{
	return file->state == FOLLOWED_MISSING || file->state == FOLLOWED_TRUNCATED;
}

const char *follower_real_path(const struct listed_file *listed)
{
	return listed->real_path ? listed->real_path : listed->path;
}

bool follower_has_waited(struct follower *follower, msec now, const struct followed *file, msec span)
{
	if (file->changed_at == MSEC_NEVER)
		return false;
	if (now < file->changed_at + span)
		follower_scan_by(follower, file->changed_at + span);
	return now >= file->changed_at + span;
}

void follower_scan_by(struct follower *follower, msec when)
{
	follower->scan_at = msec_min(follower->scan_at, when);
}

/* ---- problems ---- */

bool follower_notice_is_gap(enum follower_long on_long, const struct follower_notice *notice)
{
	if (notice->kind == FOLLOWER_LONG_LINE)
		return on_long != FOLLOWER_LONG_FAIL;
	return !notice->is_lasting && notice->kind != FOLLOWER_REWRITTEN && notice->kind != FOLLOWER_UTF16 &&
		notice->kind != FOLLOWER_UNANCHORED && notice->kind != FOLLOWER_READ_BY_NAME;
}

bool follower_check_error(struct follower *follower, msec now, struct followed *file)
{
	if (follower->error == 0)
		return false;
	follower_note_problem(follower, now,
		(struct follower_notice){FOLLOWER_UNREADABLE, file->path, .error = follower->error});
	follower_close(follower, now, file, file->id != 0 ? FOLLOWED_MISSING : FOLLOWED_DROPPED);
	follower->error = 0;
	return true;
}

/* ---- the interface ---- */

struct follower *follower_new(const struct follower_options *options, struct bytes stored)
{
	struct follower *follower = memory_new(sizeof *follower);

	follower->options = *options;
	if (follower_restore(follower, stored))
		return follower;
	follower_free(follower);
	return NULL;
}

void follower_free(struct follower *follower)
{
	char *pattern;

	if (!follower)
		return;
	for (size_t i = 0; i < follower->files; i++) {
		struct followed *file = follower->file[i];
		if (file->state == FOLLOWED_OPEN && file->facts.writers == WRITERS_SOME)
			follower->options.notify(follower->options.listener,
				&(struct follower_notice){FOLLOWER_VANISHED, file->path, .offset = file->position.offset});
		follower_close(follower, 0, file, FOLLOWED_DROPPED);
	}
	follower_sweep(follower);
	follower_forget_problems(follower, UINT64_MAX);
	while (queue_take(&follower->known, &pattern, sizeof pattern))
		memory_free(pattern);
	queue_fini(&follower->known);
	queue_fini(&follower->problems);
	buffer_fini(&follower->window);
	buffer_fini(&follower->sample);
	buffer_fini(&follower->changes);
	buffer_fini(&follower->taken);
	slot_index_fini(&follower->lookup);
	slot_index_fini(&follower->name_lookup);
	slot_index_fini(&follower->unplaced_lookup);
	slot_index_fini(&follower->problem_lookup);
	memory_free(follower->may_be_ready);
	memory_free(follower->failed_path);
	memory_free(follower->file);
	memory_free(follower);
}

void follower_on_write(struct follower *follower, int handle)
{
	for (struct followed *file = NULL; (file = follower_next_by_number(follower, (uint64_t)handle, file));) {
		if (file->handle != handle)
			continue;
		if (file->state != FOLLOWED_OPEN || file->has_unread_copy || (file->position.offset == 0 && !file->is_ready))
			follower_scan_by(follower, FOLLOWER_ON_EVENT);
		if (file->state == FOLLOWED_OPEN)
			follower_set_ready(follower, file);
	}
}

void follower_on_rename(struct follower *follower)
{
	follower_scan_by(follower, FOLLOWER_ON_EVENT);
}

void follower_turn(struct follower *follower, msec now)
{
	if (now < follower_deadline(follower))
		return;
	follower_forget_problems(follower, follower->scans++);
	follower->scan_at = MSEC_NEVER;
	follower->was_paused = now > follower->routine_scan_at + POLL_EVERY;
	msec files = (msec)follower_scan(follower, now);
	follower->scan_pause = SCAN_PAUSE + files / FILES_PER_MSEC;
	follower_end_turn(follower, now);
	follower->routine_scan_at = now + msec_max(FOLLOWER_SCAN_EVERY, files * ROUTINE_PER_FILE);
	follower_scan_by(follower, follower->routine_scan_at);
	follower->has_input = true;
	follower_sweep(follower);
	if (follower->options.ops->needs_polling(follower->options.files))
		follower_scan_by(follower, now + POLL_EVERY);
}

void follower_end_turn(struct follower *follower, msec now)
{
	follower->scan_not_before = now + follower->scan_pause;
}

msec follower_deadline(const struct follower *follower)
{
	return msec_max(follower->scan_at, follower->scan_not_before);
}

bool follower_has_input(const struct follower *follower)
{
	return follower->has_input;
}
