/*
 * values_columns.c - reads entries from lines of columns; see values.h.
 *
 * What `ls` prints has escapes and no quotes around a field; what a spreadsheet saves is the other way round. The caller
 * knows from the rest of the file which one it is.
 */
#include <stdio.h>
#include <string.h>

#include "cmd/values/values.h"

static const char *const part_texts[PARTS] = {
	[PART_PRIORITY] = "the priority ",
	[PART_KEY] = "the key ",
	[PART_VALUE] = "the value ",
};

/* ---- one field ---- */

bool values_unescape(struct bytes field, struct buffer *out)
{
	static const char letter[] = "\\tnr0", meant[] = "\\\t\n\r"; /* the final NUL of `meant` belongs to \0 */

	for (size_t i = 0; i < field.size; i++) {
		const char *found;

		if (field.data[i] != '\\') {
			buffer_append(out, bytes_of(field.data + i, 1));
			continue;
		}
		if (++i == field.size || field.data[i] == '\0' || !(found = strchr(letter, field.data[i])))
			return false;
		buffer_append(out, bytes_of(meant + (found - letter), 1));
	}
	return true;
}

/* Returns the size of a field in quotes at the front, with them. 0: there is none. text.size + 1: it has no end. */
static size_t quoted_size(struct bytes text)
{
	size_t at = 1;

	if (text.size == 0 || text.data[0] != '"')
		return 0;
	for (; at < text.size; at++) {
		if (text.data[at] != '"')
			continue;
		if (at + 1 < text.size && text.data[at + 1] == '"')
			at++;
		else
			return at + 1 == text.size || text.data[at + 1] == '\t' ? at + 1 : 0;
	}
	return text.size + 1;
}

static void unquote(struct bytes field, struct buffer *out)
{
	for (size_t i = 1; i + 1 < field.size; i++) {
		buffer_append(out, bytes_of(field.data + i, 1));
		i += field.data[i] == '"';
	}
}

/* Returns the next field and removes it from *line, but not the TAB behind it. */
static struct bytes take_field(enum values_quotes quotes, struct bytes *line)
{
	size_t size = quotes == VALUES_QUOTES_GO ? quoted_size(*line) : 0;
	struct bytes field;

	if (size == 0 || size > line->size) {
		const uint8_t *end = line->size > 0 ? memchr(line->data, '\t', line->size) : NULL;

		size = end ? (size_t)(end - line->data) : line->size;
	}
	field = bytes_of(line->data, size);
	*line = bytes_of(line->data + size, line->size - size);
	return field;
}

/* Brings a field into the text that it stands for. `is_alone`: it was printed without escapes. */
static enum error read_text(enum values_quotes quotes, bool is_alone, struct bytes field, struct buffer *text,
	char problem[VALUES_PROBLEM_SIZE])
{
	char shown[VALUES_SHOWN_SIZE];

	if (quotes == VALUES_QUOTES_GO && quoted_size(field) == field.size && field.size > 0) {
		unquote(field, text);
		return OK;
	}
	if (is_alone || field.size == 0 || !memchr(field.data, '\\', field.size)) {
		buffer_append(text, field);
		return OK;
	}
	if (quotes == VALUES_QUOTES_STAY && values_unescape(field, text))
		return OK;
	values_quote(field, shown);
	if (quotes == VALUES_QUOTES_STAY)
		snprintf(problem, VALUES_PROBLEM_SIZE,
			"'%s' has an invalid escape: \\\\ is a backslash, and \\t \\n \\r \\0 are TAB, LF, CR, NUL", shown);
	else
		snprintf(problem, VALUES_PROBLEM_SIZE,
			"'%s' has a backslash, which is ambiguous in a file from Windows or a spreadsheet: --separator tab "
			"reads it literally", shown);
	return ERROR_MALFORMED;
}

/* ---- lines ---- */

struct columns_reader {
	const struct collection_shape *shape;
	enum values_quotes quotes;
	unsigned wanted;
	char *problem;
};

static enum error read_part(const struct columns_reader *reader, enum part part, struct bytes field, struct buffer *out)
{
	enum type type = reader->shape->type[part];
	struct buffer text = {0};
	enum error status;

	buffer_clear(out);
	/* What is JSON with its quotes is a string, not a spreadsheet's field. */
	if (type == TYPE_JSON && reader->quotes == VALUES_QUOTES_GO && values_parse_part(part, type, field, out) == OK)
		return OK;
	status = read_text(reader->quotes, reader->wanted == 1, field, &text, reader->problem);
	if (status == OK) {
		status = values_parse_part(part, type, values_trimmed(type, buffer_bytes(&text)), out);
		if (status != OK)
			values_explain(part_texts[part], type, buffer_bytes(&text), reader->problem);
	}
	buffer_fini(&text);
	return status;
}

static unsigned count_parts(const struct collection_shape *shape)
{
	unsigned parts = 0;

	for (unsigned i = 0; i < PARTS; i++)
		parts += collection_has(shape->kind, (enum part)i);
	return parts;
}

struct width {
	unsigned columns;
	unsigned filled;             /* up to the last that is not empty */
};

static struct width measure(enum values_quotes quotes, struct bytes line)
{
	struct width width = {0};

	for (;;) {
		bool is_filled = take_field(quotes, &line).size > 0;

		width.columns++;
		if (is_filled)
			width.filled = width.columns;
		if (line.size == 0)
			return width;
		line = bytes_of(line.data + 1, line.size - 1);
	}
}

enum error values_read_columns(const struct collection_shape *shape, enum values_quotes quotes, struct bytes line,
	struct buffer part[PARTS], char problem[VALUES_PROBLEM_SIZE])
{
	struct columns_reader reader = {.shape = shape, .quotes = quotes, .wanted = count_parts(shape), .problem = problem};
	struct width width = measure(quotes, line);
	enum error status = OK;

	if (reader.wanted > 1 && (width.columns < reader.wanted || width.filled > reader.wanted)) {
		snprintf(problem, VALUES_PROBLEM_SIZE, "it has %u TAB-separated column%s, not %u", width.columns,
			width.columns == 1 ? "" : "s", reader.wanted);
		return ERROR_MALFORMED;
	}
	for (unsigned i = 0; i < PARTS && status == OK; i++) {
		if (!collection_has(shape->kind, (enum part)i))
			continue;
		status = read_part(&reader, (enum part)i, reader.wanted == 1 ? line : take_field(quotes, &line), &part[i]);
		if (line.size > 0 && reader.wanted > 1)
			line = bytes_of(line.data + 1, line.size - 1);
	}
	return status;
}
