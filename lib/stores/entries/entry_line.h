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
	LINE_IS_ENTRY /* `ls` or `dump` could have printed it as a whole entry of this store */
};

/* For a line of input that is not read as JSON. */
enum line_flaw entry_line_check(const struct collection_shape *store, enum line_content content, struct bytes line);

/* Returns whether the text starts with an entry that has the member "mosaik", which `dump` adds to a single part. */
bool entry_line_is_dumped(enum collection_kind kind, struct bytes text);

/* Returns whether a list of text entries could consist of these lines. Those of a set are sorted. */
bool entry_line_may_be_listed(enum collection_kind kind, struct bytes text);

/* For a stored field that a list prints without escapes, followed by `end`, which is LF or NUL. */
enum line_flaw entry_line_check_listed(enum collection_kind kind, enum type type, struct bytes stored, char end);

#endif
