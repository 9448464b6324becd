/*
 * listing.c - see listing.h.
 *
 * A cell is encoded for its form as soon as it is set, so a row is an array of buffers. tsv and json rows are printed
 * when they end. The cells of a table are kept until the end, because the widest ones decide the layout.
 */
#include "program/stdio/listing.h"

#include <string.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/text.h"
#include "core/base/memory.h"
#include "program/formats/columns.h"
#include "program/formats/json_put.h"
#include "program/formats/jsontext.h"
#include "program/options/options.h"
#include "program/options/printed.h"

#define NUMBER_SIZE 40
#define COLUMN_GAP "  "

struct listing {
	FILE *file;			   /* NULL: the rows go to `object` */
	struct buffer *object;
	bool is_array; /* the rows in `object` are elements, not lines */
	enum listing_form form;
	const struct column *columns;
	size_t column_count;
	struct columns shown;                 /* in the order to print */
	struct buffer cell[COLUMNS_MAX];      /* of the current row, by index into columns */
	struct buffer table;                  /* all cells, in the order shown, each ended by NUL */
	size_t width[COLUMNS_MAX];            /* in the order shown */
	size_t rows;
};

enum listing_form listing_form_for(FILE *file, bool json)
{
	if (json)
		return LISTING_JSON;
	return isatty(fileno(file)) ? LISTING_TABLE : LISTING_TSV;
}

/* ---- which columns ---- */

static void choose(struct listing *listing, const char *wanted)
{
	const char *name[COLUMNS_MAX];
	char problem[COLUMNS_PROBLEM_SIZE];

	for (size_t i = 0; i < listing->column_count; i++)
		name[i] = listing->columns[i].name;
	if (!columns_read(wanted, name, listing->column_count, &listing->shown, problem))
		usage_error("%s", problem);
}

bool listing_is_yes_no(enum column_kind kind)
{
	return kind == COLUMN_YES_NO || kind == COLUMN_EXTRA_YES_NO || kind == COLUMN_DETAIL_YES_NO;
}

bool listing_is_number(enum column_kind kind)
{
	return kind == COLUMN_NUMBER || kind == COLUMN_EXTRA_NUMBER || kind == COLUMN_DETAIL_NUMBER;
}

static bool is_many(enum column_kind kind)
{
	return kind == COLUMN_TEXTS || kind == COLUMN_NAMES || kind == COLUMN_DETAIL_TEXTS;
}

/* Width on a terminal, assuming that every character takes one column. */
static size_t display_width(struct bytes text)
{
	size_t width = 0;

	for (size_t i = 0; i < text.size; i++)
		width += (text.data[i] & 0xC0) != 0x80;
	return width;
}

struct listing *listing_new(FILE *file, enum listing_form form, const struct column *columns, const char *wanted)
{
	struct listing *listing = memory_new(sizeof *listing);

	listing->file = file;
	listing->form = form;
	listing->columns = columns;
	while (columns[listing->column_count].name)
		listing->column_count++;
	ASSERT(listing->column_count > 0 && listing->column_count <= COLUMNS_MAX);
	for (size_t i = 0; i < listing->column_count && !wanted; i++)
		if (columns[i].kind < (form == LISTING_TSV ? COLUMN_EXTRA_TEXT : COLUMN_DETAIL_TEXT) || form == LISTING_JSON)
			listing->shown.one[listing->shown.count++] = i;
	choose(listing, wanted);
	for (size_t i = 0; i < listing->shown.count; i++)
		listing->width[i] = display_width(bytes_of_text(columns[listing->shown.one[i]].name));
	return listing;
}

struct listing *listing_new_lines(struct buffer *out, const struct column *columns)
{
	struct listing *listing = listing_new(NULL, LISTING_JSON, columns, NULL);

	listing->object = out;
	return listing;
}

struct listing *listing_new_array(struct buffer *object, const char *name, const struct column *columns)
{
	json_put_open(object, name, '[');
	struct listing *listing = listing_new_lines(object, columns);

	listing->is_array = true;
	return listing;
}

