/* checkpoint_patch.c - see checkpoint_patch.h. */
#include "streams/ledger/checkpoint_patch.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/wire/cbor.h"
#include "streams/records/record_id.h"

#define FIELDS 3
#define RUN_SIZE_MAX 28 /* bytes for one record, in any format */
#define HEAD_GROWTH_MAX 256 /* bytes that records and errors add to a head, by requiring a later format */
#define SPARE_RECORDS 64 /* an array keeps this much room, or room for four times its records */

static void encode_head(struct group_checkpoint checkpoint, struct buffer *out)
{
	checkpoint.records = (struct checkpoint_records){};
	checkpoint.errors = (struct bytes){};
	checkpoint_encode(&checkpoint, out);
}

/* ---- images ---- */

enum error checkpoint_image_decode(struct bytes stored, struct checkpoint_image *out)
{
	struct group_checkpoint checkpoint;

	if (checkpoint_decode(stored, &checkpoint) != OK)
		return ERROR_MALFORMED;
	*out = (struct checkpoint_image){.cursor = checkpoint.cursor, .records = checkpoint.records};
	encode_head(checkpoint, &out->head);
	checkpoint_select_errors(&checkpoint, &out->errors);
	return OK;
}

bool checkpoint_image_encode(const struct checkpoint_image *image, struct buffer *out)
{
	struct group_checkpoint checkpoint;

	if (checkpoint_decode(buffer_bytes(&image->head), &checkpoint) != OK)
		return false;
	checkpoint.records = image->records;
	checkpoint.errors = buffer_bytes(&image->errors);
	checkpoint_encode(&checkpoint, out);
	return true;
}

size_t checkpoint_image_memory(const struct checkpoint_image *image)
{
	return image->head.capacity + image->records.capacity * sizeof *image->records.record + image->errors.capacity;
}

void checkpoint_image_fini(struct checkpoint_image *image)
{
	buffer_fini(&image->head);
	checkpoint_records_fini(&image->records);
	buffer_fini(&image->errors);
}

/* ---- finding a patch ---- */

static int compare_with_range(const void *offset, const void *element)
{
	const struct range *range = element;

	return (*(const uint64_t *)offset >= range->end) - (*(const uint64_t *)offset < range->first);
}

static bool is_removed(const struct checkpoint_patch *patch, uint64_t offset)
{
	const struct ranges *removed = &patch->removed;

	return removed->count > 0 &&
		bsearch(&offset, removed->range, removed->count, sizeof *removed->range, compare_with_range);
}

/* Neighbours in the image form one range, whatever their distance. */
static void remove_record(struct checkpoint_patch *patch, const struct checkpoint_records *old, size_t at)
{
	uint64_t offset = old->record[at].offset;
	uint64_t end = patch->removed.count > 0 ? patch->removed.range[patch->removed.count - 1].end : 0;

	ranges_add(&patch->removed, at > 0 && old->record[at - 1].offset + 1 == end ? end : offset, offset + 1);
}

static void compare_records(struct checkpoint_patch *patch, const struct checkpoint_records *old,
	const struct checkpoint_records *later, struct range range)
{
	size_t at = checkpoint_records_below(old, range.first), end = checkpoint_records_below(old, range.end);
	size_t later_end = checkpoint_records_below(later, range.end);

	for (size_t i = checkpoint_records_below(later, range.first); i < later_end; i++) {
		const struct checkpoint_record *record = &later->record[i];

		while (at < end && old->record[at].offset < record->offset)
			remove_record(patch, old, at++);
		if (at == end || !checkpoint_record_equal(&old->record[at], record))
			checkpoint_records_add(&patch->later.records, *record);
		at += at < end && old->record[at].offset == record->offset;
	}
	while (at < end)
		remove_record(patch, old, at++);
}

/* A checkpoint stores an error only together with its record. */
static void add_records_of_errors(struct checkpoint_patch *patch, const struct checkpoint_records *old)
{
	struct bytes rest = patch->later.errors;
	uint64_t offset;

	while (failure_texts_next_offset(&rest, &offset)) {
		const struct checkpoint_record *record = checkpoint_records_find(old, offset);

		if (record != NULL && !is_removed(patch, offset) && !checkpoint_records_find(&patch->later.records, offset))
			checkpoint_records_add(&patch->later.records, *record);
	}
}

