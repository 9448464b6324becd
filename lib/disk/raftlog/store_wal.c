/*
 * store_wal.c - see store_wal.h.
 */
#include "disk/raftlog/store_wal.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/checksum.h"
#include "io/os/directory.h"
#include "io/os/file.h"

#define SECTORS_MAX (STORE_WAL_SIZE / STORE_WAL_SECTOR)
#define PAYLOAD (STORE_WAL_SECTOR - STORE_WAL_HEADER)   /* bytes of a record in one sector */
#define SUM_SIZE 8
/* Bytes. The kernel caches one large write as one large folio, and then visits all its blocks for every small append. */
#define FORMAT_STEP 16384

static_assert(STORE_WAL_SIZE % FORMAT_STEP == 0 && STORE_WAL_SMALL % FORMAT_STEP == 0, "a log is formatted in whole steps");
static_assert(SECTORS_MAX <= UINT16_MAX, "a header has two bytes for the number of a sector");

/* The part of a header that all sectors of one record share. A sector that was never used has only the salt. */
struct wal_record {
	uint64_t salt;
	uint64_t transaction;
	uint64_t checksum;               /* distinguishes the record from a torn one that started in the same sector */
	uint32_t size;
	uint16_t first;
};

/* ---- sectors ---- */

static uint64_t checksum64(struct bytes data)
{
	struct checksum sum = checksum_of(data);

	return bytes_get_be64(sum.byte);
}

static size_t sectors_for(size_t record_size)
{
	return (record_size + PAYLOAD - 1) / PAYLOAD;
}

static void append_sector(struct buffer *out, const struct wal_record *record, size_t number, struct bytes part)
{
	uint8_t *sector = buffer_extend(out, STORE_WAL_SECTOR);

	ASSERT(part.size <= PAYLOAD && number < SECTORS_MAX);
	memset(sector, 0, STORE_WAL_SECTOR);
	bytes_put_be64(sector + 8, record->salt);
	bytes_put_be64(sector + 16, record->transaction);
	bytes_put_be64(sector + 24, record->checksum);
	bytes_put_be32(sector + 32, record->size);
	bytes_put_be32(sector + 36, (uint32_t)record->first << 16 | (uint32_t)number);
	if (part.size > 0)
		memcpy(sector + STORE_WAL_HEADER, part.data, part.size);
	bytes_put_be64(sector, checksum64(bytes_of(sector + SUM_SIZE, STORE_WAL_SECTOR - SUM_SIZE)));
}

/* Returns false if the sector is missing or corrupt, or belongs to another position or another log. */
static bool decode_sector(const struct store_wal *wal, struct bytes file, size_t number, struct wal_record *out)
{
	const uint8_t *sector;
	uint32_t numbers;

	if (number >= file.size / STORE_WAL_SECTOR)
		return false;
	sector = file.data + number * STORE_WAL_SECTOR;
	numbers = bytes_get_be32(sector + 36);
	*out = (struct wal_record){.salt = bytes_get_be64(sector + 8),
		.transaction = bytes_get_be64(sector + 16),
		.checksum = bytes_get_be64(sector + 24),
		.size = bytes_get_be32(sector + 32),
		.first = (uint16_t)(numbers >> 16)};
	return bytes_get_be64(sector) == checksum64(bytes_of(sector + SUM_SIZE, STORE_WAL_SECTOR - SUM_SIZE)) &&
		out->salt == wal->id.salt && (numbers & UINT16_MAX) == number;
}

/* ---- records ---- */

static bool records_equal(const struct wal_record *a, const struct wal_record *b)
{
	return a->transaction == b->transaction && a->checksum == b->checksum && a->size == b->size && a->first == b->first;
}

/* Returns the size in bytes of the complete, current record that starts in this sector, or 0 if there is none. */
static size_t record_size_at(const struct store_wal *wal, struct bytes file, size_t first)
{
	struct wal_record record, next;

	if (!decode_sector(wal, file, first, &record) || record.transaction != wal->transaction || record.first != first)
		return 0;
	for (size_t i = 1; i < sectors_for(record.size); i++)
		if (!decode_sector(wal, file, first + i, &next) || !records_equal(&record, &next))
			return 0;
	return record.size;
}

