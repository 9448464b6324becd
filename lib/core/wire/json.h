/*
 * json.h - a strict reader for one small JSON object from a stranger (RFC 8259), which builds no tree.
 *
 * The text must be UTF-8. Names must be unique, numbers and literals must follow the grammar, and nothing may follow
 * the object. Depth and number of members are bounded.
 */
#ifndef WIRE_JSON_H
#define WIRE_JSON_H

#include "core/base/bytes.h"

#define JSON_MEMBERS_MAX 1280
#define JSON_DEPTH_MAX 4096        /* of nested values */

enum json_kind { JSON_STRING, JSON_NUMBER, JSON_LITERAL, JSON_ARRAY, JSON_OBJECT };

struct json_value {
	enum json_kind kind;
	struct bytes text;         /* STRING: decoded; else as written, brackets included */
};

struct json_object {
	struct json_member {
		struct bytes name;     /* decoded */
		struct json_value value;
	} member[JSON_MEMBERS_MAX];   /* sorted by name */
	size_t count;
};

/*
 * Reads the object in `text`, which must stay valid as long as *out is used, and is modified: its outermost strings are
 * decoded in place. Returns false if there is no such object; *out is then undefined. Names in nested objects may
 * repeat, because nobody reads them.
 */
bool json_read(uint8_t *text, size_t size, struct json_object *out);

const struct json_value *json_find(const struct json_object *object, const char *name);   /* NULL: absent */
bool json_is_text(const struct json_value *value, struct bytes text);                     /* it is exactly this string */
/* True if the value is an array that contains the string `text`; other items do not matter. */
bool json_array_has(const struct json_value *value, struct bytes text);

#endif
