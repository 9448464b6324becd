/* follower_scan.c - lists the directories, finds the known files by their inodes, and opens the new ones. */
#include <errno.h>
#include <stdlib.h>

#include "client/logfiles/follower_internal.h"
#include "client/logfiles/rotated_name.h"
#include "core/base/search.h"

#define LISTINGS_MAX 8 /* in one scan */

/* ---- the listing ---- */

/* A wildcard may also match the olddir. The file then belongs to a known log, not to one that never was there. */
static void prefer_known_log(const struct follower *follower, struct scanned_name *name)
{
	struct queue keys = follower_base_keys(name->origin);

	for (const struct followed *file = NULL; (file = follower_next_related(follower, &keys, file));)
		if (strcmp(rotated_name_base(file->origin), rotated_name_base(name->origin)) == 0 &&
			follower_wants(follower, file->origin))
			follower_set_name(&name->origin, file->origin);
	queue_fini(&keys);
}

static struct scanned_name classify(const struct follower *follower, struct listed_file listed)
{
	struct scanned_name name = {.listed = listed, .origin = follower_origin_of(follower, listed.path)};

	if (name.origin && rotated_name_is_in_archive(listed.path) && !follower_next(follower, name.origin, NULL))
		prefer_known_log(follower, &name);
	name.role = follower_wants(follower, listed.path) ? NAME_MATCHED : name.origin ? NAME_ROTATED : NAME_OTHER;
	if (name.origin && rotated_name_is_gzip(listed.path))
		name.role = NAME_ROTATED;
	return name;
}

static int compare_names(const void *a, const void *b)
{
	const struct scanned_name *one = a, *other = b;

	if (one->listed.facts.inode != other->listed.facts.inode)
		return one->listed.facts.inode < other->listed.facts.inode ? -1 : 1;
	return one->role != other->role ? (int)other->role - (int)one->role : strcmp(one->listed.path, other->listed.path);
}

static void free_name(struct scanned_name *name)
{
	memory_free(name->listed.real_path);
	memory_free(name->listed.path);
	memory_free(name->origin);
}

/* Reports a match that is not read because it has a rotated name of an excluded log. */
static void note_excluded(const struct directory_scan *scan, const char *path)
{
	enum path_match match = follower_match(scan->follower, path);
	struct follower_notice notice = {match == MATCH_DERIVED ? FOLLOWER_SKIPPED_BY_NAME : FOLLOWER_UNMATCHED, .path = path};

	if (match == MATCH_DERIVED || match == MATCH_AMBIGUOUS)
		follower_note_problem(scan->follower, scan->now, notice);
}

/* Empties `names`. Foreign files are left out here, so that no search for a generation can find them. */
static void add_names(struct directory_scan *scan, struct queue *names)
{
	scan->name = memory_grow(scan->name, &scan->capacity, scan->names + names->count + 1, sizeof *scan->name);
	while (queue_take(names, &scan->name[scan->names], sizeof *scan->name))
		if (follower_is_foreign(scan->follower, scan->name[scan->names++].listed.path)) {
			note_excluded(scan, scan->name[--scan->names].listed.path);
			free_name(&scan->name[scan->names]);
		}
	qsort(scan->name, scan->names, sizeof *scan->name, compare_names);
	follower_index_names(scan);
	queue_fini(names);
}

/* The inode of an open file cannot be reused, so its time of birth does not identify it. overlayfs changes that at copy-up. */
static void refresh_births(const struct directory_scan *scan)
{
	struct follower *follower = scan->follower;
	struct file_facts facts;

	for (struct followed *file = NULL; (file = follower_next(follower, NULL, file));)
		if (file->handle >= 0 && !follower_find_name(scan, &file->facts) &&
			follower->options.ops->describe(follower->options.files, file->handle, &facts) == 0)
			follower_set_birth(follower, file, facts.born);
}

