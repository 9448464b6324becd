/*
 * jsontext.h - the parts of JSON text (RFC 8259) that must be fast or exact: strings.
 */
#ifndef CMD_JSONTEXT_H
#define CMD_JSONTEXT_H

#include "core/base/bytes.h"

#define JSONTEXT_ESCAPED_MAX 6   /* most bytes that one byte can become */

/* Escapes UTF-8 text for use inside a JSON string. Writes up to 6 * size bytes; returns the position after them. */
uint8_t *jsontext_escape(uint8_t *out, struct bytes utf8);
/* Appends a whole JSON string, with quotes. Bytes that are not UTF-8 become U+FFFD, so this is for names, not for data. */
void jsontext_quote(struct buffer *out, struct bytes text);

#endif
