/*
 * quic_screen.h - which packets of a stranger reach ngtcp2.
 *
 * A peer that has not proven yet that it knows the network needs few kinds of frames, in packets that come in order. Everything
 * else is dropped like a packet that the network lost. This keeps away what ends the process with ngtcp2 0.12:
 *
 *     - an old packet that acknowledges a newer one of ours: the next acknowledgement would skip -1 packets
 *     - connection ids that are retired twice
 *     - frames about paths: there is only one, see quic_path.c
 */
#ifndef NET_QUIC_SCREEN_H
#define NET_QUIC_SCREEN_H

#include "core/base/bytes.h"

enum quic_space { QUIC_SPACE_INITIAL, QUIC_SPACE_HANDSHAKE, QUIC_SPACE_APPLICATION, QUIC_SPACE_COUNT };

/* Zero-initialised is right for a new connection. */
struct quic_screen {
	uint64_t next[QUIC_SPACE_COUNT];   /* for each space of packet numbers (RFC 9000 section 12.3): smaller ones are dropped */
};

/* header: decrypted, with the packet number at its end. frames: the decrypted payload. Returns whether ngtcp2 may see them. */
bool quic_screen_passes(struct quic_screen *screen, struct bytes header, struct bytes frames);

#endif
