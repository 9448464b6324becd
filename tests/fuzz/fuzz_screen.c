/*
 * fuzz_screen.c - what a stranger's packets may hold. The first byte is the size of the header, which comes next.
 *
 * A packet that is dropped changes nothing; one that passes does not pass again. A frame that nobody may send is found behind
 * whatever else is in the packet, unless the last frame goes on to the end.
 */
#include "core/base/check.h"
#include "io/quic/quic_screen.h"

#include <string.h>

#define FRAMES_MAX 1500
#define OPEN_STREAM_MASK 0xfa   /* STREAM frames without a length: 0x08, 0x09, 0x0c, 0x0d */
#define OPEN_STREAM 0x08

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint8_t forbidden = 0x19;
	struct quic_screen screen = {{1, 1, 1}}, before = screen;
	uint8_t frames[FRAMES_MAX + 1];

	if (size == 0 || data[0] >= size || size > FRAMES_MAX)
		return 0;
	struct bytes header = bytes_of(data + 1, data[0]);
	struct bytes payload = bytes_of(data + 1 + data[0], size - 1 - data[0]);
	bool passes = quic_screen_passes(&screen, header, payload);
	if (!passes) {
		ASSERT(memcmp(&screen, &before, sizeof screen) == 0);
		return 0;
	}
	ASSERT(!quic_screen_passes(&screen, header, payload));
	bool may_be_open = false;
	for (size_t i = 0; i < payload.size; i++)
		may_be_open |= (payload.data[i] & OPEN_STREAM_MASK) == OPEN_STREAM;
	if (payload.size > 0)
		memcpy(frames, payload.data, payload.size);
	frames[payload.size] = forbidden;
	ASSERT(may_be_open || !quic_screen_passes(&before, header, bytes_of(frames, payload.size + 1)));
	return 0;
}
