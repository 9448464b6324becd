/* checkpoint.c - see checkpoint.h. */
#include "streams/ledger/checkpoint.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "mesh/discovery/card.h"
#include "streams/records/criteria.h"
#include "core/wire/cbor.h"
#include "core/wire/skill.h"

#define FORMAT 1
#define FORMAT_WITH_MODE 2
#define FIELDS 9 /* without the mode */
#define RUN_SIZE 26

void checkpoint_records_add(struct checkpoint_records *records, struct checkpoint_record record)
{
	size_t at = records->count++;

	records->record = memory_grow(records->record, &records->capacity, records->count, sizeof record);
	for (; at > 0 && records->record[at - 1].offset > record.offset; at--)
		records->record[at] = records->record[at - 1];
	ASSERT(at == 0 || records->record[at - 1].offset < record.offset);
	records->record[at] = record;
}

size_t checkpoint_records_expire(struct checkpoint_records *records, uint64_t first)
{
	size_t expired = 0;

	while (expired < records->count && records->record[expired].offset < first)
		expired++;
	records->count -= expired;
	if (expired > 0)
		memmove(records->record, records->record + expired, records->count * sizeof *records->record);
	return expired;
}

void checkpoint_records_fini(struct checkpoint_records *records)
{
	memory_free(records->record);
	*records = (struct checkpoint_records){.record = NULL};
}

static bool continues(const struct checkpoint_record *last, const struct checkpoint_record *record)
{
	return record->offset == last->offset + 1 && record->holder == last->holder && record->attempts == last->attempts &&
		record->status == last->status && record->state == last->state;
}

static void put_run(struct buffer *out, const struct checkpoint_record *record, uint64_t count)
{
	uint8_t *run = buffer_extend(out, RUN_SIZE);

	bytes_put_be64(run, record->offset);
	bytes_put_be64(run + 8, record->holder);
	bytes_put_be32(run + 16, (uint32_t)count);
	bytes_put_be32(run + 20, record->attempts);
	run[24] = record->status;
	run[25] = record->state;
}

static void put_packed_run(struct buffer *out, const struct checkpoint_record *record, uint64_t count, uint64_t previous_end)
{
	const uint64_t detail[] = {record->holder, record->attempts, record->status, record->state};
	bool has_detail = (detail[0] | detail[1] | detail[2] | detail[3]) != 0;

	cbor_put_uint(out, record->offset - previous_end);
	cbor_put_uint(out, 2 * count + has_detail);
	for (size_t i = 0; has_detail && i < sizeof detail / sizeof detail[0]; i++)
		cbor_put_uint(out, detail[i]);
}

static void put_records(struct buffer *out, const struct checkpoint_records *records, uint64_t lost, bool packs)
{
	struct buffer runs = {0};

	if (lost > 0 && packs)
		put_packed_run(&runs, &(struct checkpoint_record){.holder = lost}, 0, 0);
	else if (lost > 0)
		put_run(&runs, &(struct checkpoint_record){.holder = lost}, 0);
	for (size_t first = 0, end = 1; first < records->count; first = end++) {
		const struct checkpoint_record *record = &records->record[first];

		while (end < records->count && continues(&records->record[end - 1], &records->record[end]))
			end++;
		if (packs)
			put_packed_run(&runs, record, end - first, first > 0 ? record[-1].offset + 1 : 0);
		else
			put_run(&runs, record, end - first);
	}
	cbor_put_buffer(out, &runs);
}

bool checkpoint_has_mode(struct bytes stored)
{
	struct cbor in;

	return cbor_init_list(&in, stored, FIELDS + 1) > FIELDS && cbor_uint(&in) == FORMAT_WITH_MODE;
}

uint64_t checkpoint_needs(struct bytes stored)
{
	struct cbor in;

	(void)cbor_init_list(&in, stored, FIELDS + 1);
	(void)cbor_uint(&in);
	(void)cbor_text(&in);
	return (checkpoint_has_mode(stored) ? SKILL_GATE : 0) | criteria_needs(cbor_bytes(&in));
}

