/*
 * csv.h - fields as spreadsheets write them (RFC 4180), with any separator.
 *
 * A field that starts with a quote ends at the next single quote and may contain separators and line breaks. Two quotes in it
 * stand for one. A quote inside any other field is an ordinary character.
 */
#ifndef CMD_FORMATS_CSV_H
#define CMD_FORMATS_CSV_H

#include "core/base/bytes.h"

/* Zero-initialised for each record. */
struct csv_scan {
	size_t scanned;                  /* bytes of the record */
	enum { CSV_FIELD_START, CSV_PLAIN, CSV_QUOTED, CSV_AFTER_QUOTE } state;
	bool is_broken;                  /* text follows a closing quote */
};

/*
 * Returns whether the record ends inside quotes, and so continues in the next line. Call it again with the extended record:
 * only the new bytes are scanned. separators: each of these characters ends a field.
 */
bool csv_is_open(struct csv_scan *scan, struct bytes record, const char *separators);

/* Initialise `rest` with a record, which has at least one field. */
struct csv_fields {
	struct bytes rest;
	char separator;
	bool has_ended;
	bool is_broken;                  /* a quote is not closed, or text follows it */
};

/* Replaces the content of *text with the next field, unquoted. Returns false after the last field, or if it is broken. */
bool csv_next_field(struct csv_fields *fields, struct buffer *text);

#endif
