/*
 * snapshot.c - see snapshot.h.
 *
 * Chunks are not kept: the content is frozen, so any chunk can be made again. For that, the first pass notes
 * where each chunk begins:
 *
 *      prefix (head, sessions) | item 1 | item 2      | item 3 | ...
 *                ^ chunk 0              :  ^ chunk 1: the cursor in front of item 2, and how much of item 2 to skip
 *
 * The first pass encodes each item once, because it keeps the run of items that crosses an edge. A chunk that is made again
 * encodes that run again. To keep it short, items are requested in runs that end well before the edge, and then one by one.
 */
#include "consensus/state/snapshot.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/wire/cbor.h"
#include "core/wire/level.h"

#include <string.h>

#define NEAR_EDGE (16u << 10)
#define HEAD_FIELDS 5U
#define HEAD_FIELDS_MAX (HEAD_FIELDS + 2)

struct place {
	size_t prefix;           /* bytes of the prefix before it */
	uint64_t cursor;
	size_t skip;             /* bytes of the items after the cursor */
	uint64_t run_end;        /* if skip > 0: the cursor after the items in the scratch buffer */
};

struct snapshot {
	const struct state_ops *ops;
	void *frozen;
	struct snapshot_meta meta;
	struct buffer prefix;
	struct place *start;     /* [meta.chunks] where each chunk begins */
	size_t capacity;
	struct place next;       /* where the next chunk begins */
	struct buffer hashes;
	struct buffer scratch;
	bool is_whole;
	bool has_forgotten;
};

static void put_head(const struct replica *replica, struct buffer *out)
{
	struct buffer signature = {0}, head = {0};
	bool has_settings = !logged_settings_are_empty(&replica->settings);

	replica->state.ops->signature(replica->state.self, &signature);
	cbor_put_array(&head, HEAD_FIELDS + replica->is_final + has_settings);
	cbor_put_uint(&head, SNAPSHOT_VERSION + replica->level);
	cbor_put_bytes(&head, buffer_bytes(&signature));
	cbor_put_bool(&head, replica->frozen || replica->dissolved);
	cbor_put_id(&head, &replica->to.lineage);
	cbor_put_uint(&head, replica->to.position);
	if (replica->is_final)
		cbor_put_bool(&head, true);
	if (has_settings)
		logged_settings_put(&head, &replica->settings);
	cbor_put_bytes(out, buffer_bytes(&head));
	buffer_fini(&signature);
	buffer_fini(&head);
}

struct snapshot *snapshot_freeze(const struct replica *replica, const struct snapshot_meta *meta)
{
	struct snapshot *snapshot = memory_new(sizeof *snapshot);
	struct buffer sessions = {0};

	ASSERT(meta->index == replica->index);
	snapshot->ops = replica->state.ops;
	snapshot->meta = *meta;
	snapshot->meta.chunks = 0;
	put_head(replica, &snapshot->prefix);
	sessions_encode(&replica->sessions, &sessions);
	cbor_put_buffer(&snapshot->prefix, &sessions);
	snapshot->frozen = snapshot->ops->freeze(replica->state.self);
	return snapshot;
}

void snapshot_free(struct snapshot *snapshot)
{
	if (snapshot == NULL)
		return;
	snapshot->ops->thaw(snapshot->frozen);
	buffer_fini(&snapshot->prefix);
	buffer_fini(&snapshot->hashes);
	buffer_fini(&snapshot->scratch);
	memory_free(snapshot->start);
	memory_free(snapshot);
}

static void fill(struct blob *chunk, struct bytes from)
{
	ASSERT(chunk->end + from.size <= chunk->capacity);
	if (from.size > 0)
		memcpy(chunk->data + chunk->end, from.data, from.size);
	chunk->end += from.size;
}

/* Fills the chunk with items from `place` on, and moves `place`. scratch: empty, or as the previous chunk left it. */
static void fill_with_items(const struct snapshot *snapshot, struct place *place, struct buffer *scratch,
	struct blob *chunk)
{
	size_t room;

	while ((room = SNAPSHOT_CHUNK_SIZE - blob_size(chunk)) > 0) {
		uint64_t cursor = place->cursor;
		size_t enough = place->skip > 0 || room <= NEAR_EDGE ? place->skip + 1 : room - NEAR_EDGE;
		size_t take;

		if (place->skip == 0 || scratch->size == 0) {
			buffer_clear(scratch);
			if (!snapshot->ops->items(snapshot->frozen, &cursor, enough, scratch))
				return;
			place->run_end = cursor;
		}
		ASSERT(scratch->size > place->skip);
		take = scratch->size - place->skip < room ? scratch->size - place->skip : room;
		fill(chunk, bytes_of(scratch->data + place->skip, take));
		place->skip += take;
		if (place->skip == scratch->size)
			*place = (struct place){.prefix = place->prefix, .cursor = place->run_end};
	}
}

