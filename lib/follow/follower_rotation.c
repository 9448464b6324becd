/* follower_rotation.c - decides where a new file starts, and when an old one is given up. */
#include <stdlib.h>

#include "follow/follower_internal.h"
#include "follow/rotated_name.h"

#define MOVED_QUIET ((msec)5 * 60 * 1000) /* without growth, until a file that was moved to another directory is closed */
#define GONE_MAX 4096 /* files that are remembered in case they return, as when their file system is mounted late */
#define GONE_HEAD 64 /* bytes of their heads that are remembered */

static bool is_unplaced(const struct followed *file)
{
	return file->state == FOLLOWED_NEW || file->state == FOLLOWED_COPY;
}

static bool share_directory(const char *a, const char *b)
{
	while (*a && *a == *b) {
		a++;
		b++;
	}
	return !strchr(a, '/') && !strchr(b, '/');
}

/* A file in another directory counts only if a pattern names it. */
static bool derives_from(const struct followed *file, const char *origin)
{
	return rotated_name_derives(file->path, origin) && (file->role == NAME_MATCHED || share_directory(file->path, origin));
}

static void detect_copy(struct follower *follower, struct followed *file)
{
	file->state = FOLLOWED_NEW;
	for (size_t i = 0; i < follower->files && file->state == FOLLOWED_NEW; i++) {
		struct followed *original = follower->file[i];

		if (original->handle < 0 || !derives_from(file, original->path))
			continue;
		if (file->role == NAME_MATCHED && share_directory(file->path, original->path))
			follower_set_name(&file->origin, original->path);
		if (file->facts.born < original->facts.born || !follower_is_prefix(follower, file, original))
			continue;
		file->state = FOLLOWED_COPY;
		if (file->facts.size > original->position.offset)
			original->has_unread_copy = true;
	}
}

static void detect_truncation(struct follower *follower, msec now, struct followed *file)
{
	follower_describe(follower, now, file);
	bool continues = follower_continues(follower, file->handle, &file->position);
	if (follower_check_error(follower, now, file) || continues)
		return;
	follower_close(follower, now, file, FOLLOWED_TRUNCATED);
	follower_scan_by(follower, 0);
}

/* Placed files first, then the others from the oldest to the newest. */
static int compare_age(const void *a, const void *b)
{
	const struct followed *one = *(struct followed *const *)a, *other = *(struct followed *const *)b;

	if (one->id != other->id)
		return other->id == 0 || (one->id != 0 && one->id < other->id) ? -1 : 1;
	if (follower_is_rotated(one) != follower_is_rotated(other))
		return follower_is_rotated(one) ? -1 : 1;
	if (one->facts.modified != other->facts.modified)
		return one->facts.modified < other->facts.modified ? -1 : 1;
	return rotated_name_compare(one->path, other->path);
}

static bool needs_successor(const struct followed *file)
{
	if (file->state == FOLLOWED_OPEN)
		return file->facts.is_deleted && !file->is_finished && strcmp(file->path, file->origin) == 0;
	return file->state == FOLLOWED_MISSING || (file->state == FOLLOWED_TRUNCATED && !file->is_finished);
}

/* Another inode under the same name is the result of a restore, of rsync or of an editor. */
static bool may_succeed(const struct followed *file, const struct followed *old)
{
	if (!is_unplaced(file))
		return false;
	if (strcmp(file->path, old->path) == 0 && old->state != FOLLOWED_TRUNCATED)
		return true;
	return !old->is_finished && derives_from(file, old->origin);
}

static void place(struct follower *follower, struct followed *file, uint64_t id, const struct file_position *position)
{
	ASSERT(is_unplaced(file) && id != 0);
	file->id = id;
	file->state = FOLLOWED_OPEN;
	file->position = *position;
	follower_store_file(follower, file);
}

/* Moves the position of `old` to the oldest new file with the same content, if there is one. */
static bool hand_over(struct follower *follower, msec now, struct followed *old, bool is_short)
{
	for (size_t i = 0; i < follower->files; i++) {
		struct followed *file = follower->file[i];
		uint64_t id = old->id;

		if (!may_succeed(file, old))
			continue;
		follower_describe(follower, now, file);
		bool is_same = is_short ? follower_is_short_copy(follower, file, &old->position)
					: follower_continues(follower, file->handle, &old->position);
		is_same = is_same && (old->handle < 0 || follower_is_prefix(follower, old, file));
		struct file_position position = is_same && is_short ? follower_end_of(follower, file) : old->position;
		if (follower_check_error(follower, now, file)) {
			old->changed_at = MSEC_NEVER;
		} else if (is_same) {
			old->id = 0;
			follower_close(follower, now, old, FOLLOWED_DROPPED);
			follower_set_name(&file->origin, old->origin);
			place(follower, file, id, &position);
			return true;
		}
	}
	return false;
}

