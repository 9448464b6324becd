/* journal_scan.c - see journal_scan.h. */
#include "disk/journal/journal_scan.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/check.h"

#define FORMAT_FAMILY 14 /* bytes of the first line that all formats share */
#define SECTOR 4096      /* bytes that are skipped after a failed read */
#define SUMMED (JOURNAL_SEGMENT_HEAD - CHECKSUM_SIZE)

/* Bytes that are missing or cannot be read become zeros. */
static void read_at(struct journal_scan *scan, uint64_t position, uint8_t *out, size_t size)
{
	while (size > 0) {
		ssize_t got = pread(scan->file.fd, out, size, (off_t)position);
		size_t step = got > 0 ? (size_t)got : size;

		if (got < 0 && errno == EINTR)
			continue;
		if (got < 0) {
			scan->error = errno;
			if (step > SECTOR - position % SECTOR)
				step = SECTOR - position % SECTOR;
		}
		if (got <= 0)
			memset(out, 0, step);
		out += step;
		position += step;
		size -= step;
	}
}

/* Returns the bytes from `position` on: enough for any batch header, unless the file ends earlier. */
static struct bytes peek(struct journal_scan *scan, uint64_t position)
{
	uint64_t left = position < scan->file.size ? scan->file.size - position : 0;
	size_t size = left < JOURNAL_BATCH_HEAD_MAX ? (size_t)left : JOURNAL_BATCH_HEAD_MAX;

	if (position < scan->window_position || position + size > scan->window_position + scan->window_size) {
		scan->window_position = position;
		scan->window_size = left < JOURNAL_SCAN_WINDOW ? (size_t)left : JOURNAL_SCAN_WINDOW;
		read_at(scan, position, scan->window, scan->window_size);
	}
	return bytes_of(scan->window + (position - scan->window_position), size);
}

static struct journal_cursor after(const struct journal_head *head)
{
	return (struct journal_cursor){head->position + head->length + head->size, head->sequence + head->count};
}

/* Whether a header at `position` can follow `from`. Each record that was skipped must have taken at least one byte. */
static bool has_head(struct journal_scan *scan, struct journal_cursor from, uint64_t position, struct journal_head *out)
{
	struct bytes in = peek(scan, position);
	uint64_t sequence;

	if (in.size < JOURNAL_BATCH_HEAD_1)
		return false;
	sequence = bytes_get_be64(in.data + 8);
	if (sequence < from.sequence || sequence - from.sequence > position - from.position || sequence >= scan->end ||
		(sequence == from.sequence && position != from.position))
		return false;
	return journal_segment_decode(&scan->file, scan->format, in, position, out) && after(out).position <= scan->file.size &&
		out->count <= scan->end - sequence;
}

static bool has_batch(struct journal_scan *scan, uint64_t position, struct journal_head *out)
{
	return has_head(scan, scan->at, position, out) && (scan->format != 1 || journal_scan_load(scan, out, NULL));
}

static bool search(struct journal_scan *scan, uint64_t position, struct journal_head *out)
{
	for (; position + JOURNAL_BATCH_HEAD_1 < scan->file.size; position++)
		if (has_batch(scan, position, out))
			return true;
	return false;
}

/* Follows consecutive headers from this one on. */
static struct journal_cursor end_of_chain(struct journal_scan *scan, const struct journal_head *first)
{
	struct journal_cursor at = after(first);
	struct journal_head head;

	while (has_head(scan, at, at.position, &head))
		at = after(&head);
	return at;
}

/* In format 1, a batch that is embedded in a record looks valid, so the size in the damaged header is tried first. Otherwise a
 * chain of batches is rejected if the batch after it goes back to an earlier offset. */
static bool search_format_1(struct journal_scan *scan, struct journal_head *out)
{
	struct bytes in = peek(scan, scan->at.position);
	struct journal_head later;
	uint64_t claimed_end;

	if (in.size < JOURNAL_BATCH_HEAD_1)
		return false;
	claimed_end = scan->at.position + JOURNAL_BATCH_HEAD_1 + bytes_get_be32(in.data);
	if (has_batch(scan, claimed_end, out) && has_head(scan, scan->at, scan->at.position, &later) &&
		after(&later).sequence == out->sequence)
		return true;
	if (!search(scan, scan->at.position + 1, out))
		return false;
	for (;;) {
		struct journal_cursor end = end_of_chain(scan, out);

		if (!search(scan, end.position, &later) || later.sequence >= end.sequence)
			return true;
		*out = later;
	}
}