/* The chunk that begins at `place`, empty if nothing is left. `place` moves to its end. */
static struct blob *make_chunk(const struct snapshot *snapshot, struct place *place, struct buffer *scratch)
{
	struct blob *chunk = blob_new(0, SNAPSHOT_CHUNK_SIZE);
	size_t left = snapshot->prefix.size - place->prefix;
	size_t take = left < SNAPSHOT_CHUNK_SIZE ? left : SNAPSHOT_CHUNK_SIZE;

	fill(chunk, bytes_of(snapshot->prefix.data + place->prefix, take));
	place->prefix += take;
	fill_with_items(snapshot, place, scratch, chunk);
	return chunk;
}

struct blob *snapshot_next(struct snapshot *snapshot)
{
	struct place start = snapshot->next;
	struct blob *chunk;
	struct id hash;

	if (snapshot->is_whole)
		return NULL;
	chunk = make_chunk(snapshot, &snapshot->next, &snapshot->scratch);
	if (blob_size(chunk) == 0) {
		blob_drop(chunk);
		snapshot->is_whole = true;
		snapshot->meta.root = snapshot_root(buffer_bytes(&snapshot->hashes));
		buffer_fini(&snapshot->scratch);
		return NULL;
	}
	snapshot->start = memory_grow(snapshot->start, &snapshot->capacity, snapshot->meta.chunks + 1,
		sizeof *snapshot->start);
	snapshot->start[snapshot->meta.chunks++] = start;
	hash = id_hash(blob_bytes(chunk));
	buffer_append(&snapshot->hashes, bytes_of(hash.byte, ID_SIZE));
	return chunk;
}

void snapshot_forget(struct snapshot *snapshot)
{
	snapshot->has_forgotten = true;
	if (snapshot->ops->forget != NULL)
		snapshot->ops->forget(snapshot->frozen, snapshot->next.cursor);
}

uint64_t snapshot_buffers_size(const struct snapshot *snapshot)
{
	return snapshot->prefix.capacity + snapshot->scratch.capacity + snapshot->hashes.capacity +
		snapshot->capacity * sizeof *snapshot->start;
}

bool snapshot_is_whole(const struct snapshot *snapshot)
{
	return snapshot->is_whole;
}

const struct snapshot_meta *snapshot_meta(const struct snapshot *snapshot)
{
	return &snapshot->meta;
}

struct bytes snapshot_hashes(const struct snapshot *snapshot)
{
	ASSERT(snapshot->is_whole);
	return buffer_bytes(&snapshot->hashes);
}

struct blob *snapshot_chunk(const struct snapshot *snapshot, uint32_t number)
{
	struct buffer scratch = {0};
	struct place place;
	struct blob *chunk;

	ASSERT(snapshot->is_whole && !snapshot->has_forgotten && number < snapshot->meta.chunks);
	place = snapshot->start[number];
	chunk = make_chunk(snapshot, &place, &scratch);
	buffer_fini(&scratch);
	return chunk;
}

struct id snapshot_root(struct bytes hashes)
{
	ASSERT(hashes.size % ID_SIZE == 0);
	return id_hash(hashes);
}

/* ---- reading ---- */

void restore_begin(struct restore *restore, struct replica *into)
{
	*restore = (struct restore){.into = into};
	replica_clear(into);
}

void restore_fini(struct restore *restore)
{
	buffer_fini(&restore->carry);
	*restore = (struct restore){0};
}

enum error snapshot_signature(struct bytes snapshot, struct bytes *out)
{
	size_t length, head = cbor_bytes_head_read(snapshot, &length);
	struct bytes signature;
	struct cbor in;

	if (head == 0 || length > snapshot.size - head)
		return ERROR_MALFORMED;
	if (cbor_init_list(&in, bytes_of(snapshot.data + head, length), HEAD_FIELDS_MAX) < HEAD_FIELDS ||
		cbor_uint_up_to(&in, SNAPSHOT_VERSION + level_latest()) < SNAPSHOT_VERSION)
		return ERROR_MALFORMED;
	signature = cbor_bytes(&in);
	if (in.failed)
		return ERROR_MALFORMED;
	*out = signature;
	return OK;
}

static enum error restore_head(struct replica *into, struct bytes item)
{
	struct buffer signature = {0};
	struct surrender to;
	struct cbor in;
	uint64_t version;
	bool is_ours, frozen;
	size_t fields = cbor_init_list(&in, item, HEAD_FIELDS_MAX);

