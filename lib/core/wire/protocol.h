/*
 * protocol.h - the protocols and their ALPN names (RFC 7301).
 */
#ifndef WIRE_PROTOCOL_H
#define WIRE_PROTOCOL_H

#include "core/base/bytes.h"

enum protocol {
	PROTOCOL_ANNOUNCE,       /* /mosaik/announce */
	PROTOCOL_CATALOG_SYNC,   /* /mosaik/catalog-sync */
	PROTOCOL_STREAMS,        /* /mosaik/streams/1.0 */
	PROTOCOL_GROUPS,         /* /mosaik/groups/1 */
	PROTOCOL_REPORT,         /* /mosaik/report/1 */
	PROTOCOL_COUNT
};

const char *protocol_alpn(enum protocol protocol);
bool protocol_from_alpn(struct bytes alpn, enum protocol *out);

/* The largest message of this protocol in bytes, without the frame prefix. A longer one is refused before it is stored. */
size_t protocol_frame_max(enum protocol protocol);
/* The same for the first message in each direction on a link. A handshake is small, and its sender has proven nothing yet. */
size_t protocol_first_max(enum protocol protocol);
/* Whether that limit also applies to the message after this one. Tickets precede the handshake, so they must not lift it. */
bool protocol_keeps_first_max(enum protocol protocol, struct bytes message);

#endif
