/*
 * backlog.c - see backlog.h.
 *
 * The last block of small batches is open: records may still be appended, so a reader gets a copy of them. The block has
 * headroom for a BATCH header, which is written when the next block begins.
 */
#include "streams/protocol/backlog.h"

#include "core/base/check.h"
#include "core/base/search.h"
#include "streams/protocol/producer.h"
#include "streams/protocol/stream_wire.h"

#include <string.h>

#define SMALL_BYTES 2048u                /* smaller batches are copied into a shared block */
#define SMALL_BLOCK_BYTES (16u * 1024)   /* capacity of a shared block */
#define MARK_EVERY 1000                  /* msec */

struct backlog_block {
	struct backlog_batch batch;
	uint64_t before;               /* memory bytes of all earlier blocks, including dropped ones */
	uint64_t records_before;       /* record bytes of all earlier blocks, including dropped ones */
	bool is_open;                  /* the last block, if it is a shared one: records may be appended */
};

static struct backlog_block *block_at(const struct backlog *backlog, size_t n)
{
	ASSERT(n >= backlog->blocks.first && n < backlog->blocks.count);
	return (struct backlog_block *)backlog->blocks.item + n;
}

static size_t memory_of(const struct backlog_block *block)
{
	size_t compressed = block->batch.compressed != NULL ? block->batch.compressed->capacity : 0;

	return sizeof *block + sizeof *block->batch.message + block->batch.message->capacity + compressed;
}

static struct bytes records_of(const struct backlog_batch *batch)
{
	return bytes_of(batch->message->data + batch->message->end - batch->size, batch->size);
}

/* Keeps the span that applies to the first record, and the later ones. */
static void trim_stamps(struct backlog *backlog)
{
	struct stamp_span *span, old;

	while ((span = queue_first(&backlog->stamps, sizeof *span)) != NULL) {
		bool is_last = backlog->stamps.count - backlog->stamps.first == 1;

		if (backlog->from < backlog->end && (is_last || span[1].first > backlog->from))
			return;
		stamp_drop(&span->stamp);
		(void)queue_take(&backlog->stamps, &old, sizeof old);
	}
}

void backlog_drop_oldest(struct backlog *backlog)
{
	struct backlog_block block = {.is_open = false};
	bool had_one = queue_take(&backlog->blocks, &block, sizeof block);

	ASSERT(had_one);
	backlog->from = block.batch.sequence + block.batch.count;
	backlog->bytes -= memory_of(&block);
	backlog->dropped += memory_of(&block);
	blob_drop(block.batch.message);
	blob_drop(block.batch.compressed);
	trim_stamps(backlog);
}

uint64_t backlog_oldest_end(const struct backlog *backlog)
{
	const struct backlog_block *oldest = block_at(backlog, backlog->blocks.first);

	return oldest->batch.sequence + oldest->batch.count;
}

void backlog_trim(struct backlog *backlog, uint64_t sequence, size_t keep)
{
	const struct backlog_block *oldest;

	while ((oldest = queue_first(&backlog->blocks, sizeof *oldest)) != NULL &&
		oldest->batch.sequence + oldest->batch.count <= sequence && backlog->bytes - memory_of(oldest) >= keep)
		backlog_drop_oldest(backlog);
}

void backlog_fini(struct backlog *backlog)
{
	backlog_trim(backlog, UINT64_MAX, 0);
	queue_fini(&backlog->blocks);
	queue_fini(&backlog->marks);
	queue_fini(&backlog->stamps);
	*backlog = (struct backlog){.from = 0};
}

static void put_block(struct backlog *backlog, const struct backlog_batch *batch, bool is_open)
{
	struct backlog_block *block = queue_is_empty(&backlog->blocks) ? NULL : block_at(backlog, backlog->blocks.count - 1);

	if (block != NULL && block->is_open) {
		stream_wire_batch(block->batch.message, block->batch.sequence, block->batch.count);
		block->is_open = false;
	}
	block = queue_put(&backlog->blocks, sizeof *block);
	*block = (struct backlog_block){*batch, backlog->dropped + backlog->bytes, backlog->added, is_open};
	backlog->bytes += memory_of(block);
}

/* Appends a small batch to the last block if that is open and has room, or else to a new block. */
static void add_small(struct backlog *backlog, const struct backlog_batch *batch)
{
	struct bytes records = records_of(batch);
	struct backlog_block *last = NULL;
	struct blob *storage;

	if (!queue_is_empty(&backlog->blocks))
		last = block_at(backlog, backlog->blocks.count - 1);
	if (last == NULL || !last->is_open || last->batch.message->capacity - last->batch.message->end < records.size) {
		storage = blob_new(BATCH_HEADROOM, SMALL_BLOCK_BYTES);
		put_block(backlog, &(struct backlog_batch){.message = storage, .sequence = batch->sequence}, true);
		last = block_at(backlog, backlog->blocks.count - 1);
	}
	storage = last->batch.message;
	memcpy(storage->data + storage->end, records.data, records.size);
	storage->end += records.size;
	last->batch.size += records.size;
	last->batch.count += batch->count;
}

