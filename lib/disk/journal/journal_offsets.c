/* journal_offsets.c - see journal_offsets.h. */
#include "disk/journal/journal_offsets.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/checksum.h"
#include "core/base/minmax.h"
#include "io/os/file.h"
#include "io/os/rename.h"
#include "core/wire/cbor.h"

#define FORMAT "mosaik places 2\n"
#define FORMAT_SIZE 16
#define FORMAT_FAMILY 14              /* bytes of it that all formats share */
#define SPARE_NAME "places.spare"
#define ENTRY_SIZE 32
#define RESERVE 16384                 /* bytes that are preallocated beyond one and a half times the content */
#define NUMBER_MAX (UINT64_MAX / 8)   /* of offsets and times, so that sums of a few cannot overflow */
#define PEEK_TRIES 5
#define SECTOR_SIZE 512

void journal_offsets_fini(struct journal_offsets *offsets)
{
	buffer_fini(&offsets->offsets);
	queue_fini(&offsets->segments);
	memset(offsets, 0, sizeof *offsets);
}

/* ---- encoding ---- */

static void put_segments(const struct queue *segments, struct buffer *out)
{
	const struct journal_segment *entry = queue_first(segments, sizeof *entry);
	size_t count = segments->count - segments->first;
	uint8_t head[CBOR_HEAD_MAX];

	buffer_append(out, bytes_of(head, cbor_bytes_head(head, count * ENTRY_SIZE)));
	for (size_t i = 0; i < count; i++) {
		uint8_t *at = buffer_extend(out, ENTRY_SIZE);

		bytes_put_be64(at, entry[i].first);
		bytes_put_be64(at + 8, entry[i].size);
		bytes_put_be64(at + 16, (uint64_t)entry[i].since);
		bytes_put_be64(at + 24, (uint64_t)entry[i].until);
	}
}

static void put_clock(const struct journal_clock *clock, struct buffer *out)
{
	cbor_put_array(out, 5);
	cbor_put_id(out, &clock->boot.id);
	cbor_put_uint(out, (uint64_t)clock->boot.uptime);
	cbor_put_uint(out, (uint64_t)msec_max(0, clock->time.wall));
	cbor_put_uint(out, (uint64_t)clock->time.skew);
	cbor_put_uint(out, (uint64_t)clock->time.grace);
}

void journal_offsets_encode(const struct journal_offsets *offsets, const struct id *stream, struct buffer *out)
{
	struct checksum sum;

	ASSERT(out->size == 0 && offsets->retention.age >= 0);
	buffer_append(out, bytes_of(FORMAT, FORMAT_SIZE));
	cbor_put_array(out, 7);
	cbor_put_id(out, stream);
	cbor_put_array(out, 2 * offsets->runs);
	for (size_t i = 0; i < offsets->runs; i++) {
		cbor_put_uint(out, offsets->run[i].number);
		cbor_put_uint(out, offsets->run[i].first);
	}
	cbor_put_bytes(out, buffer_bytes(&offsets->offsets));
	cbor_put_array(out, 2);
	cbor_put_uint(out, offsets->retention.bytes);
	cbor_put_uint(out, (uint64_t)offsets->retention.age);
	put_clock(&offsets->clock, out);
	cbor_put_uint(out, offsets->next);
	put_segments(&offsets->segments, out);
	sum = checksum_of(buffer_bytes(out));
	buffer_append(out, bytes_of(sum.byte, CHECKSUM_SIZE));
}

/* ---- decoding ---- */

static void get_segments(struct cbor *in, struct journal_offsets *out)
{
	struct bytes list = cbor_bytes(in);
	uint64_t least = 0;

	if (list.size == 0 || list.size % ENTRY_SIZE != 0)
		cbor_fail(in);
	for (size_t at = 0; at + ENTRY_SIZE <= list.size; at += ENTRY_SIZE) {
		struct journal_segment entry = {.first = bytes_get_be64(list.data + at),
			.size = bytes_get_be64(list.data + at + 8),
			.since = (msec)bytes_get_be64(list.data + at + 16),
			.until = (msec)bytes_get_be64(list.data + at + 24)};

		if (entry.first < least || entry.first > out->next || entry.since < 0 || entry.until < 0)
			cbor_fail(in);
		least = entry.first + 1;
		*(struct journal_segment *)queue_put(&out->segments, sizeof entry) = entry;
	}
}

