/*
 * fields.h - optional fields of a struct, described by a table, so that a later version can add more.
 *
 * Zero and the empty text are the defaults, and are not encoded. A reader skips the fields that it does not know.
 *
 *      in CBOR         {key: value...} as the last item of an array; absent if all fields have their default
 *      in a note       "KEY=NUMBER KEY=NUMBER", in decimal
 */
#ifndef WIRE_FIELDS_H
#define WIRE_FIELDS_H

#include <stddef.h>

#include "core/wire/cbor.h"

#define FIELD_PAIRS_MAX 64 /* in one map */

enum field_form { FIELD_IS_NUMBER, FIELD_IS_BYTES, FIELD_IS_TEXT };

/* The keys of a table ascend from 1, and a key never changes its meaning. FIELDS_END follows the last row. */
struct field_row {
	unsigned key;
	enum field_form type;
	size_t offset, size; /* bytes, of the member */
	uint64_t most; /* of a number */
};

#define FIELD_OF(key, type, owner, member, most) {key, type, offsetof(owner, member), sizeof(((owner *)0)->member), most}
/* An integer or enum of 1, 4 or 8 bytes that is not negative. */
#define FIELD_NUMBER(key, owner, member, most) FIELD_OF(key, FIELD_IS_NUMBER, owner, member, most)
#define FIELD_BYTES(key, owner, member) FIELD_OF(key, FIELD_IS_BYTES, owner, member, 0) /* such as a struct id */
#define FIELD_TEXT(key, owner, member) FIELD_OF(key, FIELD_IS_TEXT, owner, member, 0) /* a char array; printable */
#define FIELDS_END {0}

bool fields_are_set(const struct field_row *table, const void *owner); /* whether fields_put appends an item */
void fields_put(struct buffer *out, const struct field_row *table, const void *owner);
/* left: the items that remain in the array; more than one is an error. Absent fields keep their values. */
void fields_get(struct cbor *in, size_t left, const struct field_row *table, void *owner);

/* These two need a table of numbers. size: bytes, enough for all fields. The parser ignores every word that it cannot use. */
void fields_format(const struct field_row *table, const void *owner, char *out, size_t size);
void fields_parse(struct bytes text, const struct field_row *table, void *owner);

#endif
