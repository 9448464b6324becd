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
#include "core/work/attempt_rule.h"
#include "streams/ledger/member_hosts.h"

#define RUN_SIZE 26
#define STAGE_FIELDS 6
#define STATE_BITS 3 /* the lowest of a run's state; the shared runs are above them */

static_assert(SHARED_RUNS_MAX << STATE_BITS <= UINT8_MAX, "a run has one byte for both");

enum format { FORMAT_UNKNOWN, FORMAT_PLAIN, FORMAT_WITH_MODE, FORMAT_WITH_POLICY, FORMAT_WITH_HOSTS, FORMAT_OF_STAGE };

static const size_t fields_of[] = {[FORMAT_PLAIN] = 9,
	[FORMAT_WITH_MODE] = 10,
	[FORMAT_WITH_POLICY] = 14,
	[FORMAT_WITH_HOSTS] = 15,
	[FORMAT_OF_STAGE] = 16};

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

static bool have_same_state(const struct checkpoint_record *a, const struct checkpoint_record *b)
{
	return a->holder == b->holder && a->attempts == b->attempts && a->status == b->status && a->state == b->state &&
		a->shared == b->shared;
}

bool checkpoint_record_equal(const struct checkpoint_record *a, const struct checkpoint_record *b)
{
	return a->offset == b->offset && have_same_state(a, b);
}

static bool continues(const struct checkpoint_record *last, const struct checkpoint_record *record)
{
	return record->offset == last->offset + 1 && have_same_state(last, record);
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
	const uint64_t detail[] = {record->holder, record->attempts, record->status,
		(uint64_t)record->shared << STATE_BITS | record->state};
	bool has_detail = (detail[0] | detail[1] | detail[2] | detail[3]) != 0;

	cbor_put_uint(out, record->offset - previous_end);
	cbor_put_uint(out, 2 * count + has_detail);
	for (size_t i = 0; has_detail && i < sizeof detail / sizeof detail[0]; i++)
		cbor_put_uint(out, detail[i]);
}