void listing_free(struct listing *listing)
{
	if (!listing)
		return;
	for (size_t i = 0; i < listing->column_count; i++)
		buffer_fini(&listing->cell[i]);
	buffer_fini(&listing->table);
	memory_free(listing);
}

struct listing *listing_open(const struct common *common, const struct column *columns)
{
	return listing_new(stdout, listing_form_for(stdout, common->json), columns, common->columns);
}

void listing_check(const struct common *common, const struct column *columns)
{
	listing_free(listing_open(common, columns));
}

/* ---- cells ---- */

static void put_text(struct buffer *out, const char *text)
{
	buffer_append(out, bytes_of_text(text));
}

bool listing_shows(const struct listing *listing, size_t column)
{
	for (size_t i = 0; i < listing->shown.count; i++)
		if (listing->shown.one[i] == column)
			return true;
	return false;
}

/* Starts a value, after a comma if the cell already has one. Returns NULL if the column is not shown. */
static struct buffer *begin_value(struct listing *listing, size_t column)
{
	struct buffer *cell = &listing->cell[column];

	ASSERT(column < listing->column_count);
	if (!listing_shows(listing, column))
		return NULL;
	if (cell->size > 0) {
		ASSERT(is_many(listing->columns[column].kind));
		put_text(cell, ",");
	}
	return cell;
}

static void put_value(struct listing *listing, struct buffer *cell, struct bytes text)
{
	if (listing->form == LISTING_JSON)
		jsontext_quote(cell, text);
	else
		text_escape_append(text, ESCAPE_FIELD, cell);
}

void listing_text(struct listing *listing, size_t column, struct bytes text)
{
	struct buffer *cell = begin_value(listing, column);

	if (cell)
		put_value(listing, cell, text);
}

void listing_yes_no(struct listing *listing, size_t column, bool value)
{
	ASSERT(listing_is_yes_no(listing->columns[column].kind));
	listing_text(listing, column, bytes_of_text(value ? "yes" : "no"));
}

void listing_number(struct listing *listing, size_t column, uint64_t value)
{
	struct buffer *cell = begin_value(listing, column);
	char text[NUMBER_SIZE];

	ASSERT(listing_is_number(listing->columns[column].kind));
	snprintf(text, sizeof text, "%llu", (unsigned long long)value);
	if (cell)
		put_text(cell, text);
}

void listing_figure(struct listing *listing, size_t column, uint64_t figure)
{
	if (figure != UINT64_MAX)
		listing_number(listing, column, figure);
}

void listing_digits(struct listing *listing, size_t column, uint64_t value)
{
	char text[NUMBER_SIZE];

	snprintf(text, sizeof text, "%llu", (unsigned long long)value);
	listing_text(listing, column, bytes_of_text(text));
}

void listing_real(struct listing *listing, size_t column, double value)
{
	struct buffer *cell = begin_value(listing, column);
	char text[NUMBER_SIZE];
	size_t size;

	ASSERT(listing_is_number(listing->columns[column].kind));
	ASSERT(value > -1e15 && value < 1e15);
	size = (size_t)snprintf(text, sizeof text, "%.3f", value);
	while (text[size - 1] == '0')
		size--;
	if (text[size - 1] == '.')
		size--;
	if (cell)
		buffer_append(cell, bytes_of(text, size));
}

void listing_id(struct listing *listing, size_t column, const struct id *id)
{
	struct buffer *cell = begin_value(listing, column);
	char text[ID_TEXT_SIZE];

	id_format(id, text);
	if (listing->form == LISTING_TABLE)
		id_format_short(id, text);
	if (cell)
		put_value(listing, cell, bytes_of_text(text));
}

void listing_name(struct listing *listing, size_t column, const struct id *id, struct bytes name)
{
	struct buffer *cell;

	if (name.size == 0 && listing->form != LISTING_TABLE) {
		listing_id(listing, column, id);
		return;
	}
	cell = begin_value(listing, column);
	if (cell && name.size > 0) {
		put_value(listing, cell, name);
	} else if (cell) {
		char text[ID_SHORT_SIZE];

		id_format_short(id, text);
		put_text(cell, "#");
		put_text(cell, text);
	}
}

