/* follower_missed.c - warns of lines that no position accounts for, from the times of the files that are not read. */
#include <stdlib.h>

#include "core/base/minmax.h"
#include "client/logfiles/follower_internal.h"
#include "client/logfiles/rotated_name.h"

#define GAP_MIN 15000000 /* nanoseconds; a shorter gap can fall between two scans of a running follower */
#define INTERVAL_MIN 60000000000 /* nanoseconds; a program may need some time to create its log again */
#define EMPTY_GZIP_SIZE 20 /* bytes */

void follower_notify(const struct follower *follower, enum follower_notice_kind kind, const char *path)
{
	follower->options.notify(follower->options.listener, &(struct follower_notice){kind, .path = path});
}

void follower_check_name(const struct follower *follower, const struct followed *file)
{
	if (file->state == FOLLOWED_OPEN && file->position.offset == 0 && !file->is_finished &&
		!follower_wants(follower, file->path) && !rotated_name_is_plain(file->path, file->origin))
		follower_notify(follower, FOLLOWER_READ_BY_NAME, file->path);
}

/* Whether the archive has the time of a known file, or the name of an open one that was not deleted before it. */
static bool has_known_source(const struct follower *follower, const struct listed_file *archive, const char *origin)
{
	for (const struct followed *file = NULL; (file = follower_next(follower, origin, file));) {
		if (!follower_is_rotated(file))
			continue;
		if (archive->facts.modified == (file->handle >= 0 ? file->facts.modified : file->position.modified))
			return true;
		if (file->handle >= 0 && rotated_name_derives(archive->path, file->path) &&
			(!file->facts.is_deleted ||
				u64_max(archive->facts.born, archive->facts.modified) <= file->facts.changed))
			return true;
	}
	return false;
}

/* If this scan finds the log deleted and no scan saw it renamed, later generations may have passed unseen too. */
static bool was_overtaken(const struct followed *file, msec now, const struct listed_file *archive, const char *origin)
{
	return file->state == FOLLOWED_OPEN && file->facts.is_deleted && file->changed_at == now &&
		archive->facts.modified > file->facts.modified && strcmp(file->path, origin) == 0;
}

/* Whether the log was created, rotated and compressed since the last scan. */
static bool is_of_unseen_log(const struct directory_scan *scan, const struct listed_file *archive, const char *origin)
{
	const struct follower *follower = scan->follower;
	bool is_new = follower->scans == 1;

	for (const struct followed *file = NULL; (file = follower_next(follower, origin, file));) {
		if (file->id <= scan->last_id)
			return false;
		is_new = true;
	}
	if (!is_new || !follower_matches(follower->known.item, scan->known, origin))
		return false;
	for (const struct followed *file = NULL; (file = follower_next(follower, NULL, file));)
		if (file->id <= scan->last_id && file->position.modified >= archive->facts.modified)
			return false;
	return true;
}

/* Whether this scan has placed a later generation, and no sought file will get a warning. */
static bool is_passed_over(const struct directory_scan *scan, const struct listed_file *archive, const char *origin)
{
	const struct follower *follower = scan->follower;
	bool has_later = false;

	for (const struct followed *file = NULL;
		follower->last_id > scan->last_id && (file = follower_next(follower, origin, file));) {
		if (follower_is_sought(file) && !file->is_finished)
			return false;
		has_later |= file->id > scan->last_id && file->position.modified >= archive->facts.modified;
	}
	return has_later && archive->facts.modified > follower_known_until(scan, origin) &&
		!has_known_source(follower, archive, origin) && follower_matches(follower->known.item, scan->known, origin);
}

/* No other warning covers a log from which nothing was read, or a finished file that grew while it was closed. */
void follower_check_archive(const struct directory_scan *scan, const struct listed_file *archive, const char *origin)
{
	const struct follower *follower = scan->follower;
	bool is_missed = is_of_unseen_log(scan, archive, origin) || is_passed_over(scan, archive, origin);

	if (archive->facts.size == 0 || archive->facts.size == EMPTY_GZIP_SIZE)
		return;
	for (struct followed *file = NULL; (file = follower_next(follower, origin, file));) {
		bool is_unread = file->state == FOLLOWED_OPEN && file->position.offset == 0 && !follower_is_rotated(file);
		bool was_closed = follower->scans == 1 && follower_is_sought(file) && file->is_finished;
		/* If the log has changed since, an archive with its former time has its lines. */
		uint64_t time = archive->facts.modified + (is_unread && file->facts.modified > archive->facts.modified);

		is_missed = is_missed || was_overtaken(file, scan->now, archive, origin);
		if (is_unread)
			file->archived = u64_max(file->archived, time);
		if ((is_unread || was_closed) && time > file->position.modified)
			is_missed = is_missed || !has_known_source(follower, archive, origin);
	}
	if (is_missed)
		follower_notify(follower, FOLLOWER_COMPRESSED, follower_real_path(archive));
}

