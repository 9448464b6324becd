/* fuzz_clock.c - reads the input, with a valid checksum, as the file `clock` of a journal, and uses the result. */
#include "core/base/check.h"
#include "core/base/checksum.h"
#include "disk/journal/journal_clock.h"

#define WALL 1700000000000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct dated_records records = {0, 100, 2 * WALL};
	struct checksum sum = checksum_of(bytes_of(data, size));
	struct journal_clock clock, again;
	struct buffer file = {0};

	(void)journal_clock_decode(bytes_of(data, size), &clock);
	buffer_append(&file, bytes_of(data, size));
	buffer_append(&file, bytes_of(sum.byte, CHECKSUM_SIZE));
	if (journal_clock_decode(buffer_bytes(&file), &clock)) {
		buffer_clear(&file);
		journal_clock_encode(&clock, &file);
		ASSERT(journal_clock_decode(buffer_bytes(&file), &again) && again.time.sightings == clock.time.sightings);
		(void)retention_clock_observe(&clock.time, 1000, WALL, 60000);
		retention_clock_note(&clock.time, records);
		ASSERT(!retention_clock_is_older(&clock.time, records, retention_clock_expiry(&clock.time, MSEC_NEVER)));
	}
	buffer_fini(&file);
	return 0;
}
