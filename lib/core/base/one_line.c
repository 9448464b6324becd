/*
 * one_line.c - see one_line.h.
 */
#include "core/base/one_line.h"

#include <stdbool.h>
#include <string.h>

#include "core/base/text.h"

bool is_utf16(struct bytes text)
{
	return text.size >= 2 && (memcmp(text.data, "\xFF\xFE", 2) == 0 || memcmp(text.data, "\xFE\xFF", 2) == 0);
}

/* Writes the ASCII behind the mark to the front. Returns its size; 0: it is not ASCII in UTF-16. */
static size_t narrow(uint8_t *text, size_t size)
{
	size_t high, low;

	if (!is_utf16(bytes_of(text, size)) || size % 2 != 0)
		return 0;
	high = text[0] == 0xFF;   /* little endian: in the second byte */
	low = 1 - high;
	for (size_t i = 2; i < size; i += 2)
		if (text[i + high] != 0 || text[i + low] == 0 || text[i + low] > 0x7F)
			return 0;
	for (size_t i = 2; i < size; i += 2)
		text[i / 2 - 1] = text[i + low];
	return size / 2 - 1;
}

struct bytes one_line(uint8_t *text, size_t size)
{
	size_t narrowed = narrow(text, size);
	struct bytes line = bytes_of(text, narrowed > 0 ? narrowed : size);

	if (narrowed == 0)
		text_skip(&line, TEXT_BOM);
	return text_trim(line, TEXT_SPACE);
}
