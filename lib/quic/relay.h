/*
 * relay.h - forwards packets through a third node between two nodes that cannot reach each other.
 *
 *      A ---- SEND, first 8 bytes of B's id, packet ----> R ---- DELIVER, first 8 bytes of A's id, packet ----> B
 *
 * These datagrams share the QUIC socket and look like packets of an unassigned QUIC version. A special first byte would not
 * work, because ngtcp2 uses every value (RFC 9287). The relay never dials: it forwards only between the addresses of its
 * authenticated connections, and replies UNREACHABLE if it has none to B. Packets are encrypted end to end.
 *
 * A relayed peer has a synthetic address (relay_path) that is routed through a detour (detour.h).
 */
#ifndef QUIC_RELAY_H
#define QUIC_RELAY_H

#include "net/udp.h"
#include "base/id.h"

struct quic;

/* Sets the rate limit for forwarding, in bytes per second. 0, the default, turns relaying off. */
void relay_set_rate(struct quic *quic, uint64_t rate);
uint64_t relay_forwarded(const struct quic *quic);   /* bytes since the start */

/* Returns the address of `peer` via the relay in `through` (address_through). It works while the relay is connected. */
struct address relay_path(const struct address *through, const struct id *peer);
/* The inverse of relay_path: returns the address_through form of a relayed address. Other addresses are unchanged. */
struct address relay_advertised(const struct address *address);
bool relay_is_used(struct quic *quic, const struct id *relay);        /* whether any connection goes through it */

/* Call about once a second. Closes the connections whose relay is gone. */
void relay_review(struct quic *quic);

#endif
