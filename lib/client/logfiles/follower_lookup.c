/* follower_lookup.c - finds followed files and listed names without visiting all of them. */
#include "client/logfiles/follower_internal.h"
#include "client/logfiles/rotated_name.h"
#include "core/base/minmax.h"

#define KEYS_PER_FILE 6
#define KEYS_PER_NAME 2

/* ---- followed files ---- */

static uint64_t number_key(uint64_t number)
{
	return slot_index_key(bytes_of(&number, sizeof number));
}

static void index_name(struct follower *follower, const struct followed *file, const char *name)
{
	if (!name)
		return;
	slot_index_add(&follower->lookup, slot_index_text_key(name), file->index);
	slot_index_add(&follower->lookup, slot_index_text_key(rotated_name_base(name)), file->index);
}

void follower_index(struct follower *follower, const struct followed *file)
{
	index_name(follower, file, file->path);
	index_name(follower, file, file->origin);
	slot_index_add(&follower->lookup, number_key(file->id), file->index);
	slot_index_add(&follower->lookup, number_key(file->facts.inode), file->index);
	slot_index_add(&follower->lookup, number_key((uint64_t)file->handle), file->index);
}

void follower_index_all(struct follower *follower)
{
	slot_index_reset(&follower->lookup, follower->capacity * KEYS_PER_FILE);
	for (size_t i = 0; i < follower->files; i++) {
		follower->file[i]->index = i;
		follower_index(follower, follower->file[i]);
	}
}

void follower_set_path(struct follower *follower, struct followed *file, const char *path)
{
	follower_set_name(&file->path, path);
	index_name(follower, file, file->path);
}

void follower_set_origin(struct follower *follower, struct followed *file, const char *origin)
{
	follower_set_name(&file->origin, origin);
	index_name(follower, file, file->origin);
}

static struct followed *next_candidate(const struct follower *follower, uint64_t key, const struct followed *after)
{
	size_t slot = slot_index_next(&follower->lookup, key, after ? after->index + 1 : 0);

	return slot < follower->files ? follower->file[slot] : NULL;
}

struct followed *follower_next(const struct follower *follower, const char *log, const struct followed *after)
{
	size_t slot = after ? after->index + 1 : 0;

	if (!log)
		return slot < follower->files ? follower->file[slot] : NULL;
	uint64_t key = slot_index_text_key(log);
	struct followed *file = next_candidate(follower, key, after);
	while (file && strcmp(file->origin, log) != 0)
		file = next_candidate(follower, key, file);
	return file;
}

struct followed *follower_next_at(const struct follower *follower, const char *path, const struct followed *after)
{
	uint64_t key = slot_index_text_key(path);
	struct followed *file = next_candidate(follower, key, after);

	while (file && strcmp(file->path, path) != 0)
		file = next_candidate(follower, key, file);
	return file;
}

struct followed *follower_next_by_number(const struct follower *follower, uint64_t number, const struct followed *after)
{
	return next_candidate(follower, number_key(number), after);
}

struct queue follower_related_keys(const char *path)
{
	struct buffer names = {0};
	struct queue keys = {0};

	*(uint64_t *)queue_put(&keys, sizeof(uint64_t)) = slot_index_text_key(path);
	rotated_name_list_sources(path, &names);
	for (size_t at = 0; at < names.size; at += strlen((const char *)names.data + at) + 1)
		*(uint64_t *)queue_put(&keys, sizeof(uint64_t)) = slot_index_text_key((const char *)names.data + at);
	buffer_fini(&names);
	return keys;
}

struct followed *follower_next_related(const struct follower *follower, const struct queue *keys, const struct followed *after)
{
	const uint64_t *key = keys->item;
	size_t slot = SIZE_MAX;

	for (size_t i = 0; i < keys->count; i++)
		slot = u64_min(slot, slot_index_next(&follower->lookup, key[i], after ? after->index + 1 : 0));
	return slot < follower->files ? follower->file[slot] : NULL;
}

/* ---- listed names ---- */

void follower_index_name(const struct directory_scan *scan, const struct scanned_name *name)
{
	struct slot_index *index = &scan->follower->name_lookup;

	slot_index_add(index, slot_index_text_key(name->listed.path), (size_t)(name - scan->name));
	if (name->origin)
		slot_index_add(index, slot_index_text_key(name->origin), (size_t)(name - scan->name));
}

void follower_index_names(const struct directory_scan *scan)
{
	slot_index_reset(&scan->follower->name_lookup, scan->names * KEYS_PER_NAME);
	for (size_t i = 0; i < scan->names; i++)
		follower_index_name(scan, &scan->name[i]);
}

static const struct scanned_name *next_name(const struct directory_scan *scan, uint64_t key, const struct scanned_name *after)
{
	size_t slot = slot_index_next(&scan->follower->name_lookup, key, after ? (size_t)(after - scan->name) + 1 : 0);

	return slot < scan->names ? &scan->name[slot] : NULL;
}

const struct scanned_name *follower_next_rotated(const struct directory_scan *scan, const char *log,
	const struct scanned_name *after)
{
	uint64_t key = slot_index_text_key(log);
	const struct scanned_name *name = next_name(scan, key, after);

	while (name && (!name->origin || strcmp(name->origin, log) != 0))
		name = next_name(scan, key, name);
	return name;
}

const struct file_facts *follower_facts_at(const struct directory_scan *scan, const char *log)
{
	uint64_t key = slot_index_text_key(log);
	const struct scanned_name *name = next_name(scan, key, NULL);

	while (name && (name->role != NAME_MATCHED || strcmp(name->listed.path, log) != 0))
		name = next_name(scan, key, name);
	return name ? &name->listed.facts : NULL;
}
