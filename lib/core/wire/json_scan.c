/*
 * json_scan.c - see json_scan.h.
 */
#include "core/wire/json_scan.h"

#include "core/base/bytes.h"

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