void checkpoint_encode(const struct group_checkpoint *checkpoint, struct buffer *out)
{
	bool has_mode = !group_mode_is_default(&checkpoint->mode);

	ASSERT(checkpoint->records.count <= CHECKPOINT_RECORDS_MAX);
	cbor_put_array(out, FIELDS + (size_t)has_mode);
	cbor_put_uint(out, has_mode ? FORMAT_WITH_MODE : FORMAT);
	cbor_put_text(out, checkpoint->label);
	cbor_put_bytes(out, checkpoint->criteria);
	cbor_put_uint(out, checkpoint->cursor);
	cbor_put_uint(out, checkpoint->exposed);
	cbor_put_uint(out, checkpoint->missed);
	cbor_put_uint(out, checkpoint->epoch);
	cbor_put_uint(out, checkpoint->members);
	put_records(out, &checkpoint->records, checkpoint->lost, has_mode);
	if (has_mode)
		group_mode_put_stored(out, &checkpoint->mode, checkpoint->lessees);
}

static bool get_records(struct bytes runs, struct group_checkpoint *checkpoint)
{
	struct checkpoint_records *out = &checkpoint->records;
	uint64_t cursor = checkpoint->cursor, end = 0;

	for (size_t at = 0; at + RUN_SIZE <= runs.size; at += RUN_SIZE) {
		const uint8_t *run = runs.data + at;
		uint64_t count = bytes_get_be32(run + 16);
		struct checkpoint_record record = {.offset = bytes_get_be64(run),
			.holder = bytes_get_be64(run + 8),
			.attempts = bytes_get_be32(run + 20),
			.status = run[24],
			.state = run[25]};

		if (record.offset < end || record.offset > cursor || count > cursor - record.offset ||
			count > CHECKPOINT_RECORDS_MAX - out->count || record.state > CHECKPOINT_FAILED)
			return false;
		if (count == 0)
			checkpoint->lost = u64_min(record.holder, INT64_MAX);
		for (end = record.offset + count; record.offset < end; record.offset++)
			checkpoint_records_add(out, record);
	}
	return runs.size % RUN_SIZE == 0;
}

/* Reads the next item of a CBOR sequence. */
static uint64_t take_number(struct bytes *rest, uint64_t max, bool *is_valid)
{
	struct cbor in;

	cbor_init(&in, *rest);
	uint64_t number = cbor_uint_up_to(&in, max);

	*is_valid &= !in.failed;
	if (!in.failed)
		*rest = bytes_of(rest->data + in.at, rest->size - in.at);
	return number;
}

static bool get_packed_records(struct bytes rest, struct group_checkpoint *checkpoint)
{
	struct buffer runs = {0};
	bool is_valid = true;
	uint64_t end = 0;

	while (is_valid && rest.size > 0 && runs.size / RUN_SIZE <= CHECKPOINT_RECORDS_MAX) {
		struct checkpoint_record record = {.offset = end + take_number(&rest, INT64_MAX, &is_valid)};
		uint64_t head = take_number(&rest, UINT32_MAX, &is_valid);

		if (head % 2 == 1) {
			record.holder = take_number(&rest, UINT64_MAX, &is_valid);
			record.attempts = (uint32_t)take_number(&rest, UINT32_MAX, &is_valid);
			record.status = (uint8_t)take_number(&rest, UINT8_MAX, &is_valid);
			record.state = (uint8_t)take_number(&rest, UINT8_MAX, &is_valid);
		}
		put_run(&runs, &record, head / 2);
		end = record.offset + head / 2;
	}
	is_valid = is_valid && rest.size == 0 && get_records(buffer_bytes(&runs), checkpoint);
	buffer_fini(&runs);
	return is_valid;
}

static bool is_filter(struct bytes encoded)
{
	struct criteria *criteria = NULL;
	bool is_valid = encoded.size == 0 || (encoded.size <= CRITERIA_SIZE_MAX && criteria_new(encoded, &criteria) == OK);

	criteria_free(criteria);
	return is_valid;
}

enum error checkpoint_decode(struct bytes stored, struct group_checkpoint *out)
{
	struct group_checkpoint checkpoint = {.cursor = 0};
	bool has_mode = checkpoint_has_mode(stored);
	struct cbor in;