static void list_names(struct directory_scan *scan)
{
	struct queue listing = {0}, names = {0};
	struct listed_file listed;

	follower_list(scan->follower, &listing);
	while (queue_take(&listing, &listed, sizeof listed))
		*(struct scanned_name *)queue_put(&names, sizeof *scan->name) = classify(scan->follower, listed);
	add_names(scan, &names);
	refresh_births(scan);
	follower_adopt_names(scan);
	follower_search(scan, &names);
	add_names(scan, &names);
	queue_fini(&listing);
}

static void free_names(struct directory_scan *scan)
{
	while (scan->names > 0)
		free_name(&scan->name[--scan->names]);
}

/* Of the rotated files; 0: none is gzipped, or has vanished during the listing. */
static uint64_t rotated_digest(const struct directory_scan *scan)
{
	uint64_t digest = 0;
	bool matters = false;

	for (const struct scanned_name *name = scan->name; name < scan->name + scan->names; name++) {
		if (!name->origin)
			continue;
		struct checksum sum = checksum_of(bytes_of_text(name->listed.path));
		digest += bytes_get_be64(sum.byte) * (2 * name->listed.facts.inode + 1);
		matters = matters || name->listed.error == ENOENT || rotated_name_is_gzip(name->listed.path);
	}
	return matters ? digest : 0;
}

/* A listing can miss a file that is being renamed. A later scan would take its archive for an old one. */
static void list_until_stable(struct directory_scan *scan)
{
	struct queue distant = {0};
	uint64_t digest = 0, before;
	int listings = 0;

	do {
		free_names(scan);
		list_names(scan);
		before = digest;
		digest = rotated_digest(scan);
	} while (digest != before && ++listings < LISTINGS_MAX);
	follower_search_distant(scan, &distant);
	add_names(scan, &distant);
}

struct scanned_name *follower_find_name(const struct directory_scan *scan, const struct file_facts *facts)
{
	size_t low = 0, high = scan->names;

	SEARCH_FIRST(low, high, middle, scan->name[middle].listed.facts.inode < facts->inode);
	for (; low < scan->names && scan->name[low].listed.facts.inode == facts->inode; low++)
		if (file_facts_match(facts, &scan->name[low].listed.facts))
			return &scan->name[low];
	return NULL;
}

/* A failure is left in name->listed.error, or makes the scan stale. */
static bool open_name(struct directory_scan *scan, struct scanned_name *name, int *handle)
{
	const struct follower_options *options = &scan->follower->options;
	struct file_facts facts;
	int error = options->ops->open(options->files, follower_real_path(&name->listed), handle);

	name->is_taken = true;
	if (error == 0) {
		error = options->ops->describe(options->files, *handle, &facts);
		if (error == 0 && file_facts_match(&name->listed.facts, &facts))
			return true;
		options->ops->close(options->files, *handle);
	}
	if (error == 0 || error == ENOENT)
		scan->is_stale = true;
	else
		name->listed.error = error;
	return false;
}

/* ---- known files ---- */

static void take_name(const struct directory_scan *scan, struct followed *file, struct scanned_name *name)
{
	enum name_role role = name ? name->role : NAME_NONE;

	if (role != file->role)
		file->changed_at = scan->now;
	file->role = role;
	if (!name)
		return;
	name->is_taken = true;
	file->listed_scan = scan->follower->scans;
	if (strcmp(file->path, name->listed.path) == 0)
		return;
	file->changed_at = scan->now;
	if (name->origin && strcmp(file->path, file->origin) == 0)
		file->rotation_scan = scan->follower->scans;
	if (role == NAME_OTHER)
		follower_note_move(scan->follower, file);
	follower_set_path(scan->follower, file, name->listed.path);
	if (role == NAME_ROTATED)
		follower_set_origin(scan->follower, file, name->origin);
	else if (role == NAME_MATCHED && !rotated_name_derives(file->path, file->origin))
		follower_set_origin(scan->follower, file, file->path);
	if (file->id != 0)
		follower_store_file(scan->follower, file);
}

