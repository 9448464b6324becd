/*
 * follower_archive.c - decides which gzip files are read.
 *
 * Unpacking is slow, so times select the candidates: an archive that is newer than every known generation of its log, or one
 * that may hold a sought file. The content then decides. gzip and logrotate give an archive the time of its source; other
 * programs leave the time of the compression. With copytruncate, logrotate uses the time of the log, so the archive looks older
 * than the copy that it holds. An archive is closed at its end, and only its position is remembered.
 */
#include "core/base/minmax.h"
#include "client/logfiles/follower_internal.h"
#include "client/logfiles/rotated_name.h"

#define SECOND ((uint64_t)1000000000) /* nanoseconds; pigz drops the fraction of a time */
#define PACK_WITHIN (60 * SECOND) /* from a copy to the end of its compression */

static bool is_archive_of(const char *archive, const char *path)
{
	return strncmp(archive, path, strlen(path)) == 0 && strcmp(archive + strlen(path), ".gz") == 0;
}

static bool lists_archive(const struct directory_scan *scan, const char *log, uint64_t from, uint64_t until)
{
	for (const struct scanned_name *name = NULL; (name = follower_next_rotated(scan, log, name));)
		if (name->listed.facts.modified >= from && name->listed.facts.modified <= until &&
			rotated_name_is_gzip(name->listed.path))
			return true;
	return false;
}

uint64_t follower_covered_until(const struct followed *file, uint64_t time)
{
	return time - (time > 1 && file->position.offset == 0 && strcmp(file->path, file->origin) == 0); /* 0 means unknown */
}

/* The time that the position of the file had at the last scan; 0: it had none. */
static uint64_t known_time(const struct directory_scan *scan, const struct followed *file)
{
	if (file->id == 0 || file->id > scan->last_id)
		return 0;
	return file->state == FOLLOWED_OPEN && file->scanned_time != 0 ? file->scanned_time : file->position.modified;
}

uint64_t follower_newest_known(const struct directory_scan *scan)
{
	uint64_t newest = 0;

	for (const struct followed *file = NULL; (file = follower_next(scan->follower, NULL, file));)
		newest = u64_max(newest, known_time(scan, file));
	return newest;
}

uint64_t follower_known_until(const struct directory_scan *scan, const char *log)
{
	uint64_t of_log = 0;

	for (const struct followed *file = NULL; (file = follower_next_of_log(scan->follower, log, file));)
		of_log = u64_max(of_log, follower_covered_until(file, known_time(scan, file)));
	return of_log != 0 ? of_log : scan->newest_known;
}

/* ---- by time ---- */

/* Whether the archive has the time of another generation. A skipped one may be that of `old`. */
static bool is_claimed(const struct follower *follower, uint64_t time, const struct followed *old)
{
	bool precedes_old = time < old->position.modified + (old->position.offset == 0);

	if (time == old->position.modified && strcmp(old->path, old->origin) != 0)
		return false;
	for (const struct followed *other = NULL; (other = follower_next_of_log(follower, old->origin, other));)
		if (other != old && other->position.modified == time &&
			(strcmp(other->path, other->origin) != 0 || (other->is_finished && other->position.offset > 0)) &&
			(precedes_old || other->state != FOLLOWED_GONE || other->position.offset > 0))
			return true;
	return false;
}

/* Lines that are written between a copy and the truncation make a position newer than the copy. */
static bool may_hold(const struct directory_scan *scan, const struct scanned_name *name, const struct followed *old)
{
	uint64_t time = name->listed.facts.modified, known = old->position.modified;

	if (!follower_is_sought(old) || !follower_wants(scan->follower, old->origin))
		return false;
	if (name->origin ? !follower_is_of_log(old, name->origin) : !rotated_name_derives(name->listed.path, old->origin))
		return false;
	bool may_be_older = old->state == FOLLOWED_TRUNCATED ||
		(strcmp(old->path, old->origin) != 0 && !rotated_name_is_gzip(old->path) && name->listed.facts.born >= known);
	if (time < known && (!may_be_older || old->is_finished || lists_archive(scan, old->origin, time + 1, known)))
		return false;
	return (old->position.offset > 0 || name->role == NAME_ROTATED) && !is_claimed(scan->follower, time, old);
}

