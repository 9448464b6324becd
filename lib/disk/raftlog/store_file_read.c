/*
 * store_file_read.c - reads everything back, and says what it is worth.
 *
 * Three things can be wrong, and must not be mixed up: the file is not what was written (BROKEN), it was written by a
 * release that knows more than this one (UNKNOWN), or the system refused something (FAILED), and then the file may be as
 * good as ever.
 */
#include "disk/raftlog/store_file_internal.h"

#include <string.h>

#include "core/base/memory.h"
#include "core/wire/cbor.h"

enum store_finding { FOUND, ABSENT, BROKEN, UNKNOWN, FAILED };

struct store_reading {
	struct store_file *file;
	MDB_txn *txn;
	struct image *image;
	bool keeps;              /* false: the snapshot's chunks and the entries are only looked at */
	bool skips_chunks;       /* the caller reads them later, one by one */
	int error;               /* FAILED: why */
};

/* What an error of LMDB other than MDB_NOTFOUND means. */
static enum store_finding fault(struct store_reading *reading, int error)
{
	if (store_file_is_damage(error))
		return BROKEN;
	reading->error = error;
	return FAILED;
}

static enum store_finding get(struct store_reading *reading, MDB_dbi table, MDB_val *key, struct bytes *value)
{
	MDB_val stored;
	int error = mdb_get(reading->txn, table, key, &stored);

	if (error == MDB_NOTFOUND)
		return ABSENT;
	if (error != 0)
		return fault(reading, error);
	return store_checked(table, key, &stored, value) ? FOUND : BROKEN;
}

/* If it is FOUND, the caller reads the items and checks the end with known(). */
static enum store_finding open_record(struct store_reading *reading, const char *name, struct cbor *in)
{
	MDB_val key = store_text_key(name);
	struct bytes value;
	enum store_finding found = get(reading, reading->file->state, &key, &value);

	if (found == FOUND)
		cbor_init(in, value);
	return found;
}

/* The checksum says that a record is as it was written. So if it makes no sense here, it does in another release. */
static enum store_finding known(struct cbor *in)
{
	return cbor_end(in) == OK ? FOUND : UNKNOWN;
}

static enum store_finding read_owner(struct store_reading *reading, const struct id *group, const struct id *peer, bool *ours)
{
	struct store_owner owner;
	struct cbor in;
	enum store_finding found = open_record(reading, STORE_KEY_OWNER, &in);

	if (found != FOUND)
		return found;
	store_owner_get(&in, &owner);
	*ours = id_equal(&owner.group, group) && id_equal(&owner.peer, peer);
	return known(&in);
}

static enum store_finding read_hard(struct store_reading *reading, struct hard_state *out)
{
	struct cbor in;
	enum store_finding found = open_record(reading, STORE_KEY_HARD, &in);

	if (found != FOUND)
		return found;
	cbor_array_of(&in, 6);
	out->lineage = cbor_id(&in);
	out->incarnation = cbor_uint(&in);
	out->term = cbor_uint(&in);
	out->vote.peer = cbor_id(&in);
	out->vote.incarnation = cbor_uint(&in);
	out->had_three = cbor_bool(&in);
	if (out->incarnation == 0)
		cbor_fail(&in);
	return known(&in);
}

static enum store_finding read_meta(struct store_reading *reading, struct snapshot_meta *out)
{
	struct cbor in;
	enum store_finding found = open_record(reading, STORE_KEY_SNAPSHOT, &in);

	if (found != FOUND)
		return found;
	snapshot_meta_get(&in, out);
	if (out->chunks > STORE_CHUNKS_MAX)
		cbor_fail(&in);
	return known(&in);
}

/* No cursor may be open. Nothing else writes to the file meanwhile, so the renewed transaction sees the same records. */
static enum store_finding release_pages_if_due(struct store_reading *reading)
{
	if (++reading->file->map_uses < STORE_MAP_USES_MAX)
		return FOUND;
	mdb_txn_reset(reading->txn);
	reading->error = store_release_pages(reading->file);
	if (reading->error == 0)
		reading->error = mdb_txn_renew(reading->txn);
	return reading->error == 0 ? FOUND : FAILED;
}

/* out: NULL only checks the chunk. It is set only if the result is FOUND. */
static enum store_finding read_chunk(struct store_reading *reading, uint64_t index, uint32_t number, struct blob **out)
{
	uint8_t at[STORE_CHUNK_KEY_SIZE];
	MDB_val key = {.mv_size = sizeof at, .mv_data = at};
	struct bytes value;
	enum store_finding found = release_pages_if_due(reading);

	store_chunk_key(index, number, at);
	if (found == FOUND)
		found = get(reading, reading->file->chunk, &key, &value);
	if (found == FOUND && out)
		*out = blob_copy(value);
	return found == ABSENT ? BROKEN : found;
}

