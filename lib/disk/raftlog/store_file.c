/*
 * store_file.c - see store_file.h.
 */
#include "disk/raftlog/store_file_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "core/base/memory.h"
#include "io/allocator/allocator.h"
#include "io/allocator/allocator_sparse.h"
#include "io/allocator/allocator_turn.h"
#include "io/os/directory.h"
#include "io/os/file.h"
#include "io/os/memory_limit.h"
#include "disk/raftlog/store_mapping.h"
#include "core/wire/cbor.h"

#define ROOM_MIN (256 * 1024)   /* bytes; a disk with less than this is full */
#define MAP_FIRST ((size_t)1 << 30)
#define MAP_SPARE ((size_t)1 << 20)   /* bytes; the owner and the tail are written without growing the map */
#define SMALL_VALUE_MAX 4096    /* bytes; LMDB frees the copy of a value that needs several pages */
#define NODE_SIZE 32            /* bytes that a value takes in a page beside its content */
#define CACHED_MAX (32 * 1024)  /* bytes of small values in one transaction; see renew_environment */

/* ---- records and their checksums ---- */

static void sum_of(MDB_dbi table, const MDB_val *key, struct bytes value, uint8_t out[STORE_SUM_SIZE])
{
	uint8_t where = (uint8_t)table;
	__attribute__((uninitialized)) struct hash hash;
	struct id sum;

	hash_init(&hash);
	hash_update(&hash, bytes_of(&where, 1));
	hash_update(&hash, bytes_of(key->mv_data, key->mv_size));
	hash_update(&hash, value);
	sum = hash_final(&hash);
	memcpy(out, sum.byte, STORE_SUM_SIZE);
}

/* Writes the checksum into the last bytes of a reserved value. */
static void seal_value(MDB_dbi table, const MDB_val *key, const MDB_val *place)
{
	size_t size = place->mv_size - STORE_SUM_SIZE;

	sum_of(table, key, bytes_of(place->mv_data, size), (uint8_t *)place->mv_data + size);
}

int store_put_checked(MDB_txn *txn, MDB_dbi table, MDB_val *key, struct bytes value, unsigned flags)
{
	MDB_val place = {.mv_size = value.size + STORE_SUM_SIZE};
	int error = mdb_put(txn, table, key, &place, flags | MDB_RESERVE);

	if (error != 0)
		return error;
	memcpy(place.mv_data, value.data, value.size);
	seal_value(table, key, &place);
	return 0;
}

bool store_checked(MDB_dbi table, const MDB_val *key, const MDB_val *stored, struct bytes *value)
{
	uint8_t sum[STORE_SUM_SIZE];

	if (stored->mv_size < STORE_SUM_SIZE)
		return false;
	*value = bytes_of(stored->mv_data, stored->mv_size - STORE_SUM_SIZE);
	sum_of(table, key, *value, sum);
	return memcmp(sum, value->data + value->size, STORE_SUM_SIZE) == 0;
}

MDB_val store_text_key(const char *text)
{
	return (MDB_val){.mv_size = strlen(text), .mv_data = (void *)(uintptr_t)text};
}

void store_chunk_key(uint64_t snapshot, uint32_t number, uint8_t out[STORE_CHUNK_KEY_SIZE])
{
	bytes_put_be64(out, snapshot);
	bytes_put_be32(out + 8, number);
}

/* ---- writing ---- */

size_t store_cached_size(size_t value_size)
{
	return NODE_SIZE + (value_size <= SMALL_VALUE_MAX ? value_size : 0);
}

/* Encodes everything before the bytes of the payload. */
static void put_entry_head(const struct log_entry *entry, struct buffer *out)
{
	uint8_t length[CBOR_HEAD_MAX];

	buffer_clear(out);
	cbor_put_array(out, 6);
	cbor_put_uint(out, entry->head.term);
	cbor_put_uint(out, entry->head.kind);
	cbor_put_uint(out, entry->head.commands);
	cbor_put_uint(out, entry->head.position);
	chain_put(out, &entry->head.chain);
	buffer_append(out, bytes_of(length, cbor_bytes_head(length, blob_size(entry->payload))));
}