/* They select the files that may_hold can accept. */
static struct queue source_keys(const struct scanned_name *name)
{
	return name->origin ? follower_log_keys(name->origin) : follower_related_keys(name->listed.path);
}

static bool may_hold_any(const struct directory_scan *scan, const struct scanned_name *name)
{
	struct queue keys = source_keys(name);
	const struct followed *old = follower_next_related(scan->follower, &keys, NULL);

	while (old && !may_hold(scan, name, old))
		old = follower_next_related(scan->follower, &keys, old);
	queue_fini(&keys);
	return old != NULL;
}

/* Ends the search for each finished file whose archive is listed. */
static void give_up_archived(const struct directory_scan *scan)
{
	for (struct followed *old = NULL; (old = follower_next(scan->follower, NULL, old));)
		if (follower_is_sought(old) && old->is_finished &&
			(old->position.offset > 0 || rotated_name_is_gzip(old->path)) &&
			lists_archive(scan, old->origin, old->position.modified, old->position.modified))
			follower_give_up(scan->follower, scan->now, old);
}

/* Whether an archive of this time is the last one that was completed before the file was deleted. */
static bool replaces(const struct directory_scan *scan, const char *log, uint64_t time, const struct file_facts *file)
{
	return file->is_deleted &&
		(time == file->modified || time == file->modified / SECOND * SECOND ||
			(time > file->modified && time <= file->changed && !lists_archive(scan, log, time + 1, file->changed) &&
				!lists_archive(scan, log, file->modified, file->modified)));
}

static bool has_listed_source(const struct directory_scan *scan, const struct listed_file *archive)
{
	char *source = memory_copy_text(archive->path);
	const struct scanned_name *other = NULL;

	source[rotated_name_extension(source) - source] = '\0';
	while ((other = follower_next_name(scan, source, other)))
		if (other->origin && is_archive_of(archive->path, other->listed.path) &&
			(other->listed.facts.modified <= u64_max(archive->facts.modified, archive->facts.changed) ||
				other->listed.facts.born > archive->facts.born))
			break;
	memory_free(source);
	return other != NULL;
}

/* Whether the source was deleted after the compression, and is still open. */
static bool has_open_source(const struct directory_scan *scan, struct scanned_name *name)
{
	const struct follower *follower = scan->follower;
	uint64_t time = name->listed.facts.modified;
	struct file_facts facts;

	for (const struct followed *file = NULL; name->origin && (file = follower_next_of_log(follower, name->origin, file));) {
		if (file->handle < 0 || file->role != NAME_NONE ||
			follower->options.ops->describe(follower->options.files, file->handle, &facts) != 0)
			continue;
		if (replaces(scan, name->origin, time, &facts) &&
			(time == facts.modified || is_archive_of(name->listed.path, file->path))) {
			name->is_skipped = time != facts.modified || name->role == NAME_OTHER;
			return true;
		}
	}
	return false;
}

/* Whether an unknown archive is a later generation, although a position is newer. Either it follows a file that is still sought
 * or was found only by the last scan, or its name and time of birth show that cp -p or a step of the clock has backdated it. */
static bool is_overlooked(const struct directory_scan *scan, const struct scanned_name *name, uint64_t known_until)
{
	const struct file_facts *facts = &name->listed.facts;
	bool follows_sought = false;

	for (const struct followed *file = NULL; (file = follower_next(scan->follower, name->origin, file));) {
		if (file->position.modified == facts->modified)
			return false;
		bool is_sought = follower_is_sought(file) && !file->is_finished && strcmp(file->path, file->origin) == 0;
		follows_sought |= (is_sought || file->review_scan == scan->follower->scans) &&
			file->position.modified < facts->modified;
	}
	for (const struct scanned_name *other = NULL;
		facts->born > known_until && (other = follower_next_rotated(scan, name->origin, other));)
		if (other->listed.facts.modified >= known_until && other->listed.facts.born <= facts->born &&
			rotated_name_compare(other->listed.path, name->listed.path) < 0)
			return true;
	return follows_sought;
}

enum followed_packing follower_judge_archive(struct directory_scan *scan, struct scanned_name *name)
{
	struct follower *follower = scan->follower;
	uint64_t time = name->listed.facts.modified, known_until = name->origin ? follower_known_until(scan, name->origin) : 0;
	bool is_new = name->origin && (time > known_until || is_overlooked(scan, name, known_until));
	bool predates_pattern = name->origin && !follower->options.has_lost_positions &&
		!follower_matches(follower->known.item, scan->known, name->origin);