/* Returns the number of sectors that hold current records. Appends the records to *out, unless it is NULL. */
static size_t scan_records(const struct store_wal *wal, struct bytes file, struct buffer *out)
{
	size_t number = 0, left;

	while ((left = record_size_at(wal, file, number)) > 0)
		for (; left > 0; number++) {
			size_t size = left < PAYLOAD ? left : PAYLOAD;

			if (out)
				buffer_append(out, bytes_of(file.data + number * STORE_WAL_SECTOR + STORE_WAL_HEADER, size));
			left -= size;
		}
	return number;
}

static bool has_damage(const struct store_wal *wal, struct bytes file)
{
	for (size_t number = 0; number < wal->id.size / STORE_WAL_SECTOR; number++) {
		struct wal_record record;

		if (!decode_sector(wal, file, number, &record))
			return true;
		/* LMDB's file is older than the log. */
		if (record.transaction > wal->transaction)
			return true;
		/* A record is written only after the previous one is synced, so the disk has lost a write. */
		if (record.transaction == wal->transaction && record.first > wal->used)
			return true;
	}
	return false;
}

/* ---- the file ---- */

static int path_of(const char *directory, char out[PATH_MAX])
{
	return directory_join(directory, STORE_WAL_FILE, out);
}

/* Returns 0 on failure, so that the log counts as replaced. */
static uint64_t inode_of(int fd)
{
	struct file_inode inode;

	return file_inode_at(fd, "", &inode) == 0 ? inode.number : 0;
}

/* The log is read before every append. A new access time would make each sync write the inode too. */
static int open_log(const char *path, int flags)
{
	int fd = open(path, flags | O_RDWR | O_CLOEXEC, 0600);

	if (fd >= 0)
		(void)fcntl(fd, F_SETFL, O_NOATIME);   /* only the file's owner may set it */
	return fd;
}

/* Reads the first `size` bytes into the empty buffer, or fewer if the file is shorter. */
static int read_start(int fd, size_t size, struct buffer *out)
{
	return lseek(fd, 0, SEEK_SET) == 0 ? file_read_part(fd, size, out) : errno;
}

/* Frees the buffer, so that it takes no memory during the sync that follows. */
static int write_sectors(int fd, size_t first, struct buffer *sectors)
{
	ssize_t written = pwrite(fd, sectors->data, sectors->size, (off_t)(first * STORE_WAL_SECTOR));
	int error = written == (ssize_t)sectors->size ? 0 : written < 0 ? errno : ENOSPC;

	buffer_fini(sectors);
	return error;
}

static int format(int fd, struct store_wal_id id)
{
	const size_t step = FORMAT_STEP / STORE_WAL_SECTOR;
	int error = ftruncate(fd, (off_t)id.size) == 0 ? 0 : errno;

	for (size_t first = 0; first < id.size / STORE_WAL_SECTOR && error == 0; first += step) {
		struct buffer sectors = {0};

		for (size_t number = first; number < first + step; number++)
			append_sector(&sectors, &(struct wal_record){.salt = id.salt}, number, (struct bytes){0});
		error = write_sectors(fd, first, &sectors);
	}
	return error == 0 && fdatasync(fd) != 0 ? errno : error;
}

int store_wal_create(const char *directory, struct store_wal_id id, struct store_wal *out)
{
	char path[PATH_MAX];
	int fd, error = path_of(directory, path);

	ASSERT(id.salt != 0 && (id.size == STORE_WAL_SIZE || id.size == STORE_WAL_SMALL));
	if (error != 0)
		return error;
	fd = open_log(path, O_CREAT);
	if (fd < 0)
		return errno;
	error = format(fd, id);
	if (error == 0)
		error = directory_sync(directory);
	if (error != 0) {
		close(fd);
		(void)unlink(path);
		return error;
	}
	*out = (struct store_wal){.is_open = true, .fd = fd, .inode = inode_of(fd), .id = id};
	return 0;
}