void store_entry_put(const struct log_entry *entry, struct buffer *out)
{
	put_entry_head(entry, out);
	buffer_append(out, blob_bytes(entry->payload));
}

static int write_entries(MDB_txn *txn, MDB_dbi table, const struct persist *request, struct buffer *scratch)
{
	for (size_t i = 0; i < request->count; i++) {
		size_t index = request->entry[i].head.index;
		MDB_val key = {.mv_size = sizeof index, .mv_data = &index};
		struct bytes payload = blob_bytes(request->entry[i].payload);

		put_entry_head(&request->entry[i], scratch);
		MDB_val place = {.mv_size = scratch->size + payload.size + STORE_SUM_SIZE};
		/* Entries come in order, so pages get filled. */
		int error = mdb_put(txn, table, &key, &place, MDB_APPEND | MDB_RESERVE);

		if (error != 0)
			return error;
		memcpy(place.mv_data, scratch->data, scratch->size);
		memcpy((uint8_t *)place.mv_data + scratch->size, payload.data, payload.size);
		seal_value(table, &key, &place);
	}
	return 0;
}

/* Deletes log entries with from <= index < below. */
static int delete_entries(MDB_txn *txn, MDB_dbi table, size_t from, size_t below, struct store_mapping *mapping)
{
	MDB_val key = {.mv_size = sizeof from, .mv_data = &from};
	MDB_cursor *cursor;
	MDB_val value;
	int error = mdb_cursor_open(txn, table, &cursor);

	if (error != 0)
		return error;
	error = mdb_cursor_get(cursor, &key, &value, MDB_SET_RANGE);
	while (error == 0) {
		size_t index;

		memcpy(&index, key.mv_data, sizeof index);
		if (index >= below)
			break;
		store_mapping_visit(mapping, &value);
		error = mdb_cursor_del(cursor, 0);
		if (error == 0)
			error = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);   /* moves to the entry that took its place */
	}
	mdb_cursor_close(cursor);
	return error == MDB_NOTFOUND ? 0 : error;
}

/*
 * Deletes the chunks of all snapshots older than `index`, the one that counts now. 0: no snapshot counts any more,
 * and all chunks are deleted. Chunks of a newer snapshot stay: that one is being fetched while ours is written, and
 * its meta record comes after its chunks.
 */
static int delete_older_chunks(MDB_txn *txn, MDB_dbi table, uint64_t index, struct store_mapping *mapping)
{
	MDB_cursor *cursor;
	MDB_val key, value;
	uint8_t first[STORE_CHUNK_KEY_SIZE];
	int error = mdb_cursor_open(txn, table, &cursor);

	if (error != 0)
		return error;
	store_chunk_key(index, 0, first);
	for (error = mdb_cursor_get(cursor, &key, &value, MDB_FIRST); error == 0;
	     error = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) {
		if (index > 0 && memcmp(key.mv_data, first, sizeof index) >= 0)   /* big-endian, so keys ascend with indices */
			break;
		store_mapping_visit(mapping, &value);
		error = mdb_cursor_del(cursor, 0);
		if (error != 0)
			break;
	}
	mdb_cursor_close(cursor);
	return error == MDB_NOTFOUND ? 0 : error;
}

static int write_hard(MDB_txn *txn, MDB_dbi table, const struct hard_state *hard, struct buffer *scratch)
{
	MDB_val key = store_text_key(STORE_KEY_HARD);

	buffer_clear(scratch);
	cbor_put_array(scratch, 6);
	cbor_put_id(scratch, &hard->lineage);
	cbor_put_uint(scratch, hard->incarnation);
	cbor_put_uint(scratch, hard->term);
	cbor_put_id(scratch, &hard->vote.peer);
	cbor_put_uint(scratch, hard->vote.incarnation);
	cbor_put_bool(scratch, hard->had_three);
	return store_put_checked(txn, table, &key, buffer_bytes(scratch), 0);
}

