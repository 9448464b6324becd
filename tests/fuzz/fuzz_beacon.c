/*
 * fuzz_beacon.c - beacon texts from the LAN. The first two bytes are the port. An accepted text has the size of a valid one.
 */
#include <string.h>

#include "core/base/check.h"
#include "core/wire/beacon.h"

#define WALL 1700000000000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint8_t nonce[BEACON_NONCE_SIZE] = {7};
	struct id network = id_hash(bytes_of_text("fuzz"));
	char own[BEACON_TEXT_SIZE];
	uint16_t port;

	if (size < 2)
		return 0;
	port = (uint16_t)(data[0] << 8 | data[1]);
	beacon_make(&network, nonce, port, WALL, own);
	if (beacon_is_valid(&network, bytes_of(data + 2, size - 2), port, WALL))
		ASSERT(size - 2 == BEACON_TEXT_SIZE - 1);
	ASSERT(beacon_is_valid(&network, bytes_of_text(own), port, WALL));
	return 0;
}
