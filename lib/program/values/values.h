/*
 * values.h - typed values (values/type.h) as people and other programs read and write them.
 *
 *      a text         an argument, a line: as type_from_text takes it; json as document_read does
 *      a field        one column of a line of columns: the text, with \\ \t \n \r \0 for what would break the line
 *      a member       "value":17 in a JSON object; bytes that are not UTF-8 as "value_b64":"..."
 *      an entry       {"priority":3,"key":"a","value":true}: one object a line, what dump writes and load reads
 *
 * A value written as a member or an entry reads back as the same value. Infinities, and numbers too large for JSON
 * readers to keep exactly, are written as strings there.
 */
#ifndef CMD_VALUES_H
#define CMD_VALUES_H

#include "stores/collections/collection.h"

/*
 * Appends the stored form. ERROR_BAD_TEXT: the text is not of that type, and *out is unchanged. values_parse is for
 * values: the numbers in a json value stay as they were given. In keys and priorities they get one form, because equal
 * ones must be equal bytes there.
 */
MUST_CHECK enum error values_parse(enum type type, struct bytes text, struct buffer *out);
MUST_CHECK enum error values_parse_part(enum part part, enum type type, struct bytes text, struct buffer *out);
/*
 * Returns the text without the blanks and ends of lines around it, which mean nothing in a number, a bool or JSON: programs
 * that print for people put them there. Texts of the other types stay as they are.
 */
struct bytes values_trimmed(enum type type, struct bytes text);
/* Returns the stored form from which a part is to be printed, so that json numbers look as they were given. May use *room. */
struct bytes values_shown(enum part part, enum type type, struct bytes stored, struct buffer *room);

/* Returns what a part is called in messages and as a member: "priority", "key", "value". */
const char *values_part_name(enum part part);

void values_field(enum type type, struct bytes stored, struct buffer *out);
void values_member(const char *name, enum type type, struct bytes stored, struct buffer *out);

/* Appends the parts that the shape has as one object. The closing brace is left to the caller, who can add members. */
void values_entry_open(const struct collection_shape *shape, const struct bytes part[PARTS], struct buffer *out);

/* ---- reading entries: see values_read.c. A refusal says why: "the value '17x' is not of type u64" ---- */

#define VALUES_PROBLEM_SIZE 400

/*
 * The inverse of values_entry_open: fills part[] with the stored forms of the parts that the shape has. Other members are
 * ignored. ERROR_MALFORMED: not a JSON object, or a part is missing or there twice. ERROR_BAD_TEXT: a part is not of its
 * type.
 */
MUST_CHECK enum error values_read_entry(const struct collection_shape *shape, struct bytes line, struct buffer part[PARTS],
	char problem[VALUES_PROBLEM_SIZE]);
/* The same, and replaces *object, so that the caller can check the other members. */
struct entry_object;   /* values_members.h */
MUST_CHECK enum error values_read_object(const struct collection_shape *shape, struct bytes line, struct buffer part[PARTS],
	struct entry_object *object, char problem[VALUES_PROBLEM_SIZE]);
/* Reads a JSON value that stands for one part alone: a string says what a text would say. */
MUST_CHECK enum error values_read_alone(const struct collection_shape *shape, enum part which, struct bytes json,
	struct buffer *out, char problem[VALUES_PROBLEM_SIZE]);

enum values_quotes {
	VALUES_QUOTES_STAY,      /* quotes are part of a field, and escapes mean what values_field writes */
	VALUES_QUOTES_GO         /* a spreadsheet wrote the line: "Hello, ""World""" says Hello, "World" */
};

/*
 * The same for a line of columns as the verbs print it: fields separated by TABs, in the order of the parts. Empty columns
 * behind them do not count. ERROR_MALFORMED: the wrong number of fields, or an invalid escape. If the shape has only one
 * part, the whole line is that part, unescaped.
 */
MUST_CHECK enum error values_read_columns(const struct collection_shape *shape, enum values_quotes quotes, struct bytes line,
	struct buffer part[PARTS], char problem[VALUES_PROBLEM_SIZE]);

/* Says why a text is not of a type: "the key '17x' is not of type u64". what: "the key ", or "". */
void values_explain(const char *what, enum type type, struct bytes text, char problem[VALUES_PROBLEM_SIZE]);
/* Writes the beginning of a text as a person can read it: control characters as \r or \x1b, and ... for the rest. */
#define VALUES_SHOWN_SIZE 120
void values_quote(struct bytes text, char shown[VALUES_SHOWN_SIZE]);

/*
 * Appends the name under which a peer lists a store, for people and for programs that need its types: "map users
 * str:u64", or with a capacity "pqueue jobs u64:str:bytes 1000".
 */
void values_listed(const struct collection_shape *shape, struct bytes name, struct buffer *out);
/* name: borrowed from text. ERROR_BAD_TEXT: not such a name; another program may have listed it. */
MUST_CHECK enum error values_read_listed(struct bytes text, struct collection_shape *shape, struct bytes *name);

/* Says how large an entry may be: "an entry has at most 1048512 bytes, key and value together". */
#define VALUES_LIMIT_SIZE 96
void values_limit(enum collection_kind kind, char text[VALUES_LIMIT_SIZE]);

#endif
