/*
 * one_line.c - see one_line.h.
 */
#include "core/base/one_line.h"

#include <stdbool.h>
#include <string.h>

#include "core/base/encoding.h"
#include "core/base/text.h"

bool is_utf16(struct bytes text)
{
	return text.size >= 2 && (memcmp(text.data, "\xFF\xFE", 2) == 0 || memcmp(text.data, "\xFE\xFF", 2) == 0);
}

static bool is_ascii(struct bytes text)
{
	for (size_t i = 0; i < text.size; i++)
		if (text.data[i] > 0x7F)
			return false;
	return true;
}

struct bytes one_line(uint8_t *text, size_t size)
{
	struct bytes line = bytes_of(text, size);
	struct buffer decoded = {0};
	enum error error = is_utf16(line) ? encoding_decode(line, &decoded, NULL) : ERROR_BAD_TEXT;

	/* A binary secret may begin like a mark, so only UTF-16 with one ASCII character in each unit counts as text. */
	if (error == OK && decoded.size > 0 && 2 * decoded.size + 2 == size && is_ascii(buffer_bytes(&decoded))) {
		memcpy(text, decoded.data, decoded.size);
		line.size = decoded.size;
	}
	buffer_fini_secret(&decoded);
	if (error == ERROR_SYSTEM)
		return bytes_of(NULL, 0);
	text_skip(&line, TEXT_BOM);
	return text_trim(line, TEXT_SPACE);
}
