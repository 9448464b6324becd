/* journal_positions.c - see journal_positions.h. */
#include "disk/journal/journal_positions.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "io/os/file.h"

#define FORMAT "mosaik positions 1\n"
#define FORMAT_SIZE (sizeof FORMAT - 1)
#define FORMAT_FAMILY (FORMAT_SIZE - 2) /* bytes of it that all formats share */
#define SNAPSHOT_AT 4 /* in an entry */
#define RUN_AT 5
#define END_AT 13
#define CHANGES_AT 21

void journal_positions_encode(const struct journal_positions *entry, uint64_t run, struct buffer *out)
{
	size_t first = out->size;
	uint8_t *head = buffer_extend(out, CHANGES_AT);

	ASSERT(entry->changes.size <= UINT32_MAX);
	bytes_put_be32(head, (uint32_t)entry->changes.size);
	head[SNAPSHOT_AT] = entry->is_snapshot;
	bytes_put_be64(head + RUN_AT, run);
	bytes_put_be64(head + END_AT, entry->end);
	buffer_append(out, entry->changes);
	struct checksum sum = checksum_of(bytes_of(out->data + first, out->size - first));
	buffer_append(out, bytes_of(sum.byte, CHECKSUM_SIZE));
}

static bool has_entry(struct bytes in)
{
	if (in.size < CHANGES_AT + CHECKSUM_SIZE || bytes_get_be32(in.data) > in.size - CHANGES_AT - CHECKSUM_SIZE)
		return false;
	size_t size = CHANGES_AT + (size_t)bytes_get_be32(in.data);
	struct checksum sum = checksum_of(bytes_of(in.data, size));
	return memcmp(sum.byte, in.data + size, CHECKSUM_SIZE) == 0;
}

/* A version that ignores this file may have given the offsets of unsynced records to other records. */
static uint64_t end_of_run(struct positions_limit limit, uint64_t run)
{
	for (size_t i = 0; i + 1 < limit.runs; i++)
		if (limit.run[i].number == run && limit.run[i + 1].first < limit.next)
			return limit.run[i + 1].first;
	return limit.next;
}

int journal_positions_decode(struct bytes file, struct positions_limit limit, struct positions_found *out)
{
	*out = (struct positions_found){.unreadable = file.size};
	if (file.size < FORMAT_SIZE || memcmp(file.data, FORMAT, FORMAT_FAMILY) != 0)
		return 0;
	if (memcmp(file.data, FORMAT, FORMAT_SIZE) != 0)
		return file.data[FORMAT_FAMILY] > '1' && file.data[FORMAT_FAMILY] <= '9' ? ENOTSUP : 0;
	*out = (struct positions_found){.first = FORMAT_SIZE, .end = FORMAT_SIZE};
	while (has_entry(bytes_of(file.data + out->end, file.size - out->end))) {
		const uint8_t *entry = file.data + out->end;
		size_t size = bytes_get_be32(entry);

		if (bytes_get_be64(entry + END_AT) > end_of_run(limit, bytes_get_be64(entry + RUN_AT)))
			return 0;
		if (entry[SNAPSHOT_AT]) {
			buffer_clear(&out->changes);
			out->first = out->end;
		}
		buffer_append(&out->changes, bytes_of(entry + CHANGES_AT, size));
		out->end += CHANGES_AT + size + CHECKSUM_SIZE;
	}
	out->unreadable = file.size - out->end;
	return 0;
}

/* ---- files ---- */

int journal_positions_recover(int directory, struct positions_limit limit, struct positions_found *out)
{
	int fd = openat(directory, JOURNAL_POSITIONS_NAME, O_RDWR | O_CLOEXEC);
	struct buffer file = {0};

	*out = (struct positions_found){.end = 0};
	if (fd < 0)
		return errno == ENOENT ? 0 : errno;
	int error = file_read(fd, INT32_MAX, &file);
	if (error == 0)
		error = journal_positions_decode(buffer_bytes(&file), limit, out);
	out->exists = true;
	if (error == 0 && ((out->end < file.size && ftruncate(fd, (off_t)out->end) != 0) || fdatasync(fd) != 0))
		error = errno;
	close(fd);
	buffer_fini(&file);
	return error;
}

int journal_positions_append(int directory, struct bytes entries, bool is_first)
{
	int fd = openat(directory, JOURNAL_POSITIONS_NAME, O_WRONLY | O_CLOEXEC | (is_first ? O_CREAT : 0), 0600);

	if (fd < 0)
		return errno;
	off_t size = lseek(fd, 0, SEEK_END);
	int error = size < 0 ? errno : 0;
	if (size == 0)
		error = is_first ? file_write(fd, bytes_of_text(FORMAT)) : ENOENT;
	if (error == 0)
		error = file_write(fd, entries);
	if (error == 0 && (fdatasync(fd) != 0 || (is_first && fsync(directory) != 0)))
		error = errno;
	if (error != 0 && size >= 0 && ftruncate(fd, size) != 0)
		error = EIO; /* never ENOSPC, because a retry would append after a torn entry */
	close(fd);
	return error;
}

int journal_positions_compact(int directory, uint64_t synced)
{
	int fd = openat(directory, JOURNAL_POSITIONS_NAME, O_RDONLY | O_CLOEXEC);
	struct positions_found found = {.first = 0};
	struct buffer file = {0};

	if (fd < 0)
		return errno;
	int error = file_read(fd, INT32_MAX, &file);
	close(fd);
	if (error == 0)
		error = journal_positions_decode(buffer_bytes(&file), (struct positions_limit){.next = synced}, &found);
	if (error == 0 && found.first > FORMAT_SIZE) {
		buffer_drop_front(&file, found.first - FORMAT_SIZE);
		memcpy(file.data, FORMAT, FORMAT_SIZE);
		error = file_replace_at(directory,
			&(struct file_replacement){.name = JOURNAL_POSITIONS_NAME,
				.temporary = JOURNAL_POSITIONS_NAME ".new",
				.mode = 0600,
				.is_synced = true,
				.content = buffer_bytes(&file)});
	}
	buffer_fini(&found.changes);
	buffer_fini(&file);
	return error;
}
