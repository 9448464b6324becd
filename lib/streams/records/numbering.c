/* numbering.c - see numbering.h. */
#include "streams/records/numbering.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/base/text.h"
#include "streams/records/criteria.h"
#include "streams/records/json_field.h"
#include "streams/records/records.h"

#define FIELD_SHOWN 64 /* bytes */

static enum numbering_fault read_number(struct bytes field, struct bytes record, uint64_t *number)
{
	struct bytes value;

	if (!json_field_text(criteria_skip_bom(record), field, &value))
		return NUMBERING_NO_FIELD;
	return text_number(value, NUMBERING_MAX, number) && *number > 0 ? NUMBERING_OK : NUMBERING_NO_NUMBER;
}

static enum numbering_fault check_record(struct numbering *numbering, struct bytes record)
{
	uint64_t number;

	/* A source that is killed can leave half a line, which would take the number of the whole record. */
	if (!json_field_is_whole_object(criteria_skip_bom(record)))
		return text_trim(record, TEXT_SPACE).size == 0 ? NUMBERING_BLANK : NUMBERING_NO_OBJECT;
	enum numbering_fault fault = read_number(numbering->field, record, &number);

	if (fault != NUMBERING_OK)
		return fault;
	if (number <= numbering->last) {
		numbering->refused = number;
		return NUMBERING_NOT_RISING;
	}
	numbering->last = number;
	numbering->count++;
	return NUMBERING_OK;
}

struct numbered_part numbering_check(struct numbering *numbering, struct bytes records)
{
	struct numbered_part part = {0};
	struct bytes rest = records, record;

	while (numbering->fault == NUMBERING_OK && records_next(&rest, &record)) {
		numbering->fault = check_record(numbering, record);
		if (numbering->fault == NUMBERING_OK)
			part = (struct numbered_part){part.count + 1, records.size - rest.size, numbering->last};
	}
	if (numbering->fault == NUMBERING_NOT_RISING)
		return numbering_up_to(numbering->field, bytes_of(records.data, part.size), numbering->refused - 1);
	return part;
}

struct numbered_part numbering_up_to(struct bytes field, struct bytes records, uint64_t most)
{
	struct numbered_part part = {0};
	struct bytes rest = records, record;
	uint64_t number;

	while (records_next(&rest, &record) && read_number(field, record, &number) == NUMBERING_OK && number <= most)
		part = (struct numbered_part){part.count + 1, records.size - rest.size, number};
	return part;
}

void numbering_describe(const struct numbering *numbering, char out[NUMBERING_TEXT_SIZE])
{
	int width = (int)u64_min(numbering->field.size, FIELD_SHOWN);
	const char *field = (const char *)numbering->field.data;
	uint64_t record = numbering->count + 1;

	ASSERT(numbering->fault != NUMBERING_OK);
	if (numbering->fault == NUMBERING_BLANK)
		snprintf(out, NUMBERING_TEXT_SIZE, "record %" PRIu64 " is blank, so it has no number; remove blank lines",
			record);
	else if (numbering->fault == NUMBERING_NO_OBJECT)
		snprintf(out, NUMBERING_TEXT_SIZE, "record %" PRIu64 " is not one complete JSON object", record);
	else if (numbering->fault == NUMBERING_NO_FIELD)
		snprintf(out, NUMBERING_TEXT_SIZE, "record %" PRIu64 " has no field '%.*s'", record, width, field);
	else if (numbering->fault == NUMBERING_NO_NUMBER)
		snprintf(out, NUMBERING_TEXT_SIZE,
			"record %" PRIu64 ": '%.*s' must have only digits, and be from 1 to %" PRIu64, record, width, field,
			NUMBERING_MAX);
	else
		snprintf(out, NUMBERING_TEXT_SIZE,
			"record %" PRIu64 ": '%.*s' is %" PRIu64 " after %" PRIu64 ", but must rise; sort the records by it",
			record, width, field, numbering->refused, numbering->last);
}
