/*
 * tunnel_wire.h - tunnels packets through a pipe, between a node (near) and a process with a socket on another host (far).
 *
 *      far, once      "mosaik-stdio/1 NODE OWN" and a newline. Other text, such as a login banner, may precede it
 *      both, then     frames: a 2-byte length of the rest, a kind, an address (16 bytes and a port), data
 *
 * NODE is the address of a node on the far side; OWN lists the addresses of the far socket. A frame's address is the packet's
 * destination if the near side sends it, and its source if the far side does. Frames of an unknown kind are skipped.
 */
#ifndef WIRE_TUNNEL_WIRE_H
#define WIRE_TUNNEL_WIRE_H

#include "core/base/address.h"
#include "core/base/bytes.h"

#define TUNNEL_GREETING "mosaik-stdio/1 "
#define TUNNEL_HEAD_SIZE 21
#define TUNNEL_FRAME_MAX (2 + UINT16_MAX)     /* bytes */

enum tunnel_frame_kind {
	TUNNEL_PACKET = 0,       /* up to TUNNEL_PACKET + 3: a packet with these ECN bits (RFC 3168) */
	TUNNEL_REFUSED = 4,      /* from far: port unreachable. The data is the start of the refused packet */
	TUNNEL_UNREACHABLE = 5   /* likewise, but there is no route to the address */
};

struct tunnel_frame {
	uint8_t kind;
	struct address address;
	struct bytes data; /* at most TUNNEL_FRAME_MAX - TUNNEL_HEAD_SIZE; decoded: borrowed from the input */
};

void tunnel_wire_put_head(const struct tunnel_frame *frame, uint8_t out[TUNNEL_HEAD_SIZE]); /* the data follows it */
/* Decodes the first frame. Returns its size, or 0 if it is incomplete. A frame shorter than a header gets kind UINT8_MAX. */
size_t tunnel_wire_decode(struct bytes in, struct tunnel_frame *out);

/* Searches for the greeting line. Returns the offset of the text after TUNNEL_GREETING, and sets *size to its length without
 * the newline. Returns 0 if there is no complete greeting yet; only the last TUNNEL_GREETING_MAX bytes must then be kept. */
#define TUNNEL_GREETING_MAX 4096
size_t tunnel_wire_find_greeting(struct bytes in, size_t *size);

#endif
