/* stream_batch.c - see stream_batch.h. */
#include "streams/replica/stream_batch.h"

#include "core/base/minmax.h"
#include "streams/records/records.h"

static size_t size_of(const struct stream_batch *batch)
{
	return STREAM_BATCH_HEAD + batch->origin.size + batch->records.size;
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
	return batch->first + batch->count <= STREAM_NUMBER_MAX &&
		records_check(batch->records, batch->count, STREAM_RECORD_MAX);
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

struct stamp stream_batch_stamp(const struct stream_batch *batch)
{
	return (struct stamp){batch->produced, batch->origin.size > 0 ? blob_copy(batch->origin) : NULL, batch->again};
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

struct range stream_page_range(struct bytes page)
{
	struct range range = {UINT64_MAX, 0};
	struct stream_batch batch;

	while (stream_batch_next(&page, &batch))
		range = (struct range){u64_min(range.first, batch.first), batch.first + batch.count};
	ASSERT(page.size == 0 && range.first < range.end);
	return range;
}

void stream_page_clip(struct bytes page, struct range range, struct buffer *out)
{
	struct stream_batch batch;

	while (stream_batch_next(&page, &batch))
		if (stream_batch_clip(&batch, range))
			stream_batch_encode(&batch, out);
}
