/* follower_rotation.c - decides where a new file starts, and when an old one is given up. */
#include <stdlib.h>

#include "client/logfiles/follower_internal.h"
#include "client/logfiles/rotated_name.h"

#define MOVED_QUIET ((msec)5 * 60 * 1000) /* without growth, until a file that was moved to another directory is closed */
#define LINE_QUIET 20000 /* msec without growth, until an unterminated last line is reported */
#define GONE_MAX 4096 /* files that are remembered in case they return, as when their file system is mounted late */
#define DELETED_MAX 512 /* deleted files that are remembered in case they are unpacked */
#define GONE_HEAD 64 /* bytes of their heads that are remembered */

bool follower_is_unplaced(const struct followed *file)
{
	return file->state == FOLLOWED_NEW || file->state == FOLLOWED_COPY;
}

/* A rotated file of a log in another directory does not count. */
static bool derives_from(const struct followed *file, const char *origin)
{
	return rotated_name_derives(file->path, origin) &&
		(file->role == NAME_MATCHED || file->role == NAME_OTHER || rotated_name_shares_directory(file->origin, origin));
}

/* The directive renamecopy of logrotate gives the log this name, copies it and deletes it. */
bool follower_is_in_transit(const struct followed *file)
{
	size_t size = strlen(file->origin);

	return strncmp(file->path, file->origin, size) == 0 && strcmp(file->path + size, ".tmp") == 0;
}

/* A file that was written after its copy, but has not grown, has got the same lines again. touch(1) looks the same, so this
 * applies only to short files. */
static bool was_refilled(struct follower *follower, msec now, struct followed *original, const struct followed *copy)
{
	follower_describe(follower, now, original);
	return copy->facts.size > 0 && copy->facts.size < FOLLOWER_SAMPLE && original->facts.size == copy->facts.size &&
		original->facts.modified > copy->facts.modified;
}

static void note_truncation(struct follower *follower, msec now, struct followed *file)
{
	follower_close(follower, now, file, FOLLOWED_TRUNCATED);
	follower_scan_by(follower, 0);
}

static void detect_copy(struct follower *follower, msec now, struct followed *file)
{
	file->state = FOLLOWED_NEW;
	if (file->facts.is_damaged && file->facts.size == 0) /* it would be a prefix of every file */
		return;
	struct queue keys = file->role == NAME_ROTATED ? follower_local_keys(file->path, file->origin)
						       : follower_related_keys(file->path);
	for (struct followed *original = NULL;
		(original = follower_next_related(follower, &keys, original)) && file->state == FOLLOWED_NEW;) {
		const char *name = follower_is_in_transit(original) ? original->origin : original->path;

		if (original == file || original->handle < 0 ||
			(file->packing != PACKING_NONE && follower_is_rotated(original)) || !derives_from(file, name))
			continue;
		if (file->role == NAME_MATCHED && rotated_name_shares_directory(file->path, name) &&
			!follower_is_own_log(follower, file->path, name))
			follower_set_origin(follower, file, name);
		if ((file->packing != PACKING_NONE ? file->facts.modified : file->facts.born) < original->facts.born ||
			!follower_is_prefix(follower, file, original))
			continue;
		if (was_refilled(follower, now, original, file)) {
			if (original->position.offset > 0 && original->position.modified <= file->facts.modified)
				note_truncation(follower, now, original);
			continue;
		}
		file->state = FOLLOWED_COPY;
		if (file->facts.size > original->position.offset)
			original->has_unread_copy = true;
	}
	queue_fini(&keys);
	if (file->state == FOLLOWED_NEW && follower_only_repeats(follower, now, file))
		file->state = FOLLOWED_COPY;
}

