/* fuzz_stream_offset.c - a position in a stream, in a time zone with summer time. */
#include <stdlib.h>

#include "core/base/check.h"
#include "program/options/stream_offset.h"

#define WALL INT64_C(1800000000000)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct given_position start, end;
	struct buffer text = {0};

	setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
	buffer_append(&text, bytes_of(data, size));
	buffer_append(&text, bytes_of("", 1));
	enum position_verdict as_start = stream_offset_read((const char *)text.data, POSITION_START, WALL, &start);
	enum position_verdict as_end = stream_offset_read((const char *)text.data, POSITION_END, WALL, &end);

	if (as_end <= POSITION_AMBIGUOUS) {
		ASSERT(as_start == as_end && start.origin.kind == end.origin.kind);
		ASSERT(as_end == POSITION_VALID ? start.origin.value == end.origin.value
						: start.origin.value >= end.origin.value);
		ASSERT(stream_offset_at(start, WALL + 1000).value <= INT64_MAX);
	}
	buffer_fini(&text);
	return 0;
}
