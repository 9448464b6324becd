/*
 * dialback.h - tests whether unsolicited packets reach this node. A stateful firewall admits only replies, which a node cannot
 * detect without outside help.
 *
 *      requester  DIALBACK    sends a nonce to a connected peer on another host
 *      responder  PROBE       sends the nonce back from a new port; a firewall drops this packet
 *      responder  PROBE_SENT  sends the nonce and the requester's observed address from its usual port
 *
 * The datagrams use the format of relay.h. Older versions ignore them, which leaves the result unknown. A responder probes only
 * the address of an authenticated connection, at most DIALBACK_PROBES_MAX times per minute.
 */
#ifndef NET_KNOCK_H
#define NET_KNOCK_H

#include "base/address.h"

struct quic;

/* DIALBACK_BLOCKED: the peer sent probes, and none arrived. */
enum knock_verdict { KNOCK_UNKNOWN, KNOCK_OPEN, KNOCK_CLOSED };

/* Starts a test with a connected peer, unless one is running or finished recently. The result is ready within a second. */
void knock_begin(struct quic *quic, const struct id *peer);
enum knock_verdict knock_verdict(const struct quic *quic);
bool knock_seen(const struct quic *quic, const struct id *peer,
	struct address *out); /* our address, as this peer last reported it */
void knock_forget(struct quic *quic); /* call when our address has changed */

#endif
