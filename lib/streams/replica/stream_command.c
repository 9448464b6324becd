/* stream_command.c - see stream_command.h. A command is [kind, fields ...], in the order of struct stream_command. */
#include "streams/replica/stream_command.h"

#include "consensus/state/settings_wire.h"
#include "core/wire/cbor.h"
#include "core/wire/skill.h"
#include "streams/ledger/checkpoint.h"
#include "streams/records/criteria.h"
#include "streams/replica/stream_state.h"

enum {
	ID = 1 << 0,
	TERM = 1 << 1,
	OFFSET = 1 << 2,
	CONFIRMED = 1 << 3,
	EXPECTED = 1 << 4,
	VERSION = 1 << 5,
	EXPECTED_HISTORY = 1 << 6,
	RETENTION = 1 << 7,
	TIME = 1 << 8,
	BATCH = 1 << 9,
	BYTES = 1 << 10,
	MARK = 1 << 11,
	IDS = 1 << 12,
	OMITTED = 1 << 13,
	FIELDS = 14
};

#define VERIFIED 32 /* added to the kind */

static const unsigned fields[STREAM_COMMAND_LAST + 1] = {
	[STREAM_APPEND] = ID | OFFSET | CONFIRMED | BATCH,
	[STREAM_PUT_GROUP] = ID | TERM | EXPECTED | VERSION | BYTES,
	[STREAM_KEEP] = RETENTION,
	[STREAM_TRIM] = OFFSET,
	[STREAM_START_RUN] = ID | TERM | RETENTION,
	[STREAM_EXPIRE] = TERM | OFFSET | TIME,
	[STREAM_RESTORE_BEGIN] = ID | OFFSET,
	[STREAM_RESTORE_PAGE] = ID | BYTES,
	[STREAM_RESTORE_ITEMS] = ID | BYTES,
	[STREAM_RESTORE_END] = ID | OFFSET,
	[STREAM_DECLARE] = ID | VERSION,
	[STREAM_APPEND_NUMBERED] = EXPECTED | MARK | BATCH,
	[STREAM_SET_MARK] = MARK,
	[STREAM_RESTORE_FORMS] = ID | BYTES,
	[STREAM_APPEND_STAGED] = ID | EXPECTED | VERSION | EXPECTED_HISTORY | MARK | BATCH,
	[STREAM_APPEND_ONCE] = ID | OFFSET | CONFIRMED | BATCH | IDS | OMITTED,
	[STREAM_AGE_IDS] = TERM | OFFSET | EXPECTED | VERSION,
	[STREAM_PATCH_GROUP] = ID | TERM | EXPECTED | VERSION | BYTES,
	[STREAM_COPY_MARK] = EXPECTED | EXPECTED_HISTORY | MARK,
};

static size_t item_count(unsigned set)
{
	size_t count = 1;

	for (; set != 0; set >>= 1)
		count += set & 1;
	return count;
}

static void put_batch(struct buffer *out, const struct stream_batch *batch)
{
	uint8_t head[CBOR_HEAD_MAX];
	size_t size = cbor_bytes_head(head, STREAM_BATCH_HEAD + batch->origin.size + batch->records.size);

	buffer_append(out, bytes_of(head, size));
	stream_batch_encode(batch, out);
}

void stream_command_encode(const struct stream_command *command, struct buffer *out)
{
	const uint64_t number[] = {command->term, command->offset, command->confirmed, command->expected, command->version,
		command->expected_history};

	ASSERT(command->kind >= STREAM_APPEND && command->kind <= STREAM_COMMAND_LAST);
	unsigned set = fields[command->kind];

	cbor_put_array(out, item_count(set));
	cbor_put_uint(out, command->kind + (command->is_verified ? VERIFIED : 0U));
	if (set & ID)
		cbor_put_id(out, &command->id);
	for (size_t i = 0; i < sizeof number / sizeof number[0]; i++)
		if (set & (unsigned)TERM << i)
			cbor_put_uint(out, number[i]);
	if (set & RETENTION)
		stream_retention_put(out, command->retention);
	if (set & TIME) {
		cbor_put_array(out, 2);
		cbor_put_int(out, command->time.earliest);
		cbor_put_int(out, command->time.latest);
	}
	if (set & MARK)
		stream_mark_put(out, command->mark);
	if (set & BATCH)
		put_batch(out, &command->batch);
	if (set & BYTES)
		cbor_put_bytes(out, command->bytes);
	if (set & IDS) {
		cbor_put_bytes(out, command->ids);
		cbor_put_bytes(out, command->omitted);
	}
}

enum error stream_command_decode(struct bytes encoded, struct stream_command *out)
{
	struct stream_command read = {0};
	struct cbor in;

	size_t count = cbor_init_list(&in, encoded, 1 + FIELDS);
	uint64_t kind = cbor_uint_up_to(&in, VERIFIED + STREAM_COMMAND_LAST);
	unsigned set = kind % VERIFIED <= STREAM_COMMAND_LAST ? fields[kind % VERIFIED] : 0;

