/* fuzz_spool_counter.c - reads the input as each counter file of a spool. Accepted numbers survive being written again. */
#include <string.h>

#include "client/publish/spool_counter.h"
#include "core/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	for (enum counter_file file = 0; file < COUNTER_FILES; file++) {
		uint8_t encoded[COUNTER_SIZE_MAX];
		struct spool_counter read = spool_counter_decode(file, bytes_of(data, size));
		struct spool_counter again = spool_counter_decode(file, spool_counter_encode(file, read, encoded));

		ASSERT(read.state != COUNTER_MISSING && again.state == COUNTER_VERIFIED);
		ASSERT(memcmp(read.number, again.number, sizeof read.number) == 0);
		ASSERT(read.state == COUNTER_DAMAGED || (size > 0 && memcmp(data, encoded, size) == 0));
	}
	return 0;
}
