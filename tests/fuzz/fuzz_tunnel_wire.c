/*
 * fuzz_tunnel_wire.c - the byte stream of a tunnel. An accepted frame lies within the input, and its header round-trips.
 */
#include <string.h>

#include "base/check.h"
#include "wire/tunnel_wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	size_t greeting, at = piped_find_greeting(bytes_of(data, size), &greeting), taken;
	struct piped frame;

	if (at > 0)
		ASSERT(at + greeting < size && data[at + greeting] == '\n');
	for (at = 0; (taken = piped_take(bytes_of(data + at, size - at), &frame)) > 0; at += taken) {
		uint8_t head[PIPED_HEAD_SIZE];

		ASSERT(taken <= size - at);
		if (taken < PIPED_HEAD_SIZE)
			continue;
		ASSERT(frame.data.size == taken - PIPED_HEAD_SIZE);
		piped_put_head(&frame, head);
		ASSERT(memcmp(head, data + at, sizeof head) == 0);
	}
	return 0;
}
