/*
 * one_line.c - see one_line.h.
 */
#include "core/base/one_line.h"

#include <stdbool.h>
#include <string.h>

#define SPACE " \t\r\n"

static bool is_space(uint8_t byte)
{
	return byte != '\0' && strchr(SPACE, byte) != NULL;
}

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

	if (narrowed > 0)
		size = narrowed;
	else if (size >= 3 && memcmp(text, "\xEF\xBB\xBF", 3) == 0)
		text += 3, size -= 3;
	for (; size > 0 && is_space(*text); size--)
		text++;
	while (size > 0 && is_space(text[size - 1]))
		size--;
	return bytes_of(text, size);
}
