/* follower_lookup.c - finds followed files and listed names without visiting all of them. */
#include "client/logfiles/follower_internal.h"
#include "client/logfiles/rotated_name.h"

#define KEYS_PER_FILE 6
#define KEYS_PER_NAME 2
#define KEYS_PER_UNPLACED 4
#define WORD_BITS 64

/* ---- keys ---- */

static void put_key(struct queue *keys, uint64_t key)
{
	*(uint64_t *)queue_put(keys, sizeof key) = key;
}

static struct bytes directory_of(const char *path)
{
	return bytes_of(path, (size_t)(rotated_name_base(path) - path));
}

static uint64_t directory_key(const char *path)
{
	return slot_index_key(directory_of(path));
}

/* Selects the files whose origin derives from the first `size` bytes of `path`, as opposed to those that have this name. */
static uint64_t derived_key(const char *path, size_t size)
{
	const char *name = rotated_name_base(path);

	return ~directory_key(path) + slot_index_key(bytes_of(name, size - (size_t)(name - path)));
}

struct queue follower_local_keys(const char *path, const char *neighbour)
{
	struct buffer names = {0}, source = {0};
	struct queue keys = {0};

	put_key(&keys, slot_index_text_key(path));
	rotated_name_list_sources(path, &names);
	for (size_t at = 0; at < names.size; at += strlen((const char *)names.data + at) + 1) {
		buffer_assign(&source, directory_of(neighbour));
		buffer_append(&source, bytes_of_text((const char *)names.data + at));
		put_key(&keys, slot_index_key(buffer_bytes(&source)));
	}
	buffer_fini(&source);
	buffer_fini(&names);
	return keys;
}

/* A file is also indexed without its directory. */
struct queue follower_related_keys(const char *path)
{
	return follower_local_keys(path, "");
}

struct queue follower_base_keys(const char *path)
{
	struct queue keys = {0};

	put_key(&keys, slot_index_text_key(rotated_name_base(path)));
	return keys;
}

struct queue follower_log_keys(const char *log)
{
	struct queue keys = {0};

	put_key(&keys, slot_index_text_key(log));
	put_key(&keys, derived_key(log, strlen(log)));
	return keys;
}

/* A backup keeps its origin up to the extension, and an origin derives from that part of itself. */
struct queue follower_backup_keys(const char *path)
{
	struct queue keys = {0};

	put_key(&keys, slot_index_text_key(path));
	for (const char *at = rotated_name_base(path); *(at += strcspn(at, ".-_ ~")) != '\0'; at++) {
		put_key(&keys, slot_index_key(bytes_of(path, (size_t)(at - path))));
		put_key(&keys, derived_key(path, (size_t)(at - path)));
	}
	return keys;
}

struct queue follower_successor_keys(const char *log, const char *other)
{
	struct queue keys = follower_base_keys(log);

	put_key(&keys, directory_key(log) + slot_index_text_key(rotated_name_base(log)));
	put_key(&keys, slot_index_text_key(log));
	put_key(&keys, slot_index_text_key(other));
	return keys;
}

void follower_index_sources(struct slot_index *index, uint64_t scope, const char *path, size_t slot)
{
	struct buffer names = {0};

	rotated_name_list_sources(path, &names);
	for (size_t at = 0; at < names.size; at += strlen((const char *)names.data + at) + 1)
		slot_index_add(index, scope + slot_index_text_key((const char *)names.data + at), slot);
	buffer_fini(&names);
}

/* ---- followed files ---- */

static void index_name(struct follower *follower, const struct followed *file, const char *name)
{
	if (!name)
		return;
	slot_index_add(&follower->lookup, slot_index_text_key(name), file->index);
	slot_index_add(&follower->lookup, slot_index_text_key(rotated_name_base(name)), file->index);
}

static void index_origin(struct follower *follower, const struct followed *file)
{
	index_name(follower, file, file->origin);
	if (file->origin)
		follower_index_sources(&follower->lookup, ~directory_key(file->origin), file->origin, file->index);
}

static void mark_ready(struct follower *follower, const struct followed *file)
{
	follower->may_be_ready[file->index / WORD_BITS] |= (uint64_t)1 << file->index % WORD_BITS;
}

