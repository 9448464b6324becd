/*
 * beacon.c - see beacon.h.
 */
#include "wire/beacon.h"

#include <string.h>

#define TAG_SIZE 16

static void put_hex(const uint8_t *from, size_t size, char *out)
{
	static const char digit[] = "0123456789abcdef";

	for (size_t i = 0; i < size; i++) {
		out[2 * i] = digit[from[i] >> 4];
		out[2 * i + 1] = digit[from[i] & 15];
	}
}

static bool get_digit(uint8_t digit, uint8_t *value)
{
	if (digit >= '0' && digit <= '9')
		*value = (uint8_t)(digit - '0');
	else if (digit >= 'a' && digit <= 'f')
		*value = (uint8_t)(digit - 'a' + 10);
	else
		return false;
	return true;
}

static bool get_hex(const uint8_t *from, size_t size, uint8_t *out)
{
	uint8_t high = 0, low = 0;

	for (size_t i = 0; i < size; i++) {
		if (!get_digit(from[2 * i], &high) || !get_digit(from[2 * i + 1], &low))
			return false;
		out[i] = (uint8_t)(high << 4 | low);
	}
	return true;
}

static struct id tag_of(const struct id *network, const uint8_t nonce[BEACON_NONCE_SIZE], uint16_t port, uint64_t slot)
{
	struct id key = id_derive(network, bytes_of_text("beacon"));
	uint8_t payload[BEACON_NONCE_SIZE + 2 + 8];

	memcpy(payload, nonce, BEACON_NONCE_SIZE);
	payload[BEACON_NONCE_SIZE] = (uint8_t)(port >> 8);
	payload[BEACON_NONCE_SIZE + 1] = (uint8_t)port;
	bytes_put_be64(payload + BEACON_NONCE_SIZE + 2, slot);
	return id_keyed(&key, bytes_of(payload, sizeof payload));
}

void beacon_make(const struct id *network, const uint8_t nonce[BEACON_NONCE_SIZE], uint16_t port, msec wall,
	char out[BEACON_TEXT_SIZE])
{
	struct id tag = tag_of(network, nonce, port, (uint64_t)(wall / BEACON_SLOT));

	memcpy(out, "m=", 2);
	put_hex(nonce, BEACON_NONCE_SIZE, out + 2);
	put_hex(tag.byte, TAG_SIZE, out + 2 + 2 * BEACON_NONCE_SIZE);
	out[BEACON_TEXT_SIZE - 1] = '\0';
}

bool beacon_is_valid(const struct id *network, struct bytes text, uint16_t port, msec wall)
{
	uint8_t payload[BEACON_NONCE_SIZE + TAG_SIZE] = {0};
	uint64_t slot = (uint64_t)(wall / BEACON_SLOT);
	bool good = false;

	if (text.size != BEACON_TEXT_SIZE - 1 || memcmp(text.data, "m=", 2) != 0 ||
		!get_hex(text.data + 2, sizeof payload, payload))
		return false;
	for (uint64_t near = slot - 1; near != slot + 2; near++) {
		struct id tag = tag_of(network, payload, port, near);

		good |= memcmp(tag.byte, payload + BEACON_NONCE_SIZE, TAG_SIZE) == 0;
	}
	return good;
}