static int compare_times(const void *a, const void *b)
{
	uint64_t one = (*(struct followed *const *)a)->facts.modified, other = (*(struct followed *const *)b)->facts.modified;

	return (one > other) - (one < other);
}

struct queue follower_list_reviewed(const struct follower *follower)
{
	struct queue reviewed = {0};

	for (struct followed *file = NULL; (file = follower_next(follower, NULL, file));)
		if (file->review_scan == follower->scans)
			*(struct followed **)queue_put(&reviewed, sizeof(struct followed *)) = file;
	if (reviewed.count > 0)
		qsort(reviewed.item, reviewed.count, sizeof(struct followed *), compare_times);
	return reviewed;
}

/* If a file of the log got a name of an unknown style, such as app.log.Monday, its neighbours may be later generations. */
void follower_check_unmatched(const struct directory_scan *scan, const struct listed_file *listed)
{
	const struct follower *follower = scan->follower;
	const struct followed *const *reviewed = scan->reviewed.item;

	for (size_t i = 0; listed->facts.size > 0 && i < scan->reviewed.count; i++) {
		const struct followed *file = reviewed[i];

		if (listed->facts.modified < file->facts.modified)
			return;
		if (!rotated_name_shares_directory(listed->path, file->path))
			continue;
		if (rotated_name_derives(listed->path, file->origin) ||
			(strcmp(rotated_name_extension(listed->path), rotated_name_extension(file->path)) == 0 &&
				follower_lies_between(scan, file, &listed->facts))) {
			follower_notify(follower, FOLLOWER_UNMATCHED, follower_real_path(listed));
			return;
		}
	}
}

/* A log that was empty at the stop has no position that would show a rotation to an unknown name, such as app.log-web1-17. */
void follower_check_unanchored(const struct directory_scan *scan, const struct listed_file *listed)
{
	struct queue keys = follower_related_keys(listed->path);

	for (struct followed *file = NULL;
		listed->facts.size > 0 && (file = follower_next_related(scan->follower, &keys, file));)
		if (file->id <= scan->last_id && file->position.offset == 0 && !file->is_finished &&
			listed->facts.modified > file->position.modified &&
			(listed->facts.born == 0 || listed->facts.born > file->position.modified) &&
			rotated_name_shares_directory(listed->path, file->origin) &&
			rotated_name_derives(listed->path, file->origin) &&
			strlen(file->origin) + strcspn(listed->path + strlen(file->origin), "0123456789") <
				strlen(listed->path) &&
			!has_known_source(scan->follower, listed, file->origin)) {
			file->archived = u64_max(file->archived, listed->facts.modified); /* so that it is reported once */
			follower_notify(scan->follower, FOLLOWER_UNMATCHED, follower_real_path(listed));
		}
	queue_fini(&keys);
}

/* A new pattern skips the rotated files. But it may be another path to a log whose position no file has taken over. */
void follower_check_respelled(const struct directory_scan *scan, const struct listed_file *listed)
{
	struct queue keys = follower_related_keys(listed->path);

	for (const struct followed *old = NULL;
		listed->facts.size > 0 && (old = follower_next_related(scan->follower, &keys, old));)
		if (follower_is_sought(old) && !old->is_finished && !follower_wants(scan->follower, old->origin) &&
			listed->facts.modified > old->position.modified && rotated_name_derives(listed->path, old->origin))
			follower_notify(scan->follower, FOLLOWER_UNMATCHED, follower_real_path(listed));
	queue_fini(&keys);
}

void follower_check_unproven(const struct directory_scan *scan, const struct scanned_name *name)
{
	const struct follower *follower = scan->follower;
	const struct listed_file *listed = &name->listed;

	if (scan->is_stale || listed->facts.size == 0)
		return;
	for (const struct followed *file = NULL; (file = follower_next(follower, name->origin, file));)
		if (file->id != 0 && rotated_name_shares_directory(file->path, listed->path) &&
			file->position.modified <= listed->facts.modified)
			return; /* follower_adopt_names covers it */
	for (struct followed *file = NULL; (file = follower_next_at(follower, name->origin, file));)
		file->archived = u64_max(file->archived, listed->facts.modified + 1); /* so that it is reported once */
	follower_notify(follower, FOLLOWER_UNMATCHED, follower_real_path(listed));
}