static void match_known(const struct directory_scan *scan, struct followed *file)
{
	struct scanned_name *name = file->handle >= 0 ? follower_find_name(scan, &file->facts) : NULL;
	bool is_unchanged = name && name->listed.facts.modified == file->facts.modified &&
		name->listed.facts.size == file->facts.size;

	file->changed_at = msec_min(file->changed_at, scan->now);
	file->has_unread_copy = false;
	file->settled_time = is_unchanged ? file->facts.modified : 0;
	if (file->handle >= 0)
		take_name(scan, file, name);
}

/* Without content or a time of birth, only the unchanged time of a rotated file shows that its inode was not reused. */
static bool may_be_reused(const struct followed *file, const struct listed_file *listed)
{
	return file->position.offset == 0 && file->facts.born == 0 &&
		(listed->facts.modified != file->position.modified || strcmp(file->path, file->origin) == 0 ||
			!rotated_name_derives(listed->path, file->origin));
}

static void reopen(struct directory_scan *scan, struct followed *file)
{
	struct follower *follower = scan->follower;
	struct scanned_name *name = file->facts.inode != 0 ? follower_find_name(scan, &file->facts) : NULL;
	bool was_gone = file->state == FOLLOWED_GONE;
	int handle;

	if (!name || name->is_taken || (name->role == NAME_OTHER && !follower_wants(follower, file->origin)))
		return;
	if (rotated_name_is_compressed(name->listed.path))
		return;
	if (follower_is_separated(file) && name->role != NAME_MATCHED && strcmp(file->path, name->listed.path) == 0) {
		name->is_taken = true;
		return;
	}
	if (may_be_reused(file, &name->listed) && follower_newest_archive(scan, file->origin) >= file->position.modified) {
		file->facts.inode = 0;
		file->is_finished = true; /* no warning is due unless an archive takes over */
		return;
	}
	if (may_be_reused(file, &name->listed) && strcmp(file->origin, name->listed.path) != 0) {
		follower_close(follower, scan->now, file, FOLLOWED_DROPPED);
		return;
	}
	if (!open_name(scan, name, &handle))
		return;
	file->handle = handle;
	bool continues = follower_continues(follower, handle, &file->position);
	name->listed.error = follower->error;
	if (follower_check_error(follower, scan->now, file))
		return;
	if (!continues) {
		if (was_gone)
			file->facts.inode = 0;
		follower_close(follower, scan->now, file, was_gone ? FOLLOWED_GONE : FOLLOWED_TRUNCATED);
		follower_scan_by(follower, 0); /* the copy may be in another directory */
		name->is_taken = false;
		return;
	}
	file->state = FOLLOWED_OPEN;
	file->begun = file->position.modified;
	file->facts = name->listed.facts;
	bool has_kept_name = strcmp(file->path, name->listed.path) == 0;
	take_name(scan, file, name);
	if (was_gone)
		follower_store_file(follower, file);
	if (has_kept_name)
		follower_check_reopened(follower, scan->now, file);
}

/* ---- other names ---- */

/* Whether the content of a sought file may be under this name. */
static bool may_hold(const struct scanned_name *name, const struct followed *file)
{
	const char *path = name->listed.path;

	if (!follower_is_sought(file))
		return false;
	if (name->listed.is_directory)
		return strncmp(file->path, path, strlen(path)) == 0;
	return strcmp(path, file->path) == 0 || rotated_name_derives(path, file->origin);
}

static bool may_hold_wanted(const struct follower *follower, const struct scanned_name *name)
{
	struct queue keys = follower_related_keys(name->listed.path);
	const struct followed *file = follower_next_related(follower, &keys, NULL);

	while (file && !(may_hold(name, file) && follower_wants(follower, file->origin)))
		file = follower_next_related(follower, &keys, file);
	queue_fini(&keys);
	return file != NULL;
}

static bool has_archive(const struct directory_scan *scan, const struct listed_file *file)
{
	size_t size = strlen(file->path);

	for (const struct scanned_name *name = NULL; (name = follower_next_name(scan, file->path, name));) {
		const struct listed_file *other = &name->listed;

		if (strncmp(other->path, file->path, size) == 0 && strrchr(other->path, '.') == other->path + size &&
			rotated_name_is_compressed(other->path) && other->facts.modified < file->facts.modified)
			return true;
	}
	return false;
}

