/*
 * base64.h - base64 with padding (RFC 4648 section 4), and base64url without (section 5), as used by JOSE (RFC 7515 section 2).
 *
 * Every byte string has exactly one encoding in each: the decoders refuse wrong padding, white space, the other alphabet
 * and unused bits that are set.
 */
#ifndef BASE_BASE64_H
#define BASE_BASE64_H

#include "core/base/bytes.h"

#define BASE64URL_DECODED_MAX(size) ((size) / 4 * 3 + 2)

static inline size_t base64_size(size_t size)
{
	return (size + 2) / 3 * 4;
}

/* Writes base64_size(data.size) bytes, and returns the position after them. */
uint8_t *base64_encode(uint8_t *out, struct bytes data);
/* Appends the decoded bytes. Returns false if the text is not base64. */
bool base64_decode(struct bytes text, struct buffer *out);

void base64url_encode(struct buffer *out, struct bytes data);   /* appends */
/*
 * Decodes into out, which has room for BASE64URL_DECODED_MAX(text.size) bytes, and sets *size to the bytes written.
 * Returns false if text is not valid base64url; out may then hold a part of it.
 */
bool base64url_decode(struct bytes text, uint8_t *out, size_t *size);

#endif
