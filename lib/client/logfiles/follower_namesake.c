/*
 * follower_namesake.c - distinguishes a log such as worker.2.log from a rotated form of worker.log.
 *
 * The name allows both, so the file's behaviour decides: a rotation takes its lines from the log, and a copy does not grow.
 */
#include "client/logfiles/follower_internal.h"
#include "client/logfiles/rotated_name.h"

static const struct followed *live_file(const struct follower *follower, const char *origin)
{
	for (const struct followed *file = NULL; (file = follower_next_at(follower, origin, file));)
		if (file->handle >= 0)
			return file;
	return NULL;
}

bool follower_is_younger_than_log(const struct follower *follower, const struct followed *file)
{
	const struct followed *live = live_file(follower, file->origin);

	return live && live->facts.born < file->facts.born;
}

/* Whether the log has kept its content since before the file was created, and that content begins differently. */
static bool appeared_without_rotation(struct follower *follower, const struct followed *file)
{
	const struct followed *live = live_file(follower, file->origin);

	if (!live || live->position.offset == 0 || file->facts.born <= live->begun || file->facts.modified < file->facts.born)
		return false;
	struct bytes head = follower_load(follower, file->handle, live->position.start, live->position.head_size);
	return !bytes_equal(head, bytes_of(live->position.head, head.size));
}

/* Whether the file was not renamed, and the last rotation gave another kind of name: app.8080.log after app.log.1. */
static bool breaks_naming(const struct follower *follower, const struct followed *file)
{
	const char *log = file->origin, *base = rotated_name_base(log);
	const struct followed *last = follower_other_generation(follower, file, file->id);

	while (last && !rotated_name_derives(last->path, log))
		last = follower_other_generation(follower, file, last->id);
	if (!last || file->role != NAME_ROTATED || file->position.offset > 0 || file->facts.changed > file->facts.modified)
		return false;
	return strncmp(rotated_name_base(last->path), base, strlen(base)) == 0 ||
		(rotated_name_number(last->path, log) > 0 &&
			strlen(rotated_name_base(file->path)) > strlen(base) + strlen(".999"));
}

void follower_check_namesake(struct follower *follower, msec now, struct followed *file)
{
	if (!rotated_name_derives(file->path, file->origin) || !rotated_name_shares_directory(file->path, file->origin) ||
		strncmp(file->path, file->origin, strlen(file->origin)) == 0)
		return;
	if (!follower_matches(follower->known.item, follower->known.count, file->origin) ||
		follower_is_younger_than_log(follower, file))
		file->namesake_size = file->facts.size + 1;
	bool is_namesake = breaks_naming(follower, file) || appeared_without_rotation(follower, file);
	if (!follower_check_error(follower, now, file) && is_namesake)
		follower_separate(follower, now, file);
}

void follower_check_reopened(struct follower *follower, msec now, struct followed *file)
{
	if (file->role == NAME_ROTATED && file->facts.modified > file->position.modified &&
		rotated_name_is_ambiguous(file->path, file->origin) &&
		rotated_name_shares_directory(file->path, file->origin) && follower_is_younger_than_log(follower, file))
		follower_separate(follower, now, file);
}

void follower_separate(struct follower *follower, msec now, struct followed *file)
{
	file->namesake_size = 0;
	file->is_finished = false;
	follower_set_origin(follower, file, file->path);
	if (file->role == NAME_MATCHED) {
		follower_store_file(follower, file);
		return;
	}
	follower_notify(follower, FOLLOWER_UNMATCHED, file->path);
	file->position = (struct file_position){.modified = file->facts.modified};
	follower_close(follower, now, file, FOLLOWED_GONE);
}

bool follower_is_separated(const struct followed *file)
{
	return file->state == FOLLOWED_GONE && file->position.offset == 0;
}
