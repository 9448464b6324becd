/* stream_batch.c - see stream_batch.h. */
#include "streams/replica/stream_batch.h"

#include "core/base/minmax.h"
#include "streams/records/records.h"

static_assert(COMPRESSION_PLAIN_MAX == STREAM_BATCH_MAX, "a batch fits in a command in either form");

static size_t size_of(const struct stream_batch *batch)
{
	return STREAM_BATCH_HEAD + batch->origin.size + batch->records.size;
}

static size_t plain_size_of(const struct stream_batch *batch)
{
	return STREAM_BATCH_HEAD + batch->origin.size + compression_plain_size(batch->records);
}

static void write_batch(const struct stream_batch *batch, uint8_t *out)
{
	ASSERT(batch->origin.size <= STAMP_ORIGIN_MAX && batch->records.size <= STREAM_BATCH_MAX);
	bytes_put_be32(out, (uint32_t)batch->records.size);
	bytes_put_be32(out + 4, (uint32_t)batch->count);
	bytes_put_be64(out + 8, batch->first);
	bytes_put_be64(out + 16, (uint64_t)batch->written);
	bytes_put_be64(out + 24, (uint64_t)batch->produced);
	out[32] = batch->again;
	out[33] = (uint8_t)batch->origin.size;
	if (batch->origin.size > 0)
		memcpy(out + STREAM_BATCH_HEAD, batch->origin.data, batch->origin.size);
	if (batch->records.size > 0)
		memcpy(out + STREAM_BATCH_HEAD + batch->origin.size, batch->records.data, batch->records.size);
}

void stream_batch_encode(const struct stream_batch *batch, struct buffer *out)
{
	write_batch(batch, buffer_extend(out, size_of(batch)));
}

struct blob *stream_batch_to_page(const struct stream_batch *batch)
{
	struct blob *page = blob_new(0, size_of(batch));

	ASSERT(batch->count > 0);
	write_batch(batch, page->data);
	page->end = size_of(batch);
	return page;
}

bool stream_batch_next(struct bytes *rest, struct stream_batch *out)
{
	const uint8_t *head = rest->data;

	if (rest->size < STREAM_BATCH_HEAD)
		return false;
	size_t records = bytes_get_be32(head), origin = head[33], size = STREAM_BATCH_HEAD + origin + records;
	uint64_t first = bytes_get_be64(head + 8), written = bytes_get_be64(head + 16), produced = bytes_get_be64(head + 24);

	if (size > rest->size || records > STREAM_BATCH_MAX || head[32] > 1 ||
		u64_max(first, u64_max(written, produced)) > STREAM_NUMBER_MAX ||
		!stamp_origin_is_valid(bytes_of(head + STREAM_BATCH_HEAD, origin)))
		return false;
	*out = (struct stream_batch){.first = first,
		.count = bytes_get_be32(head + 4),
		.written = (msec)written,
		.produced = (msec)produced,
		.again = head[32],
		.origin = bytes_of(head + STREAM_BATCH_HEAD, origin),
		.records = bytes_of(head + STREAM_BATCH_HEAD + origin, records)};
	*rest = bytes_of(head + size, rest->size - size);
	return true;
}

bool stream_batch_has_valid_records(const struct stream_batch *batch)
{
	if (batch->first + batch->count > STREAM_NUMBER_MAX)
		return false;
	if (compression_is_used(batch->records))
		return compression_has_valid_sizes(batch->records, batch->count);
	return records_check(batch->records, batch->count, STREAM_RECORD_MAX);
}

static struct bytes skip_records(struct bytes records, uint64_t count)
{
	struct bytes record;

	while (count > 0 && records_next(&records, &record))
		count--;
	ASSERT(count == 0);
	return records;
}

bool stream_batch_clip(struct stream_batch *batch, struct range range)
{
	uint64_t first = u64_max(batch->first, range.first), end = u64_min(batch->first + batch->count, range.end);

	if (first >= end)
		return false;
	batch->records = skip_records(batch->records, first - batch->first);
	if (end < batch->first + batch->count)
		batch->records.size -= skip_records(batch->records, end - first).size;
	batch->first = first;
	batch->count = end - first;
	return true;
}

bool stream_batch_is_divided(const struct stream_batch *batch, struct range range)
{
	uint64_t first = u64_max(batch->first, range.first), end = u64_min(batch->first + batch->count, range.end);

	return first < end && end - first < batch->count;
}

