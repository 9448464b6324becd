/*
 * text.h - scans and escapes text that has a size and no final NUL.
 *
 * Results point into the input. A `set` is a string of single bytes; NUL is in no set.
 */
#ifndef BASE_TEXT_H
#define BASE_TEXT_H

#include "core/base/bytes.h"

#define TEXT_BOM "\xEF\xBB\xBF"
#define TEXT_DIGITS "0123456789"
#define TEXT_SPACE " \t\r\n"

bool text_is(struct bytes text, const char *word);
bool text_has(struct bytes text, char byte);
bool text_is_printable(struct bytes text); /* UTF-8 without control characters, so it is safe to print on a terminal */
bool text_starts_with(struct bytes text, const char *prefix);
bool text_ends_with(struct bytes text, const char *suffix);
struct bytes text_trim(struct bytes text, const char *set); /* at both ends */

/* These remove from the front of *rest. */
bool text_skip(struct bytes *rest, const char *prefix);      /* false: it is not there */
struct bytes text_span(struct bytes *rest, const char *set); /* returns the leading bytes that are in the set */
struct bytes text_take(struct bytes *rest, const char *set); /* returns a field, and also removes one separator after it */

/* Returns false, and leaves *out unchanged, unless the text has only decimal digits, at least one, and is at most `most`. */
bool text_number(struct bytes text, uint64_t most, uint64_t *out);
/* Appends the text with \\ \t \n \r \0 decoded. Returns false for any other escape; *out may then have grown. */
bool text_unescape(struct bytes text, struct buffer *out);

/*
 * Escapes keep data from controlling a terminal, and from forging a line of a log. NUL, tab, line feed and carriage return
 * become \0, \t, \n and \r. Every byte of another control character (C0, DEL and C1) becomes \xNN. So does a byte that is
 * not part of valid UTF-8, because some terminals obey it as a C1 character.
 */
#define ESCAPE_GROWTH 4 /* most bytes that one byte becomes */

enum text_escape_mode {
	ESCAPE_MESSAGE, /* as above; a second pass changes nothing */
	ESCAPE_FIELD, /* also doubles backslashes, so that the text can be decoded */
	ESCAPE_LINES /* keeps tabs and line ends (LF or CR LF) */
};

/* Writes a string of at most size - 1 bytes, which ends with a whole character. Returns how many bytes of `text` it covers. */
size_t text_escape_into(struct bytes text, enum text_escape_mode mode, char *out, size_t size);
void text_escape_append(struct bytes text, enum text_escape_mode mode, struct buffer *out);

#endif
