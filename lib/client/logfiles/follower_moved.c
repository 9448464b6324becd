/*
 * follower_moved.c - finds the generations of a log that are not beside it, or that do not have its name.
 *
 * A file that left the log's name shows where the later generations go: logrotate's olddir, or the next targets of a link.
 * Its stored path keeps that knowledge across restarts. A file that is not listed is located by its descriptor, or is sought
 * by its inode and content in the neighbouring directories. Those may belong to other programs, so a file that only has a
 * fitting name and time is reported, and not read.
 */
#include <strings.h>

#include "core/base/minmax.h"
#include "client/logfiles/follower_internal.h"
#include "client/logfiles/rotated_name.h"

#define KEYS_PER_STRAY 4

/* The listed names with the role NAME_OTHER, and the examples that they were compared with. */
struct adoption {
	const struct directory_scan *scan;
	struct slot_index strays; /* by their olddir, and by the names that they derive from; empty until the first example */
	struct text_set ways; /* the directories of an example's origin and of its path */
	struct queue oldest; /* uint64_t for each way: the least time of its examples */
};

/* What classify_found needs to know of all files. */
struct search_context {
	const struct directory_scan *scan;
	uint64_t newest; /* the latest time of a position */
	struct slot_index unread; /* the listed logs without a position, by their file name */
};

/* Returns `name` in the directory of `path`. The caller frees it. */
static char *beside(const char *path, const char *name)
{
	struct buffer out = {0};

	buffer_append(&out, bytes_of(path, (size_t)(rotated_name_base(path) - path)));
	buffer_append(&out, bytes_of(name, strlen(name) + 1));
	return (char *)out.data;
}

char *follower_parent_directory(const char *path)
{
	char *parent = beside(path, ""), *slash = *parent ? memrchr(parent, '/', strlen(parent) - 1) : NULL;

	if (slash)
		slash[1] = '\0';
	return parent;
}

static bool is_in_olddir(const struct followed *file)
{
	return !rotated_name_shares_directory(file->path, file->origin) && rotated_name_derives(file->path, file->origin);
}

/* As old/app.log.1 for app.log. The whole name counts, because a subdirectory such as history-api may be another program's. */
static bool is_in_own_archive(const char *log, const char *path)
{
	static const char *const names[] = {"old/", "oldlogs/", "archive/", "archives/", "archived/", "backup/", "backups/",
		"bak/", "history/", "rotated/"};
	size_t directory = (size_t)(rotated_name_base(log) - log);

	if (strncmp(path, log, directory) != 0)
		return false;
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (strncasecmp(path + directory, names[i], strlen(names[i])) == 0)
			return true;
	return false;
}

/* An archive is born after its content. */
static uint64_t creation_time(const struct file_facts *facts)
{
	return facts->born != 0 ? u64_min(facts->born, facts->modified) : facts->modified;
}

/* ---- known places ---- */

/* It reaches the directory of `path`, and matches no file. */
static char *directory_pattern(const char *path)
{
	struct buffer out = {0};

	for (const char *end = rotated_name_base(path); path < end; path++) {
		if (strchr("*?[\\", *path))
			buffer_append(&out, bytes_of_text("\\"));
		buffer_append(&out, bytes_of(path, 1));
	}
	buffer_append(&out, bytes_of("", 1));
	return (char *)out.data;
}

void follower_list(const struct follower *follower, struct queue *out)
{
	const struct follower_options *options = &follower->options;
	struct text_set patterns = {0};

	for (size_t i = 0; i < options->patterns; i++)
		text_set_add(&patterns, memory_copy_text(options->pattern[i]));
	for (const struct followed *file = NULL; (file = follower_next(follower, NULL, file));)
		if (file->path[0] == '/' && is_in_olddir(file) && follower_wants(follower, file->origin))
			text_set_add(&patterns, directory_pattern(file->path));
	options->ops->list(options->files, (const char *const *)patterns.text, patterns.count, out);
	text_set_fini(&patterns);
}

/* The log in the directory of `neighbour` of which `path` has a rotated name, or NULL. The caller frees it. */
static char *origin_beside(const struct follower *follower, const char *neighbour, const char *path)
{
	char *moved_back = beside(neighbour, rotated_name_base(path)), *origin = follower_origin_of(follower, moved_back);

	memory_free(moved_back);
	return origin;
}

