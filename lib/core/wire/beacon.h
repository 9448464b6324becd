/*
 * beacon.h - the text that a node advertises on its LAN. Only nodes of the same network can recognize it.
 *
 * The format is "m=", a nonce, and a keyed hash of the nonce, the node's port and the time slot. A captured beacon can be
 * replayed until it expires, for the same port only. It also allows offline guessing of the network secret.
 */
#ifndef WIRE_BEACON_H
#define WIRE_BEACON_H

#include "core/base/bytes.h"
#include "core/base/id.h"
#include "core/base/time.h"

#define BEACON_NONCE_SIZE 8
#define BEACON_TEXT_SIZE (2 + 2 * BEACON_NONCE_SIZE + 32 + 1) /* including the NUL */
#define BEACON_SLOT (10 * 60 * 1000)   /* msec; a beacon is valid in its time slot and the two adjacent slots */

/* wall: msec since 1970. */
void beacon_make(const struct id *network, const uint8_t nonce[BEACON_NONCE_SIZE], uint16_t port, msec wall,
	char out[BEACON_TEXT_SIZE]);
/* Returns whether a node of this network made the beacon for this port. `text` is untrusted. */
bool beacon_is_valid(const struct id *network, struct bytes text, uint16_t port, msec wall);

#endif
