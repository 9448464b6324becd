/*
 * values_csv.c - see values_csv.h.
 */
#include "program/values/values_csv.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "program/formats/csv.h"
#include "core/base/text.h"

struct row_width {
	size_t columns;
	size_t filled;                   /* up to the last one that is not empty */
	bool is_broken;
};

static bool has_part(const struct values_csv *csv, unsigned part)
{
	return collection_has(csv->shape->kind, (enum part)part);
}

struct values_csv values_csv_new(const struct collection_shape *shape, char separator)
{
	struct values_csv csv = {.shape = shape, .separator = separator};

	for (unsigned part = 0; part < PARTS; part++)
		if (has_part(&csv, part))
			csv.column[part] = csv.columns++;
	return csv;
}

static struct row_width measure(const struct values_csv *csv, struct bytes row)
{
	struct csv_fields fields = {.rest = row, .separator = csv->separator};
	struct row_width width = {0};
	struct buffer text = {0};

	while (csv_next_field(&fields, &text)) {
		width.columns++;
		width.filled = text.size > 0 ? width.columns : width.filled;
	}
	width.is_broken = fields.is_broken;
	buffer_fini(&text);
	return width;
}

/* Spreadsheets pad their rows with these separators. Any other one is data where it is surplus, as in SALT=YQ==. */
static bool may_be_padded(const struct values_csv *csv)
{
	return strchr(",;\t", csv->separator) != NULL;
}

bool values_csv_is_empty(const struct values_csv *csv, struct bytes row)
{
	struct bytes rest = row;

	text_span(&rest, (const char[]){' ', csv->separator, '\0'});
	if (rest.size > 0 && !text_starts_with(rest, "\""))
		return false;
	struct row_width width = measure(csv, row);
	return (rest.size == 0 || width.filled == 0) && !width.is_broken &&
		(may_be_padded(csv) || width.columns <= csv->columns);
}

/* ---- the header ---- */

static bool names_part(struct bytes field, unsigned part)
{
	const char *name = values_part_name((enum part)part);
	struct bytes word = values_trimmed(TYPE_U64, field);

	return word.size == strlen(name) && strncasecmp((const char *)word.data, name, word.size) == 0;
}

bool values_csv_use_header(struct values_csv *csv, struct bytes row)
{
	struct csv_fields fields = {.rest = row, .separator = csv->separator};
	struct values_csv named = {.shape = csv->shape, .separator = csv->separator, .has_names = true};
	size_t found[PARTS] = {0};
	struct buffer text = {0};

	for (; csv_next_field(&fields, &text); named.columns++)
		for (unsigned part = 0; part < PARTS; part++)
			if (names_part(buffer_bytes(&text), part)) {
				named.column[part] = named.columns;
				found[part]++;
			}
	buffer_fini(&text);
	for (unsigned part = 0; part < PARTS; part++)
		if (has_part(csv, part) && found[part] != 1)
			return false;
	*csv = named;
	return true;
}

bool values_csv_has_misplaced_name(const struct values_csv *csv, struct bytes row)
{
	struct csv_fields fields = {.rest = row, .separator = csv->separator};
	struct buffer text = {0};
	bool is_found = false;

	for (size_t column = 0; csv_next_field(&fields, &text); column++)
		for (unsigned part = 0; part < PARTS; part++)
			is_found |= has_part(csv, part) && csv->column[part] != column && text.size >= 3 &&
				(names_part(buffer_bytes(&text), part) ||
					strncasecmp((const char *)text.data, values_part_name((enum part)part), text.size) ==
						0);
	buffer_fini(&text);
	return is_found;
}

static bool is_used(const struct values_csv *csv, size_t column)
{
	for (unsigned part = 0; part < PARTS; part++)
		if (has_part(csv, part) && csv->column[part] == column)
			return true;
	return false;
}

bool values_csv_find_unused(const struct values_csv *csv, struct bytes row, char shown[VALUES_SHOWN_SIZE])
{
	struct csv_fields fields = {.rest = row, .separator = csv->separator};
	struct buffer text = {0}, list = {0};

	if (csv->columns == values_csv_new(csv->shape, csv->separator).columns)
		return false;
	for (size_t column = 0; csv_next_field(&fields, &text); column++) {
		if (text.size == 0 || is_used(csv, column))
			continue;
		buffer_append(&list, bytes_of_text(list.size > 0 ? ", " : ""));
		buffer_append(&list, buffer_bytes(&text));
	}
	values_quote(buffer_bytes(&list), shown);
	buffer_fini(&text);
	buffer_fini(&list);
	return shown[0] != '\0';
}

