/*
 * http_gzip.c - see http_gzip.h.
 */
#include "io/runtime/http_gzip.h"

#define ZLIB_CONST
#include <zlib.h>

#include "core/base/check.h"
#include "core/base/memory.h"

#define ONLY_GZIP (16 + MAX_WBITS)
#define PIECE_SIZE 16384

struct http_gzip {
	z_stream stream;
	enum { GZIP_IN_MEMBER, GZIP_AFTER_MEMBER, GZIP_INVALID } state;
	uint8_t piece[PIECE_SIZE];
};

struct http_gzip *http_gzip_new(void)
{
	struct http_gzip *gzip = memory_new(sizeof *gzip);
	int result = inflateInit2(&gzip->stream, ONLY_GZIP);

	ASSERT(result == Z_OK);
	return gzip;
}

void http_gzip_free(struct http_gzip *gzip)
{
	if (gzip)
		(void)inflateEnd(&gzip->stream);
	memory_free(gzip);
}

struct bytes http_gzip_next(struct http_gzip *gzip, struct bytes *input)
{
	z_stream *stream = &gzip->stream;

	stream->next_in = input->data;
	stream->avail_in = (uInt)input->size;
	stream->next_out = gzip->piece;
	stream->avail_out = PIECE_SIZE;
	do {
		if (gzip->state == GZIP_AFTER_MEMBER && stream->avail_in > 0)
			gzip->state = inflateReset(stream) == Z_OK ? GZIP_IN_MEMBER : GZIP_INVALID;
		if (gzip->state != GZIP_IN_MEMBER)
			break;
		int result = inflate(stream, Z_NO_FLUSH);

		if (result == Z_STREAM_END)
			gzip->state = GZIP_AFTER_MEMBER;
		else if (result != Z_OK && result != Z_BUF_ERROR)
			gzip->state = GZIP_INVALID;
	} while (stream->avail_in > 0 && stream->avail_out > 0);
	*input = bytes_of(stream->next_in, stream->avail_in);
	return bytes_of(gzip->piece, PIECE_SIZE - stream->avail_out);
}

bool http_gzip_is_complete(const struct http_gzip *gzip)
{
	return gzip->state == GZIP_AFTER_MEMBER;
}