static void admit(struct follower *follower, msec now, struct followed *file)
{
	if (file->role == NAME_OTHER || (file->state == FOLLOWED_COPY && file->role == NAME_NONE && file->facts.is_deleted)) {
		follower_close(follower, now, file, FOLLOWED_DROPPED);
	} else if (file->state == FOLLOWED_NEW) {
		bool is_old = file->role == NAME_ROTATED &&
			!follower_matches(follower->known.item, follower->known.count, file->origin);
		struct file_position position = {.modified = file->facts.modified};

		if (is_old)
			position = follower_end_of(follower, file);
		file->is_finished = is_old;
		if (!follower_check_error(follower, now, file))
			place(follower, file, ++follower->last_id, &position);
	}
}

/* Copies are detected before truncations. In the other order, a truncation between the two steps would make the copy look like
 * a new file while the original still had the position. */
void follower_place_new(struct follower *follower, msec now)
{
	for (size_t i = 0; i < follower->files; i++) {
		if (!is_unplaced(follower->file[i]))
			continue;
		follower_describe(follower, now, follower->file[i]);
		detect_copy(follower, follower->file[i]);
		(void)follower_check_error(follower, now, follower->file[i]);
	}
	for (size_t i = 0; i < follower->files; i++)
		if (follower->file[i]->state == FOLLOWED_OPEN)
			detect_truncation(follower, now, follower->file[i]);
	if (follower->files > 0)
		qsort(follower->file, follower->files, sizeof(struct followed *), compare_age);
	for (size_t i = 0; i < follower->files; i++) {
		struct followed *old = follower->file[i];

		if (old->position.offset > 0 && needs_successor(old) && !hand_over(follower, now, old, false) &&
			old->handle < 0)
			(void)hand_over(follower, now, old, true);
	}
	for (size_t i = 0; i < follower->files; i++)
		if (is_unplaced(follower->file[i]))
			admit(follower, now, follower->file[i]);
}

/* ---- old files ---- */

static bool has_waited(struct follower *follower, msec now, const struct followed *file, msec span)
{
	if (file->changed_at == MSEC_NEVER)
		return false;
	if (now < file->changed_at + span)
		follower_scan_by(follower, file->changed_at + span);
	return now >= file->changed_at + span;
}

static bool needs_read(const struct followed *file)
{
	if (follower_is_rotated(file) != file->is_finished)
		return true;
	return file->facts.size != (file->is_finished ? file->end : file->position.offset);
}

static void give_up(struct follower *follower, msec now, struct followed *file)
{
	bool is_truncated = file->state == FOLLOWED_TRUNCATED;
	bool may_return = !is_truncated && !file->facts.is_deleted && file->position.offset > 0;
	struct follower_notice notice = {is_truncated ? FOLLOWER_TRUNCATED : FOLLOWER_VANISHED, file->path,
		file->position.offset, 0};

	if (!file->is_finished)
		follower->options.notify(follower->options.listener, &notice);
	if (file->position.head_size > GONE_HEAD)
		file->position.head_size = GONE_HEAD;
	follower_close(follower, now, file, may_return ? FOLLOWED_GONE : FOLLOWED_DROPPED);
}

/* The position of a file that no pattern of this run names is kept for a later run. */
void follower_retire_old(struct follower *follower, msec now)
{
	size_t gone = 0;

	for (size_t i = follower->files; i-- > 0;) {
		struct followed *file = follower->file[i];

		if (file->state == FOLLOWED_OPEN) {
			file->is_ready = needs_read(file);
			if (!file->is_ready && file->role == NAME_NONE &&
				has_waited(follower, now, file, file->facts.is_deleted ? FOLLOWER_QUIET : MOVED_QUIET))
				give_up(follower, now, file);
		} else if (file->state == FOLLOWED_MISSING || file->state == FOLLOWED_TRUNCATED) {
			if (follower_matches(follower->options.pattern, follower->options.patterns, file->origin) &&
				has_waited(follower, now, file, FOLLOWER_SEARCH))
				give_up(follower, now, file);
		} else if (file->state == FOLLOWED_GONE && ++gone > GONE_MAX) {
			follower_close(follower, now, file, FOLLOWED_DROPPED);
		}
	}
}
