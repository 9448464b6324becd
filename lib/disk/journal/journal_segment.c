/* journal_segment.c - see journal_segment.h. */
#include "disk/journal/journal_segment.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "core/base/check.h"
#include "streams/records/compression.h"

#define FORMAT_SIZE 16
#define SHARED 24             /* bytes at the start of a batch header that both formats share */
#define RECORDS_SUM_AT 34     /* in a batch header */
#define HEAD_SUM_AT 50
#define HEAD_SUM_SIZE 8
#define WRITTEN_AT_ONCE 128   /* batches in one pwritev(2) */

void journal_segment_name(uint64_t first, char out[JOURNAL_NAME_SIZE])
{
	snprintf(out, JOURNAL_NAME_SIZE, "%020llu", (unsigned long long)first);
}

void journal_segment_header(const struct journal_file *file, int format, uint8_t out[JOURNAL_SEGMENT_HEAD])
{
	struct checksum sum;

	memcpy(out, "mosaik stream ?\n", FORMAT_SIZE);
	out[FORMAT_SIZE - 2] = (uint8_t)('0' + format);
	memcpy(out + FORMAT_SIZE, file->stream.byte, ID_SIZE);
	bytes_put_be64(out + FORMAT_SIZE + ID_SIZE, file->first);
	sum = checksum_of(bytes_of(out, JOURNAL_SEGMENT_HEAD - CHECKSUM_SIZE));
	memcpy(out + JOURNAL_SEGMENT_HEAD - CHECKSUM_SIZE, sum.byte, CHECKSUM_SIZE);
}

/* ---- batch headers ---- */

static struct checksum head_sum(const struct journal_file *file, uint64_t position, struct bytes head)
{
	uint8_t covered[ID_SIZE + 16 + JOURNAL_BATCH_HEAD_MAX];
	uint8_t *copy = covered + ID_SIZE + 16;

	ASSERT(head.size >= JOURNAL_BATCH_HEAD && head.size <= JOURNAL_BATCH_HEAD_MAX);
	memcpy(covered, file->stream.byte, ID_SIZE);
	bytes_put_be64(covered + ID_SIZE, file->first);
	bytes_put_be64(covered + ID_SIZE + 8, position);
	memcpy(copy, head.data, head.size);
	memset(copy + HEAD_SUM_AT, 0, HEAD_SUM_SIZE);
	return checksum_of(bytes_of(covered, ID_SIZE + 16 + head.size));
}

void journal_segment_seal(const struct journal_file *file, const struct journal_head *head, uint8_t *bytes)
{
	struct checksum sum = head_sum(file, head->position, bytes_of(bytes, head->length));

	memcpy(bytes + HEAD_SUM_AT, sum.byte, HEAD_SUM_SIZE);
}

/* Returns the size of the header. */
static size_t encode(const struct journal_file *file, const struct journal_batch *batch, uint64_t position, uint8_t *out)
{
	struct bytes origin = batch->stamp.origin ? blob_bytes(batch->stamp.origin) : bytes_of(NULL, 0);
	struct checksum sum = checksum_of(blob_bytes(batch->records));

	ASSERT(origin.size <= STAMP_ORIGIN_MAX && blob_size(batch->records) <= FRAME_MAX);
	bytes_put_be32(out, (uint32_t)blob_size(batch->records));
	bytes_put_be32(out + 4, (uint32_t)batch->count);
	bytes_put_be64(out + 8, batch->sequence);
	bytes_put_be64(out + 16, (uint64_t)batch->wall);
	bytes_put_be64(out + 24, (uint64_t)batch->stamp.produced);
	out[32] = batch->stamp.again;
	out[33] = (uint8_t)origin.size;
	memcpy(out + RECORDS_SUM_AT, sum.byte, CHECKSUM_SIZE);
	memset(out + HEAD_SUM_AT, 0, HEAD_SUM_SIZE);
	if (origin.size > 0)
		memcpy(out + JOURNAL_BATCH_HEAD, origin.data, origin.size);
	sum = head_sum(file, position, bytes_of(out, JOURNAL_BATCH_HEAD + origin.size));
	memcpy(out + HEAD_SUM_AT, sum.byte, HEAD_SUM_SIZE);
	return JOURNAL_BATCH_HEAD + origin.size;
}

static bool decode_stamp(const struct journal_file *file, struct bytes in, struct journal_head *head)
{
	struct checksum sum;

	head->produced = (msec)bytes_get_be64(in.data + 24);
	head->again = in.data[32] != 0;
	head->origin_size = in.data[33];
	head->length += head->origin_size;
	if (head->origin_size > STAMP_ORIGIN_MAX || in.size < head->length)
		return false;
	memcpy(head->sum.byte, in.data + RECORDS_SUM_AT, CHECKSUM_SIZE);
	memcpy(head->origin, in.data + JOURNAL_BATCH_HEAD, head->origin_size);
	sum = head_sum(file, head->position, bytes_of(in.data, head->length));
	return memcmp(sum.byte, in.data + HEAD_SUM_AT, HEAD_SUM_SIZE) == 0 &&
		stamp_origin_is_valid(bytes_of(head->origin, head->origin_size));
}