static int write_meta(MDB_txn *txn, MDB_dbi table, const struct snapshot_meta *meta, struct buffer *scratch)
{
	MDB_val key = store_text_key(STORE_KEY_SNAPSHOT);

	buffer_clear(scratch);
	snapshot_meta_put(scratch, meta);
	return store_put_checked(txn, table, &key, buffer_bytes(scratch), 0);
}

static int forget_meta(MDB_txn *txn, MDB_dbi table)
{
	MDB_val key = store_text_key(STORE_KEY_SNAPSHOT);
	int error = mdb_del(txn, table, &key, NULL);

	return error == MDB_NOTFOUND ? 0 : error;
}

/*
 * From which entry on the log has to go before those of the request are written; 0: nothing. Where it is not known whether
 * an earlier attempt was carried out, its entries go too.
 */
static uint64_t truncate_from(const struct store_file *file, const struct persist *request)
{
	bool is_first_earlier = file->is_in_doubt && request->count > 0 &&
		(request->truncate_from == 0 || request->entry[0].head.index < request->truncate_from);

	return is_first_earlier ? request->entry[0].head.index : request->truncate_from;
}

static int write_one(MDB_txn *txn, const struct store_file *file, const struct persist *request, struct buffer *scratch,
	struct store_mapping *mapping)
{
	uint64_t from = truncate_from(file, request);
	int error = 0;

	if (from > 0)
		error = delete_entries(txn, file->log, from, SIZE_MAX, mapping);
	if (error == 0)
		error = write_entries(txn, file->log, request, scratch);
	if (error == 0 && request->has_hard)
		error = write_hard(txn, file->state, &request->hard, scratch);
	if (error == 0 && request->chunk_of > 0) {
		uint8_t at[STORE_CHUNK_KEY_SIZE];
		MDB_val key = {.mv_size = sizeof at, .mv_data = at};

		store_chunk_key(request->chunk_of, request->chunk_number, at);
		error = store_put_checked(txn, file->chunk, &key, blob_bytes(request->chunk), 0);
	}
	if (error == 0 && request->has_meta) {
		error = request->meta.index > 0 ? write_meta(txn, file->state, &request->meta, scratch) : forget_meta(txn, file->state);
		if (error == 0)
			error = delete_older_chunks(txn, file->chunk, request->meta.index, mapping);
	}
	if (error == 0 && request->log_first > 0)
		error = delete_entries(txn, file->log, 0, request->log_first, mapping);
	return error;
}

int store_last_index(MDB_txn *txn, MDB_dbi table, size_t *out)
{
	MDB_cursor *cursor;
	MDB_val key, value;
	int error = mdb_cursor_open(txn, table, &cursor);

	if (error != 0)
		return error;
	*out = 0;
	error = mdb_cursor_get(cursor, &key, &value, MDB_LAST);
	if (error == 0)
		memcpy(out, key.mv_data, sizeof *out);
	mdb_cursor_close(cursor);
	return error == MDB_NOTFOUND ? 0 : error;
}

/*
 * Records which transaction wrote last and where the log ended then. If a page goes back to an older state, this no
 * longer fits.
 */
static int write_tail(MDB_txn *txn, const struct store_file *file, struct buffer *scratch)
{
	MDB_val key = store_text_key(STORE_KEY_TAIL);
	size_t last;
	int error = store_last_index(txn, file->log, &last);

	if (error != 0)
		return error;
	buffer_clear(scratch);
	cbor_put_array(scratch, 2);
	cbor_put_uint(scratch, mdb_txn_id(txn));
	cbor_put_uint(scratch, last);
	return store_put_checked(txn, file->state, &key, buffer_bytes(scratch), 0);
}