static void detect_truncation(struct follower *follower, msec now, struct followed *file)
{
	follower_describe(follower, now, file);
	bool continues = follower_continues(follower, file->handle, &file->position);
	if (file->position.offset == 0 && follower_is_rotated(file))
		continues = !follower_is_noise(follower, file->handle);
	if (!follower_check_error(follower, now, file) && !continues)
		note_truncation(follower, now, file);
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

/* Most scans find the table in order. */
static void sort_by_age(struct follower *follower)
{
	size_t sorted = 1;

	while (sorted < follower->files && compare_age(&follower->file[sorted - 1], &follower->file[sorted]) <= 0)
		sorted++;
	if (sorted >= follower->files)
		return;
	qsort(follower->file, follower->files, sizeof(struct followed *), compare_age);
	follower_index_all(follower);
}

static bool needs_successor(const struct followed *file)
{
	if (file->position.offset == 0 && (file->state != FOLLOWED_OPEN || file->facts.size == 0))
		return false;
	if (follower_is_set_aside(file))
		return true;
	if (file->state == FOLLOWED_OPEN)
		return file->facts.is_deleted &&
			(follower_is_in_transit(file) || (!file->is_finished && strcmp(file->path, file->origin) == 0));
	return follower_is_sought(file);
}

/* As app.2.1.log, if the pattern of logrotate also matches its own results. */
static bool is_rotated_twice(const struct followed *file, const char *origin)
{
	size_t stem = (size_t)(rotated_name_extension(origin) - origin);

	if (file->role != NAME_MATCHED || strncmp(file->path, origin, stem) != 0 || file->path[stem] != '.')
		return false;
	size_t numbers = strspn(file->path + stem + 1, ".0123456789");
	return numbers > 0 && strcmp(file->path + stem + numbers, origin + stem) == 0 &&
		!rotated_name_derives(file->path, origin);
}

/* Another inode under the same name is the result of a restore, of rsync or of an editor. If an archive has the old
 * lines, a short file is rather the next generation with the same text. */
static bool may_succeed(const struct followed *file, const struct followed *old)
{
	if (!follower_is_unplaced(file) || file->packing != PACKING_NONE)
		return false;
	if (follower_is_set_aside(old))
		return strcmp(file->path, old->origin) == 0;
	if (strcmp(file->path, old->path) == 0 && old->state != FOLLOWED_TRUNCATED)
		return old->position.offset > 0 &&
			(old->position.offset >= FOLLOWER_SAMPLE || file->archived < old->position.modified);
	if (old->state == FOLLOWED_TRUNCATED && is_rotated_twice(file, old->origin))
		return true;
	return (!old->is_finished || follower_is_in_transit(old)) && derives_from(file, old->origin);
}

void follower_place(struct follower *follower, struct followed *file, uint64_t id, const struct file_position *position)
{
	ASSERT(follower_is_unplaced(file) && id != 0);
	if (file->facts.is_damaged)
		follower->options.notify(follower->options.listener,
			&(struct follower_notice){FOLLOWER_DAMAGED, file->path, .offset = file->facts.size});
	file->id = id;
	file->state = FOLLOWED_OPEN;
	file->position = *position;
	file->archived = 0;
	file->begun = position->modified;
	follower_store_file(follower, file);
}

/* Earlier copies of the same content, such as backups, are not read. */
static void skip_earlier_copies(struct follower *follower, msec now, const struct followed *old,
	const struct followed *successor)
{
	struct queue keys = follower_successor_keys(old->origin, old->origin);

	for (struct followed *file = NULL; (file = follower_next_unplaced(follower, &keys, file));) {
		if (!follower_is_unplaced(file) || !derives_from(file, old->origin))
			continue;
		bool is_copy = follower_is_short_copy(follower, file, &old->position) &&
			(follower_is_prefix(follower, file, successor) || follower_is_prefix(follower, successor, file));
		struct file_position end = follower_end_of(follower, file);
		if (!follower_check_error(follower, now, file) && is_copy) {
			follower_set_origin(follower, file, old->origin);
			follower_place(follower, file, ++follower->last_id, &end);
		}
	}
	queue_fini(&keys);
}

/* Moves the position of `old` to the oldest new file with the same content, if there is one. */
static bool hand_over(struct follower *follower, msec now, struct followed *old, bool is_short)
{
	struct queue keys = follower_successor_keys(old->origin, old->path);
	struct followed *file = NULL;

	while ((file = follower_next_unplaced(follower, &keys, file))) {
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
			follower_set_origin(follower, file, old->origin);
			follower_place(follower, file, id, &position);
			skip_earlier_copies(follower, now, old, file);
			if (file->role == NAME_OTHER)
				follower_note_move(follower, file);
			break;
		}
	}
	queue_fini(&keys);
	return file != NULL;
}

/* An unfinished older generation shows that the log was followed under another pattern. */
static bool predates_pattern(const struct follower *follower, const struct followed *file)
{
	if ((file->role != NAME_ROTATED && !follower->options.starts_at_end) || follower->options.has_lost_positions ||
		follower_matches(follower->known.item, follower->known.count, file->origin))
		return false;
	for (const struct followed *older = NULL; (older = follower_next(follower, file->origin, older));)
		if (older->state == FOLLOWED_OPEN && !older->is_finished && older->role == NAME_ROTATED &&
			older->facts.modified <= file->facts.modified)
			return false;
	return true;
}

/* An unread log must not hide its copy, which may be compressed before the next start (follower_known_until). */
static uint64_t time_before_copies(const struct follower *follower, const struct followed *file)
{
	uint64_t time = follower_is_rotated(file) ? file->facts.modified : file->scanned_time;
	struct queue keys = follower_successor_keys(file->path, file->path);

	for (const struct followed *copy = NULL; (copy = follower_next_unplaced(follower, &keys, copy));)
		if (copy->state == FOLLOWED_COPY && copy->facts.modified - 1 < time && derives_from(copy, file->path))
			time = copy->facts.modified - 1;
	queue_fini(&keys);
	return time;
}