bool follower_lies_between(const struct directory_scan *scan, const struct followed *moved, const struct file_facts *facts)
{
	const struct file_facts *live = follower_facts_at(scan, moved->origin);

	return live && creation_time(facts) >= u64_min(moved->facts.born, moved->facts.modified) &&
		creation_time(facts) <= creation_time(live);
}

/* The log that the file belongs to, if it took the same way as `moved` after it. The caller frees the result. */
static char *origin_by_example(const struct directory_scan *scan, const struct followed *moved, const struct listed_file *file)
{
	const struct file_facts *facts = &file->facts;

	if (!is_in_olddir(moved)) {
		/* web2.log.1 does not follow web1.log.1. */
		bool is_next = creation_time(facts) >= moved->position.modified &&
			rotated_name_derives(file->path, moved->origin) == rotated_name_derives(moved->path, moved->origin) &&
			rotated_name_differs_in_digits(file->path, moved->path) && follower_lies_between(scan, moved, facts);

		return is_next ? memory_copy_text(moved->origin) : NULL;
	}
	bool is_newer = facts->modified >= moved->position.modified;
	if (rotated_name_derives(file->path, moved->origin))
		return is_newer || (moved->facts.born != 0 && facts->born >= moved->facts.born)
			? origin_beside(scan->follower, moved->origin, file->path)
			: NULL;
	/* An olddir may also hold the logs of other directories. */
	char *origin = is_newer ? origin_beside(scan->follower, moved->origin, file->path) : NULL;
	if (origin && (follower_facts_at(scan, origin) || is_in_own_archive(origin, file->path)))
		return origin;
	memory_free(origin);
	return NULL;
}

static uint64_t olddir_key(const char *path)
{
	return slot_index_key(rotated_name_olddir_prefix(path));
}

static void index_strays(struct adoption *adoption)
{
	const struct directory_scan *scan = adoption->scan;
	size_t count = 0;

	for (size_t i = 0; i < scan->names; i++)
		count += scan->name[i].role == NAME_OTHER;
	slot_index_reset(&adoption->strays, KEYS_PER_STRAY * count);
	for (size_t i = 0; i < scan->names; i++) {
		const char *path = scan->name[i].listed.path;

		if (scan->name[i].role != NAME_OTHER)
			continue;
		slot_index_add(&adoption->strays, olddir_key(path), i);
		follower_index_sources(&adoption->strays, olddir_key(path), path, i);
	}
}

/* Whether no earlier example took the same way, and was at least as old. */
static bool shows_new_way(struct adoption *adoption, const struct followed *moved)
{
	char *directory = beside(moved->path, ""), *way = beside(moved->origin, directory);
	size_t known = text_set_find(&adoption->ways, way);

	memory_free(directory);
	if (text_set_add(&adoption->ways, way)) {
		*(uint64_t *)queue_put(&adoption->oldest, sizeof(uint64_t)) = moved->position.modified;
		return true;
	}
	uint64_t *oldest = (uint64_t *)adoption->oldest.item + known;
	bool is_older = moved->position.modified < *oldest;

	*oldest = u64_min(*oldest, moved->position.modified);
	return is_older;
}

/* An example applies to the rotated forms of its own log. To other names, it applies only if it has no such form itself, or if
 * it is in an olddir. In the latter case, only its way and its time matter. */
static void adopt_beside(struct adoption *adoption, const struct followed *moved)
{
	const struct directory_scan *scan = adoption->scan;

	if (strcmp(moved->path, moved->origin) == 0 || !follower_wants(scan->follower, moved->origin))
		return;
	if (adoption->strays.buckets == 0)
		index_strays(adoption);
	bool applies_to_all = is_in_olddir(moved) ? shows_new_way(adoption, moved)
						  : !rotated_name_derives(moved->path, moved->origin);
	uint64_t key = olddir_key(moved->path) + (applies_to_all ? 0 : slot_index_text_key(rotated_name_base(moved->origin)));

	for (size_t i = 0; (i = slot_index_next(&adoption->strays, key, i)) != SIZE_MAX; i++) {
		struct scanned_name *name = &scan->name[i];

		if (name->role != NAME_OTHER || !rotated_name_shares_olddir(name->listed.path, moved->path))
			continue;
		char *origin = origin_by_example(scan, moved, &name->listed);
		if (origin) {
			memory_free(name->origin);
			name->origin = origin;
			name->role = NAME_ROTATED;
			follower_index_name(scan, name);
		}
	}
}