int store_wal_open(const char *directory, struct store_wal_id id, uint64_t transaction, struct store_wal *out, bool *is_damaged)
{
	struct store_wal wal = {.is_open = true, .id = id, .transaction = transaction};
	struct buffer file = {0};
	char path[PATH_MAX];
	int error = path_of(directory, path);

	*out = (struct store_wal){0};
	*is_damaged = true;
	if (error != 0)
		return error;
	wal.fd = open_log(path, 0);
	if (wal.fd < 0)
		return errno == ENOENT ? 0 : errno;
	wal.inode = inode_of(wal.fd);
	error = read_start(wal.fd, id.size, &file);
	if (error == 0) {
		wal.used = scan_records(&wal, buffer_bytes(&file), NULL);
		*is_damaged = has_damage(&wal, buffer_bytes(&file));
	}
	buffer_fini(&file);
	/* A killed process may have left its last record unsynced, and from now on that record counts as durable. */
	if (error == 0 && wal.used > 0 && fdatasync(wal.fd) != 0)
		error = errno;
	if (error == 0)
		*out = wal;
	else
		close(wal.fd);
	return error;
}

void store_wal_close(struct store_wal *wal)
{
	if (wal->is_open)
		close(wal->fd);
	*wal = (struct store_wal){0};
}

bool store_wal_is_in_place(const struct store_wal *wal, const char *directory)
{
	struct file_inode named;
	char path[PATH_MAX];

	return path_of(directory, path) == 0 && file_inode_at(AT_FDCWD, path, &named) == 0 && named.number == wal->inode &&
		named.size == (off_t)wal->id.size;
}

bool store_wal_was_rewound(const struct store_wal *wal)
{
	uint8_t sector[STORE_WAL_SECTOR];
	ssize_t size;

	if (!wal->is_open || wal->used == 0)
		return false;
	size = pread(wal->fd, sector, sizeof sector, (off_t)((wal->used - 1) * STORE_WAL_SECTOR));
	if (size != (ssize_t)sizeof sector)
		return size >= 0; /* cp(1) truncates the file before it writes; store_wal_read reports I/O errors */
	return bytes_get_be64(sector + 8) != wal->id.salt || bytes_get_be64(sector + 16) != wal->transaction;
}

bool store_wal_has_room(const struct store_wal *wal, size_t record_size)
{
	return wal->is_open && record_size <= (wal->id.size / STORE_WAL_SECTOR - wal->used) * PAYLOAD;
}

int store_wal_append(struct store_wal *wal, struct bytes record)
{
	const struct wal_record header = {.salt = wal->id.salt,
		.transaction = wal->transaction,
		.checksum = checksum64(record),
		.size = (uint32_t)record.size,
		.first = (uint16_t)wal->used};
	struct buffer sectors = {0};
	int error;

	ASSERT(record.size > 0 && wal->transaction > 0 && store_wal_has_room(wal, record.size));
	for (size_t at = 0; at < record.size; at += PAYLOAD) {
		size_t left = record.size - at;

		append_sector(&sectors, &header, wal->used + at / PAYLOAD,
			bytes_of(record.data + at, left < PAYLOAD ? left : PAYLOAD));
	}
	error = write_sectors(wal->fd, wal->used, &sectors);
	if (error == 0 && fdatasync(wal->fd) != 0)
		error = errno;
	if (error == 0)
		wal->used += sectors_for(record.size);
	return error;
}

int store_wal_read(const struct store_wal *wal, struct buffer *out)
{
	struct buffer file = {0};
	int error;

	if (wal->used == 0)
		return 0;
	buffer_extend(out, wal->used * PAYLOAD);   /* grow once */
	out->size -= wal->used * PAYLOAD;
	error = read_start(wal->fd, wal->used * STORE_WAL_SECTOR, &file);
	if (error == 0 && scan_records(wal, buffer_bytes(&file), out) != wal->used)
		error = EIO;
	buffer_fini(&file);
	return error;
}

void store_wal_restart(struct store_wal *wal, uint64_t transaction)
{
	wal->transaction = transaction;
	wal->used = 0;
}