	if (set == 0 || count != item_count(set))
		return ERROR_MALFORMED;
	read.kind = (enum stream_command_kind)(kind % VERIFIED);
	read.is_verified = kind >= VERIFIED;
	if (set & ID)
		read.id = cbor_id(&in);
	read.term = set & TERM ? cbor_uint(&in) : 0;
	read.offset = set & OFFSET ? cbor_uint(&in) : 0;
	read.confirmed = set & CONFIRMED ? cbor_uint_up_to(&in, STREAM_NUMBER_MAX) : 0;
	read.expected = set & EXPECTED ? cbor_uint(&in) : 0;
	read.version = set & VERSION ? cbor_uint(&in) : 0;
	read.expected_history = set & EXPECTED_HISTORY ? cbor_uint(&in) : 0;
	if (set & RETENTION)
		read.retention = stream_retention_get(&in);
	if (set & TIME) {
		cbor_array_of(&in, 2);
		read.time.earliest = (msec)cbor_uint_up_to(&in, STREAM_NUMBER_MAX);
		read.time.latest = (msec)cbor_uint_up_to(&in, STREAM_NUMBER_MAX);
	}
	if (set & MARK)
		read.mark = stream_mark_get(&in);
	if (set & (BATCH | BYTES))
		read.bytes = cbor_bytes(&in);
	if (set & IDS) {
		read.ids = cbor_bytes(&in);
		read.omitted = cbor_bytes(&in);
	}
	if (cbor_end(&in) != OK || (set & BATCH && (!stream_batch_next(&read.bytes, &read.batch) || read.bytes.size > 0)))
		return ERROR_MALFORMED;
	if (read.mark.run != 0 && !(set & EXPECTED_HISTORY))
		return ERROR_MALFORMED;
	if (read.is_verified && !stream_command_has_compressed(&read))
		return ERROR_MALFORMED;
	*out = read;
	return OK;
}

bool stream_command_has_compressed(const struct stream_command *command)
{
	if (command->kind == STREAM_RESTORE_PAGE)
		return stream_page_has_compressed(command->bytes);
	return compression_is_used(command->batch.records);
}

bool stream_command_is_append(const struct stream_command *command)
{
	return fields[command->kind] & BATCH;
}

void stream_command_add_ids(struct stream_command *append, struct bytes ids, struct bytes known, struct buffer *room)
{
	size_t omitted = record_mask_count(known);

	append->kind = STREAM_APPEND_ONCE;
	append->ids = ids;
	if (omitted == 0 || omitted >= ids.size / RECORD_ID_SIZE) /* a batch of known ids needs no mask */
		return;
	buffer_clear(room);
	record_mask_omit(known, append->batch.records, room);
	append->omitted = known;
	append->batch.records = buffer_bytes(room);
	append->batch.count -= omitted;
}

bool stream_command_changes_group(const struct stream_command *command)
{
	return command->kind == STREAM_PUT_GROUP || command->kind == STREAM_PATCH_GROUP;
}

bool stream_command_may_delete(const struct stream_command *command)
{
	return command->kind == STREAM_TRIM || command->kind == STREAM_EXPIRE || stream_command_changes_group(command);
}

uint64_t stream_command_capabilities(const void *state, struct bytes encoded)
{
	struct stream_command command;
	struct store_settings edit;

	(void)state;
	if (settings_is_edit(encoded) && settings_edit_decode(encoded, &edit) == OK)
		return store_settings_has(&edit, SETTING_QUOTA) ? SKILL_V0_9 : store_settings_needs(&edit);
	if (stream_command_decode(encoded, &command) != OK)
		return 0;
	if (command.kind >= STREAM_RESTORE_FORMS)
		return SKILL_V0_9;
	if (command.kind == STREAM_RESTORE_ITEMS)
		return stream_state_items_needs(command.bytes);
	if (command.is_verified || command.kind == STREAM_APPEND_NUMBERED || command.kind == STREAM_SET_MARK)
		return SKILL_V0_6;
	if (command.kind == STREAM_PUT_GROUP)
		return checkpoint_needs(command.bytes);
	return command.kind == STREAM_DECLARE ? SKILL_GATE : stream_retention_needs(command.retention);
}

bool stream_command_needs_serve(struct bytes encoded)
{
	struct stream_command command;

	return stream_command_decode(encoded, &command) != OK ||
		(!stream_command_is_append(&command) && command.kind != STREAM_DECLARE && command.kind != STREAM_COPY_MARK);
}

bool stream_command_needs_work(struct bytes encoded)
{
	struct stream_command command;

	return stream_command_decode(encoded, &command) == OK && command.kind == STREAM_PUT_GROUP && command.term == 0;
}

void stream_result_encode(const struct stream_result *result, struct buffer *out)
{
	const uint64_t number[] = {result->kind, result->first, result->next, result->added, result->run, result->run_first,
		result->number_before, result->number, result->evicted};

	cbor_put_array(out, sizeof number / sizeof number[0] + (result->known.size > 0));
	for (size_t i = 0; i < sizeof number / sizeof number[0]; i++)
		cbor_put_uint(out, number[i]);
	if (result->known.size > 0)
		cbor_put_bytes(out, result->known);
}

enum error stream_result_decode(struct bytes encoded, struct stream_result *out)
{
	struct stream_result read;
	uint64_t *const number[] = {&read.first, &read.next, &read.added, &read.run, &read.run_first, &read.number_before,
		&read.number, &read.evicted};
	const size_t least = 1 + sizeof number / sizeof number[0];
	struct cbor in;

	size_t count = cbor_init_list(&in, encoded, least + 1);

	read.kind = (enum stream_result_kind)cbor_uint_up_to(&in, STREAM_OTHER_IDS);
	for (size_t i = 0; i < sizeof number / sizeof number[0]; i++)
		*number[i] = cbor_uint_up_to(&in, STREAM_NUMBER_MAX);
	read.known = count > least ? cbor_bytes(&in) : (struct bytes){};
	if (cbor_end(&in) != OK || count != least + (read.known.size > 0))
		return ERROR_MALFORMED;
	*out = read;
	return OK;
}

bool stream_result_refuses_compression(enum error reason, struct bytes encoded)
{
	struct stream_result result;

	if (reason != OK)
		return reason == ERROR_OLDER_MEMBER || reason == ERROR_MALFORMED;
	return stream_result_decode(encoded, &result) == OK && result.kind == STREAM_INVALID;
}
