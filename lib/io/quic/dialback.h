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
#ifndef QUIC_DIALBACK_H
#define QUIC_DIALBACK_H

#include "core/base/address.h"

struct quic;

/* DIALBACK_BLOCKED: the peer sent probes, and none arrived. */
enum dialback_result { DIALBACK_UNKNOWN, DIALBACK_OPEN, DIALBACK_BLOCKED };

/* Starts a test with a connected peer, unless one is running or finished recently. The result is ready within a second. */
void dialback_start(struct quic *quic, const struct id *peer);
enum dialback_result dialback_result(const struct quic *quic);
bool dialback_observed(const struct quic *quic, const struct id *peer,
	struct address *out);             /* our address, as this peer last reported it */
void dialback_reset(struct quic *quic);   /* call when our address has changed */

#endif
