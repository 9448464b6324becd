/*
 * relay.h - forwards packets through a third node between two nodes that cannot reach each other.
 *
 *      A ---- SEND, first 8 bytes of B's id, packet ----> R ---- DELIVER, first 8 bytes of A's id, packet ----> B
 *
 * These datagrams share the QUIC socket and look like packets of an unassigned QUIC version. A special first byte would not
 * work, because ngtcp2 uses every value (RFC 9287). The relay forwards only between the addresses of its authenticated
 * connections. If it has none to B, its owner may dial B (relay_dialler); otherwise it replies UNREACHABLE. Packets are
 * encrypted end to end. Either hop may pass through a tunnel, but not through another relay.
 *
 * A relayed peer has a synthetic address (relay_path) that is routed through a detour (detour.h).
 *
 * The loss of a relay says nothing about the peers behind it, so it closes no relayed connection. Such a connection is silent
 * until the relay returns, another path replaces it (links/redial.h), or its idle timeout expires.
 */
#ifndef QUIC_RELAY_H
#define QUIC_RELAY_H

#include "io/udp/udp.h"
#include "core/base/id.h"

struct quic;
struct quic_connection;

/* Sets the rate limit for forwarding, in bytes per second. 0, the default, turns relaying off. */
void relay_set_rate(struct quic *quic, uint64_t rate);
uint64_t relay_forwarded(const struct quic *quic);   /* bytes since the start */

/*
 * Called for a packet to an unconnected peer. Both peers are id prefixes, big-endian. Returns whether the peer is being
 * dialled; the owner then calls relay_give_up if that fails. It must not call back into the network code.
 */
typedef bool relay_dialler(void *self, uint64_t requester, uint64_t peer);
void relay_set_dialler(struct quic *quic, relay_dialler *dialler, void *self);
/* Reports that `peer` could not be connected. Fails the dials that wait for it: ours through it, and those of others to it. */
void relay_give_up(struct quic *quic, const struct id *peer);
/* Returns whether a packet was forwarded to `peer` since the last call. */
bool relay_take_activity(struct quic *quic, const struct id *peer);
bool relay_is_connected(struct quic *quic, const struct id *peer);    /* not through a relay, and authenticated */
bool relay_is_tunnelled(struct quic *quic, const struct id *peer);    /* connected, and last heard through a tunnel */

/* Returns the address of `peer` via the relay in `through` (address_through). It works while the relay is connected. */
struct address relay_path(const struct address *through, const struct id *peer);
/* The inverse of relay_path: returns the address_through form of a relayed address. Other addresses are unchanged. */
struct address relay_advertised(const struct address *address);
bool relay_carries(const struct quic_connection *connection);         /* whether it goes through any relay */
bool relay_is_used(struct quic *quic, const struct id *relay);        /* whether any connection goes through it */

/* Call about once a second. Shortens the keep-alive interval of the connections to relays that are in use, or that are among
 * the `count` relays in `held`. */
void relay_review(struct quic *quic, const struct id *held, size_t count);

#endif