	if (predates_pattern) {
		name->is_skipped = !lists_archive(scan, name->origin, time + 1, UINT64_MAX);
		is_new = false;
	}
	if (!scan->has_judged_archive)
		give_up_archived(scan);
	scan->has_judged_archive = true;
	if (!has_open_source(scan, name) && (is_new || may_hold_any(scan, name)) && !has_listed_source(scan, &name->listed))
		return is_new ? PACKING_NEW : PACKING_OLD;
	if (predates_pattern && follower_wants(follower, name->listed.path) &&
		!rotated_name_is_plain(name->listed.path, name->origin))
		follower_note_problem(follower, scan->now,
			(struct follower_notice){FOLLOWER_SKIPPED_BY_NAME, .path = name->listed.path});
	name->is_taken = name->origin != NULL;
	return PACKING_NONE;
}

/* ---- by content ---- */

/* As follower_is_short_copy, but the time of the copy is unknown. So it must be the first unknown archive. */
static bool is_short_copy(const struct directory_scan *scan, const struct followed *archive, const struct followed *old)
{
	struct file_position position = old->position;
	uint64_t time = archive->facts.modified, known = position.modified, previous = 0;

	for (const struct followed *other = NULL; (other = follower_next_of_log(scan->follower, old->origin, other));)
		if (other->position.modified < known)
			previous = u64_max(previous, other->position.modified);
	position.modified = UINT64_MAX;
	return old->state == FOLLOWED_TRUNCATED && strcmp(old->path, old->origin) == 0 && time < known + PACK_WITHIN &&
		(time >= known || archive->packing == PACKING_NEW || archive->role == NAME_OTHER) &&
		!lists_archive(scan, old->origin, previous + 1, time - 1) &&
		follower_is_short_copy(scan->follower, archive, &position);
}

/* Returns the sought file of which the archive has the longest part, or NULL. */
static struct followed *find_predecessor(const struct directory_scan *scan, const struct scanned_name *name,
	const struct followed *archive)
{
	struct queue keys = source_keys(name);
	struct followed *best = NULL;

	for (struct followed *old = NULL; (old = follower_next_related(scan->follower, &keys, old));)
		if ((!best || old->position.offset > best->position.offset) && may_hold(scan, name, old) &&
			(follower_continues(scan->follower, archive->handle, &old->position) ||
				(archive->facts.is_damaged && follower_shares_head(scan->follower, archive, &old->position)) ||
				(!best && is_short_copy(scan, archive, old))))
			best = old;
	queue_fini(&keys);
	return best;
}

static void take_over(const struct directory_scan *scan, struct followed *archive, struct followed *old)
{
	struct follower *follower = scan->follower;
	uint64_t id = old->id, time = archive->facts.modified;

	/* Without content to compare, only an older archive shows that no generation has expired in between. */
	bool is_first = strcmp(old->path, old->origin) == 0 && !follower_other_generation(follower, old, UINT64_MAX);
	if (old->position.offset == 0 && !lists_archive(scan, old->origin, 0, old->position.modified))
		follower_notify(follower, is_first ? FOLLOWER_UNANCHORED : FOLLOWER_UNVERIFIED, old->origin);
	if (old->position.offset > archive->facts.size)
		old->position = follower_end_of(follower, archive);
	else if (archive->facts.is_damaged)
		old->position = follower_position_at(follower, archive, old->position.offset);
	old->id = 0;
	old->position.modified = time;
	follower_close(follower, scan->now, old, FOLLOWED_DROPPED);
	archive->rotation_scan = strcmp(old->path, old->origin) == 0 ? follower->scans : 0;
	follower_set_origin(follower, archive, old->origin);
	follower_place(follower, archive, id, &old->position);
	follower_check_name(follower, archive);
	if (archive->role == NAME_OTHER)
		follower_note_move(follower, archive);
}

