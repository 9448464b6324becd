/*
 * ledger_stored.c - the ledger as it is stored in the file `places`. All formats are CBOR arrays.
 *
 * Format 3   [3, the seven other fields of format 2, filtered, [reader, ...], damaged]; only if one of the three has content
 *   damaged  the number of damaged records without an offset that no consumer has reported; left out if 0
 *   group    ends with a further field, criteria_from, if that is above `first`
 *   reader   [key, criteria, first, end, unserved, awaited?], see absent_readers.h
 *
 * Format 2   [2, exposed, consumed, finished, acknowledged, [group, ...], plain, laggards]
 *   plain    [criteria, done, successor, skips], see succession.h; left out if both sets are empty and nothing follows
 *   laggards [offset, key, offset, key, ...]; left out if there are none. Key 0 has ledger.interrupted. Other keys are
 *            awaited readers, and are only read
 *   group    [name, label, criteria, first, cursor, exposed, missed, failed, epoch, open]
 *   sets     a byte string of ranges: first [8], end [8]
 *   open     a byte string of runs of equal records: offset [8], holder [8], count [4], attempts [4], status [1], marked [1]
 *   marked   0: no, 1: yes, 2: yes, and it is retried alone, 3: it blocks its key or is kept, 4: it is dismissed
 *            Without an order, version 0.7 reads 3 and 4 as 1. Such records have 0 attempts, or it would drop them unsent.
 *            Version 0.4 ignores a run with the count 0. With the status 0, its holder is the number of lost records.
 *            With a status of 1 to 8, its holder has that many further bytes of the stored mode (group_mode.h)
 *
 * Format 1   [first unfinished record, [group, ...]]
 *   group    [name, first, first unfinished record, missed, exposed, done]
 *   done     a byte string with one bit for each record from the first unfinished one on, lowest bit first
 *
 * A filter that version 0.6 cannot decode is stored as its criteria_placeholder; see ledger_filters.h.
 *
 * Numbers in byte strings are big-endian.
 */
#include "streams/ledger/ledger.h"

#include "core/base/minmax.h"
#include "mesh/discovery/card.h"
#include "streams/records/picking.h"
#include "core/wire/cbor.h"

#define FIELDS 6 /* without `plain` and `laggards` */
#define FORMAT_3_FIELDS 10
#define READER_FIELDS 6
#define LAGGARDS_MAX 1026
#define GROUP_FIELDS 10
#define SUCCESSION_FIELDS 4
#define FORMAT_1_FIELDS 2
#define FORMAT_1_GROUP_FIELDS 6
#define GROUPS_MAX SIZE_MAX /* connected and absent groups have limits, but awaited ones have none */
#define RANGE_SIZE 16
#define RUN_SIZE 26
#define MARKED_SUSPECT 2
#define NEW_GROUP_SIZE 80            /* bytes, at most, without the label and the criteria */
#define GROUP_GROWTH (RUN_SIZE + 16) /* bytes: one further run, and longer numbers */

/* ---- writing ---- */

static void put_criteria(struct buffer *out, const struct criteria *criteria)
{
	struct criteria *placeholder = criteria_needs(criteria_bytes(criteria)) != 0 ? criteria_placeholder(criteria) : NULL;

	cbor_put_bytes(out, criteria_bytes(placeholder != NULL ? placeholder : criteria));
	criteria_free(placeholder);
}

static void put_ranges(struct buffer *out, const struct ranges *set)
{
	struct buffer encoded = {0};

	for (size_t i = 0; i < set->count; i++) {
		uint8_t *at = buffer_extend(&encoded, RANGE_SIZE);

		bytes_put_be64(at, set->range[i].first);
		bytes_put_be64(at + 8, set->range[i].end);
	}
	cbor_put_buffer(out, &encoded);
}

static bool continues(const struct open_record *last, const struct open_record *record)
{
	return last != NULL && record->offset == last->offset + 1 && record->holder == last->holder &&
		record->attempts == last->attempts && record->shared == last->shared && record->status == last->status &&
		record->is_marked == last->is_marked && record->is_suspect == last->is_suspect && record->block == last->block;
}

static uint8_t *put_empty_run(struct buffer *runs, const struct account *group)
{
	uint8_t *run = memset(buffer_extend(runs, RUN_SIZE), 0, RUN_SIZE);

	bytes_put_be64(run, group->first);
	return run;
}

