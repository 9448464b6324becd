/*
 * store_wal_legacy.c - see store_wal_legacy.h.
 */
#include "disk/raftlog/store_wal_legacy.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "core/base/crypto.h"
#include "io/os/file.h"

#define MAGIC 0x6d724c67u
#define HEAD_SIZE 32
#define SUM_SIZE 8
#define ALIGNMENT 8

struct legacy_wal_scan {
	uint64_t salt;
	uint64_t transaction;
	uint64_t count;   /* current records found so far */
	size_t size;      /* bytes of the file that they occupy */
};

static size_t record_size(size_t body)
{
	return (HEAD_SIZE + body + SUM_SIZE + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
}

static void sum_of(struct bytes record, uint8_t out[SUM_SIZE])
{
	struct id sum = id_hash(record);

	memcpy(out, sum.byte, SUM_SIZE);
}

/* Returns whether `at` starts with an intact record of this salt and transaction. */
static bool read_record(const struct legacy_wal_scan *scan, struct bytes at, uint64_t *number, struct bytes *body)
{
	uint8_t sum[SUM_SIZE];
	size_t size;

	if (at.size < HEAD_SIZE + SUM_SIZE || bytes_get_be32(at.data) != MAGIC)
		return false;
	size = bytes_get_be32(at.data + 4);
	if (size > at.size - HEAD_SIZE - SUM_SIZE || bytes_get_be64(at.data + 8) != scan->salt ||
		bytes_get_be64(at.data + 16) != scan->transaction)
		return false;
	*number = bytes_get_be64(at.data + 24);
	*body = bytes_of(at.data + HEAD_SIZE, size);
	sum_of(bytes_of(at.data, HEAD_SIZE + size), sum);
	return memcmp(sum, at.data + HEAD_SIZE + size, SUM_SIZE) == 0;
}

static void collect_records(struct legacy_wal_scan *scan, struct bytes file, struct buffer *out)
{
	struct bytes body;
	uint64_t number;

	while (scan->size < file.size &&
		read_record(scan, bytes_of(file.data + scan->size, file.size - scan->size), &number, &body) &&
		number == scan->count) {
		scan->count++;
		scan->size += record_size(body.size);
		buffer_append(out, body);
	}
}

static bool has_later_records(const struct legacy_wal_scan *scan, struct bytes file)
{
	struct bytes body;
	uint64_t number;

	for (size_t at = scan->size; at < file.size; at += ALIGNMENT)
		if (read_record(scan, bytes_of(file.data + at, file.size - at), &number, &body) && number > scan->count)
			return true;
	return false;
}

int store_wal_legacy_read(const char *directory, uint64_t salt, uint64_t transaction, struct store_wal_legacy *out)
{
	struct legacy_wal_scan scan = {.salt = salt, .transaction = transaction};
	struct buffer file = {0};
	char path[PATH_MAX];
	int error;

	*out = (struct store_wal_legacy){0};
	if (snprintf(path, sizeof path, "%s/" STORE_WAL_LEGACY_FILE, directory) >= (int)sizeof path)
		return ENAMETOOLONG;
	error = file_read_path(path, STORE_WAL_LEGACY_SIZE, &file);
	if (error == ENOENT)
		error = 0; /* a file that does not exist is empty */
	if (error == 0) {
		collect_records(&scan, buffer_bytes(&file), &out->records);
		out->is_missing = file.size < STORE_WAL_LEGACY_SIZE;
		out->is_damaged = has_later_records(&scan, buffer_bytes(&file));
	}
	buffer_fini(&file);
	return error;
}
