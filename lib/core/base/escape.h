/*
 * escape.h - writes control characters as text, so that data cannot control a terminal or forge a line of a log.
 *
 * NUL, tab, line feed and carriage return become \0, \t, \n and \r. Every byte of another control character (C0, DEL and C1)
 * becomes \xNN, and so does a byte that is not part of valid UTF-8, because some terminals obey it as a C1 character.
 */
#ifndef BASE_ESCAPE_H
#define BASE_ESCAPE_H

#include "core/base/bytes.h"

#define ESCAPE_GROWTH 4 /* most bytes that one byte becomes */

enum escape_mode {
	ESCAPE_MESSAGE, /* as above; a second pass changes nothing */
	ESCAPE_FIELD, /* also doubles backslashes, so that the text can be decoded */
	ESCAPE_LINES /* keeps tabs and line ends (LF or CR LF) */
};

/* Writes a string of at most size - 1 bytes, which ends with a whole character. Returns how many bytes of `text` it covers. */
size_t escape_into(struct bytes text, enum escape_mode mode, char *out, size_t size);
void escape_append(struct bytes text, enum escape_mode mode, struct buffer *out);

#endif