/* Commits what was written, with the tail; or nothing, if there was an error. Empties scratch. */
static int end_write(MDB_txn *txn, const struct store_file *file, struct buffer *scratch, int error)
{
	if (error == 0)
		error = write_tail(txn, file, scratch);
	buffer_fini(scratch);
	if (error == 0)
		return mdb_txn_commit(txn);
	mdb_txn_abort(txn);
	return error;
}

static bool replaces_snapshot(struct persist *const *request, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (request[i]->has_meta)
			return true;
	}
	return false;
}

static size_t cached_size_of(struct persist *const *request, size_t count)
{
	size_t size = 0;

	for (size_t i = 0; i < count; i++)
		for (size_t n = 0; n < request[i]->count; n++)
			size += store_cached_size(blob_size(request[i]->entry[n].payload)) + sizeof(struct entry_head);
	return size;
}

static int find_mapping(MDB_txn *txn, const struct store_file *file, struct store_mapping *mapping)
{
	int error = store_mapping_add(mapping, txn, file->chunk);

	return error == 0 ? store_mapping_add(mapping, txn, file->log) : error;
}

/* salt: for the records of recent entries from now on; 0: there will be none. See store_file_wal.c. */
static int write_all(struct store_file *file, struct persist *const *request, size_t count, uint64_t salt)
{
	struct buffer scratch = {0};
	struct store_mapping mapping = {0};
	uint64_t transaction, needs = store_needs_after(file, request, count);
	MDB_txn *txn;
	int error = mdb_txn_begin(file->env, NULL, 0, &txn);

	if (error != 0)
		return error;
	transaction = mdb_txn_id(txn);
	if (replaces_snapshot(request, count))
		error = find_mapping(txn, file, &mapping);   /* before the first write */
	file->cached = NODE_SIZE + cached_size_of(request, count); /* with the tail */
	if (error == 0)
		error = store_take_recent(txn, file);
	if (error == 0 && (salt != file->salt || needs != file->needs))
		error = store_owner_change(txn, file, salt, needs);
	for (size_t i = 0; i < count && error == 0; i++)
		error = write_one(txn, file, request[i], &scratch, &mapping);
	error = end_write(txn, file, &scratch, error);
	if (error != 0)
		return error;
	file->needs = needs;
	store_begin_recent(file, salt, transaction);
	return 0;
}

/*
 * LMDB returns EIO when the disk took only part of a write, which is what a full disk does. What statvfs says of quotas
 * and of file systems that copy on write is too good, so this tries.
 */
