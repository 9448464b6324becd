/*
 * field.h - reads the fields of an input line, for `load`, `txn` and batch input alike: tabs, quotes and escapes.
 *
 * A field that may not mean what its author intended is still read as the manual says. It then has a doubt, which is printed as
 * a warning.
 */
#ifndef CMD_VALUES_FIELD_H
#define CMD_VALUES_FIELD_H

#include "program/stdio/text_feed.h"
#include "program/values/values.h"

struct input_field {
	struct bytes raw; /* as in the line */
	enum type type;
	enum values_quotes quotes;
	bool is_alone; /* it is the whole line, so it has no escapes */
};

/* Returns the next raw field and removes it from *line, but not the tab after it. */
struct bytes field_take(enum values_quotes quotes, struct bytes *line);
/* Returns whether a spreadsheet would read a column of type bytes or str as quoted. */
bool field_has_quoted_text(const struct collection_shape *shape, struct bytes line);
/* Appends the text without quotes or escapes. ERROR_MALFORMED: an invalid or ambiguous backslash. */
MUST_CHECK enum error field_read(const struct input_field *field, struct buffer *text, char problem[VALUES_PROBLEM_SIZE]);

/* Returns the closing quote if the text begins with a single, double or typographic quote, and otherwise NULL. */
const char *field_closing_quote(struct bytes text);
bool field_is_quoted(struct bytes text);

enum field_doubt {
	FIELD_ENCODING = 1,
	FIELD_CONTROL = 2,
	FIELD_ESCAPE = 4,
	FIELD_BLANKS = 8,
	FIELD_QUOTES = 16,
	FIELD_OPEN_QUOTE = 32,
	FIELD_PADDING = 64,
	FIELD_EMPTY_KEY = 128,
	FIELD_HEADER = 256
};

/* These return a bit mask of enum field_doubt: for a raw line, and for the result of field_read. */
unsigned field_doubts_of_line(struct bytes line);
unsigned field_doubts_of_text(enum part part, enum type type, struct bytes text);
unsigned field_doubts_of_whole(struct text_feed *feed, enum type type, struct bytes line); /* one key or job, never a row */
/* Prints a warning for each doubt that is not in the mask *warned, and adds it. */
void field_warn(uint64_t line, unsigned doubts, unsigned *warned);

#endif
