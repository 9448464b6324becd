/*
 * store_file_wal.c - entries that are in the write-ahead log but not yet in LMDB, and the owner record that links both files.
 *
 * An LMDB transaction needs two syncs, one for the data pages and one for the meta page, and a leader would wait for both on
 * every command. Requests that only append entries therefore go to store_wal.h. The next transaction checkpoints them.
 *
 * The log would be most of an idle store's disk space. So it starts small, and is replaced if checkpoints are frequent.
 */
#include "disk/raftlog/store_file_internal.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include <uv.h>

#include "io/keys/key.h"
#include "io/os/directory.h"

#define ENTRY_HEAD 12
#define WAL_WRITE_MAX ((size_t)64 << 10)   /* bytes; larger writes go straight to LMDB, as writing them twice gains little */
#define WAL_PAUSE 256        /* writes between two attempts to create the write-ahead log */
#define GROW_WITHIN (UINT64_C(60) * 1000 * 1000 * 1000)   /* nanoseconds in which a small log must fill up */
#define GROW_ROOM (UINT64_C(64) << 20)     /* free bytes; more than the reserve of streams, which a log must not use up */

/* ---- the owner record ---- */

void store_owner_get(struct cbor *in, struct store_owner *out)
{
	size_t items = cbor_array(in, 6);
	uint64_t format = cbor_uint(in);

	*out = (struct store_owner){.has_recent = format == STORE_FORMAT_RECENT, .has_small_wal = items == 6};
	out->group = cbor_id(in);
	out->peer = cbor_id(in);
	if (items >= 4)
		out->salt = cbor_uint(in);
	if (items >= 5)
		out->needs = cbor_uint(in);
	if (items >= 6 && (cbor_uint(in) != STORE_WAL_SMALL || out->salt == 0))
		cbor_fail(in);
	/* Each format has one item more than the previous one. */
	if (items < 3 || format != items - 2 || (out->has_recent && out->salt == 0) || (out->needs & ~STORE_NEEDS) != 0)
		cbor_fail(in);
}

int store_owner_put(MDB_txn *txn, const struct store_file *file, const struct store_owner *owner)
{
	MDB_val key = store_text_key(STORE_KEY_OWNER);
	bool is_plain = owner->salt == 0 && owner->needs == 0;
	bool has_small_wal = owner->salt != 0 && file->wal.id.size == STORE_WAL_SMALL;
	unsigned format = has_small_wal ? STORE_FORMAT_SMALL_WAL : is_plain ? STORE_FORMAT : STORE_FORMAT_WAL;
	struct buffer value = {0};
	int error;

	cbor_put_array(&value, format + 2);
	cbor_put_uint(&value, format);
	cbor_put_id(&value, &owner->group);
	cbor_put_id(&value, &owner->peer);
	if (!is_plain) {
		cbor_put_uint(&value, owner->salt);
		cbor_put_uint(&value, owner->needs);
	}
	if (has_small_wal)
		cbor_put_uint(&value, STORE_WAL_SMALL);
	error = store_put_checked(txn, file->state, &key, buffer_bytes(&value), 0);
	buffer_fini(&value);
	return error;
}

/* MDB_NOTFOUND: the record is missing, corrupt or in an unknown format. */
static int read_owner(MDB_txn *txn, const struct store_file *file, struct store_owner *out)
{
	MDB_val key = store_text_key(STORE_KEY_OWNER), stored;
	struct bytes value;
	struct cbor in;
	int error = mdb_get(txn, file->state, &key, &stored);

	if (error != 0)
		return error;
	if (!store_checked(file->state, &key, &stored, &value))
		return MDB_NOTFOUND;
	cbor_init(&in, value);
	store_owner_get(&in, out);
	return cbor_end(&in) == OK ? 0 : MDB_NOTFOUND;
}

int store_owner_change(MDB_txn *txn, const struct store_file *file, uint64_t salt, uint64_t needs)
{
	struct store_owner owner;
	int error = read_owner(txn, file, &owner);

	owner.salt = salt;
	owner.needs = needs;
	return error == 0 ? store_owner_put(txn, file, &owner) : error;
}

uint64_t store_needs_after(const struct store_file *file, struct persist *const *request, size_t count)
{
	uint64_t needs = file->needs;

	for (size_t i = 0; i < count; i++)
		needs |= request[i]->needs & STORE_NEEDS;
	return needs;
}

/* ---- overwritten files ---- */

static bool marker_path(const struct store_file *file, char out[PATH_MAX])
{
	return snprintf(out, PATH_MAX, "%s/" STORE_OVERWRITTEN, file->directory) < PATH_MAX;
}

/* An earlier copy is valid in itself, so only the process that wrote the later entries can tell that they are gone. */
void store_file_mark_overwritten(const struct store_file *file)
{
	char path[PATH_MAX];
	int fd = marker_path(file, path) ? open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;

	if (fd < 0)
		return;
	close(fd);
	(void)directory_sync(file->directory);
}

/* ---- entries ---- */

static int open_recent(struct store_file *file)
{
	struct store_owner owner;
	MDB_txn *txn;
	int error = mdb_txn_begin(file->env, NULL, MDB_RDONLY, &txn);
	uint64_t transaction;

	if (error != 0)
		return error;
	transaction = mdb_txn_id(txn);
	error = read_owner(txn, file, &owner);
	mdb_txn_abort(txn);
	if (error == MDB_NOTFOUND)
		return 0;   /* the caller's validation of the store handles this case */
	if (error != 0)
		return error;
	file->salt = owner.salt;
	file->needs = owner.needs;
	if (owner.salt == 0)
		return 0;
	const struct store_wal_id id = {owner.salt, owner.has_small_wal ? STORE_WAL_SMALL : STORE_WAL_SIZE};

	if (!owner.has_recent)
		return store_wal_open(file->directory, id, transaction, &file->wal, &file->is_wal_lost);
	error = store_wal_legacy_read(file->directory, owner.salt, transaction, &file->recent);
	file->is_wal_lost = file->recent.is_damaged;
	return error;
}

