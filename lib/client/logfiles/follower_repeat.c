/*
 * follower_repeat.c - recognises a new file that repeats known lines: a backup, or an unpacked archive.
 *
 * Two generations of a log can have the same lines, so equal content counts only with further evidence. Without it, the file
 * is read from its start.
 */
#include "client/logfiles/follower_internal.h"
#include "client/logfiles/rotated_name.h"

#define WRITE_QUIET 1000 /* msec without growth, after which a file is no longer being unpacked or saved */

static bool extends_copy(struct follower *follower, const struct followed *file, const struct followed *copy)
{
	uint64_t size = copy->facts.size;

	return size >= FOLLOWER_SAMPLE && size < file->facts.size && follower_is_younger_than_log(follower, copy) &&
		bytes_equal(follower_load(follower, copy->handle, size - 1, 1), bytes_of_text("\n")) &&
		follower_is_prefix(follower, copy, file);
}

/* Compression keeps the time of a file. If its end was never read, that time is unknown. */
static bool is_unpacked(struct follower *follower, const struct followed *file, const struct followed *gone)
{
	const struct file_position *position = &gone->position;
	bool is_distinct = !gone->is_finished && position->offset - position->start >= FOLLOWER_SAMPLE;

	return (is_distinct || file->facts.modified == position->modified) &&
		follower_continues(follower, file->handle, position);
}

/* A rotation may use a name such as app.log.old too, and short generations may be equal. */
bool follower_is_set_aside(const struct followed *file)
{
	return file->state == FOLLOWED_OPEN && rotated_name_is_backup(file->path, file->origin) &&
		(file->path[strlen(file->path) - 1] == '~' || file->facts.size >= FOLLOWER_SAMPLE);
}

static bool is_part_of(struct follower *follower, const struct followed *file, const struct followed *known)
{
	const struct file_position *position = &known->position;

	if (known->handle >= 0)
		return follower_is_prefix(follower, file, known);
	if (file->facts.size == position->offset)
		return follower_continues(follower, file->handle, position);
	return file->facts.modified <= position->modified && follower_is_short_copy(follower, file, position);
}

static bool repeats(struct follower *follower, msec now, const struct followed *file, const struct followed *known)
{
	if (known == file || (known->state == FOLLOWED_COPY && follower_is_rotated(known)))
		return false;
	if (rotated_name_is_backup(file->path, known->origin) && is_part_of(follower, file, known))
		return true;
	return strcmp(file->path, known->origin) == 0 && follower_is_set_aside(known) && is_part_of(follower, file, known) &&
		!follower_has_waited(follower, now, file, WRITE_QUIET);
}

bool follower_only_repeats(struct follower *follower, msec now, const struct followed *file)
{
	const struct followed *known = NULL;

	if (file->role != NAME_MATCHED)
		return false;
	if (!rotated_name_has_backup_word(file->path)) {
		while ((known = follower_next(follower, file->path, known)) && !repeats(follower, now, file, known))
			continue;
		return known != NULL;
	}
	struct queue keys = follower_backup_keys(file->path);
	while ((known = follower_next_related(follower, &keys, known)) && !repeats(follower, now, file, known))
		continue;
	queue_fini(&keys);
	return known != NULL;
}

bool follower_skip_repeated(struct follower *follower, msec now, const struct followed *file, struct file_position *start)
{
	if (file->has_archive && !follower_has_waited(follower, now, file, WRITE_QUIET))
		return false;
	for (const struct followed *known = NULL; (known = follower_next(follower, file->origin, known));) {
		if (known->state == FOLLOWED_OPEN && known->facts.size > start->offset && extends_copy(follower, file, known))
			*start = follower_end_of(follower, known);
		if (known->state == FOLLOWED_GONE && known->position.offset > start->offset &&
			is_unpacked(follower, file, known))
			*start = known->position;
	}
	return true;
}