static void end_adoption(struct adoption *adoption)
{
	slot_index_fini(&adoption->strays);
	text_set_fini(&adoption->ways);
	queue_fini(&adoption->oldest);
}

void follower_adopt_names(struct directory_scan *scan)
{
	struct adoption adoption = {.scan = scan};

	for (size_t i = 0; i < scan->follower->files; i++)
		adopt_beside(&adoption, scan->follower->file[i]);
	end_adoption(&adoption);
}

/* By the next scan, a generation may be compressed, and would then look older than the positions. */
void follower_adopt_olddirs(const struct directory_scan *scan)
{
	const struct follower *follower = scan->follower;
	struct adoption adoption = {.scan = scan};

	for (size_t i = 0; i < follower->files; i++)
		if (follower->file[i]->review_scan > follower->scans && is_in_olddir(follower->file[i]))
			adopt_beside(&adoption, follower->file[i]);
	end_adoption(&adoption);
	for (struct followed *file = NULL; (file = follower_next(follower, NULL, file));) {
		const struct scanned_name *name = file->role == NAME_OTHER ? follower_find_name(scan, &file->facts) : NULL;

		if (name && name->role == NAME_ROTATED && file->state <= FOLLOWED_COPY) {
			file->role = NAME_ROTATED;
			follower_set_origin(scan->follower, file, name->origin);
		}
	}
}

/* ---- unknown places ---- */

static bool is_intact(struct follower *follower, const struct followed *file, const char *path)
{
	if (file->handle < 0)
		return follower_path_continues(follower, path, &file->position);
	bool continues = follower_continues(follower, file->handle, &file->position);
	follower->error = 0; /* the scan reports it */
	return continues;
}

static bool is_lost(const struct directory_scan *scan, const struct followed *file)
{
	if ((file->is_finished && !follower_is_in_transit(file)) || !follower_wants(scan->follower, file->origin))
		return false;
	if (file->state != FOLLOWED_MISSING && file->state != FOLLOWED_OPEN)
		return file->state == FOLLOWED_TRUNCATED;
	const struct scanned_name *name = follower_find_name(scan, &file->facts);
	if (!name)
		return true;
	/* The copies must be listed by the scan that finds the truncation; afterwards they look older than the log. */
	return file->position.offset > 0 && (file->handle < 0 || name->listed.facts.modified != file->position.modified) &&
		!is_intact(scan->follower, file, follower_real_path(&name->listed));
}

/* Of a log whose way of rotation is still unknown. */
static bool was_written_unread(const struct directory_scan *scan, const struct followed *file)
{
	const struct follower *follower = scan->follower;
	const struct scanned_name *name = file->id != 0 && file->position.offset == 0 ? follower_find_name(scan, &file->facts)
										      : NULL;

	if (!name || name->role != NAME_MATCHED ||
		name->listed.facts.modified <= u64_max(file->facts.modified, file->position.modified))
		return false;
	for (const struct followed *other = NULL; (other = follower_next(follower, file->origin, other));)
		if (strcmp(other->path, file->origin) != 0)
			return false;
	return true;
}

/* A log that was empty, or had only a header, can be copied and truncated without a trace. So a newer file nearby
 * may be a generation, unless the log has a position and is known to rotate in its own directory. */
static bool is_unseen_generation(const struct search_context *search, const char *origin, const struct listed_file *found)
{
	const struct follower *follower = search->scan->follower;
	bool has_position = false, rotates_in_place = false;
	uint64_t of_log = 0;

	for (const struct followed *file = NULL; (file = follower_next(follower, origin, file));) {
		if (strcmp(file->path, origin) == 0)
			has_position |= file->state != FOLLOWED_GONE && file->position.offset > 0;
		else
			rotates_in_place |= !is_in_olddir(file);
		of_log = u64_max(of_log, follower_covered_until(file, file->position.modified));
	}
	return (!has_position || !rotates_in_place || is_in_own_archive(origin, found->path)) &&
		found->facts.modified > (of_log != 0 ? of_log : search->newest) &&
		follower_matches(follower->known.item, follower->known.count, origin);
}

bool follower_is_positioned(const struct follower *follower, const struct file_facts *facts)
{
	for (const struct followed *file = NULL; (file = follower_next_by_number(follower, facts->inode, file));)
		if (file_facts_match(&file->facts, facts) && file->position.offset > 0)
			return true;
	return false;
}