bool stream_batch_compress(struct stream_batch *batch, struct buffer *room)
{
	buffer_clear(room);
	if (!compression_encode(batch->records, batch->count, room))
		return false;
	batch->records = buffer_bytes(room);
	return true;
}

bool stream_batch_decompress(struct stream_batch *batch, struct buffer *room)
{
	if (!compression_is_used(batch->records))
		return true;
	if (!compression_has_valid_sizes(batch->records, batch->count))
		return false;
	buffer_clear(room);
	if (!compression_decode(batch->records, batch->count, buffer_extend(room, compression_plain_size(batch->records))))
		return false;
	batch->records = buffer_bytes(room);
	return true;
}

bool stream_batch_equal(struct stream_batch a, struct stream_batch b, struct range range)
{
	struct buffer room[2] = {{0}};

	if (a.first == b.first && a.count == b.count && bytes_equal(a.records, b.records))
		return u64_max(a.first, range.first) < u64_min(a.first + a.count, range.end);
	bool is_equal = stream_batch_decompress(&a, &room[0]) && stream_batch_decompress(&b, &room[1]) &&
		stream_batch_clip(&a, range) && stream_batch_clip(&b, range) && bytes_equal(a.records, b.records);

	buffer_fini(&room[0]);
	buffer_fini(&room[1]);
	return is_equal;
}

struct stamp stream_batch_stamp(const struct stream_batch *batch)
{
	return (struct stamp){batch->produced, batch->origin.size > 0 ? blob_copy(batch->origin) : NULL, batch->again,
		batch->written};
}

bool stream_page_is_valid(struct bytes page)
{
	struct stream_batch batch;
	uint64_t end = 0;

	while (stream_batch_next(&page, &batch)) {
		if (batch.count == 0 || (end > 0 && batch.first != end) || !stream_batch_has_valid_records(&batch))
			return false;
		end = batch.first + batch.count;
	}
	return page.size == 0 && end > 0;
}

bool stream_page_has_compressed(struct bytes page)
{
	struct stream_batch batch;

	while (stream_batch_next(&page, &batch))
		if (compression_is_used(batch.records))
			return true;
	return false;
}

bool stream_page_is_plain(struct bytes page)
{
	return stream_page_is_valid(page) && !stream_page_has_compressed(page);
}

bool stream_page_find_record(struct bytes page, uint64_t offset, struct bytes *out)
{
	struct stream_batch batch;

	while (stream_batch_next(&page, &batch))
		if (stream_batch_clip(&batch, (struct range){offset, offset + 1}))
			return records_next(&batch.records, out);
	return false;
}

struct range stream_page_range(struct bytes page)
{
	struct range range = {UINT64_MAX, 0};
	struct stream_batch batch;

	while (stream_batch_next(&page, &batch))
		range = (struct range){u64_min(range.first, batch.first), batch.first + batch.count};
	ASSERT(page.size == 0 && range.first < range.end);
	return range;
}

size_t stream_page_plain_size(struct bytes page)
{
	struct stream_batch batch;
	size_t size = 0;

	while (stream_batch_next(&page, &batch))
		size += plain_size_of(&batch);
	return size;
}

struct bytes stream_page_prefix(struct bytes page, size_t plain_max)
{
	struct bytes prefix = {page.data, 0};
	struct stream_batch batch;

	for (size_t plain = 0; stream_batch_next(&page, &batch); prefix.size += size_of(&batch)) {
		plain += plain_size_of(&batch);
		if (plain > plain_max && prefix.size > 0)
			break;
	}
	return prefix;
}

bool stream_page_clip(struct bytes page, struct range range, struct buffer *out)
{
	struct stream_batch batch;
	struct buffer room = {0};
	bool is_readable = true;

	while (is_readable && stream_batch_next(&page, &batch)) {
		is_readable = !stream_batch_is_divided(&batch, range) || stream_batch_decompress(&batch, &room);
		if (is_readable && stream_batch_clip(&batch, range))
			stream_batch_encode(&batch, out);
	}
	buffer_fini(&room);
	return is_readable;
}

bool stream_page_decompress(struct bytes page, struct buffer *out)
{
	struct stream_batch batch;
	struct buffer room = {0};
	bool is_readable = true;

	while (is_readable && stream_batch_next(&page, &batch)) {
		is_readable = stream_batch_decompress(&batch, &room);
		if (is_readable && out != NULL)
			stream_batch_encode(&batch, out);
	}
	buffer_fini(&room);
	return is_readable;
}
