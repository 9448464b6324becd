/*
 * fuzz_wal_legacy.c - the legacy write-ahead log. Headers are corrected, and so are checksums unless the first byte of the
 * record number is odd. The fuzzer controls the sizes and numbers of the records, and the bytes between them.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/id.h"
#include "core/base/memory.h"
#include "disk/raftlog/store_wal_legacy.h"

#define HEAD 32
#define SUM 8
#define SALT 5
#define TRANSACTION 6

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void fix_records(uint8_t *file, size_t size)
{
	size_t at = 0;

	while (size - at >= HEAD + SUM) {
		uint8_t *record = file + at;
		size_t body = bytes_get_be32(record + 4) % (size - at - HEAD - SUM + 1);
		struct id sum;

		bytes_put_be32(record, 0x6d724c67);
		bytes_put_be32(record + 4, (uint32_t)body);
		bytes_put_be64(record + 8, SALT);
		bytes_put_be64(record + 16, TRANSACTION);
		bytes_put_be64(record + 24, bytes_get_be64(record + 24) >> 1);
		sum = id_hash(bytes_of(record, HEAD + body));
		if (record[24] % 2 == 0)
			memcpy(record + HEAD + body, sum.byte, SUM);
		at += (HEAD + body + SUM + 7) / 8 * 8;
		if (at > size)
			return;
	}
}

static void check(const char *directory)
{
	struct store_wal_legacy wal;

	ASSERT(store_wal_legacy_read(directory, SALT, TRANSACTION, &wal) == 0);
	ASSERT(!wal.is_missing && wal.records.size <= STORE_WAL_LEGACY_SIZE);
	buffer_fini(&wal.records);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char directory[] = "/tmp/mosaik-fuzz.XXXXXX", path[64];
	uint8_t *file;
	int fd;

	if (size > 4096)
		return 0;
	ASSERT(mkdtemp(directory));
	snprintf(path, sizeof path, "%s/recent.log", directory);
	fd = open(path, O_WRONLY | O_CREAT, 0600);
	file = memory_new(size + 1);
	if (size > 0)
		memcpy(file, data, size);
	fix_records(file, size);
	ASSERT(fd >= 0 && ftruncate(fd, (off_t)STORE_WAL_LEGACY_SIZE) == 0 && write(fd, file, size) == (ssize_t)size);
	close(fd);
	check(directory);
	memory_free(file);
	unlink(path);
	rmdir(directory);
	return 0;
}