bool journal_segment_decode(const struct journal_file *file, int format, struct bytes in, uint64_t position,
	struct journal_head *out)
{
	*out = (struct journal_head){.position = position, .length = format == 1 ? JOURNAL_BATCH_HEAD_1 : JOURNAL_BATCH_HEAD};
	if (in.size < out->length)
		return false;
	out->size = bytes_get_be32(in.data);
	out->count = bytes_get_be32(in.data + 4);
	out->sequence = bytes_get_be64(in.data + 8);
	out->produced = out->wall = (msec)bytes_get_be64(in.data + 16);
	/* Every record takes at least one byte. */
	if (out->count == 0 || out->size < out->count || out->size > FRAME_MAX || out->wall < 0 || out->wall == MSEC_NEVER)
		return false;
	if (format != 1)
		return decode_stamp(file, in, out);
	memcpy(out->sum.byte, in.data + SHARED, CHECKSUM_SIZE);
	return true;
}

bool journal_segment_verify(const struct journal_head *head, int format, struct bytes records)
{
	struct checksum sum = checksum_of(records);

	if (format == 1) {
		uint8_t covered[SHARED + CHECKSUM_SIZE];

		bytes_put_be32(covered, head->size);
		bytes_put_be32(covered + 4, head->count);
		bytes_put_be64(covered + 8, head->sequence);
		bytes_put_be64(covered + 16, (uint64_t)head->wall);
		memcpy(covered + SHARED, sum.byte, CHECKSUM_SIZE);
		sum = checksum_of(bytes_of(covered, sizeof covered));
	}
	return memcmp(sum.byte, head->sum.byte, CHECKSUM_SIZE) == 0;
}

/* ---- writing ---- */

/* pwritev(2) may write only a part, as on a nearly full disk. *position moves past what was written, also on failure. */
static int write_parts(int fd, struct iovec *part, size_t count, uint64_t *position)
{
	while (count > 0) {
		ssize_t written = pwritev(fd, part, (int)count, (off_t)*position);

		if (written < 0 && errno == EINTR)
			continue;
		if (written <= 0)
			return written < 0 ? errno : ENOSPC;
		*position += (uint64_t)written;
		for (; count > 0 && (size_t)written >= part->iov_len; part++, count--)
			written -= (ssize_t)part->iov_len;
		if (count > 0) {
			part->iov_base = (uint8_t *)part->iov_base + written;
			part->iov_len -= (size_t)written;
		}
	}
	return 0;
}

int journal_segment_begin(struct journal_file *file)
{
	uint8_t header[JOURNAL_SEGMENT_HEAD];
	uint64_t position = 0;
	int error;

	file->size = 0;
	if (ftruncate(file->fd, 0) != 0)
		return errno;
	journal_segment_header(file, 2, header);
	error = write_parts(file->fd, &(struct iovec){header, sizeof header}, 1, &position);
	if (error == 0)
		file->size = position;
	else if (ftruncate(file->fd, 0) != 0)
		error = errno;
	return error;
}

static int append_some(struct journal_file *file, const struct journal_batch *batch, size_t count, size_t *written)
{
	__attribute__((uninitialized)) uint8_t head[WRITTEN_AT_ONCE][JOURNAL_BATCH_HEAD_MAX];
	__attribute__((uninitialized)) struct iovec part[2 * WRITTEN_AT_ONCE];
	uint64_t end[WRITTEN_AT_ONCE], position = file->size;
	int error;

	for (size_t i = 0; i < count; i++) {
		struct blob *records = batch[i].records;

		part[2 * i] = (struct iovec){head[i], encode(file, &batch[i], position, head[i])};
		part[2 * i + 1] = (struct iovec){records->data + records->start, blob_size(records)};
		position += part[2 * i].iov_len + blob_size(records);
		end[i] = position;
	}
	position = file->size;
	error = write_parts(file->fd, part, 2 * count, &position);
	for (size_t i = 0; i < count && end[i] <= position; i++) {
		file->size = end[i];
		(*written)++;
	}
	return error;
}

static int format_for(const struct journal_batch *batch)
{
	if (compression_is_used(blob_bytes(batch->records)))
		return 4;
	return batch->stamp.origin && stamp_origin_source(blob_bytes(batch->stamp.origin)).size > 0 ? 3 : 2;
}

/* An older version would misread these batches. A higher format number makes it refuse the segment instead. */
static int raise_format(const struct journal_file *file, const struct journal_batch *batch, size_t count)
{
	uint8_t header[JOURNAL_SEGMENT_HEAD], digit;
	int format = 2;

	for (size_t i = 0; i < count; i++)
		format = format_for(&batch[i]) > format ? format_for(&batch[i]) : format;
	if (format == 2 || (pread(file->fd, &digit, 1, FORMAT_SIZE - 2) == 1 && digit >= '0' + format))
		return 0;
	journal_segment_header(file, format, header);
	return write_parts(file->fd, &(struct iovec){header, sizeof header}, 1, &(uint64_t){0});
}

int journal_segment_append(struct journal_file *file, const struct journal_batch *batch, size_t count, size_t *written)
{
	int error = raise_format(file, batch, count);

	ASSERT(file->size >= JOURNAL_SEGMENT_HEAD);
	*written = 0;
	while (*written < count && error == 0) {
		size_t left = count - *written;

		error = append_some(file, batch + *written, left < WRITTEN_AT_ONCE ? left : WRITTEN_AT_ONCE, written);
	}
	return error;
}