void follower_index(struct follower *follower, const struct followed *file)
{
	if (file->is_ready)
		mark_ready(follower, file);
	if (!file->origin || strcmp(file->path, file->origin) != 0)
		index_name(follower, file, file->path);
	index_origin(follower, file);
	slot_index_add(&follower->lookup, slot_index_number_key(file->id), file->index);
	slot_index_add(&follower->lookup, slot_index_number_key(file->facts.inode), file->index);
	slot_index_add(&follower->lookup, slot_index_number_key((uint64_t)file->handle), file->index);
}

void follower_index_all(struct follower *follower)
{
	slot_index_reset(&follower->lookup, follower->capacity * KEYS_PER_FILE);
	memory_free(follower->may_be_ready);
	follower->may_be_ready = memory_new((follower->capacity / WORD_BITS + 1) * sizeof *follower->may_be_ready);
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
	index_origin(follower, file);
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
	return next_candidate(follower, slot_index_number_key(number), after);
}

bool follower_is_of_log(const struct followed *file, const char *log)
{
	return file->state != FOLLOWED_DROPPED &&
		(strcmp(file->origin, log) == 0 ||
			(rotated_name_shares_directory(file->origin, log) && rotated_name_derives(file->origin, log)));
}

struct followed *follower_next_of_log(const struct follower *follower, const char *log, const struct followed *after)
{
	struct queue keys = follower_log_keys(log);
	struct followed *file = follower_next_related(follower, &keys, after);

	while (file && !follower_is_of_log(file, log))
		file = follower_next_related(follower, &keys, file);
	queue_fini(&keys);
	return file;
}

struct followed *follower_next_related(const struct follower *follower, const struct queue *keys, const struct followed *after)
{
	size_t slot = slot_index_next_of(&follower->lookup, keys, after ? after->index + 1 : 0);

	return slot < follower->files ? follower->file[slot] : NULL;
}

/* ---- ready files ---- */

void follower_set_ready(struct follower *follower, struct followed *file)
{
	file->is_ready = follower->has_input = true;
	mark_ready(follower, file);
}

struct followed *follower_next_ready(struct follower *follower, size_t from)
{
	for (size_t slot = from; slot < follower->files; slot++) {
		uint64_t *word = &follower->may_be_ready[slot / WORD_BITS], bit = (uint64_t)1 << slot % WORD_BITS;

		if (*word < bit)
			slot |= WORD_BITS - 1;
		else if ((*word & bit) && follower->file[slot]->is_ready)
			return follower->file[slot];
		else
			*word &= ~bit;
	}
	return NULL;
}

/* ---- files without a position ---- */

/* A file that has only a rotated name belongs to a log in the directory of its origin. Any other may belong to any log. */
void follower_index_unplaced(struct follower *follower)
{
	size_t count = 0;

	for (size_t i = 0; i < follower->files; i++)
		count += follower_is_unplaced(follower->file[i]);
	slot_index_reset(&follower->unplaced_lookup, count * KEYS_PER_UNPLACED);
	for (size_t i = 0; i < follower->files; i++) {
		const struct followed *file = follower->file[i];
		bool is_anywhere = file->role == NAME_MATCHED || file->role == NAME_OTHER;

		if (!follower_is_unplaced(file))
			continue;
		slot_index_add(&follower->unplaced_lookup, slot_index_text_key(file->path), i);
		follower_index_sources(&follower->unplaced_lookup, is_anywhere ? 0 : directory_key(file->origin), file->path,
			i);
	}
}

struct followed *follower_next_unplaced(const struct follower *follower, const struct queue *keys, const struct followed *after)
{
	size_t slot = slot_index_next_of(&follower->unplaced_lookup, keys, after ? after->index + 1 : 0);

	return slot < follower->files ? follower->file[slot] : NULL;
}

/* ---- listed names ---- */

void follower_index_name(const struct directory_scan *scan, const struct scanned_name *name)
{
	struct slot_index *index = &scan->follower->name_lookup;
	const char *path = name->listed.path;
	size_t slot = (size_t)(name - scan->name);

	slot_index_add(index, slot_index_text_key(path), slot);
	if (name->origin)
		slot_index_add(index, slot_index_text_key(name->origin), slot);
	if (rotated_name_is_compressed(path))
		slot_index_add(index, slot_index_key(bytes_of(path, (size_t)(rotated_name_extension(path) - path))), slot);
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

const struct scanned_name *follower_next_name(const struct directory_scan *scan, const char *path,
	const struct scanned_name *after)
{
	return next_name(scan, slot_index_text_key(path), after);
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