static void admit(struct follower *follower, msec now, struct followed *file)
{
	struct file_position position = {.modified = time_before_copies(follower, file)};
	bool is_decided = true;

	if (file->role == NAME_OTHER || (file->state == FOLLOWED_COPY && file->role == NAME_NONE && file->facts.is_deleted))
		follower_close(follower, now, file, FOLLOWED_DROPPED);
	if (file->state != FOLLOWED_NEW)
		return;
	if (predates_pattern(follower, file)) {
		file->is_finished = follower_is_rotated(file);
		position = file->is_finished ? follower_end_of(follower, file) : follower_after_last_line(follower, file);
	} else if (follower_is_rotated(file) && follower_is_noise(follower, file->handle)) {
		follower_note_problem(follower, now, (struct follower_notice){FOLLOWER_COMPRESSED, .path = file->path});
		follower_close(follower, now, file, FOLLOWED_DROPPED);
		return;
	} else if (follower_is_rotated(file)) {
		is_decided = follower_skip_repeated(follower, now, file, &position);
	}
	if (follower_check_error(follower, now, file) || !is_decided)
		return;
	follower_place(follower, file, ++follower->last_id, &position);
	if (file->packing == PACKING_NONE)
		follower_check_namesake(follower, now, file);
	follower_check_name(follower, file);
}

/* Copies are detected before truncations. In the other order, a truncation between the two steps would make the copy look like
 * a new file while the original still had the position. */
void follower_place_new(const struct directory_scan *scan)
{
	struct follower *follower = scan->follower;
	msec now = scan->now;

	for (size_t i = 0; i < follower->files; i++) {
		if (!follower_is_unplaced(follower->file[i]))
			continue;
		follower_describe(follower, now, follower->file[i]);
		detect_copy(follower, now, follower->file[i]);
		(void)follower_check_error(follower, now, follower->file[i]);
	}
	for (size_t i = 0; i < follower->files; i++)
		if (follower->file[i]->state == FOLLOWED_OPEN)
			detect_truncation(follower, now, follower->file[i]);
	sort_by_age(follower);
	follower_place_archives(scan);
	follower_index_unplaced(follower);
	for (struct followed *old = NULL; (old = follower_next(follower, NULL, old));) {
		if (!needs_successor(old) || hand_over(follower, now, old, false))
			continue;
		if (old->handle >= 0)
			follower_check_rewrite(follower, old);
		else
			(void)hand_over(follower, now, old, true);
	}
	follower_adopt_olddirs(scan);
	follower_index_unplaced(follower);
	for (size_t i = 0; i < follower->files; i++)
		if (follower_is_unplaced(follower->file[i]))
			admit(follower, now, follower->file[i]);
}

/* ---- old files ---- */

static bool needs_read(const struct followed *file)
{
	if (follower_is_rotated(file) != file->is_finished)
		return true;
	if (file->is_finished && file->facts.modified != file->position.modified && file->end > file->position.offset)
		return true; /* reserved space was filled */
	return file->facts.size != (file->is_finished ? file->end : file->position.offset);
}

void follower_give_up(struct follower *follower, msec now, struct followed *file)
{
	bool is_truncated = file->state == FOLLOWED_TRUNCATED;
	bool may_grow = file->facts.writers == WRITERS_UNKNOWN && strcmp(file->path, file->origin) == 0;
	struct follower_notice notice = {is_truncated ? FOLLOWER_TRUNCATED : FOLLOWER_VANISHED, file->path,
		.offset = file->position.offset};

	if (is_truncated || file->facts.is_deleted)
		file->facts.inode = 0;
	if (!file->is_finished || may_grow)
		follower->options.notify(follower->options.listener, &notice);
	if (file->position.head_size > GONE_HEAD)
		file->position.head_size = GONE_HEAD;
	follower_close(follower, now, file,
		file->position.offset > 0 || rotated_name_is_gzip(file->path) ? FOLLOWED_GONE : FOLLOWED_DROPPED);
}

/* The position of a file that no pattern of this run names is kept for a later run. */
void follower_retire_old(struct follower *follower, msec now)
{
	size_t gone = 0, deleted = 0;

	for (size_t i = follower->files; i-- > 0;) {
		struct followed *file = follower->file[i];

		if (file->state == FOLLOWED_OPEN && file->packing != PACKING_NONE && file->is_finished) {
			follower_give_up(follower, now, file);
		} else if (file->state == FOLLOWED_OPEN) {
			if (!file->is_ready && !follower_is_rotated(file) && file->end == file->position.offset &&
				file->end < file->facts.size && now - file->changed_at >= LINE_QUIET)
				follower_note_problem(follower, now,
					(struct follower_notice){FOLLOWER_UNTERMINATED, .path = file->path});
			file->is_ready = needs_read(file);
			if (file->facts.writers == WRITERS_SOME)
				follower_note_problem(follower, now,
					(struct follower_notice){FOLLOWER_ORPHANED, .path = file->path});
			else if (!file->is_ready && file->role == NAME_NONE &&
				follower_has_waited(follower, now, file, file->facts.is_deleted ? FOLLOWER_QUIET : MOVED_QUIET))
				follower_give_up(follower, now, file);
		} else if (follower_is_sought(file)) {
			if (follower_wants(follower, file->origin) && follower_has_waited(follower, now, file, FOLLOWER_SEARCH))
				follower_give_up(follower, now, file);
		} else if (file->state == FOLLOWED_GONE &&
			(file->facts.inode != 0 ? ++gone > GONE_MAX : ++deleted > DELETED_MAX)) {
			follower_close(follower, now, file, FOLLOWED_DROPPED);
		}
	}
}
