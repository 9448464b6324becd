/*
 * entry_line.h - which lines of text a store refuses to read or to list, because they could be misread.
 *
 * A list with one column has no escapes, and a reader detects its format. Together, these rules make `ls | load` and
 * `keys | del -` exact or refused.
 */
#ifndef ENTRIES_ENTRY_LINE_H
#define ENTRIES_ENTRY_LINE_H

#include "stores/collections/collection.h"

enum line_content { LINE_OF_KEY, LINE_OF_ENTRY, LINE_OF_DECLARED_ENTRY /* the user has named its format */ };

enum line_flaw {
	LINE_IS_CLEAR,
	LINE_HAS_NUL, /* it may be the output of -0 */
	LINE_HAS_BREAK,
	LINE_HAS_MARK, /* it starts with a byte-order mark, which a reader would remove */
	LINE_IS_ENTRY /* it has the form in which `ls` or `dump` prints a whole entry */
};

/* For a line of input that is not read as JSON. */
enum line_flaw entry_line_check(const struct collection_shape *store, enum line_content content, struct bytes line);

/* Returns whether a JSON value and a tab start the line. `ls` prints a key like that, and `dump` prints no tab. */
bool entry_line_has_json_column(struct bytes line);

/*
 * For the first JSON value of an input without a declared format, where an entry has only one part, of this type.
 * Returns whether `ls` could have printed the same input. is_whole_line: the value is no element of an array, and has one line.
 */
bool entry_line_is_ambiguous(enum type type, struct bytes json, bool is_whole_line);

/* For a stored field that a list prints without escapes, followed by `end`, which is LF or NUL. */
enum line_flaw entry_line_check_listed(enum type type, struct bytes stored, char end);

#endif
