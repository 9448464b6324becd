/* escape.c - see escape.h. */
#include "core/base/escape.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/text.h"

#define CHARACTER_MAX 4 /* bytes of UTF-8 */

/* Returns the size of the first character if it stays as it is, and otherwise 0. */
static size_t plain_size(struct bytes text, enum escape_mode mode)
{
	const uint8_t first = text.data[0];

	if (first >= ' ' && first <= '~')
		return first == '\\' && mode == ESCAPE_FIELD ? 0 : 1;
	if (mode == ESCAPE_LINES && (first == '\t' || first == '\n' || text_starts_with(text, "\r\n")))
		return 1;
	for (size_t size = 2; size <= CHARACTER_MAX && size <= text.size; size++)
		if (text_is_printable(bytes_of(text.data, size)))
			return size;
	return 0;
}

static size_t escape_byte(uint8_t byte, char out[ESCAPE_GROWTH])
{
	static const char letter[] = {['\0'] = '0', ['\t'] = 't', ['\n'] = 'n', ['\r'] = 'r', ['\\'] = '\\'};
	static const char digit[] = "0123456789abcdef";

	out[0] = '\\';
	if (byte < sizeof letter && letter[byte]) {
		out[1] = letter[byte];
		return 2;
	}
	out[1] = 'x';
	out[2] = digit[byte >> 4];
	out[3] = digit[byte & 0xF];
	return ESCAPE_GROWTH;
}

size_t escape_into(struct bytes text, enum escape_mode mode, char *out, size_t size)
{
	size_t taken = 0, written = 0;

	ASSERT(size > 0);
	while (taken < text.size) {
		const struct bytes rest = bytes_of(text.data + taken, text.size - taken);
		const size_t plain = plain_size(rest, mode);
		char escape[ESCAPE_GROWTH];
		const struct bytes shown =
			plain > 0 ? bytes_of(rest.data, plain) : bytes_of(escape, escape_byte(rest.data[0], escape));

		if (shown.size >= size - written)
			break;
		memcpy(out + written, shown.data, shown.size);
		written += shown.size;
		taken += plain > 0 ? plain : 1;
	}
	out[written] = '\0';
	return taken;
}

void escape_append(struct bytes text, enum escape_mode mode, struct buffer *out)
{
	char part[256];

	while (text.size > 0) {
		size_t taken = escape_into(text, mode, part, sizeof part);

		buffer_append(out, bytes_of_text(part));
		text = bytes_of(text.data + taken, text.size - taken);
	}
}