uint64_t follower_newest_archive(const struct directory_scan *scan, const char *log)
{
	uint64_t newest = 0;

	for (const struct scanned_name *name = NULL; (name = follower_next_rotated(scan, log, name));)
		if (name->listed.facts.modified > newest && rotated_name_is_compressed(name->listed.path))
			newest = name->listed.facts.modified;
	return newest;
}

/* A pattern may match app.log.1 while app.log is absent. */
static bool extends_known_log(const struct follower *follower, const struct scanned_name *name)
{
	return name->role == NAME_MATCHED && name->origin &&
		strncmp(name->listed.path, name->origin, strlen(name->origin)) == 0 &&
		follower_next(follower, name->origin, NULL);
}

static void open_new(struct directory_scan *scan, struct scanned_name *name)
{
	struct follower *follower = scan->follower;
	enum followed_packing packing = PACKING_NONE;
	bool is_needed = name->role >= NAME_ROTATED;
	int handle;

	if (rotated_name_is_compressed(name->listed.path)) {
		packing = rotated_name_is_gzip(name->listed.path) ? follower_judge_archive(scan, name) : PACKING_NONE;
		if (packing == PACKING_NONE)
			return;
		is_needed = true;
	}
	if ((!is_needed && !may_hold_wanted(follower, name)) || !open_name(scan, name, &handle))
		return;
	if (packing != PACKING_NONE && follower->options.ops->unpack(follower->options.files, handle) != 0) {
		follower->options.ops->close(follower->options.files, handle);
		name->is_taken = false;
		return;
	}
	bool is_rotated = name->role == NAME_ROTATED || packing == PACKING_NEW || extends_known_log(follower, name);
	struct followed *file = follower_add(follower);
	file->packing = packing;
	file->scanned_time = name->listed.facts.modified;
	file->handle = handle;
	file->facts = name->listed.facts;
	file->role = name->role;
	file->listed_scan = follower->scans;
	file->archived = name->role == NAME_MATCHED ? follower_newest_archive(scan, name->listed.path) : 0;
	file->has_archive = follower->scans > 1 && name->origin && has_archive(scan, &name->listed);
	file->changed_at = scan->now;
	follower_set_path(follower, file, name->listed.path);
	follower_set_origin(follower, file, is_rotated ? name->origin : name->listed.path);
}

static void note_unread(const struct directory_scan *scan, const struct scanned_name *name)
{
	if (scan->follower->scans == 1 && name->role == NAME_OTHER)
		follower_check_unanchored(scan, &name->listed);
	if (name->role == NAME_OTHER)
		note_excluded(scan, name->listed.path);
	if (name->role == NAME_ROTATED && !scan->is_stale &&
		!follower_matches(scan->follower->known.item, scan->known, name->origin))
		follower_check_respelled(scan, &name->listed);
	if (name->evidence == EVIDENCE_WEAK) {
		follower_check_unproven(scan, name);
	} else if (!rotated_name_is_compressed(name->listed.path)) {
		if (name->role == NAME_OTHER && !name->is_taken && follower_find_name(scan, &name->listed.facts) == name)
			follower_check_unmatched(scan, &name->listed);
	} else if (rotated_name_is_gzip(name->listed.path) &&
		(scan->is_stale || name->listed.error == ENOENT ||
			(name->listed.error == 0 &&
				(name->is_taken || follower_find_name(scan, &name->listed.facts) != name)))) {
		return;
	} else if (name->role == NAME_MATCHED) {
		follower_note_problem(scan->follower, scan->now,
			(struct follower_notice){FOLLOWER_COMPRESSED, .path = follower_real_path(&name->listed)});
		if (name->origin)
			follower_check_archive(scan, &name->listed, name->origin);
	} else if (name->origin) {
		follower_check_archive(scan, &name->listed, name->origin);
	}
}

