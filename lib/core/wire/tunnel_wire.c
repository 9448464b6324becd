/*
 * tunnel_wire.c - see tunnel_wire.h.
 */
#include "core/wire/tunnel_wire.h"

#include "core/base/address_wire.h"
#include "core/base/check.h"
#include "core/base/text.h"

#include <string.h>

#define LENGTH_SIZE 2
#define REST_MIN (TUNNEL_HEAD_SIZE - LENGTH_SIZE)

void tunnel_wire_put_head(const struct tunnel_frame *frame, uint8_t out[TUNNEL_HEAD_SIZE])
{
	ASSERT(frame->data.size <= TUNNEL_FRAME_MAX - TUNNEL_HEAD_SIZE);
	bytes_put_be16(out, (uint16_t)(REST_MIN + frame->data.size));
	out[2] = frame->kind;
	address_wire_put(out + 3, &frame->address);
}

size_t tunnel_wire_decode(struct bytes in, struct tunnel_frame *out)
{
	if (in.size < LENGTH_SIZE || in.size < LENGTH_SIZE + (size_t)bytes_get_be16(in.data))
		return 0;
	size_t size = LENGTH_SIZE + (size_t)bytes_get_be16(in.data);
	*out = (struct tunnel_frame){.kind = UINT8_MAX};
	if (size < TUNNEL_HEAD_SIZE)
		return size;
	out->kind = in.data[2];
	out->address = address_wire_get(in.data + 3);
	out->data = bytes_of(in.data + TUNNEL_HEAD_SIZE, size - TUNNEL_HEAD_SIZE);
	return size;
}

size_t tunnel_wire_find_greeting(struct bytes in, size_t *size)
{
	const uint8_t *at = memmem(in.data, in.size, TUNNEL_GREETING, strlen(TUNNEL_GREETING));
	struct bytes rest = bytes_of(at, at ? in.size - (size_t)(at - in.data) : 0);

	if (!text_skip(&rest, TUNNEL_GREETING) || !text_has(rest, '\n'))
		return 0;
	*size = text_take(&rest, "\n").size;
	return (size_t)(at - in.data) + strlen(TUNNEL_GREETING);
}