static void get_format_2_fields(struct cbor *in, struct journal_offsets *out)
{
	cbor_array_of(in, 2);
	out->retention.bytes = cbor_uint(in);
	out->retention.age = (msec)cbor_uint_up_to(in, MSEC_NEVER);
	cbor_array_of(in, 5);
	out->clock.boot.id = cbor_id(in);
	out->clock.boot.uptime = (msec)cbor_uint_up_to(in, NUMBER_MAX);
	out->clock.time.wall = (msec)cbor_uint_up_to(in, NUMBER_MAX);
	out->clock.time.skew = (msec)cbor_uint_up_to(in, NUMBER_MAX);
	out->clock.time.grace = (msec)cbor_uint_up_to(in, RETENTION_CLOCK_GRACE);
	out->next = cbor_uint_up_to(in, NUMBER_MAX);
	get_segments(in, out);
}

static bool has_checksum(struct bytes file)
{
	struct checksum sum = checksum_of(bytes_of(file.data, file.size - CHECKSUM_SIZE));

	return memcmp(sum.byte, file.data + file.size - CHECKSUM_SIZE, CHECKSUM_SIZE) == 0;
}

/* A newer format may use another checksum. If the checksum matches with a known format number, only the number is damaged. */
static bool is_newer(struct bytes file)
{
	struct buffer copy = {0};
	bool is_ours = false;

	if (file.data[FORMAT_FAMILY] <= '2' || file.data[FORMAT_FAMILY] > '9')
		return false;
	buffer_append(&copy, file);
	for (uint8_t number = '1'; number <= '2' && file.size >= FORMAT_SIZE + CHECKSUM_SIZE; number++) {
		copy.data[FORMAT_FAMILY] = number;
		is_ours = is_ours || has_checksum(buffer_bytes(&copy));
	}
	buffer_fini(&copy);
	return !is_ours;
}

int journal_offsets_decode(struct bytes file, const struct id *stream, struct journal_offsets *out)
{
	struct cbor in;
	struct id owner;
	bool is_format_1;
	int error;

	if (file.size < FORMAT_SIZE || memcmp(file.data, FORMAT, FORMAT_FAMILY) != 0)
		return EBADMSG;
	if (is_newer(file))
		return ENOTSUP;
	if (file.size < FORMAT_SIZE + CHECKSUM_SIZE || !has_checksum(file))
		return EBADMSG;
	is_format_1 = memcmp(file.data + FORMAT_FAMILY, "1\n", 2) == 0;
	if (!is_format_1 && memcmp(file.data, FORMAT, FORMAT_SIZE) != 0)
		return ENOTSUP;
	cbor_init_array(&in, bytes_of(file.data + FORMAT_SIZE, file.size - FORMAT_SIZE - CHECKSUM_SIZE), is_format_1 ? 3 : 7);
	owner = cbor_id(&in);
	out->runs = cbor_array(&in, 2 * JOURNAL_RUNS_MAX) / 2;
	for (size_t i = 0; i < out->runs; i++) {
		out->run[i].number = cbor_uint(&in);
		out->run[i].first = cbor_uint(&in);
	}
	buffer_append(&out->offsets, cbor_bytes(&in));
	out->retention = (struct journal_retention){0, MSEC_NEVER};
	if (!is_format_1)
		get_format_2_fields(&in, out);
	error = cbor_end(&in) != OK ? EBADMSG : id_equal(&owner, stream) ? 0 : EINVAL;
	if (error != 0)
		journal_offsets_fini(out);
	return error;
}

/* ---- files ---- */

int journal_offsets_read(int directory, const struct id *stream, struct journal_offsets *out)
{
	int fd = openat(directory, JOURNAL_OFFSETS_NAME, O_RDONLY | O_CLOEXEC);
	struct buffer file = {0};
	int error;

	if (fd < 0)
		return errno;
	error = file_read(fd, INT32_MAX, &file);
	close(fd);
	if (error == 0)
		error = file.size == 0 ? EBADMSG : journal_offsets_decode(buffer_bytes(&file), stream, out);
	buffer_fini(&file);
	return error;
}

/* Failure is harmless: the next version is then written without a reserve. */
static void reserve(int directory, const char *name, size_t size)
{
	int fd = openat(directory, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0)
		return;
	(void)fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)(size + size / 2 + RESERVE));
	close(fd);
}

static int write_range(int fd, struct bytes file, size_t at, size_t end)
{
	while (at < end) {
		ssize_t written = pwrite(fd, file.data + at, end - at, (off_t)at);

		if (written <= 0)
			return written < 0 ? errno : ENOSPC;
		at += (size_t)written;
	}
	return 0;
}

/* Writes each run of sectors in which `file` differs from `old`. */
static int write_changes(int fd, struct bytes file, struct bytes old)
{
	size_t first = 0;

	for (size_t at = 0; at + SECTOR_SIZE <= u64_min(file.size, old.size); at += SECTOR_SIZE) {
		if (memcmp(file.data + at, old.data + at, SECTOR_SIZE) != 0)
			continue;
		int error = write_range(fd, file, first, at);

		if (error != 0)
			return error;
		first = at + SECTOR_SIZE;
	}
	return write_range(fd, file, first, file.size);
}