bool journal_scan_find(struct journal_scan *scan, struct journal_head *out)
{
	if (scan->at.sequence >= scan->end)
		return false;
	if (has_batch(scan, scan->at.position, out))
		return true;
	return scan->format == 1 ? search_format_1(scan, out) : search(scan, scan->at.position + 1, out);
}

bool journal_scan_load(struct journal_scan *scan, const struct journal_head *head, uint8_t *out)
{
	uint64_t position = head->position + head->length, window_end = scan->window_position + scan->window_size;
	size_t cached = 0;

	if (!out) {
		buffer_clear(&scan->scratch);
		out = buffer_extend(&scan->scratch, head->size);
	}
	if (position >= scan->window_position && position < window_end) {
		cached = window_end - position < head->size ? (size_t)(window_end - position) : head->size;
		memcpy(out, scan->window + (position - scan->window_position), cached);
	}
	read_at(scan, position + cached, out + cached, head->size - cached);
	return journal_segment_verify(head, scan->format, bytes_of(out, head->size));
}

void journal_scan_skip(struct journal_scan *scan, const struct journal_head *head)
{
	ASSERT(head->position >= scan->at.position && head->sequence >= scan->at.sequence);
	scan->at = after(head);
}

/* Sets the format. If the header is damaged, its intact half or the batches reveal it. */
static int read_header(struct journal_scan *scan)
{
	uint8_t found[JOURNAL_SEGMENT_HEAD], expected[JOURNAL_SEGMENT_HEAD];
	struct journal_head head;
	struct checksum sum;

	read_at(scan, 0, found, sizeof found);
	for (scan->format = JOURNAL_FORMAT_MAX; scan->format > 0; scan->format--) {
		journal_segment_header(&scan->file, scan->format, expected);
		scan->has_bad_header = memcmp(found, expected, sizeof found) != 0;
		if (memcmp(found + SUMMED, expected + SUMMED, CHECKSUM_SIZE) == 0)
			return 0;
	}
	if (memcmp(found, expected, FORMAT_FAMILY) == 0 && found[FORMAT_FAMILY] > '0' + JOURNAL_FORMAT_MAX &&
		found[FORMAT_FAMILY] <= '9' && found[FORMAT_FAMILY + 1] == '\n')
		return ENOTSUP;
	sum = checksum_of(bytes_of(found, SUMMED));
	if (memcmp(found + SUMMED, sum.byte, CHECKSUM_SIZE) == 0)
		return EINVAL;
	scan->format = 2;
	scan->has_bad_header = scan->file.size > 0;
	if (!journal_scan_find(scan, &head))
		scan->format = 1;
	return 0;
}

int journal_scan_open(struct journal_scan *scan, int directory, const char *name, const struct id *stream, uint64_t first)
{
	struct stat info;
	int error;

	*scan = (struct journal_scan){.file = {.stream = *stream, .first = first},
		.end = UINT64_MAX,
		.at = {JOURNAL_SEGMENT_HEAD, first}};
	scan->file.fd = openat(directory, name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (scan->file.fd < 0)
		return errno;
	if (fstat(scan->file.fd, &info) != 0) {
		error = errno;
	} else {
		scan->file.size = (uint64_t)info.st_size;
		error = S_ISREG(info.st_mode) ? read_header(scan) : EINVAL;
	}
	if (error != 0)
		journal_scan_close(scan);
	return error;
}

void journal_scan_close(struct journal_scan *scan)
{
	if (scan->file.fd >= 0)
		close(scan->file.fd);
	scan->file.fd = -1;
	buffer_fini(&scan->scratch);
}

void journal_scan_skip_older(struct journal_scan *scan, uint64_t first, const struct retention_clock *clock,
	struct age_limit limit)
{
	struct journal_head head;

	while (journal_scan_find(scan, &head)) {
		struct dated_records batch = {head.sequence, head.sequence + head.count, head.wall};

		if (batch.end > first && !retention_clock_is_older(clock, batch, limit))
			return;
		journal_scan_skip(scan, &head);
	}
}
