/*
 * follower_stored.c - the stored form of the table: a sequence of changes, each a CBOR array inside a CBOR byte string.
 *
 *      [0, pattern]                                                    its old rotated files were skipped
 *      [1, id, offset, modified, tail, finished, state, inode, born, start, head, path, origin]
 *      [2, id, offset, modified, tail, finished]                       the other fields stay
 *      [3, id]                                                         the file is forgotten
 *
 * The state is 0, or 1 for a truncated file, or 2 for one that is gone. Names are byte strings.
 * An archive has inode 0, because version 0.4 would open it by its inode and read it without unpacking it.
 */
#include "client/logfiles/follower_internal.h"
#include "core/wire/cbor.h"

#define SNAPSHOT_AFTER ((size_t)32 * 1024) /* bytes of changes, in addition to the size of the last snapshot */
#define NUMBER_MAX (UINT64_MAX / 4) /* of ids and offsets, so that sums cannot overflow */

enum stored_change { STORED_PATTERN, STORED_FILE, STORED_OFFSET, STORED_DROP };

static const size_t fields_of[] = {[STORED_PATTERN] = 2, [STORED_FILE] = 13, [STORED_OFFSET] = 6, [STORED_DROP] = 2};

/* ---- encoding ---- */

static struct buffer begin_change(enum stored_change kind)
{
	struct buffer change = {0};

	cbor_put_array(&change, fields_of[kind]);
	cbor_put_uint(&change, kind);
	return change;
}

static void end_change(struct follower *follower, struct buffer *change)
{
	cbor_put_bytes(&follower->changes, buffer_bytes(change));
	buffer_fini(change);
}

static void put_pattern(struct follower *follower, const char *pattern)
{
	struct buffer change = begin_change(STORED_PATTERN);

	cbor_put_bytes(&change, bytes_of_text(pattern));
	end_change(follower, &change);
}

static void put_file(struct follower *follower, enum stored_change kind, const struct followed *file)
{
	const struct file_position *position = &file->position;
	struct buffer change = begin_change(kind);

	ASSERT(file->id != 0);
	cbor_put_uint(&change, file->id);
	if (kind != STORED_DROP) {
		cbor_put_uint(&change, position->offset);
		cbor_put_uint(&change, position->modified);
		cbor_put_bytes(&change, bytes_of(position->tail.byte, CHECKSUM_SIZE));
		cbor_put_bool(&change, file->is_finished);
	}
	if (kind == STORED_FILE) {
		cbor_put_uint(&change, file->state == FOLLOWED_GONE ? 2 : file->state == FOLLOWED_TRUNCATED ? 1 : 0);
		cbor_put_uint(&change, file->packing == PACKING_NONE ? file->facts.inode : 0);
		cbor_put_uint(&change, file->facts.born);
		cbor_put_uint(&change, position->start);
		cbor_put_bytes(&change, bytes_of(position->head, position->head_size));
		cbor_put_bytes(&change, bytes_of_text(file->path));
		cbor_put_bytes(&change, bytes_of_text(file->origin));
	}
	end_change(follower, &change);
}

static void require_sync(const struct follower *follower, const struct followed *file)
{
	if (file->handle >= 0 && file->position.offset > 0)
		follower->options.ops->require_sync(follower->options.files, file->handle);
}

void follower_store_file(struct follower *follower, const struct followed *file)
{
	require_sync(follower, file);
	put_file(follower, file->state == FOLLOWED_DROPPED ? STORED_DROP : STORED_FILE, file);
}

void follower_store_offset(struct follower *follower, const struct followed *file)
{
	require_sync(follower, file);
	put_file(follower, STORED_OFFSET, file);
}

void follower_store_pattern(struct follower *follower, const char *pattern)
{
	char **known = follower->known.item;

	for (size_t i = 0; i < follower->known.count; i++)
		if (strcmp(known[i], pattern) == 0)
			return;
	*(char **)queue_put(&follower->known, sizeof *known) = memory_copy_text(pattern);
	put_pattern(follower, pattern);
}

static void put_snapshot(struct follower *follower)
{
	char **known = follower->known.item;

	buffer_clear(&follower->changes);
	for (size_t i = 0; i < follower->known.count; i++)
		put_pattern(follower, known[i]);
	for (size_t i = 0; i < follower->files; i++)
		if (follower->file[i]->id != 0 && follower->file[i]->state != FOLLOWED_DROPPED)
			put_file(follower, STORED_FILE, follower->file[i]);
	follower->snapshot_size = follower->changes.size;
	follower->changes_size = 0;
}

