/*
 * bencode.c - see bencode.h.
 */
#include "mesh/dht/bencode.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/base/text.h"

#define NUMBER_SIZE 24 /* an int64_t with its delimiters */

/* Parses digits up to and including `end`. Returns the bytes consumed, or 0 if the number is invalid or not canonical. */
static size_t read_digits(struct bytes text, uint8_t end, uint64_t most, uint64_t *out)
{
	struct bytes digits = text_span(&text, TEXT_DIGITS);

	if (text.size == 0 || text.data[0] != end || (digits.size > 1 && digits.data[0] == '0'))
		return 0;
	return text_number(digits, most, out) ? digits.size + 1 : 0;
}

static struct bytes skip_bytes(struct bytes text, size_t size)
{
	return bytes_of(text.data + size, text.size - size);
}

/* Returns the encoded size of the leading string, including its length prefix, or 0 if there is none. */
static size_t parse_string(struct bytes text, struct bytes *out)
{
	uint64_t size;
	size_t head = read_digits(text, ':', text.size, &size);

	if (head == 0 || size > text.size - head)
		return 0;
	*out = bytes_of(text.data + head, (size_t)size);
	return head + (size_t)size;
}

static size_t parse_integer(struct bytes text, int64_t *out)
{
	bool is_negative = text.size > 1 && text.data[1] == '-';
	size_t head = is_negative ? 2 : 1, digits;
	uint64_t value;

	if (text.size <= head || text.data[0] != 'i')
		return 0;
	digits = read_digits(skip_bytes(text, head), 'e', INT64_MAX, &value);
	if (digits == 0 || (is_negative && value == 0))
		return 0;
	*out = is_negative ? -(int64_t)value : (int64_t)value;
	return head + digits;
}

/* Returns the encoded size of the leading value, or 0 if there is none. */
static size_t measure(struct bytes text)
{
	size_t at = 0;
	unsigned depth = 0;

	do {
		struct bytes rest = skip_bytes(text, at), string;
		int64_t integer;
		size_t size = 1;

		if (rest.size == 0)
			return 0;
		if (rest.data[0] == 'l' || rest.data[0] == 'd')
			depth++;
		else if (rest.data[0] == 'e' && depth > 0)
			depth--;
		else
			size = rest.data[0] == 'i' ? parse_integer(rest, &integer) : parse_string(rest, &string);
		if (size == 0 || depth > BENCODE_DEPTH_MAX)
			return 0;
		at += size;
	} while (depth > 0);
	return at;
}

bool bencode_is_whole(struct bytes text)
{
	return text.size > 0 && measure(text) == text.size;
}

bool bencode_integer(struct bytes value, int64_t *out)
{
	int64_t found;

	if (value.size == 0 || parse_integer(value, &found) != value.size)
		return false;
	*out = found;
	return true;
}

bool bencode_string(struct bytes value, struct bytes *out)
{
	struct bytes found;

	if (value.size == 0 || parse_string(value, &found) != value.size)
		return false;
	*out = found;
	return true;
}

bool bencode_find(struct bytes dictionary, const char *key, struct bytes *out)
{
	const struct bytes wanted = bytes_of_text(key);
	struct bytes rest, name;

	if (dictionary.size == 0 || dictionary.data[0] != 'd')
		return false;
	for (rest = skip_bytes(dictionary, 1); rest.size > 0 && rest.data[0] != 'e';) {
		size_t size = parse_string(rest, &name), value;

		if (size == 0)
			return false;
		rest = skip_bytes(rest, size);
		value = rest.size > 0 ? measure(rest) : 0;
		if (value == 0)
			return false;
		if (bytes_equal(name, wanted)) {
			*out = bytes_of(rest.data, value);
			return true;
		}
		rest = skip_bytes(rest, value);
	}
	return false;
}

void bencode_put_raw(struct buffer *out, const char *text)
{
	buffer_append(out, bytes_of_text(text));
}

void bencode_put_integer(struct buffer *out, int64_t value)
{
	char text[NUMBER_SIZE];

	snprintf(text, sizeof text, "i%" PRId64 "e", value);
	bencode_put_raw(out, text);
}

void bencode_put_string(struct buffer *out, struct bytes value)
{
	char head[NUMBER_SIZE];

	snprintf(head, sizeof head, "%zu:", value.size);
	bencode_put_raw(out, head);
	buffer_append(out, value);
}

void bencode_put_text(struct buffer *out, const char *value)
{
	bencode_put_string(out, bytes_of_text(value));
}