/* Reads every chunk that the meta record promises. */
static enum store_finding read_chunks(struct store_reading *reading)
{
	struct image *image = reading->image;
	enum store_finding found = FOUND;

	if (reading->keeps)
		image->chunk = memory_new(image->meta.chunks * sizeof(struct blob *));
	for (uint32_t i = 0; i < image->meta.chunks && found == FOUND; i++)
		found = read_chunk(reading, image->meta.index, i, reading->keeps ? &image->chunk[i] : NULL);
	return found;
}

/* payload: borrowed from the record */
static enum store_finding read_entry(uint64_t index, struct bytes value, struct entry_head *head, struct bytes *payload)
{
	uint64_t kind, commands;
	struct cbor in;

	cbor_init_array(&in, value, 6);
	head->index = index;
	head->term = cbor_uint(&in);
	kind = cbor_uint(&in);
	commands = cbor_uint(&in);
	head->position = cbor_uint(&in);
	head->chain = chain_get(&in);
	*payload = cbor_bytes(&in);
	if (kind >= ENTRY_KINDS || commands > UINT32_MAX)
		cbor_fail(&in);
	head->kind = (enum entry_kind)kind;
	head->commands = (uint32_t)commands;
	return known(&in);
}

static void image_append(struct image *image, size_t *capacity, const struct entry_head *head, struct bytes payload)
{
	image->entry = memory_grow(image->entry, capacity, image->count + 1, sizeof *image->entry);
	image->entry[image->count++] = (struct log_entry){*head, blob_copy(payload)};
}

/* What was read of the log. */
struct store_log {
	uint64_t last;                   /* index; 0: nothing yet */
	size_t count;
	size_t capacity;                 /* of the image's entries */
};

/* Entries must be contiguous, with no gap between the snapshot and the first of them. */
static enum store_finding take_entry(struct store_reading *reading, struct store_log *log, uint64_t index, struct bytes value)
{
	struct entry_head head;
	struct bytes payload;
	enum store_finding found;

	if (log->last == 0 ? index > reading->image->meta.index + 1 : index != log->last + 1)
		return BROKEN;
	found = read_entry(index, value, &head, &payload);
	if (found != FOUND)
		return found;
	log->last = index;
	log->count++;
	if (reading->keeps)
		image_append(reading->image, &log->capacity, &head, payload);
	return FOUND;
}

static enum store_finding read_log(struct store_reading *reading, MDB_cursor *cursor, struct store_log *log)
{
	MDB_dbi table = reading->file->log;
	MDB_val key, stored;
	int error;

	for (error = mdb_cursor_get(cursor, &key, &stored, MDB_FIRST); error == 0;
	     error = mdb_cursor_get(cursor, &key, &stored, MDB_NEXT)) {
		enum store_finding found;
		struct bytes value;
		size_t index;

		memcpy(&index, key.mv_data, sizeof index);
		found = store_checked(table, &key, &stored, &value) ? take_entry(reading, log, index, value) : BROKEN;
		if (found != FOUND)
			return found;
	}
	return error == MDB_NOTFOUND ? FOUND : fault(reading, error);
}

/* What LMDB's log will have with its next transaction. */
static enum store_finding read_recent(struct store_reading *reading, struct store_log *log)
{
	enum store_finding found = FOUND;
	struct buffer all = {0};
	int error = store_read_recent(reading->file, &all);
	struct bytes left = buffer_bytes(&all);

	while (error == 0 && found == FOUND && left.size > 0) {
		struct bytes value;
		size_t index;

		found = store_next_recent(&left, &index, &value) ? take_entry(reading, log, index, value) : BROKEN;
	}
	buffer_fini(&all);
	return error == 0 ? found : fault(reading, error);
}

/* If a page went back to an older state, the tail does not fit any longer. See store_file.c. */
static enum store_finding read_tail(struct store_reading *reading)
{
	uint64_t transaction, last;
	struct cbor in;
	size_t there;
	enum store_finding found = open_record(reading, STORE_KEY_TAIL, &in);
	int error;

	if (found != FOUND)
		return found == ABSENT ? BROKEN : found;
	error = store_last_index(reading->txn, reading->file->log, &there);
	if (error != 0)
		return fault(reading, error);
	cbor_array_of(&in, 2);
	transaction = cbor_uint(&in);
	last = cbor_uint(&in);
	found = known(&in);
	return found != FOUND || (transaction == mdb_txn_id(reading->txn) && last == there) ? found : BROKEN;
}

static enum store_finding check_free_pages(struct store_reading *reading)
{
	size_t free_pages;
	int error = store_free_pages(reading->txn, &free_pages);

	if (error == 0)
		error = store_free_table_fits(reading->txn);
	return error == 0 ? FOUND : fault(reading, error);
}

/* The owner is written first. If there is anything without it, it was there. */
static enum store_finding check_emptiness(struct store_reading *reading)
{
	const MDB_dbi table[] = {reading->file->log, reading->file->chunk, reading->file->state};

