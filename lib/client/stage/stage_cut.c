/* stage_cut.c - where a batch ends. */
#include "client/stage/stage_internal.h"

static constexpr size_t COPY_BYTES = (size_t)512 * KIB;
static constexpr size_t FORWARD_BYTES_LEAST = (size_t)32 * KIB; /* smaller chunks are merged, and compressed again */
static constexpr msec MERGED_SPAN_MAX = 50; /* between the times of production in one batch */

/* The record at the cursor. */
struct next_record {
	struct bytes data, encoded;
	bool matches;
};

static struct next_record peek(const struct stage *stage)
{
	struct bytes after = stage->input.rest;
	struct next_record next = {};

	(void)records_next(&after, &next.data);
	next.encoded = bytes_of(stage->input.rest.data, stage->input.rest.size - after.size);
	next.matches = !stage->criteria || criteria_match(stage->criteria, next.data);
	return next;
}

static void take(struct stage *stage, struct stage_batch *batch, uint64_t count, size_t size)
{
	batch->repeated += u64_min(count, u64_less(stage->counted_end, stage->input.cursor));
	stage_input_advance(&stage->input, count, size);
	batch->taken += count;
	batch->size += size;
	batch->last_taken = stage->input.cursor - 1;
}

static bool is_same_origin(const struct blob *a, const struct blob *b)
{
	return a && b ? bytes_equal(blob_bytes(a), blob_bytes(b)) : a == b;
}

/* A batch has one stamp and one form. */
static bool continues(const struct stage_batch *batch, const struct stage_input *input)
{
	const struct stage_chunk *chunk = input->current;
	enum record_form form = record_form_at(chunk->forms, input->cursor, input->cursor + 1);

	return form == batch->form && (form == RECORD_FORM_UNKNOWN || chunk->forms.start == batch->input_start) &&
		is_same_origin(chunk->stamp.origin, batch->stamp.origin) && chunk->stamp.again == batch->stamp.again &&
		chunk->stamp.produced >= batch->stamp.produced &&
		chunk->stamp.produced - batch->stamp.produced <= MERGED_SPAN_MAX;
}

static void begin_copy(struct stage_batch *batch, const struct stage_input *input)
{
	stamp_drop(&batch->stamp);
	batch->stamp = stamp_keep(&input->current->stamp);
	batch->form = record_form_at(input->current->forms, input->cursor, input->cursor + 1);
	batch->input_start = batch->form != RECORD_FORM_UNKNOWN ? input->current->forms.start : 0;
}

static bool copies_whole_chunk(const struct stage *stage, const struct stage_batch *batch, uint64_t most)
{
	const struct stage_input *input = &stage->input;

	return !stage->criteria && input->current->end - input->cursor <= most - batch->taken &&
		batch->size + input->rest.size <= (batch->taken == 0 ? STREAM_BATCH_MAX : COPY_BYTES) &&
		record_form_boundary(input->current->forms, input->cursor) >= input->current->end;
}

/* Whether the chunk at the cursor is a batch of its own, which keeps its compressed form. */
static bool forwards_chunk(const struct stage *stage, uint64_t most)
{
	const struct stage_chunk *chunk = stage->input.current;

	return chunk->compressed.size > 0 && chunk->records.size >= FORWARD_BYTES_LEAST &&
		stage->input.cursor == chunk->first && copies_whole_chunk(stage, &(struct stage_batch){}, most);
}

void stage_cut_copy(struct stage *stage, struct stage_batch *batch, uint64_t most)
{
	struct stage_input *input = &stage->input;

	while (input->current && batch->taken < most && batch->forwarded.size == 0) {
		struct next_record next = peek(stage);
		bool is_forwarded = forwards_chunk(stage, most);

		if (!next.matches) {
			stage_input_advance(input, 1, next.encoded.size);
			continue;
		}
		if (batch->taken == 0)
			begin_copy(batch, input);
		else if (is_forwarded || !continues(batch, input) || batch->size + next.encoded.size > COPY_BYTES)
			break;
		bool is_whole = copies_whole_chunk(stage, batch, most);
		struct bytes part = is_whole ? input->rest : next.encoded;

		if (!is_whole && !stage->criteria && batch->taken > 0 && input->cursor == input->current->first)
			break; /* the next batch can take this chunk in one step */
		if (is_forwarded)
			buffer_assign(&batch->forwarded, input->current->compressed);
		else
			buffer_append(&batch->records, part);
		take(stage, batch, is_whole ? input->current->end - input->cursor : 1, part.size);
	}
	batch->count = batch->taken;
	batch->end = input->cursor;
}

const char *stage_cut_input(struct stage *stage, struct stage_batch *batch, uint64_t most, struct buffer *input)
{
	const struct stage_options *options = &stage->options;
	const char *refusal = nullptr;

	while (stage->input.current && batch->taken < most) {
		struct next_record next = peek(stage);

		if (!next.matches) {
			stage_input_advance(&stage->input, 1, next.encoded.size);
			continue;
		}
		batch->is_full = batch->taken > 0 && batch->size + next.encoded.size > stage->batch_bytes;
		if (batch->is_full)
			break;
		refusal = options->driver->commands->frame(options->self,
			&(struct stage_record){stage->input.current->metadata, stage->input.cursor, next.data}, input);
		if (refusal)
			break;
		take(stage, batch, 1, next.encoded.size);
	}
	batch->end = stage->input.cursor;
	return refusal;
}
