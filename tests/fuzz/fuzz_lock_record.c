/*
 * fuzz_lock_record.c - the stored record of a lock server. The input is a record without its checksum.
 */
#include "core/base/check.h"
#include "stores/locks/lock_record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct id checksum = id_hash(bytes_of(data, size));
	struct buffer input = {0}, again = {0};
	struct lock_carryover merged = {0};
	struct lock_record record;

	buffer_append(&input, bytes_of(data, size));
	buffer_append(&input, bytes_of(checksum.byte, ID_SIZE));
	if (lock_record_decode(buffer_bytes(&input), &record) == OK) {
		lock_record_encode(&record, &again);
		ASSERT(bytes_equal(buffer_bytes(&input), buffer_bytes(&again)));
		lock_carryover_merge(&merged, &record.owed);
		lock_carryover_fini(&merged);
		lock_record_fini(&record);
	}
	buffer_fini(&input);
	buffer_fini(&again);
	return 0;
}