int store_find_recent(struct store_file *file)
{
	char path[PATH_MAX];
	int error = open_recent(file);

	if (marker_path(file, path) && access(path, F_OK) == 0)
		file->is_wal_lost = true;
	return error;
}

void store_close_recent(struct store_file *file)
{
	store_wal_close(&file->wal);
	buffer_fini(&file->recent.records);
	file->recent = (struct store_wal_legacy){0};
}

uint64_t store_create_wal(struct store_file *file)
{
	const size_t size = file->allows_small_wal && !file->needs_large_wal ? STORE_WAL_SMALL : STORE_WAL_SIZE;
	uint64_t salt;

	if (file->wal_pause > 0) {
		file->wal_pause--;
		return 0;
	}
	key_entropy(&salt, sizeof salt);
	if (store_wal_create(file->directory, (struct store_wal_id){salt | 1, size}, &file->wal) == 0)
		return file->wal.id.salt;
	file->wal_pause = WAL_PAUSE;
	file->needs_large_wal = false;
	return 0;
}

bool store_plan_larger_wal(struct store_file *file)
{
	struct statvfs disk;

	if (file->wal.id.size != STORE_WAL_SMALL || uv_hrtime() - file->wal_emptied_at > GROW_WITHIN)
		return false;
	file->needs_large_wal = statvfs(file->directory, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize >= GROW_ROOM;
	return file->needs_large_wal;
}

int store_read_recent(const struct store_file *file, struct buffer *out)
{
	if (file->recent.records.size > 0)
		buffer_append(out, buffer_bytes(&file->recent.records));
	return store_wal_read(&file->wal, out);
}

bool store_is_recent(const struct store_file *file, struct persist *const *request, size_t count)
{
	size_t size = 0;

	for (size_t i = 0; i < count; i++) {
		const struct persist *one = request[i];

		if (one->count == 0 || one->has_hard || one->truncate_from != 0 || one->chunk_of != 0 || one->has_meta ||
			one->log_first != 0)
			return false;
		for (size_t n = 0; n < one->count; n++)
			size += blob_size(one->entry[n].payload);
	}
	return count > 0 && size <= WAL_WRITE_MAX && !file->is_in_doubt &&
		store_needs_after(file, request, count) == file->needs;
}

/* An entry in a WAL record: [index 8][size 4][value, encoded as in LMDB's log]. */
static void put_entry(struct buffer *out, uint64_t index, struct bytes value)
{
	uint8_t *head = buffer_extend(out, ENTRY_HEAD);

	bytes_put_be64(head, index);
	bytes_put_be32(head + 8, (uint32_t)value.size);
	buffer_append(out, value);
}

bool store_next_recent(struct bytes *in, size_t *index, struct bytes *value)
{
	if (in->size < ENTRY_HEAD || bytes_get_be32(in->data + 8) > in->size - ENTRY_HEAD)
		return false;
	*index = bytes_get_be64(in->data);
	*value = bytes_of(in->data + ENTRY_HEAD, bytes_get_be32(in->data + 8));
	*in = bytes_of(value->data + value->size, in->size - ENTRY_HEAD - value->size);
	return true;
}

bool store_append_recent(struct store_file *file, struct persist *const *request, size_t count)
{
	struct buffer record = {0}, entry = {0};

	if (!file->wal.is_open)
		return false;
	for (size_t i = 0; i < count; i++)
		for (size_t n = 0; n < request[i]->count; n++) {
			store_entry_put(&request[i]->entry[n], &entry);
			put_entry(&record, request[i]->entry[n].head.index, buffer_bytes(&entry));
		}
	buffer_fini(&entry);
	bool is_written = store_wal_has_room(&file->wal, record.size) &&
		store_wal_append(&file->wal, buffer_bytes(&record)) == 0;

	buffer_fini(&record);
	return is_written;
}

int store_take_recent(MDB_txn *txn, struct store_file *file)
{
	struct buffer all = {0};
	int error = store_read_recent(file, &all);
	struct bytes left = buffer_bytes(&all);

	while (error == 0 && left.size > 0) {
		size_t index;
		MDB_val key = {.mv_size = sizeof index, .mv_data = &index};
		struct bytes value = {0};

		error = store_next_recent(&left, &index, &value) ? store_put_checked(txn, file->log, &key, value, MDB_APPEND)
								 : MDB_CORRUPTED;
		file->cached += store_cached_size(value.size);
	}
	buffer_fini(&all);
	return error;
}

void store_begin_recent(struct store_file *file, uint64_t salt, uint64_t transaction)
{
	char path[PATH_MAX];

	if (salt != file->salt && snprintf(path, sizeof path, "%s/" STORE_WAL_LEGACY_FILE, file->directory) < (int)sizeof path)
		(void)unlink(path);   /* an earlier version may have left it */
	if (file->is_wal_lost && marker_path(file, path) && unlink(path) == 0)
		(void)directory_sync(file->directory);
	file->salt = salt;
	file->is_wal_lost = false;
	file->wal_emptied_at = uv_hrtime();
	if (salt == 0)
		store_close_recent(file);
	else
		store_wal_restart(&file->wal, transaction);
}
