/*
 * tunnel_wire.h - packets that travel through a pipe: between a node (near) and a process on another host (far) that has a socket there.
 *
 *     far, once      "mosaik-stdio/1 NODE OWN" and a newline. Anything may stand before it, such as the greeting of a login shell
 *     both, then     frames: a 2-byte length of what follows, a kind, an address (16 bytes and a port), data
 *
 * NODE is the token of a node over there, OWN the addresses of the far socket. The address of a frame is where the near side wants its packet
 * to go, or from where the far side has it. Frames of an unknown kind are skipped.
 */
#ifndef WIRE_PIPED_H
#define WIRE_PIPED_H

#include "base/address.h"
#include "base/bytes.h"

#define PIPED_GREETING "mosaik-stdio/1 "
#define PIPED_HEAD_SIZE 21
#define PIPED_SIZE_MAX (2 + UINT16_MAX)     /* of a frame */

enum piped_kind {
	PIPED_PACKET = 0,        /* up to PIPED_PACKET + 3: a packet with these ECN bits (RFC 3168) */
	PIPED_REFUSED = 4,       /* far: nobody listens at the address. The data is the beginning of the packet that was refused */
	PIPED_UNREACHABLE = 5 /* the same: there is no way to the address */
};

struct piped {
	uint8_t kind;
	struct address address;
	struct bytes data; /* at most PIPED_SIZE_MAX - PIPED_HEAD_SIZE; decoded: borrowed from the input */
};

void piped_put_head(const struct piped *frame, uint8_t out[PIPED_HEAD_SIZE]); /* the data follows it */
/* Takes the first frame. Returns its size, or 0 if it is not there as a whole. A frame too short to be one has the kind UINT8_MAX. */
size_t piped_take(struct bytes in, struct piped *out);

/*
 * Looks for the greeting. Returns where the text behind PIPED_GREETING begins, and its size without the newline; 0: it is not there yet, and
 * of what is there, only the last PIPED_GREETING_MAX bytes are still needed.
 */
#define PIPED_GREETING_MAX 4096
size_t piped_find_greeting(struct bytes in, size_t *size);

#endif
