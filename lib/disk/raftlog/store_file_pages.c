/*
 * store_file_pages.c - LMDB's own pages: whether they can be what LMDB wrote, and how many of them are free.
 */
#include "disk/raftlog/store_file_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PAGE_HEAD 16
#define PAGE_MIN 512
#define PAGE_MAX 65536
#define META_MAGIC 0xBEEFC0DEu
#define META_FORMAT 1                    /* of LMDB 0.9 */
#define AHEAD_MAX ((uint64_t)1 << 30)    /* bytes that LMDB may have allotted without writing to them */

/* A meta page of LMDB behind its head (format 1, 64 bits). */
struct meta {
	uint32_t magic;
	uint32_t format;
	uint64_t address;
	uint64_t map_size;
	uint32_t page_size;
	uint8_t tables[92];
	uint64_t last_page;
	uint64_t transaction;
};

static int read_meta(int fd, uint64_t page, struct meta *out)
{
	ssize_t got = pread(fd, out, sizeof *out, (off_t)page + PAGE_HEAD);

	if (got < 0)
		return errno;
	return got == (ssize_t)sizeof *out ? 0 : MDB_CORRUPTED;
}

static bool is_page_size(uint32_t size)
{
	return size >= PAGE_MIN && size <= PAGE_MAX && (size & (size - 1)) == 0;
}

/*
 * LMDB writes its two meta pages in turn, and trusts the one with the higher transaction number. If rot lowered that
 * number, the environment would go back by one transaction, and nobody would notice.
 */
static bool numbers_fit(uint64_t first, uint64_t second)
{
	if (first == 0 && second == 0)
		return true;   /* a new environment */
	return first % 2 == 0 && (first + 1 == second || second + 1 == first);
}

/* LMDB maps as many pages as the meta page names. If rot made of them more than there is memory, that is not the memory's fault. */
static bool size_fits(const struct meta *meta, uint64_t size)
{
	return meta->last_page < (size + AHEAD_MAX) / meta->page_size;
}

static int metas_fit(int fd, uint64_t size)
{
	struct meta meta[2];
	int error = read_meta(fd, 0, &meta[0]);

	if (error == 0 && !is_page_size(meta[0].page_size))
		return MDB_CORRUPTED;
	if (error == 0)
		error = read_meta(fd, meta[0].page_size, &meta[1]);
	if (error != 0)
		return error;
	if (meta[0].magic != META_MAGIC || meta[1].magic != META_MAGIC || meta[0].format != meta[1].format)
		return MDB_CORRUPTED;
	if (meta[0].format != META_FORMAT)
		return MDB_VERSION_MISMATCH;
	return meta[0].page_size == meta[1].page_size && numbers_fit(meta[0].transaction, meta[1].transaction) &&
		size_fits(&meta[0], size) && size_fits(&meta[1], size) ? 0 : MDB_CORRUPTED;
}

int store_meta_pages_fit(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct stat about;
	int error = 0;

	if (fd < 0)
		return errno == ENOENT ? 0 : errno;
	if (fstat(fd, &about) != 0)
		error = errno;
	else if (about.st_size > 0)   /* else LMDB begins a new one */
		error = metas_fit(fd, (uint64_t)about.st_size);
	close(fd);
	return error;
}

bool store_lacks_transaction(const struct store_file *file, uint64_t transaction)
{
	struct meta meta;
	int fd;

	return mdb_env_get_fd(file->env, &fd) == 0 && read_meta(fd, transaction % 2 * file->page_size, &meta) == 0 &&
		meta.transaction < transaction;
}

/* LMDB does not align values. */
static size_t number_at(const MDB_val *value, size_t index)
{
	size_t number;

	memcpy(&number, (const uint8_t *)value->mv_data + index * sizeof number, sizeof number);
	return number;
}

/* A record of the table is [count, page, page, ...] in descending order. */
static bool pages_fit(const MDB_val *value, size_t last)
{
	size_t before = last + 1;

	if (value->mv_size < sizeof(size_t) || value->mv_size / sizeof(size_t) <= number_at(value, 0))
		return false;
	for (size_t i = 1; i <= number_at(value, 0); i++) {
		size_t page = number_at(value, i);

		if (page >= before || page <= 1)
			return false;
		before = page;
	}
	return true;
}

int store_free_pages(MDB_txn *txn, size_t *out)
{
	MDB_cursor *cursor;
	MDB_val key, value;
	MDB_envinfo info;
	int error = mdb_env_info(mdb_txn_env(txn), &info);

	*out = 0;
	if (error == 0)
		error = mdb_cursor_open(txn, STORE_FREE_TABLE, &cursor);
	if (error != 0)
		return error;
	for (error = mdb_cursor_get(cursor, &key, &value, MDB_FIRST); error == 0;
	     error = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) {
		if (!pages_fit(&value, info.me_last_pgno)) {
			error = MDB_CORRUPTED;
			break;
		}
		*out += number_at(&value, 0);
	}
	mdb_cursor_close(cursor);
	return error == MDB_NOTFOUND ? 0 : error;
}

/* Each transaction replaces the root page, and lists the old one under its own id. */
int store_free_table_fits(MDB_txn *txn)
{
	size_t newest;
	int error = store_last_index(txn, STORE_FREE_TABLE, &newest);

	return error == 0 && newest != mdb_txn_id(txn) ? MDB_CORRUPTED : error;
}

int store_release_pages(struct store_file *file)
{
	file->map_uses = 0;
	return mdb_env_set_mapsize(file->env, file->map_size);
}

int store_file_size(const struct store_file *file, struct store_size *out)
{
	size_t free_pages = 0;
	MDB_envinfo info;
	MDB_stat about;
	MDB_txn *txn;
	int error = mdb_txn_begin(file->env, NULL, MDB_RDONLY, &txn);

	if (error != 0)
		return error;
	error = store_free_pages(txn, &free_pages);
	mdb_txn_abort(txn);
	if (error == 0)
		error = mdb_env_info(file->env, &info);
	if (error == 0)
		error = mdb_env_stat(file->env, &about);
	if (error == 0)
		*out = (struct store_size){(info.me_last_pgno + 1 - free_pages) * about.ms_psize, free_pages * about.ms_psize};
	return error;
}

/* ---- when to compact ---- */

/*
 * When free pages are given back. A store that is written to always has some: snapshots take turns in them. Copying holds
 * up the start, or every request that comes in meanwhile, so then only much is given back, and little copied.
 */
#define START_WASTE_MIN ((size_t)4 << 20)
#define START_WASTE_TIMES 2              /* as many as there are pages in use, if those are more than LATER_COPY_MAX */
#define LATER_WASTE_MIN ((size_t)16 << 20)
#define LATER_WASTE_TIMES 4              /* as many as there are pages in use */
#define LATER_COPY_MAX ((size_t)64 << 20)
#define ROOM_LEFT ((uint64_t)16 << 20)

/* A nearly full disk needs the compaction most, so a small copy may take half of what is free. */
bool store_copy_fits(uint64_t size, uint64_t available)
{
	return available >= size + ROOM_LEFT || available / 2 >= size;
}

/* The next snapshot needs as many free pages as are in use, so a long copy has to free more than that. */
bool store_compacts_at_start(const struct store_size *size)
{
	return size->unused >= START_WASTE_MIN && size->unused / (size->used > LATER_COPY_MAX ? START_WASTE_TIMES : 1) >= size->used;
}

bool store_compacts_while_running(const struct store_size *size)
{
	return size->unused >= LATER_WASTE_MIN && size->unused / LATER_WASTE_TIMES >= size->used && size->used <= LATER_COPY_MAX;
}
