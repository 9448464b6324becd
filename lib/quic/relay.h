/*
 * relay.h - packets that a third node carries between two that do not reach each other.
 *
 *      A ---- GO, first 8 bytes of B's id, packet ----> R ---- COME, those of A's id, packet ----> B
 *
 * These datagrams go between the same sockets as all others, and look like packets of a version of QUIC that nobody speaks. (A first byte of our own would
 * not do: ngtcp2 uses all of them, RFC 9287.) The relay carries between peers with which it has proven connections, at the addresses of these connections, and dials nobody. It neither reads nor
 * changes a packet; the two nodes encrypt it for each other. LOST, B tells A that B is not there.
 *
 * A peer that is reached like this has an address of its own kind (relay_way), which goes by a detour (detour.h).
 */
#ifndef NET_RELAY_H
#define NET_RELAY_H

#include "net/udp.h"
#include "base/id.h"

struct quic;

/* From now on we carry so many bytes a second for others. 0: none, as in the beginning. */
void relay_carry(struct quic *quic, uint64_t rate);
uint64_t relay_carried(const struct quic *quic);   /* bytes since the start */

/* The address of `peer` behind the relay that `through` names (address_through). To be dialled once relay_is_met. */
struct address relay_way(const struct address *through, const struct id *peer);
/* The other way round: what names the relay of such an address. Others stay as they are. */
struct address relay_named(const struct address *address);
bool relay_is_met(struct quic *quic, const struct id *relay);   /* do we have a connection to it, over our socket? */
bool relay_is_used(struct quic *quic, const struct id *relay);  /* is there any connection that goes through it? */

/* To be called every second or so: ends connections through relays that are gone. */
void relay_review(struct quic *quic);

#endif
