/* gzip_reader.c - see gzip_reader.h. */
#include "disk/inotify/gzip_reader.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"

#define INPUT_SIZE 4096 /* bytes; a block of the file system */
#define STEP 32768 /* bytes that are unpacked at a time */
#define HISTORY ((uint64_t)1152 * 1024) /* bytes that are kept before a read; more than a joined record */
#define GZIP_FORMAT (MAX_WBITS + 16)
#define POINTS_MAX 128 /* of 45 KiB each */
#define SPAN_MIN ((uint64_t)4 * 1024 * 1024) /* bytes of content between two access points */

struct gzip_cursor {
	z_stream stream;
	uint64_t consumed; /* bytes of the file */
	uint64_t first; /* the offset of `content` */
	struct buffer content;
	uint64_t members; /* that have ended */
	bool has_ended;
	uint8_t input[INPUT_SIZE];
};

struct gzip_reader {
	struct gzip_cursor *cursor[2]; /* the first is further ahead; NULL: not needed yet */
	struct gzip_cursor *point[POINTS_MAX]; /* ascending, and without content */
	size_t points;
	uint64_t span; /* bytes of content between them */
	uint64_t size;
	bool is_damaged;
};

static struct gzip_cursor *new_cursor(void)
{
	struct gzip_cursor *cursor = memory_new(sizeof *cursor);
	int result = inflateInit2(&cursor->stream, GZIP_FORMAT);

	ASSERT(result == Z_OK);
	return cursor;
}

static struct gzip_cursor *copy_cursor(struct gzip_cursor *cursor)
{
	struct gzip_cursor *copy = memory_copy(cursor, sizeof *copy);
	int result = inflateCopy(&copy->stream, &cursor->stream);

	ASSERT(result == Z_OK && cursor->content.size == 0);
	copy->stream.next_in = copy->input + (cursor->stream.next_in - cursor->input);
	copy->content = (struct buffer){0};
	return copy;
}

static void free_cursor(struct gzip_cursor *cursor)
{
	if (!cursor)
		return;
	(void)inflateEnd(&cursor->stream);
	buffer_fini(&cursor->content);
	memory_free(cursor);
}

/* A file may have several members, and NUL bytes as padding after them. total_in is 0 between two members. */
static int unpack_step(struct gzip_cursor *cursor, int fd)
{
	z_stream *stream = &cursor->stream;

	if (stream->avail_in == 0) {
		ssize_t got = pread(fd, cursor->input, sizeof cursor->input, (off_t)cursor->consumed);

		if (got < 0)
			return errno == EINTR ? 0 : errno;
		cursor->has_ended = got == 0 && stream->total_in == 0 && cursor->consumed > 0;
		if (cursor->has_ended)
			return 0;
		cursor->consumed += (uint64_t)got;
		stream->next_in = cursor->input;
		stream->avail_in = (uInt)got;
	}
	while (stream->total_in == 0 && cursor->members > 0 && *stream->next_in == 0) {
		stream->next_in++;
		if (--stream->avail_in == 0)
			return 0;
	}
	stream->next_out = buffer_extend(&cursor->content, STEP);
	stream->avail_out = STEP;
	int result = inflate(stream, Z_NO_FLUSH);
	cursor->content.size -= stream->avail_out;
	cursor->members += result == Z_STREAM_END;
	return (result == Z_STREAM_END ? inflateReset(stream) : result) == Z_OK ? 0 : EILSEQ;
}

/* The content before `needed` may be discarded. */
static int unpack_until(struct gzip_cursor *cursor, int fd, uint64_t needed, uint64_t end)
{
	int error = 0;

	while (error == 0 && !cursor->has_ended && cursor->first + cursor->content.size < end) {
		if (needed >= cursor->first + HISTORY && cursor->content.size >= HISTORY) {
			buffer_drop_front(&cursor->content, HISTORY);
			cursor->first += HISTORY;
		}
		error = unpack_step(cursor, fd);
	}
	return error;
}

/* At the limit, every other point is dropped. */
static void add_point(struct gzip_reader *reader, struct gzip_cursor *cursor)
{
	reader->point[reader->points++] = copy_cursor(cursor);
	if (reader->points < POINTS_MAX)
		return;
	reader->points /= 2;
	reader->span *= 2;
	for (size_t i = 0; i < reader->points; i++) {
		free_cursor(reader->point[2 * i]);
		reader->point[i] = reader->point[2 * i + 1];
	}
}

