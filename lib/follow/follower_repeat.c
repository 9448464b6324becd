/*
 * follower_repeat.c - recognises a new rotated file that repeats known lines: a backup, or an unpacked archive.
 *
 * Two generations of a log can have the same lines, so equal content counts only with further evidence. Without it, the file
 * is read from its start.
 */
#include "follow/follower_internal.h"

#define UNPACK_QUIET 1000 /* msec without growth, after which a file is no longer being unpacked */

/* A renamed file is older than the live one. */
static bool is_younger_than_log(const struct follower *follower, const struct followed *file)
{
	for (size_t i = 0; i < follower->files; i++) {
		const struct followed *live = follower->file[i];

		if (live->handle >= 0 && strcmp(live->path, file->origin) == 0)
			return live->facts.born < file->facts.born;
	}
	return false;
}

static bool extends_copy(struct follower *follower, const struct followed *file, const struct followed *copy)
{
	uint64_t size = copy->facts.size;

	return size >= FOLLOWER_SAMPLE && size < file->facts.size && is_younger_than_log(follower, copy) &&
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

bool follower_skip_repeated(struct follower *follower, msec now, const struct followed *file, struct file_position *start)
{
	if (file->has_archive && !follower_has_waited(follower, now, file, UNPACK_QUIET))
		return false;
	for (size_t i = 0; i < follower->files; i++) {
		const struct followed *known = follower->file[i];

		if (strcmp(known->origin, file->origin) != 0)
			continue;
		if (known->state == FOLLOWED_OPEN && known->facts.size > start->offset && extends_copy(follower, file, known))
			*start = follower_end_of(follower, known);
		if (known->state == FOLLOWED_GONE && known->position.offset > start->offset &&
			is_unpacked(follower, file, known))
			*start = known->position;
	}
	return true;
}