static void add_stamp(struct backlog *backlog, const struct stamp *stamp)
{
	const struct stamp_span *span = backlog->stamps.item;

	if (queue_is_empty(&backlog->stamps) || !stamp_equal(&span[backlog->stamps.count - 1].stamp, stamp))
		*(struct stamp_span *)queue_put(&backlog->stamps, sizeof *span) = (struct stamp_span){backlog->end,
			stamp_keep(stamp)};
}

void backlog_add(struct backlog *backlog, const struct backlog_batch *batch, const struct stamp *stamp)
{
	ASSERT(batch->count > 0 && batch->size >= batch->count && batch->size < blob_size(batch->message));
	if (backlog->from == backlog->end)
		backlog->from = backlog->end = batch->sequence;
	ASSERT(batch->sequence == backlog->end);
	add_stamp(backlog, stamp);
	if (batch->size < SMALL_BYTES) {
		add_small(backlog, batch);
	} else {
		blob_keep(batch->message);
		if (batch->compressed != NULL)
			blob_keep(batch->compressed);
		put_block(backlog, batch, false);
	}
	backlog->end += batch->count;
	backlog->added += batch->size;
}

/* The block that holds this record. */
static struct backlog_block *find_block(const struct backlog *backlog, uint64_t sequence)
{
	size_t low = backlog->blocks.first + 1, high = backlog->blocks.count;

	SEARCH_FIRST(low, high, middle, block_at(backlog, middle)->batch.sequence <= sequence);
	return block_at(backlog, low - 1);
}

struct record_cursor backlog_cursor(const struct backlog *backlog, uint64_t sequence)
{
	const struct backlog_block *block;
	struct record_cursor record_cursor;

	ASSERT(sequence >= backlog->from && sequence < backlog->end);
	block = find_block(backlog, sequence);
	record_cursor = (struct record_cursor){.first = block->batch.sequence,
		.rest = records_of(&block->batch),
		.offset = block->batch.sequence,
		.end = block->batch.sequence + block->batch.count};
	record_cursor_advance(&record_cursor, sequence - record_cursor.offset);
	if (block->is_open) {
		record_cursor.message = blob_copy(record_cursor.rest);
		record_cursor.rest = blob_bytes(record_cursor.message);
		record_cursor.first = UINT64_MAX;
	} else {
		record_cursor.message = blob_keep(block->batch.message);
		record_cursor.compressed = block->batch.compressed != NULL ? blob_keep(block->batch.compressed) : NULL;
	}
	record_cursor_add_stamps(&record_cursor, &backlog->stamps);
	return record_cursor;
}

size_t backlog_bytes_from(const struct backlog *backlog, uint64_t sequence)
{
	if (sequence >= backlog->end)
		return 0;
	if (sequence <= backlog->from)
		return backlog->bytes;
	return (size_t)(backlog->dropped + backlog->bytes - find_block(backlog, sequence)->before);
}

uint64_t backlog_record_bytes_from(const struct backlog *backlog, uint64_t sequence)
{
	const struct backlog_block *block;

	if (sequence >= backlog->end || backlog->from == backlog->end)
		return 0;
	sequence = sequence > backlog->from ? sequence : backlog->from;
	block = find_block(backlog, sequence);
	return backlog->added - block->records_before -
		(sequence - block->batch.sequence) * block->batch.size / block->batch.count;
}

/* ---- time index ---- */

/* Records from `sequence` on, up to the next mark, were written in the second that began at `at`. */
struct backlog_mark {
	msec at;
	uint64_t sequence;
};

void backlog_index_time(struct backlog *backlog, msec now, uint64_t next)
{
	const struct backlog_mark *mark = backlog->marks.item;
	struct backlog_mark old;

	if (!queue_is_empty(&backlog->marks) && now < mark[backlog->marks.count - 1].at + MARK_EVERY)
		return;
	/* Keep the last mark before the oldest record, because it dates the last dropped one. */
	while (backlog->marks.count - backlog->marks.first >= 2 && mark[backlog->marks.first + 1].sequence < backlog->from)
		(void)queue_take(&backlog->marks, &old, sizeof old);
	*(struct backlog_mark *)queue_put(&backlog->marks, sizeof *mark) = (struct backlog_mark){now, next};
}

uint64_t backlog_since(const struct backlog *backlog, msec since, uint64_t next)
{
	const struct backlog_mark *mark = backlog->marks.item;

	for (size_t i = backlog->marks.first; i < backlog->marks.count; i++)
		if (mark[i].at + MARK_EVERY > since)
			return mark[i].sequence;
	return next;
}

msec backlog_written_at(const struct backlog *backlog, msec now, uint64_t sequence)
{
	const struct backlog_mark *mark = backlog->marks.item;
	size_t i = backlog->marks.first;

	if (queue_is_empty(&backlog->marks))
		return now;
	while (i + 1 < backlog->marks.count && mark[i + 1].sequence <= sequence)
		i++;
	return mark[i].at;
}

void backlog_check(const struct backlog *backlog)
{
	uint64_t next = backlog->from;
	size_t bytes = 0;

	for (size_t i = backlog->blocks.first; i < backlog->blocks.count; i++) {
		const struct backlog_block *block = block_at(backlog, i);

		ASSERT(block->batch.sequence == next && block->batch.count > 0 && block->before == backlog->dropped + bytes);
		next += block->batch.count;
		bytes += memory_of(block);
	}
	ASSERT(next == backlog->end && bytes == backlog->bytes);
}
