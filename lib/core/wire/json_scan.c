/*
 * json_scan.c - see json_scan.h.
 */
#include "core/wire/json_scan.h"

#include <endian.h>

#include "core/base/check.h"

#define EACH_BYTE UINT64_C(0x0101010101010101)
#define ESCAPED_SIZE_MAX 4   /* bytes that json_escape writes */

enum { ENDS_WORD = 1, ENDS_RUN_IN_STRING = 2, ENDS_RUN_IN_BRACKETS = 4 };

static const uint8_t byte_roles[256] = {
	[' '] = ENDS_WORD,
	['\t'] = ENDS_WORD,
	['\r'] = ENDS_WORD,
	[','] = ENDS_WORD,
	['\n'] = ENDS_WORD | ENDS_RUN_IN_STRING,
	['\\'] = ENDS_RUN_IN_STRING,
	['"'] = ENDS_RUN_IN_STRING | ENDS_RUN_IN_BRACKETS,
	['['] = ENDS_RUN_IN_BRACKETS,
	['{'] = ENDS_RUN_IN_BRACKETS,
	[']'] = ENDS_RUN_IN_BRACKETS | ENDS_WORD,
	['}'] = ENDS_RUN_IN_BRACKETS | ENDS_WORD,
};

/* The character for each byte that may follow a backslash, except u. */
static const uint8_t short_escapes[256] = {
	['"'] = '"', ['\\'] = '\\', ['/'] = '/', ['b'] = '\b', ['f'] = '\f', ['n'] = '\n', ['r'] = '\r', ['t'] = '\t'};

static bool read_hex4(struct json_scan *scan, uint32_t *out)
{
	uint8_t unit[2];

	if (scan->end - scan->at < 4 || !bytes_get_hex(bytes_of(scan->at, 4), unit))
		return false;
	scan->at += 4;
	*out = bytes_get_be16(unit);
	return true;
}

/* RFC 8259 section 7: a character beyond the basic plane is written as two escapes. One half of such a pair is refused. */
static size_t read_unicode(struct json_scan *scan, uint8_t out[4])
{
	uint32_t code, low;

	if (!read_hex4(scan, &code) || (code >= 0xDC00 && code < 0xE000))
		return 0;
	if (code >= 0xD800 && code < 0xDC00) {
		if (scan->end - scan->at < 2 || scan->at[0] != '\\' || scan->at[1] != 'u')
			return 0;
		scan->at += 2;
		if (!read_hex4(scan, &low) || low < 0xDC00 || low > 0xDFFF)
			return 0;
		code = 0x10000 + ((code - 0xD800) << 10) + (low - 0xDC00);
	}
	return bytes_put_utf8(code, out);
}

size_t json_escape(struct json_scan *scan, uint8_t out[4])
{
	uint8_t first;

	if (scan->at == scan->end)
		return 0;
	first = *scan->at++;
	if (first == 'u')
		return read_unicode(scan, out);
	out[0] = short_escapes[first];
	return out[0] != 0;
}

static bool skip_digits(struct json_scan *scan)
{
	const uint8_t *from = scan->at;

	while (scan->at < scan->end && *scan->at >= '0' && *scan->at <= '9')
		scan->at++;
	return scan->at > from;
}

const char *json_number(struct json_scan *scan)
{
	(void)json_take_here(scan, '-');
	if (!json_take_here(scan, '0') && !skip_digits(scan))
		return "there is no JSON value";
	if (json_take_here(scan, '.') && !skip_digits(scan))
		return "a number has no digits after its decimal point";
	if (!json_take_here(scan, 'e') && !json_take_here(scan, 'E'))
		return NULL;
	if (!json_take_here(scan, '+'))
		(void)json_take_here(scan, '-');
	return skip_digits(scan) ? NULL : "a number has no digits in its exponent";
}

bool json_word(struct json_scan *scan)
{
	static const char *const words[] = {"true", "false", "null"};

	for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
		size_t size = strlen(words[i]);

		if ((size_t)(scan->end - scan->at) >= size && memcmp(scan->at, words[i], size) == 0) {
			scan->at += size;
			return true;
		}
	}
	return false;
}

/* Sets the top bit of the lowest byte that is less than `limit`, which is at most 128, and perhaps of higher bytes. */
static uint64_t mark_below(uint64_t word, uint8_t limit)
{
	return (word - EACH_BYTE * limit) & ~word & EACH_BYTE * 0x80;
}

size_t json_plain_size(struct bytes text)
{
	size_t size = 0;

	for (uint64_t word; text.size - size >= sizeof word; size += sizeof word) {
		memcpy(&word, text.data + size, sizeof word);
		word = le64toh(word);
		/* Flipping bit 1 maps the quote to 0x20, and keeps the control characters below that. */
		uint64_t marks = mark_below(word ^ EACH_BYTE * 2, 0x21) | mark_below(word ^ EACH_BYTE * '\\', 1);

		if (marks != 0)
			return size + (size_t)__builtin_ctzll(marks) / 8;
	}
	while (size < text.size && text.data[size] >= ' ' && text.data[size] != '"' && text.data[size] != '\\')
		size++;
	return size;
}