struct checkpoint_patch checkpoint_patch_find(const struct checkpoint_image *image, const struct group_checkpoint *later,
	const struct ranges *examined)
{
	struct checkpoint_patch patch = {.later = *later};

	encode_head(*later, &patch.head);
	patch.later.records = (struct checkpoint_records){};
	for (size_t i = 0; i < examined->count; i++)
		compare_records(&patch, &image->records, &later->records, examined->range[i]);
	patch.later.errors = failure_texts_compare(buffer_bytes(&image->errors), later->errors, &patch.dropped);
	add_records_of_errors(&patch, &image->records);
	return patch;
}

bool checkpoint_patch_is_empty(const struct checkpoint_patch *patch, const struct checkpoint_image *image)
{
	return patch->later.records.count == 0 && patch->removed.count == 0 && patch->dropped.size == 0 &&
		bytes_equal(buffer_bytes(&patch->head), buffer_bytes(&image->head));
}

/* ---- applying a patch ---- */

static size_t count_records_after(const struct checkpoint_patch *patch, const struct checkpoint_records *old)
{
	const struct checkpoint_records *changed = &patch->later.records;
	size_t below_cursor = checkpoint_records_below(old, patch->later.cursor), count = below_cursor;

	for (size_t i = 0; i < patch->removed.count; i++)
		count -= u64_less(u64_min(checkpoint_records_below(old, patch->removed.range[i].end), below_cursor),
			checkpoint_records_below(old, patch->removed.range[i].first));
	for (size_t i = 0; i < changed->count; i++)
		count += !checkpoint_records_find(old, changed->record[i].offset) ||
			is_removed(patch, changed->record[i].offset);
	return count;
}

static size_t count_errors_after(const struct checkpoint_patch *patch, struct bytes old)
{
	struct bytes added = patch->later.errors;
	size_t count = 0;
	uint64_t offset;

	for (size_t n = 0; failure_texts_next_offset(&old, &offset); n++)
		count += !record_mask_has(buffer_bytes(&patch->dropped), n);
	while (failure_texts_next_offset(&added, &offset))
		count++;
	return count;
}

bool checkpoint_patch_fits(const struct checkpoint_patch *patch, const struct checkpoint_image *image)
{
	size_t records = count_records_after(patch, &image->records), errors = image->errors.size + patch->later.errors.size;

	if (patch->later.errors.size > 0 && count_errors_after(patch, buffer_bytes(&image->errors)) > FAILURE_TEXTS_MAX)
		return false;
	return records <= CHECKPOINT_RECORDS_MAX &&
		patch->head.size + HEAD_GROWTH_MAX + records * RUN_SIZE_MAX + errors <= CHECKPOINT_IMAGE_MAX;
}

static void move_records(struct checkpoint_records *records, size_t to, size_t from, size_t count)
{
	if (to != from && count > 0)
		memmove(records->record + to, records->record + from, count * sizeof *records->record);
}

/* The searches read only the part that has not moved yet. */
static void remove_records(struct checkpoint_records *records, const struct ranges *removed)
{
	size_t kept = 0, at = 0;

	for (size_t i = 0; i < removed->count && at < records->count; i++) {
		const struct checkpoint_records rest = {.record = records->record + at, .count = records->count - at};
		size_t before = checkpoint_records_below(&rest, removed->range[i].first);
		size_t passed = checkpoint_records_below(&rest, removed->range[i].end);

		move_records(records, kept, at, before);
		kept += before;
		at += passed;
	}
	move_records(records, kept, at, records->count - at);
	records->count -= at - kept;
}

/* Merges from the end, so that each record moves at most once. */
static void put_records(struct checkpoint_records *records, const struct checkpoint_records *changed)
{
	size_t end = records->count;

	for (size_t i = 0; i < changed->count; i++)
		end += !checkpoint_records_find(records, changed->record[i].offset);
	if (end > records->count)
		records->record = memory_grow(records->record, &records->capacity, end, sizeof *records->record);
	struct checkpoint_records rest = *records;

	records->count = end;
	for (size_t i = changed->count; i-- > 0;) {
		size_t at = checkpoint_records_below(&rest, changed->record[i].offset + 1), after = rest.count - at;

		rest.count = at - (at > 0 && rest.record[at - 1].offset == changed->record[i].offset);
		end -= after;
		move_records(records, end, at, after);
		records->record[--end] = changed->record[i];
	}
	ASSERT(end == rest.count);
}

