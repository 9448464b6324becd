/* record_id.c - see record_id.h. */
#include "streams/records/record_id.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/base/check.h"
#include "core/base/id.h"
#include "core/base/minmax.h"
#include "core/base/text.h"
#include "streams/records/criteria.h"
#include "streams/records/json_field.h"
#include "streams/records/records.h"

#define FIELD_SHOWN 64 /* bytes */

static struct record_id shorten(struct id hash)
{
	return record_id_at(bytes_of(hash.byte, ID_SIZE), 0);
}

struct record_id record_id_of(struct bytes text)
{
	return shorten(id_hash(text));
}

struct record_id record_id_derive(struct record_id id, struct bytes tail)
{
	struct id key = {};

	memcpy(key.byte, id.byte, RECORD_ID_SIZE);
	return shorten(id_keyed(&key, tail));
}

struct record_id record_id_at(struct bytes list, size_t n)
{
	struct record_id id;

	ASSERT(n < list.size / RECORD_ID_SIZE);
	memcpy(id.byte, list.data + n * RECORD_ID_SIZE, RECORD_ID_SIZE);
	return id;
}

void record_id_append(struct buffer *list, struct record_id id)
{
	buffer_append(list, bytes_of(id.byte, RECORD_ID_SIZE));
}

/* ---- the field of a record ---- */

/* *text may point into `scratch`. */
static enum record_id_fault read_field(struct bytes field, struct bytes record, struct buffer *scratch, struct bytes *text)
{
	/* A source that is killed can leave half a line, which would take the id of the whole record. */
	if (!json_field_is_whole_object(record))
		return RECORD_ID_NO_OBJECT;
	struct json_field_values values = json_field_values(record, field);

	if (values.state != JSON_FIELD_IS_SINGLE)
		return json_field_text(record, field, text) ? RECORD_ID_BAD_VALUE : RECORD_ID_NO_FIELD;
	enum json_scalar kind = json_field_next(&values, scratch, text);

	if (kind == JSON_SCALAR_NONE ||
		(kind == JSON_SCALAR_LITERAL && !text_has(bytes_of_text("-" TEXT_DIGITS), (char)text->data[0])))
		return RECORD_ID_BAD_VALUE;
	if (text->data == scratch->data) { /* this refuses half a surrogate pair, whose replacement would make ids equal */
		json_field_decode(record, field, scratch);
		*text = buffer_bytes(scratch);
	}
	return text->size > 0 ? RECORD_ID_OK : RECORD_ID_BAD_VALUE;
}

struct bytes record_id_read(struct record_id_reader *reader, struct bytes records, struct buffer *list)
{
	struct bytes rest = records, record, text;
	struct buffer scratch = {};
	size_t size = 0;

	while (reader->fault == RECORD_ID_OK && records_next(&rest, &record)) {
		reader->fault = read_field(reader->field, criteria_skip_bom(record), &scratch, &text);
		if (reader->fault != RECORD_ID_OK)
			break;
		record_id_append(list, record_id_of(text));
		reader->count++;
		size = records.size - rest.size;
	}
	buffer_fini(&scratch);
	return bytes_of(records.data, size);
}

void record_id_describe(const struct record_id_reader *reader, char out[RECORD_ID_TEXT_SIZE])
{
	int width = (int)u64_min(reader->field.size, FIELD_SHOWN);
	const char *field = (const char *)reader->field.data;
	uint64_t record = reader->count + 1;

	ASSERT(reader->fault != RECORD_ID_OK);
	if (reader->fault == RECORD_ID_NO_OBJECT)
		snprintf(out, RECORD_ID_TEXT_SIZE, "record %" PRIu64 " is not one complete JSON object", record);
	else if (reader->fault == RECORD_ID_NO_FIELD)
		snprintf(out, RECORD_ID_TEXT_SIZE, "record %" PRIu64 " has no field '%.*s'", record, width, field);
	else
		snprintf(out, RECORD_ID_TEXT_SIZE, "record %" PRIu64 ": '%.*s' must be a number, or a string that is not empty",
			record, width, field);
}

/* ---- masks ---- */

bool record_mask_has(struct bytes mask, size_t n)
{
	return n / 8 < mask.size && (mask.data[n / 8] >> n % 8 & 1);
}

void record_mask_set(struct buffer *mask, size_t n)
{
	while (mask->size <= n / 8)
		*buffer_extend(mask, 1) = 0;
	mask->data[n / 8] |= (uint8_t)(1U << n % 8);
}

size_t record_mask_count(struct bytes mask)
{
	size_t count = 0;

	for (size_t i = 0; i < mask.size; i++)
		for (unsigned bits = mask.data[i]; bits != 0; bits &= bits - 1)
			count++;
	return count;
}

void record_mask_omit(struct bytes mask, struct bytes records, struct buffer *out)
{
	struct bytes rest = records, record;

	for (size_t n = 0; records_next(&rest, &record); n++) {
		if (!record_mask_has(mask, n))
			buffer_append(out, bytes_of(records.data, records.size - rest.size));
		records = rest;
	}
}
