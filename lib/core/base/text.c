/* text.c - see text.h. */
#include "core/base/text.h"

#include <string.h>

#include "core/base/check.h"

#define CHARACTER_MAX 4 /* bytes of UTF-8 */

static bool is_in(const char *set, uint8_t byte)
{
	return byte != '\0' && strchr(set, byte);
}

static struct bytes take_front(struct bytes *rest, size_t size)
{
	struct bytes front = {rest->data, size};

	if (size > 0)
		*rest = bytes_of(rest->data + size, rest->size - size);
	return front;
}

bool text_is(struct bytes text, const char *word)
{
	return bytes_equal(text, bytes_of_text(word));
}

bool text_has(struct bytes text, char byte)
{
	return text.size > 0 && memchr(text.data, byte, text.size);
}

bool text_is_printable(struct bytes text)
{
	if (!bytes_are_utf8(text))
		return false;
	for (size_t i = 0; i < text.size; i++) /* C2 80 to C2 9F are the C1 controls */
		if (text.data[i] < 0x20 || text.data[i] == 0x7F || (text.data[i] == 0xC2 && text.data[i + 1] < 0xA0))
			return false;
	return true;
}

bool text_starts_with(struct bytes text, const char *prefix)
{
	return text.size >= strlen(prefix) && text_is(bytes_of(text.data, strlen(prefix)), prefix);
}

bool text_ends_with(struct bytes text, const char *suffix)
{
	if (text.size > strlen(suffix))
		take_front(&text, text.size - strlen(suffix));
	return text_is(text, suffix);
}

struct bytes text_trim(struct bytes text, const char *set)
{
	text_span(&text, set);
	while (text.size > 0 && is_in(set, text.data[text.size - 1]))
		text.size--;
	return text;
}

bool text_skip(struct bytes *rest, const char *prefix)
{
	if (!text_starts_with(*rest, prefix))
		return false;
	take_front(rest, strlen(prefix));
	return true;
}

struct bytes text_span(struct bytes *rest, const char *set)
{
	size_t size = 0;

	while (size < rest->size && is_in(set, rest->data[size]))
		size++;
	return take_front(rest, size);
}

struct bytes text_take(struct bytes *rest, const char *set)
{
	size_t size = 0;

	if (rest->size > 0 && strlen(set) == 1) { /* much faster for long fields */
		const uint8_t *found = memchr(rest->data, set[0], rest->size);

		size = found ? (size_t)(found - rest->data) : rest->size;
	}
	while (size < rest->size && !is_in(set, rest->data[size]))
		size++;
	return bytes_of(take_front(rest, size + (size < rest->size)).data, size);
}

bool text_number(struct bytes text, uint64_t most, uint64_t *out)
{
	uint64_t value = 0;

	if (text.size == 0)
		return false;
	for (size_t i = 0; i < text.size; i++) {
		uint64_t digit = (uint64_t)text.data[i] - '0';

		if (digit > 9 || digit > most || value > (most - digit) / 10)
			return false;
		value = value * 10 + digit;
	}
	*out = value;
	return true;
}

bool text_unescape(struct bytes text, struct buffer *out)
{
	static const char letter[] = "\\tnr0", meant[] = "\\\t\n\r"; /* the final NUL of `meant` belongs to \0 */

	for (size_t i = 0; i < text.size; i++) {
		if (text.data[i] != '\\')
			*buffer_extend(out, 1) = text.data[i];
		else if (i + 1 < text.size && is_in(letter, text.data[i + 1]))
			*buffer_extend(out, 1) = (uint8_t)meant[strchr(letter, text.data[++i]) - letter];
		else
			return false;
	}
	return true;
}

/* Returns the size of the first character if it stays as it is, and otherwise 0. */
static size_t plain_size(struct bytes text, enum text_escape_mode mode)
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

size_t text_escape_into(struct bytes text, enum text_escape_mode mode, char *out, size_t size)
{
	size_t taken = 0, written = 0;

	ASSERT(size > 0);
	while (taken < text.size) {
		const struct bytes rest = bytes_of(text.data + taken, text.size - taken);
		const size_t plain = plain_size(rest, mode);
		char escape[ESCAPE_GROWTH];
		const struct bytes shown = plain > 0 ? bytes_of(rest.data, plain)
						     : bytes_of(escape, escape_byte(rest.data[0], escape));

		if (shown.size >= size - written)
			break;
		memcpy(out + written, shown.data, shown.size);
		written += shown.size;
		taken += plain > 0 ? plain : 1;
	}
	out[written] = '\0';
	return taken;
}

void text_escape_append(struct bytes text, enum text_escape_mode mode, struct buffer *out)
{
	char part[256];

	while (text.size > 0) {
		size_t taken = text_escape_into(text, mode, part, sizeof part);

		buffer_append(out, bytes_of_text(part));
		text = bytes_of(text.data + taken, text.size - taken);
	}
}