static bool is_unseen_log(const struct directory_scan *scan, const char *pattern)
{
	return pattern[strcspn(pattern, "*?[\\")] == '\0' && !follower_next(scan->follower, pattern, NULL) &&
		!follower_facts_at(scan, pattern);
}

static bool is_sibling(const char *log, const char *parent)
{
	char *above = follower_parent_directory(log);
	bool is_same = strcmp(above, parent) == 0;

	memory_free(above);
	return is_same;
}

/* A sibling directory may be that of another program. So the log must be unread, and be the newer file. It may be absent only
 * if a pattern names it, and the directory has the name of an archive. */
static const char *unread_log_of(const struct search_context *search, const char *parent, const struct listed_file *file)
{
	const struct directory_scan *scan = search->scan;
	const struct follower_options *options = &scan->follower->options;

	for (const char *const *log = options->pattern; log < options->pattern + options->patterns; log++)
		if (rotated_name_derives(file->path, *log) && rotated_name_is_in_archive(file->path) &&
			is_unseen_log(scan, *log) && is_sibling(*log, parent))
			return *log;
	struct queue keys = follower_related_keys(file->path);
	const char *found = NULL;

	for (size_t i = 0; !found && (i = slot_index_next_of(&search->unread, &keys, i)) != SIZE_MAX; i++) {
		const struct listed_file *log = &scan->name[i].listed;

		if (rotated_name_derives(file->path, log->path) && log->facts.modified >= file->facts.modified &&
			is_sibling(log->path, parent))
			found = log->path;
	}
	queue_fini(&keys);
	return found;
}

/* The log was renamed in its own directory. A later generation must have lived while no other file had the log's name. */
static bool fits_lifetime(const struct directory_scan *scan, const char *log, const struct file_facts *facts)
{
	const struct file_facts *live = follower_facts_at(scan, log);

	if (!live || facts->owner != live->owner || facts->born >= live->born || facts->modified > live->born)
		return false;
	for (const struct scanned_name *name = NULL; (name = follower_next_rotated(scan, log, name));)
		if (name->listed.facts.changed > facts->born)
			return false;
	return true;
}

/* Whether the file could hold lines that no position accounts for. A position that has left the log's directory is sought by
 * inode and content, and then shows where the later files are. */
static bool may_be_generation(const struct directory_scan *scan, const char *log, const struct listed_file *found)
{
	struct follower *follower = scan->follower;

	for (const struct followed *file = NULL; (file = follower_next(follower, log, file));) {
		if (strcmp(file->path, log) != 0 || file->state == FOLLOWED_GONE || file->position.offset == 0)
			continue;
		const struct scanned_name *name = follower_find_name(scan, &file->facts);

		if (name && name->origin && strcmp(name->origin, log) == 0)
			return fits_lifetime(scan, log, &found->facts);
		return name && is_intact(follower, file, log) &&
			follower_path_continues(follower, found->path, &file->position);
	}
	return true;
}

/* A wildcard alone does not make tomcat/catalina.2027-01-01.log a generation of catalina.log in the directory above. */
static bool may_have_existed(const struct directory_scan *scan, const char *log, const char *path)
{
	const struct follower_options *options = &scan->follower->options;
	bool is_named = false;

	for (size_t i = 0; i < options->patterns; i++)
		is_named |= strcmp(rotated_name_base(options->pattern[i]), rotated_name_base(log)) == 0;
	return is_named || rotated_name_is_in_archive(path) || follower_next(scan->follower, log, NULL) ||
		follower_facts_at(scan, log);
}

/* Returns the first lost file whose content the found one may have, or NULL. */
static const struct followed *find_lost(const struct directory_scan *scan, const struct listed_file *found)
{
	struct queue keys = follower_related_keys(found->path);
	const struct followed *file = NULL;

	while ((file = follower_next_related(scan->follower, &keys, file))) {
		bool may_be_short_copy = found->facts.size < file->position.offset &&
			(file->state == FOLLOWED_TRUNCATED || follower_find_name(scan, &file->facts));

		if ((found->facts.modified >= file->position.modified || may_be_short_copy) &&
			rotated_name_derives(found->path, file->origin) && is_lost(scan, file))
			break;
	}
	queue_fini(&keys);
	return file;
}

