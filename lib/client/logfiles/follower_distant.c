/*
 * follower_distant.c - searches a whole directory tree for generations that were moved during a stop.
 *
 * The tree may have the logs of other programs, so a name is not enough. A file counts if it has the inode or the content of
 * a sought one, or if it lived from a known rotation until the present log was created. A possible copy of an unread log is
 * only reported.
 */
#include "client/logfiles/follower_internal.h"
#include "client/logfiles/rotated_name.h"

size_t follower_count_since(const struct directory_scan *scan, const char *log, uint64_t time)
{
	size_t count = 0;

	for (const struct scanned_name *name = scan->name; name < scan->name + scan->names; name++)
		count += name->origin && name->listed.facts.modified >= time && strcmp(name->origin, log) == 0;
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
	if (!renamed->origin && facts->modified > file->position.modified &&
		facts->modified <= renamed->listed.facts.modified &&
		!follower_excludes_path(&scan->follower->options, found->path)) {
		*evidence = EVIDENCE_WEAK;
		return NAME_OTHER;
	}
	bool lies_between = live && facts->owner == live->owner && facts->born >= renamed->listed.facts.changed &&
		facts->changed <= live->born && live->born - facts->changed < FOLLOWER_CREATE_WITHIN;
	return lies_between ? NAME_ROTATED : NAME_NONE;
}

void follower_search_distant(const struct directory_scan *scan, struct queue *out)
{
	const struct follower *follower = scan->follower;
	struct queue sought = {0}, inodes = {0}, trees = {0}, found = {0};
	struct listed_file listed;
	char *tree;

	for (size_t i = 0; follower->scans == 1 && i < follower->files; i++) {
		if (!needs_search(scan, follower->file[i]))
			continue;
		*(size_t *)queue_put(&sought, sizeof i) = i;
		*(uint64_t *)queue_put(&inodes, sizeof(uint64_t)) = follower->file[i]->facts.inode;
		follower_add_unique(&trees, follower_parent_directory(follower->file[i]->origin));
	}
	while (queue_take(&trees, &tree, sizeof tree)) {
		follower->options.ops->search(follower->options.files, tree, SEARCH_TREE, &inodes, &found);
		memory_free(tree);
	}
	while (queue_take(&found, &listed, sizeof listed)) {
		struct scanned_name name = {.listed = listed};
		bool is_unknown = listed.error == 0 && !follower_find_name(scan, &listed.facts);

		for (size_t i = 0; is_unknown && i < sought.count && !name.origin; i++) {
			const struct followed *file = follower->file[((const size_t *)sought.item)[i]];

			name.role = role_for(scan, file, &listed, &name.evidence);
			name.origin = name.role != NAME_NONE ? memory_copy_text(file->origin) : NULL;
		}
		if (name.origin)
			*(struct scanned_name *)queue_put(out, sizeof name) = name;
		else
			memory_free(listed.path);
	}
	queue_fini(&sought);
	queue_fini(&inodes);
	queue_fini(&trees);
	queue_fini(&found);
}