static int overwrite(int fd, struct bytes file, bool is_synced)
{
	struct buffer old = {0};
	struct stat info;

	if (is_synced && file_read_part(fd, file.size, &old) != 0)
		buffer_clear(&old);
	int error = write_changes(fd, file, buffer_bytes(&old));

	buffer_fini(&old);
	if (error != 0)
		return error;
	/* ftruncate(2) releases the reserve, even if the size stays the same. */
	if (fstat(fd, &info) != 0 || ((size_t)info.st_size > file.size && ftruncate(fd, (off_t)file.size) != 0))
		return errno;
	return 0;
}

static int replace(int directory, struct bytes file, bool is_spare_synced)
{
	int fd = openat(directory, SPARE_NAME, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	int error;

	if (fd < 0)
		return errno;
	error = overwrite(fd, file, is_spare_synced);
	if (error == 0) {
		reserve(directory, SPARE_NAME, file.size);
		error = fdatasync(fd) == 0 ? 0 : errno;
	}
	close(fd);
	if (error != 0)
		return error;
	/* The exchange fails if `places` does not exist yet, and on some file systems. */
	if (rename_exchange(directory, SPARE_NAME, JOURNAL_OFFSETS_NAME) != 0 &&
		renameat(directory, SPARE_NAME, directory, JOURNAL_OFFSETS_NAME) != 0)
		return errno;
	if (fsync(directory) != 0)
		return errno;
	reserve(directory, SPARE_NAME, file.size);
	return 0;
}

/*
 * After a failed sync, even one of an earlier process, a read may return bytes that are not on the disk. So each of the two
 * files is written whole once before its content is trusted.
 */
int journal_offsets_write(int directory, struct bytes file, uint64_t *successes)
{
	int error = replace(directory, file, *successes >= 2);

	*successes = error == 0 ? *successes + 1 : 0;
	return error;
}

/* The id is replaced in the encoded file, because format 1 lacks fields that the encoder needs. */
int journal_offsets_rekey(int directory, const struct id *from, const struct id *to)
{
	int fd = openat(directory, JOURNAL_OFFSETS_NAME, O_RDONLY | O_CLOEXEC);
	struct journal_offsets decoded = {0};
	struct buffer file = {0};

	if (fd < 0)
		return errno == ENOENT ? 0 : errno;
	int error = file_read(fd, INT32_MAX, &file);

	close(fd);
	int verdict = error == 0 ? journal_offsets_decode(buffer_bytes(&file), from, &decoded) : error;
	uint8_t *id = verdict == 0 ? memmem(file.data, file.size, from->byte, ID_SIZE) : NULL;

	if (id) {
		memcpy(id, to->byte, ID_SIZE);
		struct checksum sum = checksum_of(bytes_of(file.data, file.size - CHECKSUM_SIZE));

		memcpy(file.data + file.size - CHECKSUM_SIZE, sum.byte, CHECKSUM_SIZE);
		error = replace(directory, buffer_bytes(&file), false);
	}
	journal_offsets_fini(&decoded);
	buffer_fini(&file);
	return verdict == ENOTSUP ? ENOTSUP : error;
}

static size_t allocated_size(int directory, const char *name)
{
	struct stat info;

	return fstatat(directory, name, &info, 0) == 0 ? (size_t)info.st_blocks * S_BLKSIZE : 0;
}

size_t journal_offsets_capacity(int directory)
{
	size_t current = allocated_size(directory, JOURNAL_OFFSETS_NAME), spare = allocated_size(directory, SPARE_NAME);
	size_t capacity = current < spare ? current : spare;

	return capacity >= RESERVE ? capacity : 0;
}

int journal_peek_offsets(const char *directory, const struct id *stream, struct buffer *offsets)
{
	char id[ID_TEXT_SIZE], path[STORE_PATH_MAX];
	struct journal_offsets found = {.runs = 0};
	int fd, error = EBADMSG;

	id_format(stream, id);
	if (snprintf(path, sizeof path, "%s/%s", directory, id) >= (int)sizeof path)
		return ENAMETOOLONG;
	fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return errno;
	/* While it is read, a running producer may turn the file into its spare and overwrite it. */
	for (int i = 0; i < PEEK_TRIES && error == EBADMSG; i++)
		error = journal_offsets_read(fd, stream, &found);
	close(fd);
	buffer_append(offsets, buffer_bytes(&found.offsets));
	journal_offsets_fini(&found);
	return error;
}