/* Short generations may be equal, so a short one counts only if the archive has replaced it, or was skipped before. */
static bool repeats_generation(const struct directory_scan *scan, const struct followed *archive, const struct followed *old)
{
	struct follower *follower = scan->follower;
	uint64_t size = archive->facts.size;
	bool was_skipped = old && archive->packing == PACKING_OLD && archive->facts.modified != old->position.modified;
	bool tries_gone = (!old || old->position.offset == 0) && (size >= FOLLOWER_SAMPLE || (size > 0 && was_skipped));

	for (const struct followed *known = NULL; (known = follower_next_of_log(follower, archive->origin, known));) {
		if (known == archive)
			continue;
		if (tries_gone && known->state == FOLLOWED_GONE && known->position.offset == size &&
			!lists_archive(scan, archive->origin, known->position.modified, known->position.modified) &&
			follower_continues(follower, archive->handle, &known->position))
			return true;
		if (known->handle >= 0 && known->facts.size == size &&
			replaces(scan, archive->origin, archive->facts.modified, &known->facts) &&
			follower_is_prefix(follower, archive, known))
			return true;
	}
	return false;
}

/* Returns the deleted copy, still open, whose content the archive has under an earlier time; NULL: none. */
static struct followed *find_packed_copy(const struct directory_scan *scan, const struct followed *archive)
{
	uint64_t time = archive->facts.modified;

	for (struct followed *copy = NULL; (copy = follower_next_of_log(scan->follower, archive->origin, copy));)
		if (copy->handle >= 0 && copy->packing == PACKING_NONE && copy->facts.is_deleted &&
			strcmp(copy->path, copy->origin) != 0 && copy->facts.size == archive->facts.size &&
			time < copy->facts.modified && !lists_archive(scan, archive->origin, time + 1, copy->facts.changed) &&
			follower_is_prefix(scan->follower, archive, copy))
			return copy;
	return NULL;
}

bool follower_is_beside_generation(const struct follower *follower, const struct followed *file)
{
	for (const struct followed *other = NULL; (other = follower_next_of_log(follower, file->origin, other));)
		if (other->id != 0 && rotated_name_shares_olddir(other->path, file->path))
			return true;
	return false;
}

static void store_skipped(const struct directory_scan *scan, const struct scanned_name *name)
{
	for (const struct followed *known = NULL; (known = follower_next_of_log(scan->follower, name->origin, known));)
		if (known->state == FOLLOWED_GONE && known->position.modified == name->listed.facts.modified)
			return;
	struct followed *file = follower_add(scan->follower);

	file->id = ++scan->follower->last_id;
	file->is_finished = true;
	file->position.modified = name->listed.facts.modified;
	follower_set_path(scan->follower, file, name->listed.path);
	follower_set_origin(scan->follower, file, name->origin);
	follower_close(scan->follower, scan->now, file, FOLLOWED_GONE);
}

static void place_archive(const struct directory_scan *scan, struct followed *archive, struct scanned_name *name)
{
	struct follower *follower = scan->follower;
	struct followed *old = find_predecessor(scan, name, archive);
	bool is_new = archive->packing == PACKING_NEW && name->origin, repeats = repeats_generation(scan, archive, old);
	struct followed *copy = is_new && !repeats ? find_packed_copy(scan, archive) : NULL;

	if (follower_check_error(follower, scan->now, archive)) {
		name->is_taken = false;
		return;
	}
	/* The archive is read instead of the copy, because a restart can find it again. */
	if (copy && copy->id != 0)
		old = copy;
	else if (copy)
		follower_close(follower, scan->now, copy, FOLLOWED_DROPPED);
	if (old && !repeats) {
		take_over(scan, archive, old);
	} else if (is_new && !repeats && (archive->role != NAME_OTHER || follower_is_beside_generation(follower, archive))) {
		archive->role = NAME_ROTATED;
	} else {
		name->is_taken = !is_new || repeats;
		follower_close(follower, scan->now, archive, FOLLOWED_DROPPED);
		if (repeats && is_new)
			store_skipped(scan, name);
	}
}

void follower_place_archives(const struct directory_scan *scan)
{
	for (const struct scanned_name *name = scan->name; name < scan->name + scan->names; name++)
		if (name->is_skipped)
			store_skipped(scan, name);
	for (struct followed *file = NULL; (file = follower_next(scan->follower, NULL, file));) {
		if (file->packing == PACKING_NONE || file->state > FOLLOWED_COPY)
			continue;
		struct scanned_name *name = follower_find_name(scan, &file->facts);
		if (name)
			place_archive(scan, file, name);
		else
			follower_close(scan->follower, scan->now, file, FOLLOWED_DROPPED);
	}
}