static bool has_blank_input(const struct gzip_cursor *cursor)
{
	static const uint8_t zeros[INPUT_SIZE];
	size_t size = cursor->stream.next_in ? (size_t)(cursor->stream.next_in - cursor->input) + cursor->stream.avail_in : 0;

	return size > 0 && memcmp(cursor->input, zeros, size) == 0;
}

/* A power cut leaves blocks of NUL bytes, which unpack to invented text. So later lines count only with a valid checksum. */
static int measure(struct gzip_reader *reader, int fd, const atomic_bool *is_cancelled)
{
	struct gzip_cursor *cursor = new_cursor();
	uint64_t lines_end = 0, blank_member = UINT64_MAX;
	int error = 0;

	while (error == 0 && !cursor->has_ended) {
		if (cursor->first >= (reader->points + 1) * reader->span)
			add_point(reader, cursor);
		error = *is_cancelled ? ECANCELED : unpack_step(cursor, fd);
		const uint8_t *last = cursor->content.size > 0 ? memrchr(cursor->content.data, '\n', cursor->content.size)
							       : NULL;
		if (last)
			lines_end = cursor->first + (size_t)(last - cursor->content.data) + 1;
		if (cursor->stream.total_in > 0 && has_blank_input(cursor))
			blank_member = cursor->members;
		if (cursor->members != blank_member)
			reader->size = lines_end;
		cursor->first += cursor->content.size;
		buffer_clear(&cursor->content);
	}
	reader->is_damaged = error == EILSEQ;
	if (error == 0)
		reader->size = cursor->first;
	free_cursor(cursor);
	return reader->is_damaged ? 0 : error;
}

int gzip_reader_open(int fd, const atomic_bool *is_cancelled, struct gzip_reader **out)
{
	struct gzip_reader *reader = memory_new(sizeof *reader);

	reader->span = SPAN_MIN;
	int error = measure(reader, fd, is_cancelled);
	if (error == 0)
		*out = reader;
	else
		gzip_reader_free(reader);
	return error;
}

void gzip_reader_free(struct gzip_reader *reader)
{
	if (!reader)
		return;
	free_cursor(reader->cursor[0]);
	free_cursor(reader->cursor[1]);
	for (size_t i = 0; i < reader->points; i++)
		free_cursor(reader->point[i]);
	memory_free(reader);
}

uint64_t gzip_reader_size(const struct gzip_reader *reader)
{
	return reader->size;
}

bool gzip_reader_is_damaged(const struct gzip_reader *reader)
{
	return reader->is_damaged;
}

static struct gzip_cursor *cursor_before(struct gzip_reader *reader, uint64_t offset)
{
	struct gzip_cursor **cursor = reader->cursor;

	if (cursor[1] && cursor[1]->first > offset) {
		free_cursor(cursor[0]);
		cursor[0] = cursor[1];
		cursor[1] = NULL;
	}
	cursor += cursor[0] && cursor[0]->first > offset;
	if (!*cursor)
		*cursor = new_cursor();
	size_t points = reader->points;
	while (points > 0 && reader->point[points - 1]->first + HISTORY > offset)
		points--;
	if (points > 0 && reader->point[points - 1]->first > (*cursor)->first + (*cursor)->content.size) {
		free_cursor(*cursor);
		*cursor = copy_cursor(reader->point[points - 1]);
	}
	return *cursor;
}

int gzip_reader_read(struct gzip_reader *reader, int fd, uint64_t offset, size_t size, struct buffer *out)
{
	buffer_clear(out);
	if (offset >= reader->size)
		return 0;
	size = u64_min(size, reader->size - offset);
	struct gzip_cursor *cursor = cursor_before(reader, offset);
	int error = unpack_until(cursor, fd, offset - u64_min(offset, HISTORY), offset + size);
	uint64_t at = offset - cursor->first;

	if (at < cursor->content.size)
		buffer_append(out, bytes_of(cursor->content.data + at, u64_min(size, cursor->content.size - at)));
	return out->size == size ? 0 : error;
}
