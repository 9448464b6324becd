/*
 * json_field.h - does a JSON record say that a field has a value? This works without a tree, an allocation or recursion: it
 * runs once for each record at a producer, on records that anybody may have written.
 */
#ifndef STREAMS_JSON_FIELD_H
#define STREAMS_JSON_FIELD_H

#include "core/base/bytes.h"
#include "core/wire/json_scan.h"

/*
 * record: RFC 8259 text whose outermost value is an object. path: names of members, outermost first, joined by dots; a
 * member of the outermost object that has the whole path for its name counts first. True if the member is there and is
 * the string `value` (with escapes in the record resolved), or is true, false, null or a number that equals
 * `value`. Of several members with one name, the first counts. What follows the member is not looked at. If anything
 * on the way to it cannot be read, the result is false. An array counts if one of its elements is such a string or literal.
 */
bool json_field_equals(struct bytes record, struct bytes path, struct bytes value);

/* The 64-bit FNV-1a hash of that value. A missing or unreadable member, an object and an array count as the empty string. */
uint64_t json_field_hash(struct bytes record, struct bytes path);
/* Replaces the content of `out` with the text that json_field_hash hashes. */
void json_field_decode(struct bytes record, struct bytes path, struct buffer *out);

/* Finds that value as it is written, without the quotes of a string. false: the member is missing or unreadable. */
bool json_field_text(struct bytes record, struct bytes path, struct bytes *out);

enum json_scalar { JSON_SCALAR_NONE, JSON_SCALAR_STRING, JSON_SCALAR_LITERAL };

/* The strings and literals that a condition tests: the member itself, or its elements if it is an array. */
struct json_field_values {
	struct json_scan rest;
	enum { JSON_FIELD_IS_OVER, JSON_FIELD_IS_SINGLE, JSON_FIELD_IS_ARRAY } state;
};

struct json_field_values json_field_values(struct bytes record, struct bytes path); /* borrows the record */
/*
 * Takes the next value, and skips objects and nested arrays. JSON_SCALAR_NONE: no readable one is left. Resolves escapes; half
 * a surrogate pair becomes U+FFFD. *out may point into `scratch`, whose content is replaced.
 */
enum json_scalar json_field_next(struct json_field_values *values, struct buffer *scratch, struct bytes *out);
bool json_field_is_comparable(struct bytes record, struct bytes path); /* it has such a value, or is an empty array */

/* Whether the record is one object whose strings and brackets are all closed. The rest of the syntax is not checked. */
bool json_field_is_whole_object(struct bytes record);

#endif
