/*
 * change_text.h - a change of a store as a line, and as the environment of a command.
 *
 *      text   version TAB op TAB key TAB value, of a pqueue also TAB priority; escaped, what there is not is empty
 *      -0     the same fields as they are, each ended by NUL
 *      -j     {"version":7,"op":"put","key":"a","value":1}; vec: "index", of a swap "other", of a truncate "length"
 *
 * The key of a vec is its index. A line without a change is a reset: the changes up to that version cannot be told.
 * -o chooses some of these fields, in its order; a single one is printed unescaped.
 */
#ifndef CMD_CHANGE_TEXT_H
#define CMD_CHANGE_TEXT_H

#include "program/verbs/verbs.h"
#include "stores/collections/change.h"

/* Returns whether the parts of the change have the types of the shape. */
bool change_text_is_sound(const struct collection_shape *shape, const struct change *change);

/* Returns the change that creates an entry. It borrows from `part`, and from `stored`, which receives the index of a vec. */
struct change change_of_entry(enum collection_kind kind, uint64_t index, const struct bytes part[PARTS],
	uint8_t stored[TYPE_NUMBER_SIZE]);

struct change_told {
	uint64_t version;
	const struct change *change;     /* NULL: a reset */
	bool is_last;                    /* of the changes of its version that the reader receives */
	const char *cursor;              /* resumes after this change; NULL: none */
};

enum change_column {
	CHANGE_VERSION, CHANGE_OP, CHANGE_KEY, CHANGE_VALUE, CHANGE_PRIORITY,
	CHANGE_REVISION, CHANGE_LAST, CHANGE_CURSOR,    /* only on request */
	CHANGE_COLUMNS
};

/* Reads -o. Returns false if this kind has no such column; see columns.h. */
bool change_columns_read(enum collection_kind kind, const char *text, struct columns *out,
	char problem[COLUMNS_PROBLEM_SIZE]);

struct change_form {
	enum verb_form form;
	struct columns columns;          /* count 0: all columns of the kind */
	bool shows_revision;             /* adds that column */
};

void change_text_put(const struct collection_shape *shape, const struct change_form *form, const struct change_told *told,
	struct buffer *out);

/*
 * Sets MOSAIK_VERSION, MOSAIK_CURSOR, MOSAIK_OP, MOSAIK_KEY (vec: the index) and MOSAIK_PRIORITY, unescaped; leaves out
 * what the change does not have. A key with a NUL goes into MOSAIK_KEY_B64 instead. Appends to *value what the command
 * gets on its stdin.
 */
void change_text_environment(const struct collection_shape *shape, const struct change_told *told, struct buffer *value);
/* The same without MOSAIK_VERSION, MOSAIK_CURSOR and MOSAIK_OP. */
void change_text_entry_environment(const struct collection_shape *shape, const struct change *change, struct buffer *value);

#endif
