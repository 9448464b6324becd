/* compression.c - see compression.h. */
#include "streams/records/compression.h"

#include <errno.h>
#include <string.h>
#include <zstd.h>
#include <zstd_errors.h>

#include "core/base/minmax.h"
#include "streams/records/records.h"

#define MARKER 0xc0
#define HEAD 5 /* bytes */
#define RATIO_MAX 64
#define PLAIN_MIN 512 /* bytes; smaller batches save less than their headers cost */
#define LEVEL 1

/* libzstd would also decode the obsolete formats of its versions before 0.8. */
static const uint8_t frame_magic[] = {0x28, 0xb5, 0x2f, 0xfd};

static uint64_t padded_size(size_t plain_size, uint64_t count)
{
	return u64_max(count, plain_size / RATIO_MAX);
}

/* A lack of memory must not make intact records count as damaged. */
static bool has_failed(size_t result)
{
	if (ZSTD_getErrorCode(result) == ZSTD_error_memory_allocation)
		check_refused("allocate memory", ENOMEM);
	return ZSTD_isError(result);
}

bool compression_is_used(struct bytes records)
{
	return records.size >= HEAD && records.data[0] == MARKER;
}

size_t compression_plain_size(struct bytes records)
{
	return compression_is_used(records) ? bytes_get_be32(records.data + 1) : records.size;
}

bool compression_has_valid_sizes(struct bytes compressed, uint64_t count)
{
	size_t plain_size = compression_plain_size(compressed);

	return count > 0 && compressed.size < plain_size && plain_size <= COMPRESSION_PLAIN_MAX &&
		compressed.size >= u64_max(padded_size(plain_size, count), HEAD + sizeof frame_magic);
}

bool compression_accepts_size(size_t plain_size)
{
	return plain_size >= PLAIN_MIN && plain_size <= COMPRESSION_PLAIN_MAX;
}

void compression_prepare(size_t plain_size, struct buffer *out)
{
	ASSERT(ZSTD_versionNumber() > 0);
	(void)buffer_extend(out, plain_size);
	out->size = 0;
}

static bool encode(struct bytes plain, uint64_t count, size_t size_max, struct buffer *out)
{
	size_t padded = padded_size(plain.size, count);

	if (!compression_accepts_size(plain.size) || padded > size_max)
		return false;
	size_t start = out->size;
	uint8_t *head = buffer_extend(out, size_max);
	size_t frame_size = ZSTD_compress(head + HEAD, size_max - HEAD, plain.data, plain.size, LEVEL);

	out->size = start;
	if (ZSTD_isError(frame_size))
		return false;
	head[0] = MARKER;
	bytes_put_be32(head + 1, (uint32_t)plain.size);
	size_t size = u64_max(HEAD + frame_size, padded);

	memset(head + HEAD + frame_size, 0, size - HEAD - frame_size);
	out->size += size;
	return true;
}

bool compression_encode(struct bytes plain, uint64_t count, struct buffer *out)
{
	return encode(plain, count, plain.size / 4 * 3, out);
}

bool compression_encode_for_link(struct bytes plain, uint64_t count, struct buffer *out)
{
	return encode(plain, count, plain.size / 16 * 15, out);
}

bool compression_decode(struct bytes compressed, uint64_t count, uint8_t *out)
{
	ASSERT(compression_has_valid_sizes(compressed, count));
	struct bytes plain = bytes_of(out, compression_plain_size(compressed));
	struct bytes rest = bytes_of(compressed.data + HEAD, compressed.size - HEAD);

	if (memcmp(rest.data, frame_magic, sizeof frame_magic) != 0)
		return false;
	size_t frame_size = ZSTD_findFrameCompressedSize(rest.data, rest.size);

	if (has_failed(frame_size))
		return false;
	for (size_t i = frame_size; i < rest.size; i++)
		if (rest.data[i] != 0)
			return false;
	/* A single call allocates no window, whatever size the frame requests for it. */
	size_t size = ZSTD_decompress(out, plain.size, rest.data, frame_size);

	return !has_failed(size) && size == plain.size && records_check(plain, count, plain.size);
}