static void shrink(struct checkpoint_records *records)
{
	if (records->capacity <= u64_max(4 * records->count, SPARE_RECORDS))
		return;
	records->capacity = u64_max(2 * records->count, SPARE_RECORDS);
	records->record = memory_resize(records->record, records->capacity * sizeof *records->record);
}

struct error_filter {
	const struct checkpoint_records *records;
	uint64_t changed_from; /* the records below this offset are as before */
};

static bool is_still_current(const void *self, uint64_t offset, bool is_retried)
{
	const struct error_filter *filter = self;

	return offset < filter->changed_from || checkpoint_records_keep_error(filter->records, offset, is_retried);
}

static void apply_errors(const struct checkpoint_patch *patch, struct checkpoint_image *image)
{
	const struct checkpoint_records *changed = &patch->later.records;
	struct error_filter filter = {&image->records, changed->count > 0 ? changed->record[0].offset : patch->later.cursor};

	filter.changed_from = u64_min(filter.changed_from, ranges_lowest(&patch->removed, UINT64_MAX));
	failure_texts_prune(&image->errors, buffer_bytes(&patch->dropped), is_still_current, &filter);
	checkpoint_select_errors(&patch->later, &image->errors);
	if (image->errors.size == 0)
		buffer_fini(&image->errors);
}

void checkpoint_patch_apply(const struct checkpoint_patch *patch, struct checkpoint_image *image)
{
	buffer_clear(&image->head);
	buffer_append(&image->head, buffer_bytes(&patch->head));
	image->cursor = patch->later.cursor;
	image->records.count = checkpoint_records_below(&image->records, image->cursor);
	remove_records(&image->records, &patch->removed);
	put_records(&image->records, &patch->later.records);
	shrink(&image->records);
	apply_errors(patch, image);
}

/* ---- the encoded form ---- */

bool checkpoint_is_patch(struct bytes encoded)
{
	struct cbor in;

	cbor_init_array(&in, encoded, FIELDS);
	return !in.failed;
}

void checkpoint_patch_encode(const struct checkpoint_patch *patch, struct buffer *out)
{
	struct buffer later = {}, removed = {};
	uint64_t end = 0;

	checkpoint_encode(&patch->later, &later);
	for (size_t i = 0; i < patch->removed.count; end = patch->removed.range[i++].end) {
		cbor_put_uint(&removed, patch->removed.range[i].first - end);
		cbor_put_uint(&removed, patch->removed.range[i].end - patch->removed.range[i].first);
	}
	cbor_put_array(out, FIELDS);
	cbor_put_buffer(out, &later);
	cbor_put_buffer(out, &removed);
	cbor_put_bytes(out, buffer_bytes(&patch->dropped));
}

static bool get_ranges(struct bytes rest, struct ranges *out)
{
	for (uint64_t end = 0; rest.size > 0 && out->count < CHECKPOINT_RECORDS_MAX;) {
		bool is_valid = true;
		uint64_t first = end + checkpoint_take_number(&rest, INT64_MAX - end, &is_valid);

		end = first + checkpoint_take_number(&rest, INT64_MAX - first, &is_valid);
		if (!is_valid)
			return false;
		ranges_add(out, first, end);
	}
	return rest.size == 0;
}

enum error checkpoint_patch_decode(struct bytes encoded, struct checkpoint_patch *out)
{
	struct checkpoint_patch patch = {};
	struct cbor in;

	cbor_init_array(&in, encoded, FIELDS);
	struct bytes later = cbor_bytes(&in), removed = cbor_bytes(&in), dropped = cbor_bytes(&in);

	if (cbor_end(&in) != OK || dropped.size > FAILURE_TEXTS_MAX / 8 || checkpoint_decode(later, &patch.later) != OK ||
		patch.later.stage.target.size > 0 || !get_ranges(removed, &patch.removed)) {
		checkpoint_patch_fini(&patch);
		return ERROR_MALFORMED;
	}
	encode_head(patch.later, &patch.head);
	buffer_append(&patch.dropped, dropped);
	*out = patch;
	return OK;
}

void checkpoint_patch_fini(struct checkpoint_patch *patch)
{
	checkpoint_records_fini(&patch->later.records);
	buffer_fini(&patch->head);
	ranges_fini(&patch->removed);
	buffer_fini(&patch->dropped);
}
