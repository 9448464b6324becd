/*
 * csv.c - see csv.h.
 */
#include "program/formats/csv.h"

#include <string.h>

#include "core/base/check.h"

/* Advances by one byte. Returns whether the byte belongs to the text of the field. */
static bool step(struct csv_scan *scan, uint8_t byte, const char *separators)
{
	bool is_quote = byte == '"';

	scan->scanned++;
	if (scan->state == CSV_QUOTED) {
		scan->state = is_quote ? CSV_AFTER_QUOTE : CSV_QUOTED;
		return !is_quote;
	}
	if (is_quote && scan->state != CSV_PLAIN) {
		bool is_doubled = scan->state == CSV_AFTER_QUOTE;

		scan->state = CSV_QUOTED;
		return is_doubled;
	}
	if (byte != '\0' && strchr(separators, byte)) {
		scan->state = CSV_FIELD_START;
		return false;
	}
	scan->is_broken |= scan->state == CSV_AFTER_QUOTE;
	scan->state = CSV_PLAIN;
	return true;
}

bool csv_is_open(struct csv_scan *scan, struct bytes record, const char *separators)
{
	ASSERT(scan->scanned <= record.size);
	if (scan->scanned == 0 && (record.size == 0 || !memchr(record.data, '"', record.size)))
		return false;
	while (scan->scanned < record.size)
		(void)step(scan, record.data[scan->scanned], separators);
	return scan->state == CSV_QUOTED;
}

bool csv_next_field(struct csv_fields *fields, struct buffer *text)
{
	const char separators[] = {fields->separator, '\0'};
	struct bytes rest = fields->rest;
	struct csv_scan scan = {0};

	buffer_clear(text);
	if (fields->has_ended)
		return false;
	fields->has_ended = true;
	while (fields->has_ended && scan.scanned < rest.size) {
		uint8_t byte = rest.data[scan.scanned];

		if (step(&scan, byte, separators))
			*buffer_extend(text, 1) = byte;
		fields->has_ended = scan.state != CSV_FIELD_START;
	}
	if (scan.scanned > 0)
		fields->rest = bytes_of(rest.data + scan.scanned, rest.size - scan.scanned);
	fields->is_broken = scan.is_broken || scan.state == CSV_QUOTED;
	fields->has_ended |= fields->is_broken;
	return !fields->is_broken;
}
