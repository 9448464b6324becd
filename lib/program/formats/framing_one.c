/*
 * framing_one.c - one record by itself, as its framing writes it.
 */
#include "program/formats/framing_internal.h"

#include <string.h>

static void put_byte(struct buffer *out, uint8_t byte)
{
	*buffer_extend(out, 1) = byte;
}

enum error record_frame(
	enum framing framing, struct bytes record, const struct record_origin *origin, struct buffer *out)
{
	switch (framing) {
	case FRAMING_LINES:
		buffer_append(out, record);
		put_byte(out, '\n');
		break;
	case FRAMING_NULL:
		if (record.size > 0 && memchr(record.data, '\0', record.size))
			return ERROR_BAD_TEXT;
		buffer_append(out, record);
		put_byte(out, '\0');
		break;
	case FRAMING_U32:
		if (record.size > UINT32_MAX)
			return ERROR_BAD_TEXT;
		bytes_put_be32(buffer_extend(out, 4), (uint32_t)record.size);
		buffer_append(out, record);
		break;
	case FRAMING_RAW:
	case FRAMING_WHOLE:
		buffer_append(out, record);
		break;
	case FRAMING_JSON:
		framing_put_json(out, record, origin);
		break;
	case FRAMING_CBOR:
		framing_put_head(buffer_extend(out, framing_head_size(record.size)), record.size);
		buffer_append(out, record);
	}
	return OK;
}

size_t record_framed_size(enum framing framing, struct bytes record, const struct record_origin *origin)
{
	struct buffer line = {0};
	size_t size = record.size;

	switch (framing) {
	case FRAMING_LINES:
	case FRAMING_NULL:
		return size + 1;
	case FRAMING_U32:
		return size + 4;
	case FRAMING_CBOR:
		return size + framing_head_size(size);
	case FRAMING_JSON:
		framing_put_json(&line, record, origin);
		size = line.size;
		buffer_fini(&line);
		break;
	case FRAMING_RAW:
	case FRAMING_WHOLE:
		break;
	}
	return size;
}
