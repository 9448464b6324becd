/*
 * fuzz_offsets.c - a journal's offsets file, unchanged and with a corrected checksum. The corpus has the stream id 0.
 */
#include <string.h>

#include "core/base/check.h"
#include "disk/journal/journal_offsets.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A file of format 2 is encoded again to the same bytes. */
static void check(struct bytes file)
{
	const struct id stream = {{0}};
	struct journal_offsets offsets = {.runs = 0};
	struct buffer again = {0};

	if (journal_offsets_decode(file, &stream, &offsets) != 0) {
		ASSERT(offsets.runs == 0 && offsets.offsets.size == 0 && queue_is_empty(&offsets.segments));
		return;
	}
	journal_offsets_encode(&offsets, &stream, &again);
	ASSERT(queue_is_empty(&offsets.segments) || bytes_equal(file, buffer_bytes(&again)));
	buffer_fini(&again);
	journal_offsets_fini(&offsets);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buffer file = {0};
	struct checksum sum;

	check(bytes_of(data, size));
	if (size <= CHECKSUM_SIZE)
		return 0;
	buffer_append(&file, bytes_of(data, size - CHECKSUM_SIZE));
	sum = checksum_of(buffer_bytes(&file));
	buffer_append(&file, bytes_of(sum.byte, CHECKSUM_SIZE));
	check(buffer_bytes(&file));
	buffer_fini(&file);
	return 0;
}