static void put_mode(struct buffer *runs, const struct account *group)
{
	struct buffer mode = {0};

	group_mode_put_stored(&mode, &group->mode, buffer_bytes(&group->lessees));
	for (size_t at = 0; at < mode.size; at += sizeof(uint64_t)) {
		uint8_t *run = put_empty_run(runs, group);

		run[24] = (uint8_t)u64_min(mode.size - at, sizeof(uint64_t));
		memcpy(run + 8, mode.data + at, run[24]);
	}
	buffer_fini(&mode);
}

static uint32_t attempts_to_store(const struct account *group, const struct open_record *record)
{
	return group->mode.order == ORDER_NONE && record->block != BLOCK_NONE ? 0 : record->attempts - record->shared;
}

static void put_open(struct buffer *out, const struct account *group)
{
	const struct open_record *last = NULL;
	struct buffer encoded = {0};
	uint8_t *run = NULL;

	if (group->lost > 0)
		bytes_put_be64(put_empty_run(&encoded, group) + 8, group->lost);
	if (!group_mode_is_default(&group->mode))
		put_mode(&encoded, group);
	LIST_EACH_OF (const struct open_record, record, place, &group->open) {
		if (continues(last, record)) {
			bytes_put_be32(run + 16, bytes_get_be32(run + 16) + 1);
		} else {
			run = buffer_extend(&encoded, RUN_SIZE);
			bytes_put_be64(run, record->offset);
			bytes_put_be64(run + 8, record->holder);
			bytes_put_be32(run + 16, 1);
			bytes_put_be32(run + 20, attempts_to_store(group, record));
			run[24] = record->status;
			run[25] = record->is_suspect || record->block != BLOCK_NONE ? (uint8_t)(MARKED_SUSPECT + record->block)
										    : record->is_marked;
		}
		last = record;
	}
	cbor_put_buffer(out, &encoded);
}

static void put_group(struct buffer *out, const struct account *group, bool is_format_3)
{
	bool has_earlier_filter = is_format_3 && group->criteria_from > group->first;

	cbor_put_array(out, GROUP_FIELDS + (size_t)has_earlier_filter);
	cbor_put_id(out, &group->name);
	cbor_put_text(out, bytes_of_text(group->label != NULL ? group->label : ""));
	put_criteria(out, group->criteria);
	cbor_put_uint(out, group->first);
	cbor_put_uint(out, group->cursor);
	cbor_put_uint(out, group->exposed);
	cbor_put_uint(out, group->missed);
	cbor_put_uint(out, group->failed);
	cbor_put_uint(out, group->epoch);
	put_open(out, group);
	if (has_earlier_filter)
		cbor_put_uint(out, group->criteria_from);
}

static void put_succession(struct buffer *out, const struct succession *succession)
{
	cbor_put_array(out, SUCCESSION_FIELDS);
	put_criteria(out, succession->criteria);
	put_ranges(out, &succession->done);
	cbor_put_uint(out, succession->successor);
	put_ranges(out, &succession->skips);
}

static void put_interrupted(struct buffer *out, uint64_t offset)
{
	cbor_put_array(out, offset != UINT64_MAX ? 2 : 0);
	if (offset == UINT64_MAX)
		return;
	cbor_put_uint(out, offset);
	cbor_put_uint(out, 0);
}

static void put_reader(struct buffer *out, const struct absent_reader *reader)
{
	cbor_put_array(out, READER_FIELDS);
	cbor_put_uint(out, reader->key);
	put_criteria(out, reader->criteria);
	cbor_put_uint(out, reader->backlog.first);
	cbor_put_uint(out, reader->backlog.end);
	put_ranges(out, &reader->unserved);
	cbor_put_bool(out, reader->is_awaited);
}

/* The backlog of an open account has no end, because more records may be synced before a crash. */
static void put_readers(struct buffer *out, const struct ledger *ledger, size_t count)
{
	cbor_put_array(out, count);
	for (size_t i = 0; i < ledger->absent.count; i++)
		put_reader(out, &ledger->absent.reader[i]);
	LIST_EACH (node, &ledger->accounts) {
		const struct account *account = account_of(node);
		struct absent_reader reader = {account->key, account->criteria, {account->cursor, UINT64_MAX},
			.is_awaited = true};

		if (account->key != 0)
			put_reader(out, &reader);
	}
}

