/*
 * jsontext.c - see jsontext.h.
 */
#include "program/formats/jsontext.h"

#include <string.h>

#include "core/wire/json_scan.h"

#define REPLACEMENT "\xEF\xBF\xBD"   /* U+FFFD in UTF-8 */

static uint8_t *escape_byte(uint8_t *out, uint8_t byte)
{
	static const char short_form[] = {
		['"'] = '"', ['\\'] = '\\', ['\b'] = 'b', ['\f'] = 'f', ['\n'] = 'n', ['\r'] = 'r', ['\t'] = 't'};

	*out++ = '\\';
	if (byte < sizeof short_form && short_form[byte]) {
		*out++ = (uint8_t)short_form[byte];
		return out;
	}
	memcpy(out, "u00", 3);
	bytes_put_hex((char *)out + 3, bytes_of(&byte, 1));
	return out + 5;
}

uint8_t *jsontext_escape(uint8_t *out, struct bytes utf8)
{
	for (size_t i = 0; i < utf8.size; i++) {
		size_t plain = json_plain_size(bytes_of(utf8.data + i, utf8.size - i));

		memcpy(out, utf8.data + i, plain);
		out += plain;
		i += plain;
		if (i < utf8.size)
			out = escape_byte(out, utf8.data[i]);
	}
	return out;
}

void jsontext_quote(struct buffer *out, struct bytes text)
{
	bool is_utf8 = bytes_are_utf8(text);
	size_t before = out->size;
	uint8_t *start = buffer_extend(out, text.size * JSONTEXT_ESCAPED_MAX + 2), *at = start;

	*at++ = '"';
	if (is_utf8)
		at = jsontext_escape(at, text);
	for (size_t i = 0; i < text.size && !is_utf8; i++) {
		if (text.data[i] < 0x80) {
			at = jsontext_escape(at, (struct bytes){text.data + i, 1});
		} else {
			memcpy(at, REPLACEMENT, 3);
			at += 3;
		}
	}
	*at++ = '"';
	out->size = before + (size_t)(at - start);
}
