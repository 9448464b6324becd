/*
 * small_probe.h - tests whether a node answers a small packet. For diagnosis.
 *
 * A QUIC handshake needs packets of 1,200 bytes, so a path that drops them looks like blocked UDP. A node also answers a small
 * packet of an unknown connection, with a stateless reset (RFC 9000 section 10.3). The answer is not authenticated.
 */
#ifndef LOCATE_SMALL_PROBE_H
#define LOCATE_SMALL_PROBE_H

#include "core/base/address.h"
#include "core/base/time.h"

#define SMALL_PROBE_ADDRESSES_MAX 256   /* each takes a descriptor */

/* Sends one packet to each address, from the IP address of `bound`. Returns whether one answered within `timeout` msec. */
bool small_probe(const struct address *bound, const struct dial *peer, msec timeout);
/* The same for several peers at once, with one result for each. Probes at most SMALL_PROBE_ADDRESSES_MAX addresses in all. */
void small_probe_all(const struct address *bound, const struct dial *peer, size_t count, msec timeout, bool *is_answered);
/* Returns whether another socket of this host has the UDP port of `bound`. Sends nothing. */
bool small_probe_is_port_taken(const struct address *bound);

#endif