/* sed -i and rsync write the new file before they delete the old one. */
void follower_check_rewrite(const struct follower *follower, const struct followed *old)
{
	for (const struct followed *file = NULL;
		old->facts.is_deleted && old->position.offset > 0 && (file = follower_next_at(follower, old->path, file));)
		if (file->state == FOLLOWED_NEW && file->facts.size > 0 && file->facts.born <= old->facts.changed &&
			file->archived < old->position.modified)
			follower_notify(follower, FOLLOWER_REWRITTEN, file->path);
}

/* Numbers rise with age, as with logrotate, unless the times show the opposite. */
static bool lacks_next_number(const struct directory_scan *scan, const struct followed *file)
{
	unsigned own = rotated_name_number(file->path, file->origin), highest = own;
	bool has_lower = own <= 1, has_higher = false, newest_is_highest = false;

	for (const struct scanned_name *name = NULL; own > 0 && (name = follower_next_rotated(scan, file->origin, name));) {
		unsigned number = rotated_name_number(name->listed.path, file->origin);
		uint64_t time = name->listed.facts.modified;

		if (number == 0 || number == own)
			continue;
		has_lower |= number == own - 1;
		has_higher |= number == own + 1;
		highest = number > highest ? number : highest;
		newest_is_highest |= number > own ? time > file->facts.modified : time < file->facts.modified;
	}
	return newest_is_highest ? highest > own && !has_higher : !has_lower;
}

/* Whether the next date is further away than the earlier rotations were apart. Without any, the periods of logrotate apply. */
static bool lacks_next_date(const struct directory_scan *scan, const struct followed *file)
{
	uint64_t own = rotated_name_day(file->path, file->origin), previous = 0, next = UINT64_MAX;

	for (const struct scanned_name *name = NULL; own > 0 && (name = follower_next_rotated(scan, file->origin, name));) {
		uint64_t day = rotated_name_day(name->listed.path, file->origin);
		if (day > own && !rotated_name_is_compressed(name->listed.path) &&
			name->listed.facts.born - file->facts.changed < GAP_MIN)
			return false; /* it was created at this file's rotation, so notifempty has skipped the days */
		previous = day < own ? u64_max(previous, day) : previous;
		next = day > own ? u64_min(next, day) : next;
	}
	uint64_t days = next == UINT64_MAX ? 0 : next - own;
	return previous > 0 ? 2 * days > 3 * (own - previous) : days > 1 && days != 7 && (days < 28 || days > 31);
}

/* Only after a stop or pause, because a rotation in progress leaves a number unused for a moment. */
static bool lacks_next_name(const struct directory_scan *scan, const struct followed *file)
{
	const struct follower *follower = scan->follower;
	bool is_new = file->id > scan->last_id; /* a new olddir takes up to three scans */
	bool is_due = follower->scans == 1 || (follower->scans <= 3 && is_new) ||
		(follower->was_paused && follower->last_id > scan->last_id);

	if (!is_due || file->state != FOLLOWED_OPEN || file->is_finished || !follower_is_rotated(file) ||
		!follower_matches(follower->known.item, scan->known, file->origin))
		return false;
	for (const struct followed *next = NULL; (next = follower_next(follower, file->origin, next));)
		if (next->id > file->id && next->id <= scan->last_id && !follower_is_separated(next))
			return false;
	return lacks_next_number(scan, file) || lacks_next_date(scan, file);
}

/* No scan saw the time between the log's removal and the creation of its present file, so other files may have had the name. */
static bool has_gap_after(const struct follower *follower, const struct followed *file)
{
	if (file->state != FOLLOWED_OPEN || file->role != NAME_NONE || file->listed_scan + 1 != follower->scans ||
		strcmp(file->path, file->origin) != 0)
		return false;
	if (!follower->was_paused && !file->facts.is_deleted && file->facts.changed == file->facts.modified)
		return false; /* it was not renamed: a link or a mount has changed, at an unknown time */
	for (const struct followed *next = NULL; (next = follower_next_at(follower, file->path, next));)
		if (next->facts.born > file->facts.changed + GAP_MIN)
			return true;
	return false;
}

/* Whether an older generation was rotated shortly before this one was created, or later. */
static bool follows_rotation(const struct directory_scan *scan, const char *log, const struct listed_file *next)
{
	for (const struct scanned_name *name = NULL; (name = follower_next_rotated(scan, log, name));)
		if (name->listed.facts.changed + INTERVAL_MIN >= next->facts.born &&
			(name->listed.facts.modified < next->facts.modified || strcmp(next->path, log) == 0))
			return true;
	return false;
}

