/* stage_input.c - see stage_input.h. */
#include "client/stage/stage_input.h"

#include "core/base/memory.h"
#include "streams/records/resume_cursor.h"

static struct stage_chunk *chunk_of(const struct stage_input *input, struct list *node)
{
	return node == &input->chunks ? nullptr : LIST_OF(node, struct stage_chunk, place);
}

static void free_chunk(struct stage_chunk *chunk)
{
	list_remove(&chunk->place);
	blob_drop(chunk->message);
	stamp_drop(&chunk->stamp);
	memory_free(chunk->metadata);
	memory_free(chunk);
}

static void enter_chunk(struct stage_input *input, struct stage_chunk *chunk)
{
	input->current = chunk;
	input->rest = chunk ? chunk->records : bytes_of(nullptr, 0);
	input->cursor = chunk ? chunk->first : input->end;
}

void stage_input_init(struct stage_input *input, uint64_t offset)
{
	*input = (struct stage_input){.uncredited = &input->chunks, .cursor = offset, .end = offset};
	list_init(&input->chunks);
}

void stage_input_fini(struct stage_input *input)
{
	LIST_EACH_SAFE (node, after, &input->chunks)
		free_chunk(chunk_of(input, node));
	stage_input_init(input, 0);
}

static uint64_t checksum_of_record(uint64_t offset, const struct stamp *stamp, struct bytes record)
{
	return resume_cursor_after(offset, (uint64_t)stamp->produced, record).checksum ^ (uint64_t)stamp->stored;
}

/* A mark in the format of the sample stage-2 omits `stored`. */
bool stage_input_ends_with(const struct stage_input *input, const struct stamp *stamp, struct bytes record)
{
	uint64_t difference = checksum_of_record(input->end - 1, stamp, record) ^ input->checksum;

	return difference == 0 || difference == (uint64_t)stamp->stored;
}

static uint64_t checksum_in(const struct stage_chunk *chunk, uint64_t offset)
{
	struct bytes rest = chunk->records, record = {};

	for (uint64_t next = chunk->first; next <= offset; next++)
		(void)records_next(&rest, &record);
	return checksum_of_record(offset, &chunk->stamp, record);
}

uint64_t stage_input_checksum(const struct stage_input *input, uint64_t offset)
{
	struct list *node = input->chunks.next;

	ASSERT(offset < input->end && !list_is_empty(&input->chunks));
	while (LIST_OF(node, struct stage_chunk, place)->end <= offset)
		node = node->next;
	const struct stage_chunk *chunk = LIST_OF(node, struct stage_chunk, place);

	ASSERT(chunk->first <= offset);
	return offset + 1 == chunk->end ? chunk->checksum : checksum_in(chunk, offset);
}

void stage_input_add(struct stage_input *input, msec now, const struct streams_fact *batch, void *metadata)
{
	struct stage_chunk *chunk = memory_new(sizeof *chunk);

	ASSERT(batch->sequence == input->end && batch->count > 0);
	*chunk = (struct stage_chunk){.first = batch->sequence,
		.end = batch->sequence + batch->count,
		.message = batch->message,
		.records = batch->records,
		.compressed = source_compressed_form(batch),
		.stamp = stamp_keep(&batch->stamp),
		.forms = batch->about.forms,
		.metadata = metadata,
		.link = batch->link,
		.arrived_at = now};
	list_append(&input->chunks, &chunk->place);
	input->end = chunk->end;
	input->checksum = chunk->checksum = checksum_in(chunk, chunk->end - 1);
	input->unread += chunk->records.size;
	if (input->uncredited == &input->chunks)
		input->uncredited = &chunk->place;
	if (!input->current)
		enter_chunk(input, chunk);
}

void stage_input_advance(struct stage_input *input, uint64_t count, size_t size)
{
	ASSERT(input->current && size <= input->rest.size && count <= input->current->end - input->cursor);
	input->cursor += count;
	input->unread -= size;
	input->rest = bytes_of(input->rest.data + size, input->rest.size - size);
	if (input->cursor == input->current->end)
		enter_chunk(input, chunk_of(input, input->current->place.next));
}

void stage_input_rewind(struct stage_input *input, uint64_t offset)
{
	input->unread = 0;
	LIST_EACH_OF (const struct stage_chunk, chunk, place, &input->chunks)
		input->unread += chunk->records.size;
	enter_chunk(input, chunk_of(input, input->chunks.next));
	ASSERT(input->cursor <= offset && offset <= input->end);
	while (input->current && input->current->end <= offset)
		stage_input_advance(input, input->current->end - input->cursor, input->rest.size);
	while (input->cursor < offset) {
		struct bytes after = input->rest, record;

		(void)records_next(&after, &record);
		stage_input_advance(input, 1, input->rest.size - after.size);
	}
}

void stage_input_release(struct stage_input *input, uint64_t offset)
{
	ASSERT(offset <= input->cursor);
	LIST_EACH_SAFE (node, after, &input->chunks) {
		if (node == input->uncredited || chunk_of(input, node)->end > offset)
			return;
		free_chunk(chunk_of(input, node));
	}
}

/* What the link's window has delivered beyond the limit is unread too, so credit resumes only when that is used up. */
const struct stage_chunk *stage_input_credit(struct stage_input *input, size_t read_ahead)
{
	const struct stage_chunk *chunk = chunk_of(input, input->uncredited);

	if (!chunk || (chunk->end > input->cursor && input->unread > read_ahead))
		return nullptr;
	input->uncredited = input->uncredited->next;
	return chunk;
}
