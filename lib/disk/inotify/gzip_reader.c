/* gzip_reader.c - see gzip_reader.h. */
#include "disk/inotify/gzip_reader.h"

#include <errno.h>
#include <unistd.h>
#include <zlib.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"

#define INPUT_SIZE 16384 /* bytes */
#define STEP 32768 /* bytes that are unpacked at a time */
#define HISTORY ((uint64_t)1152 * 1024) /* bytes that are kept before a read; more than a joined record */
#define GZIP_FORMAT (MAX_WBITS + 16)

struct gzip_cursor {
	z_stream stream;
	uint64_t consumed; /* bytes of the file */
	uint64_t first; /* the offset of `content` */
	struct buffer content;
	bool has_ended;
	uint8_t input[INPUT_SIZE];
};

struct gzip_reader {
	struct gzip_cursor *cursor[2]; /* the first is further ahead; NULL: not needed yet */
	uint64_t size;
};

static struct gzip_cursor *new_cursor(void)
{
	struct gzip_cursor *cursor = memory_new(sizeof *cursor);
	int result = inflateInit2(&cursor->stream, GZIP_FORMAT);

	ASSERT(result == Z_OK);
	return cursor;
}

static void free_cursor(struct gzip_cursor *cursor)
{
	if (!cursor)
		return;
	(void)inflateEnd(&cursor->stream);
	buffer_fini(&cursor->content);
	memory_free(cursor);
}

/* A file may have several members. total_in is 0 between two of them. */
static int unpack_step(struct gzip_cursor *cursor, int fd)
{
	z_stream *stream = &cursor->stream;

	if (stream->avail_in == 0) {
		ssize_t got = pread(fd, cursor->input, sizeof cursor->input, (off_t)cursor->consumed);

		if (got < 0)
			return errno == EINTR ? 0 : errno;
		cursor->has_ended = got == 0 && stream->total_in == 0 && cursor->consumed > 0;
		if (got == 0)
			return cursor->has_ended ? 0 : EILSEQ;
		cursor->consumed += (uint64_t)got;
		stream->next_in = cursor->input;
		stream->avail_in = (uInt)got;
	}
	stream->next_out = buffer_extend(&cursor->content, STEP);
	stream->avail_out = STEP;
	int result = inflate(stream, Z_NO_FLUSH);
	cursor->content.size -= stream->avail_out;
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

int gzip_reader_open(int fd, struct gzip_reader **out)
{
	struct gzip_cursor *cursor = new_cursor();
	int error = unpack_until(cursor, fd, UINT64_MAX, UINT64_MAX);

	if (error == 0) {
		*out = memory_new(sizeof **out);
		(*out)->size = cursor->first + cursor->content.size;
	}
	free_cursor(cursor);
	return error;
}

void gzip_reader_free(struct gzip_reader *reader)
{
	if (!reader)
		return;
	free_cursor(reader->cursor[0]);
	free_cursor(reader->cursor[1]);
	memory_free(reader);
}

uint64_t gzip_reader_size(const struct gzip_reader *reader)
{
	return reader->size;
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
	return *cursor;
}

int gzip_reader_read(struct gzip_reader *reader, int fd, uint64_t offset, size_t size, struct buffer *out)
{
	buffer_clear(out);
	if (offset >= reader->size)
		return 0;
	struct gzip_cursor *cursor = cursor_before(reader, offset);
	int error = unpack_until(cursor, fd, offset - u64_min(offset, HISTORY), offset + size);
	uint64_t at = offset - cursor->first;

	if (at < cursor->content.size)
		buffer_append(out, bytes_of(cursor->content.data + at, u64_min(size, cursor->content.size - at)));
	return error;
}