const char *json_string(struct json_scan *scan, struct buffer *out)
{
	for (;;) {
		size_t plain = json_plain_size(bytes_of(scan->at, (size_t)(scan->end - scan->at))), size;
		uint8_t *to = buffer_extend(out, plain + ESCAPED_SIZE_MAX);

		memcpy(to, scan->at, plain);
		out->size -= ESCAPED_SIZE_MAX;
		scan->at += plain;
		if (scan->at == scan->end)
			return "a string has no closing quote";
		if (json_take_here(scan, '"'))
			return NULL;
		if (!json_take_here(scan, '\\'))
			return "a string has a control character that is not escaped";
		size = json_escape(scan, to + plain);
		if (size == 0)
			return "a string has an invalid escape";
		out->size += size;
	}
}

/* ---- the end of a value ---- */

/* Moves to the next byte with this role. Returns false if there is none. */
static bool find_role(struct json_scan *scan, uint8_t role)
{
	const uint8_t *at = scan->at, *end = scan->end;

	while (at < end && !(byte_roles[*at] & role))
		at++;
	scan->at = at;
	return at < end;
}

/* Begins at the backslash. Loggers write half of a surrogate pair where they cut a text, and it must not hide what follows. */
static enum json_stop skip_escape(struct json_scan *scan)
{
	const uint8_t *escape = scan->at;
	size_t left = (size_t)(scan->end - escape), size = left > 1 && escape[1] == 'u' ? strlen("\\u0000") : 2;

	for (size_t i = 1; i < size; i++) {
		if (i == left)
			return JSON_STOP_MORE;
		if (i == 1 ? size == 2 && !short_escapes[escape[i]]
			   : escape[i] == '\0' || !strchr("0123456789abcdefABCDEF", escape[i])) {
			scan->at++;
			return JSON_STOP_BAD_ESCAPE;
		}
	}
	scan->at += size;
	return JSON_STOP_END;
}

static enum json_stop skip_rest_of_string(struct json_scan *scan)
{
	enum json_stop stop = JSON_STOP_END;

	while (stop == JSON_STOP_END) {
		scan->at += json_plain_size(bytes_of(scan->at, (size_t)(scan->end - scan->at)));
		if (!find_role(scan, ENDS_RUN_IN_STRING))
			return JSON_STOP_MORE;
		if (*scan->at != '\\')
			return *scan->at++ == '"' ? JSON_STOP_END : JSON_STOP_LINE_FEED;
		stop = skip_escape(scan);
	}
	return stop;
}

enum json_stop json_skip(struct json_scan *scan, struct json_skip *skip)
{
	if (skip->place == JSON_BEFORE_VALUE) {
		if (scan->at == scan->end)
			return JSON_STOP_MORE;
		skip->place = *scan->at == '"' || *scan->at == '[' || *scan->at == '{' ? JSON_IN_BRACKETS : JSON_IN_WORD;
	}
	if (skip->place == JSON_IN_WORD)
		return find_role(scan, ENDS_WORD) ? JSON_STOP_END : JSON_STOP_MORE;
	do {
		if (skip->place == JSON_IN_STRING) {
			enum json_stop stop = skip_rest_of_string(scan);

			if (stop != JSON_STOP_END)
				return stop;
			skip->place = JSON_IN_BRACKETS;
			continue;
		}
		if (!find_role(scan, ENDS_RUN_IN_BRACKETS))
			return JSON_STOP_MORE;
		uint8_t byte = *scan->at++;

		if (byte == '"') {
			skip->place = JSON_IN_STRING;
		} else if (byte == '[' || byte == '{') {
			skip->depth++;
		} else {
			ASSERT(skip->depth > 0);
			skip->depth--;
		}
	} while (skip->depth > 0 || skip->place == JSON_IN_STRING);
	return JSON_STOP_END;
}

struct bytes json_take_value(struct json_scan *scan)
{
	const uint8_t *start = scan->at;
	struct json_skip skip = {0};
	enum json_stop stop;

	do
		stop = json_skip(scan, &skip);
	while (stop != JSON_STOP_END && stop != JSON_STOP_MORE);
	if (stop == JSON_STOP_MORE)
		scan->at = scan->end;
	return bytes_of(start, (size_t)(scan->at - start));
}

/* Moves to the next item of an array or object, which begins with `bracket`. */
static bool begin_item(struct bytes rest, uint8_t bracket, struct json_scan *scan)
{
	if (rest.size == 0)
		return false;
	*scan = (struct json_scan){rest.data, rest.data + rest.size};
	if (!json_take(scan, ',') && !json_take_here(scan, bracket))
		return false;
	json_skip_space(scan);
	return true;
}

static bool end_item(struct json_scan *scan, struct bytes *rest, struct bytes *value)
{
	*value = json_take_value(scan);
	*rest = bytes_of(scan->at, (size_t)(scan->end - scan->at));
	return value->size > 0;
}

bool json_next_element(struct bytes *rest, struct bytes *element)
{
	struct json_scan scan;

	return begin_item(*rest, '[', &scan) && end_item(&scan, rest, element);
}

bool json_next_member(struct bytes *rest, struct bytes *name, struct bytes *value)
{
	struct json_scan scan;

	if (!begin_item(*rest, '{', &scan))
		return false;
	struct bytes quoted = json_take_value(&scan);

	if (quoted.size < 2 || quoted.data[0] != '"' || !json_take(&scan, ':'))
		return false;
	*name = bytes_of(quoted.data + 1, quoted.size - 2);
	json_skip_space(&scan);
	return end_item(&scan, rest, value);
}
