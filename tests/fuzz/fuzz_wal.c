/*
 * fuzz_wal.c - the write-ahead log of a store. The input replaces the first sectors of an empty log. The checksum of each
 * sector is then corrected, unless its first byte is 0xff.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/checksum.h"
#include "disk/raftlog/store_wal.h"

#define TRANSACTION 6
#define SECTORS_MAX 16

static const struct store_wal_id wal_id = {.salt = 5, .size = STORE_WAL_SMALL};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void overwrite(int fd, const uint8_t *data, size_t size)
{
	for (size_t at = 0; at + STORE_WAL_SECTOR <= size; at += STORE_WAL_SECTOR) {
		uint8_t sector[STORE_WAL_SECTOR];
		struct checksum sum = checksum_of(bytes_of(data + at + 8, sizeof sector - 8));

		memcpy(sector, data + at, sizeof sector);
		if (sector[0] != 0xff)
			memcpy(sector, sum.byte, 8);
		ASSERT(pwrite(fd, sector, sizeof sector, (off_t)at) == (ssize_t)sizeof sector);
	}
}

/* An append to an undamaged log keeps the earlier records. */
static void check(const char *directory)
{
	struct buffer before = {0}, after = {0};
	struct store_wal wal;
	bool is_damaged;

	ASSERT(store_wal_open(directory, wal_id, TRANSACTION, &wal, &is_damaged) == 0);
	ASSERT(wal.used <= SECTORS_MAX && store_wal_read(&wal, &before) == 0);
	if (!is_damaged) {
		ASSERT(store_wal_append(&wal, bytes_of_text("new")) == 0);
		store_wal_close(&wal);
		ASSERT(store_wal_open(directory, wal_id, TRANSACTION, &wal, &is_damaged) == 0 && !is_damaged);
		ASSERT(store_wal_read(&wal, &after) == 0 && after.size == before.size + 3);
		ASSERT(before.size == 0 || memcmp(before.data, after.data, before.size) == 0);
	}
	buffer_fini(&before);
	buffer_fini(&after);
	store_wal_close(&wal);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char directory[] = "/tmp/mosaik-fuzz.XXXXXX", path[64];
	struct store_wal wal;

	if (size > (size_t)SECTORS_MAX * STORE_WAL_SECTOR)
		return 0;
	ASSERT(mkdtemp(directory));
	ASSERT(store_wal_create(directory, wal_id, &wal) == 0);
	overwrite(wal.fd, data, size);
	store_wal_close(&wal);
	check(directory);
	snprintf(path, sizeof path, "%s/" STORE_WAL_FILE, directory);
	unlink(path);
	rmdir(directory);
	return 0;
}
