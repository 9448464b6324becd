/*
 * follower_distant.c - searches a whole directory tree for generations that were moved during a stop.
 *
 * The tree may have the logs of other programs, so a name is not enough. A file counts if it has the inode or the content of
 * a sought one. A possible copy of an unread log is only reported, and so is a file that lived from a known rotation until
 * the present log was created.
 */
#include "client/logfiles/follower_internal.h"
#include "client/logfiles/rotated_name.h"

#define KEYS_PER_FOUND 4

size_t follower_count_since(const struct directory_scan *scan, const char *log, uint64_t time)
{
	size_t count = 0;

	for (const struct scanned_name *name = NULL; (name = follower_next_rotated(scan, log, name));)
		count += name->listed.facts.modified >= time;
	return count;
}

/* Whether the file is missing, has changed unread, or was renamed some time before its only known successor was created. */
static bool needs_search(const struct directory_scan *scan, const struct followed *file)
{
	if (file->state != FOLLOWED_MISSING || file->is_finished || !follower_wants(scan->follower, file->origin))
		return false;
	const struct scanned_name *name = follower_find_name(scan, &file->facts);
	if (!name)
		return follower_count_since(scan, file->origin, file->position.modified) == 0 &&
			!follower_path_continues(scan->follower, file->path, &file->position);
	if (!name->origin && file->position.offset == 0 && name->listed.facts.modified > file->position.modified)
		return follower_count_since(scan, file->origin, file->position.modified + 1) == 0;
	const struct file_facts *live = name->origin ? follower_facts_at(scan, file->origin) : NULL;
	return live && live->born > name->listed.facts.changed &&
		follower_count_since(scan, file->origin, name->listed.facts.modified) == 1;
}

static enum name_role role_for(const struct directory_scan *scan, const struct followed *file, const struct listed_file *found,
	enum origin_evidence *evidence)
{
	const struct file_facts *facts = &found->facts;

	if (file_facts_match(&file->facts, facts))
		return NAME_OTHER;
	if (!rotated_name_derives(found->path, file->origin) || facts->modified < file->position.modified)
		return NAME_NONE;
	const struct scanned_name *renamed = follower_find_name(scan, &file->facts);
	const struct file_facts *live = follower_facts_at(scan, file->origin);
	if (!renamed)
		return file->position.offset >= FOLLOWER_SAMPLE ? NAME_OTHER : NAME_NONE;
	if (!renamed->origin && facts->modified > follower_covered_until(file, file->position.modified) &&
		facts->modified <= renamed->listed.facts.modified &&
		!follower_excludes_path(&scan->follower->options, found->path)) {
		*evidence = EVIDENCE_WEAK;
		return NAME_OTHER;
	}
	bool lies_between = live && facts->owner == live->owner && facts->born >= renamed->listed.facts.changed &&
		facts->changed <= live->born && live->born - facts->changed < FOLLOWER_CREATE_WITHIN;
	if (!lies_between)
		return NAME_NONE;
	*evidence = EVIDENCE_WEAK;
	return NAME_OTHER;
}

/* If the log has moved without a new name, as to DATE/app.log or with its directory, later generations may have done so too.
 * Outside that directory and its renamed forms, they cannot be told from the logs of another program. */
static enum name_role role_for_same_name(const struct directory_scan *scan, const struct followed *file,
	const struct listed_file *moved, struct scanned_name *name)
{
	const struct listed_file *found = &name->listed;
	const struct file_facts *live = follower_facts_at(scan, file->origin), *facts = &found->facts;
	const char *base = rotated_name_base(file->origin);
	size_t directory = (size_t)(base - file->origin) - 1;
	uint64_t created = facts->born != 0 ? facts->born : facts->modified;

	if (strcmp(rotated_name_base(moved->path), base) != 0 || strcmp(rotated_name_base(found->path), base) != 0 ||
		created < file->position.modified || (live && !follower_lies_between(scan, file, facts)) ||
		follower_excludes_path(&scan->follower->options, found->path))
		return NAME_NONE;
	bool is_near = strncmp(found->path, file->origin, directory) == 0 && strchr("/.-_", found->path[directory]);
	if (is_near && facts->owner == moved->facts.owner && rotated_name_differs_in_digits(found->path, moved->path))
		return NAME_ROTATED;
	name->evidence = EVIDENCE_WEAK;
	return NAME_OTHER;
}