void ledger_encode(const struct ledger *ledger, struct buffer *out)
{
	struct ledger closed; /* as if the plain accounts were closed */
	size_t groups = 0, readers = ledger->absent.count, fields = FIELDS;
	uint64_t damaged = ledger->unnumbered - ledger->unnumbered_reported;

	ledger_init(&closed, ledger->first, ledger->next);
	closed.succession = succession_copy(&ledger->succession);
	closed.consumed = ledger->consumed;
	ranges_unite(&closed.finished, &ledger->finished);
	ranges_unite(&closed.filtered, &ledger->filtered);
	ranges_unite(&closed.acknowledged, &ledger->acknowledged);
	LIST_EACH (node, &ledger->accounts) {
		readers += account_of(node)->key != 0;
		if (account_of(node)->is_group)
			groups++;
		else
			ledger_add_done(&closed, account_of(node));
	}
	ranges_subtract(&closed.filtered, &closed.acknowledged);
	if (readers > 0 || closed.filtered.count > 0 || damaged > 0)
		fields = FORMAT_3_FIELDS;
	else if (ledger->interrupted != UINT64_MAX)
		fields = FIELDS + 2;
	else if (closed.succession.done.count > 0 || closed.succession.skips.count > 0)
		fields = FIELDS + 1;
	cbor_put_array(out, fields + (damaged > 0));
	cbor_put_uint(out, fields == FORMAT_3_FIELDS ? 3 : 2);
	cbor_put_uint(out, ledger->exposed);
	cbor_put_uint(out, closed.consumed);
	put_ranges(out, &closed.finished);
	put_ranges(out, &closed.acknowledged);
	cbor_put_array(out, groups);
	LIST_EACH (node, &ledger->accounts)
		if (account_of(node)->is_group)
			put_group(out, account_of(node), fields == FORMAT_3_FIELDS);
	if (fields > FIELDS)
		put_succession(out, &closed.succession);
	if (fields > FIELDS + 1)
		put_interrupted(out, ledger->interrupted);
	if (fields == FORMAT_3_FIELDS) {
		put_ranges(out, &closed.filtered);
		put_readers(out, ledger, readers);
	}
	if (damaged > 0)
		cbor_put_uint(out, damaged);
	ledger_fini(&closed);
}

/* An ordered group also stores its next member. */
static size_t growth_of(const struct group_mode *mode)
{
	return GROUP_GROWTH + (mode->order != ORDER_NONE ? 2u * RUN_SIZE : 0u);
}

bool ledger_fits_new_group(const struct ledger *ledger, const char *label, const struct criteria *criteria,
	const struct group_mode *mode, size_t limit)
{
	size_t size = NEW_GROUP_SIZE + bytes_of_text(label).size + growth_of(mode);
	struct buffer encoded = {0};

	put_criteria(&encoded, criteria);
	ledger_encode(ledger, &encoded);
	if (!group_mode_is_default(mode))
		put_mode(&encoded, &(struct account){.mode = *mode});
	size += encoded.size;
	buffer_fini(&encoded);
	LIST_EACH (node, &ledger->accounts)
		size += account_of(node)->is_group ? growth_of(&account_of(node)->mode) : 0;
	return size <= limit;
}

/* ---- reading ---- */

static uint64_t get_offset(struct cbor *in, const struct ledger *ledger)
{
	return u64_min(cbor_uint(in), ledger->next);
}

static void get_ranges(struct cbor *in, const struct ledger *ledger, struct ranges *set)
{
	struct bytes encoded = cbor_bytes(in);
	uint64_t least = 0;

	if (encoded.size % RANGE_SIZE != 0)
		cbor_fail(in);
	for (size_t at = 0; !in->failed && at < encoded.size; at += RANGE_SIZE) {
		uint64_t first = bytes_get_be64(encoded.data + at), end = bytes_get_be64(encoded.data + at + 8);

		if (first < least || end <= first)
			cbor_fail(in);
		else
			ranges_add(set, first, u64_min(end, ledger->next));
		least = end;
	}
}

/* Returns NULL if the input is malformed so far, or names the group twice. */
static struct account *open_group(struct cbor *in, struct ledger *ledger, const struct id *name, uint64_t first)
{
	struct account *group;

