/*
 * fuzz_known_stores.c - a file of known stores is refused as a whole, or survives a round trip.
 */
#include "core/base/check.h"
#include "node/known_stores.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct known_stores known = {0}, again = {0};
	struct buffer stored = {0};
	struct id network;

	ASSERT(id_from_text("sample", &network) == OK);
	ASSERT(known_stores_decode(bytes_of(data, size), &network, &known) == OK || known.stores.count == 0);
	known_stores_encode(&known, &network, KNOWN_STORES_FORMATS, &stored);
	ASSERT(stored.size <= KNOWN_STORES_SIZE_MAX);
	ASSERT(known_stores_decode(buffer_bytes(&stored), &network, &again) == OK && again.stores.count == known.stores.count);
	known_stores_fini(&known);
	known_stores_fini(&again);
	buffer_fini(&stored);
	return 0;
}