	if (mdb_txn_id(reading->txn) > 1)
		return BROKEN;   /* only the first transaction leaves the tables empty, so the root is stale */
	for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
		MDB_stat about;
		int error = mdb_stat(reading->txn, table[i], &about);

		if (error != 0)
			return fault(reading, error);
		if (about.ms_entries > 0)
			return BROKEN;
	}
	return ABSENT;
}

/* Reads what follows the owner's record. ABSENT: nothing was promised yet. */
static enum store_finding read_rest(struct store_reading *reading)
{
	struct image *image = reading->image;
	enum store_finding found = read_tail(reading), hard, meta;
	MDB_cursor *cursor;
	struct store_log log = {0};
	int error;

	if (found == FOUND)
		found = check_free_pages(reading);
	if (found != FOUND)
		return found;
	hard = read_hard(reading, &image->hard);
	if (hard != FOUND && hard != ABSENT)
		return hard;
	meta = read_meta(reading, &image->meta);
	if (meta != FOUND && meta != ABSENT)
		return meta;
	found = reading->skips_chunks ? FOUND : read_chunks(reading);
	if (found != FOUND)
		return found;
	error = mdb_cursor_open(reading->txn, reading->file->log, &cursor);
	if (error != 0)
		return fault(reading, error);
	found = read_log(reading, cursor, &log);
	mdb_cursor_close(cursor);
	if (found == FOUND)
		found = read_recent(reading, &log);
	if (found != FOUND)
		return found;
	return hard == ABSENT && (meta == FOUND || log.count > 0) ? BROKEN : hard;
}

static enum store_read read_all(struct store_reading *reading, const struct id *group, const struct id *peer)
{
	bool ours = true;
	enum store_finding found = read_owner(reading, group, peer, &ours);

	if (found == FOUND && !ours)
		return STORE_READ_FOREIGN;
	if (found == FOUND)
		found = read_rest(reading);
	else if (found == ABSENT)
		found = check_emptiness(reading);
	if (found == FOUND && reading->file->is_wal_lost)
		return STORE_READ_WAL_LOST;
	return found == FOUND ? STORE_READ_WHOLE : found == ABSENT ? STORE_READ_EMPTY :
		found == UNKNOWN ? STORE_READ_NEWER : STORE_READ_DAMAGED;
}

static int read_file(struct store_reading reading, const struct id *group, const struct id *peer, struct image *image,
	enum store_read *out)
{
	struct image whole = {0};
	int error = mdb_txn_begin(reading.file->env, NULL, MDB_RDONLY, &reading.txn);

	if (error != 0)
		return error;
	reading.image = &whole;
	reading.keeps = image != NULL;
	*out = read_all(&reading, group, peer);
	mdb_txn_abort(reading.txn);
	if (reading.error == 0)
		reading.error = store_release_pages(reading.file);
	if (image && reading.error == 0 && (*out == STORE_READ_WHOLE || *out == STORE_READ_WAL_LOST))
		*image = whole;
	else
		image_fini(&whole);
	return reading.error;
}

int store_file_read(struct store_file *file, const struct id *group, const struct id *peer, struct image *image, enum store_read *out)
{
	return read_file((struct store_reading){.file = file}, group, peer, image, out);
}

int store_file_read_log(struct store_file *file, const struct id *group, const struct id *peer, struct image *image,
	enum store_read *out)
{
	return read_file((struct store_reading){.file = file, .skips_chunks = true}, group, peer, image, out);
}

int store_file_read_chunk(struct store_file *file, uint64_t index, uint32_t number, struct blob **out)
{
	struct store_reading reading = {.file = file};
	enum store_finding found;
	int error = mdb_txn_begin(file->env, NULL, MDB_RDONLY, &reading.txn);

	if (error != 0)
		return error;
	found = read_chunk(&reading, index, number, out);
	mdb_txn_abort(reading.txn);
	return found == BROKEN ? MDB_CORRUPTED : reading.error;
}

int store_file_summary(struct store_file *file, struct store_summary *out)
{
	struct store_reading reading = {.file = file};
	struct store_owner owner = {0};
	struct hard_state hard = {0};
	enum store_finding found;
	struct cbor in;
	int error = mdb_txn_begin(file->env, NULL, MDB_RDONLY, &reading.txn);

	if (error != 0)
		return error;
	found = open_record(&reading, STORE_KEY_OWNER, &in);
	if (found == FOUND) {
		store_owner_get(&in, &owner);
		found = known(&in);
	}
	if (found == FOUND)
		found = read_hard(&reading, &hard);
	mdb_txn_abort(reading.txn);
	*out = (struct store_summary){.peer = owner.peer, .lineage = hard.lineage};
	return found == BROKEN || found == UNKNOWN ? MDB_CORRUPTED : reading.error;
}
