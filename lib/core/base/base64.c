/*
 * base64.c - see base64.h.
 */
#include "core/base/base64.h"

#include "core/base/check.h"

#define BAD 64u
#define ALPHANUMERIC "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

static const char standard[] = ALPHANUMERIC "+/", url_safe[] = ALPHANUMERIC "-_";

static uint32_t value_of(const char *alphabet, uint8_t letter)
{
	if (letter >= 'A' && letter <= 'Z')
		return letter - (uint32_t)'A';
	if (letter >= 'a' && letter <= 'z')
		return letter - (uint32_t)'a' + 26;
	if (letter >= '0' && letter <= '9')
		return letter - (uint32_t)'0' + 52;
	if (letter == (uint8_t)alphabet[62])
		return 62;
	return letter == (uint8_t)alphabet[63] ? 63 : BAD;
}

/* Writes no padding. Returns the position after the text. */
static uint8_t *encode(const char *alphabet, struct bytes data, uint8_t *out)
{
	size_t i = 0;

	for (; data.size - i >= 3; i += 3) {
		uint32_t bits = (uint32_t)data.data[i] << 16 | (uint32_t)data.data[i + 1] << 8 | data.data[i + 2];

		*out++ = (uint8_t)alphabet[bits >> 18];
		*out++ = (uint8_t)alphabet[bits >> 12 & 63];
		*out++ = (uint8_t)alphabet[bits >> 6 & 63];
		*out++ = (uint8_t)alphabet[bits & 63];
	}
	if (i < data.size) {
		size_t rest = data.size - i;
		uint32_t bits = (uint32_t)data.data[i] << 16 | (rest == 2 ? (uint32_t)data.data[i + 1] << 8 : 0);

		for (size_t letter = 0; letter <= rest; letter++)
			*out++ = (uint8_t)alphabet[bits >> (18 - 6 * letter) & 63];
	}
	return out;
}

static bool decode(const char *alphabet, struct bytes text, uint8_t *out, size_t *size)
{
	uint32_t bits = 0;
	unsigned held = 0;
	size_t made = 0;

	if (text.size % 4 == 1)
		return false;
	for (size_t i = 0; i < text.size; i++) {
		uint32_t value = value_of(alphabet, text.data[i]);

		if (value == BAD)
			return false;
		bits = (bits << 6 | value) & 0xFFF;
		held += 6;
		if (held >= 8) {
			held -= 8;
			out[made++] = (uint8_t)(bits >> held);
		}
	}
	/* The unused last bits must be zero; otherwise one ticket could be written in several ways. */
	if ((bits & ((1u << held) - 1)) != 0)
		return false;
	ASSERT(made <= BASE64URL_DECODED_MAX(text.size));
	*size = made;
	return true;
}

uint8_t *base64_encode(uint8_t *out, struct bytes data)
{
	uint8_t *end = out + base64_size(data.size);

	for (out = encode(standard, data, out); out < end; out++)
		*out = '=';
	return end;
}

bool base64_decode(struct bytes text, struct buffer *out)
{
	size_t start = out->size, size = 0;
	bool is_valid;

	if (text.size % 4 != 0)
		return false;
	for (int padding = 0; padding < 2 && text.size > 0 && text.data[text.size - 1] == '='; padding++)
		text.size--;
	is_valid = decode(standard, text, buffer_extend(out, BASE64URL_DECODED_MAX(text.size)), &size);
	out->size = start + size;
	return is_valid;
}

void base64url_encode(struct buffer *out, struct bytes data)
{
	encode(url_safe, data, buffer_extend(out, (data.size * 4 + 2) / 3));
}

bool base64url_decode(struct bytes text, uint8_t *out, size_t *size)
{
	return decode(url_safe, text, out, size);
}