/* ---- rows ---- */

static enum error check_width(const struct values_csv *csv, struct bytes row, char problem[VALUES_PROBLEM_SIZE])
{
	struct row_width width = measure(csv, row);
	size_t needed = 0;

	for (unsigned part = 0; part < PARTS; part++)
		if (has_part(csv, part) && csv->column[part] >= needed)
			needed = csv->column[part] + 1;
	if (width.is_broken)
		snprintf(problem, VALUES_PROBLEM_SIZE,
			"column %zu has text after its closing quote (a quote inside CSV quotes is \"\")", width.columns + 1);
	else if (width.columns < needed || (may_be_padded(csv) ? width.filled : width.columns) > csv->columns)
		snprintf(problem, VALUES_PROBLEM_SIZE, "it has %zu CSV column%s separated by '%c', not %zu", width.columns,
			width.columns == 1 ? "" : "s", csv->separator, csv->columns);
	else
		return OK;
	return ERROR_MALFORMED;
}

static enum error read_part(const struct values_csv *csv, enum part part, struct bytes text, struct buffer *out,
	char problem[VALUES_PROBLEM_SIZE])
{
	enum type type = csv->shape->type[part];
	char what[32];

	buffer_clear(out);
	if (values_parse_part(part, type, values_trimmed(type, text), out) == OK)
		return OK;
	snprintf(what, sizeof what, "the %s ", values_part_name(part));
	values_explain(what, type, text, problem);
	return ERROR_BAD_TEXT;
}

enum error values_csv_read(const struct values_csv *csv, struct bytes row, struct buffer part[PARTS],
	char problem[VALUES_PROBLEM_SIZE])
{
	struct csv_fields fields = {.rest = row, .separator = csv->separator};
	enum error error = check_width(csv, row, problem);
	struct buffer text = {0};

	for (size_t column = 0; error == OK && csv_next_field(&fields, &text); column++)
		for (unsigned i = 0; i < PARTS; i++)
			if (has_part(csv, i) && csv->column[i] == column)
				error = read_part(csv, (enum part)i, buffer_bytes(&text), &part[i], problem);
	buffer_fini(&text);
	return error;
}

/* ---- the separator ---- */

enum separator_fit { FITS_NOT, FITS_COLUMNS, FITS_TYPES };

static enum separator_fit fit(const struct collection_shape *shape, char separator, struct bytes row,
	char problem[VALUES_PROBLEM_SIZE])
{
	struct values_csv csv = values_csv_new(shape, separator);
	struct buffer part[PARTS] = {{0}};
	enum error error = values_csv_use_header(&csv, row) ? OK : values_csv_read(&csv, row, part, problem);

	for (unsigned i = 0; i < PARTS; i++)
		buffer_fini(&part[i]);
	return error == OK ? FITS_TYPES : error == ERROR_BAD_TEXT ? FITS_COLUMNS : FITS_NOT;
}

/* Returns whether the row has a separator of this kind only inside the quotes of the other kind, as in a,"b;c". */
static bool is_only_quoted(struct bytes row, char separator, const char *other)
{
	struct csv_scan scan = {0};

	for (size_t at = 0; at < row.size; at++)
		if (row.data[at] == (uint8_t)separator && !csv_is_open(&scan, bytes_of(row.data, at), other))
			return false;
	return true;
}

char values_csv_detect(const struct collection_shape *shape, struct bytes row, char problem[VALUES_PROBLEM_SIZE])
{
	char other[VALUES_PROBLEM_SIZE];
	bool has_semicolon = !is_only_quoted(row, ';', ","), has_comma = !has_semicolon || !is_only_quoted(row, ',', ";");
	enum separator_fit comma = has_comma ? fit(shape, ',', row, has_semicolon ? other : problem) : FITS_NOT;
	enum separator_fit semicolon = has_semicolon ? fit(shape, ';', row, problem) : FITS_NOT;

	/* "a;1,5" has a decimal comma, although "a;1" and "5" have the right types. So types never decide for the comma. */
	if (comma == FITS_TYPES ? semicolon != FITS_NOT : comma == FITS_COLUMNS && semicolon == FITS_COLUMNS) {
		snprintf(problem, VALUES_PROBLEM_SIZE,
			"its CSV separator could be the comma or the semicolon (use --separator)");
		return 0;
	}
	if (semicolon != FITS_NOT)
		return ';';
	return comma != FITS_NOT ? ',' : '\0';
}
