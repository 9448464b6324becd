/*
 * field.c - see field.h.
 */
#include "program/values/field.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "program/options/options.h"
#include "core/base/text.h"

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

struct bytes field_take(enum values_quotes quotes, struct bytes *line)
{
	size_t size = quotes == VALUES_QUOTES_GO ? quoted_size(*line) : 0;
	struct bytes rest = *line, field = size == 0 || size > rest.size ? text_take(&rest, "\t") : bytes_of(rest.data, size);

	*line = bytes_of(line->data + field.size, line->size - field.size);
	return field;
}

bool field_has_quoted_text(const struct collection_shape *shape, struct bytes line)
{
	if (!text_has(line, '"'))
		return false;
	for (unsigned i = 0; i < PARTS; i++) {
		if (!collection_has(shape->kind, (enum part)i))
			continue;
		struct bytes field = text_take(&line, "\t");

		if ((shape->type[i] == TYPE_BYTES || shape->type[i] == TYPE_STR) && quoted_size(field) > 0)
			return true;
	}
	return false;
}

enum error field_read(const struct input_field *field, struct buffer *text, char problem[VALUES_PROBLEM_SIZE])
{
	bool has_quotes = field->quotes == VALUES_QUOTES_GO;
	struct bytes raw = field->raw;
	char shown[VALUES_SHOWN_SIZE];

	/* A field that is valid JSON with its quotes is a JSON string. */
	if (has_quotes && field->type == TYPE_JSON && values_parse(TYPE_JSON, raw, text) == OK)
		return OK;
	if (has_quotes && raw.size > 0 && quoted_size(raw) == raw.size) {
		unquote(raw, text);
		return OK;
	}
	if (field->is_alone || raw.size == 0 || !memchr(raw.data, '\\', raw.size)) {
		buffer_append(text, raw);
		return OK;
	}
	if (!has_quotes && text_unescape(raw, text))
		return OK;
	values_quote(raw, shown);
	snprintf(problem, VALUES_PROBLEM_SIZE, "'%s' has %s", shown,
		has_quotes ? "a backslash, which is ambiguous in a file from Windows or a spreadsheet: "
			     "--separator tab reads it literally"
			   : "an invalid escape: \\\\ is a backslash, and \\t \\n \\r \\0 are TAB, LF, CR, NUL");
	return ERROR_MALFORMED;
}

/* ---- doubts ---- */

const char *field_closing_quote(struct bytes text)
{
	if (text_starts_with(text, "\""))
		return "\"";
	if (text_starts_with(text, "'"))
		return "'";
	if (text_starts_with(text, "\u201c"))
		return "\u201d";
	return text_starts_with(text, "\u2018") ? "\u2019" : NULL;
}

bool field_is_quoted(struct bytes text)
{
	const char *closing = field_closing_quote(text);

	return closing && text.size > 1 && text_ends_with(text, closing);
}

/* A doubled backslash does not count: it is the remedy that the warning names. */
static bool has_escape(struct bytes line)
{
	while (text_has(line, '\\')) {
		text_take(&line, "\\");
		if (!text_skip(&line, "\\"))
			return true;
	}
	return false;
}

/* Line breaks do not count, because a cell of a spreadsheet may have them. */
static bool has_control(struct bytes line)
{
	for (size_t i = 0; i < line.size; i++) {
		uint8_t byte = line.data[i];

		if (byte == 0x7F ||
			(byte < 0x20 && byte != '\t' && byte != '\n' &&
				!text_starts_with(bytes_of(line.data + i, line.size - i), "\r\n")))
			return true;
	}
	return false;
}

unsigned field_doubts_of_line(struct bytes line)
{
	return (has_escape(line) ? FIELD_ESCAPE : 0) | (has_control(line) ? FIELD_CONTROL : 0) |
		(bytes_are_utf8(line) ? 0 : FIELD_ENCODING);
}

/* Also finds a no-break space, and the byte-order mark of a second file that was appended to the first. */
static bool has_blank_end(struct bytes text)
{
	return text_starts_with(text, " ") || text_ends_with(text, " ") || text_ends_with(text, "\t") ||
		text_starts_with(text, "\u00a0") || text_ends_with(text, "\u00a0") || text_starts_with(text, "\ufeff");
}

unsigned field_doubts_of_text(enum part part, enum type type, struct bytes text)
{
	if (type != TYPE_BYTES && type != TYPE_STR)
		return 0;
	if (text.size == 0)
		return part == PART_KEY ? FIELD_EMPTY_KEY : 0;
	if (part == PART_VALUE && text_starts_with(text, TEXT_BOM))
		return FIELD_CONTROL;
	return (field_is_quoted(text) ? FIELD_QUOTES : 0) | (part != PART_VALUE && has_blank_end(text) ? FIELD_BLANKS : 0);
}

unsigned field_doubts_of_whole(struct text_feed *feed, enum type type, struct bytes line)
{
	if (type != TYPE_BYTES && type != TYPE_STR)
		return 0;
	return (quoted_size(line) > line.size ? FIELD_OPEN_QUOTE : 0) |
		(text_in_is_foreign(text_feed_text(feed)) && text_in_line(text_feed_text(feed)) == 1 ? FIELD_HEADER : 0);
}

void field_warn(uint64_t line, unsigned doubts, unsigned *warned)
{
	static const struct {
		enum field_doubt doubt;
		const char *text;
	} warnings[] = {{FIELD_ENCODING, "is not valid UTF-8: its bytes are used unchanged"},
		{FIELD_CONTROL, "has control characters: they are used unchanged"},
		{FIELD_ESCAPE,
			"has a backslash that is read as an escape, such as \\n or \\t: in a path, double each backslash"},
		{FIELD_BLANKS, "has a key that begins or ends with whitespace: the whitespace is part of the key"},
		{FIELD_EMPTY_KEY, "has an empty key: it is used like any other key"},
		{FIELD_QUOTES, "has a field in quotes: the quotes are part of the data"},
		{FIELD_OPEN_QUOTE, "has a quote that is not closed: it is part of the data"},
		{FIELD_HEADER,
			"is used like the others: if it is the header of a spreadsheet, pipe the file through 'tail -n +2'"},
		{FIELD_PADDING, "has an extra TAB: the empty word is used as a key or value"}};

	doubts &= ~*warned;
	*warned |= doubts;
	for (size_t i = 0; doubts != 0 && i < sizeof warnings / sizeof warnings[0]; i++)
		if (doubts & warnings[i].doubt)
			warn("line %" PRIu64 " %s", line, warnings[i].text);
}
