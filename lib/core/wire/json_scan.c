/*
 * json_scan.c - see json_scan.h.
 */
#include "core/wire/json_scan.h"

#include "core/base/check.h"

#define EACH_BYTE UINT64_C(0x0101010101010101)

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
	static const char letters[] = "\"\\/bfnrt", meant[] = "\"\\/\b\f\n\r\t";
	const char *letter;
	uint8_t first;

	if (scan->at == scan->end)
		return 0;
	first = *scan->at++;
	if (first == 'u')
		return read_unicode(scan, out);
	letter = first != '\0' ? strchr(letters, first) : NULL;
	if (letter == NULL)
		return 0;
	out[0] = (uint8_t)meant[letter - letters];
	return 1;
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

/* Whether any of the 8 bytes is less than `limit`, which is at most 128. */
static bool has_byte_below(uint64_t word, uint8_t limit)
{
	return ((word - EACH_BYTE * limit) & ~word & EACH_BYTE * 0x80) != 0;
}

size_t json_plain_size(struct bytes text)
{
	size_t size = 0;

	for (uint64_t word; text.size - size >= sizeof word; size += sizeof word) {
		memcpy(&word, text.data + size, sizeof word);
		if (has_byte_below(word, ' ') || has_byte_below(word ^ EACH_BYTE * '"', 1) ||
			has_byte_below(word ^ EACH_BYTE * '\\', 1))
			break;
	}
	while (size < text.size && text.data[size] >= ' ' && text.data[size] != '"' && text.data[size] != '\\')
		size++;
	return size;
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
		if (escape[i] == '\0' || !strchr(i == 1 ? "\"\\/bfnrtu" : "0123456789abcdefABCDEF", escape[i])) {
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
