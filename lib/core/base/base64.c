/*
 * base64.c - see base64.h.
 */
#include "core/base/base64.h"

#include <nettle/base64.h>

/* Decodes a text without its padding. nettle skips white space, which shows in the size, and checks the unused bits at a "=". */
static bool decode(struct base64_decode_ctx *decoder, struct bytes text, uint8_t *out, size_t *size)
{
	size_t made = BASE64URL_DECODED_MAX(text.size);
	uint8_t none;

	if (text.size % 4 == 1 || !base64_decode_update(decoder, &made, out, text.size, (const char *)text.data) ||
		made != text.size * 3 / 4)
		return false;
	for (size_t i = text.size; i % 4 != 0; i++)
		if (base64_decode_single(decoder, &none, '=') != 0)
			return false;
	*size = made;
	return true;
}

uint8_t *base64_encode(uint8_t *out, struct bytes data)
{
	if (data.size > 0)
		base64_encode_raw((char *)out, data.size, data.data);
	return out + base64_size(data.size);
}

bool base64_decode(struct bytes text, struct buffer *out)
{
	struct base64_decode_ctx decoder;
	size_t start = out->size, size = 0;
	bool is_valid;

	if (text.size % 4 != 0)
		return false;
	for (int padding = 0; padding < 2 && text.size > 0 && text.data[text.size - 1] == '='; padding++)
		text.size--;
	base64_decode_init(&decoder);
	is_valid = decode(&decoder, text, buffer_extend(out, BASE64URL_DECODED_MAX(text.size)), &size);
	out->size = start + size;
	return is_valid;
}

void base64url_encode(struct buffer *out, struct bytes data)
{
	struct base64_encode_ctx encoder;
	size_t start = out->size;
	char *text;

	if (data.size == 0)
		return;
	text = (char *)buffer_extend(out, base64_size(data.size));
	base64url_encode_init(&encoder);
	text += base64_encode_update(&encoder, text, data.size, data.data);
	(void)base64_encode_final(&encoder, text);
	out->size = start + (data.size * 4 + 2) / 3;   /* without the padding */
}

bool base64url_decode(struct bytes text, uint8_t *out, size_t *size)
{
	struct base64_decode_ctx decoder;

	base64url_decode_init(&decoder);
	return decode(&decoder, text, out, size);
}
