/*
 * fuzz_tunnel_wire.c - the byte stream of a tunnel. An accepted frame lies within the input, and its header round-trips.
 */
#include <string.h>

#include "core/base/check.h"
#include "core/wire/tunnel_wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	size_t greeting, at = tunnel_wire_find_greeting(bytes_of(data, size), &greeting), taken;
	struct tunnel_frame frame;

	if (at > 0)
		ASSERT(at + greeting < size && data[at + greeting] == '\n');
	for (at = 0; (taken = tunnel_wire_decode(bytes_of(data + at, size - at), &frame)) > 0; at += taken) {
		uint8_t head[TUNNEL_HEAD_SIZE];

		ASSERT(taken <= size - at);
		if (taken < TUNNEL_HEAD_SIZE)
			continue;
		ASSERT(frame.data.size == taken - TUNNEL_HEAD_SIZE);
		tunnel_wire_put_head(&frame, head);
		ASSERT(memcmp(head, data + at, sizeof head) == 0);
	}
	return 0;
}