static void put_records(struct buffer *out, const struct group_checkpoint *checkpoint, bool packs)
{
	const struct checkpoint_records *records = &checkpoint->records;
	const struct checkpoint_record counts = {.holder = checkpoint->lost,
		.attempts = (uint32_t)u64_min(u64_less(checkpoint->rewound_from, checkpoint->cursor), UINT32_MAX)};
	bool has_counts = counts.holder > 0 || counts.attempts > 0;
	struct buffer runs = {0};

	if (has_counts && packs)
		put_packed_run(&runs, &counts, 0, 0);
	else if (has_counts)
		put_run(&runs, &counts, 0);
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

/* Starts to read a checkpoint. */
static enum format get_format(struct cbor *in, struct bytes stored)
{
	size_t fields = cbor_init_list(in, stored, fields_of[FORMAT_OF_STAGE]);
	uint64_t format = cbor_uint(in);

	return format <= FORMAT_OF_STAGE && fields == fields_of[format] ? (enum format)format : FORMAT_UNKNOWN;
}

bool checkpoint_has_mode(struct bytes stored)
{
	struct cbor in;

	return get_format(&in, stored) >= FORMAT_WITH_MODE;
}

uint64_t checkpoint_needs(struct bytes stored)
{
	struct cbor in;
	enum format format = get_format(&in, stored);

	(void)cbor_text(&in);
	return (format >= FORMAT_WITH_MODE ? SKILL_GATE : 0) | (format >= FORMAT_WITH_POLICY ? SKILL_V0_8 : 0) |
		(format >= FORMAT_WITH_HOSTS ? SKILL_V0_9 : 0) | criteria_needs(cbor_bytes(&in));
}

size_t checkpoint_records_below(const struct checkpoint_records *records, uint64_t offset)
{
	size_t low = 0, high = records->count;

	if (high == 0 || records->record[high - 1].offset < offset)
		return high;
	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (records->record[middle].offset < offset)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

const struct checkpoint_record *checkpoint_records_find(const struct checkpoint_records *records, uint64_t offset)
{
	size_t at = checkpoint_records_below(records, offset);

	return at < records->count && records->record[at].offset == offset ? &records->record[at] : NULL;
}

bool checkpoint_records_keep_error(const void *records, uint64_t offset, bool is_retried)
{
	const struct checkpoint_record *record = checkpoint_records_find(records, offset);

	return record != NULL && (is_retried || record->state == CHECKPOINT_FAILED);
}

void checkpoint_select_errors(const struct group_checkpoint *checkpoint, struct buffer *out)
{
	failure_texts_select(checkpoint->errors, checkpoint_records_keep_error, &checkpoint->records, out);
}

/* The oldest format that can hold it. */
static enum format format_for(const struct group_checkpoint *checkpoint, struct bytes errors)
{
	if (checkpoint->stage.target.size > 0)
		return FORMAT_OF_STAGE;
	if (checkpoint->hosts.size > 0 || failure_texts_have_times(errors))
		return FORMAT_WITH_HOSTS;
	for (size_t i = 0; i < checkpoint->records.count; i++)
		if (checkpoint->records.record[i].shared > 0)
			return FORMAT_WITH_HOSTS;
	if (checkpoint->mode.retry.backoff.first != 0 || checkpoint->is_on_hold || errors.size > 0 ||
		checkpoint->receipts.size > 0)
		return FORMAT_WITH_POLICY;
	for (size_t i = 0; i < checkpoint->records.count; i++)
		if (checkpoint->records.record[i].state >= CHECKPOINT_WAITING)
			return FORMAT_WITH_POLICY;
	return group_mode_is_default(&checkpoint->mode) && checkpoint->lessees.size == 0 ? FORMAT_PLAIN : FORMAT_WITH_MODE;
}

static void put_stage(struct buffer *out, const struct checkpoint_stage *stage)
{
	cbor_put_array(out, STAGE_FIELDS);
	cbor_put_bytes(out, stage->target);
	cbor_put_uint(out, stage->confirmed.run);
	cbor_put_uint(out, stage->confirmed.offset);
	cbor_put_uint(out, stage->origin);
	cbor_put_uint(out, stage->revision);
	cbor_put_uint(out, stage->holder);
}

void checkpoint_encode(const struct group_checkpoint *checkpoint, struct buffer *out)
{
	struct buffer errors = {0};

	ASSERT(checkpoint->records.count <= CHECKPOINT_RECORDS_MAX);
	checkpoint_select_errors(checkpoint, &errors);
	enum format format = format_for(checkpoint, buffer_bytes(&errors));
	bool has_mode = format >= FORMAT_WITH_MODE;

	cbor_put_array(out, fields_of[format]);
	cbor_put_uint(out, format);
	cbor_put_text(out, checkpoint->label);
	cbor_put_bytes(out, checkpoint->criteria);
	cbor_put_uint(out, checkpoint->cursor);
	cbor_put_uint(out, checkpoint->exposed);
	cbor_put_uint(out, checkpoint->missed);
	cbor_put_uint(out, checkpoint->epoch);
	cbor_put_uint(out, checkpoint->members);
	put_records(out, checkpoint, has_mode);
	if (has_mode)
		group_mode_put_stored(out, &checkpoint->mode, checkpoint->lessees);
	if (format >= FORMAT_WITH_POLICY) {
		group_mode_put_backoff(out, checkpoint->mode.retry.backoff);
		cbor_put_bool(out, checkpoint->is_on_hold);
		cbor_put_bytes(out, buffer_bytes(&errors));
		cbor_put_bytes(out, checkpoint->receipts);
	}
	if (format >= FORMAT_WITH_HOSTS)
		cbor_put_bytes(out, checkpoint->hosts);
	if (format == FORMAT_OF_STAGE)
		put_stage(out, &checkpoint->stage);
	buffer_fini(&errors);
}

static bool get_records(struct bytes runs, enum format format, struct group_checkpoint *checkpoint)
{
	uint8_t state_max = format >= FORMAT_WITH_POLICY ? CHECKPOINT_LEASED : CHECKPOINT_FAILED;
	struct checkpoint_records *out = &checkpoint->records;
	uint64_t cursor = checkpoint->cursor, end = 0;

	for (size_t at = 0; at + RUN_SIZE <= runs.size; at += RUN_SIZE) {
		const uint8_t *run = runs.data + at;
		uint64_t count = bytes_get_be32(run + 16);
		struct checkpoint_record record = {.offset = bytes_get_be64(run),
			.holder = bytes_get_be64(run + 8),
			.attempts = bytes_get_be32(run + 20),
			.status = run[24],
			.state = run[25] % (1 << STATE_BITS),
			.shared = run[25] >> STATE_BITS};

		if (record.offset < end || record.offset > cursor || count > cursor - record.offset ||
			count > CHECKPOINT_RECORDS_MAX - out->count || record.state > state_max ||
			record.shared > (format >= FORMAT_WITH_HOSTS ? record.attempts : 0))
			return false;
		if (count == 0) {
			checkpoint->lost = u64_min(record.holder, INT64_MAX);
			checkpoint->rewound_from = record.attempts > 0 ? cursor + record.attempts : 0;
		}
		for (end = record.offset + count; record.offset < end; record.offset++)
			checkpoint_records_add(out, record);
	}
	return runs.size % RUN_SIZE == 0;
}

uint64_t checkpoint_take_number(struct bytes *rest, uint64_t max, bool *is_valid)
{
	struct cbor in;

	cbor_init(&in, *rest);
	uint64_t number = cbor_uint_up_to(&in, max);

	*is_valid &= !in.failed;
	if (!in.failed)
		*rest = bytes_of(rest->data + in.at, rest->size - in.at);
	return number;
}

static bool get_packed_records(struct bytes rest, enum format format, struct group_checkpoint *checkpoint)
{
	struct buffer runs = {0};
	bool is_valid = true;
	uint64_t end = 0;

	while (is_valid && rest.size > 0 && runs.size / RUN_SIZE <= CHECKPOINT_RECORDS_MAX) {
		struct checkpoint_record record = {.offset = end + checkpoint_take_number(&rest, INT64_MAX, &is_valid)};
		uint64_t head = checkpoint_take_number(&rest, UINT32_MAX, &is_valid);

		if (head % 2 == 1) {
			record.holder = checkpoint_take_number(&rest, UINT64_MAX, &is_valid);
			record.attempts = (uint32_t)checkpoint_take_number(&rest, UINT32_MAX, &is_valid);
			record.status = (uint8_t)checkpoint_take_number(&rest, UINT8_MAX, &is_valid);
			record.state = (uint8_t)checkpoint_take_number(&rest, UINT8_MAX, &is_valid);
		}
		put_run(&runs, &record, head / 2);
		end = record.offset + head / 2;
	}
	is_valid = is_valid && rest.size == 0 && get_records(buffer_bytes(&runs), format, checkpoint);
	buffer_fini(&runs);
	return is_valid;
}

bool checkpoint_is_filter(struct bytes encoded)
{
	struct criteria *criteria = NULL;
	bool is_valid = encoded.size == 0 || (encoded.size <= CRITERIA_SIZE_MAX && criteria_new(encoded, &criteria) == OK);

	criteria_free(criteria);
	return is_valid;
}

static struct checkpoint_stage get_stage(struct cbor *in)
{
	struct checkpoint_stage stage;

	cbor_array_of(in, STAGE_FIELDS);
	stage.target = cbor_bytes(in);
	stage.confirmed.run = cbor_uint(in);
	stage.confirmed.offset = cbor_uint_up_to(in, INT64_MAX);
	stage.origin = cbor_uint_up_to(in, INT64_MAX);
	stage.revision = cbor_uint(in);
	stage.holder = cbor_uint(in);
	return stage;
}

static bool is_valid_stage(const struct group_checkpoint *checkpoint)
{
	const struct checkpoint_records *records = &checkpoint->records;

	return stage_target_is_valid(checkpoint->stage.target) && checkpoint->mode.order == ORDER_TOTAL &&
		(records->count == 0 ||
			(records->record[0].offset + 1 == checkpoint->cursor && records->record[0].state != CHECKPOINT_LEASED));
}

enum error checkpoint_decode(struct bytes stored, struct group_checkpoint *out)
{
	struct group_checkpoint checkpoint = {.cursor = 0};
	struct cbor in;
	enum format format = get_format(&in, stored);
	bool has_mode = format >= FORMAT_WITH_MODE;

	if (format == FORMAT_UNKNOWN)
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
	if (format >= FORMAT_WITH_POLICY) {
		checkpoint.mode.retry.backoff = group_mode_get_backoff(&in);
		checkpoint.is_on_hold = cbor_bool(&in);
		checkpoint.errors = cbor_bytes(&in);
		checkpoint.receipts = cbor_bytes(&in);
	}
	if (format >= FORMAT_WITH_HOSTS)
		checkpoint.hosts = cbor_bytes(&in);
	if (format == FORMAT_OF_STAGE)
		checkpoint.stage = get_stage(&in);
	if (!(has_mode ? get_packed_records : get_records)(runs, format, &checkpoint) || cbor_end(&in) != OK ||
		!failure_texts_are_valid(checkpoint.errors) || checkpoint.receipts.size > CHECKPOINT_RECEIPTS_MAX ||
		(checkpoint.label.size > 0 && !card_is_name(checkpoint.label)) || !checkpoint_is_filter(checkpoint.criteria) ||
		!member_hosts_are_valid(checkpoint.hosts) || (format == FORMAT_OF_STAGE && !is_valid_stage(&checkpoint))) {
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

	summary.lost = checkpoint->lost + u64_less(first, u64_max(checkpoint->cursor, checkpoint->rewound_from));
	for (size_t i = 0; i < checkpoint->records.count; i++) {
		const struct checkpoint_record *record = &checkpoint->records.record[i];

		if (record->offset < first) {
			summary.lost++;
		} else if (record->state == CHECKPOINT_FAILED) {
			summary.failed++;
		} else {
			summary.backlog++;
			summary.waiting += record->state == CHECKPOINT_WAITING;
			summary.offset = u64_min(summary.offset, record->offset);
		}
	}
	return summary;
}

void checkpoint_finish_before(struct group_checkpoint *checkpoint, uint64_t end)
{
	(void)checkpoint_records_expire(&checkpoint->records, end);
	checkpoint->cursor = u64_max(checkpoint->cursor, end);
}