	if (ledger_find_group(ledger, name) != NULL)
		cbor_fail(in);
	if (in->failed)
		return NULL;
	group = ledger_open_account(ledger, first, NULL);
	group->is_group = true;
	group->name = *name;
	group->presence = PRESENCE_AWAITED;
	return group;
}

static bool get_mode(struct bytes runs, struct account *group)
{
	struct buffer mode = {0};
	struct bytes lessees;
	struct cbor in;

	for (size_t at = 0; at < runs.size && bytes_get_be32(runs.data + at + 16) == 0; at += RUN_SIZE)
		if (runs.data[at + 24] > 0)
			buffer_append(&mode, bytes_of(runs.data + at + 8, u64_min(runs.data[at + 24], sizeof(uint64_t))));
	if (mode.size == 0)
		return true;
	cbor_init(&in, buffer_bytes(&mode));
	group->mode = group_mode_get_stored(&in, &lessees);
	bool is_valid = cbor_end(&in) == OK;

	if (is_valid)
		buffer_append(&group->lessees, lessees);
	buffer_fini(&mode);
	return is_valid;
}

static void get_open(struct cbor *in, struct account *group)
{
	struct bytes encoded = cbor_bytes(in);
	uint64_t least = group->first;

	if (encoded.size % RUN_SIZE != 0 || !get_mode(encoded, group))
		cbor_fail(in);
	for (size_t at = 0; !in->failed && at < encoded.size; at += RUN_SIZE) {
		const uint8_t *run = encoded.data + at;
		uint64_t offset = bytes_get_be64(run), count = bytes_get_be32(run + 16);

		if (offset < least || offset > INT64_MAX || count > LEDGER_OPEN_MAX - group->open_count) {
			cbor_fail(in);
			return;
		}
		least = offset + count;
		if (count == 0 && run[24] == 0)
			group->lost = u64_min(bytes_get_be64(run + 8), INT64_MAX);
		for (; offset < u64_min(least, group->cursor); offset++) {
			struct open_record *record = account_open(group, offset, bytes_of(NULL, 0));

			record->holder = bytes_get_be64(run + 8);
			record->attempts = bytes_get_be32(run + 20);
			record->status = run[24];
			record->is_marked = run[25] != 0;
			record->is_suspect = run[25] == MARKED_SUSPECT;
			if (run[25] > MARKED_SUSPECT)
				account_set_block(group, record,
					run[25] == MARKED_SUSPECT + BLOCK_DISMISSED ? BLOCK_DISMISSED : BLOCK_ACTIVE);
		}
	}
}

static void get_group(struct cbor *in, struct ledger *ledger)
{
	struct bytes label, criteria;
	struct account *group;
	uint64_t first, cursor;
	struct id name;
	size_t fields = cbor_array(in, GROUP_FIELDS + 1);

	if (fields < GROUP_FIELDS)
		cbor_fail(in);
	name = cbor_id(in);
	label = cbor_text(in);
	criteria = cbor_bytes(in);
	first = get_offset(in, ledger);
	cursor = get_offset(in, ledger);
	if (cursor < first || (label.size > 0 && !card_is_name(label)))
		cbor_fail(in);
	group = open_group(in, ledger, &name, first);
	if (group == NULL)
		return;
	account_set_label(group, label);
	if (criteria.size > 0 && criteria_new(criteria, &group->criteria) != OK)
		cbor_fail(in);
	group->cursor = cursor;
	group->exposed = get_offset(in, ledger);
	group->missed = cbor_uint_up_to(in, INT64_MAX);
	group->failed = cbor_uint(in);
	group->epoch = cbor_uint(in);
	get_open(in, group);
	if (fields > GROUP_FIELDS)
		group->criteria_from = u64_min(cbor_uint(in), cursor);
}

static void get_required_fields(struct cbor *in, struct ledger *ledger, uint64_t format)
{
	if (cbor_uint(in) != format)
		cbor_fail(in);
	ledger->exposed = get_offset(in, ledger);
	ledger->consumed = get_offset(in, ledger);
	get_ranges(in, ledger, &ledger->finished);
	get_ranges(in, ledger, &ledger->acknowledged);
	for (size_t count = cbor_array(in, GROUPS_MAX); count > 0 && !in->failed; count--)
		get_group(in, ledger);
}