struct bytes follower_take_changes(struct follower *follower, bool *is_snapshot)
{
	struct buffer spare = follower->taken;

	follower->changes_size += follower->changes.size;
	*is_snapshot = follower->changes.size > 0 && follower->changes_size > follower->snapshot_size + SNAPSHOT_AFTER;
	if (*is_snapshot)
		put_snapshot(follower);
	follower->taken = follower->changes;
	follower->changes = spare;
	buffer_clear(&follower->changes);
	return buffer_bytes(&follower->taken);
}

/* ---- decoding ---- */

/* Returns the size, which is at most `most`. */
static size_t get_bytes(struct cbor *in, void *out, size_t most)
{
	struct bytes value = cbor_bytes(in);

	if (value.size > most)
		cbor_fail(in);
	if (value.size == 0 || value.size > most)
		return 0;
	memcpy(out, value.data, value.size);
	return value.size;
}

static void get_name(struct cbor *in, char **name)
{
	struct bytes value = cbor_bytes(in);

	memory_free(*name);
	*name = memory_new(value.size + 1);
	if (value.size == 0 || memchr(value.data, '\0', value.size))
		cbor_fail(in);
	else
		memcpy(*name, value.data, value.size);
}

static void get_file(struct cbor *in, enum stored_change kind, struct followed *file)
{
	static const enum followed_state states[] = {FOLLOWED_MISSING, FOLLOWED_TRUNCATED, FOLLOWED_GONE};
	struct file_position *position = &file->position;

	position->offset = cbor_uint_up_to(in, NUMBER_MAX);
	position->modified = cbor_uint(in);
	if (get_bytes(in, position->tail.byte, CHECKSUM_SIZE) != CHECKSUM_SIZE)
		cbor_fail(in);
	file->is_finished = cbor_bool(in);
	if (kind == STORED_FILE) {
		file->state = states[cbor_uint_up_to(in, 2)];
		file->facts.inode = cbor_uint(in);
		file->facts.born = cbor_uint(in);
		position->start = cbor_uint_up_to(in, NUMBER_MAX);
		position->head_size = get_bytes(in, position->head, sizeof position->head);
		get_name(in, &file->path);
		get_name(in, &file->origin);
	}
	if (position->start + position->head_size > position->offset)
		cbor_fail(in);
}

static struct followed *file_of(struct follower *follower, uint64_t id, bool may_add)
{
	for (struct followed *known = NULL; (known = follower_next_by_number(follower, id, known));)
		if (known->id == id)
			return known;
	if (id == 0 || !may_add)
		return NULL;
	struct followed *file = follower_add(follower);
	file->id = id;
	file->changed_at = MSEC_NEVER;
	follower_index(follower, file);
	follower->last_id = id > follower->last_id ? id : follower->last_id;
	return file;
}

static bool apply_change(struct follower *follower, struct bytes change)
{
	struct cbor in;

	size_t fields = cbor_init_list(&in, change, fields_of[STORED_FILE]);
	enum stored_change kind = (enum stored_change)cbor_uint_up_to(&in, STORED_DROP);
	if (fields != fields_of[kind])
		return false;
	if (kind == STORED_PATTERN) {
		char **pattern = queue_put(&follower->known, sizeof *pattern);

		*pattern = NULL;
		get_name(&in, pattern);
		return cbor_end(&in) == OK;
	}
	struct followed *file = file_of(follower, cbor_uint_up_to(&in, NUMBER_MAX), kind == STORED_FILE);
	if (!file)
		return false;
	if (kind == STORED_DROP)
		file->state = FOLLOWED_DROPPED;
	else
		get_file(&in, kind, file);
	return cbor_end(&in) == OK;
}

bool follower_restore(struct follower *follower, struct bytes stored)
{
	for (size_t at = 0, size = 0; at < stored.size; at += size) {
		size_t head = cbor_bytes_head_read(bytes_of(stored.data + at, stored.size - at), &size);

		at += head;
		if (head == 0 || size > stored.size - at || !apply_change(follower, bytes_of(stored.data + at, size)))
			return false;
	}
	follower_sweep(follower);
	put_snapshot(follower); /* only to measure it */
	buffer_clear(&follower->changes);
	follower->changes_size = stored.size > follower->snapshot_size ? stored.size - follower->snapshot_size : 0;
	return true;
}
