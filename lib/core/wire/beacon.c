/*
 * beacon.c - see beacon.h.
 */
#include "core/wire/beacon.h"

#include <string.h>

#define TAG_SIZE 16

static struct id tag_of(const struct id *network, const uint8_t nonce[BEACON_NONCE_SIZE], uint16_t port, uint64_t slot)
{
	struct id key = id_derive(network, bytes_of_text("beacon"));
	uint8_t payload[BEACON_NONCE_SIZE + 2 + 8];

	memcpy(payload, nonce, BEACON_NONCE_SIZE);
	bytes_put_be16(payload + BEACON_NONCE_SIZE, port);
	bytes_put_be64(payload + BEACON_NONCE_SIZE + 2, slot);
	return id_keyed(&key, bytes_of(payload, sizeof payload));
}

void beacon_make(const struct id *network, const uint8_t nonce[BEACON_NONCE_SIZE], uint16_t port, msec wall,
	char out[BEACON_TEXT_SIZE])
{
	struct id tag = tag_of(network, nonce, port, (uint64_t)(wall / BEACON_SLOT));

	memcpy(out, "m=", 2);
	bytes_put_hex(out + 2, bytes_of(nonce, BEACON_NONCE_SIZE));
	bytes_put_hex(out + 2 + 2 * BEACON_NONCE_SIZE, bytes_of(tag.byte, TAG_SIZE));
	out[BEACON_TEXT_SIZE - 1] = '\0';
}

bool beacon_is_valid(const struct id *network, struct bytes text, uint16_t port, msec wall)
{
	uint8_t nonce[BEACON_NONCE_SIZE];
	char expected[BEACON_TEXT_SIZE];
	bool good = false;

	if (text.size != BEACON_TEXT_SIZE - 1 || !bytes_get_hex(bytes_of(text.data + 2, 2 * sizeof nonce), nonce))
		return false;
	for (msec slots = -1; slots <= 1; slots++) {
		beacon_make(network, nonce, port, wall + slots * BEACON_SLOT, expected);
		good |= memcmp(expected, text.data, text.size) == 0;
	}
	return good;
}