/* ---- rows ---- */

static void keep_table_row(struct listing *listing)
{
	for (size_t i = 0; i < listing->shown.count; i++) {
		struct buffer *cell = &listing->cell[listing->shown.one[i]];
		size_t width;

		if (cell->size == 0)
			put_text(cell, "-");
		width = display_width(buffer_bytes(cell));
		if (width > listing->width[i])
			listing->width[i] = width;
		buffer_append(&listing->table, buffer_bytes(cell));
		buffer_append(&listing->table, bytes_of("", 1));
	}
}

static void print_tsv_row(struct listing *listing)
{
	for (size_t i = 0; i < listing->shown.count; i++) {
		const struct buffer *cell = &listing->cell[listing->shown.one[i]];

		fwrite(cell->size > 0 ? cell->data : (const uint8_t *)"", 1, cell->size, listing->file);
		fputc(i + 1 < listing->shown.count ? '\t' : '\n', listing->file);
	}
}

static const char *boolean_of(const struct buffer *cell)
{
	if (cell->size == 0)
		return "null";
	return bytes_equal(buffer_bytes(cell), bytes_of_text("\"yes\"")) ? "true" : "false";
}

static void print_json_row(struct listing *listing)
{
	struct buffer row = {0};
	char flag[64];

	json_put_open(&row, NULL, '{');
	for (size_t i = 0; i < listing->shown.count; i++) {
		const struct column *column = &listing->columns[listing->shown.one[i]];
		const struct buffer *cell = &listing->cell[listing->shown.one[i]];

		if (is_many(column->kind)) {
			json_put_open(&row, column->name, '[');
			buffer_append(&row, buffer_bytes(cell));
			json_put_close(&row, "]");
		} else {
			json_put_raw(&row, column->name, buffer_bytes(cell));
		}
		if (listing_is_yes_no(column->kind)) {
			snprintf(flag, sizeof flag, "is_%s", column->name);
			json_put_raw(&row, flag, bytes_of_text(boolean_of(cell)));
		}
	}
	json_put_close(&row, listing->is_array ? "}" : "}\n");
	if (listing->object)
		json_put_raw(listing->object, NULL, buffer_bytes(&row));
	else
		printed_put(listing->file, buffer_bytes(&row));
	buffer_fini(&row);
}

void listing_end_row(struct listing *listing)
{
	switch (listing->form) {
	case LISTING_TABLE:
		keep_table_row(listing);
		break;
	case LISTING_TSV:
		print_tsv_row(listing);
		break;
	case LISTING_JSON:
		print_json_row(listing);
	}
	for (size_t i = 0; i < listing->column_count; i++)
		buffer_clear(&listing->cell[i]);
	listing->rows++;
}

static void print_cell(const struct listing *listing, size_t position, const char *text)
{
	size_t padding = listing->width[position] - display_width(bytes_of_text(text));
	bool is_last = position + 1 == listing->shown.count;

	if (listing_is_number(listing->columns[listing->shown.one[position]].kind))
		fprintf(listing->file, "%*s%s", (int)padding, "", text);
	else
		fprintf(listing->file, "%s%*s", text, is_last ? 0 : (int)padding, "");   /* no blanks at the end of a line */
	fputs(is_last ? "\n" : COLUMN_GAP, listing->file);
}

static void print_table(const struct listing *listing)
{
	const char *cell = (const char *)listing->table.data;

	for (size_t i = 0; i < listing->shown.count; i++)
		print_cell(listing, i, listing->columns[listing->shown.one[i]].name);
	for (size_t n = 0; n < listing->rows * listing->shown.count; n++, cell += strlen(cell) + 1)
		print_cell(listing, n % listing->shown.count, cell);
}

enum error listing_finish(struct listing *listing, size_t *rows)
{
	if (listing->form == LISTING_TABLE && listing->rows > 0)
		print_table(listing);
	*rows = listing->rows;
	if (listing->object) {
		json_put_close(listing->object, "]");
		return OK;
	}
	return fflush(listing->file) == 0 && !ferror(listing->file) ? OK : ERROR_SYSTEM;
}
