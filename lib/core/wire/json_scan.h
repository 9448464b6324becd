/*
 * json_scan.h - scanning a JSON text forward, once (RFC 8259). Shared by the strict reader of small objects (json.h),
 * the quick search for one field (records/json_field.h) and the values of collections (values/document.h).
 */
#ifndef WIRE_JSON_SCAN_H
#define WIRE_JSON_SCAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct json_scan {             /* borrowed: the bytes still to read */
	const uint8_t *at;
	const uint8_t *end;
};

static inline void json_skip_space(struct json_scan *scan)
{
	while (scan->at < scan->end && memchr(" \t\r\n", *scan->at, 4) != NULL)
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

/* Reads what follows a backslash. Writes the character to `out` as UTF-8 and returns its size, 0 if it is no valid escape. */
size_t json_escape(struct json_scan *scan, uint8_t out[4]);

#endif
