/*
 * values_columns.c - reads entries from lines of columns; see values.h.
 *
 * What `ls` prints has escapes and no quotes around a field; what a spreadsheet saves is the other way round. The caller
 * knows from the rest of the file which one it is.
 */
#include <stdio.h>

#include "program/values/field.h"

static const char *const part_texts[PARTS] = {
	[PART_PRIORITY] = "the priority ",
	[PART_KEY] = "the key ",
	[PART_VALUE] = "the value ",
};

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
	status = field_read(&(struct input_field){.raw = field, .type = type, .quotes = reader->quotes, .is_alone = reader->wanted == 1},
		&text, reader->problem);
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
		bool is_filled = field_take(quotes, &line).size > 0;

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
		status = read_part(&reader, (enum part)i, reader.wanted == 1 ? line : field_take(quotes, &line), &part[i]);
		if (line.size > 0 && reader.wanted > 1)
			line = bytes_of(line.data + 1, line.size - 1);
	}
	return status;
}
