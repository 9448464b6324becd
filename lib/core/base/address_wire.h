/*
 * address_wire.h - the fixed-size encoding of an address: 16 bytes of IP address, then the port in network byte order.
 */
#ifndef BASE_ADDRESS_WIRE_H
#define BASE_ADDRESS_WIRE_H

#include <string.h>

#include "core/base/address.h"
#include "core/base/bytes.h"

#define ADDRESS_WIRE_SIZE 18

/* Returns the bytes of `out`. The detour is not encoded. */
static inline struct bytes address_wire_put(uint8_t out[ADDRESS_WIRE_SIZE], const struct address *address)
{
	memcpy(out, address->ip, sizeof address->ip);
	out[16] = (uint8_t)(address->port >> 8);
	out[17] = (uint8_t)address->port;
	return bytes_of(out, ADDRESS_WIRE_SIZE);
}

static inline struct address address_wire_get(const uint8_t in[ADDRESS_WIRE_SIZE])
{
	struct address address = {.port = (uint16_t)(in[16] << 8 | in[17])};

	memcpy(address.ip, in, sizeof address.ip);
	return address;
}

#endif
