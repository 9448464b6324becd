/* resume_cursor.c - see resume_cursor.h. */
#include "streams/records/resume_cursor.h"

#include <string.h>

#include "core/base/checksum.h"

#define HEX_DIGITS 16
#define OFFSET_DIGITS_MAX 18 /* so that every offset is below 2^63 */

static const char digits[] = "0123456789abcdef";

struct resume_cursor resume_cursor_after(uint64_t offset, uint64_t produced, struct bytes record)
{
	uint8_t summary[CHECKSUM_SIZE + 16];
	struct checksum sum = checksum_of(record);

	memcpy(summary, sum.byte, CHECKSUM_SIZE);
	bytes_put_be64(summary + CHECKSUM_SIZE, offset);
	bytes_put_be64(summary + CHECKSUM_SIZE + 8, produced);
	sum = checksum_of(bytes_of(summary, sizeof summary));
	return (struct resume_cursor){offset + 1, bytes_get_be64(sum.byte)};
}

void resume_cursor_format(struct resume_cursor cursor, char out[RESUME_CURSOR_TEXT_SIZE])
{
	size_t size = 1;

	for (uint64_t rest = cursor.offset; rest >= 10; rest /= 10)
		size++;
	for (size_t i = size; i-- > 0; cursor.offset /= 10)
		out[i] = digits[cursor.offset % 10];
	out[size++] = '@';
	for (size_t i = HEX_DIGITS; i-- > 0; cursor.checksum /= 16)
		out[size + i] = digits[cursor.checksum % 16];
	out[size + HEX_DIGITS] = '\0';
}

static bool read_number(struct bytes text, unsigned base, uint64_t *out)
{
	*out = 0;
	for (size_t i = 0; i < text.size; i++) {
		const char *digit = memchr(digits, text.data[i], base);

		if (digit == NULL)
			return false;
		*out = *out * base + (uint64_t)(digit - digits);
	}
	return true;
}

bool resume_cursor_parse(struct bytes text, struct resume_cursor *out)
{
	if (text.size < HEX_DIGITS + 2 || text.size > OFFSET_DIGITS_MAX + 1 + HEX_DIGITS)
		return false;
	size_t at = text.size - HEX_DIGITS - 1;

	return text.data[0] != '0' && text.data[at] == '@' && read_number(bytes_of(text.data, at), 10, &out->offset) &&
		read_number(bytes_of(text.data + at + 1, HEX_DIGITS), 16, &out->checksum);
}