static void get_succession(struct cbor *in, struct ledger *ledger)
{
	struct succession *succession = &ledger->succession;
	struct bytes criteria;

	cbor_array_of(in, SUCCESSION_FIELDS);
	criteria = cbor_bytes(in);
	if (criteria.size > 0 && criteria_new(criteria, &succession->criteria) != OK)
		cbor_fail(in);
	get_ranges(in, ledger, &succession->done);
	succession->successor = cbor_uint(in);
	get_ranges(in, ledger, &succession->skips);
}

static void get_laggards(struct cbor *in, struct ledger *ledger)
{
	size_t items = cbor_array(in, (size_t)2 * LAGGARDS_MAX);

	if (items % 2 != 0)
		cbor_fail(in);
	for (; items > 0 && !in->failed; items -= 2) {
		uint64_t offset = get_offset(in, ledger), key = cbor_uint(in);

		if (in->failed)
			return;
		ledger->interrupted = u64_min(ledger->interrupted, offset);
		if (key != 0)
			absent_readers_add(&ledger->absent, key, NULL, (struct range){offset, ledger->next})->is_awaited = true;
	}
}

static void get_reader(struct cbor *in, struct ledger *ledger)
{
	struct absent_reader *reader = absent_readers_add(&ledger->absent, 0, NULL, (struct range){0, 0});

	cbor_array_of(in, READER_FIELDS);
	reader->key = cbor_uint(in);
	struct bytes criteria = cbor_bytes(in);
	if (criteria.size > 0 && criteria_new(criteria, &reader->criteria) != OK)
		cbor_fail(in);
	reader->backlog.first = get_offset(in, ledger);
	reader->backlog.end = get_offset(in, ledger);
	get_ranges(in, ledger, &reader->unserved);
	reader->is_awaited = cbor_bool(in);
}

static void get_format_1_group(struct cbor *in, struct ledger *ledger)
{
	uint64_t first, unfinished, missed, exposed, span;
	struct account *group;
	struct bytes done;
	struct id name;

	cbor_array_of(in, FORMAT_1_GROUP_FIELDS);
	name = cbor_id(in);
	first = cbor_uint(in);
	unfinished = get_offset(in, ledger);
	missed = cbor_uint_up_to(in, INT64_MAX);
	exposed = get_offset(in, ledger);
	done = cbor_bytes(in);
	group = open_group(in, ledger, &name, u64_min(first, unfinished));
	if (group == NULL)
		return;
	group->missed = missed;
	group->exposed = exposed;
	span = u64_min(u64_min(8 * (uint64_t)done.size, LEDGER_OPEN_MAX), ledger->next - unfinished);
	while (span > 0 && !picking_bit(done, span - 1))
		span--;
	group->cursor = unfinished + span;
	for (uint64_t n = 0; n < span; n++)
		if (!picking_bit(done, n))
			account_open(group, unfinished + n, bytes_of(NULL, 0));
}

/* Format 1 stores neither which records plain consumers have seen nor whether they had a filter. */
static void get_format_1(struct cbor *in, struct ledger *ledger)
{
	ranges_add(&ledger->finished, 0, get_offset(in, ledger));
	ledger->exposed = ledger->next;
	for (size_t count = cbor_array(in, GROUPS_MAX); count > 0 && !in->failed; count--)
		get_format_1_group(in, ledger);
}

bool ledger_decode(struct ledger *ledger, struct bytes stored)
{
	struct cbor in;
	size_t fields;

	if (stored.size == 0)
		return true;
	fields = cbor_init_list(&in, stored, FORMAT_3_FIELDS + 1);
	if (fields >= FIELDS && fields != FORMAT_3_FIELDS - 1)
		get_required_fields(&in, ledger, fields >= FORMAT_3_FIELDS ? 3 : 2);
	else if (fields == FORMAT_1_FIELDS)
		get_format_1(&in, ledger);
	else
		return false;
	if (fields > FIELDS)
		get_succession(&in, ledger);
	if (fields > FIELDS + 1)
		get_laggards(&in, ledger);
	if (fields >= FORMAT_3_FIELDS) {
		get_ranges(&in, ledger, &ledger->filtered);
		for (size_t count = cbor_array(&in, SIZE_MAX); count > 0 && !in.failed; count--)
			get_reader(&in, ledger);
	}
	if (fields > FORMAT_3_FIELDS)
		ledger->unnumbered = cbor_uint_up_to(&in, INT64_MAX);
	return cbor_end(&in) == OK;
}