/* The search for a file continues while it may be behind an error. */
static void note_unreadable(const struct directory_scan *scan, const struct scanned_name *name)
{
	struct follower *follower = scan->follower;

	if (name->role == NAME_OTHER && !name->is_taken && !name->listed.is_directory)
		return;
	follower_note_problem(follower, scan->now,
		(struct follower_notice){FOLLOWER_UNREADABLE, follower_real_path(&name->listed), .error = name->listed.error});
	struct queue keys = follower_related_keys(name->listed.path);
	for (struct followed *file = NULL; (file = name->listed.is_directory ? follower_next(follower, NULL, file)
									     : follower_next_related(follower, &keys, file));)
		if (may_hold(name, file))
			file->changed_at = MSEC_NEVER;
	queue_fini(&keys);
}

static void check_pattern(const struct directory_scan *scan, const char *pattern)
{
	bool has_match = false, is_hidden = false;

	for (size_t i = 0; i < scan->names && !has_match; i++) {
		const struct listed_file *listed = &scan->name[i].listed;

		has_match = scan->name[i].role == NAME_MATCHED && follower_matches(&pattern, 1, listed->path);
		is_hidden = is_hidden || (listed->is_directory && strncmp(pattern, listed->path, strlen(listed->path)) == 0);
	}
	if (!has_match && is_hidden)
		return;
	if (!has_match)
		follower_note_problem(scan->follower, scan->now, (struct follower_notice){FOLLOWER_NO_MATCH, .path = pattern});
	follower_store_pattern(scan->follower, pattern);
}

/* The next scan would take a file that was opened only for comparison as a generation. */
static void drop_candidates(const struct directory_scan *scan)
{
	for (size_t i = 0; i < scan->follower->files; i++)
		if (scan->follower->file[i]->state == FOLLOWED_NEW && scan->follower->file[i]->role == NAME_OTHER)
			follower_close(scan->follower, scan->now, scan->follower->file[i], FOLLOWED_DROPPED);
}

size_t follower_scan(struct follower *follower, msec now)
{
	struct directory_scan scan = {.follower = follower,
		.now = now,
		.last_id = follower->last_id,
		.known = follower->known.count};

	list_until_stable(&scan);
	for (size_t i = 0; i < follower->files; i++)
		match_known(&scan, follower->file[i]);
	for (size_t i = follower->files; i-- > 0;)
		if (follower->file[i]->state == FOLLOWED_MISSING || follower->file[i]->state == FOLLOWED_GONE)
			reopen(&scan, follower->file[i]);
	follower_adopt_olddirs(&scan);
	scan.newest_known = follower_newest_known(&scan);
	for (struct scanned_name *name = scan.name; name < scan.name + scan.names; name++) {
		if (!name->is_taken && name->listed.error == 0 && follower_find_name(&scan, &name->listed.facts) == name)
			open_new(&scan, name);
		if (name->listed.error != 0)
			note_unreadable(&scan, name);
	}
	if (scan.is_stale) {
		drop_candidates(&scan);
		follower_scan_by(follower, 0);
	} else {
		follower_place_new(&scan);
		for (size_t i = 0; i < follower->files; i++)
			follower_check_gap(&scan, follower->file[i]);
		follower_retire_old(follower, now);
		for (size_t i = 0; i < follower->options.patterns; i++)
			check_pattern(&scan, follower->options.pattern[i]);
	}
	scan.newest_known = follower_newest_known(&scan);
	scan.reviewed = follower_list_reviewed(follower);
	for (size_t i = 0; i < scan.names; i++)
		if (i == 0 || strcmp(scan.name[i].listed.path, scan.name[i - 1].listed.path) != 0)
			note_unread(&scan, &scan.name[i]);
	for (size_t i = 0; i < follower->files; i++) {
		follower_check_unread(&scan, follower->file[i]);
		if (!scan.is_stale && follower->file[i]->id != 0)
			follower->file[i]->scanned_time = follower->file[i]->position.modified;
	}
	size_t names = scan.names;
	free_names(&scan);
	memory_free(scan.name);
	queue_fini(&scan.reviewed);
	return names;
}