static bool disk_is_full(const char *directory)
{
	int fd = open(directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
	struct statvfs disk;
	uint8_t *some;
	int error;

	if (fd < 0)
		return errno == ENOSPC || errno == EDQUOT ||
			(statvfs(directory, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize < ROOM_MIN);
	some = memory_new(ROOM_MIN);
	some[0] = 1;
	error = file_write(fd, bytes_of(some, ROOM_MIN));
	if (error == 0 && fsync(fd) != 0)
		error = errno;
	memory_free(some);
	close(fd);
	return error == ENOSPC || error == EDQUOT;
}

static int inode_of(const char *directory, struct file_inode *out)
{
	char path[PATH_MAX];
	int error = directory_join(directory, STORE_DATA, path);

	return error == 0 ? file_inode_at(AT_FDCWD, path, out) : error;
}

static bool is_at_size_limit(const struct store_file *file)
{
	struct file_inode inode = {0};
	struct rlimit limit;

	return getrlimit(RLIMIT_FSIZE, &limit) == 0 && inode_of(file->directory, &inode) == 0 && (rlim_t)inode.size >= limit.rlim_cur;
}

/* Replaces the EIO of a partial write by its cause. Every lack of space becomes ENOSPC. */
static int cause_of(const struct store_file *file, int error)
{
	if (error == EIO && is_at_size_limit(file))
		return EFBIG;
	return error == EDQUOT || (error == EIO && disk_is_full(file->directory)) ? ENOSPC : error;
}

/* cp(1) overwrites a file in place, so a restored copy has the same inode. */
static bool was_rewound(const struct store_file *file)
{
	if (!file->env || file->salt == 0 || !file->wal.is_open)
		return false;
	return store_lacks_transaction(file, file->wal.transaction) || store_wal_was_rewound(&file->wal);
}

/* Writes to a removed or overwritten file succeed, but the next start would not find them. */
int store_file_check_in_place(const struct store_file *file)
{
	struct file_inode inode = {0};
	int error = inode_of(file->directory, &inode);

	if (error != 0)
		return error;
	if (file->env && inode.number != file->inode)
		return ENOENT;
	if (file->env && inode.size < file->size)
		return ESTALE;   /* reading a mapped page beyond the end would raise SIGBUS */
	return was_rewound(file) ? ESTALE : 0;
}

bool store_file_wal_is_displaced(const struct store_file *file)
{
	return file->wal.is_open && !store_wal_is_in_place(&file->wal, file->directory);
}

static int open_again(struct store_file *file)
{
	struct store_file again;
	int error = store_file_open(file->directory, &again);

	if (error != 0)
		return error;
	if (again.is_wal_lost) {
		store_file_close(&again);
		return MDB_CORRUPTED;
	}
	again.is_in_doubt = true;
	again.allows_small_wal = file->allows_small_wal;
	memory_free(file->directory);
	*file = again;
	return 0;
}

static int grow(struct store_file *file)
{
	file->map_size *= 2;
	return mdb_env_set_mapsize(file->env, file->map_size);
}

/* The next write opens the environment again. */
static void close_environment(struct store_file *file)
{
	store_close_recent(file);
	mdb_env_close(file->env);
	file->env = NULL;
}

static int store_file_open_at(const char *path, struct store_file *out);

static bool is_at_same_transaction(MDB_env *a, MDB_env *b)
{
	MDB_envinfo first, second;

	return mdb_env_info(a, &first) == 0 && mdb_env_info(b, &second) == 0 && first.me_last_txnid == second.me_last_txnid;
}

/*
 * Until an environment is closed, LMDB caches the single pages of its largest transaction, and its list of freed pages stays
 * resident. The file is opened through its descriptor, because LMDB would create a file that was removed meanwhile.
 * Returns false if the old environment stays.
 */
static bool renew_environment(struct store_file *file)
{
	struct store_file fresh;
	char path[32];
	int fd;

	if (!allocator_can_double() || mdb_env_get_fd(file->env, &fd) != 0)
		return false;
	snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	if (store_file_open_at(path, &fresh) != 0)
		return false;
	if (!is_at_same_transaction(file->env, fresh.env)) {
		mdb_env_close(fresh.env);
		return false;
	}
	mdb_env_close(file->env);
	file->env = fresh.env;
	file->map_size = fresh.map_size;
	file->map_uses = 0;
	file->cached = 0;
	return true;
}

/* Deleting a snapshot and the log before it reads pages all over the file. Other transactions read only a few. */
static void release_pages_if_due(struct store_file *file, struct persist *const *request, size_t count)
{
	bool is_due = ++file->map_uses >= STORE_MAP_USES_MAX || replaces_snapshot(request, count);

	if ((file->cached > CACHED_MAX || replaces_snapshot(request, count)) && renew_environment(file))
		return;
	if (is_due && store_release_pages(file) != 0)
		close_environment(file);   /* the transaction is committed all the same */
}

/* A second environment would briefly count against a resource limit. */
void store_file_release_memory(struct store_file *file)
{
	if (!file->env || store_file_check_in_place(file) != 0)
		return;
	if (file->cached > 0 && memory_limit_of_resources() == UINT64_MAX)
		(void)renew_environment(file);
	if (store_release_pages(file) != 0)
		close_environment(file);
}

/*
 * When a disk that copies on write is full, even LMDB's meta page cannot be overwritten. LMDB refuses everything from then
 * on, and what became of the transaction is open. So the environment is closed, and the next attempt begins with
 * another one.
 */
static int write_or_grow(struct store_file *file, struct persist *const *request, size_t count, uint64_t salt)
{
	int error = write_all(file, request, count, salt);
	struct file_inode inode = {0};

	while (error == MDB_MAP_FULL) {
		error = grow(file);
		if (error == 0)
			error = write_all(file, request, count, salt);
	}
	if (error == 0) {
		if (inode_of(file->directory, &inode) == 0 && inode.size > file->size)
			file->size = inode.size;
		file->is_in_doubt = false;
		release_pages_if_due(file, request, count);
	}
	error = cause_of(file, error);
	if (error != ENOSPC)
		return error;
	close_environment(file);
	return ENOSPC;
}

int store_file_write(struct store_file *file, struct persist *const *request, size_t count)
{
	int error = store_file_check_in_place(file);

	if (error == 0 && !file->env)
		error = open_again(file);
	if (error != 0)
		return cause_of(file, error);
	if (file->salt == 0)
		return write_or_grow(file, request, count, store_is_recent(file, request, count) ? store_create_wal(file) : 0);
	/* The owner's record must stop naming an unusable log before a later write can create a new one. */
	if (file->is_wal_lost || !file->wal.is_open || !store_wal_is_in_place(&file->wal, file->directory))
		return write_or_grow(file, request, count, 0);
	if (!store_is_recent(file, request, count))
		return write_or_grow(file, request, count, file->salt);
	if (store_append_recent(file, request, count))
		return 0;
	return write_or_grow(file, request, count, store_plan_larger_wal(file) ? 0 : file->salt);
}

int store_file_settle(struct store_file *file)
{
	if (file->is_wal_lost)
		return MDB_CORRUPTED;
	if (store_file_check_in_place(file) == ESTALE)
		return ESTALE;
	return file->env && file->salt != 0 ? write_or_grow(file, NULL, 0, 0) : 0;
}

/* Writes the tail, and before it the owner unless `group` is NULL. */
static int write_frame(struct store_file *file, const struct id *group, const struct id *peer)
{
	struct buffer scratch = {0};
	MDB_txn *txn;
	int error = file->env ? mdb_txn_begin(file->env, NULL, 0, &txn) : ENOMEM;   /* the last remap failed */

	if (error != 0)
		return error;
	if (group)
		error = store_owner_put(txn, file, &(struct store_owner){.group = *group, .peer = *peer, .needs = file->needs});
	return end_write(txn, file, &scratch, error);
}

int store_file_put_owner(struct store_file *file, const struct id *group, const struct id *peer)
{
	return write_frame(file, group, peer);
}

int store_file_change_group(struct store_file *file, const struct id *group, const struct id *peer)
{
	struct buffer scratch = {0};
	MDB_txn *txn;
	int error = file->is_wal_lost ? 0 : store_file_settle(file);

	if (error == 0)
		error = file->env ? mdb_txn_begin(file->env, NULL, 0, &txn) : ENOMEM;
	if (error != 0)
		return error;
	error = store_take_recent(txn, file);
	if (error == 0)
		error = store_owner_put(txn, file,
			&(struct store_owner){.group = *group, .peer = *peer, .salt = file->salt, .needs = file->needs});
	error = end_write(txn, file, &scratch, error);
	return cause_of(file, error);
}

/* in a transaction of its own */
static int store_file_write_tail(struct store_file *file)
{
	return write_frame(file, NULL, NULL);
}

/* ---- open and close ---- */

bool store_file_is_damage(int error)
{
	switch (error) {
	case MDB_VERSION_MISMATCH:
	case MDB_MAP_FULL:
	case MDB_DBS_FULL:
	case MDB_READERS_FULL:
	case MDB_TLS_FULL:
	case MDB_TXN_FULL:
	case MDB_MAP_RESIZED:
	case MDB_PANIC:   /* an earlier error was the reason */
		return false;
	default:
		return error < 0;
	}
}

/* The first transaction creates all tables. If one is missing later, LMDB's header points to a wrong page. */
static int open_tables(struct store_file *file)
{
	MDB_envinfo info;
	unsigned create = mdb_env_info(file->env, &info) == 0 && info.me_last_txnid == 0 ? MDB_CREATE : 0;
	MDB_txn *txn;
	int error = mdb_txn_begin(file->env, NULL, 0, &txn);

	if (error != 0)
		return error;
	error = mdb_dbi_open(txn, "log", create | MDB_INTEGERKEY, &file->log);
	if (error == 0)
		error = mdb_dbi_open(txn, "chunk", create, &file->chunk);
	if (error == 0)
		error = mdb_dbi_open(txn, "state", create, &file->state);
	if (error == 0)
		return mdb_txn_commit(txn);
	mdb_txn_abort(txn);
	return error == MDB_NOTFOUND ? MDB_CORRUPTED : error;
}

/* LMDB 1.0, whose pre-releases start at 0.9.90, has another file format. It would report an intact store as damaged. */
static bool is_library_compatible(void)
{
	int major, minor, patch;

	(void)mdb_version(&major, &minor, &patch);
	return MDB_VERINT(major, minor, patch) < MDB_VERINT(0, 9, 90);
}

/*
 * The lock of the directory keeps others out, and transactions follow each other. LMDB's own locks are in a mapped
 * file, and a page of it for which a full disk has no room would end the process.
 */
static int open_environment(MDB_env *env, const char *path)
{
	/* LMDB allocates lists of 3 MiB, and uses a few pages of them. */
	struct allocator_sparse sparse = allocator_sparse_begin();
	int error = mdb_env_open(env, path, MDB_NOSUBDIR | MDB_NOLOCK, 0600), fd;

	allocator_sparse_end(sparse);
	if (error == 0 && mdb_env_get_fd(env, &fd) == 0)
		(void)fcntl(fd, F_SETFD, FD_CLOEXEC); /* LMDB leaves it inheritable */
	return error;
}

/* By itself, LMDB would raise a map only to the used size, so the next transaction would find it full. */
static size_t map_size_for(const char *path)
{
	struct stat about;
	size_t size = MAP_FIRST;

	if (stat(path, &about) != 0)
		return size;   /* LMDB creates the file, or reports the error */
	while (size - MAP_SPARE < (uint64_t)about.st_size && size <= SIZE_MAX / 2)
		size *= 2;
	return size;
}

/* Opens the environment in `path`, which is a file. Returns 0, errno or an error of LMDB. */
static int store_file_open_at(const char *path, struct store_file *out)
{
	struct store_file file = {.map_size = map_size_for(path)};
	MDB_envinfo info;
	MDB_stat about;
	int error = is_library_compatible() ? store_meta_pages_fit(path) : ELIBBAD;

	if (error == 0)
		error = mdb_env_create(&file.env);
	if (error != 0)
		return error;
	error = mdb_env_set_maxdbs(file.env, 3);
	if (error == 0)
		error = mdb_env_set_mapsize(file.env, file.map_size);
	if (error == 0)
		error = open_environment(file.env, path);
	if (error == 0)
		error = mdb_env_info(file.env, &info);
	if (error == 0)
		error = mdb_env_stat(file.env, &about);
	if (error == 0) {
		file.page_size = about.ms_psize;
		file.map_size = info.me_mapsize;   /* an existing map may be larger */
		error = open_tables(&file);
	}
	if (error != 0) {
		mdb_env_close(file.env);
		return error;
	}
	*out = file;
	return 0;
}

int store_file_open(const char *directory, struct store_file *out)
{
	char path[PATH_MAX], copy[PATH_MAX];
	struct file_inode inode = {0};
	int error;

	if (snprintf(copy, sizeof copy, "%s/" STORE_COPY, directory) >= (int)sizeof copy)
		return ENAMETOOLONG;
	snprintf(path, sizeof path, "%s/" STORE_DATA, directory);
	(void)unlink(copy);   /* a crash may have left it behind */
	error = store_file_open_at(path, out);
	if (error != 0)
		return error;
	out->directory = memory_copy_text(directory);
	error = inode_of(directory, &inode);
	out->inode = inode.number;
	out->size = inode.size;
	if (error == 0)
		error = store_find_recent(out);
	if (error != 0)
		store_file_close(out);
	return error;
}

void store_file_close(struct store_file *file)
{
	store_close_recent(file);
	if (file->env)
		mdb_env_close(file->env);
	memory_free(file->directory);
	*file = (struct store_file){.env = NULL};
}

/* ---- compaction ---- */

/*
 * LMDB uses the pages of what was deleted again, but never shortens its file.
 *
 *     data.mdb            in use                     in use                        gone
 *     data.mdb.compact                  copied, with a tail of its own, synced  -> renamed to data.mdb
 *
 * A copy that a crash left behind counts for nothing, and is removed at the next start.
 */

static bool has_room(const char *directory, uint64_t size)
{
	struct statvfs disk;

	return statvfs(directory, &disk) == 0 && store_copy_fits(size, (uint64_t)disk.f_bavail * disk.f_frsize);
}

/* Transactions are counted anew in the copy, so it needs another tail. Writing that syncs the whole copy. */
static int finish_copy(const char *path, const struct id *group, const struct id *peer)
{
	enum store_read read = STORE_READ_DAMAGED;
	struct store_file copy;
	int error = store_file_open_at(path, &copy);

	if (error != 0)
		return error;
	error = store_file_write_tail(&copy);
	if (error == 0)
		error = store_file_read(&copy, group, peer, NULL, &read);
	store_file_close(&copy);
	return error == 0 && read != STORE_READ_WHOLE ? MDB_CORRUPTED : error;
}

static int copy_to(const struct store_file *file, const char *path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	int error;

	if (fd < 0)
		return errno;
	bool has_turn = allocator_turn_take(TURN_COPY);

	error = mdb_env_copyfd2(file->env, fd, MDB_CP_COMPACT);
	if (has_turn)
		allocator_turn_end(TURN_COPY);
	return close(fd) != 0 && error == 0 ? errno : error;
}

int store_file_compact(struct store_file *file, const struct id *group, const struct id *peer)
{
	char now[PATH_MAX], copy[PATH_MAX];
	struct store_file compact;
	struct store_size size;
	int error;

	if (snprintf(copy, sizeof copy, "%s/" STORE_COPY, file->directory) >= (int)sizeof copy || store_file_size(file, &size) != 0 ||
		!has_room(file->directory, size.used))
		return 0;
	error = store_file_settle(file);   /* transactions are counted anew: what follows one of the old file would follow another */
	if (error != 0 && error != ENOSPC)
		store_file_close(file);
	if (error != 0 || !file->env)
		return error == ENOSPC ? 0 : error;
	snprintf(now, sizeof now, "%s/" STORE_DATA, file->directory);
	if (copy_to(file, copy) != 0 || finish_copy(copy, group, peer) != 0 || rename(copy, now) != 0) {
		(void)unlink(copy);
		return 0;
	}
	/* Nothing may be written to the new file, and answered, before its name is on the disk. */
	error = directory_sync(file->directory);
	if (error == 0)
		error = store_file_open(file->directory, &compact);
	compact.allows_small_wal = file->allows_small_wal;
	store_file_close(file);
	if (error == 0)
		*file = compact;
	return error;
}