/* Indexes the files that are not in the listing by inode, by name, and by the names that they derive from. */
static struct slot_index index_found(const struct directory_scan *scan, const struct queue *found)
{
	const struct listed_file *listed = found->item;
	struct slot_index index = {0};

	slot_index_reset(&index, KEYS_PER_FOUND * found->count);
	for (size_t i = 0; i < found->count; i++) {
		if (listed[i].error != 0 || follower_find_name(scan, &listed[i].facts))
			continue;
		slot_index_add(&index, slot_index_number_key(listed[i].facts.inode), i);
		slot_index_add(&index, slot_index_text_key(rotated_name_base(listed[i].path)), i);
		follower_index_sources(&index, 0, listed[i].path, i);
	}
	return index;
}

/* Appends the files of one log to `out`. If several logs claim a file, follower_find_name prefers the best role. */
static void claim(const struct directory_scan *scan, const struct followed *file, const struct listed_file *listed,
	const struct slot_index *index, struct queue *out)
{
	struct queue keys = follower_base_keys(file->origin);
	const struct listed_file *moved = NULL;

	*(uint64_t *)queue_put(&keys, sizeof(uint64_t)) = slot_index_number_key(file->facts.inode);
	for (size_t i = 0; !follower_find_name(scan, &file->facts) && (i = slot_index_next_of(index, &keys, i)) != SIZE_MAX;
		i++)
		if (file_facts_match(&file->facts, &listed[i].facts))
			moved = &listed[i];
	for (size_t i = 0; (i = slot_index_next_of(index, &keys, i)) != SIZE_MAX; i++) {
		struct scanned_name name = {.listed = listed[i]};

		name.role = role_for(scan, file, &listed[i], &name.evidence);
		if (name.role == NAME_NONE && moved && !follower_is_positioned(scan->follower, &listed[i].facts))
			name.role = role_for_same_name(scan, file, moved, &name);
		if (name.role == NAME_NONE)
			continue;
		name.listed.path = memory_copy_text(listed[i].path);
		name.origin = memory_copy_text(file->origin);
		*(struct scanned_name *)queue_put(out, sizeof name) = name;
	}
	queue_fini(&keys);
}

void follower_search_distant(const struct directory_scan *scan, struct queue *out)
{
	const struct follower *follower = scan->follower;
	struct queue sought = {0}, found = {0};
	struct text_set trees = {0};
	struct listed_file listed;

	for (const struct followed *file = NULL; follower->scans == 1 && (file = follower_next(follower, NULL, file));) {
		if (!needs_search(scan, file))
			continue;
		struct sought_file wanted = {file->facts.inode, rotated_name_base(file->origin)};
		*(struct sought_file *)queue_put(&sought, sizeof wanted) = wanted;
		text_set_add(&trees, follower_parent_directory(file->origin));
	}
	for (size_t i = 0; i < trees.count; i++)
		follower->options.ops->search(follower->options.files, trees.text[i], SEARCH_TREE, &sought, &found);
	struct slot_index index = index_found(scan, &found);
	for (const struct followed *file = NULL; found.count > 0 && (file = follower_next(follower, NULL, file));)
		if (needs_search(scan, file))
			claim(scan, file, found.item, &index, out);
	while (queue_take(&found, &listed, sizeof listed))
		memory_free(listed.path);
	queue_fini(&sought);
	text_set_fini(&trees);
	slot_index_fini(&index);
	queue_fini(&found);
}