/* After a stop, each later generation must directly follow a rotation. Copies and archives are born after their last write. */
static bool has_late_successor(const struct directory_scan *scan, const struct followed *file)
{
	if (scan->follower->scans != 1 || file->rotation_scan != 1)
		return false;
	for (const struct scanned_name *name = NULL; (name = follower_next_name(scan, file->origin, name));)
		if ((strcmp(name->listed.path, file->origin) == 0 ||
			    (name->origin && strcmp(name->origin, file->origin) == 0 &&
				    name->listed.facts.born <= name->listed.facts.modified)) &&
			name->listed.facts.born > file->facts.changed + INTERVAL_MIN &&
			!follows_rotation(scan, file->origin, &name->listed))
			return true;
	return false;
}

/* Rotation deletes the oldest files first. If no known generation is left before a new one, unknown ones may be gone too. */
static bool lacks_predecessor(const struct directory_scan *scan, const struct followed *file)
{
	const struct follower *follower = scan->follower;
	bool has_lost_link = false;
	uint64_t known_until = 0;

	if (file->id <= scan->last_id || file->position.offset > 0 || file->facts.size == 0 ||
		strcmp(file->path, file->origin) == 0)
		return false;
	for (const struct followed *older = NULL; (older = follower_next(follower, file->origin, older));) {
		bool is_listed = older->handle >= 0 && older->role != NAME_NONE;

		if (older->id == 0 || older->id >= file->id)
			continue;
		if ((is_listed && follower_is_rotated(older)) || (follower_is_sought(older) && !older->is_finished))
			return false;
		if (has_gap_after(follower, older))
			return false;
		/* A compressed generation is no longer sought, but it may have existed until this stop. */
		has_lost_link |= !is_listed && (older->state != FOLLOWED_GONE || follower->scans == 1);
		known_until = u64_max(known_until, older->position.modified);
	}
	return has_lost_link &&
		follower_count_since(scan, file->origin, 0) == follower_count_since(scan, file->origin, known_until + 1);
}

void follower_check_gap(const struct directory_scan *scan, const struct followed *file)
{
	/* The log was archived as we left it, and has changed since. Its unchanged start may be a repeated banner. */
	bool may_repeat = scan->follower->scans == 1 && file->id <= scan->last_id && file->state == FOLLOWED_OPEN &&
		file->position.offset > 0 && !follower_is_rotated(file) && file->facts.modified > file->position.modified &&
		follower_newest_archive(scan, file->origin) == file->position.modified;

	for (const struct followed *other = NULL; may_repeat && (other = follower_next(scan->follower, file->origin, other));)
		may_repeat = other->id >= file->id || other->position.modified != file->position.modified;
	if (may_repeat || has_gap_after(scan->follower, file) || has_late_successor(scan, file) ||
		lacks_next_name(scan, file) || lacks_predecessor(scan, file))
		follower_notify(scan->follower, FOLLOWER_UNVERIFIED, file->origin);
}

const struct followed *follower_other_generation(const struct follower *follower, const struct followed *file, uint64_t below)
{
	const struct followed *last = NULL;

	for (const struct followed *other = NULL; (other = follower_next(follower, file->origin, other));)
		if (other != file && other->id < below && other->id > (last ? last->id : 0))
			last = other;
	return last;
}

/* Whether no file of the log is left from before the stop, although it may have been rotated since. */
static bool is_unanchored(const struct directory_scan *scan, const struct followed *file)
{
	size_t rotated = follower_count_since(scan, file->origin, 0);

	if (follower_is_rotated(file) || follower_other_generation(scan->follower, file, scan->last_id + 1))
		return false;
	if (file->id > scan->last_id)
		return rotated > 0 && follower_matches(scan->follower->known.item, scan->known, file->origin);
	return rotated == follower_count_since(scan, file->origin, file->position.modified + 1);
}

void follower_check_unread(const struct directory_scan *scan, struct followed *file)
{
	struct follower *follower = scan->follower;

	if (file->state != FOLLOWED_OPEN || file->position.offset > 0)
		return;
	if (file->archived > file->position.modified) {
		file->position.modified = file->archived;
		follower_store_offset(follower, file);
	} else if (follower->scans == 1 && (file->facts.modified > file->position.modified || file->id > scan->last_id)) {
		/* An empty log that was copied to an unknown place and truncated looks like one that has only grown. */
		const struct followed *last = follower_other_generation(follower, file, file->id);

		if (file->id <= scan->last_id && last && last->state == FOLLOWED_GONE && !last->is_finished &&
			last->facts.inode == 0)
			follower_notify(follower, FOLLOWER_UNVERIFIED, file->path);
		else if (is_unanchored(scan, file))
			follower_notify(follower, FOLLOWER_UNANCHORED, file->path);
	}
}