	cbor_init_array(&in, stored, FIELDS + (size_t)has_mode);
	if (cbor_uint(&in) != FORMAT && !has_mode)
		return ERROR_MALFORMED;
	checkpoint.label = cbor_text(&in);
	checkpoint.criteria = cbor_bytes(&in);
	checkpoint.cursor = cbor_uint_up_to(&in, INT64_MAX);
	checkpoint.exposed = cbor_uint(&in);
	checkpoint.missed = cbor_uint_up_to(&in, INT64_MAX);
	checkpoint.epoch = cbor_uint(&in);
	checkpoint.members = cbor_uint(&in);
	struct bytes runs = cbor_bytes(&in);
	if (has_mode)
		checkpoint.mode = group_mode_get_stored(&in, &checkpoint.lessees);
	if (!(has_mode ? get_packed_records : get_records)(runs, &checkpoint) || cbor_end(&in) != OK ||
		(checkpoint.label.size > 0 && !card_is_name(checkpoint.label)) || !is_filter(checkpoint.criteria)) {
		checkpoint_records_fini(&checkpoint.records);
		return ERROR_MALFORMED;
	}
	*out = checkpoint;
	return OK;
}

struct checkpoint_summary checkpoint_summarize(const struct group_checkpoint *checkpoint, uint64_t first, uint64_t next)
{
	uint64_t cursor = u64_max(checkpoint->cursor, first);
	struct checkpoint_summary summary = {.offset = cursor, .backlog = next - u64_min(cursor, next)};

	summary.lost = checkpoint->lost + (cursor - checkpoint->cursor);
	for (size_t i = 0; i < checkpoint->records.count; i++) {
		const struct checkpoint_record *record = &checkpoint->records.record[i];

		if (record->offset < first) {
			summary.lost++;
		} else if (record->state == CHECKPOINT_FAILED) {
			summary.failed++;
		} else {
			summary.backlog++;
			summary.offset = u64_min(summary.offset, record->offset);
		}
	}
	return summary;
}

void checkpoint_expire(struct group_checkpoint *checkpoint, uint64_t first)
{
	struct checkpoint_records *records = &checkpoint->records;
	uint64_t skipped = first - u64_min(checkpoint->cursor, first);

	checkpoint->cursor += skipped;
	checkpoint->missed += skipped;
	for (size_t i = 0; i < records->count && records->record[i].offset < first; i++)
		checkpoint->missed += records->record[i].state != CHECKPOINT_FAILED;
	checkpoint->lost += skipped + checkpoint_records_expire(records, first);
}

uint64_t checkpoint_dismiss(struct group_checkpoint *checkpoint, uint64_t first, uint64_t end)
{
	struct checkpoint_records *records = &checkpoint->records;
	size_t all = records->count;

	records->count = 0;
	for (const struct checkpoint_record *record = records->record; all > 0 && record < records->record + all; record++)
		if (record->state != CHECKPOINT_FAILED || record->offset < first || record->offset >= end)
			records->record[records->count++] = *record;
	return all - records->count;
}

void checkpoint_rewind(struct group_checkpoint *checkpoint, uint64_t offset, uint64_t epoch)
{
	struct checkpoint_records *records = &checkpoint->records;
	size_t kept = 0;

	for (size_t i = 0; i < records->count; i++)
		if (records->record[i].state == CHECKPOINT_FAILED && records->record[i].offset < offset)
			records->record[kept++] = records->record[i];
	records->count = kept;
	checkpoint->cursor = offset;
	checkpoint->missed = 0;
	checkpoint->epoch = epoch | 1;
}

uint64_t checkpoint_retry(struct group_checkpoint *checkpoint, uint64_t first, uint64_t end)
{
	uint64_t count = 0;

	for (size_t i = 0; i < checkpoint->records.count; i++) {
		struct checkpoint_record *record = &checkpoint->records.record[i];

		if (record->state == CHECKPOINT_FAILED && record->offset >= first && record->offset < end) {
			*record = (struct checkpoint_record){.offset = record->offset};
			count++;
		}
	}
	return count;
}