/* NAME_NONE: the file is of no interest. NAME_OTHER: it counts only if its inode or content is that of a lost file. */
static struct scanned_name classify_found(const struct search_context *search, struct listed_file listed)
{
	const struct directory_scan *scan = search->scan;
	const struct follower *follower = scan->follower;
	char *parent = follower_parent_directory(listed.path), *origin = origin_beside(follower, parent, listed.path);
	const char *sibling = origin || follower_excludes_path(&follower->options, listed.path)
		? NULL
		: unread_log_of(search, parent, &listed);

	origin = sibling ? memory_copy_text(sibling) : origin;
	memory_free(parent);
	if (origin && may_have_existed(scan, origin, listed.path) && is_unseen_generation(search, origin, &listed)) {
		if (is_in_own_archive(origin, listed.path))
			return (struct scanned_name){listed, NAME_ROTATED, .origin = origin};
		if (may_be_generation(scan, origin, &listed))
			return (struct scanned_name){listed, NAME_OTHER, origin, .evidence = EVIDENCE_WEAK};
	}
	memory_free(origin);
	const struct followed *lost = find_lost(scan, &listed);

	return lost ? (struct scanned_name){listed, NAME_OTHER, .origin = memory_copy_text(lost->origin)}
		    : (struct scanned_name){.listed = listed};
}

/* Empties `found`, and appends the names of interest to `out`. */
static void classify_all(const struct directory_scan *scan, struct queue *found, struct queue *out)
{
	struct search_context search = {.scan = scan};
	struct listed_file listed;

	for (const struct followed *file = NULL; (file = follower_next(scan->follower, NULL, file));)
		search.newest = u64_max(search.newest, file->position.modified);
	slot_index_reset(&search.unread, scan->names);
	for (size_t i = 0; i < scan->names; i++)
		if (scan->name[i].role == NAME_MATCHED && !follower_is_positioned(scan->follower, &scan->name[i].listed.facts))
			slot_index_add(&search.unread, slot_index_text_key(rotated_name_base(scan->name[i].listed.path)), i);
	while (queue_take(found, &listed, sizeof listed)) {
		struct scanned_name name = {.role = NAME_NONE};

		if (listed.error == 0 && !follower_find_name(scan, &listed.facts))
			name = classify_found(&search, listed);
		if (name.role != NAME_NONE)
			*(struct scanned_name *)queue_put(out, sizeof name) = name;
		else
			memory_free(listed.path);
	}
	slot_index_fini(&search.unread);
}

void follower_search(const struct directory_scan *scan, struct queue *out)
{
	const struct follower *follower = scan->follower;
	const struct follower_options *options = &follower->options;
	bool is_restart = (follower->scans == 1 || follower->was_paused) && follower->known.count > 0;
	struct text_set directories = {0};
	struct queue found = {0};

	for (size_t i = 0; is_restart && i < options->patterns; i++) {
		text_set_add(&directories, beside(options->pattern[i], ""));
		if (is_unseen_log(scan, options->pattern[i]))
			text_set_add(&directories, follower_parent_directory(options->pattern[i]));
	}
	for (const struct scanned_name *name = scan->name; follower->known.count > 0 && name < scan->name + scan->names;
		name++) {
		if (name->role != NAME_MATCHED ||
			(!is_restart &&
				(name->origin || rotated_name_is_compressed(name->listed.path) ||
					follower_next(follower, name->listed.path, NULL))))
			continue;
		text_set_add(&directories, beside(name->listed.path, "")); /* a new log may have been rotated already */
		if (!follower_is_positioned(follower, &name->listed.facts))
			text_set_add(&directories, follower_parent_directory(name->listed.path));
	}
	for (const struct followed *file = NULL; (file = follower_next(follower, NULL, file));) {
		bool is_missing = is_lost(scan, file);

		if (is_missing && file->handle >= 0)
			options->ops->list_around(options->files, file->handle, &found);
		if (is_missing || was_written_unread(scan, file)) {
			text_set_add(&directories, beside(file->origin, ""));
			text_set_add(&directories, follower_parent_directory(file->origin));
		}
	}
	for (size_t i = 0; i < directories.count; i++)
		options->ops->search(options->files, directories.text[i], SEARCH_CHILDREN, NULL, &found);
	if (found.count > 0)
		classify_all(scan, &found, out);
	text_set_fini(&directories);
	queue_fini(&found);
}
