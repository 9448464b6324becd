/*
 * json_scan.h - scans a JSON text forward, once (RFC 8259). Every reader of JSON uses it to find the end of a value. Those that
 * also check the grammar are json.h, for tickets and keys, and values/document.h, for the values of collections.
 */
#ifndef WIRE_JSON_SCAN_H
#define WIRE_JSON_SCAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "core/base/bytes.h"

struct json_scan {             /* borrowed: the bytes still to read */
	const uint8_t *at;
	const uint8_t *end;
};

static inline void json_skip_space(struct json_scan *scan)
{
	while (scan->at < scan->end && *scan->at <= ' ' &&
		(*scan->at == ' ' || *scan->at == '\t' || *scan->at == '\r' || *scan->at == '\n'))
		scan->at++;
}

/* Skips `byte`. Returns false if another one is there. */
static inline bool json_take_here(struct json_scan *scan, uint8_t byte)
{
	bool is_here = scan->at < scan->end && *scan->at == byte;

	scan->at += is_here;
	return is_here;
}

/* The same behind white space. */
static inline bool json_take(struct json_scan *scan, uint8_t byte)
{
	json_skip_space(scan);
	return json_take_here(scan, byte);
}

/* Skips a number. Returns NULL, or what is wrong with it; the scan is then where that is. */
const char *json_number(struct json_scan *scan);
/* Skips true, false or null. Returns false if none of them is there. */
bool json_word(struct json_scan *scan);

/* Returns the size of the prefix that a string contains unescaped: no quote, backslash or control character. */
size_t json_plain_size(struct bytes text);

/* Reads what follows a backslash. Writes the character to `out` as UTF-8 and returns its size, 0 if it is no valid escape. */
size_t json_escape(struct json_scan *scan, uint8_t out[4]);
/* Appends the content of a string, from after its first quote to after its last. Returns as json_number does. */
const char *json_string(struct json_scan *scan, struct buffer *out);

/* ---- the end of a value: these count brackets outside strings, at any depth, and do not check the grammar ---- */

/* Zero-initialised for each value. */
struct json_skip {
	enum { JSON_BEFORE_VALUE, JSON_IN_WORD, JSON_IN_STRING, JSON_IN_BRACKETS } place;
	size_t depth;
};

enum json_stop {
	JSON_STOP_END,             /* the scan is behind the value; it has not moved if a delimiter stands in its place */
	JSON_STOP_MORE,            /* the text has ended, or the scan is at an incomplete escape */
	JSON_STOP_LINE_FEED,       /* the scan is behind one, in a string */
	JSON_STOP_BAD_ESCAPE       /* the scan is behind its backslash. Half of a surrogate pair is not bad here */
};

/* Skips the value at whose first byte the scan begins. After any stop but the end, another call continues. */
enum json_stop json_skip(struct json_scan *scan, struct json_skip *skip);
/* Skips and returns a value, or the rest of the text if the value has no end. Empty: there is none. */
struct bytes json_take_value(struct json_scan *scan);

/* These take the next item off *rest, which is a whole array or object at first. They return false after the last, or if it is none. */
bool json_next_element(struct bytes *rest, struct bytes *element);
bool json_next_member(struct bytes *rest, struct bytes *name, struct bytes *value);   /* *name: with escapes, without quotes */

#endif