	version = cbor_uint_up_to(&in, SNAPSHOT_VERSION + level_latest());
	into->state.ops->signature(into->state.self, &signature);
	is_ours = bytes_equal(cbor_bytes(&in), buffer_bytes(&signature)) && version >= SNAPSHOT_VERSION;
	buffer_fini(&signature);
	frozen = cbor_bool(&in);
	to.lineage = cbor_id(&in);
	to.position = cbor_uint(&in);
	into->is_final = fields > HEAD_FIELDS && cbor_peek(&in) == CBOR_BOOL && cbor_bool(&in);
	if (fields == HEAD_FIELDS + into->is_final + 1)
		logged_settings_get(&in, &into->state, &into->settings);
	else if (fields != HEAD_FIELDS + into->is_final)
		cbor_fail(&in);
	if (cbor_end(&in) != OK || !is_ours || frozen == id_is_zero(&to.lineage))
		return ERROR_MALFORMED;
	into->level = (unsigned)(version - SNAPSHOT_VERSION);
	into->frozen = frozen;
	into->to = to;
	return OK;
}

static enum error restore_item(struct restore *restore, struct bytes item)
{
	struct replica *into = restore->into;

	restore->items++;
	if (restore->items == 1)
		return restore_head(into, item);
	if (restore->items == 2)
		return sessions_decode(item, &into->sessions);
	return into->state.ops->restore(into->state.self, item);
}

/* The largest size of the next item. Sessions are bounded only by the size of a whole snapshot. */
static size_t item_max(const struct restore *restore)
{
	return restore->items == 1 ? (size_t)SNAPSHOT_CHUNKS_MAX * SNAPSHOT_CHUNK_SIZE : STATE_ITEM_MAX;
}

/* Takes complete items off the front of *rest. */
static enum error restore_items(struct restore *restore, struct bytes *rest)
{
	while (rest->size > 0) {
		size_t length, head = cbor_bytes_head_read(*rest, &length);
		enum error error;

		if (head == 0)
			return rest->size < CBOR_HEAD_MAX && (rest->data[0] & 0xE0) == 0x40 ? OK : ERROR_MALFORMED;
		if (length > item_max(restore))
			return ERROR_MALFORMED;
		if (length > rest->size - head)
			return OK;
		error = restore_item(restore, bytes_of(rest->data + head, length));
		if (error != OK)
			return error;
		*rest = bytes_of(rest->data + head + length, rest->size - head - length);
	}
	return OK;
}

/* Moves bytes of the item that began in an earlier chunk from *chunk to the carry, and restores it if it is complete. */
static enum error continue_item(struct restore *restore, struct bytes *chunk)
{
	size_t length, head = cbor_bytes_head_read(buffer_bytes(&restore->carry), &length);
	size_t size = head == 0 ? 1 : u64_min(head + length - restore->carry.size, chunk->size);
	struct bytes rest;
	enum error error;

	buffer_append(&restore->carry, bytes_of(chunk->data, size));
	*chunk = bytes_of(chunk->data + size, chunk->size - size);
	rest = buffer_bytes(&restore->carry);
	error = restore_items(restore, &rest);
	if (rest.size == 0)
		buffer_clear(&restore->carry);
	return error;
}

enum error restore_chunk(struct restore *restore, struct bytes chunk)
{
	enum error error = OK;

	while (error == OK && restore->carry.size > 0 && chunk.size > 0)
		error = continue_item(restore, &chunk);
	if (error == OK)
		error = restore_items(restore, &chunk);
	buffer_append(&restore->carry, chunk);
	return error;
}

enum error restore_end(struct restore *restore, const struct snapshot_meta *meta, const struct id *lineage)
{
	struct replica *into = restore->into;

	into->frozen_index = meta->index;
	into->live_position = meta->position;
	if (restore->items < 2 || restore->carry.size > 0)
		return ERROR_MALFORMED;
	for (size_t i = 0; i < into->sessions.by_id.count; i++) {
		if (sessions_used(&into->sessions, into->sessions.by_id.slot[i].key) > meta->index)
			return ERROR_MALFORMED;
	}
	into->index = meta->index;
	into->term = meta->term;
	into->position = meta->position;
	into->lineage = *lineage;
	return OK;
}

enum error snapshot_restore_image(const struct image *image, struct replica *into)
{
	struct restore restore;
	enum error error = OK;

	into->lineage = image->hard.lineage;
	if (image->meta.index == 0)
		return OK;
	restore_begin(&restore, into);
	for (uint32_t i = 0; error == OK && i < image->meta.chunks; i++) {
		struct blob *chunk = image_chunk(image, i);

		error = chunk != NULL ? restore_chunk(&restore, blob_bytes(chunk)) : ERROR_SYSTEM;
		blob_drop(chunk);
	}
	if (error == OK)
		error = restore_end(&restore, &image->meta, &image->hard.lineage);
	restore_fini(&restore);
	return error;
}
